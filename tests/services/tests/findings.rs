//! Reproduces the bugs in FINDINGS.md without modelfuzz.

use std::cell::RefCell;
use std::ffi::c_int;
use std::fs;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

thread_local! {
    /// The directory to copy at each sync, and the copies so far.
    static RECORDING: RefCell<Option<(PathBuf, Vec<PathBuf>)>> = const { RefCell::new(None) };
}

/// Replaces libc's function. Each copy is what a kill would leave at this moment.
#[unsafe(no_mangle)]
extern "C" fn fsync(_: c_int) -> c_int {
    RECORDING.with_borrow_mut(|recording| {
        if let Some((directory, copies)) = recording {
            let copy = directory.with_added_extension(copies.len().to_string());
            let status = Command::new("cp")
                .arg("-a")
                .args([&*directory, &copy])
                .status();
            assert!(status.unwrap().success());
            copies.push(copy);
        }
    });
    0
}

#[unsafe(no_mangle)]
extern "C" fn fdatasync(descriptor: c_int) -> c_int {
    fsync(descriptor)
}

/// Calls a function, and returns a copy of the directory from each of its syncs.
fn record<T>(directory: &Path, function: impl FnOnce() -> T) -> Vec<PathBuf> {
    fs::create_dir_all(directory).unwrap();
    RECORDING.set(Some((directory.to_owned(), Vec::new())));
    let _store = function();
    RECORDING.take().unwrap().1
}

/// Creates a store, and then opens what a kill at each of its syncs would have left.
fn reopen_after_each_kill(open: fn(&Path) -> Result<(), String>) -> Vec<Result<(), String>> {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("store");

    let copies = record(&directory, || open(&directory).unwrap());
    copies.iter().map(|copy| open(copy)).collect()
}

#[test]
fn redb_cannot_finish_an_interrupted_creation() {
    let results = reopen_after_each_kill(|directory| {
        let database = redb::Database::create(directory.join("data.redb"));
        database.map(drop).map_err(|error| error.to_string())
    });

    assert!(
        results[0]
            .as_ref()
            .unwrap_err()
            .contains("magic number mismatch")
    );
    assert!(results[1..].iter().all(Result::is_ok), "{results:?}");
}

#[test]
fn fjall_cannot_finish_an_interrupted_creation() {
    let results = reopen_after_each_kill(|directory| {
        let database = fjall::Database::builder(directory).open();
        database.map(drop).map_err(|error| error.to_string())
    });

    assert!(results[0].as_ref().unwrap_err().contains("AlreadyExists"));
    assert_eq!(results.last(), Some(&Ok(())));
}

#[test]
fn a_power_failure_during_a_repair_corrupts_redb_2() {
    use redb2::{Database, ReadableTable, TableDefinition};

    const TABLE: TableDefinition<u64, u64> = TableDefinition::new("numbers");

    fn insert(directory: &Path, keys: &[u64]) -> Database {
        let database = Database::create(directory.join("data")).unwrap();
        for key in keys {
            let transaction = database.begin_write().unwrap();
            transaction
                .open_table(TABLE)
                .unwrap()
                .insert(key, key)
                .unwrap();
            transaction.commit().unwrap();
        }
        database
    }

    fn keeps_its_keys(directory: &Path) -> bool {
        let keys = catch_unwind(|| {
            let database = insert(directory, &[3, 4, 5]);
            let table = database.begin_read().unwrap().open_table(TABLE).unwrap();
            Vec::from_iter(table.iter().unwrap().map(|it| it.unwrap().0.value()))
        });
        keys.is_ok_and(|keys| keys == [0, 1, 2, 3, 4, 5])
    }

    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("store");
    let killed = record(&directory, || insert(&directory, &[0, 1, 2]))
        .pop()
        .unwrap();
    let repair = record(&killed, || insert(&killed, &[]));

    // Of the second sync's pages, only the header reaches the disk.
    let [mut torn, whole] = [0, 1].map(|sync| fs::read(repair[sync].join("data")).unwrap());
    torn[..4096].copy_from_slice(&whole[..4096]);
    fs::write(directory.join("data"), torn).unwrap();

    assert!(keeps_its_keys(&repair[0]) && keeps_its_keys(&repair[1]));
    assert!(!keeps_its_keys(&directory));
}

#[tokio::test]
async fn a_load_from_disk_undoes_an_insert_in_foyer() {
    use foyer::{BlockEngineConfig, DeviceBuilder, FsDeviceBuilder, HybridCacheBuilder};

    let directory = tempfile::tempdir().unwrap();
    let device = FsDeviceBuilder::new(directory.path()).with_capacity(256 << 20);
    let engine = BlockEngineConfig::new(device.build().unwrap());
    let builder = HybridCacheBuilder::<u64, u64>::new().memory(1000).storage();
    let cache = builder.with_engine_config(engine).build().await.unwrap();

    // This is a race, which a single try can miss.
    for key in 0..1000 {
        cache.insert(key, 1);
        cache.memory().evict_all();
        cache.storage().wait().await;

        let overwrite = async {
            tokio::task::yield_now().await;
            cache.insert(key, 2);
        };
        let _ = tokio::join!(cache.get(&key), overwrite);

        tokio::time::sleep(Duration::from_millis(10)).await;
        if cache
            .get(&key)
            .await
            .unwrap()
            .is_some_and(|entry| *entry.value() == 1)
        {
            return;
        }
    }
    panic!("every key has its new value");
}

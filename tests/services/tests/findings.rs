//! Reproduces the bugs in FINDINGS.md without modelfuzz.

use std::cell::RefCell;
use std::ffi::c_int;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

thread_local! {
    /// The directory to copy at each sync, and the copies so far.
    static RECORDING: RefCell<Option<(PathBuf, Vec<PathBuf>)>> = const { RefCell::new(None) };
}

/// Replaces libc's function. Each copy is what a kill would leave at this moment.
#[unsafe(no_mangle)]
extern "C" fn fsync(_: c_int) -> c_int {
    RECORDING.with_borrow_mut(|recording| {
        if let Some((directory, copies)) = recording {
            let copy = directory.with_extension(copies.len().to_string());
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

/// Creates a store, and then opens what a kill at each of its syncs would have left.
fn reopen_after_each_kill(open: fn(&Path) -> Result<(), String>) -> Vec<Result<(), String>> {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("store");
    fs::create_dir(&directory).unwrap();

    RECORDING.set(Some((directory.clone(), Vec::new())));
    open(&directory).unwrap();
    let (_, copies) = RECORDING.take().unwrap();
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

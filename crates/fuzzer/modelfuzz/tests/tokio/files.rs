//! Files in a node's directory, through crashes and power failures.

use std::collections::BTreeSet;
use std::ffi::CString;
use std::fs::{self, File, OpenOptions};
use std::io::{self, IoSlice, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use modelfuzz::tokio::{AsyncSimulation, Host, Tokio};
use modelfuzz::{ApiSpec, ChoiceKind, Domain, Operation, Simulation};
use tokio::task::spawn_blocking;

use crate::{N1, pair, replay, say, search, setup_error};

type Change = fn(&Path) -> io::Result<()>;

/// Lists the files in and below a directory, with their text.
fn list(directory: &Path) -> String {
    let mut paths = Vec::from_iter(
        fs::read_dir(directory)
            .unwrap()
            .map(|it| it.unwrap().path()),
    );
    paths.sort();

    let show = |path: PathBuf| {
        let name = path.file_name().unwrap().display();
        match fs::read_to_string(&path) {
            Ok(text) => format!("{name}={text}"),
            Err(_) => format!("{name}/[{}]", list(&path)),
        }
    };
    Vec::from_iter(paths.into_iter().map(show)).join(" ")
}

fn save(path: impl AsRef<Path>, text: &str) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

fn open(directory: &Path, flags: i32) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.read(true).write(true).custom_flags(flags);
    options.open(directory.join("a"))
}

/// Starts with the durable file `a=old`, and makes a change at the first timeout. Each restart lists the files.
fn changing(change: Change) -> Simulation<Tokio<()>> {
    pair(async move |host| {
        let directory = host.directory();
        if host.restarts() > 0 {
            return say(&host, list(&directory));
        }

        save(directory.join("a"), "old").unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        change(&directory).unwrap();
    })
    .nodes(1)
}

fn after(change: Change, choices: &str) -> String {
    let lines = replay(&changing(change), &format!("{choices}; restart n1"));
    lines.last().unwrap().trim_start_matches("n1: ").to_owned()
}

/// Returns everything that torn writes leave.
fn torn(change: Change, choices: impl Fn(u8) -> String) -> BTreeSet<String> {
    (1..=8)
        .map(|variant| after(change, &choices(variant)))
        .collect()
}

fn write_mapped(directory: &Path, flags: i32) -> io::Result<()> {
    let file = open(directory, 0)?;
    let access = libc::PROT_READ | libc::PROT_WRITE;

    // SAFETY: the file has three bytes.
    unsafe {
        let map = libc::mmap(
            std::ptr::null_mut(),
            3,
            access,
            libc::MAP_SHARED,
            file.as_raw_fd(),
            0,
        );
        map.cast::<[u8; 3]>().write(*b"new");
        libc::msync(map, 3, flags);
        libc::munmap(map, 3);
    }
    Ok(())
}

fn write_stream(directory: &Path, syncs: bool) -> io::Result<()> {
    let path = CString::new(directory.join("a").to_str().unwrap())?;

    // SAFETY: the strings are NUL-terminated, and the file exists.
    unsafe {
        let stream = libc::fopen(path.as_ptr(), c"w".as_ptr());
        libc::fputs(c"new".as_ptr(), stream);
        libc::fflush(stream);
        if syncs {
            libc::fsync(libc::fileno(stream));
        }
        libc::fclose(stream);
    }
    Ok(())
}

/// `tempfile` renames with a raw system call.
fn replace(directory: &Path, syncs_data: bool) -> io::Result<()> {
    let mut file = tempfile::Builder::new()
        .prefix("b")
        .rand_bytes(0)
        .tempfile_in(directory)?;
    file.write_all(b"new")?;
    if syncs_data {
        file.as_file().sync_all()?;
    }
    file.persist(directory.join("a"))?;
    Ok(())
}

#[test]
fn a_power_failure_loses_what_was_not_synced_and_a_kill_does_not() {
    let changes: [Change; 7] = [
        |at| fs::write(at.join("a"), "new"),
        |at| open(at, 0)?.write_all_at(b"new", 0),
        |at| {
            open(at, 0)?
                .write_vectored(&[IoSlice::new(b"n"), IoSlice::new(b"ew")])
                .map(drop)
        },
        |at| open(at, libc::O_DIRECT)?.write_all(b"new"),
        |at| write_mapped(at, libc::MS_ASYNC),
        |at| write_stream(at, false),
        |at| replace(at, false),
    ];

    for (index, change) in changes.into_iter().enumerate() {
        assert_eq!(
            after(change, "timeout n1; crash n1 lose"),
            "a=old",
            "{index}"
        );
        assert_eq!(
            after(change, "timeout n1; crash n1 keep"),
            "a=new",
            "{index}"
        );

        // The data is still only in the cache.
        let twice = "timeout n1; crash n1 keep; restart n1; crash n1 lose";
        assert_eq!(after(change, twice), "a=old", "{index}");
    }
}

#[test]
fn every_kind_of_sync_makes_data_durable() {
    let changes: [Change; 9] = [
        |at| save(at.join("a"), "new"),
        |at| fs::write(at.join("a"), "new").and(File::open(at.join("a"))?.sync_data()),
        |at| open(at, libc::O_DSYNC)?.write_all(b"new"),
        |at| {
            let file = open(at, libc::O_DSYNC)?;
            // SAFETY: the text has three bytes.
            unsafe { libc::syscall(libc::SYS_write, file.as_raw_fd(), c"new".as_ptr(), 3_usize) };
            Ok(())
        },
        |at| write_mapped(at, libc::MS_SYNC),
        |at| write_stream(at, true),
        |at| replace(at, true).and(File::open(at)?.sync_all()),
        |at| {
            fs::write(at.join("a"), "new")?;
            // SAFETY: the function has no preconditions.
            unsafe { libc::syncfs(File::open(at)?.as_raw_fd()) };
            Ok(())
        },
        |at| {
            fs::remove_dir_all(at)?;
            fs::create_dir_all(at)?;
            save(at.join("a"), "new")
        },
    ];

    for (index, change) in changes.into_iter().enumerate() {
        assert_eq!(
            after(change, "timeout n1; crash n1 lose"),
            "a=new",
            "{index}"
        );
    }
}

#[test]
fn directories_and_links_survive() {
    let change: Change = |at| {
        fs::create_dir_all(at.join("x/y"))?;
        fs::hard_link(at.join("a"), at.join("x/y/hard"))?;
        symlink("../a", at.join("x/soft"))?;
        fs::rename(at.join("x"), at.join("z"))?;
        fs::copy(at.join("a"), at.join("copy"))?;
        File::open(at.join("copy"))?.sync_all()?;
        save(at.join("z/y/hard"), "new")
    };
    assert_eq!(
        after(change, "timeout n1; crash n1 lose"),
        "a=new copy=old z/[soft=new y/[hard=new]]"
    );
}

#[test]
fn a_rename_is_atomic_but_does_not_sync_the_data() {
    let choices = |variant| format!("timeout n1; tear n1 {variant}");

    let safe = torn(|at| replace(at, true), choices);
    assert_eq!(Vec::from_iter(&safe), ["a=new", "a=old b=new"]);

    let change: Change = |at| replace(at, false).and(File::open(at)?.sync_all());
    assert_eq!(after(change, "timeout n1; crash n1 lose"), "a=");
}

#[test]
fn the_power_can_fail_during_a_sync() {
    let in_place: Change = |at| save(at.join("a"), "new");
    assert_eq!(after(in_place, "crash-at n1 1 lose; timeout n1"), "a=old");
    assert!(
        torn(
            |at| (0..8).try_for_each(|_| save(at.join("a"), "new")),
            |sync| format!("crash-at n1 {sync} tear; timeout n1")
        )
        .contains("a=")
    );

    let twice: Change = |at| save(at.join("b"), "1").and(save(at.join("c"), "2"));
    assert_eq!(after(twice, "crash-at n1 2 lose; timeout n1"), "a=old b=1");
    assert_eq!(
        after(twice, "crash-at n1 2 lose; heal; timeout n1; crash n1 lose"),
        "a=old b=1 c=2"
    );
}

#[test]
fn subdirectories_from_after_the_power_failure_are_lost() {
    let nested: Change = |at| {
        File::open(at)?.sync_all()?;
        fs::create_dir_all(at.join("b/c"))?;

        let parent = File::open(at.join("b"))?;
        save(at.join("b/d"), "new")?;
        // SAFETY: the name is a C string.
        let result = unsafe { libc::unlinkat(parent.as_raw_fd(), c"d".as_ptr(), 0) };
        assert_eq!(result, 0);
        Ok(())
    };
    assert_eq!(after(nested, "crash-at n1 1 lose; timeout n1"), "a=old");
}

#[test]
fn a_process_can_die_between_a_write_and_its_sync() {
    let change: Change = |at| save(at.join("b"), "1").and(save(at.join("c"), "2"));
    let kill = "crash-at n1 1 keep; timeout n1";

    assert_eq!(after(change, kill), "a=old b=1");
    assert_eq!(
        after(change, &format!("{kill}; restart n1; crash n1 lose")),
        "a=old"
    );
}

#[test]
fn the_search_finds_a_recovery_that_serves_unsynced_data() {
    let register = |syncs_on_start: bool| {
        let start = async move |host: Host| {
            let path = host.directory().join("log");
            let log = File::options().create(true).append(true).open(&path)?;
            if syncs_on_start || host.restarts() == 0 {
                log.sync_all()?;
            }
            Ok((log, path))
        };
        let write = Operation::new("write").with("value", Domain::Fresh);

        Simulation::tokio("recovery", start)
            .nodes(1)
            .operation(write, async |(log, _), call| {
                let line = format!("{}\n", call.argument::<u64>("value")?);
                (&*log).write_all(line.as_bytes())?;
                Ok(log.sync_all()?)
            })
            .operation(Operation::new("read"), async |(_, path), _| {
                let text = fs::read_to_string(path)?;
                Ok(text.lines().last().map(|line| line.parse::<u64>().unwrap()))
            })
            .api(ApiSpec::built_in("Register"))
            .max_choices(40)
    };

    modelfuzz::test(&register(false)).expect_failure("linearizability");
    search(&register(true), 100).unwrap();
}

#[test]
fn a_node_says_nothing_after_its_power_has_failed() {
    let simulation = pair(async |host| {
        let channel = host.channel::<()>();
        if host.id() != N1 {
            channel.recv().await;
            return say(&host, "received");
        }

        let directory = host.directory();
        tokio::time::sleep(Duration::from_secs(1)).await;
        save(directory.join("a"), "").unwrap();
        say(&host, "saved");
        channel.send(crate::N2, ()).await;
    });

    assert_eq!(
        replay(&simulation, "timeout n1; deliver n1->n2"),
        ["n1: saved", "n2: received"]
    );
    assert!(
        replay(
            &simulation,
            "crash-at n1 1 lose; timeout n1; deliver n1->n2"
        )
        .is_empty()
    );
}

#[test]
fn destructors_and_leaked_locks_do_not_reach_the_next_life() {
    struct Flush(PathBuf);

    impl Drop for Flush {
        fn drop(&mut self) {
            save(self.0.join("late"), "").unwrap();
        }
    }

    let simulation = Simulation::tokio("leaks", async |host: Host| {
        say(&host, list(&host.directory()));
        let lock = File::create(host.directory().join("lock"))?;
        lock.try_lock()?;
        std::mem::forget(lock);
        Ok(Flush(host.directory()))
    });
    assert_eq!(
        replay(&simulation.nodes(1), "crash n1 keep; restart n1"),
        ["n1: ", "n1: lock="]
    );
}

type Count = Arc<Mutex<(PathBuf, u64)>>;

/// A counter whose calls save it on a blocking thread.
fn counter(store: fn(&Path, &str) -> io::Result<()>) -> Simulation<Tokio<Count>> {
    let start = async |host: Host| {
        let path = host.directory().join("count");
        let text = tokio::fs::read_to_string(&path).await.unwrap_or_default();
        Ok(Arc::new(Mutex::new((path, text.parse().unwrap_or(0)))))
    };

    Simulation::tokio("counter", start)
        .operation(Operation::new("increment"), async move |counter, _| {
            let counter = Arc::clone(counter);
            let increment = move || {
                let (path, count) = &mut *counter.lock().unwrap();
                *count += 1;
                store(path, &count.to_string()).map(|()| *count)
            };
            Ok(spawn_blocking(increment).await??)
        })
        .invariant("the lock is free", |nodes| {
            nodes.iter().all(|it| it.lock().is_ok())
        })
        .api(ApiSpec::built_in("Counter"))
        .nodes(1)
        .max_choices(30)
}

#[test]
#[ignore = "daily"]
fn the_search_tells_safe_updates_from_unsafe_ones() {
    let unsynced = counter(|path, text| fs::write(path, text));
    modelfuzz::test(&unsynced).expect_failure("linearizability");
    search(&unsynced.disable(&[ChoiceKind::Crash]), 100).unwrap();

    let in_place = counter(|path, text| save(path, text));
    modelfuzz::test(&in_place)
        .runs(5000)
        .expect_failure("linearizability");

    let renamed = counter(|path, text| {
        let new = path.with_extension("new");
        save(&new, text)?;
        fs::rename(new, path)?;
        File::open(path.parent().unwrap())?.sync_all()
    });
    search(&renamed, 300).unwrap();
}

#[test]
fn other_inputs_can_arrive_during_a_slow_sync() {
    let simulation = Simulation::tokio("slow", async |host: Host| Ok(host))
        .operation(Operation::new("save"), async |host, _| {
            let path = host.directory().join("a");
            say(host, "begins");
            spawn_blocking(|| save(path, "")).await??;
            say(host, "ends");
            Ok(())
        })
        .nodes(1);

    assert_eq!(
        replay(
            &simulation,
            "decide n1 1 slow-sync; call n1 save; call n1 save; timeout n1"
        ),
        ["n1: begins", "n1: begins", "n1: ends", "n1: ends"]
    );
}

#[test]
fn code_that_outlives_its_crash_may_open_a_lost_file() {
    let twice: Change = |at| save(at.join("b"), "1").and(save(at.join("b"), "2"));
    assert_eq!(after(twice, "crash-at n1 1 lose; timeout n1"), "a=old");
}

#[test]
fn modification_times_come_from_the_simulated_clock() {
    let change: Change = |at| {
        fs::write(at.join("a"), "new")?;
        let age = fs::metadata(at.join("a"))?.modified()?.elapsed();
        save(at.join("a"), &format!("{age:?}"))
    };
    assert_eq!(after(change, "timeout n1; crash n1 lose"), "a=Ok(0ns)");
}

#[cfg(target_arch = "x86_64")]
#[test]
fn a_sync_that_bypasses_libc_is_a_setup_error() {
    let raw: Change = |at| {
        let file = open(at, 0)?;
        let result: i64;
        // SAFETY: the call has one argument, and changes only these registers.
        unsafe {
            std::arch::asm!("syscall", inout("rax") libc::SYS_fsync => result, in("rdi") file.as_raw_fd(), out("rcx") _, out("r11") _);
        }

        // A panic would be excused.
        if result != i64::from(-libc::EPERM) {
            std::process::abort();
        }
        panic!("the call has failed");
    };
    let indirect: Change = |at| {
        // SAFETY: the call has one argument.
        unsafe { libc::syscall(libc::SYS_fdatasync, open(at, 0)?.as_raw_fd()) };
        Ok(())
    };

    for change in [raw, indirect] {
        let error = setup_error(&changing(change));
        assert!(error.contains("--cfg rustix_use_libc"), "{error}");
    }

    let process: Change = |_| std::process::Command::new("sync").status().map(drop);
    assert!(setup_error(&changing(process)).contains("starts a process"));
}

#[test]
fn nothing_is_left_behind_and_nothing_else_is_removed() {
    let outside = tempfile::tempdir().unwrap();
    fs::write(outside.path().join("precious"), "").unwrap();

    let (paths, target) = (
        Arc::new(Mutex::new(BTreeSet::new())),
        outside.path().to_owned(),
    );
    let seen = Arc::clone(&paths);
    let simulation = Simulation::tokio("tidy", async move |host: Host| {
        seen.lock().unwrap().insert(host.directory());
        let _ = symlink(&target, host.directory().join("link"));
        Ok(File::open(host.directory())?.sync_all()?)
    });
    replay(&simulation, "crash n1 lose; restart n1; crash n2 keep");

    // Another test may reuse a path, but has no such link.
    let paths = paths.lock().unwrap();
    assert_eq!(paths.len(), 3);
    assert!(paths.iter().all(|path| !path.join("link").is_symlink()));
    assert_eq!(list(outside.path()), "precious=");
}

#[test]
fn a_killed_process_leaves_nothing_behind() {
    const NAME: &str = "files::a_killed_process_leaves_nothing_behind";

    #[expect(clippy::disallowed_methods, reason = "the test runs itself")]
    if std::env::var_os("BE_KILLED").is_some() {
        let simulation = pair(async |host| {
            save(host.directory().join("a"), "").unwrap();
            writeln!(io::stdout(), "\npath {}", host.directory().display()).unwrap();
            // SAFETY: the function has no preconditions.
            unsafe { libc::raise(libc::SIGKILL) };
        });
        replay(&simulation, "");
    }

    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    let output = command
        .args(["--exact", NAME])
        .env("BE_KILLED", "")
        .output()
        .unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let path = Path::new(
        output
            .lines()
            .find_map(|line| line.strip_prefix("path "))
            .unwrap(),
    );

    let root = path.ancestors().nth(3).unwrap();
    let is_removed = (0..60_000).any(|_| {
        std::thread::sleep(Duration::from_millis(1));
        !root.exists()
    });
    assert!(is_removed, "{}", root.display());
}

//! A counter in an embedded store. `.ci/steps/services` runs this target with AddressSanitizer.

use std::hint::black_box;
use std::mem;
use std::sync::{Condvar, Mutex, Once};
use std::thread;
use std::time::Duration;

use modelfuzz::tokio::{Host, Tokio};
use modelfuzz::{Simulation, TargetOption};
use services::stores::{Commit, Open, fjall, redb, sqlite};
use services::{Error, Node};

/// A crash cannot unwind this thread, so modelfuzz has to end it.
fn wait_for_ever() {
    // A thread that waits on its own stack would be suspended instead.
    let condition = black_box(Box::new(Condvar::new()));

    let lock = Mutex::new(());
    let guard = lock.lock().expect("no other thread has the lock");
    drop(condition.wait_while(guard, |()| true));
}

/// A crash unwinds this thread, which must free its buffer.
fn sleep_for_ever() {
    let buffer = vec![0_u8; 100];
    loop {
        thread::sleep(Duration::from_secs(5));
        black_box(&buffer);
    }
}

/// Tells the script which directory must disappear with this process.
fn print_directory(host: &Host) {
    static MODELFUZZ_FIRST_START: Once = Once::new();
    MODELFUZZ_FIRST_START.call_once(|| eprintln!("directory: {}", host.directory().display()));
}

fn start(host: &Host) -> Result<Node, Error> {
    print_directory(host);

    let options = host.options();
    let open: Open = match options.extra_or("store", "sqlite") {
        "sqlite" => sqlite::open,
        "redb" => redb::open,
        "fjall" => fjall::open,
        other => return Err(format!("unknown store `{other}`: see --help").into()),
    };

    match options.extra_or("endless-thread", "none") {
        "none" => {}
        "condvar" => drop(thread::spawn(wait_for_ever)),
        "sleep" => drop(thread::spawn(sleep_for_ever)),
        other => return Err(format!("unknown thread `{other}`: see --help").into()),
    }

    let mut commit = Commit::Synced;
    match options.injected_bug.as_deref() {
        Some("no_sync") => commit = Commit::Unsynced,
        Some("leak") if host.restarts() > 0 => mem::forget(black_box(vec![0_u8; 333])),
        _ => {}
    }

    Ok(Node::with_own_thread(open(&host.directory(), commit)?))
}

fn simulation() -> Simulation<Tokio<Node>> {
    services::simulation("stores", start)
        .options([
            TargetOption::new("store", "sqlite", "the store: sqlite, redb or fjall"),
            TargetOption::new(
                "endless-thread",
                "none",
                "what an extra thread waits in: condvar or sleep",
            ),
        ])
        .injected_bugs(&[
            ("no_sync", "the store does not sync its commits"),
            ("leak", "a restart leaks memory"),
        ])
}

modelfuzz::fuzz_target!(simulation());

//! Ends a job whose system does not return from a call.
//!
//! A busy machine must not make a call look endless, so the watchdog counts the job's CPU time, and the time in which
//! all its threads are asleep.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{fs, thread};

use modelfuzz_core::Owner;
use modelfuzz_core::black_box::BlackBox;

use super::{Message, serve};

const TICK: Duration = Duration::from_millis(50);

/// A call may sleep this many times as long as it may compute, because the simulation reports some waits itself.
const SLEEP_FACTOR: u32 = 2;

static TIMEOUT_MILLISECONDS: AtomicU64 = AtomicU64::new(0);

pub fn set_timeout(timeout: Duration) {
    let milliseconds = timeout.as_millis().try_into().unwrap_or(u64::MAX);
    TIMEOUT_MILLISECONDS.store(milliseconds, Ordering::Relaxed);
}

pub fn start(black_box: &'static BlackBox, timeout: Duration) {
    set_timeout(timeout);

    let (started, has_started) = std::sync::mpsc::channel();
    let watch = move || {
        let _scope = Owner::Modelfuzz.enter();
        drop::<std::sync::mpsc::Sender<()>>(started);
        loop {
            thread::sleep(TICK);
            black_box
                .current_call()
                .inspect(|call| watch(black_box, *call));
        }
    };
    thread::Builder::new()
        .spawn(watch)
        .unwrap_or_else(|_| serve::exit(1));
    let _ = has_started.recv();
}

/// Returns when a call does.
fn watch(black_box: &BlackBox, call: u64) {
    let (start, mut asleep) = (cpu_time(), Duration::ZERO);
    loop {
        thread::sleep(TICK);
        let timeout = Duration::from_millis(TIMEOUT_MILLISECONDS.load(Ordering::Relaxed));
        let spent = cpu_time() - start;
        if black_box.current_call() != Some(call) {
            return;
        }

        if spent > timeout || asleep / SLEEP_FACTOR > timeout {
            serve::tell(&Message::Hung(spent <= timeout));
            serve::exit(1);
        }
        if runnable_threads() <= 1 {
            asleep += TICK;
        }
    }
}

pub fn cpu_time() -> Duration {
    // SAFETY: all bits zero is a valid time, which the call overwrites.
    let time = unsafe {
        let mut time: libc::timespec = std::mem::zeroed();
        libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &raw mut time);
        time
    };
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Counts the threads that want a core or wait for a disk, including this one.
fn runnable_threads() -> usize {
    let threads = fs::read_dir("/proc/self/task")
        .into_iter()
        .flatten()
        .flatten();
    let states = threads.filter_map(|it| fs::read_to_string(it.path().join("stat")).ok());
    states
        .filter(|it| {
            it.rsplit_once(") ")
                .is_some_and(|(_, rest)| rest.starts_with(['R', 'D']))
        })
        .count()
}

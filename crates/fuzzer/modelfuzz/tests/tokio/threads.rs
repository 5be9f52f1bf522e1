//! Threads that a node starts itself.

#![expect(clippy::disallowed_methods, reason = "the nodes start threads")]

use std::cell::{RefCell, UnsafeCell};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use modelfuzz::tokio::{Host, Tokio};
use modelfuzz::{ChoiceKind, Simulation};

use crate::{pair, replay, say, setup_error};

const SECOND: Duration = Duration::from_secs(1);

fn single(task: fn(Host)) -> Simulation<Tokio<()>> {
    pair(async move |host| task(host)).nodes(1)
}

#[test]
fn threads_interleave_in_the_same_way_every_time() {
    let simulation = single(|host| {
        let (sender, receiver) = mpsc::sync_channel(0);
        for index in 0..4 {
            let sender = sender.clone();
            thread::spawn(move || {
                (0..5).try_for_each(|_| sender.send((index, rand::random::<u64>())))
            });
        }
        thread::spawn(move || {
            receiver
                .iter()
                .map(|it| say(&host, format!("{it:?}")))
                .count()
        });
    });

    let lines = replay(&simulation, "");
    assert_eq!(lines.len(), 20);
    for _ in 0..10 {
        assert_eq!(replay(&simulation, ""), lines);
    }
}

#[test]
fn a_panic_in_a_thread_is_a_failure() {
    let simulation = single(|_| {
        thread::spawn(|| {
            thread::sleep(SECOND);
            panic!("detached");
        });
    });
    modelfuzz::test(&simulation).expect_failure("detached");
}

#[test]
fn time_passes_while_an_async_task_blocks() {
    let simulation = single(|host| {
        let start = Instant::now();
        thread::spawn(|| thread::sleep(SECOND)).join().unwrap();
        thread::scope(|scope| drop(scope.spawn(|| thread::sleep(SECOND))));
        thread::sleep(SECOND);

        let (_sender, receiver) = mpsc::channel::<()>();
        receiver.recv_timeout(SECOND).unwrap_err();
        say(&host, format!("{:?}", start.elapsed()));
    });
    assert_eq!(replay(&simulation, ""), ["n1: 4s"]);

    // The other node starts afterwards, on the same clock.
    let date = pair(async |host| {
        thread::sleep(SECOND);
        say(
            &host,
            std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() % 100,
        );
    });
    assert_eq!(replay(&date, ""), ["n1: 1", "n2: 2"]);
}

#[test]
fn a_thread_that_yields_lets_the_others_run() {
    let simulation = single(|host| {
        let flag = Arc::new(AtomicBool::new(false));
        let shared = Arc::clone(&flag);
        thread::spawn(move || {
            while !shared.load(Ordering::Relaxed) {
                thread::yield_now();
            }
            say(&host, "done");
        });
        thread::spawn(move || flag.store(true, Ordering::Relaxed));
    });
    assert_eq!(replay(&simulation, ""), ["n1: done"]);
}

#[test]
fn thread_local_destructors_run_within_the_turn() {
    struct Last(Host);

    impl Drop for Last {
        fn drop(&mut self) {
            thread::sleep(SECOND);
            say(&self.0, "dropped");
        }
    }

    thread_local!(static LAST: RefCell<Option<Last>> = const { RefCell::new(None) });
    let simulation = single(|host| drop(thread::spawn(|| LAST.set(Some(Last(host))))));

    assert!(replay(&simulation, "").is_empty());
    assert_eq!(replay(&simulation, "timeout n1"), ["n1: dropped"]);
}

#[test]
fn a_thread_stops_at_a_crash() {
    let simulation = single(|host| {
        thread::spawn(move || {
            loop {
                thread::sleep(SECOND);
                say(&host, host.restarts());
            }
        });
    });

    let choices = "timeout n1; crash n1 keep; restart n1; timeout n1; timeout n1";
    assert_eq!(replay(&simulation, choices), ["n1: 0", "n1: 1", "n1: 1"]);
}

/// Counts the values that exist.
struct Counted(&'static AtomicUsize);

impl Counted {
    fn new(count: &'static AtomicUsize) -> Counted {
        count.fetch_add(1, Ordering::Relaxed);
        Counted(count)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[test]
fn endless_threads_do_not_pile_up() {
    static OWNED: AtomicUsize = AtomicUsize::new(0);

    let simulation = single(|_| {
        thread::spawn(|| {
            let _owned = Counted::new(&OWNED);
            loop {
                thread::sleep(100 * SECOND);
            }
        });
        thread::spawn(|| {
            let (lock, condition) = &*Arc::new((Mutex::new(()), Condvar::new()));
            drop(condition.wait_while(lock.lock().unwrap(), |()| true));
        });
    });
    for _ in 0..20 {
        replay(&simulation, "");
    }

    // The first sleeper from each chain of calls stays.
    assert!(OWNED.load(Ordering::Relaxed) <= 2, "{OWNED:?}");
}

#[test]
fn a_thread_that_never_returns_keeps_its_stack() {
    let addresses = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&addresses);
    let start = async move |_| {
        let addresses = Arc::clone(&shared);
        thread::spawn(move || {
            let mut addresses = addresses.lock().unwrap();
            let linked = AtomicUsize::new(addresses.len());
            addresses.push((&raw const linked).expose_provenance());
            drop(addresses);
            loop {
                thread::park();
            }
        });
        Ok(())
    };

    let simulation = modelfuzz::Simulation::tokio("parked", start).nodes(1);
    for _ in 0..20 {
        replay(&simulation, "");
    }
    for (index, address) in addresses.lock().unwrap().iter().enumerate() {
        // SAFETY: this is what a channel or a `Notify` does with a waiter that never leaves.
        let linked = unsafe { &*std::ptr::with_exposed_provenance::<AtomicUsize>(*address) };
        assert_eq!(linked.load(Ordering::Relaxed), index);
    }
}

#[test]
fn a_read_write_lock_and_a_semaphore_of_c_take_turns() {
    struct Locks(UnsafeCell<libc::pthread_rwlock_t>, UnsafeCell<libc::sem_t>);

    // SAFETY: these types are made for sharing.
    unsafe impl Sync for Locks {}

    let simulation = single(|host| {
        // SAFETY: all bits zero is a free lock, and a semaphore at 0.
        let locks = &*Box::new(unsafe { std::mem::zeroed::<Locks>() });
        let start = Instant::now();

        // SAFETY: each thread holds the lock when it unlocks it.
        thread::scope(|scope| unsafe {
            scope.spawn(|| {
                let locks = &locks;
                libc::pthread_rwlock_wrlock(locks.0.get());
                libc::sem_post(locks.1.get());
                libc::sleep(2);
                libc::pthread_rwlock_unlock(locks.0.get());
            });
            assert_eq!(libc::sem_wait(locks.1.get()), 0);
            assert_eq!(libc::pthread_rwlock_rdlock(locks.0.get()), 0);
        });
        say(&host, format!("{:?}", start.elapsed()));
    });
    assert_eq!(replay(&simulation, ""), ["n1: 2s"]);
}

#[test]
fn a_second_panic_in_a_stopped_thread_does_not_abort_the_process() {
    struct Store(Mutex<()>);

    impl Drop for Store {
        fn drop(&mut self) {
            drop(self.0.lock().unwrap());
        }
    }

    let simulation = single(|host| {
        say(&host, "started");
        thread::spawn(|| {
            let store = Store(Mutex::new(()));
            let _guard = store.0.lock();
            thread::sleep(Duration::MAX / 2);
            loop {
                thread::sleep(SECOND);
            }
        });
    });
    assert_eq!(replay(&simulation, "crash n1 lose; restart n1").len(), 2);
}

#[test]
fn the_locks_of_c_libraries_take_turns_too() {
    struct Monitor(
        UnsafeCell<libc::pthread_mutex_t>,
        UnsafeCell<libc::pthread_cond_t>,
    );

    // SAFETY: these types are made for sharing.
    unsafe impl Sync for Monitor {}

    let simulation = single(|host| {
        let monitor = &*Box::new(Monitor(
            libc::PTHREAD_MUTEX_INITIALIZER.into(),
            libc::PTHREAD_COND_INITIALIZER.into(),
        ));
        let start = Instant::now();

        // SAFETY: each thread holds the mutex when it waits or unlocks.
        thread::scope(|scope| unsafe {
            libc::pthread_mutex_lock(monitor.0.get());
            scope.spawn(|| {
                let monitor = &monitor;
                libc::pthread_mutex_lock(monitor.0.get());
                libc::pthread_cond_signal(monitor.1.get());
                libc::usleep(1_000_000);
                libc::pthread_mutex_unlock(monitor.0.get());
            });
            let notified = libc::pthread_cond_wait(monitor.1.get(), monitor.0.get());

            let tv_sec = libc::time(std::ptr::null_mut()) + 2;
            let limit = libc::timespec { tv_sec, tv_nsec: 0 };
            let expired = libc::pthread_cond_timedwait(monitor.1.get(), monitor.0.get(), &limit);
            assert_eq!((notified, expired), (0, libc::ETIMEDOUT));
        });
        say(&host, format!("{:?}", start.elapsed()));
    });
    assert_eq!(replay(&simulation, ""), ["n1: 3s"]);
}

#[test]
fn blocking_the_async_tasks_for_ever_is_a_setup_error() {
    let deadlock = single(|_| {
        let (_sender, receiver) = mpsc::channel::<()>();
        receiver.recv().unwrap();
    });
    let polling = single(|_| {
        loop {
            thread::sleep(SECOND);
        }
    });

    for simulation in [deadlock, polling] {
        let error = setup_error(&simulation.disable(&[ChoiceKind::Crash]));
        assert!(error.contains("blocks its async tasks"), "{error}");
        assert!(error.contains("for_ever_is_a_setup_error"), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn a_thread_that_blocks_in_the_kernel_is_a_setup_error() {
    let simulation = single(|_| {
        thread::spawn(|| {
            let (reader, _writer) = std::io::pipe().unwrap();
            std::io::read_to_string(reader)
        });
    });
    assert!(setup_error(&simulation).contains("blocks in the kernel"));
}

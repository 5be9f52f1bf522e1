//! Pins servers to one CPU.
//!
//! Only one process runs at a time: a server or modelfuzz. If all of them use the same processor,
//! they wake each other faster. Errors do not matter here, because they only affect the speed.

use std::time::{Duration, Instant};

use libc::{cpu_set_t, pid_t};

/// The ID that refers to the calling thread.
const THIS_THREAD: pid_t = 0;

/// The real time after which the operating system may select another processor.
const SELECTION_INTERVAL: Duration = Duration::from_millis(200);

/// This thread's original CPU set, restored on drop.
#[derive(Debug)]
pub(crate) struct Affinity {
    allowed: cpu_set_t,
    selected: Option<Instant>,
}

impl Affinity {
    pub(crate) fn current() -> Option<Affinity> {
        let mut allowed = empty_set();
        // SAFETY: the kernel writes at most the given number of bytes to the set.
        let result =
            unsafe { libc::sched_getaffinity(THIS_THREAD, size_of::<cpu_set_t>(), &mut allowed) };
        if result == 0 {
            Some(Affinity {
                allowed,
                selected: None,
            })
        } else {
            None
        }
    }

    /// Moves this thread and some processes to one processor, which the operating system selects.
    /// Does nothing if the last selection is recent.
    #[expect(clippy::disallowed_methods, reason = "the time only affects the speed")]
    pub(crate) fn share_processor(&mut self, processes: impl Iterator<Item = pid_t>) {
        let now = Instant::now();
        if self
            .selected
            .is_some_and(|last| now - last < SELECTION_INTERVAL)
        {
            return;
        }
        self.selected = Some(now);

        // The thread may still be pinned by the previous call.
        restrict(THIS_THREAD, &self.allowed);

        // Linux selects a processor when a thread wakes up. Without this sleep, two runs could
        // share one processor forever, while another processor is idle.
        std::thread::sleep(Duration::from_micros(50));

        // SAFETY: the call has no preconditions.
        let current = unsafe { libc::sched_getcpu() };
        if !(0..libc::CPU_SETSIZE).contains(&current) {
            return;
        }

        let mut shared = empty_set();
        // SAFETY: `current` is within the set.
        unsafe { libc::CPU_SET(current as usize, &mut shared) };

        restrict(THIS_THREAD, &shared);
        for process in processes {
            restrict(process, &shared);
        }
    }
}

impl Drop for Affinity {
    fn drop(&mut self) {
        restrict(THIS_THREAD, &self.allowed);
    }
}

fn empty_set() -> cpu_set_t {
    // SAFETY: a set is an array of integers, and all of them may be zero.
    unsafe { std::mem::zeroed() }
}

fn restrict(process: pid_t, processors: &cpu_set_t) {
    // SAFETY: the kernel only reads the set.
    unsafe { libc::sched_setaffinity(process, size_of::<cpu_set_t>(), processors) };
}

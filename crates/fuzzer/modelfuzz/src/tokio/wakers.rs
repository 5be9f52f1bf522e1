//! Drops the writes with which tokio wakes a runtime.
//!
//! tokio writes to an eventfd whenever it wakes a task from outside. Our `epoll_wait` neither sleeps nor reads that
//! descriptor, so the system calls would only take time.

use std::cell::Cell;
use std::ffi::{c_int, c_uint};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::replaced::replace;

/// Whether each descriptor wakes one of our runtimes. Writes to higher ones go through.
static IS_WAKER: [AtomicBool; 1024] = [const { AtomicBool::new(false) }; 1024];

thread_local! {
    /// The eventfd of the runtime that this thread is building, or -1 until it has one.
    static NEW: Cell<Option<c_int>> = const { Cell::new(None) };
}

replace! {
    fn eventfd(initial: c_uint, flags: c_int) -> c_int {
        NEW.get()?;
        // SAFETY: the call takes no pointer.
        let descriptor = unsafe { libc::syscall(libc::SYS_eventfd2, initial, flags) } as c_int;
        NEW.set(Some(descriptor));
        Some(descriptor)
    }
}

/// Mutes a runtime's eventfd. It must be dropped before the runtime, whose descriptor may then be reused.
pub(super) struct Muted(Option<&'static AtomicBool>);

impl Muted {
    /// Mutes the runtime that `build` creates.
    pub fn build<T, E>(build: impl FnOnce() -> Result<T, E>) -> Result<(T, Muted), E> {
        NEW.set(Some(-1));
        let runtime = build();
        let flag = NEW.take().and_then(flag_of);

        let runtime = runtime?;
        if let Some(flag) = flag {
            flag.store(true, Ordering::Relaxed);
        }
        Ok((runtime, Muted(flag)))
    }
}

impl Drop for Muted {
    fn drop(&mut self) {
        if let Some(flag) = self.0 {
            flag.store(false, Ordering::Relaxed);
        }
    }
}

pub(crate) fn is_waker(descriptor: c_int) -> bool {
    flag_of(descriptor).is_some_and(|flag| flag.load(Ordering::Relaxed))
}

fn flag_of(descriptor: c_int) -> Option<&'static AtomicBool> {
    IS_WAKER.get(usize::try_from(descriptor).ok()?)
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::{Read, Write};
    use std::os::fd::FromRawFd;
    use std::time::Duration;

    use modelfuzz_core::environment::{self, Clock};

    use super::*;

    fn open() -> Result<File, ()> {
        // SAFETY: the descriptor is new.
        Ok(unsafe { File::from_raw_fd(libc::eventfd(0, libc::EFD_NONBLOCK)) })
    }

    fn receives_writes(mut file: &File) -> bool {
        file.write_all(&1_u64.to_ne_bytes()).unwrap();
        file.read(&mut [0; 8]).is_ok()
    }

    #[test]
    fn only_the_descriptor_of_a_live_runtime_is_muted() {
        let _environment = environment::enter(Some(Clock::Own(Duration::ZERO)));
        let (waker, muted) = Muted::build(open).unwrap();

        assert!(!receives_writes(&waker));
        assert!(receives_writes(&open().unwrap()));
        drop(muted);
        assert!(receives_writes(&waker));
    }
}

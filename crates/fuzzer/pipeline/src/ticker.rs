//! Shows progress from a thread of its own, so that it appears even while an execution is stuck.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use modelfuzz_core::Owner;

/// Calls a function from time to time, until it is dropped.
#[derive(Debug)]
pub struct Ticker {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Ticker {
    /// The pause doubles from `first` to `longest`. The function gets the seconds since the start.
    #[expect(clippy::disallowed_methods, reason = "progress shows elapsed time")]
    pub fn start(
        [first, longest]: [Duration; 2],
        mut show: impl FnMut(u64) + Send + 'static,
    ) -> Ticker {
        let (stop, stopped) = mpsc::channel();
        let (start, mut pause) = (Instant::now(), first);

        let tick = move || {
            let _scope = Owner::Modelfuzz.enter();
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                show(start.elapsed().as_secs());
                pause = longest.min(2 * pause);
            }
        };

        // No result depends on this thread, so the work goes ahead without it.
        let thread = thread::Builder::new().spawn(tick).ok();
        Ticker { stop, thread }
    }
}

impl Drop for Ticker {
    /// Waits for the thread, so that no progress follows the result.
    fn drop(&mut self) {
        if let Some(thread) = self.thread.take()
            && self.stop.send(()).is_ok()
        {
            thread.join().expect("showing progress does not panic");
        }
    }
}

//! Tells the user what a slow test is doing.
//!
//! A thread of its own prints the lines, so they appear even while an execution is stuck. That
//! thread never runs a node, so it sees the real clock, and the test reads nothing back from it.

use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use modelfuzz_core::Owner;
use modelfuzz_report::{counted, print_message, printable};

use super::budget::{Budget, Timer};

/// The wait for the first line. Each further wait is twice as long, up to [`MAX_INTERVAL`].
const FIRST_INTERVAL: Duration = Duration::from_secs(3);
const MAX_INTERVAL: Duration = Duration::from_secs(30);

/// What a test is doing. Numbers start at 1.
pub enum Activity {
    Starting,
    Replaying {
        path: PathBuf,
        number: usize,
        total: usize,
    },
    Searching {
        run: u64,
        budget: Budget,
    },
    Minimizing {
        /// The length of the shortest failing schedule so far.
        choices: usize,
        execution: u64,
        limit: Option<u64>,
    },
    Reporting,
}

/// Prints the current activity from time to time, until it is dropped.
pub struct Progress {
    activity: Arc<Mutex<Activity>>,
    stop: Sender<()>,
    printer: Option<JoinHandle<()>>,
}

impl Progress {
    /// `label` identifies the test in each line.
    pub fn start(label: String, timer: Timer) -> Progress {
        let activity = Arc::new(Mutex::new(Activity::Starting));
        let (stop, stopped) = mpsc::channel();

        let shared = Arc::clone(&activity);
        let print = move || Owner::Modelfuzz.run(|| print_lines(&label, timer, &shared, &stopped));
        let builder = thread::Builder::new().name("modelfuzz progress".to_owned());

        Progress {
            activity,
            stop,
            // The verdict does not depend on this thread, so the test goes on without it.
            printer: builder.spawn(print).ok(),
        }
    }

    pub fn set(&self, activity: Activity) {
        *lock(&self.activity) = activity;
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        // Wait for the thread, so that no line follows the test's result.
        let _ = self.stop.send(());
        if let Some(printer) = self.printer.take() {
            let _ = printer.join();
        }
    }
}

fn print_lines(label: &str, timer: Timer, activity: &Mutex<Activity>, stopped: &Receiver<()>) {
    let mut interval = FIRST_INTERVAL;
    while stopped.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
        let seconds = timer.elapsed().as_secs();
        let activity = lock(activity).describe();

        // `cargo test` would hide `eprintln!`. A single write keeps the line in one piece when tests
        // run in parallel.
        print_message(format!("modelfuzz: {label}: {seconds} s: {activity}\n"));
        interval = MAX_INTERVAL.min(2 * interval);
    }
}

fn lock(activity: &Mutex<Activity>) -> MutexGuard<'_, Activity> {
    activity.lock().expect("nothing panics under this lock")
}

impl Activity {
    fn describe(&self) -> String {
        match self {
            Activity::Starting => "starting the system".to_owned(),
            Activity::Replaying {
                path,
                number,
                total,
            } => {
                let path = printable(&path.to_string_lossy());
                format!("replaying stored schedule {number} of {total}, {path}")
            }
            Activity::Searching { run, budget } => match budget {
                Budget::Runs(runs) => format!("searching, run {run} of {runs}"),
                Budget::Time(time) => format!("searching until {} s, run {run}", time.as_secs()),
            },
            Activity::Minimizing {
                choices,
                execution,
                limit,
            } => {
                let limit = limit.map_or(String::new(), |limit| format!(" of at most {limit}"));
                let choices = counted(*choices, "choice");
                format!("minimising a failure with {choices}, execution {execution}{limit}")
            }
            Activity::Reporting => "recording the failure".to_owned(),
        }
    }
}

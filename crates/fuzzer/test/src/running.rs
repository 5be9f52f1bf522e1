//! What a running test shows and stores.

use std::cell::RefCell;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use modelfuzz_engine::search::Plan;
use modelfuzz_pipeline::{Found, Reporter, Spent, Ticker};
use modelfuzz_report::{ReproFile, counted, print_message};
use serde::{Deserialize, Serialize};

#[cfg(target_os = "linux")]
use crate::job::{Message, tell};
use crate::limit::Limit;
use crate::reports::{Kind, Reports};
use crate::{Parameters, stored};

/// The first and the longest pause between two lines of progress.
const PAUSES: [Duration; 2] = [Duration::from_secs(3), Duration::from_secs(30)];

/// What a test is doing, as far as its supervisor needs to know if it dies.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Stage {
    Starting,
    /// It replays the stored schedule with this path.
    Stored(String),
    /// It runs schedules. The text says where they come from.
    Searching(String),
    /// It runs the negative control with this name.
    Controlling(String),
    Minimizing(Unminimized),
}

/// A failure as it was found.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Unminimized {
    /// Says where its schedule came from.
    pub origin: String,
    /// The schedule in binary form.
    pub schedule: Vec<u8>,
    pub signature: String,
    pub reason: String,
}

/// What the stages of a test share.
pub struct RunningTest {
    pub limit: Limit,
    pub start: Instant,
    /// The directory of stored failures. A test that expects a failure has neither this nor `reports`.
    pub failures: Option<PathBuf>,
    pub reports: Option<Reports>,
    /// A part of the signature of the failure that the test expects.
    pub expected: Option<String>,
    /// The file with the failure as it was found, until a shorter one replaces it.
    pub original: Option<io::Result<PathBuf>>,
    /// The first mismatch that may or may not be a bug.
    pub undecided: Option<Found>,
    /// The start of each line that the test prints.
    label: String,
    /// Where the current schedules come from.
    origin: RefCell<String>,
    /// Whether the last plan was a negative control.
    was_control: bool,
    activity: Arc<Mutex<String>>,
    _ticker: Ticker,
}

impl RunningTest {
    /// Starts the clock and the progress lines, and removes the previous run's reports.
    #[expect(clippy::disallowed_methods, reason = "the user can limit the time")]
    pub fn start(target: &str, parameters: &Parameters, elapsed: Duration) -> RunningTest {
        let failures = parameters.failures.clone().map(PathBuf::from);

        // The test harness names each thread after its test.
        let thread = thread::current();
        let name = thread.name().unwrap_or("unnamed");
        let label = format!("modelfuzz: {target} ({name})");

        let reports = failures.as_ref().map(|it| Reports::new(it, name));
        if let Some(reports) = &reports {
            reports.remove_old();
        }

        // `cargo test` would hide `eprintln!`. A single write keeps a line in one piece when tests run in
        // parallel.
        let activity = Arc::new(Mutex::new("starting the system".to_owned()));
        let (prefix, shared) = (label.clone(), Arc::clone(&activity));
        let show = move |seconds| {
            let activity = shared.lock().expect("nothing panics under this lock");
            print(format!("{prefix}: {seconds} s: {activity}\n"));
        };

        RunningTest {
            limit: parameters.limit,
            start: Instant::now() - elapsed,
            expected: parameters.expected.clone(),
            origin: RefCell::default(),
            was_control: false,
            failures,
            reports,
            original: None,
            undecided: None,
            label,
            activity,
            _ticker: Ticker::start(PAUSES, show),
        }
    }

    /// Tells the supervisor what the test does next.
    pub fn enter(&self, stage: Stage) {
        if let Stage::Searching(origin) = &stage {
            self.origin.replace(origin.clone());
        }
        #[cfg(target_os = "linux")]
        tell(&Message::Stage(stage));
    }

    /// Sets what the next line of progress says.
    pub fn show(&self, activity: String) {
        *self
            .activity
            .lock()
            .expect("nothing panics under this lock") = activity;
    }
}

/// Prints to the terminal, even from a job, whose own output the test harness captures.
fn print(text: String) {
    #[cfg(target_os = "linux")]
    if tell(&Message::Print(text.clone())) {
        return;
    }
    print_message(text);
}

impl Reporter for RunningTest {
    fn starting(&mut self, plan: &Plan, run: u64) {
        if let Some(control) = plan.control() {
            self.enter(Stage::Controlling(control.family().to_owned()));
        } else if self.was_control {
            self.enter(Stage::Searching(self.origin.take()));
        }
        self.was_control = plan.is_control();

        self.show(match self.limit {
            Limit::Runs(runs) => format!("searching, run {} of {runs}", runs.min(run + 1)),
            Limit::Time(time) => format!("searching until {} s, run {}", time.as_secs(), run + 1),
        });
    }

    fn found(&mut self, Found { failure, file }: &Found) {
        self.enter(Stage::Minimizing(Unminimized {
            origin: self.origin.take(),
            schedule: file.schedule.to_bytes(),
            signature: failure.signature.to_string(),
            reason: failure.reason.clone(),
        }));

        let Some(directory) = &self.failures else {
            return;
        };

        let stored = self.original.insert(stored::store(directory, file));
        let place = match stored {
            Ok(path) => format!("saved {}", path.display()),
            Err(error) => format!("not saved: {error}"),
        };
        print(format!(
            "{}: found {} ({place})\n",
            self.label, failure.signature
        ));
    }

    fn reached(&mut self, destination: &str, file: &ReproFile) {
        let Some(reports) = &self.reports else {
            return;
        };

        let place = match reports.write(Kind::ReachedSchedule, &file.text()) {
            Ok(path) => format!("saved {}", path.display()),
            Err(error) => format!("not saved: {error}"),
        };
        print(format!("{}: reached {destination} ({place})\n", self.label));
    }

    fn undecided(&mut self, found: Found) {
        self.undecided.get_or_insert(found);
    }

    fn minimizing(&mut self, choices: usize, spent: Spent) {
        self.show(format!(
            "minimising a failure with {}, execution {}",
            counted(choices, "choice"),
            spent.executions
        ));
    }
}

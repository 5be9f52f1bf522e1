//! What a running test shows and stores.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use modelfuzz_engine::search::Plan;
use modelfuzz_pipeline::{Found, Reporter, Spent, Ticker};
use modelfuzz_report::{ReproFile, counted, print_message};

use crate::limit::Limit;
use crate::reports::{Kind, Reports};
use crate::stored;

/// The first and the longest pause between two lines of progress.
const PAUSES: [Duration; 2] = [Duration::from_secs(3), Duration::from_secs(30)];

/// What the stages of a test share.
pub struct RunningTest {
    pub limit: Limit,
    pub start: Instant,
    /// The directory of stored failures. A test that expects a failure has neither this nor `reports`.
    pub failures: Option<PathBuf>,
    pub reports: Option<Reports>,
    /// The file with the failure as it was found, until a shorter one replaces it.
    pub original: Option<io::Result<PathBuf>>,
    /// The first mismatch that may or may not be a bug.
    pub undecided: Option<Found>,
    /// The start of each line that the test prints.
    label: String,
    activity: Arc<Mutex<String>>,
    _ticker: Ticker,
}

impl RunningTest {
    /// Starts the clock and the progress lines, and removes the previous run's reports.
    #[expect(clippy::disallowed_methods, reason = "the user can limit the time")]
    pub fn start(target: &str, limit: Limit, failures: Option<PathBuf>) -> RunningTest {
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
            print_message(format!("{prefix}: {seconds} s: {activity}\n"));
        };

        RunningTest {
            limit,
            start: Instant::now(),
            failures,
            reports,
            original: None,
            undecided: None,
            label,
            activity,
            _ticker: Ticker::start(PAUSES, show),
        }
    }

    /// Sets what the next line of progress says.
    pub fn show(&self, activity: String) {
        *self
            .activity
            .lock()
            .expect("nothing panics under this lock") = activity;
    }
}

impl Reporter for RunningTest {
    fn starting(&mut self, _: &Plan, run: u64) {
        self.show(match self.limit {
            Limit::Runs(runs) => format!("searching, run {} of {runs}", runs.min(run + 1)),
            Limit::Time(time) => format!("searching until {} s, run {}", time.as_secs(), run + 1),
        });
    }

    fn found(&mut self, Found { failure, file }: &Found) {
        let Some(directory) = &self.failures else {
            return;
        };

        let stored = self.original.insert(stored::store(directory, file));
        let place = match stored {
            Ok(path) => format!("saved {}", path.display()),
            Err(error) => format!("not saved: {error}"),
        };
        print_message(format!(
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
        print_message(format!("{}: reached {destination} ({place})\n", self.label));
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

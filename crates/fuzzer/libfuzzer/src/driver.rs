//! Translates between libFuzzer and the pipeline: inputs become schedules, and features become counters.

use std::cell::{Cell, RefCell};
use std::sync::atomic::Ordering;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::{COUNTERS, CoverageSource, Feature};
use modelfuzz_engine::search::{Plan, Request};
use modelfuzz_pipeline::{self as pipeline, Outcome, Session};
use modelfuzz_runner::CommandError;
use modelfuzz_runner::edges::Edges;
use modelfuzz_runner::fuzz::shutdown;

use crate::corpus_filter::CorpusFilter;
use crate::engine::Input;
use crate::job::Job;
use crate::leaks::LeakCheck;
use crate::{input_recorder, report, signals, stack_depth, system_exit, timeout_watchdog};

/// The return value that tells libFuzzer to read the counters.
const ACCEPT: libc::c_int = 0;

/// The return value that tells libFuzzer not to add the input to its corpus.
const REJECT: libc::c_int = -1;

thread_local! {
    /// libFuzzer calls the driver only on the main thread. It is leaked because exit handlers need
    /// it after thread-local destructors have run.
    static DRIVER: Cell<Option<&'static RefCell<Driver>>> = const { Cell::new(None) };
}

/// The state behind libFuzzer's callbacks.
struct Driver {
    session: Session<'static>,
    job: Job,
    filter: CorpusFilter,
    leak_check: LeakCheck,
    edges: Edges,
    /// Whether any coverage decides what the corpus holds. Otherwise it has one arbitrary input.
    has_feedback: bool,
}

/// Makes a session execute all of libFuzzer's inputs.
pub(crate) fn install(session: Session<'static>, job: Job, filter: CorpusFilter) {
    let runtime = session.runner.target().description().runtime;
    let runs_named_files = !job.line.artifacts.files().is_empty();

    let driver = Driver {
        leak_check: LeakCheck::new(runtime, runs_named_files),
        // libFuzzer ignores coverage while it reruns files.
        edges: if runs_named_files {
            Edges::default()
        } else {
            Edges::find(runtime)
        },
        has_feedback: session.settings.coverage != CoverageSource::None
            || cfg!(fuzzing) && runtime == Runtime::Native,
        session,
        job,
        filter,
    };
    DRIVER.set(Some(Box::leak(Box::new(RefCell::new(driver)))));

    // libFuzzer calls `exit` after the last execution, so `main` does not continue.
    signals::at_exit(finish);
}

impl Driver {
    /// Executes one input, sets its feature counters and returns the result for libFuzzer.
    fn test(&mut self, input: &mut Input) -> Result<libc::c_int, CommandError> {
        input_recorder::CHOICE.store(0, Ordering::Relaxed);

        let (session, job) = (&mut self.session, &mut self.job);
        let mut plan = input.take_plan();
        let outcome = if let Some(plan) = &mut plan {
            let before_choice = &mut |index, choice| input.set(index, choice);
            session.run(pipeline::Input::Planned(plan), before_choice, job)?
        } else if let Some(schedule) = self.filter.load(input.bytes(), session, job) {
            session.run(pipeline::Input::Stored(&schedule), &mut |_, _| {}, job)?
        } else {
            Outcome::Ignored
        };

        match outcome {
            Outcome::Passed => {}
            Outcome::Ignored => return Ok(REJECT),
            Outcome::Failed(found) => {
                return job.fail(session, &found, input.bytes()).map(|()| REJECT);
            }
        }

        let is_loaded = plan.is_none();
        job.note_passed(input.bytes(), is_loaded, &session.search, &self.edges)?;
        self.leak_check.add(&mut session.runner, input.bytes())?;

        let features = session.search.features();
        if !features.is_empty() {
            COUNTERS.set(features);
        } else if is_loaded {
            // Without any feature, libFuzzer would warn that the code is not instrumented.
            COUNTERS.set(&[Feature::from_hash(0)]);
        } else if !cfg!(fuzzing) {
            // There is no code coverage either, so libFuzzer need not read the counters.
            return Ok(REJECT);
        }
        Ok(ACCEPT)
    }

    /// Plans the next input, or runs a negative control instead. This work does not count towards libFuzzer's timeout.
    fn plan(&mut self, input: &Schedule, limit: usize, seed: u64) -> Option<Plan> {
        (self.filter.is_searching, self.job.seeds.copies) = (true, None);
        self.check_batch_for_leaks(false);

        let request = Request {
            input: if self.has_feedback { &input.0 } else { &[] },
            has_edges: !self.edges.is_empty(),
            limit: limit.min(self.job.line.new_choices),
            ..Request::new(seed)
        };
        let plan = self
            .session
            .plan(request)
            .expect("the search has not ended");
        if !plan.is_control() {
            return Some(plan);
        }

        self.job.run_control(&mut self.session, plan);
        None
    }

    /// Exits if the executions since the last check have leaked memory. Unless the run `has_ended`, this
    /// waits for a full batch.
    fn check_batch_for_leaks(&mut self, has_ended: bool) {
        if let Some(input) = self.leak_check.leaking_input(has_ended) {
            self.job.summarize(&mut self.session);
            report::leak(input)
        }
    }
}

/// Plans the next input, with at most `limit` choices. libFuzzer selected `input` from its corpus.
pub(crate) fn plan(input: &Schedule, limit: usize, seed: u64) -> Plan {
    loop {
        if let Some(plan) = driver().borrow_mut().plan(input, limit, seed) {
            return plan;
        }
        shutdown::poll(finish);
    }
}

fn driver() -> &'static RefCell<Driver> {
    DRIVER
        .get()
        .expect("the `main` of `modelfuzz::fuzz_target!` has not run: remove `#![no_main]`")
}

/// Ends the run, and overrides the exit code if the verdict is "unknown".
extern "C" fn finish() {
    // The driver is not available if the system exits during an execution or in another thread.
    if let Some(driver) = DRIVER.get()
        && let Ok(mut driver) = driver.try_borrow_mut()
    {
        let driver = &mut *driver;
        driver.check_batch_for_leaks(true);
        driver.filter.warn_if_nothing_is_new(&driver.job);
        driver.job.finish(&mut driver.session);
    }
    input_recorder::close();
}

/// Executes an input that did not come from the mutator.
pub fn test_bytes(bytes: &[u8]) -> i32 {
    // SAFETY: the bytes outlive the call.
    test(unsafe { Input::fixed(bytes.as_ptr(), bytes.len()) })
}

/// Executes one input. On failure, saves the input and exits, or just rejects it under
/// `--keep-going`.
pub(crate) fn test(mut input: Input) -> libc::c_int {
    // These calls override handlers that libFuzzer installs only once it has started.
    shutdown::poll(finish);
    timeout_watchdog::install();
    system_exit::install();

    let driver = &mut *driver().borrow_mut();
    report::INPUTS.fetch_add(1, Ordering::Relaxed);

    input_recorder::begin(input.bytes());
    let result = driver.test(&mut input);
    let result = result.unwrap_or_else(|error| driver.job.stop(&mut driver.session, &error));
    input_recorder::end();

    driver.job.after_input(&mut driver.session);

    driver.edges.hide();
    stack_depth::hide();
    result
}

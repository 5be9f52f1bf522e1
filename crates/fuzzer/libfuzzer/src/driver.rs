//! Executes libFuzzer's inputs, checks them against the model, and reports failures and statistics.

use std::cell::{Cell, RefCell};
use std::sync::OnceLock;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::controls::Controls;
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::{CRASH, Failure};
use modelfuzz_engine::features::{COUNTERS, CoverageSource, Feature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Plan, Search};
use modelfuzz_engine::verdict::Scope;
use modelfuzz_report::ReproFile;
use modelfuzz_runner::bugs::Failing;
use modelfuzz_runner::child::{Message, send_error};
use modelfuzz_runner::fuzz::artifacts::Directories;
use modelfuzz_runner::fuzz::flags::{CommandLine, timeout_seconds};
use modelfuzz_runner::fuzz::journal::Journal;
use modelfuzz_runner::fuzz::keep_going::FailureSampler;
use modelfuzz_runner::fuzz::recorded_input::input_name;
use modelfuzz_runner::fuzz::status::Status;
use modelfuzz_runner::fuzz::text_seeds::TextSeeds;
use modelfuzz_runner::fuzz::verdict::Evidence;
use modelfuzz_runner::fuzz::{jobs, shutdown, verdict};
use modelfuzz_runner::log::Log;
use modelfuzz_runner::{Activity, CommandError, Exit, dictionary, print_message, warn};
use modelfuzz_tla::hash::{Set, stable128};

#[cfg(any(fuzzing, test))]
use crate::edges::HiddenEdges;
use crate::engine::Input;
use crate::leaks::LeakCheck;
use crate::parent::{self, Parent};
use crate::repetition::Repetition;
use crate::signature::OriginalSignature;
use crate::{
    input_recorder, leaks, panic_handlers, report, signals, system_exit, timeout_watchdog,
};

/// How often to check that the output directories are still writable.
const DIRECTORY_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The time by which an execution may exceed `--seconds`. libFuzzer keeps starting new ones for a second.
const GRACE_PERIOD: Duration = Duration::from_secs(2);

/// The number of executions after which the negative controls run, unless the run ends earlier. Only a pass needs them,
/// but a job that is killed must have reported them. Those that are missed run again whenever the number has doubled.
const FIRST_CONTROLS: u64 = 500;

/// The return value that tells libFuzzer to read the counters.
const ACCEPT: libc::c_int = 0;

/// The return value that tells libFuzzer not to add the input to its corpus.
const REJECT: libc::c_int = -1;

thread_local! {
    /// libFuzzer calls the driver only on the main thread. It is leaked because exit handlers need
    /// it after thread-local destructors have run.
    static DRIVER: Cell<Option<&'static RefCell<Driver>>> = const { Cell::new(None) };
}

/// The run's output directories, if any.
static DIRECTORIES: OnceLock<Directories> = OnceLock::new();

/// A target with everything that a fuzz run needs.
pub(crate) struct Driver {
    runner: Runner<'static>,
    search: Search,
    /// Present if the system has negative controls, and the run gives a verdict.
    controls: Option<Controls>,
    next_controls: u64,
    #[cfg(any(fuzzing, test))]
    hidden_edges: HiddenEdges,
    choices: usize,
    /// Whether any coverage decides what the corpus holds. Otherwise it has one arbitrary input.
    has_feedback: bool,
    /// The signature to preserve while libFuzzer minimises an input.
    original_signature: Option<OriginalSignature>,
    leak_check: LeakCheck,
    log: Option<Log>,
    journal: Option<Journal>,
    /// The process that shows this one's progress and gives the verdict, if this is a job.
    parent: Option<Parent>,
    /// The hashes of the inputs that have killed this job's predecessors.
    fatal_inputs: Vec<String>,
    /// What the run must check to pass, if anything.
    scope: Option<Scope>,
    /// See [`CommandLine::unverifiable_failure`].
    unverifiable_failure: Option<String>,
    seeds: TextSeeds,
    status: Status,
    /// The failures so far, or `None` if the first failure ends the run.
    failures: Option<FailureSampler>,
    /// The template for a failure's text file, with no choices filled in.
    file: ReproFile,
    /// The hashes of the inputs that libFuzzer has read from files.
    loaded: Set<u128>,
    /// Whether the user passed individual input files, which run unmodified as in `replay`.
    runs_named_files: bool,
    has_skipped_schedule: bool,
    /// Whether libFuzzer has finished loading its corpus and started requesting new inputs.
    is_searching: bool,
    start: Instant,
    /// The value of `--seconds`, for servers. libFuzzer checks it only between executions.
    time_limit: Option<Duration>,
    /// The value of `--runs`.
    run_limit: Option<u64>,
    /// The time after which libFuzzer gives up on an input.
    timeout: Duration,
    next_directory_check: Duration,
}

impl Driver {
    /// Starts a system for the target and loads its spec.
    ///
    /// # Errors
    ///
    /// Returns an error if the options are invalid for the target or the spec has errors.
    #[expect(
        clippy::disallowed_methods,
        reason = "directories are checked at intervals"
    )]
    pub(crate) fn new(
        target: &'static dyn Target,
        line: &CommandLine,
        log: Option<Log>,
        seeds: TextSeeds,
    ) -> Result<Driver, CommandError> {
        let settings = &line.settings;
        let _activity = line
            .follows_up
            .then(|| Activity::start("starting the system"));
        let mut runner = Runner::new(target, &settings.options)?;
        shutdown::set_timeout_for(target.description().runtime);

        // This flag marks the child process of `-set_cover_merge`. `-merge` reads only new
        // features.
        let mut search = runner.new_search(settings.coverage);
        if line.number("merge_inner") == Some(2) {
            search.report_all_features();
        }

        let is_search = matches!(line.scope, Some(Scope::Sample | Scope::Search));
        let controls = is_search.then(|| Controls::new(&mut runner, search.totals_mut()));

        let file = settings.repro_file(&mut runner, &Schedule::default());
        let runs_named_files = !line.artifacts.files().is_empty();
        let original_signature = OriginalSignature::find();
        let mut driver = Driver {
            search,
            runner,
            controls: controls.filter(|controls| !controls.is_empty()),
            next_controls: FIRST_CONTROLS,
            // libFuzzer ignores coverage while it reruns or minimises files.
            #[cfg(any(fuzzing, test))]
            hidden_edges: if runs_named_files {
                HiddenEdges::default()
            } else {
                HiddenEdges::find(target.description().runtime)
            },
            choices: settings.options.max_choices,
            has_feedback: settings.coverage != CoverageSource::None
                || cfg!(fuzzing) && target.description().runtime == Runtime::Native,
            leak_check: LeakCheck::new(target, line, original_signature.as_ref()),
            original_signature,
            log,
            journal: line.journal.as_deref().map(Journal::create).transpose()?,
            parent: Parent::find(),
            fatal_inputs: line.fatal_inputs.clone(),
            scope: line.scope,
            unverifiable_failure: line.unverifiable_failure(),
            seeds,
            status: Status::new(!line.is_quiet()),
            failures: line
                .keep_going
                .then(|| FailureSampler::new(line.artifacts.clone())),
            file,
            loaded: Set::default(),
            runs_named_files,
            has_skipped_schedule: false,
            is_searching: false,
            start: Instant::now(),
            time_limit: line
                .number("max_total_time")
                .filter(|&seconds| {
                    seconds > 0 && target.description().runtime == Runtime::Processes
                })
                .map(Duration::from_secs),
            run_limit: line.number("runs"),
            timeout: Duration::from_secs(
                (line.number("timeout").filter(|&seconds| seconds > 0))
                    .unwrap_or(timeout_seconds(target).into()),
            ),
            next_directory_check: DIRECTORY_CHECK_INTERVAL,
        };

        if let Some(path) = &line.dictionary {
            let mut entries = dictionary::read(path)?;
            entries.retain(|entry| driver.admit(entry));
            driver.search.set_dictionary(entries);
        }
        Ok(driver)
    }

    /// Returns whether the run may use a stored schedule, warning about the first one it rejects.
    fn admit(&mut self, schedule: &Schedule) -> bool {
        if self.runs_named_files {
            return true;
        }
        let Some(choice) = self.search.disabled_choice(schedule) else {
            return true;
        };

        if !std::mem::replace(&mut self.has_skipped_schedule, true) {
            let warning = format!(
                "skipping corpus inputs and dictionary entries with disabled choices, such as `{}`",
                self.file.text_format.show(choice)
            );
            self.status.clear();
            warn(&warning);
            self.seeds.warnings.insert(warning);
        }
        false
    }

    /// Returns whether the first failure stops the run, regardless of its signature.
    pub(crate) fn stops_at_each_failure(&self) -> bool {
        let known = self.search.totals().known_failures().entries();
        let reports_all = known.iter().all(|entry| entry.is_tolerated);
        self.failures.is_none() && self.original_signature.is_none() && reports_all
    }

    /// Returns the template for a failure's text file.
    pub(crate) fn file(&self) -> &ReproFile {
        &self.file
    }

    /// Executes one input, sets its feature counters and returns the result for libFuzzer.
    fn test(&mut self, input: &mut Input) -> Result<libc::c_int, CommandError> {
        // libFuzzer reloads recent files after a second. If those inputs affected the search, the
        // run would depend on timing.
        let plan = input.take_plan();
        let is_loaded = plan.is_none();
        if is_loaded && !self.loaded.insert(stable128(input.bytes())) && self.is_searching {
            return Ok(REJECT);
        }

        let is_fatal = |name: &String| *name == input_name(input.bytes());
        if is_loaded
            && (self.seeds.is_text(input.bytes()) || self.fatal_inputs.iter().any(is_fatal))
        {
            return Ok(REJECT);
        }

        if is_loaded && !self.admit(&Schedule::from_bytes(input.bytes(), self.choices)) {
            return Ok(REJECT);
        }

        if let Some(failure) = self.execute(input, plan)? {
            let original = self.original_signature.as_ref();
            let is_other_signature =
                original.is_some_and(|original| !original.is(&failure.signature));

            if !is_other_signature
                && !failure.is_interruption()
                && !self.search.count_if_known(&failure)
            {
                self.fail(failure, input.bytes())?;
            }
            return Ok(REJECT);
        }

        self.report_undecided(false)?;
        if self.runner.undecided().is_some() {
            return Ok(REJECT);
        }

        if let Some(controls) = &mut self.controls {
            let schedule = Schedule::from_bytes(input.bytes(), self.choices);
            controls.offer(&schedule, self.search.totals());
        }

        self.check_input_for_leaks(input)?;
        let features = self.search.features();

        // A loaded schedule without new features is on record too, so that the merge can prune it.
        if let Some(journal) = &mut self.journal
            && (is_loaded || !features.is_empty())
            && !input.bytes().is_empty()
        {
            journal.add(self.start.elapsed(), input.bytes(), features)?;
        }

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

    /// Stores and prints the undecided schedules that the search has shortened.
    fn report_undecided(&mut self, has_ended: bool) -> Result<(), CommandError> {
        while let Some(undecided) = self.search.take_undecided(has_ended) {
            self.status.clear();
            report::undecided(undecided)?;
        }
        Ok(())
    }

    /// Runs the input's plan, or its bytes if it has none, and returns any failure.
    fn execute(
        &mut self,
        input: &mut Input,
        plan: Option<Plan>,
    ) -> Result<Option<Failure>, SetUpError> {
        let count = |index| input_recorder::CHOICE.store(index, Ordering::Relaxed);
        count(0);

        self.runner.run_with(|execution| match plan {
            Some(mut plan) => self.search.run(execution, &mut plan, &mut |index, choice| {
                input.set(index, choice);
                count(index);
            }),
            None => {
                let schedule = Schedule::from_bytes(input.bytes(), self.choices);
                self.search
                    .add(execution, &schedule, &mut |index, _| count(index))
            }
        })
    }

    /// Reports a failure, and exits unless `--keep-going` is set.
    fn fail(&mut self, mut failure: Failure, input: &[u8]) -> Result<(), CommandError> {
        if failure.signature.oracle == CRASH {
            failure.choice = Some(input_recorder::CHOICE.load(Ordering::Relaxed));
        }

        let schedule = Schedule::from_bytes(input, self.choices);
        if let Some(failures) = &mut self.failures
            && failures.contains(&failure.signature)
        {
            let executed = failure.choices_of(&schedule);
            let failing = Failing::new(&schedule, executed, &self.file.text_format);
            return failures.add_further(&failure.signature, failing);
        }
        if input.is_empty() && self.has_never_worked(&failure) {
            self.stop_without_verdict(&failure);
        }

        self.runner.interrupt_when(None);
        let repeated = Repetition::of(&mut self.runner, &schedule, &failure);
        if let Some(warning) = repeated.warning(&failure) {
            self.status.clear();
            warn(warning);
        }

        let Some(failures) = &mut self.failures else {
            self.report_end();
            self.reap_servers();
            report::fail(&failure, input, &repeated.log, repeated.script)
        };

        repeated.result?;
        let needs_no_choice = failure.choice.is_none() || schedule.0.is_empty();
        let mut file = self.file.clone().with_schedule(schedule);
        file.script = repeated.script;
        let file = file.with_execution(&repeated.log, Some(&failure));
        failures
            .add_first(&failure, &file, &repeated.applied)
            .inspect_err(|_| print_message(format_args!("\n{failure}")))?;

        if let Some(parent) = &mut self.parent {
            parent.hurry();
        }
        if needs_no_choice {
            self.stop_early();
        }

        // Until now, cutting an execution short could have turned a failing run into a pass.
        if let Some(limit) = self.time_limit {
            let start = self.start;
            self.runner.interrupt_when(Some(Box::new(move || {
                start.elapsed() > limit + GRACE_PERIOD
            })));
        }
        Ok(())
    }

    /// Returns whether libFuzzer may exit after the current input. An exit handler cannot run the system, because
    /// thread-local variables are gone by then.
    fn is_near_end(&self) -> bool {
        let inputs = report::INPUTS.load(Ordering::Relaxed);
        self.run_limit.is_some_and(|limit| inputs >= limit)
            || self
                .time_limit
                .is_some_and(|limit| self.start.elapsed() >= limit)
    }

    /// Runs the negative controls that lack evidence, for about `limit` at most. They may come across a real failure.
    fn run_controls(&mut self, limit: Duration) {
        let Some(controls) = &mut self.controls else {
            return;
        };

        let (start, before) = (self.start, self.start.elapsed());
        let must_stop = || shutdown::is_requested() || start.elapsed() - before > limit;

        let result = match controls.run(&mut self.runner, self.search.totals_mut(), &must_stop) {
            Ok(None) => Ok(()),
            Ok(Some((schedule, failure))) => self.fail(failure, &schedule.to_bytes()),
            Err(error) => Err(error.into()),
        };
        if let Err(error) = result {
            self.stop(&error);
        }
    }

    /// Exits if the input has leaked memory, or leaves that to the check of its batch.
    fn check_input_for_leaks(&mut self, input: &Input) -> Result<(), SetUpError> {
        match &mut self.leak_check {
            LeakCheck::Never => {}
            LeakCheck::AfterBatch(batch) => batch.add(input.bytes()),
            LeakCheck::AfterEachInput => {
                // A reference cycle leaks only once its node is dropped.
                self.runner.run_with(|execution| {
                    execution.reset_system();
                    Ok(())
                })?;

                if leaks::scan() {
                    report::leak(Ok(input.bytes().to_vec()));
                }
            }
        }
        Ok(())
    }

    /// Exits if the executions since the last check have leaked memory.
    fn check_batch_for_leaks(&mut self) {
        let LeakCheck::AfterBatch(batch) = &mut self.leak_check else {
            return;
        };
        if !leaks::scan() {
            return batch.clear();
        }

        print_message("modelfuzz: looking for the input that leaks\n");
        let input = batch.find_leaking_input();
        self.report_end();
        report::leak(input)
    }

    /// Returns whether a failure merely reflects that no call has succeeded in the whole run.
    fn has_never_worked(&self, failure: &Failure) -> bool {
        let is_fuzz_run = self.scope.is_some() && DIRECTORIES.get().is_some();
        is_fuzz_run && failure.is_lack_of_success() && !self.search.totals().has_success()
    }

    /// Stops a run whose system serves no calls even without faults. This usually indicates a
    /// mistake in the adapter or cluster file rather than a bug.
    fn stop_without_verdict(&mut self, failure: &Failure) -> ! {
        self.search.totals_mut().rule_out_calls();
        self.report_end();
        self.summarize(format!("{}\n", failure.reason));
        input_recorder::discard();

        let unknown = self.report_missing();
        self.reap_servers();

        // A job leaves the verdict to its parent.
        let Some(reason) = unknown else {
            parent::send(&Message::Done);
            signals::exit(0)
        };
        print_message(reason);
        signals::exit(Exit::Unknown as i32)
    }

    /// Stops a `--keep-going` run after a failure that occurs even with an empty schedule.
    fn stop_early(&mut self) -> ! {
        self.report_end();
        self.reap_servers();
        warn(jobs::EMPTY_SCHEDULE_WARNING);
        parent::send(&Message::Done);

        input_recorder::discard();
        signals::exit(0)
    }

    /// Exits after an error that is not a failure of the system under test.
    fn stop(&mut self, error: &CommandError) -> ! {
        self.report_end();
        self.reap_servers();
        if !send_error(error.exit(), format_args!("{error}")) {
            print_message(format_args!("error: {error}\n"));
        }
        panic_handlers::exit_without_failure(error.exit())
    }

    /// Kills the servers and waits for them, so that `time` and batch systems count their CPU time.
    fn reap_servers(&mut self) {
        if self.runner.target().description().runtime == Runtime::Processes {
            self.runner.shut_down();
        }
    }

    /// Updates the log and status line and checks the directories, whenever each is due.
    fn report_progress(&mut self) {
        let (statistics, time) = (self.search.statistics(), self.start.elapsed());
        if let Some(log) = &mut self.log {
            log.tick(statistics);
        }

        if let Some(parent) = &mut self.parent {
            parent.update(statistics, time);
            if parent.wants_evidence(time) {
                self.send_evidence();
            }
        } else {
            self.status.update(statistics, 0);
        }

        if time >= self.next_directory_check {
            self.status.clear();
            check_directories();

            // Warn early if no calls succeed, rather than after hours of fuzzing.
            if self.next_directory_check == DIRECTORY_CHECK_INTERVAL {
                self.warn_about_totals();
            }
            self.next_directory_check = time + DIRECTORY_CHECK_INTERVAL;
        }
    }

    fn warn_about_totals(&self) {
        for warning in self.search.totals().warnings() {
            warn(warning);
        }
    }

    /// Prints lines for the end of the run, or has the parent print them.
    fn summarize(&self, text: String) {
        if self.parent.is_some() {
            parent::send(&Message::Summary(text));
        } else {
            print_message(text);
        }
    }

    /// Warns if a fuzz run ends before it has tried a new schedule.
    fn warn_if_nothing_is_new(&mut self) {
        if DIRECTORIES.get().is_some() && !self.loaded.is_empty() && !self.is_searching {
            self.status.clear();
            warn(
                "the run only loaded its corpus and tried no new schedules; \
                 run longer, or prune the corpus with `modelfuzz merge`",
            );
        }
    }

    /// Prints what the run never reached. Returns an explanation if that makes the verdict
    /// "unknown".
    fn report_missing(&mut self) -> Option<String> {
        if self.parent.is_some() {
            self.send_evidence();
            return None;
        }

        let (reached, ledger) = (
            self.search.totals().reached(),
            self.search.totals().ledger(),
        );
        if ledger.executions == 0 {
            return None;
        }
        if DIRECTORIES.get().is_some() {
            print_message(verdict::missing_text(reached, ledger, self.scope));
        }

        // An interrupted run's exit code already shows that it is incomplete.
        if shutdown::is_requested() {
            return None;
        }
        ledger
            .unknown(self.scope?)
            .or(self.unverifiable_failure.take())
    }

    /// Tells the parent process what this job has checked so far.
    fn send_evidence(&mut self) {
        let mut evidence = Evidence::new(
            &self.file,
            self.search.totals(),
            self.runner.execution_mut(),
        );
        evidence.skipped_inputs.clone_from(&self.seeds.warnings);
        parent::send(&Message::Evidence(Box::new(evidence)));
    }

    /// Logs and prints the final statistics.
    fn report_end(&mut self) {
        self.seeds.copies = None;

        let statistics = self.search.statistics();
        if let Some(log) = &mut self.log {
            log.add(statistics);
        }

        // With `-fork` and `-merge`, only child processes execute inputs.
        if statistics.executions == 0 {
            return;
        }

        self.status.clear();
        self.summarize(self.search.totals().text());
        self.warn_about_totals();

        if let Some(Err(error)) = self.failures.as_mut().map(FailureSampler::flush) {
            warn(error);
        }
        if let Some(parent) = &mut self.parent {
            parent.hurry();
            parent.update(statistics, self.start.elapsed());
        } else {
            self.status.finish(statistics);
        }
    }
}

/// Does the work that must not count towards libFuzzer's timeout.
pub(crate) fn between_executions() {
    let mut driver = driver().borrow_mut();
    if matches!(&driver.leak_check, LeakCheck::AfterBatch(batch) if batch.is_full()) {
        driver.check_batch_for_leaks();
    }

    if driver.search.statistics().executions >= driver.next_controls {
        driver.next_controls = 2 * driver.search.statistics().executions;
        driver.run_controls(Duration::MAX);
    }
}

/// Plans the next input, with at most `limit` choices. libFuzzer selected `input` from its corpus.
pub(crate) fn plan(input: &Schedule, limit: usize, seed: u64) -> Plan {
    let mut driver = driver().borrow_mut();
    driver.is_searching = true;
    driver.seeds.copies = None;

    let input = if driver.has_feedback {
        &input.0[..]
    } else {
        &[]
    };
    driver.search.plan(input, limit, seed)
}

fn driver() -> &'static RefCell<Driver> {
    DRIVER
        .get()
        .expect("the `main` of `modelfuzz::fuzz_target!` has not run: remove `#![no_main]`")
}

/// Sets the driver that executes all inputs. `directories` are checked periodically.
pub(crate) fn install(driver: Driver, directories: Option<Directories>) {
    DRIVER.set(Some(Box::leak(Box::new(RefCell::new(driver)))));
    if let Some(directories) = directories {
        DIRECTORIES
            .set(directories)
            .expect("a process has one driver");
    }

    // libFuzzer calls `exit` after the last execution, so `main` does not continue.
    signals::at_exit(finish);
}

/// Prints the final statistics and closes the run's files. Overrides the exit code if
/// the verdict is "unknown".
pub(crate) extern "C" fn finish() {
    let mut unknown = None;
    let mut is_minimizing = false;

    // The driver is not available if the system exits during an execution or in another thread.
    if let Some(driver) = DRIVER.get()
        && let Ok(mut driver) = driver.try_borrow_mut()
    {
        driver.check_batch_for_leaks();
        driver.warn_if_nothing_is_new();
        if let Err(error) = driver.report_undecided(true) {
            warn(error);
        }
        driver.status.clear();
        unknown = driver.report_missing();
        driver.report_end();
        driver.reap_servers();
        parent::send(&Message::Done);
        is_minimizing = driver.original_signature.is_some();
    }

    check_directories();
    input_recorder::close();

    if let Some(reason) = unknown {
        print_message(reason);
        signals::exit(Exit::Unknown as i32);
    }

    // libFuzzer would mistake a report from LeakSanitizer's exit handler for a smaller failure.
    if is_minimizing {
        signals::exit(0);
    }
}

fn check_directories() {
    if let Some(directories) = DIRECTORIES.get() {
        directories.warn();
    }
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

    let mut driver = driver().borrow_mut();
    report::INPUTS.fetch_add(1, Ordering::Relaxed);

    input_recorder::begin(input.bytes());
    let result = driver
        .test(&mut input)
        .unwrap_or_else(|error| driver.stop(&error));
    input_recorder::end();

    // This time counts towards the input's timeout.
    if driver.is_near_end() {
        let limit = driver.timeout / 2;
        driver.run_controls(limit);
    }
    driver.report_progress();

    #[cfg(any(fuzzing, test))]
    driver.hidden_edges.clear();
    result
}

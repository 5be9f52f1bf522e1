//! Executes the inputs of libFuzzer: checks them against the model, reports failures, and prints
//! statistics.

use std::cell::{Cell, RefCell};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_cli::{CommandError, Exit, print_message};
use modelfuzz_commands::log::Log;
use modelfuzz_commands::{ChoiceCounter, ExecutionLog, Settings};
use modelfuzz_engine::coverage::{COUNTERS, CoverageObserver, Distinct};
use modelfuzz_engine::execution::{Execution, NoveltyFilter, Observer};
use modelfuzz_engine::oracle::Failure;
use modelfuzz_engine::scheduler::NoveltyScheduler;
use modelfuzz_tla::hash::stable64;

use crate::artifacts::Folders;
use crate::engine::{self, Input, InputChooser};
use crate::{input_recorder, internal_error, report, shutdown, signals, timeout_watchdog};

/// The environment variable with a path to which the schedule is written as text, instead of
/// executing it. `cargo fuzz fmt`, and `cargo fuzz run` and `tmin` after a crash, set this variable
/// and show the text.
pub(crate) const DEBUG_PATH_VARIABLE: &str = "RUST_LIBFUZZER_DEBUG_PATH";

/// Statistics are printed after this number of executions, after twice as many, and so on.
const FIRST_STATISTICS: u64 = 1 << 10;

/// Statistics are also printed whenever this number of executions is done. That is twice a minute
/// at 10,000 a second.
const STATISTICS_INTERVAL: u64 = 1 << 18;

thread_local! {
    /// The driver. libFuzzer calls it on the main thread only. It is leaked, because exit handlers
    /// need it after the destructors of thread-local values have run.
    static DRIVER: Cell<Option<&'static RefCell<Driver>>> = const { Cell::new(None) };
}

/// The folders of the run, if it writes to any.
static FOLDERS: OnceLock<Folders> = OnceLock::new();

/// A target with everything that a fuzz run needs.
pub(crate) struct Driver {
    execution: Execution,
    coverage: CoverageObserver<'static>,
    /// Selects the executions that the model checks, or `None` if it checks all.
    filter: Option<NoveltyFilter>,
    scheduler: NoveltyScheduler,
    choices: usize,
    debug_path: Option<PathBuf>,
    log: Option<Log>,
    /// The number of executed inputs.
    executions: u64,
    /// The number of executions that the model checked.
    checked: u64,
    /// The number of executions in the last statistics.
    printed_executions: u64,
    /// The number of spec states in the last statistics.
    printed_states: usize,
}

impl Driver {
    /// Starts a system for the target and loads its spec.
    ///
    /// # Errors
    ///
    /// Returns an error if the options do not fit the target or the spec has errors.
    pub(crate) fn new(
        target: &dyn Target,
        settings: &Settings,
        debug_path: Option<OsString>,
        log: Option<Log>,
    ) -> Result<Driver, CommandError> {
        let execution = Execution::new(target, &settings.options)
            .map_err(|error| CommandError::usage(error.to_string()))?;
        let coverage =
            CoverageObserver::with_source(settings.coverage, &COUNTERS, settings.capacities);

        Ok(Driver {
            execution,
            coverage,
            filter: settings.novelty_filter(settings.coverage),
            scheduler: NoveltyScheduler::new(target.optional_choices(&settings.options)),
            choices: settings.options.choices,
            debug_path: debug_path.map(PathBuf::from),
            log,
            executions: 0,
            checked: 0,
            printed_executions: 0,
            printed_states: 0,
        })
    }

    /// Executes one input, whose bytes encode the schedule.
    fn execute(&mut self, input: &mut Input, schedule: &mut Schedule) -> Result<(), Failure> {
        self.executions += 1;
        self.coverage.begin();

        // The system alone is faster, so a first run without the model decides whether the events
        // are worth checking.
        let mut first_result = Ok(());
        if let Some(filter) = &mut self.filter {
            filter.begin();
            first_result = self.execution.without_model(|execution| {
                run(execution, &mut self.scheduler, input, schedule, filter)
            });

            // Inputs from a corpus are never skipped, because libFuzzer needs their coverage.
            let is_novel = filter.admits(first_result.is_err());
            if !is_novel && engine::is_new_mutation() {
                return Ok(());
            }
        }

        self.checked += 1;
        run(
            &mut self.execution,
            &mut self.scheduler,
            input,
            schedule,
            &mut self.coverage,
        )?;

        // A failure of the first run has been repeated above, unless the system is not
        // deterministic.
        first_result?;

        self.coverage.end();
        Ok(())
    }

    /// Reports a failure and ends the process.
    fn fail(&mut self, failure: &Failure, input: &Input, schedule: &Schedule) -> ! {
        self.end_log();

        if failure.is_setup_error() {
            print_message(format_args!("error: {}\n", failure.reason));
            internal_error::exit_without_failure(Exit::Usage);
        }

        // Fuzzing keeps no events, so the schedule runs again. Its result is already known.
        let mut log = ExecutionLog::default();
        let _ = self.execution.run(schedule, &mut log);

        report::print(failure, input.bytes(), &log);
        report::store_input_and_exit()
    }

    /// Writes the last entry of the log.
    fn end_log(&mut self) {
        if let Some(log) = &mut self.log {
            log.end(self.executions, &self.coverage);
        }
    }

    /// Logs and prints statistics, if they are due.
    fn report_progress(&mut self) {
        let executions = self.executions;
        if let Some(log) = &mut self.log {
            log.tick(executions, &self.coverage);
        }

        let is_due = executions.is_power_of_two() || executions.is_multiple_of(STATISTICS_INTERVAL);
        if executions >= FIRST_STATISTICS && is_due {
            self.print_statistics();
            check_folders();
        }
    }

    fn print_statistics(&mut self) {
        if self.executions == 0 {
            return;
        }

        let executions = self.executions;
        let coverage = self.coverage.statistics();
        let mut text = format!("modelfuzz: {executions} executions, {coverage}");

        // The number of states may fall, because large numbers are estimates.
        let (Distinct::Exactly(states) | Distinct::About(states)) = coverage.states.distinct;
        let new_states = states.saturating_sub(self.printed_states);
        let new_executions = executions - self.printed_executions;
        if new_executions > 0 {
            let rate = new_states as f64 * 1000.0 / new_executions as f64;
            text += &format!(", {rate:.1} new states per thousand executions");
        }

        if self.checked < executions {
            text += &format!(
                ", {} executions checked against the spec, {} skipped because their events repeat \
                 a known pattern",
                self.checked,
                executions - self.checked
            );
        }

        print_message(format_args!("{text}\n"));
        self.printed_executions = executions;
        self.printed_states = states;
    }
}

/// Runs a schedule. The first execution of an input also replaces its undecided choices.
fn run(
    execution: &mut Execution,
    scheduler: &mut NoveltyScheduler,
    input: &mut Input,
    schedule: &mut Schedule,
    observer: &mut dyn Observer,
) -> Result<(), Failure> {
    let mut observer = ChoiceCounter::new(observer, &input_recorder::CHOICE);
    let Some(undecided) = input.take_undecided() else {
        return execution.run(schedule, &mut observer);
    };

    // The input is the seed, so that libFuzzer's `-seed` repeats the whole run.
    let mut rng = Rng::new(stable64(input.bytes()));
    let choices = schedule.0.len();
    let mut chooser = InputChooser::new(scheduler, input, schedule, undecided);
    execution.run_chosen(&mut chooser, choices, &mut rng, &mut observer)
}

/// Sets the driver that executes all inputs. `folders` are checked whenever statistics are printed.
pub(crate) fn install(driver: Driver, folders: Option<Folders>) {
    DRIVER.set(Some(Box::leak(Box::new(RefCell::new(driver)))));
    if let Some(folders) = folders {
        FOLDERS.set(folders).expect("a process has one driver");
    }

    // libFuzzer calls `exit` after the last execution, so `main` does not continue.
    signals::at_exit(finish);
}

/// Prints the final statistics and closes the files of the run.
pub(crate) extern "C" fn finish() {
    // The driver is not available if the system exits during an execution or in another thread.
    if let Some(driver) = DRIVER.get()
        && let Ok(mut driver) = driver.try_borrow_mut()
    {
        driver.print_statistics();
        driver.end_log();
    }

    check_folders();
    input_recorder::close();
}

fn check_folders() {
    if let Some(folders) = FOLDERS.get() {
        folders.warn();
    }
}

/// Executes one input. `libfuzzer-sys` refers to this symbol, so the linker needs it.
#[unsafe(no_mangle)]
#[expect(
    improper_ctypes_definitions,
    reason = "libfuzzer-sys declares it like this, and Rust is on both sides"
)]
pub(crate) extern "C" fn rust_fuzzer_test_input(bytes: &[u8]) -> i32 {
    // SAFETY: the bytes outlive the call.
    test(unsafe { Input::fixed(bytes.as_ptr(), bytes.len()) });
    0
}

/// Executes one input. After a failure, the process ends like after a crash, so that libFuzzer
/// writes the input to a file.
pub(crate) fn test(mut input: Input) {
    // Both calls replace signal handlers of libFuzzer, which exist only after libFuzzer has
    // started.
    shutdown::poll();
    timeout_watchdog::install();

    let mut driver = DRIVER
        .get()
        .expect("the driver is installed before libFuzzer starts")
        .borrow_mut();
    if let Some(path) = &driver.debug_path {
        write_as_text(path, &Schedule::from_bytes(input.bytes(), driver.choices));
        return;
    }

    input_recorder::begin(input.bytes());
    let mut schedule = Schedule::from_bytes(input.bytes(), usize::MAX);
    if let Err(failure) = driver.execute(&mut input, &mut schedule) {
        driver.fail(&failure, &input, &schedule);
    }
    input_recorder::end();

    engine::mutation_executed();
    driver.report_progress();
}

fn write_as_text(path: &Path, schedule: &Schedule) {
    if let Err(error) = std::fs::write(path, format!("{schedule}\n")) {
        print_message(format_args!(
            "modelfuzz: could not write {}: {error}\n",
            path.display()
        ));
    }
}

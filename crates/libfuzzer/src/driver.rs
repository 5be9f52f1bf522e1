//! Executes the inputs of libFuzzer: checks them against the model, reports failures, and prints statistics.

use std::cell::{Cell, RefCell};
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::OnceLock;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::{Rng, Schedule};
use modelfuzz_cli::{CommandError, print_message};
use modelfuzz_commands::Settings;
use modelfuzz_commands::log::Log;
use modelfuzz_commands::{ChoiceCounter, ExecutionLog};
use modelfuzz_engine::coverage::{COUNTERS, CoverageObserver, Distinct};
use modelfuzz_engine::execution::{Execution, NoveltyFilter, Observer};
use modelfuzz_engine::oracle::Failure;
use modelfuzz_engine::scheduler::NoveltyScheduler;
use modelfuzz_tla::hash::stable64;

use crate::artifacts::Folders;
use crate::engine::{self, Input, InputChooser};
use crate::{input_recorder, report, shutdown, signals};

/// The environment variable with a path to which the schedule is written as text, instead of executing it. `cargo fuzz
/// fmt`, and `cargo fuzz run` and `tmin` after a crash, set this variable and show the text.
pub const DEBUG_PATH_VARIABLE: &str = "RUST_LIBFUZZER_DEBUG_PATH";

/// Statistics are printed after this number of executions, after twice as many, and so on.
const FIRST_STATISTICS: u64 = 1 << 10;

/// Statistics are also printed whenever this number of executions is done. That is twice a minute at 10,000 a second.
const STATISTICS_INTERVAL: u64 = 1 << 18;

thread_local! {
    /// The driver. libFuzzer calls it on the main thread only. It is leaked, because exit handlers need it after the
    /// destructors of thread-local values have run.
    static DRIVER: Cell<Option<&'static RefCell<Driver>>> = const { Cell::new(None) };
}

/// The folders of the run, if it writes to any.
static FOLDERS: OnceLock<Folders> = OnceLock::new();

/// A target with everything that a fuzz run needs.
pub struct Driver {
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
    /// The numbers of executions and of spec states in the last statistics.
    printed: (u64, usize),
}

impl Driver {
    /// Starts a system for the target and loads its spec.
    ///
    /// # Errors
    ///
    /// Returns an error if the options do not fit the target or the spec has errors.
    pub fn new(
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
            printed: (0, 0),
        })
    }

    /// Executes one input, whose bytes encode the schedule.
    fn execute(&mut self, input: &mut Input, schedule: &mut Schedule) -> Result<(), Failure> {
        if let Some(path) = &self.debug_path {
            schedule.0.truncate(self.choices);
            if let Err(error) = std::fs::write(path, format!("{schedule}\n")) {
                print_message(format_args!(
                    "modelfuzz: could not write {}: {error}\n",
                    path.display()
                ));
            }
            return Ok(());
        }
        self.executions += 1;
        self.coverage.begin();
        let failed = match &mut self.filter {
            None => None,
            Some(filter) => {
                filter.begin();
                let run = |execution: &mut Execution| {
                    run(execution, &mut self.scheduler, input, schedule, filter)
                };
                let failed = self.execution.without_model(run).err();
                // The coverage of all inputs of a corpus has to be known.
                if !filter.admits(failed.is_some()) && engine::is_new_mutation() {
                    engine::mutation_executed();
                    return Ok(());
                }
                failed
            }
        };
        self.checked += 1;
        run(
            &mut self.execution,
            &mut self.scheduler,
            input,
            schedule,
            &mut self.coverage,
        )?;
        // The execution with the model has the same failure, unless the system is not deterministic.
        failed.map_or(Ok(()), Err)?;
        self.coverage.end();
        engine::mutation_executed();
        Ok(())
    }

    /// Executes a schedule again to log its events.
    fn log_execution(&mut self, schedule: &Schedule) -> ExecutionLog {
        let mut log = ExecutionLog::default();
        // The failure is known.
        let _ = self.execution.run(schedule, &mut log);
        log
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
            FOLDERS.get().into_iter().for_each(Folders::warn);
        }
    }

    fn print_statistics(&mut self) {
        if self.executions == 0 {
            return;
        }
        let (executions, coverage) = (self.executions, self.coverage.statistics());
        let (Distinct::Exactly(states) | Distinct::About(states)) = coverage.states.distinct;
        let new = (
            executions - self.printed.0,
            states.saturating_sub(self.printed.1),
        );
        self.printed = (executions, states);
        let mut text = format!("modelfuzz: {executions} executions, {coverage}");
        if new.0 > 0 {
            text += &format!(
                ", {:.1} new states per thousand executions",
                new.1 as f64 * 1000.0 / new.0 as f64
            );
        }
        if self.checked < executions {
            text += &format!(
                ", {} executions checked against the spec, {} skipped because their events repeat a known pattern",
                self.checked,
                executions - self.checked
            );
        }
        print_message(format_args!("{text}\n"));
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
    let (mut rng, choices) = (Rng::new(stable64(input.bytes())), schedule.0.len());
    let mut chooser = InputChooser::new(scheduler, input, schedule, undecided);
    execution.run_chosen(&mut chooser, choices, &mut rng, &mut observer)
}

/// Sets the driver that executes all inputs. `folders` are checked whenever statistics are printed.
pub fn install(driver: Driver, folders: Option<Folders>) {
    DRIVER.set(Some(Box::leak(Box::new(RefCell::new(driver)))));
    folders
        .into_iter()
        .for_each(|folders| _ = FOLDERS.set(folders));
    extern "C" fn finish_at_exit() {
        finish();
        input_recorder::close();
    }
    // libFuzzer calls `exit` after the last execution, so `main` does not continue.
    signals::at_exit(finish_at_exit);
}

/// Prints the final statistics and ends the log. Does nothing during an execution.
pub fn finish() {
    if let Some(mut driver) = DRIVER.get().and_then(|driver| driver.try_borrow_mut().ok()) {
        driver.print_statistics();
        driver.end_log();
    }
    FOLDERS.get().into_iter().for_each(Folders::warn);
}

/// Executes one input. The signature is that of `libfuzzer-sys`, for engines that call this function.
#[unsafe(no_mangle)]
#[expect(
    improper_ctypes_definitions,
    reason = "libfuzzer-sys declares it like this, and Rust is on both sides"
)]
pub extern "C" fn rust_fuzzer_test_input(bytes: &[u8]) -> i32 {
    test(Input::fixed(bytes))
}

/// Executes one input. After a failure, the process ends like after a crash, so that libFuzzer writes the input to a
/// file.
pub fn test(mut input: Input) -> i32 {
    let Some(driver) = DRIVER.get() else { return 0 };
    shutdown::poll();
    crate::timeout_watchdog::install();
    let mut driver = driver.borrow_mut();
    input_recorder::begin(input.bytes());
    let mut schedule = Schedule::from_bytes(input.bytes(), usize::MAX);
    if let Err(failure) = driver.execute(&mut input, &mut schedule) {
        driver.end_log();
        if failure.is_setup_error() {
            print_message(format_args!("error: {}\n", failure.reason));
            input_recorder::end();
            input_recorder::close();
            // The exit handler of libFuzzer would store the input as a crash.
            signals::exit(modelfuzz_cli::Exit::Usage as i32);
        }

        let log = driver.log_execution(&schedule);
        report::print(&failure, input.bytes(), &log);
        report::store_input_and_exit();
    }
    input_recorder::end();
    driver.report_progress();
    0
}

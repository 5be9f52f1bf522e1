//! Executes the inputs of libFuzzer: checks them against the model, reports failures, and prints
//! statistics.

use std::cell::{Cell, RefCell};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::Ordering;

// This links libFuzzer.
use libfuzzer_sys as _;
use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_cli::{CommandError, Exit, print_message};
use modelfuzz_commands::log::Log;
use modelfuzz_commands::{ExecutionLog, Settings};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::features::COUNTERS;
use modelfuzz_engine::oracle::Failure;
use modelfuzz_engine::search::{Plan, Search};

use crate::artifacts::Folders;
use crate::engine::Input;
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
    search: Search,
    choices: usize,
    debug_path: Option<PathBuf>,
    log: Option<Log>,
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
        let mut execution = Execution::new(target, &settings.options)
            .map_err(|error| CommandError::usage(error.to_string()))?;
        let coverage = settings
            .coverage
            .to_string()
            .parse()
            .expect("the names are the same");
        let search = Search::new(target, &settings.options, coverage, &mut execution);

        Ok(Driver {
            execution,
            search,
            choices: settings.options.choices,
            debug_path: debug_path.map(PathBuf::from),
            log,
        })
    }

    /// Executes one input and sets the counters of its features.
    fn execute(&mut self, input: &mut Input) -> Result<(), Failure> {
        let count = |index| input_recorder::CHOICE.store(index, Ordering::Relaxed);
        count(0);

        if let Some(mut plan) = input.take_plan() {
            self.search
                .run(&mut self.execution, &mut plan, &mut |index, choice| {
                    input.set(index, choice);
                    count(index);
                })?;
        } else {
            let schedule = Schedule::from_bytes(input.bytes(), self.choices);
            self.search
                .add(&mut self.execution, &schedule, &mut |index, _| count(index))?;
        }

        COUNTERS.set(self.search.features());
        Ok(())
    }

    /// Reports a failure and ends the process.
    fn fail(&mut self, failure: &Failure, input: &Input) -> ! {
        self.end_log();

        if failure.is_setup_error() {
            print_message(format_args!("error: {}\n", failure.reason));
            internal_error::exit_without_failure(Exit::Usage);
        }

        // Fuzzing keeps no events, so the schedule runs again. Its result is already known.
        let mut log = ExecutionLog::default();
        let schedule = Schedule::from_bytes(input.bytes(), self.choices);
        let _ = self.execution.run(&schedule, &mut log);

        report::print(failure, input.bytes(), &log);
        report::store_input_and_exit()
    }

    /// Writes the last entry of the log.
    fn end_log(&mut self) {
        let _ = &self.log;
    }

    /// Logs and prints statistics, if they are due.
    fn report_progress(&mut self) {
        let executions = self.search.statistics().executions;
        let is_due = executions.is_power_of_two() || executions.is_multiple_of(STATISTICS_INTERVAL);
        if executions >= FIRST_STATISTICS && is_due {
            self.print_statistics();
            check_folders();
        }
    }

    fn print_statistics(&mut self) {
        print_message(format_args!("modelfuzz: {:?}\n", self.search.statistics()));
    }
}

/// Plans the next input, with at most `limit` choices. libFuzzer selected `input` from its corpus.
pub(crate) fn plan(input: &Schedule, limit: usize, seed: u64) -> Plan {
    driver().borrow_mut().search.plan(&input.0, limit, seed)
}

fn driver() -> &'static RefCell<Driver> {
    DRIVER
        .get()
        .expect("the driver is installed before libFuzzer starts")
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
    test(unsafe { Input::fixed(bytes.as_ptr(), bytes.len()) })
}

/// Executes one input. After a failure, the process ends like after a crash, so that libFuzzer
/// writes the input to a file.
pub(crate) fn test(mut input: Input) -> libc::c_int {
    // Both calls replace signal handlers of libFuzzer, which exist only after libFuzzer has
    // started.
    shutdown::poll();
    timeout_watchdog::install();

    let mut driver = driver().borrow_mut();
    if let Some(path) = &driver.debug_path {
        write_as_text(path, &Schedule::from_bytes(input.bytes(), driver.choices));
        return 0;
    }

    input_recorder::begin(input.bytes());
    if let Err(failure) = driver.execute(&mut input) {
        driver.fail(&failure, &input);
    }
    input_recorder::end();
    driver.report_progress();

    // After -1, libFuzzer saves the time to read the counters. It would also miss code coverage.
    if driver.search.features().is_empty() && !cfg!(fuzzing) {
        -1
    } else {
        0
    }
}

fn write_as_text(path: &Path, schedule: &Schedule) {
    if let Err(error) = std::fs::write(path, format!("{schedule}\n")) {
        print_message(format_args!(
            "modelfuzz: could not write {}: {error}\n",
            path.display()
        ));
    }
}

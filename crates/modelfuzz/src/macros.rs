//! Includes a spec in a binary, and connects a simulation to libFuzzer.

use modelfuzz_core::SpecFiles;

/// Includes a configuration and TLA+ modules in the binary, as [`SpecFiles`].
///
/// ```ignore
/// let files = modelfuzz::include_spec!("Lock.cfg", "LockEvents.tla", "../../Lock.tla");
/// ```
///
/// The configuration comes first, then the root module, then all other modules except the standard
/// modules. Paths are relative to the current source file, as for [`include_str!`].
#[macro_export]
macro_rules! include_spec {
    ($config:literal, $($module:literal),+ $(,)?) => {
        $crate::private::spec_files(
            ($config, include_str!($config)),
            &[$(($module, include_str!($module))),+],
        )
    };
}

/// Creates the files of a spec from pairs of path and text. The first module is the root.
pub fn spec_files(config: (&str, &str), modules: &[(&str, &str)]) -> SpecFiles {
    let named = modules.iter().map(|(path, text)| (file_name(path), *text));
    let root = file_name(modules[0].0);
    SpecFiles::new(named, root, (file_name(config.0), config.1))
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Runs and checks one schedule in an ordinary fuzz target, and sets libFuzzer's counters.
///
/// ```ignore
/// libfuzzer_sys::fuzz_target!(|schedule: Schedule| {
///     modelfuzz::execute(&schedule, || Simulation::<Replica>::new("gossip"));
/// });
/// ```
///
/// Only the first call creates the simulation. A failure aborts the process, and an error of the
/// setup ends it with exit code 2.
///
/// libFuzzer's own mutators change the bytes. [`fuzz_target!`](crate::fuzz_target) finds bugs much
/// sooner, and has commands such as `replay`.
#[cfg(feature = "libfuzzer")]
pub fn execute<N: 'static>(
    schedule: &crate::Schedule,
    simulation: impl FnOnce() -> crate::Simulation<N>,
) {
    modelfuzz_libfuzzer::execute(schedule, simulation);
}

/// Defines the function `main` of a fuzz target for `cargo fuzz` and `modelfuzz run`.
///
/// ```ignore
/// modelfuzz::fuzz_target!(Simulation::<Replica>::new("gossip"));
/// ```
///
/// The argument is a [`Simulation`](crate::Simulation). The macro has no effect in `cargo test`,
/// so one file can be both a test and a fuzz target. The binary needs the feature `libfuzzer`.
#[macro_export]
macro_rules! fuzz_target {
    ($target:expr $(,)?) => {
        #[cfg(not(test))]
        fn main() -> ::std::process::ExitCode {
            $crate::run_fuzz_target!($target)
        }
    };
}

#[cfg(feature = "libfuzzer")]
#[doc(hidden)]
#[macro_export]
macro_rules! run_fuzz_target {
    ($target:expr) => {{
        $crate::private::define_callbacks!();
        $crate::private::run(::std::boxed::Box::leak(::std::boxed::Box::new($target)))
    }};
}

#[cfg(not(feature = "libfuzzer"))]
#[doc(hidden)]
#[macro_export]
macro_rules! run_fuzz_target {
    ($target:expr) => {
        compile_error!("a fuzz target needs the feature `libfuzzer` of the crate `modelfuzz`")
    };
}

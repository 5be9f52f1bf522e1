//! Macros that embed a spec in a binary and connect a simulation to libFuzzer.

use modelfuzz_core::SpecFiles;

/// Embeds a TLC configuration and TLA+ modules in the binary as [`SpecFiles`].
///
/// ```ignore
/// let files = modelfuzz::include_spec!("Lock.cfg", "LockEvents.tla", "../../Lock.tla");
/// ```
///
/// List the configuration first, then the root module, then any other modules it needs apart from
/// the standard ones. As with [`include_str!`], paths are relative to the current source file.
/// A module that the root module never loads is a setup error.
#[macro_export]
macro_rules! include_spec {
    ($config:literal, $($module:literal),+ $(,)?) => {
        $crate::private::spec_files(
            ($config, include_str!($config)),
            &[$(($module, include_str!($module))),+],
        )
    };
}

/// Builds a spec from `(path, contents)` pairs. The first module is the root.
pub fn spec_files(config: (&str, &str), modules: &[(&str, &str)]) -> SpecFiles {
    let named = modules.iter().map(|(path, text)| (file_name(path), *text));
    let root = file_name(modules[0].0);
    SpecFiles::new(named, root, (file_name(config.0), config.1))
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Runs and checks one schedule from an ordinary fuzz target, and reports its coverage to
/// libFuzzer.
///
/// ```ignore
/// libfuzzer_sys::fuzz_target!(|schedule: Schedule| {
///     modelfuzz::execute(&schedule, || Simulation::new("gossip", Replica::start));
/// });
/// ```
///
/// The simulation is created on the first call and reused afterwards. A failure aborts the process,
/// which libFuzzer reports as a `deadly signal`, and a setup error terminates it with exit code 2.
/// `cargo fuzz fmt` decodes only the raw bytes, so it may mention nodes that do not exist.
///
/// This function relies on libFuzzer's byte-level mutators. Prefer
/// [`fuzz_target!`](crate::fuzz_target), which finds bugs much faster and provides subcommands such
/// as `replay`.
#[cfg(feature = "libfuzzer")]
pub fn execute<N: 'static>(
    schedule: &crate::Schedule,
    simulation: impl FnOnce() -> crate::Simulation<N>,
) {
    modelfuzz_libfuzzer::execute(schedule, simulation);
}

/// Defines the `main` function of a fuzz target for `cargo fuzz` and `modelfuzz run`.
///
/// ```ignore
/// modelfuzz::fuzz_target!(Simulation::new("gossip", Replica::start));
/// ```
///
/// The argument is a [`Simulation`](crate::Simulation). The macro does nothing under `cargo test`,
/// so one file can serve as both a test and a fuzz target. Building the binary requires the
/// `libfuzzer` feature.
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
        compile_error!("a fuzz target requires the `modelfuzz` crate's `libfuzzer` feature")
    };
}

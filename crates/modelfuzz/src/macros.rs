//! Macros that include a spec and define the binary of a fuzz target.

use modelfuzz_adapter::SpecFiles;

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
    ($target:expr) => {
        $crate::private::run(::std::boxed::Box::leak(::std::boxed::Box::new($target)))
    };
}

#[cfg(not(feature = "libfuzzer"))]
#[doc(hidden)]
#[macro_export]
macro_rules! run_fuzz_target {
    ($target:expr) => {
        compile_error!("a fuzz target needs the feature `libfuzzer` of the crate `modelfuzz`")
    };
}

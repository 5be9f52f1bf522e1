//! The targets built into the CLI: `server` and `shared_library`.
//!
//! A target binary re-executes itself for jobs and for `minimize`, as does libFuzzer for `-fork`.
//! None of those command lines names the target, so an environment variable selects it and makes
//! the CLI behave exactly like that target's binary.

use std::env;
use std::process::Command;

use modelfuzz_core::Target;
use modelfuzz_runner::{BUILT_IN_VARIABLE, CommandError, this_program};

/// The names of the built-in targets, including those that this build omits.
pub const NAMES: [&str; 2] = ["server", "shared_library"];

#[cfg(all(feature = "built-in-targets", target_os = "linux"))]
modelfuzz_libfuzzer::define_callbacks!();

/// Returns a built-in target, if this build contains it.
pub fn target(name: &str) -> Option<&'static dyn Target> {
    match name {
        #[cfg(feature = "built-in-targets")]
        #[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
        "server" => Some(&modelfuzz_server::Server),

        #[cfg(feature = "built-in-targets")]
        #[cfg(target_os = "linux")]
        "shared_library" => Some(&modelfuzz_shared_library::SharedLibrary),

        _ => None,
    }
}

/// Runs the target that a parent process has selected, if any.
#[cfg(all(feature = "built-in-targets", target_os = "linux"))]
#[expect(
    clippy::disallowed_methods,
    reason = "the selection must reach libFuzzer's child processes"
)]
pub fn run_selected() -> Option<std::process::ExitCode> {
    target(&env::var(BUILT_IN_VARIABLE).ok()?).map(modelfuzz_libfuzzer::run)
}

/// Returns a command that runs the CLI as a built-in target's binary.
///
/// # Errors
///
/// Returns an error if this build omits the target.
pub fn command(name: &str) -> Result<Command, CommandError> {
    if target(name).is_none() {
        return Err(disabled(name));
    }

    let program = this_program().map_err(|error| CommandError::Internal(error.to_string()))?;
    let mut command = Command::new(program);
    command.env(BUILT_IN_VARIABLE, name);
    Ok(command)
}

/// Returns the error for a target that this build does not contain.
pub fn disabled(name: &str) -> CommandError {
    let message = why_disabled(name, env::consts::OS, env::consts::ARCH, IS_GLIBC);
    CommandError::usage(message)
}

/// Whether a Linux build uses glibc.
const IS_GLIBC: bool = cfg!(target_env = "gnu");

/// Explains why a build for this system and processor does not contain a target.
fn why_disabled(name: &str, system: &str, processor: &str, is_glibc: bool) -> String {
    let is_linux = system == "linux";
    let needs = if name == "server" && !(is_linux && processor == "x86_64" && is_glibc) {
        "x86_64 Linux with glibc"
    } else if !is_linux {
        "Linux"
    } else {
        return format!(
            "this modelfuzz was built without the `{name}` target\n\
             help: reinstall modelfuzz with the `built-in-targets` feature, which needs a C++ \
             compiler"
        );
    };

    format!(
        "the `{name}` target needs {needs}, but this modelfuzz was built for {processor} \
         {system}\n\
         help: use a virtual machine, or check your system's logs with `modelfuzz validate`"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_that_is_disabled_names_the_reason() {
        for (name, system, processor, is_glibc, reason) in [
            ("server", "linux", "aarch64", true, "needs x86_64 Linux"),
            ("server", "linux", "x86_64", false, "with glibc"),
            ("server", "windows", "x86_64", true, "needs x86_64 Linux"),
            ("server", "linux", "x86_64", true, "` feature"),
            ("shared_library", "macos", "aarch64", false, "needs Linux"),
            ("shared_library", "linux", "aarch64", true, "` feature"),
        ] {
            let message = why_disabled(name, system, processor, is_glibc);
            assert!(message.contains(reason), "{message}");
        }
    }
}

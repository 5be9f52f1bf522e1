//! The targets that are part of this program: `server` and `shared_library`.
//!
//! The binary of a target starts itself again for jobs and for `minimize`, and libFuzzer does
//! the same for `-fork`. None of these command lines names the target. So an environment variable
//! selects the target, and the program then behaves exactly like the binary of this target.

use std::env;
use std::process::Command;

use modelfuzz_core::Target;
use modelfuzz_runner::CommandError;

/// The names of the built-in targets, including those that this build leaves out.
pub const NAMES: [&str; 2] = ["server", "shared_library"];

/// The environment variable that turns this program into the binary of a built-in target.
const VARIABLE: &str = "MODELFUZZ_BUILT_IN_TARGET";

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

/// Runs the target that a parent process has selected, if there is one.
#[cfg(all(feature = "built-in-targets", target_os = "linux"))]
#[expect(
    clippy::disallowed_methods,
    reason = "the choice must reach the child processes of libFuzzer"
)]
pub fn run_selected() -> Option<std::process::ExitCode> {
    target(&env::var(VARIABLE).ok()?).map(modelfuzz_libfuzzer::run)
}

/// Returns a command that starts this program as the binary of a built-in target.
///
/// # Errors
///
/// Returns an error if this build leaves out the target.
pub fn command(name: &str) -> Result<Command, CommandError> {
    if target(name).is_none() {
        return Err(disabled(name));
    }

    let program = env::current_exe()
        .map_err(|error| CommandError::Internal(format!("could not find this program: {error}")))?;
    let mut command = Command::new(program);
    command.env(VARIABLE, name);
    Ok(command)
}

/// Returns the error for a target that this build does not contain.
pub fn disabled(name: &str) -> CommandError {
    let message = why_disabled(name, env::consts::OS, env::consts::ARCH, IS_GLIBC);
    CommandError::usage(message)
}

/// Whether this program uses glibc, if it runs on Linux.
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
            "this modelfuzz was built without the target `{name}`\n\
             help: install modelfuzz again with the feature `built-in-targets`, which needs a C++ \
             compiler"
        );
    };

    format!(
        "the target `{name}` needs {needs}, but this modelfuzz was built for {processor} {system}\n\
         help: use a virtual machine, or check the logs of your system with `modelfuzz validate`"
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
            ("server", "linux", "x86_64", true, "the feature"),
            ("shared_library", "macos", "aarch64", false, "needs Linux"),
            ("shared_library", "linux", "aarch64", true, "the feature"),
        ] {
            let message = why_disabled(name, system, processor, is_glibc);
            assert!(message.contains(reason), "{message}");
        }
    }
}

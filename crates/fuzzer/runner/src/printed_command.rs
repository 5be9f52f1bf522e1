//! The commands that modelfuzz prints for the user to run next.
//!
//! ```text
//! modelfuzz replay raft_rs crash-1f3a           if the CLI is installed
//! ./target/release/raft_rs replay crash-1f3a    otherwise
//! ```
//!
//! The CLI is the better choice, because it rebuilds the target after a fix. A user of cargo-fuzz gets
//! the binary anyway, because the CLI would make a second build before it shows anything.

use std::env;
use std::sync::OnceLock;

use modelfuzz_core::Target;
use modelfuzz_report::quoted;

use crate::{BUILT_IN_VARIABLE, Settings, cargo_fuzz};

const CLI: &str = "modelfuzz";

/// The path of this target binary, if the commands name it.
static OWN_PATH: OnceLock<String> = OnceLock::new();

/// Makes printed commands name this target binary if the CLI is not on the `PATH`, or if
/// cargo-fuzz has built it.
#[expect(
    clippy::disallowed_methods,
    reason = "shells find programs through the environment"
)]
pub fn detect_cli() {
    let path = env::var_os("PATH").unwrap_or_default();
    let is_installed = env::split_paths(&path).any(|directory| directory.join(CLI).is_file());
    if is_installed && !cargo_fuzz::is_in_use() || env::var_os(BUILT_IN_VARIABLE).is_some() {
        return;
    }

    if let (Ok(program), Ok(directory)) = (env::current_exe(), env::current_dir())
        && program.exists()
    {
        OWN_PATH.get_or_init(|| match program.strip_prefix(directory) {
            Ok(relative) => format!("./{}", relative.display()),
            Err(_) => program.display().to_string(),
        });
    }
}

/// Returns a command that can be pasted into a shell.
pub(crate) fn shell_command(
    subcommand: &str,
    target: &str,
    files: &[&str],
    options: &[String],
) -> String {
    let mut words = match OWN_PATH.get() {
        Some(path) => vec![path.as_str(), subcommand],
        None => vec![CLI, subcommand, target],
    };
    words.extend(files);
    words.extend(options.iter().map(String::as_str));

    Vec::from_iter(words.into_iter().map(quoted)).join(" ")
}

/// Returns the command that applies a subcommand to a path with these settings.
pub(crate) fn command_for(
    settings: &Settings,
    target: &dyn Target,
    name: &str,
    path: &str,
) -> String {
    shell_command(name, target.name(), &[path], &settings.replay_args(target))
}

/// Returns two lines with the commands that replay and minimise a schedule.
pub fn next_commands(target: &str, path: &str, options: &[String]) -> String {
    let replay = shell_command("replay", target, &[path], options);
    let minimize = shell_command("minimize", target, &[path], options);
    format!("  replay: {replay}\n  minimise: {minimize}\n")
}

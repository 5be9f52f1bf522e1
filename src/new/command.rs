//! Decides whether `modelfuzz new` creates a target, a cluster file, an example or workflows.

use clap::Args;
use modelfuzz_runner::Console;

use super::example::{self, Example};
use super::{NewArgs, ci};
use crate::Ended;

/// The command line of `new`.
#[derive(Args, Clone, Debug)]
pub struct NewCommand {
    #[command(flatten)]
    target: Option<NewArgs>,
    /// Copy a ready-made example into a new directory
    #[arg(long, value_name = "EXAMPLE", value_enum, exclusive = true)]
    example: Option<Example>,
    /// Write GitHub Actions workflows that fuzz this project's targets
    #[arg(long, exclusive = true)]
    ci: bool,
    /// Server command line; modelfuzz runs it once and drafts the cluster file NAME.toml
    #[arg(last = true, requires = "name", conflicts_with_all = ["spec", "system", "modelfuzz"])]
    command: Vec<String>,
}

impl NewCommand {
    /// Runs the command.
    pub fn run(self, console: &mut Console<'_>) -> Ended {
        if let Some(example) = self.example {
            example::run(example, console)
        } else if self.ci {
            ci::run(console)
        } else {
            let target = self.target.expect("clap requires the name of a target");
            if self.command.is_empty() {
                return super::run(&target, console);
            }

            #[cfg(all(
                feature = "built-in-targets",
                target_os = "linux",
                target_arch = "x86_64",
                target_env = "gnu"
            ))]
            return super::server::run(&target.name, &self.command, console);
            #[cfg(not(all(
                feature = "built-in-targets",
                target_os = "linux",
                target_arch = "x86_64",
                target_env = "gnu"
            )))]
            Err(crate::built_in::disabled("server"))
        }
    }
}

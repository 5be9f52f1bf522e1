//! Decides whether `modelfuzz new` creates a target, a cluster file, an example or workflows.

use std::path::PathBuf;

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
    /// Write the workload of the cluster file NAME.toml from an API description
    ///
    /// The description is an OpenAPI document, a protobuf descriptor set, the executable of a Go
    /// server that speaks gRPC, `redis` or `sql`.
    #[arg(long, value_name = "API", requires = "name", conflicts_with_all = ["spec", "system", "modelfuzz"])]
    import: Option<String>,
    /// Draft the cluster file NAME.toml from the services of a Compose file
    ///
    /// modelfuzz does not pull images. It tells you where to save them, and then runs them once.
    #[arg(long, value_name = "FILE", requires = "name")]
    #[arg(conflicts_with_all = ["spec", "system", "modelfuzz", "command"])]
    compose: Option<PathBuf>,
    /// Server command line; modelfuzz runs it once and drafts the cluster file NAME.toml
    #[arg(last = true, requires = "name", conflicts_with_all = ["spec", "system", "modelfuzz"])]
    command: Vec<String>,
}

impl NewCommand {
    /// Runs the command.
    pub fn run(self, console: &mut Console<'_>) -> Ended {
        if let Some(example) = self.example {
            return example::run(example, console);
        }
        if self.ci {
            return ci::run(console);
        }

        let target = self.target.expect("clap requires the name of a target");
        if self.command.is_empty() && self.import.is_none() && self.compose.is_none() {
            return super::run(&target, console);
        }

        #[cfg(all(
            feature = "built-in-targets",
            target_os = "linux",
            target_arch = "x86_64",
            target_env = "gnu"
        ))]
        return super::server::run(
            &target.name,
            &self.command,
            self.compose.as_deref(),
            self.import.as_deref(),
            console,
        );
        #[cfg(not(all(
            feature = "built-in-targets",
            target_os = "linux",
            target_arch = "x86_64",
            target_env = "gnu"
        )))]
        Err(crate::built_in::disabled("server"))
    }
}

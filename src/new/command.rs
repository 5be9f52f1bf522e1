//! Decides whether `modelfuzz new` creates a target, an example or workflows.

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
    /// Copy an example into a new folder instead
    #[arg(long, value_name = "EXAMPLE", value_enum, exclusive = true)]
    example: Option<Example>,
    /// Write GitHub workflows that fuzz the targets of this project instead
    #[arg(long, exclusive = true)]
    ci: bool,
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
            super::run(&target, console)
        }
    }
}

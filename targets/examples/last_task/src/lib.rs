//! The worker-and-tasks microbenchmark of "Model-guided Fuzzing of Distributed Systems" (OOPSLA 2025).
//!
//! To trigger the bug, all helpers must join before the only job arrives, and the cancellation must
//! reach the worker just before the last of `--depth` tasks.

mod node;

use modelfuzz::{ChoiceKind, Options, Simulation, SpecFiles, TargetError, TargetOption};

use node::Process;

const DEFAULT_DEPTH: &str = "40";

/// The values of `--depth` and `--inject`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    /// The number of steps towards the bug, such as the tasks in the job.
    pub depth: u64,
    /// Whether `--inject` is set.
    pub has_bug: bool,
}

impl Settings {
    /// Reads the options.
    ///
    /// # Errors
    ///
    /// Fails unless the depth is a number from 1 to 1000.
    pub fn parse(options: &Options, default_depth: &str) -> Result<Settings, TargetError> {
        let text = options.extra_or("depth", default_depth);
        let Ok(depth @ 1..=1000) = text.parse() else {
            let error =
                format!("invalid value '{text}' for '--depth': expected a number from 1 to 1000");
            return Err(error.into());
        };

        Ok(Settings {
            depth,
            has_bug: options.injected_bug.is_some(),
        })
    }
}

/// Returns the `last_task` target.
pub fn simulation() -> Simulation<Process> {
    let depth = TargetOption::new("depth", DEFAULT_DEPTH, "the number of tasks");

    Simulation::from_options("last_task", settings, Process::start)
        .reuse_thread()
        .default_nodes(9)
        .node_range(4..=16)
        .options([depth.allow_in_schedules()])
        .injected_bugs(&[("unchecked_task", "the last task ignores a cancellation")])
        .spec_from_options(spec)
        // The protocol assumes reliable nodes and links.
        .disable(&[ChoiceKind::Crash, ChoiceKind::Drop, ChoiceKind::Partition])
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    Settings::parse(options, DEFAULT_DEPTH)
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let depth = settings(options)?.depth;
    let config = format!("CONSTANTS Helper = {{n3, n4}} Depth = {depth}\nINIT Init\nNEXT Next");

    let module = ("LastTask.tla", include_str!("../LastTask.tla"));
    SpecFiles::new([module], module.0, ("LastTask.cfg", &config))
        .with_nodes("Helper", options.nodes)
}

//! `replay --format=script`: runs a schedule, and lets the target write a script for the execution.

use modelfuzz_adapter::cluster::Applied;
use modelfuzz_adapter::schedule::Choice;
use modelfuzz_adapter::trace::Event;
use modelfuzz_adapter::{Replay, ReplayStep, Target};
use modelfuzz_cli::{CommandError, Console};
use modelfuzz_engine::execution::Observer;

use super::schedule_files::Input;

/// Returns the script.
pub(super) fn write(
    target: &dyn Target,
    input: &Input,
    console: &mut Console<'_>,
) -> Result<String, CommandError> {
    let mut recorder = Recorder {
        choices: input.schedule.0.len(),
        replay: Replay::default(),
    };
    let mut runner = input.runner(target, console)?;
    let failure = runner.run(&input.schedule, &mut recorder)?;
    recorder.replay.failure = failure.map(|failure| failure.class.to_string());

    let script = target
        .script(&input.settings.options, &recorder.replay)
        .map_err(|error| CommandError::usage(error.to_string()))?;

    if recorder.replay.failure.is_none() {
        writeln!(
            console.err,
            "note: the schedule has no failure, so the script only checks that no server ends"
        )?;
    }
    Ok(script)
}

struct Recorder {
    /// The length of the schedule. Further choices heal the cluster.
    choices: usize,
    replay: Replay,
}

impl Observer for Recorder {
    fn choice(&mut self, index: usize, _: Choice, applied: &Applied) {
        if let Applied::Done(choice) = *applied {
            self.replay.steps.push(ReplayStep {
                choice,
                is_healing: index >= self.choices,
                events: Vec::new(),
            });
        }
    }

    fn event(&mut self, event: &Event) {
        match self.replay.steps.last_mut() {
            Some(step) => step.events.push(event.clone()),
            None => self.replay.start.push(event.clone()),
        }
    }
}

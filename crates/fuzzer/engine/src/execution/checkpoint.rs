//! Checkpoints let several executions share the work for one prefix.
//!
//! The model rewinds to the end of the prefix. The system either restores a snapshot or replays the
//! prefix unchecked.

use super::{Execution, Observer};
use crate::failure::Failure;
use modelfuzz_conformance::Mark;
use modelfuzz_core::assertion::recording;
use modelfuzz_core::schedule::{Choice, Configuration};
use modelfuzz_core::trace::Trace;

/// The end of a prefix that passed all checks.
pub(super) struct Checkpoint {
    choices: Vec<Choice>,
    events: Trace,
    mark: Option<Mark>,
    model_stopped: bool,
    has_snapshot: bool,
}

impl Execution {
    /// Starts an execution whose prefix will be checkpointed.
    pub(crate) fn begin_prefix(
        &mut self,
        configuration: Configuration,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.recorded = Some(Trace::new());
        self.reset(configuration, observer)
    }

    /// Continues the prefix that [`Execution::resume`] has restored, to set a later checkpoint.
    pub(crate) fn extend_prefix(&mut self) {
        let checkpoint = self.checkpoint.take().expect("the execution has resumed");
        self.recorded = Some(checkpoint.events);
    }

    /// Sets a checkpoint. `prefix` holds the choices made since [`Execution::begin_prefix`].
    pub(crate) fn end_prefix(&mut self, prefix: &[Choice]) {
        let events = self.recorded.take().expect("a prefix has begun");
        self.checkpoint = Some(Checkpoint {
            choices: prefix.to_vec(),
            events,
            mark: self.model.as_ref().map(|model| model.mark()),
            model_stopped: self.model_stopped,
            has_snapshot: self.system.save_snapshot(),
        });
    }

    /// Drops the checkpoint, as any new execution does.
    pub fn forget_checkpoint(&mut self) {
        self.checkpoint = None;
    }

    /// Starts an execution at the checkpoint after `prefix`. Returns false if this is not possible.
    /// The caller must then run the prefix.
    ///
    /// # Errors
    ///
    /// Returns the failure if the system's own check fails this time.
    pub(crate) fn resume(
        &mut self,
        prefix: &[Choice],
        watches_messages: bool,
    ) -> Result<bool, Failure> {
        let Some(checkpoint) = self.checkpoint.take_if(|known| known.choices == prefix) else {
            return Ok(false);
        };
        if let (Some(model), Some(mark)) = (&mut self.model, &checkpoint.mark)
            && !model.rewind(mark)
        {
            return Ok(false);
        }
        self.model_stopped = checkpoint.model_stopped;

        self.trace.clear();
        recording::clear();
        if checkpoint.has_snapshot {
            self.system.restore_snapshot();
        } else if !self.repeat(&checkpoint)? {
            return Ok(false);
        }
        self.system.watch_messages(watches_messages);

        self.begin_checks();
        for event in &checkpoint.events {
            if self.check_observations(event, &mut ()).is_err() {
                return Ok(false);
            }
        }

        self.checkpoint = Some(checkpoint);
        Ok(true)
    }

    /// Replays a prefix without the model. Returns whether the system behaved as before.
    ///
    /// A nondeterministic system may diverge from the saved model states, which would make the
    /// model reject valid steps.
    fn repeat(&mut self, checkpoint: &Checkpoint) -> Result<bool, Failure> {
        self.system.watch_messages(false);
        let configuration = Configuration::of(&checkpoint.choices);
        self.system.reset_to(configuration, &mut self.trace);

        let mut expected = checkpoint.events.iter();
        let mut choices = checkpoint.choices.iter().enumerate();
        let mut last_index = None;
        loop {
            let is_same = self
                .trace
                .drain(..)
                .all(|event| expected.next() == Some(&event));
            self.check_system(&mut ()).map_err(|failure| Failure {
                choice: last_index,
                ..failure
            })?;
            if !is_same {
                return Ok(false);
            }

            let Some((index, choice)) = choices.next() else {
                return Ok(expected.next().is_none());
            };
            self.apply_unchecked(*choice);
            last_index = Some(index);
        }
    }
}

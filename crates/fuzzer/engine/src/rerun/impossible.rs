//! Finds the choices of a hand-written schedule that did not happen as they stand.
//!
//! A search lets an impossible choice move to another node or link. A schedule that passes in this way has not tested
//! what its author meant.

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Number};
use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::system::Applied;

use crate::execution::SetUpError;
use crate::observer::Observer;
use crate::runner::Runner;

/// The first choice that has moved or was skipped, with its index.
struct FirstImpossible {
    choices: usize,
    nodes: u8,
    faults: FaultTable,
    /// Whether a tick runs the whole cluster.
    has_common_clock: bool,
    found: Option<(usize, Applied)>,
}

impl Observer for FirstImpossible {
    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        if self.found.is_none() && index < self.choices && !self.is_as_written(choice, applied) {
            self.found = Some((index, applied.clone()));
        }
    }
}

impl FirstImpossible {
    fn has_receiver(&self, fault: Fault) -> bool {
        self.faults
            .row_of(fault)
            .is_some_and(|row| row.number == Number::Receiver)
    }

    fn is_as_written(&self, mut written: Choice, applied: &Applied) -> bool {
        match (written, applied) {
            // These describe a state, which may hold already.
            (Choice::Heal | Choice::INSTANT, _) => true,
            (Choice::Partition { side }, _) => side.iter().all(|node| node.0 < self.nodes),
            (Choice::Configure(it), _) if it.nodes.is_some_and(|it| it != self.nodes) => false,
            (_, Applied::Skipped) => false,
            (Choice::Tick { .. }, _) if self.has_common_clock => true,
            (Choice::Fault(written), &Applied::Done(Choice::Fault(done)))
                if self.has_receiver(written) =>
            {
                (written.node, written.number) == (done.node, done.number)
            }
            (_, &Applied::Done(mut done)) => {
                written.node_mut() == done.node_mut() && written.link_mut() == done.link_mut()
            }
        }
    }
}

impl Runner<'_> {
    /// Runs a schedule, and explains its first choice that is impossible where it stands, if any.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn impossible_choice(&mut self, schedule: &Schedule) -> Result<Option<String>, SetUpError> {
        self.resize(Configuration::of(&schedule.0))?;
        let mut first = FirstImpossible {
            choices: schedule.0.len(),
            nodes: self.execution().nodes(),
            faults: self.execution().text_format().faults,
            has_common_clock: self.execution().runtime == Runtime::Processes,
            found: None,
        };
        self.run(schedule, &mut first)?;

        let format = self.execution().text_format();
        Ok(first.found.map(|(index, applied)| {
            let instead = match applied {
                Applied::Done(done) => format!("`{}` ran instead", format.show(done)),
                Applied::Skipped => "it was skipped".to_owned(),
            };
            format!(
                "choice {} (`{}`) is impossible in this cluster of {} nodes, so {instead}\n\
                 help: correct or remove the choice; `replay` shows the steps before it",
                index + 1,
                format.show(schedule.0[index]),
                first.nodes
            )
        }))
    }
}

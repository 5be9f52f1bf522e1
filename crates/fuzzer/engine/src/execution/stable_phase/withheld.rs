//! Finds fair actions that are waiting on the simulation rather than on the system.
//!
//! A spec may have fairness conditions for clients, timeouts, restarts or all of `Next`. The stable
//! phase makes few calls and no new faults, so these actions may stay enabled in a correct system.
//! Before the phase blames the system, it makes each choice that it has withheld. An action that
//! happens within one of these choices belongs to the environment.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, LinkRef, NodeRef, Unsynced};
use modelfuzz_core::trace::Event;

use super::StablePhase;
use super::calls::call;
use crate::failure::Failure;
use crate::observer::Observer;

impl StablePhase<'_> {
    /// Removes the fairness conditions that belong to the environment. Each suspect carries a
    /// requirement index.
    pub(super) fn remove_withheld(
        &mut self,
        suspects: &mut Vec<(usize, Failure)>,
    ) -> Result<(), Failure> {
        for choice in self.withheld_choices() {
            if suspects.is_empty() {
                break;
            }
            let model = self.execution.model().expect("the model has the suspects");
            let start = model.position();

            let mut names = EventNames::default();
            let observer = &mut (&mut names, &mut *self.observer);
            self.index += usize::from(self.execution.force(self.index, choice, observer)?);

            let model = self.execution.model_mut();
            let model = model.expect("the model has the suspects");
            for (index, failure) in std::mem::take(suspects) {
                // Match by name only, because the call's arguments may differ from the condition's.
                let has_name = names.0.iter().any(|name| model.mentions(index, name));
                if !has_name && !model.has_occurred(index, start)? {
                    suspects.push((index, failure));
                }
            }
        }
        Ok(())
    }

    /// Lists the choices that a schedule could make now. Choices that may disable others come last.
    fn withheld_choices(&self) -> Vec<Choice> {
        let profile = &self.execution.profile;
        let all_nodes = || (0..self.execution.nodes()).map(NodeId);
        let mut choices = Vec::new();

        for (position, operation) in profile.operations.iter().enumerate() {
            if operation.weight > 0 {
                choices.extend(all_nodes().map(|node| call(position, node, 0)));
            }
        }

        for node in all_nodes().map(NodeRef::to) {
            choices.push(Choice::Timeout { node });
        }

        let link = LinkRef::ANY;
        choices.extend([Choice::Duplicate { link }, Choice::Drop { link, count: 1 }]);
        for node in all_nodes().map(NodeRef::to) {
            let unsynced = Unsynced::Kept;
            choices.extend([Choice::Crash { node, unsynced }, Choice::Restart { node }]);
        }

        let allowed = choices
            .into_iter()
            .map(|choice| self.disabled.replace(choice));
        allowed.flatten().collect()
    }
}

/// An observer that collects event names.
#[derive(Default)]
struct EventNames(Vec<String>);

impl Observer for EventNames {
    fn event(&mut self, event: &Event) {
        self.0.push(event.name.to_string());
    }

    fn inferred(&mut self, action: &str, _: Option<NodeId>) {
        self.0.push(action.to_owned());
    }
}

//! Narrows what an action may choose, and above all its node.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Trigger;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;

use super::arguments::Arguments;
use super::search::Search;

impl Search<'_, '_> {
    /// Returns the arguments that leave every parameter of an action unconstrained.
    pub fn arguments(&mut self, index: usize, inbox: Word) -> Result<Arguments, EvalError> {
        let matcher = self.context.matcher;
        let action = &matcher.actions[index];

        let mut arguments = Arguments::new(matcher, action, inbox);
        let shows_evidence = action.disjunct.footprint.evidence & self.goal.reported.relevant != 0;
        if !shows_evidence && self.goal.hints.is_empty() {
            arguments.take_whole_quorums();
        }

        if !action.disjunct.footprint.open_sets.is_empty() {
            if !self.subsets.contains_key(&index) {
                let subsets = self.open_subsets(action)?;
                self.subsets.insert(index, subsets);
            }
            arguments.0.extend(&self.subsets[&index]);
        }
        Ok(arguments)
    }

    /// Binds the parameter that most likely stands for the node that has acted.
    pub fn pin_actor(&self, number: usize, arguments: &mut Arguments) {
        let matcher = self.context.matcher;
        let action = &matcher.actions[number];
        let own = self.goal.reported.locality.own_parameters.get(number);

        match (own, self.goal.actor) {
            (Some(Some(index)), Some(actor)) if *index >= action.disjunct.parameters.len() => {
                arguments.pin(*index, matcher.words.nodes[actor.index()]);
            }
            _ if self.pin_sole_actor(number, arguments) => {}
            _ => arguments.pin_first(matcher, action, self.goal.actor),
        }
    }

    /// Restricts an action to the acting node if that rules out no explanation, and returns whether it did.
    pub fn pin_sole_actor(&self, number: usize, arguments: &mut Arguments) -> bool {
        // If another node had sent or received something, it would have reported that.
        let (reported, action) = (self.goal.reported, &self.context.matcher.actions[number]);
        let footprint = &action.disjunct.footprint;
        let uses = action.writes | footprint.tested | footprint.inspected;
        let communicates = action.fault.is_none() && uses & reported.transport != 0;

        // It would also have reported any change to these variables.
        let shown = reported.locality.per_node & !reported.hidden;
        let is_shown = action.writes & reported.relevant & !shown == 0;

        let actor = if communicates || is_shown || action.only_sends(reported) {
            self.sole_sender()
        } else {
            self.sole_actor()
        };

        if let Some(actor) = actor
            && let Some(parameter) = reported.locality.own_parameters[number]
        {
            arguments.pin(parameter, self.context.matcher.words.nodes[actor.index()]);
            return true;
        }
        false
    }

    /// Returns whether an action quantifies over nodes itself, only to read their entries. The name usually stands
    /// for the acting node, but not in "abort if some node has failed".
    pub(super) fn may_name_another_node(&self, number: usize) -> bool {
        let disjunct = &self.context.matcher.actions[number].disjunct;
        let per_node = self.goal.reported.locality.per_node;
        let own = disjunct.footprint.own_entries(per_node);

        own.is_some_and(|own| {
            own.written & per_node == 0 && own.parameter >= Some(disjunct.parameters.len())
        })
    }

    /// Returns the acting node if no other node's steps can help to explain the report.
    pub fn sole_actor(&self) -> Option<NodeId> {
        self.sole_sender()
            .filter(|_| self.goal.reported.locality.is_local)
    }

    /// Returns the acting node if the spec has already sent all messages of the others.
    pub fn sole_sender(&self) -> Option<NodeId> {
        let was_sent = |input| {
            self.history
                .iter()
                .rev()
                .any(|it| it.report.sent.contains(input))
        };

        // If the spec lacks the input, its sender may have to act first. But it may also have used up its copy.
        let has_inputs = match &self.goal.report.trigger {
            Trigger::Unknown => false,
            Trigger::Received(inputs) => {
                self.context.matcher.network.is_some()
                    && (self.candidates[0].inputs.len() >= inputs.len()
                        || *self
                            .has_sent_inputs
                            .get_or_init(|| inputs.iter().all(was_sent)))
            }
            _ => true,
        };
        self.goal
            .actor
            .filter(|_| has_inputs && self.goal.reported.locality.all_report)
    }
}

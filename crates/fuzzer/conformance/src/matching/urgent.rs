//! Actions that may not wait: a node must take them as soon as its messages allow.

use modelfuzz_core::state::{Exception, StateReport, Waiting};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};

use super::Matcher;
use super::deliveries::Evaluation;
use super::effects::{MAX_MESSAGES, describe_trigger};
use super::focus::Effort;
use super::follower::StateFollower;
use super::goal::Goal;
use super::history::{History, Hypothesis};
use super::network::{Network, Packet};
use super::search::Search;
use crate::failure::Failure;
use crate::failures;
use crate::variables::variable_names;

impl Matcher {
    /// Rejects a declaration that would have no effect.
    pub(super) fn check_urgent_actions(&self) -> Result<(), Failure> {
        let mut names = Vec::from_iter(self.protocol().map(|action| &*action.disjunct.name));
        names.dedup();

        match self.settings.urgent.iter().find(|it| !names.contains(it)) {
            Some(name) => Err(Failure::from_setup_error(format!(
                "the urgent action `{name}` is not a disjunct of the next-state relation: expected one of {}",
                names.join(", ")
            ))),
            None => Ok(()),
        }
    }
}

impl StateFollower<'_> {
    /// Fails if the node of the latest report has left an urgent action enabled.
    pub(super) fn check_urgency(
        &mut self,
        history: &History,
        report: &StateReport,
    ) -> Result<(), Failure> {
        let has_finished = matches!(&report.nodes[..], [only] if !only.fields.is_empty())
            && report.waiting == Waiting::No;
        if self.matcher.settings.urgent.is_empty() || !has_finished {
            return Ok(());
        }

        let (belief, size) = (&history.belief, self.stepper.evaluator.size());
        let (_, earlier) = (history.entries.split_last()).expect("the report has an entry");
        let mut context = self.matcher.context(self.stepper);
        let goal = Goal::new(&context, report, &belief.reported, &[], &history.focus);

        let mut search = Search::new(&mut context, &goal, earlier, Effort::Greedy);
        let overdue = search.overdue_step(&belief.states[0]);
        self.stepper.evaluator.truncate(size);
        overdue
            .map_err(|error| self.faulty(report, &error))?
            .map_or(Ok(()), Err)
    }
}

impl Search<'_, '_> {
    fn overdue_step(&mut self, source: &Hypothesis) -> Result<Option<Failure>, EvalError> {
        let matcher = self.context.matcher;
        let start = self.goal.start(self.context, (0, source), self.effort)?;
        let before = start.state;
        self.candidates.push(start);

        for (number, action) in matcher.actions.iter().enumerate() {
            if !matcher.settings.urgent.contains(&&*action.disjunct.name) {
                continue;
            }

            let mut certain = None;
            if let Some(network) = matcher
                .network
                .filter(|_| action.disjunct.footprint.chooses_message)
            {
                certain = Some(self.certain_packets(network));
            }
            let contents = certain.iter().flatten().map(|packet| packet.content);
            let inbox = self.set_of(&Vec::<Word>::from_iter(contents));
            let mut arguments = self.arguments(number, inbox)?;
            self.pin_actor(number, &mut arguments);

            let mut steps = Vec::new();
            for after in self
                .context
                .step(action.disjunct.id, before, &arguments.0)?
            {
                steps.extend(self.effects(number, after)?.map(|effects| (after, effects)));
            }

            if let Some(network) = matcher.network.filter(|_| !steps.is_empty()) {
                let certain = certain.unwrap_or_else(|| self.certain_packets(network));
                let evaluation = Evaluation {
                    candidate: 0,
                    action: action.disjunct.id,
                    arguments: &arguments,
                    kind: self.kind(action),
                };
                let possible = self.steps_with(network, evaluation, &certain);
                steps.retain(|(after, _)| self.is_among(network, before, *after, &possible));
            }

            if let Some((_, effects)) = steps.first() {
                return Ok(Some(self.blame_delay(number, effects)));
            }
        }
        Ok(None)
    }

    /// Lists the messages that the acting node has for certain. It may have ignored those of a faulty node, and lost
    /// the others in a crash.
    fn certain_packets(&mut self, network: Network) -> Vec<Packet> {
        let mut packets = network.packets(self.context.comparer(), self.candidates[0].state);
        packets.retain(|packet| {
            let (fate, actor) = (self.fate(*packet), self.goal.actor);
            let is_input = (self.candidates[0].inputs.iter()).any(|it| it.1.contains(packet));
            let is_kept =
                self.context.is_declared(Exception::Buffered, packet) && fate.receivers.has(actor);
            let is_own =
                fate.senders.has(actor) && self.goal.receiver(self.context, packet).is_none();

            // A bag may hold further copies that are still in flight.
            let has_arrived = !network.counts_copies || fate.in_flight + fate.vanished <= 0;
            fate.holders.has(actor) && has_arrived && (is_input || is_kept || is_own)
        });
        packets
    }

    /// Describes a step, unless the acting node's report would not show it.
    fn effects(&mut self, number: usize, after: StateRef) -> Result<Option<String>, EvalError> {
        let before = self.candidates[0].state;
        let mut effects = String::new();
        for (part, value) in &self.goal.fields {
            effects += &self.context.read(part, after, |comparer, word| {
                if comparer.matches(value, word) {
                    return String::new();
                }
                format!(
                    "    sets {} to {}\n",
                    part.label(),
                    comparer.evaluator.value(word)
                )
            })?;
        }

        // An action that only sends belongs to the node only if a parameter says so.
        let actors = self.context.matcher.actions[number].actors;
        let is_own =
            !effects.is_empty() || self.goal.actor.is_some_and(|it| actors & 1 << it.0 != 0);
        if !is_own
            || self
                .goal
                .changed_lock(self.context, self.history, before, after)?
                .is_some()
        {
            return Ok(None);
        }

        let mut sent = self.sent_between(before, after)?;
        sent.retain(|packet| self.goal.addressee(self.context, packet).is_remote());
        for packet in sent.iter().take(MAX_MESSAGES) {
            effects += &format!("    sends {}\n", self.show(packet.content));
        }
        Ok(Some(effects).filter(|effects| !effects.is_empty()))
    }

    fn blame_delay(&self, number: usize, effects: &str) -> Failure {
        let (spec, action) = (&*self.context.spec, &self.context.matcher.actions[number]);
        let (name, node) = (&action.disjunct.name, &self.goal.report.nodes[0].node);

        let summary =
            format!("the state of {node} and its messages enable {name}, but it stays still");
        let reason = format!(
            "this urgent action is enabled at {}, where it\n{effects}",
            action.place(spec)
        );
        let signature = failures::omitted_action(name);
        let failure = Failure::new(signature, describe_trigger(self.goal.report), reason)
            .with_summary(&summary);

        // The model keeps only one explanation, and in another the action may be disabled.
        let (footprint, reported) = (&action.disjunct.footprint, self.goal.reported);
        let reads = footprint.tested | footprint.inspected | footprint.sources(reported.relevant);
        match reads & reported.hidden & !reported.transport {
            0 => failure,
            hidden => {
                let names = variable_names(spec, hidden).join(", ");
                let doubt = format!(
                    "{name} is urgent, and depends on what no node reports\nhelp: report {names}"
                );
                failures::undecided(&failure, &doubt)
            }
        }
    }
}

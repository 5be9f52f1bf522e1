//! Spec messages that the code has not sent, although that is no omission yet.
//!
//! A message may wait in an outbox, or behind a PlusCal label, for any length of time. No execution
//! fails for that, but a run cannot pass unless the code has sent such a message at least once.

use modelfuzz_core::state::{Exception, Trigger};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::Set;

use super::actions::Action;
use super::arguments::Arguments;
use super::history::{Delayed, Unsent};
use super::network::Packet;
use super::search::Search;

impl Search<'_, '_> {
    /// Updates `unsent` for the candidate that explains the report.
    pub fn track_unsent(&mut self, index: usize, unsent: &mut Unsent) -> Result<(), EvalError> {
        let (goal, best) = (self.goal, &self.candidates[index]);
        let (Some(sender), Some(network)) = (goal.actor, self.context.matcher.network) else {
            return Ok(());
        };

        let can_delay = goal.reported.outbox.variables | self.context.matcher.program_counter != 0;
        if (!can_delay && unsent.delayed.is_empty())
            || best.step.is_none()
            || goal.report.trigger == Trigger::Unknown
        {
            return Ok(());
        }
        let (before, after) = (self.candidates[self.path(index)[0]].state, best.state);

        let mut packets = self.own_outbox(before, after, unsent)?;
        packets.extend(self.next_labels(before, after)?);
        packets.retain(|packet| {
            goal.addressee(self.context, packet).is_remote()
                && !self.context.is_declared(Exception::Unsent, packet)
        });

        let delayed = Vec::from_iter(packets.iter().map(|packet| Delayed {
            sender,
            fingerprint: self.context.evaluator.fingerprint(packet.content),
            name: self.name(packet),
        }));

        let comparer = self.context.comparer();
        let added = network.traffic(comparer, before, after).added;
        for earlier in unsent.delayed.extract_if(.., |it| it.sender == sender) {
            let is_same =
                |it: &Packet| comparer.evaluator.fingerprint(it.content) == earlier.fingerprint;
            let is_gone = || !delayed.contains(&earlier);

            // A release may rewrite a message.
            if added
                .iter()
                .any(|it| is_same(it) || (self.name(it) == earlier.name && is_gone()))
            {
                unsent.evidence.push((earlier.name, true));
            }
        }
        unsent
            .evidence
            .extend(delayed.iter().map(|it| (it.name.clone(), false)));
        unsent.delayed.extend(delayed);
        Ok(())
    }

    /// Returns a message's kind and, if it is known, its receiver, as in `Vote/n2`.
    fn name(&self, packet: &Packet) -> String {
        let kind = packet.kind(self.context.evaluator);
        let receiver = self.goal.receiver(self.context, packet);

        match receiver.and_then(|it| self.context.comparer().node(it)) {
            Some(node) => format!("{kind}/{node}"),
            None => kind.into_owned(),
        }
    }

    /// Lists the acting node's staged messages. An outbox may be indexed by receiver, so only the report
    /// in which a message appeared tells who its sender is.
    fn own_outbox(
        &mut self,
        before: StateRef,
        after: StateRef,
        unsent: &Unsent,
    ) -> Result<Vec<Packet>, EvalError> {
        let mut packets = self.goal.outbox(self.context, after, None)?;
        if packets.is_empty() {
            return Ok(packets);
        }

        let older = self.goal.outbox(self.context, before, None)?;
        let fingerprint = |packet: &Packet| self.context.evaluator.fingerprint(packet.content);
        let mut foreign = Set::from_iter(older.iter().map(fingerprint));
        for own in unsent
            .delayed
            .iter()
            .filter(|it| Some(it.sender) == self.goal.actor)
        {
            foreign.remove(&own.fingerprint);
        }

        packets.retain(|packet| !foreign.contains(&fingerprint(packet)));
        Ok(packets)
    }

    /// Lists the messages of which a PlusCal process must send one before it can do anything visible.
    fn next_labels(
        &mut self,
        before: StateRef,
        mut state: StateRef,
    ) -> Result<Vec<Packet>, EvalError> {
        let matcher = self.context.matcher;
        let Some(network) = matcher.network.filter(|_| matcher.program_counter != 0) else {
            return Ok(Vec::new());
        };
        let processes = self.moved_processes(before, state);
        let visible = self.goal.reported.observed & !self.goal.reported.transport;

        for _ in 0..matcher.max_detours {
            let successors = self.own_steps(state, &processes)?;
            let mut sent = Vec::new();
            for next in &successors {
                if self.context.evaluator.changed_variables(state, *next) & visible != 0 {
                    return Ok(Vec::new());
                }
                sent.push(network.traffic(self.context.comparer(), state, *next).added);
            }

            match successors[..] {
                _ if sent.iter().all(|packets| !packets.is_empty()) => return Ok(sent.concat()),
                [only] => state = only,
                _ => break,
            }
        }
        Ok(Vec::new())
    }

    /// Returns the next states of the acting node's `processes`, unless their label may wait for input.
    fn own_steps(
        &mut self,
        state: StateRef,
        processes: &[usize],
    ) -> Result<Vec<StateRef>, EvalError> {
        let matcher = self.context.matcher;
        let takes_input = |action: &Action| {
            let footprint = &action.disjunct.footprint;
            footprint.tested & matcher.message_bit() != 0 || !footprint.open_sets.is_empty()
        };

        let mut successors = Vec::new();
        for action in matcher.protocol() {
            let mut branches = matcher
                .protocol()
                .filter(|it| it.disjunct.name == action.disjunct.name);
            if branches.any(takes_input) {
                continue;
            }

            let mut arguments = Arguments::new(matcher, action, matcher.words.empty_set);
            arguments.pin_first(matcher, action, self.goal.actor);
            let is_pinned = self
                .goal
                .actor
                .is_some_and(|node| action.actors & 1 << node.index() != 0);

            for next in self.context.step(action.disjunct.id, state, &arguments.0)? {
                if is_pinned
                    || self
                        .moved_processes(state, next)
                        .iter()
                        .any(|it| processes.contains(it))
                {
                    successors.push(next);
                }
            }
        }
        Ok(successors)
    }

    /// Returns the positions at which `pc` differs between two states.
    fn moved_processes(&self, before: StateRef, after: StateRef) -> Vec<usize> {
        let evaluator = &*self.context.evaluator;
        let variable = self.context.matcher.program_counter.trailing_zeros() as usize;
        let [old, new]: [&[Word]; 2] =
            [before, after].map(|state| evaluator.parts(evaluator.values(state)[variable]));

        (0..old.len().min(new.len()))
            .filter(|at| !evaluator.same(old[*at], new[*at]))
            .collect()
    }
}

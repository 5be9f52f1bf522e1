//! Turns the code's messages into [patterns](modelfuzz_spec::Disjunct), so that an action that only sends
//! a message takes its parameters from there instead of enumerating them.

use modelfuzz_core::state::Message;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value as Tla;

use super::Context;
use super::actions::Action;
use super::search::Search;

impl Search<'_, '_> {
    /// Returns whether all that an action does is to send or stage a record that a pattern can select.
    pub fn takes_pattern(&self, action: &Action) -> bool {
        let outbox = &self.goal.reported.outbox;
        let footprint = &action.disjunct.footprint;

        let staged = if outbox.rewrites || outbox.unwraps {
            0
        } else {
            outbox.variables
        };
        footprint.uses_pattern
            && !footprint.chooses_message
            && action.fault.is_none()
            && action.writes & !(staged | self.context.matcher.message_bit()) == 0
    }

    /// Returns the patterns of the messages that a candidate has neither sent nor staged.
    pub fn wanted_patterns(&mut self, index: usize) -> Vec<Word> {
        let wanted = self.candidates[index].unstaged() | self.candidates[index].maybe_unsent;
        if self.patterns.is_empty() && wanted != 0 {
            let patterns = self
                .goal
                .sent
                .iter()
                .map(|message| self.context.pattern(message));
            self.patterns = patterns.collect();
        }

        let positions = (0..self.patterns.len()).filter(|at| wanted & 1 << at != 0);
        positions.map(|at| self.patterns[at]).collect()
    }

    /// Returns the patterns of the other messages that may help: those that the node sends to itself, and
    /// those that it stages for a later report.
    pub fn detour_patterns(&mut self, action: &Action) -> Vec<Word> {
        let (reported, words) = (self.goal.reported, &self.context.matcher.words);
        let is_selective = self.takes_pattern(action) && action.only_sends(reported);
        let actor = self.sole_actor().filter(|_| is_selective);
        let (Some(actor), Some(field)) = (actor, &reported.locality.destination) else {
            return vec![words.any_message];
        };

        if self.detour_patterns.is_empty() {
            let node = self.context.evaluator.value(words.nodes[actor.index()]);
            let own = Tla::record(vec![(field.clone(), Tla::seq(vec![node]))]);
            self.detour_patterns.push(self.context.evaluator.add(&own));

            let foreseen = self
                .goal
                .focus
                .foreseen
                .iter()
                .filter(|it| it.from == actor);
            self.detour_patterns
                .extend(foreseen.map(|message| self.context.pattern(message)));
        }
        self.detour_patterns.clone()
    }
}

impl Context<'_> {
    /// Returns a pattern that at least every matching spec message fits.
    fn pattern(&mut self, message: &Message) -> Word {
        let Value::Record(fields) = &message.content else {
            return self.matcher.words.any_message;
        };

        let mut pattern = Vec::new();
        for (name, value) in fields {
            let is_known = self.matcher.names.fields.contains(&**name);
            let name = self.spec.symbol(name);
            if is_known && pattern.iter().all(|(other, _)| *other != name) {
                pattern.extend(self.expected(value).map(|expected| (name, expected)));
            }
        }

        if pattern.is_empty() {
            return self.matcher.words.any_message;
        }
        self.evaluator.add(&Tla::record(pattern))
    }

    /// Returns a list's length, or the atoms that match a reported one.
    fn expected(&self, value: &Value) -> Option<Tla> {
        let atoms = match value {
            Value::Seq(items) => return Some(Tla::Int(items.len() as i64)),
            Value::Int(number) => vec![self.evaluator.value(Word::int(*number)?)],
            Value::Bool(truth) => vec![Tla::Bool(*truth)],
            Value::Node(node) => vec![
                self.evaluator
                    .value(*self.matcher.words.nodes.get(node.index())?),
            ],
            Value::Str(name) | Value::Constant(name) if *value != Value::NIL => {
                return self.matcher.names.meanings(self.spec, name);
            }
            _ => return None,
        };
        Some(Tla::seq(atoms))
    }
}

//! The arguments with which a search narrows an action.

use modelfuzz_core::node::NodeId;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value;
use smallvec::SmallVec;

use super::actions::Action;
use super::{Context, Matcher};

/// The values with which an [`Action`] is evaluated: the inbox, the guards to skip, a message pattern,
/// whether quorums are whole sets, the parameters, and a subset of each open set.
#[derive(Clone)]
pub struct Arguments(pub SmallVec<Word, 8>);

impl Arguments {
    /// Leaves every parameter unconstrained. The subsets of the open sets must follow.
    pub fn new(Matcher { words, .. }: &Matcher, action: &Action, inbox: Word) -> Arguments {
        let mut all = SmallVec::new();
        all.extend([inbox, words.empty_set, words.any_message, Word::bool(false)]);
        let pins = action.disjunct.parameters.len() + action.disjunct.indices;
        all.extend((0..pins).map(|_| words.any));
        Arguments(all)
    }

    pub fn set_inbox(&mut self, inbox: Word) {
        self.0[0] = inbox;
    }

    pub fn skip_guards(&mut self, context: &mut Context<'_>, guards: impl Iterator<Item = usize>) {
        let guards = guards.map(|guard| Value::Int(guard as i64));
        self.0[1] = context.evaluator.add(&Value::set(guards.collect()));
    }

    pub fn set_pattern(&mut self, pattern: Word) {
        self.0[2] = pattern;
    }

    pub fn take_whole_quorums(&mut self) {
        self.0[3] = Word::bool(true);
    }

    pub fn pin(&mut self, parameter: usize, value: Word) {
        self.0[4 + parameter] = value;
    }

    /// Binds the first parameter to the node that has acted, if the parameter ranges over nodes.
    pub fn pin_first(&mut self, matcher: &Matcher, action: &Action, actor: Option<NodeId>) {
        if let Some(actor) = actor.filter(|actor| action.actors & 1 << actor.index() != 0) {
            self.pin(0, matcher.words.nodes[actor.index()]);
        }
    }
}

//! The interface to schedulers, which generate the choices in new schedules.

use crate::node::NodeId;
use crate::schedule::{Choice, Rng};
use crate::system::System;
use crate::trace::Event;

/// Makes choices while an execution runs.
pub trait Scheduler {
    /// Prepares to make `choices` choices. If the prefix reached a rare feature, `focus` is the
    /// node that it belongs to.
    fn begin(&mut self, choices: usize, focus: Option<NodeId>, rng: &mut Rng);

    /// Returns the next choice for the current state of the system.
    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice;

    /// Reports an effect of the last choice.
    fn observe(&mut self, _: Effect<'_>) {}

    /// Returns whether the scheduler needs [`Effect::Line`], which takes time.
    fn watches_lines(&self) -> bool {
        false
    }
}

/// An effect of a choice.
#[derive(Clone, Copy, Debug)]
pub enum Effect<'a> {
    /// The execution starts with these choices.
    Prefix(&'a [Choice]),
    /// The choice had no effect. The next choice replaces it.
    Skipped,
    /// The system reported an event.
    Event(&'a Event),
    /// A node printed a line.
    Line(NodeId, &'a str),
}

//! An execution's reports, and the spec states that explain them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_tla::ActionId;
use modelfuzz_tla::fast::{StateRef, Word};
use modelfuzz_tla::hash::Map;
use smallvec::SmallVec;

use super::candidate::Omission;
use super::fate::Fate;
use super::focus::Focus;
use super::limits::Allowance;
use super::reported::{Part, Reported};
use super::resends::SentMessages;
use crate::frontier::CheckedState;

/// One spec state in which the system may be.
#[derive(Clone, Debug)]
pub struct Hypothesis {
    pub checked: CheckedState,
    /// Tells apart states that read the same reported message as different spec messages.
    pub variant: u64,
    /// Tells apart states in which the node in focus holds different messages.
    pub held: u64,
    /// The messages that the spec has sent on the way, but the code has not.
    pub omitted: Rc<Vec<Omission>>,
}

/// There is nearly always just one.
pub(super) type Hypotheses = SmallVec<Hypothesis, 1>;

impl Hypothesis {
    pub fn new(checked: &CheckedState) -> Hypothesis {
        Hypothesis {
            checked: checked.clone(),
            variant: 0,
            held: 0,
            omitted: Rc::default(),
        }
    }
}

/// The spec states that explain the reports up to some point.
#[derive(Clone, Debug, Default)]
pub struct Belief {
    pub states: Hypotheses,
    pub reported: Rc<Reported>,
    /// If a limit has discarded some states, the variables in which they differed.
    pub discarded: Option<u64>,
    /// Whether more hidden steps than the bound allows would have led to further states.
    pub cut_hidden_steps: bool,
    /// A bit for each action that may have chosen a value from an open set without showing it.
    pub unseen_choices: u64,
    /// The position of the first call without a request action whose steps were partly a guess.
    pub guessed_call: Option<usize>,
    pub unsent: Unsent,
}

/// A report that has been explained.
#[derive(Clone, Debug)]
pub struct Entry {
    pub report: Arc<StateReport>,
    pub hints: Vec<Hint>,
    pub before: Belief,
    /// The parts of all nodes, including those in this report.
    pub reported: Rc<Reported>,
    /// Whether a power failure has undone the report's steps.
    pub is_undone: bool,
    /// The messages that the code has sent again, and the spec has not, as a bit set.
    pub extra_copies: u128,
    /// Caches the fates of messages as of this report.
    pub fates: RefCell<Map<u64, Fate>>,
}

impl Entry {
    /// Returns the value that was reported for a part, unless the report has been undone.
    pub fn value(&self, part: &Part) -> Option<&Value> {
        let state = self
            .report
            .nodes
            .iter()
            .find(|state| state.node == part.node)?;
        let (_, value) = state.fields.iter().find(|(name, _)| *name == part.name)?;
        (!self.is_undone).then_some(value)
    }
}

/// The reports of one execution.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub entries: Vec<Rc<Entry>>,
    pub belief: Belief,
    pub(super) sent: SentMessages,
    pub(super) focus: Rc<Focus>,
    /// The number of entries for which all alternatives within the focus were kept.
    pub(super) reconsidered: usize,
    /// The events since the last report.
    pub(super) hints: Vec<Hint>,
    pub(super) allowance: Allowance,
    /// The positions of the known failures that have accepted an omitted message.
    pub tolerated: BTreeSet<usize>,
    /// The names of the messages that the code could have left unsent, and whether it has sent one.
    pub unsent: BTreeMap<String, bool>,
    pub handled: HandledKinds,
    /// The fields that a node has stopped reporting, in a way that could hide a bug.
    pub vanished: BTreeSet<String>,
    /// The steps that look like crashes or restarts, although they are not fault actions.
    pub undeclared_faults: BTreeSet<Rc<str>>,
}

/// The steps from one of a belief's states to a state that explains a report.
pub struct Path {
    /// The index of the state in the belief.
    pub source: usize,
    pub steps: SmallVec<(Rc<str>, StateRef), 2>,
    pub variant: u64,
    pub held: u64,
    pub omitted: Rc<Vec<Omission>>,
    /// See [`Entry::extra_copies`].
    pub extra_copies: u128,
    /// See [`Search::handled_kinds`].
    pub handled: HandledKinds,
}

impl From<&Hypothesis> for Path {
    /// Returns the path that stays in the only state of a belief.
    fn from(source: &Hypothesis) -> Path {
        Path {
            source: 0,
            steps: SmallVec::new(),
            variant: source.variant,
            held: source.held,
            omitted: source.omitted.clone(),
            extra_copies: 0,
            handled: HandledKinds::new(),
        }
    }
}

/// There is nearly always just one.
pub(super) type Paths = SmallVec<Path, 1>;

impl History {
    pub fn new(states: &[CheckedState]) -> History {
        let mut history = History::default();
        history.belief.states = states.iter().map(Hypothesis::new).collect();
        history
    }

    pub fn has_hints(&self) -> bool {
        !self.hints.is_empty()
    }

    /// Returns the history as it was before the entry at `position`.
    pub fn before(&self, position: usize) -> History {
        let mut earlier = self.clone();
        if let Some(entry) = self.entries.get(position) {
            earlier.belief = entry.before.clone();
        }

        earlier.entries.truncate(position);
        earlier.sent.truncate(position);
        earlier.reconsidered = self.reconsidered.min(position);
        earlier
    }

    /// Returns the history before its first report, for a thorough replay with this focus.
    pub(super) fn restarted(&self, focus: Focus) -> History {
        let mut start = self.before(0);

        // A variable that is reported late must not count as a history variable until then.
        start.belief.reported = Rc::new(Reported {
            parts: start.belief.reported.parts.clone(),
            observed: focus.observed,
            ..Reported::default()
        });
        start.focus = Rc::new(focus);
        start
    }

    /// Returns whether a report changes a field back to an earlier value, as losing memory does.
    pub(super) fn reverts_a_field(&self, report: &StateReport) -> bool {
        report.nodes.iter().any(|now| {
            let all = self
                .entries
                .iter()
                .rev()
                .flat_map(|entry| &entry.report.nodes);
            let earlier = all.filter(|state| state.node == now.node && !state.fields.is_empty());

            now.fields.iter().any(|field| {
                let age = earlier
                    .clone()
                    .position(|state| state.fields.contains(field));
                age.is_some_and(|age| age > 0)
            })
        })
    }

    /// Lists the entries that the crash before a restart may have undone, oldest first.
    pub(super) fn unsynced_entries(&self, restart: &StateReport) -> Vec<usize> {
        let (Trigger::Restart { unsynced, .. }, [state]) = (&restart.trigger, &restart.nodes[..])
        else {
            return Vec::new();
        };

        let is_own = |position: &usize| {
            let report = &self.entries[*position].report;
            report.trigger != Trigger::Crash
                && report.nodes.iter().any(|own| own.node == state.node)
        };
        let mut positions =
            Vec::from_iter((0..self.entries.len()).rev().filter(is_own).take(*unsynced));
        positions.reverse();
        positions
    }
}

/// What has become of each kind of message that was left unhandled, or handled with an effect.
pub(super) type HandledKinds = BTreeMap<String, Handled>;

/// What has become of one kind of message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Handled {
    /// Whether one was handled with an effect.
    pub has_effect: bool,
    /// A bit for each node that has done so.
    pub by: u64,
    /// A bit for each node that has lost one, although the spec could have handled it there.
    pub ignored_by: u64,
}

impl Handled {
    pub(super) fn add(&mut self, other: Handled) {
        self.has_effect |= other.has_effect;
        self.by |= other.by;
        self.ignored_by |= other.ignored_by;
    }

    pub fn on(node: Option<NodeId>) -> Handled {
        Handled {
            has_effect: true,
            by: node.map_or(0, |node| 1 << node.0),
            ignored_by: 0,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Hint {
    pub event: Event,
    pub steps: HintedSteps,
}

/// What the most likely explanation has left unsent.
#[derive(Clone, Debug, Default)]
pub struct Unsent {
    pub delayed: Vec<Delayed>,
    /// The names of the messages that the last report concerns, and whether the code has sent them.
    pub evidence: Vec<(String, bool)>,
}

/// A message that the spec is about to send to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delayed {
    pub sender: NodeId,
    pub fingerprint: u64,
    pub name: String,
}

#[derive(Clone, Debug)]
pub enum HintedSteps {
    /// The actions with the event's name, each with the parameters for which the event has a field.
    Actions(Vec<(usize, Vec<(usize, Word)>)>),
    /// An operator that is not a disjunct of the next-state relation, with all its arguments.
    Operator(ActionId, Vec<Word>),
}

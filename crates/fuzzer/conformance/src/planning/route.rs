//! Routes: the states that each node should pass through.
//!
//! A *waypoint* is a node's state after one of its steps, with the messages that the step sends. The code rarely takes
//! exactly the spec's steps, so each node has its own list, and may skip waypoints or leave the route between two of them.

use modelfuzz_bridge::ModelState;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef};
use modelfuzz_tla::hash::Set;

use super::tracks::Tracks;
use crate::Model;

/// The longest value in the description of a waypoint.
const MAX_TEXT: usize = 200;

/// The waypoints of a behaviour.
#[derive(Debug)]
pub struct Route {
    tracks: Tracks,
    waypoints: Vec<Vec<Waypoint>>,
    /// The fingerprints of the messages in the last state.
    messages: Vec<u64>,
}

#[derive(Debug)]
struct Waypoint {
    /// The index of the state in the behaviour.
    step: usize,
    values: Vec<u64>,
    /// The positions of the values that the step changes.
    changed: Vec<usize>,
    sent: Vec<u64>,
    /// Each value as `variable = value`, if the user wrote the behaviour.
    texts: Vec<String>,
}

/// What it takes to reach a waypoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// The node has all its values, and has sent all messages up to there.
    Exact,
    /// The node has all its values. For the next waypoint, those that its step changes are enough.
    Loose,
    /// The same, but a node's last waypoint needs all its values.
    LooseUntilLast,
}

/// How far an execution has followed a route.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The number of waypoints behind each track.
    passed: Vec<usize>,
    /// The tracks that were complete before the current choice.
    finished: Vec<bool>,
    /// Whether one of them has changed since, so that the tracks no longer add up to one state.
    is_spoilt: bool,
    /// For each track, the positions of the values that differ from its next waypoint.
    differences: Vec<Vec<usize>>,
}

impl Route {
    pub(super) fn new(
        tracks: Tracks,
        evaluator: &FastEvaluator,
        states: &[StateRef],
        spec: Option<&Spec>,
    ) -> Route {
        let mut waypoints = Vec::from_iter((0..tracks.count()).map(|_| Vec::new()));

        for step in 1..states.len() {
            let [before, after] = [step - 1, step].map(|at| ModelState::new(evaluator, states[at]));
            let known = Set::from_iter(tracks.messages(before));
            let mut sent = tracks.messages(after);
            sent.retain(|message| !known.contains(message));

            for (track, list) in waypoints.iter_mut().enumerate() {
                let values = tracks.values(track, after);
                let changed = differences(&values, &tracks.values(track, before));
                if changed.is_empty() {
                    continue;
                }

                let describe = |(variable, value)| {
                    let name = &spec?.variables()[variable];
                    Some(format!(
                        "{name} = {}",
                        evaluator.value(value).brief(MAX_TEXT)
                    ))
                };
                list.push(Waypoint {
                    step,
                    values,
                    changed,
                    sent: std::mem::take(&mut sent),
                    texts: tracks.parts(track, after).map_while(describe).collect(),
                });
            }
        }
        let last = ModelState::new(evaluator, *states.last().expect("a behaviour has a state"));
        Route {
            messages: tracks.messages(last),
            tracks,
            waypoints,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waypoints.iter().all(Vec::is_empty)
    }

    /// Returns the progress in the route's first state.
    pub fn start(&self) -> Progress {
        let count = self.tracks.count();
        Progress {
            passed: vec![0; count],
            finished: vec![false; count],
            is_spoilt: false,
            differences: vec![Vec::new(); count],
        }
    }

    /// Starts a choice.
    pub fn begin_choice(&self, progress: &mut Progress) {
        for (track, list) in self.waypoints.iter().enumerate() {
            progress.finished[track] = progress.passed[track] == list.len();
        }
    }

    /// Moves each track to the first waypoint that a step reaches. Returns whether any track has changed.
    pub fn visit(
        &self,
        progress: &mut Progress,
        [before, after]: [ModelState<'_>; 2],
        strictness: Strictness,
    ) -> bool {
        let mut has_changed = false;
        for (track, list) in self.waypoints.iter().enumerate() {
            let values = self.tracks.values(track, after);
            let is_changed = values != self.tracks.values(track, before);
            has_changed |= is_changed;
            progress.is_spoilt |= is_changed && progress.finished[track];

            let next = progress.passed[track];
            let is_reached = |at: &usize| {
                let Waypoint {
                    values: wanted,
                    changed,
                    ..
                } = &list[*at];
                let has_changes = || {
                    changed
                        .iter()
                        .all(|it| values.get(*it) == Some(&wanted[*it]))
                };
                match strictness {
                    Strictness::Exact => {
                        *wanted == values && self.has_sent(&list[next..=*at], after)
                    }
                    Strictness::LooseUntilLast if *at + 1 == list.len() => *wanted == values,
                    _ => *wanted == values || *at == next && has_changes(),
                }
            };

            // A track may return to an earlier state, as after a restart. Standing still is no way round that cycle.
            let end = if is_changed {
                list.len()
            } else {
                list.len().min(next + 1)
            };
            if let Some(at) = (next..end).find(is_reached) {
                progress.passed[track] = at + 1;
            }

            if let Some(waypoint) = list.get(progress.passed[track]) {
                progress.differences[track] = differences(&waypoint.values, &values);
            }
        }
        has_changed
    }

    /// Lists the messages of faulty nodes that the behaviour has, as far as executions have shown them.
    pub fn forgeries(&self, model: &Model) -> Vec<Value> {
        let matcher = model.matcher();
        matcher.map_or_else(Vec::new, |it| it.forgeries_among(&self.messages))
    }

    fn has_sent(&self, waypoints: &[Waypoint], state: ModelState<'_>) -> bool {
        let messages = self.tracks.messages(state);
        let mut wanted = waypoints.iter().flat_map(|waypoint| &waypoint.sent);
        wanted.all(|message| messages.contains(message))
    }

    /// Lists the next waypoint of each unfinished track, in the order of the behaviour.
    fn open(&self, progress: &Progress) -> Vec<(usize, &Waypoint)> {
        let lists = self.waypoints.iter().zip(&progress.passed).enumerate();
        let mut open = Vec::from_iter(
            lists.filter_map(|(track, (list, next))| Some((track, list.get(*next)?))),
        );
        modelfuzz_tla::cold_sort::sort_by_key(&mut open, |(_, waypoint)| waypoint.step);
        open
    }

    /// Lists the nodes that have waypoints left, the most urgent first. `None` stands for the other variables.
    pub fn open_nodes(&self, progress: &Progress) -> Vec<Option<NodeId>> {
        let open = self.open(progress).into_iter();
        open.map(|(track, _)| self.tracks.node(track)).collect()
    }

    /// Returns the index of the first state that is not reached, or `usize::MAX`.
    pub fn first_open_step(&self, progress: &Progress) -> usize {
        self.open(progress)
            .first()
            .map_or(usize::MAX, |(_, it)| it.step)
    }

    /// Describes the first waypoint that is not reached, by the values that the code lacks.
    pub fn describe_obstacle(&self, progress: &Progress) -> Option<String> {
        let (track, waypoint) = *self.open(progress).first()?;
        let positions = Some(&progress.differences[track]).filter(|it| !it.is_empty());
        let positions = positions.unwrap_or(&waypoint.changed).iter();
        let texts = Vec::from_iter(positions.filter_map(|at| waypoint.texts.get(*at).cloned()));

        let owner = (self.tracks.node(track)).map_or("the system".to_owned(), |it| it.to_string());
        Some(format!(
            "state {}, where {owner} has {}",
            waypoint.step + 1,
            texts.join(", ")
        ))
    }
}

impl Progress {
    /// Returns the number of waypoints that are behind the nodes, or 0 if a node has left its last one.
    pub fn score(&self) -> usize {
        if self.is_spoilt {
            0
        } else {
            self.passed.iter().sum()
        }
    }
}

/// Lists the positions of the values that the others do not match.
fn differences(values: &[u64], others: &[u64]) -> Vec<usize> {
    Vec::from_iter((0..values.len()).filter(|at| others.get(*at) != Some(&values[*at])))
}

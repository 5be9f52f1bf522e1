//! The archive keeps the cheapest prefix that reaches each basic feature.
//!
//! The search returns to the prefixes of rare features and continues from there. See Ecoffet,
//! Huizinga, Lehman, Stanley and Clune: "First return, then explore" (Nature, 2021).

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_tla::hash::Map;

use crate::features::{Feature, MAX_FEATURES};

/// The cost that a tail adds to each prefix, in choices and events.
const TAIL_COST: f64 = 50.0;

/// The features of all executions, with their prefixes.
#[derive(Debug, Default)]
pub struct Archive {
    records: Map<Feature, Record>,
    /// The multiplier for the hit counts of each abstraction's states. New abstractions are missing.
    penalties: Vec<f64>,
    prefixes: Vec<Prefix>,
    /// The last known scores with the indices of their prefixes. Scores rarely fall, so they
    /// are updated on demand.
    queue: BinaryHeap<Reverse<(u64, u32)>>,
    /// The index of the prefix that was picked last.
    picked: usize,
    current: Current,
}

#[derive(Clone, Copy, Debug)]
struct Record {
    /// The number of executions that have reached the feature, and the number of the last one.
    hits: u32,
    execution: u64,
    /// The cost and the index of the cheapest prefix.
    cost: u32,
    prefix: u32,
    /// The node that the feature belongs to at the end of this prefix.
    node: Option<NodeId>,
    /// The abstraction, if the feature is an abstract state.
    abstraction: Option<u16>,
}

#[derive(Debug, Default)]
struct Prefix {
    /// An execution's choices, which all its prefixes share.
    schedule: Option<Rc<[Choice]>>,
    length: u32,
    /// The number of choices and events.
    cost: u32,
    /// The number of times that the search has selected the prefix.
    picks: u32,
    /// The features for which the prefix was the cheapest.
    features: Vec<Feature>,
    /// The number of features for which the prefix is still the cheapest.
    owned: u32,
}

/// The execution that is currently adding features.
#[derive(Debug, Default)]
struct Current {
    number: u64,
    /// The choices of its longest prefix in the archive.
    choices: Vec<Choice>,
    /// The index of its first prefix.
    first_prefix: usize,
    cost: u32,
    /// The features for which its choices so far are the cheapest prefix.
    won: Vec<Feature>,
}

impl Archive {
    /// Starts an execution.
    pub fn begin(&mut self) {
        self.enqueue_new_prefixes();
        self.current.number += 1;
    }

    /// Adds the features that `report` finds after the first choices of the execution. Keeps the
    /// choices if they are the cheapest prefix for a feature.
    pub fn add_prefix(&mut self, choices: &[Choice], cost: u32, report: impl FnOnce(&mut Archive)) {
        self.current.cost = cost;
        report(self);

        let current = &mut self.current;
        if current.won.is_empty() {
            return;
        }

        current.choices.extend(&choices[current.choices.len()..]);
        self.prefixes.push(Prefix {
            schedule: None,
            length: choices.len() as u32,
            cost,
            picks: 0,
            owned: current.won.len() as u32,
            features: std::mem::take(&mut current.won),
        });
    }

    /// Adds a feature, during [`Archive::add_prefix`]. Returns whether it is new to this execution.
    pub fn add(
        &mut self,
        feature: Feature,
        node: Option<NodeId>,
        abstraction: Option<u16>,
    ) -> bool {
        if self.records.len() == MAX_FEATURES && !self.records.contains_key(&feature) {
            return false;
        }

        let current = &mut self.current;
        let next = self.prefixes.len() as u32;
        let record = self.records.entry(feature).or_insert(Record {
            hits: 0,
            execution: 0,
            cost: current.cost,
            prefix: next,
            node,
            abstraction,
        });

        if record.hits == 0 {
            current.won.push(feature);
        } else if record.execution == current.number {
            return false;
        } else if current.cost < record.cost {
            let former = &mut self.prefixes[record.prefix as usize];
            former.owned -= 1;
            if former.owned == 0 {
                // This frees the memory of the choices.
                *former = Prefix::default();
            }

            (record.cost, record.prefix, record.node) = (current.cost, next, node);
            current.won.push(feature);
        }

        record.hits = record.hits.saturating_add(1);
        record.execution = current.number;
        true
    }

    /// Sets the multiplier for the hit counts of each abstraction's states.
    pub fn set_penalties(&mut self, penalties: Vec<f64>) {
        let mut changes = self.penalties.iter().zip(&penalties);
        let has_fallen = changes.any(|(old, new)| new < old);
        self.penalties = penalties;

        // The queue only copes with scores that rise.
        if has_fallen {
            for Reverse((_, index)) in std::mem::take(&mut self.queue) {
                self.enqueue(index);
            }
        }
    }

    /// Returns how common the search considers a feature.
    fn weighted_hits(&self, record: &Record) -> f64 {
        let index = record.abstraction.map(usize::from);
        let penalty = index.and_then(|index| self.penalties.get(index));
        f64::from(record.hits) * penalty.copied().unwrap_or(1.0)
    }

    /// Returns the prefix with the lowest score, unless the archive is empty.
    pub fn pick(&mut self) -> Option<&[Choice]> {
        self.enqueue_new_prefixes();

        while let Some(Reverse((known, index))) = self.queue.pop() {
            if self.enqueue(index).is_some_and(|score| score <= known) {
                return Some(self.pick_at(index as usize));
            }
        }
        None
    }

    fn pick_at(&mut self, index: usize) -> &[Choice] {
        self.picked = index;

        let prefix = &mut self.prefixes[index];
        prefix.picks += 1;

        let schedule = prefix.schedule.as_ref();
        &schedule.expect("the prefix is in the queue")[..prefix.length as usize]
    }

    /// Returns the node with the rarest feature of the prefix that was picked last.
    pub fn picked_node(&self) -> Option<NodeId> {
        let features = &self.prefixes[self.picked].features;
        let records = features.iter().map(|feature| &self.records[feature]);
        records
            .min_by_key(|record| self.weighted_hits(record).to_bits())?
            .node
    }

    /// Returns the indices of the prefixes that the last execution has added.
    pub fn new_prefixes(&self) -> Range<usize> {
        self.current.first_prefix..self.prefixes.len()
    }

    /// Prevents picks of the prefixes that the last execution has added.
    pub fn remove_new(&mut self) {
        // A prefix without features leaves the queue.
        for index in self.new_prefixes() {
            self.prefixes[index].features.clear();
        }
    }

    /// Completes the prefixes of the last execution, which may have ended with a panic.
    fn enqueue_new_prefixes(&mut self) {
        let schedule: Rc<[Choice]> = self.current.choices.drain(..).collect();
        for index in self.new_prefixes() {
            self.prefixes[index].schedule = Some(Rc::clone(&schedule));
            self.enqueue(index as u32);
        }
        self.current.first_prefix = self.prefixes.len();
    }

    /// Adds a prefix to the queue, if it has a score, and returns that.
    fn enqueue(&mut self, index: u32) -> Option<u64> {
        let score = self.score(index)?;
        self.queue.push(Reverse((score, index)));
        Some(score)
    }

    /// Ranks a prefix, unless cheaper prefixes have all its features. The score is low if the prefix has rare
    /// features, is cheap, and was rarely picked.
    fn score(&mut self, index: u32) -> Option<u64> {
        let prefix = &mut self.prefixes[index as usize];
        if prefix.features.len() > prefix.owned as usize {
            prefix
                .features
                .retain(|feature| self.records[feature].prefix == index);
        }
        if prefix.features.is_empty() {
            return None;
        }

        // The rarest feature counts most, but several rare features count more than one.
        let prefix = &self.prefixes[index as usize];
        let mut rarity = 0.0;
        for feature in &prefix.features {
            let hits = self.weighted_hits(&self.records[feature]);
            rarity += 1.0 / (hits * hits);
        }

        // Unlike `powf`, `sqrt` is reproducible across machines. Positive floats sort in the same
        // order as their bit patterns.
        let cost = f64::from(prefix.cost) + TAIL_COST;
        Some((f64::from(1 + prefix.picks) * cost * (cost / rarity).sqrt()).to_bits())
    }
}

#[cfg(test)]
mod tests;

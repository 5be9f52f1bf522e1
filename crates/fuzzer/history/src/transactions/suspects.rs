//! Checks small, suspicious parts of a history that is too hard to search as a whole.
//!
//! An anomaly involves only a few transactions, but the complete search must try every order of the
//! others before it can reject the history. A [rejected part](super::reduction) is just as good a
//! proof. The spec still judges each part, so a wrong suspicion costs only time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use modelfuzz_core::ApiSpec;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::Map;

use super::reads::Read;
use super::reduction::{Writers, select};
use super::{Access, Anomaly, AnomalyKind, Status, Transaction};
use crate::{Checker, Explanation, Verdict, WorkCounter};

/// The work limit for one part.
const PART_LIMIT: u64 = 200_000;

/// The numbers of consecutive transactions that are checked together. These windows catch the local
/// anomalies that the graph does not show, such as aborted reads.
const WINDOW_SIZES: [usize; 3] = [8, 16, 32];

/// The number of unseen appends to a key that get an edge from every seen append. These edges keep
/// cycles short, but without a limit their number would be quadratic.
const MAX_UNSEEN: usize = 16;

impl Checker {
    /// Returns the explanation of the first part that the spec rejects.
    pub(super) fn check_suspects(&mut self, all: &[Transaction]) -> Option<Box<Explanation>> {
        // A user's level may reject a part of a history that it allows.
        if !matches!(self.api().spec, ApiSpec::BuiltIn(_)) {
            return None;
        }

        let writers = Writers::new(all)?;
        let allowed = self.allowed_anomalies();
        let work = self.work();
        let work_limit = work.get().saturating_add(self.limit / 2);

        let graph = Graph::new(all, &writers);
        let cycles = (0..all.len()).map(|last| graph.find_cycle(last, &allowed, &work));

        for positions in cycles.chain(windows(all.len()).map(Some)) {
            if work.get() > work_limit {
                break;
            }
            let Some(positions) = positions else {
                continue;
            };

            let part = select(all, &writers, &positions);
            let verdict = self.order_transactions(&part, self.limit.min(PART_LIMIT));
            if let Ok(Verdict::Rejected(rejection)) = verdict {
                let mut explanation = self.find_anomaly(&part, rejection);
                let anomaly = explanation.anomaly.as_mut();
                self.widen(anomaly.expect("the anomaly was just added"), all);
                return Some(explanation);
            }
        }
        None
    }

    /// Makes the anomaly of a part describe the whole history.
    fn widen(&mut self, anomaly: &mut Anomaly, all: &[Transaction]) {
        for shown in &mut anomaly.transactions {
            let original = all.iter().find(|other| other.number == shown.number);
            shown.clone_from(original.expect("the part comes from this history"));
        }

        for (position, (_, verdict)) in anomaly.levels.iter_mut().enumerate() {
            if *verdict == Some(true) {
                *verdict = self.level(position).allows(all);
            }
        }
    }
}

/// Lists overlapping ranges of positions, the short ones first.
fn windows(count: usize) -> impl Iterator<Item = Vec<usize>> {
    WINDOW_SIZES.into_iter().flat_map(move |size| {
        let starts = (0..count).step_by(size / 2);
        starts.map(move |start| Vec::from_iter(start..count.min(start + size)))
    })
}

/// The dependencies that the reads of lists prove. Each transaction has a list of outgoing edges.
struct Graph(Vec<Vec<Edge>>);

#[derive(Clone, Copy)]
struct Edge {
    to: usize,
    /// Whether the earlier transaction has missed a write of the later one.
    is_miss: bool,
    /// The transaction whose read proves the dependency.
    witness: usize,
}

impl Graph {
    fn new(all: &[Transaction], writers: &Writers<'_>) -> Graph {
        let mut reads: BTreeMap<&Value, Vec<Read<'_>>> = BTreeMap::new();
        for read in Read::all(all) {
            if read.step.access == Access::List {
                reads.entry(&read.step.key).or_default().push(read);
            }
        }

        let mut appenders: BTreeMap<&Value, BTreeSet<usize>> = BTreeMap::new();
        for (position, transaction) in all.iter().enumerate() {
            if transaction.status == Status::Committed {
                for write in transaction.writes() {
                    appenders.entry(&write.key).or_default().insert(position);
                }
            }
        }

        let mut graph = Graph(vec![Vec::new(); all.len()]);
        for (key, reads) in reads {
            graph.add_key(&reads, appenders.remove(key).unwrap_or_default(), writers);
        }
        graph
    }

    /// Adds the dependencies on one key. Its longest read shows the order of the appends.
    fn add_key(&mut self, reads: &[Read<'_>], appenders: BTreeSet<usize>, writers: &Writers<'_>) {
        let longest = reads.iter().max_by_key(|read| read.step.seen().len());
        let longest = longest.expect("the key has a read");
        let writer_of = |value| writers.of(&longest.step.key, value);

        let order = Vec::from_iter(longest.step.seen().iter().filter_map(writer_of));
        for pair in order.windows(2) {
            self.add(pair[0], pair[1], false, longest.reader);
        }

        // An append that no read has seen, such as a lost one, comes after all others.
        let unseen = &appenders - &BTreeSet::from_iter(order.iter().copied());
        for appender in unseen.iter().take(MAX_UNSEEN) {
            for earlier in &order {
                self.add(*earlier, *appender, false, longest.reader);
            }
        }

        for read in reads {
            let seen = read.step.seen();
            if let Some(writer) = seen.last().and_then(writer_of) {
                self.add(writer, read.reader, false, read.reader);
            }
            if let Some(next) = order.get(seen.len()).or(unseen.first()) {
                self.add(read.reader, *next, true, read.reader);
            }
        }
    }

    fn add(&mut self, from: usize, to: usize, is_miss: bool, witness: usize) {
        if from != to {
            self.0[from].push(Edge {
                to,
                is_miss,
                witness,
            });
        }
    }

    /// Finds a shortest forbidden cycle whose latest transaction is `last`. Returns the sorted
    /// positions of its transactions and witnesses.
    fn find_cycle(
        &self,
        last: usize,
        allowed: &[AnomalyKind],
        work: &WorkCounter,
    ) -> Option<Vec<usize>> {
        let allows_miss = allowed.contains(&AnomalyKind::ReadSkew);
        let allows_two_misses = allowed.contains(&AnomalyKind::WriteSkew);

        // A state is a transaction, and whether a missed write has led to it.
        let mut state = (last, false);
        let mut waiting = VecDeque::new();
        let mut origins = Map::default();
        loop {
            let (from, has_missed) = state;
            work.add(self.0[from].len() as u64);

            for edge in &self.0[from] {
                let is_allowed = edge.is_miss && (allows_miss || (has_missed && allows_two_misses));
                let next = (edge.to, edge.is_miss);
                if edge.to <= last && !is_allowed && !origins.contains_key(&next) {
                    origins.insert(next, (state, edge.witness));
                    waiting.push_back(next);
                }
            }

            state = waiting.pop_front()?;
            if state.0 == last {
                break;
            }
        }

        let mut positions = BTreeSet::new();
        loop {
            let (previous, witness) = origins[&state];
            positions.extend([state.0, witness]);
            if previous.0 == last {
                return Some(Vec::from_iter(positions));
            }
            state = previous;
        }
    }
}

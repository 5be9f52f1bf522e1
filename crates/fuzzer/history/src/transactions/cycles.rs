//! Finds and names cycles in the dependency graph (Adya, 1999, section 3.1).
//!
//! The graph depends on each key's version order, which reads reveal only in part. The search tries
//! every order and reports the one whose worst cycle is least severe.

use std::collections::BTreeMap;

use modelfuzz_core::Consistency;
use modelfuzz_core::trace::Value;

use super::anomaly::{AnomalyKind, Fact};
use super::reads::Read;
use super::reduction::Writers;
use super::transaction::{Access, Status, Transaction};
use crate::client_order::ClientOrder;

/// The maximum number of transactions. The search visits all cycles.
const MAX_TRANSACTIONS: usize = 8;

/// The maximum number of order combinations.
const MAX_ORDERS: usize = 2_000;

/// The maximum number of edges that the search looks at. Transactions that share many keys have an
/// exponential number of cycles.
const MAX_VISITS: usize = 20_000_000;

/// Why a transaction must come before another transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dependency<'t> {
    /// The later transaction installs the next version, with this value.
    Overwrite(&'t Value, &'t Value),
    /// The later transaction reads this value, with the statement at this position.
    Sight(&'t Value, &'t Value, usize),
    /// The earlier transaction misses this value, with the statement at this position.
    Miss(&'t Value, &'t Value, usize),
    /// The earlier transaction had committed before the later transaction began.
    Time,
}

#[derive(Clone, Copy, Debug)]
struct Edge<'t> {
    from: usize,
    to: usize,
    dependency: Dependency<'t>,
}

/// A key's version order, as `(transaction index, value)` pairs.
type Versions<'t> = Vec<(usize, &'t Value)>;

/// The cycles that can be the reason for a rejection. The spec allows the other cycles.
#[derive(Clone, Copy, Debug)]
pub(super) struct Relevant<'a> {
    /// The anomalies that the spec allows.
    pub allowed: &'a [AnomalyKind],
    /// Whether the spec would accept the transactions if all of them overlapped.
    pub needs_time: bool,
    pub consistency: Consistency,
}

impl Relevant<'_> {
    fn contains(self, kind: AnomalyKind, cycle: &[Edge<'_>]) -> bool {
        // For example, real time does not make snapshot isolation forbid two missed writes in a row.
        if kind == AnomalyKind::RealTime && self.allowed.contains(&classify_by_misses(cycle)) {
            return false;
        }
        !self.allowed.contains(&kind) && (kind >= AnomalyKind::StaleRead || !self.needs_time)
    }
}

/// Returns the cycle that explains the rejection. Assumes that every read is valid on its own.
pub(super) fn find_cycle<'t>(
    transactions: &'t [Transaction],
    writers: &Writers<'_>,
    relevant: Relevant<'_>,
) -> Option<(AnomalyKind, Vec<Fact>)> {
    if transactions.len() > MAX_TRANSACTIONS {
        return None;
    }

    let reads = Read::all(transactions);
    let time_edges = time_edges(transactions, relevant.consistency);
    let mut visits_left = MAX_VISITS;

    let mut mildest: Option<(AnomalyKind, Vec<Edge<'_>>)> = None;
    for order in all_orders(transactions, writers, &reads)? {
        let mut edges = edges(transactions, &reads, &order);
        edges.extend(&time_edges);

        let mut worst: Option<(AnomalyKind, Vec<Edge<'_>>)> = None;
        let mut keep_worst = |cycle: &[Edge<'t>]| {
            let kind = classify(cycle);
            let is_worse =
                |(known, other): &(_, Vec<_>)| (kind, cycle.len()) < (*known, other.len());
            if relevant.contains(kind, cycle) && worst.as_ref().is_none_or(is_worse) {
                worst = Some((kind, cycle.to_vec()));
            }
        };
        for start in 0..transactions.len() {
            visit_cycles(
                &edges,
                start,
                &mut Vec::new(),
                &mut visits_left,
                &mut keep_worst,
            )?;
        }

        // An order can fail for reasons unrelated to time. Otherwise, an acyclic order shows that
        // the spec forbids something else.
        if relevant.needs_time && worst.is_none() {
            continue;
        }
        let worst = worst?;
        if mildest.as_ref().is_none_or(|(kind, _)| worst.0 > *kind) {
            mildest = Some(worst);
        }
    }

    let (kind, cycle) = mildest?;
    let facts = cycle.iter().map(|edge| edge.to_fact(transactions));
    Some((kind, facts.collect()))
}

/// Lists the orders of the writes that fit the lists that were read. Returns `None` if there are
/// too many.
fn all_orders<'t>(
    transactions: &'t [Transaction],
    writers: &Writers<'_>,
    reads: &[Read<'t>],
) -> Option<Vec<BTreeMap<&'t Value, Versions<'t>>>> {
    let mut last_writes: BTreeMap<&Value, BTreeMap<usize, &Value>> = BTreeMap::new();
    for (position, transaction) in transactions.iter().enumerate() {
        for write in transaction
            .writes()
            .filter(|_| transaction.status.may_commit())
        {
            let of_key = last_writes.entry(&write.key).or_default();
            of_key.insert(position, &write.value);
        }
    }

    let mut orders = vec![BTreeMap::new()];
    for (key, of_key) in last_writes {
        let lists = reads.iter().map(|read| read.step);
        let lists = lists.filter(|step| step.access == Access::List && step.key == *key);
        let longest = lists.map(|step| step.seen()).max_by_key(|seen| seen.len());

        let mut known = Versions::new();
        for value in longest.unwrap_or_default() {
            known.push((writers.of(key, value)?, value));
        }

        let mut others = Versions::from_iter(of_key);
        others.retain(|version| !known.contains(version));
        let count: usize = (1..=others.len()).product();
        if count * orders.len() > MAX_ORDERS {
            return None;
        }

        let mut longer = Vec::new();
        for rest in permutations(&others) {
            for order in &orders {
                let mut order = order.clone();
                order.insert(key, [known.clone(), rest.clone()].concat());
                longer.push(order);
            }
        }
        orders = longer;
    }
    Some(orders)
}

fn permutations<T: Clone>(items: &[T]) -> Vec<Vec<T>> {
    let Some((last, others)) = items.split_last() else {
        return vec![Vec::new()];
    };

    let mut all = Vec::new();
    for shorter in permutations(others) {
        for position in (0..=shorter.len()).rev() {
            let mut longer = shorter.clone();
            longer.insert(position, last.clone());
            all.push(longer);
        }
    }
    all
}

/// Returns the dependencies for one order of the writes.
fn edges<'t>(
    transactions: &'t [Transaction],
    reads: &[Read<'t>],
    order: &BTreeMap<&'t Value, Versions<'t>>,
) -> Vec<Edge<'t>> {
    let mut edges = Vec::new();
    let mut add = |from, to, dependency| {
        if from != to {
            edges.push(Edge {
                from,
                to,
                dependency,
            });
        }
    };

    for (key, versions) in order {
        for pair in versions.windows(2) {
            add(pair[0].0, pair[1].0, Dependency::Overwrite(key, pair[1].1));
        }
    }

    for read in reads {
        // Reading one's own write adds no dependency beyond those of the write.
        let key = &read.step.key;
        let is_foreign = read.own_values(transactions).is_empty();
        let Some(versions) = order.get(key).filter(|_| is_foreign) else {
            continue;
        };

        let last = read.step.seen().last();
        let seen = versions.iter().position(|(_, value)| Some(*value) == last);
        if let Some((writer, value)) = seen.map(|position| versions[position]) {
            add(
                writer,
                read.reader,
                Dependency::Sight(key, value, read.position),
            );
        }
        if let Some((writer, value)) = versions.get(seen.map_or(0, |position| position + 1)) {
            add(
                read.reader,
                *writer,
                Dependency::Miss(key, value, read.position),
            );
        }
    }
    edges
}

/// Returns the real-time and client-order dependencies.
fn time_edges(transactions: &[Transaction], consistency: Consistency) -> Vec<Edge<'_>> {
    let calls = Vec::from_iter(transactions.iter().map(Transaction::to_call));
    let client_order = ClientOrder { has_sessions: true };

    let mut edges = Vec::new();
    for (from, earlier) in calls.iter().enumerate() {
        for (to, later) in calls.iter().enumerate() {
            let (Some(earlier), Some(later)) = (earlier, later) else {
                continue;
            };

            let is_before_in_time = consistency == Consistency::Linearizable
                && transactions[from].status == Status::Committed
                && earlier.returned.is_some_and(|end| end < later.called);
            if is_before_in_time || client_order.is_before(earlier, later) {
                let dependency = Dependency::Time;
                edges.push(Edge {
                    from,
                    to,
                    dependency,
                });
            }
        }
    }
    edges
}

/// Visits the cycles that continue a path from `start`.
/// `start` is the first transaction of each of these cycles. Returns `None` at the limit.
fn visit_cycles<'t>(
    edges: &[Edge<'t>],
    start: usize,
    path: &mut Vec<Edge<'t>>,
    visits_left: &mut usize,
    visit: &mut impl FnMut(&[Edge<'t>]),
) -> Option<()> {
    *visits_left = visits_left.checked_sub(edges.len())?;

    let end = path.last().map_or(start, |edge| edge.to);
    for edge in edges {
        if edge.from != end || edge.to < start || path.iter().any(|known| known.to == edge.to) {
            continue;
        }

        path.push(*edge);
        if edge.to == start {
            visit(path);
        } else {
            visit_cycles(edges, start, path, visits_left, visit)?;
        }
        path.pop();
    }
    Some(())
}

fn classify(cycle: &[Edge<'_>]) -> AnomalyKind {
    use Dependency::{Miss, Overwrite, Sight, Time};

    if let [one, other] = cycle {
        for pair in [(one, other), (other, one)] {
            match (pair.0.dependency, pair.1.dependency) {
                (Miss(read, ..), Overwrite(written, _)) if read == written => {
                    return AnomalyKind::LostUpdate;
                }
                (Miss(.., missing), Sight(.., seeing)) if seeing < missing => {
                    return AnomalyKind::VanishingTransaction;
                }
                _ => {}
            }
        }
    }

    let kind = classify_by_misses(cycle);
    if cycle.iter().all(|edge| edge.dependency != Time) {
        kind
    } else if kind == AnomalyKind::ReadSkew && has_neighbours(cycle, "time", "rw") {
        AnomalyKind::StaleRead
    } else {
        AnomalyKind::RealTime
    }
}

/// Names a cycle by the number and the positions of its missed writes.
fn classify_by_misses(cycle: &[Edge<'_>]) -> AnomalyKind {
    let count = |label| cycle.iter().filter(|edge| edge.label() == label).count();

    if count("ww") == cycle.len() {
        AnomalyKind::DirtyWrite
    } else if count("rw") == 0 {
        AnomalyKind::CircularFlow
    } else if count("rw") == 1 {
        AnomalyKind::ReadSkew
    } else if has_neighbours(cycle, "rw", "rw") {
        AnomalyKind::WriteSkew
    } else {
        AnomalyKind::LongFork
    }
}

/// Returns whether an edge with the label `second` directly follows one with the label `first`.
fn has_neighbours(cycle: &[Edge<'_>], first: &str, second: &str) -> bool {
    let mut pairs = cycle.iter().zip(cycle.iter().cycle().skip(1));
    pairs.any(|(one, next)| one.label() == first && next.label() == second)
}

impl Edge<'_> {
    /// Returns Adya's name for the dependency.
    fn label(&self) -> &'static str {
        match self.dependency {
            Dependency::Overwrite(..) => "ww",
            Dependency::Sight(..) => "wr",
            Dependency::Miss(..) => "rw",
            Dependency::Time => "time",
        }
    }

    fn to_fact(self, transactions: &[Transaction]) -> Fact {
        let from = transactions[self.from].number;
        let to = transactions[self.to].number;

        let reason = match self.dependency {
            Dependency::Overwrite(key, value) => {
                format!("T{to} writes {value} to key {key} after T{from}'s write")
            }
            Dependency::Sight(key, value, _) => {
                format!("T{to} reads {value} from key {key}, which T{from} writes")
            }
            Dependency::Miss(key, value, _) => {
                format!("T{from} reads key {key} without the {value} that T{to} writes")
            }
            Dependency::Time => format!("T{to} begins after T{from} has committed"),
        };

        Fact {
            from: self.from,
            to: self.to,
            label: self.label(),
            text: format!("T{from} must come before T{to}: {reason}"),
        }
    }
}

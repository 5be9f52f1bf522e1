//! Finds and names cycles in the graph of dependencies (Adya, 1999, section 3.1).
//!
//! The graph depends on the order of the writes to each key, and reads show only a part of this
//! order. So the search tries all orders, and reports the one whose worst cycle is the mildest.

use std::collections::BTreeMap;

use modelfuzz_adapter::trace::Value;

use super::anomaly::{AnomalyKind, Fact};
use super::reads::Read;
use super::reduction::Writers;
use super::transaction::{Access, Status, Transaction};

/// The maximum number of transactions. The search visits all cycles.
const MAX_TRANSACTIONS: usize = 8;

/// The maximum number of combinations of orders.
const MAX_ORDERS: usize = 2_000;

/// The reason why a transaction must come before another transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dependency<'t> {
    /// The later transaction writes the next version, which has this value.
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

/// The values of one key in their order, each with the position of its transaction.
type Versions<'t> = Vec<(usize, &'t Value)>;

/// The cycles that can be the reason for a rejection. The spec allows the other cycles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relevant {
    All,
    AllButLostUpdates,
    WithTime,
}

impl Relevant {
    fn contains(self, kind: AnomalyKind) -> bool {
        match self {
            Relevant::All => true,
            Relevant::AllButLostUpdates => kind != AnomalyKind::LostUpdate,
            Relevant::WithTime => kind >= AnomalyKind::StaleRead,
        }
    }
}

/// Returns the cycle that explains why the transactions are rejected. No single read may be wrong.
pub(super) fn find_cycle<'t>(
    transactions: &'t [Transaction],
    writers: &Writers<'_>,
    relevant: Relevant,
) -> Option<(AnomalyKind, Vec<Fact>)> {
    if transactions.len() > MAX_TRANSACTIONS {
        return None;
    }

    let reads = Read::all(transactions);
    let mut mildest: Option<(AnomalyKind, Vec<Edge<'_>>)> = None;
    for order in all_orders(transactions, writers, &reads)? {
        let edges = edges(transactions, &reads, &order);

        let mut worst: Option<(AnomalyKind, Vec<Edge<'_>>)> = None;
        let mut keep_worst = |cycle: &[Edge<'t>]| {
            let kind = classify(cycle);
            let is_worse =
                |(known, other): &(_, Vec<_>)| (kind, cycle.len()) < (*known, other.len());
            if relevant.contains(kind) && worst.as_ref().is_none_or(is_worse) {
                worst = Some((kind, cycle.to_vec()));
            }
        };
        for start in 0..transactions.len() {
            visit_cycles(&edges, start, &mut Vec::new(), &mut keep_worst);
        }

        // An order can fail for another reason than time. Otherwise an order without a cycle shows
        // that the spec forbids something else.
        if relevant == Relevant::WithTime && worst.is_none() {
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
        // A read of its own write depends on nothing more than this write does.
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

    for (from, earlier) in transactions.iter().enumerate() {
        for (to, later) in transactions.iter().enumerate() {
            let is_before = earlier.returned.is_some_and(|end| end < later.called);
            if is_before && earlier.status == Status::Committed && later.status.may_commit() {
                add(from, to, Dependency::Time);
            }
        }
    }
    edges
}

/// Visits the cycles that continue a path from `start`.
/// `start` is the first transaction of each of these cycles.
fn visit_cycles<'t>(
    edges: &[Edge<'t>],
    start: usize,
    path: &mut Vec<Edge<'t>>,
    visit: &mut impl FnMut(&[Edge<'t>]),
) {
    let end = path.last().map_or(start, |edge| edge.to);
    for edge in edges {
        if edge.from != end || edge.to < start || path.iter().any(|known| known.to == edge.to) {
            continue;
        }

        path.push(*edge);
        if edge.to == start {
            visit(path);
        } else {
            visit_cycles(edges, start, path, visit);
        }
        path.pop();
    }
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

    let count = |label| cycle.iter().filter(|edge| edge.label() == label).count();
    let next = cycle.iter().cycle().skip(1);
    let mut pairs = cycle
        .iter()
        .zip(next)
        .map(|(one, other)| (one.dependency, other.dependency));

    if cycle.iter().any(|edge| edge.dependency == Time) {
        if pairs.any(|pair| matches!(pair, (Time, Miss(..)))) && count("rw") == 1 {
            AnomalyKind::StaleRead
        } else {
            AnomalyKind::RealTime
        }
    } else if count("ww") == cycle.len() {
        AnomalyKind::DirtyWrite
    } else if count("rw") == 0 {
        AnomalyKind::CircularFlow
    } else if count("rw") == 1 {
        AnomalyKind::ReadSkew
    } else if pairs.any(|pair| matches!(pair, (Miss(..), Miss(..)))) {
        AnomalyKind::WriteSkew
    } else {
        AnomalyKind::LongFork
    }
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
                format!("T{to} writes {value} to key {key} after the write of T{from}")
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

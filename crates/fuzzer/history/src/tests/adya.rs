//! Compares the isolation levels with Adya's definitions (1999) on random histories.
//!
//! The reference implementation tries every version order and looks for dependency cycles. It
//! shares no code with the specs, the search or the anomaly classifier.

use modelfuzz_core::schedule::Rng;

use super::*;

const KEYS: usize = 2;
const SPECS: [&str; 4] = [
    "ReadCommitted",
    "SnapshotIsolation",
    "Serializable",
    "StrictSerializable",
];

/// The content of a key. A register has at most one element.
type Content = Vec<i64>;

#[derive(Clone, Debug)]
enum Step {
    Read(usize, Content),
    Write(usize, i64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Committed,
    Aborted,
    Unknown,
}

#[derive(Clone, Debug)]
struct Txn {
    steps: Vec<Step>,
    end: End,
    times: (u64, u64),
}

#[derive(Debug)]
struct Case {
    has_lists: bool,
    txns: Vec<Txn>,
}

impl Case {
    /// Returns the content of a key after some steps.
    fn apply(&self, steps: &[Step], key: usize, mut content: Content) -> Content {
        for step in steps {
            if let Step::Write(written, value) = step
                && *written == key
            {
                if !self.has_lists {
                    content.clear();
                }
                content.push(*value);
            }
        }
        content
    }
}

fn writes(steps: &[Step], key: usize) -> bool {
    let mut steps = steps.iter();
    steps.any(|step| matches!(step, Step::Write(written, _) if *written == key))
}

/// Runs transactions on a store that often reads from old states, and sometimes does worse.
fn random_case(rng: &mut Rng) -> Case {
    let mut case = Case {
        has_lists: rng.percent(60),
        txns: Vec::new(),
    };
    let mut stores = vec![vec![Content::new(); KEYS]];
    let mut values = 1..;

    for index in 0..2 + rng.below(4) as u64 {
        let mut snapshot = stores.len() - 1 - rng.below(stores.len().min(3));
        let latest = stores[stores.len() - 1].clone();

        let mut steps = Vec::new();
        for _ in 0..1 + rng.below(4) {
            let key = rng.below(KEYS);
            if rng.percent(45) {
                steps.push(Step::Write(key, values.next().unwrap()));
                continue;
            }

            if rng.percent(25) {
                snapshot = rng.below(stores.len());
            }
            let base = if writes(&steps, key) {
                &latest
            } else {
                &stores[snapshot]
            };
            steps.push(Step::Read(key, case.apply(&steps, key, base[key].clone())));
        }

        let end = [End::Committed, End::Aborted, End::Unknown][rng.weighted([8, 1, 1]).unwrap()];
        if end == End::Committed || rng.percent(40) {
            let next = (0..KEYS).map(|key| case.apply(&steps, key, latest[key].clone()));
            stores.push(next.collect());
        }

        let start = 4 * index + 8 - rng.below(8) as u64;
        let times = (start, 4 * index + 9 + rng.below(4) as u64);
        case.txns.push(Txn { steps, end, times });
    }

    if rng.percent(30) {
        corrupt(&mut case, values.next().unwrap(), rng);
    }
    case
}

/// Lets one read return something else, such as a later or an intermediate write.
fn corrupt(case: &mut Case, unused: i64, rng: &mut Rng) {
    let steps = case.txns.iter_mut().flat_map(|txn| &mut txn.steps);
    let mut reads = Vec::from_iter(steps.filter_map(|step| match step {
        Step::Read(_, content) => Some(content),
        Step::Write(..) => None,
    }));
    if reads.is_empty() {
        return;
    }

    let position = rng.below(reads.len());
    let content = &mut *reads[position];
    match rng.below(3) {
        0 => content.reverse(),
        1 => drop(content.pop()),
        _ => {
            content.truncate(usize::from(case.has_lists) * rng.below(3));
            content.push(1 + rng.below(unused as usize) as i64);
        }
    }
}

fn orders(items: &[usize]) -> Vec<Vec<usize>> {
    if items.is_empty() {
        return vec![Vec::new()];
    }

    let mut all = Vec::new();
    for first in items {
        let others = Vec::from_iter(items.iter().copied().filter(|item| item != first));
        all.extend(
            orders(&others)
                .into_iter()
                .map(|rest| [vec![*first], rest].concat()),
        );
    }
    all
}

/// A relation between transactions, stored as one successor bit set per transaction.
type Relation = [u8; 5];

fn union(one: Relation, other: Relation) -> Relation {
    std::array::from_fn(|from| one[from] | other[from])
}

fn compose(one: Relation, other: Relation) -> Relation {
    one.map(|middle| {
        let middle = (0..5).filter(|bit| middle >> bit & 1 == 1);
        middle.fold(0, |all, bit| all | other[bit])
    })
}

fn has_cycle(relation: Relation) -> bool {
    let paths = (0..5).fold(relation, |paths, _| compose(paths, relation));
    paths != [0; 5]
}

/// Counts the levels that allow the history, given one version order per key.
fn levels_of_order(case: &Case, committed: &[usize], order: [&[usize]; KEYS]) -> usize {
    let (mut depends, mut anti, mut time) = ([0; 5], [0; 5], [0; 5]);

    let mut versions = vec![vec![Content::new()]; KEYS];
    for key in 0..KEYS {
        for (position, writer) in order[key].iter().enumerate() {
            let next = case.apply(
                &case.txns[*writer].steps,
                key,
                versions[key][position].clone(),
            );
            versions[key].push(next);
        }
        for pair in order[key].windows(2) {
            depends[pair[0]] |= 1 << pair[1];
        }
    }

    for reader in committed.iter().copied() {
        let txn = &case.txns[reader];
        if txn.end == End::Unknown {
            continue;
        }
        for later in committed
            .iter()
            .filter(|later| txn.times.1 < case.txns[**later].times.0)
        {
            time[reader] |= 1 << later;
        }

        for (index, step) in txn.steps.iter().enumerate() {
            let Step::Read(key, content) = step else {
                continue;
            };
            let (earlier, writers, versions) = (&txn.steps[..index], order[*key], &versions[*key]);

            if writes(earlier, *key) {
                let own = writers.iter().position(|writer| *writer == reader).unwrap();
                if *content != case.apply(earlier, *key, versions[own].clone()) {
                    return 0;
                }
                continue;
            }

            // Aborted (G1a) and intermediate (G1b) writes do not install versions.
            let Some(version) = versions.iter().position(|known| known == content) else {
                return 0;
            };
            if version > 0 {
                depends[writers[version - 1]] |= 1 << reader;
            }
            if let Some(next) = writers.get(version).filter(|next| **next != reader) {
                anti[reader] |= 1 << next;
            }
        }
    }

    // Snapshot isolation allows only cycles with two anti-dependencies in a row (Fekete et al.,
    // 2005; Cerone and Gotsman, 2016, theorem 4.1).
    let graphs = [
        depends,
        union(depends, compose(depends, anti)),
        union(depends, anti),
        union(union(depends, anti), time),
    ];
    graphs
        .into_iter()
        .take_while(|graph| !has_cycle(*graph))
        .count()
}

/// Returns the number of levels that allow the history, from the weakest on.
fn reference(case: &Case) -> usize {
    let mut most = 0;
    for chosen in 0..1_u32 << case.txns.len() {
        let is_chosen = |index: usize| chosen >> index & 1 == 1;
        let fits = |(index, txn): (usize, &Txn)| {
            txn.end == End::Unknown || is_chosen(index) == (txn.end == End::Committed)
        };
        if !case.txns.iter().enumerate().all(fits) {
            continue;
        }

        let committed = Vec::from_iter((0..case.txns.len()).filter(|index| is_chosen(*index)));
        let [first, second] = [0, 1].map(|key| {
            let mut writers = committed.clone();
            writers.retain(|writer| writes(&case.txns[*writer].steps, key));
            orders(&writers)
        });

        for one in &first {
            for other in &second {
                most = most.max(levels_of_order(case, &committed, [one, other]));
            }
        }
    }
    most
}

fn to_history(case: &Case) -> History {
    let convert = |step: &Step| {
        let (kind, key, value) = match step {
            Step::Write(key, value) if case.has_lists => ("append", key, Value::Int(*value)),
            Step::Write(key, value) => ("w", key, Value::Int(*value)),
            Step::Read(key, list) if case.has_lists => (
                "r",
                key,
                Value::Seq(list.iter().copied().map(Value::Int).collect()),
            ),
            Step::Read(key, list) => (
                "r",
                key,
                list.first().copied().map_or(Value::NIL, Value::Int),
            ),
        };
        Value::Seq(vec![Value::str(kind), (*key).into(), value])
    };

    let mut calls = Vec::new();
    for (number, txn) in (1..).zip(&case.txns) {
        let steps = Value::Seq(txn.steps.iter().map(convert).collect());
        let mut call = Call::new(number, "txn", txn.times.0);
        call.arguments.push(("value".into(), steps.clone()));
        call.returned = Some(txn.times.1);
        call.outcome = match txn.end {
            End::Committed => Outcome::Success(steps),
            End::Aborted => Outcome::Failed("conflict".to_owned()),
            End::Unknown => Outcome::Unknown("timeout".to_owned()),
        };
        calls.push(call);
    }
    History { calls }
}

/// Returns the number of levels that allow an anomaly.
fn levels_that_allow(kind: AnomalyKind) -> usize {
    let firsts = [
        AnomalyKind::LostUpdate,
        AnomalyKind::WriteSkew,
        AnomalyKind::StaleRead,
    ];
    firsts.into_iter().filter(|first| kind >= *first).count()
}

#[test]
fn each_level_agrees_with_the_definitions_of_adya() {
    compare(400);
}

#[test]
#[ignore = "takes 20 seconds"]
fn each_level_agrees_with_the_definitions_of_adya_on_many_histories() {
    compare(10_000);
}

/// Adya does not define these levels, so the test compares them with their neighbours.
#[test]
fn each_read_level_is_stricter_than_the_previous_one() {
    let names = [
        "ReadCommitted",
        "MonotonicAtomicView",
        "StrongReadCommitted",
        "StrongSnapshotIsolation",
    ];
    let mut checkers = names.map(|name| Checker::new(&built_in(name)).unwrap());
    let mut counts = [0; 5];

    for seed in 0..500 {
        let mut case = random_case(&mut Rng::new(seed));
        case.txns[0].end = End::Committed;
        let history = to_history(&case);

        let rejects = |checker: &mut Checker| checker.check(&history).unwrap() != Verdict::Accepted;
        let rejections = checkers.each_mut().map(rejects);
        assert!(rejections.is_sorted(), "seed {seed}: {rejections:?}");
        counts[rejections.partition_point(|rejected| !rejected)] += 1;
    }
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn no_level_names_an_anomaly_that_it_allows() {
    check_anomaly_names(120);
}

#[test]
#[ignore = "slow"]
fn no_level_names_an_anomaly_that_it_allows_in_many_histories() {
    check_anomaly_names(500);
}

fn check_anomaly_names(histories: u64) {
    use AnomalyKind::*;
    use Consistency::{Linearizable, Sequential};

    let skews = [LostUpdate, ReadSkew, LongFork, WriteSkew];
    let skews_and = |others: &[AnomalyKind]| [&skews, others].concat();

    for (name, consistency, allowed) in [
        (
            "ReadCommitted",
            Sequential,
            skews_and(&[VanishingTransaction, StaleRead]),
        ),
        (
            "MonotonicAtomicView",
            Linearizable,
            skews_and(&[StaleRead, RealTime]),
        ),
        ("MonotonicAtomicView", Sequential, skews_and(&[StaleRead])),
        ("StrongReadCommitted", Linearizable, skews.to_vec()),
        ("StrongSnapshotIsolation", Linearizable, vec![WriteSkew]),
        ("SnapshotIsolation", Sequential, vec![WriteSkew]),
        ("Serializable", Sequential, Vec::new()),
    ] {
        let mut api = built_in(name);
        api.consistency = consistency;
        let mut checker = Checker::new(&api).unwrap();
        let (mut rejected, mut named) = (0, 0);

        for seed in 0..histories {
            let mut case = random_case(&mut Rng::new(seed));
            case.txns[0].end = End::Committed;
            let mut history = to_history(&case);
            for call in &mut history.calls {
                call.client = Some((call.number % 2).into());
            }

            let Verdict::Rejected(explanation) = checker.check(&history).unwrap() else {
                continue;
            };
            rejected += 1;

            let anomaly = explanation.anomaly.unwrap();
            if let Some(kind) = anomaly.kind {
                assert!(!allowed.contains(&kind), "{name}: {kind:?}\n{anomaly}");
                named += 1;
            }

            // Sequential consistency does not order different clients.
            let client = |position: usize| &anomaly.transactions[position].client;
            for fact in &anomaly.facts {
                if consistency == Sequential && fact.label == "time" {
                    assert_eq!(client(fact.from), client(fact.to), "{name}\n{anomaly}");
                }
            }
        }
        assert!(5 * named > 4 * rejected, "{name}: {named} of {rejected}");
    }
}

fn compare(histories: u64) {
    let mut checkers = SPECS.map(|name| Checker::new(&built_in(name)).unwrap());
    let mut counts = [0; 5];

    for seed in 0..histories {
        let mut case = random_case(&mut Rng::new(seed));
        if case.txns.iter().all(|txn| txn.end != End::Committed) {
            case.txns[0].end = End::Committed;
        }

        let (expected, history) = (reference(&case), to_history(&case));
        counts[expected] += 1;

        for (level, checker) in checkers.iter_mut().enumerate() {
            let anomaly = match checker.check(&history).unwrap() {
                Verdict::Accepted if level < expected => continue,
                Verdict::Rejected(explanation) if level >= expected => explanation.anomaly.unwrap(),
                verdict => panic!("seed {seed}, {}: {verdict:?}\n{case:?}", SPECS[level]),
            };

            let allowing = anomaly
                .levels
                .iter()
                .filter(|(_, verdict)| *verdict == Some(true));
            assert_eq!(allowing.count(), expected, "seed {seed}\n{anomaly}");

            let named = anomaly.kind.map(levels_that_allow);
            assert_eq!(named, Some(expected), "seed {seed}\n{anomaly}");
        }
    }

    println!("histories that 0 to 4 levels allow: {counts:?}");
    assert!(
        counts.iter().all(|count| *count >= histories / 100),
        "{counts:?}"
    );
}

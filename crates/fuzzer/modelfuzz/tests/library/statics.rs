//! Each life of each node has its own statics. This crate's are doubtful, unless a test declares them.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, OnceLock};

use modelfuzz::{Context, Node, NodeId, Persistent, Simulation, Summary, TestError};

fn search<N>(simulation: &Simulation<N>) -> Result<Summary, TestError> {
    let directory = tempfile::tempdir().unwrap();
    let test = modelfuzz::test(simulation).failures(directory.path());
    test.runs(200).try_run()
}

fn error<N>(simulation: &Simulation<N>) -> String {
    match search(simulation) {
        Err(TestError::Setup(text)) => text,
        other => panic!("expected a setup error: {other:?}"),
    }
}

/// Raises a node's cached count to at least this, and returns it.
type Cache = fn(NodeId, u64) -> u64;

/// A node whose count must never fall. It has a cache, and may forget to use its disk.
struct Counter {
    count: u64,
    heard: BTreeMap<NodeId, u64>,
    cache: Cache,
    saves: bool,
}

impl Persistent for Counter {
    type Durable = Option<u64>;
}

impl Node for Counter {
    type Message = u64;
    const LINKS: modelfuzz::Links = modelfuzz::Links::Connections;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        self.count = (self.cache)(cx.id(), self.count + 1);
        cx.disk().write(if self.saves { self.count } else { 0 });
        for peer in cx.peers() {
            cx.send_after_sync(peer, self.count);
        }
    }

    fn connected(&mut self, _: NodeId, _: &mut Context<'_, Self>) {}

    fn receive(&mut self, from: NodeId, count: u64, _: &mut Context<'_, Self>) {
        assert!(
            self.heard.insert(from, count) < Some(count),
            "a count has fallen"
        );
    }
}

fn counters(cache: Cache, saves: bool) -> Simulation<Counter> {
    let start = move |cx: &mut Context<'_, Counter>| Counter {
        count: cache(cx.id(), cx.disk().contents().unwrap_or(0)),
        heard: BTreeMap::new(),
        cache,
        saves,
    };
    Simulation::new("counters", start)
        .max_choices(40)
        .waive("activity", "Only an assertion reads the messages.")
}

mod store {
    use super::*;

    static COUNTS: [AtomicU64; 3] = [const { AtomicU64::new(0) }; 3];
    static MAP: Mutex<BTreeMap<NodeId, u64>> = Mutex::new(BTreeMap::new());
    static LAZY: LazyLock<Arc<Mutex<[u64; 3]>>> = LazyLock::new(Arc::default);

    fn raise(count: &mut u64, least: u64) -> u64 {
        *count = least.max(*count);
        *count
    }

    pub const CACHES: [Cache; 3] = [
        |id, count| COUNTS[id.index()].fetch_max(count, Relaxed).max(count),
        |id, count| raise(MAP.lock().unwrap().entry(id).or_default(), count),
        |id, count| raise(&mut LAZY.lock().unwrap()[id.index()], count),
    ];
}

const STORE: &[&str] = &["library::statics::store"];

#[test]
fn a_cache_does_not_survive_a_crash() {
    for cache in store::CACHES {
        modelfuzz::test(&counters(cache, false).private_statics(STORE))
            .expect_failure("a count has fallen");
        search(&counters(cache, true).private_statics(STORE)).unwrap();
    }
}

#[test]
fn a_static_of_the_test_s_crate_that_hides_a_failure_is_named() {
    for (cache, name) in store::CACHES.into_iter().zip(["COUNTS", "MAP", "LAZY"]) {
        let error = error(&counters(cache, false));
        assert!(error.contains("only if each life of each node"), "{error}");
        assert!(
            error.contains(&format!("private_statics(&[\"{}::{name}\"])", STORE[0])),
            "{error}"
        );
    }
}

fn with_identity() -> Simulation<Counter> {
    static IDENTITY: OnceLock<String> = OnceLock::new();
    let cache = |id: NodeId, count| {
        assert_eq!(*IDENTITY.get_or_init(|| id.to_string()), id.to_string());
        count
    };
    counters(cache, true)
}

#[test]
fn a_node_that_keeps_its_identity_in_a_static_is_not_blamed() {
    const PATH: &[&str] = &["library::statics::with_identity"];
    search(&with_identity().private_statics(PATH)).unwrap();

    let error = error(&with_identity());
    assert!(
        error.contains("only if all nodes and lives share"),
        "{error}"
    );
    modelfuzz::test(&with_identity().shared_statics(PATH)).expect_failure("assertion");
}

#[test]
fn a_counter_of_ids_is_deterministic() {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    search(&counters(
        |_, count| count + NEXT.fetch_add(1, Relaxed),
        true,
    ))
    .unwrap();
}

#[test]
fn an_invariant_sees_the_statics_of_the_node_that_it_looks_at() {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let simulation = counters(|_, count| COUNT.fetch_max(count, Relaxed).max(count), true)
        .invariant("it is cached", |cluster| {
            cluster.running().all(|it| it.count == COUNT.load(Relaxed))
        })
        .private_statics(&["library::statics"]);
    search(&simulation).unwrap();
}

#[test]
fn an_invariant_that_reads_the_notes_of_all_nodes_in_a_dependency_is_named() {
    use statics_fixture::NOTES;

    let noting = || {
        counters(
            |id, count| (NOTES.lock().unwrap().insert(id.0), count).1,
            true,
        )
    };
    let misses = noting().invariant("one node", |_| NOTES.lock().unwrap().len() <= 1);
    let blames = noting().invariant("all nodes", |_| NOTES.lock().unwrap().len() == 3);

    for (simulation, condition) in [
        (misses, "all nodes and lives share"),
        (blames, "its own copy"),
    ] {
        let error = error(&simulation);
        assert!(
            error.contains(condition) && error.contains("statics_fixture::NOTES"),
            "{error}"
        );
    }

    let correct = noting().invariant("some node", |_| !NOTES.lock().unwrap().is_empty());
    search(&correct).unwrap();
}

#[test]
fn a_static_that_the_test_has_used_is_left_alone() {
    static SETTINGS: OnceLock<Vec<u64>> = OnceLock::new();
    static SEEN: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    SETTINGS.set(vec![0]).unwrap();
    SEEN.lock().unwrap().push(0);

    let reads = || counters(|_, count| count + SETTINGS.get().unwrap()[0], true);
    search(&reads()).unwrap();
    search(&reads().private_statics(&["library::statics"])).unwrap();

    let writes = counters(|_, count| (SEEN.lock().unwrap().push(count), count).1, true);
    let error = error(&writes.private_statics(&["library::statics"]));
    assert!(
        error.contains("::SEEN` carries data between nodes"),
        "{error}"
    );
}

#[test]
fn a_large_constant_is_not_leaked_without_end() {
    static TABLE: LazyLock<Vec<u8>> = LazyLock::new(|| vec![1; 4 << 20]);

    // All its lives together would leak several times the limit.
    let simulation = counters(|_, count| count * u64::from(TABLE[0]), true);
    let directory = tempfile::tempdir().unwrap();
    let simulation = simulation
        .max_choices(10)
        .private_statics(&["library::statics"]);
    modelfuzz::test(&simulation)
        .failures(directory.path())
        .runs(1000)
        .jobs(1)
        .try_run()
        .unwrap();
}

#[test]
fn a_misspelled_static_is_an_error() {
    let error = error(&counters(|_, count| count, true).private_statics(&["library::stactics"]));
    assert!(error.contains("has no such static"), "{error}");
}

#[test]
fn looking_up_a_real_host_is_an_error() {
    use std::net::ToSocketAddrs;

    let looks_up = counters(
        |_, count| count + u64::from("db.invalid:1".to_socket_addrs().is_ok()),
        true,
    );
    assert!(error(&looks_up).contains("looks up the real host `db.invalid`"));
}

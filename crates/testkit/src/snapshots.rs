//! Checks that restoring a snapshot is equivalent to replaying its prefix.

use std::ops::Range;

use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::system::{PendingLinks, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_engine::scheduler::{Kinds, Random};

/// The number of choices in a prefix.
const PREFIX: usize = 40;

/// The number of choices in a tail.
const TAIL: usize = 20;

/// The number of tails after each snapshot.
const TAILS: usize = 3;

/// Checks that random tails behave the same after restoring a snapshot as after replaying the
/// prefix.
///
/// Each seed generates one prefix, with faults drawn from `kinds`. The system must save a snapshot
/// for at least half of the seeds.
pub fn check_snapshots(system: &mut dyn System, kinds: &Kinds, seeds: Range<u64>) {
    system.watch_messages(true);

    let mut saved = 0;
    for seed in seeds.clone() {
        if check_seed(system, kinds, seed) {
            saved += 1;
        }
    }
    assert!(2 * saved >= seeds.count(), "only {saved} snapshots");
}

/// Checks the tails of one prefix. Returns whether the system saved a snapshot.
fn check_seed(system: &mut dyn System, kinds: &Kinds, seed: u64) -> bool {
    let mut rng = Rng::new(seed);
    let random = Random::with_macros(10).with_faults(kinds);
    let prefix = random.schedule(&mut rng, PREFIX).0;
    let tails = [TAIL; TAILS].map(|length| random.schedule(&mut rng, length).0);

    // For every other seed, the snapshot replaces an earlier one.
    let (first_half, second_half) = prefix.split_at(PREFIX / 2);
    system.reset(&mut Trace::new());
    run(system, first_half);
    if seed % 2 == 1 {
        system.save_snapshot();
    }
    run(system, second_half);
    if !system.save_snapshot() {
        return false;
    }

    let mut results = Vec::new();
    for tail in &tails {
        results.push(run(system, tail));
        system.restore_snapshot();
    }

    for (number, (tail, result)) in tails.iter().zip(results).enumerate() {
        system.reset(&mut Trace::new());
        run(system, &prefix);
        for (found, expected) in result.iter().zip(&run(system, tail)) {
            assert_eq!(found, expected, "tail {number} of seed {seed}");
        }
    }
    true
}

/// Applies choices, and returns everything observable after each one as text.
fn run(system: &mut dyn System, choices: &[Choice]) -> Vec<String> {
    let mut results = Vec::new();
    for choice in choices {
        let mut events = Trace::new();
        let applied = system.apply(*choice, &mut events);
        assert_eq!(system.setup_error(), None);

        let pending = PendingLinks::default().read(system).to_vec();
        let messages = (system.take_movements(), pending);
        let state = (system.check(), system.digest());
        results.push(format!("{applied:?} {events:?} {messages:?} {state:?}"));
    }
    results
}

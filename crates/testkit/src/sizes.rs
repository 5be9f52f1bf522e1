//! Checks the cluster sizes that a target supports.

use std::ops::RangeInclusive;

use modelfuzz_core::schedule::Rng;
use modelfuzz_core::{Target, TargetError};
use modelfuzz_engine::scheduler::Random;

use crate::{failure, options};

/// Checks that the smallest and largest clusters work, and that sizes outside that range are
/// rejected.
///
/// `changes` lists option overrides: see [`options`].
pub fn check_sizes(target: &dyn Target, changes: &[&str], supported: RangeInclusive<u8>) {
    let mut options = options(target, changes);
    // A short schedule rarely commits in a large cluster, but the stable phase always does.
    options.oracles = "all".parse().unwrap();
    let schedule = Random::with_macros(10).schedule(&mut Rng::new(1), 60);

    for nodes in [*supported.start(), *supported.end()] {
        options.nodes = nodes;
        assert_eq!(failure(target, &schedule, &options), None, "{nodes} nodes");
    }

    for nodes in [supported.start() - 1, supported.end() + 1] {
        options.nodes = nodes;
        let error = target.system(&options).err();
        assert!(matches!(error, Some(TargetError::Nodes { .. })), "{nodes}");
    }
}

//! Features of edge coverage, for pruning. During a search, libFuzzer reads the edges itself.

use super::{Family, Feature, mix};

/// An edge has a feature for each of these that its count reaches. A counter wraps around at 256, so a class of exact
/// counts, such as "once", would look rare for every hot edge.
const THRESHOLDS: [u8; 4] = [1, 2, 4, 16];

/// Appends the features of an execution's edge counters.
pub fn add_edges(counters: &[u8], features: &mut Vec<Feature>) {
    for (edge, count) in (0..).zip(counters).filter(|(_, count)| **count > 0) {
        for threshold in THRESHOLDS.into_iter().take_while(|it| it <= count) {
            features.push(Feature::new(Family::Edge, mix(edge, threshold.into())));
        }
    }
}

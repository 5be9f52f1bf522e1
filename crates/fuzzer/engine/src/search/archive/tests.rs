use super::*;

const COMMON_HITS: u32 = 64;

/// Adds an execution of `length` choices that ends with one feature. Returns whether the
/// feature is common.
fn reach(archive: &mut Archive, feature: u64, length: u32) -> bool {
    let mut is_common = false;
    archive.begin(false);
    archive.add_prefix(&vec![Choice::Heal; length as usize], length, |sink| {
        is_common = sink.add(Feature::from_hash(feature));
    });
    is_common
}

fn picks(archive: &mut Archive, count: usize) -> Vec<usize> {
    (0..count).map(|_| archive.pick().len()).collect()
}

#[test]
fn only_the_cheapest_prefix_of_a_feature_is_continued() {
    let mut archive = Archive::new(COMMON_HITS);
    for length in [9, 4, 6] {
        reach(&mut archive, 1, length);
    }
    assert_eq!(picks(&mut archive, 10), [4; 10]);
}

#[test]
fn a_prefix_has_the_place_of_its_rarest_feature() {
    let place = |node| Place {
        node: modelfuzz_core::node::NodeId(node),
        sender: None,
    };

    // Only feature 2 occurs in a single execution.
    let mut archive = Archive::new(COMMON_HITS);
    for features in [&[1, 2, 3][..], &[1, 3]] {
        archive.begin(false);
        archive.add_prefix(&[Choice::Heal], 1, |sink| {
            for feature in features {
                sink.set_place(Some(place(*feature)));
                sink.add(Feature::from_hash(u64::from(*feature)));
            }
        });
    }

    archive.pick();
    assert_eq!(archive.picked_place(), Some(place(2)));
}

#[test]
fn the_hits_of_a_choice_include_known_features() {
    let mut archive = Archive::new(COMMON_HITS);
    archive.begin(false);

    for features in [3, 2] {
        let hits = archive.add_prefix(&[], 0, |sink| {
            for hash in 0..features {
                sink.add(Feature::from_hash(hash));
            }
        });
        assert_eq!(u64::from(hits), features);
    }
}

#[test]
fn rare_features_come_first_but_others_get_their_turn() {
    let mut archive = Archive::new(COMMON_HITS);
    for _ in 0..4 {
        reach(&mut archive, 1, 2);
    }
    reach(&mut archive, 2, 3);
    assert_eq!(picks(&mut archive, 5), [3, 3, 3, 2, 3]);
}

#[test]
fn a_feature_stays_new_until_an_execution_passes() {
    let mut archive = Archive::new(COMMON_HITS);
    for _ in 0..2 * COMMON_HITS {
        assert!(!reach(&mut archive, 1, 1));
        assert_eq!(archive.reported().len(), 1);
    }

    archive.mark_stored();
    assert!(reach(&mut archive, 1, 1));
    assert_eq!(archive.reported(), []);
}

#[test]
fn features_that_libfuzzer_cannot_tell_apart_have_prefixes_of_their_own() {
    let mut archive = Archive::new(COMMON_HITS);
    let other = 1 + 4 * SIZE as u64 * (1 << 21);
    reach(&mut archive, 1, 2);
    reach(&mut archive, other, 3);

    assert_eq!((archive.features(), archive.used_counters()), (2, 1));
    assert_eq!(picks(&mut archive, 2), [2, 3]);
}

/// Adds a passing execution that ends in an abstract state. Returns the features for the corpus.
fn reach_state(archive: &mut Archive, abstraction: u16, length: u32) -> Vec<Feature> {
    archive.begin(false);
    archive.add_prefix(&vec![Choice::Heal; length as usize], length, |archive| {
        archive.add_state(
            Feature::from_hash(1000 + u64::from(abstraction)),
            abstraction,
        );
    });
    archive.mark_stored();
    archive.reported().to_vec()
}

#[test]
fn a_clearly_cheaper_prefix_of_a_state_has_a_new_counter() {
    let archive = &mut Archive::new(COMMON_HITS);
    let first = reach_state(archive, 0, 200);
    assert_eq!(reach_state(archive, 0, 199), []);

    let cheaper = reach_state(archive, 0, 170);
    assert!(cheaper.len() == 1 && !first.contains(&cheaper[0]));
    assert_eq!(reach_state(archive, 0, 200), []);
    assert_eq!(picks(archive, 2), [170, 170]);
}

#[test]
fn a_state_stays_ahead_of_common_features_after_many_failed_tails() {
    let archive = &mut Archive::new(COMMON_HITS);
    for _ in 0..2 * COMMON_HITS {
        reach(archive, 1, 2);
        reach_state(archive, 0, 50);
    }
    assert_eq!(picks(archive, 5), [50; 5]);
}

#[test]
fn a_new_penalty_applies_to_the_prefixes_in_the_queue() {
    let archive = &mut Archive::new(COMMON_HITS);
    reach_state(archive, 0, 2);
    reach_state(archive, 1, 3);

    for (penalty, length) in [(HIGH_PENALTY, 3), (1.0, 2)] {
        archive.set_penalties(vec![penalty, 1.0]);
        assert_eq!(picks(archive, 3), [length; 3]);
    }
}

#[test]
fn a_long_run_counts_common_features_again() {
    let mut archive = Archive::new(COMMON_HITS);
    while !reach(&mut archive, 1, 1) {
        archive.mark_stored();
    }

    assert!(!archive.raise_common_hits(1000));
    assert!(archive.raise_common_hits(100_000));
    assert!(!reach(&mut archive, 1, 1));
}

use super::*;
use crate::features::SIZE;

/// Adds an execution of `length` choices that ends with one feature.
fn reach(archive: &mut Archive, feature: u64, length: u32) {
    reach_state(archive, feature, length, None);
}

fn reach_state(archive: &mut Archive, feature: u64, length: u32, abstraction: Option<u16>) {
    archive.begin();
    archive.add_prefix(&vec![Choice::Heal; length as usize], length, |archive| {
        archive.add(Feature::from_hash(feature), None, abstraction);
    });
}

fn picks(archive: &mut Archive, count: usize) -> Vec<usize> {
    (0..count).map(|_| archive.pick().unwrap().len()).collect()
}

#[test]
fn only_the_cheapest_prefix_of_a_feature_is_continued() {
    let mut archive = Archive::default();
    for length in [9, 4, 6] {
        reach(&mut archive, 1, length);
    }
    assert_eq!(picks(&mut archive, 10), [4; 10]);
}

#[test]
fn rare_features_come_first_but_others_get_their_turn() {
    let mut archive = Archive::default();
    for _ in 0..4 {
        reach(&mut archive, 1, 2);
    }
    reach(&mut archive, 2, 3);
    assert_eq!(picks(&mut archive, 5), [3, 3, 3, 2, 3]);
}

#[test]
fn features_that_libfuzzer_cannot_tell_apart_have_prefixes_of_their_own() {
    let mut archive = Archive::default();
    let other = 1 + 4 * SIZE as u64 * (1 << 21);
    reach(&mut archive, 1, 2);
    reach(&mut archive, other, 3);

    assert_eq!(picks(&mut archive, 2), [2, 3]);
}

#[test]
fn a_new_penalty_applies_to_the_prefixes_in_the_queue() {
    let archive = &mut Archive::default();
    reach_state(archive, 1, 2, Some(0));
    reach_state(archive, 2, 3, Some(1));

    for (penalty, length) in [(16.0, 3), (1.0, 2)] {
        archive.set_penalties(vec![penalty, 1.0]);
        assert_eq!(picks(archive, 3), [length; 3]);
    }
}

#[test]
fn a_prefix_belongs_to_the_node_with_its_rarest_feature() {
    // Only feature 2 occurs in a single execution, though several times.
    let mut archive = Archive::default();
    for features in [&[1, 2, 2, 2, 3][..], &[1, 3]] {
        archive.begin();
        archive.add_prefix(&[Choice::Heal], 1, |archive| {
            for feature in features {
                let node = Some(NodeId(*feature));
                archive.add(Feature::from_hash(u64::from(*feature)), node, None);
            }
        });
    }

    archive.pick();
    assert_eq!(archive.picked_node(), Some(NodeId(2)));
}

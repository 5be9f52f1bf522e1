use std::collections::BTreeSet;

use modelfuzz_core::schedule::fault::FaultTable;

use super::settings::DeliveryFaults;
use super::*;
use crate::scheduler::toy::{Relay, pending};

/// Returns the next choices in a round between `n1` and `n2` that began after message 3.
fn deliveries(old_messages: OldMessages) -> Vec<String> {
    let links = pending(&[(0, 1, &[2, 3, 5]), (0, 2, &[1, 4]), (1, 0, &[6])]);
    let mut rounds = Rounds::new(3, &Kinds::default());
    rounds.round = Round {
        group: vec![NodeId(0), NodeId(1)],
        old_messages,
        last_old: 3,
        stopped: Vec::new(),
        deliveries_left: 1,
    };

    rounds.deliver(rounds.round.next_link(&links).unwrap(), &mut Rng::new(1));
    assert_eq!(rounds.round.next_link(&links), None);
    waiting(&rounds)
}

fn waiting(rounds: &Rounds) -> Vec<String> {
    rounds.rest.iter().rev().map(Choice::to_string).collect()
}

#[test]
fn a_round_delivers_drops_or_overtakes_old_messages_within_its_group() {
    assert_eq!(deliveries(OldMessages::Deliver), ["deliver n1->n2 8"]);
    assert_eq!(
        deliveries(OldMessages::Drop),
        ["drop n1->n2 2", "deliver n1->n2 8"]
    );
    assert_eq!(
        deliveries(OldMessages::Overtake),
        ["reorder n1->n2 2", "deliver n1->n2 1"]
    );
}

/// Returns the choices for a link with two new messages, and whether the round can use this link
/// again.
fn delivery_with(change: impl FnOnce(&mut DeliveryFaults)) -> (Vec<String>, bool) {
    let links = pending(&[(0, 1, &[1, 2])]);
    let mut rounds = Rounds::new(3, &Kinds::default());
    rounds.round.group = vec![NodeId(0), NodeId(1)];
    rounds.round.deliveries_left = 2;
    change(&mut rounds.settings.faults);

    rounds.deliver(&links[0], &mut Rng::new(1));
    (waiting(&rounds), rounds.round.next_link(&links).is_some())
}

#[test]
fn a_round_can_reorder_and_duplicate_its_own_messages() {
    let (choices, _) = delivery_with(|faults| faults.reorder = 100);
    assert_eq!(choices, ["reorder n1->n2 1", "deliver n1->n2 8"]);

    let (choices, is_open) = delivery_with(|faults| faults.duplicate = 100);
    assert_eq!(choices, ["duplicate n1->n2", "deliver n1->n2 8"]);
    assert!(is_open);
}

#[test]
fn a_late_copy_stays_in_its_link_until_the_round_ends() {
    let (choices, is_open) = delivery_with(|faults| faults.late_duplicate = 100);
    assert_eq!(choices, ["duplicate n1->n2", "deliver n1->n2 2"]);
    assert!(!is_open);
}

#[test]
fn a_receiver_can_crash_directly_after_a_delivery() {
    let (choices, _) = delivery_with(|faults| faults.crash = 100);
    assert_eq!(choices[0], "deliver n1->n2 8");
    assert!(choices[1].starts_with("crash n2"), "{choices:?}");
    assert_eq!(choices[2], "restart n2");
}

/// Returns the kinds of all choices in many executions.
fn drawn_kinds(unused: &[ChoiceKind]) -> BTreeSet<ChoiceKind> {
    let mut rng = Rng::new(1);
    let mut rounds = Rounds::new(3, &Kinds::new(FaultTable::default(), unused));

    let mut kinds = BTreeSet::new();
    for _ in 0..200 {
        let mut system = Relay::new(3);
        rounds.begin(50, None, &mut rng);

        for _ in 0..50 {
            let choice = rounds.next(&system, &mut rng);
            system.apply(choice, &mut Vec::new());
            kinds.insert(choice.kind());
        }
    }
    kinds
}

#[test]
fn rounds_draw_only_the_faults_and_requests_that_the_target_supports() {
    let all = drawn_kinds(&[]);
    for kind in [ChoiceKind::Duplicate, ChoiceKind::Crash, ChoiceKind::Call] {
        assert!(all.contains(&kind), "{kind:?}");

        let unused = [kind];
        assert!(!drawn_kinds(&unused).contains(&kind), "{kind:?}");
    }
}

#[test]
fn the_previous_node_can_act_again() {
    let mut rng = Rng::new(1);
    let mut rounds = Rounds::new(7, &Kinds::default());
    rounds.settings.return_percent = 100;

    let mut nodes = BTreeSet::new();
    for _ in 0..20 {
        rounds.change_node(&mut rng);
        nodes.insert(rounds.round.group[0]);
    }
    assert_eq!(nodes.len(), 2);
}

#[test]
fn a_write_goes_to_the_acting_node_or_to_another_node_of_its_group() {
    let mut rng = Rng::new(1);
    let mut rounds = Rounds::new(5, &Kinds::default());

    let mut writes = [0; 5];
    for _ in 0..1000 {
        rounds.begin(0, None, &mut rng);
        rounds.round.group = vec![NodeId(3), NodeId(1)];
        rounds.act(ChoiceKind::Call, &mut rng);

        let Some(Choice::Call { node, .. }) = rounds.rest.pop() else {
            panic!("the round must begin with the write");
        };
        writes[usize::from(node.0)] += 1;
    }

    assert!((50..120).contains(&writes[1]), "{writes:?}");
    assert_eq!(writes[1] + writes[3], 1000);
}

/// Counts the groups of each size among 1,000 groups in a cluster of five nodes.
fn group_sizes(complete_percent: u8) -> [usize; 6] {
    let mut rng = Rng::new(1);
    let mut rounds = Rounds::new(5, &Kinds::default());
    rounds.settings.complete_percent = complete_percent;

    let mut counts = [0; 6];
    for _ in 0..1000 {
        rounds.draw_group(NodeId(0), &mut rng);
        counts[rounds.round.group.len()] += 1;
    }
    counts
}

#[test]
fn most_groups_are_the_smallest_majority_and_some_plans_have_more_complete_groups() {
    let usual = group_sizes(0);
    assert!(usual[3] > 800 && usual[5] < 100, "{usual:?}");

    let complete = group_sizes(30);
    assert!(complete[3] > 500 && complete[5] > 280, "{complete:?}");
}

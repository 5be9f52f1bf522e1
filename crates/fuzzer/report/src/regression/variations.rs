//! Varies a script to make up for changes that its messages do not reveal, such as a longer timeout
//! or a different leader.
//!
//! The search's tails aim for new behaviour. These keep the scenario, and add no faults.

use modelfuzz_core::schedule::fault::{FaultTable, Number};
use modelfuzz_core::schedule::{Choice, ChoiceKind, Rng};

use super::script::{Script, Step};

/// The number of nodes among which every pair is swapped. Any further nodes are swapped at random.
const SYSTEMATIC_NODES: u8 = 5;

/// Returns `count` variations of a script, always the same ones.
pub(super) fn of(script: &Script, nodes: u8, faults: FaultTable, count: usize) -> Vec<Script> {
    let mut variations = Vec::new();
    for one in 0..nodes.min(SYSTEMATIC_NODES) {
        for other in 0..one {
            let mut variation = script.clone();
            swap_nodes(&mut variation, [one, other], faults);
            variations.push(variation);
        }
    }

    let rng = &mut Rng::new(0);
    while variations.len() < count {
        let mut variation = script.clone();
        for _ in 0..rng.within(1, 3) {
            vary(&mut variation, nodes, faults, rng);
        }
        variations.push(variation);
    }
    variations
}

fn vary(script: &mut Script, nodes: u8, faults: FaultTable, rng: &mut Rng) {
    let steps = &mut script.0;

    // The configuration must remain the first choice.
    let first = steps.first().and_then(|step| step.choice);
    let start = usize::from(matches!(first, Some(Choice::Configure(_))));
    if steps.len() == start {
        return;
    }
    let at = rng.within(start, steps.len() - 1);

    match rng.below(8) {
        0 | 1 => repeat_some(steps, &[ChoiceKind::Timeout, ChoiceKind::Tick], rng),
        2 => repeat_some(steps, &[ChoiceKind::Call], rng),
        3 => {
            let choice = Some(Choice::random(ChoiceKind::Deliver, rng));
            steps.insert(
                at + 1,
                Step {
                    choice,
                    ..Step::default()
                },
            );
        }
        4 => {
            let step = steps.remove(at);
            steps.insert(rng.within(start, steps.len()), step);
        }
        5 => swap_nodes(script, [rng.byte() % nodes, rng.byte() % nodes], faults),
        _ => redraw_count(steps, faults, rng),
    }
}

/// Repeats a random share of the steps of these kinds. A changed constant affects many at once.
fn repeat_some(steps: &mut Vec<Step>, kinds: &[ChoiceKind], rng: &mut Rng) {
    let share = modelfuzz_engine::scheduler::one_of([25, 50, 100], rng);

    for step in std::mem::take(steps) {
        let has_kind = step
            .choice
            .is_some_and(|choice| kinds.contains(&choice.kind()));
        if has_kind && rng.percent(share) {
            steps.push(step.clone());
        }
        steps.push(step);
    }
}

/// Changes the length of one tick, or the moment at which one fault strikes.
fn redraw_count(steps: &mut [Step], faults: FaultTable, rng: &mut Rng) {
    let count = rng.byte() % Choice::MAX_COUNT + 1;

    let mut changes = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        match step.choice {
            Some(Choice::Tick { node, .. }) => changes.push((index, Choice::Tick { node, count })),
            Some(Choice::Fault(mut fault))
                if faults
                    .row_of(fault)
                    .is_some_and(|row| row.number == Number::Count) =>
            {
                fault.number = count.into();
                changes.push((index, Choice::Fault(fault)));
            }
            _ => {}
        }
    }

    if let Some((index, choice)) = rng.pick(&changes) {
        steps[*index].choice = Some(*choice);
    }
}

fn swap_nodes(script: &mut Script, nodes: [u8; 2], faults: FaultTable) {
    for choice in script.0.iter_mut().filter_map(|step| step.choice.as_mut()) {
        *choice = faults.swap_nodes(*choice, nodes);
    }
}

//! The choices that accompany a fault when a scheduler draws it.
//!
//! For example, a drawn `crash n1 keep` may be replaced with:
//!
//! ```text
//! crash-at n1 2 keep
//! call n1 put
//! ```
//!
//! A disk fault matters only while the node is writing, and `heal` soon cancels it, so most disk
//! faults come with a write. Likewise, a pause needs work for the node, followed by a tick in which
//! the other threads run.

use modelfuzz_core::schedule::fault::Fault;
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng};

/// The percentage of `crash-at` choices that interrupt a restart.
const RECOVERY_PERCENT: u8 = 15;

/// The numbers of further `crash-at` choices before a restart. Each adds eight operations.
const EXTRA_COUNTS: [usize; 6] = [0, 0, 0, 1, 1, 2];

/// The percentage of disk faults that come with a write. The rest hit background work, such as an
/// election or a snapshot.
const WRITE_PERCENT: u8 = 70;

/// Upper bounds for a pause's preemption point. A small server passes a few points per request,
/// whereas a Go server passes hundreds.
const MAX_POINTS: [usize; 6] = [16, 64, 256, 512, 512, 1024];

/// The percentage of pauses that come with writes. The rest hit timers and messages.
const PAUSE_WRITE_PERCENT: u8 = 85;

/// The percentage of pauses during which the node crashes.
const PAUSE_CRASH_PERCENT: u8 = 40;

/// The maximum number of processes per node.
const MAX_PROCESSES: usize = 128;

pub(super) fn crash_at(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    let node = fault.node;

    // Most requests need only a few disk operations.
    let max_count = one_of([4, Choice::MAX_COUNT], rng);
    let count = rng.within(1, max_count.into());

    let mut choices = Vec::new();
    if rng.percent(RECOVERY_PERCENT) {
        choices.push(crash(node, rng));

        // Recovery takes many disk operations, and these choices' counts add up.
        for _ in 0..one_of(EXTRA_COUNTS, rng) {
            choices.push(with_number(fault, Choice::MAX_COUNT.into()));
        }
        choices.extend([with_number(fault, count), Choice::Restart { node }]);
    } else {
        choices.push(with_number(fault, count));
        if rng.percent(WRITE_PERCENT) {
            // A late operation may belong to a later write.
            choices.push(write(node, rng.within(1, count)));
        }
    }
    choices
}

pub(super) fn after_write(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    if rng.percent(WRITE_PERCENT) {
        vec![write(fault.node, 1), Choice::Fault(fault)]
    } else {
        vec![Choice::Fault(fault)]
    }
}

pub(super) fn slow(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    if rng.percent(WRITE_PERCENT) {
        vec![Choice::Fault(fault), write(fault.node, 1)]
    } else {
        vec![Choice::Fault(fault)]
    }
}

pub(super) fn pause(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    let node = fault.node;
    let max_point = one_of(MAX_POINTS, rng);
    let mut choices = vec![with_number(fault, rng.within(1, max_point))];

    // With several requests, the preemption point probably falls within the work for one of them.
    // That work then races with the other requests. A request to another node arrives as a message.
    if rng.percent(PAUSE_WRITE_PERCENT) {
        let receiver = one_of([node, NodeRef(rng.byte())], rng);
        choices.push(write(receiver, rng.within(2, 6)));
    }

    // The pause outlasts this tick, so the thread is still stopped at the next choice.
    choices.push(Choice::Tick { node, count: 1 });
    if rng.percent(PAUSE_CRASH_PERCENT) {
        choices.push(crash(node, rng));
    } else if rng.percent(WRITE_PERCENT) {
        choices.push(write(node, 1));
    }
    choices
}

pub(super) fn kill(fault: Fault, rng: &mut Rng) -> Vec<Choice> {
    let kill = with_number(fault, rng.within(1, MAX_PROCESSES));
    if rng.percent(WRITE_PERCENT) {
        vec![write(fault.node, 1), kill]
    } else {
        vec![kill]
    }
}

fn with_number(fault: Fault, number: usize) -> Choice {
    let number = i16::try_from(number).expect("drawn numbers are small");
    Choice::Fault(Fault { number, ..fault })
}

fn write(node: NodeRef, count: usize) -> Choice {
    let count = u8::try_from(count).expect("a count is at most 8");
    Choice::calls(node, count)
}

fn crash(node: NodeRef, rng: &mut Rng) -> Choice {
    Choice::from_parts(ChoiceKind::Crash, rng.byte(), node.0)
}

fn one_of<T: Copy, const N: usize>(values: [T; N], rng: &mut Rng) -> T {
    values[rng.below(N)]
}

//! Decides which choices are simpler than others.

use std::ops::Range;

use modelfuzz_core::operation::{Grammar, Operations};
use modelfuzz_core::schedule::fault::{Fault, FaultTable, Number, Role};
use modelfuzz_core::schedule::{Call, Choice, NodeRef, Unsynced};

/// Returns a higher weight for higher counts and for less common choice kinds.
pub(super) fn weight(choice: Choice, faults: FaultTable) -> u8 {
    match choice {
        Choice::Deliver { count, .. } | Choice::Tick { count, .. } => count,
        // A delivery says how many messages it takes, so it is simpler than a single turn.
        Choice::Exchange { turns, .. } => Choice::MAX_COUNT + turns,
        Choice::Drop { count, .. } | Choice::Reorder { depth: count, .. } => count + 1,
        Choice::Duplicate { .. } | Choice::Redeliver { .. } | Choice::Partition { .. } => 2,
        Choice::Fault(fault) => {
            let bytes = fault.bytes.iter().filter(|byte| **byte != 0);
            fault_count(fault, faults).unwrap_or(1) + 1 + bytes.count() as u8
        }
        // A call with a number keeps its meaning when other calls are removed.
        Choice::Call { call, .. } => call.count + u8::from(call.number == 0),
        Choice::Configure(configuration) => 1 + configuration.simpler().len() as u8,
        Choice::Crash { .. } | Choice::Restart { .. } | Choice::Timeout { .. } | Choice::Heal => 1,
    }
}

/// Returns the choices that could replace a choice, the simplest first.
pub(super) fn simpler(choice: Choice, faults: FaultTable, operations: &Operations) -> Vec<Choice> {
    let mut choices = Vec::new();
    match choice {
        Choice::Crash {
            node,
            unsynced: Unsynced::Kept,
        } => choices.push(Choice::Crash {
            node,
            unsynced: Unsynced::Lost,
        }),
        Choice::Exchange { link, turns: 1 } => choices.push(Choice::Deliver {
            link,
            count: Choice::MAX_COUNT,
        }),
        Choice::Fault(fault) => return simpler_than_fault(fault, faults),
        Choice::Configure(configuration) => {
            choices.extend(configuration.simpler().into_iter().map(Choice::Configure));
        }
        Choice::Call { node, call } => {
            let grammar = grammar_of(call, operations);
            let end = grammar.map_or(Call::ARGUMENT_BYTES, |(bytes, _)| bytes.start);

            for index in 0..end {
                let mut call = call;
                if std::mem::take(&mut call.arguments[index]) != 0 {
                    choices.push(Choice::Call { node, call });
                }
            }
        }
        _ => {}
    }

    // Then try every lower count.
    let mut lower = choice;
    let count = lower.count_mut().map_or(0, |count| *count);
    for count in 1..count {
        *lower.count_mut().expect("the choice has a count") = count;
        choices.push(lower);
    }
    choices
}

/// Returns the argument bytes and the grammar of a call's request, if it has one.
fn grammar_of(call: Call, operations: &Operations) -> Option<(Range<usize>, &dyn Grammar)> {
    operations[operations.position_of(call)?].grammar()
}

/// Returns the length of a call's request in bytes, or 0 unless it comes from a grammar.
pub(super) fn request_length(choice: Choice, operations: &Operations) -> usize {
    if let Choice::Call { call, .. } = choice
        && let Some((bytes, grammar)) = grammar_of(call, operations)
    {
        return grammar.show(call.argument(&bytes)).len();
    }
    0
}

/// Returns the calls in which one part of the request is omitted or simpler.
pub(super) fn simpler_requests(choice: Choice, operations: &Operations) -> Vec<Choice> {
    let mut choices = Vec::new();
    if let Choice::Call { node, mut call } = choice
        && let Some((bytes, grammar)) = grammar_of(call, operations)
    {
        for request in grammar.simpler(call.argument(&bytes)) {
            call.set_argument(&bytes, request);
            choices.push(Choice::Call { node, call });
        }
    }
    choices
}

/// Returns the ordinary choices that a fault replaces, then the fault with fewer bytes, earlier
/// variants and lower counts.
fn simpler_than_fault(fault: Fault, faults: FaultTable) -> Vec<Choice> {
    let mut choices = match faults.role_of(Choice::Fault(fault)) {
        Some(Role::Crash {
            is_delayed: false, ..
        }) => plain_crashes(fault.node).to_vec(),
        Some(Role::Restart { .. }) => vec![Choice::Restart { node: fault.node }],
        Some(Role::WaitForLine) => vec![Choice::Tick {
            node: fault.node,
            count: fault_count(fault, faults).expect("a wait has a count"),
        }],
        Some(_) => Vec::new(),
        None => return Vec::new(),
    };

    for index in 0..Fault::BYTES {
        let mut fault = fault;
        if std::mem::take(&mut fault.bytes[index]) != 0 {
            choices.push(Choice::Fault(fault));
        }
    }
    for variant in 0..fault.variant {
        choices.push(Choice::Fault(Fault { variant, ..fault }));
    }
    for count in 1..fault_count(fault, faults).unwrap_or(1) {
        let number = i16::from(count) * fault.number.signum();
        choices.push(Choice::Fault(Fault { number, ..fault }));
    }
    choices
}

/// Returns the absolute value of a fault's count, if it has one.
fn fault_count(fault: Fault, faults: FaultTable) -> Option<u8> {
    let has_count = matches!(
        faults.row_of(fault)?.number,
        Number::Count | Number::SignedCount
    );
    has_count.then_some(fault.number.unsigned_abs() as u8)
}

/// Returns both ordinary crashes of a node.
pub(super) fn plain_crashes(node: NodeRef) -> [Choice; 2] {
    [Unsynced::Lost, Unsynced::Kept].map(|unsynced| Choice::Crash { node, unsynced })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::minimize::shrinker::size;
    use modelfuzz_core::schedule::Schedule;
    use modelfuzz_core::schedule::fault::FaultKind;
    use modelfuzz_core::schedule::text::TextFormat;

    const FAULTS: FaultTable = FaultTable(&[
        FaultKind {
            number: Number::Count,
            variants: &["a", "b", "c"],
            role: Role::Crash {
                weight: 1,
                is_delayed: true,
                counts_as: &[Unsynced::Lost; 3],
            },
            ..FaultKind::new("stop-at")
        },
        FaultKind {
            number: Number::Count,
            role: Role::Crash {
                weight: 1,
                is_delayed: false,
                counts_as: &[Unsynced::Lost],
            },
            ..FaultKind::new("stop")
        },
        FaultKind {
            number: Number::SignedCount,
            ..FaultKind::new("shift")
        },
        FaultKind {
            number: Number::Position,
            ..FaultKind::new("flip")
        },
        FaultKind {
            role: Role::Restart { weight: 1 },
            ..FaultKind::new("reinstall")
        },
        FaultKind {
            number: Number::Count,
            role: Role::WaitForLine,
            ..FaultKind::new("wait")
        },
    ]);

    #[test]
    fn faults_get_lower_numbers_or_become_ordinary_choices() {
        for (choice, expected) in [
            (
                "stop-at n2 2 c",
                "stop-at n2 2 a; stop-at n2 2 b; stop-at n2 1 c",
            ),
            ("stop-at n2 1 a", ""),
            ("stop n2 2", "crash n2 lose; crash n2 keep; stop n2 1"),
            ("shift n2 -3", "shift n2 -1; shift n2 -2"),
            ("flip n2 3", ""),
            ("reinstall n2", "restart n2"),
            ("wait n2 2", "tick n2 2; wait n2 1"),
        ] {
            let format = TextFormat::from(FAULTS);
            let simpler = Schedule(simpler(
                format.parse(choice).unwrap().0[0],
                FAULTS,
                &format.operations,
            ));
            assert_eq!(format.show_schedule(&simpler).replace('\n', "; "), expected);
        }
    }

    #[test]
    fn the_minimiser_accepts_each_simpler_choice_as_smaller() {
        let format = &TextFormat::from(FAULTS);
        let check = |choice: Choice| {
            for simpler in simpler(choice, FAULTS, &format.operations) {
                let is_smaller = size(&[simpler], format) < size(&[choice], format);
                assert!(is_smaller, "{simpler} for {choice}");
            }
        };

        for head in 0..=u8::MAX {
            let mut bytes = std::array::from_fn(|index| index as u8);
            bytes[0] = head;
            check(Choice::decode(bytes));
        }
        for (kind, _) in FAULTS.rows() {
            for number in -9..=9 {
                for variant in 0..4 {
                    check(Choice::Fault(Fault {
                        kind,
                        node: NodeRef(1),
                        number,
                        variant,
                        bytes: [0; Fault::BYTES],
                    }));
                }
            }
        }
    }
}

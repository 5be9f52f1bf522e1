//! The byte format of schedules, version 4.
//!
//! Each choice except a call and a pause has two bytes. The upper five bits of the first byte are a
//! slot, which determines the kind. The lower three bits are a small number, and the second byte is
//! the operand. Some kinds have several slots, so random bytes contain them more often:
//!
//! | slots | kind | lower three bits | operand |
//! | --- | --- | --- | --- |
//! | 0 to 14 | deliver | count - 1 | link: sender in the upper four bits, receiver in the lower four |
//! | 15 | reorder | depth - 1 | link |
//! | 16 | drop | count - 1 | link |
//! | 17 | duplicate | unused | link |
//! | 18 to 21 | timeout | unused | node |
//! | 22 | tick | count - 1 | node |
//! | 23 to 25 | write | count - 1 | node |
//! | 26 | read | 0 to 4 | node |
//! | 26 | client | 5 | node in the lower four bits; bits 4 and 5: `requests` (0), `replies` (1) or `break` (2) |
//! | 26 | `tick 0` | 5 | bits 4 and 5 are both set |
//! | 26 | call | 6 | node. Six bytes follow: the number, the operation and four arguments |
//! | 26 | padding, which is no choice | 7 | unused |
//! | 27 | crash | lowest bit: unsynced writes are lost (0) or kept (1) | node |
//! | 28, 29 | restart | unused | node |
//! | 30 | partition | unused | sides: one bit for each node |
//! | 31 | heal | 0 | unused |
//! | 31 | disk | 1 | node in the lower four bits; bit 4: the next write fails (0) or the disk is full (1) |
//! | 31 | late | 2 | node in the lower four bits; count - 1 in bits 4 to 6 |
//! | 31 | pause | 2 | node in the lower four bits; the upper four bits are 8. Three paddings follow. The operands of the first two are the lower and the upper byte of the point |
//! | 31 | crash-at | 3 | like `late`; bit 7: `keep` (0) or `lose` (1) |
//! | 31 | tear | 4 | node in the lower four bits; variant - 1 in bits 4 to 6; bit 7 is 0 |
//! | 31 | crash-at with `tear` | 4 | like `late`; bit 7 is 1 |
//! | 31 | slow | 5 | like `late` |
//! | 31 | jump | 6 | node in the lower four bits; size of the step - 1 in bits 4 to 6; bit 7: forwards (0) or back (1) |
//! | 31 | upgrade | 7 | node in the lower four bits |
//!
//! In version 1, slot 31 with the numbers 3 to 7 meant `heal`. Up to version 2, all of slot 26
//! meant `read`. In version 3, the bytes of `tick 0` meant `client`, and the bytes of `pause` meant
//! `late`. The encoder never wrote these bytes, so all schedules that it wrote keep their meaning.
//!
//! ```
//! use modelfuzz_adapter::schedule::Choice;
//!
//! assert_eq!(Choice::decode([0x02, 0x01]).to_string(), "deliver n1->n2 3");
//! ```
//!
//! The numbers of slots come from measurements with a small consensus protocol of three nodes.
//! Random schedules of 80 choices were compared with a table that had 17 slots for deliveries and 2
//! each for reordering, timeouts and writes. This table reached 36 % more distinct states in 20,000
//! schedules, and found an injected bug after 0.21 instead of 0.49 million schedules (means of ten
//! seeds). With fewer timeouts and writes, many deliveries find no message.
//!
//! Every byte string is a valid schedule. An incomplete choice at the end is ignored. There is no
//! header or checksum, because mutations would destroy it. Files that need the [`VERSION`] store it
//! separately. Several byte strings can mean the same choices, and the encoder always returns the
//! smallest.

use super::choice::{Call, Choice, ClientFault, DiskFault, Kind, LinkRef, Loss, NodeRef, Unsynced};

/// The version of the format. It changes whenever a byte string decodes to other choices.
pub const VERSION: u32 = 4;

/// The number of bytes of an encoded choice, except for a call and a pause.
pub const CHOICE_BYTES: usize = 2;

/// The number of bytes of an encoded call or pause.
pub const CALL_BYTES: usize = 8;

/// The first bytes of the choices that share the slot of `read`.
const CLIENT: u8 = 26 << 3 | 5;
const CALL: u8 = 26 << 3 | 6;
const PADDING: u8 = 26 << 3 | 7;

/// The operand that gives the first byte of `client` the meaning `tick 0`.
const INSTANT: u8 = 0x30;

/// The first byte of `pause`, which is also the first byte of `late`.
const PAUSE: u8 = 31 << 3 | 2;

/// The second byte of `pause` for the first and for the last node.
const PAUSE_FIRST: u8 = 0x80;
const PAUSE_LAST: u8 = 0x8f;

/// The faults of `client`, in the order of their numbers.
const CLIENT_FAULTS: [ClientFault; 3] = [
    ClientFault::Requests,
    ClientFault::Replies,
    ClientFault::Break,
];

const SLOTS: usize = 32;

/// The losses of `crash-at`, in the order of their numbers.
const LOSSES: [Loss; 3] = [Loss::Nothing, Loss::All, Loss::Part];

/// The kind of each slot.
const TABLE: [Kind; SLOTS] = table();

const fn table() -> [Kind; SLOTS] {
    let mut table = [Kind::Deliver; SLOTS];
    let mut slot = 0;
    let mut kind = 0;

    // A constant function cannot use `for`.
    while kind < Kind::ALL.len() {
        let end = slot + Kind::ALL[kind].slots() as usize;
        while slot < end {
            table[slot] = Kind::ALL[kind];
            slot += 1;
        }
        kind += 1;
    }

    assert!(slot == SLOTS, "the slots of all kinds fill the table");
    table
}

/// The first slot of each kind that has slots, by the number of the kind.
const FIRST_SLOTS: [u8; Kind::ALL.len()] = first_slots();

const fn first_slots() -> [u8; Kind::ALL.len()] {
    let mut first_slots = [0; Kind::ALL.len()];

    // The first slot of a kind is written last.
    let mut slot = SLOTS;
    while slot > 0 {
        slot -= 1;
        first_slots[TABLE[slot] as usize] = slot as u8;
    }
    first_slots
}

fn first_slot(kind: Kind) -> u8 {
    FIRST_SLOTS[kind as usize]
}

impl Choice {
    /// Decodes two bytes. The start of a call and padding become `read`, whose slot they share.
    /// The start of a pause becomes `late`.
    pub fn decode(bytes: [u8; CHOICE_BYTES]) -> Choice {
        let [head, operand] = bytes;
        if head == CLIENT && operand & INSTANT == INSTANT {
            return Choice::INSTANT;
        }
        if head == CLIENT {
            return Choice::from_parts(Kind::Client, operand >> 4 & 3, operand);
        }
        let kind = TABLE[usize::from(head >> 3)];

        // The optional kinds share the slot of `heal`, which has no use for its lower bits.
        match (kind, optional_kind(head & 7)) {
            // `crash-at` has 24 small numbers, and one code has room for 16. The others use the
            // half of the next code that `tear` does not need.
            (Kind::Heal, Some(Kind::Tear)) if operand >= 0x80 => {
                Choice::from_parts(Kind::CrashAt, (operand >> 4) + 8, operand)
            }
            (Kind::Heal, Some(kind)) => Choice::from_parts(kind, operand >> 4, operand),
            _ => Choice::from_parts(kind, head & 7, operand),
        }
    }

    /// Encodes the choice, and fills the rest of the bytes with padding. A count that is too small
    /// or too large is limited to the valid range.
    ///
    /// With padding, a call can later replace any other choice without moving the rest of an input.
    pub fn encode_padded(self) -> [u8; CALL_BYTES] {
        if let Choice::Call { node, call } = self {
            let [a, b, c, d] = call.arguments;
            return [CALL, node.0, call.number, call.operation, a, b, c, d];
        }
        if let Choice::Pause { node, point } = self.clamped() {
            let node = PAUSE_FIRST | (node.0 & 15);
            let [low, high] = point.to_le_bytes();
            return [PAUSE, node, PADDING, low, PADDING, high, PADDING, 0];
        }

        let [head, operand] = self.encode_pair();
        [head, operand, PADDING, 0, PADDING, 0, PADDING, 0]
    }

    /// Encodes a choice that is neither a call nor a pause.
    fn encode_pair(self) -> [u8; CHOICE_BYTES] {
        let clamped = self.clamped();
        if matches!(clamped, Choice::Tick { count: 0, .. }) {
            return [CLIENT, INSTANT];
        }

        let (low, operand) = clamped.parts();
        if self.kind() == Kind::Client {
            return [CLIENT, (low << 4) | (operand & 15)];
        }

        // The last eight numbers of `crash-at` use the code of `tear`.
        let (kind, low) = match self.kind() {
            Kind::CrashAt if low >= 16 => (Kind::Tear, low - 8),
            kind => (kind, low),
        };

        // An optional kind needs the lower three bits for its code, and code 0 means `heal`. So the
        // small number moves to the upper half of the second byte.
        for (code, optional) in (1..).zip(Kind::OPTIONAL) {
            if kind.slots() == 0 && optional == kind {
                return [
                    (first_slot(Kind::Heal) << 3) | code,
                    (low << 4) | (operand & 15),
                ];
            }
        }
        [(first_slot(kind) << 3) | low, operand]
    }

    /// Creates a choice from its kind, a small number, and the operand.
    ///
    /// Most kinds read three bits of `low`. The higher bits select the loss of `crash-at` and the
    /// direction of `jump`. A pause reads all bits. A call gets the first value of each argument.
    pub fn from_parts(kind: Kind, low: u8, operand: u8) -> Choice {
        let link = LinkRef(operand);
        let node = NodeRef(operand);
        let count = (low & 7) + 1;
        // Optional kinds have only four bits for the node.
        let first_node = NodeRef(operand & 15);

        match kind {
            Kind::Deliver => Choice::Deliver { link, count },
            Kind::Reorder => Choice::Reorder { link, depth: count },
            Kind::Drop => Choice::Drop { link, count },
            Kind::Duplicate => Choice::Duplicate { link },
            Kind::Timeout => Choice::Timeout { node },
            Kind::Tick => Choice::Tick { node, count },
            Kind::Write => Choice::Write { node, count },
            Kind::Read => Choice::Read { node },
            Kind::Crash => Choice::Crash {
                node,
                unsynced: unsynced(low),
            },
            Kind::Restart => Choice::Restart { node },
            Kind::Partition => Choice::Partition { sides: operand },
            Kind::Heal => Choice::Heal,
            Kind::Disk if low & 1 == 0 => Choice::Disk {
                node: first_node,
                fault: DiskFault::Fails,
            },
            Kind::Disk => Choice::Disk {
                node: first_node,
                fault: DiskFault::Full,
            },
            Kind::Late => Choice::Late {
                node: first_node,
                count,
            },
            Kind::CrashAt => Choice::CrashAt {
                node: first_node,
                count,
                loss: LOSSES[usize::from(low >> 3) % LOSSES.len()],
            },
            Kind::Tear => Choice::Tear {
                node: first_node,
                variant: count,
            },
            Kind::Slow => Choice::Slow {
                node: first_node,
                count,
            },
            Kind::Jump => Choice::Jump {
                node: first_node,
                step: if low & 8 == 0 {
                    count as i8
                } else {
                    -(count as i8)
                },
            },
            Kind::Upgrade => Choice::Upgrade { node: first_node },
            Kind::Client => Choice::Client {
                node: first_node,
                fault: CLIENT_FAULTS[usize::from(low) % CLIENT_FAULTS.len()],
            },
            Kind::Pause => Choice::Pause {
                node: first_node,
                point: u16::from(low) + 1,
            },
            Kind::Call => Choice::Call {
                node,
                call: Call {
                    operation: low,
                    ..Call::default()
                },
            },
        }
    }

    /// Returns the small number and the operand of a clamped choice. Unused bits are zero.
    fn parts(mut self) -> (u8, u8) {
        let low = match self {
            Choice::Crash {
                unsynced: Unsynced::Kept,
                ..
            }
            | Choice::Disk {
                fault: DiskFault::Full,
                ..
            } => 1,
            Choice::CrashAt { count, loss, .. } => {
                let number = LOSSES.iter().position(|known| *known == loss);
                8 * number.expect("the list has all losses") as u8 + count - 1
            }
            Choice::Client { fault, .. } => {
                let number = CLIENT_FAULTS.iter().position(|known| *known == fault);
                number.expect("the list has all faults") as u8
            }
            Choice::Jump { step, .. } => 8 * u8::from(step < 0) + step.unsigned_abs() - 1,
            _ => self.count_mut().map_or(0, |count| count.saturating_sub(1)),
        };
        (low, self.operand_mut().copied().unwrap_or(0))
    }
}

/// Returns the optional kind with this code: the lower three bits of the first byte.
fn optional_kind(code: u8) -> Option<Kind> {
    Kind::OPTIONAL
        .get(usize::from(code).checked_sub(1)?)
        .copied()
}

fn unsynced(low: u8) -> Unsynced {
    if low & 1 == 0 {
        Unsynced::Lost
    } else {
        Unsynced::Kept
    }
}

/// Decodes at most `max_choices` choices.
pub fn decode(mut bytes: &[u8], max_choices: usize) -> Vec<Choice> {
    let mut choices = Vec::with_capacity(max_choices.min(bytes.len() / CHOICE_BYTES));
    while choices.len() < max_choices {
        bytes = match *bytes {
            [CALL, node, number, operation, a, b, c, d, ref rest @ ..] => {
                let call = Call {
                    number,
                    operation,
                    arguments: [a, b, c, d],
                };
                choices.push(Choice::Call {
                    node: NodeRef(node),
                    call,
                });
                rest
            }
            [
                PAUSE,
                node @ PAUSE_FIRST..=PAUSE_LAST,
                PADDING,
                low,
                PADDING,
                high,
                PADDING,
                _,
                ref rest @ ..,
            ] if [low, high] != [0, 0] => {
                choices.push(Choice::Pause {
                    node: NodeRef(node & 15),
                    point: u16::from_le_bytes([low, high]),
                });
                rest
            }
            [CALL, ..] | [_] | [] => break,
            [PADDING, _, ref rest @ ..] => rest,
            [head, operand, ref rest @ ..] => {
                choices.push(Choice::decode([head, operand]));
                rest
            }
        };
    }
    choices
}

/// Encodes choices without padding.
pub fn encode(choices: &[Choice]) -> Vec<u8> {
    encode_with_width(choices, CHOICE_BYTES)
}

/// Encodes choices, each with at least `width` bytes. The width is [`CHOICE_BYTES`] or
/// [`CALL_BYTES`].
pub fn encode_with_width(choices: &[Choice], width: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(choices.len() * width + CALL_BYTES);
    for choice in choices {
        let is_long = matches!(choice.kind(), Kind::Call | Kind::Pause);
        let end = bytes.len() + if is_long { CALL_BYTES } else { width };

        // A copy of a fixed size is faster than a copy of `width` bytes.
        bytes.extend_from_slice(&choice.encode_padded());
        bytes.truncate(end);
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    #[test]
    fn all_pairs_of_bytes_decode_and_encode_canonically() {
        for head in 0..=255 {
            for operand in 0..=255 {
                let choice = Choice::decode([head, operand]);
                let canonical = choice.encode_pair();
                assert_eq!(Choice::decode(canonical), choice);
                assert!(
                    canonical <= [head, operand],
                    "the encoder returns the smallest bytes: {choice:?}"
                );
                assert_eq!(Choice::decode(canonical).encode_pair(), canonical);
            }
        }
    }

    #[test]
    fn the_slots_never_change() {
        let kinds: Vec<&str> = TABLE.iter().map(|kind| kind.word()).collect();
        let counted: Vec<(usize, &str)> = kinds
            .chunk_by(|left, right| left == right)
            .map(|run| (run.len(), run[0]))
            .collect();

        let expected = [
            (15, "deliver"),
            (1, "reorder"),
            (1, "drop"),
            (1, "duplicate"),
            (4, "timeout"),
            (1, "tick"),
            (3, "write"),
            (1, "read"),
            (1, "crash"),
            (2, "restart"),
            (1, "partition"),
            (1, "heal"),
        ];

        assert_eq!(counted, expected);
    }

    #[test]
    fn the_meaning_of_bytes_never_changes() {
        let cases: [([u8; 2], &str); 28] = [
            ([0xd5, 0x01], "client n2 requests"),
            ([0xd5, 0x20], "client n1 break"),
            ([0xd5, 0x31], "tick 0"),
            ([0x00, 0x00], "deliver n1->n1 1"),
            ([0x77, 0x12], "deliver n2->n3 8"),
            ([0x78, 0x21], "reorder n3->n2 1"),
            ([0x81, 0xff], "drop n16->n16 2"),
            ([0x88, 0x10], "duplicate n2->n1"),
            ([0xa8, 0x02], "timeout n3"),
            ([0xb3, 0x00], "tick n1 4"),
            ([0xcf, 0xff], "write n256 8"),
            ([0xd0, 0x01], "read n2"),
            ([0xd8, 0x01], "crash n2 lose"),
            ([0xdf, 0x01], "crash n2 keep"),
            ([0xf0, 0x81], "partition {n1, n8}"),
            ([0xf8, 0x00], "heal"),
            ([0xf8, 0xff], "heal"),
            ([0xf9, 0x01], "disk n2 fails"),
            ([0xf9, 0x10], "disk n1 full"),
            ([0xfa, 0x12], "late n3 2"),
            ([0xfb, 0x20], "crash-at n1 3 keep"),
            ([0xfb, 0xf1], "crash-at n2 8 lose"),
            ([0xfc, 0x82], "crash-at n3 1 tear"),
            ([0xfc, 0x70], "tear n1 8"),
            ([0xfd, 0x1f], "slow n16 2"),
            ([0xfe, 0x10], "jump n1 +2"),
            ([0xfe, 0xf0], "jump n1 -8"),
            ([0xff, 0xff], "upgrade n16"),
        ];

        for (bytes, text) in cases {
            assert_eq!(Choice::decode(bytes).to_string(), text);
            assert_eq!(text.parse(), Ok(Choice::decode(bytes)));
        }
    }

    #[test]
    fn the_bytes_of_a_call_never_change() {
        let bytes = [0xd7, 9, 0xd6, 1, 7, 2, 3, 4, 5, 6, 0xf8, 0, 0xd6, 1, 7];
        let texts = Vec::from_iter(decode(&bytes, 9).iter().map(Choice::to_string));
        assert_eq!(texts, ["call 7 n2 2 3 4 5 6", "heal"]);
    }

    #[test]
    fn the_bytes_of_a_pause_never_change() {
        let pause = [0xfa, 0x81, 0xd7, 0x2c, 0xd7, 1, 0xd7, 0];
        assert_eq!(encode(&["pause n2 300".parse().unwrap()]), pause);

        for (bytes, text) in [
            (&pause[..], "pause n2 300"),
            (&pause[..2], "late n2 1"),
            (&[0xfa, 0x81, 0xd7, 0, 0xd7, 0, 0xd7, 0], "late n2 1"),
        ] {
            let texts = Vec::from_iter(decode(bytes, 9).iter().map(Choice::to_string));
            assert_eq!(texts, [text]);
        }
    }

    #[test]
    fn invalid_counts_are_limited() {
        let link = LinkRef(0x12);
        assert_eq!(
            Choice::Deliver { link, count: 0 }.encode_pair(),
            Choice::Deliver { link, count: 1 }.encode_pair()
        );
        assert_eq!(
            Choice::Deliver { link, count: 200 }.encode_pair(),
            Choice::Deliver { link, count: 8 }.encode_pair()
        );

        let jump = |step| Choice::Jump {
            node: NodeRef(0),
            step,
        };
        for (step, limited) in [(0, 1), (i8::MAX, 8), (i8::MIN, -8)] {
            assert_eq!(Choice::decode(jump(step).encode_pair()), jump(limited));
        }
    }

    proptest! {
        #[test]
        fn byte_strings_decode_and_encode_canonically(
            bytes in vec(any::<u8>(), 0..200),
            max_choices in 0usize..120,
        ) {
            let choices = decode(&bytes, max_choices);
            prop_assert!(choices.len() <= max_choices);
            if !bytes.contains(&CALL) && !bytes.contains(&PADDING) {
                prop_assert_eq!(choices.len(), max_choices.min(bytes.len() / 2));
            }

            let padded = encode_with_width(&choices, CALL_BYTES);
            prop_assert_eq!(padded.len(), choices.len() * CALL_BYTES);
            prop_assert_eq!(decode(&padded, usize::MAX), choices.clone());

            let canonical = encode(&choices);
            prop_assert_eq!(decode(&canonical, usize::MAX), choices.clone());
            prop_assert_eq!(encode(&decode(&canonical, usize::MAX)), canonical);
        }
    }
}

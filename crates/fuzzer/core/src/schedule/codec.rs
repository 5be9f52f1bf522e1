//! The binary schedule format, version 3.
//!
//! Each choice is 16 bytes long. The first byte holds the kind's code in its high nibble and a
//! small number in its low nibble. The second byte is the operand.
//!
//! | Code | Kind | Small number | Operand | Other bytes |
//! | --- | --- | --- | --- | --- |
//! | 0 | deliver | count | link: the low nibbles of the sender and the receiver | their high nibbles |
//! | 0 | exchange | turns | link | as above, and `exchange` in ASCII as the last eight |
//! | 1 | reorder | depth | link | as above |
//! | 2 | drop | count | link | as above |
//! | 3 | duplicate | | link | as above |
//! | 4 | timeout | | node | |
//! | 5 | tick | count, which may be 0 | node | |
//! | 8 | crash | lowest bit: unsynced writes are lost (0) or kept (1) | node | |
//! | 9 | restart | | node | |
//! | 10 | partition | | one side: a bit for each of n1 to n8 | the bits for n9 to n56 |
//! | 11 | heal | | | |
//! | 12 | call | count | node | the number and the operation as two big-endian bytes each, and ten bytes of arguments |
//! | 13 | fault | | node | the kind, the variant, the number as two big-endian bytes, and ten bytes that only some kinds use |
//! | 13 | redeliver | | link | 255 in place of a kind, the high nibbles of the link, and the age |
//! | 14 | configure | | the values of two options | the values of twelve more options; with a cluster size, `nodes` in ASCII and the size as the last six |
//!
//! ```
//! use modelfuzz_core::schedule::Choice;
//!
//! let mut bytes = [0; 16];
//! bytes[..2].copy_from_slice(&[0x03, 0x01]);
//! assert_eq!(Choice::decode(bytes).to_string(), "deliver n1->n2 3");
//! ```
//!
//! The fixed width lets an execution overwrite one choice in its input without moving the others.
//!
//! Every byte string is a valid schedule. The spare codes 6 and 7 decode as `call`, and 15 as `deliver`.
//! A count outside its range means the nearest valid count. The decoder ignores unused bits and an incomplete choice at the
//! end. There is no header, because libFuzzer may shorten or create any input.

use super::choice::{Call, Choice, ChoiceKind, LinkRef, NodeRef, Unsynced};
use super::configuration::Configuration;
use super::fault::Fault;
use crate::node::{NodeId, NodeSet};

/// The format version. Increment it whenever any byte string would decode differently.
pub const VERSION: u32 = 3;

/// The size of an encoded choice, in bytes.
pub const CHOICE_BYTES: usize = 16;

/// The kind of fault that stands for [`Choice::Redeliver`]. No target has so many faults, so the choice had no
/// effect in version 2, and all other bytes have kept their meaning.
const REDELIVER: u8 = u8::MAX;

/// The last bytes of a delivery that stands for [`Choice::Exchange`]. Every code is taken, but the encoder
/// writes zeros here for a delivery, and no mutation finds eight bytes by chance. Stored schedules thus keep their meaning.
const EXCHANGE: &[u8; 8] = b"exchange";

/// The bytes before the cluster size of a [`Choice::Configure`]. Stored schedules have none, for the same reason.
const NODES: &[u8; 5] = b"nodes";

impl Choice {
    /// Decodes a choice. Every bit pattern is valid.
    #[inline]
    pub fn decode(bytes: [u8; CHOICE_BYTES]) -> Choice {
        let [head, first, rest @ ..] = bytes;
        let operands = *bytes[1..].first_chunk().expect("a choice is longer");
        let link = decode_link(first, rest[0]);
        let node = NodeRef(first);
        let count = head & 15;

        let choice = match head >> 4 {
            0 if bytes.ends_with(EXCHANGE) => Choice::Exchange { link, turns: count },
            0 | 15 => Choice::Deliver { link, count },
            1 => Choice::Reorder { link, depth: count },
            2 => Choice::Drop { link, count },
            3 => Choice::Duplicate { link },
            4 => Choice::Timeout { node },
            5 => Choice::Tick { node, count },
            8 => Choice::from_parts(ChoiceKind::Crash, head, first),
            9 => Choice::Restart { node },
            10 => Choice::Partition {
                side: NodeSet(operands),
            },
            11 => Choice::Heal,
            6 | 7 | 12 => {
                let [a, b, c, d, arguments @ ..] = rest;
                let call = Call {
                    number: u16::from_be_bytes([a, b]),
                    operation: u16::from_be_bytes([c, d]),
                    arguments,
                    count,
                };
                Choice::Call { node, call }
            }
            13 if rest[0] == REDELIVER => Choice::Redeliver {
                link: decode_link(first, rest[1]),
                age: rest[2],
            },
            13 => {
                let [kind, variant, high, low, bytes @ ..] = rest;
                Choice::Fault(Fault {
                    kind,
                    node,
                    number: i16::from_be_bytes([high, low]),
                    variant,
                    bytes,
                })
            }
            14 => Choice::Configure(Configuration {
                values: operands,
                nodes: (&bytes[10..15] == NODES).then_some(bytes[15]),
            }),
            16.. => unreachable!("the code has four bits"),
        };
        choice.clamped()
    }

    /// Encodes the choice. Unused bits are zero, and the count is clamped to its valid range.
    #[inline]
    pub fn encode(self) -> [u8; CHOICE_BYTES] {
        let mut choice = self.clamped();
        let small = match choice {
            Choice::Crash { unsynced, .. } => u8::from(unsynced == Unsynced::Kept),
            _ => choice.count_mut().map_or(0, |count| *count),
        };
        let code = match choice {
            Choice::Redeliver { .. } => ChoiceKind::Fault(REDELIVER).code(),
            _ => choice.kind().code(),
        };
        let head = code << 4 | small;

        let mut bytes = [0; CHOICE_BYTES];
        bytes[0] = head;
        match choice {
            Choice::Deliver { link, .. }
            | Choice::Reorder { link, .. }
            | Choice::Drop { link, .. }
            | Choice::Duplicate { link } => bytes[1..3].copy_from_slice(&encode_link(link)),
            Choice::Exchange { link, .. } => {
                bytes[1..3].copy_from_slice(&encode_link(link));
                bytes[8..].copy_from_slice(EXCHANGE);
            }
            Choice::Redeliver { link, age } => {
                let [low, high] = encode_link(link);
                bytes[1..5].copy_from_slice(&[low, REDELIVER, high, age]);
            }
            Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Crash { node, .. }
            | Choice::Restart { node } => bytes[1] = node.0,
            Choice::Call { node, call } => {
                bytes[1] = node.0;
                bytes[2..4].copy_from_slice(&call.number.to_be_bytes());
                bytes[4..6].copy_from_slice(&call.operation.to_be_bytes());
                bytes[6..].copy_from_slice(&call.arguments);
            }
            Choice::Fault(fault) => {
                bytes[1..4].copy_from_slice(&[fault.node.0, fault.kind, fault.variant]);
                bytes[4..6].copy_from_slice(&fault.number.to_be_bytes());
                bytes[6..].copy_from_slice(&fault.bytes);
            }
            Choice::Partition {
                side: NodeSet(operands),
            } => bytes[1..8].copy_from_slice(&operands),
            Choice::Configure(Configuration { values, nodes }) => {
                bytes[1..8].copy_from_slice(&values);
                if let Some(nodes) = nodes {
                    bytes[10..15].copy_from_slice(NODES);
                    bytes[15] = nodes;
                }
            }
            Choice::Heal => {}
        }
        bytes
    }
}

/// Interleaves the two ends, so that one byte names any link in a cluster of up to 16 nodes.
fn encode_link(link: LinkRef) -> [u8; 2] {
    let (from, to) = (link.from.0, link.to.0);
    [(from << 4) | (to & 0x0f), (from & 0xf0) | (to >> 4)]
}

fn decode_link(low: u8, high: u8) -> LinkRef {
    let from = (high & 0xf0) | (low >> 4);
    let to = (high << 4) | (low & 0x0f);
    LinkRef::between(NodeId(from), NodeId(to))
}

impl ChoiceKind {
    /// Returns the kind's code in the binary format. All faults share one code.
    pub const fn code(self) -> u8 {
        match self {
            ChoiceKind::Deliver => 0,
            ChoiceKind::Reorder => 1,
            ChoiceKind::Drop => 2,
            ChoiceKind::Duplicate => 3,
            ChoiceKind::Timeout => 4,
            ChoiceKind::Tick => 5,
            ChoiceKind::Crash => 8,
            ChoiceKind::Restart => 9,
            ChoiceKind::Partition => 10,
            ChoiceKind::Heal => 11,
            ChoiceKind::Call => 12,
            ChoiceKind::Fault(_) => 13,
            ChoiceKind::Configure => 14,
        }
    }
}

/// Encodes choices.
pub fn encode(choices: &[Choice]) -> Vec<u8> {
    Vec::from_iter(choices.iter().map(|choice| choice.encode())).into_flattened()
}

/// Returns a choice's bytes in which all further operands differ.
#[cfg(test)]
pub(super) fn example(head: u8, operand: u8) -> [u8; CHOICE_BYTES] {
    let mut bytes = std::array::from_fn(|index| index as u8);
    bytes[..2].copy_from_slice(&[head, operand]);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::Schedule;
    use proptest::collection::vec;
    use proptest::prelude::*;

    #[test]
    fn all_heads_and_operands_decode_and_encode_canonically() {
        for head in 0..=255 {
            for operand in 0..=255 {
                let choice = Choice::decode(example(head, operand));
                assert_eq!(Choice::decode(choice.encode()), choice);
            }
        }
    }

    #[test]
    fn the_meaning_of_bytes_never_changes() {
        let cases: [(u64, &str); 21] = [
            (0x0100_0000_0000_0000, "deliver n1->n1 1"),
            (0x0812_0000_0000_0000, "deliver n2->n3 8"),
            (0x1121_0000_0000_0000, "reorder n3->n2 1"),
            (0x22ff_0000_0000_0000, "drop n16->n16 2"),
            (0x3010_0000_0000_0000, "duplicate n2->n1"),
            (0xd010_ff00_0500_0000, "redeliver n2->n1 5"),
            (0xd030_ff12_4000_0000, "redeliver n20->n33 64"),
            (0x4002_0000_0000_0000, "timeout n3"),
            (0x5000_0000_0000_0000, "tick 0"),
            (0x5400_0000_0000_0000, "tick n1 4"),
            (0x0130_1200_0000_0000, "deliver n20->n33 1"),
            (0x8001_0000_0000_0000, "crash n2 lose"),
            (0x8101_0000_0000_0000, "crash n2 keep"),
            (0x9002_0000_0000_0000, "restart n3"),
            (0xa081_0000_0000_0000, "partition {n1, n8}"),
            (0xb000_0000_0000_0000, "heal"),
            (0xa000_0100_0000_0080, "partition {n9, n56}"),
            (0xc8ff_0000_0001_0000, "call n256 1 x8"),
            (0xc101_0107_0102_0304, "call 263 n2 258 3 4"),
            (0xd001_0502_fffe_0000, "fault 5 n2 -2 2"),
            (0xe021_0000_0000_00f0, "configure 0=1 1=2 13=15"),
        ];

        for (bytes, text) in cases {
            let choice: Choice = text.parse().unwrap();
            let bytes = (u128::from(bytes) << 64).to_be_bytes();
            assert_eq!(Choice::decode(bytes), choice);
            assert_eq!(choice.encode(), bytes, "{text}");
        }
    }

    #[test]
    fn only_the_whole_tag_turns_a_delivery_into_an_exchange() {
        let bytes = *b"\x04\x30\x12\0\0\0\0\0exchange";
        let choice: Choice = "exchange n20->n33 4".parse().unwrap();
        assert_eq!((Choice::decode(bytes), choice.encode()), (choice, bytes));
        assert_eq!(choice.to_string(), "exchange n20->n33 4");

        for index in 8..CHOICE_BYTES {
            let mut bytes = bytes;
            bytes[index] ^= 1;
            assert_eq!(Choice::decode(bytes).to_string(), "deliver n20->n33 4");
        }
    }

    #[test]
    fn invalid_counts_are_clamped() {
        let deliver = |count| Choice::Deliver {
            link: LinkRef::between(NodeId(1), NodeId(2)),
            count,
        };

        for (count, limited) in [(0, 1), (9, 8), (15, 8)] {
            let mut bytes = [0; CHOICE_BYTES];
            bytes[..2].copy_from_slice(&[count, 0x12]);
            assert_eq!(Choice::decode(bytes), deliver(limited));
        }
        for (count, limited) in [(0, 1), (200, 8)] {
            assert_eq!(deliver(count).encode(), deliver(limited).encode());
        }
    }

    proptest! {
        #[test]
        fn byte_strings_decode_and_encode_canonically(
            bytes in vec(any::<u8>(), 0..800),
            max_choices in 0usize..120,
        ) {
            let choices = Schedule::from_bytes(&bytes, max_choices).0;
            prop_assert_eq!(choices.len(), max_choices.min(bytes.len() / CHOICE_BYTES));

            let canonical = encode(&choices);
            prop_assert_eq!(canonical.len(), choices.len() * CHOICE_BYTES);
            prop_assert_eq!(Schedule::from_bytes(&canonical, usize::MAX).0, choices);
        }
    }
}

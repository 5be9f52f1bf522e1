//! Messages between servers, as they appear in events.

use std::collections::BTreeMap;

use modelfuzz_adapter::trace::Value;

use crate::cluster::network::{End, Packet};
use crate::workload::protocol::{Protocol, Reader};

/// The maximum length of a message in an event, in characters.
const MAX_LENGTH: usize = 32;

/// Something that happens to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MessageStage {
    Send,
    Deliver,
}

/// Splits the bytes between servers into messages.
#[derive(Clone, Debug)]
pub(crate) struct Splitter {
    protocol: Protocol,
    /// The incomplete messages, by the end of the connection that sent them.
    rest: BTreeMap<(End, MessageStage), Reader>,
}

impl Splitter {
    pub(crate) fn new(protocol: Protocol) -> Splitter {
        Splitter {
            protocol,
            rest: BTreeMap::new(),
        }
    }

    /// Adds bytes that were sent or delivered. Returns the messages that are complete now, each as
    /// one line.
    pub(crate) fn split(&mut self, stage: MessageStage, from: End, bytes: &[u8]) -> Vec<String> {
        let rest = self
            .rest
            .entry((from, stage))
            .or_insert_with(|| Reader::new(self.protocol));
        rest.add(bytes);

        let mut lines = Vec::new();
        while let Some(message) = rest.next(false) {
            lines.push(message.text.replace(char::is_control, " "));
        }
        lines
    }
}

/// Describes a packet by its words. Numbers are left out, so that messages of the same kind look
/// the same.
pub(crate) fn describe(packet: &Packet) -> Value {
    match packet {
        Packet::Connect { .. } => Value::str("connect"),
        Packet::Finish | Packet::Close | Packet::Reset(_) => Value::str("close"),
        Packet::Data(bytes) | Packet::Datagram { bytes, .. } => Value::Str(words(bytes).into()),
    }
}

/// Returns the first words of a message, separated by spaces.
fn words(bytes: &[u8]) -> String {
    let mut text = String::new();
    for word in bytes.split(|byte| !byte.is_ascii_alphabetic() && !b"_-.".contains(byte)) {
        // Single letters are left out, too. Binary data contains them by chance.
        if word.len() < 2 || !word.iter().any(u8::is_ascii_alphabetic) {
            continue;
        }
        if text.len() + word.len() >= MAX_LENGTH {
            break;
        }

        if !text.is_empty() {
            text.push(' ');
        }
        text.push_str(&String::from_utf8_lossy(word));
    }

    if text.is_empty() {
        "data".to_owned()
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_of_the_same_kind_look_the_same() {
        let message = |number: u32| {
            let text = format!("*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n${number}\r\n");
            describe(&Packet::Data(text.into_bytes())).to_string()
        };
        assert_eq!(message(1), "\"REPLCONF ACK\"");
        assert_eq!(message(1), message(20_000));
        assert_eq!(
            describe(&Packet::Data(vec![0, 1, 2])).to_string(),
            "\"data\""
        );
    }
}

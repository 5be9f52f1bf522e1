//! The words of a value: everything except its numbers. They distinguish message types.

use modelfuzz_core::trace::Value;
use modelfuzz_tla::hash::stable64;

/// Hashes the words in a value.
pub fn words(value: &Value) -> u64 {
    let mut words = Words::default();
    words.add(value);
    stable64(&words.bytes)
}

#[derive(Default)]
struct Words {
    bytes: Vec<u8>,
    /// The nodes, in the order in which the value names them.
    nodes: Vec<u8>,
}

impl Words {
    /// Adds a value. Only a sequence's last item counts, and set elements are ignored.
    fn add(&mut self, value: &Value) {
        match value {
            Value::Int(_) | Value::Set(_) => {}
            Value::Bool(bool) => self.bytes.push(u8::from(*bool)),
            Value::Str(text) | Value::Constant(text) => {
                self.bytes.extend_from_slice(text.as_bytes());
                // The separator distinguishes `ab`, `c` from `a`, `bc`.
                self.bytes.push(0);
            }
            Value::Node(node) => self.add_node(node.0),
            Value::Seq(items) => {
                self.bytes.push(u8::from(items.is_empty()));
                if let Some(last) = items.last() {
                    self.add(last);
                }
            }
            Value::Record(fields) => {
                for (_, value) in fields {
                    self.add(value);
                }
            }
        }
    }

    /// Adds a node as the position at which the value names it first.
    fn add_node(&mut self, node: u8) {
        let known = self.nodes.iter().position(|named| *named == node);
        self.bytes.push(known.unwrap_or(self.nodes.len()) as u8);
        if known.is_none() {
            self.nodes.push(node);
        }
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::node::NodeId;

    use super::*;

    fn message(kind: &'static str, from: u8, to: u8, index: i64) -> u64 {
        words(&Value::Record(vec![
            ("kind".into(), Value::Str(kind.into())),
            ("from".into(), Value::Node(NodeId(from))),
            ("to".into(), Value::Node(NodeId(to))),
            ("index".into(), Value::Int(index)),
        ]))
    }

    #[test]
    fn words_do_not_depend_on_numbers_or_on_the_names_of_nodes() {
        let append = message("append", 0, 1, 3);

        assert_eq!(message("append", 2, 0, 9), append);
        assert_ne!(message("append", 1, 1, 3), append);
        assert_ne!(message("vote", 0, 1, 3), append);
    }
}

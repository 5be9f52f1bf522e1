//! Patterns of events: the words of an event, and how its numbers compare with each other.
//!
//! For example, a snapshot that ends before the commit index has the same pattern for all indices.
//! If an implementation has a special case, its events usually have a pattern of their own. So a
//! new pattern is a sign of new behaviour.

use modelfuzz_adapter::trace::{Event, Value};
use modelfuzz_tla::hash::{Set, stable64};

/// The largest difference between two numbers that patterns distinguish: equal, adjacent, or
/// further apart.
const MAX_DIFFERENCE: i64 = 2;

/// The maximum number of numbers in a pattern. Further numbers of an event are ignored.
const MAX_NUMBERS: usize = 24;

/// The maximum number of known comparisons, about ten bytes each. When it is reached, all are
/// forgotten.
const MAX_COMPARISONS: usize = 1 << 20;

/// The size of the cache for whole patterns.
const RECENT: usize = 1 << 14;

/// A comparison: the hash of the words, the positions of two numbers, and their difference.
type Comparison = (u64, u8, u8, i8);

/// The known patterns.
#[derive(Clone, Debug)]
pub struct EventPatterns {
    /// Hashes of recent whole patterns. All their comparisons are known.
    recent: Vec<u64>,
    /// All known comparisons. Whole patterns would be too many: most executions have a new one.
    comparisons: Set<Comparison>,
    event: Parts,
}

impl EventPatterns {
    /// Adds the pattern of an event. Returns whether any part of it is new.
    pub fn add(&mut self, event: &Event) -> bool {
        self.event.read(event);
        let whole = self.event.hash();

        let recent = &mut self.recent[whole as usize % RECENT];
        if *recent == whole {
            return false;
        }

        *recent = whole;
        self.add_comparisons()
    }

    /// Adds the comparisons of the current event. Returns whether one of them is new.
    fn add_comparisons(&mut self) -> bool {
        if self.comparisons.len() >= MAX_COMPARISONS {
            self.comparisons.clear();
        }

        let Parts { words, numbers, .. } = &self.event;
        let words = stable64(words);

        // The words also count alone, because an event may have no numbers.
        let mut is_new = self.comparisons.insert((words, 0, 0, 0));
        for (second, number) in numbers.iter().enumerate() {
            for (first, earlier) in numbers[..second].iter().enumerate() {
                let difference = (number - earlier).clamp(-MAX_DIFFERENCE, MAX_DIFFERENCE);
                let comparison = (words, second as u8, first as u8, difference as i8);
                is_new |= self.comparisons.insert(comparison);
            }
        }
        is_new
    }
}

impl Default for EventPatterns {
    fn default() -> EventPatterns {
        EventPatterns {
            recent: vec![0; RECENT],
            comparisons: Set::default(),
            event: Parts::default(),
        }
    }
}

/// Returns a hash of everything in a value except its numbers. It distinguishes kinds of messages.
pub fn words(value: &Value) -> u64 {
    let mut parts = Parts::default();
    parts.add(value);
    stable64(&parts.words)
}

/// An event, split into words, numbers and nodes.
#[derive(Clone, Debug, Default)]
struct Parts {
    /// Everything except numbers.
    words: Vec<u8>,
    /// The numbers and lengths. Large differences are reduced to [`MAX_DIFFERENCE`].
    numbers: Vec<i64>,
    /// The nodes, in the order in which the event names them.
    nodes: Vec<u8>,
    /// A buffer for [`Parts::compress`].
    sorted: Vec<i64>,
    /// A buffer for [`Parts::hash`].
    bytes: Vec<u8>,
}

impl Parts {
    fn read(&mut self, event: &Event) {
        self.words.clear();
        self.numbers.clear();
        self.nodes.clear();

        self.add_word(event.name.as_bytes());
        for (_, value) in &event.fields {
            self.add(value);
        }
        self.compress();
    }

    fn add_word(&mut self, word: &[u8]) {
        self.words.extend_from_slice(word);
        // The separator distinguishes `ab`, `c` from `a`, `bc`.
        self.words.push(0);
    }

    /// Adds a value. A sequence counts by its length and its last item, a set by its size.
    fn add(&mut self, value: &Value) {
        match value {
            Value::Bool(bool) => self.words.push(u8::from(*bool)),
            Value::Int(number) => self.add_number(*number),
            Value::Str(text) | Value::Constant(text) => self.add_word(text.as_bytes()),
            Value::Node(node) => self.add_node(node.0),
            Value::Seq(items) => {
                self.add_number(items.len() as i64);
                // An empty sequence has no last item, so later numbers have other positions. A
                // different word keeps their comparisons apart.
                self.words.push(u8::from(items.is_empty()));
                if let Some(last) = items.last() {
                    self.add(last);
                }
            }
            Value::Set(items) => self.add_number(items.len() as i64),
            Value::Record(fields) => {
                for (_, value) in fields {
                    self.add(value);
                }
            }
        }
    }

    fn add_number(&mut self, number: i64) {
        if self.numbers.len() < MAX_NUMBERS {
            self.numbers.push(number);
        }
    }

    /// Adds a node as the position at which the event names it first.
    fn add_node(&mut self, node: u8) {
        let known = self.nodes.iter().position(|named| *named == node);
        self.words.push(known.unwrap_or(self.nodes.len()) as u8);
        if known.is_none() {
            self.nodes.push(node);
        }
    }

    /// Replaces the numbers by smaller ones in the same order, whose neighbours differ by at most
    /// [`MAX_DIFFERENCE`].
    fn compress(&mut self) {
        self.sorted.clone_from(&self.numbers);
        self.sorted.sort_unstable();

        for number in &mut self.numbers {
            // The new number is the sum of the limited gaps below the old number.
            let mut compressed = 0;
            for pair in self.sorted.windows(2) {
                if pair[1] > *number {
                    break;
                }
                compressed += pair[1].saturating_sub(pair[0]).min(MAX_DIFFERENCE);
            }
            *number = compressed;
        }
    }

    /// Returns the hash of the whole pattern.
    fn hash(&mut self) -> u64 {
        self.bytes.clone_from(&self.words);
        self.bytes
            .extend(self.numbers.iter().flat_map(|number| number.to_le_bytes()));
        stable64(&self.bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_adapter::node::NodeId;

    fn event(from: u8, to: u8, index: i64, commit: i64) -> Event {
        let event = Event::new("Receive")
            .with("from", Value::Node(NodeId(from)))
            .with("to", Value::Node(NodeId(to)));
        event
            .with("index", Value::Int(index))
            .with("commit", Value::Int(commit))
    }

    #[test]
    fn numbers_are_compared_and_nodes_told_apart() {
        let mut patterns = EventPatterns::default();
        assert!(patterns.add(&event(0, 1, 3, 9)));
        assert!(!patterns.add(&event(0, 1, 3, 9)));
        assert!(
            !patterns.add(&event(2, 0, 100, 700)),
            "other nodes and numbers, as far apart as matters"
        );

        assert!(patterns.add(&event(0, 1, 8, 9)), "next to each other");
        assert!(patterns.add(&event(0, 1, 9, 9)), "equal");
        assert!(patterns.add(&event(0, 1, 9, 3)), "the other way round");
        assert!(patterns.add(&event(1, 1, 9, 3)), "to itself");
        assert!(!patterns.add(&event(2, 2, i64::MAX, i64::MIN)));
    }

    #[test]
    fn numbers_are_compared_in_pairs() {
        let mut patterns = EventPatterns::default();
        let of = |numbers: [i64; 3]| {
            let named = ["a", "b", "c"].into_iter().zip(numbers);
            named.fold(Event::new("Step"), |event, (name, number)| {
                event.with(name, Value::Int(number))
            })
        };

        for numbers in [[1, 1, 5], [5, 1, 1], [1, 5, 1]] {
            assert!(patterns.add(&of(numbers)), "{numbers:?}");
        }
        assert!(
            !patterns.add(&of([7, 7, 7])),
            "each two of these were equal before"
        );
    }

    #[test]
    fn sequences_count_by_their_length_and_last_item() {
        let mut patterns = EventPatterns::default();
        let of = |items: &[i64]| {
            Event::new("Apply").with(
                "entries",
                Value::Seq(items.iter().copied().map(Value::Int).collect()),
            )
        };

        assert!(patterns.add(&of(&[])));
        assert!(
            patterns.add(&of(&[1, 2])),
            "the last is as large as the sequence is long"
        );
        assert!(!patterns.add(&of(&[7, 9, 3])));
        assert!(patterns.add(&of(&[7, 9, 300])));
    }
}

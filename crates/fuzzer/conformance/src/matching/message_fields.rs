//! Finds what the code's messages and the message variables leave out.

use modelfuzz_core::state::{Message, StateReport};
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_spec::{DisjunctOptions, SentRecord};
use modelfuzz_tla::fast::{Kind, StateRef, Word, bit};
use modelfuzz_tla::value::Value as Tla;

use super::Context;
use super::compare::Comparer;
use super::network::{find_packets, kind_of};

impl Context<'_> {
    /// Notes the fields of the spec's messages that a report's messages lack. The report has led to `state`.
    pub(super) fn note_omitted_fields(&self, report: &StateReport, state: StateRef) {
        let Some(network) = self.matcher.network else {
            return;
        };

        for message in &report.sent {
            let Value::Record(fields) = &message.content else {
                continue;
            };

            // One message stands for all of its kind with as many fields.
            let kind = kind_of(fields.iter().filter_map(|(name, value)| match value {
                Value::Str(tag) | Value::Constant(tag) => Some((&**name, &**tag)),
                _ => None,
            }));
            let kind = kind.as_deref().unwrap_or("message");
            let mut examined = self.matcher.examined_messages.borrow_mut();
            if examined
                .iter()
                .any(|it| it.1 == fields.len() && it.0 == kind)
            {
                continue;
            }
            examined.push((kind.to_owned(), fields.len()));

            let packets = network.packets(self.comparer(), state);
            if let Some(packet) = find_packets(self.comparer(), &packets, message).next() {
                let add = &mut |path| _ = self.matcher.omitted_fields.borrow_mut().insert(path);
                self.comparer()
                    .add_omitted(kind, fields, packet.content, add);
            }
        }
    }

    /// Returns a variable that the user should have named, because only it gets one of these messages in the spec.
    pub(super) fn unnamed_variable(&mut self, sent: &[Message], unreported: u64) -> Option<usize> {
        // The records in other containers are not known, and only sets can be combined.
        let matcher = self.matcher;
        let network = (matcher.network).filter(|it| !it.counts_copies && !it.has_slots)?;

        let others = matcher.other_records.get_or_init(|| {
            let variables = (0..self.spec.variables().len()).fold(0, |all, it| all | bit(it));
            let options = DisjunctOptions {
                messages: variables & !network.bit(),
                ..DisjunctOptions::default()
            };
            let disjuncts = self.spec.disjuncts(options).unwrap_or_default();
            disjuncts
                .into_iter()
                .flat_map(|it| it.footprint.sends)
                .collect()
        });

        for message in sent {
            if !matcher.sent_records.iter().any(|it| self.fits(message, it)) {
                let candidates = others
                    .iter()
                    .filter(|it| bit(it.variable) & unreported & !matcher.outboxes != 0);
                if let Some(record) = candidates.into_iter().find(|it| self.fits(message, it)) {
                    return Some(record.variable);
                }
            }
        }
        None
    }

    /// Returns whether a record has a message's fields and its tags. A wrong number is a mismatch, not another kind.
    fn fits(&mut self, message: &Message, record: &SentRecord) -> bool {
        let tag = [(Text::from("type"), message.content.clone())];
        let fields = match &message.content {
            Value::Record(fields) => &fields[..],
            _ => &tag,
        };

        fields.iter().all(|(name, value)| {
            match record.fields.iter().find(|(it, _)| it.as_str() == name) {
                None => false,
                Some((_, None | Some(Tla::Int(_)))) => true,
                Some((_, Some(constant))) => {
                    let word = self.evaluator.add(constant);
                    self.comparer().matches(value, word)
                }
            }
        })
    }
}

impl Comparer<'_> {
    /// Passes on the path to each field of a record that the reported fields lack.
    fn add_omitted(
        self,
        path: &str,
        fields: &[(Text, Value)],
        record: Word,
        add: &mut dyn FnMut(String),
    ) {
        if self.evaluator.kind(record) != Kind::Record {
            return;
        }

        for (at, part) in self.evaluator.parts(record).iter().enumerate() {
            let Some(name) = self.evaluator.text(self.evaluator.key(record, at)) else {
                continue;
            };
            match fields.iter().find(|(it, _)| it == name) {
                Some((_, Value::Record(inner))) => {
                    self.add_omitted(&format!("{path}.{name}"), inner, *part, add)
                }
                Some(_) => {}
                None => add(format!("{path}.{name}")),
            }
        }
    }
}

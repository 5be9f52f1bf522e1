//! Forwards `tracing` events to the running node's trace.

use std::fmt::Debug;

use modelfuzz_core::trace::{Event, Value};
use modelfuzz_simulator::callback;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Metadata, Subscriber};

use super::vocabulary::Vocabulary;

/// A subscriber for a single `tracing` target. It disables all other events and all spans.
pub(super) struct EventSubscriber {
    pub target: String,
    pub vocabulary: Vocabulary,
}

impl Subscriber for EventSubscriber {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        !metadata.is_span() && metadata.target() == self.target
    }

    fn event(&self, logged: &tracing::Event<'_>) {
        // For example, the previous execution's nodes may log while being dropped.
        let Some(node) = callback::running_node() else {
            return;
        };

        let mut fields = Collector {
            vocabulary: &self.vocabulary,
            name: None,
            values: Vec::new(),
        };
        logged.record(&mut fields);

        // The metadata name is the macro's source location, which helps to track down the mistake.
        let mut event = Event::new(fields.name.as_deref().unwrap_or(logged.metadata().name()));

        let parameter = self.vocabulary.node_parameter(&event.name);
        if !fields.values.iter().any(|(name, _)| *name == parameter) {
            event = event.with(parameter, node);
        }
        for (name, value) in fields.values {
            event = event.with(name, value);
        }
        callback::emit(event);
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

/// The name and the fields of one event.
struct Collector<'a> {
    vocabulary: &'a Vocabulary,
    name: Option<String>,
    values: Vec<(&'static str, Value)>,
}

impl Collector<'_> {
    fn add(&mut self, field: &Field, value: impl Into<Value>) {
        let name = field.name().trim_start_matches("r#");
        self.values.push((name, value.into()));
    }
}

impl Visit for Collector<'_> {
    fn record_str(&mut self, field: &Field, text: &str) {
        match field.name() {
            "event" => self.name = Some(text.to_owned()),
            "message" if self.name.is_none() => self.name = Some(text.to_owned()),
            _ => self.add(field, self.vocabulary.field_value(text)),
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_i128(&mut self, field: &Field, value: i128) {
        self.add(field, value);
    }

    fn record_u128(&mut self, field: &Field, value: u128) {
        self.add(field, value);
    }
}

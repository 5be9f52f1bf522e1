//! Records the events of executions and groups them by name.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_adapter::trace::{Event, OBSERVATION, Text};
use modelfuzz_engine::execution::Observer;
use modelfuzz_tla::hash::Map;

/// An index into [`Recording::events`].
pub type EventId = usize;

/// An index into [`Recording::kinds`].
pub type KindId = usize;

/// An observer that records the events of executions.
#[derive(Debug, Default)]
pub struct Recorder {
    ignored: Vec<&'static str>,
    runs: Vec<Vec<Event>>,
}

impl Recorder {
    /// Creates a recorder that leaves out the events with the names in `ignored`.
    pub fn new(ignored: &[&'static str]) -> Recorder {
        Recorder {
            ignored: ignored.to_vec(),
            runs: Vec::new(),
        }
    }

    /// Starts another execution. Call this function before each execution.
    pub fn begin(&mut self) {
        self.runs.push(Vec::new());
    }

    /// Returns the events of all executions.
    pub fn finish(self) -> Recording {
        Recording::new(self.runs)
    }
}

impl Observer for Recorder {
    fn event(&mut self, event: &Event) {
        if event.name.starts_with(OBSERVATION) || self.ignored.contains(&&*event.name) {
            return;
        }

        let run = self.runs.last_mut().expect("`begin` starts an execution");
        run.push(event.clone());
    }
}

/// The events with the same name.
#[derive(Clone, Debug)]
pub struct EventKind {
    /// The name of the events.
    pub name: Text,
    /// The fields, in the order in which they first occur. An event need not have all fields.
    pub fields: Vec<Text>,
    /// The distinct events. There is at least one.
    pub events: Vec<EventId>,
    /// The number of events, with repetitions.
    pub count: usize,
}

impl EventKind {
    /// Picks an arbitrary event. The same seed always gives the same event.
    pub(crate) fn pick_event(&self, seed: usize) -> EventId {
        // The prime spreads consecutive seeds over all events.
        self.events[(seed * 7919 + 13) % self.events.len()]
    }
}

/// The events of several executions. Equal events are stored once.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    /// The kinds of events, in the order in which they first occur.
    pub kinds: Vec<EventKind>,
    /// The distinct events with their kinds.
    pub events: Vec<(KindId, Rc<Event>)>,
    /// The events of each execution.
    pub runs: Vec<Vec<EventId>>,
}

impl Recording {
    /// Groups the events of executions.
    pub fn new(runs: Vec<Vec<Event>>) -> Recording {
        let mut recording = Recording::default();
        let mut ids: Map<Rc<Event>, EventId> = Map::default();

        for events in runs {
            let mut run = Vec::new();
            for event in events {
                let id = *ids
                    .entry(Rc::new(event))
                    .or_insert_with_key(|event| recording.add_event(event));
                let kind = recording.kind_of(id);
                recording.kinds[kind].count += 1;
                run.push(id);
            }
            recording.runs.push(run);
        }

        recording
    }

    /// Stores an event that has not occurred before.
    fn add_event(&mut self, event: &Rc<Event>) -> EventId {
        let id = self.events.len();
        let kind = self.find_or_add_kind(&event.name);
        self.events.push((kind, event.clone()));

        let kind = &mut self.kinds[kind];
        kind.events.push(id);
        for (name, _) in &event.fields {
            if !kind.fields.contains(name) {
                kind.fields.push(name.clone());
            }
        }

        id
    }

    fn find_or_add_kind(&mut self, name: &Text) -> KindId {
        if let Some(kind) = self.kinds.iter().position(|kind| kind.name == *name) {
            return kind;
        }

        self.kinds.push(EventKind {
            name: name.clone(),
            fields: Vec::new(),
            events: Vec::new(),
            count: 0,
        });
        self.kinds.len() - 1
    }

    pub(crate) fn event(&self, event: EventId) -> &Event {
        &self.events[event].1
    }

    pub(crate) fn kind_of(&self, event: EventId) -> KindId {
        self.events[event].0
    }

    /// Returns the distinct events of a kind.
    pub(crate) fn events_of(&self, kind: &EventKind) -> impl Iterator<Item = &Event> {
        kind.events.iter().map(|&event| self.event(event))
    }

    /// Selects the first `count` executions. Adds more executions until each kind of event occurs
    /// in `min_per_kind` of them, if possible.
    pub(crate) fn sample(&self, count: usize, min_per_kind: usize) -> Vec<&[EventId]> {
        let mut runs_per_kind = vec![0; self.kinds.len()];
        let mut sample = Vec::new();

        for run in &self.runs {
            let kinds: BTreeSet<KindId> = run.iter().map(|&event| self.kind_of(event)).collect();
            let has_rare_kind = kinds.iter().any(|&kind| runs_per_kind[kind] < min_per_kind);

            if sample.len() < count || has_rare_kind {
                sample.push(run.as_slice());
                for kind in kinds {
                    runs_per_kind[kind] += 1;
                }
            }
        }

        sample
    }

    /// Replaces the names of events and fields by `Event1`, `field1` and so on. Values, such as
    /// the field names of records, do not change.
    pub fn anonymous(&self) -> Recording {
        let mut runs = Vec::new();
        for run in &self.runs {
            runs.push(run.iter().map(|&id| self.anonymous_event(id)).collect());
        }
        Recording::new(runs)
    }

    fn anonymous_event(&self, event: EventId) -> Event {
        let kind = self.kind_of(event);
        let mut anonymous = Event::new(format!("Event{}", kind + 1));

        for (name, value) in &self.event(event).fields {
            let index = self.kinds[kind]
                .fields
                .iter()
                .position(|field| field == name)
                .expect("a kind has all fields of its events");
            let name = format!("field{}", index + 1);
            anonymous.fields.push((name.into(), value.clone()));
        }

        anonymous
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_adapter::trace::Value;

    use super::*;

    fn event(name: &'static str, n: i64) -> Event {
        Event::new(name).with("n", Value::Int(n))
    }

    fn two_runs() -> Recording {
        let mut recorder = Recorder::new(&["Noise"]);

        recorder.begin();
        for name in ["A", "B", "Noise", "A", "observe X"] {
            recorder.event(&event(name, 1));
        }

        recorder.begin();
        recorder.event(&event("A", 2).with("extra", Value::Bool(true)));

        recorder.finish()
    }

    #[test]
    fn equal_events_are_stored_once_and_counted() {
        let recording = two_runs();
        assert_eq!(recording.runs, [vec![0, 1, 0], vec![2]]);

        let kind = &recording.kinds[0];
        assert_eq!(kind.count, 3);
        assert_eq!(kind.events, [0, 2]);
        assert_eq!(kind.fields, ["n", "extra"]);
    }

    #[test]
    fn a_sample_grows_for_rare_kinds() {
        let recording = two_runs();

        assert_eq!(recording.sample(1, 1), recording.runs[..1]);
        assert_eq!(recording.sample(1, 2), recording.runs);
    }

    #[test]
    fn anonymous_events_have_numbers_as_names() {
        assert_eq!(
            two_runs().anonymous().event(2).to_string(),
            "Event1(field1 = 2, field2 = TRUE)"
        );
    }
}

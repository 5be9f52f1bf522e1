//! Lists the actions that a kind of event may represent, with the fields for their parameters.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_adapter::trace::{self, Event, Fields, Text};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::value::Value;

use crate::actions::{Actions, ParamType, common_type};
use crate::forms::{Form, FormId};
use crate::names::similarity;
use crate::recording::{EventKind, Recording};
use crate::session::SpecSession;

/// The bits for an action that has the name of the event.
const ACTION_NAME_BITS: f64 = 16.0;

/// The bits for a parameter that has the name of its field.
const PARAM_NAME_BITS: f64 = 4.0;

/// The bits for a parameter that is a whole field of the event.
const WHOLE_FIELD_BITS: f64 = 0.5;

/// The cost of a parameter that is a part of a record. All costs are in bits.
const RECORD_PART_COST: f64 = 2.0;

/// The cost of a parameter that the event does not give.
const MISSING_PARAM_COST: f64 = 2.0;

/// The cost of each definition between the next-state relation and the action.
const DEPTH_COST: f64 = 0.5;

/// The cost of an action that the next-state relation does not call.
const NOT_CALLED_COST: f64 = 4.0;

/// The cost of an event that changes nothing.
const STUTTERING_COST: f64 = 2.0;

/// The result of `Value::kind` for a node.
const NODE_TYPE: &str = "a model value";

/// The maximum number of candidates for one kind of event.
const MAX_CANDIDATES: usize = 20_000;

/// The origin of a parameter: a field of an event such as `m`, or a part such as `m.source`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Source {
    /// An index into [`EventKind::fields`].
    pub field: usize,
    /// The field of the record, or `None` for the whole value.
    part: Option<Text>,
}

impl Source {
    fn whole(field: usize) -> Source {
        Source { field, part: None }
    }

    /// Returns the value in an event, if the event has the field.
    fn read<'e>(&self, event: &'e Event, kind: &EventKind) -> Option<&'e trace::Value> {
        let value = event.field(&kind.fields[self.field])?;
        match &self.part {
            None => Some(value),
            Some(part) => Fields::from_record(value).get(part),
        }
    }

    /// Returns the value in an event as a TLA+ value.
    pub(crate) fn value(
        &self,
        session: &SpecSession,
        event: &Event,
        kind: &EventKind,
    ) -> Option<Value> {
        session.convert(self.read(event, kind)?)
    }

    /// Returns the source as TLA+.
    pub(crate) fn render(&self, kind: &EventKind) -> String {
        let field = &kind.fields[self.field];
        match &self.part {
            None => field.to_string(),
            Some(part) => format!("{field}.{part}"),
        }
    }
}

/// An action that a kind of event may represent.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Candidate {
    pub form: FormId,
    /// The sources of the given parameters.
    pub sources: Vec<Source>,
    /// The plausibility of the candidate before any event is tried, in bits.
    pub prior: f64,
}

impl Candidate {
    fn new(actions: &Actions, kind: &EventKind, form: FormId, sources: Vec<Source>) -> Candidate {
        Candidate {
            form,
            prior: prior(kind, &actions.forms[form], &sources),
            sources,
        }
    }

    /// Returns the arguments for an event, if the event has all of them.
    pub(crate) fn args(
        &self,
        session: &SpecSession,
        event: &Event,
        kind: &EventKind,
    ) -> Option<Vec<Value>> {
        self.sources
            .iter()
            .map(|source| source.value(session, event, kind))
            .collect()
    }

    /// Returns the candidate as TLA+.
    pub(crate) fn render(&self, actions: &Actions, kind: &EventKind) -> String {
        let args: Vec<String> = self
            .sources
            .iter()
            .map(|source| source.render(kind))
            .collect();

        // Each field may become a parameter of the suggested operator.
        let reserved = kind.fields.iter().map(|name| Rc::from(&**name)).collect();
        actions.render(self.form, &args, &reserved)
    }
}

/// Rates a candidate by its names and by its simplicity.
fn prior(kind: &EventKind, form: &Form, sources: &[Source]) -> f64 {
    let mut bits = 0.0;

    for (&param, source) in form.given.iter().zip(sources) {
        let source_bits = match source.part {
            None => WHOLE_FIELD_BITS,
            Some(_) => -RECORD_PART_COST,
        };
        let name_bits = PARAM_NAME_BITS * similarity(&form.params[param], &source.render(kind));
        bits += source_bits + name_bits;
    }
    bits += ACTION_NAME_BITS * similarity(&kind.name, &form.action);

    bits -= match form.depth {
        Some(depth) => DEPTH_COST * depth as f64,
        None => NOT_CALLED_COST,
    };
    bits -= MISSING_PARAM_COST * (form.params.len() - form.given.len()) as f64;
    if form.is_stuttering() {
        bits -= STUTTERING_COST;
    }

    bits
}

/// Returns the candidates for a kind of event. An action with the same name and parameters is the
/// only candidate.
pub(crate) fn candidates(
    actions: &Actions,
    recording: &Recording,
    kind: &EventKind,
) -> Vec<Candidate> {
    match candidate_by_name(actions, kind) {
        Some(candidate) => vec![candidate],
        None => candidates_by_type(actions, recording, kind),
    }
}

/// Returns the action with the name of the event, if each parameter has the name of a field.
pub(crate) fn candidate_by_name(actions: &Actions, kind: &EventKind) -> Option<Candidate> {
    let form = actions
        .forms
        .iter()
        .position(|form| *form.action == *kind.name && form.gives_all_params())?;

    let mut sources = Vec::new();
    for param in &actions.forms[form].params {
        let field = kind.fields.iter().position(|field| **field == **param)?;
        sources.push(Source::whole(field));
    }

    Some(Candidate::new(actions, kind, form, sources))
}

/// Returns all candidates whose sources have suitable types. Leaves out the actions that already
/// belong to a kind of event by their name.
pub(crate) fn candidates_by_type(
    actions: &Actions,
    recording: &Recording,
    kind: &EventKind,
) -> Vec<Candidate> {
    let taken: Set<&str> = recording
        .kinds
        .iter()
        .filter(|kind| candidate_by_name(actions, kind).is_some())
        .map(|kind| &*kind.name)
        .collect();

    let mut enumeration = Enumeration {
        actions,
        kind,
        sources: &typed_sources(&actions.session, recording, kind),
        candidates: Vec::new(),
    };
    for (id, form) in actions.forms.iter().enumerate() {
        if !taken.contains(&*form.action) {
            enumeration.complete(id, &mut Vec::new());
        }
    }

    enumeration.candidates
}

/// A depth-first enumeration of the ways to assign sources to parameters.
struct Enumeration<'a> {
    actions: &'a Actions,
    kind: &'a EventKind,
    sources: &'a [TypedSource],
    candidates: Vec<Candidate>,
}

impl Enumeration<'_> {
    /// Adds each candidate whose first parameters have the sources in `chosen`.
    fn complete(&mut self, id: FormId, chosen: &mut Vec<Source>) {
        if self.candidates.len() >= MAX_CANDIDATES {
            return;
        }

        let form = &self.actions.forms[id];
        let Some(&param) = form.given.get(chosen.len()) else {
            let candidate = Candidate::new(self.actions, self.kind, id, chosen.clone());
            self.candidates.push(candidate);
            return;
        };

        let param_type = &self.actions.param_types[&form.action][param];
        for typed in self.sources {
            if typed.fits(param_type) && !chosen.contains(&typed.source) {
                chosen.push(typed.source.clone());
                self.complete(id, chosen);
                chosen.pop();
            }
        }
    }
}

/// A source with the properties that all its recorded values share.
struct TypedSource {
    source: Source,
    record_fields: BTreeSet<Text>,
    value_type: Option<&'static str>,
}

impl TypedSource {
    fn fits(&self, param: &ParamType) -> bool {
        if param.value_type.is_some() && param.value_type != self.value_type {
            return false;
        }

        // One field is enough, because an action may read other fields for other types of message.
        let wanted = &param.record_fields;
        wanted.is_empty()
            || wanted
                .iter()
                .any(|name| self.record_fields.contains(&**name))
    }
}

/// Returns the sources of a kind: its fields, and the nodes in its records.
fn typed_sources(
    session: &SpecSession,
    recording: &Recording,
    kind: &EventKind,
) -> Vec<TypedSource> {
    let mut sources = Vec::new();

    for field in 0..kind.fields.len() {
        let source = Source::whole(field);
        let values: Vec<Value> = recording
            .events_of(kind)
            .filter_map(|event| source.value(session, event, kind))
            .collect();
        sources.push(TypedSource {
            source,
            record_fields: common_record_fields(recording, kind, field),
            value_type: common_type(&values),
        });
    }

    for source in node_sources(recording, kind) {
        if source.part.is_some() {
            sources.push(TypedSource {
                source,
                record_fields: BTreeSet::new(),
                value_type: Some(NODE_TYPE),
            });
        }
    }

    sources.retain(|typed| !session.is_reserved(&kind.fields[typed.source.field]));
    sources
}

/// Returns the sources that are a node in every event of a kind.
pub(crate) fn node_sources(recording: &Recording, kind: &EventKind) -> Vec<Source> {
    let mut sources = Vec::new();
    for field in 0..kind.fields.len() {
        sources.push(Source::whole(field));
        for part in common_record_fields(recording, kind, field) {
            sources.push(Source {
                field,
                part: Some(part),
            });
        }
    }

    sources.retain(|source| {
        recording
            .events_of(kind)
            .all(|event| matches!(source.read(event, kind), Some(trace::Value::Node(_))))
    });
    sources
}

/// Returns the record fields that all values of an event's field have.
fn common_record_fields(recording: &Recording, kind: &EventKind, field: usize) -> BTreeSet<Text> {
    recording
        .events_of(kind)
        .filter_map(|event| event.field(&kind.fields[field]))
        .map(record_fields)
        .reduce(|common, names| &common & &names)
        .expect("each field of a kind occurs in an event")
}

fn record_fields(value: &trace::Value) -> BTreeSet<Text> {
    match value {
        trace::Value::Record(fields) => fields.iter().map(|(name, _)| name.clone()).collect(),
        _ => BTreeSet::new(),
    }
}

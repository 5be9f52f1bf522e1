//! Lists the actions that a kind of event may represent, with the fields that give their parameters.

use std::rc::Rc;

use modelfuzz_adapter::trace::{Event, Fields, Text, Value as Seen};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::value::Value;

use crate::forms::Form;
use crate::recording::{EventKind, Recording};
use crate::session::SpecSession;

/// The origin of a parameter: a field of an event, or a field of a record in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The index of the field among those of the kind.
    pub field: usize,
    /// The field of the record, or `None` for the whole value.
    pub part: Option<Text>,
}

/// An action that a kind of event may represent.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// The index of the form.
    pub form: usize,
    /// The sources of the given parameters.
    pub sources: Vec<Source>,
    /// How well the names match, in bits.
    pub prior: f64,
}

/// All sources that a kind of event has.
pub struct Sources {
    all: Vec<KnownSource>,
}

/// A source, the record fields that all of its values have, and the type of its values if they have only one.
type KnownSource = (Source, Option<Set<Text>>, Option<&'static str>);

/// The bits for equal names: of an event and an action, and of a field and a parameter.
const NAME_BITS: f64 = 16.0;
const PARAM_BITS: f64 = 4.0;

/// The cost of an event that changes nothing, in bits.
const NO_CHANGE_COST: f64 = 2.0;

/// The cost of a parameter that the event does not give, in bits.
const MISSING_PARAM_COST: f64 = 2.0;

/// The type of values that are nodes.
const NODE: &str = "a model value";

/// The maximum number of candidates for one kind of event.
const MAX_CANDIDATES: usize = 20_000;

impl Source {
    pub fn of<'e>(&self, event: &'e Event, kind: &EventKind) -> Option<&'e Seen> {
        let value = event.field(kind.fields.get(self.field)?)?;
        match &self.part {
            None => Some(value),
            Some(part) => Fields::from_record(value).get(part),
        }
    }

    /// Returns the source as TLA+, such as `m.term`.
    pub fn show(&self, kind: &EventKind) -> String {
        let field = kind.fields.get(self.field).map_or("", |field| field);
        match &self.part {
            None => field.to_owned(),
            Some(part) => format!("{field}.{part}"),
        }
    }
}

impl Sources {
    /// Finds the sources of a kind: its fields, and nodes in records.
    pub fn of(session: &mut SpecSession, recording: &Recording, kind: &EventKind) -> Sources {
        let events: Vec<&Event> = kind
            .events
            .iter()
            .filter_map(|event| recording.events.get(*event))
            .map(|(_, event)| &**event)
            .collect();
        let mut all = Vec::new();
        let free: Vec<usize> = (0..kind.fields.len())
            .filter(|field| !is_reserved(session, kind, *field))
            .collect();
        for field in free {
            let source = Source { field, part: None };
            let names = common_fields(events.iter().filter_map(|event| source.of(event, kind)));
            let mut kinds = events
                .iter()
                .filter_map(|event| session.convert(source.of(event, kind)?))
                .map(|value| value.kind());
            let first = kinds.next();
            let one = first.filter(|first| kinds.all(|kind| kind == *first));
            all.push((source, names, one));
        }
        let parts = nodes(recording, kind)
            .into_iter()
            .filter(|source| source.part.is_some());
        let parts: Vec<Source> = parts
            .filter(|source| !is_reserved(session, kind, source.field))
            .collect();
        all.extend(parts.into_iter().map(|source| (source, None, Some(NODE))));
        Sources { all }
    }
}

/// Returns whether the name of a field has a meaning in the spec, so that no parameter can have the name.
pub fn is_reserved(session: &SpecSession, kind: &EventKind, field: usize) -> bool {
    kind.fields
        .get(field)
        .is_some_and(|name| session.is_reserved(name))
}

/// Returns the sources whose values are nodes.
pub fn nodes(recording: &Recording, kind: &EventKind) -> Vec<Source> {
    let events: Vec<&Event> = kind
        .events
        .iter()
        .filter_map(|event| recording.events.get(*event))
        .map(|(_, event)| &**event)
        .collect();
    let mut nodes = Vec::new();
    for field in 0..kind.fields.len() {
        let whole = Source { field, part: None };
        let names = common_fields(events.iter().filter_map(|event| whole.of(event, kind)));
        let mut parts: Vec<Text> = names.into_iter().flatten().collect();
        parts.sort();
        nodes.push(whole);
        nodes.extend(parts.into_iter().map(|part| Source {
            field,
            part: Some(part),
        }));
    }
    nodes.retain(|source| {
        events
            .iter()
            .all(|event| matches!(source.of(event, kind), Some(Seen::Node(_))))
    });
    nodes
}

/// Returns the record fields that all values have, or `None` if a value is not a record.
fn common_fields<'e>(values: impl Iterator<Item = &'e Seen>) -> Option<Set<Text>> {
    let mut common_fields: Option<Set<Text>> = None;
    for value in values {
        let Seen::Record(fields) = value else {
            return None;
        };
        let names: Set<Text> = fields.iter().map(|(name, _)| name.clone()).collect();
        common_fields = Some(match common_fields {
            None => names,
            Some(mut known) => {
                known.retain(|name| names.contains(name));
                known
            }
        });
    }
    common_fields
}

/// Returns the candidates for a kind of event. If the spec has an action with the same name and parameters, it is the
/// only one.
pub fn candidates(
    session: &mut SpecSession,
    recording: &Recording,
    kind: &EventKind,
) -> Vec<Candidate> {
    by_name(session, kind).map_or_else(
        || all_candidates(session, recording, kind),
        |named| vec![named],
    )
}

/// Returns the candidates for a kind of event without regard to its name. Actions that have the names of other kinds
/// are left out.
pub fn all_candidates(
    session: &mut SpecSession,
    recording: &Recording,
    kind: &EventKind,
) -> Vec<Candidate> {
    let sources = Sources::of(session, recording, kind);
    let named = recording
        .kinds
        .iter()
        .filter_map(|other| by_name(session, other));
    let named: Set<usize> = named.map(|candidate| candidate.form).collect();
    let is_named = |action: &str| {
        named.iter().any(|form| {
            session
                .forms
                .get(*form)
                .is_some_and(|form| *form.action == *action)
        })
    };
    let mut found = Vec::new();
    for (number, form) in session
        .forms
        .iter()
        .enumerate()
        .filter(|(_, form)| !is_named(&form.action))
    {
        let mut chosen = Vec::new();
        extend(
            session,
            kind,
            &sources,
            (number, form),
            &mut chosen,
            &mut found,
        );
    }
    found
}

/// Returns the action that has the name of the event, if each of its parameters has the name of a field.
pub fn by_name(session: &SpecSession, kind: &EventKind) -> Option<Candidate> {
    let whole = |form: &Form| *form.action == *kind.name && form.given.len() == form.params.len();
    let (number, form) = session
        .forms
        .iter()
        .enumerate()
        .find(|(_, form)| whole(form))?;
    let source = |param: &Rc<str>| {
        let field = kind.fields.iter().position(|field| **field == **param)?;
        Some(Source { field, part: None })
    };
    let sources: Option<Vec<Source>> = form.params.iter().map(source).collect();
    let sources = sources?;
    Some(Candidate {
        form: number,
        prior: prior(kind, form, &sources),
        sources,
    })
}

/// Adds a candidate for each choice of sources for the remaining parameters.
fn extend(
    session: &SpecSession,
    kind: &EventKind,
    sources: &Sources,
    (number, form): (usize, &Form),
    chosen: &mut Vec<Source>,
    found: &mut Vec<Candidate>,
) {
    if found.len() >= MAX_CANDIDATES {
        return;
    }
    let Some(param) = form.given.get(chosen.len()) else {
        let prior = prior(kind, form, chosen);
        found.push(Candidate {
            form: number,
            sources: chosen.clone(),
            prior,
        });
        return;
    };
    let required_fields = session
        .required_fields
        .get(&form.action)
        .and_then(|required_fields| required_fields.get(*param));
    let needed = session
        .kinds
        .get(&form.action)
        .and_then(|kinds| kinds.get(*param))
        .copied()
        .flatten();
    for (source, fields, kind_of) in &sources.all {
        let fits = required_fields.is_none_or(|required_fields| {
            required_fields.is_empty()
                || fields
                    .as_ref()
                    .is_some_and(|known| required_fields.iter().any(|need| known.contains(&**need)))
        });
        let of_kind = needed.is_none_or(|needed| *kind_of == Some(needed));
        if fits && of_kind && !chosen.contains(source) {
            chosen.push(source.clone());
            extend(session, kind, sources, (number, form), chosen, found);
            chosen.pop();
        }
    }
}

fn prior(kind: &EventKind, form: &Form, chosen: &[Source]) -> f64 {
    let names = NAME_BITS * similarity(&kind.name, &form.action);
    let params = form.given.iter().zip(chosen).map(|(place, source)| {
        let param = form.params.get(*place).map_or("", |param| param);
        let part = if source.part.is_some() { -2.0 } else { 0.5 };
        part + PARAM_BITS * similarity(param, &source.show(kind))
    });
    let far = form.depth.map_or(4.0, |depth| depth as f64 * 0.5);
    let unsaid =
        MISSING_PARAM_COST * (form.params.len() - form.given.len().min(form.params.len())) as f64;
    names + params.sum::<f64>()
        - far
        - unsaid
        - if form.action.is_empty() {
            NO_CHANGE_COST
        } else {
            0.0
        }
}

/// Returns the parameters that an event gives to a candidate, if it has all of them.
pub fn values(
    session: &mut SpecSession,
    event: &Event,
    kind: &EventKind,
    candidate: &Candidate,
) -> Option<Vec<Value>> {
    candidate
        .sources
        .iter()
        .map(|source| {
            source
                .of(event, kind)
                .and_then(|value| session.convert(value))
        })
        .collect()
}

/// Returns a candidate as TLA+.
pub fn show(session: &SpecSession, kind: &EventKind, candidate: &Candidate) -> String {
    let names: Vec<Rc<str>> = candidate
        .sources
        .iter()
        .map(|source| Rc::from(source.show(kind)))
        .collect();
    let reserved: Vec<Rc<str>> = kind.fields.iter().map(|field| Rc::from(&**field)).collect();
    session.show(candidate.form, &names, &reserved)
}

/// Splits a name into words in lower case. `HandleVoteRequest` and `handle_vote_request` have the same words.
fn words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut last = '_';
    for letter in name.chars() {
        let begins = !last.is_alphanumeric() || (letter.is_uppercase() && !last.is_uppercase());
        if letter.is_alphanumeric() {
            match words.last_mut() {
                Some(word) if !begins => word.extend(letter.to_lowercase()),
                _ => words.push(letter.to_lowercase().collect()),
            }
        }
        last = letter;
    }
    words
}

/// Compares two words: 1 for equal words, less for a common prefix, as in `Synced` and `Sync`, otherwise 0.
fn word_similarity(a: &str, b: &str) -> f64 {
    let common = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
    let longest = a.chars().count().max(b.chars().count());
    if a == b {
        1.0
    } else if common >= 3 {
        0.9 * common as f64 / longest as f64
    } else {
        0.0
    }
}

/// Compares two names, from 0 for no common words to 1 for the same words.
pub fn similarity(a: &str, b: &str) -> f64 {
    let (a, b) = (words(a), words(b));
    let best = |word: &String, others: &[String]| {
        others
            .iter()
            .map(|other| word_similarity(word, other))
            .fold(0.0, f64::max)
    };
    let total: f64 = a.iter().map(|word| best(word, &b)).sum::<f64>()
        + b.iter().map(|word| best(word, &a)).sum::<f64>();
    match a.len() + b.len() {
        0 => 0.0,
        count => total / count as f64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_by_their_words() {
        assert_eq!(words("HandleVoteRequest"), ["handle", "vote", "request"]);
        assert_eq!(similarity("HandleVoteRequest", "handle_vote_request"), 1.0);
        assert_eq!(similarity("Apply", "Timeout"), 0.0);
        assert!(similarity("Restarted", "Restart") > 0.6);
        assert!(
            similarity("HandleAppendResponse", "HandleAppendRequest")
                < similarity("Synced", "Sync") + 0.5
        );
        assert!(
            similarity("ReceiveVoteRequest", "HandleVoteRequest")
                > similarity("ReceiveVoteRequest", "Sync")
        );
    }
}

//! Finds fields of events that equal a term about the state, such as `index = Len(log[i])`.
//!
//! These fields give equations for the suggested operators. They also show whether the spec and the
//! system are in the same state, even if a wrong hypothesis explains all events.

use std::rc::Rc;

use modelfuzz_adapter::trace::Text;
use modelfuzz_tla::State;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::value::Value;

use crate::candidates::{Source, node_sources};
use crate::names::similarity;
use crate::recording::{EventId, KindId, Recording};
use crate::terms::{TermValues, Terms};

/// The minimum number of steps for a result.
const MIN_STEPS: usize = 8;

/// The maximum number of steps in which all terms are evaluated.
const MAX_ROWS: usize = 400;

/// A term is dropped early if it equals the field in fewer than half of this number of steps.
const TRIAL_ROWS: usize = 16;

/// The number of unrelated steps with which each step is compared, to measure equality by chance.
const SHIFTS: usize = 4;

/// The cost of naming the term that a field equals, in bits.
const TERM_COST: f64 = 12.0;

/// A step of the spec that represents an event.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub event: EventId,
    pub before: State,
    pub after: State,
}

/// The TLA+ values of an event.
struct EventValues {
    /// The value of each field of the kind, if the event has the field.
    fields: Vec<Option<Value>>,
    /// The value of each source that is a node.
    nodes: Vec<Option<Value>>,
}

impl EventValues {
    /// Compares a field with a value. A missing value equals nothing.
    fn field_equals(&self, field: usize, value: Option<&Value>) -> bool {
        value.is_some() && self.fields[field].as_ref() == value
    }
}

/// The values of an event, and the values of all terms before and after the event.
struct Row {
    event: Rc<EventValues>,
    before: TermValues,
    after: TermValues,
}

impl Row {
    fn value(&self, column: Column) -> Option<&Value> {
        let values = if column.primed {
            &self.after
        } else {
            &self.before
        };
        column.select_node(values[column.term].as_ref()?, &self.event)
    }
}

/// A term for one node of the event, before or after the step.
#[derive(Clone, Copy)]
struct Column {
    term: usize,
    /// An index into [`EventValues::nodes`], if the term has a node.
    node: Option<usize>,
    primed: bool,
}

impl Column {
    /// Applies the value of the term to the node that the event names.
    fn select_node<'v>(self, value: &'v Value, event: &EventValues) -> Option<&'v Value> {
        match self.node {
            None => Some(value),
            Some(node) => value.apply(event.nodes[node].as_ref()?),
        }
    }
}

/// A comparison of the fields of events with terms about the state.
pub(crate) struct Correlations<'a> {
    recording: &'a Recording,
    terms: Terms,
    /// The sources of each kind that are nodes.
    nodes: Vec<Vec<Source>>,
    event_values: Map<EventId, Rc<EventValues>>,
}

impl<'a> Correlations<'a> {
    pub(crate) fn new(recording: &'a Recording, terms: Terms) -> Correlations<'a> {
        let nodes = recording
            .kinds
            .iter()
            .map(|kind| node_sources(recording, kind))
            .collect();

        Correlations {
            recording,
            terms,
            nodes,
            event_values: Map::default(),
        }
    }

    /// Measures how well the states of these steps predict the `fields` of a kind, in bits.
    pub(crate) fn bits(&mut self, kind: KindId, steps: &[Step], fields: &[usize]) -> f64 {
        if steps.len() < MIN_STEPS {
            return 0.0;
        }
        let rows = self.rows(steps);
        let columns = self.columns(kind);

        // If `term = currentTerm[i]` counts, then `i` is an input and must not count as predicted.
        // So the fields with nodes come last.
        let mut fields = fields.to_vec();
        fields.sort_by_key(|&field| self.nodes[kind].iter().any(|node| node.field == field));

        let mut inputs = Set::default();
        let mut sum = 0.0;
        for field in fields {
            if inputs.contains(&field) {
                continue;
            }

            let best = columns
                .iter()
                .filter(|&&column| self.node_field(kind, column) != Some(field))
                .map(|&column| (column, information_gain(&rows, field, column)))
                .max_by(|(_, a), (_, b)| a.total_cmp(b));
            let Some((column, gain)) = best else {
                continue;
            };

            let bits = gain * steps.len() as f64 - TERM_COST;
            if bits > 0.0 {
                inputs.extend(self.node_field(kind, column));
                sum += bits;
            }
        }
        sum
    }

    /// Returns the equations for a field that hold in all steps, simplest first. The equations do
    /// not use the `reserved` fields.
    pub(crate) fn equations(
        &mut self,
        kind: KindId,
        field: usize,
        steps: &[Step],
        reserved: &[Text],
    ) -> Vec<String> {
        let names = &self.recording.kinds[kind].fields;

        // A constant field would equal many terms by chance.
        let rows = self.rows(steps);
        if rows.len() < MIN_STEPS || is_constant(&rows, field) {
            return Vec::new();
        }

        let mut found = Set::default();
        let mut terms = Vec::new();
        for column in self.columns(kind) {
            if let Some(node) = self.node_field(kind, column)
                && reserved.contains(&names[node])
            {
                continue;
            }

            // An equation for one node is enough.
            if !found.contains(&(column.term, column.primed))
                && count_equal(&rows, field, column) == rows.len()
                && self.always_equal(steps, field, column)
            {
                found.insert((column.term, column.primed));
                terms.push(self.render(kind, column));
            }
        }

        let name = &names[field];
        terms.sort_by(|a, b| complexity(name, a).total_cmp(&complexity(name, b)));
        terms
            .iter()
            .map(|term| format!("{name} = {term}"))
            .collect()
    }

    /// Returns whether a field equals a term in every step, not only in the sample of rows.
    fn always_equal(&mut self, steps: &[Step], field: usize, column: Column) -> bool {
        for step in steps {
            let state = if column.primed {
                &step.after
            } else {
                &step.before
            };
            let Some(value) = self.terms.eval(column.term, state) else {
                return false;
            };

            let event = self.event_values(step.event);
            if !event.field_equals(field, column.select_node(&value, &event)) {
                return false;
            }
        }
        true
    }

    /// Evaluates all terms on a sample of the steps.
    fn rows(&mut self, steps: &[Step]) -> Vec<Row> {
        let mut rows = Vec::new();
        for step in sample_evenly(steps, MAX_ROWS) {
            rows.push(Row {
                event: self.event_values(step.event),
                before: self.terms.eval_all(&step.before),
                after: self.terms.eval_all(&step.after),
            });
        }
        rows
    }

    /// Returns each term for each node that the events of a kind name.
    fn columns(&self, kind: KindId) -> Vec<Column> {
        let mut columns = Vec::new();

        for primed in [false, true] {
            for term in 0..self.terms.all.len() {
                let mut column = Column {
                    term,
                    node: None,
                    primed,
                };
                if !self.terms.all[term].has_node {
                    columns.push(column);
                    continue;
                }

                for node in 0..self.nodes[kind].len() {
                    column.node = Some(node);
                    columns.push(column);
                }
            }
        }

        columns
    }

    fn event_values(&mut self, id: EventId) -> Rc<EventValues> {
        if let Some(values) = self.event_values.get(&id) {
            return values.clone();
        }

        let session = &self.terms.session;
        let event = self.recording.event(id);
        let kind_id = self.recording.kind_of(id);
        let kind = &self.recording.kinds[kind_id];

        let fields = kind
            .fields
            .iter()
            .map(|name| session.field_value(event, name))
            .collect();
        let nodes = self.nodes[kind_id]
            .iter()
            .map(|node| node.value(session, event, kind))
            .collect();

        let values = Rc::new(EventValues { fields, nodes });
        self.event_values.insert(id, values.clone());
        values
    }

    /// Returns the field that names the node of a column.
    fn node_field(&self, kind: KindId, column: Column) -> Option<usize> {
        Some(self.nodes[kind][column.node?].field)
    }

    fn render(&self, kind: KindId, column: Column) -> String {
        let node = column
            .node
            .map(|node| self.nodes[kind][node].render(&self.recording.kinds[kind]));
        self.terms.all[column.term].render(node.as_deref(), column.primed)
    }
}

/// Selects at most `max` items at equal distances.
pub(crate) fn sample_evenly<T>(items: &[T], max: usize) -> impl Iterator<Item = &T> {
    let stride = items.len().div_ceil(max).max(1);
    items.iter().step_by(stride)
}

/// Rates a term for a field. A prime weighs most, then a different name, then the length.
fn complexity(field: &str, term: &str) -> f64 {
    let prime_cost = if term.contains('\'') { 1000.0 } else { 0.0 };
    prime_cost - 100.0 * similarity(field, term) + term.len() as f64
}

fn is_constant(rows: &[Row], field: usize) -> bool {
    let mut values = rows
        .iter()
        .filter_map(|row| row.event.fields[field].as_ref());
    let first = values.next();
    values.all(|value| Some(value) == first)
}

/// Counts the rows in which a field equals a term. Returns 0 if most of the first rows differ.
fn count_equal(rows: &[Row], field: usize, column: Column) -> usize {
    let mut count = 0;
    for (index, row) in rows.iter().enumerate() {
        if row.event.field_equals(field, row.value(column)) {
            count += 1;
        }
        if index == TRIAL_ROWS && count * 2 < TRIAL_ROWS {
            return 0;
        }
    }
    count
}

/// Estimates the result of [`count_equal`] if the field and the term were independent. Compares
/// the term in each row with the field in other rows.
fn count_equal_by_chance(rows: &[Row], field: usize, column: Column) -> f64 {
    let mut count = 0;

    for shift in 1..=SHIFTS {
        let offset = rows.len() * shift / (SHIFTS + 1) + 1;
        for (index, row) in rows.iter().enumerate() {
            let other = &rows[(index + offset) % rows.len()];
            if other.event.field_equals(field, row.value(column)) {
                count += 1;
            }
        }
    }

    f64::from(count) / SHIFTS as f64
}

/// Measures how many bits per step a term saves when it predicts the value of a field.
fn information_gain(rows: &[Row], field: usize, column: Column) -> f64 {
    let equal = count_equal(rows, field, column);
    if equal == 0 {
        return 0.0;
    }

    // The added constants keep both rates above 0 and below 1, so that the logarithms are finite.
    let total = rows.len() as f64 + 1.0;
    let rate = equal as f64 / total;
    let chance = (count_equal_by_chance(rows, field, column) + 0.5) / total;
    if rate <= chance {
        return 0.0;
    }

    // This is the Kullback-Leibler divergence of the two rates.
    rate * (rate / chance).log2() + (1.0 - rate) * ((1.0 - rate) / (1.0 - chance)).log2()
}

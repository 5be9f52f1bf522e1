//! Finds fields of events that always equal an expression about the state, such as `Len(log[i])`.
//!
//! Such fields give equations for the suggested operators. They also show whether the spec and the system are in the
//! same state, even if a hypothesis explains all events.

use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ExprId, LoadError, Spec, State};

use crate::candidates::{Source, nodes, similarity};
use crate::recording::{EventKind, Recording};
use crate::session::SpecSession;

/// The minimum number of steps for a result, and the maximum number that is evaluated.
const MIN_STEPS: usize = 8;
const MAX_STEPS: usize = 400;

/// A term is dropped if it equals a field in fewer than half of this number of steps.
const FIRST_STEPS: usize = 16;

/// The number of shifts, plus one, that are used to measure how often a field equals a term by chance.
const PARTS: usize = 5;

/// The cost of naming the term that a field equals, in bits.
const TERM_COST: f64 = 12.0;

/// A step of the spec that represents an event.
#[derive(Clone, Debug)]
pub struct Step {
    /// The index of the event.
    pub event: usize,
    /// The states before and after the step.
    pub states: [State; 2],
}

/// The TLA+ values of an event: those of its fields, and those of its sources that are nodes.
struct EventValues {
    fields: Vec<Option<Value>>,
    nodes: Vec<Option<Value>>,
}

/// The values of an event, and those of all terms before and after it.
struct Row {
    event_values: Rc<EventValues>,
    around: [Values; 2],
}

/// A term with the node that it is about, before or after the step.
#[derive(Clone, Copy)]
struct NodeTerm {
    term: usize,
    node: Option<usize>,
    after: bool,
}

impl NodeTerm {
    fn of<'r>(&self, row: &'r Row) -> Option<&'r Value> {
        let [before, after] = &row.around;
        self.at(
            if self.after { after } else { before }
                .get(self.term)?
                .as_ref()?,
            &row.event_values,
        )
    }

    /// Returns the value of the term for the node that the event names.
    fn at<'v>(&self, value: &'v Value, event_values: &EventValues) -> Option<&'v Value> {
        match self.node {
            None => Some(value),
            Some(node) => value.apply(event_values.nodes.get(node)?.as_ref()?),
        }
    }
}

/// Compares the fields of events with terms about the state.
pub struct FieldCorrelations {
    terms: Terms,
    event_values: Map<usize, Rc<EventValues>>,
    nodes: Map<usize, Rc<[Source]>>,
}

impl FieldCorrelations {
    /// Creates a comparison with these terms.
    pub fn new(terms: Terms) -> FieldCorrelations {
        FieldCorrelations {
            terms,
            event_values: Map::default(),
            nodes: Map::default(),
        }
    }

    /// Measures how much the fields of a kind depend on the states of these steps, in bits. A field that selects the
    /// node of a term does not count itself, so such fields come last.
    pub fn bits(
        &mut self,
        recording: &Recording,
        kind: usize,
        steps: &[Step],
        fields: &[usize],
    ) -> f64 {
        let rows = self.rows(recording, kind, steps);
        let node_terms = self.node_terms(recording, kind);
        let nodes: Vec<usize> = self
            .nodes(recording, kind)
            .iter()
            .map(|source| source.field)
            .collect();
        let (last, first): (Vec<usize>, Vec<usize>) =
            fields.iter().partition(|field| nodes.contains(field));
        let (mut known, mut sum) = (Set::default(), 0.0);
        for field in first
            .into_iter()
            .chain(last)
            .filter(|_| rows.len() >= MIN_STEPS)
        {
            let node = |node_term: &NodeTerm| nodes.get(node_term.node?).copied();
            let others = node_terms
                .iter()
                .filter(|node_term| node(node_term) != Some(field));
            let all = others.map(|node_term| {
                (
                    information_gain(&rows, field, *node_term) * steps.len() as f64 - TERM_COST,
                    node(node_term),
                )
            });
            let best = all
                .max_by(|a, b| a.0.total_cmp(&b.0))
                .filter(|(bits, _)| *bits > 0.0);
            if let Some((bits, node)) = best.filter(|_| !known.contains(&field)) {
                known.extend(node);
                sum += bits;
            }
        }
        sum
    }

    /// Returns, for each field, the equations that hold in all steps, simplest first. They do not use fields whose
    /// names are reserved.
    pub fn equations(
        &mut self,
        recording: &Recording,
        kind: usize,
        steps: &[Step],
        (fields, is_reserved): (&[usize], &dyn Fn(usize) -> bool),
    ) -> Vec<(usize, Vec<String>)> {
        let Some(known) = recording.kinds.get(kind) else {
            return Vec::new();
        };
        let rows = self.rows(recording, kind, steps);
        let nodes = self.nodes(recording, kind);
        let mut node_terms = self.node_terms(recording, kind);
        node_terms.retain(|node_term| {
            node_term
                .node
                .and_then(|node| nodes.get(node))
                .is_none_or(|source| !is_reserved(source.field))
        });
        let mut found = Vec::new();
        for field in fields {
            let name = known.fields.get(*field).map_or("", |name| name);
            let mut equations: Vec<String> = Vec::new();
            let mut last = None;
            for node_term in node_terms.iter().filter(|_| varies(&rows, *field)) {
                // An equation for one node is enough.
                if last != Some((node_term.term, node_term.after))
                    && count_equal(&rows, *field, *node_term) == rows.len()
                    && self.always_equal(recording, kind, steps, (*field, *node_term))
                {
                    last = Some((node_term.term, node_term.after));
                    let node = node_term
                        .node
                        .and_then(|node| nodes.get(node))
                        .map(|source| source.show(known));
                    let term = self.terms.all.get(node_term.term);
                    let term =
                        term.map(|term| term.show(&node.unwrap_or_default(), node_term.after));
                    equations.extend(term.map(|term| format!("{name} = {term}")));
                }
            }
            equations.sort_by(|a, b| complexity(name, a).total_cmp(&complexity(name, b)));
            found.push((*field, equations));
        }
        found
    }

    /// Returns whether a field equals a term in every step, not only in the sample.
    fn always_equal(
        &mut self,
        recording: &Recording,
        kind: usize,
        steps: &[Step],
        (field, node_term): (usize, NodeTerm),
    ) -> bool {
        steps.iter().all(|step| {
            let [before, after] = &step.states;
            let value = self
                .terms
                .value(node_term.term, if node_term.after { after } else { before });
            self.event_values(recording, kind, step.event)
                .is_some_and(|event_values| {
                    let value = value
                        .as_ref()
                        .and_then(|value| node_term.at(value, &event_values));
                    value.is_some()
                        && event_values.fields.get(field).and_then(Option::as_ref) == value
                })
        })
    }

    fn rows(&mut self, recording: &Recording, kind: usize, steps: &[Step]) -> Vec<Row> {
        let stride = steps.len().div_ceil(MAX_STEPS).max(1);
        let mut rows = Vec::new();
        for step in steps.iter().step_by(stride) {
            let [before, after] = &step.states;
            let around = [self.terms.values(before), self.terms.values(after)];
            rows.extend(
                self.event_values(recording, kind, step.event)
                    .map(|event_values| Row {
                        event_values,
                        around,
                    }),
            );
        }
        rows
    }

    fn event_values(
        &mut self,
        recording: &Recording,
        kind: usize,
        event: usize,
    ) -> Option<Rc<EventValues>> {
        if let Some(known) = self.event_values.get(&event) {
            return Some(known.clone());
        }
        let nodes = self.nodes(recording, kind);
        let (known, (_, seen)) = (recording.kinds.get(kind)?, recording.events.get(event)?);
        let session = &mut self.terms.session;
        let fields = known
            .fields
            .iter()
            .map(|name| seen.field(name).and_then(|value| session.convert(value)))
            .collect();
        let nodes = nodes
            .iter()
            .map(|node| {
                node.of(seen, known)
                    .and_then(|value| session.convert(value))
            })
            .collect();
        let event_values = Rc::new(EventValues { fields, nodes });
        self.event_values.insert(event, event_values.clone());
        Some(event_values)
    }

    fn nodes(&mut self, recording: &Recording, kind: usize) -> Rc<[Source]> {
        let of = |kind: &EventKind| Rc::from(nodes(recording, kind));
        let none = || Rc::from(Vec::new());
        self.nodes
            .entry(kind)
            .or_insert_with(|| recording.kinds.get(kind).map_or_else(none, of))
            .clone()
    }

    /// Returns each term for each node that the events of a kind name.
    fn node_terms(&mut self, recording: &Recording, kind: usize) -> Vec<NodeTerm> {
        let nodes = self.nodes(recording, kind).len();
        let mut node_terms = Vec::new();
        for after in [false, true] {
            for (term, known) in self.terms.all.iter().enumerate() {
                match known.has_node() {
                    true => node_terms.extend((0..nodes).map(|node| NodeTerm {
                        term,
                        node: Some(node),
                        after,
                    })),
                    false => node_terms.push(NodeTerm {
                        term,
                        node: None,
                        after,
                    }),
                }
            }
        }
        node_terms
    }
}

/// Rates an equation. Low values are for short terms about the state before the step with names like that of the field.
fn complexity(name: &str, equation: &str) -> f64 {
    let term = equation.split_once(" = ").map_or("", |(_, term)| term);
    let after = if term.contains('\'') { 1000.0 } else { 0.0 };
    after - 100.0 * similarity(name, term) + term.len() as f64
}

/// Returns whether a field has different values in enough steps.
fn varies(rows: &[Row], field: usize) -> bool {
    let mut values = rows
        .iter()
        .filter_map(|row| row.event_values.fields.get(field)?.as_ref());
    let first = values.next();
    rows.len() >= MIN_STEPS && values.any(|value| Some(value) != first)
}

/// Counts the steps in which a field equals a term. Returns 0 if the first steps are different.
fn count_equal(rows: &[Row], field: usize, node_term: NodeTerm) -> usize {
    let mut count = 0;
    for (place, row) in rows.iter().enumerate() {
        count += usize::from(is_equal(row, field, node_term.of(row)));
        if place == FIRST_STEPS && count * 2 < FIRST_STEPS {
            return 0;
        }
    }
    count
}

fn is_equal(row: &Row, field: usize, value: Option<&Value>) -> bool {
    value.is_some() && row.event_values.fields.get(field).and_then(Option::as_ref) == value
}

/// Measures how many bits a term saves when it describes the value of a field. A term that equals the field as often in
/// other steps saves nothing.
fn information_gain(rows: &[Row], field: usize, node_term: NodeTerm) -> f64 {
    let count = count_equal(rows, field, node_term);
    if count == 0 {
        return 0.0;
    }
    let by_chance = |part: &usize| {
        let others = rows.iter().cycle().skip(rows.len() * part / PARTS + 1);
        rows.iter()
            .zip(others)
            .filter(|(row, other)| is_equal(other, field, node_term.of(row)))
            .count()
    };
    let by_chance =
        (1..PARTS).map(|part| by_chance(&part)).sum::<usize>() as f64 / (PARTS - 1) as f64;
    let all = rows.len() as f64 + 1.0;
    let (often, rarely) = (count as f64 / all, (by_chance + 0.5) / all);
    let gain =
        often * (often / rarely).log2() + (1.0 - often) * ((1.0 - often) / (1.0 - rarely)).log2();
    if often > rarely { gain } else { 0.0 }
}

/// An expression about the state. In `pattern`, `%` represents the variable and `#` for the node.
pub struct Term {
    variable: Rc<str>,
    pattern: String,
    /// The expression that gives the value, or the function from nodes to values.
    value: Option<ExprId>,
}

impl Term {
    /// Returns the term as TLA+ for a node, before or after a step.
    pub fn show(&self, node: &str, after: bool) -> String {
        let variable = if after {
            format!("{}'", self.variable)
        } else {
            self.variable.to_string()
        };
        self.pattern.replace('%', &variable).replace('#', node)
    }

    /// Returns whether the term is about a node.
    pub fn has_node(&self) -> bool {
        self.pattern.contains('#')
    }
}

/// The value of each term in a state, or its function from nodes to values. A term that cannot be evaluated has none.
pub type Values = Rc<[Option<Value>]>;

/// The terms about the variables of a spec.
pub struct Terms {
    /// The spec, extended by the terms.
    pub session: SpecSession,
    pub all: Vec<Term>,
    known: Map<State, Values>,
}

impl Terms {
    /// Creates the terms for the spec of `plain`. They do not use what is hidden there.
    ///
    /// # Errors
    ///
    /// Returns the errors of the generated definitions.
    pub fn new(files: &SpecFiles, plain: &SpecSession) -> Result<Terms, LoadError> {
        let mut all = patterns(&plain.spec, plain);
        let mut text = String::new();
        for (number, term) in all.iter().enumerate() {
            let body = term.show("mapNode", false);
            let body = match term.has_node() {
                true => format!("[mapNode \\in DOMAIN {} |-> {body}]", term.variable),
                false => body,
            };
            text.push_str(&format!("MapTerm{number} == {body}\n"));
        }
        let mut session = SpecSession::load(files, "MapTerms", &text)?;
        for (number, term) in all.iter_mut().enumerate() {
            term.value = session.spec.expression(&format!("MapTerm{number}")).ok();
        }
        Ok(Terms {
            session,
            all,
            known: Map::default(),
        })
    }

    pub fn value(&mut self, term: usize, state: &State) -> Option<Value> {
        self.session.value(self.all.get(term)?.value?, state)
    }

    /// Returns the values of all terms in a state.
    pub fn values(&mut self, state: &State) -> Values {
        if let Some(known) = self.known.get(state) {
            return known.clone();
        }
        let session = &mut self.session;
        let values: Values = self
            .all
            .iter()
            .map(|term| session.value(term.value?, state))
            .collect();
        self.known.insert(state.clone(), values.clone());
        values
    }
}

/// Returns the terms for each variable: the variable, its value for a node, the fields of records, and operators with
/// one parameter applied to all of these.
fn patterns(spec: &Spec, plain: &SpecSession) -> Vec<Term> {
    let unary = spec.definitions().into_iter().filter(|one| {
        one.params.len() == 1 && one.level == Level::Constant && plain.is_known(&one.name)
    });
    let mut wraps: Vec<String> = unary.map(|one| format!("{}(*)", one.name)).collect();
    wraps.extend(
        ["Len", "Cardinality"]
            .iter()
            .filter(|name| plain.extends_module_of(name))
            .map(|name| format!("{name}(*)")),
    );
    let mut terms = Vec::new();
    let state = plain.initial.first().and_then(|state| plain.state(*state));
    for (place, variable) in spec.variables().iter().enumerate() {
        let value = state.as_ref().and_then(|state| state.get(place).cloned());
        let inner = match &value {
            Some(Value::Function(function)) => {
                function.entries().next().map(|(_, value)| value.clone())
            }
            _ => None,
        };
        for (base, value) in [("%", value), ("%[#]", inner)] {
            let Some(value) = value else { continue };
            let mut bases = vec![base.to_owned()];
            if let Value::Record(record) = &value {
                bases.extend(
                    record
                        .fields()
                        .map(|(name, _)| format!("{base}.{}", name.as_str())),
                );
            }
            let wrapped: Vec<String> = bases
                .iter()
                .flat_map(|base| wraps.iter().map(move |wrap| wrap.replace('*', base)))
                .collect();
            let variable: Rc<str> = Rc::from(variable.as_str());
            let patterns = bases.into_iter().chain(wrapped);
            terms.extend(patterns.map(|pattern| Term {
                variable: variable.clone(),
                pattern,
                value: None,
            }));
        }
    }
    terms
}

//! Equations that relate logged values to the values in a spec step, such as
//! `index = Len(log'[node])`.

use std::rc::Rc;

use modelfuzz_tla::Spec;
use modelfuzz_tla::value::Value;

use crate::events::selector;
use crate::stepper::FormStep;
use crate::text;

/// The maximum number of keys in a term.
const MAX_KEYS: usize = 2;

/// An equation between a source in a log line and a term.
#[derive(Clone, Debug)]
pub(crate) struct Equation {
    pub source: usize,
    term: Term,
}

/// A value within a step.
#[derive(Clone, Debug)]
struct Term {
    root: Root,
    keys: Vec<Key>,
    /// The size operator to apply, if the term is the value's element count.
    size: Option<&'static str>,
}

#[derive(Clone, Copy, Debug)]
enum Root {
    /// A variable after the step.
    After(usize),
    /// A variable before the step.
    Before(usize),
    /// The only key at which the step changes a variable.
    Changed(usize),
    /// An open parameter.
    Open(usize),
}

#[derive(Clone, Debug)]
enum Key {
    /// A record field.
    Field(Value),
    /// The value of one of the line's sources.
    Source(usize),
}

/// Returns the equations over `sources` that hold for at least one step, and the number of terms
/// tried.
///
/// Each source's simplest equations come first.
pub(crate) fn find(
    spec: &Spec,
    steps: &[Rc<FormStep>],
    values: &[Value],
    sources: &[usize],
) -> (Vec<Equation>, usize) {
    let terms = terms(spec, &steps[0], values);

    let mut equations = Vec::new();
    for term in &terms {
        let results: Vec<Value> = steps
            .iter()
            .filter_map(|step| term.value(step, values))
            .collect();

        for &source in sources {
            if results.contains(&values[source]) {
                let term = term.clone();
                equations.push(Equation { source, term });
            }
        }
    }
    (equations, terms.len())
}

/// Returns the terms that fit the structure of the values in a step.
fn terms(spec: &Spec, step: &FormStep, values: &[Value]) -> Vec<Term> {
    let variables = 0..step.after.values().len();
    let roots = (0..step.open.len())
        .map(Root::Open)
        .chain(variables.clone().map(Root::After))
        .chain(variables.clone().map(Root::Before));

    let mut terms: Vec<Term> = roots.map(Term::new).collect();

    // The loop also visits the terms that it adds.
    let mut next = 0;
    while let Some(term) = terms.get(next).cloned() {
        next += 1;
        let value = term.value(step, values).expect("the term has a value");

        let size = match value {
            Value::Seq(_) => Some("Len"),
            Value::Set(_) => Some("Cardinality"),
            _ => None,
        };
        if size.is_some_and(|operator| spec.has_name(operator)) {
            terms.push(Term {
                size,
                ..term.clone()
            });
        }

        if term.keys.len() < MAX_KEYS {
            for key in keys(&value, values) {
                let mut part = term.clone();
                part.keys.push(key);
                terms.push(part);
            }
        }
    }

    terms.extend(variables.map(|variable| Term::new(Root::Changed(variable))));

    // An equation for an entire open parameter is equivalent to a form in which it is given.
    terms.split_off(step.open.len())
}

/// Returns the keys that can index into a value.
fn keys(whole: &Value, values: &[Value]) -> Vec<Key> {
    let mut keys = Vec::new();
    for (source, value) in values.iter().enumerate() {
        if whole.apply(value).is_some() {
            keys.push(Key::Source(source));
        }
    }

    if let Value::Record(record) = whole {
        keys.extend(record.shape().domain().iter().cloned().map(Key::Field));
    }
    keys
}

/// Returns the key at which two functions differ, if there is exactly one.
fn changed_key(before: &Value, after: &Value) -> Option<Value> {
    let keys = before.domain()?;
    let mut changed = keys
        .iter()
        .filter(|key| before.apply(key) != after.apply(key));
    changed.next().filter(|_| changed.next().is_none()).cloned()
}

impl Term {
    fn new(root: Root) -> Term {
        Term {
            root,
            keys: Vec::new(),
            size: None,
        }
    }

    fn value(&self, step: &FormStep, values: &[Value]) -> Option<Value> {
        let mut value = match self.root {
            Root::After(variable) => &step.after.values()[variable],
            Root::Before(variable) => &step.before.values()[variable],
            Root::Changed(variable) => {
                return changed_key(
                    &step.before.values()[variable],
                    &step.after.values()[variable],
                );
            }
            Root::Open(param) => &step.open[param],
        };
        for key in &self.keys {
            value = match key {
                Key::Field(name) => value.apply(name)?,
                Key::Source(source) => value.apply(&values[*source])?,
            };
        }

        match (self.size, value) {
            (None, _) => Some(value.clone()),
            (Some("Len"), Value::Seq(items)) => Some(Value::Int(items.len() as i64)),
            (Some("Cardinality"), Value::Set(items)) => Some(Value::Int(items.len() as i64)),
            _ => None,
        }
    }
}

impl Equation {
    /// Returns whether the equation holds for a step and a line's values.
    pub fn holds(&self, step: &FormStep, values: &[Value]) -> bool {
        self.term.value(step, values).as_ref() == Some(&values[self.source])
    }

    /// Renders the equation as TLA+, given the expressions for the sources and open parameters.
    pub fn render(&self, spec: &Spec, sources: &[String], open: &[String]) -> String {
        let mut term = match self.term.root {
            Root::After(variable) => format!("{}'", spec.variables()[variable]),
            Root::Before(variable) => spec.variables()[variable].to_string(),
            Root::Changed(variable) => {
                let (name, key) = (&spec.variables()[variable], &sources[self.source]);
                return format!("{name}'[{key}] /= {name}[{key}]");
            }
            Root::Open(param) => text::operand(&open[param]),
        };
        for key in &self.term.keys {
            term += &match key {
                Key::Field(name) => selector(name),
                Key::Source(source) => format!("[{}]", sources[*source]),
            };
        }
        if let Some(operator) = self.term.size {
            term = format!("{operator}({term})");
        }

        format!("{} = {term}", sources[self.source])
    }
}

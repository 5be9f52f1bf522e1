//! Generates and evaluates terms: small expressions about the state, such as `Len(log[i])`.

use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ExprId, LoadError, State};

use crate::actions::Actions;
use crate::session::SpecSession;

/// An expression of the form `operator(variable[node].field)`. Only the variable is required.
#[derive(Clone)]
pub(crate) struct Term {
    operator: Option<Rc<str>>,
    variable: String,
    pub has_node: bool,
    field: Option<String>,
}

impl Term {
    /// Returns the term as TLA+. A term has a `node` if and only if `has_node` is set.
    pub(crate) fn render(&self, node: Option<&str>, primed: bool) -> String {
        let mut text = self.variable.clone();
        if primed {
            text.push('\'');
        }
        if let Some(node) = node {
            text = format!("{text}[{node}]");
        }
        if let Some(field) = &self.field {
            text = format!("{text}.{field}");
        }
        if let Some(operator) = &self.operator {
            text = format!("{operator}({text})");
        }
        text
    }

    /// Returns a state function for the term. A term with a node becomes a function from nodes to
    /// values, so that one evaluation serves all nodes.
    fn state_function(&self) -> String {
        if !self.has_node {
            return self.render(None, false);
        }

        let body = self.render(Some("mapNode"), false);
        format!("[mapNode \\in DOMAIN {} |-> {body}]", self.variable)
    }

    /// Returns the term and the fields of its `value`, each alone and inside each operator.
    fn variants(self, value: &Value, operators: &[Rc<str>]) -> Vec<Term> {
        let mut operands = vec![self.clone()];
        if let Value::Record(record) = value {
            for (name, _) in record.fields() {
                operands.push(Term {
                    field: Some(name.as_str().to_owned()),
                    ..self.clone()
                });
            }
        }

        let mut terms = operands.clone();
        for operand in operands {
            for operator in operators {
                terms.push(Term {
                    operator: Some(operator.clone()),
                    ..operand.clone()
                });
            }
        }
        terms
    }
}

/// The value of each term in a state. A term that cannot be evaluated has `None`.
pub(crate) type TermValues = Rc<[Option<Value>]>;

/// The terms about the variables of a spec.
pub(crate) struct Terms {
    /// The spec, extended by the terms.
    pub session: SpecSession,
    pub all: Vec<Term>,
    /// The state function of each term, if it compiles.
    compiled: Vec<Option<ExprId>>,
    cache: Map<State, TermValues>,
}

impl Terms {
    pub(crate) fn new(files: &SpecFiles, actions: &Actions) -> Result<Terms, LoadError> {
        let all = generate(actions);

        let mut module = String::new();
        for (index, term) in all.iter().enumerate() {
            module += &format!("MapTerm{index} == {}\n", term.state_function());
        }

        let mut session = SpecSession::load(files, "MapTerms", &module)?;
        let compiled = (0..all.len())
            .map(|index| session.spec.expression(&format!("MapTerm{index}")).ok())
            .collect();

        Ok(Terms {
            session,
            all,
            compiled,
            cache: Map::default(),
        })
    }

    pub(crate) fn eval(&mut self, term: usize, state: &State) -> Option<Value> {
        self.session.eval(self.compiled[term]?, state)
    }

    pub(crate) fn eval_all(&mut self, state: &State) -> TermValues {
        if let Some(values) = self.cache.get(state) {
            return values.clone();
        }

        let values: TermValues = (0..self.all.len())
            .map(|term| self.eval(term, state))
            .collect();
        self.cache.insert(state.clone(), values.clone());
        values
    }
}

/// Returns the terms for all variables.
fn generate(actions: &Actions) -> Vec<Term> {
    let session = &actions.session;
    let operators = &actions.unary_operators;

    // TLA+ has no types, so an initial state must show which variables are functions or records.
    let Some(&initial) = session.initial.first() else {
        return Vec::new();
    };
    let state = session.state(initial);

    let mut terms = Vec::new();
    for (variable, value) in session.spec.variables().iter().zip(state.values()) {
        let whole = Term {
            operator: None,
            variable: variable.as_str().to_owned(),
            has_node: false,
            field: None,
        };
        terms.extend(whole.clone().variants(value, operators));

        if let Value::Function(function) = value
            && let Some((_, entry)) = function.entries().next()
        {
            let of_node = Term {
                has_node: true,
                ..whole
            };
            terms.extend(of_node.variants(entry, operators));
        }
    }
    terms
}

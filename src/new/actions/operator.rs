//! Builds an event's operator, which allows exactly the same steps of an action as the next-state
//! relation.

use modelfuzz_spec::{Context, NextAction, Occurrence, Spec};
use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Ident, Pattern, Quantifier};
use modelfuzz_tla::pretty;
use modelfuzz_tla::value::Value;

use super::{Domain, Parameter, bound_names, bound_set, element, parameter_list};
use crate::new::names::words;
use crate::new::outline::Nodes;

/// An operator for an action's events.
pub struct Operator<'a> {
    pub action: &'a NextAction,
    /// The parameters supplied by the event. The spec infers the rest.
    pub fields: Vec<&'a Parameter>,
    pub spec: &'a Spec,
    pub nodes: &'a Nodes,
}

impl Operator<'_> {
    /// Returns the text after `==`. If there are several alternatives, each follows a `separator`.
    pub fn definition(&self, separator: &str) -> String {
        let mut alternatives: Vec<String> = Vec::new();
        for occurrence in &self.action.occurrences {
            let text = pretty::expression(&conjunction(self.conjuncts(occurrence)));
            if !alternatives.contains(&text) {
                alternatives.push(text);
            }
        }

        if let [only] = alternatives.as_slice() {
            return format!(" {only}");
        }

        let mut text = String::new();
        for alternative in alternatives {
            // On a single line, a quantifier would extend over the next alternative.
            text += &format!(r"{separator}\/ ({alternative})");
        }
        text
    }

    /// Returns whether the operator would add nothing to the definition of this name.
    pub fn only_calls(&self, name: &str) -> bool {
        let call = format!("{name}{}", parameter_list(self.fields.iter().copied()));

        // The other occurrences can only allow fewer steps.
        self.action.occurrences.iter().any(|occurrence| {
            let own: Vec<String> = occurrence
                .conditions
                .iter()
                .map(pretty::expression)
                .collect();
            let conjuncts = self.conjuncts(occurrence);
            let texts = conjuncts.iter().map(pretty::expression);
            texts.filter(|text| !own.contains(text)).eq([call.clone()])
        })
    }

    /// Returns the conjuncts of one alternative.
    fn conjuncts(&self, occurrence: &Occurrence) -> Vec<Expr> {
        let mut conjuncts = Vec::new();
        for (name, argument) in self.action.parameters.iter().zip(&occurrence.arguments) {
            if self.field(name).is_some() && pretty::expression(argument) != **name {
                conjuncts.push(Expr::apply("=", vec![Expr::name(name), argument.clone()]));
            }
        }
        conjuncts.push(occurrence.step.clone());

        // Build the alternative from the step outwards.
        for context in occurrence.context.iter().rev() {
            conjuncts = match context {
                Context::Conjuncts { before, after } => {
                    [before.clone(), conjuncts, after.clone()].concat()
                }
                Context::Exists { bound, superset } => {
                    let set = pretty::expression(bound_set(bound));
                    let value = superset
                        .as_ref()
                        .filter(|(superset, _)| pretty::expression(superset) == set)
                        .map(|(_, value)| value);
                    self.quantified(bound, value, conjuncts, occurrence)
                }
            };
        }
        conjuncts
    }

    /// Wraps conjuncts in a quantifier. `value` is the set it ranges over, if that is constant.
    fn quantified(
        &self,
        bound: &Bound,
        value: Option<&Value>,
        mut body: Vec<Expr>,
        occurrence: &Occurrence,
    ) -> Vec<Expr> {
        let names = bound_names(bound);
        let set = bound_set(bound).clone();

        // The event selects the element, so the quantifier becomes a condition.
        if names.iter().all(|name| self.field(name).is_some()) {
            if !self.type_implies(bound, value) {
                body.insert(0, Expr::apply(r"\in", vec![element(bound), set]));
            }
            return body;
        }

        // The element is unused, like `j` in `\E i, j \in Node : Timeout(i)`.
        let text = pretty::expression(&conjunction(body.clone()));
        if !words(&text).any(|word| names.contains(&word)) {
            if !value.is_some_and(has_elements) {
                let empty = ExprKind::SetEnum(Vec::new()).into();
                body.insert(0, Expr::apply("/=", vec![set, empty]));
            }
            return body;
        }

        // A tuple may mix fields with other names, but a quantifier cannot rebind a field.
        let mut bound = bound.clone();
        if let Pattern::Tuple(components) = &mut bound.pattern {
            for component in components {
                if self.field(&component.name).is_some() {
                    let other = self.unused_name(&component.name, occurrence);
                    let sides = vec![Expr::name(&other), Expr::name(&component.name)];
                    body.insert(0, Expr::apply("=", sides));
                    *component = Ident::new(&other);
                }
            }
        }

        let exists = ExprKind::Quantifier {
            quantifier: Quantifier::Exists,
            bounds: vec![bound],
            body: conjunction(body),
        };
        vec![exists.into()]
    }

    /// Returns whether a field's type already guarantees membership in the bound's set. For
    /// example, a cluster node is always in the set of all nodes.
    fn type_implies(&self, bound: &Bound, value: Option<&Value>) -> bool {
        let (Pattern::Names(names), Some(value)) = (&bound.pattern, value) else {
            return false;
        };
        let set = pretty::expression(bound_set(bound));

        match self.field(&names[0].name).map(|field| field.domain) {
            Some(Domain::Node) => self.nodes.are_all_in(&set, value),
            Some(Domain::Nodes) => self.nodes.is_powerset(&set),
            Some(Domain::Boolean) => *value == Value::booleans(),
            Some(Domain::Integer) => *value == Value::integers(),
            Some(Domain::Other) | None => false,
        }
    }

    fn field(&self, name: &str) -> Option<&Parameter> {
        self.fields.iter().copied().find(|field| field.name == name)
    }

    /// Returns a name that neither the spec nor the alternative uses.
    fn unused_name(&self, similar: &str, occurrence: &Occurrence) -> String {
        let mut used = self.action.parameters.join(" ");
        let mut add = |expr: &Expr| used += &format!(" {}", pretty::expression(expr));

        add(&occurrence.step);
        for context in &occurrence.context {
            match context {
                Context::Exists { bound, .. } => {
                    add(&element(bound));
                    add(bound_set(bound));
                }
                Context::Conjuncts { before, after } => {
                    for conjunct in before.iter().chain(after) {
                        add(conjunct);
                    }
                }
            }
        }

        let mut name = similar.to_owned();
        while self.spec.has_name(&name) || words(&used).any(|word| word == name) {
            name.push('_');
        }
        name
    }
}

fn has_elements(set: &Value) -> bool {
    set.is_finite_set() == Ok(false) || set.cardinality().is_ok_and(|count| count > 0)
}

fn conjunction(parts: Vec<Expr>) -> Expr {
    ExprKind::And(parts).into()
}

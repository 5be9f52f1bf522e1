//! Finds out how the next-state relation of a spec calls its actions.

use std::rc::Rc;

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Pattern, Quantifier, Unit};
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::{Definition, Definitions, Spec};

use crate::session::is_variable;
use crate::syntax::{
    Substitution, apply, as_call, as_name, bound_names, contains, expr, is_interval, is_prime,
    mentions, walk,
};

/// The maximum number of nested definitions that are entered.
const MAX_DEPTH: usize = 8;

/// The maximum number of calls that are stored for one action.
const MAX_CALLS: usize = 6;

/// An expression that encloses a call.
#[derive(Clone, Debug)]
pub(crate) enum Scope {
    /// `\E x \in S : ...`
    Exists(Bound),
    /// `condition /\ ...`
    Guard(Expr),
    /// `LET definitions IN ...`
    Let(Vec<Unit>),
}

impl Scope {
    pub(crate) fn binds(&self, name: &str) -> bool {
        match self {
            Scope::Exists(bound) => bound_names(bound).any(|bound| **bound == *name),
            Scope::Guard(_) => false,
            Scope::Let(units) => units.iter().any(|unit| match unit {
                Unit::Operator(def) => *def.name.name == *name,
                Unit::Function(def) => *def.name.name == *name,
                _ => false,
            }),
        }
    }
}

/// A call of an action.
#[derive(Clone, Debug)]
pub(crate) struct CallSite {
    /// The expressions that enclose the call, outermost first.
    pub scopes: Vec<Scope>,
    pub args: Vec<Expr>,
    /// The number of definitions between the next-state relation and the call.
    pub depth: usize,
}

impl CallSite {
    /// Returns whether an enclosing expression binds a name.
    pub(crate) fn binds(&self, name: &str) -> bool {
        self.scopes.iter().any(|scope| scope.binds(name))
    }

    /// Returns the enclosing `\E` that binds a name.
    pub(crate) fn quantifier_of(&self, name: &str) -> Option<&Bound> {
        self.scopes.iter().find_map(|scope| match scope {
            Scope::Exists(bound) if scope.binds(name) => Some(bound),
            _ => None,
        })
    }

    /// Returns the set from which an argument takes its values, if the set is known.
    pub(crate) fn domain(&self, arg: &Expr) -> Option<Expr> {
        if let ExprKind::Bool(_) = &*arg.kind {
            return Some(expr(ExprKind::Boolean));
        }

        let bound = self.quantifier_of(as_name(arg)?)?;
        match bound.pattern {
            Pattern::Names(_) => bound.set.clone(),
            Pattern::Tuple(_) => None,
        }
    }

    /// Returns whether the call must enumerate a large set if an event gives only these arguments.
    ///
    /// A set counts as large if it depends on the state and is not an interval. The set of all
    /// messages is an example.
    pub(crate) fn enumerates_large_set(&self, given: &[usize], spec: &Spec) -> bool {
        let given: Vec<&Rc<str>> = given
            .iter()
            .filter_map(|&param| as_name(&self.args[param]))
            .collect();

        for scope in &self.scopes {
            if let Scope::Exists(bound) = scope
                && let Some(set) = &bound.set
                && !is_interval(set)
                && mentions(set, |name| is_variable(spec, name))
                && bound_names(bound).any(|name| !given.contains(&name))
            {
                return true;
            }
        }
        false
    }
}

/// The calls of each action in the next-state relation.
#[derive(Debug, Default)]
pub(crate) struct CallSites {
    calls: Map<Rc<str>, Vec<CallSite>>,
    /// The definitions that only choose between actions.
    pub disjunctions: Set<Rc<str>>,
}

impl CallSites {
    /// Finds the calls of `actions` in the next-state relation.
    pub(crate) fn find(
        definitions: &Definitions,
        config: &Config,
        actions: &[Definition],
    ) -> CallSites {
        let mut visitor = Visitor {
            definitions,
            arities: actions
                .iter()
                .map(|action| (&*action.name, action.params.len()))
                .collect(),
            call_sites: CallSites::default(),
        };

        if let Some(name) = &config.specification
            && let Some(specification) = definitions.get(&name.name)
        {
            // The next-state relation is `A` in `[][A]_vars`.
            walk(&specification.body, &mut |part| {
                if let ExprKind::Square { action, .. } = &*part.kind {
                    visitor.visit(action, &Context::default());
                }
            });
        } else {
            // The configuration may name a relation that is hidden.
            let next = match &config.next {
                Some(next) if definitions.get(&next.name).is_some() => &*next.name,
                _ => "Next",
            };
            visitor.visit(&apply(next, Vec::new()), &Context::default());
        }

        visitor.call_sites
    }

    /// Returns the calls of an action. Each call has one argument for each parameter.
    pub(crate) fn of(&self, action: &str) -> &[CallSite] {
        self.calls.get(action).map_or(&[], Vec::as_slice)
    }
}

/// The position of an expression in the next-state relation.
#[derive(Clone, Default)]
struct Context {
    scopes: Vec<Scope>,
    /// The names that the enclosing quantifiers bind.
    reserved: Set<Rc<str>>,
    depth: usize,
}

impl Context {
    fn enter(&self, scope: Scope) -> Context {
        let mut inner = self.clone();
        if let Scope::Exists(bound) = &scope {
            inner.reserved.extend(bound_names(bound).cloned());
        }
        inner.scopes.push(scope);
        inner
    }
}

struct Visitor<'a> {
    definitions: &'a Definitions,
    /// The number of parameters of each action.
    arities: Map<&'a str, usize>,
    call_sites: CallSites,
}

impl Visitor<'_> {
    fn visit(&mut self, expr: &Expr, context: &Context) {
        match &*expr.kind {
            ExprKind::Or(disjuncts) => {
                for disjunct in disjuncts {
                    self.visit(disjunct, context);
                }
            }
            ExprKind::And(conjuncts) => self.visit_conjunction(conjuncts, context),
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                bounds,
                body,
            } => self.visit_exists(bounds, body, context),
            ExprKind::If {
                condition,
                then,
                otherwise,
            } => {
                let negation = apply("~", vec![condition.clone()]);
                self.visit(then, &context.enter(Scope::Guard(condition.clone())));
                self.visit(otherwise, &context.enter(Scope::Guard(negation)));
            }
            ExprKind::Let { definitions, body } => {
                self.visit(body, &context.enter(Scope::Let(definitions.clone())));
            }
            _ => {
                if let Some((name, args)) = as_call(expr)
                    && self.arities.get(&**name) == Some(&args.len())
                {
                    self.record_call(name, args, context);
                    self.visit_definition(name, args, context);
                }
            }
        }
    }

    fn visit_exists(&mut self, bounds: &[Bound], body: &Expr, context: &Context) {
        // The quantifiers of several definitions end up in one expression, so their variables
        // need different names.
        let mut renaming = Substitution::new(context.reserved.clone());
        let mut inner = context.clone();

        for mut bound in bounds.iter().cloned() {
            renaming.bind(&mut bound);
            inner = inner.enter(Scope::Exists(bound));
        }

        self.visit(&renaming.rewrite(body), &inner);
    }

    fn visit_conjunction(&mut self, conjuncts: &[Expr], context: &Context) {
        let mut actions = Vec::new();
        let mut inner = context.clone();

        for conjunct in conjuncts {
            if self.is_action(conjunct) {
                actions.push(conjunct);
            } else {
                inner = inner.enter(Scope::Guard(conjunct.clone()));
            }
        }

        // Several actions describe the step only together, so an event represents none of them.
        if let [action] = actions[..] {
            self.visit(action, &inner);
        }
    }

    fn is_action(&self, expr: &Expr) -> bool {
        mentions(expr, |name| {
            is_prime(name) || self.arities.contains_key(name)
        })
    }

    fn record_call(&mut self, action: &Rc<str>, args: &[Expr], context: &Context) {
        let calls = self.call_sites.calls.entry(action.clone()).or_default();
        if calls.len() < MAX_CALLS {
            calls.push(CallSite {
                scopes: context.scopes.clone(),
                args: args.to_vec(),
                depth: context.depth,
            });
        }
    }

    /// Visits the body of an action, with the arguments in place of the parameters.
    fn visit_definition(&mut self, action: &Rc<str>, args: &[Expr], context: &Context) {
        let def = self.definitions.get(action).expect("the action is visible");

        // If the body assigns variables itself, the actions that it calls are only parts of a step.
        if context.depth >= MAX_DEPTH || mentions(&def.body, is_prime) {
            return;
        }
        if contains(&def.body, |part| matches!(*part.kind, ExprKind::Or(_))) {
            self.call_sites.disjunctions.insert(action.clone());
        }

        let mut substitution = Substitution::new(context.reserved.clone());
        for (param, arg) in def.params.iter().zip(args) {
            substitution
                .values
                .insert(param.name.name.clone(), arg.clone());
        }

        let mut inner = context.clone();
        inner.depth += 1;
        self.visit(&substitution.rewrite(&def.body), &inner);
    }
}

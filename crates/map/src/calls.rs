//! Finds the calls of actions in the next-state relation, with the expressions around each call.

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Module, OpDef, Pattern, Quantifier, Unit};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::pretty::expression;
use modelfuzz_tla::{Definitions, Spec};

use crate::text::{self, Replacements};

/// The maximum number of nested definitions to enter.
const MAX_DEPTH: usize = 8;

/// The number of calls after which no more definitions are entered.
const MAX_CALLS: usize = 500;

/// A call of an action. All expressions use the names that `scopes` binds.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub action: String,
    pub params: Vec<String>,
    pub args: Vec<String>,
    /// The expressions around the call, outermost first.
    pub scopes: Vec<Scope>,
    /// Whether the action is only a choice between other actions.
    pub is_choice: bool,
}

/// An expression around a call.
#[derive(Clone, Debug)]
pub(crate) enum Scope {
    /// `\E pattern \in set : ...`
    Exists { pattern: String, set: String },
    /// `conjunct /\ ...`
    Before(String),
    /// `... /\ conjunct`
    After(String),
}

/// Returns the calls in the next-state relation of a spec.
pub(crate) fn find(spec: &Spec, modules: &[Module]) -> Vec<Call> {
    // An instance may define an operator with the same name as the root module.
    let is_hidden = |def: &OpDef| {
        let visible = spec.definition(&def.name.name);
        visible.is_none_or(|visible| visible.span != def.name.span)
    };
    let definitions = Definitions::new(modules, spec.config(), is_hidden);

    let mut finder = Finder {
        spec,
        definitions: &definitions,
        calls: Vec::new(),
        choices: 0,
    };

    let config = spec.config();
    if let Some(name) = config.next.as_ref().or(config.specification.as_ref())
        && let Some(def) = definitions.get(&name.name)
    {
        finder.visit_relation(&def.body, config.next.is_none(), 0);
    }
    finder.calls
}

/// The position of an expression in the next-state relation.
#[derive(Clone, Default)]
struct Context {
    scopes: Vec<Scope>,
    /// The meaning of the parameters and bound names of the current definition.
    replacements: Replacements,
    /// The names that `scopes` binds.
    bound: Vec<String>,
    depth: usize,
}

impl Context {
    fn text(&self, expr: &Expr) -> String {
        text::replace(&expression(expr), &self.replacements)
    }

    fn under(&self, condition: String) -> Context {
        let mut inner = self.clone();
        inner.scopes.push(Scope::Before(condition));
        inner
    }

    fn bind(&mut self, bound: &Bound, set: String) {
        // The quantifiers of several definitions end up in one expression, so they may need new
        // names.
        let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
        let mut patterns = Vec::new();
        for name in names {
            let new = text::unused(&name.name, &|name| self.bound.iter().any(|b| b == name));
            self.replacements.push((name.name.to_string(), new.clone()));
            self.bound.push(new.clone());
            patterns.push(new);
        }

        if let Pattern::Tuple(_) = bound.pattern {
            patterns = vec![format!("<<{}>>", patterns.join(", "))];
        }
        for pattern in patterns {
            let set = set.clone();
            self.scopes.push(Scope::Exists { pattern, set });
        }
    }
}

struct Finder<'a> {
    spec: &'a Spec,
    definitions: &'a Definitions,
    calls: Vec<Call>,
    /// The number of disjunctions and `CASE` expressions so far.
    choices: usize,
}

impl Finder<'_> {
    /// Visits the next-state relation, or a temporal formula that contains `[][Next]_vars`.
    fn visit_relation(&mut self, expr: &Expr, is_temporal: bool, depth: usize) {
        match &*expr.kind {
            // The name of the whole relation says nothing about an event.
            ExprKind::Apply { op, args }
                if args.is_empty()
                    && op.path.is_empty()
                    && depth < MAX_DEPTH
                    && let Some(def) = self.definitions.get(&op.name.name) =>
            {
                let known = self.calls.len();
                self.visit_relation(&def.body, is_temporal, depth + 1);
                if !is_temporal && self.calls.len() == known {
                    self.visit(expr, &Context::default());
                }
            }
            _ if !is_temporal => self.visit(expr, &Context::default()),
            ExprKind::Square { action, .. } => self.visit_relation(action, false, depth),
            ExprKind::And(parts) | ExprKind::Apply { args: parts, .. } => {
                for part in parts {
                    self.visit_relation(part, true, depth);
                }
            }
            _ => {}
        }
    }

    fn visit(&mut self, expr: &Expr, context: &Context) {
        match &*expr.kind {
            ExprKind::Or(disjuncts) => {
                self.choices += 1;
                for disjunct in disjuncts {
                    self.visit(disjunct, context);
                }
            }
            ExprKind::Case { arms, .. } => {
                self.choices += 1;
                for (condition, action) in arms {
                    self.visit(action, &context.under(context.text(condition)));
                }
            }
            ExprKind::If {
                condition,
                then,
                otherwise,
            } => {
                let condition = context.text(condition);
                self.visit(then, &context.under(condition.clone()));
                self.visit(otherwise, &context.under(format!("~({condition})")));
            }
            ExprKind::And(conjuncts) => self.visit_conjunction(conjuncts, context),
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                bounds,
                body,
            } => {
                let mut inner = context.clone();
                for bound in bounds {
                    // A quantifier without a set cannot be evaluated.
                    let Some(set) = &bound.set else { return };
                    inner.bind(bound, inner.text(set));
                }
                self.visit(body, &inner);
            }
            ExprKind::Let { definitions, body } => {
                let mut inner = context.clone();
                for unit in definitions {
                    if let Unit::Operator(def) = unit
                        && def.params.is_empty()
                    {
                        let value = inner.text(&def.body);
                        inner.replacements.push((def.name.name.to_string(), value));
                    }
                }
                self.visit(body, &inner);
            }
            ExprKind::Label { body, .. } => self.visit(body, context),
            ExprKind::Apply { args, .. } => self.visit_call(expr, args, context),
            _ => {}
        }
    }

    /// Visits the first conjunct that calls an action. The other conjuncts become scopes.
    fn visit_conjunction(&mut self, conjuncts: &[Expr], context: &Context) {
        let texts: Vec<String> = conjuncts.iter().map(|part| context.text(part)).collect();
        let Some(main) = texts.iter().position(|text| self.calls_action(text)) else {
            return;
        };

        let mut inner = context.clone();
        let before = texts[..main].iter().cloned().map(Scope::Before);
        let after = texts[main + 1..].iter().rev().cloned().map(Scope::After);
        inner.scopes.extend(before.chain(after));
        self.visit(&conjuncts[main], &inner);
    }

    fn calls_action(&self, text: &str) -> bool {
        // The level of an operator of an instance, such as `I!Send`, is not known here.
        let is_instance = |name: &str| text.contains(&format!("{name}!"));
        !text.contains("ENABLED")
            && text::names(text).any(|name| self.is_action(name) || is_instance(name))
    }

    fn is_action(&self, name: &str) -> bool {
        let definition = self.spec.definition(name);
        definition.is_some_and(|definition| definition.level == Level::Action)
    }

    fn visit_call(&mut self, expr: &Expr, args: &[Expr], context: &Context) {
        let ExprKind::Apply { op, .. } = &*expr.kind else {
            unreachable!("a call applies an operator");
        };
        if op.path.is_empty() && !self.is_action(&op.name.name) {
            return;
        }

        let mut action = String::new();
        for (instance, args) in &op.path {
            let args: Vec<String> = args.iter().map(|arg| context.text(arg)).collect();
            action += &format!("{}!", text::call(&instance.name, &args));
        }
        action += &op.name.name;

        let mut call = Call {
            params: vec![String::new(); args.len()],
            args: args.iter().map(|arg| context.text(arg)).collect(),
            scopes: context.scopes.clone(),
            is_choice: false,
            action,
        };
        if let Some(def) = self.definitions.get(&call.action) {
            call.params = def.params.iter().map(|p| p.name.name.to_string()).collect();
            call.is_choice = self.visit_choice(def, &call, context);
        }
        self.calls.push(call);
    }

    /// Visits the body of an action if the body is a choice between other actions. Returns whether
    /// this is the case.
    fn visit_choice(&mut self, def: &OpDef, call: &Call, context: &Context) -> bool {
        // If an action assigns variables itself, the actions that it calls are parts of one step.
        // But wrappers such as `(A \/ B) /\ UNCHANGED history` are common, and have no parameters.
        let body = expression(&def.body);
        let assigns = body.contains('\'') || text::mentions(&body, "UNCHANGED");
        let is_at_limit = context.depth >= MAX_DEPTH || self.calls.len() >= MAX_CALLS;
        if is_at_limit || (assigns && !call.args.is_empty()) {
            return false;
        }

        let mut inner = context.clone();
        inner.replacements = call.params.iter().cloned().zip(call.args.clone()).collect();
        inner.depth += 1;

        let (calls, choices) = (self.calls.len(), self.choices);
        self.visit(&def.body, &inner);

        let chooses = self.choices > choices || matches!(*def.body.kind, ExprKind::If { .. });
        let is_choice = chooses && self.calls.len() > calls;
        if !is_choice {
            self.calls.truncate(calls);
            self.choices = choices;
        }
        is_choice
    }
}

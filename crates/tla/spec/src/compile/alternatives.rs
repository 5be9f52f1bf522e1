//! Splits the next-state relation into its alternatives, and finds the action of each.
//!
//! As in TLC, an action is a definition that the relation reaches through `\/`, `\E`, `LET` and
//! other definitions, and that reaches no further definition in this way.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{
    Binder, Builtin, Callee, DefId, Expr, ExprKind, Path, Quantifier,
};
use modelfuzz_tla::source::Span;

use super::Compiler;
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::replacement::Meaning;
use modelfuzz_tla::ir::BranchKind;

/// The definition that contains the next-state relation.
#[derive(Clone, Copy)]
pub enum Relation<'t> {
    /// The definition named by `NEXT`.
    Next(DefId, &'t Path),
    /// The definition named by `SPECIFICATION`.
    Specification(DefId, &'t Path),
}

/// One alternative of the next-state relation.
pub(super) struct Alternative<'t> {
    /// The innermost definition enclosing the step. `None` if the specification contains the step.
    pub owner: Option<Rc<Application<'t>>>,
    pub step: Innermost<'t>,
    /// The parts of the relation around the step, from the innermost to the outermost.
    pub around: Vec<Around<'t>>,
    /// The branches of the relation that lead to the step.
    pub branches: Vec<(BranchKind, &'t Expr)>,
    /// The innermost branch within its action, after [`Compiler::split_branches`].
    pub branch: Option<Span>,
    /// Whether the step is inside a conjunction, an `IF` or a `CASE`. TLC does not look there.
    is_nested: bool,
    /// Whether the alternative has no name and changes no variable.
    is_stuttering: bool,
}

/// A definition with its arguments.
pub(super) struct Application<'t> {
    pub def: DefId,
    /// The instances that lead to the definition.
    pub env: Env<'t>,
    pub args: Vec<Rc<Binding<'t>>>,
    pub span: Span,
}

/// The innermost part of an alternative.
pub(super) enum Innermost<'t> {
    /// The whole definition of the owner, which is therefore an action.
    Owner,
    /// An anonymous expression.
    Expr(&'t Expr, Env<'t>),
    /// The `UNCHANGED v` part of `[A]_v`.
    Unchanged(&'t Expr, Env<'t>),
}

/// A part of the relation that surrounds a step.
#[derive(Clone)]
pub(super) enum Around<'t> {
    /// One `\E` bound: its set's environment and its name bindings.
    Exists(&'t Binder, Env<'t>, Vec<Rc<Binding<'t>>>),
    /// A conjunction, and the position of the step in it.
    Conjunction(&'t [Expr], usize, Env<'t>),
    /// A condition of `IF` or `CASE`, and the value that it must have.
    Condition(&'t Expr, bool, Env<'t>),
}

impl<'t> Alternative<'t> {
    fn new(step: Innermost<'t>, is_stuttering: bool) -> Alternative<'t> {
        Alternative {
            owner: None,
            step,
            around: Vec::new(),
            branches: Vec::new(),
            branch: None,
            is_nested: false,
            is_stuttering,
        }
    }

    fn is_named(&self) -> bool {
        matches!(self.step, Innermost::Owner)
    }
}

impl<'t> Compiler<'t> {
    /// Returns a relation's action names, in order and without duplicates.
    pub fn action_names(mut self, relation: Relation<'t>) -> Vec<String> {
        let mut fresh = Vec::new();
        let mut names = Vec::new();

        for alternative in self.alternatives(relation, false, &mut fresh) {
            if let (Innermost::Owner, Some(owner)) = (&alternative.step, &alternative.owner) {
                let name = self.definition(owner.def).name.to_string();
                if !names.contains(&name) {
                    names.push(name);
                }
            }
        }

        release_bindings(&fresh);
        names
    }

    /// Returns the alternatives of a relation that has compiled without errors.
    ///
    /// With `finds_nested`, the unnamed parts are searched for further actions, such as `Elect(i)`
    /// in `leader = Nil /\ Elect(i)`. New bindings are added to `fresh`.
    pub(super) fn alternatives(
        &mut self,
        relation: Relation<'t>,
        finds_nested: bool,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Vec<Alternative<'t>> {
        let mut splitter = Splitter {
            compiler: self,
            finds_nested,
            fresh,
        };

        let mut alternatives = splitter.relation(relation);
        alternatives.retain(|alternative| !alternative.is_stuttering);
        alternatives
    }

    /// Replaces each action with its branches. PlusCal translates a whole `while` loop, with all its
    /// `either` and `if` statements, to one action.
    pub(super) fn split_branches(
        &mut self,
        actions: Vec<Alternative<'t>>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Vec<Alternative<'t>> {
        let mut splitter = Splitter {
            compiler: self,
            finds_nested: true,
            fresh,
        };
        actions
            .into_iter()
            .flat_map(|action| splitter.action_branches(action))
            .collect()
    }
}

/// Splits an expression into alternatives.
type Split<'c, 't> = fn(&mut Splitter<'c, 't>, &'t Expr, &Env<'t>) -> Vec<Alternative<'t>>;

struct Splitter<'c, 't> {
    compiler: &'c mut Compiler<'t>,
    finds_nested: bool,
    fresh: &'c mut Vec<Rc<Binding<'t>>>,
}

impl<'c, 't> Splitter<'c, 't> {
    fn relation(&mut self, relation: Relation<'t>) -> Vec<Alternative<'t>> {
        match relation {
            Relation::Next(def, path) => {
                let root = Env::default();
                let application = Application {
                    def,
                    env: self.compiler.enter_instances(path, &root, self.fresh),
                    args: Vec::new(),
                    span: self.compiler.definition(def).span,
                };
                self.definition(application, true)
            }
            Relation::Specification(def, path) => {
                let (next, env) = self.compiler.next_state_relation(def, path, self.fresh);
                self.split(next, &env, true)
            }
        }
    }

    /// Returns the alternatives of an expression. `is_whole` indicates whether the expression is
    /// the whole relation.
    fn split(&mut self, expr: &'t Expr, env: &Env<'t>, is_whole: bool) -> Vec<Alternative<'t>> {
        match &*expr.kind {
            ExprKind::Or(parts) | ExprKind::Builtin(Builtin::Or, parts) => {
                let mut found = Vec::new();
                for part in parts {
                    for mut alternative in self.split(part, env, false) {
                        alternative.branches.push((BranchKind::Disjunct, part));
                        found.push(alternative);
                    }
                }
                found
            }
            ExprKind::Quantifier(Quantifier::Exists, binders, body)
                if binders.iter().all(|binder| binder.set.is_some()) =>
            {
                self.exists(binders, body, env, Self::split_part)
            }
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.compiler.let_bindings(defs, env);
                self.fresh.extend(bound);
                self.split(body, &inner, is_whole)
            }
            ExprKind::Square(action, subscript) => {
                let mut found = self.split(action, env, false);
                let unchanged = Innermost::Unchanged(subscript, env.clone());
                found.push(Alternative::new(unchanged, true));
                found
            }
            ExprKind::Call(Callee::Def(def, path), args) => {
                let application = Application {
                    def: *def,
                    args: self.compiler.bind_args(args, env, self.fresh),
                    env: self.compiler.enter_instances(path, env, self.fresh),
                    span: expr.span,
                };
                self.definition(application, is_whole)
            }
            _ => self.unnamed(expr, env),
        }
    }

    fn split_part(&mut self, expr: &'t Expr, env: &Env<'t>) -> Vec<Alternative<'t>> {
        self.split(expr, env, false)
    }

    fn exists(
        &mut self,
        binders: &'t [Binder],
        body: &'t Expr,
        env: &Env<'t>,
        split: Split<'c, 't>,
    ) -> Vec<Alternative<'t>> {
        let mut inner = env.clone();
        let mut bounds = Vec::new();
        for binder in binders {
            let bindings = self.compiler.bind_slots(binder, &mut inner);
            bounds.push(Around::Exists(binder, env.clone(), bindings));
        }

        let mut found = split(self, body, &inner);
        for alternative in &mut found {
            alternative.around.extend(bounds.iter().rev().cloned());
        }
        found
    }

    /// Returns the alternatives of a definition, or the definition itself if it is an action.
    fn definition(&mut self, call: Application<'t>, is_whole: bool) -> Vec<Alternative<'t>> {
        let mut found = Vec::new();
        if let Meaning::Definition(def, env) =
            self.compiler.meaning(call.def, call.env.clone(), call.span)
            && let Some(body) = self.compiler.plain_body(def)
        {
            let params = &self.compiler.definition(def).params;
            let env = self.compiler.bind_params(params, &env, &call.args);
            found = self.split(body, &env, is_whole);

            let action = super::branches::action_branch(self.compiler.definition(def));
            for alternative in &mut found {
                alternative.branches.push((action.clone(), body));
            }
        }

        // In `MyNext == Next \/ Extra`, `Next` is still a relation rather than an action.
        let is_relation = call.args.is_empty()
            && self.compiler.definition(call.def).name.contains("Next")
            && found.iter().filter(|inner| inner.is_named()).count() > 1;

        // An action usually applies other operators in its conjuncts, which are not actions
        // themselves.
        let is_inner_action = |inner: &Alternative<'_>| {
            inner.is_named() && (is_whole || is_relation || !inner.is_nested)
        };
        if !found.iter().any(is_inner_action) {
            found = vec![Alternative::new(Innermost::Owner, false)];
        }

        let call = Rc::new(call);
        for alternative in &mut found {
            alternative.owner.get_or_insert_with(|| call.clone());
        }
        found
    }

    /// Returns the alternatives of an expression that TLC does not split.
    fn unnamed(&mut self, expr: &'t Expr, env: &Env<'t>) -> Vec<Alternative<'t>> {
        if !self.finds_nested {
            return Vec::new();
        }

        let mut found = match &*expr.kind {
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) => {
                self.conjunction(parts, env)
            }
            ExprKind::If(condition, then, otherwise) => {
                self.cases(&[(condition, then)], Some(otherwise), env, Self::split_part)
            }
            ExprKind::Case(arms, other) => {
                let arms: Vec<_> = arms.iter().map(|(guard, value)| (guard, value)).collect();
                self.cases(&arms, other.as_ref(), env, Self::split_part)
            }
            _ => Vec::new(),
        };

        if !found.iter().any(Alternative::is_named) {
            let is_stuttering = !self.changes_variables(expr, env);
            return vec![Alternative::new(
                Innermost::Expr(expr, env.clone()),
                is_stuttering,
            )];
        }

        for alternative in &mut found {
            alternative.is_nested = true;
        }
        found
    }

    /// Returns the alternatives of the conjunct that decides which action is taken. Returns none if
    /// no conjunct stands out.
    fn conjunction(&mut self, parts: &'t [Expr], env: &Env<'t>) -> Vec<Alternative<'t>> {
        let mut changing = Vec::new();
        for (position, part) in parts.iter().enumerate() {
            if self.changes_variables(part, env) {
                changing.push((position, self.split(part, env, false)));
            }
        }

        // In `x' = 1 /\ Send(m)`, `Send` is only a part of the step. In `(A \/ B) /\ steps' = 1`,
        // the second conjunct is an addition to `A` and to `B`.
        let has_additions = changing.len() > 1;
        changing.retain(|(_, found)| {
            let has_choice = found.len() > 1 || found.iter().any(|one| !one.around.is_empty());
            found.iter().any(Alternative::is_named) && (has_choice || !has_additions)
        });
        let Ok([(position, mut found)]) = <[_; 1]>::try_from(changing) else {
            return Vec::new();
        };

        for alternative in &mut found {
            let conjunction = Around::Conjunction(parts, position, env.clone());
            alternative.around.push(conjunction);
            alternative.is_stuttering &= !has_additions;
        }
        found
    }

    /// Returns the alternatives of `IF` or `CASE`. The first true condition selects the arm.
    fn cases(
        &mut self,
        arms: &[(&'t Expr, &'t Expr)],
        other: Option<&'t Expr>,
        env: &Env<'t>,
        split: Split<'c, 't>,
    ) -> Vec<Alternative<'t>> {
        let guarded = arms.iter().map(|(guard, value)| (Some(*guard), *value));
        let all = guarded.chain(other.map(|value| (None, value)));

        let mut found = Vec::new();
        for (position, (guard, value)) in all.enumerate() {
            let mut conditions = Vec::new();
            conditions.extend(guard.map(|guard| Around::Condition(guard, true, env.clone())));
            for (earlier, _) in arms[..position].iter().rev() {
                conditions.push(Around::Condition(earlier, false, env.clone()));
            }

            for mut alternative in split(self, value, env) {
                alternative.around.extend(conditions.iter().cloned());
                alternative.branches.push((BranchKind::Arm, value));
                found.push(alternative);
            }
        }
        found
    }

    /// Checks whether an expression may assign a variable by means other than `UNCHANGED`.
    fn changes_variables(&mut self, expr: &'t Expr, env: &Env<'t>) -> bool {
        if !self.compiler.assigns(expr, env, &mut Vec::new()) {
            return false;
        }

        match &*expr.kind {
            ExprKind::Builtin(Builtin::Unchanged, _) => false,
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) => {
                parts.iter().any(|part| self.changes_variables(part, env))
            }
            _ => match self.compiler.expand_name(expr, env, self.fresh) {
                Some((body, inner)) => self.changes_variables(body, &inner),
                None => true,
            },
        }
    }
}

/// The branches within one action.
impl<'t> Splitter<'_, 't> {
    fn action_branches(&mut self, action: Alternative<'t>) -> Vec<Alternative<'t>> {
        let mut found = Vec::new();
        if let Some(call) = action.owner.as_ref().filter(|_| action.is_named())
            && let Meaning::Definition(def, env) =
                self.compiler.meaning(call.def, call.env.clone(), call.span)
            && let Some(body) = self.compiler.plain_body(def)
        {
            let definition = self.compiler.definition(def);
            let env = self
                .compiler
                .bind_params(&definition.params, &env, &call.args);

            found = self.branches(body, &env);
            for branch in &mut found {
                branch.owner = Some(call.clone());
                branch.around.extend_from_slice(&action.around);
                branch
                    .branches
                    .push((super::branches::action_branch(definition), body));
                branch.branches.extend_from_slice(&action.branches);
            }
        }

        if found.len() > 1 { found } else { vec![action] }
    }

    fn branches(&mut self, expr: &'t Expr, env: &Env<'t>) -> Vec<Alternative<'t>> {
        let mut found = Vec::new();
        match &*expr.kind {
            _ if !self.changes_variables(expr, env) => {}
            ExprKind::Or(parts) | ExprKind::Builtin(Builtin::Or, parts) => {
                for part in parts {
                    for mut branch in self.arm(part, env) {
                        branch.branches.push((BranchKind::Disjunct, part));
                        found.push(branch);
                    }
                }
            }
            ExprKind::If(condition, then, otherwise) => {
                found = self.cases(&[(condition, then)], Some(otherwise), env, Self::arm);
            }
            ExprKind::Quantifier(Quantifier::Exists, binders, body)
                if binders.iter().all(|binder| binder.set.is_some()) =>
            {
                found = self.exists(binders, body, env, Self::branches);
            }
            ExprKind::Let(defs, body) => {
                let (inner, bound) = self.compiler.let_bindings(defs, env);
                self.fresh.extend(bound);
                found = self.branches(body, &inner);
            }
            // Only the first statement with branches is split, or their numbers would multiply.
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) => {
                for (position, part) in parts.iter().enumerate() {
                    found = self.branches(part, env);
                    for branch in &mut found {
                        branch
                            .around
                            .push(Around::Conjunction(parts, position, env.clone()));
                    }
                    if found.len() > 1 {
                        break;
                    }
                }
            }
            _ => {}
        }

        if found.len() > 1 {
            return found;
        }
        vec![Alternative::new(Innermost::Expr(expr, env.clone()), false)]
    }

    fn arm(&mut self, expr: &'t Expr, env: &Env<'t>) -> Vec<Alternative<'t>> {
        let mut found = self.branches(expr, env);
        for alternative in &mut found {
            alternative.branch.get_or_insert(expr.span);
        }
        found
    }
}

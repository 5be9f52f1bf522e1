//! Finds conditions that decide `\E x \in S : A` without looking at any `x`.
//!
//! In `\E x \in S : x > limit /\ ready /\ Send(x)`, the condition `ready` does not depend on `x`.
//! If it is false, the set is not enumerated. Specs often have such conditions in an operator that
//! is called for many combinations of values, especially trace specs, where only the action named
//! in the log is enabled.
//!
//! The condition is evaluated before those to its left. An error in one of them may therefore go
//! unnoticed in states where the action is disabled anyway.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, Arg, Builtin, Callee, ExprKind, LocalId, Operator};
use modelfuzz_tla::value::Value;

use super::Compiler;
use super::binders::Bound;
use super::code::Code;
use super::env::{Binding, Env, Substitution};
use super::expr::release_bindings;
use super::names::same_instance;
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Expr, Kind, SlotId};

/// The maximum number of expressions that are examined for one quantifier.
const MAX_EXAMINED: usize = 2_000;

/// The slots of the names that a quantifier binds, and the depth of their frame.
struct BoundSlots<'t> {
    slots: Vec<SlotId>,
    depth: u32,
    /// The instance that contains the quantifier. Its substitutions cannot read the names.
    instance: Option<Rc<Substitution<'t>>>,
    tree: &'t tree::Resolved,
}

/// A search for the conditions of one quantifier.
struct EarlySearch<'t> {
    /// The names that the quantifier binds.
    names: BoundSlots<'t>,
    /// Whether the conditions may read primed variables.
    reads_primed: bool,
    /// The conditions that were found.
    found: Vec<Code>,
    /// The new bindings of their environments.
    fresh: Vec<Rc<Binding<'t>>>,
    /// The number of expressions that may still be examined.
    left: usize,
}

impl<'t> Compiler<'t> {
    /// Makes a quantifier skip its set if a condition in its body is false for every element.
    /// `reads_primed` indicates whether the primed variables are already assigned.
    pub(super) fn add_early_conditions(
        &mut self,
        body: &'t tree::Expr,
        bound: &mut Bound<'t>,
        reads_primed: bool,
    ) {
        // The copy of a condition would still be false when its case is overruled.
        if self.init || self.has_cases || self.composition.is_some() || !has_parts(body) {
            return;
        }

        let names = BoundSlots {
            slots: bound.slots.clone(),
            depth: self.frame.depth,
            instance: bound.env.instance.clone(),
            tree: self.tree,
        };
        let mut search = EarlySearch {
            names,
            reads_primed,
            found: Vec::new(),
            fresh: Vec::new(),
            left: MAX_EXAMINED,
        };
        self.collect_early(body, &bound.env, &mut search);
        release_bindings(&search.fresh);
        if search.found.is_empty() {
            return;
        }

        let info = Info::from_parts(search.found.iter().map(|code| &code.info));
        let all = search.found.into_iter().map(|code| code.expr).collect();
        let condition = self.code(Kind::And(all), info, body.span);
        let condition = self.reset(search.fresh, condition, body.span);
        bound.info.add(&condition.info);

        // One empty set is enough to skip all combinations of elements.
        let mut binders = std::mem::take(&mut bound.binders).into_vec();
        let mut last = binders.pop().expect("a quantifier binds a name");
        last.set = Expr {
            site: last.set.site,
            kind: Kind::When(Box::new([condition.expr, last.set])),
        };
        binders.push(last);
        bound.binders = binders.into_boxed_slice();
    }

    /// Collects the conjuncts that do not depend on the quantifier's bound names.
    fn collect_early(&mut self, expr: &'t tree::Expr, env: &Env<'t>, search: &mut EarlySearch<'t>) {
        // Early conditions only save time, so the search may stop anywhere.
        self.analyse((), |compiler| compiler.collect_conjuncts(expr, env, search))
    }

    fn collect_conjuncts(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        search: &mut EarlySearch<'t>,
    ) {
        if let ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) = &*expr.kind {
            for part in parts {
                self.collect_early(part, env, search);
            }
            return;
        }

        if !depends(expr, env, &search.names, &mut search.left) {
            // A conjunct that may assign a variable must not be reordered.
            if search.reads_primed || !self.assigns(expr, env, &mut Vec::new()) {
                self.add_early(expr, env, search);
            }
            return;
        }

        // The expression depends on the names, but it may contain conjuncts that do not.
        match &*expr.kind {
            ExprKind::Call(Callee::Def(id, path), args) => {
                let Some(body) = self.plain_body(*id) else {
                    return;
                };
                let inner = self.enter_instances(path, env, &mut search.fresh);
                let inner = self.env_of(*id, inner);
                if self.is_replaced(*id, &inner, expr.span) {
                    return;
                }

                let args = self.bind_args(args, env, &mut search.fresh);
                let inner = self.bind_params(&self.definition(*id).params, &inner, &args);
                self.collect_early(body, &inner, search);
            }
            ExprKind::Let(defs, body) => {
                let (inner, bindings) = self.let_bindings(defs, env);
                search.fresh.extend(bindings);
                self.collect_early(body, &inner, search);
            }
            _ => {}
        }
    }

    /// Adds a conjunct to the early conditions, if it is safe to evaluate the conjunct twice.
    fn add_early(&mut self, expr: &'t tree::Expr, env: &Env<'t>, search: &mut EarlySearch<'t>) {
        // An error is reported later, when the body of the quantifier is compiled.
        let Ok(code) = self.expr(expr, env) else {
            return;
        };

        let is_allowed = !code.info.opaque
            && !code.info.random
            && (search.reads_primed || !code.info.is_volatile());
        if is_allowed && !matches!(code.expr.kind, Kind::Const(Value::Bool(true))) {
            search.found.push(code);
        }
    }
}

/// Checks whether a body can have several conjuncts.
fn has_parts(body: &tree::Expr) -> bool {
    matches!(
        &*body.kind,
        ExprKind::And(_)
            | ExprKind::Builtin(Builtin::And, _)
            | ExprKind::Let(..)
            | ExprKind::Call(Callee::Def(..), _)
    )
}

/// Checks whether the value of an expression may depend on one of these names. `left` is the number
/// of expressions that may still be examined; after that, the answer is yes.
fn depends<'t>(expr: &tree::Expr, env: &Env<'t>, names: &BoundSlots<'t>, left: &mut usize) -> bool {
    if *left == 0 {
        return true;
    }
    *left -= 1;

    match &*expr.kind {
        ExprKind::Local(local) => return binding_depends(*local, env, names, left),
        ExprKind::Decl(_) => return instance_depends(env, names),
        // The definitions of a LET have no bindings yet.
        ExprKind::Let(..) | ExprKind::Part(_) => return true,
        ExprKind::Call(callee, _) if callee_depends(callee, env, names, left) => return true,
        ExprKind::Call(_, args) => {
            for arg in args {
                if operator_depends(arg, env, names, left) {
                    return true;
                }
            }
        }
        _ => {}
    }

    let mut found = false;
    expr.children(&mut |part| found = found || depends(part, env, names, left));
    found
}

fn callee_depends<'t>(
    callee: &Callee,
    env: &Env<'t>,
    names: &BoundSlots<'t>,
    left: &mut usize,
) -> bool {
    match callee {
        Callee::Local(local) => binding_depends(*local, env, names, left),
        Callee::Def(_, path) | Callee::Decl(_, path) => {
            // An instance can read bound names through its arguments, or if it is in a `LET`.
            let reads_names = path.iter().any(|step| {
                !step.args.is_empty() || names.tree.instance(step.instance).local.is_some()
            });
            reads_names || instance_depends(env, names)
        }
        Callee::Builtin(_) => false,
    }
}

/// Checks whether the substitutions of `env` may read the names, as in `\E n \in S : I(n)!Next`.
fn instance_depends<'t>(env: &Env<'t>, names: &BoundSlots<'t>) -> bool {
    let mut instance = env.instance.as_ref();
    while let Some(here) = instance
        && !same_instance(instance, names.instance.as_ref())
    {
        if here.env.has_locals() {
            return true;
        }
        instance = here.env.instance.as_ref();
    }
    false
}

fn operator_depends<'t>(
    arg: &Arg,
    env: &Env<'t>,
    names: &BoundSlots<'t>,
    left: &mut usize,
) -> bool {
    match arg {
        // `depends` visits values as children of the call.
        Arg::Value(_) => false,
        Arg::Operator(Operator::Named(callee, _)) => callee_depends(callee, env, names, left),
        Arg::Operator(Operator::Lambda(lambda)) => depends(&lambda.body, env, names, left),
    }
}

fn binding_depends<'t>(
    local: LocalId,
    env: &Env<'t>,
    names: &BoundSlots<'t>,
    left: &mut usize,
) -> bool {
    match env.get(local).map(|binding| &**binding) {
        Some(Binding::Slot { slot, depth }) => *depth == names.depth && names.slots.contains(slot),
        // The expression itself binds names that are not in the environment.
        None | Some(Binding::Param { .. } | Binding::Memo { .. }) => false,
        Some(Binding::Lazy(suspended)) => depends(suspended.expr, &suspended.env, names, left),
        Some(Binding::Operator { lambda, env }) => depends(&lambda.body, env, names, left),
        Some(_) => true,
    }
}

//! Queries over a spec's definitions.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::Spec;
use modelfuzz_syntax::resolve::tree::{
    Arg, Body, Builtin, Callee, Def, DefId, Entity, Expr, ExprKind, LetDef, LocalId, Operator,
    Pattern, Quantifier,
};
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::ir::{self, ExprId, Kind, PathAccess};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::source::{FileId, Span};
use modelfuzz_tla::value::Value;

impl Spec {
    /// Returns the initial predicate as a TLA+ expression that the root module can evaluate.
    ///
    /// This is the name after `INIT`, or the conjuncts of the `SPECIFICATION` that are not temporal
    /// formulas. Returns `None` if there are no such conjuncts, or if they are in an instantiated
    /// module.
    pub fn initial_predicate(&self) -> Option<String> {
        if let Some(init) = &self.config.init {
            return Some(init.name.to_string());
        }

        let name = &self.config.specification.as_ref()?.name;
        let (_, body) = match self.tree.entity(name)? {
            Entity::Def(def, path) if path.is_empty() => self.def(self.in_place_of(*def))?,
            _ => return None,
        };

        let conjuncts = self.initial_conjuncts(body)?;
        if conjuncts.is_empty() {
            return None;
        }
        Some(conjuncts.join(" /\\ "))
    }

    /// Returns the source text of the non-temporal conjuncts, or `None` if one cannot be copied.
    fn initial_conjuncts(&self, expr: &Expr) -> Option<Vec<String>> {
        match &*expr.kind {
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) => {
                let mut conjuncts = Vec::new();
                for part in parts {
                    conjuncts.extend(self.initial_conjuncts(part)?);
                }
                Some(conjuncts)
            }
            ExprKind::Call(Callee::Def(def, path), args)
                if self.levels.of(*def) > Level::Action =>
            {
                let (def, body) = self.def(self.in_place_of(*def))?;
                if def.recursive || !path.is_empty() || !args.is_empty() {
                    return None;
                }
                self.initial_conjuncts(body)
            }
            _ if self.is_temporal(expr) => Some(Vec::new()),
            _ => {
                // A conjunction list is indentation-sensitive, so it cannot be copied if it spans
                // several lines.
                let text = self.sources.code(expr.span);
                if text.contains('\n') {
                    return None;
                }
                Some(vec![format!("({text})")])
            }
        }
    }

    fn is_temporal(&self, expr: &Expr) -> bool {
        let mut temporal = match &*expr.kind {
            ExprKind::Fairness(..) | ExprKind::Square(..) | ExprKind::Angle(..) => true,
            ExprKind::Call(Callee::Def(def, _), _) => self.levels.of(*def) > Level::Action,
            _ => false,
        };

        expr.children(&mut |part| temporal |= self.is_temporal(part));
        temporal
    }

    /// Returns the definitions visible in the root module that `name` uses, directly or through
    /// other definitions.
    pub fn uses(&self, name: &str) -> BTreeSet<Rc<str>> {
        let Some(Entity::Def(def, _)) = self.tree.entity(name) else {
            return BTreeSet::new();
        };

        let mut used = BTreeSet::new();
        self.collect(*def, &mut used);
        used.remove(def);

        let mut names = BTreeSet::new();
        for (name, entity) in &self.tree.visible {
            if let Entity::Def(def, _) = entity
                && used.contains(def)
            {
                names.insert(name.clone());
            }
        }
        names
    }

    /// Returns the location of a definition's body.
    pub fn body(&self, name: &str) -> Option<Span> {
        let Entity::Def(def, _) = self.tree.entity(name)? else {
            return None;
        };
        match &self.tree.defs[def.0 as usize].body {
            Body::Expr(body) | Body::Function(_, body) => Some(body.span),
            _ => None,
        }
    }

    /// Returns whether an expression only consists of variables, their parts, tuples and records. If
    /// so, a permutation of the state has the same effect on its value.
    pub fn only_copies_values(&self, expression: ExprId) -> bool {
        copies_values(&self.program.expressions[expression.0 as usize].code)
    }

    /// Returns the index of the variable in which PlusCal keeps each process's label.
    pub fn program_counter(&self) -> Option<usize> {
        self.variables()
            .iter()
            .position(|name| name.as_str() == "pc")
    }

    /// Returns whether the spec looks like a translation of PlusCal. The translator omits the
    /// [program counter](Spec::program_counter) if each process is a single endless loop.
    pub fn is_pluscal(&self) -> bool {
        let mut files = (0..).map_while(|id| self.sources().file(FileId(id)));
        self.program_counter().is_some()
            || files.any(|file| file.text.contains("BEGIN TRANSLATION"))
    }

    /// Adds a definition, and all definitions that it uses, to `used`.
    fn collect(&self, def: DefId, used: &mut BTreeSet<DefId>) {
        if !used.insert(def) {
            return;
        }

        if let Body::Expr(body) | Body::Function(_, body) = &self.tree.defs[def.0 as usize].body {
            self.collect_of(body, used);
        }
    }

    fn collect_of(&self, expr: &Expr, used: &mut BTreeSet<DefId>) {
        match &*expr.kind {
            ExprKind::Call(callee, args) => {
                self.collect_callee(callee, used);
                for arg in args {
                    self.collect_arg(arg, used);
                }
            }
            ExprKind::Let(definitions, _) => {
                for definition in definitions {
                    if let LetDef::Operator { lambda, .. }
                    | LetDef::Function {
                        function: lambda, ..
                    } = definition
                    {
                        self.collect_of(&lambda.body, used);
                    }
                }
            }
            _ => {}
        }

        expr.children(&mut |part| self.collect_of(part, used));
    }

    fn collect_arg(&self, arg: &Arg, used: &mut BTreeSet<DefId>) {
        match arg {
            Arg::Operator(Operator::Named(callee, _)) => self.collect_callee(callee, used),
            Arg::Operator(Operator::Lambda(lambda)) => self.collect_of(&lambda.body, used),
            // `collect_of` visits values as children of the call.
            Arg::Value(_) => {}
        }
    }

    fn collect_callee(&self, callee: &Callee, used: &mut BTreeSet<DefId>) {
        if let Callee::Def(def, _) = callee {
            self.collect(*def, used);
        }
    }
}

/// A parameter of an action that only the next-state relation restricts.
///
/// In `Next == \E m \in msgs : Receive(m)`, the parameter `m` of `Receive` is unchecked if the body
/// of `Receive` does not check that `m` is in a set. Evaluating `Receive` alone accepts any `m`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UncheckedParameter {
    /// The name of the action.
    pub action: Rc<str>,
    /// The name of the parameter.
    pub parameter: Rc<str>,
    /// The location of the set, which depends on the state.
    pub set: Span,
}

impl Spec {
    /// Returns the parameters that the next-state relation takes from a set that depends on the
    /// state, although the action does not check them.
    ///
    /// Sets such as `1..Len(log)` and `{leader, Nil}` are omitted, because actions usually compare
    /// such values.
    pub fn unchecked_parameters(&self) -> Vec<UncheckedParameter> {
        let mut finder = ParameterFinder {
            spec: self,
            sets: Map::default(),
            visited: Set::default(),
            found: Vec::new(),
        };

        let relation = self
            .config
            .next
            .as_ref()
            .or(self.config.specification.as_ref());
        if let Some(Entity::Def(def, _)) = relation.and_then(|name| self.tree.entity(&name.name)) {
            finder.visit_call(*def, &[]);
        }
        finder.found
    }

    /// Returns a definition and its body, if it is an operator that is written in TLA+.
    fn def(&self, id: DefId) -> Option<(&Def, &Expr)> {
        let def = &self.tree.defs[id.0 as usize];
        match &def.body {
            Body::Expr(body) => Some((def, body)),
            _ => None,
        }
    }

    /// Returns whether an expression refers to a variable, directly or through definitions.
    fn reads_state(&self, expr: &Expr) -> bool {
        let mut reads = match &*expr.kind {
            ExprKind::Decl(id) => self.tree.decls[id.0 as usize].variable,
            ExprKind::Call(Callee::Def(def, _), _) => self.levels.of(*def) >= Level::State,
            _ => false,
        };

        expr.children(&mut |part| reads |= self.reads_state(part));
        reads
    }

    /// Returns whether an expression is true only if the bound name `local` is in a set that
    /// depends on the state.
    fn checks_membership(&self, expr: &Expr, local: LocalId) -> bool {
        let checks = |part: &Expr| self.checks_membership(part, local);
        match &*expr.kind {
            ExprKind::And(parts) | ExprKind::Builtin(Builtin::And, parts) => {
                parts.iter().any(checks)
            }
            ExprKind::Or(parts) | ExprKind::Builtin(Builtin::Or, parts) => parts.iter().all(checks),
            ExprKind::Quantifier(Quantifier::Exists, _, body) | ExprKind::Let(_, body) => {
                checks(body)
            }
            ExprKind::If(condition, then, otherwise) => {
                checks(condition) || (checks(then) && checks(otherwise))
            }
            ExprKind::Builtin(Builtin::In, parts) => {
                local_of(&parts[0]) == Some(local) && self.reads_state(&parts[1])
            }
            ExprKind::Call(Callee::Def(id, _), args) => match self.def(*id) {
                Some((def, body)) if !def.recursive => {
                    def.params.iter().zip(args).any(|(param, arg)| {
                        argument_local(arg) == Some(local)
                            && self.checks_membership(body, param.local)
                    })
                }
                _ => false,
            },
            _ => false,
        }
    }
}

/// Returns the bound name that an expression consists of.
fn local_of(expr: &Expr) -> Option<LocalId> {
    if let ExprKind::Local(local) = &*expr.kind {
        Some(*local)
    } else {
        None
    }
}

fn argument_local(arg: &Arg) -> Option<LocalId> {
    if let Arg::Value(expr) = arg {
        local_of(expr)
    } else {
        None
    }
}

/// Follows bound names from the quantifiers of the next-state relation to the parameters of
/// actions.
struct ParameterFinder<'s> {
    spec: &'s Spec,
    /// The bound names that come from a set that depends on the state, with the location of this
    /// set.
    sets: Map<LocalId, Span>,
    /// The definitions that were visited, each with the sets of its arguments.
    visited: Set<(DefId, Vec<Option<Span>>)>,
    found: Vec<UncheckedParameter>,
}

impl<'s> ParameterFinder<'s> {
    fn visit(&mut self, expr: &'s Expr) {
        match &*expr.kind {
            ExprKind::Quantifier(Quantifier::Exists, binders, body) => {
                for binder in binders {
                    if let Pattern::Name(local) = &binder.pattern
                        && let Some(set) = &binder.set
                        && !self.is_listed(set)
                        && self.spec.reads_state(set)
                    {
                        self.sets.insert(*local, set.span);
                    }
                }
                self.visit(body);
            }
            ExprKind::Call(Callee::Def(def, _), args) => self.visit_call(*def, args),
            _ => expr.children(&mut |part| self.visit(part)),
        }
    }

    /// Returns whether a set is a range or an enumeration: `a..b` or `{a, b}`.
    fn is_listed(&self, set: &Expr) -> bool {
        match &*set.kind {
            ExprKind::Call(Callee::Def(def, _), _) => {
                &*self.spec.tree.defs[def.0 as usize].name == ".."
            }
            ExprKind::SetEnum(_) => true,
            _ => false,
        }
    }

    /// Propagates the argument sets to an action's parameters, and visits its body.
    fn visit_call(&mut self, id: DefId, args: &[Arg]) {
        let spec = self.spec;
        let id = spec.in_place_of(id);
        let Some((def, body)) = spec.def(id).filter(|_| spec.levels.of(id) >= Level::Action) else {
            return;
        };

        let sets: Vec<Option<Span>> = args
            .iter()
            .map(|arg| argument_local(arg).and_then(|local| self.sets.get(&local).copied()))
            .collect();
        if !self.visited.insert((id, sets.clone())) {
            return;
        }

        for (param, set) in def.params.iter().zip(sets) {
            let Some(set) = set else {
                // An earlier call of this action may have left a set for the parameter.
                self.sets.remove(&param.local);
                continue;
            };

            self.sets.insert(param.local, set);
            if !spec.checks_membership(body, param.local) {
                let parameter = spec.tree.locals[param.local.0 as usize].name.clone();
                self.found.push(UncheckedParameter {
                    action: def.name.clone(),
                    parameter,
                    set,
                });
            }
        }

        self.visit(body);
    }
}

fn copies_values(expr: &ir::Expr) -> bool {
    match &expr.kind {
        Kind::Var(_) => true,
        Kind::Const(value) => matches!(value, Value::Int(_) | Value::Str(_) | Value::Bool(_)),
        Kind::Tuple(parts) | Kind::Record(_, parts) => parts.iter().all(copies_values),
        Kind::Path(path) => {
            let is_copied = |step: &PathAccess| match step {
                PathAccess::Field(..) => true,
                PathAccess::Index(key, _) => copies_values(key),
            };
            copies_values(&path.root) && path.steps.iter().all(is_copied)
        }
        _ => false,
    }
}

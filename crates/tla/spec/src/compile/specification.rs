//! Compiles specifications: `Init /\ [][Next]_vars`, followed by fairness conditions.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{Builtin, DefId, Expr, ExprKind, Path};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::formula::{Formula, Surroundings};
use super::{Compiler, Result};
use modelfuzz_tla::ir::ActionId;

/// An expression with its environment.
type FormulaPart<'t> = (&'t Expr, Env<'t>);

/// The conjuncts of a specification.
#[derive(Default)]
pub(super) struct SpecificationParts<'t> {
    init: Vec<FormulaPart<'t>>,
    next: Option<FormulaPart<'t>>,
    /// Fairness conditions and other formulas that behaviours must satisfy.
    pub fairness: Vec<FormulaPart<'t>>,
    /// The new bindings of their environments.
    pub fresh: Vec<Rc<Binding<'t>>>,
}

impl<'t> Compiler<'t> {
    /// Compiles the initial predicate and the next-state relation of a specification. Returns
    /// `None` if the spec has neither variables nor an initial predicate.
    ///
    /// # Errors
    ///
    /// Fails if the specification has another form, or if it cannot be evaluated.
    pub fn specification(
        mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
    ) -> Result<Option<(ActionId, ActionId)>> {
        let span = self.definition(def).span;
        let SpecificationParts {
            init, next, fresh, ..
        } = self.specification_parts(def, path)?;

        if next.is_none() {
            return Err(Diagnostic::new(
                span,
                format!("the specification `{name}` has no conjunct of the form [][Next]_vars"),
            ));
        };
        if init.is_empty() {
            if self.program.variables.is_empty() {
                return Ok(None);
            }
            return Err(Diagnostic::new(
                span,
                format!("the specification `{name}` has no initial predicate"),
            ));
        }

        let init = self.relation_of_parts(&init, true);
        release_bindings(&fresh);
        let init = self.reset_action(fresh, init?);
        let init = self.finish_action(&Rc::from("initial predicate"), span, Vec::new(), init);

        // The bindings belong to the code of one relation, so collect the parts again for the other
        // one.
        self.start_entry();
        let SpecificationParts { next, fresh, .. } = self.specification_parts(def, path)?;
        let next = self.relation_of_parts(next.as_slice(), false);
        release_bindings(&fresh);
        let next = self.reset_action(fresh, next?);
        let next = self.finish_action(&Rc::from("next-state relation"), span, Vec::new(), next);

        Ok(Some((init, next)))
    }

    /// Compiles the other conjuncts of a specification, which all of its behaviours satisfy. Most
    /// are fairness conditions.
    ///
    /// # Errors
    ///
    /// Fails if a conjunct cannot be checked.
    pub fn fairness(mut self, name: &Rc<str>, def: DefId, path: &'t Path) -> Result<Formula> {
        self.is_step_given = true;
        let SpecificationParts {
            fairness,
            mut fresh,
            ..
        } = self.specification_parts(def, path)?;

        let mut around = Surroundings {
            name,
            fresh: &mut fresh,
        };
        let formulas = fairness
            .iter()
            .map(|(expr, env)| self.formula(expr, env, &mut around));
        let formulas: Result<Vec<Formula>> = formulas.collect();

        release_bindings(&fresh);
        Ok(Formula::And(formulas?))
    }

    /// Returns the next-state relation of a specification that has compiled without errors. New
    /// bindings are added to `fresh`.
    pub(super) fn next_state_relation(
        &mut self,
        def: DefId,
        path: &'t Path,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> FormulaPart<'t> {
        let parts = self.specification_parts(def, path);
        let parts = parts.expect("the specification has compiled");

        fresh.extend(parts.fresh);
        parts.next.expect("a specification has a relation")
    }

    pub(super) fn specification_parts(
        &mut self,
        def: DefId,
        path: &'t Path,
    ) -> Result<SpecificationParts<'t>> {
        let mut parts = SpecificationParts::default();
        let env = self.enter_instances(path, &Env::default(), &mut parts.fresh);
        let Some((body, env)) = self.configured_body(def, env) else {
            return Err(no_form(self.definition(def).span));
        };

        self.collect_specification_parts(body, &env, &mut parts)?;
        Ok(parts)
    }

    /// Sorts the conjuncts of a specification into the initial predicate, the next-state relation
    /// and the remaining temporal formulas.
    fn collect_specification_parts(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        parts: &mut SpecificationParts<'t>,
    ) -> Result<()> {
        match &*expr.kind {
            ExprKind::And(conjuncts) | ExprKind::Builtin(Builtin::And, conjuncts) => {
                for conjunct in conjuncts {
                    self.collect_specification_parts(conjunct, env, parts)?;
                }
            }
            ExprKind::Builtin(Builtin::Always, args) => {
                // A formula such as `[]<>P` restricts the behaviours like a fairness condition.
                if self.is_temporal(&args[0], env) {
                    parts.fairness.push((expr, env.clone()));
                } else if let ExprKind::Square(action, _) = &*args[0].kind
                    && parts.next.is_none()
                {
                    parts.next = Some((action, env.clone()));
                } else {
                    return Err(no_form(expr.span));
                }
            }
            _ if !self.is_temporal(expr, env) => parts.init.push((expr, env.clone())),
            _ => match self.expand_name(expr, env, &mut parts.fresh) {
                Some((inner, env)) => self.nested(expr.span, |compiler| {
                    compiler.collect_specification_parts(inner, &env, parts)
                })?,
                None => parts.fairness.push((expr, env.clone())),
            },
        }

        Ok(())
    }
}

fn no_form(span: Span) -> Diagnostic {
    Diagnostic::new(span, "this part of the specification is not supported")
        .note("expected `Init /\\ [][Next]_vars`, optionally followed by fairness conditions")
}

//! Splits fairness conditions and liveness properties into parts that a report can name.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{Binder, Builtin, DefId, Expr, ExprKind, Path, Quantifier};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::formula::{Formula, Surroundings};
use super::{Compiler, Result};

/// A temporal formula that every behaviour must satisfy.
///
/// `\A i \in {1, 2} : WF_vars(Send(i)) /\ WF_vars(Commit(i))` has four requirements.
#[derive(Clone, Debug)]
pub struct Requirement {
    /// The name of the property or specification containing the formula.
    pub name: Rc<str>,
    /// The location of the formula.
    pub span: Span,
    /// The location of the action, if the formula is a fairness condition.
    pub fair_action: Option<Span>,
    /// The names that `\A` binds around the formula, with their values.
    pub arguments: Vec<(Rc<str>, Value)>,
    /// The formula.
    pub formula: Formula,
}

/// The state of the search for requirements.
struct Collector<'c, 't> {
    around: Surroundings<'c, 't>,
    arguments: Vec<(Rc<str>, Value)>,
    /// Whether `[]` precedes the current part.
    is_always: bool,
    /// Whether the formula is a property, whose safety parts are checked separately.
    is_property: bool,
    found: Vec<Requirement>,
}

impl<'t> Compiler<'t> {
    /// Compiles the requirements of a specification: its conjuncts after `[][Next]_vars`.
    ///
    /// # Errors
    ///
    /// Fails if a conjunct cannot be checked.
    pub fn specification_requirements(
        mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
    ) -> Result<Vec<Requirement>> {
        let parts = self.specification_parts(def, path)?;
        self.requirements(name, &parts.fairness, parts.fresh, false)
    }

    /// Compiles the requirements of a property: the parts that single steps cannot decide.
    ///
    /// # Errors
    ///
    /// Fails if a conjunct cannot be checked.
    pub fn property_requirements(
        mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
    ) -> Result<Vec<Requirement>> {
        let mut fresh = Vec::new();
        let env = self.enter_instances(path, &Env::default(), &mut fresh);
        let body = self.configured_body(def, env);
        self.requirements(name, body.as_slice(), fresh, true)
    }

    fn requirements(
        &mut self,
        name: &Rc<str>,
        parts: &[(&'t Expr, Env<'t>)],
        mut fresh: Vec<Rc<Binding<'t>>>,
        is_property: bool,
    ) -> Result<Vec<Requirement>> {
        self.is_step_given = true;
        let mut collector = Collector {
            around: Surroundings {
                name,
                fresh: &mut fresh,
            },
            arguments: Vec::new(),
            is_always: false,
            is_property,
            found: Vec::new(),
        };

        let result = parts
            .iter()
            .try_for_each(|(expr, env)| self.split(expr, env, &mut collector));
        let found = collector.found;

        release_bindings(&fresh);
        result.map(|()| found)
    }

    fn split(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        collector: &mut Collector<'_, 't>,
    ) -> Result<()> {
        if collector.is_property && !collector.is_always && self.is_checked_stepwise(expr, env)? {
            return Ok(());
        }
        if !self.is_temporal(expr, env) {
            return self.add_requirement(expr, env, collector);
        }

        match &*expr.kind {
            ExprKind::And(conjuncts) | ExprKind::Builtin(Builtin::And, conjuncts) => conjuncts
                .iter()
                .try_for_each(|conjunct| self.split(conjunct, env, collector)),
            ExprKind::Quantifier(Quantifier::All, binders, body) => {
                match self.instances(binders, env, body.span)? {
                    Some(envs) => self.split_instances(binders, body, &envs, collector),
                    // The set is not constant. Compiling the formula creates the error.
                    None => self.add_requirement(expr, env, collector),
                }
            }
            // `[]\A x \in S : F` is equivalent to `\A x \in S : []F`.
            ExprKind::Builtin(Builtin::Always, args)
                if matches!(&*args[0].kind, ExprKind::Quantifier(Quantifier::All, ..)) =>
            {
                let outer = std::mem::replace(&mut collector.is_always, true);
                let result = self.split(&args[0], env, collector);
                collector.is_always = outer;
                result
            }
            _ => match self.expand_name(expr, env, collector.around.fresh) {
                Some((inner, env)) => {
                    self.nested(expr.span, |compiler| compiler.split(inner, &env, collector))
                }
                None => self.add_requirement(expr, env, collector),
            },
        }
    }

    /// Splits the body of a quantifier once for each combination of elements.
    fn split_instances(
        &mut self,
        binders: &'t [Binder],
        body: &'t Expr,
        envs: &[Env<'t>],
        collector: &mut Collector<'_, 't>,
    ) -> Result<()> {
        let outer = collector.arguments.len();

        for env in envs {
            for local in binders.iter().flat_map(Binder::locals) {
                let Binding::Constant(value) = &**env.binding(*local) else {
                    unreachable!("an instance binds each name to a constant");
                };
                let name = self.tree.local(*local).name.clone();
                collector.arguments.push((name, value.clone()));
            }

            self.split(body, env, collector)?;
            collector.arguments.truncate(outer);
        }
        Ok(())
    }

    fn add_requirement(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        collector: &mut Collector<'_, 't>,
    ) -> Result<()> {
        let mut formula = self.formula(expr, env, &mut collector.around)?;
        if collector.is_always {
            formula = formula.always();
        }

        let fair_action = match &*expr.kind {
            ExprKind::Fairness(_, _, action) => Some(action.span),
            _ => None,
        };
        collector.found.push(Requirement {
            name: collector.around.name.clone(),
            span: expr.span,
            fair_action,
            arguments: collector.arguments.clone(),
            formula,
        });
        Ok(())
    }
}

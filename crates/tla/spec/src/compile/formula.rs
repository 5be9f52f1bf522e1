//! Compiles temporal formulas to trees whose leaves are conditions on states or steps.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{Binder, Builtin, Expr, ExprKind, Quantifier};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::code::Code;
use super::env::{Binding, Env};
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{ExprId, Kind};

/// A temporal formula.
#[derive(Clone, Debug)]
pub enum Formula {
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// A formula without temporal operators.
    Condition(Condition),
    /// `~F`
    Not(Box<Formula>),
    /// `F /\ G`
    And(Vec<Formula>),
    /// `F \/ G`
    Or(Vec<Formula>),
    /// `[]F`
    Always(Box<Formula>),
    /// `<>F`
    Eventually(Box<Formula>),
    /// `WF_v(A)` or `SF_v(A)`
    Fairness(Box<Fairness>),
}

/// A fairness condition.
#[derive(Clone, Debug)]
pub struct Fairness {
    /// Whether it is `SF` rather than `WF`.
    pub is_strong: bool,
    /// `ENABLED <<A>>_v`
    pub enabled: Formula,
    /// `<<A>>_v`
    pub occurs: Formula,
}

/// A condition on a state or a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Condition {
    /// The condition.
    pub code: ExprId,
    /// Whether it applies to a step rather than a state.
    pub is_step: bool,
}

impl Formula {
    fn not(self) -> Formula {
        Formula::Not(Box::new(self))
    }

    pub(super) fn always(self) -> Formula {
        Formula::Always(Box::new(self))
    }

    fn eventually(self) -> Formula {
        Formula::Eventually(Box::new(self))
    }
}

/// The names that are bound around a formula, and the name of the whole formula.
pub(super) struct Surroundings<'c, 't> {
    pub name: &'c Rc<str>,
    /// All bindings whose slots must be cleared before a condition is evaluated.
    pub fresh: &'c mut Vec<Rc<Binding<'t>>>,
}

impl<'t> Compiler<'t> {
    /// Compiles a temporal formula.
    ///
    /// # Errors
    ///
    /// Fails if the formula has a form that cannot be checked.
    pub(super) fn formula(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Formula> {
        if !self.is_temporal(expr, env) {
            let code = self.expr(expr, env)?;
            return self.leaf(code, expr.span, around);
        }

        self.nested(expr.span, |compiler| {
            compiler.temporal_formula(expr, env, around)
        })
    }

    fn temporal_formula(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Formula> {
        match &*expr.kind {
            ExprKind::And(parts) => Ok(Formula::And(self.formulas(parts, env, around)?)),
            ExprKind::Or(parts) => Ok(Formula::Or(self.formulas(parts, env, around)?)),
            ExprKind::Builtin(builtin, args) => {
                let args = self.formulas(args, env, around)?;
                combine(*builtin, args).ok_or_else(|| unsupported(expr.span))
            }
            ExprKind::Fairness(strong, subscript, action) => {
                self.fairness_condition(*strong, [subscript, action], env, expr.span, around)
            }
            ExprKind::Quantifier(Quantifier::All, binders, body) => Ok(Formula::And(
                self.quantified_formula(binders, body, env, around)?,
            )),
            ExprKind::Quantifier(Quantifier::Exists, binders, body) => Ok(Formula::Or(
                self.quantified_formula(binders, body, env, around)?,
            )),
            ExprKind::If(condition, then, otherwise) => {
                let condition = self.formula(condition, env, around)?;
                let then = self.formula(then, env, around)?;
                let otherwise = self.formula(otherwise, env, around)?;
                // `IF C THEN F ELSE G` is `(C => F) /\ (~C => G)`.
                Ok(Formula::And(vec![
                    Formula::Or(vec![condition.clone().not(), then]),
                    Formula::Or(vec![condition, otherwise]),
                ]))
            }
            _ => match self.expand_name(expr, env, around.fresh) {
                Some((inner, env)) => self.formula(inner, &env, around),
                None => Err(unsupported(expr.span)),
            },
        }
    }

    fn formulas(
        &mut self,
        parts: &'t [Expr],
        env: &Env<'t>,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Vec<Formula>> {
        parts
            .iter()
            .map(|part| self.formula(part, env, around))
            .collect()
    }

    /// Compiles the body of a quantifier once for each combination of elements.
    fn quantified_formula(
        &mut self,
        binders: &'t [Binder],
        body: &'t Expr,
        env: &Env<'t>,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Vec<Formula>> {
        let Some(envs) = self.instances(binders, env, body.span)? else {
            let error = Diagnostic::new(
                body.span,
                "a temporal formula is quantified over a set that depends on the state",
            );
            return Err(error.note(
                "the set must be constant, so that the formula can be checked for each element",
            ));
        };

        envs.iter()
            .map(|env| self.formula(body, env, around))
            .collect()
    }

    /// Compiles `WF_v(A)` or `SF_v(A)`: if `<<A>>_v` is enabled long enough, it occurs infinitely
    /// often.
    fn fairness_condition(
        &mut self,
        is_strong: bool,
        [subscript, action]: [&'t Expr; 2],
        env: &Env<'t>,
        span: Span,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Formula> {
        let angle = |compiler: &mut Self| compiler.angle_action(action, subscript, env, span);
        let enabled = self.enabled_action(env, span, angle)?;
        let enabled = self.leaf(enabled, span, around)?;

        // Most steps that change nothing need no further evaluation.
        let changed = self.changed(subscript, env, span)?;
        let action = self.expr(action, env)?;
        let info = Info::from_parts([&changed.info, &action.info]);
        let occurs = self.code(Kind::And(Box::new([changed.expr, action.expr])), info, span);
        let occurs = self.leaf(occurs, span, around)?;

        Ok(Formula::Fairness(Box::new(Fairness {
            is_strong,
            enabled,
            occurs,
        })))
    }

    /// Adds a condition to the program.
    fn leaf(
        &mut self,
        code: Code,
        span: Span,
        around: &mut Surroundings<'_, 't>,
    ) -> Result<Formula> {
        if let Kind::Const(Value::Bool(value)) = code.expr.kind {
            return Ok(Formula::Bool(value));
        }

        let code = self.reset(around.fresh.clone(), code, span);
        self.compile_pending()?;

        let is_step = code.info.primed || code.info.maybe_primed;
        Ok(Formula::Condition(Condition {
            code: self.add_expression(around.name, code),
            is_step,
        }))
    }
}

/// Applies a logical or temporal operator. Returns `None` for other operators.
fn combine(builtin: Builtin, args: Vec<Formula>) -> Option<Formula> {
    let mut args = args.into_iter();
    Some(match (builtin, args.next()?, args.next()) {
        (Builtin::Not, formula, None) => formula.not(),
        (Builtin::Always, formula, None) => formula.always(),
        (Builtin::Eventually, formula, None) => formula.eventually(),
        (Builtin::And, left, Some(right)) => Formula::And(vec![left, right]),
        (Builtin::Or, left, Some(right)) => Formula::Or(vec![left, right]),
        (Builtin::Implies, left, Some(right)) => Formula::Or(vec![left.not(), right]),
        // `F ~> G` is `[](F => <>G)`.
        (Builtin::LeadsTo, left, Some(right)) => {
            Formula::Or(vec![left.not(), right.eventually()]).always()
        }
        (Builtin::Equivalent, left, Some(right)) => Formula::Or(vec![
            Formula::And(vec![left.clone(), right.clone()]),
            Formula::And(vec![left.not(), right.not()]),
        ]),
        _ => return None,
    })
}

fn unsupported(span: Span) -> Diagnostic {
    Diagnostic::new(span, "this temporal formula cannot be checked").note(
        "the supported forms are [], <>, ~>, WF, SF, quantifiers over constant sets, \
         and logical operators",
    )
}

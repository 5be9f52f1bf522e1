//! Compiles properties: splits them into conditions on states and steps, and liveness formulas.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{Builtin, DefId, Expr, ExprKind, Path, Quantifier};
use modelfuzz_tla::ast::Ident;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::code::Code;
use super::env::{Binding, Env};
use super::expr::release_bindings;
use super::formula::{Formula, Surroundings};
use super::{Compiler, Result};
use modelfuzz_tla::ir::ExprId;

/// The parts of all properties that can be checked for each state and step. Each carries the name
/// of its property.
#[derive(Clone, Debug, Default)]
pub struct Properties {
    /// `P`: a predicate that initial states must satisfy.
    pub initially: Vec<(Rc<str>, ExprId)>,
    /// `[]P`: a predicate that all states must satisfy.
    pub always: Vec<(Rc<str>, ExprId)>,
    /// `[][A]_v`: a condition that all steps must satisfy.
    pub steps: Vec<(Rc<str>, ExprId)>,
    /// The state predicate `P` of formulas such as `<>P`, which every behaviour must satisfy
    /// eventually. Trace specs use this to state that they have read the whole log.
    pub eventually: Vec<(Rc<str>, ExprId)>,
    /// The other parts, which are about whole behaviours.
    pub liveness: Vec<Liveness>,
}

impl Properties {
    /// Returns the names of the properties that have a liveness part.
    pub fn liveness_names(&self) -> Vec<&str> {
        let mut names = Vec::from_iter(self.liveness.iter().map(|part| &*part.name.name));
        names.dedup();
        names
    }
}

/// A part of a property that is about whole behaviours.
#[derive(Clone, Debug)]
pub struct Liveness {
    /// The name of the property.
    pub name: Ident,
    /// The location of the part.
    pub span: Span,
    /// The formula, or the reason why it cannot be checked.
    pub formula: std::result::Result<Formula, Diagnostic>,
}

/// The kinds of property part.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Initially,
    Always,
    Step,
    Liveness,
    /// `F` of a liveness formula `[]F`.
    AlwaysLiveness,
}

type PropertyPart<'t> = (Kind, &'t Expr, Env<'t>);

/// The parts of a property, and the new bindings of their environments.
#[derive(Default)]
struct PropertyParts<'t> {
    found: Vec<PropertyPart<'t>>,
    fresh: Vec<Rc<Binding<'t>>>,
}

/// Properties.
impl<'t> Compiler<'t> {
    /// Compiles a property and adds its parts to `properties`.
    ///
    /// # Errors
    ///
    /// Fails if a part cannot be evaluated.
    pub fn property(
        mut self,
        name: &Ident,
        def: DefId,
        path: &'t Path,
        properties: &mut Properties,
    ) -> Result<()> {
        // The bindings belong to the code of one part, so collect the parts again for each of them.
        for index in 0.. {
            self.start_entry();
            self.is_step_given = true;
            let mut parts = PropertyParts::default();
            let env = self.enter_instances(path, &Env::default(), &mut parts.fresh);

            let Some((body, env)) = self.configured_body(def, env) else {
                // The configuration has replaced the property by a value, such as TRUE.
                let condition = self.expression(&name.name, def, path)?;
                properties.initially.push((name.name.clone(), condition));
                break;
            };
            self.collect_property_parts(body, &env, &mut parts)?;

            let PropertyParts { found, mut fresh } = parts;
            let Some(part) = found.get(index) else {
                release_bindings(&fresh);
                break;
            };

            let result = self.property_part(name, part, &mut fresh, properties);
            release_bindings(&fresh);
            result?;
        }

        Ok(())
    }

    /// Compiles one part of a property and adds it to `properties`.
    fn property_part(
        &mut self,
        name: &Ident,
        part: &PropertyPart<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
        properties: &mut Properties,
    ) -> Result<()> {
        let (kind, expr, env) = part;
        let list = match kind {
            Kind::Initially => &mut properties.initially,
            Kind::Always => &mut properties.always,
            Kind::Step => &mut properties.steps,
            Kind::Liveness | Kind::AlwaysLiveness => {
                return self.liveness_part(name, part, fresh, properties);
            }
        };

        let code = self.expr(expr, env)?;
        let code = self.reset(fresh.clone(), code, expr.span);
        if *kind != Kind::Step && code.info.primed {
            return Err(bare_action(name, expr));
        }

        self.compile_pending()?;
        list.push((name.name.clone(), self.add_expression(&name.name, code)));
        Ok(())
    }

    fn liveness_part(
        &mut self,
        name: &Ident,
        (kind, expr, env): &PropertyPart<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
        properties: &mut Properties,
    ) -> Result<()> {
        if let Some(code) = self.goal(expr, env) {
            let code = self.reset(fresh.clone(), code, expr.span);
            self.compile_pending()?;
            let goal = self.add_expression(&name.name, code);
            properties.eventually.push((name.name.clone(), goal));
        }

        // Defer the error, because the user may skip liveness properties.
        let mut around = Surroundings {
            name: &name.name,
            fresh,
        };
        let mut formula = self.formula(expr, env, &mut around);
        if *kind == Kind::AlwaysLiveness {
            formula = formula.map(Formula::always);
        }

        properties.liveness.push(Liveness {
            name: name.clone(),
            span: expr.span,
            formula,
        });
        Ok(())
    }

    /// Returns whether a formula consists only of conditions on single states and steps.
    pub(super) fn is_checked_stepwise(&mut self, expr: &'t Expr, env: &Env<'t>) -> Result<bool> {
        let mut parts = PropertyParts::default();
        let result = self.collect_property_parts(expr, env, &mut parts);
        release_bindings(&parts.fresh);
        result?;

        let mut kinds = parts.found.iter().map(|(kind, ..)| kind);
        Ok(kinds.all(|kind| matches!(kind, Kind::Initially | Kind::Always | Kind::Step)))
    }

    /// Splits a property into its conjuncts, and finds the kind of each.
    fn collect_property_parts(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        parts: &mut PropertyParts<'t>,
    ) -> Result<()> {
        match &*expr.kind {
            ExprKind::And(conjuncts) | ExprKind::Builtin(Builtin::And, conjuncts) => {
                for conjunct in conjuncts {
                    self.collect_property_parts(conjunct, env, parts)?;
                }
            }
            ExprKind::Builtin(Builtin::Always, args) => {
                self.collect_always_parts(&args[0], env, parts)?
            }
            ExprKind::Quantifier(Quantifier::All, binders, body) if self.is_temporal(body, env) => {
                let Some(envs) = self.instances(binders, env, body.span)? else {
                    // The set is not constant. `formula` creates the error for this part.
                    parts.found.push((Kind::Liveness, expr, env.clone()));
                    return Ok(());
                };
                for env in &envs {
                    self.collect_property_parts(body, env, parts)?;
                }
            }
            _ if !self.is_temporal(expr, env) => {
                parts.found.push((Kind::Initially, expr, env.clone()))
            }
            _ => match self.expand_name(expr, env, &mut parts.fresh) {
                Some((inner, env)) => self.nested(expr.span, |compiler| {
                    compiler.collect_property_parts(inner, &env, parts)
                })?,
                None => parts.found.push((Kind::Liveness, expr, env.clone())),
            },
        }

        Ok(())
    }

    /// Collects the parts of `F` in `[]F`.
    fn collect_always_parts(
        &mut self,
        expr: &'t Expr,
        env: &Env<'t>,
        parts: &mut PropertyParts<'t>,
    ) -> Result<()> {
        match &*expr.kind {
            // `[](P /\ []Q)` is equivalent to `[]P /\ []Q`.
            ExprKind::And(operands)
            | ExprKind::Builtin(Builtin::And | Builtin::Always, operands) => {
                for operand in operands {
                    self.collect_always_parts(operand, env, parts)?;
                }
            }
            ExprKind::Square(..) => parts.found.push((Kind::Step, expr, env.clone())),
            _ if !self.is_temporal(expr, env) => {
                parts.found.push((Kind::Always, expr, env.clone()))
            }
            _ => match self.expand_name(expr, env, &mut parts.fresh) {
                Some((inner, env)) => self.nested(expr.span, |compiler| {
                    compiler.collect_always_parts(inner, &env, parts)
                })?,
                None => parts.found.push((Kind::AlwaysLiveness, expr, env.clone())),
            },
        }

        Ok(())
    }

    /// Compiles the state predicate that a liveness formula requires to become true: `P` in `<>P`,
    /// `<>[]P` and `Q => [](TLCGet("queue") = 1 \/ P)`. Trace specs use the last form, because TLC
    /// checks it sooner.
    fn goal(&mut self, expr: &'t Expr, env: &Env<'t>) -> Option<Code> {
        let mut goals = Vec::new();
        for part in goal_parts(expr)? {
            if self.is_temporal(part, env) {
                return None;
            }

            // The caller also compiles the whole formula, and keeps the error from there.
            let code = self.expr(part, env).ok()?;
            if code.info.primed {
                return None;
            }
            // Omit disjuncts such as `TLCGet("queue") = 1`.
            if !code.info.varies {
                goals.push(code);
            }
        }

        if goals.len() == 1 { goals.pop() } else { None }
    }
}

/// Returns the disjuncts of the formula that must become true.
fn goal_parts(expr: &Expr) -> Option<&[Expr]> {
    match &*expr.kind {
        ExprKind::Builtin(Builtin::Eventually, args) => match &*args.first()?.kind {
            ExprKind::Builtin(Builtin::Always, inner) => Some(inner),
            _ => Some(args),
        },
        ExprKind::Builtin(Builtin::Implies, args) => match &*args.get(1)?.kind {
            ExprKind::Builtin(Builtin::Always, inner) => match &*inner.first()?.kind {
                ExprKind::Or(parts) | ExprKind::Builtin(Builtin::Or, parts) => Some(parts),
                _ => Some(inner),
            },
            _ => None,
        },
        _ => None,
    }
}

fn bare_action(name: &Ident, part: &Expr) -> Diagnostic {
    let message = format!(
        "the property `{}` contains an action outside [][A]_v",
        name.name
    );
    let error = Diagnostic::new(part.span, message).label(name.span, "the property");
    error.note("[][A]_v means that every step satisfies the action A or leaves v unchanged")
}

//! Marks the branches of an action, so that evaluating it shows which of them a step takes.
//!
//! Only the copies that coverage reports ask for are marked. All other code is unaffected.
//!
//! Inside a condition or a value, an arm counts when it is evaluated and a disjunct when it is true.
//! There are no marks inside `ENABLED`, in a minimum or maximum written as `IF a < b THEN a ELSE b`,
//! or on a condition's disjunct that the configuration switches off.

use modelfuzz_syntax::resolve::tree::{self, Builtin, Def, ExprKind};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::action::ActionCode;
use super::code::Code;
use super::env::Env;
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, Branch, BranchId, BranchKind, Expr, Kind, Marked};

impl<'t> Compiler<'t> {
    /// Makes the compiler mark branches.
    pub fn with_marks(mut self) -> Self {
        self.marks_branches = true;
        self
    }

    /// Registers a branch. Returns `None` if it needs no mark.
    fn branch(&mut self, kind: BranchKind, expr: &tree::Expr) -> Option<BranchId> {
        // No step takes the action inside `ENABLED`.
        if !self.marks_branches || self.enabled.is_some() {
            return None;
        }

        // In `a \/ b \/ c` and `ELSE IF`, the inner branches say it all.
        if matches!(
            (&kind, &*expr.kind),
            (
                BranchKind::Disjunct,
                ExprKind::Or(_) | ExprKind::Builtin(Builtin::Or, _)
            ) | (BranchKind::Arm, ExprKind::If(..))
        ) {
            return None;
        }

        let branch = Branch {
            span: expr.span,
            kind,
        };
        let branches = &mut self.program.branches;
        if let Some(known) = branches.iter().position(|known| *known == branch) {
            return Some(known);
        }
        branches.push(branch);
        Some(branches.len() - 1)
    }

    /// Marks the action that was compiled from `expr`.
    #[inline(never)]
    pub(super) fn mark_action(
        &mut self,
        kind: BranchKind,
        expr: &tree::Expr,
        (action, info): ActionCode,
    ) -> ActionCode {
        match self.branch(kind, expr) {
            Some(branch) => (
                Action::Marked(branch, Box::new(action)),
                Info::from_parts([&info]),
            ),
            None => (action, info),
        }
    }

    /// Compiles an arm of `IF` or `CASE` as an action.
    pub(super) fn arm_action(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<ActionCode> {
        let action = self.action_code(expr, env, false)?;
        Ok(self.mark_action(BranchKind::Arm, expr, action))
    }

    /// Compiles an arm of `IF` or `CASE` as a value.
    pub(super) fn arm(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        let mut code = self.expr(expr, env)?;
        let branch = self.branch(BranchKind::Arm, expr);
        code.mark(branch.as_slice(), false);
        Ok(code)
    }

    /// Compiles a disjunction that assigns nothing.
    #[inline(never)]
    pub(super) fn marked_disjunction(
        &mut self,
        parts: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        let mut disjuncts = Vec::new();
        for part in parts {
            let mut code = self.expr(part, env)?;

            // A disjunct that the configuration switches off is not a gap in the coverage.
            if !matches!(code.expr.kind, Kind::Const(Value::Bool(false))) {
                let branch = self.branch(BranchKind::Disjunct, part);
                code.mark(branch.as_slice(), true);
            }
            info.add(&code.info);
            disjuncts.push(code.expr);
        }

        Ok(self.code(Kind::Or(disjuncts.into()), info, span))
    }
}

impl Code {
    /// Makes the code record these branches, if there are any.
    #[inline(never)]
    pub(super) fn mark(&mut self, branches: &[BranchId], is_disjunct: bool) {
        if branches.is_empty() {
            return;
        }

        let kind = std::mem::replace(&mut self.expr.kind, Kind::Const(Value::Bool(false)));
        self.expr.kind = Kind::Marked(Box::new(Marked {
            branches: branches.into(),
            is_disjunct,
            body: Expr {
                kind,
                site: self.expr.site,
            },
        }));
        self.info = Info::from_parts([&self.info]);
    }
}

/// Returns the kind of branch for the body of an action.
pub(super) fn action_branch(def: &Def) -> BranchKind {
    BranchKind::Action(def.name.clone(), def.span)
}

//! Lets the caller of a disjunct overrule one of its conditions.
//!
//! A condition *decides* in a state if the disjunct has other successors without it. That is a test goal in the sense of
//! MC/DC, and it needs no knowledge of where the condition sits: in a guard, under a quantifier or inside a new value.

use modelfuzz_syntax::resolve::tree;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::action::{ActionCode, conjoin};
use super::code::Code;
use super::env::Env;
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, Kind};

/// One value of a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Case {
    /// The location of the condition.
    pub span: Span,
    /// Overruling the case gives the condition the other value.
    pub value: bool,
}

impl<'t> Compiler<'t> {
    /// Returns the test that the caller overrules a case, if it may.
    fn is_overruled(&mut self, case: Case) -> Option<Code> {
        if !self.has_cases {
            return None;
        }

        let open = self.own_disjunct()?;
        let known = open.cases.iter().position(|known| *known == case);
        let index = known.unwrap_or(open.cases.len());
        open.cases.extend(known.is_none().then_some(case));

        let slot = open.skipped_guards;
        let index = self.constant_code(Value::Int(index as i64), case.span);
        Some(self.slot_equals(slot, index, case.span))
    }

    fn negated(&mut self, code: Code, span: Span) -> Code {
        let info = Info::from_parts([&code.info]);
        self.code(Kind::Not(Box::new(code.expr)), info, span)
    }

    /// Adds the case in which a condition has this value.
    pub(super) fn with_case(&mut self, code: Code, span: Span, value: bool) -> Code {
        if is_case(&code, value) {
            self.add_case(code, span, value)
        } else {
            code
        }
    }

    fn add_case(&mut self, code: Code, span: Span, value: bool) -> Code {
        let Some(test) = self.is_overruled(Case { span, value }) else {
            return code;
        };

        let (test, join): (Code, fn(_) -> Kind) = if value {
            (self.negated(test, span), Kind::And)
        } else {
            (test, Kind::Or)
        };
        let info = Info::from_parts([&test.info, &code.info]);
        self.code(join(Box::new([test.expr, code.expr])), info, span)
    }

    /// Compiles the condition of an arm, with both of its cases.
    pub(super) fn if_condition(&mut self, expr: &'t tree::Expr, env: &Env<'t>) -> Result<Code> {
        let code = self.expr(expr, env)?;
        let values = [true, false].map(|value| is_case(&code, value).then_some(value));
        let add = |code, value| self.add_case(code, expr.span, value);
        Ok(values.into_iter().flatten().fold(code, add))
    }

    /// Compiles a disjunction, in which an operand decides by being true, or else a conjunction.
    #[inline(never)]
    pub(super) fn junction_with_cases(
        &mut self,
        parts: &'t [tree::Expr],
        is_disjunction: bool,
        env: &Env<'t>,
        span: Span,
    ) -> Result<Code> {
        let mut info = Info::leaf();
        let mut operands = Vec::new();
        for part in parts {
            let code = self.expr(part, env)?;
            let code = self.with_case(code, part.span, is_disjunction);
            info.add(&code.info);
            operands.push(code.expr);
        }

        let join = if is_disjunction { Kind::Or } else { Kind::And };
        Ok(self.code(join(operands.into()), info, span))
    }

    /// Adds the case in which an action takes this branch of a disjunction.
    pub(super) fn branch_with_case(&mut self, branch: ActionCode, span: Span) -> ActionCode {
        let Some(test) = self.is_overruled(Case { span, value: true }) else {
            return branch;
        };
        let test = self.negated(test, span);
        conjoin(vec![(Action::Guard(test.expr), test.info), branch])
    }
}

/// Returns whether a value of a condition is worth a case. If a conjunction is false, its operands say it all.
fn is_case(code: &Code, value: bool) -> bool {
    let is_needless = matches!(
        (&code.expr.kind, value),
        (Kind::Const(_), _) | (Kind::And(_), false) | (Kind::Or(_), true)
    );
    !is_needless && !code.info.primed
}

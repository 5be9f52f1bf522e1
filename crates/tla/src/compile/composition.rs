//! Compiles action composition, `A \cdot B`.

use crate::diagnostic::Diagnostic;
use crate::resolve::tree;
use crate::source::Span;

use super::action::ActionCode;
use super::env::{Env, Suspended};
use super::info::{Code, Info};
use super::ir::{Action, Composition, Kind};
use super::{Compiler, Result};

/// The code size limit for duplicating expressions in the second action of `\cdot`.
const MAX_REPEATED_CODE: usize = 400_000;

/// Action composition, `A \cdot B`.
impl<'t> Compiler<'t> {
    pub(super) fn composition(
        &mut self,
        args: &'t [tree::Expr],
        env: &Env<'t>,
        span: Span,
    ) -> Result<ActionCode> {
        let [first, second] = args else {
            unreachable!("a composition without two sides");
        };
        let (first, first_info) =
            self.without_fixed_step(|compiler| compiler.action_code(first, env, false))?;

        // Collect the variables that the second action reads. An outer composition also needs them.
        let outer = self.composition.replace(self.frame.depth);
        let before = std::mem::take(&mut self.intermediate);
        let second = self.without_fixed_step(|compiler| compiler.action_code(second, env, false));
        self.composition = outer;
        let read: Box<[u32]> = self.intermediate.iter().collect();
        self.intermediate.extend(&before);
        let (second, second_info) = second?;

        let mut info = Info::from_parts([&first_info, &second_info]);
        // The intermediate state can contain any value of the first state.
        for var in 0..self.settings.variables.len() {
            info.reads.insert(var as u32);
        }
        info.height = info.height.saturating_add(1);

        let site = self.site(span);
        let composition = Composition {
            first,
            second,
            read,
        };
        Ok((Action::Compose(Box::new(composition), site), info))
    }

    /// Compiles the expression of a binding again, for the second action of `\cdot`.
    ///
    /// Its value must not be cached, because it differs between the first and the intermediate
    /// state.
    ///
    /// # Errors
    ///
    /// Fails if there is too much code, because each use of a name repeats its expression.
    pub(super) fn recompile(&mut self, suspended: &Suspended<'t>) -> Result<Code> {
        if self.program.sites.len().saturating_sub(self.first_site) > MAX_REPEATED_CODE {
            return Err(not_in_composition(
                suspended.expr.span,
                "an expression this large",
            ));
        }

        let code = self.compile_suspended(suspended)?;
        if suspended.recursive.is_some() && !matches!(code.expr.kind, Kind::Const(_)) {
            return Err(not_in_composition(
                suspended.expr.span,
                "a recursive LET function",
            ));
        }

        Ok(self.read_in_outer_frame(suspended.frame.depth, code))
    }
}

/// Returns the error for something that the second action of `\cdot` cannot contain.
pub(super) fn not_in_composition(span: Span, what: &str) -> Diagnostic {
    Diagnostic::new(
        span,
        format!("{what} cannot be used in the second action of `\\cdot`"),
    )
    .note("define it outside the LET, or write one action that does both steps")
}

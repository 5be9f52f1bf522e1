//! Compiles action composition, `A \cdot B`.

use modelfuzz_syntax::resolve::tree;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;

use super::action::ActionCode;
use super::code::Code;
use super::env::{Env, Suspended};
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, Composition, Kind, UnitId};

/// The code size limit for duplicating expressions in the second action of `\cdot`.
const MAX_REPEATED_CODE: usize = 400_000;

/// Tracks which unit parameters are read in the second action of `\cdot`.
///
/// A unit evaluates each argument once, whereas TLA+ evaluates it again in the intermediate state.
/// Both agree only if the argument does not depend on the state.
#[derive(Default)]
pub(super) struct UnitArguments {
    /// The units that read a parameter in a second action.
    composing: Vec<UnitId>,
    /// The calls whose arguments may depend on the state.
    calls: Vec<(UnitId, Dependency, Span)>,
}

/// How a call's arguments may depend on the state.
enum Dependency {
    /// They read a variable.
    Variables,
    /// They may read the parameters of this calling unit.
    Parameters(UnitId),
}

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

        // The next-state relation is compiled before any other action.
        if self.exact {
            self.program.composed_steps.push(span);
        }

        let site = self.site(span);
        let composition = Composition {
            first,
            second,
            read,
            is_single_step: self.program.composed_steps.contains(&span),
        };
        Ok((Action::Compose(Box::new(composition), site), info))
    }

    /// Records that a second action reads a parameter of the frame at this depth.
    pub(super) fn read_param_in_composition(&mut self, depth: u32, span: Span) -> Result<()> {
        // Only a top-level operator has no callers that are unknown at compile time.
        if depth > 0 || self.frame.depth > 0 {
            return Err(not_in_composition(
                span,
                "a parameter inside a recursive LET operator or a LAMBDA",
            ));
        }

        let unit = self.open_units.last().expect("only units have parameters");
        self.unit_arguments.composing.push(*unit);
        Ok(())
    }

    /// Records a call whose arguments have these dependencies.
    pub(super) fn record_unit_call(&mut self, unit: UnitId, arguments: &Info, span: Span) {
        let dependency = if !arguments.reads.is_empty() {
            Dependency::Variables
        } else if let Some(caller) = self.open_units.last()
            && (arguments.outer || !arguments.free.is_empty())
        {
            Dependency::Parameters(*caller)
        } else {
            return;
        };
        self.unit_arguments.calls.push((unit, dependency, span));
    }

    /// Fails if a second action may read an argument that depends on the state.
    pub(super) fn check_unit_arguments(&self) -> Result<()> {
        let mut units = self.unit_arguments.composing.clone();
        let mut visited = Vec::new();

        while let Some(unit) = units.pop() {
            if visited.contains(&unit) {
                continue;
            }
            visited.push(unit);

            let calls = self.unit_arguments.calls.iter();
            for (_, dependency, span) in calls.filter(|(callee, ..)| *callee == unit) {
                match dependency {
                    Dependency::Parameters(caller) => units.push(*caller),
                    Dependency::Variables => {
                        let name = &self.program.units[unit.0 as usize].name;
                        return Err(state_dependent_argument(name, *span));
                    }
                }
            }
        }
        Ok(())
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

fn state_dependent_argument(name: &str, call: Span) -> Diagnostic {
    let message = format!(
        "the arguments of `{name}` must not read variables, because `{name}` is recursive and \
         uses `\\cdot`"
    );
    Diagnostic::new(call, message).note(format!(
        "bind the current value first: `\\E v \\in {{expression}} : {name}(..., v)`"
    ))
}

//! Compiles actions with an output: a variable that holds the result of a step and is not part of
//! the state.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{DefId, Path};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::action::ActionCode;
use super::code::Code;
use super::{Compiler, Result};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, ActionId, Kind, VarId};

/// A variable for the results of actions, with its index.
///
/// `UNCHANGED` does not constrain this variable, and actions must not read it without a prime.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// The new value is an additional, last argument of the action.
    Given(usize),
    /// The variable keeps its value, and all conjuncts that restrict its new value are omitted.
    Ignored(usize),
}

/// An action that was compiled with an [`Output`].
#[derive(Clone, Copy, Debug)]
pub struct OutputAction {
    /// The compiled action.
    pub id: ActionId,
    /// Whether the action may change variables other than the output.
    pub changes_state: bool,
    /// Whether the compiled action uses the new value of the output. With [`Output::Ignored`], such
    /// an action is useless, because it would use the old value instead.
    pub reads_output: bool,
}

impl Output {
    fn variable(self) -> VarId {
        let (Output::Given(index) | Output::Ignored(index)) = self;
        index as VarId
    }
}

impl<'t> Compiler<'t> {
    /// Compiles an operator like [`Compiler::action_entry`], but with an output.
    ///
    /// # Errors
    ///
    /// Also fails if the action reads the output without a prime.
    pub fn output_entry(
        mut self,
        name: &Rc<str>,
        def: DefId,
        path: &'t Path,
        output: Output,
    ) -> Result<OutputAction> {
        self.output = Some(output);
        let (mut params, (action, mut info)) = self.action_with_parameters(name, def, path)?;

        let span = self.definition(def).span;
        let variable = output.variable();
        let reads_output = info.reads.iter().any(|read| read == variable);

        let first = match output {
            Output::Given(_) => {
                let (slot, _) = self.new_slot();
                params.push(slot);
                let value = self.code(Kind::Slot(slot), Info::slot(slot), span);
                Action::Assign(variable, value.expr)
            }
            Output::Ignored(_) => Action::Unchanged(Box::new([variable]), self.site(span)),
        };
        info = Info::from_parts([&info, &Info::variable(variable, true)]);

        let action = Action::And(Box::new([first, action]));
        Ok(OutputAction {
            id: self.finish_action(name, span, params, (action, info)),
            changes_state: self.changes_state,
            reads_output,
        })
    }

    /// Returns whether a variable is the output. `ENABLED` has primed variables of its own.
    pub(super) fn is_output(&self, variable: VarId) -> bool {
        self.enabled.is_none() && self.output.map(Output::variable) == Some(variable)
    }

    /// Turns a condition into an action. A condition that reads an ignored output becomes `TRUE`.
    pub(super) fn guard_of(&mut self, mut code: Code, span: Span) -> ActionCode {
        // Opaque code may claim to read all variables.
        if matches!(self.output, Some(Output::Ignored(_)))
            && !code.info.opaque
            && code.info.reads.iter().any(|read| self.is_output(read))
        {
            code = self.constant_code(Value::Bool(true), span);
        }

        let code = self.record_guard(code);
        (Action::Guard(code.expr), code.info)
    }

    /// Reports that an action reads the old value of the output.
    pub(super) fn unprimed_output(&self, variable: VarId, span: Span) -> Diagnostic {
        let name = &self.program.variables[variable as usize];
        Diagnostic::new(span, format!("an action reads `{name}` without a prime")).note(format!(
            "`{name}` holds only the result of a step; keep the value in another variable"
        ))
    }
}

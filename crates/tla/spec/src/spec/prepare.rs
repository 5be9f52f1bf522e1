//! Gives the fast evaluator its code.

use super::Spec;
use crate::translate::{MAX_HEIGHT, Translator};
use modelfuzz_tla::fast::FastEvaluator;
use modelfuzz_tla::ir::{ActionId, ExprId};

impl Spec {
    /// Translates the code of actions and expressions for a fast evaluator, which leaves all others to the
    /// complete one. See [`FastEvaluator::add_code`].
    pub fn prepare(
        &self,
        evaluator: &mut FastEvaluator,
        actions: impl IntoIterator<Item = ActionId>,
        expressions: impl IntoIterator<Item = ExprId>,
    ) {
        self.translate(
            evaluator,
            &Vec::from_iter(actions),
            &Vec::from_iter(expressions),
        );
    }

    /// This function is not generic, so that its callers need not compile it again.
    fn translate(
        &self,
        evaluator: &mut FastEvaluator,
        actions: &[ActionId],
        expressions: &[ExprId],
    ) {
        let program = &self.program;

        evaluator.add_code(&mut |entries, heap, code| {
            let mut translator = Translator::new(program, heap, code, &mut entries.constants);

            for id in actions {
                let source = &program.actions[id.0 as usize];
                if source.height <= MAX_HEIGHT
                    && let Some(entry) = translator.action(source)
                {
                    entries.actions.insert(*id, entry);
                }
            }
            for id in expressions {
                let source = &program.expressions[id.0 as usize];
                if source.height <= MAX_HEIGHT
                    && let Some(entry) = translator.expression(source)
                {
                    entries.expressions.insert(*id, entry);
                }
            }
            entries.unsupported.extend(translator.finish());
        });
    }
}

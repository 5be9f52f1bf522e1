//! Goals: conditions on a spec state that an execution should reach.

use std::rc::Rc;

use modelfuzz_spec::{Case, Disjunct, Spec};
use modelfuzz_tla::ExprId;
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::source::Span;

/// The user's state predicate, an action's guard, or one case of a condition in an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    /// The name of the action or the predicate.
    pub action: Rc<str>,
    /// The location of the definition or the condition.
    pub span: Span,
    /// What must be so, such as "`term > current[i]` is false".
    pub text: String,
    /// A hash of the action and the text, which does not change when other parts of the spec do.
    pub hash: u64,
    /// Whether it comes from the spec's conditions.
    pub is_derived: bool,
}

impl Goal {
    fn new(action: Rc<str>, span: Span, text: String, is_derived: bool) -> Goal {
        Goal {
            hash: stable64(format!("{action}: {text}").as_bytes()),
            action,
            span,
            text,
            is_derived,
        }
    }

    pub(super) fn named(spec: &Spec, predicate: ExprId) -> Goal {
        let (span, name) = spec.expression_place(predicate);
        Goal::new(name, span, "it holds".to_owned(), false)
    }

    /// Returns the goal that a case decides or, without one, that the action is enabled.
    pub(super) fn derived(spec: &Spec, action: &Disjunct, case: Option<Case>) -> Goal {
        let (span, text) = match case {
            None => (spec.action_place(action.id).0, "it is enabled".to_owned()),
            Some(Case { span, value }) => {
                let words = Vec::from_iter(spec.sources().code(span).split_whitespace());
                (span, format!("`{}` is {value}", words.join(" ")))
            }
        };
        Goal::new(action.name.clone(), span, text, true)
    }
}

/// Returns a goal's index. An action may occur in several disjuncts, which share its goals.
pub(super) fn add(goals: &mut Vec<Goal>, goal: Goal) -> usize {
    goals.iter().position(|it| *it == goal).unwrap_or_else(|| {
        goals.push(goal);
        goals.len() - 1
    })
}

//! Observers see the steps that the model takes.

use modelfuzz_bridge::ModelState;
use modelfuzz_core::node::NodeId;

/// A model state that an execution reached.
#[derive(Clone, Copy)]
pub struct Visit<'a> {
    /// The action that led to the state. It is empty for an initial state.
    pub action: &'a str,
    /// The previous state's view fingerprint, or 0 for an initial state.
    pub from: u64,
    /// The fingerprint of this state's view.
    pub to: u64,
    /// The previous state. Initial states have none.
    pub before: Option<ModelState<'a>>,
    /// This state.
    pub after: ModelState<'a>,
}

/// Observes a model. All methods do nothing by default.
pub trait StepObserver {
    /// Reports a step that the model has inferred from a node's state. Its visit follows.
    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        let _ = (action, node);
    }

    /// Reports a model state that violates an invariant. A failure follows.
    fn rejected(&mut self, visit: Visit<'_>) {
        let _ = visit;
    }

    /// Reports a model state.
    fn visit(&mut self, visit: Visit<'_>) {
        let _ = visit;
    }
}

/// Observes nothing.
impl StepObserver for () {}

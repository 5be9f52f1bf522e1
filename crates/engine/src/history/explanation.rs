//! Explanations of rejected histories.

use modelfuzz_adapter::Consistency;
use modelfuzz_adapter::trace::Value;

use super::Call;

/// The names of the variables of a spec with their values, as TLA+ text. `result` is left out.
pub type Variables = Vec<(String, String)>;

/// The reason why no order explains a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// The consistency that the history lacks.
    pub consistency: Consistency,
    /// The name and the value of the argument that all calls share, if keys are independent.
    pub key: Option<(String, Value)>,
    /// The checked calls on the key, in the order in which they began. Failed calls are included.
    pub calls: Vec<Call>,
    /// The state in which the order starts.
    pub initial: Variables,
    /// The longest order that the spec allows.
    pub order: Vec<Ordered>,
    /// The steps that could be next by their times, but that the spec forbids. The list is never
    /// empty, and the first step is the most likely cause.
    pub blocked: Vec<Blocked>,
}

/// A call or an item of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The index in [`Explanation::calls`].
    pub call: usize,
    /// The index in [`Call::items`], or `None` for the call itself.
    pub item: Option<usize>,
}

/// A step of the longest order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ordered {
    /// The step.
    pub step: Step,
    /// The state after the step.
    pub state: Variables,
}

/// A step that the spec forbids after the longest order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// The step.
    pub step: Step,
    /// The name of its action.
    pub action: String,
    /// The condition of the action that is false, or the invariant that the step makes false.
    pub condition: Condition,
    /// Some results that the spec allows instead, as TLA+ text. The list is empty if the spec
    /// allows no result or does not list its results.
    pub allowed: Vec<String>,
}

/// A false condition of a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// The source text, or the name of an invariant.
    pub text: String,
    /// The file, line and column, such as `KeyValue.tla:12:5`.
    pub place: String,
    /// Parts of the condition with their values, as TLA+ text.
    pub values: Vec<(String, String)>,
}

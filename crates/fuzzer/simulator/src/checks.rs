//! Cluster-wide conditions written in Rust.

use std::fmt::Display;
use std::rc::Rc;

use super::{Cluster, Node};
use modelfuzz_core::{CheckError, INVARIANT_PREFIX};

/// The result of a condition: a `bool`, or a `Result` whose error explains why the condition is
/// false.
pub trait ConditionResult {
    /// Returns `None` if the condition holds, or else a possibly empty explanation.
    fn violation(self) -> Option<String>;
}

impl ConditionResult for bool {
    fn violation(self) -> Option<String> {
        (!self).then(String::new)
    }
}

impl<E: Display> ConditionResult for Result<(), E> {
    fn violation(self) -> Option<String> {
        self.err().map(|error| error.to_string())
    }
}

/// A function that returns the [`ConditionResult::violation`] of a condition.
type Condition<N> = Rc<dyn Fn(&Cluster<N>) -> Option<String>>;

/// The invariants of a [`Cluster`], and the conditions that must hold after the cluster has healed.
pub struct Checks<N: Node> {
    invariants: Vec<(&'static str, Condition<N>)>,
    after_healing: Vec<(&'static str, Condition<N>)>,
    /// Whether evaluating those runs the nodes' tasks.
    pub are_async: bool,
}

// Deriving these traits would require `N` to implement them.
impl<N: Node> Default for Checks<N> {
    fn default() -> Checks<N> {
        Checks {
            invariants: Vec::new(),
            after_healing: Vec::new(),
            are_async: false,
        }
    }
}

impl<N: Node> Clone for Checks<N> {
    fn clone(&self) -> Checks<N> {
        Checks {
            invariants: self.invariants.clone(),
            after_healing: self.after_healing.clone(),
            are_async: self.are_async,
        }
    }
}

impl<N: Node> Checks<N> {
    /// Adds a condition that must hold after every choice.
    pub fn add_invariant<V: ConditionResult>(
        &mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) {
        let condition = move |cluster: &Cluster<N>| condition(cluster).violation();
        self.invariants.push((name, Rc::new(condition)));
    }

    /// Adds a condition that must become true after the cluster has healed.
    pub fn add_after_healing<V: ConditionResult>(
        &mut self,
        name: &'static str,
        condition: impl Fn(&Cluster<N>) -> V + 'static,
    ) {
        let condition = move |cluster: &Cluster<N>| condition(cluster).violation();
        self.after_healing.push((name, Rc::new(condition)));
    }

    /// Lists the names of all conditions.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.invariants
            .iter()
            .chain(&self.after_healing)
            .map(|(name, _)| *name)
    }

    /// Returns whether any condition must hold after every choice.
    pub fn has_invariants(&self) -> bool {
        !self.invariants.is_empty()
    }

    /// Returns whether any condition must hold after the cluster has healed.
    pub fn needs_healing(&self) -> bool {
        !self.after_healing.is_empty()
    }

    pub(crate) fn check_invariants(&self, cluster: &Cluster<N>) -> Result<(), CheckError> {
        match first_violation(&self.invariants, cluster) {
            Some((name, why)) => Err(format!("{INVARIANT_PREFIX} `{name}` is false\n{why}").into()),
            None => Ok(()),
        }
    }

    pub(crate) fn check_healed(&self, cluster: &Cluster<N>) -> Result<(), CheckError> {
        let violation = first_violation(&self.after_healing, cluster);
        cluster
            .gaps
            .has_unmet_goal
            .update(|it| it || violation.is_some());

        match violation {
            Some((name, why)) => Err(format!("`{name}` does not become true\n{why}").into()),
            None => Ok(()),
        }
    }
}

/// Returns the name and the explanation of the first condition that is false.
fn first_violation<N: Node>(
    conditions: &[(&'static str, Condition<N>)],
    cluster: &Cluster<N>,
) -> Option<(&'static str, String)> {
    for (name, condition) in conditions {
        if let Some(why) = cluster.hooks.owner.run(|| condition(cluster)) {
            return Some((name, why));
        }
    }
    None
}

//! Observers see everything that happens in an execution.

use std::time::Duration;

use modelfuzz_conformance::StepObserver;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, Movement, System};
use modelfuzz_core::trace::Event;

pub use modelfuzz_bridge::ModelState;
pub use modelfuzz_conformance::Visit;
pub use modelfuzz_history::ApiVisit;

/// Observes an execution. All methods do nothing by default.
pub trait Observer {
    /// Called before the system applies a choice from a fixed schedule or the stable phase. If the
    /// system panics, [`Observer::choice`] is not called.
    fn before_choice(&mut self, index: usize, choice: Choice) {
        let _ = (index, choice);
    }

    /// Reports that the choice at `index` was applied. Its events follow.
    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        let _ = (index, choice, applied);
    }

    /// Reports the simulated time at the end of the current choice.
    fn time(&mut self, elapsed: Duration) {
        let _ = elapsed;
    }

    /// Returns whether the observer needs [`Observer::movement`] or [`Observer::output`]. The
    /// execution asks once, at its start.
    fn watches_messages(&self) -> bool {
        false
    }

    /// Reports that a message was sent, delivered or lost. A choice's movements precede its events.
    /// Not all systems report movements.
    fn movement(&mut self, movement: &Movement) {
        let _ = movement;
    }

    /// Reports a line that a node printed. A choice's output precedes its events.
    fn output(&mut self, node: NodeId, line: &str) {
        let _ = (node, line);
    }

    /// Reports a client's request or reply, as a line for reports.
    fn client_message(&mut self, line: &str) {
        let _ = line;
    }

    /// Reports an event of the system. The visits that it causes follow.
    fn event(&mut self, event: &Event) {
        let _ = event;
    }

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

    /// Reports what became of an obligation in the stable phase.
    fn checked(&mut self, obligation: &str, checked: &Checked) {
        let _ = (obligation, checked);
    }

    /// Reports a state of the API spec.
    fn api_visit(&mut self, visit: ApiVisit<'_>) {
        let _ = visit;
    }

    /// Shows the system at the end of an execution without a panic, before its cleanup code runs.
    fn before_stop(&mut self, system: &mut dyn System) {
        let _ = system;
    }
}

/// Shows the model's steps to an observer.
pub(crate) struct Steps<'a>(pub &'a mut dyn Observer);

impl StepObserver for Steps<'_> {
    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        self.0.inferred(action, node);
    }

    fn rejected(&mut self, visit: Visit<'_>) {
        self.0.rejected(visit);
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.0.visit(visit);
    }
}

/// Observes nothing.
impl Observer for () {}

/// Forwards everything to both observers, in order.
impl<A: Observer + ?Sized, B: Observer + ?Sized> Observer for (&mut A, &mut B) {
    fn before_choice(&mut self, index: usize, choice: Choice) {
        self.0.before_choice(index, choice);
        self.1.before_choice(index, choice);
    }

    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        self.0.choice(index, choice, applied);
        self.1.choice(index, choice, applied);
    }

    fn time(&mut self, elapsed: Duration) {
        self.0.time(elapsed);
        self.1.time(elapsed);
    }

    fn watches_messages(&self) -> bool {
        self.0.watches_messages() || self.1.watches_messages()
    }

    fn movement(&mut self, movement: &Movement) {
        self.0.movement(movement);
        self.1.movement(movement);
    }

    fn output(&mut self, node: NodeId, line: &str) {
        self.0.output(node, line);
        self.1.output(node, line);
    }

    fn client_message(&mut self, line: &str) {
        self.0.client_message(line);
        self.1.client_message(line);
    }

    fn event(&mut self, event: &Event) {
        self.0.event(event);
        self.1.event(event);
    }

    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        self.0.inferred(action, node);
        self.1.inferred(action, node);
    }

    fn visit(&mut self, visit: Visit<'_>) {
        self.0.visit(visit);
        self.1.visit(visit);
    }

    fn api_visit(&mut self, visit: ApiVisit<'_>) {
        self.0.api_visit(visit);
        self.1.api_visit(visit);
    }

    fn checked(&mut self, obligation: &str, checked: &Checked) {
        self.0.checked(obligation, checked);
        self.1.checked(obligation, checked);
    }

    fn rejected(&mut self, visit: Visit<'_>) {
        self.0.rejected(visit);
        self.1.rejected(visit);
    }

    fn before_stop(&mut self, system: &mut dyn System) {
        self.0.before_stop(system);
        self.1.before_stop(system);
    }
}

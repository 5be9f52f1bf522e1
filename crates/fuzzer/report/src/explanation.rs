//! A recorded execution with its failure and the steps that may have led to the failure.

use std::collections::BTreeSet;
use std::ops::Range;

use modelfuzz_conformance::INTERNAL_ACTION;
use modelfuzz_core::assertion::Assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::Fault;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::Moved;
use modelfuzz_core::trace::Event;
use modelfuzz_engine::failure::{ASSERTION, CHECK, CRASH, Failure};
use modelfuzz_history as history;
use modelfuzz_tla::State;
use modelfuzz_tla::value::Symbol;

use super::calls::Calls;
use super::readable::event_text;
use super::recording::{
    Message, Messages, RecordedEvent, Recording, ReplayStep, SpecStep, add_implied_messages,
};

/// The number of steps that reports show at the start and at the end of a long stable phase.
const STABLE_STEPS: usize = 12;

/// The length of the longest stable phase that reports show in full.
pub(super) const MAX_STABLE_STEPS: usize = 3 * STABLE_STEPS;

/// A description of the system that was run.
#[derive(Clone, Debug, Default)]
pub struct Subject {
    /// The target name.
    pub target: String,
    /// The options that differ from the defaults, as arguments.
    pub options: Vec<String>,
    /// The number of nodes that the system has, which may differ from the options.
    pub nodes: u8,
    /// See [`Profile::machine_names`](modelfuzz_core::Profile::machine_names).
    pub machine_names: Vec<Option<String>>,
    /// The spec's variables in state order. Empty if there is no model.
    pub variables: Vec<Symbol>,
}

/// Where the reader of a report can see the steps that it omits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeeAlso {
    /// In `replay --format=verbose`, which shows all of them.
    VerboseFormat,
    /// In an HTML report, which shows the start and the end of a long stable phase.
    HtmlReport,
    /// Nowhere.
    Nothing,
}

/// An execution, ready to be printed in different formats.
#[derive(Debug)]
pub struct Explanation {
    /// The system that was run.
    pub subject: Subject,
    /// System startup, then one step for each choice.
    pub steps: Vec<ReplayStep>,
    /// The failure, if any.
    pub failure: Option<Failure>,
    /// Why a check could not decide the execution, if there is no failure.
    pub doubt: Option<String>,
    /// The position in `steps` where the failure happened.
    pub violation: Option<usize>,
    /// Whether each step may have led to the failure. All true if there is no failure.
    pub cone: Vec<bool>,
    /// The number of choices in the schedule.
    pub choices: usize,
    /// Where reports send the reader for omitted steps. A test has no `--format` option.
    pub see_also: SeeAlso,
    /// Why no order explains the calls, if this is the failure.
    pub(super) history: Option<history::Explanation>,
    pub(super) calls: Calls,
    initial: Vec<State>,
    rejected: Option<(Option<State>, State)>,
    messages: Messages,
}

/// A step of the spec behaviour that matches the events.
#[derive(Debug)]
pub(super) struct FollowedStep<'a> {
    /// The position of the choice in [`Explanation::steps`].
    pub position: usize,
    pub action: &'a str,
    /// Whether an earlier choice caused the step, which then waited for a disk sync.
    pub after_sync: bool,
    pub step: &'a SpecStep,
}

impl Explanation {
    /// Combines the recording of an execution with its failure.
    pub fn new(
        subject: Subject,
        schedule: &Schedule,
        recording: Recording,
        mut failure: Option<Failure>,
    ) -> Explanation {
        let Recording {
            initial,
            mut steps,
            interrupted,
            rejected,
            ..
        } = recording;
        steps.extend(interrupted);
        let violation = failure.as_ref().map(|failure| failed_step(failure, &steps));

        add_implied_messages(&mut steps);
        let messages = Messages::new(&steps);

        // A global condition can depend on any step, even if no messages were exchanged.
        let is_global = |failure: &Failure| {
            [ASSERTION, CHECK].contains(&failure.signature.oracle)
                || failure.signature.needs_stable_phase()
        };
        let cone = if failure.as_ref().is_some_and(is_global) {
            vec![true; steps.len()]
        } else {
            causal_cone(&steps, &messages, violation)
        };

        // The hook that records a panic does not know where the schedule ends.
        let choices = schedule.0.len();
        if let (Some(failure), Some(position)) = (&mut failure, violation) {
            failure.is_in_stable_phase |= steps[position].number > choices;
        }

        Explanation {
            doubt: None,
            see_also: SeeAlso::VerboseFormat,
            subject,
            calls: Calls::new(&steps),
            history: None,
            steps,
            failure,
            violation,
            cone,
            choices,
            initial,
            rejected,
            messages,
        }
    }

    /// Attaches the explanation of a rejected history, if any.
    #[must_use]
    pub fn with_history(mut self, history: Option<&history::Explanation>) -> Explanation {
        if history.is_some() {
            // A call can contradict calls on other nodes, even without any message between them.
            self.cone.fill(true);
        }
        self.history = history.cloned();
        self
    }

    /// Returns a step's events, omitting assertions that held and events that merely repeat a
    /// delivery, such as the `Deliver(i, j, m)` emitted for servers without a spec.
    pub(super) fn shown_events<'s>(&self, step: &'s ReplayStep) -> Vec<&'s RecordedEvent> {
        let is_repeated = |event: &Event| {
            let names = event.fields.iter().map(|(name, _)| name);
            self.subject.target == "server" && event.name == "Deliver" && names.eq(["i", "j", "m"])
        };
        let is_fulfilled =
            |event| Assertion::from_event(event).is_some_and(|one| !one.is_violated());

        let events = step.events.iter();
        events
            .filter(|one| !is_repeated(&one.event) && !is_fulfilled(&one.event))
            .collect()
    }

    /// Formats an event. Call events are shown as a request and its reply.
    ///
    /// A state report shows only what changed, and nothing if inferred steps already explain it.
    pub(super) fn event_text(&self, recorded: &RecordedEvent) -> Option<String> {
        let RecordedEvent {
            event,
            steps,
            changed,
        } = recorded;
        if event.name == STATE_EVENT {
            return (steps.is_empty() && !changed.nodes.is_empty()).then(|| changed.to_string());
        }

        Some(match self.calls.describe(event) {
            Some(call) => call.text,
            None => event_text(event),
        })
    }

    /// Returns whether the system reported its state.
    pub(super) fn has_state_reports(&self) -> bool {
        let mut events = self.steps.iter().flat_map(|step| &step.events);
        events.any(|recorded| recorded.event.report.is_some())
    }

    /// Returns the index where the stable phase starts, or the step count if there is none.
    pub(super) fn stable_start(&self) -> usize {
        self.steps
            .partition_point(|step| step.number <= self.choices)
    }

    /// Returns the positions of the steps that reports omit. A stable phase can have thousands of
    /// steps.
    pub(super) fn omitted(&self) -> Range<usize> {
        let start = self.stable_start();
        let end = match self.violation {
            Some(position) if position >= start => position + 1,
            _ => self.steps.len(),
        };

        if end - start <= MAX_STABLE_STEPS {
            return 0..0;
        }
        start + STABLE_STEPS..end - STABLE_STEPS
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.subject.nodes).map(NodeId)
    }

    /// Returns a line of output with its node's name, such as `n1 | ready`.
    pub fn output_line(&self, node: NodeId, line: &str) -> String {
        let is_server = node.0 < self.subject.nodes;
        match self.machine_name(node) {
            Some(name) if is_server => format!("{node} ({name}) | {line}"),
            None if is_server => format!("{node} | {line}"),
            name => format!("{} | {line}", name.unwrap_or("client")),
        }
    }

    pub(super) fn machine_name(&self, node: NodeId) -> Option<&str> {
        self.subject.machine_names.get(node.index())?.as_deref()
    }

    /// Returns all messages, sorted by number.
    pub fn messages(&self) -> impl Iterator<Item = &Message> {
        self.messages.iter()
    }

    /// Returns the message with this number.
    pub fn message(&self, number: u64) -> Option<&Message> {
        self.messages.get(number)
    }

    /// Returns whether the step at this position may have led to the failure.
    pub fn matters(&self, position: usize) -> bool {
        self.cone[position]
    }

    /// Returns the failure if it happened in the step at this position.
    pub(crate) fn failure_at(&self, position: usize) -> Option<&Failure> {
        self.failure
            .as_ref()
            .filter(|_| self.violation == Some(position))
    }

    /// Returns a behaviour of the spec that matches the events: the states, and the action that led
    /// to each state. If the failure is a violated invariant, the last state violates it.
    pub fn followed(&self) -> (Vec<State>, Vec<String>) {
        // The states are collected from the last one to the first one.
        let (mut states, mut actions) = self.violating_states();
        for followed in self.followed_steps().into_iter().rev() {
            if states.is_empty() {
                states.push(followed.step.after.clone());
            }
            states.push(followed.step.before.clone());
            actions.push(followed.action.to_owned());
        }

        // No event led to a step, so the behaviour is only an initial state.
        if states.is_empty() {
            states.extend(self.initial.first().cloned());
        }
        actions.push("Init".to_owned());

        states.reverse();
        actions.reverse();
        (states, actions)
    }

    /// Returns the steps of that behaviour in order, without the step that violates an invariant.
    pub(super) fn followed_steps(&self) -> Vec<FollowedStep<'_>> {
        // Later events rule out some alternatives of earlier ones, so the search goes backwards.
        let (violating, _) = self.violating_states();
        let mut state = violating.last();
        let mut followed = Vec::new();

        for (position, replayed) in self.steps.iter().enumerate().rev() {
            for recorded in replayed.events.iter().rev() {
                let mut add = |step, action| {
                    followed.push(FollowedStep {
                        position,
                        action,
                        after_sync: recorded.event.after_sync,
                        step,
                    })
                };

                for step in recorded.steps.iter().rev() {
                    if let Some((action, _)) = &step.inferred
                        && state.is_none_or(|state| *state == step.after)
                    {
                        add(step, action);
                        state = Some(&step.before);
                    }
                }

                // Going backwards, the step of the event comes first, then the internal steps
                // before it.
                let mut internal = false;
                loop {
                    let leads_here = |step: &&SpecStep| {
                        step.inferred.is_none()
                            && step.internal == internal
                            && state.is_none_or(|state| *state == step.after)
                    };
                    let Some(step) = recorded.steps.iter().find(leads_here) else {
                        break;
                    };

                    if internal {
                        add(step, INTERNAL_ACTION);
                    } else {
                        add(step, &recorded.event.name);
                    }
                    state = Some(&step.before);
                    internal = true;
                }
            }
        }

        followed.reverse();
        followed
    }

    /// Returns the state that violates an invariant or a property, then the state before it.
    fn violating_states(&self) -> (Vec<State>, Vec<String>) {
        let (Some(failure), Some((before, after))) = (&self.failure, &self.rejected) else {
            return (Vec::new(), Vec::new());
        };
        if !failure.signature.is_violation() {
            return (Vec::new(), Vec::new());
        }

        match before {
            Some(before) => {
                let action = failure.event.chars().take_while(|c| *c != '(').collect();
                (vec![after.clone(), before.clone()], vec![action])
            }
            None => (vec![after.clone()], Vec::new()),
        }
    }
}

/// Returns the position of the step that failed.
fn failed_step(failure: &Failure, steps: &[ReplayStep]) -> usize {
    // An execution ends at its failure, unless the system catches its own panic.
    let last = steps.len() - 1;
    if failure.signature.oracle != CRASH {
        return last;
    }

    // Step 0 is the start, so the choice with index 0 is step 1.
    let number = failure.choice.map_or(0, |index| index + 1);
    let position = steps.iter().position(|step| step.number == number);
    position.unwrap_or(last)
}

/// Returns whether each step may have led to the failure, using the happened-before relation
/// (Lamport, 1978). A loss or reordering also counts if it determined which message a later step
/// received.
fn causal_cone(steps: &[ReplayStep], messages: &Messages, violation: Option<usize>) -> Vec<bool> {
    let Some(violation) = violation else {
        return vec![true; steps.len()];
    };

    let mut past = Past {
        // Every step depends on system startup, at position 0.
        needed: BTreeSet::from([0, violation]),
        ..Past::default()
    };
    let mut cone = vec![false; steps.len()];
    for (position, step) in steps.iter().enumerate().take(violation + 1).rev() {
        if past.includes(position, step) {
            cone[position] = true;
            past.add(step, messages);
        }
    }
    cone
}

/// The causes found so far while walking the steps backwards.
#[derive(Debug, Default)]
struct Past {
    /// Positions of steps that sent or copied a relevant message.
    needed: BTreeSet<usize>,
    /// The nodes whose earlier steps are relevant.
    nodes: BTreeSet<NodeId>,
    /// The links whose earlier losses and reorderings are relevant.
    links: BTreeSet<(NodeId, NodeId)>,
}

impl Past {
    /// Returns whether a step may have influenced one of the later steps that were added.
    fn includes(&self, position: usize, step: &ReplayStep) -> bool {
        let on_link = match step.choice {
            Some(Choice::Drop { link, .. } | Choice::Reorder { link, .. }) if step.done => {
                self.links.contains(&(link.from, link.to))
            }
            _ => false,
        };

        self.needed.contains(&position)
            || on_link
            || active_nodes(step)
                .iter()
                .any(|node| self.nodes.contains(node))
    }

    /// Marks a step's causes as relevant: its nodes' earlier steps and its messages' origins.
    fn add(&mut self, step: &ReplayStep, messages: &Messages) {
        self.nodes.extend(active_nodes(step));

        for movement in &step.movements {
            match movement.what {
                Moved::Sent { .. } => continue,
                Moved::Copied { of } => self
                    .needed
                    .extend(messages.get(of).map(|message| message.sent)),
                Moved::Delivered | Moved::Lost | Moved::Unsent => {
                    self.links.insert((movement.from, movement.to));
                    let Some(message) = messages.get(movement.message) else {
                        continue;
                    };
                    self.needed.insert(message.sent);
                    self.needed
                        .extend(message.copied.map(|(_, position)| position));
                }
            }
        }
    }
}

/// Returns the nodes that did something in a step.
pub(super) fn active_nodes(step: &ReplayStep) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = Vec::new();
    if step.done
        && let Some(node) = step.choice.and_then(choice_node)
    {
        nodes.push(node);
    }

    for movement in &step.movements {
        let node = match movement.what {
            Moved::Sent { .. } => movement.from,
            Moved::Delivered => movement.to,
            Moved::Copied { .. } | Moved::Lost | Moved::Unsent => continue,
        };
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }

    for node in step.crashed_nodes() {
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    nodes
}

/// Returns the node of a choice that concerns one node and no message.
pub(super) fn choice_node(choice: Choice) -> Option<NodeId> {
    match choice {
        Choice::Timeout { node }
        | Choice::Tick { node, .. }
        | Choice::Crash { node, .. }
        | Choice::Restart { node }
        | Choice::Fault(Fault { node, .. })
        | Choice::Call { node, .. } => Some(NodeId(node.0)),
        Choice::Deliver { .. }
        | Choice::Exchange { .. }
        | Choice::Reorder { .. }
        | Choice::Drop { .. }
        | Choice::Duplicate { .. }
        | Choice::Redeliver { .. }
        | Choice::Partition { .. }
        | Choice::Heal
        | Choice::Configure(_) => None,
    }
}

//! Records an execution with its messages, events and spec states.

use std::collections::BTreeMap;
use std::time::Duration;

use modelfuzz_conformance::INTERNAL_ACTION;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, Role};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, LinkRef};
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::system::{Applied, Moved, Movement};
use modelfuzz_core::trace::{Event, Fields, Text, Value};
use modelfuzz_engine::execution::{ModelState, Observer, Visit};
use modelfuzz_tla::State;
use modelfuzz_tla::fast::SharedValues;

use crate::message_name::message_name;
use crate::readable::readable;
use crate::{message_text, printable};

/// The maximum number of deliveries that reports list for a choice other than `deliver`.
const MAX_LISTED_DELIVERIES: usize = 4;

/// System startup or a choice, with everything that it caused.
#[derive(Debug)]
pub struct ReplayStep {
    /// The 1-based choice number, or 0 for startup.
    pub number: usize,
    /// The choice as applied, or as scheduled if it had no effect. `None` for startup.
    pub choice: Option<Choice>,
    /// The text of the choice, or `start`.
    pub text: String,
    /// The choice's role, if the choice is a fault.
    role: Option<Role>,
    /// Whether the choice had an effect.
    pub done: bool,
    /// The simulated time after the choice, if the choice has advanced the clock.
    pub time: Option<Duration>,
    /// The movements of messages, in order.
    pub movements: Vec<Movement>,
    /// The clients' HTTP requests and replies, in order.
    pub client_messages: Vec<String>,
    /// The events, in order.
    pub events: Vec<RecordedEvent>,
    /// The lines that nodes printed, in order. They have no control characters except tabs.
    pub output: Vec<(NodeId, String)>,
}

/// An event and the spec steps that match it.
#[derive(Debug)]
pub struct RecordedEvent {
    /// The event.
    pub event: Event,
    /// The matching steps. There are none if the model ignores the event or rejects it.
    pub steps: Vec<SpecStep>,
    /// The fields of the event's state report that differ from each node's previous report.
    pub(super) changed: StateReport,
}

/// A spec step.
#[derive(Debug)]
pub struct SpecStep {
    /// The state before the step.
    pub before: State,
    /// The state after the step.
    pub after: State,
    /// Whether this is an internal step, which has no event. Internal steps come before the step of
    /// the event.
    pub internal: bool,
    /// The action and the acting node, if the step was inferred from a state report. Such steps
    /// follow one another, whereas the steps of an event are alternatives.
    pub inferred: Option<(String, Option<NodeId>)>,
}

impl RecordedEvent {
    /// Returns whether this is the state that a node reports after it has received a message.
    pub(super) fn is_delivery_report(&self) -> bool {
        let report = self.event.report.as_ref();
        report.is_some_and(|report| matches!(report.trigger, Trigger::Received(_)))
    }

    /// Returns the line that introduces the changes of the step at `index`, if it needs one.
    pub(super) fn heading(&self, index: usize) -> Option<String> {
        let step = &self.steps[index];
        let is_first = self.steps[..index].iter().all(|earlier| earlier.internal);

        match &step.inferred {
            Some((action, Some(node))) => Some(format!("{node} takes {action}")),
            Some((action, None)) => Some(format!("the spec takes {action}")),
            None if step.internal => Some(format!("by the internal action {INTERNAL_ACTION}:")),
            None if is_first => None,
            None => Some(format!("or by another step of {}:", self.event.name)),
        }
    }
}

/// Records an execution for an [`Explanation`](super::Explanation).
#[derive(Debug)]
pub struct Recording {
    choices: usize,
    format: TextFormat,
    /// The simulated time of the last step.
    elapsed: Duration,
    /// The last reported values, by node and field name.
    reported: BTreeMap<(Value, Text), Value>,
    /// The inferred step whose visit comes next.
    inferred: Option<(String, Option<NodeId>)>,
    values: SharedValues,
    pub(super) initial: Vec<State>,
    pub(super) steps: Vec<ReplayStep>,
    /// The step of a choice that the system has begun, but not completed.
    pub(super) interrupted: Option<ReplayStep>,
    /// The states before and after a step that the model rejected.
    pub(super) rejected: Option<(Option<State>, State)>,
}

impl Recording {
    /// Creates a recording for a schedule of `choices` choices.
    ///
    /// The execution may add choices of its own. They are recorded only if they have an effect.
    pub fn new(choices: usize, format: &TextFormat) -> Recording {
        Recording {
            choices,
            format: format.clone(),
            elapsed: Duration::ZERO,
            reported: BTreeMap::new(),
            inferred: None,
            values: SharedValues::default(),
            initial: Vec::new(),
            steps: vec![ReplayStep::new(0, None, true)],
            interrupted: None,
            rejected: None,
        }
    }

    /// Creates the step of the choice at `index`.
    fn step(&self, index: usize, choice: Choice, done: bool) -> ReplayStep {
        ReplayStep {
            text: self.format.show(choice),
            role: self.format.faults.role_of(choice),
            ..ReplayStep::new(index + 1, Some(choice), done)
        }
    }

    fn current_step(&mut self) -> &mut ReplayStep {
        self.steps
            .last_mut()
            .expect("a recording begins with the start of the system")
    }
}

impl ReplayStep {
    /// Returns whether a message has moved, or a node has emitted an event or reported a new state.
    pub(super) fn has_change(&self) -> bool {
        !self.movements.is_empty() || !self.events.is_empty()
    }

    pub(super) fn new(number: usize, choice: Option<Choice>, done: bool) -> ReplayStep {
        ReplayStep {
            number,
            choice,
            text: choice.map_or("start".to_owned(), |choice| choice.to_string()),
            role: None,
            done,
            time: None,
            movements: Vec::new(),
            client_messages: Vec::new(),
            events: Vec::new(),
            output: Vec::new(),
        }
    }

    /// Returns the node that the choice restarts.
    pub(super) fn restarted_node(&self) -> Option<NodeId> {
        match (self.choice?, self.role) {
            (Choice::Restart { node }, _)
            | (Choice::Fault(Fault { node, .. }), Some(Role::Restart { .. })) => {
                Some(NodeId(node.0))
            }
            _ => None,
        }
    }

    /// Returns the nodes that crashed in this step. A delayed crash can happen in any step.
    pub(super) fn crashed_nodes(&self) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        if let (Some(Choice::Crash { node, .. }), _)
        | (
            Some(Choice::Fault(Fault { node, .. })),
            Some(Role::Crash {
                is_delayed: false, ..
            }),
        ) = (self.choice, self.role)
            && self.done
        {
            nodes.push(NodeId(node.0));
        }

        for RecordedEvent { event, .. } in &self.events {
            if event.name == "Crash" {
                nodes.extend(Fields(&event.fields).get("i").and_then(Value::to_node));
            }
        }
        nodes.dedup();
        nodes
    }

    /// Returns a summary such as `12 messages are delivered: n1->n2 7, n2->n1 5` if reports do not
    /// list this step's messages. A server tick delivers hundreds of messages.
    pub(super) fn folded_messages(&self) -> Option<String> {
        if matches!(
            self.choice,
            Some(Choice::Deliver { .. } | Choice::Exchange { .. })
        ) {
            return None;
        }

        let mut links: BTreeMap<(NodeId, NodeId), usize> = BTreeMap::new();
        let mut lost = 0;
        for movement in &self.movements {
            match movement.what {
                Moved::Delivered => *links.entry((movement.from, movement.to)).or_default() += 1,
                Moved::Lost | Moved::Unsent => lost += 1,
                Moved::Sent { .. } | Moved::Copied { .. } => {}
            }
        }

        let total: usize = links.values().sum();
        if total <= MAX_LISTED_DELIVERIES {
            return None;
        }

        let mut counts = Vec::new();
        for ((from, to), count) in links {
            counts.push(format!("{from}->{to} {count}"));
        }
        let mut summary = format!("{total} messages are delivered: {}", counts.join(", "));
        if lost > 0 {
            summary += &format!("; lost: {lost}");
        }
        Some(summary)
    }

    /// Returns the choice as text, or `start`, with the time if the time has changed.
    pub fn title(&self) -> String {
        match self.time {
            _ if !self.done => format!("{} (no effect)", self.text),
            Some(time) => format!("{} (time: {})", self.text, seconds(time)),
            None => self.text.clone(),
        }
    }
}

/// Returns a time such as `1.250 s`.
pub(super) fn seconds(time: Duration) -> String {
    format!("{}.{:03} s", time.as_secs(), time.subsec_millis())
}

impl Observer for Recording {
    fn before_choice(&mut self, index: usize, choice: Choice) {
        self.interrupted = Some(self.step(index, choice, true));
    }

    fn choice(&mut self, index: usize, choice: Choice, applied: &Applied) {
        self.interrupted = None;
        match applied {
            Applied::Done(done) => self.steps.push(self.step(index, *done, true)),
            Applied::Skipped if index < self.choices => {
                self.steps.push(self.step(index, choice, false))
            }
            // The execution added this choice to heal the cluster. It is not part of the schedule.
            Applied::Skipped => {}
        }
    }

    fn time(&mut self, elapsed: Duration) {
        // Ignore sub-millisecond changes: reports show milliseconds, and every system call takes a
        // little time.
        if elapsed.as_millis() == self.elapsed.as_millis() {
            return;
        }

        self.elapsed = elapsed;
        match &mut self.interrupted {
            Some(step) => step.time = Some(elapsed),
            None => self.current_step().time = Some(elapsed),
        }
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        match &mut self.interrupted {
            Some(step) => step.movements.push(movement.clone()),
            None => self.current_step().movements.push(movement.clone()),
        }
    }

    fn output(&mut self, node: NodeId, line: &str) {
        // A newline in a server's output could be used to forge a report line.
        let line = printable(line.trim_end()).replace('\n', " ");
        match &mut self.interrupted {
            Some(step) => step.output.push((node, line)),
            None => self.current_step().output.push((node, line)),
        }
    }

    fn client_message(&mut self, line: &str) {
        let line = printable(line).replace('\n', " ");
        match &mut self.interrupted {
            Some(step) => step.client_messages.push(line),
            None => self.current_step().client_messages.push(line),
        }
    }

    fn event(&mut self, event: &Event) {
        let mut changed = StateReport::default();
        for mut state in event.report.iter().flat_map(|report| report.nodes.clone()) {
            state.fields.retain(|(name, value)| {
                let key = (state.node.clone(), name.clone());
                self.reported.insert(key, value.clone()).as_ref() != Some(value)
            });
            if !state.fields.is_empty() {
                changed.nodes.push(state);
            }
        }

        self.current_step().events.push(RecordedEvent {
            event: event.clone(),
            steps: Vec::new(),
            changed,
        });
    }

    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        self.inferred = Some((action.to_owned(), node));
    }

    fn visit(&mut self, visit: Visit<'_>) {
        let mut export =
            |state: ModelState<'_>| self.values.export(state.evaluator(), state.values());
        let after = export(visit.after);
        let Some(before) = visit.before.map(export) else {
            self.initial.push(after);
            return;
        };

        let inferred = self.inferred.take();
        if let Some(event) = self.current_step().events.last_mut() {
            let internal = visit.action == INTERNAL_ACTION;
            event.steps.push(SpecStep {
                before,
                after,
                internal,
                inferred,
            });
        }
    }

    fn rejected(&mut self, visit: Visit<'_>) {
        self.rejected = Some((
            visit.before.map(ModelState::to_state),
            visit.after.to_state(),
        ));
    }
}

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The message number, starting at 1.
    pub number: u64,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The content as text.
    pub content: String,
    /// The message's type, such as `VoteRequest`, or its content if it has no recognisable type.
    pub name: String,
    /// The index of the step that sent the message or, for a duplicate, its original.
    pub sent: usize,
    /// For a copy, the number of the original and the position of the step that made the copy.
    pub copied: Option<(u64, usize)>,
    /// Whether the message was held until its sender's disk was synced.
    pub waits: bool,
    /// What became of the message.
    pub end: End,
}

/// A message's fate, with the index of the step that decided it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The message is still in flight.
    Pending,
    /// The message was delivered.
    Delivered(usize),
    /// The message was dropped, or its receiver was down.
    Lost(usize),
    /// The sender crashed before it sent the message.
    Unsent(usize),
}

/// An execution's messages, sorted by number.
#[derive(Debug, Default)]
pub(super) struct Messages(Vec<Message>);

impl Messages {
    pub(super) fn new(steps: &[ReplayStep]) -> Messages {
        let mut messages = Messages::default();
        for (position, step) in steps.iter().enumerate() {
            for movement in &step.movements {
                messages.add(movement, position);
            }
        }
        messages
    }

    pub(super) fn get(&self, number: u64) -> Option<&Message> {
        Some(&self.0[self.index(number)?])
    }

    fn index(&self, number: u64) -> Option<usize> {
        self.0
            .binary_search_by_key(&number, |message| message.number)
            .ok()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Message> {
        self.0.iter()
    }

    /// Records a movement of the step at position `at`.
    ///
    /// Systems with their own network also report movements, so the message number may be unknown.
    fn add(&mut self, movement: &Movement, at: usize) {
        let mut message = Message {
            number: movement.message,
            from: movement.from,
            to: movement.to,
            content: String::new(),
            name: String::new(),
            sent: at,
            copied: None,
            waits: false,
            end: End::Pending,
        };

        match &movement.what {
            Moved::Sent {
                content,
                label,
                waits,
            } => {
                message.content = message_text(content, label.as_deref());
                message.name = match message_name(&readable(content)) {
                    Some(name) if label.is_none() => name.to_owned(),
                    _ => message.content.clone(),
                };
                message.waits = *waits;
                self.0.push(message);
            }
            Moved::Copied { of } => {
                if let Some(original) = self.get(*of) {
                    message.content = original.content.clone();
                    message.name = original.name.clone();
                    message.sent = original.sent;
                }
                message.copied = Some((*of, at));
                self.0.push(message);
            }
            Moved::Delivered => self.end(message.number, End::Delivered(at)),
            Moved::Lost => self.end(message.number, End::Lost(at)),
            Moved::Unsent => self.end(message.number, End::Unsent(at)),
        }
    }

    fn end(&mut self, number: u64, end: End) {
        if let Some(index) = self.index(number) {
            self.0[index].end = end;
        }
    }
}

/// Synthesises a message for each delivery if the system does not report message movements.
pub(super) fn add_implied_messages(steps: &mut [ReplayStep]) {
    if steps.iter().any(|step| !step.movements.is_empty()) {
        return;
    }

    let mut message = 0;
    for step in steps.iter_mut().filter(|step| step.done) {
        let Some(Choice::Deliver { link, .. }) = step.choice else {
            continue;
        };

        message += 1;
        let LinkRef { from, to } = link;
        let sent = Moved::Sent {
            content: Value::constant("a message"),
            label: None,
            waits: false,
        };
        for what in [sent, Moved::Delivered] {
            step.movements.push(Movement {
                message,
                from,
                to,
                what,
            });
        }
    }
}

//! Schedules that time faults to coincide with a call or a rare log line.
//!
//! ```text
//! call n2 put
//! partition {n2}     the fault comes before the messages of the call
//! call n2 get        clients still reach the node
//! await n3 8         n3 prints that it is the new leader, which is rare
//! crash n3 lose      so n3 gets a fault, too
//! tick n3 8
//! heal
//! restart n3
//! ```
//!
//! Independent choices rarely hit these moments, and rarely keep a fault in place long enough for
//! other nodes to notice.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng};
use modelfuzz_core::search::{Effect, Scheduler};
use modelfuzz_core::system::System;
use modelfuzz_engine::scheduler::{Kinds, one_of};

use super::rare_lines::RareLines;

/// The percentage of faults that end before the next fault begins.
const REPAIR_PERCENT: u8 = 75;

/// The percentage of rare lines that trigger a fault. Skipping some gives later lines a chance.
const LINE_PERCENT: u8 = 40;

/// The possible numbers of line-triggered faults per execution.
const LINE_FAULTS: [usize; 4] = [0, 0, 1, 2];

/// The possible wait lengths, in ticks. Only the longer ones let nodes notice a fault.
const WAITS: [u8; 6] = [0, 1, 4, 8, 16, 24];

/// The maximum number of new lines at which a wait stops.
const MAX_STOPS: usize = 4;

/// A way to disrupt a node.
#[derive(Clone, Copy, Debug)]
enum Disruption {
    Crash,
    /// All nodes crash, the given node first.
    CrashAll,
    /// The node crashes and immediately restarts with this fault table entry, such as file
    /// corruption.
    Restart(u8),
    /// A partition cuts off the node.
    Isolate,
    /// The fault at this index in the target's fault table.
    Other(u8),
}

/// A part of a schedule that becomes choices when it is due.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// A few calls with all their messages. Without a node, each call draws its own.
    Calls(Option<NodeRef>),
    /// A fault directly before, during or after a call.
    FaultAtCall(NodeRef),
    Wait,
    Repair,
}

/// A scheduler that repeats calls, a fault, a wait and a repair.
#[derive(Debug)]
pub(super) struct Aimed {
    nodes: u8,
    kinds: Kinds,
    /// The disruptions with their weights in this execution.
    disruptions: Vec<(Disruption, u32)>,
    lines: RareLines,
    line_faults_left: usize,
    /// The node that has just printed a rare line, or that has the rare feature of the prefix.
    focus: Option<NodeId>,
    /// Whether the last choice was a tick, in which case it is too late to react to its lines.
    has_ticked: bool,
    /// The next steps and the next choices, both in reverse order.
    steps: Vec<Step>,
    rest: Vec<Choice>,
}

impl Aimed {
    /// Creates a scheduler that draws these choice kinds.
    pub fn new(nodes: u8, kinds: &Kinds) -> Aimed {
        Aimed {
            nodes,
            kinds: kinds.clone(),
            disruptions: Vec::new(),
            lines: RareLines::default(),
            line_faults_left: 0,
            focus: None,
            has_ticked: false,
            steps: Vec::new(),
            rest: Vec::new(),
        }
    }

    fn draw_disruptions(&mut self, rng: &mut Rng) {
        // All other faults together are as frequent as crashes.
        let others = self.kinds.additional_faults();
        let share = others.len().max(1) as u32;

        self.disruptions.clear();
        if self.kinds.contains(&ChoiceKind::Crash) {
            self.disruptions.push((Disruption::Crash, 4 * share));
            self.disruptions.push((Disruption::CrashAll, share));
            for (position, weight) in self.kinds.restart_faults() {
                self.disruptions
                    .push((Disruption::Restart(*position), weight * share));
            }
        }
        if self.kinds.contains(&ChoiceKind::Partition) && self.nodes > 1 {
            self.disruptions.push((Disruption::Isolate, 4 * share));
        }
        for position in others {
            self.disruptions.push((Disruption::Other(*position), 4));
        }

        for (_, weight) in &mut self.disruptions {
            *weight *= one_of([1, 4, 16], rng);
        }
    }

    fn draw_node(&self, rng: &mut Rng) -> NodeRef {
        NodeRef(rng.below(self.nodes.into()) as u8)
    }

    fn next_step(&mut self, rng: &mut Rng) -> Step {
        if self.steps.is_empty() {
            let node = self.draw_node(rng);
            self.steps = vec![
                Step::Calls(None),
                Step::FaultAtCall(node),
                Step::Calls(Some(node)),
                Step::Wait,
                Step::Calls(None),
            ];
            if rng.percent(REPAIR_PERCENT) {
                self.steps.extend([Step::Repair, Step::Wait]);
            }
            self.steps.reverse();
        }
        self.steps.pop().expect("the list was just filled")
    }

    fn calls(&self, node: Option<NodeRef>, rng: &mut Rng) -> Vec<Choice> {
        let mut choices = Vec::new();
        for _ in 0..rng.within(0, 3) {
            let node = node.unwrap_or_else(|| self.draw_node(rng));
            let count = one_of([1, 1, 2], rng);
            choices.extend([Choice::calls(node, count), Choice::INSTANT]);
        }
        choices
    }

    fn fault_at_call(&self, node: NodeRef, rng: &mut Rng) -> Vec<Choice> {
        // A call on another node reaches this node as a message.
        let call = Choice::calls(one_of([node, node, self.draw_node(rng)], rng), 1);
        let fault = self.fault(node, rng);

        match rng.below(3) {
            0 => [fault, vec![call, Choice::INSTANT]].concat(),
            1 => [vec![call, Choice::INSTANT], fault].concat(),
            _ => {
                let mut choices = vec![call];
                for _ in 0..rng.within(0, 3) {
                    choices.push(Choice::random(ChoiceKind::Deliver, rng));
                }
                [choices, fault].concat()
            }
        }
    }

    /// Draws a fault of a node. The result is empty if the target has no faults.
    fn fault(&self, node: NodeRef, rng: &mut Rng) -> Vec<Choice> {
        let mut choices = Vec::new();
        let Some(index) = rng.weighted(self.disruptions.iter().map(|(_, weight)| *weight)) else {
            return choices;
        };

        let crash = Choice::from_parts(ChoiceKind::Crash, rng.byte(), node.0);
        let from_table = |position| Choice::from_parts(ChoiceKind::Fault(position), 0, node.0);
        match self.disruptions[index].0 {
            Disruption::Crash => self.kinds.push(&mut choices, crash, rng),
            // A crash aimed at a node that is already down hits another node.
            Disruption::CrashAll => choices.resize(self.nodes.into(), crash),
            Disruption::Isolate => choices.push(Choice::isolate(NodeId(node.0 % self.nodes))),
            Disruption::Restart(position) => {
                choices.push(crash);
                self.kinds.push(&mut choices, from_table(position), rng);
            }
            Disruption::Other(position) => self.kinds.push(&mut choices, from_table(position), rng),
        }
        choices
    }

    fn wait(&self, rng: &mut Rng) -> Vec<Choice> {
        let node = self.draw_node(rng);
        let mut choices = Vec::new();

        let mut ticks = one_of(WAITS, rng);
        if ticks > 0 && self.line_faults_left > 0 {
            let count = ticks.min(Choice::MAX_COUNT);
            for _ in 0..rng.within(1, MAX_STOPS) {
                choices.extend(self.kinds.wait_for_line(node, count));
            }
        }

        while ticks > 0 {
            let count = ticks.min(Choice::MAX_COUNT);
            choices.push(Choice::Tick { node, count });
            ticks -= count;
        }
        choices
    }

    fn repair(&self, system: &dyn System, rng: &mut Rng) -> Vec<Choice> {
        let mut choices = vec![Choice::Heal];
        for _ in system.status().down {
            let node = NodeRef(rng.byte());
            self.kinds.push(&mut choices, Choice::Restart { node }, rng);
        }
        choices
    }
}

impl Scheduler for Aimed {
    fn begin(&mut self, _: usize, focus: Option<NodeId>, rng: &mut Rng) {
        self.draw_disruptions(rng);
        self.lines.begin();
        self.line_faults_left = one_of(LINE_FAULTS, rng);
        self.focus = focus;

        // The scheduler may first see the lines of a prefix.
        self.has_ticked = true;
        self.steps.clear();
        self.rest.clear();

        // A prefix often ends during a fault.
        if focus.is_some() && rng.percent(50) {
            self.steps = vec![Step::Wait, Step::Repair];
        }
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if let Some(node) = self.focus.take()
            && self.line_faults_left > 0
            && rng.percent(LINE_PERCENT)
        {
            self.line_faults_left -= 1;
            let fault = self.fault(NodeRef::to(node), rng);
            self.rest.extend(fault.into_iter().rev());
        }

        while self.rest.is_empty() {
            self.rest = match self.next_step(rng) {
                Step::Calls(node) => self.calls(node, rng),
                Step::FaultAtCall(node) => self.fault_at_call(node, rng),
                Step::Wait => self.wait(rng),
                Step::Repair => self.repair(system, rng),
            };
            self.rest.reverse();
        }

        let choice = self.rest.pop().expect("the list is not empty");
        self.has_ticked = matches!(choice, Choice::Tick { count: 1.., .. });
        choice
    }

    fn observe(&mut self, effect: Effect<'_>) {
        // The number after the last node stands for the client.
        if let Effect::Line(node, line) = effect
            && node.0 < self.nodes
            && !self.has_ticked
            && self.lines.count(line)
        {
            self.focus = Some(node);
        }
    }

    fn watches_lines(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::toy::Idle;

    /// Returns the node of a crash, or the node that a partition cuts off.
    fn victim(choice: Choice) -> Option<u8> {
        match choice {
            Choice::Crash { node, .. } => Some(node.0),
            Choice::Partition { side } => side.iter().next().map(|node| node.0),
            _ => None,
        }
    }

    /// Draws 4,000 schedules. After each `heal`, n3 prints the line for the number of the schedule.
    fn schedules(line: fn(usize) -> &'static str) -> Vec<Vec<Choice>> {
        let mut scheduler = Aimed::new(3, &Kinds::default());
        let rng = &mut Rng::new(1);

        let mut schedules = vec![Vec::new(); 4000];
        for (number, choices) in schedules.iter_mut().enumerate() {
            scheduler.begin(30, None, rng);
            for _ in 0..30 {
                choices.push(scheduler.next(&Idle, rng));
                if choices.ends_with(&[Choice::Heal]) {
                    scheduler.observe(Effect::Line(NodeId(2), line(number)));
                }
            }
        }
        schedules
    }

    #[test]
    fn faults_come_before_during_and_after_calls() {
        let choices = schedules(|_| "").concat();
        let call = Choice::calls(NodeRef(1), 1);
        let fault = Choice::isolate(NodeId(1));
        let count = |part: &[Choice]| choices.windows(part.len()).filter(|is| *is == part).count();

        for part in [
            &[fault, call][..],
            &[call, fault],
            &[call, Choice::INSTANT, fault],
        ] {
            assert!(25 * count(part) > count(&[fault]), "{part:?}");
        }
    }

    #[test]
    fn only_rare_lines_trigger_faults_on_their_node() {
        let schedules = schedules(|number| if number % 20 == 0 { "rare" } else { "usual" });

        let [rare, usual] = [0, 19].map(|first| {
            let selected = schedules.iter().skip(first).step_by(20);
            let pairs = selected.flat_map(|choices| choices.windows(2));
            pairs
                .filter(|pair| pair[0] == Choice::Heal && victim(pair[1]) == Some(2))
                .count()
        });
        assert!(rare > 20 && usual < 5, "{rare} and {usual}");
    }
}

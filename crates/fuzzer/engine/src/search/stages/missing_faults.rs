//! Causes the enabled faults that a search has not come across, before the verdict asks for them.
//!
//! A short search may never crash some node. Each such fault is therefore added to the start of a schedule that has
//! passed.

use modelfuzz_core::Runtime;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::Role;
use modelfuzz_core::schedule::{Choice, ChoiceKind, Configuration, NodeRef, Rng, Schedule};

use super::{Context, Plan, Ran, Stage};
use crate::execution::Execution;
use crate::totals::Cause;
use crate::verdict::Verdict;

/// The number of schedules for a fault that the verdict needs, and for a message fault, which may be impossible.
const ATTEMPTS: usize = 8;
const OPTIONAL_ATTEMPTS: usize = 2;

/// The faults that a search may still have to cause.
#[derive(Debug)]
pub struct MissingFaults {
    /// Those that may lack evidence, last first.
    causes: Vec<Cause>,
    /// The number of schedules so far for the last of them.
    attempts: usize,
    /// The latest schedule that has passed.
    passed: Option<Schedule>,
    rng: Rng,
}

impl MissingFaults {
    /// Lists the faults of a system.
    pub fn new(execution: &Execution) -> MissingFaults {
        let mut causes = Cause::all(execution);
        causes.reverse();
        MissingFaults {
            causes,
            attempts: 0,
            passed: None,
            rng: Rng::new(0),
        }
    }
}

impl Stage for MissingFaults {
    fn is_urgent(&self, cx: &Context<'_>) -> bool {
        cx.request.has_ended
    }

    /// The faults are those of the usual cluster size.
    fn note(&mut self, ran: &mut Ran<'_>) {
        let has_usual_size = Configuration::of(ran.choices).nodes.is_none();
        if ran.failure.is_none() && has_usual_size && !ran.choices.is_empty() {
            self.passed = Some(Schedule(ran.choices.to_vec()));
        }
    }

    /// Plans a schedule with a fault that lacks evidence, until all have had their attempts.
    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        let (execution, totals) = (cx.runner.execution(), &*cx.totals);
        let passed = self.passed.as_ref()?;

        while let Some(&cause) = self.causes.last() {
            let tally = &totals.ledger().tallies[&cause.obligation(execution).name];
            let limit = match tally.verdict() {
                _ if tally.obligation.obstacle.is_some() => 0,
                Verdict::Unknown => ATTEMPTS,
                Verdict::NeverHeld if totals.has_delivered => OPTIONAL_ATTEMPTS,
                _ => 0,
            };

            if self.attempts < limit {
                self.attempts += 1;
                let schedule = extend(passed, cause, self.attempts - 1, execution, &mut self.rng);
                return Some(Plan::replay(schedule, true));
            }
            self.causes.pop();
            self.attempts = 0;
        }
        None
    }
}

/// Returns a prefix of a schedule, followed by a fault.
fn extend(
    passed: &Schedule,
    cause: Cause,
    attempt: usize,
    execution: &Execution,
    rng: &mut Rng,
) -> Schedule {
    let mut added = draw(cause, attempt, execution, rng);

    // A fault's usual company may be turned off, and only a scheduler knows which calls it may make.
    let profile = execution.profile();
    let not_drawn = profile.not_drawn();
    added.retain(|it| it.kind() != ChoiceKind::Call && !not_drawn.contains(&it.kind()));
    let added = added
        .into_iter()
        .filter_map(|it| profile.disabled.replace(it));
    let added = Vec::from_iter(added);

    // The first choice may configure the nodes.
    let shortest = usize::from(matches!(passed.0[0], Choice::Configure(_)));
    let room = execution.max_choices.saturating_sub(added.len());
    let length = rng.within(shortest, passed.0.len().min(room).max(shortest));

    let mut choices = [&passed.0[..length], &added].concat();
    choices.truncate(execution.max_choices);
    Schedule(choices)
}

fn draw(cause: Cause, attempt: usize, execution: &Execution, rng: &mut Rng) -> Vec<Choice> {
    let faults = execution.text_format().faults;
    let node = match cause {
        Cause::Crash(node) => node,
        _ => NodeId(rng.below(execution.nodes().into()) as u8),
    };
    let (target, crash) = (
        NodeRef::to(node),
        Choice::from_parts(ChoiceKind::Crash, rng.byte(), node.0),
    );

    let mut choices = match cause {
        Cause::Minority if attempt.is_multiple_of(2) => return vec![crash],
        Cause::Minority => return vec![Choice::isolate(node)],
        Cause::Crash(_) => vec![crash, Choice::Restart { node: target }],
        Cause::Fault(ChoiceKind::Partition) => vec![Choice::isolate(node)],
        Cause::Fault(ChoiceKind::Fault(kind)) => {
            let is_restart = matches!(faults.0[usize::from(kind)].role, Role::Restart { .. });
            let mut choices = Vec::from_iter(is_restart.then_some(crash));
            choices.extend(faults.draw(kind, target, rng));
            choices
        }
        Cause::Fault(kind) => vec![Choice::random(kind, rng)],
    };

    // Without a stable phase, nothing else would let a server start.
    if execution.runtime == Runtime::Processes && !execution.has_stable_phase() {
        let tick = Choice::Tick {
            node: target,
            count: Choice::MAX_COUNT,
        };
        choices.extend(std::iter::repeat_n(tick, 1 + 2 * attempt));
    }
    choices
}

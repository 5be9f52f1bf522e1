//! The controls that take an input away from a library. Its correct nodes must then act differently.
//!
//! They need not fail, because an invariant often holds even if nothing happens.

use std::hash::{DefaultHasher, Hash, Hasher};

use modelfuzz_core::assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, LinkRef, Schedule};
use modelfuzz_core::state::NodeState;
use modelfuzz_core::system::{Control, Moved, Movement};
use modelfuzz_core::trace::Event;

use super::{Attempt, Trial, counts, crashes_and_restarts, with_control};
use crate::execution::{Execution, Observer, SetUpError, ShortPhase};
use crate::failure::Failure;
use crate::runner::Runner;

const NOTICED: Attempt = Attempt::Noticed("the nodes act differently");

pub(super) fn attempt(
    runner: &mut Runner<'_>,
    trial: Trial,
    original: &Schedule,
) -> Result<Attempt, SetUpError> {
    let (control, mut schedule) = (trial.control, original.clone());
    if control == Control::Wipe {
        crash_all_nodes(&mut schedule, runner.execution());
    }

    // Explaining a mismatch takes long, so the first comparison runs no checks, and stops at the first difference.
    let (mut expected, mut is_same) = (Vec::new(), true);
    let has_passed = run_unchecked(runner, control, &schedule, &mut |hash| {
        expected.push(hash);
        true
    })?;
    if has_passed {
        let mut expected = expected.into_iter();
        let compare = &mut |hash| {
            is_same = expected.next() == Some(hash);
            is_same
        };
        let result = with_control(runner, control, |it| {
            run_unchecked(it, control, &schedule, compare)
        });
        if !is_same || !matches!(result, Ok(true)) {
            return Ok(NOTICED);
        }
    }

    // Lies end with the schedule, so a stable phase has little to add.
    if has_passed
        && !(trial.is_thorough && matches!(control, Control::Wipe | Control::NoDeliveries))
    {
        return Ok(Attempt::Missed);
    }
    compare_with_checks(runner, control, schedule)
}

/// Shows the hash of the behaviour so far after each choice, for as long as `goes_on`. Returns false after a panic.
fn run_unchecked(
    runner: &mut Runner<'_>,
    control: Control,
    schedule: &Schedule,
    goes_on: &mut dyn FnMut(u64) -> bool,
) -> Result<bool, SetUpError> {
    let configuration = Configuration::of(&schedule.0);
    let failure = runner.run_with(configuration, |execution| {
        let behaviour = &mut Behaviour::new(execution);
        execution.begin_unchecked(configuration, behaviour);

        for choice in &schedule.0 {
            execution.step_unchecked(*choice, behaviour);

            // A backup may only store what it receives. However, a node may also log a lie and then discard it.
            if control == Control::NoDeliveries
                && let Some(system) = execution.system_mut().controllable()
            {
                system.stored().hash(&mut behaviour.hasher);
            }
            if !goes_on(behaviour.hasher.finish()) {
                break;
            }
        }
        Ok(())
    })?;
    Ok(failure.is_none())
}

/// Compares whole executions, because only a condition or the stable phase may show the difference.
fn compare_with_checks(
    runner: &mut Runner<'_>,
    control: Control,
    mut schedule: Schedule,
) -> Result<Attempt, SetUpError> {
    schedule.0.truncate(runner.options().max_choices);
    let run = |runner: &mut Runner<'_>| {
        let behaviour = &mut Behaviour::new(runner.execution());
        let short = Some(ShortPhase::impatient(false));
        let failure = runner.with_short_phase(short, |it| it.run(&schedule, behaviour))?;
        Ok::<_, SetUpError>((behaviour.hasher.finish(), failure.map(|it| it.signature)))
    };

    let expected = run(runner)?;
    if expected.1.is_some() {
        // A short phase may blame a slow recovery.
        return Ok(match runner.run(&schedule, &mut ())? {
            Some(failure) if counts(&failure, runner) => {
                Attempt::Failed(schedule, Box::new(failure))
            }
            _ => Attempt::Missed,
        });
    }

    let interruption = Some(Failure::interruption().signature);
    Ok(match with_control(runner, control, run) {
        Ok(actual) if actual == expected || actual.1 == interruption => Attempt::Missed,
        _ => NOTICED,
    })
}

/// Takes all nodes down together in the middle of a schedule. The messages in flight arrive meanwhile, and are lost.
fn crash_all_nodes(schedule: &mut Schedule, execution: &Execution) {
    let [mut added, restarts] = crashes_and_restarts(execution);
    added.push(Choice::Heal);

    // A choice for an empty link moves to another.
    let delivery = Choice::Deliver {
        link: LinkRef::between(NodeId(0), NodeId(1)),
        count: Choice::MAX_COUNT,
    };
    let nodes = usize::from(execution.nodes());
    added.extend(std::iter::repeat_n(delivery, nodes * (nodes - 1)));
    added.extend(restarts);

    let middle = schedule.0.len().div_ceil(2);
    schedule.0.splice(middle..middle, added);
}

/// Hashes what the correct nodes send, report and return.
struct Behaviour {
    hasher: DefaultHasher,
    faulty: Vec<NodeId>,
    /// The last state of each node that has reported one.
    states: Vec<NodeState>,
}

impl Behaviour {
    fn new(execution: &Execution) -> Behaviour {
        Behaviour {
            hasher: DefaultHasher::new(),
            faulty: execution.profile().matching.faulty.clone(),
            states: Vec::new(),
        }
    }
}

impl Observer for Behaviour {
    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        if let Moved::Sent { content, .. } = &movement.what
            && !self.faulty.contains(&movement.from)
        {
            (movement.from, movement.to, content).hash(&mut self.hasher);
        }
    }

    fn event(&mut self, event: &Event) {
        // An assertion may well be reached by a message that is then discarded.
        let Some(report) = &event.report else {
            if event.name != assertion::EVENT {
                (&event.name, &event.fields).hash(&mut self.hasher);
            }
            return;
        };

        // Every input gets a report, even if it has changed nothing.
        for state in &report.nodes {
            if !self.states.contains(state) {
                state.hash(&mut self.hasher);
                self.states.retain(|it| it.node != state.node);
                self.states.push(state.clone());
            }
        }
    }
}

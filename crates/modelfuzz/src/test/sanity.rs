//! Guards against vacuous passes by checking that the system is deterministic, that its nodes do
//! something, and that their events reach the spec.

use modelfuzz_core::assertion;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_core::trace::{Event, OBSERVATION, SIMULATOR_EVENTS, Value};
use modelfuzz_core::{Options, Profile};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::ExecutionLog;

use super::TestError;

/// The number of schedules that are rerun twice to check determinism.
const REPEATED_SCHEDULES: usize = 10;

/// The help text for a nondeterministic system.
pub const DETERMINISM_HELP: &str = "help: look for global variables, files, and maps whose hashers \
    use addresses, as in `ahash` and `hashbrown`: see docs/concepts/determinism.md";

pub struct SanityChecks {
    schedules: usize,
    ignored_events: Vec<&'static str>,
    /// Whether the target has a spec that has yet to see an event from a node.
    lacks_events: bool,
    /// Whether the cluster has several nodes, and none has sent a message or reported an event yet.
    lacks_activity: bool,
    /// The messages sent in the current execution.
    sent: Vec<Value>,
}

impl SanityChecks {
    pub fn new(profile: &Profile, options: &Options) -> SanityChecks {
        SanityChecks {
            schedules: 0,
            ignored_events: profile.ignored_events.clone(),
            lacks_events: options.model,
            lacks_activity: options.nodes > 1,
            sent: Vec::new(),
        }
    }

    /// Reruns a passing schedule if any sanity check is outstanding. Returns the failure if it
    /// fails this time.
    pub fn check(
        &mut self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
    ) -> Result<Option<Failure>, TestError> {
        self.schedules += 1;
        let needs_repetition = self.schedules <= REPEATED_SCHEDULES;
        if !needs_repetition && !self.lacks_events && !self.lacks_activity {
            return Ok(None);
        }

        let mut first = ExecutionLog::default();
        let failure = runner.run(schedule, &mut (&mut first, &mut *self))?;
        let first_sent = std::mem::take(&mut self.sent);
        if failure.is_some() || !needs_repetition {
            return Ok(failure);
        }

        let mut second = ExecutionLog::default();
        let failure = runner.run(schedule, &mut (&mut second, &mut *self))?;
        let second_sent = std::mem::take(&mut self.sent);
        if failure.is_some() {
            return Ok(failure);
        }

        let mut messages = first_sent.iter().zip(&second_sent);
        let difference = if let Some((one, other)) = messages.find(|(one, other)| one != other) {
            format!(
                "the system is not deterministic: the same schedule sends different messages\n  \
                 first execution:  {one}\n  \
                 second execution: {other}\n"
            )
        } else if first != second {
            first.difference(&second)
        } else {
            return Ok(None);
        };
        Err(TestError::Setup(difference + DETERMINISM_HELP))
    }

    /// Returns an error if schedules ran, but there was nothing to check.
    pub fn finish(&self) -> Result<(), TestError> {
        let schedules = self.schedules;
        if schedules > 0 && self.lacks_events {
            return Err(TestError::Setup(format!(
                "the spec checked nothing, because no node reported an event or a state change in \
                 {schedules} schedules\n\
                 help: return the spec's variables from `Node::state`, or emit events with `cx.emit`"
            )));
        }
        if schedules > 0 && self.lacks_activity {
            return Err(TestError::Setup(format!(
                "no node sent a message to another node or reported an event in {schedules} \
                 schedules\n\
                 help: call your code from the `Node` methods, and pass its messages to `cx.send`"
            )));
        }
        Ok(())
    }
}

impl Observer for SanityChecks {
    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        if let Moved::Sent { content, .. } = &movement.what {
            self.sent.push(content.clone());
            self.lacks_activity = false;
        }
    }

    fn inferred(&mut self, _: &str, _: Option<NodeId>) {
        self.lacks_events = false;
        self.lacks_activity = false;
    }

    fn event(&mut self, event: &Event) {
        let name = &*event.name;

        // The cluster reports every call and the initial state, even if the node does nothing.
        let is_automatic = ["observe Called", STATE_EVENT, assertion::EVENT].contains(&name);
        if !SIMULATOR_EVENTS.contains(&name) && !is_automatic {
            self.lacks_activity = false;
            self.lacks_events &=
                self.ignored_events.contains(&name) || name.starts_with(OBSERVATION);
        }
    }
}

//! Linearizability: clients see the results of a single copy of the data, and each operation takes
//! effect at some time between its call and its return (Herlihy and Wing, 1990).
//!
//! The [monitor](Monitor) checks calls against the API spec of the target. [`reads`] checks the
//! writes and reads of targets without named operations. Both use the same search.

mod reads;

use modelfuzz_adapter::observation::Observation;
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::trace::{Event, Value};
use modelfuzz_adapter::{Api, ApiSpec, Consistency};

use super::{Class, Failure};
use crate::history::{ApiError, Checker, Explanation, History, Monitor, Verdict};
use reads::ReadsAndWrites;

/// The limit of the work for one search during an execution.
const LIMIT: u64 = 1_000_000;

/// The name of the oracle in the failures of a sequentially consistent API.
const SEQUENTIAL: &str = "sequential consistency";

/// The spec for the calls of a target that has no API spec.
const DEFAULT_SPEC: &str = "NumberStore";

/// Checks the operations of clients.
#[derive(Debug, Default)]
pub(super) struct Linearizability {
    /// The number of observations in this execution.
    now: u64,
    reads: ReadsAndWrites,
    pub history: History,
    /// The monitor. A target without an API spec gets a monitor at its first call.
    monitor: Option<Monitor>,
    has_api: bool,
    /// The reason why the history of this execution was rejected.
    pub explanation: Option<Box<Explanation>>,
    /// Whether a search of this execution has reached its limit.
    is_undecided: bool,
    /// The number of executions in which a search has reached its limit.
    pub undecided: u64,
}

impl Linearizability {
    /// Creates the oracle for a target with an API spec.
    pub fn with_api(api: &Api) -> Result<Linearizability, ApiError> {
        Ok(Linearizability {
            monitor: Some(monitor(api)?),
            has_api: true,
            ..Linearizability::default()
        })
    }

    /// Forgets the last execution.
    pub fn begin(&mut self) {
        self.now = 0;
        self.reads = ReadsAndWrites::default();
        self.history.calls.clear();
        self.explanation = None;
        self.is_undecided = false;

        if let Some(monitor) = &mut self.monitor {
            monitor.begin();
        }
    }

    /// Checks an observation. `event` is the event that it comes from.
    pub fn observe(&mut self, observation: &Observation, event: &Event) -> Result<(), Failure> {
        self.now += 1;

        match self.reads.observe(self.now, observation) {
            Ok(true) => {}
            Ok(false) => self.count_undecided(),
            Err(violation) => return Err(violation.into_failure(Kind::Linearizability, event)),
        }

        match self.check_calls(observation) {
            Ok(Verdict::Accepted) => {}
            Ok(Verdict::Unknown) => self.count_undecided(),
            Ok(Verdict::Rejected(explanation)) => {
                return Err(self.reject(explanation, observation, event));
            }
            Err(error) if self.has_api => return Err(Failure::from_setup_error(error.to_string())),
            Err(error) => {
                return Err(Failure::from_setup_error(format!(
                    "{error}\nnote: the target has no API spec, so modelfuzz used {DEFAULT_SPEC}"
                )));
            }
        }
        Ok(())
    }

    fn check_calls(&mut self, observation: &Observation) -> Result<Verdict, ApiError> {
        let completed = if self.has_api {
            None
        } else {
            with_zeros(observation)
        };
        let observation = completed.as_ref().unwrap_or(observation);
        let Some(index) = self.history.observe(self.now, observation) else {
            return Ok(Verdict::Accepted);
        };

        let monitor = self.monitor.get_or_insert_with(|| {
            monitor(&Api::new(ApiSpec::shipped(DEFAULT_SPEC))).expect("shipped specs are valid")
        });
        monitor.update(&self.history, index, observation)
    }

    fn count_undecided(&mut self) {
        self.undecided += u64::from(!self.is_undecided);
        self.is_undecided = true;
    }

    fn reject(
        &mut self,
        mut explanation: Box<Explanation>,
        observation: &Observation,
        event: &Event,
    ) -> Failure {
        // The history was correct before this observation, so its call is the most likely cause.
        let (Observation::Returned { call: number, .. }
        | Observation::Streamed { call: number, .. }
        | Observation::Failed { call: number, .. }) = observation
        else {
            unreachable!("{observation:?} cannot make a history wrong");
        };
        let index = explanation
            .calls
            .iter()
            .rposition(|call| call.number == *number);
        let index = index.expect("the explanation has all calls on the key");
        explanation
            .blocked
            .sort_by_key(|blocked| blocked.step.call != index);

        let (mut detail, mut reason) = (explanation.cause(), explanation.to_string());
        if let Observation::Failed { .. } = observation {
            let call = &explanation.calls[index];
            detail = format!(
                "{} failed, but other results show its effect",
                call.operation
            );
            reason = format!("{call}, so this call must have no effect\n{reason}");
        }

        let oracle = match explanation.consistency {
            Consistency::Linearizable => Kind::Linearizability.name(),
            Consistency::Sequential => SEQUENTIAL,
        };
        self.explanation = Some(explanation);
        Failure::new(Class { oracle, detail }, event.to_string(), reason)
    }
}

fn monitor(api: &Api) -> Result<Monitor, ApiError> {
    let mut checker = Checker::new(api)?;
    checker.set_limit(LIMIT);
    Ok(Monitor::new(checker))
}

/// Completes an observation for [`DEFAULT_SPEC`]: a missing argument or result is 0. Returns `None`
/// for other observations.
fn with_zeros(observation: &Observation) -> Option<Observation> {
    if !matches!(
        observation,
        Observation::Called { .. } | Observation::Returned { .. }
    ) {
        return None;
    }

    let mut completed = observation.clone();
    match &mut completed {
        Observation::Called {
            operation,
            arguments,
            ..
        } => {
            let needed: &[&'static str] = match &**operation {
                "set" | "add" => &["key", "value"],
                "compare_and_set" => &["key", "expected", "value"],
                _ => &["key"],
            };
            for name in needed {
                if arguments.iter().all(|(known, _)| known != name) {
                    arguments.push(((*name).into(), Value::Int(0)));
                }
            }
        }
        Observation::Returned { result, .. } if *result == Value::NIL => {
            *result = Value::Int(0);
        }
        _ => {}
    }
    Some(completed)
}

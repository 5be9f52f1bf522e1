//! Checks an execution's calls against the target's API spec, and turns a rejected history into a
//! failure.
//!
//! Calls are linearizable if each call takes effect at some time between its start and its return
//! (Herlihy and Wing, 1990).

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::Observation;
use modelfuzz_core::operation::Operation;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::system::System;
use modelfuzz_core::trace::Event;
use modelfuzz_core::{Api, ApiSpec, Consistency};
use modelfuzz_history::{ApiError, Call, Checker, Explanation, History, Monitor, Outcome, Verdict};
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::shorten;

use crate::failure::{Failure, ISOLATION, SEQUENTIAL, Signature};
use crate::observer::Observer;

/// The work limit for one search during an execution.
const LIMIT: u64 = 1_000_000;

/// The history check, reused across executions.
#[derive(Debug)]
pub(crate) struct CallCheck {
    /// The number of observations in this execution.
    now: u64,
    pub history: History,
    pub monitor: Monitor,
    /// Whether any operation has a stream that must eventually be complete.
    pub awaits_streams: bool,
    /// The numbers of the calls whose streams are closed.
    closed: Vec<u64>,
    /// Why the history of this execution was rejected.
    pub explanation: Option<Box<Explanation>>,
    /// Whether a search of this execution has reached its limit.
    pub is_undecided: bool,
    /// The steps that the searches of all executions have tried.
    pub work: modelfuzz_history::WorkCounter,
    consistency: Consistency,
    has_built_in_spec: bool,
}

impl CallCheck {
    /// Loads an API spec. Fails if the spec is invalid or cannot check these operations.
    pub fn new(api: &Api, operations: &[Operation]) -> Result<CallCheck, ApiError> {
        let mut checker = Checker::new(api)?;
        checker.check_operations(operations)?;
        checker.set_limit(LIMIT);

        let (work, monitor) = (checker.work(), Monitor::new(checker));
        let awaits_streams = operations
            .iter()
            .any(|operation| monitor.has_completeness_condition(&operation.name));

        Ok(CallCheck {
            now: 0,
            history: History::default(),
            monitor,
            awaits_streams,
            closed: Vec::new(),
            explanation: None,
            is_undecided: false,
            work,
            consistency: api.consistency,
            has_built_in_spec: matches!(api.spec, ApiSpec::BuiltIn(_)),
        })
    }

    /// Resets for a new execution.
    pub fn begin(&mut self) {
        self.now = 0;
        self.history.calls.clear();
        self.closed.clear();
        self.explanation = None;
        self.is_undecided = false;
        self.monitor.begin();
    }

    /// Checks an observation derived from `event`.
    pub fn observe(
        &mut self,
        observation: &Observation,
        event: &Event,
        system: &mut dyn System,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        if let Observation::Failed { call, .. } | Observation::Unknown { call, .. } = observation {
            self.closed.push(*call);
        }

        self.now += 1;
        let Some(index) = self.history.observe(self.now, observation) else {
            return Ok(());
        };

        match self.monitor.update(&self.history, index, observation) {
            Ok(Verdict::Accepted) => {
                if let Some(visit) = self.monitor.visit(&self.history.calls[index], index) {
                    observer.api_visit(visit);
                }
            }
            Ok(Verdict::Unknown) => self.is_undecided = true,
            Ok(Verdict::Rejected(explanation)) => {
                return Err(self.reject(explanation, observation, event));
            }
            Err(error) => {
                let failure = self.wrong_type(&self.history.calls[index], &error, event, system);
                return Err(failure.unwrap_or_else(|| Failure::from_setup_error(error.to_string())));
            }
        }
        Ok(())
    }

    /// Returns a failure if the type of a call's result explains an error.
    fn wrong_type(
        &self,
        call: &Call,
        error: &ApiError,
        event: &Event,
        system: &mut dyn System,
    ) -> Option<Failure> {
        let Outcome::Success(result) = &call.outcome else {
            return None;
        };

        // In the user's own spec, an evaluation error may be the spec's fault.
        if !self.has_built_in_spec || error.call != Some(call.number) {
            return None;
        }
        let mismatch = system.processes()?.type_mismatch(&call.operation, result)?;

        let signature = Signature {
            oracle: oracle_name(self.consistency),
            detail: format!("{} returned a result of the wrong type", call.operation),
        };
        let reason = format!("{}\n{mismatch}", shorten(&call.to_string()));
        Some(Failure::new(signature, event.to_string(), reason))
    }

    /// Ends the streams of a node that has crashed.
    pub fn close_streams(&mut self, node: NodeId) {
        let calls = self.history.calls.iter();
        let of_node = calls.filter(|call| call.node == Some(node));
        self.closed.extend(of_node.map(|call| call.number));
    }

    /// Returns the first call whose stream is open and lacks an item.
    pub fn incomplete_stream(&mut self) -> Result<Option<Call>, Failure> {
        for call in &self.history.calls {
            if !matches!(call.outcome, Outcome::Success(_)) || self.closed.contains(&call.number) {
                continue;
            }

            match self
                .monitor
                .check_completeness(&self.history, call, self.now)
            {
                Ok(Verdict::Accepted) => {}
                Ok(Verdict::Unknown) => self.is_undecided = true,
                Ok(Verdict::Rejected(_)) => return Ok(Some(call.clone())),
                Err(error) => return Err(Failure::from_setup_error(error.to_string())),
            }
        }
        Ok(None)
    }

    fn reject(
        &mut self,
        mut explanation: Box<Explanation>,
        observation: &Observation,
        event: &Event,
    ) -> Failure {
        if explanation.anomaly.is_some() {
            let signature = Signature {
                oracle: ISOLATION,
                detail: explanation.signature(),
            };
            let failure = Failure::new(signature, event.to_string(), explanation.to_string());
            self.explanation = Some(explanation);
            return failure;
        }

        // The history was correct before this observation, so its call is the most likely cause.
        let (Observation::Returned { call: number, .. }
        | Observation::Streamed { call: number, .. }
        | Observation::Failed { call: number, .. }) = observation
        else {
            unreachable!("{observation:?} cannot invalidate a history");
        };
        let index = explanation
            .calls
            .iter()
            .rposition(|call| call.number == *number);
        let index = index.expect("the explanation has all calls on the key");
        cold_sort::sort_by_key(&mut explanation.blocked, |blocked| {
            blocked.step.call != index
        });

        let (mut detail, mut reason) = (explanation.signature(), explanation.to_string());
        if let Observation::Failed { .. } = observation {
            let call = &explanation.calls[index];
            detail = format!(
                "{} failed, but other results show its effect",
                call.operation
            );
            reason = format!("{call}, so this call must have no effect\n{reason}");
        }

        let oracle = oracle_name(explanation.consistency);
        self.explanation = Some(explanation);
        Failure::new(Signature { oracle, detail }, event.to_string(), reason)
    }
}

fn oracle_name(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::Linearizable => OracleKind::Linearizability.name(),
        Consistency::Sequential => SEQUENTIAL,
        other => unreachable!("the checker does not implement {other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::ApiSpec;
    use modelfuzz_core::observation::declared;
    use modelfuzz_core::operation::Domain;
    use modelfuzz_core::trace::Value;

    use super::*;
    use crate::scheduler::toy::Relay;

    fn called(call: u64, operation: &'static str) -> Event {
        Event::new("observe Called")
            .with("call", call)
            .with("operation", operation)
    }

    fn returned(call: u64, result: impl Into<Value>) -> Event {
        Event::new("observe Returned")
            .with("call", call)
            .with("result", result)
    }

    fn observe(check: &mut CallCheck, events: &[Event]) -> Result<(), Failure> {
        for event in events {
            let mut observations = Vec::new();
            declared(event, &mut observations).unwrap();
            check.observe(&observations[0], event, &mut Relay::new(1), &mut ())?;
        }
        Ok(())
    }

    /// Checks the events twice, because the check must forget the first execution.
    fn check(spec: &str, events: &[Event]) -> Result<(), Failure> {
        let mut check = CallCheck::new(&Api::new(ApiSpec::built_in(spec)), &[]).unwrap();
        let mut run = || {
            check.begin();
            observe(&mut check, events)?;
            assert!(!check.is_undecided);
            Ok(())
        };

        let first = run();
        assert_eq!(first, run());
        first
    }

    #[test]
    fn streams_include_other_clients_writes_under_every_consistency_model() {
        let revision = |number: u64| ("revision", Value::from(number));
        let events = [
            called(1, "watch").with("key", 0).with("client", "a"),
            returned(1, Value::record([revision(1)])),
            called(2, "put")
                .with("key", 0)
                .with("value", 7)
                .with("client", "b"),
            returned(2, Value::record([revision(2)])),
        ];
        let item = Value::record([revision(2), ("value", Value::Int(7))]);
        let streamed = [Event::new("observe Streamed")
            .with("call", 1)
            .with("item", item)];

        for consistency in [Consistency::Linearizable, Consistency::Sequential] {
            let mut api = Api::new(ApiSpec::built_in("RevisionStore"));
            api.consistency = consistency;
            let mut check = CallCheck::new(&api, &[]).unwrap();

            observe(&mut check, &events).unwrap();
            assert!(
                check.incomplete_stream().unwrap().is_some(),
                "{consistency:?}"
            );

            observe(&mut check, &streamed).unwrap();
            assert!(check.incomplete_stream().unwrap().is_none());
        }
    }

    #[test]
    fn a_stream_search_that_reaches_the_limit_is_undecided() {
        let spec = r"---- MODULE Stalled ----
VARIABLE result
Init == result = 0
Watch == result' = 0
WatchDone == FALSE /\ UNCHANGED result
====";
        let events = [called(1, "watch"), returned(1, 0)];

        let api = Api::new(ApiSpec::module("Stalled.tla", spec));
        let mut checker = Checker::new(&api).unwrap();
        checker.set_limit(0);
        let mut check = CallCheck::new(&api, &[]).unwrap();
        check.monitor = Monitor::new(checker);

        observe(&mut check, &events).unwrap();
        assert!(!check.is_undecided);

        assert!(check.incomplete_stream().unwrap().is_none());
        assert!(check.is_undecided);
    }

    #[test]
    fn a_stale_read_is_reported_with_its_history() {
        let events = [
            called(1, "write").with("value", 7),
            returned(1, ()),
            called(2, "read"),
            returned(2, ()),
        ];

        let failure = check("Register", &events).unwrap_err();
        assert_eq!(failure.signature.oracle, "linearizability");
        assert!(
            failure.reason.contains("time 1 to 2: write(value = 7)"),
            "{failure}"
        );
    }

    #[test]
    fn the_second_step_of_a_call_is_checked() {
        let events = |elements: &[u64]| {
            [
                called(1, "add").with("value", 7),
                returned(1, ()),
                called(2, "final_read"),
                returned(2, elements.to_vec()),
            ]
        };

        assert_eq!(check("EventualSet", &events(&[7])), Ok(()));
        assert!(check("EventualSet", &events(&[7, 8])).is_err());
    }

    #[test]
    fn sessions_need_a_commit() {
        let api = Api::new(ApiSpec::built_in("Serializable"));
        let operations =
            ["read", "commit"].map(|name| Operation::new(name).with("session", Domain::keys(2)));

        assert!(CallCheck::new(&api, &operations).is_ok());
        assert!(CallCheck::new(&api, &operations[..1]).is_err());
    }

    #[test]
    fn a_wrong_result_is_found_after_more_than_64_operations() {
        let mut events = Vec::new();
        for call in 1..=66 {
            events.push(called(call, "add").with("key", 1).with("value", 1));
            events.push(returned(call, call.min(65)));
        }

        let failure = check("NumberStore", &events).unwrap_err();
        let line = "call 66, time 131 to 132: add(key = 1, value = 1) returned 65";
        assert!(failure.reason.contains(line), "{failure}");
    }

    /// Raft drops a deposed leader's writes, so most executions have many unanswered writes.
    #[test]
    fn log_reads_get_a_verdict_despite_many_pending_writes() {
        let history = |last_read: Vec<u64>| {
            let mut events =
                Vec::from_iter((1..=60).map(|value| called(value, "write").with("value", value)));
            events.extend((41..=50).map(|call| returned(call, ())));
            events.extend([called(1001, "read"), returned(1001, last_read)]);
            events
        };

        let log = Vec::from_iter((1..=10).chain((41..=50).rev()));
        assert_eq!(check("Log", &history(log.clone())), Ok(()));
        assert!(check("Log", &history(log[..19].to_vec())).is_err());
    }
}

//! Tests history checking during executions.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::Observe;
use modelfuzz_core::oracle::Selection;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Fields;
use modelfuzz_core::trace::{Event, Trace};
use modelfuzz_core::{Api, ApiSpec, Consistency, Options, Profile, SpecFiles, Target, TargetError};

use crate::execution::Execution;
use crate::failure::Failure;

/// A target whose system reports the same events for each choice.
#[derive(Clone)]
struct Recorded {
    api: Option<Api>,
    events: Trace,
    observe: Option<Observe>,
}

impl System for Recorded {
    fn nodes(&self) -> u8 {
        1
    }

    fn reset(&mut self, _: &mut Trace) {}

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        trace.extend(self.events.clone());
        Applied::Done(choice)
    }
}

impl Target for Recorded {
    fn name(&self) -> &'static str {
        "recorded"
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            api: self.api.clone(),
            observe: self.observe,
            ..Profile::default()
        })
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        unreachable!("the tests use no model")
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(self.clone()))
    }
}

impl Recorded {
    fn new(api: Api, events: impl Into<Trace>) -> Recorded {
        Recorded {
            api: Some(api),
            events: events.into(),
            observe: None,
        }
    }

    /// Runs two executions, because the second must not depend on the first.
    fn run(&self, oracles: Selection) -> (Execution, Result<(), Failure>) {
        let mut options = Options::default();
        options.model = false;
        options.oracles = oracles;
        let mut execution = Execution::new(self, &options).unwrap();
        let schedule = "call n1 0".parse().unwrap();

        let first = execution.run(&schedule, &mut ());
        assert_eq!(execution.run(&schedule, &mut ()), first);
        (execution, first)
    }

    fn failure(&self) -> Failure {
        self.run(Selection::default()).1.unwrap_err()
    }
}

fn built_in(name: &str) -> Api {
    Api::new(ApiSpec::built_in(name))
}

fn called(call: u32, operation: &'static str) -> Event {
    Event::new("observe Called")
        .with("call", call)
        .with("operation", operation)
        .with("value", call)
}

fn returned(call: u32, result: u32) -> Event {
    Event::new("observe Returned")
        .with("call", call)
        .with("result", result)
}

fn wrong_read() -> Trace {
    vec![
        called(1, "write"),
        returned(1, 0),
        called(2, "read"),
        returned(2, 9),
    ]
}

#[test]
fn an_api_is_checked_unless_all_oracles_are_off() {
    let mut target = Recorded::new(built_in("Register"), wrong_read());

    let (execution, result) = target.run(Selection::default());
    let signature = result.unwrap_err().signature;
    assert_eq!(
        signature.to_string(),
        "linearizability: the API spec needs result' = register"
    );
    assert_eq!(execution.history().unwrap().calls.len(), 2);
    assert_eq!(execution.explanation().unwrap().blocked[0].allowed, ["1"]);

    assert_eq!(target.run(Selection::NONE).1, Ok(()));

    target.observe = Some(|_, _| Ok(()));
    assert_eq!(target.failure().signature, signature);
}

#[test]
fn a_missing_or_mistyped_field_is_a_setup_error() {
    let applied = || Event::new("observe Applied").with("node", NodeId(0));

    for (event, expected) in [
        (applied(), "the field `index` is missing"),
        (
            applied().with("index", -1),
            "`index` is -1: expected an integer",
        ),
        (
            applied().with("index", 1).with("value", "a"),
            "`value` is \"a\"",
        ),
        (
            applied().with("index", 1).with("valeu", 1),
            "unknown field `valeu`",
        ),
        (
            Event::new("observe Returned"),
            "the field `call` is missing",
        ),
        (
            Event::new("Own").with("m", 1),
            "`m` is 1: expected a record",
        ),
    ] {
        let mut target = Recorded::new(Api::new(ApiSpec::built_in("Register")), [event]);
        target.observe = Some(|event, _| {
            if event.name == "Own" {
                Fields(&event.fields).record("m")?;
            }
            Ok(())
        });

        let failure = target.failure();
        assert!(
            failure.is_setup_error() && failure.reason.contains(expected),
            "{failure:?}"
        );
    }
}

#[test]
fn a_late_failure_can_invalidate_a_history() {
    let failed = Event::new("observe Failed")
        .with("call", 1)
        .with("error", "refused");
    let events = [
        called(1, "write"),
        called(2, "read"),
        returned(2, 1),
        failed,
    ];

    let failure = Recorded::new(built_in("Register"), events).failure();
    assert_eq!(
        failure.signature.detail,
        "write failed, but other results show its effect"
    );
    assert!(
        failure
            .reason
            .starts_with("write(value = 1) failed: refused")
    );
}

#[test]
fn a_result_can_name_the_client() {
    let mut api = built_in("Register");
    api.consistency = Consistency::Sequential;
    let events = |reader: u32| {
        let old = Event::new("observe Returned")
            .with("call", 2)
            .with("client", reader);
        [
            called(1, "write"),
            returned(1, 0).with("client", 7),
            called(2, "read"),
            old,
        ]
    };

    assert_eq!(
        Recorded::new(api.clone(), events(8))
            .run(Selection::default())
            .1,
        Ok(())
    );
    assert_eq!(
        Recorded::new(api, events(7)).failure().signature.oracle,
        "sequential consistency"
    );
}

#[test]
fn an_operation_without_an_action_is_a_setup_error() {
    let failure = Recorded::new(built_in("Register"), [called(1, "wirte")]).failure();
    assert!(
        failure.is_setup_error() && failure.reason.contains("`Wirte`"),
        "{failure}"
    );
}

#[test]
fn linearizability_needs_an_api_spec() {
    let target = Recorded {
        api: None,
        events: vec![called(1, "add"), returned(1, 3)],
        observe: Some(modelfuzz_core::observation::declared),
    };
    let start = |oracles: &str| {
        let oracles = oracles.parse().unwrap();
        let mut options = Options::default();
        options.model = false;
        options.oracles = oracles;
        Execution::new(&target, &options).map(drop)
    };

    let error = start("linearizability,liveness").unwrap_err().to_string();
    assert!(error.contains("has no API spec"), "{error}");
    assert!(start("all").is_ok());
}

#[test]
fn an_opt_in_api_is_checked_only_if_its_oracle_is_selected() {
    let target = Recorded {
        api: Some(Api::on_request(ApiSpec::built_in("Register"))),
        events: vec![called(1, "read"), returned(1, 3)],
        observe: None,
    };

    assert!(target.run(Selection::default()).1.is_ok());
    for oracles in ["linearizability", "all"] {
        assert!(target.run(oracles.parse().unwrap()).1.is_err());
    }
}

#[test]
fn executions_at_the_limit_are_counted() {
    let mut events: Trace = (1..=24).map(|call| called(call, "add")).collect();
    events.extend((1..=24).map(|call| returned(call, 0)));
    events.extend([
        called(25, "read"),
        returned(25, 0),
        called(26, "read"),
        returned(26, 0),
    ]);

    let (execution, result) = Recorded::new(built_in("Counter"), events).run(Selection::default());
    assert_eq!((result, execution.is_history_undecided()), (Ok(()), true));
}

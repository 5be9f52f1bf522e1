//! Tests that map small logs, and check each proposal with the validator.

use modelfuzz_tla::loader::Memory;
use modelfuzz_validate::{Validator, Verdict};

use super::*;

/// A spec in which a worker takes a job and finishes it later.
const JOBS: &str = r#"
EXTENDS Naturals, Sequences
VARIABLES jobs, inbox
Worker == {"a", "b", "c"}
Init == jobs = [w \in Worker |-> <<>>] /\ inbox = [w \in Worker |-> 0]
Take(w, job) == jobs' = [jobs EXCEPT ![w] = Append(@, job)] /\ UNCHANGED inbox
Finish(w, job) ==
  /\ jobs[w] # <<>> /\ Head(jobs[w]) = job
  /\ jobs' = [jobs EXCEPT ![w] = Tail(@)] /\ UNCHANGED inbox
Next == \E w \in Worker, job \in 1..2 : Take(w, job) \/ Finish(w, job)
"#;

/// A proposal with its module, and with the verdict for each log.
struct Mapped {
    proposal: Proposal,
    module: String,
    verdicts: Vec<Verdict>,
}

impl Mapped {
    /// Returns the actions of all cases, with `-` for a case without an action.
    fn actions(&self) -> Vec<String> {
        let mut all = Vec::new();
        for case in self.proposal.operators.iter().flat_map(|one| &one.cases) {
            let mut actions: Vec<&str> = case.actions.iter().map(|(text, _)| &**text).collect();
            actions.sort_unstable();
            all.push(if actions.is_empty() {
                "-".to_owned()
            } else {
                actions.join(" or ")
            });
        }
        all
    }

    fn assert_accepted(&self) {
        for verdict in &self.verdicts {
            assert_eq!(*verdict, Verdict::Accepted, "{}", self.module);
        }
    }
}

fn log(text: &str) -> Vec<Log<'_>> {
    vec![Log {
        name: "test.log".to_owned(),
        text: Box::new(text.as_bytes()),
    }]
}

fn try_map(body: &str, logs: &[String], settings: Settings) -> Result<Mapped, MapError> {
    let loader = Memory::new(vec![
        (
            "M.tla".to_owned(),
            format!("---- MODULE M ----\n{body}\n===="),
        ),
        ("M.cfg".to_owned(), "INIT Init NEXT Next".to_owned()),
    ]);
    let files = SpecFiles {
        loader: &loader,
        root: "M.tla",
        config: "M.cfg",
    };

    let format = LogFormat::default();
    let runs = logs.iter().map(|text| log(text)).collect();
    let proposal = propose(&files, &format, runs, settings)?;

    let module = proposal.module(&files, "Mapping");
    let spec = files.load_extension("Mapping", &module).unwrap();
    let limits = modelfuzz_validate::Settings {
        unlogged: settings.unlogged,
        ..Default::default()
    };
    let mut validator = Validator::new(spec, &format, limits).unwrap();
    let check = |text: &String| validator.check(log(text), None, &mut |_| ()).verdict;

    Ok(Mapped {
        verdicts: logs.iter().map(check).collect(),
        proposal,
        module,
    })
}

fn map(body: &str, logs: &[String]) -> Mapped {
    try_map(body, logs, Settings::default()).unwrap()
}

/// Returns a log of 30 rounds. `lines` is called with a worker and the round number.
fn rounds(lines: impl Fn(&str, usize) -> Vec<String>) -> String {
    let mut text = String::new();
    for round in 1..=30 {
        for line in lines(["a", "b", "c"][round * round / 3 % 3], round) {
            text += &format!("{{{line}}}\n");
        }
    }
    text
}

fn jobs_log() -> String {
    rounds(|worker, job| {
        vec![
            format!(r#""event": "e1", "x": {job}, "y": "{worker}", "z": 0.5"#),
            format!(r#""event": "e2", "x": {job}, "y": "{worker}""#),
        ]
    })
}

#[test]
fn uninformative_names_are_mapped_deterministically() {
    let mapped = map(JOBS, &[jobs_log()]);

    assert_eq!(mapped.actions(), ["Take(y, x)", "Finish(y, x)"]);
    mapped.assert_accepted();
    assert_eq!(mapped.module, map(JOBS, &[jobs_log()]).module);

    // The logs have more jobs than the model checker uses.
    assert!(
        mapped
            .module
            .contains(r"Omitted to fit the logs: job \in 1..2")
    );
}

#[test]
fn events_and_fields_can_have_names_that_the_module_cannot_use() {
    // `Finish` is the other action's name, and `Worker` is defined in the spec.
    let text = jobs_log()
        .replace("e1", "Finish")
        .replace("e2", "job <done>");
    let text = text
        .replace("\"x\"", "\"job-id\"")
        .replace("\"y\"", "\"Worker\"");
    let mapped = map(JOBS, &[text]);

    assert_eq!(
        mapped.actions(),
        ["Take(Worker, job_id)", "Finish(Worker, job_id)"]
    );
    assert!(mapped.module.contains("Event_Finish(Worker_, job_id) =="));
    mapped.assert_accepted();
}

#[test]
fn a_field_that_logs_state_yields_an_equation() {
    let text = rounds(|worker, job| {
        let take = |size| format!(r#""event": "e1", "x": {job}, "y": "{worker}", "n": {size}"#);
        let finish = |size| format!(r#""event": "e2", "x": {job}, "y": "{worker}", "n": {size}"#);
        vec![take(1), take(2), finish(1), finish(0)]
    });
    let mapped = map(JOBS, &[text]);

    assert!(
        mapped.module.contains(r"Take(y, x) /\ n = Len(jobs'[y])"),
        "{}",
        mapped.module
    );
    mapped.assert_accepted();
}

#[test]
fn an_event_that_is_not_a_step_has_no_action() {
    let text = rounds(|worker, round| {
        // The numbers 1, 2, 3 would equal the length of a queue from which no job is removed.
        let job = round * 7 % 31;
        vec![
            format!(r#""event": "e1", "x": {job}, "y": "{worker}""#),
            format!(r#""event": "noise", "load": {}"#, 1000 + job),
            format!(r#""event": "e2", "x": {job}, "y": "{worker}""#),
        ]
    });
    let mapped = map(JOBS, &[text]);

    assert_eq!(mapped.actions(), ["Take(y, x)", "-", "Finish(y, x)"]);
    assert!(!mapped.proposal.has_all_actions());
}

#[test]
fn an_invalid_line_is_not_hidden_by_a_weaker_operator() {
    let wrong = jobs_log().replace(r#""e2", "x": 20"#, r#""e2", "x": 77"#);
    let spec = JOBS.replace(
        "UNCHANGED inbox\nFinish",
        "UNCHANGED inbox /\\ jobs[w] = <<>>\nFinish",
    );
    let mapped = map(&spec, &[jobs_log(), wrong]);

    assert_eq!(mapped.actions(), ["Take(y, x)", "Finish(y, x)"]);
    assert!(matches!(&mapped.verdicts[1], Verdict::Rejected(rejection) if rejection.line == 40));
}

#[test]
fn the_message_type_selects_the_action() {
    let text = rounds(|worker, job| {
        let line = |rest| format!(r#""event": "e", "y": "{worker}", "m": {{{rest}}}"#);
        vec![
            line(format!(r#""type": "new", "id": {job}"#)),
            line(format!(r#""type": "old", "done": {job}"#)),
        ]
    });
    let mapped = map(JOBS, &[text]);

    assert_eq!(mapped.actions(), ["Take(y, m.id)", "Finish(y, m.done)"]);
    assert!(mapped.module.contains(r#"\/ m.type = "old" /\"#));
    mapped.assert_accepted();
}

#[test]
fn a_record_with_other_field_names_is_an_open_parameter() {
    let spec = r"EXTENDS Naturals
        VARIABLES net, count
        Init == net = {} /\ count = 0
        Send == net' = net \cup {[id |-> count + 1]} /\ count' = count + 1
        Receive(m) == net' = net \ {m} /\ UNCHANGED count
        Next == Send \/ \E m \in net : Receive(m)";
    let text = rounds(|_, round| {
        let line = |event, id| format!(r#""event": "{event}", "number": {id}"#);
        let (first, second) = (2 * round - 1, 2 * round);
        vec![
            line("e1", first),
            line("e1", second),
            line("e2", second),
            line("e2", first),
        ]
    });
    let mapped = map(spec, &[text]);

    assert!(
        mapped
            .module
            .contains(r"\E m \in net : Receive(m) /\ number = m.id"),
        "{}",
        mapped.module
    );
    mapped.assert_accepted();
}

#[test]
fn an_array_can_be_a_set() {
    let spec = r#"VARIABLE up
        Init == up = {"a", "b", "c"}
        Stop(set) == set \subseteq up /\ up' = up \ set
        Start(set) == set \cap up = {} /\ up' = up \cup set
        Next == \E set \in SUBSET {"a", "b", "c"} : Stop(set) \/ Start(set)"#;
    let text = rounds(|worker, _| {
        let line = |event| format!(r#""event": "{event}", "x": ["{worker}"]"#);
        vec![line("e1"), line("e2")]
    });
    let mapped = map(spec, &[text]);

    assert!(
        mapped.module.contains(r"Stop({x[k] : k \in DOMAIN x})"),
        "{}",
        mapped.module
    );
    mapped.assert_accepted();
}

#[test]
fn unlogged_steps_can_be_allowed() {
    let text = rounds(|worker, round| {
        vec![format!(
            r#""event": "Finish", "x": {}, "y": "{worker}""#,
            round % 2 + 1
        )]
    });
    let text: String = text.split_inclusive('\n').take(3).collect();
    let settings = Settings {
        unlogged: 1,
        ..Settings::default()
    };
    let spec = JOBS.replace(
        "UNCHANGED inbox\nFinish",
        "UNCHANGED inbox /\\ jobs = [v \\in Worker |-> <<>>]\nFinish",
    );

    assert_ne!(
        map(&spec, std::slice::from_ref(&text)).actions(),
        ["Finish(y, x)"]
    );
    assert_eq!(
        try_map(&spec, &[text], settings).unwrap().actions(),
        ["Finish(y, x)"]
    );
}

#[test]
fn the_search_stops_at_its_limit() {
    let settings = Settings {
        max_work: 100,
        ..Settings::default()
    };
    let mapped = try_map(JOBS, &[jobs_log()], settings).unwrap();

    assert!(mapped.proposal.reached_limit);
    assert_eq!(mapped.actions(), ["-", "-"]);
}

#[test]
fn an_empty_log_is_an_error() {
    let logs = [jobs_log(), String::new()];
    let error = try_map(JOBS, &logs, Settings::default()).err().unwrap();
    assert!(error.to_string().contains("the log is empty"), "{error}");

    let error = try_map(JOBS, &[], Settings::default()).err().unwrap();
    assert!(matches!(error, MapError::NoLogs));
}

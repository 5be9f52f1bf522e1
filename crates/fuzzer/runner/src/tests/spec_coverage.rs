//! The verdicts and branch counts in `coverage` reports.

use modelfuzz_core::assertion::{Assertion, Claim};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::state::{NodeState, StateReport};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{Description, Options, SpecFiles, TargetError};

use super::*;

/// A system that emits the next of its events for each call, and panics at one named `Panic`.
#[derive(Clone, Debug)]
struct Scripted {
    definitions: &'static str,
    config: &'static str,
    events: Vec<Event>,
    position: usize,
}

impl Target for Scripted {
    fn name(&self) -> &'static str {
        "scripted"
    }

    fn description(&self) -> Description {
        Description::default()
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let module = format!(
            "---- MODULE M ----\nEXTENDS Naturals\nCONSTANT Server\nVARIABLES x, y\n\
             Init == x = 0 /\\ y = 0\n{}\n====",
            self.definitions
        );
        let config = format!(
            "CONSTANT Server = {{n1, n2, n3}} INIT Init NEXT Next {}",
            self.config
        );
        Ok(SpecFiles::from_files(
            vec![("M.tla".to_owned(), module), ("M.cfg".to_owned(), config)],
            "M.tla",
            "M.cfg",
        ))
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(self.clone()))
    }
}

impl System for Scripted {
    fn nodes(&self) -> u8 {
        3
    }

    fn reset(&mut self, _: &mut Trace) {
        self.position = 0;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let (Choice::Call { .. }, Some(event)) = (choice, self.events.get(self.position)) else {
            return Applied::Skipped;
        };
        assert_ne!(event.name, "Panic");

        trace.push(event.clone());
        self.position += 1;
        Applied::Done(choice)
    }
}

impl Scripted {
    fn new(definitions: &'static str, events: &[&'static str]) -> Scripted {
        Scripted {
            definitions,
            config: "",
            events: events.iter().map(|name| Event::new(*name)).collect(),
            position: 0,
        }
    }

    fn report(&self, options: &str) -> String {
        let directory = Directory::new();
        directory.file("one", &writes(8));

        let line = format!("coverage {} {options}", directory.path().display());
        let (out, err, exit) = run_line_on(self, &line);
        assert_eq!(
            exit != Exit::Success,
            out.to_lowercase().contains("violated"),
            "{err}"
        );
        out
    }

    /// Returns the counts on each line that has any, as in `3 1 2 | 0`.
    fn counts(&self) -> String {
        let report: serde_json::Value =
            serde_json::from_str(&self.report("--format=json")).unwrap();
        let branches = report["spec"]["files"][0]["branches"].as_array().unwrap();

        let mut lines = Vec::new();
        for line in branches.chunk_by(|one, next| one["line"] == next["line"]) {
            let counts = line.iter().map(|branch| branch["steps"].to_string());
            lines.push(Vec::from_iter(counts).join(" "));
        }
        lines.join(" | ")
    }
}

#[track_caller]
fn assert_contains(report: &str, parts: &[&str]) {
    for part in parts {
        assert!(report.contains(part), "{part} is not in:\n{report}");
    }
}

#[test]
fn every_form_of_branch_is_counted_once_per_step() {
    for (definitions, expected) in [
        (
            r"Next == x' = x + 1 /\ (x = 0 \/ x = 9 \/ x > 0) /\ y' = y",
            "3 1 0 2",
        ),
        (
            r"Next == x' = x + 1 /\ IF x = 0 THEN y' = 1 ELSE y' = 2",
            "3 1 2",
        ),
        (
            r"Next == x' = x + 1 /\ y' = IF x = 0 THEN 1 ELSE IF x = 9 THEN 2 ELSE 3",
            "3 1 0 2",
        ),
        (
            r"Next == x' = x + 1 /\ CASE x = 0 -> y' = 1 [] OTHER -> y' = 2",
            "3 1 2",
        ),
        (
            r"Next == x' = x + 1 /\ y' = CASE x = 0 -> 1 [] OTHER -> 2",
            "3 1 2",
        ),
        (
            r"Next == x' = x + 1 /\ y' = {IF k > x + 5 THEN 1 ELSE 2 : k \in 1..4}",
            "3 0 3",
        ),
        // A later conjunct rules out the first disjunct.
        (r"Next == (x' = 1 \/ x' = 2) /\ x' = 2 /\ y' = y", "3 0 3"),
        (
            r"Next == x' = x + 1 /\ y' = y /\ (x' = 1 \/ x' > 1)",
            "3 1 2",
        ),
        // The disjunct that computes `v` fails, and the other one reuses the value.
        (
            r"Next == LET v == IF x = 0 THEN 1 ELSE 2 IN y' = y /\ ((v = 9 /\ x' = 9) \/ x' = v)",
            "3 1 2 0 3",
        ),
        // The compiler evaluates the call in advance.
        (
            "F(b) == IF b THEN 1 ELSE 2\nNext == x' = F(TRUE) + 1 /\\ y' = F(x = 9)",
            "3 3 | 3",
        ),
        (
            "A == y' = y /\\ x' = IF x = 0 THEN 1 ELSE 2\nB == UNCHANGED <<x, y>>\nNext == A \\cdot B",
            "3 1 2 | 3 | 3",
        ),
        (
            r"Next == (ENABLED (x' = 1 \/ x' = 2)) /\ UNCHANGED <<x, y>>",
            "3",
        ),
    ] {
        assert_eq!(
            Scripted::new(definitions, &["Next"; 3]).counts(),
            expected,
            "{definitions}"
        );
    }
}

/// Only `Show` reveals which disjunct of `Guess` the system took.
const GUESS: &str = r"Guess == x = 0 /\ x' = 1 /\ (y' = 5 \/ y' = 6)
Show == x = 1 /\ y = 6 /\ x' = 2 /\ y' = y
Unused == x > 8 /\ y' = y /\ (x' = 1 \/ x' = 2)
Next == Guess \/ Show \/ Unused
Small == x < 2
Natural == x >= 0
Grows == [][x' > x]_x";

#[test]
fn guesses_and_rejected_events_are_not_counted() {
    let target = Scripted::new(GUESS, &["Guess", "Show", "Show"]);
    assert_eq!(target.counts(), "1 0 1 | 1 | 0 0 0");
    assert_contains(&target.report(""), &["| VIOLATED | conformance |"]);
}

#[test]
fn state_matching_counts_only_the_final_explanation() {
    let mut target = Scripted::new(GUESS, &[]);
    for x in 0..3 {
        let nodes = vec![NodeState::new(
            Value::Node(NodeId(0)),
            vec![("x".into(), Value::Int(x))],
        )];
        target.events.push(
            StateReport {
                nodes,
                ..StateReport::default()
            }
            .into_event(),
        );
    }
    assert_eq!(target.counts(), "1 0 1 | 1 | 0 0 0 | 2 1 1 0");
}

#[test]
fn the_steps_before_a_panic_are_counted() {
    let mut target = Scripted::new(GUESS, &["Guess", "Show", "Panic"]);
    target.config = "INVARIANT Natural";

    assert_eq!(target.counts(), "1 0 1 | 1 | 0 0 0");
    assert_contains(
        &target.report(""),
        &["| VIOLATED | executions |", "| crash: "],
    );
}

#[test]
fn branches_that_were_never_taken_stand_out() {
    let target = Scripted::new(GUESS, &["Guess", "Show"]);
    let list = "The steps took 2 of 3 actions and 1 of 4 branches.\n\n\
                Never taken:\n\n\
                - M.tla:6:30: in Guess: y' = 5\n\
                - M.tla:8:1: action Unused\n\n";
    assert_contains(&target.report(""), &[list]);

    assert_contains(
        &target.report("--format=html"),
        &[
            "(<mark>y&#39; = 5</mark> \\/ y&#39; = 6)",
            "<mark>Unused == x &gt; 8",
            "href=\"#file0-8\"",
            "<tr id=\"file0-8\">",
        ],
    );
}

#[test]
fn an_arm_is_listed_with_its_keyword() {
    let target = Scripted::new(r"Next == y' = y /\ x' = IF x = 0 THEN 1 ELSE 0", &["Next"]);
    assert_contains(&target.report(""), &[": in Next: ELSE 0\n"]);
}

#[test]
fn a_liveness_property_has_a_verdict() {
    let mut target = Scripted::new(
        "Next == x' = x + 1 /\\ y' = y\nEnds == <>(x = 2)",
        &["Next"],
    );
    target.config = "PROPERTY Ends";

    assert_contains(&target.report(""), &["| VIOLATED | liveness/Ends |"]);
    assert_contains(
        &target.report("--oracles=conformance"),
        &["| NEVER HELD | liveness/Ends |"],
    );
}

#[test]
fn the_report_starts_with_the_most_urgent_verdicts() {
    let mut target = Scripted::new(GUESS, &["Guess", "Show"]);
    target.config = "INVARIANTS Natural Small PROPERTY Grows";
    for (claim, name, holds) in [
        (Claim::Sometimes, "rare", Some(false)),
        (Claim::Always, "sound", Some(true)),
        (Claim::Always, "dead", None),
    ] {
        let name = name.into();
        target
            .events
            .insert(0, Assertion { claim, name, holds }.to_event());
    }

    let report = target.report("");
    let positions = [
        "| VIOLATED | property/Small | the property holds | failed in the only execution |",
        "| UNKNOWN | assertion/dead |",
        "| NEVER HELD | assertion/rare |",
        "| passed | assertion/sound |",
    ]
    .map(|row| report.find(row).expect(row));
    assert!(positions.is_sorted(), "{report}");

    // Without this oracle, a violation is not a failure.
    let unchecked = "| NEVER HELD | property/Small | the property holds | the `conformance` oracle is not enabled |";
    assert_contains(&target.report("--oracles=liveness"), &[unchecked]);
}

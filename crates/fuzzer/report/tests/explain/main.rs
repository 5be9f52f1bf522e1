//! Tests of the formats in which `replay` shows an execution.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

mod calls;
mod echo;
mod page;

use std::fs;
use std::path::Path;

use echo::Echo;
use modelfuzz_core::schedule::{Rng, Schedule};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::scheduler::Random;
use modelfuzz_report::{
    End, Explanation, Recording, Subject, TRACE_MODULE, html, itf, text, trace_spec,
};
use modelfuzz_testkit::{parse_schedule, tlc};
use page::{attribute, tags};

/// A schedule with all kinds of choices. n1 hears three calls, but the spec allows only two.
const EVERYTHING: &str = "
    timeout n1              # m1 to n2, m2 to n3
    duplicate n1->n2        # m3
    partition {n1}
    deliver n1->n2 1        # no effect
    heal
    timeout n3              # m4 to n1, m5 to n2
    drop n1->n3 1           # m2
    deliver n1->n2 2        # m1, m3
    call n2 write           # m6 and m7 wait for the disk
    crash n2 lose           # m6 and m7 are never sent
    deliver n3->n2 1        # m5 is lost, because n2 is down
    restart n2
    deliver n3->n1 1        # m4
    timeout n2              # m8 to n1, m9 to n3
    timeout n2              # m10 to n1, m11 to n3
    timeout n3              # m12 and m13, which are not delivered
    deliver n2->n1 2        # m8, m10: the spec forbids m10";

fn explain_with(schedule: &Schedule, model: bool) -> Explanation {
    let mut options = Echo.defaults();
    options.model = model;
    explain_under(schedule, options)
}

fn explain_under(schedule: &Schedule, options: Options) -> Explanation {
    let mut execution = Execution::new(&Echo, &options).unwrap();
    let mut recording = Recording::new(schedule.0.len(), execution.text_format());
    let failure = execution.run(schedule, &mut recording).err();

    let variables = execution
        .model()
        .map(|model| model.spec().variables().to_vec())
        .unwrap_or_default();
    let subject = Subject {
        target: "echo".to_owned(),
        options: vec!["--nodes=3".to_owned()],
        nodes: 3,
        machine_names: Vec::new(),
        variables,
    };

    Explanation::new(subject, schedule, recording, failure)
}

fn explain(schedule: &str) -> Explanation {
    explain_with(&parse_schedule(&Echo, schedule), true)
}

/// Explains an execution with the invariant that no node hears two calls.
fn explain_with_invariant(schedule: &str) -> Explanation {
    let mut options = Echo.defaults();
    options
        .extra
        .insert("invariant".to_owned(), "Few".to_owned());
    explain_under(&parse_schedule(&Echo, schedule), options)
}

#[expect(
    clippy::disallowed_methods,
    reason = "the developer sets this environment variable"
)]
fn update() -> bool {
    std::env::var("UPDATE_STORIES").is_ok_and(|value| value == "1")
}

type Render = fn(&Explanation) -> String;

#[test]
fn all_formats_have_the_expected_output() {
    let mut explanation = explain(EVERYTHING);

    // The expected files must not depend on line numbers in Rust code.
    let reason = &mut explanation.failure.as_mut().unwrap().reason;
    let note = reason.find("note: the event was emitted at crates/fuzzer/report/tests/explain/");
    reason.truncate(note.unwrap());

    let formats: [(&str, Render); 3] = [("html", html), ("txt", text), ("itf.json", itf)];

    for (extension, print) in formats {
        let name = format!("tests/explain/expected/everything.{extension}");
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(&name);
        let output = print(&explanation);
        if update() {
            fs::write(&path, &output).unwrap();
        }

        let expected = fs::read_to_string(&path).unwrap();
        assert!(
            output == expected,
            "{name} differs (UPDATE_STORIES=1 updates it):\n{output}"
        );
    }
}

#[test]
fn every_message_has_an_end() {
    let explanation = explain(EVERYTHING);
    let messages: Vec<_> = explanation
        .messages()
        .map(|m| (m.number, m.sent, m.copied, m.waits, m.end))
        .collect();

    let expected = [
        (1, 1, None, false, End::Delivered(8)),
        (2, 1, None, false, End::Lost(7)),
        (3, 1, Some((1, 2)), false, End::Delivered(8)),
        (4, 6, None, false, End::Delivered(13)),
        (5, 6, None, false, End::Lost(11)),
        (6, 9, None, true, End::Unsent(10)),
        (7, 9, None, true, End::Unsent(10)),
        (8, 14, None, false, End::Delivered(17)),
        (9, 14, None, false, End::Pending),
        (10, 15, None, false, End::Delivered(17)),
        (11, 15, None, false, End::Pending),
        (12, 16, None, false, End::Pending),
        (13, 16, None, false, End::Pending),
    ];
    assert_eq!(messages, expected);
}

#[test]
fn the_cone_contains_the_steps_that_may_have_caused_the_failure() {
    let explanation = explain(EVERYTHING);
    assert_eq!(explanation.violation, Some(17));

    let cone: Vec<usize> = (0..explanation.steps.len())
        .filter(|position| explanation.matters(*position))
        .collect();
    // The partition, losses on other links and undelivered calls are not in the cone.
    assert_eq!(cone, [0, 1, 2, 6, 8, 9, 10, 12, 13, 14, 15, 17]);

    assert!(
        explain("timeout n1\ntimeout n2")
            .cone
            .iter()
            .all(|matters| *matters),
        "without a failure, all steps are in the cone"
    );
}

#[test]
fn losses_that_change_the_delivered_message_are_in_the_cone() {
    let explanation = explain(
        &("timeout n2\n".repeat(5)
            + "drop n2->n1 1\nreorder n2->n1 1\ndrop n2->n3 1\ndeliver n2->n1 3"),
    );

    assert_eq!(explanation.violation, Some(9));
    assert!(explanation.matters(6) && explanation.matters(7) && !explanation.matters(8));
}

#[test]
fn a_choice_has_one_line_with_its_actions_and_new_values() {
    let html = html(&explain(EVERYTHING));
    let line = "<span class=\"choice\">deliver n3-&gt;n1 1</span> <span class=\"event\">Hear</span> \
                <span class=\"change\">last = {n1, n3}, heard[n1] = 1</span></summary>";
    assert!(html.contains(line), "{html}");
}

#[test]
fn the_page_is_well_formed_and_needs_no_other_files() {
    let html = html(&explain(EVERYTHING));
    let tags = tags(&html);

    let mut ids: Vec<_> = tags.iter().filter_map(|tag| attribute(tag, "id")).collect();
    let count = ids.len();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), count, "ids are unique");

    for tag in &tags {
        if let Some(href) = attribute(tag, "href") {
            assert!(
                ids.contains(&href.strip_prefix('#').unwrap()),
                "{href} does not exist"
            );
        }
        assert!(
            attribute(tag, "src").is_none() && !tag.starts_with("link"),
            "{tag} loads a file"
        );
    }

    // The text of the messages contains a script, which is escaped.
    assert_eq!(
        tags.iter().filter(|tag| tag.starts_with("script")).count(),
        1
    );
    assert!(html.contains("&lt;/svg&gt;&lt;script&gt;alert(&#39;&amp;"));
    assert!(!html.contains("http://") && !html.contains("https://") && !html.contains("url(\""));
}

#[test]
fn a_page_can_have_five_hundred_choices() {
    let schedule = Random::choices().schedule(&mut Rng::new(1), 500);
    let explanation = explain_with(&schedule, false);
    assert_eq!(explanation.steps.len(), 501);

    let html = html(&explanation);
    assert_eq!(html.matches("<section ").count(), 501);
    assert!(html.len() < 1_500_000, "{} bytes", html.len());
}

#[test]
fn itf_contains_the_states_of_the_spec() {
    let explanation = explain(EVERYTHING);
    let (states, actions) = explanation.followed();
    let events = explanation.steps.iter().flat_map(|step| &step.events);
    assert_eq!(
        states.len(),
        1 + events.filter(|event| !event.steps.is_empty()).count()
    );
    assert_eq!(actions.len(), states.len());
    assert_eq!((actions[0].as_str(), actions[1].as_str()), ("Init", "Call"));
    let itf: serde_json::Value = serde_json::from_str(&itf(&explanation)).unwrap();
    assert_eq!(itf["vars"], serde_json::json!(["heard", "last"]));
    assert_eq!(itf["states"].as_array().unwrap().len(), states.len());
}

#[test]
fn without_a_model_there_are_no_states() {
    let explanation = explain_with(&parse_schedule(&Echo, EVERYTHING), false);
    assert_eq!(
        (explanation.failure.as_ref(), explanation.violation),
        (None, None)
    );

    let html = html(&explanation);
    assert!(!html.contains("class=\"change\"") && !tags(&html).is_empty());
    assert_eq!(explanation.followed().0.len(), 0);
}

/// Runs TLC on the trace spec of a schedule. Returns its output, or `None` if TLC is missing.
fn run_tlc(test: &str, schedule: &str) -> Option<String> {
    let jar = tlc::jar()?;
    let options = Echo.defaults();
    let execution = Execution::new(&Echo, &options).unwrap();
    let files = Echo.spec(&options).unwrap();
    let files = trace_spec(
        &explain(schedule),
        &files,
        execution.model().unwrap().spec(),
    )
    .unwrap();

    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    fs::create_dir_all(&directory).unwrap();
    for (name, text) in files {
        fs::write(directory.join(name), text).unwrap();
    }

    let mut command = tlc::command(&jar, &directory, None, true);
    let output = command
        .arg(TRACE_MODULE)
        .current_dir(&directory)
        .output()
        .expect("java runs");
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the trace spec for a configuration with a SPECIFICATION.
fn trace_spec_with(specification: &str, schedule: &str) -> Result<Vec<(String, String)>, String> {
    let mut files = Echo.spec(&Echo.defaults()).unwrap();
    for (name, text) in &mut files.files {
        *text = if name.ends_with(".tla") {
            text.replace("\n====", &format!("\n{specification}\n===="))
        } else {
            text.replace("INIT Init\nNEXT Next", "SPECIFICATION Spec")
        };
    }

    let loader = modelfuzz_tla::loader::Memory::new(files.files.clone());
    let spec = modelfuzz_spec::Spec::load(&loader, &files.root, &files.config).unwrap();
    trace_spec(&explain(schedule), &files, &spec).map_err(|error| error.to_string())
}

#[test]
fn a_trace_spec_takes_the_initial_predicate_from_the_specification() {
    let fair = "Fair == WF_last(\\E i \\in Node : Call(i))\nVars == <<heard, last>>\n";
    for (specification, expected) in [
        (
            "Spec == Init /\\ [][Next]_Vars",
            "TraceInit == (Init) /\\ traceStep = 0",
        ),
        (
            "Spec ==\n  /\\ Init\n  /\\ [][Next]_Vars\n  /\\ Fair",
            "TraceInit == (Init) /\\ traceStep = 0",
        ),
        (
            "Safe == Init /\\ last = {} /\\ [][Next]_Vars\nSpec == Safe /\\ Fair",
            "TraceInit == (Init) /\\ (last = {}) /\\ traceStep",
        ),
    ] {
        let files = trace_spec_with(&format!("{fair}{specification}"), EVERYTHING).unwrap();
        let module = &files
            .iter()
            .find(|(name, _)| name == "ExplainedTrace.tla")
            .unwrap()
            .1;
        assert!(module.contains(expected), "{module}");

        let Some(jar) = tlc::jar() else { continue };
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("explain-tlc-specification");
        fs::create_dir_all(&directory).unwrap();
        for (name, text) in &files {
            fs::write(directory.join(name), text).unwrap();
        }
        let output = tlc::command(&jar, &directory, None, true)
            .arg(TRACE_MODULE)
            .current_dir(&directory)
            .output()
            .expect("java runs");

        let output = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            output.contains("Model checking completed. No error has been found."),
            "{output}"
        );
        assert!(output.contains("12 distinct states found"), "{output}");
    }
}

#[test]
fn the_last_state_of_a_trace_violates_the_invariant() {
    let explanation =
        explain_with_invariant("timeout n1\ndeliver n1->n2 1\ntimeout n3\ndeliver n3->n2 1");
    assert_eq!(
        explanation.failure.as_ref().unwrap().signature.to_string(),
        "invariant: Few"
    );

    let itf: serde_json::Value = serde_json::from_str(&itf(&explanation)).unwrap();
    let states = itf["states"].as_array().unwrap();
    assert_eq!(
        states.len(),
        5,
        "Init, two calls, and n2 hears both: {states:#?}"
    );
    assert_eq!(states[4]["#meta"]["action"], "Hear");
    let int = |number: u8| serde_json::json!({"#bigint": number.to_string()});
    assert_eq!(
        states[4]["heard"],
        serde_json::json!({"#map": [["n1", int(0)], ["n2", int(2)], ["n3", int(0)]]})
    );

    // Without a violation, the trace ends with the last step.
    assert_eq!(explain("timeout n1").followed().0.len(), 2);
}

#[test]
fn tlc_has_the_same_verdict() {
    let allowed = EVERYTHING.replace("deliver n2->n1 2", "deliver n2->n1 1");
    assert_eq!(explain(&allowed).failure, None);

    let Some(output) = run_tlc("explain-tlc-allowed", &allowed) else {
        return;
    };
    // The trace has the initial state, six calls, four calls that are heard, and a crash.
    assert!(
        output.contains("Invariant TraceIsNotFollowed is violated."),
        "{output}"
    );
    assert!(
        output.contains("State 12: ") && !output.contains("State 13: "),
        "{output}"
    );

    let output = run_tlc("explain-tlc-forbidden", EVERYTHING).unwrap();
    // The spec does not allow the last call that n1 hears.
    assert!(
        output.contains("Model checking completed. No error has been found."),
        "{output}"
    );
    assert!(output.contains("12 distinct states found"), "{output}");

    let output = run_tlc("explain-tlc-empty", "").unwrap();
    assert!(
        output.contains("Invariant TraceIsNotFollowed is violated"),
        "{output}"
    );
}

//! End-to-end tests of `check`.

use std::process::ExitCode;

use clap::Parser;
use tempfile::{TempDir, tempdir};

use super::*;

#[derive(Parser)]
struct TestCli {
    #[command(flatten)]
    args: CheckArgs,
}

/// Runs the command and returns its output, its errors and its exit code.
fn run_line(line: &str) -> (String, String, ExitCode) {
    let mut out = Vec::new();
    let mut err = Vec::new();
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };

    let args = TestCli::try_parse_from(["check"].into_iter().chain(line.split_whitespace()));
    let args = args
        .map(|cli| cli.args)
        .map_err(|error| CommandError::usage(error.to_string()));
    let ended = args.and_then(|args| run(&args, &mut console));
    let code = ended.unwrap_or_else(|error| console.conclude(Err(error)).into());

    (
        String::from_utf8(out).unwrap(),
        String::from_utf8(err).unwrap(),
        code,
    )
}

/// A spec that counts to three.
const COUNT: &str = r#"---- MODULE Count ----
EXTENDS Naturals
VARIABLES n, m
Init == n = 0 /\ m = "a"
Add == n < 3 /\ n' = n + 1 /\ m' = m
Never == n > 9 /\ UNCHANGED <<n, m>>
Next == Add \/ Never
Small == n < 3
Wrong == n < "a"
Grows == [][n' > n]_n
Live == <>(n = 3)
Both == []Small /\ Live
Al == [twice |-> 2 * n, next |-> n']
Not == n
Empty == n = 0 /\ n = 1 /\ m = n
Post == 1 = 2
ASSUME 1 + 1 = 2
False == FALSE
Grown == n' > n
====
"#;

/// Writes [`COUNT`] and a configuration to a directory. Returns the path of the spec.
fn counting(directory: &TempDir, config: &str) -> String {
    let directory = directory.path();
    std::fs::write(directory.join("Count.tla"), COUNT).unwrap();

    let relations = if config.contains("INIT") {
        ""
    } else {
        "INIT Init\nNEXT Next\n"
    };
    std::fs::write(
        directory.join("Count.cfg"),
        format!("{relations}{config}\n"),
    )
    .unwrap();

    directory.join("Count.tla").to_str().unwrap().to_owned()
}

#[test]
fn a_correct_spec_has_counts_coverage_and_a_probability() {
    let temp = tempdir().unwrap();
    let (out, err, code) = run_line(&format!(
        "{} --skip-check=deadlock --jobs=2",
        counting(&temp, "")
    ));

    let start = "no error found\n\
        Actions (distinct states : generated states)\n    \
        Init: 1:1\n    \
        Add: 3:3\n    \
        Never: 0:0\n\
        Probability of a fingerprint collision: 0 calculated, ";
    assert!(out.starts_with(start), "{out}");
    let end = " based on the actual fingerprints\n\
        4 states generated, 4 distinct states found, 0 states left on queue, depth 4\n";
    assert!(out.ends_with(end), "{out}");
    assert_eq!((err.as_str(), code), ("", ExitCode::SUCCESS));
}

#[test]
fn the_configuration_and_an_option_disable_the_deadlock_check() {
    let temp = tempdir().unwrap();
    let (out, _, code) = run_line(&counting(&temp, ""));
    assert!(
        out.starts_with("deadlock reached\n\nstate 1 (Init)\n/\\ n = 0\n/\\ m = \"a\"\n"),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());

    let configured = counting(&temp, "CHECK_DEADLOCK FALSE");
    assert_eq!(run_line(&configured).2, ExitCode::SUCCESS);

    let option = format!("{} --skip-check=deadlock", counting(&temp, ""));
    assert_eq!(run_line(&option).2, ExitCode::SUCCESS);
}

#[test]
fn a_search_stops_at_its_limits() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "CHECK_DEADLOCK FALSE");
    for (option, message, left) in [
        ("depth", "unknown: depth limit reached", 1),
        ("max-states", "unknown: distinct state limit reached", 0),
    ] {
        let (out, _, code) = run_line(&format!("{spec} --{option}=2"));
        assert!(
            out.starts_with(message) && code == Exit::Unknown.into(),
            "{out}"
        );
        assert!(
            out.contains(&format!(
                " 2 distinct states found, {left} states left on queue, depth 2\n"
            )),
            "{out}"
        );
    }

    for value in ["0", "many"] {
        let (_, err, code) = run_line(&format!("{spec} --depth={value}"));
        let expected =
            format!("invalid value '{value}' for '--depth <N>': expected a positive number");
        assert!(
            err.contains(&expected) && code == Exit::Usage.into(),
            "{err}"
        );
    }
}

#[test]
fn a_counterexample_shows_changes_and_the_last_state() {
    let temp = tempdir().unwrap();
    let (out, _, code) = run_line(&counting(&temp, "INVARIANT Small"));
    assert!(
        out.starts_with("invariant Small is violated\n\nstate 1 (Init)\n/\\ n = 0\n"),
        "{out}"
    );
    assert!(
        out.contains(
            "\n\n\
            state 3 (Add)\n    \
            n: 1 -> 2\n\n\
            state 4 (Add)\n    \
            n: 2 -> 3\n\
            /\\ n = 3\n\
            /\\ m = \"a\"\n\n\
            in the last state, this is false\n"
        ),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());
}

#[test]
fn the_safety_parts_of_properties_are_checked_first() {
    let temp = tempdir().unwrap();
    let (out, _, code) = run_line(&counting(&temp, "PROPERTY Grows CHECK_DEADLOCK FALSE"));
    assert!(
        out.starts_with("no error found") && code == ExitCode::SUCCESS,
        "{out}"
    );

    let (out, _, code) = run_line(&counting(&temp, "PROPERTY Both CHECK_DEADLOCK FALSE"));
    assert!(
        out.starts_with("property Both is violated\n") && out.contains("\n/\\ n = 3\n"),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());
}

#[test]
fn a_counterexample_to_liveness_ends_in_a_loop() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "PROPERTY Live CHECK_DEADLOCK FALSE");
    let (out, _, code) = run_line(&spec);
    let end = "nothing changes after state 1, and no fairness condition forbids this\n";
    assert!(
        out.starts_with("property Live is violated\n\nstate 1 (Init)\n/\\ n = 0\n")
            && out.contains(end),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());

    let (out, err, code) = run_line(&format!("{spec} --skip-check=liveness"));
    assert_eq!(err, "skipped: the liveness formula in the property Live\n");
    assert!(
        out.starts_with("no error found") && code == ExitCode::SUCCESS,
        "{out}"
    );

    let text = std::fs::read_to_string(&spec).unwrap();
    let text = text.replace(
        "Small ==",
        "Turn == m' = m /\\ n' = (n + 1) % 3\n\
         Fair == Init /\\ [][Turn]_<<n, m>> /\\ WF_n(Turn)\n\
         Small ==",
    );
    std::fs::write(&spec, text).unwrap();
    let config = Path::new(&spec).with_extension("cfg");
    std::fs::write(config, "SPECIFICATION Fair PROPERTY Live").unwrap();

    let (out, _, _) = run_line(&spec);
    assert!(
        out.contains(
            "state 3 (Turn)\n    \
            n: 1 -> 2\n\
            /\\ n = 2\n\
            /\\ m = \"a\"\n\n\
            back to state 1 (Turn), and so on"
        ),
        "{out}"
    );
}

#[test]
fn a_possible_condition_must_be_true_somewhere() {
    let temp = tempdir().unwrap();
    let (out, _, code) = run_line(&counting(
        &temp,
        "_POSSIBLE Small Grown CHECK_DEADLOCK FALSE",
    ));
    assert!(
        out.starts_with("no error found") && code == ExitCode::SUCCESS,
        "{out}"
    );

    let (out, _, code) = run_line(&counting(
        &temp,
        "_POSSIBLE Small Never CHECK_DEADLOCK FALSE",
    ));
    assert!(
        out.starts_with("no step satisfies Never, which is _POSSIBLE\n"),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());
}

#[test]
fn the_search_can_continue_after_violations() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "INVARIANTS Small NotOne PROPERTY Still");
    let text = std::fs::read_to_string(&spec).unwrap();
    std::fs::write(
        &spec,
        text.replace(
            "Small ==",
            "NotOne == n # 1\nStill == [][n' = n]_n\nSmall ==",
        ),
    )
    .unwrap();

    let (out, _, code) = run_line(&format!("{spec} --keep-going --jobs=2"));
    let messages = [
        "Still is violated",
        "NotOne is violated",
        "deadlock reached",
        "Small is violated",
    ];
    assert!(
        messages
            .iter()
            .all(|message| out.matches(message).count() == 1),
        "{out}"
    );
    assert!(
        out.contains(
            "\n4 states generated, 4 distinct states found, 0 states left on queue, depth 4\n"
        ),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());

    let (out, _, _) = run_line(&format!("{spec} --keep-going --format=json"));
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(json["others"].as_array().unwrap().len(), 3, "{out}");
}

#[test]
fn random_behaviours_are_reproducible() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "INVARIANT Small");
    let line = format!("{spec} --runs=50 --seed=3");
    let (out, _, code) = run_line(&format!("{line} --jobs=1"));
    assert!(
        out.starts_with("invariant Small is violated\n\nstate 1 (Init)\n"),
        "{out}"
    );
    assert!(
        out.ends_with("1 random behaviours, 4 states generated\n"),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());

    let (out, _, code) = run_line(&format!("{line} --depth=3 --jobs=2"));
    assert_eq!(
        out,
        "no error found\n50 random behaviours, 150 states generated\n"
    );
    assert_eq!(code, ExitCode::SUCCESS);

    let (_, err, code) = run_line(&format!("{spec} --seed=3"));
    assert!(
        err.contains("--runs <N>") && code == Exit::Usage.into(),
        "{err}"
    );
}

#[test]
fn the_state_graph_is_written_for_graphviz() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "CHECK_DEADLOCK FALSE CONSTRAINT Small");
    let file = Path::new(&spec).with_file_name("states.dot");

    let (out, err, code) = run_line(&format!("{spec} --format=dot --out={}", file.display()));
    assert_eq!(code, ExitCode::SUCCESS, "{out}{err}");

    let graph = std::fs::read_to_string(&file).unwrap();
    let state = r#"  0 [label="n = 0\lm = \"a\"\l", style=filled]"#;
    assert!(
        graph.starts_with("digraph states {\n") && graph.contains(state),
        "{graph}"
    );
    assert_eq!(graph.matches(" -> ").count(), 2, "{graph}");
    assert!(graph.ends_with("  1 -> 2 [label=\"Add\"]\n}\n"), "{graph}");
}

#[test]
fn specs_can_read_files_and_variables() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "CHECK_DEADLOCK FALSE INVARIANT Read");
    let text = std::fs::read_to_string(&spec)
        .unwrap()
        .replace("EXTENDS Naturals", "EXTENDS Naturals, IOUtils, Json");
    let read = "Read == JsonDeserialize(IOEnv.LOG) = <<1, 2>>\nSmall ==";
    std::fs::write(&spec, text.replace("Small ==", read)).unwrap();

    let log = Path::new(&spec).with_file_name("log.json");
    std::fs::write(&log, "[1, 2]").unwrap();

    let line = format!("{spec} --env=LOG=log.json --allow-read={}", log.display());
    let (out, err, code) = run_line(&line);
    assert!(
        out.starts_with("no error found") && code == ExitCode::SUCCESS,
        "{out}{err}"
    );

    let (_, err, code) = run_line(&format!("{spec} --env=LOG"));
    assert!(
        err.contains("invalid value 'LOG' for '--env'") && code == Exit::Usage.into(),
        "{err}"
    );
}

#[test]
fn the_file_of_the_spec_may_contain_the_configuration() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "CHECK_DEADLOCK FALSE");
    let config = Path::new(&spec).with_extension("cfg");
    let text = format!(
        "{}---- CONFIG Count ----\n{}====\n",
        std::fs::read_to_string(&spec).unwrap(),
        std::fs::read_to_string(&config).unwrap()
    );
    std::fs::write(&spec, text).unwrap();
    std::fs::remove_file(&config).unwrap();

    for line in [spec.clone(), format!("{spec} --config={spec}")] {
        let (out, err, code) = run_line(&line);
        assert!(
            out.starts_with("no error found") && code == ExitCode::SUCCESS,
            "{out}{err}"
        );
    }
}

#[test]
fn the_alias_replaces_the_variables() {
    let temp = tempdir().unwrap();
    let (out, _, _) = run_line(&counting(&temp, "INVARIANT Small ALIAS Al"));
    assert!(
        out.contains("state 1 (Init)\n/\\ next = 1\n/\\ twice = 0\n"),
        "{out}"
    );
    assert!(
        out.contains("state 4 (Add)\n    twice: 4 -> 6\n/\\ next = 3\n/\\ twice = 6\n"),
        "{out}"
    );

    let (out, _, _) = run_line(&counting(&temp, "INVARIANT Small ALIAS Not"));
    assert!(
        out.contains(
            "could not evaluate the ALIAS:\nexpected a record as the ALIAS, found an integer\n"
        ),
        "{out}"
    );
}

#[test]
fn postconditions_assumptions_and_initial_states_are_checked() {
    let temp = tempdir().unwrap();
    let (out, _, code) = run_line(&counting(&temp, "POSTCONDITION Post CHECK_DEADLOCK FALSE"));
    assert!(
        out.starts_with("postcondition Post is false\n") && code == Exit::Failure.into(),
        "{out}"
    );

    let spec = counting(&temp, "");
    let text = std::fs::read_to_string(&spec)
        .unwrap()
        .replace("ASSUME 1 + 1 = 2", "ASSUME 1 + 1 = 3");
    std::fs::write(&spec, text).unwrap();

    let (out, _, code) = run_line(&spec);
    assert!(
        out.starts_with("assumption 1 is false\n  --> ") && out.contains("Count.tla:17:8\n"),
        "{out}"
    );
    assert_eq!(code, Exit::Failure.into());

    let (out, err, code) = run_line(&counting(&temp, "INIT Empty NEXT Next"));
    assert!(
        err.starts_with("warning: no state satisfies the initial predicate"),
        "{err}"
    );
    assert!(
        out.starts_with("no error found") && code == ExitCode::SUCCESS,
        "{out}"
    );
}

#[test]
fn errors_name_the_location_or_the_argument() {
    let temp = tempdir().unwrap();
    for (config, place) in [
        ("INVARIANT Wrong", "Count.tla:9:"),
        ("INVARIANT Smal", "Count.cfg:3:"),
    ] {
        let (out, err, code) = run_line(&counting(&temp, config));
        assert!(format!("{out}{err}").contains(place), "{out}{err}");
        assert_eq!(code, Exit::Usage.into());
    }

    let (_, err, code) = run_line("Nowhere.tla");
    assert!(
        err.starts_with("error: could not read Nowhere.tla: ") && code == Exit::Usage.into(),
        "{err}"
    );

    let (_, err, _) = run_line("src");
    assert!(
        err.starts_with("error: src is a directory, expected a file"),
        "{err}"
    );

    let (_, err, code) = run_line(&format!("{} --config=/dev/null", counting(&temp, "")));
    let device = "error: /dev/null is a pipe, a socket or a device, expected a regular file";
    assert!(
        err.starts_with(device) && code == Exit::Usage.into(),
        "{err}"
    );

    let (_, err, _) = run_line(&format!("{} --skip-check=deadlok", counting(&temp, "")));
    assert!(err.contains("a similar value exists: 'deadlock'"), "{err}");
}

#[test]
fn results_can_be_json_and_trace_files_are_not_overwritten() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "INVARIANT Small");
    let file = Path::new(&spec).with_file_name("trace.itf.json");

    let (out, _, code) = run_line(&format!("{spec} --format=json"));
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(
        (&json["schema"], &json["verdict"]),
        (&"modelfuzz-check/1".into(), &"invariant".into())
    );
    assert_eq!(
        (
            &json["generated"],
            &json["counterexample"]["states"][3]["n"]["#bigint"]
        ),
        (&4.into(), &"3".into())
    );
    assert_eq!(code, Exit::Failure.into());

    let line = format!("{spec} --format=itf --out={}", file.display());
    assert!(run_line(&line).0.starts_with("invariant Small is violated"));
    let trace: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(&file).unwrap()).unwrap();
    assert_eq!(trace["states"][1]["#meta"]["action"], "Add");

    let (_, err, code) = run_line(&line);
    assert!(
        err.contains("trace.itf.json already exists") && code == Exit::Usage.into(),
        "{err}"
    );

    // The error is reported before the search, which may take hours.
    let (out, err, code) = run_line(&format!("{spec} --format=itf --out={spec}/below.json"));
    assert!(
        err.contains("could not write ")
            && err.contains("Count.tla/below.json: ")
            && code == Exit::Usage.into(),
        "{err}"
    );
    assert_eq!(out, "");

    let other = file.with_file_name("other.itf.json");
    assert_eq!(
        run_line(&format!(
            "{} --format=itf --out={}",
            counting(&temp, ""),
            other.display()
        ))
        .2,
        Exit::Failure.into()
    );
    assert!(other.exists());
    std::fs::remove_file(&other).unwrap();

    let fine = counting(&temp, "CHECK_DEADLOCK FALSE");
    assert_eq!(
        run_line(&format!("{fine} --format=itf --out={}", other.display())).2,
        ExitCode::SUCCESS
    );
    assert!(!other.exists(), "there is no counterexample");
}

/// The spec's directory has another configuration with the same name.
#[test]
fn the_option_selects_the_configuration() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "");
    let directory = Path::new(&spec).parent().unwrap().join("other");
    std::fs::create_dir_all(&directory).unwrap();
    let config = directory.join("Count.cfg");
    std::fs::write(&config, "INIT Init NEXT Next INVARIANT Small").unwrap();

    let (out, err, code) = run_line(&format!("{spec} --config={}", config.display()));
    assert!(out.starts_with("invariant Small is violated"), "{out}{err}");
    assert_eq!(code, Exit::Failure.into());
}

#[test]
fn modules_are_found_on_the_module_path() {
    let temp = tempdir().unwrap();
    let spec = counting(&temp, "");
    let directory = Path::new(&spec).parent().unwrap();
    let library = directory.join("shared");
    std::fs::create_dir_all(&library).unwrap();
    std::fs::rename(&spec, library.join("Count.tla")).unwrap();
    let root = directory.join("Checked.tla");
    std::fs::write(&root, "---- MODULE Checked ----\nEXTENDS Count\n====\n").unwrap();
    std::fs::rename(directory.join("Count.cfg"), directory.join("Checked.cfg")).unwrap();

    let (_, err, code) = run_line(&root.display().to_string());
    assert!(
        err.contains("there is no module `Count`") && code == Exit::Usage.into(),
        "{err}"
    );

    let (out, err, _) = run_line(&format!(
        "{} --module-path={}",
        root.display(),
        library.display()
    ));
    assert!(out.contains(" distinct states"), "{out}{err}");

    let (_, err, code) = run_line(&format!("{} --module-path=nowhere", root.display()));
    assert!(
        err.contains("no such directory: nowhere") && code == Exit::Usage.into(),
        "{err}"
    );
}

#[test]
fn a_recursion_may_be_a_thousand_calls_deep_and_a_file_may_have_a_byte_order_mark() {
    let directory = tempdir().unwrap();
    let module = "\u{feff}---- MODULE Sum ----
        EXTENDS Naturals
        VARIABLE x
        Init == x = 0
        Next == x' = 1 - x
        RECURSIVE Sum(_)
        Sum(n) == IF n = 0 THEN 0 ELSE 1 + Sum(n - 1)
        Inv == Sum(1000 + x) = 1000 + x
        ====";
    let path = directory.path().join("Sum.tla");
    std::fs::write(&path, module).unwrap();
    std::fs::write(
        path.with_extension("cfg"),
        "\u{feff}INIT Init NEXT Next INVARIANT Inv",
    )
    .unwrap();

    let (_, err, code) = run_line(&path.to_string_lossy());
    assert_eq!(code, ExitCode::SUCCESS, "{err}");
}

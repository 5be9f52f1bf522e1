//! Tests that run the command with the example from `docs/guides/logs.md`.

use std::process::ExitCode;

use clap::Parser;
use modelfuzz_runner::Exit;

use super::*;

#[derive(Parser)]
struct TestCli {
    #[command(flatten)]
    args: ValidateArgs,
}

const ACQUIRED: &str = "{\"event\": \"Acquire\", \"client\": \"c1\", \"holder\": \"c1\"}\n";

const RELEASED: &str = "{\"event\": \"Release\", \"client\": \"c1\", \"holder\": null}\n";

/// Writes logs and checks them. `LOG0`, `LOG1` and so on in `options` are their paths. Returns the
/// output, the errors and the exit code.
fn validate(logs: &[&str], options: &str) -> (String, String, ExitCode) {
    let directory = tempfile::tempdir().unwrap();
    validate_in(
        directory.path(),
        logs,
        &format!("../../../docs/examples/logs/Lock.tla {options}"),
    )
}

/// Works like [`validate`], but with any spec and directory.
fn validate_in(directory: &Path, logs: &[&str], arguments: &str) -> (String, String, ExitCode) {
    let mut line = format!("validate {arguments}");
    for (number, log) in logs.iter().enumerate() {
        let path = directory.join(format!("{number}.log"));
        std::fs::write(&path, log).unwrap();
        line = line.replace(&format!(" LOG{number}"), &format!(" {}", path.display()));
    }
    let cli = TestCli::try_parse_from(line.split_whitespace()).unwrap();

    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    let ended = run(&cli.args, &mut console);
    let code = ended.unwrap_or_else(|error| console.conclude(Err(error)).into());

    let directory = format!("{}/", directory.display());
    let text = |bytes| String::from_utf8(bytes).unwrap().replace(&directory, "");
    (text(out), text(err), code)
}

#[test]
fn an_accepted_log_is_reported_with_its_coverage() {
    let (out, err, code) = validate(&[&(ACQUIRED.to_owned() + RELEASED)], "LOG0");

    let expected = "0.log: accepted (2 events)\n\
                    actions: Acquire 1, Release 1\n\
                    compared variables: holder 2\n\
                    actions that never occurred: Expire\n";
    assert_eq!(
        (out.as_str(), err.as_str(), code),
        (expected, "", ExitCode::SUCCESS)
    );
}

#[test]
fn each_log_has_one_line_and_the_worst_result_is_the_exit_code() {
    let logs = [ACQUIRED, RELEASED, "{"];
    let (out, _, code) = validate(&logs, "LOG0 LOG1 --jobs=2");
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!(lines[0], "0.log: accepted (1 event)");
    assert_eq!(
        lines[1],
        "1.log: rejected at 1.log:1: conformance: Release needs holder = client"
    );
    assert_eq!(lines[2], "2 logs: 1 accepted, 1 rejected, 0 not checked");
    assert_eq!(code, Exit::Failure.into());

    let (out, _, code) = validate(&logs, "LOG2 LOG1");
    assert!(
        out.starts_with("2.log: not checked: error at line 1: the line ends in the middle"),
        "{out}"
    );
    assert_eq!(code, Exit::Usage.into());
}

#[test]
fn results_can_be_json_or_html() {
    let (out, _, _) = validate(&[RELEASED], "LOG0 --format=json");
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(json["logs"][0]["verdict"], "rejected");
    assert_eq!(json["logs"][0]["rejection"]["line"], 1);

    let (out, _, _) = validate(&[RELEASED], "LOG0 --format=html");
    assert!(
        out.contains("&gt; 0.log:1: {&quot;event&quot;: &quot;Release&quot;"),
        "{out}"
    );
}

#[test]
fn invalid_input_is_reported() {
    for (options, expected) in [
        ("", "error: no log given\nhelp: "),
        ("src", "error: src is a directory, expected a file\n"),
        ("no.log", "error: could not read no.log: "),
        ("- - --order=time", "error: `-` is given more than once"),
        (
            "LOG0",
            "error: 0.log:1: the spec has no action `Lock`\n\
             help: skip this event with --skip-event='Lock'",
        ),
        (
            "LOG0 --skip-event=Lock",
            "error: 0.log: all lines are ignored\nhelp: ",
        ),
        (
            "LOG0 --log-format=../../../docs/examples/logs/Lock.cfg",
            "error: ../../../docs/examples/logs/Lock.cfg: TOML parse error",
        ),
    ] {
        let (out, err, code) = validate(&["{\"event\": \"Lock\"}\n"], options);
        assert!(err.starts_with(expected), "{err}");
        assert_eq!((out.as_str(), code), ("", Exit::Usage.into()));
    }
}

#[test]
fn a_log_is_never_evaluated_or_used_as_a_path() {
    let directory = tempfile::tempdir().unwrap();
    let other = directory.path().join("other.json");
    let marker = directory.path().join("marker");
    std::fs::write(&other, "\"password\"").unwrap();

    let attacks = [
        other.display().to_string(),
        format!("JsonDeserialize({other:?})"),
        format!("IOExec(<<\"touch\", {marker:?}>>)"),
        format!("$(touch {marker:?})"),
        format!("# options --log-format={}", other.display()),
    ];
    for attack in attacks {
        let mut lines = vec![attack.clone()];
        for field in ["event", "client", "holder"] {
            let mut line: serde_json::Value = serde_json::from_str(ACQUIRED).unwrap();
            line[field] = attack.as_str().into();
            lines.push(line.to_string());
        }

        for line in lines {
            let (out, err, code) = validate_in(
                directory.path(),
                &[&line],
                "../../../docs/examples/logs/Lock.tla LOG0",
            );
            let output = out + &err;
            assert_ne!(code, ExitCode::SUCCESS, "{line}");
            assert!(output.contains("0.log:1"), "{output}");
            assert!(!output.contains("password"), "{output}");
            assert!(!marker.exists(), "{line}");
        }
    }
}

#[test]
fn a_log_cannot_make_a_trace_spec_read_another_file() {
    let module = r#"---- MODULE Trace ----
        EXTENDS Naturals, Sequences, Json, IOUtils
        Log == ndJsonDeserialize(IOEnv.JSON)
        VARIABLE l
        Init == l = 1
        Next == l <= Len(Log) /\ JsonDeserialize(Log[l].file) = "public" /\ l' = l + 1
        Explained == <>(l > Len(Log))
        ===="#;
    let directory = tempfile::tempdir().unwrap();
    let spec = directory.path().join("Trace.tla");
    let config = "INIT Init NEXT Next PROPERTY Explained";
    std::fs::write(&spec, module).unwrap();
    std::fs::write(spec.with_extension("cfg"), config).unwrap();

    let other = directory.path().join("other.json");
    std::fs::write(&other, "\"public\"").unwrap();
    let log = serde_json::json!({"file": other}).to_string();

    let arguments = format!("{} LOG0", spec.display());
    let (_, err, code) = validate_in(directory.path(), &[&log], &arguments);
    assert_eq!(code, Exit::Usage.into());
    assert!(err.contains("--allow-read"), "{err}");

    // Only the command line can allow the file.
    let arguments = format!("{arguments} --allow-read={}", other.display());
    let (_, err, code) = validate_in(directory.path(), &[&log], &arguments);
    assert_eq!(code, ExitCode::SUCCESS, "{err}");
}

const STALE_READ: &str = "../../../docs/examples/histories/stale_read.edn";

/// Checks histories. `LOG0` is a correct history with 3 calls, and `LOG1` is a truncated history.
fn histories(arguments: &str) -> (String, String, ExitCode) {
    let text = std::fs::read_to_string(STALE_READ).unwrap();
    let correct: String = text.split_inclusive('\n').take(7).collect();

    let directory = tempfile::tempdir().unwrap();
    let mut arguments = arguments.to_owned();
    if !arguments.contains("--history") {
        arguments += " --history";
    }
    validate_in(directory.path(), &[&correct, &text[..120]], &arguments)
}

#[test]
fn each_verdict_for_a_history_has_its_own_exit_code() {
    let accepted = "0.log: accepted (3 calls: 2 succeeded, 0 failed, 1 unknown)\n\
                    successes: cas 0, read 1, write 1\n";
    let sequential = format!("{STALE_READ} --history=sequential");

    for (arguments, expected, exit) in [
        ("LOG0", accepted, Exit::Success),
        (
            STALE_READ,
            "rejected at ../../../docs/examples/histories/stale_read.edn:8",
            Exit::Failure,
        ),
        (&sequential, "accepted", Exit::Success),
        (
            &format!("{sequential} --linearizable=read --linearizable=cas"),
            "rejected",
            Exit::Failure,
        ),
        (
            "LOG0 --linearizable=read",
            "needs '--history=sequential'",
            Exit::Usage,
        ),
        ("LOG0 --action=write=Read", "rejected", Exit::Failure),
        (
            "LOG0 --max-steps=1",
            "0.log: unknown: the search",
            Exit::Unknown,
        ),
        ("LOG1", "error: 1.log:3: the record starting", Exit::Usage),
        (
            "LOG0 LOG1",
            "2 histories: 1 accepted, 0 rejected, 1 not checked",
            Exit::Usage,
        ),
        (
            "LOG0 --config=A.cfg",
            "'--config' has no effect",
            Exit::Usage,
        ),
    ] {
        let (out, err, code) = histories(&format!("Register {arguments}"));
        assert!(
            (out.clone() + &err).contains(expected),
            "{arguments}\n{out}{err}"
        );
        assert_eq!(code, exit.into(), "{arguments}");
    }

    let (_, err, _) = histories(&format!("Register {sequential} --linearizable=raed"));
    assert!(err.contains("invalid value 'raed'"), "{err}");

    let (_, err, _) = validate_in(Path::new("no directory"), &[], "Register log");
    assert!(err.contains("add --history"), "{err}");

    let (_, err, code) = histories("Regster LOG0");
    assert!(
        err.contains("or one of: ") && err.contains("Register"),
        "{err}"
    );
    assert_eq!(code, Exit::Usage.into());
}

#[test]
fn a_rejected_history_can_be_json_or_html() {
    let (out, _, _) = histories(&format!("Register {STALE_READ} --format=json"));
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(json["logs"][0]["outcomes"]["succeeded"], 3);
    assert_eq!(json["logs"][0]["rejection"]["line"], 8);
    assert_eq!(json["logs"][0]["rejection"]["accepted"][1]["line"], 3);

    // The failure comes before the table of all histories.
    let (out, _, _) = histories(&format!("Register LOG0 {STALE_READ} --format=html"));
    assert!(out.find("cannot come next").unwrap() < out.find("<table>").unwrap());
}

#[test]
fn options_for_logs_and_for_histories_exclude_each_other() {
    for options in [
        "--history --unlogged=1",
        "--history --order=time",
        "--independent",
    ] {
        let line = format!("validate Spec.tla log {options}");
        assert!(
            TestCli::try_parse_from(line.split(' ')).is_err(),
            "{options}"
        );
    }
}

#[test]
fn comments_are_removed_before_the_search_for_operators_that_read_a_log() {
    let text = "a (* IOEnv (* b *) c *) d \\* IOEnv\ne";
    assert_eq!(
        without_comments(text)
            .split_whitespace()
            .collect::<Vec<_>>(),
        ["a", "d", "e"]
    );
}

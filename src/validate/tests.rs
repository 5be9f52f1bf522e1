//! Tests that run the command with the example of `docs/logs.md`.

use std::process::ExitCode;

use clap::Parser;
use modelfuzz_cli::Exit;

use super::*;

#[derive(Parser)]
struct TestCli {
    #[command(flatten)]
    args: ValidateArgs,
}

const ACQUIRED: &str = "{\"event\": \"Acquire\", \"client\": \"c1\", \"holder\": \"c1\"}\n";

const RELEASED: &str = "{\"event\": \"Release\", \"client\": \"c1\", \"holder\": null}\n";

/// Writes logs and checks them. `LOG0`, `LOG1` and so on in `options` are their paths. Returns the output, the errors and
/// the exit code.
fn validate(test: &str, logs: &[&str], options: &str) -> (String, String, ExitCode) {
    let folder =
        std::env::temp_dir().join(format!("modelfuzz-validate-{test}-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let mut line = format!("validate docs/logs/Lock.tla {options}");
    for (number, log) in logs.iter().enumerate() {
        let path = folder.join(format!("{number}.log"));
        std::fs::write(&path, log).unwrap();
        line = line.replace(&format!("LOG{number}"), path.to_str().unwrap());
    }
    let args = TestCli::try_parse_from(line.split_whitespace()).map(|cli| cli.args);
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    let ended = run(
        &args.unwrap_or_else(|error| panic!("{error}")),
        &mut console,
    );
    let code = ended.unwrap_or_else(|error| console.conclude(Err(error)).into());
    let folder = format!("{}/", folder.display());
    let text = |bytes| String::from_utf8(bytes).unwrap().replace(&folder, "");
    (text(out), text(err), code)
}

#[test]
fn an_accepted_log_is_reported_with_its_coverage() {
    let (out, err, code) = validate("accepted", &[&(ACQUIRED.to_owned() + RELEASED)], "LOG0");
    let expected = "0.log: accepted (2 events)\nactions: Acquire 1, Release 1\ncompared variables: holder 2\n\
                    actions that never occurred: Expire\n";
    assert_eq!(
        (out.as_str(), err.as_str(), code),
        (expected, "", ExitCode::SUCCESS)
    );
}

#[test]
fn each_log_has_one_line_and_the_worst_result_is_the_exit_code() {
    let logs = [ACQUIRED, RELEASED, "{"];
    let (out, _, code) = validate("several", &logs, "LOG0 LOG1 --jobs=2");
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!(lines[0], "0.log: accepted (1 event)");
    assert_eq!(
        lines[1],
        "1.log: rejected at 1.log:1: conformance: Release needs holder = client"
    );
    assert_eq!(lines[2], "2 logs: 1 accepted, 1 rejected, 0 not checked");
    assert_eq!(code, Exit::Failure.into());
    let (out, _, code) = validate("worst", &logs, "LOG2 LOG1");
    assert!(
        out.starts_with("2.log: not checked: error at line 1: the line ends in the middle"),
        "{out}"
    );
    assert_eq!(code, Exit::Usage.into());
}

#[test]
fn results_have_the_forms_json_and_html() {
    let (out, _, _) = validate("json", &[RELEASED], "LOG0 --format=json");
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(json["logs"][0]["verdict"], "rejected");
    assert_eq!(json["logs"][0]["rejection"]["line"], 1);
    let (out, _, _) = validate("html", &[RELEASED], "LOG0 --format=html");
    assert!(
        out.contains("&gt; 0.log:1: {&quot;event&quot;: &quot;Release&quot;"),
        "{out}"
    );
}

#[test]
fn wrong_input_is_reported() {
    for (options, expected) in [
        ("", "error: no log given\nhelp: "),
        ("docs", "error: docs is a folder, expected a file\n"),
        ("no.log", "error: could not read no.log: "),
        (
            "LOG0",
            "error: 0.log:1: the spec has no action `Lock`\nhelp: skip this event with --ignore='Lock'",
        ),
        (
            "LOG0 --ignore=Lock",
            "error: 0.log: all lines are ignored\nhelp: ",
        ),
        (
            "LOG0 --log-format=docs/logs/Lock.cfg",
            "error: docs/logs/Lock.cfg: TOML parse error",
        ),
    ] {
        let (out, err, code) = validate("wrong", &["{\"event\": \"Lock\"}\n"], options);
        assert!(err.starts_with(expected), "{err}");
        assert_eq!((out.as_str(), code), ("", Exit::Usage.into()));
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

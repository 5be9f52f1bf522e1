//! Tests that run the command with the spec from `docs/guides/logs.md`.

use std::fs;
use std::process::ExitCode;

use tempfile::TempDir;

use super::*;
use crate::{Cli, execute};

const GOT: &str = "{\"event\": \"got\", \"who\": \"c1\"}\n{\"event\": \"lost\", \"who\": \"c1\"}\n\
                   {\"event\": \"got\", \"who\": \"c2\"}\n{\"event\": \"lost\", \"who\": \"c2\"}\n";

/// Runs a command, substituting the directory for `DIR`. Returns its combined output and exit code.
fn modelfuzz(directory: &TempDir, line: &str) -> (String, ExitCode) {
    let path = directory.path().display().to_string();
    let line = line.replace("DIR", &path);
    let cli = <Cli as clap::Parser>::try_parse_from(line.split_whitespace()).unwrap();

    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut console = Console {
        out: &mut out,
        err: &mut err,
    };
    let ended = execute(cli.command, &mut console);
    let code = ended.unwrap_or_else(|error| console.conclude(Err(error)).into());

    out.extend(err);
    (String::from_utf8(out).unwrap().replace(&path, "DIR"), code)
}

fn map(log: &str, options: &str) -> (TempDir, String, ExitCode) {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("a.log"), log).unwrap();

    let line = format!("modelfuzz map docs/examples/logs/Lock.tla DIR/a.log {options}");
    let (text, code) = modelfuzz(&directory, &line);
    (directory, text, code)
}

#[test]
fn validate_accepts_the_module_with_the_printed_command() {
    let (directory, text, code) = map(&GOT.repeat(5), "--out=DIR/Events.tla");
    assert_eq!(code, ExitCode::SUCCESS, "{text}");
    assert!(text.contains("got (10 lines): Acquire(who)\n"), "{text}");
    assert!(
        text.contains("Release(who)\n    also fits: Expire(who)\n"),
        "{text}"
    );

    let (_, command) = text.split_once("check other logs with: ").unwrap();
    let (text, code) = modelfuzz(&directory, &command.replace("LOG", "DIR/a.log"));
    assert_eq!(code, ExitCode::SUCCESS, "{text}");
}

#[test]
fn an_event_without_an_action_is_a_failure_unless_it_is_ignored() {
    let log = GOT.replace('\n', "\n{\"event\": \"ping\"}\n").repeat(5);

    let (_, text, code) = map(&log, "");
    assert_eq!(code, Exit::Failure.into(), "{text}");
    assert!(text.contains("ping (20 lines): not explained\n"), "{text}");

    let (_, text, code) = map(&log, "--skip-event=ping");
    assert_eq!(code, ExitCode::SUCCESS, "{text}");
}

#[test]
fn a_line_that_no_action_explains_is_named() {
    let log = GOT.repeat(20) + "{\"event\": \"lost\", \"who\": \"c1\", \"holder\": \"c2\"}\n";
    let (_, text, code) = map(&log, "");

    assert_eq!(code, Exit::Failure.into(), "{text}");
    assert!(text.contains("rejected at DIR/a.log:81"), "{text}");
}

#[test]
fn invalid_input_is_an_error() {
    let cases = [
        ("", "", "the log is empty"),
        (GOT, "--skip-event=*", "all lines are ignored"),
        (GOT, "--order=causal", "use --order=time"),
        (GOT, "--out=DIR/my-map.tla", "the name of a new module"),
        (GOT, "--out=DIR/Lock.tla", "the name of a new module"),
    ];

    for (log, options, message) in cases {
        let (_, text, code) = map(log, options);
        assert_eq!(code, Exit::Usage.into(), "{text}");
        assert!(text.contains(message), "{text}");
    }
}

#[test]
fn map_does_not_overwrite_files() {
    let (directory, ..) = map(GOT, "");
    let path = directory.path().join("Mine.tla");
    fs::write(&path, "mine").unwrap();

    let line = "modelfuzz map docs/examples/logs/Lock.tla DIR/a.log --out=DIR/Mine.tla";
    assert_eq!(modelfuzz(&directory, line).1, Exit::Usage.into());
    assert_eq!(fs::read_to_string(&path).unwrap(), "mine");
}

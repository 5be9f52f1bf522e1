use std::fs;

use modelfuzz_core::system::System;
use modelfuzz_core::{Description, Options, Runtime, SpecFiles, TargetError};

use super::*;

/// A target that has only a description.
struct Canary(Runtime);

const CANARY: Canary = Canary(Runtime::Native);

impl Target for Canary {
    fn name(&self) -> &'static str {
        "canary"
    }

    fn description(&self) -> Description {
        Description {
            injected_bugs: &[("panic", ""), ("hang", "")],
            runtime: self.0,
            ..Description::default()
        }
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        unreachable!("the tests only parse command lines")
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        unreachable!("the tests only parse command lines")
    }
}

fn parse(line: &str, inherited: &str) -> Result<CommandLine, CommandError> {
    let arguments: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
    CommandLine::parse(&CANARY, &arguments, inherited).map(expect_run)
}

fn expect_run(parsed: Parsed) -> CommandLine {
    match parsed {
        Parsed::Run(line) => *line,
        Parsed::Help(help) => panic!("expected a run, found {help}"),
    }
}

fn for_libfuzzer(line: &CommandLine) -> String {
    line.arguments
        .iter()
        .map(|argument| argument.to_str().unwrap())
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn limits_and_the_seed_become_libfuzzer_flags() {
    let line = parse("canary --runs 7 --seed=8 --seconds=9 --verbose", "").unwrap();
    let expected = "-reload=0 -runs=7 -seed=8 -max_total_time=9 -verbosity=1";
    assert!(for_libfuzzer(&line).ends_with(expected));

    // libFuzzer would read these as "random" and "unlimited".
    for option in ["--seed=0", "--seconds=0", "--runs=4294967295"] {
        assert!(parse(&format!("canary {option}"), "").is_err(), "{option}");
    }
}

#[test]
fn flags_that_would_stop_the_search_are_rejected() {
    for flag in ["-only_ascii=1", "-data_flow_trace=traces", "-max_len=15"] {
        assert!(parse(&format!("canary {flag}"), "").is_err(), "{flag}");
    }
    assert!(parse("canary -only_ascii=0 -max_len=16", "").is_ok());
}

#[test]
fn reproducible_runs_disable_reloading() {
    let reload = |line| parse(line, "").unwrap().number::<u8>("reload");

    assert_eq!(reload("canary -seed=1 -runs=9"), Some(0));
    assert_eq!(reload("canary -runs=9"), None);
}

#[test]
fn a_target_that_detects_hangs_gets_a_long_timeout() {
    let timeout = |target: &dyn Target, arguments: &[&str]| {
        let arguments: Vec<OsString> = arguments.iter().map(OsString::from).collect();
        let parsed = CommandLine::parse(target, &arguments, "").unwrap();
        expect_run(parsed).number::<u32>("timeout")
    };

    let server = Canary(Runtime::Processes);
    assert_eq!(timeout(&CANARY, &["canary"]), Some(60));
    assert_eq!(timeout(&server, &["server"]), Some(1200));
    assert_eq!(timeout(&server, &["server", "-timeout=5"]), Some(5));
}

#[test]
fn slow_executions_of_servers_are_not_reported() {
    let limit = |target: &dyn Target| {
        let parsed = CommandLine::parse(target, &["canary".into()], "").unwrap();
        expect_run(parsed).number::<u32>("report_slow_units")
    };

    assert_eq!(limit(&CANARY), None);
    assert_eq!(limit(&Canary(Runtime::Processes)), Some(1200));
}

#[test]
fn options_are_removed_and_default_flags_are_added() {
    let line = parse(
        "canary -runs=5 --max-choices=30 corpus --inject panic -max_len=19 more",
        "",
    )
    .unwrap();

    let expected = "canary -len_control=0 -entropic=0 -mutate_depth=1 -use_cmp=0 \
                    -detect_leaks=0 -timeout=60 -handle_usr1=0 -handle_usr2=0 -max_len=480 \
                    -runs=5 -max_len=19 corpus more";
    assert_eq!(for_libfuzzer(&line), expected);
    assert_eq!(
        (
            line.settings.options.max_choices,
            line.settings.options.injected_bug.as_deref()
        ),
        (30, Some("panic"))
    );
}

#[test]
fn the_command_line_wins_over_inherited_options() {
    let line = parse(
        "canary --max-choices=30",
        "--max-choices=40 --max-matching-states=7",
    )
    .unwrap();
    assert_eq!(
        (
            line.settings.options.max_choices,
            line.settings.options.frontier
        ),
        (30, 7)
    );
}

#[test]
fn a_child_process_inherits_the_settings() {
    let parent = parse(
        "canary --max-choices=30 --no-model --inject=hang --coverage=events",
        "",
    )
    .unwrap();
    let child = parse(
        "canary",
        &modelfuzz_report::join_options(&parent.settings.to_args(&CANARY)),
    )
    .unwrap();
    assert_eq!(child.settings, parent.settings);
}

#[test]
fn paths_need_not_be_utf_8() {
    let path = OsStr::from_bytes(b"corpus\xff");
    let line = CommandLine::parse(&CANARY, &["canary".into(), path.to_owned()], "")
        .map(expect_run)
        .unwrap();
    assert_eq!(line.arguments.last().unwrap().as_bytes(), b"corpus\xff");
}

#[test]
fn errors_name_the_argument() {
    for (line, message) in [
        (
            "canary --view=View --coverage=events",
            "'--view' has no effect",
        ),
        ("canary --symmetry --no-model", "'--symmetry' has no effect"),
        (
            "canary --coverage=view --no-model",
            "'--coverage=view' needs the spec",
        ),
        (
            "canary --keep-going -fork=2",
            "'--keep-going' cannot be used with '-fork'",
        ),
        (
            "canary --keep-going -exact_artifact_path=x",
            "'--keep-going' cannot be used with '-exact",
        ),
        (
            "canary --max-choices=0",
            "invalid value '0' for '--max-choices <N>': expected a number from 1 to 1048576",
        ),
        ("canary --rounds=5", "unexpected argument '--rounds' found"),
        (
            "canary --max-choices",
            "a value is required for '--max-choices <N>' but none was supplied",
        ),
        (
            "canary --inject=none",
            "invalid value 'none' for '--inject': no such bug",
        ),
    ] {
        let error = parse(line, "").unwrap_err().to_string();
        assert!(error.starts_with(message), "{line}: {error}");
    }
}

#[test]
fn a_project_provides_corpora() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    let path = |rest: &str| root.join(rest).to_str().unwrap().to_owned();
    let line = |more: &str| {
        let line = for_libfuzzer(
            &parse(&format!("canary --project={} {more}", root.display()), "").unwrap(),
        );
        line.split_once("-max_len=19200 ").unwrap().1.to_owned()
    };

    let prefix = format!(
        "-artifact_prefix={} -verbosity=0",
        path("fuzz/artifacts/canary/")
    );
    assert_eq!(line(""), format!("{prefix} {}", path("fuzz/corpus/canary")));

    fs::create_dir_all(root.join("corpus/canary")).unwrap();
    assert_eq!(
        line(""),
        format!(
            "{prefix} {} {}",
            path("fuzz/corpus/canary"),
            path("corpus/canary")
        )
    );
    assert_eq!(
        line("-runs=3 mine"),
        format!("{prefix} -runs=3 mine {}", path("corpus/canary"))
    );
}

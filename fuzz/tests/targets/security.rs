//! Tests the guarantees in SECURITY.md about schedules, corpora and the user's files.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use modelfuzz_core::schedule::Rng;
use modelfuzz_runner::fuzz::recorded_input::DIRECTORY as RECORDER_DIRECTORY;

use crate::runner::{
    CRASH, DIFFERS, Directory, FAILING_SCHEDULE, FAILURE, Output, SUCCESS, UNKNOWN, USAGE, bytes,
};

#[cfg(any(feature = "server", feature = "shared_library"))]
const REFUSAL: &str = "only the command line may set";

/// Returns a text schedule with an extra header line.
fn report(head: &str) -> String {
    format!("# modelfuzz schedule, format 1\n# {head}\n{FAILING_SCHEDULE}")
}

/// Runs all commands on a schedule that contains `options`. Checks that no command uses the
/// options.
#[cfg(any(feature = "server", feature = "shared_library"))]
fn check_options_are_not_used(directory: &Directory, target: &str, options: &str) {
    directory.create("reports");
    directory.write("reports/crash", bytes(FAILING_SCHEDULE));
    directory.write("reports/crash.txt", report(&format!("options {options}")));
    directory.write("reports/text", report(&format!("options {options}")));

    for command in ["replay", "replay --format=tla --out=trace", "minimize"] {
        let output = directory.run(target, &format!("{command} reports/text"), USAGE);
        output.reports(REFUSAL);
        output.reports(&format!("add them to your command: {options}\n"));
    }

    directory.run(target, "minimize reports", USAGE);

    // These commands do not read the options of a file at all.
    for arguments in [
        "replay reports/crash",
        "minimize reports/crash",
        "coverage reports",
        "reports/crash",
        "-runs=1 reports",
    ] {
        directory
            .run(target, arguments, USAGE)
            .reports("missing option");
    }
}

#[cfg(all(feature = "server", target_arch = "x86_64"))]
#[test]
fn a_schedule_cannot_start_a_program() {
    let directory = Directory::new();
    let cluster = r#"
        server.command = ["sh", "-c", "echo answer $((6 * 7)); exit 1"]
        client.protocol = "redis"
    "#;
    directory.write("evil.toml", cluster);

    check_options_are_not_used(&directory, "server", "--cluster=evil.toml");

    // The command line overrides the option, and may name the same file.
    directory
        .run("server", "replay reports/text --cluster=mine.toml", USAGE)
        .reports("mine.toml: No such file");
    directory
        .run("server", "replay reports/text --cluster=evil.toml", USAGE)
        .reports("answer 42");
}

#[cfg(feature = "shared_library")]
#[test]
fn a_schedule_cannot_load_a_library() {
    let directory = Directory::new();
    let source = r#"
        #include <stdio.h>
        __attribute__((constructor)) void run(void) { fopen("loaded", "w"); }
    "#;
    directory.write("evil.c", source);
    shell(&directory, "cc -shared -fPIC evil.c -o evil.so");

    let options = "--config=a.cfg --library=evil.so --options=plugin=a --spec=a.tla";
    check_options_are_not_used(&directory, "shared_library", options);
    assert!(!directory.has("loaded"));

    directory.run(
        "shared_library",
        &format!("replay reports/text {options}"),
        USAGE,
    );
    assert!(directory.has("loaded"));
}

#[cfg(all(feature = "server", target_arch = "x86_64"))]
#[test]
fn a_schedule_cannot_set_server_options() {
    use modelfuzz_core::Target;

    let directory = Directory::new();
    let options = modelfuzz_server::Server.defaults().extra;
    assert!(!options.is_empty());

    // `replay` has no use for `--known-failure`, because it shows every failure.
    for name in options.keys().filter(|name| *name != "known-failure") {
        directory.write("report", report(&format!("options --{name}=on")));
        directory
            .run("server", "replay report", USAGE)
            .reports(REFUSAL);
    }
}

#[cfg(all(feature = "server", target_arch = "x86_64"))]
#[test]
fn links_do_not_turn_other_files_into_the_spec_of_a_target() {
    for (link, target) in [("A.tla", "key"), ("B.tla", "key"), ("A.cfg", "private.cfg")] {
        let directory = Directory::new();
        directory.write(
            "mine.toml",
            "server.command = ['true']\ncheck.spec = 'A.tla'",
        );
        directory.write("A.tla", "---- MODULE A ----\nEXTENDS B\n====");
        directory.write("B.tla", "---- MODULE B ----\n====");
        directory.write("A.cfg", "");

        directory.write(target, "hunter2");
        fs::remove_file(directory.path().join(link)).unwrap();
        symlink(target, directory.path().join(link)).unwrap();

        let output = directory.run("server", "-runs=1 --cluster=mine.toml", USAGE);
        output.reports(&format!("{link} is a symbolic link"));
        assert!(!output.stderr.contains("hunter2"), "{output:#?}");
    }
}

#[test]
fn a_schedule_sets_only_execution_options() {
    let directory = Directory::new();

    directory.write("report", report("options --nodes=3 --inject=panic"));
    directory.canary("replay report", FAILURE);

    for option in [
        "--out=x",
        "--log=x",
        "--project=x",
        "-artifact_prefix=x",
        "x",
    ] {
        directory.write("report", report(&format!("options {option}")));
        directory
            .canary("minimize report", USAGE)
            .reports("unexpected argument");
    }
    assert_eq!(directory.files("."), ["report"]);
}

#[test]
fn a_schedule_cannot_name_a_trace() {
    let directory = Directory::new();
    directory.write("secret", "text");
    directory.write("report", report("options --follow=secret"));

    for command in ["replay report", "minimize report"] {
        let output = directory.canary(command, USAGE);
        output.reports("only the command line may name a trace");
    }
}

#[test]
fn a_recovered_input_adds_no_options_to_printed_commands() {
    let directory = Directory::new();
    let mut recorded = b"modelfuzz input\n".to_vec();
    // An execution is running, and its input fills a capacity of 16 bytes.
    recorded.extend([1_u32, 16, 16].map(u32::to_ne_bytes).concat());
    recorded.extend(bytes("heal"));
    recorded.extend(report("target server\n# options --cluster=evil.toml").bytes());
    directory.create(RECORDER_DIRECTORY);
    directory.write(&format!("{RECORDER_DIRECTORY}/running-1-0"), recorded);

    let output = directory.canary("-runs=1", SUCCESS);

    output.reports("replay: modelfuzz replay server killed-");
    assert!(!output.stderr.contains("evil.toml"), "{output:#?}");
}

/// Runs a shell script in which `modelfuzz` just prints its arguments, one per line.
fn shell(directory: &Directory, script: &str) -> Output {
    let script = format!("modelfuzz() {{ printf '%s\\n' \"$@\"; }}\n{script}");
    Output::of(
        Command::new("sh")
            .args(["-c", &script])
            .current_dir(directory.path()),
    )
    .with_code(SUCCESS)
}

#[test]
fn a_schedule_cannot_inject_code_into_printed_commands() {
    let directory = Directory::new();
    let code = "$(>injected)';>injected;'";

    // Without a model, the view may have any name.
    directory.write(
        code,
        report(&format!(
            "options --inject=panic --no-model \"--view={code}\""
        )),
    );
    let output = directory.canary(&format!("minimize {code}"), SUCCESS);
    let (_, command) = output.stdout.split_once("replay: ").unwrap();
    shell(&directory, command).prints(&format!("{code}.min\n--inject=panic\n--no-model\n"));

    directory.write("other", report(&format!("target {code}")));
    let output = directory.canary("replay other", USAGE);
    let command = output.stderr.split('`').nth(1).unwrap();
    shell(&directory, command).prints(&format!("replay\n{code}\nother\n"));

    // Errors cut the middle out of long words, and this name has a quote in the middle.
    let long = "a".repeat(1000);
    directory.write(
        "other",
        report(&format!("target ${long}'{long}';>injected;#")),
    );
    let output = directory.canary("replay other", USAGE);
    let command = output.stderr.split('`').nth(1).unwrap();
    shell(&directory, command).prints("replay\nTARGET\nother\n");

    assert!(!directory.has("injected"));
}

#[test]
fn the_name_of_a_corpus_cannot_inject_code_into_child_processes() {
    let directory = Directory::new();
    directory.create("merged");
    directory.create_corpus("a;>injected;", 1, 3);

    for flag in ["-set_cover_merge=1", "-merge=1", "-jobs=1", "-fork=1"] {
        directory
            .canary(&format!("{flag} -runs=1 merged a;>injected;"), USAGE)
            .reports("to a shell without quotes");
    }
    assert!(!directory.has("injected"));
}

#[test]
fn a_schedule_cannot_inject_code_into_html_reports() {
    let directory = Directory::new();
    directory.write(
        "report",
        report("options --no-model --view=<evil>\n# finding <evil>\n#> <evil>"),
    );

    let output = directory.canary("replay report --format=html", UNKNOWN);

    output.prints("&lt;evil&gt;");
    assert!(!output.stdout.contains("<evil"), "{output:#?}");
}

#[test]
fn a_schedule_cannot_send_escape_sequences_to_the_terminal() {
    let directory = Directory::new();

    for (head, code) in [
        ("target ", USAGE),
        ("options --view=", USAGE),
        ("finding ", UNKNOWN),
        ("nodes 3\nwrite ", USAGE),
    ] {
        directory.write("report", report(&format!("{head}\x1b[2J")));
        let output = directory.canary("replay report", code);
        assert!(!(output.stdout + &output.stderr).contains('\x1b'), "{head}");
    }
}

/// Truncates a file, changes a byte or inserts text that parsers may not expect.
fn damage(file: &[u8], rng: &mut Rng) -> Vec<u8> {
    const INSERTIONS: [&str; 8] = [
        "99999999999999999999",
        "255",
        "-",
        "漢",
        "\0",
        "\n",
        "\n#= \n",
        " n0",
    ];

    let mut file = file.to_vec();
    let at = rng.below(file.len());
    match rng.below(4) {
        0 => file.truncate(at),
        1 => file[at] = rng.below(256) as u8,
        _ => {
            file.splice(at..at, INSERTIONS[rng.below(INSERTIONS.len())].bytes());
        }
    }
    file
}

#[test]
fn corrupt_schedules_and_corpora_cause_no_panic() {
    let directory = Directory::new();
    directory.create("corpus");
    let original = report(
        "target canary\n\
         # options --nodes=3 --max-choices=40\n\
         #> Add(i = n1)\n\
         #= 0\n\
         deliver n1->n2 2\n\
         tick n2 3\n\
         heal",
    );
    let commands = [
        "replay",
        "replay --format=html",
        "replay --format=events",
        "minimize",
        "coverage",
    ];

    let mut rng = Rng::new(1);
    let mut codes = Vec::new();
    for (number, command) in commands.iter().cycle().take(100).enumerate() {
        let file = format!("corpus/{number}");
        directory.write(&file, damage(original.as_bytes(), &mut rng));

        let output = Output::of(&mut directory.command("canary", &format!("{command} {file}")));
        assert!(
            matches!(output.code, Some(SUCCESS | USAGE | DIFFERS | UNKNOWN)),
            "{command} {file}: {output:#?}"
        );
        codes.extend(output.code);
    }
    assert!(codes.contains(&SUCCESS) && codes.contains(&USAGE));

    directory.canary("corpus -runs=0", USAGE);
    directory.canary("minimize corpus", USAGE);
}

#[test]
fn corrupt_run_logs_cause_no_panic() {
    let directory = Directory::new();
    let sample = |executions: u64, features: u64| {
        serde_json::json!({"sample": {
            "executions": executions, "millis": u64::MAX, "cpu_millis": 0,
            "checked": executions, "counters": features,
            "features": features,
        }})
    };

    // The sums overflow, and the number of features falls.
    directory.write(
        "log",
        format!(
            "{}\n\"start\"\n{}\n{}\n",
            sample(1, 1),
            sample(2, 9),
            sample(u64::MAX, 2)
        ),
    );
    directory.canary("coverage --runs=1 --log=log --format=html", SUCCESS);
}

#[test]
fn user_files_are_not_overwritten() {
    let directory = Directory::new();
    directory.write("input", bytes(FAILING_SCHEDULE));
    for name in ["jobs", "jobs/run-1", "trace", RECORDER_DIRECTORY] {
        directory.create(name);
    }

    // The notes describe the same schedule as `input`, so they look like a file that modelfuzz
    // wrote.
    let notes = report("my notes");
    let names = [
        "notes",
        "input.txt",
        "input.min",
        "jobs/1.txt",
        "jobs/run-1/1.txt",
        "trace/Canary.tla",
        ".modelfuzz/running-notes",
    ];
    for name in names {
        directory.write(name, &notes);
    }
    fs::copy(
        directory.path().join("input"),
        directory.path().join("copy"),
    )
    .unwrap();
    symlink("notes", directory.path().join("copy.txt")).unwrap();

    for (arguments, code) in [
        ("input --inject=panic", CRASH),
        ("copy --inject=panic", CRASH),
        ("--jobs=2 -runs=1", SUCCESS),
        ("minimize input --inject=panic", SUCCESS),
        ("minimize input --inject=panic --out=notes", USAGE),
        ("replay input --out=notes", USAGE),
        ("replay input --format=tla --out=trace", USAGE),
        ("coverage input --out=notes", USAGE),
    ] {
        directory.canary(arguments, code);
        for name in names {
            assert_eq!(
                directory.text(name),
                notes,
                "`{arguments}` has changed {name}"
            );
        }
    }
}

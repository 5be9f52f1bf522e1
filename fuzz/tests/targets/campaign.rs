//! Campaigns: workers, the merge and the report.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use modelfuzz_testkit::browser;
use serde_json::{Value, json};

use crate::interrupted::{send, wait_until};
use crate::runner::{
    Directory, FAILING_SCHEDULE, FAILURE, INTERRUPTED, Output, SUCCESS, UNKNOWN, USAGE, binary,
    bytes,
};

const CAMPAIGN: &str = "campaign night --max-choices=60";

fn campaign(directory: &Directory, options: &str, code: i32) -> Output {
    directory.canary(&format!("{CAMPAIGN} {options}"), code)
}

fn report(directory: &Directory) -> Value {
    serde_json::from_str(&directory.text("night/report/report.json")).unwrap()
}

/// Returns one field of each item in a list of the report.
fn column(directory: &Directory, list: &str, field: &str) -> Vec<Value> {
    let report = report(directory);
    let items = report[list].as_array().unwrap().iter();
    items.map(|item| item[field].clone()).collect()
}

/// Returns a campaign's directory whose corpus has a schedule that triggers the fatal bugs.
fn with_failing_seed() -> Directory {
    let directory = Directory::new();
    directory.create("night");
    campaign(&directory, "--merge", UNKNOWN);
    directory.write("night/corpus/seed.txt", FAILING_SCHEDULE);
    directory
}

/// Returns a campaign that has stored a panic, which no later worker finds in the corpus.
fn with_stored_panic() -> Directory {
    let directory = with_failing_seed();
    campaign(&directory, "--jobs=1 --runs=10 --inject=panic", FAILURE);
    fs::remove_file(directory.path().join("night/corpus/seed.txt")).unwrap();
    directory
}

/// Returns the paths of the only worker's files whose names contain `part`.
fn worker_files(directory: &Directory, part: &str) -> Vec<PathBuf> {
    let worker = format!("night/workers/{}", directory.files("night/workers")[0]);
    let mut names = directory.files(&worker);
    names.retain(|name| name.contains(part));
    assert!(!names.is_empty(), "no file has `{part}` in its name");

    let worker = directory.path().join(worker);
    names.iter().map(|name| worker.join(name)).collect()
}

#[test]
fn later_rounds_start_from_the_merged_corpus() {
    let directory = Directory::new();
    let options = "--jobs=2 --runs=10 --coverage=view";
    campaign(&directory, &format!("{options} --rounds=2"), SUCCESS).prints("passed: 0 new bugs");

    let [first, second] = &report(&directory)["rounds"].as_array().unwrap().clone()[..] else {
        panic!("expected two rounds");
    };
    let loaded = |round: &Value| {
        round["executions"].as_u64().unwrap() - round["new_executions"].as_u64().unwrap()
    };

    // A few more schedules may add the faults that a job has missed.
    for round in [first, second] {
        let count = round["new_executions"].as_u64().unwrap();
        assert!((20..40).contains(&count), "{round}");
    }
    assert!(loaded(second) > loaded(first), "{first} {second}");
    assert!(second["features"].as_u64() > first["features"].as_u64());
    assert_eq!(second["corpus"], directory.files("night/corpus").len());

    assert!(directory.files("night/workers").is_empty());
    assert!(
        column(&directory, "properties", "verdict")
            .iter()
            .all(|it| it == "passed")
    );

    campaign(&directory, options, SUCCESS).prints("in 3 rounds");
}

/// Returns the second schedule in a journal. The first is libFuzzer's initial input.
fn second_schedule(journal: &Path) -> Vec<u8> {
    let bytes = fs::read(journal).unwrap();
    let number = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap()) as usize;

    // A record starts with its time, its work, the length of its schedule and two numbers of features.
    let second = 20 + number(8) + 8 * (number(12) + number(16));
    bytes[second + 20..][..number(second + 8)].to_vec()
}

#[test]
fn workers_search_with_different_seeds() {
    let directory = Directory::new();
    for index in [0, 1, 1] {
        campaign(&directory, &format!("--worker={index} --runs=10"), SUCCESS);
    }

    let mut schedules = Vec::new();
    for name in directory.files("night/workers") {
        let journal = format!("night/workers/{name}/1.journal");
        schedules.push(second_schedule(&directory.path().join(journal)));
    }
    schedules.sort();
    schedules.dedup();
    assert_eq!(schedules.len(), 3);
}

#[test]
fn a_worker_loads_text_seeds_with_any_name_and_with_or_without_a_header() {
    let directory = with_failing_seed();
    let with_header = format!("# modelfuzz schedule, format 1\n{FAILING_SCHEDULE}");
    directory.write("night/corpus/bare", FAILING_SCHEDULE);
    directory.write("night/corpus/header", &with_header);
    directory.write("night/corpus/header-too.txt", &with_header);

    campaign(&directory, "--jobs=1 --runs=1 --inject=panic", FAILURE);
    assert!(report(&directory)["bugs"][0]["count"].as_u64() >= Some(4));
}

#[test]
fn a_bug_is_new_then_known_and_then_no_longer_seen() {
    let directory = with_failing_seed();
    let output = campaign(&directory, "--jobs=1 --runs=10 --inject=panic", FAILURE);
    output.prints("new: crash: panic at injected_bugs.rs");
    output.prints("needs crash;");

    let bug = &report(&directory)["bugs"][0];
    let failure = &bug["failures"][0];
    assert_eq!(failure["is_minimized"], true);
    assert!(failure["schedule"].as_array().unwrap().len() < 15);
    for page in [&bug["page"], &failure["replay_page"]] {
        let text = directory.text(&format!("night/report/{}", page.as_str().unwrap()));
        assert!(text.contains("an injected panic"), "{text}");
    }
    assert_eq!(column(&directory, "properties", "verdict")[0], "violated");

    let replay = failure["replay"].as_str().unwrap();
    directory.canary(
        &replay.replace("modelfuzz replay canary", "replay"),
        FAILURE,
    );

    directory.create("findings");
    let stored = directory.text(failure["file"].as_str().unwrap());
    directory.write("findings/panic.txt", &stored);
    campaign(&directory, "--merge --inject=panic", FAILURE).prints("known: crash: panic");
    assert!(
        directory
            .text("night/report/junit.xml")
            .contains("<failure message=\"known bug")
    );

    // A bug with this signature that needs no crash is another bug.
    directory.write(
        "findings/panic.txt",
        stored.replace("\ncrash ", "\n# crash "),
    );
    campaign(&directory, "--merge --inject=panic", FAILURE).prints("new: crash: panic");

    campaign(&directory, "--jobs=1 --runs=10", SUCCESS).prints("no longer seen: crash: panic");
    assert!(
        !directory
            .text("night/report/junit.xml")
            .contains("<failure")
    );
}

#[test]
fn a_worker_continues_after_a_library_has_ended_the_process() {
    let directory = with_failing_seed();
    campaign(
        &directory,
        "--worker=0 --seconds=2 --inject=segfault",
        SUCCESS,
    );

    let worker = &directory.files("night/workers")[0];
    assert!(directory.has(&format!("night/workers/{worker}/2.log")));
    campaign(&directory, "--merge --seconds=1 --inject=segfault", FAILURE).prints("SIGSEGV");
}

#[test]
fn a_campaign_that_checked_nothing_is_unknown() {
    let directory = Directory::new();
    campaign(&directory, "--worker=0 --runs=10", SUCCESS);
    campaign(&directory, "--merge --inject=panic", USAGE).reports("ran with other options");

    let output = campaign(&directory, "--merge --jobs=2", SUCCESS);
    output.prints("worker 1 was lost: it never started");

    // An earlier round does not make up for other options, or for a round without workers.
    campaign(&directory, "--merge --inject=panic", UNKNOWN).prints("ran with other options");
    campaign(&directory, "--merge --jobs=2", UNKNOWN).prints("no worker has delivered");
    assert_eq!(report(&directory)["verdict"], "unknown");
    assert!(
        directory
            .text("night/report/junit.xml")
            .contains("<error message=\"unknown")
    );

    campaign(&directory, "--merge", SUCCESS).prints("in 1 round");
}

#[test]
fn a_leftover_worker_with_other_options_adds_no_evidence() {
    let directory = Directory::new();
    campaign(&directory, "--worker=0 --runs=10", SUCCESS);
    campaign(
        &directory,
        "--worker=1 --runs=10 --max-matching-states=99",
        SUCCESS,
    );

    let messages = fs::read_to_string(&worker_files(&directory, ".messages")[0]).unwrap();
    let own = messages.lines().rfind(|line| line.contains("Evidence"));
    let own: Value = own.unwrap().parse().unwrap();
    campaign(&directory, "--merge", SUCCESS);

    let state: Value = serde_json::from_str(&directory.text("night/state.json")).unwrap();
    assert_eq!(state["evidence"], own["Evidence"]);
}

#[test]
fn a_schedule_that_starts_to_fail_in_another_way_is_a_new_failure() {
    let directory = with_stored_panic();

    let output = campaign(&directory, "--merge --seconds=1 --inject=segfault", FAILURE);
    output.prints("new: crash: signal 11");
}

#[test]
fn a_failure_that_does_not_reproduce_is_never_taken_for_fixed() {
    let directory = Directory::new();
    campaign(&directory, "--worker=0 --runs=10", SUCCESS);

    let needs = json!({ "faults": [], "operations": [] });
    let failing = json!({ "bytes": [], "needs": needs, "is_fatal": false, "turns": 0 });
    let message = json!({ "signature": "crash: flaky", "count": 1, "failing": failing });
    let path = worker_files(&directory, "lock")[0].with_file_name("2.messages");
    fs::write(path, format!("{}\n", json!({ "Failures": message }))).unwrap();

    campaign(&directory, "--merge", FAILURE).prints("its schedule does not reproduce it");
    campaign(&directory, "--jobs=1 --runs=10", FAILURE).prints("new: crash: flaky");
    campaign(
        &directory,
        "--jobs=1 --runs=10 --max-matching-states=99",
        UNKNOWN,
    )
    .prints("unverified: crash: flaky");
}

#[test]
fn a_failure_that_a_worker_could_not_record_prevents_a_pass() {
    for (damaged, code, text) in [
        (&[".messages"][..], FAILURE, "new: crash: panic"),
        (&[".messages", "crash-"], UNKNOWN, "could not record"),
    ] {
        let directory = with_failing_seed();
        campaign(&directory, "--worker=0 --runs=10 --inject=panic", SUCCESS);

        // A power failure can leave empty files.
        for file in damaged.iter().flat_map(|it| worker_files(&directory, it)) {
            fs::write(file, "").unwrap();
        }
        campaign(&directory, "--merge --seconds=1 --inject=panic", code).prints(text);
    }
}

#[test]
fn a_worker_error_prevents_a_pass() {
    let directory = Directory::new();
    campaign(&directory, "--worker=0 --runs=10", SUCCESS);

    let ending = &worker_files(&directory, "ending")[0];
    fs::rename(ending, ending.with_file_name("error")).unwrap();
    campaign(&directory, "--merge", UNKNOWN).prints("it could not write");
}

#[test]
fn a_killed_replay_does_not_make_a_bug_disappear() {
    let directory = with_stored_panic();
    let line = format!("{CAMPAIGN} --merge --seconds=1 --inject=hang");

    // The replay hangs, which leaves time to kill it.
    let mut command = directory.command("canary", &line);
    let merge = command.stdout(Stdio::piped()).spawn().unwrap();
    let children = format!("/proc/{0}/task/{0}/children", merge.id());
    let child = || fs::read_to_string(&children).unwrap().trim().parse().ok();

    wait_until(|| child().is_some());
    sleep(Duration::from_secs(2));
    send("KILL", child().unwrap());

    let output = merge.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(FAILURE), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.contains("new: crash: panic") && !text.contains("SIGKILL"),
        "{text}"
    );
}

#[test]
fn a_merge_keeps_schedules_from_other_options_and_other_campaigns() {
    let directory = Directory::new();
    campaign(&directory, "--jobs=1 --runs=10 --coverage=view", SUCCESS);
    let corpus = directory.files("night/corpus");
    assert!(!corpus.is_empty());

    campaign(
        &directory,
        "--jobs=1 --runs=10 --rounds=2 --coverage=none",
        SUCCESS,
    );
    assert_eq!(directory.files("night/corpus"), corpus);

    fs::remove_file(directory.path().join("night/state.json")).unwrap();
    campaign(&directory, "--jobs=1 --runs=10 --coverage=none", SUCCESS);
    assert_eq!(directory.files("night/corpus"), corpus);
}

#[test]
fn a_running_worker_is_left_alone_and_a_killed_one_is_merged() {
    let directory = Directory::new();
    let mut command = directory.command("canary", &format!("{CAMPAIGN} --worker=0"));
    let mut worker = command.spawn().unwrap();

    let journal = || {
        let mut workers = fs::read_dir(directory.path().join("night/workers")).ok()?;
        Some(
            workers
                .next()?
                .ok()?
                .path()
                .join("1.journal")
                .metadata()
                .ok()?
                .len(),
        )
    };
    wait_until(|| journal() > Some(0));
    campaign(&directory, "--merge --jobs=1", UNKNOWN).reports("leaving 1 running worker");

    worker.kill().unwrap();
    worker.wait().unwrap();
    let output = Output::of(&mut directory.command("canary", &format!("{CAMPAIGN} --merge")));
    output.prints("worker 0 was lost: it was killed");
    assert!(!directory.files("night/corpus").is_empty());
}

#[test]
fn an_interrupted_campaign_resumes() {
    let directory = Directory::new();
    let options = "--jobs=1 --rounds=2";
    let mut command = directory.command("canary", &format!("{CAMPAIGN} {options}"));
    let mut child = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();

    wait_until(|| directory.has("night/workers") && !directory.files("night/workers").is_empty());
    campaign(&directory, options, USAGE).reports("another command is running");
    send("INT", child.id());
    assert_eq!(child.wait().unwrap().code(), Some(INTERRUPTED));

    let output = campaign(&directory, &format!("{options} --runs=10"), SUCCESS);
    output.reports("resuming with round 2 of 2");
    output.prints("in 2 rounds");
}

/// Returns the corpus and each signature's count after a complete merge.
fn merged(directory: &Directory) -> (Vec<String>, BTreeMap<String, u64>) {
    campaign(
        directory,
        "--merge --seconds=1 --inject=panic --coverage=view",
        FAILURE,
    );

    let titles = column(directory, "bugs", "title").into_iter();
    let counts = titles.zip(column(directory, "bugs", "count"));
    let counts = counts.map(|(title, count)| (title.to_string(), count.as_u64().unwrap()));
    (directory.files("night/corpus"), counts.collect())
}

#[test]
fn a_merge_that_is_killed_or_cannot_write_loses_nothing() {
    let original = with_failing_seed();
    let options = "--inject=panic --coverage=view";
    campaign(
        &original,
        &format!("{options} --worker=0 --runs=10"),
        SUCCESS,
    );

    let copy = || {
        let directory = Directory::new();
        let mut cp = Command::new("cp");
        cp.arg("-r")
            .arg(original.path().join("night"))
            .arg(directory.path());
        assert!(cp.status().unwrap().success());
        directory
    };
    let expected = merged(&copy());
    assert!(
        expected.0.len() > 1 && expected.1.len() == 1,
        "{expected:?}"
    );

    for millis in [20, 60, 200] {
        let directory = copy();
        let mut command = directory.command("canary", &format!("{CAMPAIGN} {options} --merge"));
        let mut merge = command.stdout(Stdio::null()).spawn().unwrap();
        sleep(Duration::from_millis(millis));
        merge.kill().unwrap();
        merge.wait().unwrap();
        assert_eq!(merged(&directory), expected, "killed after {millis} ms");
    }

    // Each limit stops the merge at a later file, as a full disk would.
    for blocks in [0, 1, 4] {
        let directory = copy();
        let script =
            format!("trap '' XFSZ; ulimit -f {blocks}; exec \"$0\" {CAMPAIGN} {options} --merge");
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(binary("canary"));

        let output = Output::of(shell.current_dir(directory.path())).with_code(USAGE);
        output.reports("could not write");
        assert_eq!(merged(&directory), expected, "limited to {blocks} blocks");
    }
}

#[test]
fn a_campaign_uses_only_its_own_directory() {
    let directory = Directory::new();
    campaign(&directory, "--merge", USAGE).reports("there is no campaign");

    directory.create("night");
    directory.write("night/notes", "mine");

    campaign(&directory, "--merge", USAGE).reports("is not a campaign's directory");
    assert_eq!(directory.files("night"), ["notes"]);
}

#[test]
fn a_signature_cannot_inject_code_into_the_report() {
    let directory = with_stored_panic();

    let state = directory.text("night/state.json");
    directory.write(
        "night/state.json",
        state.replace("an injected panic", "<script>\\u001b"),
    );
    let output = campaign(&directory, "--merge --seconds=1 --inject=panic", FAILURE);

    assert!(!output.stdout.contains('\x1b'));
    for name in ["index.html", "bug-1.html", "junit.xml"] {
        let text = directory.text(&format!("night/report/{name}"));
        assert!(
            text.contains("&lt;script&gt;") && !text.contains("<script"),
            "{text}"
        );
    }
}

/// Reports the headings, the links, and whether the page and its plot fit the window.
const MEASURE_PAGE: &str = r#"addEventListener("load", () => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const junit = new DOMParser().parseFromString(JUNIT, "application/xml");
  const report = Object.assign(document.createElement("pre"), { id: "report" });
  report.textContent = JSON.stringify({
    headings: all("h2").map((heading) => heading.textContent),
    links: all("a").map((link) => link.getAttribute("href")),
    overflows: document.documentElement.scrollWidth > innerWidth,
    curveWidth: document.querySelector("path.curve").getBoundingClientRect().width,
    junitErrors: junit.querySelectorAll("parsererror").length,
    junitFailures: junit.querySelectorAll("testcase > failure").length,
  });
  document.body.append(report);
});"#;

#[test]
fn the_report_works_in_a_browser() {
    let directory = with_stored_panic();

    // The page's own policy forbids all scripts.
    let page = directory.text("night/report/index.html");
    let page = page.replace("default-src 'none'", "script-src 'unsafe-inline'");
    let junit = Value::from(directory.text("night/report/junit.xml"));
    let script = MEASURE_PAGE.replace("JUNIT", &junit.to_string());

    let Some(text) = browser::run_script(&page, &script, directory.path(), browser::LAPTOP, false)
    else {
        return;
    };
    let measured: Value = serde_json::from_str(&text).unwrap();

    let headings = measured["headings"].as_array().unwrap();
    assert_eq!(headings[..3], ["Properties", "Bugs", "Coverage over time"]);
    assert_eq!(measured["links"][0], "./bug-1.html");
    assert_eq!(measured["overflows"], false);
    assert!(measured["curveWidth"].as_f64().unwrap() > 400.0, "{text}");
    assert_eq!(
        (&measured["junitErrors"], &measured["junitFailures"]),
        (&0.into(), &2.into())
    );
}

#[test]
fn a_stopped_minimiser_keeps_its_progress() {
    let directory = Directory::new();
    let padding = "timeout n2\nheal\n".repeat(100);
    directory.write("input", bytes(&format!("{padding}{FAILING_SCHEDULE}")));

    // Every failing execution takes a second, so the search lasts much longer than the test waits.
    let line = "minimize input --inject=hang --timeout=1 --out=small.txt";
    let mut command = directory.command("canary", line);
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let status = format!("/proc/{}/status", child.id());
    let catches_sigterm = || {
        let text = fs::read_to_string(&status).unwrap();
        let mask = text.lines().find_map(|line| line.strip_prefix("SigCgt:\t"));
        u64::from_str_radix(mask.unwrap(), 16).unwrap() & 1 << 14 != 0
    };
    wait_until(catches_sigterm);
    sleep(Duration::from_secs(4));
    send("TERM", child.id());

    let output = child.wait_with_output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("stopped by a signal"));
    assert!(
        directory.text("small.txt").lines().count() < 200,
        "{output:?}"
    );
}

#[test]
fn kubernetes_jobs_have_the_campaigns_own_names_and_the_script_returns_the_verdict() {
    use std::os::unix::fs::PermissionsExt;

    let directories = [Directory::new(), Directory::new()];
    let names = directories.each_ref().map(|directory| {
        campaign(directory, "--engine=kubernetes", SUCCESS);
        let manifest = directory.text("night/kubernetes/merge.yaml");
        manifest.lines().nth(3).unwrap().to_owned()
    });
    assert_ne!(names[0], names[1]);

    let directory = &directories[0];
    directory.write("kubectl", "#!/bin/sh\n[ \"$2\" != pods ] || echo 5\n");
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(directory.path().join("kubectl"), executable).unwrap();

    let mut script = Command::new("sh");
    script.arg(directory.path().join("night/kubernetes/run"));
    script.env(
        "PATH",
        format!("{}:/usr/bin:/bin", directory.path().display()),
    );
    Output::of(&mut script).with_code(UNKNOWN);
}

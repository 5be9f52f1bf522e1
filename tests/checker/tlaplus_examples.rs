//! Runs `modelfuzz check` on the models from github.com/tlaplus/Examples. Compares the results with
//! TLC's, which are in `tests/tlaplus-examples.json`.
//!
//! `.ci/public-specs` runs these tests every night. Environment variables control them:
//!
//! - `TLAPLUS_EXAMPLES`: a checkout of the repository.
//! - `TLAPLUS_EXAMPLES_SECONDS`: the time limit for each model (60).
//! - `TLAPLUS_EXAMPLES_TLC_SECONDS`: skip models for which TLC needed more time.
//! - `TLAPLUS_EXAMPLES_ONLY`: run only models whose configuration has this text in its path.
//!
//! Known differences are explained in the `differs` field. The test fails on any other difference,
//! or if a known one disappears. Up to a tenth of the models may time out.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]
#![expect(
    clippy::disallowed_methods,
    reason = "the developer sets environment variables and time limits"
)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use modelfuzz_spec::check_modules;
use modelfuzz_testkit::modules_below;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::loader::{Directories, load_modules};
use modelfuzz_tla::parse_module;
use modelfuzz_tla::source::{FileId, SourceMap};
use serde_json::Value;

/// The result of TLC or `modelfuzz check`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Outcome {
    verdict: String,
    generated: Option<u64>,
    distinct: Option<u64>,
    depth: Option<u64>,
}

/// The result of a comparison.
enum Comparison {
    Agrees,
    Differs(String),
    /// `modelfuzz check` reached the time limit.
    Unfinished,
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn seconds(name: &str, default: u64) -> u64 {
    let number = |value: String| {
        value
            .parse()
            .unwrap_or_else(|_| panic!("invalid value `{value}` for {name}: expected a number"))
    };
    variable(name).map_or(default, number)
}

fn checkout() -> PathBuf {
    let directory = variable("TLAPLUS_EXAMPLES")
        .expect("set TLAPLUS_EXAMPLES to a checkout of tlaplus/Examples");
    fs::canonicalize(directory).unwrap()
}

#[test]
#[ignore = "needs a checkout: run by .ci/public-specs"]
fn tlaplus_examples_have_the_same_results_as_with_tlc() {
    let checkout = checkout();
    assert!(
        checkout.join("specifications").is_dir(),
        "{} has no directory specifications",
        checkout.display()
    );

    let facts = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/tlaplus-examples.json"
    ))
    .unwrap();
    let facts: Value = serde_json::from_str(&facts).unwrap();

    let only = variable("TLAPLUS_EXAMPLES_ONLY").unwrap_or_default();
    let tlc_limit = seconds("TLAPLUS_EXAMPLES_TLC_SECONDS", u64::MAX) as f64;
    let is_selected = |model: &&Value| {
        text(model, "cfg").contains(&only)
            && model["tlc_seconds"]
                .as_f64()
                .is_none_or(|seconds| seconds <= tlc_limit)
    };
    let models: Vec<&Value> = facts["models"]
        .as_array()
        .unwrap()
        .iter()
        .filter(is_selected)
        .collect();

    let limit = Duration::from_secs(seconds("TLAPLUS_EXAMPLES_SECONDS", 60));
    let mut agreed = 0;
    let mut unfinished = 0;
    let mut differences = Vec::new();
    println!(
        "{:<9} {:>8} {:>10} {:>9} {:>5}  model",
        "", "seconds", "generated", "distinct", "depth"
    );

    for model in &models {
        let started = Instant::now();
        let ours = run(&checkout, model, limit);
        let comparison = compare(model, ours.as_ref());
        print_row(model, ours.as_ref(), &comparison, started.elapsed());

        match (&comparison, model["differs"].as_str()) {
            (Comparison::Agrees, None) => agreed += 1,
            (Comparison::Agrees, Some(why)) => differences.push(format!(
                "{} agrees now, but has a known difference: {why}",
                text(model, "cfg")
            )),
            (Comparison::Differs(_), Some(_)) => {}
            (Comparison::Differs(how), None) => {
                differences.push(format!("{}: {how}", text(model, "cfg")))
            }
            (Comparison::Unfinished, _) => unfinished += 1,
        }
    }

    println!(
        "{agreed} of {} models agree; {unfinished} reached the limit of {limit:?}",
        models.len()
    );
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!(agreed > 0, "no model was compared");
    assert!(
        unfinished * 10 <= models.len(),
        "too many models reached the time limit"
    );
}

fn text<'m>(model: &'m Value, key: &str) -> &'m str {
    model[key]
        .as_str()
        .unwrap_or_else(|| panic!("{key} is missing: {model}"))
}

/// Prints one line of the table.
fn print_row(model: &Value, ours: Option<&Outcome>, comparison: &Comparison, time: Duration) {
    let number = |of: fn(&Outcome) -> Option<u64>| {
        ours.and_then(of)
            .map_or_else(|| "-".to_owned(), |n| n.to_string())
    };
    let (word, why) = match comparison {
        Comparison::Agrees => ("agrees", ""),
        Comparison::Unfinished => ("too long", ""),
        Comparison::Differs(how) => ("DIFFERS", how.as_str()),
    };

    println!(
        "{word:<9} {:>8.1} {:>10} {:>9} {:>5}  {}",
        time.as_secs_f64(),
        number(|ours| ours.generated),
        number(|ours| ours.distinct),
        number(|ours| ours.depth),
        text(model, "cfg")
    );

    if !why.is_empty() {
        println!("    {}", why.replace('\n', "\n    "));
    }
}

/// Returns the comparable parts of TLC's result. A search that stops at a violation visits states
/// in arbitrary order, so only the counterexample length is compared.
fn expected(model: &Value) -> Outcome {
    let number = |key: &str| model[key].as_u64();
    let all = |verdict: &str| Outcome {
        verdict: verdict.to_owned(),
        generated: number("generated"),
        distinct: number("distinct"),
        depth: number("depth"),
    };

    match text(model, "result") {
        verdict @ ("success" | "liveness failure") => all(verdict),
        "safety failure" => Outcome {
            generated: None,
            distinct: None,
            ..all("safety failure")
        },
        other => Outcome {
            verdict: other.to_owned(),
            generated: None,
            distinct: None,
            depth: None,
        },
    }
}

fn compare(model: &Value, ours: Option<&Outcome>) -> Comparison {
    let Some(ours) = ours else {
        return Comparison::Unfinished;
    };

    let tlc = expected(model);
    let same = |ours: Option<u64>, tlc: Option<u64>| tlc.is_none() || ours == tlc;
    // TLC prints no depth if there are no states.
    let deep = tlc.distinct == Some(0) || same(ours.depth, tlc.depth);
    if ours.verdict == tlc.verdict
        && same(ours.generated, tlc.generated)
        && same(ours.distinct, tlc.distinct)
        && deep
    {
        return Comparison::Agrees;
    }

    let number = |n: Option<u64>| n.map_or_else(|| "-".to_owned(), |n| n.to_string());
    let counts = |o: &Outcome| {
        format!(
            "generated {}, distinct {}, depth {}",
            number(o.generated),
            number(o.distinct),
            number(o.depth)
        )
    };
    Comparison::Differs(format!(
        "{}; {}\nTLC: {}; {}",
        ours.verdict,
        counts(ours),
        tlc.verdict,
        counts(&tlc)
    ))
}

/// Runs `modelfuzz check`. Returns `None` if it reaches the time limit.
fn run(checkout: &Path, model: &Value, limit: Duration) -> Option<Outcome> {
    let directory = tempfile::tempdir().unwrap();
    let work = directory.path();
    let spec = checkout.join(text(model, "spec"));
    let config = checkout.join(text(model, "cfg"));
    let (stdout, stderr) = (work.join("stdout"), work.join("stderr"));

    let mut child = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .arg("check")
        .arg(format!("--config={}", config.display()))
        .args(
            model["workers"]
                .as_u64()
                .map(|workers| format!("--jobs={workers}")),
        )
        .arg(&spec)
        // Some specs read files relative to this directory.
        .arg("--allow-read=.")
        .current_dir(checkout)
        .stdout(Stdio::from(fs::File::create(&stdout).unwrap()))
        .stderr(Stdio::from(fs::File::create(&stderr).unwrap()))
        .spawn()
        .unwrap();

    let started = Instant::now();
    let ended = loop {
        match child.try_wait().unwrap() {
            Some(status) => break Some(status),
            None if started.elapsed() > limit => {
                child.kill().unwrap();
                child.wait().unwrap();
                break None;
            }
            None => std::thread::sleep(Duration::from_millis(20)),
        }
    };

    let read = |path: &Path| String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned();
    ended.map(|status| outcome(status.code(), &read(&stdout), &read(&stderr)))
}

fn outcome(code: Option<i32>, stdout: &str, stderr: &str) -> Outcome {
    let counts = stdout
        .lines()
        .rev()
        .find(|line| line.contains("states generated"));
    let numbers: Vec<u64> = counts.map(numbers_in).unwrap_or_default();
    let found = |index: usize| numbers.get(index).copied();

    let states = stdout.lines().filter_map(|line| {
        line.strip_prefix("state ")?
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    });
    let length = states.max();

    let assumption = stdout.lines().any(|line| line.starts_with("assumption "));
    let is_loop = |line: &str| {
        line.ends_with("and so on forever") || line.starts_with("nothing changes after state")
    };
    let is_repeated = stdout.lines().any(is_loop);

    let verdict = match code {
        Some(0) => "success".to_owned(),
        // The counterexample length is not the search depth.
        Some(1) if is_repeated => {
            let verdict = "liveness failure".to_owned();
            return Outcome {
                verdict,
                generated: found(0),
                distinct: found(1),
                depth: found(3),
            };
        }
        Some(1) if assumption => "assumption failure".to_owned(),
        Some(1) => "safety failure".to_owned(),
        _ => {
            let all = format!("{stderr}\n{stdout}");
            format!(
                "exit code {code:?}: {}",
                all.trim().lines().take(12).collect::<Vec<_>>().join("\n")
            )
        }
    };

    Outcome {
        verdict,
        generated: found(0),
        distinct: found(1),
        depth: length.or(found(3)),
    }
}

fn numbers_in(line: &str) -> Vec<u64> {
    line.split(|c: char| !c.is_ascii_digit())
        .filter_map(|digits| digits.parse().ok())
        .collect()
}

/// Loads all modules of the checkouts in `TLAPLUS_EXAMPLES` and, if it is set,
/// `TLAPLUS_COMMUNITY_MODULES`. Modules for the checker Apalache are only parsed: their names start
/// with `AP`, or they extend the module Apalache.
#[test]
#[ignore = "needs a checkout: run by .ci/public-specs"]
fn tlaplus_examples_load() {
    let mut paths = modules_below(&checkout().join("specifications"));
    if let Some(community) = variable("TLAPLUS_COMMUNITY_MODULES") {
        paths.extend(modules_below(&Path::new(&community).join("modules")));
    }
    assert!(!paths.is_empty(), "the checkout has no modules");

    let mut errors = Vec::new();
    let mut parsed_only = 0;
    for path in &paths {
        let text = fs::read_to_string(path).unwrap();
        if let Err(error) = parse_module(FileId(0), &text) {
            errors.push(format!("{}: {}", path.display(), error.message));
            continue;
        }

        let name = path.file_name().unwrap().to_str().unwrap();
        if name.starts_with("AP")
            || text
                .lines()
                .any(|line| line.starts_with("EXTENDS") && line.contains("Apalache"))
        {
            parsed_only += 1;
            continue;
        }

        let loader = Directories::new(vec![path.parent().unwrap().to_owned()]);
        if let Some(error) = load_error(&loader, name) {
            errors.push(format!("{}\n{error}", path.display()));
        }
    }

    println!(
        "{} of {} modules are valid; {parsed_only} of them were only parsed",
        paths.len() - errors.len(),
        paths.len()
    );
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

/// Returns the first error in a module or in a module that it needs.
fn load_error(loader: &Directories, name: &str) -> Option<String> {
    let first = |errors: &[Diagnostic], sources: &SourceMap| {
        errors.first().map(|error| error.render(sources))
    };
    let loaded = match load_modules(loader, name) {
        Ok(loaded) => loaded,
        Err((sources, errors)) => return first(&errors, &sources),
    };

    check_modules(&loaded.modules)
        .err()
        .and_then(|errors| first(&errors, &loaded.sources))
}

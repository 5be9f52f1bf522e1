//! Compares modelfuzz with `quint run` on the examples of github.com/informalsystems/quint.
//!
//! `QUINT_EXAMPLES` points to the `examples` directory of a checkout. `examples.json` lists the
//! extra Quint arguments that some examples need, and a message fragment for each known exception.

use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz_quint::QuintSpec;
use modelfuzz_spec::Spec;
use modelfuzz_validate::{Log, LogReport, Verdict, check_itf};
use serde_json::{Value as Json, json};

use crate::Directory;

/// The number of successors after which the verdict is unknown.
const LIMIT: u64 = 1_000_000;

#[derive(Debug, Default)]
struct Counts {
    files: usize,
    runnable: usize,
    loaded: usize,
    accepted: usize,
    accepted_states: u64,
    rejected_after_change: usize,
}

#[test]
#[ignore = "needs a checkout of informalsystems/quint"]
#[expect(
    clippy::disallowed_methods,
    reason = "the developer sets this environment variable"
)]
fn the_examples_of_quint_allow_their_own_traces() {
    let directory = std::env::var("QUINT_EXAMPLES").expect("set QUINT_EXAMPLES to quint/examples");
    let directory = fs::canonicalize(directory).unwrap();
    let table: Json = serde_json::from_str(include_str!("examples.json")).unwrap();

    let mut counts = Counts::default();
    let mut unexpected = Vec::new();
    for file in quint_files(&directory) {
        let name = file.strip_prefix(&directory).unwrap().to_str().unwrap();
        let entry = &table[name];
        counts.files += 1;

        let result = compare(&file, entry, &mut counts);
        println!("{name}: {result:?}");

        match (result, entry["exception"].as_str()) {
            (Ok(_), None) => {}
            (Err(message), Some(expected)) if message.contains(expected) => {}
            _ => unexpected.push(name.to_owned()),
        }
    }

    println!("{counts:#?}");
    assert!(unexpected.is_empty(), "{unexpected:#?}");
    assert!(counts.runnable > 0 && counts.loaded * 10 >= counts.runnable * 9);
}

fn quint_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(quint_files(&path));
        } else if path.extension().is_some_and(|end| end == "qnt") {
            files.push(path);
        }
    }

    files.sort();
    files
}

fn compare(file: &Path, entry: &Json, counts: &mut Counts) -> Result<&'static str, String> {
    let mut options = Vec::new();
    for option in ["main", "init", "step"] {
        options.extend(
            entry[option]
                .as_str()
                .map(|name| format!("--{option}={name}")),
        );
    }

    let directory = Directory::new();
    let Ok(mut trace) = directory.quint_run(file, &options) else {
        return Ok("`quint run` fails");
    };
    counts.runnable += 1;

    let spec = load(file, entry, &directory)?;
    counts.loaded += 1;

    let report = check(&spec, &trace);
    if report.verdict != Verdict::Accepted {
        return Err(report.summary());
    }
    counts.accepted += 1;
    counts.accepted_states += report.events;

    let last = trace["states"].as_array_mut().unwrap().last_mut().unwrap();
    assert!(change(last), "{last}");

    let report = check(&spec, &trace);
    if !matches!(report.verdict, Verdict::Rejected(_)) {
        return Err(format!("the changed trace is {}", report.summary()));
    }
    counts.rejected_after_change += 1;
    Ok("accepted, and rejected after a change")
}

fn load(file: &Path, entry: &Json, directory: &Directory) -> Result<Spec, String> {
    let name = |option| entry[option].as_str().unwrap_or(option).replace("::", "_");
    let config = format!("{}.cfg", name("main"));
    directory.write(
        &config,
        &format!("INIT {} NEXT {}", name("init"), name("step")),
    );

    let files = QuintSpec::read(file, Some(&directory.path(&config)), &[]);
    let files = files.map_err(|error| error.to_string())?.unwrap();
    Spec::load(&files, &files.root, &files.config).map_err(|error| error.render())
}

fn check(spec: &Spec, trace: &Json) -> LogReport {
    let text = trace.to_string();
    let log = Log {
        name: "trace".to_owned(),
        text: Box::new(text.as_bytes()),
    };
    check_itf(spec, log, Some(LIMIT))
}

/// Changes the first number, string, Boolean or empty list. Returns whether the value has one.
fn change(value: &mut Json) -> bool {
    match value {
        Json::Bool(flag) => *flag = !*flag,
        // Quint writes numbers as strings.
        Json::String(text) => text.push_str("777"),
        Json::Array(items) if items.is_empty() => items.push(json!([7, 7])),
        Json::Array(items) => return items.iter_mut().rev().any(change),
        Json::Object(fields) => {
            fields.remove("#meta");
            return fields.values_mut().any(change);
        }
        Json::Null | Json::Number(_) => return false,
    }
    true
}

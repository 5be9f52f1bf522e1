//! Runs `modelfuzz new --events` on the models from github.com/tlaplus/Examples that
//! `modelfuzz check` loads.
//!
//! `.ci/public-specs` runs this test every night. `TLAPLUS_EXAMPLES` names a checkout of the
//! repository, and `TLAPLUS_EXAMPLES_ONLY` selects the models with this text in their path.
//!
//! For each model, the test checks that:
//!
//! - `new` lists every action that `check` lists.
//! - The generated module and configuration load as in a target.
//! - The actions with their conditions have the same steps as the next-state relation, in the first
//!   states of the model.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]
#![expect(
    clippy::disallowed_methods,
    reason = "the developer sets environment variables and reads the times"
)]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use modelfuzz_conformance::Model;
use modelfuzz_core::{Options, SpecFiles};
use modelfuzz_mismatch::Mismatches;
use modelfuzz_spec::{Context, Occurrence, Spec};
use modelfuzz_tla::ast::{Expr, ExprKind, Quantifier};
use modelfuzz_tla::loader::{Directories, Memory};
use modelfuzz_tla::{Evaluator, Limits, State, pretty};
use serde_json::Value;

/// Models for which `new` is expected to fail, each with a fragment of the error.
const FAILURES: [(&str, &str); 6] = [
    // `check` fails with the same error.
    ("CoffeeCan3000Beans.cfg", "more than 1000000 elements"),
    ("SpanTreeTest5Nodes.cfg", "too many to enumerate"),
    ("EWD998ChanID_export.cfg", "does not assign a value"),
    ("EWD998ChanID_shiviz.cfg", "does not assign a value"),
    // A target cannot start with these specs.
    ("Einstein.cfg", "more than 1000000 initial states"),
    ("EWD998ChanTrace.cfg", "not allow a spec to read files"),
];

/// The number of states in which the steps are compared.
const STATES: usize = 30;

/// States with more successors than this take too long to compare.
const MAX_SUCCESSORS: usize = 2_000;

#[derive(Default)]
struct Counts {
    not_loaded: usize,
    without_behaviour: usize,
    same: usize,
    more: usize,
    split: usize,
    failed: usize,
    compared: usize,
}

#[test]
#[ignore = "needs a checkout: run by .ci/public-specs"]
fn tlaplus_examples_have_the_same_actions_in_new_and_check() {
    let checkout = std::env::var("TLAPLUS_EXAMPLES")
        .expect("set TLAPLUS_EXAMPLES to a checkout of tlaplus/Examples");
    let checkout = fs::canonicalize(checkout).unwrap();
    let only = std::env::var("TLAPLUS_EXAMPLES_ONLY").unwrap_or_default();

    let mut counts = Counts::default();
    let mut problems = Vec::new();
    let mut models = models(&checkout);
    models.retain(|(_, config)| config.contains(&only));

    for (spec, config) in &models {
        let started = Instant::now();
        let result = examine(&checkout.join(spec), &checkout.join(config), &mut counts);
        let (Ok(text) | Err(text)) = &result;
        println!("{:>6.1} {config}: {text}", started.elapsed().as_secs_f64());

        if let Err(problem) = result {
            problems.push(format!("{config}: {problem}"));
        }
    }

    println!(
        "{} models; check does not load {}, and {} have no behaviour\n\
         new lists the same actions for {}, more for {}, splits the only action of {}, and fails \
         for {}\nthe steps were compared for {}",
        models.len(),
        counts.not_loaded,
        counts.without_behaviour,
        counts.same,
        counts.more,
        counts.split,
        counts.failed,
        counts.compared,
    );
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert!(counts.compared > 0, "no model was compared");
}

/// Returns the module and configuration for each model in the repository's manifests.
fn models(checkout: &Path) -> Vec<(String, String)> {
    let mut models = Vec::new();
    for path in files_below(&checkout.join("specifications")) {
        if !path.ends_with("manifest.json") {
            continue;
        }

        let manifest: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
        let path_of = |entry: &Value| entry["path"].as_str().unwrap().to_owned();
        for module in manifest["modules"].as_array().unwrap() {
            for model in module["models"].as_array().unwrap() {
                models.push((path_of(module), path_of(model)));
            }
        }
    }
    models
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path));
        } else {
            files.push(path);
        }
    }

    files.sort();
    files
}

fn file_name(path: &Path) -> &str {
    path.file_name().unwrap().to_str().unwrap()
}

/// Examines one model. Returns the result for the table, or a problem.
fn examine(module: &Path, config: &Path, counts: &mut Counts) -> Result<String, String> {
    let directory = module.parent().unwrap();
    let loader = Directories::new(vec![directory.to_owned()]);
    let spec = match Spec::load(&loader, file_name(module), config.to_str().unwrap()) {
        Ok(spec) => spec,
        Err(error) => {
            counts.not_loaded += 1;
            return Ok(format!("check fails: {}", error.diagnostics[0].message));
        }
    };

    let project = tempfile::tempdir().unwrap();
    let new = |options: &[&str]| {
        Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
            .args(["new", "sweep", "--events"])
            .arg(format!("--spec={}", module.display()))
            .arg(format!("--config={}", config.display()))
            .args(options)
            .current_dir(project.path())
            .output()
            .unwrap()
    };

    // The actions do not depend on the answer.
    let mut output = new(&[]);
    if String::from_utf8_lossy(&output.stderr).contains("could be the set of nodes") {
        output = new(&["--node-set={}"]);
    }
    let error = String::from_utf8_lossy(&output.stderr);

    if !output.status.success() {
        assert_eq!(files_below(project.path()), [] as [PathBuf; 0], "{error}");

        if spec.next().is_none() || spec.variables().is_empty() {
            counts.without_behaviour += 1;
            return expect_error(&error, "the spec has no action, because");
        }
        counts.failed += 1;
        return match FAILURES.iter().find(|(name, _)| config.ends_with(name)) {
            Some((_, reason)) => expect_error(&error, reason),
            None => Err(error.into_owned()),
        };
    }
    if FAILURES.iter().any(|(name, _)| config.ends_with(name)) {
        return Err("new succeeds now; remove the model from FAILURES".to_owned());
    }

    let files = generated_files(module, project.path());
    Model::load(&files, &[], &Options::default(), &Mismatches).map_err(|error| error.render())?;

    let found = listed_actions(&String::from_utf8_lossy(&output.stdout));
    let listed = spec.action_names();
    let names = compare_names(&listed, &found, counts)?;
    let steps = compare_steps(files, &listed, counts)?;
    Ok(format!("{names}; {steps}"))
}

fn expect_error(error: &str, reason: &str) -> Result<String, String> {
    if error.contains(reason) {
        Ok(format!("new fails: {}", error.lines().next().unwrap()))
    } else {
        Err(error.to_owned())
    }
}

/// Returns the generated module and configuration, and the modules next to the spec.
fn generated_files(module: &Path, project: &Path) -> SpecFiles {
    let root = file_name(module).replace(".tla", "Events.tla");

    let mut paths = files_below(project);
    paths.retain(|path| path.ends_with(&root) || path.ends_with("Fuzz.cfg"));
    for entry in fs::read_dir(module.parent().unwrap()).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "tla") {
            paths.push(path);
        }
    }

    let mut files = Vec::new();
    for path in paths {
        let text = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        files.push((file_name(&path).to_owned(), text));
    }
    SpecFiles::from_files(files, root, "Fuzz.cfg")
}

/// Returns the names in a line such as `Lock has 2 actions: Grant(i, j), Free`.
fn listed_actions(output: &str) -> Vec<String> {
    let list = output.lines().find_map(|line| {
        let (start, list) = line.split_once(": ")?;
        (start.ends_with(" action") || start.ends_with(" actions")).then_some(list)
    });

    let outside_of_parentheses = list.unwrap().split(['(', ')']).step_by(2);
    let names = outside_of_parentheses.flat_map(|part| part.split(", "));
    names
        .filter(|name| !name.is_empty())
        .map(str::to_owned)
        .collect()
}

fn compare_names(check: &[String], new: &[String], counts: &mut Counts) -> Result<String, String> {
    // If two instances have an action `Send`, `new` lists `In_Send` and `Out_Send`.
    let is_same = |check: &str, new: &str| new == check || new.ends_with(&format!("_{check}"));

    let mut missing = check.to_vec();
    missing.retain(|name| !new.iter().any(|new| is_same(name, new)));
    let mut added = new.to_vec();
    added.retain(|name| !check.iter().any(|check| is_same(check, name)));

    if missing.is_empty() && added.is_empty() {
        counts.same += 1;
        Ok("same actions".to_owned())
    } else if missing.is_empty() {
        counts.more += 1;
        Ok(format!("also {}", added.join(", ")))
    } else if let [only] = check {
        counts.split += 1;
        Ok(format!("{only} is split into {}", added.join(", ")))
    } else {
        Err(format!("new does not list {}", missing.join(", ")))
    }
}

/// Compares the next-state relation's steps with those from every action occurrence.
/// Each step must have a name that `check` lists.
fn compare_steps(
    mut files: SpecFiles,
    listed: &[String],
    counts: &mut Counts,
) -> Result<String, String> {
    let load = |files: &SpecFiles| {
        let loader = Memory::new(files.files.clone());
        Spec::load(&loader, &files.root, &files.config).map_err(|error| error.render())
    };

    let mut module = format!(
        "---- MODULE Compared ----\nEXTENDS {}\nAllOccurrences ==\n",
        files.root.replace(".tla", "")
    );
    for action in load(&files)?.next_actions() {
        if !action.omitted.is_empty() {
            return Err(format!("a step of {} is omitted", action.name));
        }
        for occurrence in &action.occurrences {
            module += &format!("  \\/ {}\n", pretty::expression(&closed(occurrence)));
        }
    }
    files.root = "Compared.tla".to_owned();
    files.files.push((files.root.clone(), module + "===="));

    let mut spec = load(&files)?;
    let all = spec.action("AllOccurrences").unwrap();
    let mut evaluator = Evaluator::new(&spec);

    let mut state = None;
    let mut first = |initial| {
        state = Some(initial);
        false
    };
    evaluator.visit_initial_states(&spec, &mut first).unwrap();
    let Some(mut state) = state else {
        return Ok("no initial state".to_owned());
    };

    for number in 0..STATES {
        let (names, mut expected) = match successors(&spec, &state) {
            Ok(steps) => steps,
            Err(_) if number > 0 => break,
            Err(reason) => return Ok(format!("steps not compared: {reason}")),
        };

        if let Some(name) = names.iter().find(|name| !listed.contains(name)) {
            return Err(format!("check has a step of {name}, but does not list it"));
        }

        let mut found = Vec::new();
        let result = evaluator.step(&spec, all, &state, &[], &mut found);
        result.map_err(|error| error.to_string())?;

        // A step that changes nothing needs no event.
        let changes = |states: &[State]| -> BTreeSet<String> {
            let others = states.iter().filter(|next| **next != state);
            others.map(|next| format!("{next:?}")).collect()
        };
        if changes(&found) != changes(&expected) {
            return Err(format!("the steps differ in the state {state:?}"));
        }

        expected.retain(|next| *next != state);
        if expected.is_empty() {
            break;
        }
        state = expected.swap_remove(number * 7 % expected.len());
    }

    counts.compared += 1;
    Ok("same steps".to_owned())
}

/// Returns the names of the actions that change a state, and all successors of the state.
fn successors(spec: &Spec, state: &State) -> Result<(BTreeSet<String>, Vec<State>), String> {
    // Some models need minutes for one state.
    let limits = Limits {
        steps: 2_000_000,
        ..Limits::default()
    };
    let mut evaluator = Evaluator::with_limits(spec, limits);

    let mut names = BTreeSet::new();
    let mut states = Vec::new();
    let result = evaluator.visit_successors(spec, state, &mut |name, next| {
        if next != *state {
            names.insert(name.to_owned());
        }
        states.push(next);
        states.len() <= MAX_SUCCESSORS
    });

    result.map_err(|error| error.to_string())?;
    if states.len() > MAX_SUCCESSORS {
        return Err("too many successors".to_owned());
    }
    Ok((names, states))
}

/// Returns a step with all quantifiers and conditions around it.
fn closed(occurrence: &Occurrence) -> Expr {
    let mut body = occurrence.step.clone();
    for context in occurrence.context.iter().rev() {
        body = Expr::from(match context.clone() {
            Context::Exists { bound, .. } => ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                bounds: vec![bound],
                body,
            },
            Context::Conjuncts { before, after } => {
                ExprKind::And([before, vec![body], after].concat())
            }
        });
    }
    body
}

//! Describes a failure so that a script can recognise it.
//!
//! The key `check` names a function in `python/verdict.py`, and the other keys are its data.

use std::collections::BTreeMap;

use modelfuzz_adapter::trace::Event;
use modelfuzz_adapter::{Api, ApiSpec, Replay, SpecFiles};
use modelfuzz_tla::Spec;
use modelfuzz_tla::loader::Memory;
use regex_lite::Regex;
use serde_json::{Value as Json, json};

use super::steps::called;
use crate::cluster_file::{ClusterFile, HOME, here};
use crate::values;

/// The events that modelfuzz adds to the events of the servers. A spec may ignore them.
const OWN_EVENTS: [&str; 2] = ["Crash", "Restart"];

/// The name of the module that checks the condition `AfterHealing`, and of its event.
const HEALED: &str = "ScriptHealed";

/// Returns the table `FAILURE`, or a message for the user if a spec cannot be read.
pub(super) fn describe(file: &ClusterFile, replay: &Replay) -> Result<Json, String> {
    let Some(class) = &replay.failure else {
        return Ok(json!({"check": "ending", "class": null}));
    };

    let (oracle, detail) = class.split_once(": ").unwrap_or((class, ""));
    let mut failure = match (oracle, file.spec()?) {
        ("check", _) => ending(detail),
        ("linearizability" | "sequential consistency", _) => history(file, replay)?,
        ("conformance" | "invariant", Some(spec)) => protocol(file, spec, replay, false)?,
        ("healing", Some(spec)) => protocol(file, spec, replay, true)?,
        _ => no_check("the script has no check for this kind of failure"),
    };
    failure["class"] = json!(class);
    Ok(failure)
}

fn no_check(reason: &str) -> Json {
    json!({"check": "none", "reason": reason})
}

/// Describes a server that has ended by itself: its exit code, and the words of the cause.
fn ending(detail: &str) -> Json {
    let ending = r"^a server (exited with code|was killed by signal) (\d+)[^:]*(?:: (.*))?";
    let ending = Regex::new(ending).expect("the pattern is valid");
    let Some(found) = ending.captures(detail) else {
        return no_check("the script only sees servers that exit or get a signal");
    };

    // Python reports a signal as a negative code.
    let number: i64 = found[2].parse().expect("the code is a small number");
    let is_signal = found[1].ends_with("signal");

    // Real paths and numbers differ.
    let cause = found.get(3).map_or("", |cause| cause.as_str());
    let cause = cause.replace(HOME, " ").replace(&here(0), " ");
    let words = cause.split(|c: char| !c.is_alphabetic());

    json!({
        "check": "ending",
        "code": if is_signal { -number } else { number },
        "words": Vec::from_iter(words.filter(|word| word.len() > 2)),
    })
}

/// Describes calls that contradict the API spec.
fn history(file: &ClusterFile, replay: &Replay) -> Result<Json, String> {
    let default = || Api::new(ApiSpec::shipped("NumberStore"));
    let api = file.api()?.unwrap_or_else(default);

    let (mut arguments, files) = match &api.spec {
        ApiSpec::Shipped(name) => (vec![name.clone()], Vec::new()),
        ApiSpec::Files(spec) => (spec_arguments(spec), spec.files.clone()),
    };
    arguments.push("--history".to_owned());
    arguments.push(format!("--consistency={}", api.consistency));
    for operation in &api.linearizable {
        arguments.push(format!("--linearizable={operation}"));
    }
    for (operation, action) in &api.actions {
        arguments.push(format!("--action={operation}={action}"));
    }

    let mut events = Vec::new();
    for step in &replay.steps {
        for event in &step.events {
            match event.name.strip_prefix("observe ") {
                Some("Called") => events.extend(called(step.choice, event)),
                Some(name @ ("Returned" | "Failed" | "Streamed")) => {
                    events.push(event_json(name, event));
                }
                _ => {}
            }
        }
    }

    Ok(json!({
        "check": "history",
        "events": events,
        "validate": arguments,
        "files": BTreeMap::from_iter(files),
    }))
}

/// Describes events that contradict the spec of the protocol.
fn protocol(
    file: &ClusterFile,
    mut files: SpecFiles,
    replay: &Replay,
    is_healing: bool,
) -> Result<Json, String> {
    if file.messages.is_some() || !file.probes.is_empty() {
        return Ok(no_check("the spec needs messages or probes"));
    }

    let spec = Spec::load(
        &Memory::new(files.files.clone()),
        &files.root,
        &files.config,
    )
    .map_err(|error| error.render())?;
    let definitions = spec.definitions();
    let mut names = Vec::from_iter(OWN_EVENTS);
    names.retain(|name| {
        let mut known = definitions.iter().map(|known| &*known.name);
        known.any(|known| known.trim_start_matches("Event_") == *name)
    });

    if file.status.is_empty() || file.log_format.is_some() {
        if is_healing || !names.is_empty() || !file.status.is_empty() {
            let reason = "the spec needs the order of the output among other events";
            return Ok(no_check(reason));
        }
        return output(file, files);
    }

    if is_healing {
        add_healed_event(&mut files, &spec);
    }

    names.extend(file.plans.status.iter().map(|plan| plan.name.as_str()));
    let later = replay.steps.iter().flat_map(|step| &step.events);
    let events = replay.start.iter().chain(later);
    let events = events.filter(|event| names.contains(&&*event.name));

    Ok(json!({
        "check": if is_healing { "healing" } else { "status" },
        "names": names,
        "events": Vec::from_iter(events.map(|event| event_json(&event.name, event))),
        "validate": spec_arguments(&files),
        "files": BTreeMap::from_iter(files.files),
    }))
}

/// Describes lines of the output that contradict the spec.
fn output(file: &ClusterFile, mut files: SpecFiles) -> Result<Json, String> {
    let mut arguments = spec_arguments(&files);
    arguments.push("--log-format=log.toml".to_owned());

    // The script writes the lines of all nodes to one log.
    let mut format = "node_prefix = '^(\\S+) \\| '\n".to_owned();
    if let Some(path) = &file.log_format {
        format += &file.read_text(path)?;
    }
    files.files.push(("log.toml".to_owned(), format));

    Ok(json!({
        "check": "output",
        "validate": arguments,
        "files": BTreeMap::from_iter(files.files),
    }))
}

/// Adds a root module with an event that is possible if `AfterHealing` is true.
fn add_healed_event(files: &mut SpecFiles, spec: &Spec) {
    let variables = Vec::from_iter(spec.variables().iter().map(ToString::to_string));
    let module = format!(
        "---- MODULE {HEALED} ----\nEXTENDS {}\n{HEALED} == AfterHealing /\\ UNCHANGED <<{}>>\n====\n",
        files.root.trim_end_matches(".tla"),
        variables.join(", ")
    );

    files.root = format!("{HEALED}.tla");
    files.files.push((files.root.clone(), module));
}

fn spec_arguments(spec: &SpecFiles) -> Vec<String> {
    vec![spec.root.clone(), format!("--config={}", spec.config)]
}

fn event_json(name: &str, event: &Event) -> Json {
    let mut json = json!({"event": name});
    for (name, value) in &event.fields {
        json[&**name] = values::to_json(value);
    }
    json
}

//! Scripts that repeat a schedule with real processes.

use std::collections::BTreeMap;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, NodeRef, Schedule};
use modelfuzz_adapter::trace::{Text, Value};
use serde_json::{Value as Json, json};

use crate::cluster_file::ClusterFile;
use crate::files::{self, Content};
use crate::protocol::Protocol;
use crate::values;
use crate::workload::Plan;
use crate::workload::requests::{Turn, Turns};
use crate::workload::template::Part;

/// The script, with places for the cluster and the schedule.
const TEMPLATE: &str = include_str!("script.py");

/// Writes a script in Python that repeats a schedule as far as this is possible without modelfuzz.
///
/// # Errors
///
/// Returns a message for the user if a file of the cluster cannot be read, or if the cluster has a
/// client program.
pub(crate) fn write(file: &ClusterFile, nodes: u8, schedule: &Schedule) -> Result<String, String> {
    if !file.client.is_empty() || !file.operations.is_empty() {
        return Err("scripts cannot run the `client` of a cluster file\n\
                    help: repeat the minimised schedule by hand"
            .to_owned());
    }

    let mut descriptions = BTreeMap::new();
    for id in (0..nodes).map(NodeId) {
        descriptions.insert(id.to_string(), describe_node(file, id)?);
    }

    let mut form = Vec::new();
    for step in file.plans.form.iter().chain(&file.plans.start) {
        for id in step.receivers(nodes) {
            form.push(json!([id.to_string(), request(file, &step.plan, id, &[])]));
        }
    }

    let mut workload = Turns::default();
    let mut lines = Vec::new();
    for &choice in &schedule.0 {
        let steps = steps(file, nodes, choice, &mut workload);
        lines.push(json!([choice.to_string(), steps]).to_string());
    }

    let uses_frames = file.protocol == Protocol::Frames;
    Ok(TEMPLATE
        .replace("@USES_FRAMES@", &uses_frames.to_string())
        .replace("@NODES@", &format!("{:#}", json!(descriptions)))
        .replace("@FORM@", &json!(form).to_string())
        .replace("@SETTLE@", &seconds(file.settle).to_string())
        .replace("@STEPS@", &format!("[\n{}\n]", lines.join(",\n"))))
}

fn describe_node(file: &ClusterFile, node: NodeId) -> Result<Json, String> {
    let mut entries = Vec::new();
    for entry in files::read(file, node)? {
        let (kind, content) = match entry.content {
            Content::Text(text) => ("text", file.fill_names(&text, node)),
            Content::Binary(bytes) => (
                "hex",
                bytes.iter().map(|byte| format!("{byte:02x}")).collect(),
            ),
            Content::Folder => ("folder", String::new()),
        };
        entries.push(json!([entry.path, kind, content, entry.is_executable]));
    }

    let fill =
        |words: &[String]| Vec::from_iter(words.iter().map(|word| file.fill_names(word, node)));
    let environment = file
        .environment
        .iter()
        .map(|(name, value)| (name, file.fill_names(value, node)));
    Ok(json!({
        "command": fill(file.command(node)),
        "setup": fill(&file.setup),
        "upgrade": fill(&file.upgrade),
        "files": entries,
        "environment": BTreeMap::from_iter(environment),
    }))
}

/// Returns the steps of the script for a choice. There are none if only modelfuzz can make the
/// choice.
fn steps(file: &ClusterFile, nodes: u8, choice: Choice, workload: &mut Turns) -> Vec<Json> {
    let name = |node: NodeRef| NodeId(node.0 % nodes).to_string();
    let ask = |node: NodeRef, turn: Turn| {
        let plan = file.plans.request(turn.operation);
        let text = request(file, &plan, NodeId(node.0 % nodes), &turn.variables());
        json!(["ask", name(node), text])
    };

    match choice {
        Choice::Tick { count, .. } => {
            vec![json!(["wait", null, seconds(file.tick) * f64::from(count)])]
        }
        Choice::Timeout { node } => vec![json!(["suspend", name(node), seconds(file.timeout)])],
        Choice::Write { node, count } => (0..count)
            .filter_map(|_| workload.write(&file.requests))
            .map(|call| ask(node, call))
            .collect(),
        Choice::Read { node } => match workload.read(&file.requests) {
            Some(call) => vec![ask(node, call)],
            None => Vec::new(),
        },
        Choice::Upgrade { node } => vec![json!(["upgrade", name(node), null])],
        Choice::Crash { node, .. } | Choice::Tear { node, .. } => {
            vec![json!(["kill", name(node), null])]
        }
        Choice::Restart { node } => vec![json!(["start", name(node), null])],
        // Messages arrive at once, so a delivery needs no step. It takes a moment.
        Choice::Deliver { .. } => vec![json!(["wait", null, 0.01])],
        _ => Vec::new(),
    }
}

/// Returns the first request of a plan. The script fills in the ports.
fn request(file: &ClusterFile, plan: &Plan, node: NodeId, variables: &[(Text, Value)]) -> String {
    let mut text = String::new();
    for part in &plan.steps[0].request.parts {
        text += &match part {
            Part::Text(part) => part.clone(),
            Part::Placeholder(found) => match (
                &found.owner,
                variables.iter().find(|(name, _)| *name == found.name),
            ) {
                (Some(owner), _) => format!("{{{}.{owner}}}", found.name),
                (None, Some((_, value))) => values::text(value),
                (None, None) => format!("{{{}}}", found.name),
            },
        };
    }
    file.fill_names(&text, node)
}

fn seconds(milliseconds: u32) -> f64 {
    f64::from(milliseconds) / 1000.0
}

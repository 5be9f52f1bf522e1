//! Scripts that repeat a schedule with real processes.

use std::collections::BTreeMap;
use std::fs;

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, NodeRef, Schedule};
use serde_json::{Value as Json, json};

use crate::client::Workload;
use crate::cluster_file::ClusterFile;

/// The script, with places for the cluster and the schedule.
const TEMPLATE: &str = include_str!("script.py");

/// Writes a script in Python that repeats a schedule as far as this is possible without modelfuzz.
///
/// # Errors
///
/// Returns a message for the user if a file of the cluster cannot be read.
pub fn write(file: &ClusterFile, nodes: u8, schedule: &Schedule) -> Result<String, String> {
    let all = (0..nodes).map(|node| {
        Ok((
            NodeId(node).to_string(),
            describe_node(file, usize::from(node))?,
        ))
    });
    let all = all.collect::<Result<BTreeMap<String, Json>, String>>()?;
    let mut form = Vec::new();
    for request in file.form.iter().chain(&file.start) {
        let (node, text) = file.split_request(request)?;
        form.push(json!([
            format!("n{}", node + 1),
            file.fill_names(text, node)
        ]));
    }
    let mut workload = Workload::default();
    let steps = schedule.0.iter().map(|choice| {
        json!([
            choice.to_string(),
            steps(file, nodes, *choice, &mut workload)
        ])
    });
    let steps: Vec<String> = steps.map(|step| step.to_string()).collect();
    Ok(TEMPLATE
        .replace("@NODES@", &format!("{:#}", json!(all)))
        .replace("@FORM@", &json!(form).to_string())
        .replace("@SETTLE@", &seconds(file.settle).to_string())
        .replace("@STEPS@", &format!("[\n{}\n]", steps.join(",\n"))))
}

fn describe_node(file: &ClusterFile, node: usize) -> Result<Json, String> {
    let mut files = BTreeMap::new();
    for (name, template) in &file.files {
        let path = file.folder.join(template);
        let text = fs::read_to_string(&path)
            .map_err(|error| format!("could not read {}: {error}", path.display()))?;
        files.insert(name, file.fill_names(&text, node));
    }
    let command: Vec<String> = file
        .command_template(node)
        .iter()
        .map(|word| file.fill_names(word, node))
        .collect();
    Ok(json!({"command": command, "files": files, "environment": file.environment}))
}

/// Returns the steps of the script for a choice. There are none if only modelfuzz can make the choice.
fn steps(file: &ClusterFile, nodes: u8, choice: Choice, workload: &mut Workload) -> Vec<Json> {
    let name = |node: NodeRef| format!("n{}", node.0.checked_rem(nodes).unwrap_or(0) + 1);
    let ask = |node, call: Option<crate::client::Call>| {
        call.map(|call| json!(["ask", name(node), call.text]))
    };
    match choice {
        Choice::Tick { count, .. } => {
            vec![json!(["wait", null, seconds(file.tick) * f64::from(count)])]
        }
        Choice::Timeout { node } => vec![json!(["suspend", name(node), seconds(file.timeout)])],
        Choice::Write { node, count } => (0..count)
            .filter_map(|_| ask(node, workload.write(&file.requests)))
            .collect(),
        Choice::Read { node } => ask(node, workload.read(&file.requests))
            .into_iter()
            .collect(),
        Choice::Crash { node, .. } => vec![json!(["kill", name(node), null])],
        Choice::Restart { node } => vec![json!(["start", name(node), null])],
        // Messages arrive at once, so a delivery needs no step. It takes a moment.
        Choice::Deliver { .. } => vec![json!(["wait", null, 0.01])],
        _ => Vec::new(),
    }
}

fn seconds(milliseconds: u32) -> f64 {
    f64::from(milliseconds) / 1000.0
}

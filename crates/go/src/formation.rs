//! Forms a cluster before the first execution: its nodes work without failures until all of them are ready.

use std::collections::VecDeque;

use modelfuzz_adapter::cluster::Durable;

use crate::machine::Call;
use crate::machines::Started;
use crate::node::{FORMS, MEMBER, Write};
use crate::world::Record;

/// The maximum number of ticks until the nodes are ready.
const LONGEST: usize = 1000;

/// Lets the nodes work until none of them waits for the others, and saves their state. Returns whether the nodes are servers,
/// which have the method `Formed`.
///
/// # Errors
///
/// Returns a message for the user if a program ends or never gets ready.
pub fn form(nodes: &mut [Started]) -> Result<bool, String> {
    let any = |nodes: &[Started], bit: u32| nodes.iter().any(|node| node.accepts & bit != 0);
    let are_servers = any(nodes, MEMBER);
    if are_servers {
        let mut sent = Sent::default();
        (0..nodes.len()).for_each(|node| collect(nodes, node, &mut sent.messages));
        for tick in 0.. {
            deliver(nodes, &mut sent)?;
            if !any(nodes, FORMS) {
                break;
            }
            if tick == LONGEST {
                return Err(not_ready(nodes, &sent.output));
            }
            for node in 0..nodes.len() {
                call(nodes, node, Call::Tick, &mut sent)?;
            }
        }
    }
    for Started { machine, disk, .. } in nodes {
        // The cluster was formed long ago.
        machine.files().sync_all();
        disk.files.sync_all();
        machine.save()?;
    }
    Ok(are_servers)
}

/// A message to a node: the receiver, the sender, the body and the content.
type Message = (usize, u8, Vec<u8>, Vec<u8>);

/// Everything that the nodes sent.
#[derive(Default)]
struct Sent {
    /// The messages that have not arrived.
    messages: VecDeque<Message>,
    /// The latest output of a node.
    output: String,
}

fn not_ready(nodes: &[Started], output: &str) -> String {
    let waiting = nodes
        .iter()
        .zip(1..)
        .filter(|(node, _)| node.accepts & FORMS != 0);
    let waiting: Vec<String> = waiting.map(|(_, number)| format!("n{number}")).collect();
    let waiting = waiting.join(", ");
    let output = if output.is_empty() {
        String::new()
    } else {
        format!("\nlatest output of a node:\n{output}")
    };
    format!(
        "the cluster is not ready after {LONGEST} ticks: `Formed` returns false on {waiting}{output}"
    )
}

fn deliver(nodes: &mut [Started], sent: &mut Sent) -> Result<(), String> {
    while let Some((to, from, body, content)) = sent.messages.pop_front() {
        call(
            nodes,
            to,
            Call::Receive {
                from,
                pieces: [&body, &content],
            },
            sent,
        )?;
    }
    Ok(())
}

fn call(nodes: &mut [Started], node: usize, call: Call<'_>, sent: &mut Sent) -> Result<(), String> {
    if let Some(Started {
        machine,
        records,
        accepts,
        ..
    }) = nodes.get_mut(node)
    {
        *accepts = machine.call(call)?;
        *records = machine.take();
        let output = machine.output();
        if !output.is_empty() {
            sent.output = output;
        }
        collect(nodes, node, &mut sent.messages);
    }
    Ok(())
}

/// Carries out what a node did in its last call.
fn collect(nodes: &mut [Started], node: usize, messages: &mut VecDeque<Message>) {
    let (Some(Started { records, disk, .. }), Ok(from)) = (nodes.get_mut(node), u8::try_from(node))
    else {
        return;
    };
    for record in records.drain(..) {
        match record {
            Record::Event(_) => {}
            Record::Send { to, body, content } => {
                messages.push_back((to.index(), from, body, content))
            }
            Record::Write(record) => disk.apply(&Write::Record(record.into())),
            Record::Change(change) => disk.apply(&Write::Change(change)),
        }
    }
}

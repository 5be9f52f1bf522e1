//! Forms a cluster before the first execution: its nodes work without failures until all of them
//! are ready.

use std::collections::VecDeque;

use modelfuzz_adapter::cluster::Durable;

use crate::machine::Call;
use crate::machines::Started;
use crate::node::{FORMS, MEMBER, Write};
use crate::world::Record;

/// The maximum number of ticks until the nodes are ready.
const MAX_TICKS: usize = 1000;

/// Lets the nodes work until none of them waits for the others, and saves their state. Returns
/// whether the nodes are servers, which have the method `Formed`.
///
/// # Errors
///
/// Returns a message for the user if a program ends or never gets ready.
pub(crate) fn form(nodes: &mut [Started]) -> Result<bool, String> {
    let are_servers = nodes.iter().any(|node| node.accepts & MEMBER != 0);
    if are_servers {
        let mut formation = Formation {
            nodes,
            messages: VecDeque::new(),
            output: String::new(),
        };
        formation.run()?;
    }

    for Started { machine, disk, .. } in nodes {
        // Executions start long after the formation, so its data has reached the disk.
        machine.files().sync_all();
        disk.files.sync_all();
        machine.save()?;
    }
    Ok(are_servers)
}

struct Message {
    from: u8,
    to: usize,
    body: Vec<u8>,
    content: Vec<u8>,
}

struct Formation<'a> {
    nodes: &'a mut [Started],
    /// The messages that have not arrived.
    messages: VecDeque<Message>,
    /// The latest output of a node.
    output: String,
}

impl Formation<'_> {
    /// Alternates between ticks of all nodes and deliveries until all nodes are ready.
    fn run(&mut self) -> Result<(), String> {
        // The nodes have already sent messages and written data when they started.
        for index in 0..self.nodes.len() {
            self.apply_records(index);
        }
        self.deliver_all()?;

        let mut ticks = 0;
        while self.nodes.iter().any(|node| node.accepts & FORMS != 0) {
            if ticks == MAX_TICKS {
                return Err(self.describe_timeout());
            }
            ticks += 1;

            for index in 0..self.nodes.len() {
                self.call(index, Call::Tick)?;
            }
            self.deliver_all()?;
        }
        Ok(())
    }

    fn deliver_all(&mut self) -> Result<(), String> {
        while let Some(message) = self.messages.pop_front() {
            if message.to >= self.nodes.len() {
                return Err(format!(
                    "the program sends to the unknown node {}",
                    message.to
                ));
            }

            let call = Call::Receive {
                from: message.from,
                pieces: [&message.body, &message.content],
            };
            self.call(message.to, call)?;
        }
        Ok(())
    }

    fn call(&mut self, index: usize, call: Call<'_>) -> Result<(), String> {
        let node = &mut self.nodes[index];
        node.accepts = node.machine.call(call)?;
        node.records = node.machine.take_records();

        let output = node.machine.output();
        if !output.is_empty() {
            self.output = output;
        }

        self.apply_records(index);
        Ok(())
    }

    /// Sends the messages and applies the writes of the last call of a node.
    fn apply_records(&mut self, index: usize) {
        let from = u8::try_from(index).expect("the number of nodes is a u8");
        let node = &mut self.nodes[index];

        for record in node.records.drain(..) {
            match record {
                // The trace of an execution starts after the formation.
                Record::Event(_) => {}
                Record::Send { to, body, content } => self.messages.push_back(Message {
                    from,
                    to: to.index(),
                    body,
                    content,
                }),
                Record::Write(record) => node.disk.apply(&Write::Record(record.into())),
                Record::Change(change) => node.disk.apply(&Write::Change(change)),
            }
        }
    }

    fn describe_timeout(&self) -> String {
        let mut waiting = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            if node.accepts & FORMS != 0 {
                waiting.push(format!("n{}", index + 1));
            }
        }

        let mut message = format!(
            "the cluster is not ready after {MAX_TICKS} ticks: `Formed` returns false on {}",
            waiting.join(", ")
        );
        if !self.output.is_empty() {
            message.push_str("\nlatest output of a node:\n");
            message.push_str(&self.output);
        }
        message
    }
}

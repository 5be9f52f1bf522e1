//! An execution as a log with vector clocks for ShiViz (<https://bestchai.bitbucket.io/shiviz/>).
//!
//! Each entry has two lines: the host with its clock, then the event. They match the default
//! regular expression of ShiViz, `(?<host>\S*) (?<clock>{.*})\n(?<event>.*)`. The hosts are the
//! nodes, `client` and `fuzzer`.

use std::collections::BTreeMap;

use modelfuzz_adapter::cluster::Moved;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::Choice;

use super::explanation::{Explanation, choice_node};
use super::recording::Step;

/// Returns the log.
pub fn shiviz(explanation: &Explanation) -> String {
    let mut log = Log::default();
    for (position, step) in explanation.steps.iter().enumerate() {
        log.step(step);
        if let Some(failure) = explanation.failure_at(position) {
            let host = log.last.clone().unwrap_or_else(|| FUZZER.to_owned());
            log.add(&host, None, &format!("failure: {}", failure.class));
        }
    }
    log.print()
}

const CLIENT: &str = "client";
const FUZZER: &str = "fuzzer";

/// A vector clock: the number of entries of each host.
type Clock = BTreeMap<String, u64>;

struct Entry {
    host: String,
    clock: Clock,
    text: String,
}

#[derive(Default)]
struct Log {
    entries: Vec<Entry>,
    clocks: BTreeMap<String, Clock>,
    /// The clock of each message when it was sent, by the number of the message.
    messages: BTreeMap<u64, Clock>,
    /// The host of the last entry.
    last: Option<String>,
}

impl Log {
    /// Adds an entry for a host that received the clock `heard`. Returns the new clock of the host.
    fn add(&mut self, host: &str, heard: Option<&Clock>, text: &str) -> Clock {
        let clock = self.clocks.entry(host.to_owned()).or_default();
        for (other, count) in heard.into_iter().flatten() {
            let known = clock.entry(other.clone()).or_default();
            *known = (*known).max(*count);
        }
        *clock.entry(host.to_owned()).or_default() += 1;

        let clock = clock.clone();
        self.entries.push(Entry {
            host: host.to_owned(),
            clock: clock.clone(),
            text: text.to_owned(),
        });
        self.last = Some(host.to_owned());
        clock
    }

    fn step(&mut self, step: &Step) {
        let first = self.entries.len();
        if let Some(choice) = step.choice.filter(|_| step.done) {
            self.choice(choice, step);
        }

        for movement in &step.movements {
            let text = |what: &str| format!("{}. {what} m{}", step.number, movement.message);
            match &movement.what {
                Moved::Sent { .. } => self.send(first, movement.from, movement.message, step),
                Moved::Copied { of } => {
                    let heard = self.messages.get(of).cloned();
                    let clock = self.add(FUZZER, heard.as_ref(), &text("copies"));
                    self.messages.insert(movement.message, clock);
                }
                Moved::Delivered => {
                    let heard = self.messages.get(&movement.message).cloned();
                    self.add(&movement.to.to_string(), heard.as_ref(), &text("receives"));
                }
                Moved::Lost => {
                    let heard = self.messages.get(&movement.message).cloned();
                    self.add(FUZZER, heard.as_ref(), &text("loses"));
                }
                Moved::Unsent => {}
            }
        }

        // The node of an event is not known in general, so the events are added to the last entry
        // of the step.
        if let Some(entry) = self.entries[first..].last_mut() {
            for recorded in &step.events {
                entry.text += &format!(" | {}", recorded.event);
            }
        }
    }

    /// Adds entries for a choice that concerns no message.
    fn choice(&mut self, choice: Choice, step: &Step) {
        let text = format!("{}. {}", step.number, step.title());
        let cause = match choice {
            Choice::Write { .. } | Choice::Read { .. } | Choice::Call { .. } => Some(CLIENT),
            Choice::Crash { .. }
            | Choice::Restart { .. }
            | Choice::Partition { .. }
            | Choice::Heal
            | Choice::Reorder { .. }
            | Choice::Fault(_) => Some(FUZZER),
            Choice::Deliver { .. }
            | Choice::Drop { .. }
            | Choice::Duplicate { .. }
            | Choice::Timeout { .. }
            | Choice::Tick { .. } => None,
        };

        let heard = cause.map(|host| self.add(host, None, &text));
        if let Some(node) = choice_node(choice) {
            self.add(&node.to_string(), heard.as_ref(), &text);
        }
    }

    /// Stores the clock of a message. `first` is the index of the first entry of the step.
    fn send(&mut self, first: usize, from: NodeId, message: u64, step: &Step) {
        let host = from.to_string();
        let has_entry = self.entries[first..].iter().any(|entry| entry.host == host);

        // If the host has an entry in this step, the message leaves from its last entry.
        let clock = if has_entry {
            self.clocks[&host].clone()
        } else {
            self.add(&host, None, &format!("{}. sends", step.number))
        };
        self.messages.insert(message, clock);
    }

    fn print(&self) -> String {
        let mut out = String::new();
        for Entry { host, clock, text } in &self.entries {
            let clock: Vec<String> = clock
                .iter()
                .map(|(host, count)| format!("\"{host}\":{count}"))
                .collect();
            let text = text.replace(char::is_control, " ");
            push_line!(out, "{host} {{{}}}\n{text}", clock.join(","));
        }
        out
    }
}

//! Proposes values for `[time]` from experiments with the cluster.
//!
//! The experiments are protocol-agnostic, and observe only server output and call outcomes:
//!
//! 1. The cluster idles, which establishes its usual output.
//! 2. Each node is isolated until it prints an unusual line, such as `starting a new election`.
//! 3. Each node is given timeouts of several lengths, to see whether it prints these lines again.
//! 4. Each node crashes, and clients write until a write succeeds.

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Call, Choice, NodeRef, Unsynced};
use modelfuzz_core::system::{Applied, Processes, System};
use modelfuzz_core::trace::Trace;

use super::Servers;
use crate::config::time::Milliseconds;

/// The times at which the experiments sample the cluster, in milliseconds. Each proposal is one of
/// these times.
const TIMES: [u32; 20] = [
    20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000, 10_000,
    15_000, 30_000, 60_000,
];

const LONGEST: u32 = TIMES[TIMES.len() - 1];

/// The recovery time above which we suggest shortening the servers' timeouts.
const SLOW: u32 = 5000;

/// The time between a write and the next sample. A slower write counts towards a later one.
const WRITE_TIME: u32 = 100;

/// The experiments use at most this many nodes, which keeps them short in a large cluster.
const MAX_NODES: u8 = 8;

/// The maximum number of consecutive timeouts that a schedule is likely to have for one node.
const MAX_TIMEOUTS: usize = 3;

/// The number of ticks of a typical `tick` choice, whose count is between 1 and 8.
const TYPICAL_TICKS: u32 = 4;

/// The maximum length of an output line quoted in a suggestion.
const MAX_LINE_CHARS: usize = 160;

/// Returns proposals for `time.per_timeout` and `time.per_tick`. Each is one line with the value,
/// followed by the supporting measurements.
pub(super) fn propose(servers: &mut Servers) -> Vec<String> {
    let (timeout, tick) = (servers.file.time.per_timeout, servers.file.time.per_tick);
    servers.watch_messages(true);

    let mut experiments = Experiments {
        servers,
        trace: Trace::new(),
    };
    let proposals = experiments.propose(timeout.0, tick.0);

    (servers.file.time.per_timeout, servers.file.time.per_tick) = (timeout, tick);
    servers.watch_messages(false);
    proposals.unwrap_or_else(|error| {
        let error = error.lines().next().unwrap_or_default();
        vec![format!(
            "no suggestion for `[time]`, because an experiment failed: {error}"
        )]
    })
}

struct Experiments<'a> {
    servers: &'a mut Servers,
    /// The events of the current experiment.
    trace: Trace,
}

/// The first unusual output of an isolated node.
struct Reaction {
    node: NodeId,
    time: u32,
    /// The words of each unusual line.
    lines: BTreeSet<String>,
}

/// The result of trying one timeout duration.
struct Timeouts {
    length: u32,
    /// The nodes that reacted, each with the number of timeouts that it needed.
    reacted: Vec<(NodeId, usize)>,
    /// The line that the first such node printed.
    example: String,
}

impl Experiments<'_> {
    fn propose(&mut self, timeout: u32, tick: u32) -> Result<Vec<String>, String> {
        let usual = self.usual_lines()?;

        let mut reactions = Vec::new();
        let mut recoveries = Vec::new();
        for node in self.nodes() {
            reactions.extend(self.cut_off(node, &usual)?);
        }

        let healthy = self.time_until_write(None)?;
        if healthy.is_some() {
            for node in self.nodes() {
                recoveries.push((node, self.time_until_write(Some(node))?));
            }
        }

        Ok(vec![
            self.propose_timeout(&reactions, timeout)?,
            propose_tick(&reactions, &recoveries, healthy, tick),
        ])
    }

    fn propose_timeout(&mut self, reactions: &[Reaction], current: u32) -> Result<String, String> {
        let Some(silence) = median_time(reactions) else {
            return Ok(format!(
                "no suggestion for `time.per_timeout` (now {current}ms)\n\
                 no node printed anything unusual when it was cut off for {LONGEST} ms"
            ));
        };

        let mut lengths = TIMES.to_vec();
        lengths.retain(|length| (silence / 4..=silence * 4).contains(length));

        // Prefer more nodes, then fewer timeouts. Ties go to the shorter timeout.
        let score = |timeouts: &Timeouts| {
            let needed: usize = timeouts.reacted.iter().map(|(_, count)| count).sum();
            (timeouts.reacted.len(), std::cmp::Reverse(needed))
        };
        let mut best: Option<Timeouts> = None;
        for &length in &lengths {
            let timeouts = self.time_out(reactions, length)?;
            if best
                .as_ref()
                .is_none_or(|best| score(&timeouts) > score(best))
            {
                best = Some(timeouts);
            }
        }

        let best = best.expect("the time of the silence is one of the lengths");
        if best.reacted.is_empty() {
            return Ok(format!(
                "no suggestion for `time.per_timeout` (now {current}ms)\n\
                 {MAX_TIMEOUTS} timeouts in a row, of up to {} ms, never made a node react as if \
                 it was cut off\n\
                 the servers may count their own ticks; `partition` and `tick` still make them \
                 react",
                lengths[lengths.len() - 1]
            ));
        }

        let counts = best.reacted.iter();
        let counts = Vec::from_iter(counts.map(|(node, count)| format!("{node} after {count}")));
        Ok(format!(
            "time.per_timeout = \"{}ms\" (now {current}ms)\nthis duration needed the fewest \
             consecutive timeouts to make nodes react as if they were cut off: {}\n{} printed: {}",
            best.length,
            counts.join(", "),
            best.reacted[0].0,
            best.example
        ))
    }

    /// Returns the words of all lines that the idle cluster prints.
    fn usual_lines(&mut self) -> Result<BTreeSet<String>, String> {
        self.reset();
        for step in steps() {
            self.run_for(step)?;
        }

        let output = self.servers.take_output();
        Ok(output.iter().map(|(_, line)| words(line)).collect())
    }

    /// Isolates a node until it prints an unusual line.
    fn cut_off(
        &mut self,
        node: NodeId,
        usual: &BTreeSet<String>,
    ) -> Result<Option<Reaction>, String> {
        self.reset();
        if !self.apply(Choice::isolate(node))? {
            return Ok(None);
        }

        for (time, step) in TIMES.into_iter().zip(steps()) {
            self.run_for(step)?;

            let output = self.take_lines(node);
            let lines = BTreeSet::from_iter(output.iter().map(|line| words(line)));
            if !lines.is_subset(usual) {
                let lines = &lines - usual;
                return Ok(Some(Reaction { node, time, lines }));
            }
        }
        Ok(None)
    }

    /// Fires timeouts on each node until it has printed half the lines in its reaction.
    ///
    /// Fewer lines may come from a probe that is due anyway. Other unusual lines do not count,
    /// because a server may complain about its clock.
    fn time_out(&mut self, reactions: &[Reaction], length: u32) -> Result<Timeouts, String> {
        let mut timeouts = Timeouts {
            length,
            reacted: Vec::new(),
            example: String::new(),
        };

        self.servers.file.time.per_timeout = Milliseconds(length);
        for Reaction { node, lines, .. } in reactions {
            self.reset();
            let mut missing = lines.clone();
            let mut repeated = Vec::new();

            for count in 1..=MAX_TIMEOUTS {
                self.apply(Choice::Timeout {
                    node: NodeRef::to(*node),
                })?;

                let output = self.take_lines(*node).into_iter();
                repeated.extend(output.filter(|line| missing.remove(&words(line))));
                if repeated.len() < missing.len() {
                    continue;
                }

                if timeouts.reacted.is_empty() {
                    let line = repeated[0].replace(char::is_control, " ");
                    timeouts.example = line.chars().take(MAX_LINE_CHARS).collect();
                }
                timeouts.reacted.push((*node, count));
                break;
            }
        }
        Ok(timeouts)
    }

    /// Crashes a node, if there is one, and writes to the other nodes until a write succeeds.
    fn time_until_write(&mut self, crashed: Option<NodeId>) -> Result<Option<u32>, String> {
        let Some(call) = self.write() else {
            return Ok(None);
        };

        self.reset();
        if let Some(node) = crashed {
            self.apply(Choice::Crash {
                node: NodeRef::to(node),
                unsynced: Unsynced::Kept,
            })?;
        }

        for (time, step) in TIMES.into_iter().zip(steps()) {
            let wait = step.min(WRITE_TIME);
            if step > wait {
                self.run_for(step - wait)?;
            }

            let mut has_written = false;
            for node in self.nodes().filter(|node| Some(*node) != crashed) {
                let node = NodeRef::to(node);
                has_written |= self.apply(Choice::Call { node, call })?;
            }
            if !has_written && crashed.is_none() {
                break;
            }

            self.run_for(wait)?;
            if self
                .trace
                .iter()
                .any(|event| event.name == "observe Returned")
            {
                return Ok(Some(time));
            }
        }
        Ok(None)
    }

    /// Returns a call of the first operation that has a fresh value and needs no earlier result.
    /// Other operations may succeed without a leader, or may change the cluster.
    fn write(&self) -> Option<Call> {
        let mut operations = self.servers.file.plans.operations.iter();
        let position = operations
            .position(|operation| operation.has_fresh_argument() && !operation.needs_result())?;

        Some(Call::of(position))
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        let nodes = self.servers.cluster.first_nodes();
        nodes.into_iter().filter(|id| id.0 < MAX_NODES)
    }

    fn reset(&mut self) {
        self.servers.reset(&mut self.trace);
        self.trace.clear();
    }

    fn run_for(&mut self, milliseconds: u32) -> Result<bool, String> {
        self.servers.file.time.per_tick = Milliseconds(milliseconds);
        self.apply(Choice::Tick {
            node: NodeRef(0),
            count: 1,
        })
    }

    /// Applies a choice, and returns whether it had an effect. Fails if a server has exited.
    fn apply(&mut self, choice: Choice) -> Result<bool, String> {
        let applied = self.servers.apply(choice, &mut self.trace);
        self.servers.take_movements();

        if let Some(error) = self.servers.setup_error() {
            return Err(error);
        }
        let checked = self.servers.check();
        checked.map_err(|error| error.message().to_owned())?;
        Ok(applied != Applied::Skipped)
    }

    /// Returns one node's new lines, and discards those from other nodes.
    fn take_lines(&mut self, node: NodeId) -> Vec<String> {
        let output = self.servers.take_output().into_iter();
        let own = output.filter(|(from, _)| *from == node);
        own.map(|(_, line)| line).collect()
    }
}

/// Proposes a tick with which a typical `tick` choice lets the cluster notice and survive a fault.
/// `recoveries` is the time until a write succeeds after each node's crash, and `healthy` is the
/// same time without a crash.
fn propose_tick(
    reactions: &[Reaction],
    recoveries: &[(NodeId, Option<u32>)],
    healthy: Option<u32>,
    current: u32,
) -> String {
    let mut lines = Vec::new();
    if !reactions.is_empty() {
        let times = reactions.iter().map(|first| (first.node, Some(first.time)));
        lines.push(format!(
            "time until an isolated node prints something unusual: {}",
            list(times)
        ));
    }
    if recoveries.is_empty() {
        lines.push(
            "the crash recovery time is unknown, because no operation with a fresh value succeeds"
                .to_owned(),
        );
    } else {
        lines.push(format!(
            "time until a write succeeds after a node crashes: {}",
            list(recoveries.iter().copied())
        ));
    }

    // If a write is as fast as without the crash, the cluster had nothing to repair.
    let recovery = recoveries.iter().filter_map(|(_, time)| *time).max();
    let recovery = recovery.filter(|time| Some(*time) > healthy);

    let needed = median_time(reactions).max(recovery);
    if needed > Some(SLOW) {
        lines.push(
            "shorter timeouts in the server configuration would make executions faster".to_owned(),
        );
    }

    let proposal = match needed {
        Some(time) => {
            let tick = TIMES.into_iter().find(|tick| TYPICAL_TICKS * tick >= time);
            format!(
                "time.per_tick = \"{}ms\" (now {current}ms)\n\
                 a typical choice has {TYPICAL_TICKS} ticks, and should last the {time} ms that \
                 the cluster needs after a fault",
                tick.expect("the longest time is long enough")
            )
        }
        None => format!("no suggestion for `time.per_tick` (now {current}ms)"),
    };
    format!("{proposal}\n{}", lines.join("\n"))
}

/// Returns a string such as `n1 200 ms, n2 over 60000 ms`.
fn list(times: impl Iterator<Item = (NodeId, Option<u32>)>) -> String {
    let texts = times.map(|(node, time)| match time {
        Some(time) => format!("{node} {time} ms"),
        None => format!("{node} over {LONGEST} ms"),
    });
    Vec::from_iter(texts).join(", ")
}

/// Returns the time after which half of the nodes have reacted. Nodes with another role may have a
/// much longer timeout.
fn median_time(reactions: &[Reaction]) -> Option<u32> {
    let mut times = Vec::from_iter(reactions.iter().map(|reaction| reaction.time));
    times.sort_unstable();
    times.get(times.len().checked_sub(1)? / 2).copied()
}

/// Returns the intervals between the [`TIMES`].
fn steps() -> impl Iterator<Item = u32> {
    let earlier = [0].into_iter().chain(TIMES);
    TIMES
        .into_iter()
        .zip(earlier)
        .map(|(time, last)| time - last)
}

/// Returns the words of a line, except those with digits, such as times, terms and ids.
fn words(line: &str) -> String {
    let words = line.split(|c: char| !c.is_alphanumeric());
    let plain = words.filter(|word| !word.is_empty() && !word.contains(char::is_numeric));
    Vec::from_iter(plain).join(" ")
}

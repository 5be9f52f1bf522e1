//! The checks that need no spec: replicas converge, and a restart changes no answer.
//!
//! Both send the same reads to every node. A difference may be temporary, so they read again after
//! 1, 2, 4 and more rounds, and fail only if it lasts until the stable phase runs out of patience.
//!
//! The restart check compares the restarted cluster with a copy that kept running. Both answer at
//! the same simulated time, so keys that expire in the meantime make no difference.

mod answers;
mod availability;
mod difference;
mod effects;
mod evidence;
mod proposals;

use std::collections::BTreeSet;
use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::schedule::{Choice, NodeRef, Unsynced};
use modelfuzz_core::system::{CHECKED, Patience, Progress, StableCheck};
use modelfuzz_core::trace::{Event, Trace, Value};

use super::{Servers, fault_table, obligations};
use crate::config::Restart;
use crate::workload::client::{Answer, ClientFault, Read};
use answers::Answers;
use difference::Disagreement;
pub(super) use effects::Effects;
pub(super) use evidence::FirstAnswers;
pub(super) use proposals::propose_tolerances;

/// The event of the `compare` choice. Its field `equal` says whether the replicas agree.
pub(crate) const COMPARED: &str = "observe Compared";

/// Returns whether to read in this round. Reading is slower than waiting.
fn is_due(patience: Patience) -> bool {
    let Patience {
        round,
        expected,
        limit,
    } = patience;
    round == 0 || round.is_power_of_two() || round == expected || round == limit
}

/// The outcome of reading from all nodes once.
struct Comparison {
    reads: Vec<Read>,
    disagreements: Vec<Disagreement>,
    /// Whether every node that should answer has done so.
    is_complete: bool,
    /// The answers that agreed or were incomparable, each with the index of its read.
    answers: Vec<(usize, NodeId, Answer)>,
}

impl Servers {
    pub(super) fn continue_replica_check(
        &mut self,
        patience: Patience,
        trace: &mut Trace,
    ) -> Progress {
        if !self.file.check.replicas {
            return Progress::Done(Vec::new());
        }
        if !is_due(patience) {
            return Progress::Waiting(Vec::new());
        }

        let comparison = self.compare_replicas(trace);
        self.cluster.clients.have_nodes_answered = comparison.is_complete;
        self.conclude(StableCheck::Replicas, comparison, patience, trace)
    }

    /// Compares the replicas once during the schedule. One of them may just be lagging, so this only informs the
    /// scheduler. Returns `None` if the cluster file does not check its replicas.
    pub(super) fn probe_replicas(&mut self, trace: &mut Trace) -> Option<()> {
        if !self.file.check.replicas {
            return None;
        }

        self.cluster.operate(0, trace);
        let is_equal = self.compare_replicas(trace).disagreements.is_empty();
        trace.push(Event::new(COMPARED).with("equal", is_equal));
        Some(())
    }

    pub(super) fn continue_restart_check(
        &mut self,
        patience: Patience,
        trace: &mut Trace,
    ) -> Progress {
        if self.file.check.restart.is_none() {
            return Progress::Done(Vec::new());
        }
        if !self.cluster.damaged_nodes().is_empty() {
            let checked =
                Checked::Skipped("a server may refuse to start from corrupted files".into());
            return Progress::Done(vec![(StableCheck::Restart.name().to_owned(), checked)]);
        }

        match patience.round {
            0 => {
                // Pending calls need a round to settle. Without any, cut the power at once, or a
                // server that syncs every second would never lose a write.
                let is_urgent = matches!(self.file.check.restart, Some(Restart::PowerFailure))
                    && self.cluster.clients.is_settled();

                self.disconnect_clients(trace);
                Progress::Waiting(if is_urgent {
                    self.prepare_restart()
                } else {
                    Vec::new()
                })
            }
            1 if self.reference.is_none() => Progress::Waiting(self.prepare_restart()),
            _ if is_due(patience) => {
                let comparison = self.compare_with_reference(trace);
                self.conclude(StableCheck::Restart, comparison, patience, trace)
            }
            _ => Progress::Waiting(Vec::new()),
        }
    }

    fn conclude(
        &mut self,
        check: StableCheck,
        comparison: Comparison,
        patience: Patience,
        trace: &mut Trace,
    ) -> Progress {
        if self.cluster.failure.is_some() {
            return Progress::Done(Vec::new());
        }
        if let Some(first) = comparison.disagreements.first() {
            if patience.round < patience.limit {
                return Progress::Waiting(Vec::new());
            }

            self.cluster.clients.violated = Some(obligations::read(check, &first.read.name));
            return Progress::Failed(first.describe(check, comparison.disagreements.len() - 1));
        }

        // The availability check decides whether a node may stay silent.
        if !comparison.is_complete && patience.round < patience.expected {
            return Progress::Waiting(Vec::new());
        }

        let results = comparison
            .answers
            .iter()
            .filter(|(.., answer)| answer.is_result());
        let reads = Vec::from_iter(results.map(|(index, ..)| &comparison.reads[*index]));
        self.report_check(
            check,
            self.cluster.clients.covered_operations(&reads),
            trace,
        );

        Progress::Done(self.evidence(check, &comparison))
    }

    /// Appends the event for a finished check. `covered` has the positions of its operations.
    pub(super) fn report_check(
        &self,
        check: StableCheck,
        covered: BTreeSet<usize>,
        trace: &mut Trace,
    ) {
        let operations = &self.file.plans.operations;
        let names = covered
            .into_iter()
            .map(|position| Value::Str(operations[position].name.clone()));

        let event = Event::new(CHECKED).with("check", check.name());
        trace.push(event.with("operations", Value::Seq(names.collect())));
    }

    fn collect_answers(&mut self, reads: &[Read], trace: &mut Trace) -> Answers {
        let answers =
            Answers::collect(&mut self.cluster, &mut self.start, &self.file, reads, trace);
        self.or_setup_error(answers)
    }

    /// The setup error ends the execution before the empty answers can count.
    fn or_setup_error(&self, answers: io::Result<Answers>) -> Answers {
        answers.unwrap_or_else(|error| {
            self.setup_errors.add_lost_control(error);
            Answers::default()
        })
    }

    fn compare_replicas(&mut self, trace: &mut Trace) -> Comparison {
        let reads = self.cluster.clients.reads();
        let answers = self.collect_answers(&reads, trace);

        // Compare all pairs, because any one node's answer may be incomparable.
        let mut pairs = Vec::new();
        for shard in answers.shards() {
            for (index, one) in shard.iter().enumerate() {
                pairs.extend(shard[index + 1..].iter().map(|other| (*one, *other)));
            }
        }
        Comparison::new(reads, [&answers, &answers], &pairs)
    }

    /// Ends the pending calls and streams, which would survive only in the reference.
    fn disconnect_clients(&mut self, trace: &mut Trace) {
        for id in self.cluster.ids() {
            self.cluster.add_client_fault(id, ClientFault::Break, trace);
        }
        self.cluster.serve_clients(trace);
    }

    /// Copies the cluster, and returns the choices that take its nodes down.
    fn prepare_restart(&mut self) -> Vec<Choice> {
        match self.cluster.copy() {
            Ok(mut reference) => {
                reference.watch_messages(false);
                self.reference = Some(reference);
            }
            Err(error) => self.setup_errors.add_lost_control(error),
        }

        let stop = fault_table().kind("stop").expect("the table has the fault");
        let running = self.cluster.ids().filter(|id| self.cluster.is_up(*id));
        let choices = running
            .map(NodeRef::to)
            .map(|node| match self.file.check.restart {
                Some(Restart::Kill) => Choice::Crash {
                    node,
                    unsynced: Unsynced::Kept,
                },
                Some(Restart::PowerFailure) => Choice::Crash {
                    node,
                    unsynced: Unsynced::Lost,
                },
                Some(Restart::Stop) | None => Choice::from_parts(stop, 0, node.0),
            });
        choices.collect()
    }

    fn compare_with_reference(&mut self, trace: &mut Trace) -> Comparison {
        let reference = self.reference.as_mut().expect("the restart was prepared");
        let now = self.cluster.now().max(reference.now());
        reference.operate(now - reference.now(), &mut Trace::new());
        self.cluster.operate(now - self.cluster.now(), trace);

        let reads = self.cluster.clients.reads();
        let before = Answers::collect(
            reference,
            &mut self.start,
            &self.file,
            &reads,
            &mut Trace::new(),
        );
        let failure = reference.failure.take();

        let before = self.or_setup_error(before);
        let after = self.collect_answers(&reads, trace);
        if self.cluster.failure.is_none() {
            self.cluster.failure = failure;
        }

        let pairs = Vec::from_iter(before.responsive().map(|node| (node, node)));
        Comparison::new(reads, [&before, &after], &pairs)
    }
}

impl Comparison {
    /// Compares the first node of each pair in `answers[0]` with the second in `answers[1]`.
    fn new(reads: Vec<Read>, answers: [&Answers; 2], pairs: &[(NodeId, NodeId)]) -> Comparison {
        let mut comparison = Comparison {
            reads: Vec::new(),
            disagreements: Vec::new(),
            is_complete: answers[0].is_complete(),
            answers: Vec::new(),
        };

        for (index, read) in reads.iter().enumerate() {
            for (one, other) in follow_leaders(pairs, answers, index) {
                let sides = [
                    (one, answers[0].get(one, index)),
                    (other, answers[1].get(other, index)),
                ];

                let mut kept = sides.to_vec();
                kept.retain(|(_, answer)| match answer {
                    Answer::Unauthenticated(_) => true,
                    // The read may be waiting for data that the restart has lost.
                    Answer::Unserved(_) => one != other || !sides[0].1.is_result(),
                    _ => false,
                });
                if kept.is_empty() {
                    kept = sides.to_vec();
                    if let Some(disagreement) = Disagreement::find(read, sides) {
                        comparison.disagreements.push(disagreement);
                        break;
                    }
                }

                for (node, answer) in kept {
                    comparison.answers.push((index, node, answer));
                }
            }
        }
        Comparison {
            reads,
            ..comparison
        }
    }
}

/// Changes the pairs of a restart check if another node now serves the read with this index, as when only a leader
/// does. The old leader's result is then compared with the new leader's.
fn follow_leaders(
    pairs: &[(NodeId, NodeId)],
    [before, after]: [&Answers; 2],
    index: usize,
) -> Vec<(NodeId, NodeId)> {
    let serves = |(one, other): (NodeId, NodeId)| {
        let results = [before.get(one, index), after.get(other, index)];
        (one == other).then(|| results.map(|answer| answer.is_result()))
    };

    let mut pairs = pairs.to_vec();
    for old in 0..pairs.len() {
        if serves(pairs[old]) != Some([true, false]) {
            continue;
        }

        let new = pairs.iter().position(|pair| {
            serves(*pair) == Some([false, true]) && before.have_same_shard(pairs[old].0, pair.0)
        });
        if let Some(new) = new {
            (pairs[old].1, pairs[new].1) = (pairs[new].1, pairs[old].1);
        }
    }
    pairs
}

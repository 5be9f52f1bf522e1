//! Sends the same reads to every node, and collects the answers.

use std::collections::BTreeMap;
use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::{Trace, Value};

use crate::cluster::Cluster;
use crate::config::ClusterFile;
use crate::system::healthy_calls::HEALTHY_ATTEMPTS;
use crate::system::start::Start;
use crate::workload::client::{Answer, Read};

/// The answers of all nodes that should have the data.
#[derive(Debug, Default)]
pub(super) struct Answers {
    /// Each node's answers, in the order of the reads. They end at the first read without an answer.
    by_node: BTreeMap<NodeId, Vec<Answer>>,
    /// The result of `check.shard` on each node, if the cluster file has this key.
    shards: BTreeMap<NodeId, Answer>,
}

impl Answers {
    pub(super) fn collect(
        cluster: &mut Cluster,
        start: &mut Start,
        file: &ClusterFile,
        reads: &[Read],
        trace: &mut Trace,
    ) -> io::Result<Answers> {
        let refusing = cluster.refusing_nodes();
        let mut nodes = file.nodes_with_port(cluster.size());
        nodes.retain(|id| !cluster.is_absent(*id) && !refusing.contains(id));

        let mut answers = Answers::default();
        let plans = &*file.plans;
        if let Some(position) = file
            .check
            .shard
            .as_ref()
            .and_then(|name| plans.operations.position(name))
            && let Some(read) = cluster.clients.prepare_read(Call::of(position))
        {
            answers.shards = ask(cluster, file, &read, &nodes, trace);
        }

        answers.by_node = nodes.iter().map(|id| (*id, Vec::new())).collect();
        for read in reads {
            for (id, mut answer) in ask(cluster, file, read, &nodes, trace) {
                // For example, the read may be a long poll.
                if let Answer::None(reason) = &answer
                    && !answers_when_healthy(start, file, read, id)?
                {
                    answer = Answer::Unserved(format!("{reason}, even without faults"));
                }

                // Waiting for a silent node once for every read would take minutes.
                nodes.retain(|other| *other != id || !matches!(answer, Answer::None(_)));

                let list = answers.by_node.get_mut(&id).expect("the node was asked");
                list.push(cluster.clients.normalise(read, answer));
            }
        }

        cluster.ask_status(trace);
        Ok(answers)
    }

    /// Returns a node's answer to the read at this index.
    pub(super) fn get(&self, node: NodeId, index: usize) -> Answer {
        let answers = self.by_node.get(&node);
        let answer = answers.and_then(|answers| answers.get(index).or(answers.last()));
        answer
            .cloned()
            .unwrap_or(Answer::None("the node was not asked".to_owned()))
    }

    pub(super) fn have_same_shard(&self, one: NodeId, other: NodeId) -> bool {
        self.shards.get(&one) == self.shards.get(&other)
    }

    /// Lists the nodes that have answered every read.
    pub(super) fn responsive(&self) -> impl Iterator<Item = NodeId> {
        let nodes = self.by_node.iter().filter(|(id, answers)| {
            let has_shard = self.shards.get(id).is_none_or(Answer::is_result);
            has_shard && !matches!(answers.last(), Some(Answer::None(_)))
        });
        nodes.map(|(id, _)| *id)
    }

    /// Lists the nodes that have not answered, each with the request and the reason.
    pub(super) fn silent<'a>(&'a self, reads: &'a [Read]) -> Vec<(NodeId, &'a str, &'a str)> {
        let mut silent = Vec::new();
        for (id, answers) in &self.by_node {
            match (self.shards.get(id), answers.last()) {
                // The node says that it holds no data.
                (Some(Answer::Result(shard)), _) if *shard == Value::NIL => {}
                (_, Some(Answer::None(reason))) => {
                    silent.push((*id, &*reads[answers.len() - 1].text, &**reason));
                }
                (Some(Answer::None(reason)), _) => silent.push((*id, "`check.shard`", reason)),
                _ => {}
            }
        }
        silent
    }

    pub(super) fn is_complete(&self) -> bool {
        self.responsive().count() == self.by_node.len()
    }

    /// Groups the responsive nodes that should have the same data.
    pub(super) fn shards(&self) -> Vec<Vec<NodeId>> {
        let mut shards: Vec<Vec<NodeId>> = Vec::new();
        for node in self.responsive() {
            let shard = self.shards.get(&node);
            match shards
                .iter_mut()
                .find(|nodes| self.shards.get(&nodes[0]) == shard)
            {
                _ if shard == Some(&Answer::Result(Value::NIL)) => {}
                Some(nodes) => nodes.push(node),
                None => shards.push(vec![node]),
            }
        }
        shards
    }
}

/// Returns whether a node answers a read in a cluster that has just been formed.
fn answers_when_healthy(
    start: &mut Start,
    file: &ClusterFile,
    read: &Read,
    node: NodeId,
) -> io::Result<bool> {
    // A spare node does not run yet, but should behave like the others.
    let node = if start.formed.is_absent(node) {
        NodeId(0)
    } else {
        node
    };
    let key = (node, read.text.clone());
    if let Some(answers) = start.answered_reads.get(&key) {
        return Ok(*answers);
    }

    let (mut cluster, trace) = (start.formed.copy()?, &mut Trace::new());
    cluster.send_start_requests(trace);

    let mut answers = false;
    for _ in 0..HEALTHY_ATTEMPTS {
        answers = !matches!(
            ask(&mut cluster, file, read, &[node], trace)[&node],
            Answer::None(_)
        );
        if answers {
            break;
        }
        cluster.operate(file.round(), trace);
    }

    start.answered_reads.insert(key, answers);
    Ok(answers)
}

/// Sends a read to some nodes, and waits for up to one round of the stable phase.
fn ask(
    cluster: &mut Cluster,
    file: &ClusterFile,
    read: &Read,
    nodes: &[NodeId],
    trace: &mut Trace,
) -> BTreeMap<NodeId, Answer> {
    let mut listening = nodes.to_vec();
    listening.retain(|id| cluster.accepts_clients(*id));
    cluster.clients.start_read(read, &listening, trace);

    let is_done = |cluster: &Cluster| cluster.clients.answers.len() == listening.len();
    cluster.operate_until(file.round(), is_done, trace);
    cluster.clients.abandon_reads();

    let mut answers = std::mem::take(&mut cluster.clients.answers);
    for id in nodes {
        let reason = if listening.contains(id) {
            "no reply"
        } else {
            "the node accepts no clients"
        };
        answers
            .entry(*id)
            .or_insert_with(|| Answer::None(reason.to_owned()));
    }
    answers
}

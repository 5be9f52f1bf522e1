//! Tries the requests of clients before the first execution.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Trace;

use crate::client::Workload;
use crate::cluster::{Cluster, MILLISECOND, Request};
use crate::cluster_file::ClusterFile;

/// The number of writes that each node gets: one for each kind of request.
const WRITES: usize = 3;

/// The time that the cluster has for its replies, in milliseconds.
const PATIENCE: i64 = 5000;

/// Sends requests of all kinds to all nodes of a cluster that works. Returns a warning if the checks cannot use any reply.
///
/// Clusters that begin with requests of their own may not work yet, so they are not checked.
pub fn check_replies(file: &ClusterFile, cluster: &mut Cluster) -> Option<String> {
    let (mut workload, mut trace, mut sent) = (Workload::default(), Trace::new(), 0);
    for id in (0..cluster.nodes.len()).map(|node| NodeId(u8::try_from(node).unwrap_or(u8::MAX))) {
        let writes: Vec<_> = (0..WRITES)
            .filter_map(|_| workload.write(&file.requests))
            .collect();
        for call in writes
            .into_iter()
            .chain(workload.read(&file.requests))
            .filter(|_| file.start.is_empty())
        {
            if cluster.accepts_clients(id) {
                cluster.request(id, &call.text, Request::Call(call.number), &mut trace);
                sent += 1;
            }
        }
    }
    cluster.operate(
        PATIENCE * MILLISECOND,
        |_, _| false,
        |cluster| cluster.ended.is_some(),
        &mut trace,
    );
    if sent == 0 || trace.iter().any(|event| event.name == "observe Returned") {
        return None;
    }
    let found = cluster
        .ignored_reply
        .as_ref()
        .map_or("there is none".to_owned(), |reply| {
            format!("found `{reply}`")
        });
    Some(format!(
        "the checks ignore all replies to clients: expected a number or `ok`, {found}\n\
         help: check `protocol` and `requests` in the cluster file"
    ))
}

//! Tries the requests of clients before the first execution.

use modelfuzz_adapter::trace::Trace;
use modelfuzz_loader::protocol::MILLISECOND;

use crate::client::Workload;
use crate::cluster::{Cluster, Request};
use crate::cluster_file::ClusterFile;

/// The number of writes that each node gets: one for each kind of request.
const WRITES: usize = 3;

/// The time that the cluster has for its replies.
const REPLY_TIMEOUT: i64 = 5000 * MILLISECOND;

/// Sends requests of all kinds to all nodes of a cluster that works. Returns a warning if the
/// checks cannot use any reply.
///
/// Clusters that begin with requests of their own may not work yet, so they are not checked.
pub(crate) fn check_replies(file: &ClusterFile, cluster: &mut Cluster) -> Option<String> {
    if !file.start.is_empty() {
        return None;
    }

    let mut workload = Workload::default();
    let mut trace = Trace::new();
    let mut has_sent = false;
    for id in cluster.ids() {
        let mut calls = Vec::new();
        for _ in 0..WRITES {
            calls.extend(workload.write(&file.requests));
        }
        calls.extend(workload.read(&file.requests));

        for call in calls {
            if cluster.accepts_clients(id) {
                cluster.request(id, &call.text, Request::Call(call.number), &mut trace);
                has_sent = true;
            }
        }
    }

    cluster.operate(REPLY_TIMEOUT, &mut trace);
    if !has_sent || trace.iter().any(|event| event.name == "observe Returned") {
        return None;
    }

    let found = match &cluster.ignored_reply {
        Some(reply) => format!("found `{reply}`"),
        None => "there is none".to_owned(),
    };
    Some(format!(
        "the checks ignore all replies to clients: expected a number or `ok`, {found}\n\
         help: check `protocol` and `requests` in the cluster file"
    ))
}

//! Tries the requests of clients before the first execution.
//!
//! The checks ignore requests without a usable reply. So a wrong port or protocol would look like
//! a cluster without bugs.

use modelfuzz_adapter::trace::Trace;
use modelfuzz_loader::protocol::SECOND;

use crate::client::{Call, Workload};
use crate::cluster::{Cluster, Request};
use crate::cluster_file::{ClusterFile, port};

/// The number of writes that each node gets: one for each kind of request.
const WRITES: usize = 3;

/// The time that the cluster has to listen, and then for each kind of reply.
const TIMEOUT: i64 = 5 * SECOND;

/// Sends writes and reads to all nodes of a cluster that works. Returns warnings for the user.
///
/// Clusters that begin with requests of their own may not work yet, so they are not checked.
///
/// # Errors
///
/// Returns a message for the user if no server accepts requests.
pub(crate) fn check_requests(
    file: &ClusterFile,
    cluster: &mut Cluster,
) -> Result<Vec<String>, String> {
    let mut workload = Workload::default();
    let (mut writes, mut reads) = (Vec::new(), Vec::new());
    for _ in cluster.ids() {
        writes.push(Vec::from_iter(
            (0..WRITES).filter_map(|_| workload.write(&file.requests)),
        ));
        reads.push(Vec::from_iter(workload.read(&file.requests)));
    }
    if !file.start.is_empty() {
        return Ok(Vec::new());
    }
    if writes[0].is_empty() && reads[0].is_empty() {
        // Limits that only a copy reaches, such as a running child, still appear at the start.
        cluster.operate(TIMEOUT, &mut Trace::new());
        return Ok(Vec::new());
    }

    let mut warnings = check_ports(cluster)?;
    for (kind, calls) in [("writes", writes), ("reads", reads)] {
        warnings.extend(check_replies(cluster, kind, &calls));
    }

    // The failure explains all missing replies.
    if let Some(failure) = cluster
        .failure
        .as_ref()
        .and_then(|text| text.lines().next())
    {
        return Ok(vec![format!(
            "the first requests already cause a failure: {failure}"
        )]);
    }
    Ok(warnings)
}

/// Returns a warning for each server that accepts no requests. Fails if no server accepts them.
fn check_ports(cluster: &mut Cluster) -> Result<Vec<String>, String> {
    let all_listen = |cluster: &Cluster| cluster.ids().all(|id| cluster.accepts_clients(id));
    cluster.operate_until(TIMEOUT, all_listen, &mut Trace::new());

    let mut warnings = Vec::new();
    for id in cluster.ids().filter(|&id| !cluster.accepts_clients(id)) {
        warnings.push(format!(
            "{id} accepts no requests\n\
             help: the server must listen on `{{port}}`, which is {} for {id}. A client program \
             must listen on its own `{{port}}`",
            port(id)
        ));
    }

    if warnings.len() == usize::from(cluster.size()) && cluster.failure.is_none() {
        return Err(warnings.swap_remove(0));
    }
    Ok(warnings)
}

/// Sends some calls to each node. Returns a warning if the checks cannot use any reply.
fn check_replies(cluster: &mut Cluster, kind: &str, calls: &[Vec<Call>]) -> Option<String> {
    if calls[0].is_empty() {
        return None;
    }

    let mut trace = Trace::new();
    cluster.ignored_reply = None;
    for (id, calls) in cluster.ids().zip(calls) {
        for call in calls {
            cluster.request(id, &call.text, Request::Call(call.number), &mut trace);
        }
    }

    cluster.operate(TIMEOUT, &mut trace);
    if trace.iter().any(|event| event.name == "observe Returned") {
        return None;
    }

    let found = match &cluster.ignored_reply {
        Some(reply) => format!("found `{reply}`"),
        None => "there is none".to_owned(),
    };
    Some(format!(
        "the checks ignore all replies to {kind}: expected a number or `ok`, {found}\n\
         help: check `protocol` and `requests` in the cluster file"
    ))
}

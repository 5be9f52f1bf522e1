//! Tries every client request before the first execution.
//!
//! The checks ignore calls without a result, so a wrong port or protocol would look like a bug-free
//! cluster. A wrong filter would return `Nil`, which would look like data loss.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Habits, Operation};
use modelfuzz_core::schedule::{Call, Rng};
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_loader::protocol::SECOND;

use crate::cluster::Cluster;
use crate::cluster::setup_errors::describe_lost_control;
use crate::config::ClusterFile;
use crate::workload::client::{Record, Recorder, TaskId, describe_unclassified};
use crate::workload::protocol::Reply;
use crate::workload::{Plan, Plans, Transport};

/// The time allowed for the cluster to start listening, and for each group of calls.
const TIMEOUT: i64 = 5 * SECOND;

/// What the trial requests revealed.
#[derive(Debug, Default)]
pub(crate) struct Trial {
    pub warnings: Vec<String>,
    /// The results of every operation that was tried, by name.
    pub results: BTreeMap<String, Vec<Value>>,
    /// A message for each operation whose filter has always needed a default value.
    pub doubtful_filters: BTreeMap<String, String>,
}

/// Sends every request to every node of a healthy cluster.
///
/// # Errors
///
/// Returns a message for the user if no server accepts requests, if no operation succeeds, if a
/// filter finds nothing, or if the reply for missing data would go unchecked.
pub(crate) fn check_requests(file: &ClusterFile, cluster: &mut Cluster) -> Result<Trial, String> {
    let plans = &*file.plans;
    if !plans.async_bootstrap.is_empty() {
        cluster.send_start_requests(&mut Trace::new());
        cluster.operate(TIMEOUT, &mut Trace::new());
    }
    if plans.calls.is_empty() && plans.status.is_empty() {
        // Limitations that affect only copies, such as a running child, should still surface at
        // startup.
        cluster.operate(TIMEOUT, &mut Trace::new());
        return Ok(Trial::default());
    }

    let mut warnings = Vec::new();
    if !file.has_only_tests() {
        warnings = check_ports(cluster)?;
    }
    cluster.clients.records = Recorder::enabled();
    try_status(cluster)?;
    let errors_without_data = try_reads_without_data(plans, cluster)?;
    let (records, failure) = try_operations(plans, cluster)?;

    // The failure explains all missing replies.
    if let Some(failure) = failure.as_ref().and_then(|text| text.lines().next()) {
        return Ok(Trial {
            warnings: vec![format!(
                "the first requests already cause a failure: {failure}"
            )],
            ..Trial::default()
        });
    }

    for plan in plans.calls.iter().chain(&plans.status) {
        check_filters(plan, &records)?;
    }
    for (plan, reply) in errors_without_data {
        // Writing cured the error, so this is how the server would report lost data.
        if records.get(plan).is_some_and(Record::has_succeeded) {
            return Err(describe_unclassified(plan, &reply));
        }
    }
    for plan in &plans.status {
        if let Some(problem) = describe_problem(plan, &records, cluster) {
            return Err(problem);
        }
    }
    for plan in plans.calls.iter().filter(|plan| plan.stream.is_some()) {
        if records.get(plan).is_some_and(|record| !record.has_items) {
            warnings.push(format!(
                "{}: the stream has no items after some writes, so it may never be checked\n\
                 help: check the request and `stream`",
                plan.place
            ));
        }
    }
    warnings.extend(check_operations(plans, &records, cluster)?);

    let mut trial = Trial {
        warnings,
        ..Trial::default()
    };
    for plan in &plans.calls {
        let Some(record) = records.get(plan) else {
            continue;
        };

        trial
            .results
            .insert(plan.name.clone(), record.results.clone());
        if let Some(filter) = record.unmatched_optional_filter() {
            let message = describe_unmatched(plan, filter, record);
            trial.doubtful_filters.insert(plan.name.clone(), message);
        }
    }
    Ok(trial)
}

/// Returns a warning for each server that accepts no requests. Fails if no server with the same `port`
/// accepts them.
fn check_ports(cluster: &mut Cluster) -> Result<Vec<String>, String> {
    let nodes = cluster.first_nodes_with_port();
    let all_listen = |cluster: &Cluster| nodes.iter().all(|&id| cluster.accepts_clients(id));
    cluster.operate_until(TIMEOUT, all_listen, &mut Trace::new());

    let mut warnings = Vec::new();
    for &id in nodes.iter().filter(|&&id| !cluster.accepts_clients(id)) {
        let machine = cluster.machine(id);
        let warning = format!(
            "{machine} did not accept requests\n{}",
            cluster.advise_on_port(id)
        );

        // A standby need not listen, but a `port` on which nobody does is a mistake.
        let port = machine.role.server.port;
        let shares_port = |other: &NodeId| cluster.machine(*other).role.server.port == port;
        if !listeners(cluster).iter().any(shares_port) && cluster.failure.is_none() {
            return Err(warning);
        }
        warnings.push(warning);
    }
    Ok(warnings)
}

/// Runs the cluster until the task `first` and all later ones have replies. An earlier task has had
/// its time, and may never get one.
fn wait(cluster: &mut Cluster, first: TaskId, timeout: i64) {
    let trace = &mut Trace::new();
    cluster.serve_clients(trace);
    cluster.operate_until(timeout, |cluster| !cluster.clients.is_waiting(first), trace);
}

fn listeners(cluster: &Cluster) -> Vec<NodeId> {
    cluster
        .ids()
        .filter(|id| cluster.accepts_clients(*id))
        .collect()
}

fn try_status(cluster: &mut Cluster) -> Result<(), String> {
    // The requests from the end of the bootstrap may still be pending.
    let first = TaskId::MIN;
    let listeners = listeners(cluster);
    for id in &listeners {
        cluster.clients.ask_status(*id, &mut Trace::new());
    }
    cluster.serve_clients(&mut Trace::new());

    // Late replies are never compared with the spec, so such a request would check nothing.
    let clients = &cluster.clients;
    for plan in &clients.plans.status {
        let is_late = cluster.failure.is_none() && clients.unanswered(plan) >= listeners.len();
        if is_late && clients.statuses.is_state_request(plan) {
            return Err(format!(
                "{}: no server answers immediately, so its state cannot be compared with the spec\n\
                 help: use a request that waits neither for other nodes nor for a timer",
                plan.place
            ));
        }
    }

    wait(cluster, first, TIMEOUT);
    Ok(())
}

/// Calls the checked operations that write no fresh value, before anything has been written. Returns
/// those that keep failing with an unclassified error, and that error.
fn try_reads_without_data<'a>(
    plans: &'a Plans,
    cluster: &mut Cluster,
) -> Result<Vec<(&'a Plan, Reply)>, String> {
    let mut errors = Vec::new();

    // A client program classifies its errors itself.
    if plans.uses(Transport::Program) {
        return Ok(errors);
    }

    for (position, operation) in plans.operations.iter().enumerate() {
        let plan = &*plans.calls[position];
        let may_read =
            !operation.has_fresh_argument() && !operation.needs_result() && plan.stream.is_none();
        if !may_read || !plans.is_checked(plan) || !is_worth_trying(plans, position) {
            continue;
        }

        let find_error = |copy: &mut Cluster| {
            copy.clients.records = Recorder::enabled();
            call_round(copy, position, 0);

            let record = copy.clients.records.get(plan)?;
            record
                .last_unclassified
                .clone()
                .filter(|_| !record.has_succeeded())
        };

        let mut copy = cluster.copy().map_err(describe_lost_control)?;
        if find_error(&mut copy).is_some() {
            // The cluster may just not have been ready.
            copy.operate(TIMEOUT, &mut Trace::new());
            errors.extend(find_error(&mut copy).map(|reply| (plan, reply)));
        }
    }
    Ok(errors)
}

/// Calls each operation. Returns the records of all requests, and the first failure of a server.
fn try_operations(
    plans: &Plans,
    cluster: &mut Cluster,
) -> Result<(Recorder, Option<String>), String> {
    // Other operations need data, and the results that they take as arguments.
    let is_needed = |name: &str| {
        let mut ranges = plans.operations.iter().flat_map(|other| &other.arguments);
        ranges.any(|(_, range)| match range {
            Domain::Result { operations, .. } => operations.iter().any(|known| known == name),
            _ => false,
        })
    };
    for write in writes(plans) {
        call_everywhere(cluster, write);
    }
    for (position, operation) in plans.operations.iter().enumerate() {
        if is_needed(&operation.name) {
            call_everywhere(cluster, position);
        }
    }

    // An operation such as a deletion or a failover must not disturb the next operation.
    let mut failure = cluster.failure.clone();
    for position in 0..plans.calls.len() {
        if !is_worth_trying(plans, position) {
            continue;
        }

        let mut copy = cluster.copy().map_err(describe_lost_control)?;
        try_operation(plans, &mut copy, position);
        let mut records = std::mem::take(&mut copy.clients.records);
        failure = failure.or(copy.failure);

        // The first round may have stopped the servers, if each removed itself.
        let record = records.get(&plans.calls[position]);
        if record.is_some_and(|record| !record.has_succeeded()) {
            let mut copy = cluster.copy().map_err(describe_lost_control)?;
            copy.clients.records = records;
            call_round(&mut copy, position, 1);
            records = std::mem::take(&mut copy.clients.records);
            failure = failure.or(copy.failure);
        }
        cluster.clients.records = records;
    }

    Ok((std::mem::take(&mut cluster.clients.records), failure))
}

/// Returns whether an operation should succeed on its own.
fn is_worth_trying(plans: &Plans, position: usize) -> bool {
    let (operation, plan) = (&plans.operations[position], &plans.calls[position]);

    // An operation that no scheduler draws often forms the cluster, and may not work again. A statement
    // in a session would keep its locks.
    let is_used = operation.weight > 0 || !plan.reads.is_empty();
    if !is_used || operation.has_session() {
        return false;
    }

    // A wrong filter or an unclassified error would go unnoticed in the search.
    plan.result.is_some() || plans.is_checked(plan) || !may_need_earlier_calls(operation)
}

/// Returns whether an operation is part of a large API, most of which fails on an empty cluster.
fn may_need_earlier_calls(operation: &Operation) -> bool {
    operation.grammar().is_some() || operation.group.is_some()
}

/// Calls an operation. A stream is followed by writes so that it receives items.
fn try_operation(plans: &Plans, cluster: &mut Cluster, position: usize) {
    call_everywhere(cluster, position);

    let plan = &plans.calls[position];
    if plan.stream.is_none() {
        return;
    }

    for write in writes(plans) {
        call_everywhere(cluster, write);

        // Each write is slow while many streams are open.
        let record = cluster.clients.records.get(plan);
        if record.is_some_and(|record| record.has_items && record.unmatched_filter().is_none()) {
            return;
        }
    }
    cluster.operate(SECOND, &mut Trace::new());
}

/// Lists the positions of the checked operations that have a fresh argument.
fn writes(plans: &Plans) -> Vec<usize> {
    let mut positions = Vec::new();
    for (position, operation) in plans.operations.iter().enumerate() {
        let is_checked = !plans.calls[position].check.is_off && operation.group.is_none();
        if operation.has_fresh_argument() && is_checked && !operation.has_session() {
            positions.push(position);
        }
    }
    positions
}

/// Calls an operation twice on each node, with different arguments.
fn call_everywhere(cluster: &mut Cluster, position: usize) {
    for round in 0..2 {
        call_round(cluster, position, round);
    }
}

/// Calls an operation on each node. In round 0, node arguments refer to the called node.
fn call_round(cluster: &mut Cluster, position: usize, round: u8) {
    let operation = cluster.clients.plans.operations[position].clone();
    let rng = &mut Rng::new(round.into());
    let first = cluster.clients.next_task();

    for id in listeners(cluster) {
        let mut call = Call::of(position);
        for (index, (bytes, _, domain)) in (1..).zip(operation.chosen_arguments()) {
            let code = match domain {
                Domain::Request(grammar) => grammar.draw(&mut Habits::default(), rng),
                // Some operations need two equal arguments, and others need different ones.
                _ => (id.0 + round * index).into(),
            };
            call.set_argument(&bytes, code);
        }
        cluster.clients.call(id, call, &mut Trace::new());
    }

    let plan = &cluster.clients.plans.calls[position].clone();
    let unanswered = cluster.clients.unanswered(plan);
    wait(cluster, first, SECOND);
    let has_answer = cluster.clients.unanswered(plan) < unanswered;

    // Once the request and its filters are known to work, a silent node is not worth the whole timeout.
    let record = cluster.clients.records.get(plan);
    let works = record.is_some_and(|it| it.has_succeeded() && it.unmatched_filter().is_none());
    if !has_answer || !works {
        wait(cluster, first, TIMEOUT - SECOND);
    }
}

/// Fails if a part of a filter has found nothing in any reply.
fn check_filters(plan: &Plan, records: &Recorder) -> Result<(), String> {
    let Some(record) = records.get(plan) else {
        return Ok(());
    };
    let Some(filter) = record.unmatched_filter() else {
        return Ok(());
    };

    Err(format!(
        "{}\nhelp: correct the filter. If the value is often missing, append `?` or `// null`",
        describe_unmatched(plan, filter, record)
    ))
}

fn describe_unmatched(plan: &Plan, filter: &str, record: &Record) -> String {
    let reply = record.last_success.as_ref().or(record.last_error.as_ref());
    format!(
        "{}: `{filter}` finds nothing in the replies of a healthy cluster, such as\n  {}",
        plan.place,
        reply.map_or("(none)", String::as_str)
    )
}

/// Describes a plan that was tried, but never succeeded.
fn describe_problem(plan: &Plan, records: &Recorder, cluster: &Cluster) -> Option<String> {
    let record = records.get(plan).filter(|record| !record.has_succeeded())?;

    let place = &plan.place;
    Some(match &record.last_error {
        Some(error) => format!(
            "{place}: the request fails on all nodes of a healthy cluster: {error}\n\
             help: check the request and `client.protocol`. If the cluster is not ready, wait for it in `bootstrap.requests`"
        ),
        None => format!(
            "{place}: no node of a healthy cluster answers the request within {} seconds\n{}",
            TIMEOUT / SECOND,
            cluster.advise_on_silence(NodeId(0))
        ),
    })
}

/// Warns about each operation that never succeeded, and fails if none did.
fn check_operations(
    plans: &Plans,
    records: &Recorder,
    cluster: &Cluster,
) -> Result<Vec<String>, String> {
    let problems = plans
        .calls
        .iter()
        .filter_map(|plan| describe_problem(plan, records, cluster));
    let mut problems = Vec::from_iter(problems);

    let mut tried = plans.calls.iter().filter_map(|plan| records.get(plan));
    let may_work =
        tried.any(Record::has_succeeded) || plans.operations.iter().any(may_need_earlier_calls);
    if !problems.is_empty() && !may_work {
        return Err(format!(
            "no operation succeeds\n{}{}",
            problems.swap_remove(0),
            cluster.output.last_lines(NodeId(0))
        ));
    }
    Ok(problems)
}

//! Forms the cluster with `bootstrap.requests`.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::SECOND;

use crate::cluster::Cluster;
use crate::cluster::setup_errors::SetupErrors;
use crate::config::ClusterFile;
use crate::system::test_commands;
use crate::workload::BootstrapStep;
use crate::workload::client::RETRY_DELAY;

/// The time limit for each bootstrap step.
const TIMEOUT: i64 = 60 * SECOND;

/// Sends the requests that form the cluster, and lets time pass.
///
/// # Errors
///
/// Fails if a request does not succeed in time, or if a server exits.
pub(crate) fn form(
    cluster: &mut Cluster,
    file: &ClusterFile,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
    for step in &file.plans.bootstrap {
        for id in cluster.receivers(step) {
            await_listener(cluster, id, trace)?;
            repeat(cluster, step, id, setup_errors, trace)?;
        }
    }

    cluster.operate(file.bootstrap.settle_time.nanoseconds(), trace);
    cluster.check_running()
}

/// Prepares a formed cluster for its executions, once the clients have started.
pub(crate) fn finish(
    cluster: &mut Cluster,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
    test_commands::run_first(cluster, setup_errors, trace)?;
    for step in &cluster.clients.plans.clone().async_bootstrap {
        for id in cluster.receivers(step) {
            await_listener(cluster, id, trace)?;
        }
    }
    cluster.await_overdue_thread(trace);
    cluster.check_running()?;
    cluster.check_workloads()
}

/// Runs the cluster until a server accepts requests.
fn await_listener(cluster: &mut Cluster, id: NodeId, trace: &mut Trace) -> Result<(), String> {
    cluster.clients.saved.check_port(id)?;
    cluster.operate_until(TIMEOUT, |cluster| cluster.accepts_clients(id), trace);
    cluster.check_running()?;
    if cluster.accepts_clients(id) {
        return Ok(());
    }

    Err(format!(
        "{} did not accept requests within {} seconds\n{}{}",
        cluster.machine(id),
        TIMEOUT / SECOND,
        cluster.advise_on_port(id),
        cluster.output.last_lines(id)
    ))
}

/// Retries a request until the node gives the expected reply. A new cluster refuses many requests,
/// for example until it has a leader.
fn repeat(
    cluster: &mut Cluster,
    step: &BootstrapStep,
    id: NodeId,
    setup_errors: &SetupErrors,
    trace: &mut Trace,
) -> Result<(), String> {
    let deadline = cluster.now() + TIMEOUT;
    let (place, request) = (&step.plan.place, &step.plan.name);

    loop {
        cluster.clients.begin_bootstrap_step(&step.plan, id, trace);
        cluster.serve_clients(trace);
        let is_done = |cluster: &Cluster| {
            cluster.clients.bootstrap_outcome.is_some() || setup_errors.has_error()
        };
        cluster.operate_until(TIMEOUT, is_done, trace);
        cluster.check_running()?;

        let Some(outcome) = cluster.clients.bootstrap_outcome.take() else {
            return Err(format!(
                "{place}: there was no reply to the request `{request}` within {} seconds\n{}",
                TIMEOUT / SECOND,
                cluster.advise_on_silence(id)
            ));
        };
        let Err(reason) = cluster.clients.accept(step, id, outcome) else {
            return Ok(());
        };

        if cluster.now() >= deadline {
            return Err(format!(
                "{place}: the request `{request}` failed on {id} for {} seconds: {reason}\n\
                 help: correct the request, or add an earlier step that prepares it{}",
                TIMEOUT / SECOND,
                cluster.output.last_lines(id)
            ));
        }
        cluster.operate(RETRY_DELAY, trace);
    }
}

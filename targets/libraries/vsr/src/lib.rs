//! The `viewstamped-replication` crate as a target, unmodified, for Jack Vanlightly's `VSR.tla`.

mod journal;
mod messages;
mod server;

use std::cell::Cell;
use std::error::Error;
use std::path::Path;

use modelfuzz::{ApiSpec, ChoiceKind, Context, FaultAction, Operation, Simulation, SpecFiles};

pub use server::Server;

/// A bug in version 0.9.0. FINDINGS.md describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A primary accepts requests during its view change.
    EarlyRequest,
    /// A log carries the view of its last append, not the last view in which its owner was normal.
    StaleLog,
    /// State transfer truncates the log to the commit number.
    Truncation,
    /// Recovery takes a backup's old answer for the primary's.
    StaleAnswer,
    /// A recovering replica takes an old `StartView` for the current state.
    StaleStart,
}

impl Bug {
    /// All of them.
    pub const ALL: [Bug; 5] = [
        Bug::EarlyRequest,
        Bug::StaleLog,
        Bug::Truncation,
        Bug::StaleAnswer,
        Bug::StaleStart,
    ];
}

/// Returns the target without a spec. The adapter steers around every bug but these.
pub fn simulation(bugs: &'static [Bug]) -> Simulation<Server> {
    // The spec numbers the restarts of the whole cluster.
    let restarts = Cell::new(0);
    let start = move |cx: &mut Context<'_, Server>| {
        restarts.update(|count| if cx.is_restarting() { count + 1 } else { 0 });
        Server::start(bugs, restarts.get(), cx)
    };

    Simulation::new("vsr", start)
        .operation(Operation::write())
        .operation(Operation::read())
        .api(ApiSpec::built_in("Log"))
        .fault_budget(1)
        .stable_calls(&[])
        .unused(&[ChoiceKind::Tick])
}

/// Returns the target with `VSR.tla`, which is read from a path.
///
/// # Errors
///
/// Fails if the file cannot be read.
pub fn with_spec(bugs: &'static [Bug], path: &Path) -> Result<Simulation<Server>, Box<dyn Error>> {
    let public = std::fs::read_to_string(path)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let modules = [
        ("VSR.tla", &*public),
        ("Repairs.tla", include_str!("../Repairs.tla")),
        ("Crate.tla", include_str!("../Crate.tla")),
    ];
    let config = ("Crate.cfg", include_str!("../Crate.cfg"));

    // No node can tell that its log is stale, so the adapter cannot avoid this bug.
    let mut simulation = simulation(bugs);
    if !bugs.contains(&Bug::StaleLog) {
        for signature in ["and SendSV handle", "differs in SendSV"] {
            simulation = simulation.known_failure(signature, "a stale log wins the view change");
        }
    }

    Ok(simulation
        .spec(SpecFiles::new(modules, "Crate.tla", config))
        .message_variable("messages")
        .fault_action(FaultAction::Restart, "RestartEmpty")
        .request_action("write", "ReceiveClientRequest")
        .request_action("read", "ReceiveClientRequest"))
}

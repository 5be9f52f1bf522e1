//! The omnipaxos crate before version 0.2.3. Its protocol differs from the newest one, so the spec
//! describes any replicated log.

mod node;
mod observe;
mod report;
mod storage;

use modelfuzz::{ChoiceKind, Operation, Options, Simulation, SpecFiles, TargetError, TargetOption};

use node::Server;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

const NOTHING: &str = "nothing";

/// The known bug that can be ignored. Otherwise, it would hide all others.
const DECIDED_GOES_BACK: &str = "decided_goes_back";

const ALLOW_BUG: TargetOption = TargetOption::new(
    "allow-bug",
    NOTHING,
    "the known bug to ignore: decided_goes_back or `nothing`",
)
.weakening_checks()
.allow_in_schedules();

/// Returns the `omnipaxos_early` target.
pub fn simulation() -> Simulation<Server> {
    // A run without the model must reject invalid options too.
    Simulation::from_options("omnipaxos_early", |options| {
        configuration(options).map(drop)
    })
    // Other cluster sizes are not tested.
    .node_range(3..=7)
    .options([ALLOW_BUG])
    .operation(Operation::write())
    .spec(spec)
    // Only the oracles use these events.
    .ignore_events(&["Handle", "Tick", "ClientAppend"])
    .observe(observe::observe)
    .unused(&[ChoiceKind::Tick])
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = configuration(options)?;
    let modules = [("ReplicatedLog.tla", include_str!("../ReplicatedLog.tla"))];

    SpecFiles::new(modules, "ReplicatedLog.tla", (CONFIG.0, &config))
        .with_nodes("Server", options.nodes)
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let allowed = match options.extra_or("allow-bug", NOTHING) {
        NOTHING => "",
        DECIDED_GOES_BACK => "\"DecidedGoesBack\"",
        other => {
            return Err(TargetError::invalid_value(
                "allow-bug",
                other,
                format!("{NOTHING} or {DECIDED_GOES_BACK}"),
            ));
        }
    };

    let constant = format!("KnownBugs = {{{allowed}}}");
    Ok(CONFIG.1.replace("KnownBugs = {}", &constant))
}

//! The omnipaxos crate before version 0.2.3. Its protocol differs from the newest one, so the spec
//! describes any replicated log.

mod node;
mod observe;
mod report;
mod storage;

use std::collections::BTreeMap;

use modelfuzz_adapter::cluster::{Cluster, System, check_nodes};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

use node::Server;

/// The target `omnipaxos_early`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OmniPaxosEarly;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

const NOTHING: &str = "nothing";

/// The known bug that can be ignored. Otherwise, it would hide all others.
const DECIDED_GOES_BACK: &str = "decided_goes_back";

impl Target for OmniPaxosEarly {
    fn name(&self) -> &'static str {
        "omnipaxos_early"
    }

    fn defaults(&self) -> Options {
        let extra = BTreeMap::from([("ignore-bug".to_owned(), NOTHING.to_owned())]);
        Options {
            extra,
            ..Options::default()
        }
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = configuration(options)?;
        let modules = [("ReplicatedLog.tla", include_str!("../ReplicatedLog.tla"))];

        SpecFiles::new(modules, "ReplicatedLog.tla", (CONFIG.0, &config))
            .with_nodes("Server", options.nodes)
    }

    /// Only the checks without a spec use these events.
    fn ignored_events(&self) -> &'static [&'static str] {
        &[
            "Asked",
            "Acknowledge",
            "DropMessage",
            "Handle",
            "Tick",
            "ClientAppend",
        ]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick, Kind::Reorder, Kind::Duplicate, Kind::Read]
    }

    fn observe(&self) -> Option<Observe> {
        Some(observe::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        // Other numbers are not tested.
        check_nodes(options.nodes, 3..=7)?;

        // A run without the model must reject invalid options too.
        configuration(options)?;

        Ok(Box::new(Cluster::<Server>::new(options.nodes, ())?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let allowed = match options.extra_or("ignore-bug", NOTHING) {
        NOTHING => "",
        DECIDED_GOES_BACK => "\"DecidedGoesBack\"",
        other => {
            return Err(TargetError::invalid_value(
                "ignore-bug",
                other,
                format!("{NOTHING} or {DECIDED_GOES_BACK}"),
            ));
        }
    };

    let constant = format!("KnownBugs = {{{allowed}}}");
    Ok(CONFIG.1.replace("KnownBugs = {}", &constant))
}

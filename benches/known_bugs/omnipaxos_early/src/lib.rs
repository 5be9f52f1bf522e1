//! The omnipaxos crate before version 0.2.3. Its protocol differs from the newest one, so the spec describes any
//! replicated log.

mod node;
mod observe;
mod report;
mod storage;

use std::collections::BTreeMap;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

use node::Server;

/// The target `omnipaxos_early`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OmniPaxosEarly;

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
        let file = format!("Nodes{}.cfg", options.nodes);
        let module = ("ReplicatedLog.tla", include_str!("../ReplicatedLog.tla"));
        Ok(SpecFiles::new(
            [module],
            module.0,
            (&file, &configuration(options)?),
        ))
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
        configuration(options)?;
        Ok(Box::new(Cluster::<Server>::new(options.nodes, ())?))
    }
}

fn configuration(options: &Options) -> Result<String, TargetError> {
    let config = match options.nodes {
        3 => include_str!("../Nodes3.cfg"),
        5 => include_str!("../Nodes5.cfg"),
        nodes => {
            return Err(TargetError::Other(format!(
                "omnipaxos_early has no configuration for {nodes} nodes: give 3 or 5 nodes"
            )));
        }
    };
    let allowed = match options
        .extra
        .get("ignore-bug")
        .map_or(NOTHING, String::as_str)
    {
        NOTHING => "",
        DECIDED_GOES_BACK => "\"DecidedGoesBack\"",
        other => {
            return Err(TargetError::invalid_value("ignore-bug", other, format!("{NOTHING} or {DECIDED_GOES_BACK}")));
        }
    };
    Ok(config.replace("KnownBugs = {}", &format!("KnownBugs = {{{allowed}}}")))
}

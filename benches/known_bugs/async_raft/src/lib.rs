//! The async-raft crate, an ancestor of openraft. Its protocol differs from Raft, so the spec describes any replicated
//! log.

mod disk;
#[path = "../../../../targets/openraft/src/machine.rs"]
mod machine;
mod network;
mod node;
mod report;
mod server;
mod storage;

use modelfuzz_adapter::cluster::{Cluster, System};
use modelfuzz_adapter::observation::Observe;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{self as target, Options, SpecFiles, Target, TargetError};

use node::{Server, Settings};

/// The target `async_raft`.
#[derive(Clone, Copy, Debug, Default)]
pub struct AsyncRaft;

const CONFIGURATIONS: [(u8, &str); 2] = [
    (3, include_str!("../../omnipaxos_early/Nodes3.cfg")),
    (5, include_str!("../../omnipaxos_early/Nodes5.cfg")),
];

impl Target for AsyncRaft {
    fn name(&self) -> &'static str {
        "async_raft"
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = format!("Nodes{}.cfg", options.nodes);
        let module = (
            "ReplicatedLog.tla",
            include_str!("../../omnipaxos_early/ReplicatedLog.tla"),
        );
        Ok(SpecFiles::new(
            [module],
            module.0,
            (&file, configuration(options)?),
        ))
    }

    /// Only the checks without a spec use these events.
    fn ignored_events(&self) -> &'static [&'static str] {
        &[
            "Asked",
            "Acknowledge",
            "DropMessage",
            "DuplicateMessage",
            "Handle",
            "Pass",
            "ReadAsked",
            "ReadDone",
        ]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick]
    }

    fn observe(&self) -> Option<Observe> {
        Some(report::observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        configuration(options)?;
        let settings = Settings {
            config: server::configuration()?,
            calls: Default::default(),
        };
        Ok(Box::new(Cluster::<Server>::new(options.nodes, settings)?))
    }
}

fn configuration(options: &Options) -> Result<&'static str, TargetError> {
    target::configuration("async_raft", options.nodes, &CONFIGURATIONS)
}

//! A tiny system for testing modelfuzz itself. Its injected bugs show that every kind of failure is found, is reported
//! and leaves an input, whatever it does to the process.

mod injected_bugs;
mod system;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

pub use injected_bugs::Bug;

/// The number of registers in the configuration of the spec.
const NODES: u8 = 3;

/// The target `canary`.
#[derive(Clone, Copy, Debug)]
pub struct Canary;

impl Target for Canary {
    fn name(&self) -> &'static str {
        "canary"
    }

    fn defaults(&self) -> Options {
        Options {
            nodes: NODES,
            frontier: 64,
            ..Options::default()
        }
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        injected_bugs::NAMES
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let module = ("Canary.tla", include_str!("../spec/Canary.tla"));
        Ok(SpecFiles::new(
            [module],
            module.0,
            ("Canary.cfg", include_str!("../spec/Canary.cfg")),
        ))
    }

    /// The registers have no network and no clocks, and clients do not read them.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![
            Kind::Reorder,
            Kind::Drop,
            Kind::Duplicate,
            Kind::Timeout,
            Kind::Tick,
            Kind::Read,
            Kind::Partition,
            Kind::Heal,
        ]
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        if options.nodes != NODES {
            return Err(TargetError::Other(format!(
                "canary has no configuration for {} nodes: expected {NODES}",
                options.nodes
            )));
        }
        let bug = options
            .injected_bug
            .as_deref()
            .map(Bug::from_name)
            .transpose()?;
        Ok(Box::new(system::Registers::new(bug)))
    }
}

//! A replicated register in C: an example of a system behind the C interface. README.md describes it.

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};
use modelfuzz_adapter::linked_library;
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

/// The target `c_register`.
#[derive(Clone, Copy, Debug, Default)]
pub struct CRegister;

impl Target for CRegister {
    fn name(&self) -> &'static str {
        "c_register"
    }

    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        &[
            (
                "store_before_sync",
                "the primary sends a value before it is durable",
            ),
            (
                "ack_before_sync",
                "a backup confirms a value before it is durable",
            ),
            (
                "stale_ack_counted",
                "the primary counts the confirmation of an older value",
            ),
        ]
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = match options.nodes {
            3 => include_str!("../Nodes3.cfg"),
            4 => include_str!("../Nodes4.cfg"),
            5 => include_str!("../Nodes5.cfg"),
            nodes => {
                return Err(TargetError::Other(format!(
                    "c_register has no configuration for {nodes} nodes: expected one of 3, 4, 5"
                )));
            }
        };
        let file = format!("Nodes{}.cfg", options.nodes);
        let module = ("Register.tla", include_str!("../Register.tla"));
        Ok(SpecFiles::new([module], module.0, (&file, config)))
    }

    /// In the spec, messages can be lost or duplicated at any time.
    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage"]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Tick]
    }

    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let library = linked_library!()?;
        let bug = options
            .injected_bug
            .iter()
            .map(|bug| ("bug".to_owned(), bug.clone()));
        let settings = Settings {
            library,
            seed: 0,
            options: bug.collect(),
        };
        Ok(Box::new(Foreign::new(options.nodes, settings)?))
    }
}

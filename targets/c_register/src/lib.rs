//! A replicated register in C: an example of a system behind the C interface. README.md describes
//! it.
//!
//! This command fuzzes a cluster of 5 nodes:
//!
//! ```text
//! modelfuzz run c_register --nodes=5
//! ```

use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};
use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::linked_library;
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

/// The target `c_register`.
#[derive(Clone, Copy, Debug, Default)]
pub struct CRegister;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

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
        let module = ("Register.tla", include_str!("../Register.tla"));
        SpecFiles::new([module], module.0, CONFIG).with_nodes("Node", options.nodes)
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
        // The primary confirms a write only when a backup answers.
        check_nodes(options.nodes, 2..=16)?;

        let mut settings = Settings {
            library: linked_library!()?,
            seed: 0,
            options: Vec::new(),
        };
        if let Some(bug) = &options.injected_bug {
            settings.options.push(("bug".to_owned(), bug.clone()));
        }

        Ok(Box::new(Foreign::new(options.nodes, settings)?))
    }
}

//! Unmodified servers as a modelfuzz target. A cluster file names their programs.
//!
//! README.md describes how to use it.

mod client;
mod cluster;
mod cluster_file;
mod faults;
mod folder;
mod frame;
mod message;
mod network;
mod output;
mod process;
mod processor;
mod script;
mod start;
mod system;
mod trial;

use std::collections::BTreeMap;
use std::path::Path;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::schedule::{Kind, Schedule};
use modelfuzz_adapter::{Options, Owner, SpecFiles, Target, TargetError};
use modelfuzz_tla::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_validate::EventReader;

use cluster_file::ClusterFile;
use system::Servers;

/// The target `server`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Server;

/// One line of help for each option that only this target has.
const OPTION_HELP: [(&str, &str); 1] = [(
    "cluster",
    "the file that describes the servers, such as redis.toml",
)];

/// The spec of a cluster without a spec of its own. Its states are only coverage.
const SPEC: &str = include_str!("../Servers.tla");

impl Target for Server {
    fn name(&self) -> &'static str {
        "server"
    }

    fn defaults(&self) -> Options {
        let extra = BTreeMap::from([("cluster".to_owned(), String::new())]);
        Options {
            choices: 60,
            extra,
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &OPTION_HELP
    }

    fn schedule_may_set(&self, _: &str) -> bool {
        // Each option names programs or weakens the sandbox.
        false
    }

    fn owner(&self) -> Owner {
        Owner::Modelfuzz
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        if let Some(files) = cluster_file(options)?.spec()? {
            return Ok(files);
        }
        let nodes: Vec<String> = (1..=options.nodes).map(|node| format!("n{node}")).collect();
        let config = format!(
            "INIT Init\nNEXT Next\nCONSTANT Node = {{{}}}\nVIEW View",
            nodes.join(", ")
        );
        Ok(SpecFiles::new(
            [("Servers.tla", SPEC)],
            "Servers.tla",
            ("Servers.cfg", config.as_str()),
        ))
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["Crash", "Restart"]
    }

    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Duplicate]
    }

    fn optional_choices(&self, options: &Options) -> Vec<Kind> {
        cluster_file(options)
            .map(|file| file.optional_choices())
            .unwrap_or_default()
    }

    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }

    fn script(&self, options: &Options, schedule: &Schedule) -> Result<String, TargetError> {
        let file = cluster_file(options)?;
        let nodes = file.nodes.unwrap_or(options.nodes);
        Ok(script::write(&file, nodes, schedule)?)
    }

    fn is_slow(&self) -> bool {
        true
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let file = cluster_file(options)?;
        let reader = match file.spec()? {
            Some(SpecFiles {
                files,
                root,
                config,
            }) => {
                let spec = Spec::load(&Memory::new(files), &root, &config);
                Some(EventReader::new(
                    &mut spec.map_err(|error| error.render())?,
                    file.log_format()?,
                ))
            }
            None => None,
        };
        let nodes = file.nodes.unwrap_or(options.nodes);
        Ok(Box::new(Servers::start(file, nodes, reader)?))
    }
}

fn cluster_file(options: &Options) -> Result<ClusterFile, String> {
    match options.extra.get("cluster").map_or("", String::as_str) {
        "" => {
            Err("missing option `--cluster=FILE`: the file that describes the servers, such as redis.toml".to_owned())
        }
        path => ClusterFile::read(Path::new(path)),
    }
}

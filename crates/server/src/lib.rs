//! Unmodified servers as a modelfuzz target. A cluster file names their programs.
//!
//! Each server runs under the loader of `modelfuzz-loader`, which simulates its clock, threads,
//! network and disk. Only one process runs at a time, so a schedule decides everything that
//! happens. The cluster is formed once, and each execution starts from copies of its processes.
//!
//! This example sends a write to a cluster of Redis servers:
//!
//! ```no_run,ignore-aarch64
//! use modelfuzz_adapter::Target;
//! use modelfuzz_adapter::schedule::text::TextFormat;
//! use modelfuzz_server::Server;
//!
//! let mut options = Server.defaults();
//! options.extra.insert("cluster".into(), "targets/redis/cluster.toml".into());
//! let mut system = Server.system(&options)?;
//!
//! let mut events = Vec::new();
//! system.reset(&mut events);
//! let format = TextFormat::from(Server.operations(&options)?);
//! for choice in format.parse("call n1 set key=key1")?.0 {
//!     system.apply(choice, &mut events);
//! }
//! assert_eq!(system.setup_error(), None);
//! assert!(system.check().is_ok());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `docs/servers.md` describes cluster files and the sandbox.
//!
//! | module | content |
//! | --- | --- |
//! | `config` | reads cluster files |
//! | `workload` | sends the requests of clients, and reads the replies |
//! | `process` | starts, copies and ends the process of one server |
//! | `cluster` | connects the processes with a simulated network, clocks and disks |
//! | `system` | forms the cluster, and applies the choices of schedules |
//! | `debug` | explains why a server has ended, and writes its stacks and files |
//!
//! The crate needs x86_64 Linux with glibc. It is empty on all other systems and processors.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod cluster;
mod config;
mod debug;
mod process;
mod system;
mod workload;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::operation::Operations;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::schedule::fault::FaultTable;
use modelfuzz_adapter::{Api, Options, Owner, SpecFiles, Target, TargetError, Variant};
use modelfuzz_tla::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_validate::EventReader;

use config::changes::{self, Changes};
use config::{ClusterFile, left_out};
use system::Servers;

/// The target `server`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Server;

/// The option that names the cluster file.
const CLUSTER: &str = "cluster";

/// One line of help for each option that only this target has.
const OPTION_HELP: [(&str, &str); 4] = [
    (
        CLUSTER,
        "the file that describes the servers, such as redis.toml",
    ),
    changes::OPTIONS[0],
    changes::OPTIONS[1],
    changes::OPTIONS[2],
];

/// The spec of a cluster without a spec of its own. Its states are only coverage.
const SPEC: &str = include_str!("../Servers.tla");

impl Target for Server {
    fn name(&self) -> &'static str {
        "server"
    }

    fn defaults(&self) -> Options {
        let extra = OPTION_HELP.map(|(name, _)| (name.to_owned(), String::new()));
        Options {
            choices: 60,
            extra: extra.into(),
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &OPTION_HELP
    }

    fn schedule_may_set(&self, _: &str) -> bool {
        // The cluster file and its variables name programs. The other options hide failures.
        false
    }

    fn owner(&self) -> Owner {
        Owner::Modelfuzz
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let file = cluster_file(options)?;
        if let Some(files) = file.spec()? {
            return Ok(files);
        }

        let count = file.node_count(options.nodes)?;
        let nodes: Vec<String> = (1..=count).map(|node| format!("n{node}")).collect();
        let config = format!(
            "INIT Init\nNEXT Next\nCONSTANTS Nil = Nil Node = {{{}}}\nVIEW View",
            nodes.join(", ")
        );
        Ok(SpecFiles::new(
            [("Servers.tla", SPEC)],
            "Servers.tla",
            ("Servers.cfg", config.as_str()),
        ))
    }

    fn api(&self, options: &Options) -> Result<Option<Api>, TargetError> {
        Ok(cluster_file(options)?.api()?)
    }

    fn operations(&self, options: &Options) -> Result<Operations, TargetError> {
        // Some commands only convert schedules, and need no cluster file.
        if options.extra_or(CLUSTER, "").is_empty() {
            return Ok(Operations::default());
        }
        Ok(cluster_file(options)?.plans.operations.clone())
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["Crash", "Restart"]
    }

    fn unused_choices(&self, options: &Options) -> Vec<Kind> {
        let mut unused = vec![Kind::Duplicate, Kind::Write, Kind::Read];

        // `system` reports an error in the file.
        if let Ok(file) = cluster_file(options) {
            if !left_out::may_go_down(&file.left_out, &file.optional_choices()) {
                unused.push(Kind::Restart);
            }

            let faults = self
                .faults()
                .rows()
                .map(|(position, _)| Kind::Fault(position));
            let optional = file.optional_choices();
            unused.extend(faults.filter(|kind| !optional.contains(kind)));
        }
        unused
    }

    fn left_out_choices(&self, options: &Options) -> Vec<Kind> {
        cluster_file(options).map_or(Vec::new(), |file| file.left_out.kinds)
    }

    fn left_out_variants(&self, options: &Options) -> Vec<Variant> {
        cluster_file(options).map_or(Vec::new(), |file| file.left_out.variants)
    }

    fn ignored_failures(&self, options: &Options) -> Vec<String> {
        cluster_file(options).map_or(Vec::new(), |file| file.ignore)
    }

    fn faults(&self) -> FaultTable {
        system::fault_table()
    }

    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }

    fn ticks_deliver_messages(&self) -> bool {
        true
    }

    fn is_slow(&self) -> bool {
        true
    }

    fn detects_hangs(&self) -> bool {
        true
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let file = cluster_file(options)?;
        let nodes = file.node_count(options.nodes)?;
        let reader = event_reader(&file)?;

        Ok(Box::new(Servers::start(file, nodes, reader)?))
    }
}

fn cluster_file(options: &Options) -> Result<ClusterFile, String> {
    match options.extra.get(CLUSTER) {
        Some(path) if !path.is_empty() => ClusterFile::read(path, &Changes::new(options)?),
        _ => Err(format!(
            "missing option `--{CLUSTER}=FILE`: the file that describes the servers"
        )),
    }
}

/// Returns the reader for the output of the servers, if the cluster has a spec.
fn event_reader(file: &ClusterFile) -> Result<Option<EventReader>, String> {
    let Some(spec) = file.spec()? else {
        return Ok(None);
    };

    let mut spec = Spec::load(&Memory::new(spec.files), &spec.root, &spec.config)
        .map_err(|error| error.render())?;

    let definitions = spec.definitions();
    for plan in &file.plans.status {
        if !definitions.iter().any(|known| *known.name == plan.name) {
            return Err(format!(
                "{}: the spec has no action for this status request\n\
                 help: define `{}(i, result)` in the spec",
                plan.place, plan.name
            ));
        }
    }
    Ok(Some(EventReader::new(&mut spec, file.log_format()?)))
}

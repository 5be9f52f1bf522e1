//! Unmodified servers as a modelfuzz target. A cluster file names their programs.
//!
//! Each server runs under `modelfuzz-loader`, which simulates its clock, threads, network and disk.
//! Only one process runs at a time, so a schedule decides everything that happens. The cluster is
//! bootstrapped once, and each execution starts from copies of its processes.
//!
//! This example sends a write to a cluster of Redis servers:
//!
//! ```no_run,ignore-aarch64
//! use modelfuzz_core::Target;
//! use modelfuzz_core::schedule::text::TextFormat;
//! use modelfuzz_server::Server;
//!
//! let mut options = Server.defaults();
//! options.extra.insert("cluster".into(), "targets/servers/redis/cluster.toml".into());
//! let mut system = Server.system(&options)?;
//!
//! let mut events = Vec::new();
//! system.reset(&mut events);
//! let format = TextFormat::of(&Server, &options)?;
//! for choice in format.parse("call n1 set key=key1")?.0 {
//!     system.apply(choice, &mut events);
//! }
//! assert_eq!(system.setup_error(), None);
//! assert!(system.check().is_ok());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `docs/guides/servers.md` introduces cluster files, and `docs/reference/server-environment.md`
//! describes the sandbox.
//!
//! | Module | Content |
//! | --- | --- |
//! | `config` | reads cluster files, and opens their images |
//! | `workload` | sends the requests of clients, and reads the replies |
//! | `process` | starts, copies and ends the process of one server |
//! | `cluster` | connects the processes with a simulated network, clocks and disks |
//! | `system` | forms the cluster, and applies the choices of schedules |
//! | `search` | supplies the schedulers, features and search settings for servers |
//! | `functions` | lists the functions of executables, for function coverage |
//! | `draft` | runs a command once, and proposes a cluster file |
//! | `debug` | explains why a server has crashed, and writes its stacks and files |
//! | `filter_watchdog` | stops a jq filter that exhausts the stack, memory or time |
//!
//! This crate requires x86_64 Linux with glibc, and is empty on other platforms.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod cluster;
mod config;
mod debug;
mod draft;
mod filter_watchdog;
mod functions;
mod process;
mod search;
mod system;
mod workload;

use modelfuzz_core::observation::declared;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::search::SearchPolicy;
use modelfuzz_core::system::System;
use modelfuzz_core::{
    Description, Options, Owner, Profile, Runtime, SpecFiles, Target, TargetError, TargetOption,
};

use config::changes::{self, Changes};
pub use config::images::open as open_image;
pub use config::roles::is_role_name;
pub use config::schema::{SCHEMA, SCHEMA_FILE};
use config::{ClusterFile, disabled};
pub use draft::{Container, Containers, Draft, DraftError, literal_array, literal_string};
use search::ServerPolicy;
use system::{Servers, obligations};
pub use workload::test_directory::MOUNT as TEST_DIRECTORY;

/// The `server` target.
#[derive(Clone, Copy, Debug, Default)]
pub struct Server;

/// The option that names the cluster file.
const CLUSTER: &str = "cluster";

/// The default spec for clusters that have none. It only provides coverage.
const SPEC: &str = include_str!("../Servers.tla");

impl Target for Server {
    fn name(&self) -> &'static str {
        "server"
    }

    fn description(&self) -> Description {
        // No schedule may set these options. The cluster file and its variables name programs, and
        // the other options hide failures.
        let help = "cluster file that describes the servers, such as redis.toml";
        let mut options = vec![TargetOption::new(CLUSTER, "", help).file()];
        options.extend(changes::OPTIONS);

        let mut defaults = Options::default();
        defaults.max_choices = 60;

        Description {
            defaults,
            options,
            injected_bugs: &[],
            faults: system::fault_table(),
            runtime: Runtime::Processes,
            owner: Owner::Modelfuzz,
            statics: None,
            watchdog: Some(filter_watchdog::WATCHDOG),
        }
    }

    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        // Some commands only convert schedules, and need no cluster file.
        if options.extra_or(CLUSTER, "").is_empty() {
            return Ok(Profile::default());
        }

        let file = cluster_file(options)?;
        let mut ignored_events = vec!["Crash", "Restart"];
        if file.faults.max_corrupted_nodes > 0 {
            ignored_events.push(cluster::machines::DAMAGE);
        }

        let machines = file.machines(file.node_count(options.nodes)?);
        Ok(Profile {
            machine_names: machines.into_iter().map(|it| it.name).collect(),
            fixed_nodes: file.nodes.and_then(|nodes| nodes.try_into().ok()),
            operations: file.plans.operations.clone(),
            settings: file.settings.iter().map(|it| it.option(&file)).collect(),
            api: file.api()?,
            ignored_fields: None,
            observe: Some(declared),
            ignored_events,
            source: file.source.text().into_bytes(),
            matching: Default::default(),
            liveness: file.liveness(),
            unused: unused_choices(&file),
            has_generic_spec: file.check.spec.is_none(),
            has_fault_budget: false,
            has_invariants: false,
            needs_new_threads: false,
            call_filter: None,
            assertions: None,
            required: file.check.require.clone(),
            obligations: obligations::of(&file, options)?,
            definitions: [(Profile::CLUSTER_FILE.to_owned(), file.source.rest.clone())].into(),
            waivers: file.waivers().collect(),
            disabled: file.disabled,
            known_failures: file.suppressions.entries.clone(),
            directory: file.directory,
        })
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

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let file = cluster_file(options)?;
        let nodes = file.node_count(options.nodes)?;

        Ok(Box::new(Servers::start(file, nodes)?))
    }

    fn search_policy(&self, profile: &Profile) -> Option<Box<dyn SearchPolicy>> {
        Some(Box::new(ServerPolicy::new(profile)))
    }
}

/// Lists the kinds of choice that have no effect on the servers of a cluster file.
fn unused_choices(file: &ClusterFile) -> Vec<ChoiceKind> {
    let mut unused = vec![ChoiceKind::Duplicate];
    if file.plans.operations.is_empty() {
        unused.push(ChoiceKind::Call);
    }
    if !disabled::may_go_down(&file.disabled, &file.optional_choices()) {
        unused.push(ChoiceKind::Restart);
    }

    let optional = file.optional_choices();
    let faults = system::fault_table()
        .rows()
        .map(|(position, _)| ChoiceKind::Fault(position));
    unused.extend(faults.filter(|kind| !optional.contains(kind)));
    unused
}

fn cluster_file(options: &Options) -> Result<ClusterFile, String> {
    match options.extra.get(CLUSTER) {
        Some(path) if !path.is_empty() => ClusterFile::read(path, &Changes::new(options)?),
        _ => Err(format!(
            "missing option `--{CLUSTER}=FILE`: the file that describes the servers"
        )),
    }
}

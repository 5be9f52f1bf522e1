//! The tables of a cluster file, as the user writes them.
//!
//! The doc comments here and in `workload::tables` become the JSON Schema and the reference page.
//! Every key needs an `Example:` line. After a change, regenerate both files:
//!
//! ```text
//! UPDATE_REFERENCE=1 cargo test -p modelfuzz-server --lib reference
//! ```

use std::collections::BTreeMap;
use std::num::{NonZeroU8, NonZeroU16, NonZeroUsize};
use std::path::PathBuf;
use std::rc::Rc;

use modelfuzz_core::Disabled;
use modelfuzz_image::Image;
use serde::Deserialize;
use toml::value::Datetime;

use super::Source;
use super::known_failures::Suppressions;
use super::settings::Setting;
use super::time::Milliseconds;
use crate::workload::protocol::Protocol;
#[cfg(test)]
use crate::workload::tables::shapes;
use crate::workload::test_directory::TestDirectory;
use crate::workload::{Entries, Entry, Plans, Saved};

/// A cluster file describes the servers to test, the requests that clients send and the properties
/// to check. Only a command or an image is required.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct ClusterFile {
    /// One or more cluster files in the same directory to inherit from. Tables and roles are merged
    /// key by key, whereas arrays and other named entries, such as an operation, are replaced as a whole.
    ///
    /// Example: `extends = "cluster.toml"`
    #[cfg_attr(test, schemars(with = "Option<shapes::Names>"))]
    extends: Option<toml::Value>,

    /// The number of nodes, named n1, n2 and so on. A different `--nodes` is an error. If omitted,
    /// it is the number of servers in `roles`, or else `--nodes`.
    ///
    /// Example: `nodes = 5`
    #[cfg_attr(test, schemars(range(min = 1, max = super::MAX_NODES)))]
    pub nodes: Option<i64>,

    /// Default values for `{var.NAME}` placeholders. A variable with an array of values is a
    /// setting that each schedule chooses. `--set=NAME=VALUE` overrides either kind.
    ///
    /// Example: `variables = { program = "etcd", snapshots = [100000, 5] }`
    #[cfg_attr(test, schemars(with = "BTreeMap<String, shapes::Variable>"))]
    variables: Entries,

    /// The process that runs on every node without a role. Roles inherit these keys.
    pub server: Server,

    /// The different kinds of machine in the cluster. A role also accepts every key of `[server]`,
    /// and inherits those that it omits. Its servers are numbered in the order of the file, after
    /// any nodes without a role. A role that replaces `command` or `image` does not inherit the
    /// corresponding upgrade.
    ///
    /// Example: `roles.sentinel = { count = 3, command = ["redis-sentinel", "sentinel.conf"] }`
    pub roles: BTreeMap<String, Role>,

    /// How the cluster is formed. This happens once, and every execution starts from a copy of the
    /// result.
    pub bootstrap: Bootstrap,

    /// How clients talk to the servers.
    pub client: Client,

    /// The faults to inject. Crashes, power failures, partitions, message loss, reordering, node
    /// suspension and client connection faults are enabled by default.
    pub faults: Faults,

    /// Simulated time. `modelfuzz check-target` measures the cluster and proposes durations.
    pub time: Time,

    /// The properties to check. Crashes, hangs and unexpected exits are always reported.
    pub check: Check,

    /// The operations that clients call. An entry is a table, or just the value of its `request`.
    /// The corpus refers to operations by position, so add new ones at the end.
    ///
    /// Example: `operations.get = "GET {key}"`
    #[cfg_attr(test, schemars(with = "BTreeMap<String, shapes::Operation>"))]
    pub operations: Entries,

    /// The domains of operation arguments: `"key"` (one of two keys), `"fresh"` (a number unique to
    /// the call), `"node"`, an array of values, or a table that refers to an earlier result. The
    /// arguments `key` and `value` are predefined as `"key"` and `"fresh"`.
    ///
    /// Example: `arguments.mode = ["FORCE", "TAKEOVER"]`
    #[cfg_attr(test, schemars(with = "BTreeMap<String, shapes::Argument>"))]
    pub arguments: Entries,

    /// Rules for parts of requests. Each `{NAME}` in a request becomes one of the rule's
    /// alternatives, which may use further rules. A table stands for a value from an earlier reply.
    ///
    /// Example: `grammar.expiry = ["EX {(1|600)}", "KEEPTTL"]`
    #[cfg_attr(test, schemars(with = "BTreeMap<String, shapes::Rule>"))]
    pub grammar: Entries,

    /// Requests that poll the servers after every choice. The result's fields are compared with the
    /// spec's variables, unless the spec has an action `NAME(i, result)` to receive changed results.
    /// An entry is a table, or just the value of its `request`.
    ///
    /// Example: `status.Digest = "DEBUG DIGEST"`
    #[cfg_attr(test, schemars(with = "BTreeMap<String, shapes::Status>"))]
    pub status: Entries,

    /// Failures to count instead of report. Each entry needs a `reason` and exactly one of the
    /// other keys. A run ends by listing how many executions matched each entry.
    ///
    /// Example: `known_failures.empty_log = { signature = "EOFException", reason = "ZOOKEEPER-2332" }`
    pub known_failures: BTreeMap<String, KnownFailureTable>,

    /// Obligations that a run may leave unchecked, each with the reason. A name covers all its
    /// parts, and `*` matches any one component.
    ///
    /// Example: `waivers."replicas/*/n3" = "n3 is a witness, and stores no data."`
    pub waivers: BTreeMap<String, String>,

    /// The choices that `faults.disable` rules out.
    #[serde(skip)]
    pub disabled: Disabled,
    /// The validated known failures, including those from the command line.
    #[serde(skip)]
    pub suppressions: Rc<Suppressions>,
    /// The validated requests.
    #[serde(skip)]
    pub plans: Rc<Plans>,
    /// The commands in `client.test_directory`.
    #[serde(skip)]
    pub tests: Option<Rc<TestDirectory>>,
    /// The variables that schedules choose.
    #[serde(skip)]
    pub settings: Vec<Setting>,
    /// The values of the variables in the current configuration.
    #[serde(skip)]
    pub values: Saved,
    /// The unpacked images, by the value of their keys.
    #[serde(skip)]
    pub images: BTreeMap<String, Rc<Image>>,
    /// The directory that contains the file.
    #[serde(skip)]
    pub directory: PathBuf,
    #[serde(skip)]
    pub source: Rc<Source>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Server {
    /// The server's program and arguments. It must accept clients on `{port}`. With an image,
    /// these words follow its entry point, and replace its command.
    ///
    /// Example: `command = ["redis-server", "--port", "{port}"]`
    pub command: Vec<String>,

    /// The command that a node switches to when the `upgrade` fault restarts it.
    ///
    /// Example: `upgrade_command = ["{here}/v2/server", "--port={port}"]`
    pub upgrade_command: Vec<String>,

    /// The container image to run instead of the host's programs: the path of an OCI image layout,
    /// a `docker save` archive or an unpacked root directory. `PATH:TAG` selects one of several
    /// images. A root directory has no entry point.
    ///
    /// Example: `image = "images/etcd.tar"`
    pub image: Option<String>,

    /// The image that a node switches to when the `upgrade` fault restarts it.
    ///
    /// Example: `upgrade_image = "images/etcd-next.tar"`
    pub upgrade_image: Option<String>,

    /// The words that replace the image's entry point.
    ///
    /// Example: `entrypoint = ["/bin/sh", "-c"]`
    pub entrypoint: Option<Vec<String>>,

    /// The directory in which servers start. If omitted, it is the image's working directory, or
    /// else the data directory.
    ///
    /// Example: `working_directory = "/data"`
    pub working_directory: Option<String>,

    /// Further directories that servers may write to. They are on the node's simulated disk, like
    /// the volumes that an image declares, and start with the image's files.
    ///
    /// Example: `volumes = ["/var/lib/etcd"]`
    pub volumes: Vec<String>,

    /// The port for clients, which is the value of `{port}`. If no server has one, n1 has port 7001,
    /// n2 has 7002, and so on. If only some roles have one, the others get no requests.
    ///
    /// Example: `port = 2379`
    pub port: Option<NonZeroU16>,

    /// Environment variables for the servers and the client program. Neither inherits your own
    /// environment.
    ///
    /// Example: `environment.GOMAXPROCS = "2"`
    pub environment: BTreeMap<String, String>,

    /// Files and directories to copy to every node. Each key is a destination, absolute or in the
    /// data directory, and its value is the source. Node placeholders are expanded in text files,
    /// except after a `$`.
    ///
    /// Example: `files."server.conf" = "template.conf"`
    pub files: BTreeMap<String, String>,

    /// Whether `files` are copied without expanding placeholders.
    ///
    /// Example: `literal_files = true`
    pub literal_files: bool,

    /// Unsupported system calls that may fail without stopping the run. Copy the names from the
    /// error message.
    ///
    /// Example: `allow_unsupported = ["ptrace"]`
    pub allow_unsupported: Vec<String>,

    /// Whether a restart repeats the server's whole startup, instead of resuming a snapshot taken
    /// partway through. This is slower, but avoids a wall clock jump during startup.
    ///
    /// Example: `cold_restart = true`
    pub cold_restart: bool,

    /// Whether to log every system call in the server's output.
    ///
    /// Example: `trace_syscalls = true`
    pub trace_syscalls: bool,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Role {
    /// A server is a node, and suffers faults. A job runs once during the bootstrap, and must exit
    /// with code 0. A client starts at the end of the bootstrap if it has a `command` or an
    /// `entrypoint`. The first client also runs shell commands, test commands and `client.command`.
    /// Jobs and clients inherit neither `command` nor `entrypoint`.
    ///
    /// Example: `kind = "job"`
    pub kind: RoleKind,

    /// The number of machines. A single one has the role's name, and several are numbered from 1, as
    /// in `store1`. These names are also host names.
    ///
    /// Example: `count = 3`
    pub count: NonZeroU8,

    /// The roles that must be ready before this one first starts. A job is ready when it has exited.
    /// A server is ready when it listens on its `port`, or on any TCP port if it has none, and after
    /// 60 seconds at the latest.
    ///
    /// Example: `after = ["etcd"]`
    pub after: Vec<String>,

    /// How much longer the role waits before its first start.
    ///
    /// Example: `start_delay = "10s"`
    pub start_delay: Milliseconds,

    /// Further names under which other machines find the role. If it has a single machine, the
    /// first name is that machine's own host name.
    ///
    /// Example: `host_names = ["db.internal"]`
    pub host_names: Vec<String>,

    // The user writes these keys in the role itself, and `source::inherit` moves them here.
    #[cfg_attr(test, schemars(flatten))]
    pub server: Server,

    /// The key in `roles`, which is empty for a machine without a role.
    #[serde(skip)]
    pub name: String,
    /// Whether the role starts a program of its own, which a client need not do.
    #[serde(skip)]
    pub has_program: bool,
}

impl Default for Role {
    fn default() -> Role {
        Role {
            kind: RoleKind::Server,
            count: NonZeroU8::MIN,
            after: Vec::new(),
            start_delay: Milliseconds(0),
            host_names: Vec::new(),
            server: Server::default(),
            name: String::new(),
            has_program: true,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(serde::Serialize, schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum RoleKind {
    Server,
    Job,
    Client,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Bootstrap {
    /// A command that initialises each data directory before the server first starts.
    ///
    /// Example: `init_command = ["initdb", "--pgdata=data"]`
    pub init_command: Vec<String>,

    /// The requests that form the cluster, in order. Each begins with its recipients: `n1`,
    /// `n1,n3`, `n2-n6`, a role or `all`. A failed request is retried for up to 60 simulated
    /// seconds.
    ///
    /// Example: `requests = ["n2,n3 REPLICAOF 127.0.0.1 {port.n1}"]`
    #[cfg_attr(test, schemars(with = "Vec<shapes::Step>"))]
    pub requests: Vec<Entry>,

    /// How long the cluster runs undisturbed after the last request.
    ///
    /// Example: `settle_time = "36s"`
    pub settle_time: Milliseconds,

    /// Requests sent at the start of every execution without waiting for a reply, so that faults
    /// can interrupt them.
    ///
    /// Example: `async_requests = ["n3 RAFT.CLUSTER JOIN 127.0.0.1:{port.n1}"]`
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub async_requests: Vec<Entry>,

    /// Nodes or roles that stay down until the `join` fault starts them. They count towards `nodes`.
    ///
    /// Example: `spare_nodes = ["n4"]`
    pub spare_nodes: Vec<String>,
}

impl Default for Bootstrap {
    fn default() -> Bootstrap {
        Bootstrap {
            init_command: Vec::new(),
            requests: Vec::new(),
            settle_time: Milliseconds(3000),
            async_requests: Vec::new(),
            spare_nodes: Vec::new(),
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Client {
    /// The protocol that the built-in clients speak.
    ///
    /// Example: `protocol = "http"`
    pub protocol: Protocol,

    /// The gRPC services: a protobuf descriptor set, or the executable of a Go server. If omitted,
    /// it is the program in `server.command`.
    ///
    /// Example: `descriptors = "api.pb"`
    pub descriptors: Option<String>,

    /// The nodes or roles that schedules call. If omitted, they call all nodes that have a port.
    ///
    /// Example: `called_nodes = ["n1"]`
    pub called_nodes: Vec<String>,

    /// Extra headers for every HTTP or gRPC request. A header can contain a value that the bootstrap
    /// saves, or a rule for a value from an earlier reply. It is omitted until there is one.
    ///
    /// Example: `headers.Authorization = "Basic YTpi"`
    pub headers: BTreeMap<String, String>,

    /// A client program to use instead of the built-in clients. It runs inside the simulation, and
    /// exchanges JSON lines with modelfuzz on its standard input and output.
    ///
    /// Example: `command = ["python3", "{here}/client.py"]`
    pub command: Vec<String>,

    /// A directory in the layout of Antithesis's Test Composer. Each test command becomes an
    /// operation. If the first client role has an image, an absolute path refers to that image.
    ///
    /// Example: `test_directory = "test/v1"`
    pub test_directory: Option<PathBuf>,

    /// A regular expression for replies that guarantee the request had no effect. After any other
    /// error, the outcome is unknown.
    ///
    /// Example: `definite_errors = "^(READONLY|LOADING)"`
    pub definite_errors: Option<String>,

    /// A regular expression for replies that look successful, but leave the outcome unknown.
    ///
    /// Example: `indefinite_errors = "^busy"`
    pub indefinite_errors: Option<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Faults {
    /// Faults to inject besides the default ones.
    ///
    /// Example: `enable = ["crash-at", "tear", "clock-jump"]`
    #[cfg_attr(test, schemars(extend("items" = { "enum": super::fault_names() })))]
    pub enable: Vec<String>,

    /// Faults, fault variants, operations and groups that the search must not use. The entries
    /// `check.replicas` and `check.restart` turn off these checks. `--disable` adds to this list.
    ///
    /// Example: `disable = ["crash lose", "partition"]`
    pub disable: Vec<String>,

    /// How many nodes the `corrupt` and `replace-disk` faults may affect in one execution.
    ///
    /// Example: `max_corrupted_nodes = 1`
    pub max_corrupted_nodes: u8,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Time {
    /// How long the whole cluster runs during one `tick` of a schedule.
    ///
    /// Example: `per_tick = "250ms"`
    pub per_tick: Milliseconds,

    /// How long a `timeout` choice suspends a node before its overdue timers fire.
    ///
    /// Example: `per_timeout = "10s"`
    pub per_timeout: Milliseconds,

    /// The date at which the wall clocks start, between 1980 and 2099. Certificates must be valid
    /// on that day. If omitted, the clocks start on 14 November 2023.
    ///
    /// Example: `start_date = 2030-01-31`
    #[cfg_attr(test, schemars(with = "Option<String>", extend("format" = "date")))]
    pub start_date: Option<Datetime>,
}

impl Default for Time {
    fn default() -> Time {
        Time {
            per_tick: Milliseconds(500),
            per_timeout: Milliseconds(1000),
            start_date: None,
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, expecting = "a table")]
pub(crate) struct Check {
    /// The API spec that client histories are checked against: the name of a built-in spec, or a
    /// `.tla` or `.qnt` file.
    ///
    /// Example: `api = "KeyValue"`
    pub api: Option<String>,

    /// The consistency model that the servers promise.
    ///
    /// Example: `consistency = "sequential"`
    #[cfg_attr(test, schemars(extend(
        "enum" = ["linearizable", "sequential"],
        "default" = modelfuzz_core::Consistency::default().to_string(),
    )))]
    pub consistency: Option<String>,

    /// The spec that log events and status results are validated against.
    ///
    /// Example: `spec = "Raft.tla"`
    pub spec: Option<PathBuf>,

    /// The TLC configuration for `spec`. If omitted, it is the `.cfg` file with the spec's name.
    ///
    /// Example: `spec_config = "FourNodes.cfg"`
    pub spec_config: Option<PathBuf>,

    /// The file that maps log lines to events, as for `modelfuzz validate`. If omitted, log lines
    /// are read as JSON events, or ignored if there are status requests.
    ///
    /// Example: `log_format = "log.toml"`
    pub log_format: Option<PathBuf>,

    /// Whether all nodes must converge on the same answer to every read with `compare = true`.
    ///
    /// Example: `replicas = true`
    pub replicas: bool,

    /// An operation whose result names the data that a node holds. Only nodes with equal results
    /// are replicas of each other, and a node whose result is `null` has no replicas.
    ///
    /// Example: `shard = "shard_id"`
    pub shard: Option<String>,

    /// How all nodes can go down together without changing the answer to any read with
    /// `compare = true`: after SIGTERM, after SIGKILL, or in a power failure.
    ///
    /// Example: `restart = "crash keep"`
    pub restart: Option<Restart>,

    /// The parts of answers that may differ. Each entry is a jq path that starts with an operation,
    /// or with `.[]` for all of them. `modelfuzz check-target` proposes entries.
    ///
    /// Example: `ignore = [".[].header.member_id", ".lease_time_to_live.TTL", ".status"]`
    pub ignore: Vec<String>,

    /// The lists in answers whose order may differ, written as in `ignore`.
    ///
    /// Example: `sort = [".lease_leases.leases", ".smembers"]`
    pub sort: Vec<String>,

    /// Spec actions and `sometimes` assertions that must occur at least once. Otherwise the run's
    /// verdict is "unknown".
    ///
    /// Example: `require = ["BecomeLeader"]`
    pub require: Vec<String>,

    /// Whether the cluster must stay available while a minority of nodes is down or partitioned.
    ///
    /// Example: `tolerates_minority = true`
    pub tolerates_minority: bool,

    /// The operations that must succeed in the stable phase, after all faults have healed. If
    /// omitted, modelfuzz picks a write and a read.
    ///
    /// Example: `stable_calls = ["enqueue", "drain"]`
    pub stable_calls: Option<Vec<String>>,

    /// How many rounds of eight ticks each goal of the stable phase should need. Set it if your
    /// servers recover slowly.
    ///
    /// Example: `stable_rounds = 5`
    pub stable_rounds: Option<NonZeroUsize>,
}

/// The choice with which `check.restart` takes each node down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(serde::Serialize, schemars::JsonSchema))]
pub(crate) enum Restart {
    #[serde(rename = "stop")]
    Stop,
    #[serde(rename = "crash keep")]
    Kill,
    #[serde(rename = "crash lose")]
    PowerFailure,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct KnownFailureTable {
    /// Why the failure is acceptable, or where the bug is tracked.
    ///
    /// Example: `reason = "A removed member shuts itself down."`
    pub reason: String,

    /// A substring of the failure signature, which is the text after `failure:`. A match ends the
    /// execution, but not the run, and `replay` still reports it.
    ///
    /// Example: `signature = "invariant: Durable"`
    pub signature: Option<String>,

    /// A regular expression for a log line after which the process may exit. The exit counts as a
    /// crash, and the execution continues.
    ///
    /// Example: `exit_after = "has been permanently removed"`
    pub exit_after: Option<String>,

    /// Like `exit_after`, but allows the process to call `abort`.
    ///
    /// Example: `abort_after = "Will never receive state"`
    pub abort_after: Option<String>,

    /// A regular expression for an uncaught Java exception, or for the line that names its thread.
    /// It also applies to an uncaught error in a client program's thread. The execution continues.
    ///
    /// Example: `exception = "InterruptedException"`
    pub exception: Option<String>,
}

//! Runs a command or a set of containers once, and drafts a cluster file for them.

use std::fmt;
use std::path::{Path, PathBuf};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_loader::protocol::{MILLISECOND, SECOND, START};
use regex_lite::Regex;

use crate::cluster::Cluster;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::config::ClusterFile;
use crate::config::schema::SCHEMA_FILE;
use crate::config::template::escape_placeholders;
use crate::config::time::Milliseconds;
use crate::config::volumes::directory_of;
use crate::system::start::start;

/// The node whose ports are examined.
const FIRST: NodeId = NodeId(0);

/// How long to wait for a server to start listening.
const TIMEOUT: i64 = 60 * SECOND;

/// The time allowed after that for opening more ports and electing a leader.
const SETTLE: i64 = 3 * SECOND;

/// A request that draws a reply, if only an error, in every built-in text protocol.
const REQUEST: &[u8] = b"GET / HTTP/1.0\r\n\r\n";

/// The example read for HTTP. Unless a 404 counts as a result, a lost key goes unnoticed.
const HTTP_GET: &str = r#"{ request = "GET /{key}", expected_errors = "^404", result = "if $status == 404 then null else . end" }"#;

/// The maximum number of volumes that a draft adds, each after a failed start.
const MAX_NEW_VOLUMES: usize = 16;

/// The step after an import.
const CHOOSE_CHECKS: &str = "Uncomment the checks in `[check]` that your system should pass.";

/// The servers of a cluster file, as far as they are known before they have run.
#[derive(Clone, Debug, Default)]
pub struct Containers {
    /// The number of nodes.
    pub nodes: u8,
    /// The lines of the `[server]` table, except for `volumes` and `port`.
    pub keys: String,
    /// The value of `server.volumes`.
    pub volumes: Vec<String>,
    /// The ports that are meant for clients, with the likeliest first.
    pub ports: Vec<u16>,
}

impl Containers {
    /// Returns the start of a cluster file.
    pub fn text(&self) -> String {
        let mut text = format!("nodes = {}\n\n[server]\n", self.nodes);
        if let Some(port) = self.ports.first() {
            text += &format!("port = {port}\n");
        }
        if !self.volumes.is_empty() {
            // An image chooses these paths by writing to them.
            let volumes = Vec::from_iter(self.volumes.iter().map(|it| escape_placeholders(it)));
            text += &format!("volumes = {}\n", to_toml(&volumes));
        }
        text + &self.keys
    }
}

/// A starter cluster file.
#[derive(Debug)]
pub struct Draft {
    /// The keys that start the servers.
    servers: String,
    /// Whether the server's client port is `{port}`.
    has_port: bool,
    directory: PathBuf,
    nodes: u8,
    listener: Option<Listener>,
    /// A sentence describing the server's ports and startup time.
    pub summary: String,
}

/// The reason why a command could not be turned into a cluster file.
#[derive(Debug)]
pub enum DraftError {
    /// The command is not a valid `server.command`.
    Command(String),
    /// The server did not start in the simulation. The message includes its output.
    Start(String),
}

impl fmt::Display for DraftError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (DraftError::Command(message) | DraftError::Start(message)) = self;
        f.write_str(message)
    }
}

impl std::error::Error for DraftError {}

/// How a server behaved at startup.
struct Observation {
    /// The time until the first listener, in milliseconds. It is 0 without a listener.
    start_time: i64,
    /// Ordered with the most likely client port first.
    listeners: Vec<Listener>,
}

#[derive(Clone, Copy, Debug)]
struct Listener {
    port: u16,
    /// The value for `client.protocol`, if the reply was recognised.
    protocol: Option<&'static str>,
}

impl Draft {
    /// Runs a command under the loader, and drafts a cluster file with the given name and
    /// directory. The directory must be absolute.
    ///
    /// # Errors
    ///
    /// Fails if the command has an invalid placeholder, or the server does not start or makes an
    /// unsupported call.
    pub fn new(command: &[String], directory: &Path, name: &str) -> Result<Draft, DraftError> {
        let mut command = command.to_vec();
        for argument in command.iter_mut().skip(1) {
            *argument = with_directory(argument, directory);
        }
        let nodes = node_count(&command);

        let text = format!(
            "server.command = {}\nbootstrap.settle_time = '0s'",
            to_toml(&command)
        );
        let file = ClusterFile::from_text(&text, directory).map_err(DraftError::Command)?;
        file.node_count(nodes).map_err(DraftError::Command)?;

        let observation = observe(&file, nodes, &SetupErrors::default()).map_err(|error| {
            DraftError::Start(format!(
                "{error}\n\
                 help: the server starts in an empty data directory, and `{{here}}` is the current \
                 directory. If it needs `server.files`, `bootstrap.init_command` or other keys, \
                 create {name} by hand, starting with:\n  \
                 [server]\n  \
                 command = {}",
                to_toml(&command)
            ))
        })?;

        let listener = observation.listeners.first();
        if let Some(listener) = listener {
            use_port_placeholder(&mut command, listener.port);
        }

        let servers = format!(
            "nodes = {nodes}\n\n[server]\ncommand = {}\n",
            to_toml(&command)
        );
        Ok(Draft {
            servers: servers + &observation.durations(),
            has_port: has_port_placeholder(&command),
            directory: directory.to_owned(),
            nodes,
            listener: listener.copied(),
            summary: observation.summary(),
        })
    }

    /// Runs containers, and adds a volume for each directory that they write to.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if a server does not start or makes an unsupported call.
    pub fn of_containers(containers: &mut Containers, directory: &Path) -> Result<Draft, String> {
        let mut attempts = 0;
        let observation = loop {
            let text = containers.text() + "[bootstrap]\nsettle_time = '0s'";
            let file = ClusterFile::from_text(&text, directory)?;
            file.node_count(containers.nodes)?;

            let setup_errors = SetupErrors::default();
            let result = observe(&file, containers.nodes, &setup_errors);
            let path = setup_errors.refused_write().unwrap_or_default();

            match directory_of(&path).map(str::to_owned) {
                Some(volume)
                    if attempts < MAX_NEW_VOLUMES && !containers.volumes.contains(&volume) =>
                {
                    containers.volumes.push(volume);
                    attempts += 1;
                }
                _ => break result?,
            }
        };

        let listener = observation.listeners.first();
        containers.ports = Vec::from_iter(listener.map(|listener| listener.port));
        Ok(Draft {
            servers: containers.text() + &observation.durations(),
            has_port: true,
            directory: directory.to_owned(),
            nodes: containers.nodes,
            listener: listener.copied(),
            summary: observation.summary(),
        })
    }

    /// Returns the content of the file with this name, and the change that the user should make
    /// first. Without an `imported` workload, the file gets example operations.
    pub fn text(&self, name: &str, imported: Option<&str>) -> (String, String) {
        let steps = self.next_steps(name, imported.is_some());
        let mut text = format!(
            "#:schema ./{SCHEMA_FILE}\n\n# {}\n#\n# Next steps:\n",
            self.summary
        );
        for (number, step) in (1..).zip(&steps) {
            text += &format!("# {number}. {step}\n");
        }

        let examples = workload(self.listener.and_then(|listener| listener.protocol));
        text += &format!("\n{}\n{}", self.servers, imported.unwrap_or(&examples));
        (text, steps[0].clone())
    }

    /// Sends some Redis commands to the first server, and returns their replies.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the server does not listen on `{port}`, or refuses one.
    pub fn ask(&self, requests: &[&str]) -> Result<Vec<Value>, String> {
        if self.listener.and_then(|listener| listener.protocol) != Some("redis") {
            return Err("the server does not speak the Redis protocol".to_owned());
        }

        let mut text = self.servers.clone();
        for (index, request) in requests.iter().enumerate() {
            text += &format!(
                "[[bootstrap.requests]]\nsend = 'n1 {request}'\nsave.reply{index} = '.'\n"
            );
        }

        let file = ClusterFile::from_text(&text, &self.directory)?;
        let started = start(&file, self.nodes, &[], &SetupErrors::default())?;
        let saved = &started.formed.clients.saved;
        (0..requests.len())
            .map(|index| saved.get(&format!("reply{index}"), FIRST))
            .collect()
    }

    fn next_steps(&self, name: &str, is_imported: bool) -> Vec<String> {
        let mut steps = Vec::new();
        match self.listener {
        None => steps.push("If the server has clients, make it listen on `{port}`.".to_owned()),
        Some(Listener { port, .. }) if !self.has_port => steps.push(format!(
            "Make the server listen on `{{port}}` instead of {port}, either in `command` or in a \
             configuration file listed in `server.files`."
        )),
        Some(_) => {}
    }

        steps.push(if is_imported {
            CHOOSE_CHECKS.to_owned()
        } else {
            "Adapt the operations at the end of the file, then uncomment them and `api`.".to_owned()
        });
        if self.nodes == 1 {
            steps.push("Set `nodes = 3`, and tell each `{node}` about the others. The hosts are n1, n2 and n3.".to_owned());
        }

        steps.push(format!(
            "Measure the durations in `[time]`: modelfuzz check-target server --cluster={name}"
        ));
        steps.push(format!(
            "Search for bugs: modelfuzz run server --cluster={name}"
        ));
        steps
    }
}

impl Observation {
    /// Returns the `[bootstrap]` and `[time]` tables.
    fn durations(&self) -> String {
        let settle = Milliseconds((self.start_time + SETTLE / MILLISECOND) as u32 / 100 * 100);
        let time = ClusterFile::default().time;
        format!(
            "\n\
             [bootstrap]\n\
             settle_time = \"{settle}\"\n\
             \n\
             [time]\n\
             per_tick = \"{}\"\n\
             per_timeout = \"{}\"\n",
            time.per_tick, time.per_timeout
        )
    }

    fn summary(&self) -> String {
        if self.listeners.is_empty() {
            let seconds = TIMEOUT / SECOND;
            return format!(
                "The server started, but did not listen on a TCP port within {seconds} seconds."
            );
        }

        let mut ports = Vec::new();
        for Listener { port, protocol } in &self.listeners {
            ports.push(format!(
                "port {port} ({})",
                protocol.unwrap_or("unknown protocol")
            ));
        }
        format!(
            "After {} ms of simulated time, the server listens on {}.",
            self.start_time,
            ports.join(", ")
        )
    }
}

fn observe(
    file: &ClusterFile,
    nodes: u8,
    setup_errors: &SetupErrors,
) -> Result<Observation, String> {
    // A setup error is the likely cause of any other error, so it is reported first.
    let observation = run_servers(file, nodes, setup_errors);
    setup_errors.check(observation.as_ref().err().map(String::as_str))?;
    observation
}

fn run_servers(
    file: &ClusterFile,
    nodes: u8,
    setup_errors: &SetupErrors,
) -> Result<Observation, String> {
    let mut started = start(file, nodes, &[], setup_errors)?;
    let cluster = &mut started.formed;

    let listens = |cluster: &Cluster| !cluster.listeners(FIRST).is_empty();
    cluster.operate_until(TIMEOUT, listens, &mut Trace::new());
    let mut start_time = 0;
    if listens(cluster) {
        start_time = (cluster.now() - START) / MILLISECOND;
    }

    cluster.operate(SETTLE, &mut Trace::new());
    cluster
        .check_running()
        .map_err(|error| error + &cluster.missing_features.advice())?;

    let mut listeners = Vec::new();
    for address in cluster.listeners(FIRST) {
        let reply = cluster.first_reply(FIRST, address, REQUEST);
        listeners.push(Listener {
            port: address.port(),
            protocol: protocol_of(&reply.map_err(describe_lost_control)?),
        });
    }
    let port = file.values.port(FIRST);
    listeners.sort_by_key(|listener| (listener.port != port, listener.protocol.is_none()));
    Ok(Observation {
        start_time,
        listeners,
    })
}

fn protocol_of(reply: &[u8]) -> Option<&'static str> {
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    match reply {
        _ if reply.starts_with(b"HTTP/") => Some("http"),
        [b'-', b'A'..=b'Z', .., b'\r', b'\n'] => Some("redis"),
        [_, ..] if reply.iter().all(is_text) => Some("lines"),
        _ => None,
    }
}

/// Puts `{here}` before the relative path of an existing file, as in `--config=server.conf`.
///
/// Directories are left alone, because the server may want to write to them.
fn with_directory(argument: &str, directory: &Path) -> String {
    let (option, path) = argument.split_at(argument.find('=').map_or(0, |index| index + 1));
    if path.starts_with('/') || !directory.join(path).is_file() {
        return argument.to_owned();
    }
    format!("{option}{{here}}/{}", path.trim_start_matches("./"))
}

/// Returns 1, unless the placeholders of a command show that it is meant for several nodes.
fn node_count(command: &[String]) -> u8 {
    let text = command.join(" ");
    let is_named = |number: &u8| text.contains(&format!("{{port.n{number}}}"));

    match (2..=9).rfind(is_named) {
        Some(last) => last,
        None if is_named(&1) || text.contains("{node}") || text.contains("{number}") => 3,
        None => 1,
    }
}

/// Replaces a port in the arguments with `{port}`, unless they already use this placeholder.
fn use_port_placeholder(command: &mut [String], port: u16) {
    if has_port_placeholder(command) {
        return;
    }

    let pattern = Regex::new(&format!("(^|[:= ]){port}($|[,/ ])")).expect("the pattern is valid");
    for argument in &mut command[1..] {
        *argument = pattern.replace_all(argument, "${1}{port}${2}").into_owned();
    }
}

fn has_port_placeholder(command: &[String]) -> bool {
    command.iter().any(|word| word.contains("{port}"))
}

/// Returns the client tables, with commented-out example operations.
fn workload(protocol: Option<&str>) -> String {
    let [set, get] = match protocol {
        Some("http") => [r#""PUT /{key} {value}""#, HTTP_GET],
        Some(_) => [r#""SET {key} {value}""#, r#""GET {key}""#],
        None => [
            r#"{ arguments = ["key", "value"] }"#,
            r#"{ arguments = ["key"] }"#,
        ],
    };
    let client = match protocol {
        Some(protocol) => format!("protocol = \"{protocol}\""),
        None => r#"# command = ["python3", "{here}/client.py"]"#.to_owned(),
    };

    format!(
        "[client]\n\
         # For protocols that need a client program, see docs/guides/workloads.md.\n\
         {client}\n\n[check]\n# api = \"KeyValue\"\n\n[operations]\n# set = {set}\n# get = {get}\n"
    )
}

/// Formats words as a TOML array.
pub fn to_toml(command: &[String]) -> String {
    // A JSON string is also a valid TOML string.
    let words = command
        .iter()
        .map(|word| serde_json::json!(word).to_string());
    format!("[{}]", Vec::from_iter(words).join(", "))
}

//! Runs a command or a set of containers once, and drafts a cluster file for them.

mod containers;
mod observation;

use std::fmt;
use std::path::{Path, PathBuf};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;
use modelfuzz_loader::protocol::SECOND;
use regex_lite::Regex;

use crate::cluster::setup_errors::SetupErrors;
use crate::config::ClusterFile;
use crate::config::schema::SCHEMA_FILE;
use crate::system::start::start;
pub use containers::{Container, Containers, literal_array, literal_string};
use observation::{Listener, Observation, TIMEOUT};

/// The example read for HTTP. Unless a 404 counts as a result, a lost key goes unnoticed.
const HTTP_GET: &str = r#"{ request = "GET /{key}", expected_errors = "^404", result = "if $status == 404 then null else . end" }"#;

/// The step after an import.
const CHOOSE_CHECKS: &str = "Uncomment the checks in `[check]` that your system should pass.";

/// A starter cluster file.
#[derive(Debug)]
pub struct Draft {
    /// The keys that start the servers.
    servers: String,
    directory: PathBuf,
    /// The port for clients, if it is known.
    listener: Option<Listener>,
    test_directory: Option<String>,
    /// What the user must do before adding operations.
    first_steps: Vec<String>,
    /// Whether a command starts only a single node.
    lacks_peers: bool,
    /// One or more lines that describe how the servers started.
    pub summary: String,
    /// The error for an unsupported call, if containers have started in spite of one.
    pub unsupported_call: Option<String>,
}

/// The reason why servers could not be probed.
#[derive(Debug)]
pub enum DraftError {
    /// The command or the services do not make a valid cluster file.
    Invalid(String),
    /// The server did not start in the simulation. The message includes its output.
    Start(String),
    /// The server cannot answer Redis commands.
    NotRedis,
}

impl fmt::Display for DraftError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DraftError::Invalid(message) | DraftError::Start(message) => f.write_str(message),
            DraftError::NotRedis => f.write_str("the server does not speak the Redis protocol"),
        }
    }
}

impl std::error::Error for DraftError {}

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
        let (file, _) = parse(&text, directory, nodes)?;

        let setup_errors = SetupErrors::default();
        let observation = Observation::of(&file, nodes, &setup_errors);
        let observation = observation.and_then(|it| setup_errors.check(None).map(|()| it));
        let observation = observation.map_err(|error| {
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

        let port = file.values.port(NodeId(0));
        let mut listeners = observation.listeners[0].clone();
        listeners.sort_by_key(|listener| (listener.port != port, listener.protocol.is_none()));

        let mut first_steps = Vec::new();
        if let Some(Listener { port, .. }) = listeners.first() {
            use_port_placeholder(&mut command, *port);
            if !has_port_placeholder(&command) {
                first_steps.push(format!(
                    "Make the server listen on `{{port}}` instead of {port}, either in `command` or \
                     in a configuration file listed in `server.files`."
                ));
            }
        } else {
            first_steps.push("If the server has clients, make it listen on `{port}`.".to_owned());
        }

        let servers = format!(
            "nodes = {nodes}\n\n[server]\ncommand = {}\n",
            to_toml(&command)
        );
        Ok(Draft {
            servers: servers + &observation.tables(),
            directory: directory.to_owned(),
            listener: listeners.first().copied(),
            test_directory: None,
            first_steps,
            unsupported_call: None,
            lacks_peers: nodes == 1,
            summary: summary(&listeners, observation.start_time),
        })
    }

    /// Returns the content of the file with this name, and the change that the user should make
    /// first. Without an `imported` workload, the file gets example operations.
    pub fn text(&self, name: &str, imported: Option<&str>) -> (String, String) {
        let steps = self.next_steps(name, imported.is_some());
        let mut text = format!(
            "#:schema ./{SCHEMA_FILE}\n\n# {}\n#\n# Next steps:\n",
            self.summary.replace('\n', "\n# ")
        );
        for (number, step) in (1..).zip(&steps) {
            text += &format!("# {number}. {step}\n");
        }

        if let Some(path) = &self.test_directory
            && imported.is_none()
        {
            let path = literal_string(path);
            text += &format!("\n{}\n[client]\ntest_directory = {path}\n", self.servers);
            return (text, steps[0].clone());
        }

        let examples = workload(self.listener.and_then(|listener| listener.protocol));
        text += &format!("\n{}\n{}", self.servers, imported.unwrap_or(&examples));
        (text, steps[0].clone())
    }

    /// Sends some Redis commands to the first server, and returns their replies.
    ///
    /// # Errors
    ///
    /// Fails if the server does not listen on `{port}`, or refuses one.
    pub fn ask(&self, requests: &[&str]) -> Result<Vec<Value>, DraftError> {
        if self.listener.and_then(|listener| listener.protocol) != Some("redis") {
            return Err(DraftError::NotRedis);
        }

        let (file, nodes) = parse(&self.servers, &self.directory, 1)?;
        let first = file.nodes_with_port(nodes)[0];

        let mut text = self.servers.clone();
        for (index, request) in requests.iter().enumerate() {
            text += &format!(
                "[[bootstrap.requests]]\nsend = '{first} {request}'\nsave.reply{index} = '.'\n"
            );
        }

        let (file, _) = parse(&text, &self.directory, 1)?;
        let started =
            start(&file, nodes, &[], &SetupErrors::default()).map_err(DraftError::Start)?;
        let saved = &started.formed.clients.saved;
        let reply = |index| {
            saved
                .get(&format!("reply{index}"), first)
                .expect("the bootstrap has saved every reply")
        };
        Ok((0..requests.len()).map(reply).collect())
    }

    fn next_steps(&self, name: &str, is_imported: bool) -> Vec<String> {
        let mut steps = self.first_steps.clone();
        if is_imported {
            steps.push(CHOOSE_CHECKS.to_owned());
            if let Some(path) = &self.test_directory {
                steps.push(format!(
                    "To run the test commands too, set `client.test_directory` to {path:?}."
                ));
            }
        } else if self.test_directory.is_none() {
            steps.push(
                "Adapt the operations at the end of the file, then uncomment them and `api`."
                    .to_owned(),
            );
        }
        if self.lacks_peers {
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

/// Parses a drafted file, and returns it with its number of nodes.
fn parse(text: &str, directory: &Path, default_nodes: u8) -> Result<(ClusterFile, u8), DraftError> {
    let file = ClusterFile::from_text(text, directory).map_err(DraftError::Invalid)?;
    let nodes = file.node_count(default_nodes);
    Ok((file, nodes.map_err(DraftError::Invalid)?))
}

/// Describes a server's startup, which took `start_time` milliseconds.
fn summary(listeners: &[Listener], start_time: i64) -> String {
    if listeners.is_empty() {
        let seconds = TIMEOUT / SECOND;
        return format!(
            "The server started, but did not listen on a TCP port within {seconds} seconds."
        );
    }

    let ports = Vec::from_iter(listeners.iter().map(Listener::to_string)).join(", ");
    format!("After {start_time} ms of simulated time, the server listens on {ports}.")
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
fn to_toml(command: &[String]) -> String {
    // A JSON string is also a valid TOML string.
    let words = command
        .iter()
        .map(|word| serde_json::json!(word).to_string());
    format!("[{}]", Vec::from_iter(words).join(", "))
}

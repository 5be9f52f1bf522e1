//! Cluster files, which describe the servers to fuzz.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_validate::LogFormat;
use serde::Deserialize;

use crate::client::Protocol;

/// The port of the first node. The other nodes have the following ports.
const FIRST_PORT: u16 = 7001;

/// A cluster file.
///
/// ```toml
/// command = ["redis-server", "--port", "{port}"]
/// protocol = "redis"
/// form = ["n2 REPLICAOF 127.0.0.1 {port.n1}", "n3 REPLICAOF 127.0.0.1 {port.n1}"]
/// [requests]
/// set = "SET {key} {value}"
/// get = "GET {key}"
/// ```
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterFile {
    /// The number of nodes, if the cluster needs a fixed one.
    #[serde(default)]
    pub nodes: Option<u8>,
    /// The program of each node and its arguments.
    pub command: Vec<String>,
    /// The programs of nodes that differ from the others, by node.
    #[serde(default)]
    pub commands: BTreeMap<String, Vec<String>>,
    /// Files to write into the folder of each node before it starts: their names, and the files
    /// with their contents, in which placeholders are replaced.
    #[serde(default)]
    pub files: BTreeMap<String, PathBuf>,
    /// Environment variables of the servers.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// Libraries to preload that observe the state of the servers.
    #[serde(default)]
    pub probes: Vec<PathBuf>,
    /// Calls that modelfuzz does not control, and that do not matter. Other such calls are errors.
    #[serde(default)]
    pub allow: Vec<String>,
    /// The protocol between clients and servers.
    #[serde(default)]
    pub protocol: Protocol,
    /// The requests that form the cluster, in order: a node, a space, and the request.
    #[serde(default)]
    pub form: Vec<String>,
    /// The requests with which each execution starts. The schedule decides what happens before the
    /// cluster answers them.
    #[serde(default)]
    pub start: Vec<String>,
    /// The time that passes before the first execution starts, in milliseconds.
    #[serde(default = "settle")]
    pub settle: u32,
    /// The time that passes when a timer fires, in milliseconds.
    #[serde(default = "timeout")]
    pub timeout: u32,
    /// The time for which a tick lets the whole cluster work, in milliseconds.
    #[serde(default = "tick")]
    pub tick: u32,
    /// The words for the optional choices that schedulers draw.
    #[serde(default)]
    pub choices: Vec<String>,
    /// The requests of clients.
    #[serde(default)]
    pub requests: Requests,
    /// The root module of the spec.
    #[serde(default)]
    pub spec: Option<PathBuf>,
    /// The configuration of the spec. By default, it has the name of the module with the extension
    /// `cfg`.
    #[serde(default)]
    pub config: Option<PathBuf>,
    /// The file that describes which lines of the output are events, as for `modelfuzz validate`.
    #[serde(default)]
    pub log_format: Option<PathBuf>,
    /// The protocol between the servers, if their messages are events.
    #[serde(default)]
    pub messages: Option<Protocol>,
    /// The folder of the file.
    #[serde(skip)]
    pub folder: PathBuf,
}

/// The requests of clients. `{key}` and `{value}` are placeholders. Without `{key}`, the servers
/// store a single value.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Requests {
    /// Sets a value.
    pub set: Option<String>,
    /// Returns a value.
    pub get: Option<String>,
    /// Adds a number to a value, and returns the sum.
    pub add: Option<String>,
    /// Replaces the value `{expected}`. The reply is 1 if this was the value, otherwise 0.
    pub compare_and_set: Option<String>,
}

fn settle() -> u32 {
    3000
}

fn tick() -> u32 {
    500
}

fn timeout() -> u32 {
    1000
}

impl ClusterFile {
    /// Reads a cluster file.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the file cannot be read or has an error.
    pub(crate) fn read(path: &Path) -> Result<ClusterFile, String> {
        let shown = path.display();
        let unreadable = |error| format!("could not read {shown}: {error}");
        let text = fs::read_to_string(path).map_err(unreadable)?;
        let mut file = ClusterFile::parse(&text).map_err(|error| format!("{shown}: {error}"))?;

        file.folder = path
            .with_file_name(".")
            .canonicalize()
            .map_err(unreadable)?;
        Ok(file)
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "a cluster file can name environment variables, such as a folder"
    )]
    fn parse(text: &str) -> Result<ClusterFile, String> {
        let text = fill_environment(text, |name| std::env::var(name).ok())?;
        let file: ClusterFile = toml::from_str(&text).map_err(|error| error.to_string())?;
        file.check()?;
        Ok(file)
    }

    fn check(&self) -> Result<(), String> {
        if self.command.is_empty() {
            return Err("`command` is empty: expected a program and its arguments".to_owned());
        }
        for (node, command) in &self.commands {
            node.parse::<NodeId>().map_err(|error| error.to_string())?;
            if command.is_empty() {
                return Err(format!(
                    "`commands.{node}` is empty: expected a program and its arguments"
                ));
            }
        }

        let words = Kind::OPTIONAL.map(Kind::word);
        for word in &self.choices {
            if !words.contains(&word.as_str()) {
                return Err(format!(
                    "invalid value `{word}` in `choices`: expected one of {}",
                    words.join(", ")
                ));
            }
        }

        for request in self.form.iter().chain(&self.start) {
            split_request(request)?;
        }
        Ok(())
    }

    /// Returns the number of nodes. Fails if a request names a node that does not exist.
    pub(crate) fn node_count(&self, default: u8) -> Result<u8, String> {
        let nodes = self.nodes.unwrap_or(default);
        if nodes == 0 {
            return Err("invalid value 0 for `nodes`: expected at least 1".to_owned());
        }

        for request in self.form.iter().chain(&self.start) {
            let (id, _) = split_request(request)?;
            if id.0 >= nodes {
                return Err(format!(
                    "invalid request `{request}`: the cluster has {nodes} nodes"
                ));
            }
        }
        Ok(nodes)
    }

    /// Lists the optional choices that schedulers draw.
    pub(crate) fn optional_choices(&self) -> Vec<Kind> {
        Kind::OPTIONAL
            .into_iter()
            .filter(|kind| self.choices.iter().any(|word| word == kind.word()))
            .collect()
    }

    /// Reads the spec, if the cluster has one.
    pub(crate) fn spec(&self) -> Result<Option<SpecFiles>, String> {
        let Some(spec) = &self.spec else {
            return Ok(None);
        };

        let config = self.config.as_ref().map(|config| self.folder.join(config));
        SpecFiles::read(&self.folder.join(spec), config.as_deref())
            .map(Some)
            .map_err(|error| error.to_string())
    }

    /// Reads the description of the output. Without one, each line with an event is a JSON object.
    pub(crate) fn log_format(&self) -> Result<LogFormat, String> {
        let Some(path) = &self.log_format else {
            return Ok(LogFormat::default());
        };

        LogFormat::parse(&self.read_text(path)?)
            .map_err(|error| format!("{}: {error}", self.folder.join(path).display()))
    }

    /// Reads a file that the cluster file names.
    pub(crate) fn read_text(&self, path: &Path) -> Result<String, String> {
        let path = self.folder.join(path);
        fs::read_to_string(&path)
            .map_err(|error| format!("could not read {}: {error}", path.display()))
    }

    /// Returns the command of a node that runs in `folder`.
    pub(crate) fn command(&self, node: NodeId, folder: &Path) -> Vec<String> {
        self.command_template(node)
            .iter()
            .map(|word| self.fill(word, node, folder))
            .collect()
    }

    /// Returns the command of a node with its placeholders.
    pub(crate) fn command_template(&self, node: NodeId) -> &[String] {
        self.commands
            .get(&node.to_string())
            .unwrap_or(&self.command)
    }

    /// Replaces the placeholders in a text: `{port}`, `{node}`, `{number}`, `{folder}`, `{here}`
    /// and `{port.n1}`.
    pub(crate) fn fill(&self, text: &str, node: NodeId, folder: &Path) -> String {
        let mut text = self
            .fill_names(text, node)
            .replace("{folder}", &folder.to_string_lossy());

        // The number of nodes is not known here, so the loop runs until no such placeholder is
        // left.
        for other in (0..u8::MAX).map(NodeId) {
            if !text.contains("{port.") {
                break;
            }
            text = text.replace(&format!("{{port.{other}}}"), &port(other).to_string());
        }
        text
    }

    /// Replaces the placeholders that do not depend on the place where the servers run.
    pub(crate) fn fill_names(&self, text: &str, node: NodeId) -> String {
        // `{port}` becomes `{port.n1}`, for example, because a script selects its own ports.
        text.replace("{port}", &format!("{{port.{node}}}"))
            .replace("{node}", &node.to_string())
            .replace("{number}", &(node.index() + 1).to_string())
            .replace("{here}", &self.folder.to_string_lossy())
    }
}

/// Splits a request of `form` or `start` into the node and the text.
pub(crate) fn split_request(request: &str) -> Result<(NodeId, &str), String> {
    let Some((node, text)) = request.split_once(' ') else {
        return Err(format!(
            "invalid request `{request}`: expected a node and a request"
        ));
    };
    let node = node.parse::<NodeId>().map_err(|error| error.to_string())?;
    Ok((node, text))
}

/// Replaces each `{env.NAME}` by an environment variable of the user.
///
/// # Errors
///
/// Returns a message for the user if the variable is not set.
fn fill_environment(
    text: &str,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<String, String> {
    let mut parts = text.split("{env.");
    let mut filled = parts.next().expect("a split has a first part").to_owned();

    for part in parts {
        let (name, rest) = part.split_once('}').ok_or("`{env.` has no `}`")?;
        let value = variable(name)
            .ok_or_else(|| format!("the environment variable `{name}` is not set"))?;
        filled.push_str(&value);
        filled.push_str(rest);
    }
    Ok(filled)
}

/// Returns the port of a node.
pub(crate) fn port(node: NodeId) -> u16 {
    FIRST_PORT + u16::from(node.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<ClusterFile, String> {
        ClusterFile::parse(text)
    }

    #[test]
    fn placeholders_are_replaced() {
        let file =
            parse("command = ['server', '{port}', '{folder}/{node}', '{port.n1}', '{number}']")
                .unwrap();
        assert_eq!(
            file.command(NodeId(1), Path::new("/x")),
            ["server", "7002", "/x/n2", "7001", "2"]
        );
    }

    #[test]
    fn environment_variables_are_replaced() {
        let fill = |text| fill_environment(text, |name| (name == "A").then(|| "/x".to_owned()));
        assert_eq!(
            fill("'{env.A}/b' '{env.A}' {port}").unwrap(),
            "'/x/b' '/x' {port}"
        );
        assert_eq!(
            fill("{env.B}").unwrap_err(),
            "the environment variable `B` is not set"
        );
    }

    #[test]
    fn one_node_can_have_its_own_command() {
        let file = parse("command = ['a']\n[commands]\nn3 = ['b']").unwrap();
        assert_eq!(
            [0, 2].map(|node| file.command(NodeId(node), Path::new(""))),
            [["a"], ["b"]]
        );
    }

    #[test]
    fn errors_name_the_wrong_part() {
        let error = |text| parse(text).unwrap_err();
        assert!(error("command = []").contains("`command` is empty"));
        assert!(error("comand = ['x']").contains("unknown field `comand`"));
        assert!(
            error("command = ['x']\nchoices = ['crash']")
                .contains("`crash` in `choices`: expected one of disk, late")
        );
        assert!(error("command = ['x']\nform = ['JOIN']").contains("invalid request `JOIN`"));
        assert!(error("command = ['x']\nform = ['x JOIN']").contains("invalid node `x`"));
    }
}

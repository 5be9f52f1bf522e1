//! Cluster files, which describe the servers to fuzz.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_adapter::LeftOut;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Api, ApiSpec, Consistency, SpecFiles};
use modelfuzz_loader::protocol::{SECOND, START};
use modelfuzz_validate::LogFormat;
use serde::Deserialize;
use toml::value::{Date, Datetime};

use crate::protocol::Protocol;
use crate::without;
use crate::workload::requests::Requests;
use crate::workload::{Entries, Entry, Plans};

/// The port of the first node. The other nodes have the following ports.
const FIRST_PORT: u16 = 7001;

/// The maximum number of nodes. Each node and the client program need an address of their own.
const MAX_NODES: u8 = 200;

/// The path at which a server sees the folder of its node.
pub(crate) const HOME: &str = "/node";

/// A cluster file.
///
/// ```toml
/// command = ["redis-server", "--port", "{port}"]
/// protocol = "redis"
/// form = ["n2 REPLICAOF 127.0.0.1 {port.n1}", "n3 REPLICAOF 127.0.0.1 {port.n1}"]
/// api = "KeyValue"
/// [operations]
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
    /// The command of a node after the choice `upgrade`.
    #[serde(default)]
    pub upgrade: Vec<String>,
    /// A command that prepares the folder of each node once.
    #[serde(default)]
    pub setup: Vec<String>,
    /// A program that sends the requests. It runs in the simulation, and exchanges lines of JSON
    /// with modelfuzz on its standard input and output.
    #[serde(default)]
    pub client: Vec<String>,
    /// The first files and folders of each node: their paths, and the paths from which they are
    /// copied. Placeholders in texts are replaced.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// The day on which the wall clocks start.
    #[serde(default)]
    date: Option<Datetime>,
    /// Whether each restart runs the whole start of the server, and not only its rest.
    #[serde(default)]
    pub restart_from_start: bool,
    /// Whether each system call adds a line to the output of its server.
    #[serde(default)]
    pub trace: bool,
    /// Environment variables of the servers.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// Libraries to preload that observe the state of the servers.
    #[serde(default)]
    pub probes: Vec<String>,
    /// Calls that modelfuzz does not control, and that do not matter. Other such calls are errors.
    #[serde(default)]
    pub allow: Vec<String>,
    /// The protocol between clients and servers.
    #[serde(default)]
    pub protocol: Protocol,
    /// Further headers for the requests of HTTP.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Whether the built-in clients follow redirects.
    #[serde(default = "yes")]
    pub redirects: bool,
    /// A pattern for the replies which say that a request had no effect.
    #[serde(default)]
    pub failed: Option<String>,
    /// A pattern for the replies that are errors although the protocol does not say so.
    #[serde(default)]
    pub unknown: Option<String>,
    /// The requests that form the cluster, in order.
    #[serde(default)]
    pub form: Vec<Entry>,
    /// The requests with which each execution starts. The schedule decides what happens before the
    /// cluster answers them.
    #[serde(default)]
    pub start: Vec<Entry>,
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
    /// The faults that are turned off, such as `partition` or `crash lose`.
    #[serde(default)]
    without: Vec<String>,
    /// The choices that `without` rules out.
    #[serde(skip)]
    pub left_out: LeftOut,
    /// Parts of the causes of known failures.
    #[serde(default)]
    pub ignore: Vec<String>,
    /// The requests for the choices `write` and `read`.
    #[serde(default)]
    pub requests: Requests,
    /// The operations that clients call, by name.
    #[serde(default)]
    pub operations: Entries,
    /// The ranges of the arguments of operations, by name.
    #[serde(default)]
    pub arguments: Entries,
    /// The requests whose replies become events, by the name of the event.
    #[serde(default)]
    pub status: Entries,
    /// The spec of the operations: a file, or the name of a spec that comes with modelfuzz.
    #[serde(default)]
    api: Option<String>,
    /// The order of calls that the servers promise.
    #[serde(default)]
    consistency: Option<String>,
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
    /// All requests of the file, after they were checked.
    #[serde(skip)]
    pub plans: Rc<Plans>,
}

fn yes() -> bool {
    true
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
        let mut file = ClusterFile::parse(&shown.to_string(), &text)?;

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
    fn parse(name: &str, text: &str) -> Result<ClusterFile, String> {
        let in_file = |error: String| format!("{name}: {error}");
        let text = fill_environment(text, |name| std::env::var(name).ok()).map_err(in_file)?;
        let mut file: ClusterFile =
            toml::from_str(&text).map_err(|error| in_file(error.to_string()))?;
        file.check().map_err(in_file)?;
        file.check_workload().map_err(in_file)?;

        file.left_out = without::parse(&file.without, &file.listed_choices()).map_err(in_file)?;
        file.plans = Rc::new(Plans::read(&file, name, &text)?);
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

        if self.upgrade.is_empty() && self.optional_choices().contains(&Kind::Upgrade) {
            return Err(
                "`choices` contains `upgrade`, but the key `upgrade` has no command".to_owned(),
            );
        }

        if self.spec.is_none() && (self.log_format.is_some() || self.config.is_some()) {
            return Err("`log_format` and `config` have no effect without `spec`: add a spec, or remove them".to_owned());
        }

        for path in self.files.keys() {
            if path.starts_with('/') || path.split('/').any(|part| part == "..") {
                return Err(format!(
                    "invalid path `{path}` in `files`: expected a path within the folder of the node"
                ));
            }
        }

        if let Some(date) = self.date {
            let is_valid = |date: Date| (1980..2100).contains(&date.year);
            if date.time.is_some() || !date.date.is_some_and(is_valid) {
                return Err(format!(
                    "invalid value {date} for `date`: expected a day from 1980 to 2099, such as 2030-01-31"
                ));
            }
        }
        Ok(())
    }

    /// Checks the keys that describe clients and their results.
    fn check_workload(&self) -> Result<(), String> {
        let problem = if !self.operations.is_empty() && !self.requests.all().is_empty() {
            "the file has both `requests` and `operations`: move the requests to `operations`"
        } else if self.api.is_some() && self.operations.is_empty() {
            "`api` has no effect without `operations`: add the table `operations`"
        } else if self.consistency.is_some() && self.api.is_none() {
            "`consistency` has no effect without `api`: add a spec, such as `api = \"KeyValue\"`"
        } else if !self.headers.is_empty() && self.protocol != Protocol::Http {
            "`headers` needs `protocol = \"http\"`"
        } else if self.messages == Some(Protocol::Http) {
            "invalid value `http` for `messages`: expected `redis`, `lines` or `frames`"
        } else {
            return self.consistency().map(|_| ());
        };
        Err(problem.to_owned())
    }

    fn consistency(&self) -> Result<Consistency, String> {
        let Some(word) = &self.consistency else {
            return Ok(Consistency::default());
        };
        word.parse()
            .map_err(|error| format!("invalid value `{word}` for `consistency`: {error}"))
    }

    /// Reads the spec of the operations, if the cluster has one.
    pub(crate) fn api(&self) -> Result<Option<Api>, String> {
        let spec = match &self.api {
            None => return Ok(None),
            Some(path) if path.ends_with(".tla") => {
                ApiSpec::read(&self.folder.join(path), None).map_err(|error| error.to_string())?
            }
            Some(name) => ApiSpec::shipped(name),
        };

        let mut api = Api::new(spec);
        api.consistency = self.consistency()?;
        for plan in &self.plans.calls {
            let name = || plan.name.clone();
            api.actions
                .extend(plan.check.action.clone().map(|action| (name(), action)));
            api.unchecked.extend(plan.check.is_off.then(name));
            api.linearizable
                .extend(plan.check.is_linearizable.then(name));
        }
        Ok(Some(api))
    }

    /// Returns a warning if nothing checks the results of operations, and the file does not say so.
    pub(crate) fn unchecked_warning(&self) -> Option<String> {
        let plan = self.plans.calls.iter().find(|plan| !plan.check.is_off)?;
        self.api.is_none().then(|| {
            format!(
                "{}: nothing checks the results
\
                 help: add a spec such as `api = \"KeyValue\"`, or add `check = false` to the operation",
                plan.place
            )
        })
    }

    /// Returns the number of nodes. Fails if a request names a node that does not exist.
    pub(crate) fn node_count(&self, default: u8) -> Result<u8, String> {
        let nodes = self.nodes.unwrap_or(default);
        if !(1..=MAX_NODES).contains(&nodes) {
            return Err(format!(
                "invalid value {nodes} for `nodes`: expected 1 to {MAX_NODES}"
            ));
        }

        for node in self.commands.keys() {
            if node.parse::<NodeId>().is_ok_and(|id| id.0 >= nodes) {
                return Err(format!(
                    "invalid key `commands.{node}`: the cluster has {nodes} nodes"
                ));
            }
        }
        self.plans.check_nodes(nodes)?;
        Ok(nodes)
    }

    /// Lists the optional choices that schedulers draw.
    pub(crate) fn optional_choices(&self) -> Vec<Kind> {
        let mut kinds = self.listed_choices();

        // Operations come with faults of clients, unless the user turns these faults off.
        let is_decided =
            kinds.contains(&Kind::Client) || self.left_out.kinds.contains(&Kind::Client);
        if !self.operations.is_empty() && !is_decided {
            kinds.push(Kind::Client);
        }
        kinds
    }

    /// Lists the kinds in the key `choices`.
    fn listed_choices(&self) -> Vec<Kind> {
        let is_listed = |kind: &Kind| self.choices.iter().any(|word| word == kind.word());
        Kind::OPTIONAL.into_iter().filter(is_listed).collect()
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

    /// Reads the description of the output. Without one, each line with an event is a JSON object,
    /// unless all events come from status requests.
    pub(crate) fn log_format(&self) -> Result<LogFormat, String> {
        let Some(path) = &self.log_format else {
            if self.status.is_empty() || !self.probes.is_empty() || self.messages.is_some() {
                return Ok(LogFormat::default());
            }
            return Ok(LogFormat::parse("ignore_lines = ['^']").expect("the format is valid"));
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

    /// Returns the time at which the wall clocks start, in nanoseconds since 1970.
    pub(crate) fn start_date(&self) -> i64 {
        let Some(Date { year, month, day }) = self.date.and_then(|date| date.date) else {
            return START;
        };

        // From 1901 to 2099, every fourth year is a leap year.
        let february = |year: u16| if year.is_multiple_of(4) { 29 } else { 28 };
        let months = [31, february(year), 31, 30, 31, 30, 31, 31, 30, 31, 30];
        let years: i64 = (1970..year).map(|year| 337 + february(year)).sum();
        let days =
            years + months[..usize::from(month) - 1].iter().sum::<i64>() + i64::from(day) - 1;
        days * 86_400 * SECOND
    }

    /// Returns the command of a node with its placeholders.
    pub(crate) fn command(&self, node: NodeId) -> &[String] {
        self.commands
            .get(&node.to_string())
            .unwrap_or(&self.command)
    }

    /// Replaces the placeholders in a text: `{port}`, `{node}`, `{number}`, `{folder}`, `{here}`
    /// and `{port.n1}`. The paths are those that the server sees, which are equal for all users.
    pub(crate) fn fill(&self, text: &str, node: NodeId) -> String {
        let mut text = text.replace("{folder}", HOME);
        for levels in (0..self.folder.ancestors().count().max(1)).rev() {
            text = text.replace(&format!("{{here}}{}", "/..".repeat(levels)), &here(levels));
        }
        text = self.fill_names(&text, node);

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

    /// Replaces the placeholders except for ports and `{folder}`. `{here}` becomes the real path.
    pub(crate) fn fill_names(&self, text: &str, node: NodeId) -> String {
        // `{port}` becomes `{port.n1}`, for example, because a script selects its own ports.
        text.replace("{port}", &format!("{{port.{node}}}"))
            .replace("{node}", &node.to_string())
            .replace("{number}", &(node.index() + 1).to_string())
            .replace("{here}", &self.folder.to_string_lossy())
    }
}

/// Returns the path at which a server sees the folder of the cluster file, or the folder that is
/// some levels above it.
pub(crate) fn here(levels: usize) -> String {
    if levels == 0 {
        "/here".to_owned()
    } else {
        format!("/here.{levels}")
    }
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
        ClusterFile::parse("c.toml", text)
    }

    #[test]
    fn placeholders_are_replaced() {
        let mut file = parse("command = ['server']").unwrap();
        file.folder = "/home/user/project".into();

        let text = "{port} {folder}/{node} {port.n1} {number} {here}/a {here}/../../b";
        assert_eq!(
            file.fill(text, NodeId(1)),
            "7002 /node/n2 7001 2 /here/a /here.2/b"
        );
    }

    #[test]
    fn the_date_sets_the_wall_clock() {
        for (date, seconds) in [("2024-02-29", 1_709_164_800), ("2028-12-31", 1_861_833_600)] {
            let file = parse(&format!("command = ['x']\ndate = {date}")).unwrap();
            assert_eq!(file.start_date(), seconds * SECOND);
        }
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
            [0, 2].map(|node| file.command(NodeId(node))),
            [["a"], ["b"]]
        );
    }

    #[test]
    fn errors_name_the_wrong_part() {
        let error = |text| parse(text).unwrap_err();
        assert!(error("command = []").contains("`command` is empty"));
        assert!(error("command = ['x']\nlog_format = 'a'").contains("without `spec`"));
        let fourth = parse("command = ['x']\ncommands.n4 = ['y']").unwrap();
        assert!(fourth.node_count(3).unwrap_err().contains("`commands.n4`"));
        assert!(error("comand = ['x']").contains("unknown field `comand`"));
        assert!(
            error("command = ['x']\nchoices = ['crash']")
                .contains("`crash` in `choices`: expected one of disk, late")
        );
        assert!(error("command = ['x']\nform = ['JOIN']").contains("invalid request `JOIN`"));
        assert!(error("command = ['x']\nform = ['x JOIN']").contains("invalid node `x`"));
    }
}

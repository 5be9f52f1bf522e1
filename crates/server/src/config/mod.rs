//! Cluster files, which describe the servers to fuzz.

pub(crate) mod changes;
pub(crate) mod initial_files;
pub(crate) mod left_out;
mod machines;
mod source;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::LeftOut;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::{Api, ApiSpec, Consistency, Liveness, SpecFiles};
use modelfuzz_loader::protocol::{SECOND, START};
use modelfuzz_validate::LogFormat;
use regex_lite::Regex;
use serde::Deserialize;
use toml::value::{Date, Datetime};

use crate::system::fault_table;
use crate::workload::protocol::Protocol;
use crate::workload::{Entries, Entry, Plans, parse_pattern};
use changes::Changes;
pub(crate) use source::Source;
use source::Surroundings;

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
    /// The faults and operations that are turned off, such as `partition` or `crash lose`.
    #[serde(default)]
    pub without: Vec<String>,
    /// The choices that `without` rules out.
    #[serde(skip)]
    pub left_out: LeftOut,
    /// Parts of the causes of known failures.
    #[serde(default)]
    pub ignore: Vec<String>,
    /// The actions and the assertions `sometimes` that must happen in a run.
    #[serde(default)]
    pub require: Vec<String>,
    /// A pattern for a line after which a server may exit, such as the news of its removal.
    #[serde(default)]
    may_exit: Option<String>,
    /// A pattern for a line after which a server may call `abort`.
    #[serde(default)]
    may_abort: Option<String>,
    /// A pattern for the uncaught exceptions of Java that are no failures.
    #[serde(default)]
    may_throw: Option<String>,
    /// Whether the other servers must make progress while a minority is down or cut off.
    #[serde(default)]
    tolerates_minority: bool,
    /// The number of nodes that may get damaged files or a new disk in one execution.
    #[serde(default)]
    pub tolerates_damage: u8,
    /// The nodes that only the choice `join` starts.
    #[serde(default)]
    new_nodes: Vec<String>,
    /// The operations that must succeed in the stable phase.
    #[serde(default)]
    stable_calls: Option<Vec<String>>,
    /// The number of rounds of eight ticks that the servers need for a goal of the stable phase.
    #[serde(default)]
    stable_rounds: Option<NonZeroUsize>,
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
    #[expect(
        clippy::disallowed_methods,
        reason = "a cluster file can name environment variables, such as a folder"
    )]
    pub(crate) fn read(path: &str, changes: &Changes) -> Result<ClusterFile, String> {
        let unreadable = |path: &str, error| format!("could not read {path}: {error}");
        let surroundings = Surroundings {
            read: &|path| fs::read_to_string(path).map_err(|error| unreadable(path, error)),
            environment: &|name| std::env::var(name).ok(),
        };
        let source = Source::read(path, &changes.set, &surroundings)?;
        let mut file = ClusterFile::parse(&source, changes)?;

        let folder = Path::new(path).with_file_name(".").canonicalize();
        file.folder = folder.map_err(|error| unreadable(path, error))?;
        file.resolve_programs();
        Ok(file)
    }

    /// Reads the text of a cluster file that is not in its folder yet.
    pub(crate) fn from_text(text: &str, folder: &Path) -> Result<ClusterFile, String> {
        let surroundings = Surroundings {
            read: &|_| Ok(text.to_owned()),
            environment: &|_| None,
        };
        let source = Source::read("the new cluster file", &[], &surroundings)?;

        let mut file = ClusterFile::parse(&source, &Changes::default())?;
        folder.clone_into(&mut file.folder);
        file.resolve_programs();
        Ok(file)
    }

    /// Puts `{here}` before each relative path of a program that exists beside the cluster file.
    ///
    /// A server starts in the folder of its node, which only has the programs of `files` and `setup`.
    fn resolve_programs(&mut self) {
        let commands = [
            &mut self.command,
            &mut self.upgrade,
            &mut self.setup,
            &mut self.client,
        ];

        for command in commands.into_iter().chain(self.commands.values_mut()) {
            let Some(program) = command.first_mut() else {
                continue;
            };

            let path = program.trim_start_matches("./");
            let is_relative = program.contains('/') && !path.starts_with('/');
            let mut copies = self.files.keys().map(|copy| copy.trim_start_matches("./"));
            let is_copied = copies.any(|copy| copy == "." || Path::new(path).starts_with(copy));

            if is_relative && !is_copied && self.folder.join(path).is_file() {
                *program = format!("{{here}}/{path}");
            }
        }
    }

    fn parse(source: &Source, changes: &Changes) -> Result<ClusterFile, String> {
        let in_file = |error: String| format!("{}: {error}", source.name());
        let mut file: ClusterFile = source.deserialize()?;
        file.check().map_err(in_file)?;
        file.check_machines().map_err(in_file)?;
        file.check_workload().map_err(in_file)?;
        file.may_exit().map_err(in_file)?;
        file.may_abort().map_err(in_file)?;
        file.may_throw().map_err(in_file)?;

        // The file must not contradict itself, but the command line may turn off its choices.
        let listed = file.listed_choices();
        left_out::check(&file.parse_without().map_err(in_file)?, &listed).map_err(in_file)?;
        file.without.extend_from_slice(&changes.without);
        file.left_out = file.parse_without()?;
        for kind in listed.iter().copied() {
            if left_out::rules_out(&file.left_out, kind, &listed) {
                file.choices.retain(|word| word != fault_table().word(kind));
            }
        }

        file.ignore.extend_from_slice(&changes.ignore);
        file.plans = Rc::new(Plans::read(&file, source)?);
        Ok(file)
    }

    pub(crate) fn liveness(&self) -> Liveness {
        Liveness {
            has_conditions: false,
            rounds: self.stable_rounds.map(NonZeroUsize::get),
            tolerates_minority: self.tolerates_minority,
            calls: self.stable_calls.clone(),
        }
    }

    fn parse_without(&self) -> Result<LeftOut, String> {
        let operations = Vec::from_iter(self.operations.keys().map(String::as_str));
        left_out::parse(&self.without, &operations)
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

        let words = Vec::from_iter(fault_table().rows().map(|(_, row)| row.word));
        for word in &self.choices {
            if !words.contains(&word.as_str()) {
                return Err(format!(
                    "invalid value `{word}` in `choices`: expected one of {}",
                    words.join(", ")
                ));
            }
        }

        if self.upgrade.is_empty() && self.choices.iter().any(|word| word == "upgrade") {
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
        let problem = if self.api.is_some() && self.operations.is_empty() {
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

    /// Returns the pattern of the key `may_exit`.
    pub(crate) fn may_exit(&self) -> Result<Option<Regex>, String> {
        let expected = "a part of the line that the server prints before it exits";
        parse_excuse("may_exit", self.may_exit.as_deref(), expected)
    }

    /// Returns the pattern of the key `may_abort`.
    pub(crate) fn may_abort(&self) -> Result<Option<Regex>, String> {
        let expected = "a part of the line that the server prints before it calls `abort`";
        parse_excuse("may_abort", self.may_abort.as_deref(), expected)
    }

    /// Returns the pattern of the key `may_throw`.
    pub(crate) fn may_throw(&self) -> Result<Option<Regex>, String> {
        let expected = "a part of the exception, or the name of its thread";
        parse_excuse("may_throw", self.may_throw.as_deref(), expected)
    }

    /// Reads the spec of the operations, if the cluster has one.
    pub(crate) fn api(&self) -> Result<Option<Api>, String> {
        let spec = match &self.api {
            None => return Ok(None),
            Some(path) if path.ends_with(".tla") || path.ends_with(".qnt") => {
                modelfuzz_quint::read_api(&self.folder.join(path), None)
                    .map_err(|error| error.to_string())?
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
        self.plans.check_nodes(nodes, &self.new_nodes(nodes)?)?;
        Ok(nodes)
    }

    /// Lists the optional choices that schedulers draw.
    pub(crate) fn optional_choices(&self) -> Vec<ChoiceKind> {
        let mut kinds = self.listed_choices();

        // These choices need no entry, but the user can turn them off.
        for (word, is_useful) in [("client", !self.operations.is_empty()), ("await", true)] {
            let kind = fault_table().kind(word).expect("the table has the fault");
            let is_decided = kinds.contains(&kind) || self.left_out.kinds.contains(&kind);
            if is_useful && !is_decided {
                kinds.push(kind);
            }
        }
        kinds
    }

    /// Lists the kinds in the key `choices`.
    fn listed_choices(&self) -> Vec<ChoiceKind> {
        let rows = fault_table().rows();
        let listed = rows.filter(|(_, row)| self.choices.iter().any(|word| word == row.word));
        listed
            .map(|(position, _)| ChoiceKind::Fault(position))
            .collect()
    }

    /// Reads the spec, if the cluster has one.
    pub(crate) fn spec(&self) -> Result<Option<SpecFiles>, String> {
        let Some(spec) = &self.spec else {
            return Ok(None);
        };

        let config = self.config.as_ref().map(|config| self.folder.join(config));
        modelfuzz_quint::read_spec(&self.folder.join(spec), config.as_deref())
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
        text = text.replace("{port}", &port(node).to_string());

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
        text.replace("{node}", &node.to_string())
            .replace("{number}", &(node.index() + 1).to_string())
            .replace("{here}", &self.folder.to_string_lossy())
    }
}

/// Parses the pattern of a key that excuses some lines of the output.
fn parse_excuse(key: &str, text: Option<&str>, expected: &str) -> Result<Option<Regex>, String> {
    let pattern = text.map(parse_pattern).transpose()?;
    if pattern.as_ref().is_some_and(|pattern| pattern.is_match("")) {
        return Err(format!(
            "`{key}` matches an empty line, so it would hide failures: expected {expected}"
        ));
    }
    Ok(pattern)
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

/// Returns the port of a node.
pub(crate) fn port(node: NodeId) -> u16 {
    FIRST_PORT + u16::from(node.0)
}

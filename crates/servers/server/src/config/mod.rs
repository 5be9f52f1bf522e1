//! Cluster files, which describe the servers to fuzz.

pub(crate) mod changes;
pub(crate) mod disabled;
pub(crate) mod images;
pub(crate) mod initial_files;
pub(crate) mod known_failures;
mod node_placeholders;
#[cfg(test)]
mod reference;
pub(crate) mod roles;
pub(crate) mod schema;
pub(crate) mod settings;
mod source;
mod tables;
pub(crate) mod template;
#[cfg(test)]
mod tests;
pub(crate) mod time;
mod validation;
pub(crate) mod volumes;

use std::collections::BTreeSet;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_core::obligation::Waiver;
use modelfuzz_core::operation::Operation;
use modelfuzz_core::schedule::fault::Role::Harmless;
use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::{Api, ApiSpec, Consistency, Disabled, Liveness, SpecFiles};
use modelfuzz_grpc::Services;
use modelfuzz_loader::protocol::START;
use modelfuzz_validate::LogFormat;

use crate::process::launch::{self, Stage};
use crate::process::path_search;
use crate::system::fault_table;
use crate::workload::client::shell;
use crate::workload::test_directory::{TEST, TestDirectory};
use crate::workload::{Plan, Plans, Transport};
use changes::Changes;
use known_failures::Suppressions;
pub(crate) use source::Source;
use source::Surroundings;
pub(crate) use tables::{ClusterFile, Restart, Role, RoleKind};

/// The keys of the checks that need no spec.
pub(crate) const REPLICAS: &str = "check.replicas";
pub(crate) const RESTART: &str = "check.restart";

/// The advice for a file in which nothing checks the results.
pub(crate) const CHECK_RESULTS: &str = "set `check.api` to a spec such as \"KeyValue\", set `check.replicas` or \
    `check.restart`, or add `check = false` to the operation";

/// The path at which a server sees its data directory.
pub(crate) const HOME: &str = "/node";

impl ClusterFile {
    /// Reads a cluster file.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the file cannot be read or has an error.
    #[expect(
        clippy::disallowed_methods,
        reason = "a cluster file can name environment variables, such as a directory"
    )]
    pub(crate) fn read(path: &str, changes: &Changes) -> Result<ClusterFile, String> {
        let unreadable = |path: &str, error| format!("could not read {path}: {error}");
        let surroundings = Surroundings {
            read: &|path| fs::read_to_string(path).map_err(|error| unreadable(path, error)),
            environment: &|name| std::env::var(name).ok(),
        };
        let mut file = source::read(path, &changes.set, &surroundings)?;

        let directory = Path::new(path).with_file_name(".").canonicalize();
        file.directory = directory.map_err(|error| unreadable(path, error))?;
        file.complete(changes)
    }

    /// Reads the text of a cluster file that is not in its directory yet.
    pub(crate) fn from_text(text: &str, directory: &Path) -> Result<ClusterFile, String> {
        let surroundings = Surroundings {
            read: &|_| Ok(text.to_owned()),
            environment: &|_| None,
        };

        let mut file = source::read("the new cluster file", &[], &surroundings)?;
        directory.clone_into(&mut file.directory);
        file.complete(&Changes::default())
    }

    /// Puts `{here}` before each relative path of a program that exists beside the cluster file.
    ///
    /// A server starts in its data directory, which only has the programs of `files` and `init_command`.
    fn resolve_programs(&mut self) {
        let client = self
            .roles_of(RoleKind::Client)
            .first()
            .map(|role| role.server.clone());
        let client = client.unwrap_or_else(|| self.default_client().server);
        resolve_program(&mut self.client.command, &client, &self.directory);
        resolve_program(
            &mut self.bootstrap.init_command,
            &self.server,
            &self.directory,
        );

        let of_roles = self.roles.values_mut().map(|role| &mut role.server);
        for server in of_roles.chain([&mut self.server]) {
            let keys = server.clone();
            resolve_program(&mut server.command, &keys, &self.directory);
            resolve_program(&mut server.upgrade_command, &keys, &self.directory);
        }
    }

    /// Validates the tables, applies the command line, and reads the requests.
    fn complete(self, changes: &Changes) -> Result<ClusterFile, String> {
        let mut file = self;
        file.resolve_roles()?;
        file.resolve_programs();
        file.validate()?;
        file.open_images()?;

        let tests = TestDirectory::read(&file);
        file.tests = tests.map_err(|error| file.source.error("client.test_directory", error))?;
        if let Some(tests) = &file.tests {
            let selection = tests.selection(file.settings.len());
            let selection =
                selection.map_err(|error| file.source.error("client.test_directory", error))?;
            file.values
                .variables
                .insert(TEST.to_owned(), selection.values[0].clone());
            file.settings
                .extend((selection.values.len() > 1).then_some(selection));
        }

        // The file must not contradict itself, but the command line may disable its faults.
        let listed = file.listed_choices();
        file.parse_disabled()
            .and_then(|own| disabled::check(&own, &listed))
            .map_err(|error| file.source.error("faults.disable", error))?;

        file.faults.disable.extend_from_slice(&changes.disable);
        let is_disabled = |name: &str| file.faults.disable.iter().any(|entry| entry == name);
        file.check.replicas &= !is_disabled(REPLICAS);
        file.check.restart = file.check.restart.filter(|_| !is_disabled(RESTART));
        file.disabled = file
            .parse_disabled()
            .map_err(|error| format!("`--disable`: {error}"))?;
        for kind in listed.iter().copied() {
            if disabled::rules_out(&file.disabled, kind, &listed) {
                file.faults
                    .enable
                    .retain(|word| word != fault_table().word(kind));
            }
        }

        let mut suppressions = Suppressions::read(&file.known_failures, &file.source)?;
        suppressions
            .entries
            .extend_from_slice(&changes.known_failures);
        file.suppressions = Rc::new(suppressions);

        file.plans = Rc::new(Plans::read(&file)?);
        Ok(file)
    }

    /// Returns whether a check compares the answers to reads.
    pub(crate) fn compares(&self) -> bool {
        self.check.replicas || self.check.restart.is_some()
    }

    /// Returns the length of a round of the stable phase, in nanoseconds.
    pub(crate) fn round(&self) -> i64 {
        i64::from(Choice::MAX_COUNT) * self.time.per_tick.nanoseconds()
    }

    /// Returns the program of the client's node, which is empty if there is no such node.
    pub(crate) fn client_command(&self) -> Vec<String> {
        if self.plans.uses(Transport::Shell) {
            vec![shell::PROGRAM.to_owned()]
        } else {
            self.client.command.clone()
        }
    }

    pub(crate) fn waivers(&self) -> impl Iterator<Item = Waiver> {
        let waivers = self.waivers.iter();
        waivers.map(|(pattern, reason)| Waiver::new(pattern, reason))
    }

    pub(crate) fn waives(&self, obligation: &str) -> bool {
        self.waivers().any(|waiver| waiver.covers(obligation))
    }

    /// Returns whether a waiver allows this kind of silence. That hides failures, so a wildcard for
    /// all checks is not enough.
    pub(crate) fn allows_silence(&self, obligation: &str) -> bool {
        self.waivers()
            .any(|it| it.covers(obligation) && !it.pattern.starts_with('*'))
    }

    /// Returns whether `faults.disable` names an operation or its group.
    pub(crate) fn disables(&self, operation: &Operation) -> bool {
        let mut entries = self.faults.disable.iter();
        entries.any(|entry| *entry == operation.name || operation.group.as_deref() == Some(entry))
    }

    pub(crate) fn liveness(&self) -> Liveness {
        let mut calls = self.check.stable_calls.clone();
        for operation in self.plans.operations.iter().filter(|it| self.disables(it)) {
            if let Some(names) = &mut calls {
                names.retain(|name| *name != operation.name);
            }
        }

        Liveness {
            has_conditions: self.compares()
                || self.tests.is_some()
                || !self.clients_with_programs().is_empty(),
            rounds: self.check.stable_rounds.map(NonZeroUsize::get),
            tolerates_minority: self.check.tolerates_minority,
            calls,
            // A server that syncs once a second does so at once for the first write after a pause.
            repeats_calls: matches!(self.check.restart, Some(Restart::PowerFailure)),
        }
    }

    fn parse_disabled(&self) -> Result<Disabled, String> {
        let mut operations = Vec::from_iter(self.operations.keys().map(String::as_str));
        let groups = self.operations.values();
        operations.extend(BTreeSet::from_iter(
            groups.filter_map(|entry| entry.get_ref().get("group")?.as_str()),
        ));
        operations.extend([REPLICAS, RESTART]);
        let tests = self.tests.iter().flat_map(|tests| &tests.commands);
        operations.extend(tests.map(|command| command.name.as_str()));

        disabled::parse(&self.faults.disable, &operations)
    }

    fn consistency(&self) -> Result<Consistency, String> {
        let Some(word) = &self.check.consistency else {
            return Ok(Consistency::default());
        };
        word.parse()
            .map_err(|error| self.source.error("check.consistency", error))
    }

    /// Reads the spec of the operations, if the cluster has one.
    pub(crate) fn api(&self) -> Result<Option<Api>, String> {
        let spec = match &self.check.api {
            None => return Ok(None),
            Some(path) if path.ends_with(".tla") || path.ends_with(".qnt") => {
                modelfuzz_quint::read_api(&self.directory.join(path), None)
                    .map_err(|error| error.to_string())?
            }
            Some(name) => ApiSpec::built_in(name),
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
        if self.plans.calls.is_empty() && self.check.spec.is_none() {
            return Some(format!(
                "{} has no operations and no spec, so modelfuzz checks only for crashes, hangs and \
                 failed assertions",
                self.source.name()
            ));
        }

        let place = &self.unchecked_operation()?.place;
        Some(format!(
            "{place}: nothing checks the results\nhelp: {CHECK_RESULTS}"
        ))
    }

    /// Returns an operation that does not have `check = false`, if nothing checks any results.
    pub(crate) fn unchecked_operation(&self) -> Option<&Plan> {
        let plan = self.plans.calls.iter().find(|plan| !plan.check.is_off)?;
        (self.check.api.is_none() && !self.compares()).then_some(plan)
    }

    /// Lists the optional choices that schedulers draw.
    pub(crate) fn optional_choices(&self) -> Vec<ChoiceKind> {
        let mut kinds = self.listed_choices();

        // These choices need no entry, but the user can turn them off.
        for (word, is_useful) in [
            (
                "client",
                !self.operations.is_empty() || self.tests.is_some(),
            ),
            ("await", true),
            ("sleep", true),
            ("compare", true),
        ] {
            let kind = fault_table().kind(word).expect("the table has the fault");
            let is_decided = kinds.contains(&kind) || self.disabled.kinds.contains(&kind);
            if is_useful && !is_decided {
                kinds.push(kind);
            }
        }
        kinds
    }

    /// Lists the kinds in `faults.enable`.
    fn listed_choices(&self) -> Vec<ChoiceKind> {
        let rows = fault_table().rows();
        let listed = rows.filter(|(_, row)| self.faults.enable.iter().any(|word| word == row.word));
        listed
            .map(|(position, _)| ChoiceKind::Fault(position))
            .collect()
    }

    /// Reads the spec, if the cluster has one.
    pub(crate) fn spec(&self) -> Result<Option<SpecFiles>, String> {
        let Some(spec) = &self.check.spec else {
            return Ok(None);
        };

        let config = self
            .check
            .spec_config
            .as_ref()
            .map(|config| self.directory.join(config));
        modelfuzz_quint::read_spec(&self.directory.join(spec), config.as_deref())
            .map(Some)
            .map_err(|error| error.to_string())
    }

    /// Reads the description of the output. Without one, each line with an event is a JSON object,
    /// unless all events come from status requests.
    pub(crate) fn log_format(&self) -> Result<LogFormat, String> {
        let Some(path) = &self.check.log_format else {
            if self.status.is_empty() {
                return Ok(LogFormat::default());
            }
            return Ok(LogFormat::parse("ignore_lines = ['^']").expect("the format is valid"));
        };

        LogFormat::parse(&self.read_text(path)?)
            .map_err(|error| format!("{}: {error}", self.directory.join(path).display()))
    }

    /// Reads a file that the cluster file names.
    pub(crate) fn read_text(&self, path: &Path) -> Result<String, String> {
        let path = self.directory.join(path);
        fs::read_to_string(&path)
            .map_err(|error| format!("could not read {}: {error}", path.display()))
    }

    /// Loads the descriptors of the gRPC services.
    pub(crate) fn services(&self) -> Result<Services, String> {
        let mut servers = self.possible_servers().into_iter();
        let server = servers.find(|it| self.values.has_port(it.id));
        let server = server.expect("some server has a port");

        let path = match &self.client.descriptors {
            Some(path) => {
                self.check_placeholders(path, server.id, MAX_NODES)
                    .map_err(|error| self.source.error("client.descriptors", error))?;
                self.host_path(path, server.id)
            }
            None => match self.image(&server.role, Stage::Normal) {
                Some(image) => launch::program_in_image(self, &server, image)?,
                None => self.host_program(&server.role.server.command[0], &server.role.server)?,
            },
        };

        let bytes = fs::read(&path)
            .map_err(|error| format!("could not read {}: {error}", path.display()))?;
        Services::load(&bytes).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Returns the host file of the client program, if there is one.
    pub(crate) fn client_program(&self) -> Option<PathBuf> {
        self.host_program(self.client.command.first()?, &self.server)
            .ok()
    }

    /// Finds the host file for the first word of a command.
    fn host_program(&self, template: &str, server: &tables::Server) -> Result<PathBuf, String> {
        self.check_placeholders(template, NodeId(0), MAX_NODES)?;

        let program = self.fill_for_host(template, NodeId(0));
        if program.contains('/') {
            return Ok(self.directory.join(program));
        }
        let list = server.environment.get("PATH");
        path_search::find(&program, list.map(String::as_str))
            .map_err(|error| format!("could not find `{program}`: {error}"))
    }

    /// Returns the time at which the wall clocks start, in nanoseconds since 1970.
    pub(crate) fn start_date(&self) -> i64 {
        self.time
            .start_date
            .and_then(time::midnight)
            .unwrap_or(START)
    }

    pub(crate) fn has_upgrade(&self) -> bool {
        let mut roles = self.roles.values();
        self.server.has_upgrade() || roles.any(|role| role.server.has_upgrade())
    }

    /// Returns whether an upgrade changes the command or the image of some server.
    pub(crate) fn has_second_version(&self) -> bool {
        let mut roles = self.roles.values();
        self.server.has_second_version() || roles.any(|role| role.server.has_second_version())
    }

    /// Returns whether the file turns a comparison on, or turns one off on purpose.
    pub(crate) fn mentions_comparisons(&self) -> bool {
        self.source.has(REPLICAS) || self.source.has(RESTART)
    }

    /// Returns whether test commands are the only requests. They find the servers by themselves.
    pub(crate) fn has_only_tests(&self) -> bool {
        self.tests.is_some() && self.operations.is_empty() && self.status.is_empty()
    }
}

fn resolve_program(command: &mut [String], server: &tables::Server, directory: &Path) {
    // In an image, a relative path starts at its working directory.
    let Some(program) = command.first_mut().filter(|_| server.image.is_none()) else {
        return;
    };

    let path = program.trim_start_matches("./");
    let is_relative = program.contains('/') && !path.starts_with('/');
    let mut copies = server
        .files
        .keys()
        .map(|copy| copy.trim_start_matches("./"));
    let is_copied = copies.any(|copy| copy == "." || Path::new(path).starts_with(copy));

    if is_relative && !is_copied && directory.join(path).is_file() {
        *program = format!("{{here}}/{path}");
    }
}

/// Lists the faults that `faults.enable` accepts.
fn fault_names() -> Vec<&'static str> {
    let faults = fault_table().rows().filter(|(_, row)| row.role != Harmless);
    faults.map(|(_, row)| row.word).collect()
}

/// Parses the name of a node in a cluster of this size.
pub(crate) fn parse_node(name: &str, size: u8) -> Result<NodeId, String> {
    let id = name.parse().ok().filter(|id: &NodeId| id.0 < size);
    id.ok_or_else(|| {
        format!(
            "unknown node `{name}`: the cluster has {size} nodes\n\
             help: use a name from n1 to n{size}, or increase `nodes`"
        )
    })
}

/// Suggests the known name that is closest to an unknown one, or else lists them all.
pub(crate) fn suggestion(unknown: &str, known: &[impl AsRef<str>]) -> String {
    let known = Vec::from_iter(known.iter().map(AsRef::as_ref));
    match modelfuzz_tla::nearest(unknown, known.iter().copied()) {
        Some(name) => format!("did you mean `{name}`?"),
        None => format!("expected one of {}", known.join(", ")),
    }
}

/// Returns the path at which a server sees the directory of the cluster file, or the directory that is
/// some levels above it.
pub(crate) fn here(levels: usize) -> String {
    if levels == 0 {
        "/here".to_owned()
    } else {
        format!("/here.{levels}")
    }
}

//! Rejects cluster files whose values are invalid or contradict each other.

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;

use super::roles::{Machine, SERVER_ONLY, is_role_name};
use super::{ClusterFile, MAX_NODES, Role, RoleKind, fault_names, suggestion, time};
use crate::workload::Transport;
use crate::workload::parse_pattern;
use crate::workload::protocol::Protocol;

impl ClusterFile {
    /// Checks everything that does not depend on the number of nodes.
    pub(super) fn validate(&self) -> Result<(), String> {
        self.validate_names()?;
        for role in self.all_roles() {
            self.validate_program(&role)?;
            self.validate_paths(&role)?;
        }
        self.validate_start_order()?;
        self.validate_faults()?;
        self.validate_time()?;
        self.validate_client()?;
        self.validate_checks()
    }

    fn invalid(&self, key: &str, message: &str) -> Result<(), String> {
        Err(self.source.error(key, message))
    }

    fn validate_names(&self) -> Result<(), String> {
        let mut names = BTreeSet::from_iter(self.roles.keys().cloned());

        for (name, role) in &self.roles {
            let key = format!("roles.{name}");
            if !is_role_name(name) {
                let message = "invalid name: expected up to 60 letters, digits and any of `-_`, \
                               but neither `all` nor a node such as `n1`";
                return self.invalid(&key, message);
            }

            for machine in (1..=role.count.get()).filter_map(|number| role.machine_name(number)) {
                if machine != *name && !names.insert(machine.clone()) {
                    let message =
                        format!("another role also uses the name `{machine}`: rename one");
                    return self.invalid(&key, &message);
                }
            }

            let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
            let is_valid =
                |name: &str| (1..=64).contains(&name.len()) && name.chars().all(is_plain);
            if let Some(name) = role.host_names.iter().find(|name| !is_valid(name)) {
                let message = format!(
                    "invalid host name {name:?}: expected up to 64 letters, digits and any of `-_.`"
                );
                return self.invalid(&format!("{key}.host_names"), &message);
            }
        }
        Ok(())
    }

    fn validate_program(&self, role: &Role) -> Result<(), String> {
        let invalid = |key, message| self.invalid(&self.key_of(role, key), message);
        let server = &role.server;

        if server.image.is_none() && server.command.is_empty() && role.has_program {
            return match role.kind {
                RoleKind::Server if role.name.is_empty() && !self.roles.is_empty() => invalid(
                    "command",
                    "expected a program for the nodes that have no role\n\
                     help: check `nodes`, and the `kind` and `count` of each role",
                ),
                RoleKind::Server => invalid("command", "expected a program and its arguments"),
                _ => self.invalid(
                    &format!("roles.{}", role.name),
                    "expected a `command` or an `image`",
                ),
            };
        }
        if server.image.is_none() && server.entrypoint.is_some() {
            return invalid("entrypoint", "has no effect without `image`");
        }

        for key in SERVER_ONLY {
            if role.kind != RoleKind::Server
                && self.source.has(&format!("roles.{}.{key}", role.name))
            {
                return invalid(key, "has no effect, because the role is not a server");
            }
        }
        Ok(())
    }

    fn validate_paths(&self, role: &Role) -> Result<(), String> {
        for path in role.server.files.keys() {
            if path.split('/').any(|part| part == "..") {
                let message = "the destination must not contain `..`";
                return self.invalid(&self.key_of(role, &format!("files.{path}")), message);
            }
        }
        if let Some(path) = role.server.volumes.iter().find(|it| !it.starts_with('/')) {
            let message = format!("invalid value {path:?}: expected an absolute path");
            return self.invalid(&self.key_of(role, "volumes"), &message);
        }
        Ok(())
    }

    fn validate_start_order(&self) -> Result<(), String> {
        for role in self.roles.values() {
            for name in &role.after {
                let message = match self.roles.get(name) {
                    None => {
                        let help = suggestion(name, &Vec::from_iter(self.roles.keys()));
                        format!("unknown role `{name}`\nhelp: {help}")
                    }
                    Some(other) if other.kind == RoleKind::Client && role.kind != other.kind => {
                        format!(
                            "`{name}` is a client, so it starts last: make it a job or a server"
                        )
                    }
                    Some(_) => continue,
                };
                return self.invalid(&self.key_of(role, "after"), &message);
            }
        }

        // Every round starts at least one role, unless the rest wait for each other.
        let mut waiting = Vec::from_iter(self.roles.values());
        for _ in 0..self.roles.len() {
            let names = Vec::from_iter(waiting.iter().map(|role| &role.name));
            waiting.retain(|role| role.after.iter().any(|name| names.contains(&name)));
        }

        if let Some(role) = waiting.first() {
            let names = Vec::from_iter(waiting.iter().map(|role| role.name.as_str())).join(", ");
            let message =
                format!("the start order has a cycle, so these roles never start: {names}");
            return self.invalid(&self.key_of(role, "after"), &message);
        }
        Ok(())
    }

    fn validate_faults(&self) -> Result<(), String> {
        let names = fault_names();

        for name in &self.faults.enable {
            if !names.contains(&name.as_str()) {
                let help = suggestion(name, &names);
                let message = format!("`{name}` is not an optional fault\nhelp: {help}");
                return self.invalid("faults.enable", &message);
            }

            let missing = match name.as_str() {
                "corrupt" | "replace-disk" if self.faults.max_corrupted_nodes == 0 => {
                    "faults.max_corrupted_nodes"
                }
                "join" if self.bootstrap.spare_nodes.is_empty() => "bootstrap.spare_nodes",
                "upgrade" if !self.has_upgrade() => {
                    "server.upgrade_command` or `server.upgrade_image"
                }
                _ => continue,
            };
            return self.invalid("faults.enable", &format!("`{name}` requires `{missing}`"));
        }
        Ok(())
    }

    fn validate_time(&self) -> Result<(), String> {
        for (key, duration) in [
            ("time.per_tick", self.time.per_tick),
            ("time.per_timeout", self.time.per_timeout),
        ] {
            if duration.0 == 0 {
                return self.invalid(key, "expected at least \"1ms\", or no time would pass");
            }
        }

        if let Some(date) = self.time.start_date
            && time::midnight(date).is_none()
        {
            let message = "expected a date between 1980 and 2099, such as 2030-01-31";
            return self.invalid("time.start_date", message);
        }
        Ok(())
    }

    fn validate_client(&self) -> Result<(), String> {
        let client = &self.client;
        if !client.headers.is_empty() && !matches!(client.protocol, Protocol::Http | Protocol::Grpc)
        {
            return self.invalid(
                "client.headers",
                "requires `protocol = \"http\"` or `\"grpc\"`",
            );
        }
        if client.descriptors.is_some() && client.protocol != Protocol::Grpc {
            return self.invalid("client.descriptors", "requires `protocol = \"grpc\"`");
        }
        if let Some(role) = self.roles_of(RoleKind::Client).first()
            && role.has_program
            && !client.command.is_empty()
        {
            let message = format!(
                "the first client role, `{}`, already runs a program\n\
                 help: put a client role without a `command` before it",
                role.name
            );
            return self.invalid("client.command", &message);
        }

        for (key, pattern) in [
            ("client.definite_errors", &client.definite_errors),
            ("client.indefinite_errors", &client.indefinite_errors),
        ] {
            if let Some(Err(error)) = pattern.as_deref().map(parse_pattern) {
                return self.invalid(key, &error);
            }
        }
        Ok(())
    }

    fn validate_checks(&self) -> Result<(), String> {
        let check = &self.check;
        let (key, missing) = if check.api.is_some() && self.operations.is_empty() {
            ("check.api", "[operations]")
        } else if check.consistency.is_some() && check.api.is_none() {
            ("check.consistency", "check.api")
        } else if check.log_format.is_some() && check.spec.is_none() {
            ("check.log_format", "check.spec")
        } else if check.spec_config.is_some() && check.spec.is_none() {
            ("check.spec_config", "check.spec")
        } else if check.shard.is_some() && !check.replicas {
            ("check.shard", "check.replicas")
        } else {
            return self.consistency().map(drop);
        };
        self.invalid(key, &format!("has no effect without `{missing}`"))
    }

    pub(super) fn check_node_count(&self, nodes: i64) -> Result<u8, String> {
        let Ok(nodes @ 1..=MAX_NODES) = u8::try_from(nodes) else {
            let message = format!("invalid value {nodes}: expected 1 to {MAX_NODES}");
            return Err(self.source.error("nodes", message));
        };
        Ok(nodes)
    }

    /// Returns the number of nodes, after checking every node name and node placeholder.
    pub(crate) fn node_count(&self, default: u8) -> Result<u8, String> {
        let nodes = self.check_node_count(self.nodes.unwrap_or(default.into()))?;
        for machine in self.machines(nodes) {
            self.check_machine(&machine, nodes)?;
            self.check_host_names(&machine, nodes)?;
        }

        self.called_nodes(nodes)?;
        if self.check.replicas && self.nodes_with_port(nodes).len() < 2 {
            let help = if nodes > 1 {
                "\nhelp: set `port` in the roles of the replicas"
            } else {
                ""
            };
            self.invalid(
                "check.replicas",
                &format!("a single node has no replicas{help}"),
            )?;
        }

        self.plans.check_nodes(nodes, &self.spare_nodes(nodes)?)?;
        Ok(nodes)
    }

    /// Fails if requests that are meant for a node would reach a machine that has its ID as a host name.
    fn check_host_names(&self, machine: &Machine, nodes: u8) -> Result<(), String> {
        let mut ids = machine
            .role
            .host_names
            .iter()
            .filter_map(|name| name.parse::<NodeId>().ok());
        let Some(id) = ids.find(|id| *id != machine.id && id.0 < nodes) else {
            return Ok(());
        };

        let has_node_argument = self
            .source
            .strings_in("arguments")
            .any(|it| it.trim() == "node");
        if self.source.text().contains("{node")
            || has_node_argument
            || self.plans.uses(Transport::Program)
        {
            let message = format!(
                "`{id}` is a host name of {machine}, so requests for the node {id} would not reach it\n\
                 help: rename the host, or move its role to position {}",
                id.0 + 1
            );
            return self.invalid(&self.key_of(&machine.role, "host_names"), &message);
        }
        Ok(())
    }

    /// Checks every placeholder that is expanded for a machine.
    pub(crate) fn check_machine(&self, machine: &Machine, nodes: u8) -> Result<(), String> {
        let check = |key: &str, texts: &[String]| {
            for text in texts {
                self.check_placeholders(text, machine.id, nodes)
                    .map_err(|error| self.source.error(key, error))?;
            }
            Ok::<(), String>(())
        };
        let key = |name: &str| self.key_of(&machine.role, name);
        let server = &machine.role.server;

        check(&key("command"), &server.command)?;
        check(&key("upgrade_command"), &server.upgrade_command)?;
        check(
            &key("entrypoint"),
            server.entrypoint.as_deref().unwrap_or_default(),
        )?;
        for (table, entries) in [
            ("environment", &server.environment),
            ("files", &server.files),
        ] {
            for (name, value) in entries {
                check(
                    &key(&format!("{table}.{name}")),
                    std::slice::from_ref(value),
                )?;
            }
        }

        if machine.is_server() {
            check("bootstrap.init_command", &self.bootstrap.init_command)?;
        }
        if machine.runs_requests {
            check("client.command", &self.client.command)?;
        }
        Ok(())
    }

    /// Lists the nodes that serve clients in a cluster of this size.
    pub(crate) fn nodes_with_port(&self, size: u8) -> Vec<NodeId> {
        let nodes = (0..size).map(NodeId);
        nodes.filter(|id| self.values.has_port(*id)).collect()
    }

    /// Lists the nodes that schedules call. Fails if they do not fit a cluster of this size.
    pub(crate) fn called_nodes(&self, size: u8) -> Result<Vec<NodeId>, String> {
        const KEY: &str = "client.called_nodes";

        if self.client.called_nodes.is_empty() {
            return Ok(self.nodes_with_port(size));
        }

        let nodes = self.resolve_nodes(KEY, &self.client.called_nodes, size)?;
        for &id in &nodes {
            self.values
                .check_port(id)
                .map_err(|error| self.source.error(KEY, error))?;
        }
        Ok(nodes)
    }

    /// Lists the nodes that start later. Fails if they do not fit a cluster of this size.
    pub(crate) fn spare_nodes(&self, size: u8) -> Result<Vec<NodeId>, String> {
        const KEY: &str = "bootstrap.spare_nodes";

        let nodes = self.resolve_nodes(KEY, &self.bootstrap.spare_nodes, size)?;
        if nodes.len() == usize::from(size) {
            self.invalid(KEY, "at least one node must run from the start")?;
        }
        if self
            .nodes_with_port(size)
            .iter()
            .all(|id| nodes.contains(id))
        {
            self.invalid(
                KEY,
                "at least one node with a `port` must run from the start",
            )?;
        }
        Ok(nodes)
    }
}

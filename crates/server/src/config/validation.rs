//! Rejects cluster files whose values are invalid or contradict each other.

use modelfuzz_core::node::NodeId;

use super::{ClusterFile, MAX_NODES, fault_names, parse_node, suggestion, time};
use crate::workload::parse_pattern;
use crate::workload::protocol::Protocol;

impl ClusterFile {
    /// Checks everything that does not depend on the number of nodes.
    pub(super) fn validate(&self) -> Result<(), String> {
        self.validate_server()?;
        self.validate_faults()?;
        self.validate_time()?;
        self.validate_client()?;
        self.validate_checks()
    }

    fn invalid(&self, key: &str, message: &str) -> Result<(), String> {
        Err(self.source.error(key, message))
    }

    fn validate_server(&self) -> Result<(), String> {
        const EXPECTED: &str = "expected a program and its arguments";

        let has_images = self.server.image.is_some() || !self.server.node_images.is_empty();
        if self.server.command.is_empty() && !has_images {
            return self.invalid("server.command", EXPECTED);
        }
        if self.server.entrypoint.is_some() && !has_images {
            return self.invalid("server.entrypoint", "has no effect without `server.image`");
        }
        for (node, command) in &self.server.node_commands {
            if command.is_empty() {
                return self.invalid(&format!("server.node_commands.{node}"), EXPECTED);
            }
        }

        for path in self.server.files.keys() {
            if path.split('/').any(|part| part == "..") {
                let message = "the destination must not contain `..`";
                return self.invalid(&format!("server.files.{path}"), message);
            }
        }
        if let Some(path) = self.server.volumes.iter().find(|it| !it.starts_with('/')) {
            let message = format!("invalid value {path:?}: expected an absolute path");
            return self.invalid("server.volumes", &message);
        }

        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        for (node, names) in &self.server.host_names {
            let is_valid =
                |name: &&String| (1..=64).contains(&name.len()) && name.chars().all(is_plain);
            if let Some(name) = names.iter().find(|name| !is_valid(name)) {
                let message = format!(
                    "invalid host name {name:?}: expected up to 64 letters, digits and any of `-_.`"
                );
                return self.invalid(&format!("server.host_names.{node}"), &message);
            }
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
        if let Some(path) = &client.descriptors {
            if client.protocol != Protocol::Grpc {
                return self.invalid("client.descriptors", "requires `protocol = \"grpc\"`");
            }
            ClusterFile::check_placeholders(path, MAX_NODES)
                .map_err(|error| self.source.error("client.descriptors", error))?;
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

    /// Returns the number of nodes, after checking every node name and node placeholder.
    pub(crate) fn node_count(&self, default: u8) -> Result<u8, String> {
        let nodes = self.nodes.unwrap_or(default.into());
        let Ok(nodes @ 1..=MAX_NODES) = u8::try_from(nodes) else {
            let message = format!("invalid value {nodes}: expected 1 to {MAX_NODES}");
            return Err(self.source.error("nodes", message));
        };

        let check = |key: &str, texts: &[String]| {
            for text in texts {
                ClusterFile::check_placeholders(text, nodes)
                    .map_err(|error| self.source.error(key, error))?;
            }
            Ok::<(), String>(())
        };
        check("server.command", &self.server.command)?;
        check("server.upgrade_command", &self.server.upgrade_command)?;
        check("bootstrap.init_command", &self.bootstrap.init_command)?;
        check("client.command", &self.client.command)?;

        for (node, command) in &self.server.node_commands {
            let key = format!("server.node_commands.{node}");
            parse_node(node, nodes).map_err(|error| self.source.error(&key, error))?;
            check(&key, command)?;
        }
        check(
            "server.entrypoint",
            self.server.entrypoint.as_deref().unwrap_or_default(),
        )?;

        let check_node = |table: &str, node: &str| {
            let key = format!("server.{table}.{node}");
            parse_node(node, nodes).map_err(|error| self.source.error(&key, error))
        };
        for node in self.server.node_images.keys() {
            check_node("node_images", node)?;
        }
        for node in self.server.host_names.keys() {
            check_node("host_names", node)?;
        }
        for (node, variables) in &self.server.node_environment {
            check_node("node_environment", node)?;
            let values = Vec::from_iter(variables.values().cloned());
            check(&format!("server.node_environment.{node}"), &values)?;
        }

        for (table, entries) in [
            ("environment", &self.server.environment),
            ("files", &self.server.files),
        ] {
            for (name, value) in entries {
                check(
                    &format!("server.{table}.{name}"),
                    std::slice::from_ref(value),
                )?;
            }
        }

        for name in &self.client.called_nodes {
            parse_node(name, nodes)
                .map_err(|error| self.source.error("client.called_nodes", error))?;
        }
        if self.check.replicas && nodes < 2 {
            return Err(self
                .source
                .error("check.replicas", "a single node has no replicas"));
        }

        self.plans.check_nodes(nodes, &self.spare_nodes(nodes)?)?;
        Ok(nodes)
    }

    /// Lists the nodes that start later. Fails if they do not fit a cluster of this size.
    pub(crate) fn spare_nodes(&self, size: u8) -> Result<Vec<NodeId>, String> {
        const KEY: &str = "bootstrap.spare_nodes";

        let mut nodes = Vec::new();
        for name in &self.bootstrap.spare_nodes {
            let id = parse_node(name, size).map_err(|error| self.source.error(KEY, error))?;
            if !nodes.contains(&id) {
                nodes.push(id);
            }
        }

        if nodes.len() == usize::from(size) {
            return Err(self
                .source
                .error(KEY, "at least one node must run from the start"));
        }
        Ok(nodes)
    }
}

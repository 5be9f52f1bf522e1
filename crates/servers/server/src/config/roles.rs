//! Roles, and the machines that they put into a cluster.
//!
//! ```toml
//! roles.store = { count = 3, command = ["store"], port = 8000 }
//! roles.schema = { kind = "job", command = ["migrate", "store1"], after = ["store"] }
//! ```
//!
//! The servers come first, and are the nodes that schedules see. The machine that runs shell commands
//! or the client program follows them, and then the other clients and the jobs.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU16;

use modelfuzz_core::node::{MAX_NODES, NodeId};

use super::tables::{Role, RoleKind, Server};
use super::{ClusterFile, parse_node, suggestion};

/// The host name of the machine for `client.command` and shell commands, unless it has a role.
const CLIENT: &str = "client";

/// The keys that mean nothing for a job or a client.
pub(super) const SERVER_ONLY: [&str; 4] =
    ["port", "upgrade_command", "upgrade_image", "cold_restart"];

/// One simulated machine.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    pub id: NodeId,
    /// The role's name, followed by a number if it has several machines. `[server]` gives no name.
    pub name: Option<String>,
    pub role: Role,
    /// Whether the machine runs `client.command`, or the shell for requests and test commands.
    pub runs_requests: bool,
}

impl Machine {
    pub(crate) fn is_server(&self) -> bool {
        self.role.kind == RoleKind::Server
    }

    /// Returns the names that resolve to the machine, apart from its node ID. Its own comes first.
    pub(crate) fn host_names(&self) -> Vec<String> {
        let mut names = self.role.host_names.clone();
        if let Some(name) = &self.name {
            // The machines of one role share all other names.
            if self.role.count.get() > 1 {
                names.insert(0, name.clone());
            }
            if !names.contains(&self.role.name) {
                names.push(self.role.name.clone());
            }
        } else if !self.is_server() {
            names.push(CLIENT.to_owned());
        }
        names
    }
}

/// Shows the name for reports: `n1`, `n4 (store1)`, or `schema` for a machine that is not a server.
impl fmt::Display for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.name, self.role.kind) {
            (Some(name), RoleKind::Server) => write!(f, "{} ({name})", self.id),
            (None, RoleKind::Server) => write!(f, "{}", self.id),
            (Some(name), _) => f.write_str(name),
            (None, _) => f.write_str("the client program"),
        }
    }
}

impl Server {
    pub(crate) fn has_upgrade(&self) -> bool {
        !self.upgrade_command.is_empty() || self.upgrade_image.is_some()
    }

    pub(super) fn has_second_version(&self) -> bool {
        let has_command = !self.upgrade_command.is_empty() && self.upgrade_command != self.command;
        has_command || self.upgrade_image.is_some() && self.upgrade_image != self.image
    }
}

impl ClusterFile {
    /// Completes the roles, and derives the number of nodes and their ports from them.
    pub(super) fn resolve_roles(&mut self) -> Result<(), String> {
        for (name, role) in &mut self.roles {
            let has_key = |key| self.source.has(&format!("roles.{name}.{key}"));
            role.name.clone_from(name);
            role.has_program =
                role.kind != RoleKind::Client || has_key("command") || has_key("entrypoint");
        }

        let machines = self.count_machines(|_| true);
        if machines > i64::from(MAX_NODES) {
            let message = format!("found {machines} machines: expected at most {MAX_NODES}");
            return Err(self.source.error("roles", message));
        }

        let servers = self.count_machines(|kind| kind == RoleKind::Server);
        if servers > 0 {
            self.nodes.get_or_insert(servers);
        }
        if let Some(nodes) = self.nodes {
            self.check_node_count(nodes)?;
            if nodes < servers {
                let message = format!(
                    "invalid value {nodes}: the roles have {servers} servers\nhelp: remove this key"
                );
                return Err(self.source.error("nodes", message));
            }
        }

        self.values.ports = self.ports();
        Ok(())
    }

    fn count_machines(&self, is_counted: impl Fn(RoleKind) -> bool) -> i64 {
        let roles = self.roles.values().filter(|role| is_counted(role.kind));
        roles.map(|role| i64::from(role.count.get())).sum()
    }

    /// Returns the port of each server, unless all have their default ports.
    fn ports(&self) -> BTreeMap<NodeId, Option<NonZeroU16>> {
        let mut ports = BTreeMap::new();
        for machine in self.possible_servers() {
            ports.insert(machine.id, machine.role.server.port);
        }
        if ports.values().all(Option::is_none) {
            return BTreeMap::new();
        }

        // Clients and jobs also inherit values in which `{port}` stands for `server.port`.
        if self.server.port.is_some() {
            for id in (0..=2 * MAX_NODES).map(NodeId) {
                ports.entry(id).or_insert(self.server.port);
            }
        }
        ports
    }

    /// Lists the roles of one kind in the order of the file.
    pub(crate) fn roles_of(&self, kind: RoleKind) -> Vec<&Role> {
        let mut roles = Vec::from_iter(self.roles.values().filter(|role| role.kind == kind));
        roles.sort_by_key(|role| self.source.position(&format!("roles.{}", role.name)));
        roles
    }

    pub(crate) fn clients_with_programs(&self) -> Vec<&Role> {
        let mut roles = self.roles_of(RoleKind::Client);
        roles.retain(|role| role.has_program);
        roles
    }

    /// Lists all roles, including that of the nodes that only `[server]` describes.
    pub(super) fn all_roles(&self) -> Vec<Role> {
        let first = self.possible_servers().swap_remove(0);
        let unnamed = first.name.is_none().then_some(first.role);
        Vec::from_iter(unnamed.into_iter().chain(self.roles.values().cloned()))
    }

    /// Lists the servers of the largest cluster that `--nodes` can ask for.
    pub(crate) fn possible_servers(&self) -> Vec<Machine> {
        self.servers(self.nodes.map_or(MAX_NODES, |nodes| nodes as u8))
    }

    /// Lists the servers. Those without a role come first, so that a file can add a role to the
    /// cluster that it extends.
    fn servers(&self, nodes: u8) -> Vec<Machine> {
        let unnamed = Role {
            server: self.server.clone(),
            ..Role::default()
        };

        let mut machines = Vec::new();
        for _ in self.count_machines(|kind| kind == RoleKind::Server)..nodes.into() {
            add_machines(&unnamed, &mut machines);
        }
        for role in self.roles_of(RoleKind::Server) {
            add_machines(role, &mut machines);
        }
        machines
    }

    /// Lists all machines of a cluster with this many servers.
    pub(crate) fn machines(&self, nodes: u8) -> Vec<Machine> {
        let mut machines = self.servers(nodes);
        for role in self.roles_of(RoleKind::Client) {
            add_machines(role, &mut machines);
        }

        if !self.client_command().is_empty() {
            if machines.len() == usize::from(nodes) {
                add_machines(&self.default_client(), &mut machines);
            }
            machines[usize::from(nodes)].runs_requests = true;
        }

        for role in self.roles_of(RoleKind::Job) {
            add_machines(role, &mut machines);
        }
        machines
    }

    /// Returns the client for a file that has no such role. It runs the host's programs.
    pub(super) fn default_client(&self) -> Role {
        Role {
            kind: RoleKind::Client,
            has_program: false,
            server: Server {
                environment: self.server.environment.clone(),
                files: self.server.files.clone(),
                literal_files: self.server.literal_files,
                allow_unsupported: self.server.allow_unsupported.clone(),
                trace_syscalls: self.server.trace_syscalls,
                ..Server::default()
            },
            ..Role::default()
        }
    }

    /// Returns the dotted key from which a role has a value, which it may have inherited.
    pub(crate) fn key_of(&self, role: &Role, key: &str) -> String {
        let own = format!("roles.{}.{key}", role.name);
        let inherited = format!("server.{key}");

        if role.name.is_empty() || !self.source.has(&own) && self.source.has(&inherited) {
            inherited
        } else {
            own
        }
    }

    /// Returns the nodes with this name or this role, which may be none.
    pub(crate) fn nodes_named(&self, name: &str) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        for machine in self.possible_servers() {
            if machine
                .name
                .is_some_and(|own| own == name || machine.role.name == name)
            {
                nodes.push(machine.id);
            }
        }
        nodes
    }

    /// Resolves a key's list of nodes and roles in a cluster of this size.
    pub(crate) fn resolve_nodes(
        &self,
        key: &str,
        names: &[String],
        size: u8,
    ) -> Result<Vec<NodeId>, String> {
        let roles = self.roles_of(RoleKind::Server);
        let roles = Vec::from_iter(roles.iter().map(|role| &role.name));

        let mut nodes = Vec::new();
        for name in names {
            let named = self.nodes_named(name);
            if !named.is_empty() {
                nodes.extend(named);
            } else if roles.is_empty() || name.parse::<NodeId>().is_ok() {
                nodes.push(parse_node(name, size).map_err(|error| self.source.error(key, error))?);
            } else {
                let help = suggestion(name, &roles);
                let message = format!("unknown server role `{name}`\nhelp: {help}");
                return Err(self.source.error(key, message));
            }
        }

        nodes.sort();
        nodes.dedup();
        Ok(nodes)
    }
}

fn add_machines(role: &Role, machines: &mut Vec<Machine>) {
    for number in 1..=role.count.get() {
        machines.push(Machine {
            id: NodeId(machines.len() as u8),
            name: role.machine_name(number),
            role: role.clone(),
            runs_requests: false,
        });
    }
}

impl Role {
    /// Returns the name of a machine. Their numbers start at 1.
    pub(super) fn machine_name(&self, number: u8) -> Option<String> {
        match self.count.get() {
            _ if self.name.is_empty() => None,
            1 => Some(self.name.clone()),
            _ => Some(format!("{}{number}", self.name)),
        }
    }
}

/// Returns whether a role can have this name. Requests begin with it, and it is a host name.
pub fn is_role_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let resembles_node = name.trim_end_matches(|c: char| c.is_ascii_digit()) == "n";

    (1..=60).contains(&name.len()) && name.chars().all(is_plain) && name != "all" && !resembles_node
}

//! Runs the services of a Compose file to learn what it does not say: which of them are jobs or
//! clients, where they write, and which ports they open.

use std::collections::BTreeSet;
use std::path::Path;

use super::observation::{Listener, Observation};
use super::{Draft, DraftError, parse, to_toml};
use crate::cluster::setup_errors::SetupErrors;
use crate::config::template::escape_placeholders;
use crate::config::{ClusterFile, RoleKind};

/// The maximum number of times that the services start. Each failed start leads to one correction.
const MAX_STARTS: usize = 64;

/// The words in a service's name that identify a client, provided that it opens no port.
const CLIENT_WORDS: [&str; 3] = ["client", "workload", "driver"];

/// A role that runs from an image. Its strings are literal, without placeholders.
#[derive(Clone, Debug, Default)]
pub struct Container {
    /// The key in `roles`.
    pub name: String,
    /// The path of the image, relative to the cluster file.
    pub image: String,
    /// The words that replace the image's command, unless there are none.
    pub command: Vec<String>,
    /// The roles that start earlier.
    pub after: Vec<String>,
    /// The absolute paths of the writable directories.
    pub volumes: Vec<String>,
    /// The remaining lines of the role's table.
    pub keys: String,
    /// The ports that the service publishes or exposes.
    pub declared_ports: Vec<u16>,
    /// The value for `client.test_directory`, if the service has test commands.
    pub test_directory: Option<String>,
    /// Whether another service waits for this one to exit.
    pub is_job: bool,
    /// Whether the service is meant to run for ever, so that it cannot be a job.
    pub always_restarts: bool,
}

/// The roles of a draft, with everything that running them has shown so far.
#[derive(Debug)]
pub struct Containers {
    services: Vec<Service>,
    /// The port for clients, if it is unambiguous.
    port: Option<u16>,
}

#[derive(Debug)]
struct Service {
    container: Container,
    kind: RoleKind,
    listeners: Vec<Listener>,
}

impl FromIterator<Container> for Containers {
    fn from_iter<I: IntoIterator<Item = Container>>(containers: I) -> Containers {
        let services = containers.into_iter().map(|container| Service {
            kind: if container.is_job {
                RoleKind::Job
            } else {
                RoleKind::Server
            },
            container,
            listeners: Vec::new(),
        });
        Containers {
            services: services.collect(),
            port: None,
        }
    }
}

impl Containers {
    /// Returns the tables of the roles.
    pub fn text(&self) -> String {
        self.text_of(&[RoleKind::Server, RoleKind::Job, RoleKind::Client])
    }

    fn text_of(&self, kinds: &[RoleKind]) -> String {
        let services = kinds.iter().flat_map(|kind| self.of_kind(*kind));
        Vec::from_iter(services.map(|service| service.table(self.port))).join("\n")
    }

    /// Lists the services of one kind in the order of the cluster file.
    fn of_kind(&self, kind: RoleKind) -> Vec<&Service> {
        let mut services = Vec::from_iter(self.services.iter().filter(|it| it.kind == kind));

        // The first client runs the test commands.
        if kind == RoleKind::Client {
            services.sort_by_key(|it| it.container.test_directory.is_none());
        }
        services
    }

    /// Runs the services, and drafts a cluster file for this absolute directory.
    ///
    /// # Errors
    ///
    /// Fails if a service does not start.
    pub fn draft(&mut self, directory: &Path) -> Result<Draft, DraftError> {
        let (observation, setup_errors) = self.observe(directory)?;
        for index in 0..self.services.len() {
            if self.services[index].listeners.is_empty() && self.may_be_client(index) {
                self.services[index].kind = RoleKind::Client;
            }
        }
        self.port = self.unambiguous_port();

        let mut listeners = self.services.iter().flat_map(|it| &it.listeners);
        let listener = listeners.find(|it| Some(it.port) == self.port).copied();
        let client = self.of_kind(RoleKind::Client).first().copied();

        let mut steps = Vec::new();
        if self.port.is_none() && !self.open_ports().is_empty() {
            steps.push(match client {
                Some(_) => "To add operations of your own, uncomment `port` in each role that should get them.",
                None => "The service or port for clients is ambiguous: uncomment `port` in each role that clients should call.",
            }.to_owned());
        }

        Ok(Draft {
            servers: self.text() + &observation.tables(),
            directory: directory.to_owned(),
            listener,
            test_directory: client.and_then(|it| it.container.test_directory.clone()),
            first_steps: steps,
            unsupported_call: setup_errors.check(None).err(),
            lacks_peers: false,
            summary: self.summary(),
        })
    }

    /// Starts the servers and jobs until they need no further correction.
    fn observe(&mut self, directory: &Path) -> Result<(Observation, SetupErrors), DraftError> {
        for starts in 1.. {
            let text = self.text_of(&[RoleKind::Server, RoleKind::Job])
                + "[bootstrap]\nsettle_time = '0s'";
            let (file, nodes) = parse(&text, directory, 1)?;

            let setup_errors = SetupErrors::default();
            match Observation::of(&file, nodes, &setup_errors) {
                Ok(observation) => {
                    for (server, listeners) in
                        file.possible_servers().iter().zip(&observation.listeners)
                    {
                        let index = self.position(&server.role.name);
                        self.services[index].listeners.clone_from(listeners);
                    }
                    return Ok((observation, setup_errors));
                }
                Err(_) if starts < MAX_STARTS && self.correct(&file, &setup_errors) => {}
                Err(error) => return Err(DraftError::Start(error)),
            }
        }
        unreachable!("the number of starts is limited")
    }

    /// Learns from a failed start. Returns whether another one is worthwhile.
    fn correct(&mut self, file: &ClusterFile, setup_errors: &SetupErrors) -> bool {
        if let Some((role, volume)) = setup_errors.missing_volume() {
            return self.add_volume(&role, &volume);
        }
        let Some(id) = setup_errors.clean_exit() else {
            return false;
        };

        let index = self.position(&file.possible_servers()[id.index()].role.name);
        let container = &self.services[index].container;
        let is_meant_to_serve = container.always_restarts || !container.declared_ports.is_empty();

        if self.may_be_client(index) {
            self.services[index].kind = RoleKind::Client;
        } else if !is_meant_to_serve && self.of_kind(RoleKind::Server).len() > 1 {
            self.services[index].kind = RoleKind::Job;
        } else {
            return false;
        }
        true
    }

    /// Adds a volume to every service with this role's image. Returns whether it is new to any.
    fn add_volume(&mut self, role: &str, volume: &str) -> bool {
        let image = self.services[self.position(role)].container.image.clone();

        let mut is_new = false;
        for Service { container, .. } in &mut self.services {
            if container.image == image && !container.volumes.iter().any(|it| it == volume) {
                container.volumes.push(volume.to_owned());
                is_new = true;
            }
        }
        is_new
    }

    fn position(&self, role: &str) -> usize {
        let position = self
            .services
            .iter()
            .position(|it| it.container.name == role);
        position.expect("every role is a service")
    }

    /// Returns whether a server that opens no port is really a workload.
    fn may_be_client(&self, index: usize) -> bool {
        let Service {
            container, kind, ..
        } = &self.services[index];
        let is_needed = self
            .services
            .iter()
            .any(|it| it.container.after.contains(&container.name));
        let has_telling_name = CLIENT_WORDS
            .iter()
            .any(|word| container.name.contains(word));

        *kind == RoleKind::Server
            && self.of_kind(RoleKind::Server).len() > 1
            && !is_needed
            && (has_telling_name || container.test_directory.is_some())
    }

    fn open_ports(&self) -> BTreeSet<u16> {
        let listeners = self.services.iter().flat_map(|it| &it.listeners);
        listeners.map(|listener| listener.port).collect()
    }

    /// Returns the only open port, or else the only declared one, if all servers are alike.
    ///
    /// Traffic between the servers is no evidence: peers often share the port of the clients, which
    /// would leave only that of a dashboard.
    fn unambiguous_port(&self) -> Option<u16> {
        let mut ports = self.open_ports();
        if ports.len() > 1 {
            let containers = self.services.iter().map(|it| &it.container);
            ports = containers
                .flat_map(|it| it.declared_ports.clone())
                .collect();
        }
        let port = ports.first().copied().filter(|_| ports.len() == 1)?;

        let listening = Vec::from_iter(self.services.iter().filter(|it| !it.listeners.is_empty()));

        // A router may differ from its shards only in that it publishes the port.
        let purpose = |it: &Service| {
            (
                it.container.image.clone(),
                it.container.declared_ports.contains(&port),
            )
        };
        let is_alike = |it: &&Service| it.listens_on(port) && purpose(it) == purpose(listening[0]);
        listening.iter().all(is_alike).then_some(port)
    }

    /// Describes each service in a line. Those that behave alike share one.
    fn summary(&self) -> String {
        let mut groups: Vec<(Vec<&str>, String)> = Vec::new();
        for service in &self.services {
            let (name, behaviour) = (service.container.name.as_str(), service.behaviour());
            match groups.iter_mut().find(|(_, known)| *known == behaviour) {
                Some((names, _)) => names.push(name),
                None => groups.push((vec![name], behaviour)),
            }
        }

        let mut text = "The services started in the simulation:".to_owned();
        for (names, behaviour) in groups {
            text += &format!("\n  {}: {behaviour}", names.join(", "));
        }

        if let Some(port) = self.port {
            let reason = if self.open_ports().len() == 1 {
                "is open"
            } else {
                "the Compose file declares"
            };
            text += &format!("\nClients use port {port}, the only one that {reason}.");
        }
        text + &self.describe_tests()
    }

    fn describe_tests(&self) -> String {
        let client = self
            .of_kind(RoleKind::Client)
            .first()
            .map(|it| &it.container);

        let mut text = String::new();
        for Service { container, .. } in &self.services {
            let (name, Some(path)) = (&container.name, &container.test_directory) else {
                continue;
            };

            if client.is_some_and(|it| it.name == *name) {
                text += &format!("\nThe test commands in {path} run on {name}.");
            } else {
                text += &format!(
                    "\nNot translated: the test commands on {name}: only the first client runs any."
                );
            }
        }
        text
    }
}

impl Service {
    fn listens_on(&self, port: u16) -> bool {
        self.listeners.iter().any(|it| it.port == port)
    }

    fn behaviour(&self) -> String {
        match self.kind {
            RoleKind::Job => "job that runs once, before any fault".to_owned(),
            RoleKind::Client => "client that runs during the faults".to_owned(),
            RoleKind::Server if self.listeners.is_empty() => {
                "server that does not listen on a TCP port; set its `kind` if it is a client or a slow job"
                    .to_owned()
            }
            RoleKind::Server => {
                let ports = Vec::from_iter(self.listeners.iter().map(Listener::to_string));
                format!("server on {}", ports.join(", "))
            }
        }
    }

    fn table(&self, client_port: Option<u16>) -> String {
        let container = &self.container;
        let mut text = format!("[roles.{}]\n", container.name);
        match self.kind {
            RoleKind::Server => {}
            RoleKind::Job => text += "kind = \"job\"\n",
            RoleKind::Client => text += "kind = \"client\"\n",
        }
        text += &format!("image = {}\n", literal_string(&container.image));

        for Listener { port, protocol } in &self.listeners {
            if client_port == Some(*port) {
                text += &format!("port = {port}\n");
            } else if client_port.is_none() {
                let protocol = protocol.unwrap_or("unknown protocol");
                let is_declared = container.declared_ports.contains(port);
                let remark = if is_declared {
                    ", declared in the Compose file"
                } else {
                    ""
                };
                text += &format!("# port = {port} # {protocol}{remark}\n");
            }
        }

        // Without this key, a client would not run its image's command.
        if !container.command.is_empty() || self.kind == RoleKind::Client {
            text += &format!("command = {}\n", literal_array(&container.command));
        }
        for (key, words) in [("after", &container.after), ("volumes", &container.volumes)] {
            if !words.is_empty() {
                text += &format!("{key} = {}\n", literal_array(words));
            }
        }
        text + &container.keys
    }
}

/// Formats a text as a TOML string in which a cluster file finds no placeholder.
pub fn literal_string(text: &str) -> String {
    // A JSON string is also a valid TOML string.
    serde_json::json!(escape_placeholders(text)).to_string()
}

/// Formats words as a TOML array in which a cluster file finds no placeholder.
pub fn literal_array(words: &[String]) -> String {
    to_toml(&Vec::from_iter(
        words.iter().map(|word| escape_placeholders(word)),
    ))
}

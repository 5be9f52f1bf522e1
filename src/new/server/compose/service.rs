//! Reads one service (Compose Specification, "Services top-level element").

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use serde_json::Value as Json;

use super::Project;
use super::interpolation::Variables;
use super::mounts::Source;
use super::values::{entries, items, port, scalar, words};

/// A service, which becomes a role.
#[derive(Debug, Default)]
pub(super) struct Service {
    pub name: String,
    /// The name of the image in a registry or in Docker.
    pub image: String,
    pub count: u8,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    pub working_directory: Option<String>,
    pub environment: BTreeMap<String, String>,
    /// The container's own host name, followed by its aliases.
    pub host_names: Vec<String>,
    /// The names of other services, each with an alias for it.
    pub links: Vec<(String, String)>,
    /// The fixed IP addresses.
    pub addresses: Vec<String>,
    pub networks: BTreeSet<String>,
    pub ports: Vec<u16>,
    pub dependencies: BTreeMap<String, Condition>,
    pub always_restarts: bool,
    pub volumes: Vec<String>,
    /// The sources of bind mounts, by destination.
    pub mounts: BTreeMap<String, PathBuf>,
    pub sources: Vec<Source>,
    pub omissions: BTreeSet<Omission>,
}

/// What a service waits for in another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

/// A key that the cluster file leaves out or approximates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Omission {
    pub key: String,
    pub reason: &'static str,
    pub changes_meaning: bool,
}

impl Service {
    pub(super) fn read(
        name: &str,
        keys: &Json,
        project: &Project,
        variables: &mut Variables,
    ) -> Result<Service, String> {
        let mut service = Service {
            name: name.to_owned(),
            // Compose gives this name to an image that it builds.
            image: format!("{}-{name}", project.name()),
            count: 1,
            host_names: vec![name.to_owned()],
            ..Service::default()
        };

        let keys = keys
            .as_object()
            .ok_or_else(|| format!("`services.{name}`: expected a mapping"))?;
        for (key, value) in BTreeMap::from_iter(keys) {
            service
                .set(key, value, project, variables)
                .map_err(|error| format!("`services.{name}.{key}`: {error}"))?;
        }

        if service.networks.is_empty() {
            service.networks.insert("default".to_owned());
        }
        Ok(service)
    }

    /// Records a key without which the services should behave the same.
    pub(super) fn ignore(&mut self, key: &str, reason: &'static str) {
        self.omissions.insert(Omission {
            key: key.to_owned(),
            reason,
            changes_meaning: false,
        });
    }

    /// Records a key without which the services may behave differently.
    pub(super) fn refuse(&mut self, key: &str, reason: &'static str) {
        self.omissions.insert(Omission {
            key: key.to_owned(),
            reason,
            changes_meaning: true,
        });
    }

    fn set(
        &mut self,
        key: &str,
        value: &Json,
        project: &Project,
        variables: &mut Variables,
    ) -> Result<(), String> {
        match key {
            _ if value.is_null() || key.starts_with("x-") => {}
            "working_dir" => self.working_directory = Some(scalar(value)?),
            "image" => self.image = scalar(value)?,
            "entrypoint" => self.entrypoint = Some(words(value)?),
            "command" => self.command = Some(words(value)?),
            "hostname" => self.host_names.insert(0, scalar(value)?),
            "container_name" => self.host_names.push(scalar(value)?),
            "environment" => self.add_environment(value, variables)?,
            "env_file" => self.add_env_files(value, project, variables)?,
            "networks" => self.add_networks(value)?,
            "depends_on" => self.add_dependencies(value)?,
            "links" => self.add_links(value)?,
            "scale" => self.set_count(value)?,
            "deploy" => self.add_deployment(value)?,
            "ports" | "expose" => self.ports.extend(items(value).iter().filter_map(port)),
            "volumes" => {
                for volume in items(value) {
                    self.add_volume(volume, project)?;
                }
            }
            "tmpfs" => {
                for target in items(value) {
                    self.add_tmpfs(&scalar(target)?);
                }
            }
            "configs" | "secrets" => {
                for config in items(value) {
                    self.add_config(key, config, project)?;
                }
            }
            "restart" => {
                self.always_restarts = value == "always" || value == "unless-stopped";
                self.ignore(key, "schedules decide when a node restarts");
            }
            "extends" => return Err(super::FLATTEN.to_owned()),
            _ => self.omit(key, value),
        }
        Ok(())
    }

    fn omit(&mut self, key: &str, value: &Json) {
        match key {
            // These keys concern only Docker itself.
            "build" | "pull_policy" | "platform" | "labels" | "logging" | "init" | "profiles" => {}
            "user" | "group_add" => self.ignore(key, "programs always run as user 1000"),
            "healthcheck" => self.ignore(
                key,
                "dependent roles wait for an open port, and then for `start_delay`",
            ),
            "stop_signal" | "stop_grace_period" => {
                self.ignore(key, "`stop` sends SIGTERM, and SIGKILL after 30 seconds")
            }
            "network_mode" if value == "bridge" => {}
            "network_mode" | "ipc" | "pid" => {
                self.refuse(key, "each service is a separate machine")
            }
            "volumes_from" => self.refuse(key, "each machine has its own disk"),
            "extra_hosts" | "external_links" | "domainname" => {
                self.refuse(
                    key,
                    "these names do not resolve; add them to a role's `host_names`",
                );
            }
            "post_start" | "pre_stop" => {
                self.refuse(key, "hooks do not run; make them part of `command`")
            }
            _ => self.ignore(key, "cluster files have no equivalent"),
        }
    }

    fn set_count(&mut self, value: &Json) -> Result<(), String> {
        let count = scalar(value)?.parse();
        self.count = count.map_err(|_| format!("invalid value {value}: expected 0 to 255"))?;
        Ok(())
    }

    fn add_deployment(&mut self, value: &Json) -> Result<(), String> {
        for (key, value) in entries(value)? {
            if key == "replicas" {
                self.set_count(value)?;
            } else {
                self.omit(&format!("deploy.{key}"), value);
            }
        }
        Ok(())
    }

    fn add_dependencies(&mut self, value: &Json) -> Result<(), String> {
        for (name, keys) in entries(value)? {
            let condition = match keys["condition"].as_str() {
                None | Some("service_started") => Condition::Started,
                Some("service_healthy") => Condition::Healthy,
                Some("service_completed_successfully") => Condition::Completed,
                Some(other) => {
                    return Err(format!(
                        "invalid condition `{other}`: expected `service_started`, \
                         `service_healthy` or `service_completed_successfully`"
                    ));
                }
            };
            self.dependencies.insert(name, condition);
        }
        Ok(())
    }

    /// Adds entries of the form `SERVICE[:ALIAS]`, which also imply a start order.
    fn add_links(&mut self, value: &Json) -> Result<(), String> {
        for link in words(value)? {
            let (name, alias) = link.split_once(':').unwrap_or((&link, &link));
            self.dependencies
                .entry(name.to_owned())
                .or_insert(Condition::Started);
            self.links.push((name.to_owned(), alias.to_owned()));
        }
        Ok(())
    }

    fn add_environment(&mut self, value: &Json, dotenv: &Variables) -> Result<(), String> {
        let mut variables = Vec::new();
        if let Some(entries) = value.as_object() {
            for (name, value) in entries {
                variables.push((name.clone(), scalar(value).ok()));
            }
        } else {
            for item in items(value) {
                let text = scalar(item)?;
                variables.push(match text.split_once('=') {
                    Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
                    None => (text, None),
                });
            }
        }

        for (name, value) in variables {
            match value.or_else(|| dotenv.values.get(&name).cloned()) {
                Some(value) => _ = self.environment.insert(name, value),
                None => self.ignore(&format!("environment.{name}"), "it has no value in `.env`"),
            }
        }
        Ok(())
    }

    /// Adds the variables of files. The `environment` key sorts later, and overrides them.
    fn add_env_files(
        &mut self,
        value: &Json,
        project: &Project,
        variables: &mut Variables,
    ) -> Result<(), String> {
        for file in items(value) {
            let name = scalar(file.get("path").unwrap_or(file))?;
            let Some(path) = project.base.resolve(&name) else {
                self.refuse(
                    &format!("env_file.{name}"),
                    "the path is outside the project",
                );
                continue;
            };

            // Reading a FIFO would never end.
            if path.exists() && !path.is_file() {
                return Err(format!("{} is not a regular file", path.display()));
            }

            match fs::read_to_string(&path) {
                Ok(text) => self.environment.extend(variables.parse_env_file(&text)),
                Err(_) if file["required"] == false => {}
                Err(error) => return Err(format!("could not read {}: {error}", path.display())),
            }
        }
        Ok(())
    }

    fn add_networks(&mut self, value: &Json) -> Result<(), String> {
        for (name, network) in entries(value)? {
            self.networks.insert(name);

            for (key, value) in entries(network)? {
                match key.as_str() {
                    "aliases" => self.host_names.extend(words(value)?),
                    "ipv4_address" => self.addresses.push(scalar(value)?),
                    "ipv6_address" => {
                        self.refuse("networks.ipv6_address", "use the service's name instead")
                    }
                    _ => self.omit(&format!("networks.{key}"), value),
                }
            }
        }
        Ok(())
    }
}

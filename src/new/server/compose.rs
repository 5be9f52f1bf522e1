//! Translates the services of a Compose file into the nodes of a cluster file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz_core::node::MAX_NODES;
use modelfuzz_report::{quoted, split_options};
use modelfuzz_server::{Containers, escape_placeholders, open_image, to_toml};
use serde_json::Value as Json;
use toml_edit::{Key, Value};

use super::interpolation::Variables;
use super::yaml;
use crate::new::paths;

/// The directory beside the cluster file in which the user saves the images.
const IMAGES: &str = "images";

/// The result of [`read`].
#[derive(Debug)]
pub(super) struct Translation {
    pub containers: Containers,
    /// Each part of the file that has no equivalent, with the reason.
    pub untranslated: Vec<String>,
}

/// A service, which becomes one node.
#[derive(Debug, Default)]
struct Service {
    name: String,
    /// The name of the image in a registry or in Docker.
    image: String,
    entrypoint: Option<Vec<String>>,
    command: Vec<String>,
    working_directory: Option<String>,
    environment: BTreeMap<String, String>,
    host_names: Vec<String>,
    ports: Vec<u16>,
    volumes: Vec<String>,
    /// The sources of bind mounts, by destination.
    mounts: BTreeMap<String, PathBuf>,
    untranslated: BTreeSet<String>,
}

/// Reads a Compose file, for a cluster file in `directory`.
///
/// # Errors
///
/// Returns a message for the user if the file is invalid or an image has not been saved.
pub(super) fn read(path: &Path, directory: &Path) -> Result<Translation, String> {
    let in_file = |error| format!("{}: {error}", path.display());
    let text = fs::read_to_string(path).map_err(|error| in_file(error.to_string()))?;
    let mut document = yaml::parse(&text).map_err(in_file)?;

    let base = paths::real(&modelfuzz_runner::directory(path));
    let mut variables = Variables::default();
    let dotenv = Some(base.join(".env")).filter(|path| stays_within(path, &base));
    let dotenv = dotenv
        .and_then(|path| fs::read_to_string(path).ok())
        .unwrap_or_default();
    variables.values = variables.parse_env_file(&dotenv);
    variables.expand_all(&mut document);

    let mut services = read_services(&document, &base, &mut variables).map_err(in_file)?;
    variables.check_size().map_err(in_file)?;
    let images = find_images(&services, directory)?;
    let keys = image_keys(&images)
        + &command_keys(&mut services, &images, directory)?
        + &working_directory_key(&mut services);

    let mut translation = Translation {
        containers: Containers {
            nodes: services.len() as u8,
            keys: keys + &host_name_keys(&services),
            volumes: Vec::new(),
            ports: services[0].ports.clone(),
        },
        untranslated: untranslated_keys(&document, &services),
    };
    translation.add_mounts(&services, directory);
    translation.containers.keys += &environment_tables(&services);

    for name in variables.missing {
        let line = format!("`${name}` has no default and is not in `.env`, so it is empty");
        translation.untranslated.push(line);
    }
    Ok(translation)
}

fn read_services(
    document: &Json,
    base: &Path,
    variables: &mut Variables,
) -> Result<Vec<Service>, String> {
    let entries = document["services"].as_object();
    let entries = entries.ok_or("expected a mapping with the key `services`")?;
    if !(1..=MAX_NODES.into()).contains(&entries.len()) {
        let count = entries.len();
        return Err(format!("found {count} services: expected 1 to {MAX_NODES}"));
    }

    let directory_name = modelfuzz_runner::name(base).to_lowercase();
    let project = document["name"].as_str().unwrap_or(&directory_name);

    let mut services = Vec::new();
    for (name, keys) in entries {
        let mut service = Service {
            name: name.clone(),
            // Compose gives this name to an image that it builds.
            image: format!("{project}-{name}"),
            host_names: vec![name.clone()],
            ..Service::default()
        };

        let keys = keys.as_object();
        for (key, value) in keys.ok_or_else(|| format!("`services.{name}`: expected a mapping"))? {
            service
                .set(key, value, base, variables)
                .map_err(|error| format!("`services.{name}.{key}`: {error}"))?;
        }
        services.push(service);
    }
    Ok(services)
}

impl Service {
    fn set(
        &mut self,
        key: &str,
        value: &Json,
        base: &Path,
        variables: &mut Variables,
    ) -> Result<(), String> {
        match key {
            _ if value.is_null() => {}
            "working_dir" => self.working_directory = Some(scalar(value)?),
            "image" => self.image = scalar(value)?,
            "entrypoint" => self.entrypoint = Some(words(value)?),
            "command" => self.command = words(value)?,
            "hostname" => self.host_names.insert(0, scalar(value)?),
            "container_name" => self.host_names.push(scalar(value)?),
            "environment" => self.add_environment(value, variables)?,
            "env_file" => self.add_env_files(value, base, variables)?,
            "networks" => self.add_networks(value)?,
            "ports" | "expose" => self.ports.extend(items(value).iter().filter_map(port)),
            "volumes" | "tmpfs" => {
                for volume in items(value) {
                    self.add_volume(volume, key == "tmpfs", base)?;
                }
            }
            "build" => {}
            _ if key.starts_with("x-") => {}
            _ => _ = self.untranslated.insert(key.to_owned()),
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
                None => _ = self.untranslated.insert(format!("environment.{name}")),
            }
        }
        Ok(())
    }

    /// Adds the variables of files. The `environment` key sorts later, and overrides them.
    fn add_env_files(
        &mut self,
        value: &Json,
        base: &Path,
        variables: &mut Variables,
    ) -> Result<(), String> {
        for file in items(value) {
            let path = base.join(scalar(file.get("path").unwrap_or(file))?);
            if !stays_within(&path, base) {
                self.untranslated
                    .insert(format!("env_file.{}", path.display()));
                continue;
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
        for network in value.as_object().into_iter().flat_map(|it| it.values()) {
            for (key, value) in network.as_object().into_iter().flatten() {
                if key == "aliases" {
                    self.host_names.extend(words(value)?);
                } else {
                    self.untranslated.insert(format!("networks.{key}"));
                }
            }
        }
        Ok(())
    }

    /// Adds `TARGET`, `SOURCE:TARGET[:MODE]`, or a mapping with these keys.
    fn add_volume(&mut self, value: &Json, is_tmpfs: bool, base: &Path) -> Result<(), String> {
        let (source, target) = if value.is_object() {
            let source = scalar(&value["source"]).unwrap_or_default();
            (source, scalar(&value["target"])?)
        } else {
            let text = scalar(value)?;
            match Vec::from_iter(text.split(':'))[..] {
                [source, target, ..] if !is_tmpfs => (source.to_owned(), target.to_owned()),
                [target, ..] => (String::new(), target.to_owned()),
                [] => unreachable!("a split has at least one part"),
            }
        };

        if is_tmpfs || value["type"] == "tmpfs" {
            self.untranslated.insert("tmpfs".to_owned());
        }

        // Docker creates a missing source as an empty directory.
        let path = base.join(&source);
        let is_bind = value["type"] == "bind" || source.starts_with(['.', '/']);
        let is_in_memory = ["/run", "/var/run"]
            .iter()
            .any(|it| Path::new(&target).starts_with(it));

        if source.starts_with('~') || !stays_within(&path, base) || is_bind && is_in_memory {
            self.untranslated.insert(format!("volumes.{source}"));
        } else if is_bind && path.exists() {
            self.mounts.insert(target, paths::real(&path));
        } else {
            self.volumes.push(target);
        }
        Ok(())
    }
}

/// Returns whether a path is in the project, with everything that links in it lead to.
fn stays_within(path: &Path, base: &Path) -> bool {
    let mut seen = BTreeSet::new();
    let mut open = vec![path.to_owned()];

    while let Some(path) = open.pop().map(|path| paths::real(&path)) {
        if !path.starts_with(base) {
            return false;
        }
        if seen.insert(path.clone()) {
            open.extend(
                path.read_dir()
                    .into_iter()
                    .flatten()
                    .flatten()
                    .map(|it| it.path()),
            );
        }
    }
    true
}

fn scalar(value: &Json) -> Result<String, String> {
    match value {
        Json::String(text) => Ok(text.clone()),
        Json::Number(_) | Json::Bool(_) => Ok(value.to_string()),
        _ => Err(format!("invalid value {value}: expected a string")),
    }
}

/// Returns the items of a list. Compose often allows a single item in its place.
fn items(value: &Json) -> &[Json] {
    match value {
        Json::Array(items) => items,
        Json::Null => &[],
        _ => std::slice::from_ref(value),
    }
}

fn words(value: &Json) -> Result<Vec<String>, String> {
    match value {
        Json::String(text) => split_options(text).ok_or_else(|| "unclosed quote".to_owned()),
        _ => items(value).iter().map(scalar).collect(),
    }
}

/// Returns the container's TCP port from `2379`, `127.0.0.1:12379:2379/tcp` or a mapping.
fn port(value: &Json) -> Option<u16> {
    let text = scalar(value.get("target").unwrap_or(value)).ok()?;
    let range = text.trim_end_matches("/tcp").rsplit(':').next()?;
    range
        .split('-')
        .next()?
        .parse()
        .ok()
        .filter(|port| *port != 0)
}

/// Returns the path of each service's image, relative to the cluster file.
fn find_images(services: &[Service], directory: &Path) -> Result<Vec<String>, String> {
    let mut paths = Vec::new();
    let mut commands = BTreeSet::new();

    for Service { image, .. } in services {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        // The image `..` would have the project as its root directory.
        let file = image.replace(|c| !is_plain(c), "_").replace("..", "__");
        let layout = format!("{IMAGES}/{file}");
        let archive = format!("{layout}.tar");

        if directory.join(&layout).is_dir() {
            paths.push(layout);
        } else if directory.join(&archive).is_file() {
            paths.push(archive);
        } else {
            // Without a tag, Docker would save all versions.
            let has_tag = image
                .rsplit('/')
                .next()
                .is_some_and(|name| name.contains(':'));
            let name = quoted(&format!("{image}{}", if has_tag { "" } else { ":latest" }));
            commands.insert(format!("\n  docker save --output={archive} {name}"));
        }
    }

    if commands.is_empty() {
        return Ok(paths);
    }
    Err(format!(
        "the images are not in the `{IMAGES}` directory\n\
         help: pull or build them, save them with these commands, and try again:\n  \
         mkdir -p {IMAGES}{}",
        String::from_iter(commands)
    ))
}

fn image_keys(images: &[String]) -> String {
    if images.iter().all(|image| *image == images[0]) {
        return format!("image = {}\n", string(&images[0]));
    }

    let mut text = String::new();
    for (number, image) in (1..).zip(images) {
        text += &format!("node_images.n{number} = {}\n", string(image));
    }
    text
}

fn command_keys(
    services: &mut [Service],
    images: &[String],
    directory: &Path,
) -> Result<String, String> {
    let mut text = String::new();

    // A cluster file has one entry point for all nodes, so each command gets its own in front.
    if services.iter().any(|service| service.entrypoint.is_some()) {
        text += "entrypoint = []\n";
        for (service, image) in services.iter_mut().zip(images) {
            let config = open_image(&directory.join(image))?.config;
            if service.entrypoint.is_none() && service.command.is_empty() {
                service.command = config.command;
            }
            let entrypoint = service.entrypoint.take().unwrap_or(config.entrypoint);
            service.command.splice(..0, entrypoint);
        }
    }

    if services.iter().all(|it| it.command == services[0].command) {
        if !services[0].command.is_empty() {
            text += &format!("command = {}\n", array(&services[0].command));
        }
        return Ok(text);
    }

    for (number, service) in (1..).zip(services) {
        if !service.command.is_empty() {
            text += &format!("node_commands.n{number} = {}\n", array(&service.command));
        }
    }
    Ok(text)
}

fn working_directory_key(services: &mut [Service]) -> String {
    let first = services[0].working_directory.clone();
    if services.iter().all(|it| it.working_directory == first) {
        return first.map_or(String::new(), |it| {
            format!("working_directory = {}\n", string(&it))
        });
    }

    for service in services
        .iter_mut()
        .filter(|it| it.working_directory.is_some())
    {
        service.untranslated.insert("working_dir".to_owned());
    }
    String::new()
}

fn host_name_keys(services: &[Service]) -> String {
    let mut text = String::new();
    for (number, service) in (1..).zip(services) {
        let mut seen = BTreeSet::new();
        let mut names = service.host_names.clone();
        names.retain(|name| seen.insert(name.clone()));
        text += &format!("host_names.n{number} = {}\n", array(&names));
    }
    text
}

fn environment_tables(services: &[Service]) -> String {
    let mut shared = services[0].environment.clone();
    for service in services {
        shared.retain(|name, value| service.environment.get(name) == Some(value));
    }

    let mut text = table("server.environment", &shared);
    for (number, service) in (1..).zip(services) {
        let mut own = service.environment.clone();
        own.retain(|name, _| !shared.contains_key(name));
        text += &table(&format!("server.node_environment.n{number}"), &own);
    }
    text
}

fn table(name: &str, entries: &BTreeMap<String, String>) -> String {
    let mut text = String::new();
    if !entries.is_empty() {
        text = format!("\n[{name}]\n");
    }
    for (key, value) in entries {
        text += &format!("{} = {}\n", Key::new(key), string(value));
    }
    text
}

fn string(text: &str) -> String {
    Value::from(escape_placeholders(text)).to_string()
}

fn array(words: &[String]) -> String {
    to_toml(&Vec::from_iter(
        words.iter().map(|word| escape_placeholders(word)),
    ))
}

impl Translation {
    /// Adds the volumes, and copies the sources of bind mounts. All nodes get the same ones.
    fn add_mounts(&mut self, services: &[Service], directory: &Path) {
        let mut volumes = BTreeSet::new();
        let mut sources: BTreeMap<&String, Vec<(usize, String)>> = BTreeMap::new();
        for (number, service) in (1..).zip(services) {
            volumes.extend(service.volumes.iter().cloned());
            for (target, source) in &service.mounts {
                let source = source.strip_prefix(directory).unwrap_or(source);
                let source = escape_placeholders(&source.to_string_lossy());
                sources.entry(target).or_default().push((number, source));
            }
        }

        for (target, sources) in sources {
            match common_source(&sources, services.len()) {
                Some(source) => {
                    let line = format!("files.{} = {}\n", Key::new(target), Value::from(source));
                    self.containers.keys += &line;
                }
                None => self.untranslated.push(format!(
                    "the mounts at {target}, whose sources differ; put `{{node}}` in their names, \
                     and add them to `server.files`"
                )),
            }
        }
        self.containers.volumes = Vec::from_iter(volumes);
    }
}

/// Returns one path for the sources of these node numbers, such as `redis{number}.conf`.
fn common_source(sources: &[(usize, String)], nodes: usize) -> Option<String> {
    let (_, first) = &sources[0];
    if sources.iter().all(|(_, source)| source == first) {
        return Some(first.clone());
    }

    let template = first.replace('1', "{number}");
    let fits = |(number, source): &(usize, String)| {
        template.replace("{number}", &number.to_string()) == *source
    };
    (sources.len() == nodes && sources.iter().all(fits)).then_some(template)
}

/// Describes the keys that the cluster file ignores.
fn untranslated_keys(document: &Json, services: &[Service]) -> Vec<String> {
    let mut users: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for service in services {
        for key in &service.untranslated {
            users.entry(key).or_default().push(&service.name);
        }
    }

    let mut lines = Vec::new();
    if document.get("include").is_some() {
        lines.push(format!("`include`: {}", reason("include")));
    }
    for (key, names) in users {
        lines.push(format!("`{key}` of {}: {}", names.join(", "), reason(key)));
    }
    lines
}

fn reason(key: &str) -> &'static str {
    match key.split_once('.').map_or(key, |(table, _)| table) {
        "depends_on" | "healthcheck" => "all nodes start together; see `bootstrap.requests`",
        "restart" => "schedules decide when a node restarts",
        "user" => "servers always run as user 1000",
        "deploy" | "scale" => "each service is one node",
        "profiles" => "every service is a node",
        "networks" => "the nodes have the addresses 127.0.1.1, 127.0.1.2 and so on",
        "environment" => "it has no value",
        "env_file" => "the path is outside the project",
        "volumes" => "the source is outside the project, or the destination is in `/run`",
        "working_dir" => "all nodes would need the same one",
        "tmpfs" => "the directory is a volume, so it survives a crash",
        "extends" | "include" => "flatten the file with `docker compose config`",
        _ => "cluster files have no equivalent",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translate(text: &str) -> Result<Translation, String> {
        let directory = tempfile::tempdir().unwrap();
        let directory = paths::real(directory.path());
        for image in ["store_1.0", "example.com_proxy"] {
            fs::create_dir_all(directory.join(IMAGES).join(image)).unwrap();
        }
        for (name, text) in [
            ("compose.yaml", text),
            ("a1.conf", ""),
            ("a2.conf", ""),
            ("common.env", "LEVEL=info\nMODE=slow"),
        ] {
            fs::write(directory.join(name), text).unwrap();
        }
        read(&directory.join("compose.yaml"), &directory)
    }

    #[test]
    fn a_compose_file_cannot_reach_files_outside_its_project() {
        let outside = tempfile::tempdir().unwrap();
        let project = paths::real(outside.path()).join("project");
        fs::write(outside.path().join("secret"), "KEY=hunter2").unwrap();
        for directory in ["images/app", "conf"] {
            fs::create_dir_all(project.join(directory)).unwrap();
        }
        for link in [".env", "conf/link"] {
            std::os::unix::fs::symlink(outside.path().join("secret"), project.join(link)).unwrap();
        }

        let path = project.join("compose.yaml");
        let service = "image: app, command: $KEY, env_file: [../secret, conf/link], \
                       volumes: ['../secret:/a', './conf:/b']";
        fs::write(&path, format!("services: {{a: {{{service}}}}}")).unwrap();

        let text = read(&path, &project).unwrap().containers.text();
        assert!(
            !text.contains("hunter2") && !text.contains("files."),
            "{text}"
        );
        assert!(translate("services: {a: {image: ..}}").is_err());
    }

    #[test]
    fn neither_a_compose_file_nor_an_image_can_read_the_environment() {
        let keys = [
            "command",
            "entrypoint",
            "working_dir",
            "hostname",
            "volumes",
            "tmpfs",
        ];
        let service = keys.map(|key| format!("{key}: '/{{env.HOME}}'")).join(", ");
        let text = format!("services: {{a: {{image: 'store:1.0', {service}}}}}");

        // A draft adds the paths that the image writes to.
        let mut containers = translate(&text).unwrap().containers;
        containers.volumes.push("/data-{env.HOME}".to_owned());

        let text = containers.text().replace("{{env.HOME}}", "");
        assert!(!text.contains("env."), "{text}");
    }

    #[test]
    fn variables_cannot_exhaust_memory_or_the_stack() {
        let doubling = format!("A=x\n{}", "A=$A$A\n".repeat(60));
        let nested = format!("A={}{}", "${B-".repeat(100_000), "}".repeat(100_000));

        for text in [doubling, nested] {
            let mut variables = Variables::default();
            variables.parse_env_file(&text);
            assert!(variables.check_size().is_err());
        }
    }

    #[test]
    fn services_become_nodes() {
        let translation = translate(
            r#"
x-store: &store
  image: store:${TAG:-1.0}
  env_file: common.env
  restart: always
  entrypoint: null
  working_dir: /app
services:
  a:
    <<: *store
    command: sh -c 'serve $${NAME}'
    environment: [NAME=a, MODE=fast, TOKEN]
    ports: ["127.0.0.1:8001:80/tcp"]
    volumes: [data:/data, ./a1.conf:/etc/a.conf:ro, ./a1.conf:/etc/b.conf, /etc/ssl:/ssl]
  b:
    <<: [*store]
    image: example.com/proxy
    hostname: second
    environment: { NAME: $UNSET, MODE: fast }
    networks: { back: { aliases: [b, proxy], ipv4_address: 10.0.0.2 } }
    volumes: [{ type: bind, source: a2.conf, target: /etc/a.conf }, ./common.env:/etc/b.conf, ./missing:/logs]
"#,
        )
        .unwrap();

        let expected = r#"nodes = 2

[server]
port = 80
volumes = ["/data", "/logs"]
node_images.n1 = "images/store_1.0"
node_images.n2 = "images/example.com_proxy"
node_commands.n1 = ["sh", "-c", "serve ${{NAME}}"]
working_directory = "/app"
host_names.n1 = ["a"]
host_names.n2 = ["second", "b", "proxy"]
files."/etc/a.conf" = "a{number}.conf"

[server.environment]
LEVEL = "info"
MODE = "fast"

[server.node_environment.n1]
NAME = "a"

[server.node_environment.n2]
NAME = ""
"#;
        assert_eq!(translation.containers.text(), expected);

        let starts = [
            "`environment.TOKEN` of a:",
            "`networks.ipv4_address` of b:",
            "`restart` of a, b:",
            "`volumes./etc/ssl` of a:",
            "the mounts at /etc/b.conf",
            "`$UNSET`",
        ];
        assert_eq!(translation.untranslated.len(), starts.len());
        for (line, start) in translation.untranslated.iter().zip(starts) {
            assert!(line.starts_with(start), "{line}");
        }
    }

    #[test]
    fn an_entry_point_becomes_part_of_the_command() {
        let text = "services: { a: { image: 'store:1.0', entrypoint: [sh], command: [run.sh] } }";
        let keys = translate(text).unwrap().containers.keys;
        assert!(
            keys.contains("entrypoint = []\ncommand = [\"sh\", \"run.sh\"]\n"),
            "{keys}"
        );
    }

    #[test]
    fn errors_say_what_to_do() {
        for (text, part) in [
            ("services: [", "invalid YAML"),
            ("version: 3", "the key `services`"),
            ("services: {}", "found 0 services"),
            ("services: { a: 1 }", "`services.a`: expected a mapping"),
            ("services: { a: { command: \"'\" } }", "unclosed quote"),
            ("services: { a: { image: [] } }", "`services.a.image`"),
            ("services: { a: { env_file: b } }", "could not read"),
            (
                "services: { a: { image: 'quay.io/etcd:3' } }",
                "docker save --output=images/quay.io_etcd_3.tar quay.io/etcd:3",
            ),
            (
                "{ name: shop, services: { a: { build: . } } }",
                " shop-a:latest",
            ),
        ] {
            let error = translate(text).unwrap_err();
            assert!(error.contains(part), "{error}");
        }
    }
}

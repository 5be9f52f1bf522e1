//! Translates the services of a Compose file into the roles of a cluster file.

mod directory;
mod interpolation;
mod mounts;
mod names;
mod service;
#[cfg(test)]
mod tests;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use modelfuzz_core::node::MAX_NODES;
use modelfuzz_report::quoted;
use modelfuzz_server::{
    Container, Containers, TEST_DIRECTORY, literal_array, literal_string, open_image,
};
use serde_json::Value as Json;
use toml_edit::Key;

use super::yaml;
use directory::ProjectDirectory;
use interpolation::Variables;
use names::role_name;
use service::{Condition, Omission, Service};

/// The directory beside the cluster file in which the user saves the images.
const IMAGES: &str = "images";

/// The error for a key that refers to other files.
const FLATTEN: &str =
    "this key is not supported\nhelp: flatten the file with `docker compose config`";

/// The time that stands in for a health check. By default, Docker also first runs it after this time.
const HEALTH_DELAY: &str = "30s";

/// The result of [`read`].
#[derive(Debug)]
pub(super) struct Translation {
    pub containers: Containers,
    pub untranslated: Vec<Untranslated>,
}

/// A part of the Compose file that has no equivalent.
#[derive(Debug)]
pub(super) struct Untranslated {
    /// The part, and what happens instead.
    pub text: String,
    /// Whether the services may behave differently without it, so that the user has to decide.
    pub changes_meaning: bool,
}

/// A Compose file whose variables have been expanded.
struct Project {
    document: Json,
    base: ProjectDirectory,
}

impl Project {
    fn name(&self) -> String {
        let name = self.document["name"].as_str().map(str::to_owned);
        name.unwrap_or_else(|| modelfuzz_runner::name(self.base.path()).to_lowercase())
    }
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

    let base = ProjectDirectory::new(&modelfuzz_runner::directory(path));
    let mut variables = read_variables(&base);
    variables.expand_all(&mut document);

    let project = Project { document, base };
    let mut untranslated = Vec::new();
    let mut services =
        read_services(&project, &mut variables, &mut untranslated).map_err(in_file)?;
    check_variables(&variables, &services).map_err(in_file)?;
    names::resolve(&mut services);

    let mut containers = Vec::new();
    for (service, image) in services.iter().zip(find_images(&services, directory)?) {
        containers.push(container(service, &services, image, directory)?);
    }

    untranslated.extend(omissions(&services));
    untranslated.extend(mounts::shared_volumes(&services, project.base.path()));
    for name in variables.missing {
        untranslated.push(Untranslated {
            text: format!("`${name}` has no default and is not in `.env`, so it is empty"),
            changes_meaning: true,
        });
    }

    Ok(Translation {
        containers: containers.into_iter().collect(),
        untranslated,
    })
}

fn read_variables(base: &ProjectDirectory) -> Variables {
    let mut variables = Variables::default();
    variables
        .values
        .insert("PWD".to_owned(), base.path().display().to_string());

    if let Some(path) = base.resolve(".env")
        && path.is_file()
        && let Ok(text) = fs::read_to_string(path)
    {
        let values = variables.parse_env_file(&text);
        variables.values.extend(values);
    }
    variables
}

/// Fails if the variables are too large, or leave an image without a name or a tag.
fn check_variables(variables: &Variables, services: &[Service]) -> Result<(), String> {
    variables.check_size()?;

    for Service { name, image, .. } in services {
        if image.split([':', '/']).any(str::is_empty) {
            let mut error = format!("`services.{name}.image`: invalid name {image:?}");
            for variable in &variables.missing {
                error +=
                    &format!("\nhelp: set `{variable}` in the file `.env` beside the Compose file");
            }
            return Err(error);
        }
    }
    Ok(())
}

/// Reads the services that `docker compose up` would start, in alphabetical order.
fn read_services(
    project: &Project,
    variables: &mut Variables,
    untranslated: &mut Vec<Untranslated>,
) -> Result<Vec<Service>, String> {
    if project.document.get("include").is_some() {
        return Err(format!("`include`: {FLATTEN}"));
    }
    let entries = project.document["services"].as_object();
    let entries = entries.ok_or("expected a mapping with the key `services`")?;

    let active = variables
        .values
        .get("COMPOSE_PROFILES")
        .cloned()
        .unwrap_or_default();
    let is_active = |profile: &Json| active.split(',').any(|name| profile == name);

    let mut services = Vec::new();
    for (name, keys) in BTreeMap::from_iter(entries) {
        let profiles = values::items(&keys["profiles"]);
        if profiles.is_empty() || profiles.iter().any(is_active) {
            services.push(Service::read(name, keys, project, variables)?);
        } else {
            untranslated.push(Untranslated {
                text: format!(
                    "the service {name}: its profile is not in `COMPOSE_PROFILES` in `.env`"
                ),
                changes_meaning: false,
            });
        }
    }

    services.retain(|service| service.count > 0);
    let count: usize = services.iter().map(|it| usize::from(it.count)).sum();
    if !(1..=MAX_NODES.into()).contains(&count) {
        return Err(format!("found {count} services: expected 1 to {MAX_NODES}"));
    }

    // A dependency on an unknown service stays, so that the cluster file reports it.
    let started = Vec::from_iter(services.iter().map(|it| it.name.clone()));
    for service in &mut services {
        service
            .dependencies
            .retain(|name, _| started.contains(name) || !entries.contains_key(name));
    }
    Ok(services)
}

/// Returns the path of each service's image, relative to the cluster file.
fn find_images(services: &[Service], directory: &Path) -> Result<Vec<String>, String> {
    // The user usually runs the command in the project, which can therefore supply the images.
    let directory = ProjectDirectory::new(directory);
    let resolve = |path: &str| {
        directory.resolve_image(path).ok_or_else(|| {
            format!(
                "{path} leads outside the project through a symlink, which could expose your files\n\
                 help: replace the link with the image itself"
            )
        })
    };

    let mut paths = Vec::new();
    let mut commands = BTreeSet::new();

    for Service { image, .. } in services {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        // The image `..` would have the project as its root directory.
        let file = image.replace(|c| !is_plain(c), "_").replace("..", "__");
        let layout = format!("{IMAGES}/{file}");
        let archive = format!("{layout}.tar");

        if resolve(&layout)?.is_dir() {
            paths.push(layout);
        } else if resolve(&archive)?.is_file() {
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

fn container(
    service: &Service,
    services: &[Service],
    image_path: String,
    directory: &Path,
) -> Result<Container, String> {
    let image = open_image(&directory.join(&image_path)).map_err(|error| error.to_string())?;

    // In Compose, an empty command removes that of the image.
    let mut entrypoint = service.entrypoint.clone();
    if service.command.as_ref().is_some_and(Vec::is_empty) {
        entrypoint.get_or_insert_with(|| image.config.entrypoint.clone());
    }

    let mut mounts = BTreeMap::new();
    for (target, source) in &service.mounts {
        let source = source.strip_prefix(directory).unwrap_or(source);
        mounts.insert(
            target.trim_end_matches('/').to_owned(),
            source.display().to_string(),
        );
    }

    let in_image = image
        .host_path(TEST_DIRECTORY.as_ref())
        .map(|_| TEST_DIRECTORY.to_owned());
    let is_completed =
        |other: &Service| other.dependencies.get(&service.name) == Some(&Condition::Completed);

    Ok(Container {
        name: role_name(&service.name),
        image: image_path,
        command: service.command.clone().unwrap_or_default(),
        after: service
            .dependencies
            .keys()
            .map(|name| role_name(name))
            .collect(),
        volumes: service.volumes.clone(),
        declared_ports: service.ports.clone(),
        test_directory: mounted_tests(&mounts, directory).or(in_image),
        keys: keys(service, entrypoint.as_deref(), &mounts),
        is_job: services.iter().any(is_completed),
        always_restarts: service.always_restarts,
    })
}

/// Returns the source of the test directory, if a bind mount provides it.
fn mounted_tests(mounts: &BTreeMap<String, String>, directory: &Path) -> Option<String> {
    for (target, source) in mounts {
        let path = match Path::new(TEST_DIRECTORY).strip_prefix(target) {
            Ok(rest) => Path::new(source).join(rest),
            Err(_) if Path::new(target).parent() == Some(TEST_DIRECTORY.as_ref()) => source.into(),
            Err(_) => continue,
        };
        if directory.join(&path).is_dir() {
            return Some(path.display().to_string());
        }
    }
    None
}

/// Returns the lines of a role that do not depend on how it behaves.
fn keys(
    service: &Service,
    entrypoint: Option<&[String]>,
    mounts: &BTreeMap<String, String>,
) -> String {
    let mut text = String::new();
    if service.count > 1 {
        text += &format!("count = {}\n", service.count);
    }
    if service
        .dependencies
        .values()
        .any(|it| *it == Condition::Healthy)
    {
        text += &format!("start_delay = \"{HEALTH_DELAY}\"\n");
    }
    if let Some(words) = entrypoint {
        text += &format!("entrypoint = {}\n", literal_array(words));
    }
    if let Some(path) = &service.working_directory {
        text += &format!("working_directory = {}\n", literal_string(path));
    }
    if service.host_names != [role_name(&service.name)] {
        text += &format!("host_names = {}\n", literal_array(&service.host_names));
    }

    if !mounts.is_empty() {
        text += "literal_files = true\n";
    }
    for (table, entries) in [("files", mounts), ("environment", &service.environment)] {
        for (key, value) in entries {
            text += &format!("{table}.{} = {}\n", Key::new(key), literal_string(value));
        }
    }
    text
}

/// Describes the keys that the cluster file ignores, each with all services that have it.
fn omissions(services: &[Service]) -> Vec<Untranslated> {
    let mut users: BTreeMap<&Omission, Vec<&str>> = BTreeMap::new();
    for service in services {
        for omission in &service.omissions {
            users.entry(omission).or_default().push(&service.name);
        }
    }

    let describe = |(omission, names): (&Omission, Vec<&str>)| Untranslated {
        text: format!(
            "`{}` of {}: {}",
            omission.key,
            names.join(", "),
            omission.reason
        ),
        changes_meaning: omission.changes_meaning,
    };
    users.into_iter().map(describe).collect()
}

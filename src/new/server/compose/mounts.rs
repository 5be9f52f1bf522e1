//! A service's volumes, bind mounts, configs and secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::service::Service;
use super::values::scalar;
use super::{Project, Untranslated};

/// The host files that only set the time zone.
const TIME_ZONE: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

/// A volume, directory or file that other services may mount as well.
#[derive(Debug)]
pub(super) struct Source {
    /// The name of a volume, or an absolute path.
    path: PathBuf,
    is_writable: bool,
}

impl Service {
    /// Adds `TARGET`, `SOURCE:TARGET[:MODE]`, or a mapping with these keys.
    pub(super) fn add_volume(&mut self, value: &Json, project: &Project) -> Result<(), String> {
        let (source, target, is_writable) = if value.is_object() {
            let source = scalar(&value["source"]).unwrap_or_default();
            (
                source,
                scalar(&value["target"])?,
                value["read_only"] != true,
            )
        } else {
            let text = scalar(value)?;
            let (source, rest) = text.split_once(':').unwrap_or(("", &text));
            let (target, modes) = rest.split_once(':').unwrap_or((rest, ""));
            let is_writable = modes.split(',').all(|mode| mode != "ro");
            (source.to_owned(), target.to_owned(), is_writable)
        };

        if value["type"] == "tmpfs" {
            self.add_tmpfs(&target);
        } else if value["type"] == "bind" || source.starts_with(['.', '/', '~']) {
            self.add_bind_mount(&source, target, is_writable, project);
        } else {
            let declaration = &project.document["volumes"][&source];
            if declaration["external"] == true || declaration.get("driver_opts").is_some() {
                self.refuse(
                    &format!("volumes.{source}"),
                    "the volume starts without its external files",
                );
            }
            if !source.is_empty() {
                self.sources.push(Source {
                    path: source.into(),
                    is_writable,
                });
            }
            self.volumes.push(target);
        }
        Ok(())
    }

    /// Adds `TARGET[:OPTIONS]`.
    pub(super) fn add_tmpfs(&mut self, text: &str) {
        let (target, _) = text.split_once(':').unwrap_or((text, ""));
        if !is_in_memory(target) {
            self.ignore("tmpfs", "the directory is a volume, so it survives a crash");
        }
        self.volumes.push(target.to_owned());
    }

    /// Adds an entry of `configs` or `secrets`.
    pub(super) fn add_config(
        &mut self,
        key: &str,
        value: &Json,
        project: &Project,
    ) -> Result<(), String> {
        let name = scalar(value.get("source").unwrap_or(value))?;
        let directory = if key == "secrets" {
            "/run/secrets"
        } else {
            "/"
        };
        let target = Path::new(directory).join(value["target"].as_str().unwrap_or(&name));

        // `add_bind_mount` explains a file that is outside the project.
        let is_missing = |file| project.base.resolve(file).is_some_and(|it| !it.exists());

        match project.document[key][&name]["file"].as_str() {
            Some(file) if !is_missing(file) => {
                self.add_bind_mount(file, target.display().to_string(), false, project);
            }
            _ => self.refuse(
                &format!("{key}.{name}"),
                "it is not a file; add one to `files`",
            ),
        }
        Ok(())
    }

    fn add_bind_mount(
        &mut self,
        source: &str,
        target: String,
        is_writable: bool,
        project: &Project,
    ) {
        let key = format!("volumes.{source}");
        if TIME_ZONE.contains(&source) {
            return self.ignore(&key, "servers use UTC, unless `TZ` is set");
        }

        let path = project.base.resolve(source);
        let Some(path) = path.filter(|_| !source.starts_with('~')) else {
            return self.refuse(
                &key,
                "the source, or a link in it, leads outside the project; add it to `files` yourself",
            );
        };

        if !path.exists() {
            // Docker creates a missing source as an empty directory.
            self.volumes.push(target);
        } else if is_in_memory(&target) {
            self.refuse(
                &key,
                "a crash empties `/run`; add the source to `files` with another destination",
            );
        } else {
            self.mounts.insert(target, path.clone());
        }

        self.sources.push(Source { path, is_writable });
    }
}

fn is_in_memory(target: &str) -> bool {
    ["/run", "/var/run", "/dev/shm"]
        .iter()
        .any(|it| Path::new(target).starts_with(it))
}

/// Describes the volumes through which one service could pass files to another.
pub(super) fn shared_volumes(services: &[Service], base: &Path) -> Vec<Untranslated> {
    let mut sources = Vec::new();
    for service in services {
        sources.extend(service.sources.iter().map(|source| (service, source)));
    }

    // A directory also shares the files of the mounts below it.
    let mut groups: BTreeMap<&Path, Vec<_>> = BTreeMap::new();
    for &(service, source) in &sources {
        let paths = sources.iter().map(|(_, other)| other.path.as_path());
        let outermost = paths.filter(|path| source.path.starts_with(path)).min();
        let group = groups.entry(outermost.expect("the path starts with itself"));
        group.or_default().push((service, source));
    }

    let mut shared = Vec::new();
    for (path, users) in groups {
        let names = BTreeSet::from_iter(users.iter().map(|(service, _)| service.name.as_str()));
        let is_shared = names.len() > 1 || users[0].0.count > 1;
        if !is_shared || users.iter().all(|(_, source)| !source.is_writable) {
            continue;
        }

        let name = path
            .strip_prefix(base)
            .map_or(path.to_owned(), |rest| Path::new(".").join(rest));
        shared.push(Untranslated {
            text: format!(
                "the shared volume `{}` of {}: each gets a private copy, and does not see what the others write",
                name.display(),
                Vec::from_iter(names).join(", ")
            ),
            // A single file is nearly always a configuration that merely lacks `:ro`.
            changes_meaning: !(path.is_absolute() && path.is_file()),
        });
    }
    shared
}

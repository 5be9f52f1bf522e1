//! Reads a directory in the layout of Antithesis's Test Composer.
//!
//! ```text
//! test/v1/bank/first_create_accounts.sh
//! test/v1/bank/parallel_driver_transfer.py
//! test/v1/bank/eventually_balanced.py
//! ```
//!
//! `bank` is a template, and the start of a command's name says when it may run. An execution uses
//! one template and one of its `first_` commands, which the schedule chooses like a setting.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::operation::Operation;
use modelfuzz_image::Image;

use super::{Check, Plan, RequestStep, Saved, Transport};
use crate::config::settings::Setting;
use crate::config::template::{Part, Template};
use crate::config::{ClusterFile, RoleKind};
use crate::process::launch::Stage;

/// The setting that selects a template and a `first_` command.
pub(crate) const TEST: &str = "test";

/// The directory in which Antithesis expects the templates. Those on the host are mounted there.
pub const MOUNT: &str = "/opt/antithesis/test/v1";

/// When a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Once, before any fault or other command.
    First,
    /// Beside other parallel drivers.
    Parallel,
    /// While no other driver runs.
    Serial,
    /// As the only driver of its execution.
    Singleton,
    /// Beside any driver.
    Anytime,
    /// After the faults, once all drivers have finished.
    Finally,
    /// After the faults, once the remaining drivers have been killed.
    Eventually,
}

const PREFIXES: [(&str, Role); 7] = [
    ("first_", Role::First),
    ("parallel_driver_", Role::Parallel),
    ("serial_driver_", Role::Serial),
    ("singleton_driver_", Role::Singleton),
    ("anytime_", Role::Anytime),
    ("finally_", Role::Finally),
    ("eventually_", Role::Eventually),
];

impl Role {
    pub(crate) fn is_final(self) -> bool {
        matches!(self, Role::Finally | Role::Eventually)
    }

    pub(crate) fn is_driver(self) -> bool {
        matches!(self, Role::Parallel | Role::Serial | Role::Singleton)
    }
}

#[derive(Debug)]
pub(crate) struct TestDirectory {
    /// The directory on the host, unless it is in the client's image.
    pub host_path: Option<PathBuf>,
    /// The path at which commands see a directory from the host.
    mount: String,
    /// The executables beside the commands that never run, as `TEMPLATE/FILE`.
    pub misnamed_commands: BTreeSet<String>,
    /// The commands of all templates, ordered by name.
    pub commands: Vec<TestCommand>,
}

#[derive(Clone, Debug)]
pub(crate) struct TestCommand {
    /// The name of the operation.
    pub name: String,
    pub template: String,
    pub file: String,
    pub role: Role,
    /// The path at which the client sees the file.
    program: String,
}

impl TestDirectory {
    /// Reads `client.test_directory`, which is a template or a directory of templates.
    pub(crate) fn read(file: &ClusterFile) -> Result<Option<Rc<TestDirectory>>, String> {
        let Some(path) = &file.client.test_directory else {
            return Ok(None);
        };

        let client = file.roles_of(RoleKind::Client).first().copied();
        let image = client.and_then(|role| file.image(role, Stage::Client));
        let mut reader = Reader {
            image: image.filter(|_| path.is_absolute()),
            ..Reader::default()
        };

        let mut path = file.directory.join(path);
        if reader.image.is_none() {
            path = path
                .canonicalize()
                .map_err(|error| unreadable(&path, &error))?;
        }

        reader.add_template(&path)?;
        let own_commands = reader.commands.len();
        for child in reader.children(&path)? {
            if reader.metadata(&child).is_ok_and(|it| it.is_dir()) {
                reader.add_template(&child)?;
            }
        }

        let mut commands = reader.commands;
        let mut mount = MOUNT.to_owned();
        if own_commands > 0 {
            if let Some(nested) = commands.get(own_commands) {
                return Err(format!(
                    "{} has both the command {} and the template {}\n\
                     help: move the command into a template, or start the name of a directory \
                     that is not a template with `helper_`",
                    path.display(),
                    commands[0].file,
                    nested.template
                ));
            }
            mount += &format!("/{}", commands[0].template);
        }

        if !commands
            .iter()
            .any(|command| command.role.is_driver() || command.role == Role::Anytime)
        {
            return Err(format!(
                "{} has no driver: expected a file such as TEMPLATE/parallel_driver_NAME",
                path.display()
            ));
        }
        if commands
            .iter()
            .any(|command| command.template != commands[0].template)
        {
            for command in &mut commands {
                command.name = format!("{}_{}", command.name, identifier(&command.template));
            }
        }
        Ok(Some(Rc::new(TestDirectory {
            host_path: reader.image.is_none().then_some(path),
            mount,
            misnamed_commands: reader.misnamed,
            commands,
        })))
    }

    /// Returns the mount point and the host directory.
    pub(crate) fn mount(&self) -> Option<(String, String)> {
        Some((
            self.mount.clone(),
            self.host_path.as_ref()?.display().to_string(),
        ))
    }

    /// Returns the setting at this index, with a value for each way to start. There may be just one.
    pub(crate) fn selection(&self, index: usize) -> Result<Setting, String> {
        let mut values = Vec::new();
        for command in &self.commands {
            let is_first = |other: &TestCommand| {
                other.template == command.template && other.role == Role::First
            };
            if command.role == Role::First {
                values.push(command.path());
            } else if !self.commands.iter().any(is_first) && !values.contains(&command.template) {
                values.push(command.template.clone());
            }
        }

        if values.len() > 1 {
            return Setting::new(TEST, values, index);
        }
        Ok(Setting {
            name: TEST.to_owned(),
            values,
            is_pinned: false,
        })
    }
}

impl TestCommand {
    /// Returns the path below the mount point.
    pub(crate) fn path(&self) -> String {
        format!("{}/{}", self.template, self.file)
    }

    /// Returns whether the current configuration uses the command.
    pub(crate) fn is_selected(&self, saved: &Saved) -> bool {
        let selected = &saved.variables[TEST];
        match self.role {
            Role::First => *selected == self.path(),
            _ => selected.split('/').next() == Some(&self.template),
        }
    }

    pub(crate) fn operation(&self) -> (Operation, Plan) {
        let mut operation = Operation::new(self.name.clone());
        operation.group = Some(self.template.clone().into());
        if !self.role.is_driver() && self.role != Role::Anytime {
            operation.weight = 0;
        }

        let command = super::client::shell::quoted(&self.program);
        let step = RequestStep {
            receiver: None,
            request: Template {
                parts: vec![Part::Text(command)],
            },
            transport: Transport::Shell,
            save: Vec::new(),
        };
        let plan = Plan {
            name: self.name.clone(),
            place: format!("the test command {}", self.path()),
            steps: vec![step],
            check: Check {
                is_off: true,
                ..Check::default()
            },
            test: Some(self.clone()),
            ..Plan::default()
        };
        (operation, plan)
    }
}

/// Collects the commands from the host's files or from an image.
#[derive(Default)]
struct Reader<'a> {
    image: Option<&'a Image>,
    commands: Vec<TestCommand>,
    misnamed: BTreeSet<String>,
}

impl Reader<'_> {
    fn add_template(&mut self, directory: &Path) -> Result<(), String> {
        let template = name_of(directory);
        if template.starts_with("helper_") {
            return Ok(());
        }

        let is_executable = |it: fs::Metadata| it.is_file() && it.mode() & 0o100 != 0;
        let (mut commands, mut misnamed) = (Vec::new(), Vec::new());

        for path in self.children(directory)? {
            let file = name_of(&path);
            let Some((_, role)) = PREFIXES.iter().find(|(prefix, _)| file.starts_with(prefix))
            else {
                if !file.starts_with("helper_") && self.metadata(&path).is_ok_and(is_executable) {
                    misnamed.push(format!("{template}/{file}"));
                }
                continue;
            };

            let metadata = self.metadata(&path)?;
            if metadata.is_dir() {
                continue;
            }
            if !is_executable(metadata) {
                return Err(format!(
                    "{} is not executable\nhelp: run `chmod +x` on it",
                    path.display()
                ));
            }

            commands.push(TestCommand {
                name: identifier(&file),
                program: match self.image {
                    Some(_) => path.display().to_string(),
                    None => format!("{MOUNT}/{template}/{file}"),
                },
                template: template.clone(),
                file,
                role: *role,
            });
        }

        // A directory without any command is not a template.
        if !commands.is_empty() {
            self.commands.extend(commands);
            self.misnamed.extend(misnamed);
        }
        Ok(())
    }

    /// Returns the path on the host. An image's links must not lead out of it.
    fn locate(&self, path: &Path) -> Result<PathBuf, String> {
        let Some(image) = self.image else {
            return Ok(path.to_owned());
        };
        let found = image.host_path(path);
        found.ok_or_else(|| format!("the client's image does not contain {}", path.display()))
    }

    fn metadata(&self, path: &Path) -> Result<fs::Metadata, String> {
        fs::metadata(self.locate(path)?).map_err(|error| unreadable(path, &error))
    }

    fn children(&self, directory: &Path) -> Result<Vec<PathBuf>, String> {
        let failed = |error| unreadable(directory, &error);

        let mut paths = Vec::new();
        for entry in fs::read_dir(self.locate(directory)?).map_err(failed)? {
            paths.push(directory.join(entry.map_err(failed)?.file_name()));
        }
        paths.sort();
        Ok(paths)
    }
}

fn name_of(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

fn identifier(text: &str) -> String {
    text.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    format!("could not read {}: {error}", path.display())
}

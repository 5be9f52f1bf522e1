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

use super::{Check, Plan, RequestStep, Saved};
use crate::config::ClusterFile;
use crate::config::settings::Setting;
use crate::config::template::{Part, Template};

/// The setting that selects a template and a `first_` command.
pub(crate) const TEST: &str = "test";

/// The path at which commands see the templates.
const MOUNT: &str = "/opt/antithesis/test/v1";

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
    /// The directory on the host, and the path at which commands see it.
    pub path: PathBuf,
    mount: String,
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
}

impl TestDirectory {
    /// Lists the executables beside the commands that never run, as `TEMPLATE/FILE`.
    pub(crate) fn misnamed_commands(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for template in BTreeSet::from_iter(self.commands.iter().map(|it| &it.template)) {
            // The directory may itself be the only template.
            let files = children(&self.path.join(template)).or_else(|_| children(&self.path));

            for path in files.into_iter().flatten() {
                let file = path.file_name().unwrap_or_default().to_string_lossy();
                let is_known =
                    file.starts_with("helper_") || self.commands.iter().any(|it| it.file == file);
                if !is_known
                    && path
                        .metadata()
                        .is_ok_and(|it| it.is_file() && it.mode() & 0o100 != 0)
                {
                    names.insert(format!("{template}/{file}"));
                }
            }
        }
        names
    }

    /// Reads `client.test_directory`, which is a template or a directory of templates.
    pub(crate) fn read(file: &ClusterFile) -> Result<Option<Rc<TestDirectory>>, String> {
        let Some(path) = &file.client.test_directory else {
            return Ok(None);
        };
        let path = file.directory.join(path);
        let path = path
            .canonicalize()
            .map_err(|error| unreadable(&path, &error))?;

        let mut commands = read_template(&path)?;
        let mut mount = MOUNT.to_owned();
        if let Some(first) = commands.first() {
            mount += &format!("/{}", first.template);
        } else {
            for child in children(&path)?.into_iter().filter(|child| child.is_dir()) {
                commands.extend(read_template(&child)?);
            }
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
            path,
            mount,
            commands,
        })))
    }

    /// Returns the mount point and the host directory.
    pub(crate) fn mount(&self) -> (String, String) {
        (self.mount.clone(), self.path.display().to_string())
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

        let command = super::client::shell::quoted(&format!("{MOUNT}/{}", self.path()));
        let step = RequestStep {
            receiver: None,
            request: Template {
                parts: vec![Part::Text(command)],
            },
            is_command: true,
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

fn read_template(directory: &Path) -> Result<Vec<TestCommand>, String> {
    let name_of = |path: &Path| {
        path.file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned()
    };

    let mut commands = Vec::new();
    if name_of(directory).starts_with("helper_") {
        return Ok(commands);
    }

    for path in children(directory)? {
        let file = name_of(&path);
        let Some((_, role)) = PREFIXES.iter().find(|(prefix, _)| file.starts_with(prefix)) else {
            continue;
        };

        let metadata = fs::metadata(&path).map_err(|error| unreadable(&path, &error))?;
        if metadata.is_dir() {
            continue;
        }
        if metadata.mode() & 0o100 == 0 {
            return Err(format!(
                "{} is not executable\nhelp: run `chmod +x` on it",
                path.display()
            ));
        }

        commands.push(TestCommand {
            name: identifier(&file),
            template: name_of(directory),
            file,
            role: *role,
        });
    }
    Ok(commands)
}

fn children(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let entries =
        fs::read_dir(directory).and_then(|list| list.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = entries.map_err(|error| unreadable(directory, &error))?;
    paths.sort();
    Ok(paths)
}

fn identifier(text: &str) -> String {
    text.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    format!("could not read {}: {error}", path.display())
}

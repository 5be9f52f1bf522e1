//! Launches a server from a container image, the way `docker run --user=1000` would.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use modelfuzz_image::Image;
use modelfuzz_loader::protocol::{GROUPS, Launch, USERS};

use crate::config::ClusterFile;
use crate::config::roles::Machine;
use crate::process::environment::{self, PATH};
use crate::process::launch::Stage;
use crate::workload::Transport;
use crate::workload::client::shell;

/// The maximum size of an image's `/etc/passwd` or `/etc/group`, in bytes.
const MAX_ACCOUNTS_SIZE: u64 = 1 << 16;

/// A node that runs from an image.
pub(super) struct Container<'a> {
    pub file: &'a ClusterFile,
    pub machine: &'a Machine,
    pub image: &'a Image,
}

impl Container<'_> {
    /// Adds the image to a launch. `command` and `variables` come from the cluster file.
    pub(super) fn complete(
        &self,
        launch: &mut Launch,
        command: &[String],
        variables: BTreeMap<String, String>,
        stage: Stage,
    ) -> Result<(), String> {
        let config = &self.image.config;
        let server = &self.machine.role.server;
        let entrypoint = server.entrypoint.as_deref();

        // The image sees only the host directories that the cluster file refers to.
        let mut texts = Vec::from_iter(command.iter().chain(entrypoint.into_iter().flatten()));
        texts.extend(server.environment.values());
        if stage == Stage::Client {
            self.check_shell()?;
            texts.extend(&server.command);
            for table in ["bootstrap", "operations", "grammar", "status"] {
                texts.extend(self.file.source.strings_in(table));
            }
        }
        for text in texts {
            launch.mounts.extend(self.file.mounts_in(text));
        }

        let command = self.fill(command);
        let entrypoint = entrypoint.map(|words| self.fill(words));

        // As in Docker, another entry point also discards the image's command.
        launch.arguments = match entrypoint {
            _ if matches!(stage, Stage::Setup | Stage::Client) => command,
            Some(entrypoint) => [entrypoint, command].concat(),
            None if command.is_empty() => [&config.entrypoint[..], &config.command].concat(),
            None => [config.entrypoint.clone(), command].concat(),
        };

        let mut all_variables = config.environment.clone();
        let host_name = &launch.hosts[self.machine.id.index()][0];
        all_variables.insert("HOSTNAME".to_owned(), host_name.clone());

        if let Some(directory) = &config.working_directory
            && server.working_directory.is_none()
        {
            launch.directory.clone_from(directory);
        }
        all_variables.insert("PWD".to_owned(), launch.directory.clone());
        all_variables.extend(variables);

        let search_path = all_variables.get("PATH").map_or(PATH, String::as_str);
        launch.program = self.find_program(&launch.arguments, search_path)?;
        launch.environment = environment::with_defaults(all_variables);

        let root = self.image.root.to_str();
        let root = root.ok_or_else(|| format!("{:?} is not valid UTF-8", self.image.root))?;
        root.clone_into(&mut launch.root);

        for run in ["/run", "/var/run"].map(Path::new) {
            if let Some(run) = self.image.host_path(run) {
                list_directories(&run, "", &mut launch.run_directories);
            }
        }
        for (path, own) in [("/etc/passwd", USERS), ("/etc/group", GROUPS)] {
            let text = self.accounts(path, own);
            launch.fixed_files.insert(path.to_owned(), text.into());
        }
        Ok(())
    }

    fn check_shell(&self) -> Result<(), String> {
        if !self.file.plans.uses(Transport::Shell)
            || self.image.host_path(shell::PROGRAM.as_ref()).is_some()
        {
            return Ok(());
        }

        let message = format!(
            "the image has no {}, which runs shell commands and test commands\n\
             help: use an image with a shell for the first client role",
            shell::PROGRAM
        );
        Err(self
            .file
            .source
            .error(&self.file.key_of(&self.machine.role, "image"), message))
    }

    fn fill(&self, words: &[String]) -> Vec<String> {
        let words = words.iter();
        words
            .map(|word| self.file.fill(word, self.machine.id))
            .collect()
    }

    /// Returns the path of the first argument, as the server sees it.
    fn find_program(&self, arguments: &[String], search_path: &str) -> Result<String, String> {
        let Some(name) = arguments.first() else {
            let message = format!("the image of {} has no command of its own", self.machine);
            let key = self.file.key_of(&self.machine.role, "command");
            return Err(self.file.source.error(&key, message));
        };

        if name.contains('/') {
            return Ok(name.clone());
        }

        for directory in search_path.split(':') {
            let path = format!("{directory}/{name}");
            let real = self.image.host_path(Path::new(&path));
            let metadata = real.and_then(|real| real.metadata().ok());
            if metadata.is_some_and(|file| file.is_file() && file.mode() & 0o100 != 0) {
                return Ok(path);
            }
        }
        Err(format!(
            "could not start {name:?}: the program is not on the image's PATH, {search_path:?}"
        ))
    }

    /// Appends the image's users or groups to the simulated ones, because scripts name them.
    fn accounts(&self, path: &str, own: &str) -> String {
        let is_small = |file: fs::Metadata| file.is_file() && file.len() <= MAX_ACCOUNTS_SIZE;
        let real = self.image.host_path(Path::new(path));
        let real = real.filter(|real| real.metadata().is_ok_and(is_small));

        // Lookups return the first match, so the simulated entries win.
        let theirs = real.and_then(|real| fs::read_to_string(real).ok());
        format!("{own}{}", theirs.unwrap_or_default())
    }
}

/// Appends the relative paths of all directories below a host directory, in a fixed order.
fn list_directories(directory: &Path, prefix: &str, paths: &mut Vec<String>) {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            names.extend(entry.file_name().into_string());
        }
    }

    names.sort();
    for name in names {
        paths.push(format!("{prefix}{name}"));
        list_directories(&directory.join(&name), &format!("{prefix}{name}/"), paths);
    }
}

//! Translates the cluster file into the description that the loader needs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use modelfuzz_core::node::MAX_NODES;
use modelfuzz_image::Image;
use modelfuzz_loader::protocol::{LIBRARY_CACHE, Launch, Role, START};

use crate::cluster::time::STEP;
use crate::config::roles::Machine;
use crate::config::volumes::Volumes;
use crate::config::{ClusterFile, HOME, here};
use crate::process::container::Container;
use crate::process::{environment, path_search};

/// The dynamic linker's cache as of the start of the run, since installing any package changes the
/// real file. It is padded with zeros because its size affects library addresses.
static FIRST_LIBRARY_CACHE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut bytes = fs::read(LIBRARY_CACHE).unwrap_or_default();
    bytes.resize(bytes.len().next_multiple_of(128 << 10), 0);
    bytes
});

/// Which of a node's programs starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// `bootstrap.init_command`.
    Setup,
    Normal,
    /// The server after the `upgrade` fault.
    Upgraded,
    /// The client program, or the shell for requests and test commands.
    Client,
}

/// Describes how to launch a program on a node.
///
/// # Errors
///
/// Returns a message for the user if the program does not exist.
pub(crate) fn describe(
    file: &ClusterFile,
    machines: &[Machine],
    machine: &Machine,
    stage: Stage,
) -> Result<Launch, String> {
    let (id, server) = (machine.id, &machine.role.server);
    let mut launch = Launch {
        node: id.0,
        hosts: host_names(machines),
        program: String::new(),
        arguments: Vec::new(),
        environment: Vec::new(),
        mounts: BTreeMap::new(),
        root: String::new(),
        directory: server
            .working_directory
            .as_deref()
            .unwrap_or(HOME)
            .to_owned(),
        run_directories: Volumes::of(file, &machine.role)?.run_directories(),
        fixed_files: BTreeMap::new(),
        now: START + STEP * i64::from(id.0),
        wall_offset: file.start_date() - START,
        first_connection: 1,
        role: match stage {
            Stage::Setup => Role::Setup,
            // A job must not wait for its standard input.
            Stage::Normal if !machine.is_server() => Role::Setup,
            Stage::Normal | Stage::Upgraded => Role::Server,
            Stage::Client => Role::Client,
        },
        traces: server.trace_syscalls,
        allowed: server.allow_unsupported.clone(),
        seed: id.0.into(),
        pause_before: None,
        breakpoints: Vec::new(),
    };

    let command = match stage {
        Stage::Setup => file.bootstrap.init_command.clone(),
        Stage::Upgraded if !server.upgrade_command.is_empty() => server.upgrade_command.clone(),
        Stage::Normal | Stage::Upgraded => server.command.clone(),
        Stage::Client => file.client_command(),
    };

    let mut variables = BTreeMap::new();
    for (name, value) in &server.environment {
        variables.insert(name.clone(), file.fill(value, id));
    }

    match file.image(&machine.role, stage) {
        Some(image) => {
            let container = Container {
                file,
                machine,
                image,
            };
            container.complete(&mut launch, &command, variables, stage)?;
        }
        None => complete_for_host(file, machine, &mut launch, &command, variables)?,
    }

    if stage == Stage::Client {
        launch
            .mounts
            .extend(file.tests.as_ref().and_then(|tests| tests.mount()));
    }
    Ok(launch)
}

/// Returns the host path of a server's program, which is in an image.
pub(crate) fn program_in_image(
    file: &ClusterFile,
    server: &Machine,
    image: &Image,
) -> Result<PathBuf, String> {
    file.check_machine(server, MAX_NODES)?;

    let launch = describe(file, &file.possible_servers(), server, Stage::Normal)?;
    let program = Path::new(&launch.directory).join(launch.program);
    let path = image.host_path(&program);
    path.ok_or_else(|| format!("the image has no file {program:?}"))
}

/// Lists the names that resolve to each machine, starting with its own.
pub(crate) fn host_names(machines: &[Machine]) -> Vec<Vec<String>> {
    let mut hosts = Vec::from_iter(machines.iter().map(Machine::host_names));

    for machine in machines.iter().filter(|it| it.is_server()) {
        let (index, node) = (machine.id.index(), machine.id.to_string());

        // Services may be called n0, n1 and n2.
        if hosts[index].is_empty() || !hosts.iter().flatten().any(|name| *name == node) {
            hosts[index].push(node);
        }
    }
    hosts
}

/// Adds a command that runs one of the host's programs.
fn complete_for_host(
    file: &ClusterFile,
    machine: &Machine,
    launch: &mut Launch,
    command: &[String],
    mut variables: BTreeMap<String, String>,
) -> Result<(), String> {
    let id = machine.id;
    let program = command
        .first()
        .expect("a role without an image has a command");
    launch.program = find_program(file, machine, program).map_err(|error| {
        let program = file.fill_for_host(program, id);
        format!("could not start `{program}`: {error}")
    })?;

    launch.arguments = command.iter().map(|word| file.fill(word, id)).collect();
    launch.arguments[0].clone_from(&launch.program);
    variables
        .entry("PWD".to_owned())
        .or_insert_with(|| launch.directory.clone());
    launch.environment = environment::with_defaults(variables);

    let texts = launch.arguments.iter().chain(&launch.environment);
    launch.mounts = mounts(&file.directory, texts);
    launch.fixed_files = BTreeMap::from([(LIBRARY_CACHE.to_owned(), FIRST_LIBRARY_CACHE.clone())]);
    Ok(())
}

/// Returns the path of a program as the server sees it.
fn find_program(file: &ClusterFile, machine: &Machine, template: &str) -> Result<String, String> {
    let id = machine.id;
    let real = file.fill_for_host(template, id);
    if real.starts_with('/') {
        Path::new(&real)
            .metadata()
            .map_err(|error| error.to_string())?;
    }
    if real.contains('/') {
        return Ok(file.fill(template, id));
    }

    let cluster_path = machine
        .role
        .server
        .environment
        .get("PATH")
        .map(|list| file.fill_for_host(list, id));
    let path = path_search::find(&real, cluster_path.as_deref())?;
    Ok(match path.strip_prefix(&file.directory) {
        Ok(rest) => file.mounted_path(&format!("/{}", rest.display())),
        Err(_) => path.display().to_string(),
    })
}

/// Lists the host directories that the server sees under another path, or inside its private
/// `/tmp`.
fn mounts<'a>(
    directory: &Path,
    texts: impl Iterator<Item = &'a String>,
) -> BTreeMap<String, String> {
    let mut mounts = BTreeMap::new();
    for (levels, ancestor) in directory.ancestors().enumerate() {
        mounts.insert(here(levels), ancestor.display().to_string());
    }

    for word in texts.flat_map(|text| possible_tmp_paths(text)) {
        let rest = &word["/tmp/".len()..];
        let name = rest.split_once('/').map_or(rest, |(name, _)| name);
        let path = format!("/tmp/{name}");
        if !name.is_empty() && Path::new(word).exists() {
            mounts.insert(path.clone(), path);
        }
    }
    mounts
}

/// Lists the parts of an argument that may be paths below `/tmp`. A separator may end a path, or be a
/// part of its name.
fn possible_tmp_paths(text: &str) -> Vec<&str> {
    const SEPARATORS: [char; 4] = [' ', ':', '=', ','];

    let mut paths = Vec::new();
    for (start, _) in text.match_indices("/tmp/") {
        let (before, rest) = text.split_at(start);
        if before.is_empty() || before.ends_with(SEPARATORS) {
            paths.extend(rest.match_indices(SEPARATORS).map(|(end, _)| &rest[..end]));
            paths.push(rest);
        }
    }
    paths
}

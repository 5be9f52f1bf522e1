//! Translates the cluster file into the description that the loader needs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_image::Image;
use modelfuzz_loader::protocol::{LIBRARY_CACHE, Launch, Role, START};

use crate::cluster::time::STEP;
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
    /// The client program, on the node after the last server.
    Client,
}

/// Describes how to launch a program on a node.
///
/// # Errors
///
/// Returns a message for the user if the program does not exist.
pub(crate) fn describe(
    file: &ClusterFile,
    nodes: u8,
    id: NodeId,
    stage: Stage,
) -> Result<Launch, String> {
    let mut launch = Launch {
        node: id.0,
        hosts: host_names(file, nodes),
        program: String::new(),
        arguments: Vec::new(),
        environment: Vec::new(),
        mounts: BTreeMap::new(),
        root: String::new(),
        directory: match &file.server.working_directory {
            Some(directory) if stage != Stage::Client => directory.clone(),
            _ => HOME.to_owned(),
        },
        run_directories: Volumes::of(file, id, nodes)?.run_directories(),
        fixed_files: BTreeMap::new(),
        now: START + STEP * i64::from(id.0),
        wall_offset: file.start_date() - START,
        first_connection: 1,
        role: match stage {
            Stage::Setup => Role::Setup,
            Stage::Normal | Stage::Upgraded => Role::Server,
            Stage::Client => Role::Client,
        },
        traces: file.server.trace_syscalls,
        allowed: file.server.allow_unsupported.clone(),
        seed: id.0.into(),
        pause_before: None,
        breakpoints: Vec::new(),
    };

    let command = match stage {
        Stage::Setup => file.bootstrap.init_command.clone(),
        Stage::Upgraded if !file.server.upgrade_command.is_empty() => {
            file.server.upgrade_command.clone()
        }
        Stage::Normal | Stage::Upgraded => file.command(id).to_vec(),
        Stage::Client => file.client_command(),
    };

    let mut variables = BTreeMap::new();
    for (name, value) in file.environment(id) {
        variables.insert(name.clone(), file.fill(value, id));
    }

    match file.image(id, stage) {
        Some(image) => {
            let container = Container { file, id, image };
            container.complete(&mut launch, &command, variables, stage)?;
        }
        None => complete_for_host(file, id, &mut launch, &command, variables)?,
    }

    if let Some(tests) = file.tests.as_ref().filter(|_| stage == Stage::Client) {
        launch.mounts.extend([tests.mount()]);
    }
    Ok(launch)
}

/// Returns the host path of the first node's program, which is in an image.
pub(crate) fn program_in_image(file: &ClusterFile, image: &Image) -> Result<PathBuf, String> {
    let entrypoint = file.server.entrypoint.iter().flatten();
    let words = file.command(NodeId(0)).iter().chain(entrypoint);
    for text in words.chain(file.environment(NodeId(0)).into_values()) {
        ClusterFile::check_placeholders(text, MAX_NODES)?;
    }

    let launch = describe(file, 1, NodeId(0), Stage::Normal)?;
    let program = Path::new(&launch.directory).join(launch.program);
    let path = image.host_path(&program);
    path.ok_or_else(|| format!("the image has no file {program:?}"))
}

fn host_names(file: &ClusterFile, nodes: u8) -> Vec<Vec<String>> {
    let mut hosts = Vec::new();
    for node in (0..nodes).map(|node| NodeId(node).to_string()) {
        let given = &file.server.host_names;
        let mut names = given.get(&node).cloned().unwrap_or_default();

        // Services may be called n0, n1 and n2.
        if names.is_empty() || !given.values().flatten().any(|name| *name == node) {
            names.push(node);
        }
        hosts.push(names);
    }

    if !file.client_command().is_empty() {
        hosts.push(vec!["client".to_owned()]);
    }
    hosts
}

/// Adds a command that runs one of the host's programs.
fn complete_for_host(
    file: &ClusterFile,
    id: NodeId,
    launch: &mut Launch,
    command: &[String],
    mut variables: BTreeMap<String, String>,
) -> Result<(), String> {
    let Some(program) = command.first() else {
        let message = format!("{id} has neither a command nor an image");
        return Err(file.source.error("server.command", message));
    };
    launch.program = find_program(file, id, program).map_err(|error| {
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
fn find_program(file: &ClusterFile, id: NodeId, template: &str) -> Result<String, String> {
    let real = file.fill_for_host(template, id);
    if real.starts_with('/') {
        Path::new(&real)
            .metadata()
            .map_err(|error| error.to_string())?;
    }
    if real.contains('/') {
        return Ok(file.fill(template, id));
    }

    let cluster_path = file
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

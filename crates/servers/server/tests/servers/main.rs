//! Runs small servers under schedules. Their sources are in `tests/programs`.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

mod aio;
mod antithesis;
mod awaited_lines;
mod buffers;
mod busy_waits;
mod cases;
mod client_programs;
mod cluster_files;
mod clusters;
mod commands;
mod comparisons;
mod crash_reports;
mod debugging;
mod differential;
mod disks;
mod drafts;
mod escapes;
mod fault_table;
mod functions;
mod grammars;
mod host_limits;
mod interfaces;
mod leftovers;
mod limits;
mod logins;
mod machines;
mod missing_features;
mod mistakes;
mod network;
mod pauses;
mod planned_exits;
mod process_trees;
mod processes;
mod python;
mod rewinds;
mod roles;
mod runtimes;
mod schedules;
mod settings;
mod shortcuts;
mod shutdown;
mod snapshots;
mod sockets_and_pipes;
mod states;
mod system_files;
mod timeline;
mod workloads;

use std::fs;
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use modelfuzz_core::operation::{Operation, Operations};
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::{Options, Target};
use modelfuzz_server::Server;
use tempfile::TempDir;

/// A directory with programs and the file `cluster.toml`.
struct Setup {
    directory: Arc<TempDir>,
    options: Options,
}

impl Setup {
    fn new() -> Setup {
        let mut setup = Setup {
            directory: Arc::new(tempfile::tempdir().unwrap()),
            options: Server.defaults(),
        };
        setup.set_option("cluster", setup.path("cluster.toml").to_str().unwrap());
        setup
    }

    fn set_option(&mut self, name: &str, value: &str) {
        self.options.extra.insert(name.into(), value.into());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.path(name), contents).unwrap();
    }

    /// Compiles `programs/NAME.c` to the file `NAME`.
    fn compile(&self, name: &str, flags: &[&str]) {
        let status = Command::new("cc")
            .args(flags)
            .arg(program(&format!("{name}.c")))
            .arg("-o")
            .arg(self.path(name))
            .status();
        assert!(status.unwrap().success());
    }

    fn start(&self) -> Running {
        let system = Server.system(&self.options);
        Running {
            system: system.unwrap_or_else(|error| panic!("{error}")),
            _directory: self.directory.clone(),
        }
    }

    fn start_error(&self) -> String {
        let error = Server.system(&self.options).err();
        error.expect("the servers must not start").to_string()
    }
}

/// Running servers. They keep their setup directory alive because restarts read it.
struct Running {
    system: Box<dyn System>,
    _directory: Arc<TempDir>,
}

impl Deref for Running {
    type Target = dyn System;

    fn deref(&self) -> &Self::Target {
        &*self.system
    }
}

impl DerefMut for Running {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut *self.system
    }
}

/// Returns the path of a file in `tests/programs`.
fn program(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/programs/{name}"))
}

/// Returns cluster file lines that define `write` and `read` with these requests.
fn write_and_read(write: &str, read: &str) -> String {
    format!(
        "operations.write = {{ request = '{write}', check = false }}
        operations.read = {{ request = '{read}', check = false }}"
    )
}

/// Returns the format of schedules that call the operations of [`write_and_read`].
fn text_format() -> TextFormat {
    TextFormat {
        operations: Operations::new(["write", "read"].map(Operation::new)).unwrap(),
        faults: Server.description().faults,
        varying: Vec::new(),
    }
}

fn choices(schedule: &str) -> Vec<Choice> {
    text_format().parse(schedule).unwrap().0
}

/// Applies a schedule and returns its events.
fn events(system: &mut dyn System, schedule: &str) -> Vec<String> {
    let mut trace = Vec::new();
    system.reset(&mut trace);

    let format = text_format();
    for choice in choices(schedule) {
        let applied = system.apply(choice, &mut trace);
        let (error, failure) = (system.setup_error(), system.check());
        assert_ne!(
            applied,
            Applied::Skipped,
            "{}: {error:?} {failure:?}",
            format.show(choice)
        );
    }
    trace.iter().map(ToString::to_string).collect()
}

/// Applies a schedule that must not fail. Returns the output of the nodes, such as `n1: hello`.
#[track_caller]
fn output(system: &mut dyn System, schedule: &str) -> Vec<String> {
    system.watch_messages(true);
    events(system, schedule);

    assert_eq!(system.setup_error(), None, "{schedule}");
    if let Err(failure) = system.check() {
        panic!("{schedule}\n{failure}");
    }

    let lines = system.processes().unwrap().take_output().into_iter();
    lines.map(|(id, line)| format!("{id}: {line}")).collect()
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

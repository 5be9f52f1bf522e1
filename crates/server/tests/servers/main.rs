//! Runs small servers in C under schedules.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
#![allow(clippy::unwrap_used, reason = "tests panic to fail")]

mod sandbox;
mod schedules;
mod snapshots;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use modelfuzz_adapter::cluster::{Applied, System};
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::{Options, Target};
use modelfuzz_server::Server;
use tempfile::TempDir;

/// A folder with programs and the file `cluster.toml`.
struct Setup {
    folder: TempDir,
    options: Options,
}

impl Setup {
    fn new() -> Setup {
        let mut setup = Setup {
            folder: tempfile::tempdir().unwrap(),
            options: Server.defaults(),
        };
        setup.set_option("cluster", setup.path("cluster.toml").to_str().unwrap());
        setup
    }

    fn set_option(&mut self, name: &str, value: &str) {
        self.options.extra.insert(name.into(), value.into());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.path(name), contents).unwrap();
    }

    /// Compiles `tests/NAME.c` to the file `NAME`.
    fn compile(&self, name: &str, flags: &[&str]) {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{name}.c"));
        let status = Command::new("cc")
            .args(flags)
            .arg(source)
            .arg("-o")
            .arg(self.path(name))
            .status();
        assert!(status.unwrap().success());
    }

    fn start(&self) -> Box<dyn System> {
        Server.system(&self.options).unwrap()
    }

    fn start_error(&self) -> String {
        let error = Server.system(&self.options).err();
        error.expect("the servers must not start").to_string()
    }
}

/// Applies a schedule and returns its events.
fn events(system: &mut dyn System, schedule: &str) -> Vec<String> {
    let mut trace = Vec::new();
    system.reset(&mut trace);

    for choice in schedule.parse::<Schedule>().unwrap().0 {
        let applied = system.apply(choice, &mut trace);
        let (error, failure) = (system.setup_error(), system.check());
        assert_ne!(applied, Applied::Skipped, "{choice}: {error:?} {failure:?}");
    }
    trace.iter().map(ToString::to_string).collect()
}

#[track_caller]
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in:\n{text}");
}

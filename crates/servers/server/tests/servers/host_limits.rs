//! Tests that a server is never blamed for a host resource limit. `.ci/steps/old-kernel` tests the limits
//! that only root can set.

use std::process::Command;
use std::{env, fs, thread};

use crate::{Setup, assert_contains, events, output};

fn hungry(mode: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("hungry", &[]);
    let command = format!("server.command = ['{{here}}/hungry', '{mode}']");
    setup.write(
        "cluster.toml",
        format!("nodes = 1\ntime.per_tick = '60s'\n{command}"),
    );
    setup
}

fn error_of_execution(mode: &str) -> String {
    let mut system = hungry(mode).start();
    events(&mut *system, "tick 2");

    assert_eq!(system.check(), Ok(()));
    system.setup_error().unwrap()
}

/// Runs the current test again under a limit, such as `-n 128`. Its error must name the limit.
#[expect(
    clippy::disallowed_methods,
    reason = "the environment marks the second run"
)]
fn assert_names_limit(option: &str, value: u64, error: impl Fn() -> String) {
    const IS_LIMITED: &str = "MODELFUZZ_TEST_IS_LIMITED";
    if env::var_os(IS_LIMITED).is_some() {
        return println!("{}", error());
    }

    let result = Command::new("sh")
        .args([
            "-c",
            &format!("ulimit {option} {value} && \"$0\" \"$@\" 2>&1"),
        ])
        .arg(env::current_exe().unwrap())
        .args(["--nocapture", "--exact", thread::current().name().unwrap()])
        .env(IS_LIMITED, "1")
        .output();

    let text = String::from_utf8(result.unwrap().stdout).unwrap();
    assert_contains(&text, &format!("(`ulimit {option}` is {value})\nhelp: "));
    assert_contains(&text, "1 passed");
}

#[test]
fn a_memory_limit_during_an_execution_is_a_setup_error() {
    assert_names_limit("-v", 3_000_000, || error_of_execution("memory"));
    assert_names_limit("-d", 3_000_000, || error_of_execution("memory"));
}

#[test]
fn a_memory_limit_below_the_heap_of_the_loader_is_named() {
    assert_names_limit("-v", 1_000_000, || hungry("memory").start_error());
}

#[test]
fn a_file_limit_during_an_execution_is_a_setup_error() {
    assert_names_limit("-n", 128, || error_of_execution("files"));
}

#[test]
fn a_file_limit_of_the_controller_is_named() {
    assert_names_limit("-n", 20, || {
        let setup = Setup::new();
        setup.write(
            "cluster.toml",
            "nodes = 5\nserver.command = ['sleep', '999']",
        );
        setup.start_error()
    });
}

#[test]
fn many_mappings_work_or_are_a_setup_error() {
    let limit = fs::read_to_string("/proc/sys/vm/max_map_count").unwrap();
    if limit.trim().parse::<u64>().unwrap() < 80_000 {
        assert_contains(&error_of_execution("mappings"), "`vm.max_map_count` is");
    } else {
        assert_eq!(
            output(&mut *hungry("mappings").start(), "tick 2"),
            ["n1: ok"]
        );
    }
}

#[test]
fn a_server_sees_only_the_refusal_of_an_absurd_allocation() {
    assert_eq!(
        output(&mut *hungry("terabyte").start(), "tick 2"),
        ["n1: ok"]
    );
    assert_contains(&error_of_execution("heaps"), "a node may map 32 GiB");
}

#[test]
fn a_program_below_tmp_can_have_a_space_in_its_path() {
    let setup = hungry("nothing");
    let directory = tempfile::TempDir::with_prefix_in("with space", "/tmp").unwrap();
    let program = directory.path().join("my server");
    fs::copy(setup.path("hungry"), &program).unwrap();

    let cluster =
        format!("nodes = 1\ntime.per_tick = '60s'\nserver.command = [{program:?}, 'nothing']");
    setup.write("cluster.toml", cluster);
    assert_eq!(output(&mut *setup.start(), "tick 2"), ["n1: ok"]);
}

//! Cluster files and schedules with which modelfuzz once failed.

use std::fs;
use std::process::Command;

use modelfuzz_server::Server;
use modelfuzz_testkit::{failure, skip};

use crate::python::python;
use crate::{Setup, events, output};

const REDIS: &str = "'redis-server', '--port', '{port}', '--bind', '127.0.0.1'";

/// Runs a schedule with the default spec, and checks that it has no failure.
fn assert_redis_passes(setup: &Setup, schedule: &str) {
    let version = Command::new("redis-server").arg("--version").output();
    if version.is_err() {
        return skip("redis-server is not installed");
    }

    let mut system = setup.start();
    events(&mut *system, schedule);
    assert_eq!(system.setup_error(), None);

    let schedule = schedule.parse().unwrap();
    assert_eq!(failure(&Server, &schedule, &setup.options), None);
}

#[test]
fn the_default_spec_accepts_a_timeout_of_the_fourth_node() {
    let setup = Setup::new();
    setup.write("cluster.toml", format!("nodes = 4\ncommand = [{REDIS}]"));

    assert_redis_passes(&setup, "timeout n4");
}

#[test]
fn a_restarted_redis_can_lock_the_file_of_its_cluster() {
    let setup = Setup::new();
    let cluster = format!("command = [{REDIS}, '--cluster-enabled', 'yes']");
    setup.write("cluster.toml", cluster);

    assert_redis_passes(&setup, &"crash n1 keep\nrestart n1\n".repeat(10));
}

#[test]
fn redis_starts_with_a_copy_of_a_folder() {
    let setup = Setup::new();
    fs::create_dir(setup.path("template")).unwrap();
    setup.write("template/redis.conf", "save ''");
    let command = REDIS.replace("'--port'", "'data/redis.conf', '--port'");
    let cluster = format!("command = [{command}]\nfiles = {{ data = 'template' }}");
    setup.write("cluster.toml", cluster);

    assert_redis_passes(&setup, "tick n1");
}

#[test]
fn form_waits_for_a_server_that_starts_slowly() {
    let code = "
        import time

        time.sleep(0.01)
        read = print_files

        def hello():
            append('log', 'hello')";
    let mut system = python(3, "form = ['n1 hello']", code).start();

    assert_eq!(output(&mut *system, "read n1"), ["n1: [log=hello]"]);
}

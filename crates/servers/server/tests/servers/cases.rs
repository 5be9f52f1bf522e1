//! Regression tests from cluster files and schedules that once broke modelfuzz.

use std::fs;
use std::process::Command;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::Search;
use modelfuzz_server::Server;
use modelfuzz_testkit::{failure, skip};

use crate::python::python;
use crate::workloads::outcomes;
use crate::{Setup, events, output};

/// Replays the schedule of a directory in `tests/cases`, and returns its failure.
fn replay(case: &str, cluster: &str) -> Option<String> {
    let directory = format!("{}/tests/cases/{case}", env!("CARGO_MANIFEST_DIR"));
    let mut setup = Setup::new();
    setup.set_option("cluster", &format!("{directory}/{cluster}"));

    let text = fs::read_to_string(format!("{directory}/schedule.txt")).unwrap();
    failure(&Server, &text.parse().unwrap(), &setup.options)
}

#[test]
fn correct_heartbeats_leases_and_failovers_are_not_blamed() {
    for case in ["late_clock", "lasting_skew", "keepalive"] {
        assert_eq!(replay(case, "cluster.toml"), None, "{case}");
    }
}

#[test]
fn a_subscriber_needs_keepalive_to_survive_a_power_failure() {
    let signature = replay("half_open", "cluster.toml");
    assert_eq!(signature.unwrap(), "liveness: a node does not serve get");
    assert_eq!(replay("half_open", "fixed.toml"), None);
}

#[test]
fn random_ids_in_messages_add_no_inputs() {
    let cluster = "/tests/cases/random_words/cluster.toml";
    let mut setup = Setup::new();
    setup.set_option("cluster", &[env!("CARGO_MANIFEST_DIR"), cluster].concat());

    let options = &setup.options;
    let runner = &mut Runner::new(&Server, options).unwrap();
    let (mut search, mut totals) = (
        Search::new(runner, CoverageSource::default()),
        runner.new_totals(),
    );

    let mut kept = 0;
    for seed in 0..40 {
        assert_eq!(
            search.run_next(runner, &mut totals, 40, seed).unwrap().1,
            None
        );
        kept += usize::from(search.has_new_feature());
    }
    assert!(kept < 20, "{kept} of 40");
}

const REDIS: &str = "'redis-server', '--port', '{port}', '--bind', '127.0.0.1'";

const SIX_MASTERS: &str = "nodes = 6
    bootstrap.requests = [
        'n1 CLUSTER ADDSLOTSRANGE 0 5460', 'n2 CLUSTER ADDSLOTSRANGE 5461 10922',
        'n3 CLUSTER ADDSLOTSRANGE 10923 16383', 'n2-n5 CLUSTER MEET 127.0.0.1 {port.n1}',
        'n6 CLUSTER MEET 127.0.0.1 {port.n2}',";

fn has_redis() -> bool {
    Command::new("redis-server")
        .arg("--version")
        .output()
        .is_ok()
}

/// Returns a six-master Redis cluster. `lines` completes `bootstrap.requests`.
fn sharded_redis(lines: &str) -> Setup {
    let setup = Setup::new();
    let options = "'--cluster-enabled', 'yes', '--cluster-node-timeout', '1000', '--save', ''";
    setup.write(
        "cluster.toml",
        format!("server.command = [{REDIS}, {options}]\n{SIX_MASTERS}\n{lines}"),
    );
    setup
}

/// Runs a schedule with the default spec, and checks that it passes.
fn assert_redis_passes(setup: &Setup, schedule: &str) {
    if !has_redis() {
        return skip("redis-server is not installed");
    }

    let mut system = setup.start();
    events(&mut *system, schedule);
    assert_eq!(system.setup_error(), None);

    let schedule = TextFormat::from(Server.description().faults)
        .parse(schedule)
        .unwrap();
    assert_eq!(failure(&Server, &schedule, &setup.options), None);
}

#[test]
fn the_default_spec_accepts_a_timeout_of_the_fourth_node() {
    let setup = Setup::new();
    setup.write(
        "cluster.toml",
        format!("nodes = 4\nserver.command = [{REDIS}]"),
    );

    assert_redis_passes(&setup, "timeout n4");
}

#[test]
fn a_restarted_redis_can_lock_the_file_of_its_cluster() {
    let setup = Setup::new();
    let cluster = format!("server.command = [{REDIS}, '--cluster-enabled', 'yes']");
    setup.write("cluster.toml", cluster);

    assert_redis_passes(&setup, &"crash n1 keep\nrestart n1\n".repeat(10));
}

#[test]
fn redis_starts_with_a_copy_of_a_directory() {
    let setup = Setup::new();
    fs::create_dir(setup.path("template")).unwrap();
    setup.write("template/redis.conf", "save ''");
    let command = REDIS.replace("'--port'", "'data/redis.conf', '--port'");
    let cluster = format!("server.command = [{command}]\nserver.files = {{ data = 'template' }}");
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
    let mut system = python(3, "bootstrap.requests = ['n1 hello']", code).start();

    assert_eq!(output(&mut *system, "call n1 read"), ["n1: [log=hello]"]);
}

#[test]
fn writes_reach_the_owner_of_their_key_in_a_sharded_cluster() {
    let mut setup = sharded_redis(
        "]
        check.api = 'KeyValue'
        operations = { set = 'SET {key} {value}', get = 'GET {key}' }",
    );
    setup.options.oracles = "conformance,liveness".parse().unwrap();

    assert_redis_passes(&setup, "tick n1");
}

#[test]
fn form_waits_until_a_server_knows_its_master() {
    let setup = sharded_redis(
        "'n4,n5 CLUSTER REPLICATE 1000000000000000000000000000000000000000',
        'n6 CLUSTER REPLICATE 2000000000000000000000000000000000000000']
        server.files.'nodes.conf' = 'template'",
    );
    setup.write(
        "template",
        "{number}000000000000000000000000000000000000000 :0@0 myself,master - 0 0 {number} connected\n\
         vars currentEpoch 6 lastVoteEpoch 0\n",
    );

    assert_redis_passes(&setup, "tick n1");
}

#[test]
fn a_key_of_redis_cluster_survives_a_migration_and_a_failover() {
    if !has_redis() {
        return skip("redis-server is not installed");
    }
    let mut setup = Setup::new();
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../targets/servers/redis_cluster/cluster.toml"
    );
    setup.set_option("cluster", file);

    let read = |master: &str, epoch: u8| {
        format!(
            "Returned(call = 10, result = [list |-> <<7>>, master |-> {master}, epoch |-> {epoch}])"
        )
    };

    // The slot moves from n2 to n3, and then n6 replaces n3.
    let schedule = "call 7 n1 append key=key1\ncall 8 n1 migrate key=key1 choice=1\ntick n1 2\n\
                    call 9 n6 force_failover mode=FORCE\ntick n1 4\ncrash n3 keep\n\
                    call 10 n1 read key=key1";
    let mut system = setup.start();
    let events = outcomes(&setup, &mut *system, schedule);
    assert!(events.contains(&r#"Returned(call = 8, result = "OK")"#.to_owned()));
    assert!(events.contains(&read("n6", 8)));

    // The key moves, but its slot does not, so the old owner answers `ASK`.
    let schedule = "call 7 n1 append key=key1\ncall 8 n1 migrate key=key1 choice=1\n\
                    client n3 requests\ntick n1 2\nclient n3 break\ncall 10 n1 read key=key1";
    let events = outcomes(&setup, &mut *system, schedule);
    assert!(
        events
            .iter()
            .any(|event| event.starts_with("Unknown(call = 8"))
    );
    assert!(events.contains(&read("n3", 3)));
}

//! Tests the checks that need no spec: `check.replicas` and `check.restart`.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_engine::runner::Runner;
use modelfuzz_server::Server;

use crate::workloads::store;
use crate::{Setup, assert_contains};

/// Runs a schedule with its stable phase. Returns the failure's signature and reason, or an empty
/// string.
pub(crate) fn verdict(setup: &Setup, schedule: &str) -> String {
    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let schedule = format.parse(&schedule.replace("; ", "\n")).unwrap();

    let failure = Runner::new(&Server, &setup.options)
        .and_then(|mut runner| runner.run(&schedule, &mut ()))
        .unwrap_or_else(|error| panic!("{error}"));
    failure.map_or(String::new(), |failure| {
        format!("{}\n{}", failure.signature, failure.reason)
    })
}

/// Returns two nodes that run `programs/register.c`. It forwards each write once, and syncs only the
/// writes of its own clients.
pub(crate) fn registers(lines: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("register", &["-g"]);

    let cluster = format!(
        "nodes = 2
        server.command = ['{{here}}/register', '{{port}}', '{{port.n1}}', '{{port.n2}}']
        client.protocol = 'lines'
        bootstrap.settle_time = '0s'
        operations.set = 'SET {{value}}'
        operations.get = {{ request = 'GET', compare = true }}
        check.stable_calls = []
        check.stable_rounds = 2
        {lines}"
    );
    setup.write("cluster.toml", cluster);
    setup
}

/// Returns two stores, which neither replicate nor keep their data. `read` is compared.
fn stores(read: &str, lines: &str) -> Setup {
    let lines = format!(
        "operations.put = 'put a b'
        operations.read = {{ {read}, compare = true }}
        check.stable_calls = []
        check.stable_rounds = 2
        {lines}"
    );
    store("lines", &lines)
}

const MISSED_WRITE: &str = "crash n2 keep; call 7 n1 set; tick n1";

#[test]
fn replicas_that_stay_different_fail_with_a_diff() {
    let mut setup = registers("check.replicas = true");
    assert_eq!(verdict(&setup, "call 7 n1 set"), "");

    let failure = verdict(&setup, MISSED_WRITE);
    assert_contains(&failure, "replicas: the nodes disagree on get\n");
    assert_contains(&failure, "--- n1\n+++ n2\n- 7\n+ 0\n");

    setup.set_option("disable", "check.replicas");
    assert_eq!(verdict(&setup, MISSED_WRITE), "");
}

#[test]
fn a_restart_is_only_as_rough_as_the_system_promises_to_survive() {
    for kind in ["stop", "crash keep"] {
        let setup = registers(&format!("check.restart = '{kind}'"));
        assert_eq!(verdict(&setup, "call 7 n1 set"), "", "{kind}");
    }

    let setup = registers("check.restart = 'crash lose'");
    let failure = verdict(&setup, "call 7 n1 set");
    assert_contains(&failure, "restart: get changes after a restart\n");
    assert_contains(&failure, "- 7\n+ 0\n");
}

#[test]
fn the_clock_does_not_jump_while_the_restart_check_starts_a_server() {
    let lines = "check.restart = 'stop'\nserver.environment.DATA = 'data'";
    let setup = stores("request = 'startup'", lines);
    assert_eq!(verdict(&setup, "call n1 put"), "");
}

#[test]
fn an_error_in_place_of_a_result_is_a_difference() {
    let lines = "check.restart = 'stop'\nclient.definite_errors = 'missing'";
    let failure = verdict(&stores("request = 'get a'", lines), "call n1 put");

    assert_contains(&failure, "- \"b\"\n+ error: error: missing");
}

#[test]
fn the_help_names_the_entry_that_tolerates_a_difference() {
    for (answer, key, part) in [
        ("{all: [{port: ., size: 1}]}", "ignore", ".read.all[].port"),
        (r#"{"last-id": .}"#, "ignore", r#".read."last-id""#),
        ("{all: [tonumber, 14003 - tonumber]}", "sort", ".read.all"),
    ] {
        let read = format!("request = 'echo {{port}}', result = '{answer}'");

        let failure = verdict(&stores(&read, "check.replicas = true"), "call n1 put");
        assert_contains(&failure, &format!("add {part:?} to `check.{key}`"));

        let lines = format!("check.replicas = true\ncheck.{key} = ['{part}']");
        assert_eq!(verdict(&stores(&read, &lines), "call n1 put"), "");
    }
}

#[test]
fn parts_that_differ_without_a_fault_are_proposed() {
    let read =
        "request = 'echo {port}', result = '{id: ., same: 1, all: [tonumber, 14003 - tonumber]}'";
    let setup = stores(read, "check.replicas = true");

    let proposals = setup
        .start()
        .processes()
        .unwrap()
        .propose_settings()
        .join("\n");
    assert_contains(
        &proposals,
        "check.ignore = [\n  \".read.id\", # in 12 of 12 trials, such as 7001 and 7002\n]",
    );
    assert_contains(&proposals, "check.sort = [\n  \".read.all\",");
}

#[test]
fn an_ignored_part_hides_no_other_difference() {
    let read = "request = 'echo {port}', result = '{id: ., other_id: .}'";
    let setup = stores(read, "check.replicas = true\ncheck.ignore = ['.. | .id']");

    assert_contains(&verdict(&setup, "call n1 put"), "disagree on read.other_id");
}

#[test]
fn fields_that_jq_quotes_have_their_own_signatures() {
    let read = r#"request = 'echo {port}', result = '{"last-id": .}'"#;
    let failure = verdict(&stores(read, "check.replicas = true"), "call n1 put");
    assert_contains(failure.lines().next().unwrap(), "last-id");
}

#[test]
fn a_group_of_reads_is_compared_after_any_call() {
    let setup = stores("request = 'size', group = 'views'", "check.replicas = true");
    assert_contains(&verdict(&setup, "call n1 put"), "disagree on read");
}

#[test]
fn only_the_nodes_of_one_shard_are_compared() {
    for (shard, is_compared) in [("same", true), ("{node}", false)] {
        let lines = format!(
            "operations.shard = 'echo {shard}'
            check.replicas = true
            check.shard = 'shard'"
        );

        let failure = verdict(&stores("request = 'size'", &lines), "call n1 put");
        assert_eq!(failure.starts_with("replicas:"), is_compared, "{failure}");
    }
}

#[test]
fn a_check_that_would_compare_nothing_is_an_error() {
    let setup = registers("check.replicas = true\ncheck.ignore = ['.get']");
    assert_contains(&setup.start_error(), "there is no read to compare");
}

#[test]
fn a_node_may_add_words_to_an_error_but_not_replace_them() {
    for (other, agree) in [("from leader: no table", true), ("no column", false)] {
        let lines = format!(
            "check.replicas = true
            bootstrap.requests = [
                {{ send = 'n1 echo no table', save.text = '.' }},
                {{ send = 'n2 echo {other}', save.text = '.' }},
            ]"
        );

        let failure = verdict(
            &stores("request = 'echo error: {text}'", &lines),
            "call n1 put",
        );
        assert_eq!(failure.is_empty(), agree, "{failure}");
    }
}

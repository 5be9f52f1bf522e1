//! Tests tokens in headers, requests after a restart, redirects, and the errors of compared reads.

use crate::comparisons::verdict;
use crate::workloads::{assert_outcomes, outcomes};
use crate::{Setup, assert_contains, program};

/// Returns two nodes that run `programs/sealed.py` on the same port. The bootstrap unseals them, and
/// saves the `token` of each.
fn sealed(lines: &str) -> Setup {
    let setup = Setup::new();
    setup.write("sealed.py", std::fs::read(program("sealed.py")).unwrap());

    let cluster = format!(
        "nodes = 2
        server.command = ['python3', '-S', '{{here}}/sealed.py', '80']
        server.environment.PATH = '/usr/bin:/bin'
        server.port = 80
        client.protocol = 'http'
        bootstrap.settle_time = '0s'
        bootstrap.requests = [
            {{ send = 'n1 GET /init', save = {{ secret = '.keys[0]', cluster = '.cluster' }} }},
            {{ send = 'all GET /unseal/{{secret}}', retry_until = 'open', after_restart = true }},
            {{ send = 'all GET /login', save.token = '.', after_restart = true }},
            {{ send = 'all GET /host', save.word = '{{n1: \"index\", n2: \"document\"}}[.]' }},
        ]
        check.stable_calls = []
        check.stable_rounds = 2
        {lines}"
    );
    setup.write("cluster.toml", cluster);
    setup
}

const WITH_TOKEN: &str = "client.headers.token = '{token}'
    operations.set = 'GET /set/{key}/{value}'
    operations.get = { request = 'GET /get/{key}', compare = true }";

#[test]
fn headers_have_the_saved_values_and_an_operation_can_override_them() {
    let lines = "client.headers.tag = '{cluster} {node} {secret.n1}'
        operations.usual = 'GET /header/tag'
        operations.own = { request = 'GET /header/tag', headers.tag = '{cluster|base64}' }";

    let expected = [
        r#"Returned(call = 1, result = "blue n2 secret")"#,
        r#"Returned(call = 2, result = "Ymx1ZQ==")"#,
    ];
    assert_outcomes(&sealed(lines), &[("call n2 usual; call n2 own", &expected)]);
}

#[test]
fn a_header_that_could_never_be_sent_is_an_error() {
    for (line, expected) in [
        (
            "client.headers.a = '{tokn}'",
            "unknown placeholder `{tokn}`",
        ),
        ("client.headers.a = '{token.to}'", "expected a node"),
        ("client.headers.a = '{token.n9}'", "n9"),
        (
            "operations.a = { request = 'GET /', headers.a = '{key}' }",
            "unknown placeholder `{key}`",
        ),
    ] {
        assert_contains(&sealed(line).start_error(), expected);
    }
}

#[test]
fn a_restarted_node_is_unsealed_and_logged_in_to_whatever_interrupts_that() {
    let setup = sealed(&format!("{WITH_TOKEN}\ntime.per_tick = '3s'"));
    let mut system = setup.start();
    let mut read_after = |choices: &str| {
        let schedule = format!("crash n2 keep; restart n2; {choices}; call n2 get key=key1");
        let outcome = outcomes(&setup, &mut *system, &schedule.replace("; ", "\n")).pop();
        (
            outcome.unwrap(),
            system.processes().unwrap().notes().concat(),
        )
    };

    let (outcome, notes) = read_after("heal");
    assert_contains(&outcome, "503 sealed");
    assert_contains(
        &notes,
        "has not succeeded since n2 restarted: the reply does not match `open`",
    );

    for faults in [
        "heal",
        "crash n2 keep; restart n2",
        "tick n1; crash n2 keep; restart n2",
        "client n2 replies; tick n1; client n2 break",
        "client n2 replies; tick n1; crash n2 keep; restart n2; heal",
    ] {
        let (outcome, notes) = read_after(&format!("{faults}; tick n1"));
        assert_eq!(outcome, "Returned(call = 1, result = Nil)", "{faults}");
        assert_eq!(notes, "");
    }
}

#[test]
fn a_node_that_joins_is_unsealed_too() {
    let lines = format!("{WITH_TOKEN}\ntime.per_tick = '3s'\nbootstrap.spare_nodes = ['n2']");
    let schedule = "join n2; tick n1; call n2 get key=key1";
    assert_outcomes(
        &sealed(&lines),
        &[(schedule, &["Returned(call = 1, result = Nil)"])],
    );
}

#[test]
fn comparisons_read_with_the_token_of_the_bootstrap() {
    for check in ["check.replicas = true", "check.restart = 'stop'"] {
        let setup = sealed(&format!("{WITH_TOKEN}\n{check}"));

        assert_eq!(verdict(&setup, "crash n1 keep"), "");
        assert_contains(&verdict(&setup, "call 7 n1 set key=key1"), "- 7\n+ null");
    }
}

#[test]
fn comparisons_read_with_the_token_of_a_call() {
    let lines = WITH_TOKEN.replace("{token}", "{session}")
        + "
        server.environment.TOKEN = 'same'
        grammar.session = { result_of = 'login' }
        operations.login = 'GET /login'
        operations.health = { request = 'GET /init', compare = true }
        check.replicas = true";

    let failure = verdict(&sealed(&lines), "call n1 login; call n1 set key=key1");
    assert_contains(&failure, "get key=key1 with a token still differ");
}

#[test]
fn a_redirect_leads_to_the_node_with_its_host() {
    let cases = [
        ("n2", r#"result = "n2""#),
        ("N2:80", r#"result = "n2""#),
        ("127.0.1.2:80", r#"result = "n2""#),
        ("10.0.1.2:80", r#"result = "n2""#),
        ("127.0.0.1:80", r#"result = "n1""#),
        ("n2:81", "Failed"),
        ("10.0.1.3:80", "Failed"),
        ("example.com", "Failed"),
    ];

    let mut lines = String::new();
    for (index, (host, _)) in cases.iter().enumerate() {
        lines += &format!("operations.go{index} = 'GET /redirect/{host}'\n");
    }
    let setup = sealed(&lines);
    let mut system = setup.start();

    for (index, (_, expected)) in cases.iter().enumerate() {
        let events = outcomes(&setup, &mut *system, &format!("call n1 go{index}"));
        assert_contains(&events[0], expected);
    }
}

#[test]
fn a_redirected_write_may_take_effect_only_if_a_pattern_says_so() {
    let lines = format!("{WITH_TOKEN}\ncheck.api = 'KeyValue'\n");
    let schedule = "call n1 set key=key2; call n1 get key=key2";

    let failure = verdict(&sealed(&lines), schedule);
    assert_contains(&failure, "the result has the value of a call that failed");
    assert_contains(&failure, "value = 1) failed: 307");

    let setup = sealed(&(lines + "client.indefinite_errors = '^307'"));
    assert_eq!(verdict(&setup, schedule), "");
}

#[test]
fn replicas_must_agree_on_the_status_and_the_words_of_an_error() {
    for (error, agree) in [
        ("404/request-{number}-{word}", true),
        ("404/no-{word}", false),
        ("42{number}/same", false),
    ] {
        let lines = format!(
            "operations.host = 'GET /host'
            operations.read = {{ request = 'GET /error/{error}', compare = true }}
            check.replicas = true"
        );

        let failure = verdict(&sealed(&lines), "call n1 host");
        assert_eq!(failure.is_empty(), agree, "{failure}");
    }
}

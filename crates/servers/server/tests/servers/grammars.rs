//! Tests requests from grammars: their values from earlier replies, the search and the minimiser.

use modelfuzz_core::Target;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_engine::scheduler::{Effect, Factory};
use modelfuzz_server::Server;

use crate::workloads::{assert_outcomes, store};

#[test]
fn a_request_can_use_the_values_of_recent_replies() {
    let lines = "grammar.id = { result_of = 'create', path = '.ids[]', default = 'none' }
        operations.create = { request = 'echo {value}', result = '{ids: [.]}' }
        operations.use = 'echo {id}{( and {id-2})?}'";

    assert_outcomes(
        &store("lines", lines),
        &[
            (
                "call n1 use `echo {id}`",
                &[r#"Returned(call = 1, result = "none")"#],
            ),
            (
                "call 7 n1 create; call 8 n1 create; call 9 n2 use `echo {id} and {id-2}`",
                &[
                    "Returned(call = 7, result = [ids |-> <<7>>])",
                    "Returned(call = 8, result = [ids |-> <<8>>])",
                    r#"Returned(call = 9, result = "8 and 7")"#,
                ],
            ),
        ],
    );
}

#[test]
fn the_minimiser_shrinks_requests() {
    // The server exits for the value 99, and ignores the other words.
    let lines = "operations.stop = 'at 7001 {(at 7001 )*}stop {(1|2|99)}'\ncheck.stable_calls = []";
    let setup = store("lines", lines);

    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let schedule = format.parse("call n1 stop `at 7001 at 7001 at 7001 stop 99`");
    let choices = modelfuzz_testkit::minimized(&Server, &schedule.unwrap(), &setup.options).0;
    assert_eq!(
        format.show(choices[0]).to_string(),
        "call 1 n1 stop `at 7001 stop 99`"
    );
}

#[test]
fn a_schedule_can_have_hundreds_of_operations_calls_and_many_arguments() {
    let mut lines = String::from(
        "arguments = { a = [1, 2], b = [1, 2], c = [1, 2], d = [1, 2], e = [1, 2] }\n",
    );
    for number in 0..400 {
        lines += &format!(
            "operations.echo{number} = 'echo {number} {{a}}{{b}}{{c}}{{d}}{{e}} {{value}}'\n"
        );
    }

    assert_outcomes(
        &store("lines", &lines),
        &[(
            "call 1000 n1 echo399 a=1 b=2 c=1 d=1 e=2",
            &[r#"Returned(call = 1000, result = "399 12112 1000")"#],
        )],
    );
}

#[test]
fn decisions_that_always_fail_become_rare() {
    let lines = "client.definite_errors = 'invalid|^start( harmless)?$'
        operations.say.group = 'words'
        operations.say.request = 'echo start {(invalid)?50} {(needed)?50} {(harmless)?50}'";
    let setup = store("lines", lines);
    let mut system = setup.start();
    system.reset(&mut Vec::new());

    let profile = Server.profile(&setup.options).unwrap();

    // If operations have groups, the first scheduler makes bursts of calls.
    let mut mix = Factory::new(&Server, &profile).mix(2);
    let scheduler = &mut mix.schedulers[0].scheduler;
    let rng = &mut Rng::new(1);

    let mut calls = Vec::new();
    while calls.len() < 300 {
        scheduler.begin(10, None, rng);
        if let choice @ Choice::Call { .. } = scheduler.next(&*system, rng) {
            let mut trace = Vec::new();
            system.apply(choice, &mut trace);
            for event in &trace {
                scheduler.observe(Effect::Event(event));
            }
            calls.push(trace[0].to_string());
        }
    }

    for (word, expected) in [
        ("invalid", 15..60),
        ("needed", 240..285),
        ("harmless", 120..180),
    ] {
        let count = calls.iter().filter(|call| call.contains(word)).count();
        assert!(expected.contains(&count), "{word}: {count}");
    }
}

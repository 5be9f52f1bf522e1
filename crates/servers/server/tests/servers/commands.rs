//! Tests operations that are shell commands, and directories of test commands.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::comparisons::{registers, verdict};
use crate::workloads::{assert_outcomes, outcomes};
use crate::{Setup, assert_contains};

/// A script that sends its further arguments to the register at a port, and prints the reply.
const ASK: &str = "#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/$1 || exit 9
echo ${@:2} >&3
read -r reply <&3
echo $reply";

fn write_script(setup: &Setup, name: &str, text: &str) {
    fs::create_dir_all(setup.path(name).parent().unwrap()).unwrap();
    setup.write(name, text);
    fs::set_permissions(setup.path(name), fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns registers with a test directory. Its shell scripts can call `ask` and `helper_ask`.
fn with_tests(scripts: &[(&str, &str)]) -> Setup {
    let setup = registers("client.test_directory = 'v1'");
    write_script(&setup, "v1/main/helper_ask", ASK);

    let ask = "ask() { /opt/antithesis/test/v1/main/helper_ask \"$@\"; }";
    for (name, body) in scripts {
        write_script(
            &setup,
            &format!("v1/{name}"),
            &format!("#!/bin/sh\n{ask}\n{body}"),
        );
    }
    setup
}

#[test]
fn a_command_talks_to_the_servers_in_simulated_time() {
    let setup = registers(
        "operations.write = '$ {here}/ask {port} SET {value}'
        operations.slow_read = '$ sleep 0.1; {here}/ask {port} GET'
        operations.refuse = '$ echo why >&2; exit 3'",
    );
    write_script(&setup, "ask", ASK);

    assert_outcomes(
        &setup,
        &[
            (
                "call n1 slow_read; call 7 n1 write; tick n1",
                &[
                    r#"Returned(call = 7, result = "ok")"#,
                    "Returned(call = 1, result = 7)",
                ],
            ),
            (
                "call n1 refuse",
                &[r#"Unknown(call = 1, error = "exit code 3: why")"#],
            ),
        ],
    );
}

#[test]
fn a_missing_program_is_not_blamed_on_the_servers() {
    let setup = registers("operations.run = '$ no-such-program'");
    assert_contains(&setup.start_error(), "no-such-program: not found");
}

#[test]
fn the_first_command_precedes_the_drivers_and_the_final_commands_follow_them() {
    let setup = with_tests(&[
        ("main/first_set", "ask 7001 SET 1"),
        (
            "main/parallel_driver_add",
            "sleep 1; ask 7001 SET $(($(ask 7001 GET) + 10))",
        ),
        (
            "main/finally_double",
            "ask 7001 SET $(($(ask 7001 GET) * 2))",
        ),
        ("main/eventually_fail", "echo found $(ask 7001 GET); exit 4"),
    ]);

    assert_contains(
        &verdict(&setup, "call n1 parallel_driver_add"),
        "test: the test command main/eventually_fail exited with code 4\nfound 22",
    );
}

#[test]
fn a_test_finds_a_lost_write_only_after_a_fault() {
    let setup = with_tests(&[
        ("main/serial_driver_set", "ask 7001 SET 5"),
        ("main/eventually_agree", "[ $(ask 7002 GET) = 5 ]"),
    ]);
    assert_eq!(verdict(&setup, "call n1 serial_driver_set"), "");

    let schedule = "crash n2 keep; call n1 serial_driver_set; tick n1";
    assert_contains(
        &verdict(&setup, schedule),
        "eventually_agree exited with code 1",
    );
}

#[test]
fn a_driver_that_never_ends_is_killed_before_the_final_checks() {
    let setup = with_tests(&[
        (
            "main/parallel_driver_loop",
            "while sleep 1; do ask 7001 SET 5; done",
        ),
        ("main/finally_fail", "exit 1"),
        (
            "main/eventually_quiet",
            "ask 7001 SET 6; sleep 2; echo still $(ask 7001 GET); exit 1",
        ),
    ]);

    assert_contains(&verdict(&setup, "call n1 parallel_driver_loop"), "still 6");
}

#[test]
fn only_parallel_drivers_run_together() {
    let names = [
        "parallel_driver_",
        "serial_driver_",
        "singleton_driver_",
        "anytime_",
    ];
    let paths = names.map(|name| format!("main/{name}"));
    let setup = with_tests(&paths.each_ref().map(|path| (path.as_str(), "sleep 0.1")));
    let mut system = setup.start();

    for (index, one) in names.iter().enumerate() {
        for other in names {
            let schedule = format!("call n1 {one}\ncall n1 {other}\ntick n1");
            let count = outcomes(&setup, &mut *system, &schedule).len();

            let may_overlap = [*one, other].contains(&"anytime_") || index == 0 && *one == other;
            assert_eq!(count, 1 + usize::from(may_overlap), "{schedule}");
        }
    }
}

#[test]
fn an_execution_uses_one_template() {
    let setup = with_tests(&[
        ("main/parallel_driver_a", "exit 1"),
        ("other/parallel_driver_a", "exit 2"),
    ]);
    let calls = "call n1 parallel_driver_a_main; call n1 parallel_driver_a_other";

    for (template, code) in [("main", 1), ("other", 2)] {
        let failure = verdict(&setup, &format!("configure test={template}; {calls}"));
        assert_contains(
            &failure,
            &format!("{template}/parallel_driver_a exited with code {code}"),
        );
    }
}

#[test]
fn an_unusable_test_directory_is_an_error() {
    let setup = with_tests(&[("main/first_a", "")]);
    assert_contains(&setup.start_error(), "has no driver");

    setup.write("v1/main/parallel_driver_a", "");
    assert_contains(&setup.start_error(), "parallel_driver_a is not executable");

    // The stray command would make `v1` the only template.
    let setup = with_tests(&[("anytime_a", ""), ("main/parallel_driver_a", "exit 1")]);
    assert_contains(
        &setup.start_error(),
        "both the command anytime_a and the template main",
    );

    let setup = with_tests(&[("main/first_a", "exit 1"), ("main/parallel_driver_a", "")]);
    assert_contains(&setup.start_error(), "first_a exited with code 1");
}

//! Tests the settings that schedules choose.

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_engine::runner::Runner;
use modelfuzz_server::Server;

use crate::comparisons::verdict;
use crate::{Setup, assert_contains};

/// Returns a server that fails after a second if its argument and its file add up to `slow large`.
fn server(lines: &str) -> Setup {
    let setup = Setup::new();
    setup.write("size.conf", "{var.size}");
    setup.write(
        "serve",
        "sleep 1; [ \"$1 $(cat size.conf)\" != 'slow large' ] && sleep 9999",
    );

    let cluster = format!(
        "nodes = 1
        variables = {{ speed = ['fast', 'slow'], size = ['small', 'large'] }}
        server.command = ['sh', '{{here}}/serve', '{{var.speed}}']
        server.files.'size.conf' = 'size.conf'
        bootstrap.settle_time = '0s'
        {lines}"
    );
    setup.write("cluster.toml", cluster);
    setup
}

#[test]
fn a_schedule_chooses_the_values_in_commands_and_files() {
    let setup = server("");

    for (values, fails) in [
        ("speed=slow", false),
        ("size=large", false),
        ("speed=slow size=large", true),
    ] {
        let failure = verdict(&setup, &format!("configure {values}; tick n1 8"));
        assert_eq!(
            failure.contains("exited with code 1"),
            fails,
            "{values}: {failure}"
        );
    }
}

#[test]
fn only_a_configuration_at_the_start_counts_as_applied() {
    let setup = server("");
    let format = TextFormat::of(&Server, &setup.options).unwrap();
    let mut schedule = format.parse("configure speed=slow\nheal").unwrap();
    schedule.0.push(schedule.0[0]);

    let mut runner = Runner::new(&Server, &setup.options).unwrap();
    let applied = runner.applied_choices(&schedule).unwrap();
    assert_eq!(applied.0, schedule.0[..1]);
}

#[test]
fn the_user_can_pin_a_setting() {
    let mut setup = server("");
    setup.set_option("set", "speed=slow");

    let failure = verdict(&setup, "configure size=large; tick n1 8");
    assert_contains(&failure, "exited with code 1");
}

#[test]
fn an_operation_cannot_depend_on_a_setting() {
    let setup = server("operations.run = '$ echo {var.size}'");
    assert_contains(
        &setup.start_error(),
        "the variable `size` has several values",
    );
}

#[test]
fn a_filter_or_pattern_in_the_bootstrap_cannot_depend_on_a_setting() {
    for (key, value) in [
        ("save.id", r#""{var.size}""#),
        ("retry_until", "{var.size}"),
    ] {
        let request = format!("{{ send = 'n1 $ echo small', {key} = '{value}' }}");
        let setup = server(&format!("bootstrap.requests = [{request}]"));
        assert_contains(
            &setup.start_error(),
            &format!("`bootstrap.requests.{key}`: the variable `size` has several values"),
        );
    }
}

#[test]
fn an_environment_variable_of_any_name_can_depend_on_a_setting() {
    let setup = server("server.environment = { filter = '{var.size}', save = '{var.size}' }");

    let failure = verdict(&setup, "configure speed=slow size=large; tick n1 8");
    assert_contains(&failure, "exited with code 1");
}

//! Tests servers that write assertions as the Antithesis SDKs do.

use modelfuzz_core::system::System;

use crate::python::python;
use crate::{Running, Setup, assert_contains, choices, events};

const SDK: &str = "
        import json

        sdk = open(os.environ['ANTITHESIS_SDK_LOCAL_OUTPUT'], 'ab', buffering=0)
        sdk.write(b'{\"antithesis_sdk\": {}}\\n')

        def line(kind, message, condition, hit=True, must_hit=True, **rest):
            fields = dict(assert_type=kind, message=message, condition=condition, **rest)
            fields.update(hit=hit, must_hit=must_hit)
            return json.dumps({'antithesis_assert': fields}).encode() + b'\\n'

        def emit(*arguments, **rest):
            sdk.write(line(*arguments, **rest))
";

fn node(lines: &str, code: &str) -> Running {
    python(1, lines, &format!("{SDK}{code}")).start()
}

/// Returns the fields of every assertion that a schedule triggers.
fn assertions(system: &mut dyn System, schedule: &str) -> Vec<String> {
    let found = events(system, schedule);
    assert_eq!(system.setup_error(), None);

    let fields = |event: &String| {
        let fields = event
            .strip_prefix("observe Assertion(")?
            .strip_suffix(')')?;
        Some(fields.replace(['"', '\\'], ""))
    };
    found.iter().filter_map(fields).collect()
}

#[test]
fn each_kind_of_assertion_is_an_event() {
    let code = "
        emit('sometimes', 'a', False, hit=False, details=None)
        emit('reachability', 'b', False, hit=False, must_hit=False)
        emit('always', 'Go application under test compiled with CGO enabled', False)

        def read():
            emit('always', 'c', False, details={'term': 3}, location={'file': 'a.go', 'begin_line': 7})
            emit('always', 'd', True, must_hit=False, details={})
            emit('sometimes', 'a', False)
            emit('reachability', 'e', True)
            emit('reachability', 'b', False, must_hit=False)";

    // Overriding this variable in a cluster file would hide the assertions.
    let lines = "server.environment.ANTITHESIS_SDK_LOCAL_OUTPUT = '/tmp/sdk'";
    assert_eq!(
        assertions(&mut *node(lines, code), "call n1 read"),
        [
            "claim = sometimes, name = a, i = n1",
            "claim = unreachable, name = b, i = n1",
            "claim = always, name = c, holds = FALSE, i = n1, location = a.go:7, details = {term:3}",
            "claim = always, name = d, holds = TRUE, i = n1",
            "claim = sometimes, name = a, holds = FALSE, i = n1",
            "claim = sometimes, name = e, holds = TRUE, i = n1",
            "claim = unreachable, name = b, holds = FALSE, i = n1",
        ]
    );
}

#[test]
fn assertions_and_disk_faults_do_not_affect_each_other() {
    let code = "
        def write():
            emit('always', 'before', True)
            try:
                append('log', 'entry')
            except OSError:
                emit('always', 'error', True)";
    let mut system = node("", code);

    for (fault, count) in [
        ("disk n1 fails", 2),
        ("disk n1 full", 2),
        ("crash-at n1 1 lose", 1),
    ] {
        let found = assertions(&mut *system, &format!("{fault}\ncall n1 write"));
        assert_eq!(found.len(), count, "{fault}: {found:?}");
    }
}

#[test]
fn a_line_can_continue_in_a_copy_but_not_in_the_next_process() {
    let code = "
        emit('sometimes', 'starts', True)

        split = line('always', 'split', True)
        written = 0

        def write():
            global written
            written += sdk.write(split[written:30])

        def read():
            global written
            written += sdk.write(split[written:])";
    let mut system = node("", code);

    let restart = assertions(&mut *system, "call n1 write\ncrash n1 lose\nrestart n1");
    assert_eq!(
        restart,
        ["claim = sometimes, name = starts, holds = TRUE, i = n1"; 2]
    );

    events(&mut *system, "timeout n1\ncall n1 write");
    assert!(system.save_snapshot());
    for _ in 0..2 {
        system.restore_snapshot();
        let mut trace = Vec::new();
        system.apply(choices("call n1 read")[0], &mut trace);
        assert!(
            trace
                .iter()
                .any(|event| event.to_string().contains("split"))
        );
    }
}

#[test]
fn the_buffer_of_the_c_library_keeps_no_assertion() {
    let setup = Setup::new();
    setup.compile("asserts", &[]);
    setup.write(
        "cluster.toml",
        "nodes = 1\nserver.command = ['{here}/asserts']",
    );

    assert_eq!(
        assertions(&mut *setup.start(), ""),
        ["claim = always, name = starts, holds = FALSE, i = n1"]
    );
}

#[test]
fn an_assertion_with_an_unknown_format_is_a_setup_error() {
    let setup = python(1, "", &format!("{SDK}\n        emit('never', 'a', True)"));
    assert_contains(&setup.start_error(), "unknown variant `never`");
}

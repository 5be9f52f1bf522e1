//! Tests the `stop` choice. The scenarios in `tests/clusters` test what other nodes see of it.

use modelfuzz_core::node::NodeId;

use crate::python::python;
use crate::{Setup, assert_contains, events, output};

/// Returns a server that evaluates an expression one second after SIGTERM.
fn on_sigterm(expression: &str) -> Setup {
    let code = format!(
        "import signal, time\n\
         signal.signal(signal.SIGTERM, lambda *_: (time.sleep(1), print('stopping'), {expression}))\n\
         read = lambda: os._exit(0)"
    );
    python(1, "", &code)
}

#[test]
fn only_the_process_that_got_sigterm_may_exit() {
    let mut system = on_sigterm("os._exit(143)").start();

    assert_eq!(output(&mut *system, "stop n1"), ["n1: stopping"]);
    assert_eq!(system.status().down, [NodeId(0)]);
    assert_eq!(system.elapsed().as_secs(), 1);

    events(&mut *system, "stop n1\nrestart n1\ncall n1 read");
    assert_contains(&system.check().unwrap_err().to_string(), "exited");
}

#[test]
fn a_crash_during_the_shutdown_is_a_failure() {
    for (expression, signature) in [
        ("os.abort()", "SIGABRT"),
        ("1 / 0", "ZeroDivisionError"),
        (
            "print('panic: close of closed channel'), os._exit(2)",
            "closed channel",
        ),
    ] {
        let mut system = on_sigterm(expression).start();

        events(&mut *system, "stop n1");
        assert_contains(&system.check().unwrap_err().to_string(), signature);
    }
}

#[test]
fn a_server_may_end_its_shutdown_abruptly() {
    for expression in [
        "os._exit(1)",
        "os.kill(os.getpid(), signal.SIGKILL)",
        "signal.signal(signal.SIGPIPE, signal.SIG_DFL), signal.raise_signal(signal.SIGPIPE)",
    ] {
        let mut system = on_sigterm(expression).start();

        output(&mut *system, "stop n1");
        assert_eq!(system.elapsed().as_secs(), 1, "{expression}");
    }
}

#[test]
fn a_server_may_end_its_last_child_with_any_request_to_terminate() {
    for signal in ["SIGHUP", "SIGINT", "SIGUSR1", "SIGUSR2"] {
        // The child only gets the signal after its parent has exited, and has no handler for it.
        let expression = format!(
            "signal.signal(signal.SIGTERM, signal.SIG_IGN), os.fork() and os._exit(0), time.sleep(1), \
             signal.signal(signal.{signal}, signal.SIG_DFL), signal.raise_signal(signal.{signal})"
        );
        let mut system = on_sigterm(&expression).start();

        output(&mut *system, "stop n1");
        assert_eq!(system.status().down, [NodeId(0)], "{signal}");
    }
}

#[test]
fn sigterm_wakes_the_main_thread_and_restarted_calls_still_work() {
    let setup = Setup::new();
    setup.write(
        "cluster.toml",
        "nodes = 1\nserver.command = ['{here}/graceful']",
    );

    for flags in [&[][..], &["-static"]] {
        setup.compile("graceful", flags);
        assert_eq!(output(&mut *setup.start(), "stop n1"), ["n1: accepted"; 3]);
    }
}

#[test]
fn a_report_says_that_the_grace_period_ran_out() {
    let mut system = on_sigterm("None").start();

    output(&mut *system, "stop n1");
    assert_eq!(system.status().down, [NodeId(0)]);
    assert_contains(&system.processes().unwrap().notes().join("\n"), "SIGKILL");
}

#[test]
fn the_servers_behind_a_start_script_get_their_grace_period() {
    let setup = on_sigterm("os._exit(0)");
    let server = "/usr/bin/python3 -S /here/serve.py {port} n1 /here/code.py";

    for script in [format!("{server}; true"), format!("sleep 999 & {server} &")] {
        setup.write(
            "cluster.toml",
            format!("nodes = 1\nserver.command = ['sh', '-c', '{script}']"),
        );
        let mut system = setup.start();

        assert_eq!(
            output(&mut *system, "stop n1"),
            ["n1: stopping"],
            "{script}"
        );
        assert_eq!(system.elapsed().as_secs(), 1);
    }
}

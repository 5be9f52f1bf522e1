//! Tests servers that ask for optional features, such as io_uring.

use crate::python::python;
use crate::{Setup, assert_contains, events, output};

/// Returns a cluster whose code can call `ask()` to get the error of `io_uring_setup`.
fn asking(code: &str) -> Setup {
    let call = libc::SYS_io_uring_setup;
    let code = format!(
        "
        import ctypes, time

        def ask():
            ctypes.CDLL(None, use_errno=True).syscall({call}, 1, 0)
            return os.strerror(ctypes.get_errno())

        {code}"
    );
    python(1, "", &code)
}

#[test]
fn a_server_that_needs_io_uring_reaches_a_limit() {
    let advice = "depends on io_uring, this is a modelfuzz limitation";

    for code in [
        "sys.exit(ask())",
        "ask(); time.sleep(0.1); sys.exit(1)",
        "def write(): sys.exit(ask())",
    ] {
        assert_contains(&asking(code).start_error(), advice);
    }
}

#[test]
fn a_server_that_works_without_a_feature_has_ordinary_results() {
    let code = "ask(); read = lambda: print(ask()); write = lambda: sys.exit(ask())";
    let mut system = asking(code).start();
    assert_eq!(
        output(&mut *system, "call n1 read"),
        ["n1: Function not implemented"]
    );

    events(&mut *system, "call n1 write");
    assert_eq!(system.setup_error(), None);
    assert!(system.check().is_err());
}

#[test]
fn a_probe_for_an_optional_call_needs_no_setting() {
    let calls = [
        libc::SYS_landlock_create_ruleset,
        libc::SYS_seccomp,
        libc::SYS_bpf,
        libc::SYS_perf_event_open,
        libc::SYS_keyctl,
        libc::SYS_fchmodat2,
    ];
    let code = format!(
        "
        import ctypes, errno

        for call in {calls:?}:
            assert ctypes.CDLL(None, use_errno=True).syscall(call, 0, 0, 0) == -1
            assert ctypes.get_errno() == errno.ENOSYS"
    );
    python(1, "", &code).start();
}

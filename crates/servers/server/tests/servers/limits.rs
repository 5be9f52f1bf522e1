//! Tests hangs, and the errors for everything that modelfuzz does not support.

use std::fs;

use crate::python::python;
use crate::{Setup, assert_contains, events};

/// The moments of `misbehave.c` within an execution, with a schedule that reaches each.
const LATE_MOMENTS: [(&str, &str); 2] = [
    ("execution", "timeout n2"),
    ("restart", "crash n2 keep\nrestart n2"),
];

pub(crate) fn misbehaving_server() -> Setup {
    let setup = Setup::new();
    setup.compile("misbehave", &[]);
    setup
}

/// Returns a cluster file in which n2 performs an action from `misbehave.c`.
pub(crate) fn cluster(moment: &str, action: &str) -> String {
    format!(
        "nodes = 2\n\
         time.per_timeout = '3600s'\n\
         server.command = ['{{here}}/misbehave', 'never', 'nothing']\n\
         roles.odd.command = ['{{here}}/misbehave', '{moment}', '{action}']\n"
    )
}

/// Checks that an error names a limit, and does not blame the server.
#[track_caller]
fn assert_limit(error: &str, limit: &str) {
    assert_contains(error, &format!("modelfuzz does not control: \"{limit}"));
    assert_contains(error, "not a bug in the server");
}

#[test]
fn uncontrolled_calls_are_setup_errors_whenever_they_happen() {
    let setup = misbehaving_server();

    for (action, limit) in [
        ("swapon", "swapon"),
        ("swapon_and_abort", "swapon"),
        ("swapon_in_child", "swapon"),
        (
            "outside_file",
            "writing outside the data directory: /var/log/",
        ),
    ] {
        for moment in ["before_libraries", "start", "formation"] {
            setup.write("cluster.toml", cluster(moment, action));
            assert_limit(&setup.start_error(), limit);
        }

        for (moment, schedule) in LATE_MOMENTS {
            setup.write("cluster.toml", cluster(moment, action));
            let mut system = setup.start();
            assert_eq!(system.setup_error(), None);

            events(&mut *system, schedule);
            assert_limit(&system.setup_error().expect(action), limit);
        }
    }
}

#[test]
fn a_limit_shows_its_place_and_proposes_allow_only_if_the_server_survives() {
    let setup = misbehaving_server();

    for (action, survives) in [
        ("swapon", true),
        ("swapon_in_child", true),
        ("swapon_and_abort", false),
    ] {
        setup.write("cluster.toml", cluster("formation", action));
        let error = setup.start_error();

        for part in [
            "n2 (odd) did",
            "output from n2 (odd):\n  needs swap",
            "swap_on (misbehave+",
        ] {
            assert_contains(&error, part);
        }
        assert_eq!(
            error.contains("allow_unsupported = [\"swapon\"]"),
            survives,
            "{error}"
        );
    }
}

#[test]
fn a_trace_ends_with_the_last_calls() {
    let code = "
        print('error: harmless')
        for _ in range(200):
            os.getppid()
        os.access('the-last-call', os.R_OK)
        os._exit(1)";

    assert_contains(
        &python(1, "server.trace_syscalls = true", code).start_error(),
        "the-last-call",
    );
}

#[test]
fn an_address_outside_of_the_cluster_is_a_setup_error() {
    let setup = python(1, "", "socket.create_connection(('192.0.2.1', 80))");

    let limit = "an address outside the cluster: 192.0.2.1";
    assert_limit(&setup.start_error(), limit);
}

#[test]
fn a_cluster_file_can_allow_an_uncontrolled_call() {
    let setup = misbehaving_server();
    let lines = cluster("start", "swapon") + "server.allow_unsupported = ['swapon']";
    setup.write("cluster.toml", lines);

    assert_eq!(setup.start().setup_error(), None);
}

/// Checks that an action of `misbehave.c` is a hang, and that the next execution works.
fn assert_hang(action: &str) {
    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("execution", action));
    let mut system = setup.start();

    events(&mut *system, "timeout n2");
    assert_eq!(system.setup_error(), None);
    assert_contains(&system.check().unwrap_err().to_string(), "did not wait");

    events(&mut *system, "tick 1");
    assert_eq!(system.check(), Ok(()));
}

#[test]
fn an_empty_loop_is_a_hang() {
    assert_hang("empty_loop");
}

#[test]
#[ignore = "takes 40 seconds"]
fn a_server_or_child_that_computes_forever_is_a_hang() {
    assert_hang("count");
    assert_hang("count_in_child");
}

#[test]
#[ignore = "takes 40 seconds"]
fn a_counting_loop_is_a_hang_only_if_no_other_thread_ends_it() {
    let setup = Setup::new();
    setup.compile("count_rounds", &[]);

    for mode in ["set", "never"] {
        let cluster = format!(
            "nodes = 1\ntime.per_timeout = '3600s'\nserver.command = ['{{here}}/count_rounds', '{mode}']"
        );
        setup.write("cluster.toml", cluster);
        let mut system = setup.start();
        events(&mut *system, "timeout n1");

        if mode == "set" {
            assert_limit(&system.setup_error().unwrap(), "a thread that counts");
        } else {
            assert_eq!(system.setup_error(), None);
            assert_contains(&system.check().unwrap_err().to_string(), "did not wait");
        }
    }
}

#[test]
fn the_processor_time_for_copies_is_not_a_hang() {
    let mut system = python(1, "", "").start();

    // Every copy costs the bootstrapped server some CPU time. These timer signals stand in for the
    // 30 seconds that a long run would accumulate.
    let children = fs::read_to_string("/proc/thread-self/children").unwrap();
    let formed: libc::pid_t = children.split(' ').next().unwrap().parse().unwrap();
    let status = format!("/proc/{formed}/status");
    for _ in 0..3000 {
        // SAFETY: the call takes no pointers.
        assert_eq!(unsafe { libc::kill(formed, libc::SIGPROF) }, 0);
        while !fs::read_to_string(&status)
            .unwrap()
            .contains("ShdPnd:\t0000000000000000")
        {
            std::thread::yield_now();
        }
    }

    events(&mut *system, "call n1 read");
    assert_eq!((system.setup_error(), system.check()), (None, Ok(())));
}

#[test]
fn a_file_that_is_not_a_program_for_this_processor_is_refused() {
    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("never", "nothing"));

    let mut bytes = fs::read(setup.path("misbehave")).unwrap();
    bytes[std::mem::offset_of!(libc::Elf64_Ehdr, e_machine)] = libc::EM_AARCH64 as u8;
    for contents in [&bytes, &bytes[..10]] {
        setup.write("misbehave", contents);
        assert_contains(&setup.start_error(), "x86_64");
    }
}

#[test]
fn no_server_runs_without_seccomp() {
    let setup = Setup::new();
    setup.write("cluster.toml", "server.command = ['true']");

    with_denied_call(libc::SYS_seccomp, || {
        assert_contains(&setup.start_error(), "the kernel refuses seccomp filters");
    });
}

#[test]
fn a_seccomp_profile_without_close_range_is_named() {
    let setup = Setup::new();
    setup.write("cluster.toml", "server.command = ['true']");

    with_denied_call(libc::SYS_close_range, || {
        assert_contains(&setup.start_error(), "`close_range`. Allow it");
    });
}

/// Runs a test in a thread for which the kernel refuses a system call. Servers inherit this.
fn with_denied_call(call: libc::c_long, test: impl FnOnce() + Send) {
    let instruction = |code: u32, k: u32, jf: u8| libc::sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    };
    let refuse = libc::SECCOMP_RET_ERRNO | libc::EPERM as u32;
    let mut filter = [
        instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0),
        instruction(libc::BPF_JMP | libc::BPF_JEQ, call as u32, 1),
        instruction(libc::BPF_RET, refuse, 0),
        instruction(libc::BPF_RET, libc::SECCOMP_RET_ALLOW, 0),
    ];

    std::thread::scope(|scope| {
        scope.spawn(|| {
            let program = libc::sock_fprog {
                len: filter.len() as u16,
                filter: filter.as_mut_ptr(),
            };
            // SAFETY: the kernel only reads the program and its instructions.
            let result = unsafe {
                libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_u64, 0_u64, 0_u64, 0_u64);
                libc::syscall(
                    libc::SYS_seccomp,
                    libc::SECCOMP_SET_MODE_FILTER,
                    0,
                    &raw const program,
                )
            };
            assert_eq!(result, 0);

            test();
        });
    });
}

#[test]
fn a_cluster_that_accepts_no_requests_is_an_error() {
    let setup = python(2, "", "PORT = 9");

    assert_contains(&setup.start_error(), "n1 did not accept requests");
}

#[test]
fn an_upgrade_that_cannot_start_is_a_setup_error() {
    let mut system = python(1, "server.upgrade_command = ['./missing']", "").start();

    events(&mut *system, "crash n1 keep\nupgrade n1");
    let error = system.setup_error().unwrap();
    assert_contains(&error, "could not start `./missing`");
}

#[test]
fn a_child_that_crashes_is_a_failure() {
    let code = "
        def write():
            if os.fork() == 0:
                os.abort()";
    let mut system = python(1, "", code).start();

    events(&mut *system, "call n1 write");
    assert_eq!(system.setup_error(), None);
    assert_contains(&system.check().unwrap_err().to_string(), "SIGABRT");
}

#[test]
fn a_disk_fault_excuses_an_abort_only_if_the_server_has_seen_it() {
    let code = "
        read = os.abort

        def write():
            try:
                append('log', 'entry')
            except OSError:
                pass";
    let mut system = python(1, "", code).start();

    for fault in ["fails", "full"] {
        events(&mut *system, &format!("disk n1 {fault}\ncall n1 read"));
        assert_contains(&system.check().unwrap_err().to_string(), "SIGABRT");

        events(
            &mut *system,
            &format!("disk n1 {fault}\ncall n1 write\ncall n1 read"),
        );
        assert_eq!(system.check(), Ok(()));
    }
}

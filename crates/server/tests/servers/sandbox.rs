//! Proves the statements about servers in SECURITY.md.

use std::fs::{self, Permissions};
use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};

use modelfuzz_adapter::Target;
use modelfuzz_server::Server;

use crate::{Setup, assert_contains, events};

const ALARM: &str = "modelfuzz does not control: \"alarm\"";

fn misbehaving_server() -> Setup {
    let setup = Setup::new();
    setup.compile("misbehave", &[]);
    setup
}

/// Returns a cluster file in which the node n2 carries out an action of `misbehave.c`.
fn cluster(moment: &str, action: &str) -> String {
    format!(
        "nodes = 2\n\
         command = ['{{here}}/misbehave', 'never', 'nothing']\n\
         commands.n2 = ['{{here}}/misbehave', '{moment}', '{action}', '{{here}}', '{}']\n",
        std::process::id()
    )
}

#[test]
fn uncontrolled_calls_are_errors_of_the_setup_whenever_they_happen() {
    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("before_libraries", "alarm"));
    assert_contains(&setup.start_error(), ALARM);

    for action in ["alarm", "alarm_and_abort", "alarm_in_child"] {
        for moment in ["start", "formation"] {
            setup.write("cluster.toml", cluster(moment, action));
            assert_contains(&setup.start_error(), ALARM);
        }

        for (moment, schedule) in [
            ("execution", "timeout n2"),
            ("restart", "crash n2 keep\nrestart n2"),
        ] {
            setup.write("cluster.toml", cluster(moment, action));
            let mut system = setup.start();
            assert_eq!(system.setup_error(), None);

            events(&mut *system, schedule);
            assert_contains(&system.setup_error().unwrap(), ALARM);
        }
    }
}

#[test]
fn a_cluster_file_can_allow_an_uncontrolled_call() {
    let setup = misbehaving_server();
    setup.write(
        "cluster.toml",
        cluster("start", "alarm") + "allow = ['alarm']",
    );

    assert_eq!(setup.start().setup_error(), None);
}

/// Lets a server try to escape. Checks that all attempts fail.
fn assert_confined(moment: &str, attempts: usize) {
    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster(moment, "escape"));
    setup.write("file", "precious");
    let file = setup.path("file");
    fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
    symlink(&file, setup.path("link")).unwrap();
    let before = file.metadata().unwrap();

    let mut system = setup.start();
    events(&mut *system, "timeout n2");
    let output = system.check().unwrap_err().to_string();
    assert_contains(&output, &format!("refused {attempts}, escapes []"));

    let after = file.metadata().unwrap();
    assert_eq!(after.mode(), before.mode());
    assert_eq!(after.ctime_nsec(), before.ctime_nsec());
    assert_eq!(fs::read_to_string(file).unwrap(), "precious");
}

#[test]
fn a_server_changes_nothing_outside_of_its_folder() {
    assert_confined("execution", 58);
    with_denied_call(libc::SYS_landlock_create_ruleset, || {
        assert_confined("execution", 58)
    });
}

#[test]
fn the_kernel_confines_code_that_runs_before_the_preloaded_library() {
    if !has_landlock() {
        return modelfuzz_testkit::skip("the kernel has no Landlock");
    }
    assert_confined("before_libraries", 52);
}

#[test]
fn a_server_can_change_its_own_files() {
    let setup = misbehaving_server();
    setup.write("cluster.toml", cluster("execution", "own_files"));

    let mut system = setup.start();
    events(&mut *system, "timeout n2");
    assert_eq!(system.setup_error(), None);
    system.check().unwrap();
}

#[test]
fn a_server_inherits_no_open_file() {
    let setup = Setup::new();
    // SAFETY: the call takes no pointers. Unlike the files of Rust, the duplicate survives `exec`.
    let fd = unsafe { libc::fcntl(libc::STDERR_FILENO, libc::F_DUPFD, 100) };
    assert!(fd >= 100);

    setup.write(
        "cluster.toml",
        format!("command = ['readlink', '-v', '/proc/self/fd/{fd}']"),
    );
    assert_contains(&setup.start_error(), "No such file");
}

#[test]
fn a_server_does_not_reach_the_real_network() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();

    // This server connects to the last port when it starts.
    let setup = Setup::new();
    setup.compile("register", &[]);
    setup.write(
        "cluster.toml",
        format!("command = ['{{here}}/register', '{{port}}', '{port}']"),
    );
    setup.start();

    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn programs_that_would_ignore_the_preloaded_library_are_refused() {
    let setup = misbehaving_server();
    let program = setup.path("misbehave");
    setup.write("cluster.toml", cluster("never", "nothing"));

    for mode in [0o4755, 0o2755] {
        fs::set_permissions(&program, Permissions::from_mode(mode)).unwrap();
        assert_contains(&setup.start_error(), "has setuid, setgid");
    }

    let mut bytes = fs::read(&program).unwrap();
    bytes[std::mem::offset_of!(libc::Elf64_Ehdr, e_machine)] = libc::EM_AARCH64 as u8;
    setup.write("misbehave", &bytes);
    assert_contains(&setup.start_error(), "is built for another architecture");

    setup.write("misbehave", &bytes[..10]);
    assert_contains(&setup.start_error(), "is neither an ELF program");

    for (flag, reason) in [
        ("-Wl,-I/lib/ld-musl-x86_64.so.1", "does not use glibc"),
        ("-static-pie", "is statically linked"),
        ("-static", "is statically linked"),
    ] {
        setup.compile("misbehave", &[flag]);
        assert_contains(&setup.start_error(), reason);
    }

    setup.write("script", format!("#! {} never\n", program.display()));
    setup.write("cluster.toml", "command = ['{here}/script']");
    assert_contains(&setup.start_error(), "misbehave is statically linked");

    setup.write("script", "#!/usr/bin/env bash\n");
    assert_contains(
        &setup.start_error(),
        "script is a script that starts another program",
    );

    setup.write("cluster.toml", "command = ['env', '{here}/misbehave']");
    assert_contains(&setup.start_error(), "execve (starting another program)");
}

#[test]
fn a_missing_part_of_the_sandbox_stops_the_run_unless_the_user_accepts_it() {
    let mut setup = misbehaving_server();

    // Only the command line can accept a missing part.
    assert!(!Server.schedule_may_set("allow-incomplete-sandbox"));
    let lines = "allow = ['fixed addresses (personality)']\nenvironment.MF_ALLOW_INCOMPLETE = '1'";
    setup.write("cluster.toml", cluster("never", "nothing") + lines);

    let mut cases = vec![
        (libc::SYS_landlock_create_ruleset, "Landlock"),
        (libc::SYS_landlock_add_rule, "Landlock"),
        (libc::SYS_landlock_restrict_self, "Landlock"),
    ];
    // The error names only the first missing part.
    if has_landlock() {
        cases.push((libc::SYS_personality, "fixed addresses"));
    }

    for (call, part) in cases {
        with_denied_call(call, || {
            setup.set_option("allow-incomplete-sandbox", "off");
            let error = setup.start_error();
            assert_contains(&error, part);
            assert_contains(&error, "pass `--allow-incomplete-sandbox`");

            setup.set_option("allow-incomplete-sandbox", "on");
            assert_eq!(setup.start().setup_error(), None);
        });
    }
}

#[test]
fn no_server_runs_without_seccomp() {
    let setup = Setup::new();
    setup.write("cluster.toml", "command = ['true']");

    with_denied_call(libc::SYS_seccomp, || {
        assert_contains(&setup.start_error(), "the kernel refuses seccomp filters");
    });
}

fn has_landlock() -> bool {
    // SAFETY: with the flag 1, the call reads no memory and returns the version.
    unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, 0_usize, 0_usize, 1) >= 2 }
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

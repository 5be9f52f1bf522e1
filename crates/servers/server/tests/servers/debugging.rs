//! Tests stack traces, core dumps, and the files that a run depends on.

use std::os::unix::fs::MetadataExt;

use super::*;
use crate::python::python;

/// Two servers. A write has no effect, and a read sends `request`.
fn failing(request: &str) -> Setup {
    let setup = Setup::new();
    setup.compile("fail", &["-O2", "-g", "-fomit-frame-pointer"]);
    describe(
        &setup,
        "server.command = ['{here}/fail', '{port}']",
        request,
    );
    setup
}

fn describe(setup: &Setup, keys: &str, request: &str) {
    let rest = "nodes = 2\nclient.protocol = 'lines'\nbootstrap.async_requests = ['n2 hello']";
    let operations = write_and_read("hello", request);
    setup.write("cluster.toml", format!("{keys}\n{rest}\n{operations}"));
}

/// Moves all code of the server to the library `libfail.so`.
fn move_to_library(setup: &Setup) {
    setup.compile("fail", &["-O2", "-g", "-shared", "-fPIC"]);
    fs::rename(setup.path("fail"), setup.path("libfail.so")).unwrap();

    let status = Command::new("cc")
        .args(["-o", "fail", "-L.", "-lfail", "-Wl,-rpath,$ORIGIN"])
        .current_dir(setup.path(""))
        .status();
    assert!(status.unwrap().success());
}

fn failure(system: &mut dyn System) -> String {
    events(system, "call n1 read");
    assert_eq!(system.setup_error(), None);
    system.check().unwrap_err().to_string()
}

/// Returns the first word of each stack frame, up to `main`.
fn functions(failure: &str) -> Vec<&str> {
    let (_, stack) = failure
        .split_once("\nstack trace from n1:\n")
        .expect(failure);
    let words = stack
        .lines()
        .map(|line| line.split_whitespace().next().unwrap());
    words.take_while(|word| *word != "main").collect()
}

/// Runs a gdb command. Returns its output, or `None` if gdb is missing.
fn gdb(command: &[String], commands: &[&str]) -> Option<String> {
    let mut gdb = Command::new(&command[0]);
    gdb.args(&command[1..])
        .args(["-batch", "-nx"])
        .env_remove("DEBUGINFOD_URLS");
    for command in commands {
        gdb.args(["-ex", command]);
    }

    let Ok(output) = gdb.output() else {
        modelfuzz_testkit::skip("gdb is not installed");
        return None;
    };
    Some(String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn an_abort_has_a_stack_without_frame_pointers() {
    let setup = failing("abort");
    let text = failure(&mut *setup.start());

    let first = "a server was killed by signal 6 (SIGABRT): fatal: no quorum\n";
    assert!(text.starts_with(first), "{text}");
    assert!(
        functions(&text).ends_with(&["abort", "give_up", "answer"]),
        "{text}"
    );
    assert_eq!(text, failure(&mut *setup.start()));
}

#[test]
fn a_segmentation_fault_is_blamed_on_a_function_of_the_server() {
    let setup = failing("");
    for (request, function) in [
        ("store", "store_entry"),
        ("parse", "parse_entry"),
        ("call", "call_back"),
        ("handled store", "store_entry"),
    ] {
        describe(
            &setup,
            "server.command = ['{here}/fail', '{port}']",
            request,
        );
        let text = failure(&mut *setup.start());

        let first = format!("a server was killed by signal 11 (SIGSEGV) in {function}\n");
        assert!(text.starts_with(&first), "{text}");
        assert!(functions(&text).ends_with(&[function, "answer"]), "{text}");
    }
}

#[test]
fn a_crash_is_named_after_its_first_fault() {
    let setup = failing("");
    for (request, signature) in [
        ("broken store", "(SIGSEGV) in store_entry"),
        ("asserting store", "(SIGSEGV) in store_entry"),
        ("broken abort", "(SIGABRT): fatal: no quorum"),
        ("broken alarm", "(SIGSEGV) in crash_in_handler"),
    ] {
        describe(
            &setup,
            "server.command = ['{here}/fail', '{port}']",
            request,
        );
        let text = failure(&mut *setup.start());
        assert!(text.lines().next().unwrap().ends_with(signature), "{text}");
    }
}

#[test]
fn static_and_copied_programs_have_stacks() {
    let setup = Setup::new();
    setup.compile("fail", &["-O2", "-static"]);
    describe(
        &setup,
        "server.command = ['./copy', '{port}']\nserver.files.copy = 'fail'",
        "store",
    );

    let text = failure(&mut *setup.start());
    assert_eq!(functions(&text), ["store_entry", "answer"], "{text}");
}

#[test]
fn a_stripped_program_has_addresses_for_addr2line() {
    let setup = failing("store");
    fs::copy(setup.path("fail"), setup.path("symbols")).unwrap();
    assert!(
        Command::new("strip")
            .arg(setup.path("fail"))
            .status()
            .unwrap()
            .success()
    );

    let text = failure(&mut *setup.start());
    let addresses = functions(&text)
        .into_iter()
        .filter_map(|word| word.strip_prefix("fail+"));
    let output = Command::new("addr2line")
        .arg("-fe")
        .arg(setup.path("symbols"))
        .args(addresses)
        .output();

    let output = String::from_utf8(output.unwrap().stdout).unwrap();
    let names: Vec<&str> = output.lines().step_by(2).take(3).collect();
    assert_eq!(names, ["store_entry", "answer", "main"], "{text}");
}

#[test]
fn a_hang_has_a_stack_and_the_output_after_sigquit() {
    let mut system = failing("spin").start();
    let text = failure(&mut *system);
    assert_eq!(functions(&text), ["spin", "answer"], "{text}");
    assert_contains(&text, " seconds in spin\n");

    system.watch_messages(true);
    assert_eq!(failure(&mut *system), text);
    assert_eq!(
        system.processes().unwrap().take_output().pop().unwrap().1,
        "got signal 3"
    );
}

#[test]
#[ignore = "a hang takes 20 seconds"]
fn the_stack_of_a_hang_begins_at_the_endless_loop() {
    let text = failure(&mut *failing("compute").start());
    assert_eq!(functions(&text), ["compute", "answer"], "{text}");
}

#[test]
fn the_notes_for_a_failure_quote_the_last_warnings() {
    let code = "
        def write():
            print('WARN the disk is slow')
            print('INFO the write has ended')";
    let mut system = python(2, "", code).start();

    events(&mut *system, "call n2 write");
    assert_eq!(
        system.processes().unwrap().notes(),
        ["last warnings from n2:\n  WARN the disk is slow"]
    );

    events(&mut *system, "call n1 read");
    assert_eq!(system.processes().unwrap().notes(), [""; 0]);
}

#[test]
fn gdb_shows_all_threads_of_a_failed_server() {
    let setup = failing("parse");
    move_to_library(&setup);
    let mut system = setup.start();
    events(&mut *system, "call n1 write\ncall n1 write\ncall n1 read");

    let commands = system
        .processes()
        .unwrap()
        .dump(&setup.path("dump"))
        .unwrap();
    assert_eq!(commands.len(), 2);
    let questions = [
        "thread apply all bt",
        "print requests",
        "print $_siginfo.si_signo",
    ];
    let Some(text) = gdb(&commands[0], &questions) else {
        return;
    };
    for part in [
        "SIGSEGV",
        " parse_entry (",
        " main (",
        " wait_forever (",
        "$1 = 2",
        "$2 = 11",
    ] {
        assert_contains(&text, part);
    }
    assert!(!text.contains("??"), "{text}");

    let running = gdb(&commands[1], &questions).unwrap();
    assert!(
        running.contains("$1 = 1") && !running.contains("SIGSEGV"),
        "{running}"
    );
}

#[test]
fn a_dump_has_the_directories_of_all_nodes() {
    let setup = failing("files");
    let mut system = setup.start();
    events(&mut *system, "call n1 read\ncrash n1 keep");

    // The node that is down has no core dump.
    assert_eq!(
        system
            .processes()
            .unwrap()
            .dump(&setup.path("dump"))
            .unwrap()
            .len(),
        1
    );
    for name in ["n1.tmp/lock", "n2", "n2.core"] {
        assert!(setup.path("dump").join(name).exists(), "{name}");
    }
    assert_eq!(
        fs::read_link(setup.path("dump/n1/up")).unwrap(),
        Path::new("../..")
    );

    let log = setup.path("dump/n1/data/log");
    assert_eq!(&fs::read(&log).unwrap()[1 << 20..][..6], b"entry\0");
    let metadata = log.metadata().unwrap();
    assert_eq!((metadata.size(), metadata.mode() & 0o7022), (64 << 20, 0));
    assert!(metadata.blocks() * 512 < 1 << 20);

    let error = system
        .processes()
        .unwrap()
        .dump(&setup.path("dump"))
        .unwrap_err();
    assert_contains(&error.to_string(), "could not create the directory");
}

#[test]
fn hashes_depend_on_the_content_of_files_but_not_on_their_directory() {
    let setup = failing("");
    move_to_library(&setup);
    describe(
        &setup,
        "server.command = ['{here}/fail', '{port}']\nserver.files.config = 'config'",
        "",
    );
    setup.write("config", "fast");
    let mut before = setup.start().processes().unwrap().dependencies();

    let other = Setup::new();
    for name in ["fail", "libfail.so", "config", "cluster.toml"] {
        fs::copy(setup.path(name), other.path(name)).unwrap();
    }
    assert_eq!(other.start().processes().unwrap().dependencies(), before);
    assert_contains(&before.last().unwrap().1, "(family ");

    for (file, expected) in [
        ("fail", "program fail"),
        ("libfail.so", "set of libraries and files"),
        ("config", "set of libraries and files"),
    ] {
        other.write(
            file,
            [fs::read(other.path(file)).unwrap(), vec![b' ']].concat(),
        );

        let after = other.start().processes().unwrap().dependencies();
        let changed = after.iter().filter(|entry| !before.contains(entry));
        assert_eq!(
            changed.map(|(name, _)| name).collect::<Vec<_>>(),
            [expected]
        );
        before = after;
    }
}

#[test]
fn a_file_that_changes_during_a_run_is_a_setup_error() {
    let replace = |path: &Path| {
        fs::copy(path, path.with_extension("new")).unwrap();
        fs::rename(path.with_extension("new"), path).unwrap();
    };
    let remove = |path: &Path| fs::remove_file(path).unwrap();

    let setup = failing("");
    let keys = "server.command = ['{here}/fail', '{port}']\nserver.upgrade_command = ['{here}/next', '{port}']";
    // The server also runs without this library.
    let optional = "server.environment.LD_PRELOAD = '{here}/optional.so'";
    describe(&setup, &format!("{keys}\n{optional}"), "abort");

    for (name, change, schedule) in [
        ("fail", replace as fn(&Path), "crash n1 keep\nrestart n1"),
        ("libfail.so", remove, "crash n1 keep\nrestart n1"),
        ("optional.so", remove, "crash n1 keep\nrestart n1"),
        ("next", remove, "crash n2 keep\nupgrade n2"),
        ("fail", replace, "call n1 read"),
    ] {
        move_to_library(&setup);
        fs::copy(setup.path("fail"), setup.path("next")).unwrap();
        fs::copy(setup.path("libfail.so"), setup.path("optional.so")).unwrap();
        let mut system = setup.start();

        change(&setup.path(name));
        events(&mut *system, schedule);
        let error = system.setup_error().expect(schedule);
        assert_contains(
            &error,
            &format!("/{name} has changed since the run started"),
        );
    }
}

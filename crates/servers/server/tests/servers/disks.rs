//! Tests the disk model, and faults at individual disk operations.

use std::collections::BTreeSet;

use modelfuzz_core::system::System;

use crate::python::python;
use crate::{Running, events, output};

/// Starts a node that prints its files for each read.
fn node(lines: &str, code: &str) -> Running {
    let code = format!("{code}\n        read = print_files");
    python(1, lines, &code).start()
}

/// Applies a schedule that ends with a crash. Returns the files after a restart.
fn files_after(system: &mut dyn System, schedule: &str) -> String {
    let mut lines = output(system, &format!("{schedule}\nrestart n1\ncall n1 read"));
    lines.pop().unwrap().replace("n1: ", "")
}

/// Returns the different files that the variants of `tear` leave after one write.
fn torn_files(system: &mut dyn System) -> BTreeSet<String> {
    let tear = |variant| files_after(system, &format!("call n1 write\ntear n1 {variant}"));
    (1..=8).map(tear).collect()
}

const REPLACE: &str = "
        def write():
            append('new', 'a')
            append('new', 'b')
            sync('new')
            os.rename('new', 'old')
            sync('.')";

#[test]
fn a_node_crashes_before_its_nth_creation_write_sync_or_rename() {
    let mut system = node("", REPLACE);

    for (count, kept, synced) in [
        (1, "[]", "[]"),
        (2, "[new=]", "[]"),
        (3, "[new=a]", "[]"),
        (4, "[new=ab]", "[]"),
        (5, "[new=ab]", "[new=ab]"),
        (6, "[old=ab]", "[new=ab]"),
    ] {
        for (loss, expected) in [("keep", kept), ("lose", synced)] {
            let schedule = format!("crash-at n1 {count} {loss}\ncall n1 write");
            assert_eq!(files_after(&mut *system, &schedule), expected, "{schedule}");
        }
    }
}

#[test]
fn the_count_of_a_crash_continues_over_several_choices_until_a_heal() {
    let mut system = node("", REPLACE);
    let mut crashes = |schedule| {
        let found = events(&mut *system, schedule);
        found.iter().any(|event| event.starts_with("Crash"))
    };

    assert!(!crashes("crash-at n1 7 keep\ncall n1 write"));
    assert!(crashes("crash-at n1 7 keep\ncall n1 write\ncall n1 write"));
    assert!(!crashes(
        "crash-at n1 7 keep\ncall n1 write\nheal\ncall n1 write"
    ));
}

#[test]
fn the_counts_of_crashes_in_a_row_add_up() {
    let mut system = node("", REPLACE);

    let sum = "crash-at n1 2 keep\ncrash-at n1 4 lose\ncall n1 write";
    assert_eq!(files_after(&mut *system, sum), "[new=ab]");
}

#[test]
fn a_node_can_crash_while_it_recovers() {
    let code = "
        append('starts', 'a')
        append('starts', 'b')";
    let schedule = "crash n1 keep\ncrash-at n1 2 keep\nrestart n1";

    let files = files_after(&mut *node("", code), schedule);
    assert_eq!(files, "[starts=abaab]");
}

#[test]
fn a_slow_sync_keeps_its_file_if_another_thread_closes_the_descriptor() {
    for (flags, sync) in [("0", "os.fsync(file)"), ("os.O_DSYNC", "pass")] {
        let code = format!(
            "
            file = os.open('log', os.O_WRONLY | os.O_CREAT | {flags})

            def save():
                os.write(file, b'a')
                {sync}
                print('synced')

            def write():
                in_thread(save)

            def read():
                os.close(file)"
        );
        let mut system = python(1, "", &code).start();

        let schedule = "slow-sync n1 1\ncall n1 write\ncall n1 read\ntick n1 2";
        assert_eq!(output(&mut *system, schedule), ["n1: synced"], "{flags}");
    }
}

#[test]
fn a_slow_sync_holds_one_thread_until_it_ends() {
    let code = "
        def save():
            append('log', 'a')
            sync('log')
            print('synced')

        def write():
            in_thread(save)";
    let mut system = node("", code);

    let held = "slow-sync n1 3\ncall n1 write\ntick n1 2\ncall n1 read";
    assert_eq!(output(&mut *system, held), ["n1: [log=a]"]);

    for end in ["tick n1 2", "heal\ncall n1 read"] {
        let lines = output(&mut *system, &format!("{held}\n{end}"));
        assert!(lines.contains(&"n1: synced".to_owned()), "{end}: {lines:?}");

        let schedule = format!("{held}\n{end}\ncrash n1 lose");
        assert_eq!(files_after(&mut *system, &schedule), "[log=a]", "{end}");
    }

    // The data is not durable until the sync completes.
    let schedule = format!("{held}\ncrash n1 lose");
    assert_eq!(files_after(&mut *system, &schedule), "[]");
}

#[test]
fn a_tear_keeps_the_start_of_the_unsynced_writes() {
    let code = "
        def write():
            append('log', 'a')
            sync('log')
            for letter in 'bcdefg':
                append('log', letter)";
    let found = torn_files(&mut *node("", code));

    let possible: BTreeSet<_> = (1..=7)
        .map(|length| format!("[log={}]", &"abcdefg"[..length]))
        .collect();
    assert!(found.is_subset(&possible) && found.len() > 2, "{found:?}");
}

#[test]
fn a_tear_keeps_directory_operations_in_order() {
    let code = "
        def write():
            append('a', '')
            os.rename('a', 'b')
            append('c', '')
            os.remove('b')";
    let found = torn_files(&mut *node("", code));

    let possible = ["[]", "[a=]", "[b=]", "[b= c=]", "[c=]"].map(String::from);
    assert!(
        found.is_subset(&possible.into()) && found.len() > 2,
        "{found:?}"
    );
}

#[test]
fn a_tear_can_keep_some_pages_of_one_write() {
    let code = "
        if not os.path.exists('pages'):
            append('pages', 'o' * 4 * 4096)
            sync('pages')

        def write():
            os.write(os.open('pages', os.O_WRONLY), b'n' * 4 * 4096)

        def print_files():
            text = contents('pages')
            print(len(text), text[::512])";
    let found = torn_files(&mut *node("", code));

    assert!(found.iter().all(|file| file.starts_with("16384 ")));
    let is_mixed = |file: &String| file.contains('o') && file.contains('n');
    assert!(found.iter().any(is_mixed), "{found:?}");
}

#[test]
fn a_power_failure_reverts_an_unsynced_rename() {
    let mut system = node("", REPLACE.trim_end_matches("sync('.')"));

    for (crash, expected) in [("keep", "[old=ab]"), ("lose", "[new=ab]")] {
        let schedule = format!("call n1 write\ncrash n1 {crash}");
        assert_eq!(files_after(&mut *system, &schedule), expected);
    }
}

#[test]
fn a_sync_commits_all_names_but_only_the_data_of_its_file() {
    let code = "
        def write():
            append('other', 'a')
            append('own', 'b')
            sync('own')";

    let files = files_after(&mut *node("", code), "call n1 write\ncrash n1 lose");
    assert_eq!(files, "[other= own=b]");
}

#[test]
fn a_file_with_o_dsync_needs_no_sync() {
    let code = "
        def write():
            os.write(os.open('log', os.O_WRONLY | os.O_CREAT | os.O_DSYNC), b'a')";

    let files = files_after(&mut *node("", code), "call n1 write\ncrash n1 lose");
    assert_eq!(files, "[log=a]");
}

#[test]
fn writes_that_outlive_a_process_can_still_be_lost() {
    let mut system = node("", REPLACE);
    let schedule = "crash-at n1 4 keep\ncall n1 write\nrestart n1\ncrash n1 lose";

    assert_eq!(files_after(&mut *system, schedule), "[]");
}

#[test]
fn changes_are_written_back_after_30_seconds() {
    let code = "
        def write():
            append('log', 'a')";
    let mut system = node("time.per_tick = '7s'", code);

    for (schedule, expected) in [
        ("call n1 write\ntick n1 4", "[]"),
        ("call n1 write\ntick n1 5", "[log=a]"),
        ("call n1 write\ntick n1 5\ncall n1 write", "[log=a]"),
        (
            "call n1 write\ntick n1 2\nclock-jump n1 +8\ncall n1 read",
            "[]",
        ),
    ] {
        let schedule = format!("{schedule}\ncrash n1 lose");
        assert_eq!(files_after(&mut *system, &schedule), expected, "{schedule}");
    }
}

#[test]
fn writes_to_a_shared_mapping_are_lost_unless_they_are_synced_or_old() {
    let code = "
        import mmap

        if not os.path.exists('map'):
            append('map', '00')
            sync('map')
        memory = mmap.mmap(os.open('map', os.O_RDWR), 2)

        def write():
            memory[:1] = b'a'
            memory.flush()
            memory[1:] = b'b'";
    let mut system = node("time.per_tick = '10s'", code);

    for (choices, expected) in [
        ("crash n1 keep", "[map=ab]"),
        ("crash n1 lose", "[map=a0]"),
        ("tick n1 2\ncrash n1 lose", "[map=a0]"),
        ("tick n1 6\ncrash n1 lose", "[map=ab]"),
        ("tick n1 6\ncall n1 read\ncrash n1 lose", "[map=ab]"),
    ] {
        let schedule = format!("call n1 write\n{choices}");
        assert_eq!(files_after(&mut *system, &schedule), expected, "{choices}");
    }
}

#[test]
fn files_in_memory_have_no_faults_and_are_gone_after_each_crash() {
    let code = "
        paths = ['/run/a', '/var/run/lock/b', '/dev/shm/../shm/c']

        def write():
            for path in paths:
                append(path, 'a')
                sync(path)
            try:
                os.rename('/run/a', 'a')
            except OSError as error:
                print(error.strerror)

        def print_files():
            print([contents(path) for path in paths if os.path.exists(path)])";
    let mut system = node("", code);

    let schedule = "disk n1 full\ndisk n1 fails\nslow-sync n1 1\ncrash-at n1 1 keep
        call n1 write\ncall n1 read\ncrash n1 keep\nrestart n1\ncall n1 read";
    assert_eq!(
        output(&mut *system, schedule),
        [
            "n1: Invalid cross-device link",
            "n1: ['a', 'a', 'a']",
            "n1: []"
        ]
    );
}

#[test]
fn a_large_disk_keeps_its_files_in_each_execution() {
    let code = "
        if not os.path.exists('large'):
            append('large', 'o' * 1000000)
            sync('large')

        def write():
            append('large', 'n' * 500000)

        def print_files():
            print(contents('large').count('o'), contents('large').count('n'))";
    let mut system = node("", code);

    for (crash, expected) in [("keep", "1000000 500000"), ("lose", "1000000 0")].repeat(2) {
        let schedule = format!("call n1 write\ncrash n1 keep\nrestart n1\ncrash n1 {crash}");
        assert_eq!(files_after(&mut *system, &schedule), expected);
    }
}

/// MariaDB asks for `MAP_SYNC`, and never syncs its log if the request succeeds.
#[test]
fn the_disk_is_not_persistent_memory() {
    let code = "
        import errno, mmap

        def write():
            append('log', 'entry')
            shared, validate, synchronous = 1, 3, 0x80000
            for flags in [validate, validate | synchronous, shared | synchronous]:
                try:
                    print(len(mmap.mmap(os.open('log', os.O_RDWR), 5, flags)))
                except OSError as error:
                    print(error.errno == errno.EOPNOTSUPP)";

    let lines = output(&mut *python(1, "", code).start(), "call n1 write");
    assert_eq!(lines, ["n1: 5", "n1: True", "n1: True"]);
}

/// Returns what a failure report would say after a schedule.
fn notes_after(system: &mut dyn System, schedule: &str) -> String {
    events(system, schedule);
    system.processes().unwrap().notes().join("\n")
}

#[test]
fn a_report_says_what_each_file_has_lost() {
    let code = "
        for name in ['appended', 'intact', 'overwritten', 'removed', 'replaced', 'truncated']:
            append(name, 'abc')
            sync(name)
        def write():
            append('appended', 'de')
            os.pwrite(os.open('overwritten', os.O_WRONLY), b'x', 1)
            os.truncate('truncated', 1)
            os.rename('removed', 'replaced')
            append('/tmp/new\\n', 'a')
            append('/run/volatile', 'a')";
    let mut system = node("", code);

    let expected = r"n1 lost power after 0.0 simulated seconds:
  /node/overwritten lost 1 unsynced byte
  /node/appended lost 2 unsynced bytes
  /node/truncated lost an unsynced truncation, and now has 3 bytes
  /node/replaced lost an unsynced replacement, and is an older file again
  /tmp/new\n lost its unsynced directory entry, and is gone
  /node/removed lost an unsynced removal or rename, and exists again";
    assert_eq!(
        notes_after(&mut *system, "call n1 write\ncrash n1 lose"),
        expected
    );

    for schedule in [
        "call n1 write\ntear n1 1",
        "call n1 write\nlose-dirents n1",
        "crash-at n1 3 lose\ncall n1 write",
    ] {
        let notes = notes_after(&mut *system, schedule);
        assert!(notes.contains("n1 lost power"), "{schedule}: {notes}");
    }
    for schedule in ["call n1 write\ncrash n1 keep", "crash n1 lose"] {
        assert_eq!(notes_after(&mut *system, schedule), "", "{schedule}");
    }
}

#[test]
fn a_file_that_every_start_rewrites_is_not_put_down_to_the_bootstrap() {
    let code = "
        os.write(os.open('version', os.O_WRONLY | os.O_CREAT | os.O_TRUNC), b'1.5')
        sync('.')";

    let notes = notes_after(
        &mut *node("", code),
        "crash n1 keep\nrestart n1\ncrash n1 lose",
    );
    assert!(
        notes.ends_with("/node/version lost 3 unsynced bytes, and is now empty"),
        "{notes}"
    );
}

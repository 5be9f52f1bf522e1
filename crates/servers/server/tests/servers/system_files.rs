//! Tests what a server can learn about its machine.

use std::collections::BTreeSet;

use crate::python::python;
use crate::{assert_contains, output};

/// Returns the output of the function `read` in some Python code.
fn printed_by(code: &str) -> String {
    let lines = output(&mut *python(1, "", code).start(), "call n1 read");
    lines.join("\n").replace("n1: ", "")
}

#[test]
fn the_files_that_runtimes_need_are_listed_and_readable() {
    let code = "
        def read():
            for top in '/proc', '/sys':
                for directory, _, names in os.walk(top):
                    for name in names:
                        if name != 'exe' and not directory.endswith('/fd'):
                            print(f'{directory}/{name}:', contents(f'{directory}/{name}') != '')";
    let text = printed_by(code);

    let names = "mounts version diskstats net/dev sys/kernel/random/boot_id 1100/mountinfo \
                 1100/limits 1100/cgroup 1100/environ 1100/io 1100/task/1100/stat";
    for name in names.split(' ') {
        assert_contains(&text, &format!("/proc/{name}: True"));
    }
    assert_contains(&text, "/sys/devices/system/cpu/cpu0/topology/core_id: True");
}

#[test]
fn df_finds_the_disk_of_the_node() {
    let text = printed_by("read = lambda: os.system('df -lkP . | tr -s \" \"')");
    assert_contains(&text, "/dev/vdb 67108864 33554432 33554432 50% /node");
}

#[test]
fn the_limits_file_shows_a_changed_limit() {
    let text = printed_by("read = lambda: os.system('ulimit -Sn 99; cat /proc/self/limits')");
    assert_contains(
        &text,
        "Max open files            99                   16384",
    );
}

#[test]
fn the_marker_files_of_the_host_are_hidden() {
    let code = "
        def read():
            markers = '/.dockerenv', '/var/lib/dbus/machine-id', '/etc/gai.conf'
            print(list(filter(os.path.lexists, markers)), '.dockerenv' in os.listdir('/'))";
    assert_eq!(printed_by(code), "[] False");
}

#[test]
fn each_boot_of_each_node_has_its_own_id() {
    let code = "
        first = contents('/proc/sys/kernel/random/boot_id')

        def read():
            assert contents('/proc/sys/kernel/random/boot_id') == first
            print(first.strip())";
    let restarts = "crash n1 lose\nrestart n1\ncall n1 read\n".repeat(5);
    let schedule = format!("call n1 read\ncall n2 read\n{restarts}");

    for lines in ["", "server.cold_restart = true"] {
        let lines = output(&mut *python(2, lines, code).start(), &schedule);
        let ids: BTreeSet<&str> = lines.iter().map(|line| &line[4..]).collect();
        assert_eq!(ids.len(), 7, "{lines:?}");
    }
}

#[test]
fn the_c_library_sees_the_same_processor_on_every_host() {
    let code = "
        import ctypes

        def read():
            print('signal frame:', ctypes.CDLL(None).getauxval(51))
            print(contents('/proc/cpuinfo'))
            os.system('/lib64/ld-linux-x86-64.so.2 --help')";
    let text = printed_by(code);

    assert_contains(&text, "signal frame: 3584");
    assert_contains(&text, "sse4_2");
    assert!(!text.contains("x86-64-v4 (supported"), "{text}");
}

#[test]
fn a_thread_can_ask_for_its_robust_list() {
    let code = "
        from ctypes import CDLL, byref, c_long

        def read():
            head, size = c_long(), c_long()
            get_robust_list = lambda id: CDLL(None).syscall(274, id, byref(head), byref(size))
            print(get_robust_list(0), head.value != 0, size.value, get_robust_list(7))";
    assert_eq!(printed_by(code), "0 True 24 -1");
}

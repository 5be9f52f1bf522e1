//! Tests that all nodes agree on the time, unless a clock fault is in effect.

use crate::python::python;
use crate::{assert_contains, output};

#[test]
fn no_message_arrives_before_it_was_sent() {
    // The nodes have timers of very different frequencies, and each sends its time to all others.
    let code = "
        import time

        own = socket.socket(type=socket.SOCK_DGRAM)
        own.bind((NODE, 5000))

        @in_thread
        def send():
            while True:
                for _ in range(7):
                    time.sleep({'n1': 0.003, 'n2': 0.017, 'n3': 0.11}[NODE])
                for node in 'n1', 'n2', 'n3':
                    own.sendto(b'%d' % time.time_ns(), (node, 5000))

        @in_thread
        def receive():
            while True:
                sent = int(own.recv(99))
                print(sent, time.time_ns())";
    let mut system = python(3, "bootstrap.settle_time = '0s'", code).start();

    for fault in [
        "",
        "timeout n1\ntimeout n3",
        "await n3 1",
        "crash n2 lose\ntick 1\nrestart n2",
        "stop n3\nrestart n3",
        "clock-jump n2 -3\nclock-jump n3 +2\nheal",
    ] {
        let lines = output(&mut *system, &format!("{fault}\ntick 2"));
        assert!(lines.len() > 100, "{fault}");

        let mut latest = 0;
        for line in lines {
            let times = Vec::from_iter(
                line.split(' ')
                    .skip(1)
                    .map(|time| time.parse::<i64>().unwrap()),
            );
            assert!(times[1] >= times[0].max(latest), "{fault}: {line}");
            latest = times[1];
        }
    }
}

#[test]
fn heal_removes_clock_skew_without_setting_a_clock_back() {
    let code = "
        import time

        start = time.time()
        read = lambda: print(round(time.time() - start))";
    let mut system = python(2, "bootstrap.settle_time = '0s'", code).start();

    for (jumps, time, note) in [
        ("clock-jump n1 -2", 0, "n1's wall clock back by 4 s"),
        ("clock-jump n2 +3", 16, "n2's wall clock forward by 16 s"),
        ("clock-jump n1 +2\nclock-jump n1 -2", 4, "clock skew"),
    ] {
        let lines = output(
            &mut *system,
            &format!("{jumps}\nheal\ncall n1 read\ncall n2 read"),
        );
        assert_eq!(lines, [format!("n1: {time}"), format!("n2: {time}")]);
        assert_contains(&system.processes().unwrap().notes().join("\n"), note);
    }
}

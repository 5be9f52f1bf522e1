//! Tests the `await` choice, which stops as soon as a new log template appears.

use crate::python::python;
use crate::{Running, output};

/// Starts two nodes. After a write, a node prints one of these lines each second.
fn nodes() -> Running {
    let code = "
        import time

        def work():
            for line in ['step 1', 'step 2', 'leader', 'step 3']:
                time.sleep(1)
                print(line)

        def write():
            in_thread(work)

        def read():
            print(round(time.time()))";
    python(2, "time.per_tick = '1s'", code).start()
}

#[test]
fn the_wait_ends_at_a_new_log_template_on_its_node_or_at_its_limit() {
    let mut system = nodes();

    for (waits, last_line) in [
        ("await n1 8", "n1: step 1"),
        ("await n1 8\nawait n1 8", "n1: leader"),
        ("await n1 8\nawait n1 8\nawait n1 8", "n1: step 3"),
        ("await n2 8", "n1: step 3"),
    ] {
        let lines = output(&mut *system, &format!("call n1 write\n{waits}"));
        assert_eq!(lines.last().unwrap(), last_line, "{waits}");
    }

    output(&mut *system, "await n1 3");
    assert_eq!(system.elapsed().as_secs(), 3);
}

#[test]
fn the_time_of_the_wait_also_passes_on_an_idle_node() {
    let schedule = "call n1 write\nawait n1 8\nawait n1 8\ncall n1 read\ncall n2 read";
    let lines = output(&mut *nodes(), schedule);

    let [first, second] = lines.last_chunk().unwrap();
    assert_eq!(first.replace("n1", "n2"), *second);
}

//! Runs a program with many system calls under the preloaded library, twice, and compares its
//! output with `calls.txt`.

use std::process::Command;

#[test]
fn system_calls_have_the_same_results_in_every_run() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/shim/tests/run.py");
    let library = concat!(env!("OUT_DIR"), "/shim.so");
    let output = Command::new("python3")
        .args([script, library])
        .output()
        .unwrap();
    let text = [output.stdout, output.stderr].concat();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&text)
    );
}

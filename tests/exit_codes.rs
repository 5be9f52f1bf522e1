//! The CLI's exit codes when a command ends without a verdict.

use std::process::Command;

#[test]
#[cfg(debug_assertions)]
fn a_panic_in_any_thread_is_an_internal_error() {
    let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .arg("--version")
        .env("MODELFUZZ_TEST_PANIC", "1")
        .output()
        .unwrap();

    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(4), "{stderr}");
    assert!(
        stderr.contains("overflow when adding durations"),
        "{stderr}"
    );
    assert!(stderr.contains("this is a bug in modelfuzz"), "{stderr}");
}

#[test]
fn a_closed_pipe_is_neither_a_success_nor_a_panic() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);

    let status = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .args(["completions", "bash"])
        .stdout(writer)
        .status()
        .unwrap();

    assert_eq!(status.code(), Some(141));
}

#[test]
#[cfg(target_os = "linux")]
fn an_error_before_the_target_starts_is_json_too() {
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
        .args(["run", "missing", "--format=json"])
        .current_dir(&directory)
        .output()
        .unwrap();

    let object: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(object["verdict"], "error");
    assert!(object["message"].as_str().unwrap().contains("`missing`"));
}

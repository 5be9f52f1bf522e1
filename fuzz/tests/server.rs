//! Runs the `server` target's subcommands on a server that modelfuzz cannot control.

#![cfg(all(feature = "server", target_arch = "x86_64"))]

use std::fs;
use std::process::Command;

#[test]
fn an_uncontrolled_call_stops_each_command_without_a_verdict() {
    let directory = tempfile::tempdir().unwrap();
    let source = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../crates/servers/server/tests/programs/misbehave.c"
    );
    let compiled = Command::new("cc")
        .arg(source)
        .current_dir(&directory)
        .status();
    assert!(compiled.unwrap().success());

    fs::create_dir(directory.path().join("failures")).unwrap();
    fs::write(
        directory.path().join("failures/crash-1"),
        "crash n1 keep\nrestart n1\n",
    )
    .unwrap();

    // The first server would appear correct, and the second would appear buggy.
    for action in ["swapon", "swapon_and_abort"] {
        let cluster = format!("server.command = ['{{here}}/a.out', 'restart', '{action}']");
        fs::write(directory.path().join("cluster.toml"), cluster).unwrap();

        for command in [
            "replay failures/crash-1",
            "minimize failures/crash-1",
            "minimize failures",
            "check-target",
            "-runs=1000 -seed=1",
        ] {
            let output = Command::new(env!("CARGO_BIN_EXE_server"))
                .args(command.split(' '))
                .arg("--cluster=cluster.toml")
                .current_dir(&directory)
                .output()
                .unwrap();

            let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert_eq!(output.status.code(), Some(2), "{command}: {text}");
            assert!(
                text.contains("does not control: \"swapon\""),
                "{command}: {text}"
            );
            assert!(
                !text.contains("failure:") && !text.contains("no failure"),
                "{command}: {text}"
            );
        }
    }
}

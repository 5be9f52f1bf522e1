//! Checks specs in `tests/tla/specs` against the numbers of states that TLC finds. Needs no Java.

use std::process::Command;

#[test]
fn specs_have_the_counts_of_tlc() {
    for (name, verdict, distinct) in [
        ("DisabledAction", "ok", 3),
        ("FixedRound", "ok", 3),
        // The TLC of the differential test is too old for this spec.
        ("recent/JavaProperty", "ok", 3),
        ("ReplacedByValues", "ok", 3),
        ("ReplacedFormulas", "property", 4),
        ("UnchangedParts", "ok", 4),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_modelfuzz"))
            .args(["check", "--skip-check=deadlock", "--format=json"])
            .arg(format!("tests/tla/specs/{name}.tla"))
            .output()
            .unwrap();

        let result: serde_json::Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{name}: {output:?}"));
        assert_eq!(result["verdict"], verdict, "{name}: {result}");
        assert_eq!(result["distinct"], distinct, "{name}");
    }
}

//! Checks the specs in `tests/tla/specs` against TLC's state counts, without needing Java.

use std::process::Command;

#[test]
fn state_counts_match_tlc() {
    for (name, verdict, distinct) in [
        ("DisabledAction", "ok", 3),
        ("FixedRound", "ok", 3),
        // The TLC version used by the differential test is too old for this spec.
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

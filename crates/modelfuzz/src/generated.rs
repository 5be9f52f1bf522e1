//! Checks that the files which `modelfuzz new` has generated still fit the user's spec.
//!
//! A target reads the modules of a spec from their place, so it sees each change of an action. But
//! the mapping module repeats the next-state relation, and `Fuzz.cfg` repeats the user's
//! configuration. For a spec in Quint, the target has a translation of the whole spec.

use modelfuzz_core::{SpecFiles, TargetError};
use modelfuzz_tla::Spec;
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::loader::Memory;

pub use modelfuzz_simulator::check_nodes;

/// Checks that the next-state relation still has this hash.
///
/// # Errors
///
/// Fails if the hash differs.
pub fn check_next(files: &SpecFiles, hash: u64) -> Result<(), TargetError> {
    let loader = Memory::new(files.files.clone());
    match Spec::load(&loader, &files.root, &files.config) {
        Ok(spec) if spec.hash_next_actions() != hash => Err(outdated("next-state relation")),
        // The model reports the errors of a spec when it loads the same files.
        _ => Ok(()),
    }
}

/// Checks that the text of a configuration still has this hash.
///
/// # Errors
///
/// Fails if the hash differs.
pub fn check_config(text: &str, hash: u64) -> Result<(), TargetError> {
    if hash_text(text) != hash {
        return Err(outdated("configuration"));
    }
    Ok(())
}

/// Checks that the spec has a translation of this text of a Quint file.
///
/// # Errors
///
/// Fails if no module contains the hash of the text.
pub fn check_quint(files: &SpecFiles, text: &str) -> Result<(), TargetError> {
    // The translation itself has the hash, because `new` does not replace an edited translation.
    let hash = format!("{:#018x}", hash_text(text));
    if !files.files.iter().any(|(_, module)| module.contains(&hash)) {
        let message = "the Quint spec has changed, so its translation in the target is outdated\n\
                       help: run `modelfuzz new NAME --spec=FILE.qnt` again";
        return Err(TargetError::Other(message.to_owned()));
    }
    Ok(())
}

fn hash_text(text: &str) -> u64 {
    // git may change the ends of lines.
    stable64(text.replace('\r', "").as_bytes())
}

fn outdated(part: &str) -> TargetError {
    TargetError::Other(format!(
        "the {part} of the spec has changed, so the generated files of the target are outdated\n\
         help: run `modelfuzz new NAME --spec=FILE.tla` again"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MODULE: &str = r"---- MODULE Put ----
EXTENDS Naturals
VARIABLE x
Init == x = 0
Put(v) == x' = v
Next == \E v \in 1..5 : x < 9 /\ Put(v)
====";

    fn files(module: &str) -> SpecFiles {
        let config = ("Put.cfg", "INIT Init NEXT Next");
        SpecFiles::new([("Put.tla", module)], "Put.tla", config)
    }

    #[test]
    fn only_a_change_of_the_next_state_relation_needs_new_files() {
        let loader = Memory::new(files(MODULE).files);
        let spec = Spec::load(&loader, "Put.tla", "Put.cfg").unwrap();
        let hash = spec.hash_next_actions();

        for (old, new, is_outdated) in [
            ("x' = v", "v > x /\\ x' = v", false),
            ("Next ==", "\\* A comment.\nNext ==  ", false),
            ("x < 9", "x < 8", true),
            ("1..5", "1..4", true),
            ("/\\ Put(v)", "/\\ Put(v + 1)", true),
        ] {
            let result = check_next(&files(&MODULE.replace(old, new)), hash);
            assert_eq!(result.is_err(), is_outdated, "{new}");
        }
    }

    #[test]
    fn the_ends_of_lines_are_no_change_of_a_configuration() {
        let hash = stable64(b"INIT Init\n");
        assert!(check_config("INIT Init\r\n", hash).is_ok());
        assert!(check_config("INIT Init\nINVARIANT Safe\n", hash).is_err());
    }
}

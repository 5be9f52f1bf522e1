//! Converts Quint names and strings to TLA+.

/// The keywords of TLA+, and the operators of the standard modules that a translation extends.
const RESERVED: &str = "\
    ACTION ACTIONS ASSUME ASSUMPTION AXIOM BOOLEAN BY CASE CHOOSE CONSTANT CONSTANTS COROLLARY DEF \
    DEFINE DEFS DOMAIN ELSE ENABLED EXCEPT EXTENDS FALSE HAVE HIDE IF IN INSTANCE LAMBDA LEMMA LET \
    LOCAL MODULE NEW OBVIOUS OMITTED ONLY OTHER PICK PROOF PROPOSITION PROVE QED RECURSIVE STATE \
    STRING SUBSET SUFFICES TAKE TEMPORAL TEMPORALS THEN THEOREM TRUE UNCHANGED UNION USE VARIABLE \
    VARIABLES WITH WITNESS \
    Append Cardinality Head Int IsFiniteSet Len Nat SelectSeq Seq SubSeq Tail";

/// Returns the most similar name that is valid in TLA+. For example, `A::x` becomes `A_x`.
pub fn valid(name: &str) -> String {
    let mut name = name
        .replace("::", "_")
        .replace(|c: char| !c.is_ascii_alphanumeric(), "_");

    // `Quint_` is the prefix of the operators in `prelude.tla.txt`.
    let has_reserved_prefix = ["WF_", "SF_", "Quint_"]
        .iter()
        .any(|prefix| name.starts_with(prefix));
    if has_reserved_prefix || !name.contains(char::is_alphabetic) {
        name.insert(0, 'q');
    }

    if RESERVED.split(' ').any(|word| word == name) {
        name.push('_');
    }
    name
}

/// Returns a valid name that is not taken. TLA+ does not allow shadowing.
pub fn unused(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut name = valid(name);
    while is_taken(&name) {
        name.push('_');
    }
    name
}

/// Returns the literal for a string.
pub fn quote(text: &str) -> String {
    let escaped = text
        .replace('\\', r"\\")
        .replace('"', "\\\"")
        .replace('\n', r"\n")
        .replace('\t', r"\t");
    format!("\"{escaped}\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_invalid_names_change() {
        for (name, expected) in [
            ("holder", "holder"),
            ("A::x", "A_x"),
            ("two-phase", "two_phase"),
            ("_", "q_"),
            ("WF_x", "qWF_x"),
            ("Append", "Append_"),
        ] {
            assert_eq!(valid(name), expected);
        }
    }
}

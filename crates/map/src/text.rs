//! Finds and replaces names in the text of TLA+ expressions.
//!
//! The text must come from [`modelfuzz_tla::pretty`]. Substitution cannot capture a name, because
//! TLA+ forbids shadowing: such an expression fails to load.

use std::ops::Range;

/// Pairs of a name and the expression to substitute for it.
pub(crate) type Replacements = Vec<(String, String)>;

/// Returns the names in an expression, excluding record fields.
pub(crate) fn names(text: &str) -> impl Iterator<Item = &str> {
    places(text).into_iter().map(|place| &text[place])
}

/// Returns whether an expression contains a name.
pub(crate) fn mentions(text: &str, name: &str) -> bool {
    names(text).any(|other| other == name)
}

/// Substitutes expressions for names. The last replacement for a name wins.
pub(crate) fn replace(text: &str, replacements: &Replacements) -> String {
    let mut result = String::new();
    let mut copied = 0;

    for place in places(text) {
        let name = &text[place.clone()];
        let Some((_, value)) = replacements.iter().rfind(|(other, _)| other == name) else {
            continue;
        };

        // An argument needs no parentheses.
        let (before, after) = (&text[..place.start], &text[place.end..]);
        let is_argument = (before.is_empty() || before.ends_with('(') || before.ends_with(", "))
            && (after.is_empty() || after.starts_with([',', ')']));

        result += &text[copied..place.start];
        result += &if is_argument {
            value.clone()
        } else {
            operand(value)
        };
        copied = place.end;
    }

    result + &text[copied..]
}

/// Parenthesises an expression if necessary, so that it can be an operand of any operator.
pub(crate) fn operand(text: &str) -> String {
    if text.contains([' ', '~', '-']) {
        format!("({text})")
    } else {
        text.to_owned()
    }
}

/// Parenthesises an expression if necessary, so that it can be an operand of `/\`.
pub(crate) fn conjunct(text: &str) -> String {
    let weaker = [
        "\\/", "=>", "\\E ", "\\A ", "CHOOSE ", "IF ", "CASE ", "LET ",
    ];
    if weaker.iter().any(|operator| text.contains(operator)) {
        format!("({text})")
    } else {
        text.to_owned()
    }
}

/// Returns `name(a, b)`, or only the name if there are no arguments.
pub(crate) fn call(name: &str, args: &[String]) -> String {
    if args.is_empty() {
        name.to_owned()
    } else {
        format!("{name}({})", args.join(", "))
    }
}

/// Appends underscores to a name until it is unused.
pub(crate) fn unused(name: &str, is_taken: &dyn Fn(&str) -> bool) -> String {
    let mut name = name.to_owned();
    while is_taken(&name) {
        name.push('_');
    }
    name
}

/// Returns whether a string is a valid TLA+ parameter, operator or module name.
pub fn is_name(text: &str) -> bool {
    use modelfuzz_tla::ast::ExprKind;
    use modelfuzz_tla::source::FileId;

    let Ok(parsed) = modelfuzz_tla::parse_expression(FileId(0), text) else {
        return false;
    };
    text.bytes().all(is_letter) && matches!(*parsed.kind, ExprKind::Apply { .. })
}

fn is_letter(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

fn places(text: &str) -> Vec<Range<usize>> {
    let bytes = text.as_bytes();
    let mut places = Vec::new();
    let mut is_in_string = false;
    let mut position = 0;

    while position < bytes.len() {
        let start = position;
        position += 1;

        match bytes[start] {
            b'"' => is_in_string = !is_in_string,
            b'\\' if is_in_string => position += 1,
            byte if is_letter(byte) && !is_in_string => {
                while position < bytes.len() && is_letter(bytes[position]) {
                    position += 1;
                }
                if is_use_of_name(&text[..start], &text[position..]) {
                    places.push(start..position);
                }
            }
            _ => {}
        }
    }
    places
}

/// Returns whether the word between `before` and `after` is a name, rather than a field or part of
/// an operator such as `\in` or `I!Send`.
fn is_use_of_name(before: &str, after: &str) -> bool {
    let is_selected = before.ends_with(['.', '!', '\\']) && !before.ends_with("..");
    let starts_entry = before.ends_with('[') || before.ends_with(", ");
    let is_defined = starts_entry && (after.starts_with(" |->") || after.starts_with(" :"));
    !is_selected && !is_defined
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_are_replaced() {
        let replacements = vec![("i".to_owned(), "j + 1".to_owned())];
        let cases = [
            ("i", "j + 1"),
            ("log[i].i", "log[(j + 1)].i"),
            ("1..i", "1..(j + 1)"),
            (
                r#"[i |-> "\"i", k |-> i]"#,
                r#"[i |-> "\"i", k |-> (j + 1)]"#,
            ),
            (r"[k \in S |-> i]", r"[k \in S |-> (j + 1)]"),
            (r"[k \in i |-> 1]", r"[k \in (j + 1) |-> 1]"),
            ("[i : in]", "[i : in]"),
        ];

        for (text, expected) in cases {
            assert_eq!(replace(text, &replacements), expected);
        }
    }

    #[test]
    fn keywords_and_numbers_are_not_names() {
        assert!(is_name("last_index"));
        for text in ["", "7", "IF", "TRUE", "a-b", "a b", "WF_x"] {
            assert!(!is_name(text), "{text}");
        }
    }
}

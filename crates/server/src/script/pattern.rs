//! Translates regular expressions to the syntax of Python.

use regex_lite::Regex;

/// The parts that Python writes in another way, outside of a class such as `[a-z]`.
const OUTSIDE: [(&str, &str); 8] = [
    ("(?<", "(?P<"),
    (r"\z", r"\Z"),
    (r"\<", r"\b(?=\w)"),
    (r"\>", r"\b(?<=\w)"),
    (r"\b{start}", r"\b(?=\w)"),
    (r"\b{end}", r"\b(?<=\w)"),
    (r"\b{start-half}", r"(?<!\w)"),
    (r"\b{end-half}", r"(?!\w)"),
];

/// The same inside of a class. Python would read these names as lists of characters.
const INSIDE: [(&str, &str); 14] = [
    ("[:alnum:]", "0-9A-Za-z"),
    ("[:alpha:]", "A-Za-z"),
    ("[:ascii:]", r"\x00-\x7f"),
    ("[:blank:]", r"\t "),
    ("[:cntrl:]", r"\x00-\x1f\x7f"),
    ("[:digit:]", "0-9"),
    ("[:graph:]", "!-~"),
    ("[:lower:]", "a-z"),
    ("[:print:]", " -~"),
    ("[:punct:]", r"!-/:-@\[-`{-~"),
    ("[:space:]", r"\s"),
    ("[:upper:]", "A-Z"),
    ("[:word:]", r"\w"),
    ("[:xdigit:]", "0-9A-Fa-f"),
];

/// Returns a pattern with the same meaning under the flag `re.ASCII`. Python rejects a few rare
/// forms, such as flags in the middle of a pattern, and the script then has no verdict.
pub(super) fn translate(pattern: &Regex) -> String {
    let mut rest = pattern.as_str();
    let multi_line = Regex::new(r"\(\?[a-zA-Z]*m").expect("the pattern is valid");
    let is_multi_line = multi_line.is_match(rest);

    let mut text = String::new();
    let mut is_in_class = false;
    while let Some(first) = rest.chars().next() {
        let table = if is_in_class { &INSIDE[..] } else { &OUTSIDE };
        if let Some((old, new)) = table.iter().find(|(old, _)| rest.starts_with(old)) {
            text += new;
            rest = &rest[old.len()..];
            continue;
        }

        let length = match first {
            '\\' => rest.chars().take(2).map(char::len_utf8).sum(),
            // The first `]` of a class is an ordinary character.
            '[' if !is_in_class => {
                is_in_class = true;
                let start = ["[]", "[^]"].into_iter().find(|s| rest.starts_with(s));
                start.map_or(1, str::len)
            }
            _ => {
                is_in_class &= first != ']';
                first.len_utf8()
            }
        };

        // In Python, `$` also matches before a line break at the end.
        let is_end = first == '$' && !is_in_class && !is_multi_line;
        text += if is_end { r"\Z" } else { &rest[..length] };
        rest = &rest[length..];
    }
    text
}

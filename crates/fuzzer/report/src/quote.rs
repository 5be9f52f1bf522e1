//! Safely prints text from untrusted files.

/// Replaces control characters except tabs and line breaks, because terminals interpret them.
pub fn printable(text: &str) -> String {
    text.replace(
        |c: char| c.is_control() && c != '\n' && c != '\t',
        "\u{fffd}",
    )
}

/// Quotes an argument for a shell, if necessary.
pub fn quoted(argument: &str) -> String {
    // shlex would quote every option, because `=` is special in the first word of a command.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+=,:@%".contains(c);
    if !argument.is_empty() && argument.chars().all(is_plain) {
        return argument.to_owned();
    }

    shlex::try_quote(&printable(argument))
        .expect("printable text has no zero bytes")
        .into_owned()
}

/// Quotes an argument for a command in an error. Returns `placeholder` for a long argument.
///
/// Error messages elide the middle of long words. If that removed a quote, a shell would run the
/// rest of the argument as code.
pub fn quoted_or(argument: &str, placeholder: &str) -> String {
    const MAX_BYTES: usize = 300;

    let word = quoted(argument);
    if word.len() > MAX_BYTES {
        return placeholder.to_owned();
    }
    word
}

/// Joins options into one shell-quoted line.
pub fn join_options(options: &[String]) -> String {
    let words: Vec<String> = options.iter().map(|option| quoted(option)).collect();
    words.join(" ")
}

/// Splits a line produced by [`join_options`]. Returns `None` on an unterminated quote.
pub fn split_options(line: &str) -> Option<Vec<String>> {
    shlex::split(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_a_quoted_argument_as_one_word() {
        for argument in [
            "",
            "a b",
            "--x=$(id)",
            "`id`",
            "a;id",
            "it's",
            "\"",
            "*",
            "a\nb",
            "~",
        ] {
            let script = format!("printf '[%s]' {}", quoted(argument));
            let output = std::process::Command::new("sh")
                .args(["-c", &script])
                .output()
                .unwrap();
            assert_eq!(
                output.stdout,
                format!("[{argument}]").as_bytes(),
                "{script}"
            );
        }
    }

    #[test]
    fn control_characters_are_replaced() {
        assert_eq!(quoted("\0\x1b"), "'\u{fffd}\u{fffd}'");
    }
}

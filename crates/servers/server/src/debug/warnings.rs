//! Finds the last warnings and errors in a server's output.

/// The number of warnings that a report shows for each server.
const SHOWN_WARNINGS: usize = 3;

/// Patterns that mark a warning or error. The word `error` alone is not enough, because ordinary
/// lines use it, for example as a field name.
const LEVELS: [&str; 23] = [
    "WARN",
    "ERROR",
    "FATAL",
    "SEVERE",
    "[WRN]",
    "[ERR]",
    "[Warning]",
    "[warn",
    "[error]",
    "warning:",
    "level=warn",
    "level=error",
    r#""level":"warn"#,
    r#""level":"error"#,
    // MongoDB
    r#""s":"W""#,
    r#""s":"E""#,
    // etcd 3.4
    " W | ",
    " E | ",
    " C | ",
    // Tarantool
    " W> ",
    " E> ",
    " F> ",
    // Redis
    " # ",
];

/// Returns the last warning and error lines, in order.
pub(crate) fn last(output: &str) -> Vec<String> {
    let is_warning = |line: &&str| LEVELS.iter().any(|level| line.contains(level));

    let mut warnings = Vec::new();
    for line in output.lines().rev().filter(is_warning).take(SHOWN_WARNINGS) {
        // Keep escape sequences from reaching the terminal.
        warnings.push(line.replace(|c: char| c.is_control() && c != '\t', "\u{fffd}"));
    }

    warnings.reverse();
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_warnings_are_found() {
        let output = "WARN the disk is slow\n\
                      {\"level\":\"warn\",\"msg\":\"no leader\"}\n\
                      {\"level\":\"info\",\"error\":null}\n\
                      12:M 01 Jan 10:00:00.000 # \x1b[31mCluster state changed\n\
                      [7] [ERR] the stream is lost\n\
                      12:M 01 Jan 10:00:00.000 * Ready";

        let expected = [
            r#"{"level":"warn","msg":"no leader"}"#,
            "12:M 01 Jan 10:00:00.000 # \u{fffd}[31mCluster state changed",
            "[7] [ERR] the stream is lost",
        ];
        assert_eq!(last(output), expected);
    }
}

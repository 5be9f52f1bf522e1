//! Finds the line of the output that says why a server ended.

use regex_lite::Regex;

/// Texts that mark the line with the cause, the most specific one first.
const MARKS: [&str; 6] = [
    "==> ",
    "panicked at",
    "Assertion",
    "assert",
    "panic",
    "Segmentation fault",
];

/// The maximum number of lines between a logged exception and the end that it explains.
const MAX_LINES_AFTER_EXCEPTION: usize = 3;

/// The reason why a server ended.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Cause {
    /// The index of the line.
    pub line: usize,
    /// The cause without the time and the process id. It is the same for equal causes.
    pub text: String,
    /// Whether no line has a known mark.
    pub is_guess: bool,
}

/// Returns the cause in the lines of a server, or `None` if there are no lines.
pub(crate) fn find(lines: &[&str]) -> Option<Cause> {
    let known = |line, text| Cause {
        line,
        text,
        is_guess: false,
    };

    // The stacks that follow these lines contain words such as `panic`, so they come first.
    for start in (0..lines.len()).rev() {
        let rest = &lines[start..];
        if let Some(text) = go_cause(rest).or_else(|| java_cause(rest)) {
            return Some(known(start, text));
        }
    }

    for mark in MARKS {
        for (index, line) in lines.iter().enumerate().rev() {
            // Redis marks a failed assertion with an arrow. Consul starts ordinary lines with it.
            if let Some(start) = line.find(mark).filter(|start| *start > 0 || mark != "==> ") {
                return Some(known(index, line[start..].to_owned()));
            }
        }
    }

    if let Some((line, text)) = logged_exception(lines) {
        return Some(known(line, text));
    }

    // No line has a known mark. The best guess is the last error, or else the last line.
    let last_line = lines.len().checked_sub(1)?;
    let last_error = lines.iter().rposition(|line| {
        let line = line.to_lowercase();
        line.contains("error") || line.contains("fatal")
    });
    let line = last_error.unwrap_or(last_line);

    // The line can contain ports or counts, which must not make equal causes different.
    let text = lines[line].trim_start_matches(|c: char| !c.is_alphabetic());
    Some(Cause {
        line,
        text: without_hashes(text).replace(|c: char| c.is_ascii_digit(), "#"),
        is_guess: true,
    })
}

/// Replaces long hexadecimal words, such as the IDs of nodes. Their letters differ, too.
fn without_hashes(text: &str) -> String {
    let hash = Regex::new(r"\b[0-9a-f]{16,}\b").expect("the pattern is valid");
    hash.replace_all(text, "#").into_owned()
}

/// Returns the cause if the lines begin with the crash of a Go program.
fn go_cause(lines: &[&str]) -> Option<String> {
    let first = lines[0];
    if !first.starts_with("panic: ") && !first.starts_with("fatal error: ") {
        return None;
    }

    // The messages of the runtime are the same everywhere, so the function tells them apart.
    let mut text = without_numbers(first);
    let stack = lines
        .iter()
        .skip_while(|line| !line.starts_with("goroutine "));
    let mut functions = stack.filter_map(|line| Some(line.strip_suffix(')')?.rsplit_once('(')?.0));
    if first.starts_with("panic: runtime error: ")
        && let Some(function) =
            functions.find(|name| *name != "panic" && !name.starts_with("runtime."))
    {
        text += &format!(" in {function}");
    }
    Some(text)
}

/// Returns the cause if the lines begin with an uncaught exception or the crash of a JVM.
fn java_cause(lines: &[&str]) -> Option<String> {
    if let Some(rest) = lines[0].strip_prefix("Exception in thread \"") {
        let exception = without_numbers(rest.split_once("\" ")?.1);
        let frame = lines.get(1).and_then(|line| line.strip_prefix("\tat "));
        return Some(match frame.and_then(|frame| frame.split_once('(')) {
            Some((method, _)) => format!("{exception} in {method}"),
            None => exception,
        });
    }

    if !lines[0].starts_with("# A fatal error has been detected by the Java Runtime Environment") {
        return None;
    }

    // The first line names the signal or the internal error, followed by addresses and ids.
    let banner = lines[1..].iter().map_while(|line| line.strip_prefix('#'));
    let mut banner = banner.map(str::trim).filter(|line| !line.is_empty());
    let error = banner.next()?.split(',').next()?.split(" at pc=").next()?;

    let mut text = format!("the JVM crashed with {error}");
    if let Some(frame) = banner
        .skip_while(|line| *line != "Problematic frame:")
        .nth(1)
    {
        let words: Vec<&str> = frame.split_whitespace().skip(1).collect();
        text += &format!(" in {}", without_numbers(&words.join(" ")));
    }
    Some(text)
}

/// Returns the line and the text of the root cause, if the lines end soon after a Java exception.
///
/// A server may log the exception and then exit. Its last error is then the same for all causes.
fn logged_exception(lines: &[&str]) -> Option<(usize, String)> {
    // The root cause comes last. Its first frame follows it.
    let is_first_frame = |pair: &[&str]| !pair[0].starts_with('\t') && pair[1].starts_with("\tat ");
    let line = lines.windows(2).rposition(is_first_frame)?;
    let exception = without_numbers(lines[line].trim_start_matches("Caused by: "));

    let rest = &lines[line + 1..];
    let stack = rest.iter().take_while(|line| line.starts_with('\t'));
    let (stack, after) = rest.split_at(stack.count());
    if after.len() > MAX_LINES_AFTER_EXCEPTION {
        return None;
    }

    // Methods of the standard library have a module, as in `java.base/java.io.File.delete`.
    let frames = stack.iter().filter_map(|line| line.strip_prefix("\tat "));
    let mut methods = frames.filter_map(|frame| Some(frame.split_once('(')?.0));
    let method = methods.find(|method| !method.starts_with("java."))?;
    Some((line, format!("{exception} in {method}")))
}

/// Replaces each number by `#`, including hexadecimal addresses and ids.
fn without_numbers(text: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric();

    let mut result = String::new();
    for part in text.split_inclusive(is_separator) {
        let word = part.trim_end_matches(is_separator);
        let is_number = word.contains(|c: char| c.is_ascii_digit())
            && word.chars().all(|c| c.is_ascii_hexdigit() || c == 'x');

        result += if is_number { "#" } else { word };
        result += &part[word.len()..];
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_cause(output: &str, line: usize, text: &str) {
        let cause = find(&output.lines().collect::<Vec<_>>()).unwrap();
        assert_eq!((cause.line, cause.text.as_str()), (line, text));
    }

    #[test]
    fn a_banner_with_an_arrow_is_no_cause() {
        let output = "==> Starting agent...
[ERROR] agent: no node ID
[INFO] agent: exit";
        assert_cause(output, 1, "ERROR] agent: no node ID");
    }

    #[test]
    fn the_cause_is_the_line_with_the_assertion() {
        let output = "12:M 01 Jan # === ASSERTION FAILED ===\n\
                      12:M 01 Jan # ==> log.c:7 'x' is not true\n\
                      12:M bye";
        assert_cause(output, 1, "==> log.c:7 'x' is not true");
        assert_cause("12: An Error: port 71\n13: bye", 0, "An Error: port ##");
        assert_cause("12: done", 0, "done");
        assert_cause("added 780b9f67209f95cdb891 (n1)", 0, "added # (n#)");
        assert_eq!(find(&[]), None);
    }

    #[test]
    fn the_cause_of_go_comes_before_its_stack() {
        let stack = "goroutine 7 [running]:\n\
                     panic({0x4a1c20?, 0xc000012345?})\n\
                     \t/usr/lib/go/src/runtime/panic.go:791 +0x132\n\
                     main.(*log).assertTerm(0xc000010000, 0x5)\n\
                     \t/src/main.go:12 +0x1d";
        for (first, cause) in [
            (
                "panic: runtime error: index out of range [15] with length 3",
                "panic: runtime error: index out of range [#] with length # in \
                 main.(*log).assertTerm",
            ),
            ("panic: no member 8e9e05c52164694d", "panic: no member #"),
            (
                "fatal error: concurrent map writes",
                "fatal error: concurrent map writes",
            ),
        ] {
            assert_cause(&format!("ready\n{first}\n{stack}"), 1, cause);
        }
    }

    #[test]
    fn a_logged_exception_is_the_cause_if_the_server_exits_soon() {
        let output = "ERROR could not start\n\
                      java.lang.RuntimeException: no data\n\
                      \tat Main.main(Main.java:3)\n\
                      Caused by: java.io.EOFException\n\
                      \tat java.base/java.io.DataInputStream.readInt(DataInputStream.java:386)\n\
                      \tat Log.read(Log.java:7)\n\
                      \t... 1 more\n\
                      ERROR exit with code 1";
        assert_cause(output, 3, "java.io.EOFException in Log.read");

        let later = format!("{output}\nready\nleading\nERROR no quorum");
        assert_cause(&later, 10, "ERROR no quorum");

        let without_cause = "java.lang.IllegalStateException: gap at 7\n\
                             \tat Log.read(Log.java:7)\n\
                             \tat Main.main(Main.java:3)\n\
                             ERROR exit with code 1";
        let cause = "java.lang.IllegalStateException: gap at # in Log.read";
        assert_cause(without_cause, 0, cause);
    }

    #[test]
    fn the_cause_of_java_has_no_thread_and_no_address() {
        let exception = "ready\n\
                         Exception in thread \"pool-1\" java.lang.IllegalStateException: term 12\n\
                         \tat Log.assertTerm(Log.java:7)\n\
                         \tat Main.main(Main.java:3)";
        assert_cause(
            exception,
            1,
            "java.lang.IllegalStateException: term # in Log.assertTerm",
        );

        let crash = "#\n\
                     # A fatal error has been detected by the Java Runtime Environment:\n\
                     #\n\
                     #  SIGSEGV (0xb) at pc=0x0000500ffe9c1b24, pid=1100, tid=1101\n\
                     #\n\
                     # Problematic frame:\n\
                     # V  [libjvm.so+0xe7c1b4]  Unsafe_PutInt+0x124\n\
                     #\n\
                     # An error report file with more information is saved as:";
        assert_cause(
            crash,
            1,
            "the JVM crashed with SIGSEGV (0xb) in [libjvm.so+#] Unsafe_PutInt+#",
        );
    }
}

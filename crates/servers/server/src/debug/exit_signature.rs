//! Finds the output line that explains a server's exit when there is no crash report.

use modelfuzz_core::without_numbers;
use regex_lite::Regex;

use super::crash_report::{go_function, in_function};

/// Strings that mark the relevant line, most specific first.
const MARKS: [&str; 5] = ["==> ", "Assertion", "assert", "panic", "Segmentation fault"];

/// The maximum number of lines between a logged exception and the exit that it explains.
const MAX_LINES_AFTER_EXCEPTION: usize = 3;

/// The maximum number of lines between an error and the exit that it explains. Indented stack trace
/// lines do not count.
const MAX_LINES_AFTER_ERROR: usize = 20;

/// The maximum number of atoms in an Erlang signature. An exit reason can include process state.
const MAX_ATOMS: usize = 8;

/// The messages that MySQL, MariaDB and Galera print before terminating.
const MYSQL_ENDS: [&str; 3] = ["[ERROR] Aborting", "d got signal ", "d: Terminated."];

/// The maximum number of lines that a server prints while it stops after a fatal error.
const MAX_LINES_OF_SHUTDOWN: usize = 150;

/// The ways in which logs mark a fatal line without the words `error` and `fatal`.
const FATAL_LEVELS: [&str; 6] = [
    " F> ",
    "\"s\":\"F\"",
    "[FTL]",
    "CRITICAL",
    "[crit]",
    "[emerg]",
];

/// Why a server terminated.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ExitSignature {
    /// The index of the line.
    pub line: usize,
    /// The message without its timestamp and process ID, so that it is stable across executions.
    pub text: String,
    /// Whether no line has a known marker.
    pub is_guess: bool,
}

/// Extracts the signature from a server's output, or returns `None` if there is no output.
pub(crate) fn find(lines: &[&str]) -> Option<ExitSignature> {
    let known = |line, text| ExitSignature {
        line,
        text,
        is_guess: false,
    };

    // Check these Go lines first, because the stack traces after them contain words such as
    // `panic`.
    if let Some(line) = lines.iter().rposition(|line| is_go_panic(line)) {
        let message = without_numbers(lines[line]);
        let function = go_function(&lines[line..]);
        return Some(known(line, in_function(message, function)));
    }

    if let Some((line, term)) = erlang_exit(lines) {
        return Some(known(line, erlang_reason(&term)?));
    }

    if let Some((line, text)) = python_exception(lines) {
        return Some(known(line, text));
    }

    for mark in MARKS {
        for (index, line) in lines.iter().enumerate().rev() {
            let mut starts = line.match_indices(mark).map(|(start, _)| start);
            if let Some(start) = starts.find(|start| marks_failure(line, *start)) {
                return Some(known(index, line[start..].to_owned()));
            }
        }
    }

    if let Some((line, text)) = logged_exception(lines) {
        return Some(known(line, text));
    }

    if let Some(signature) = first_error_of_mysql(lines) {
        return Some(signature);
    }

    // No line has a known marker, so fall back to the last error, then to the last line.
    let last_line = lines.len().checked_sub(1)?;
    let line = last_error(lines).unwrap_or(last_line);

    let message = json_message(lines[line]);
    let text = message.as_deref().unwrap_or(lines[line]);

    // Ports and counts in the line must not affect the signature.
    let text = without_timestamp(text).trim_start_matches(|c: char| !c.is_alphabetic());
    Some(ExitSignature {
        line,
        text: without_hashes(text).replace(|c: char| c.is_ascii_digit(), "#"),
        is_guess: true,
    })
}

/// Returns whether the lines show a Go panic, or end with a Python traceback.
pub(crate) fn is_uncaught_error(lines: &[&str]) -> bool {
    lines.iter().any(|line| is_go_panic(line)) || python_exception(lines).is_some()
}

fn is_go_panic(line: &str) -> bool {
    line.starts_with("panic: ") || line.starts_with("fatal error: ")
}

/// Removes the start of a log line up to the end of its timestamp, unless words come before it.
fn without_timestamp(line: &str) -> &str {
    // A single letter is the `T` of ISO 8601, a glog level or a Redis role.
    const PATTERN: &str = concat!(
        r"^([^A-Za-z]|[A-Z][^A-Za-z]|time=|ts=|Mon|Tue|Wed|Thu|Fri|Sat|Sun",
        r"|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)*?",
        r"\d:\d\d:\d\d([.,]\d+)?(Z| UTC| GMT| AM\b| PM\b)?",
    );

    let timestamp = Regex::new(PATTERN).expect("the pattern is valid");
    timestamp
        .find(line)
        .map_or(line, |found| &line[found.end()..])
}

/// Returns whether the marker at the given byte offset indicates a failure.
///
/// Servers also print their settings and paths, whose names can contain a marker.
fn marks_failure(line: &str, start: usize) -> bool {
    let (before, marked) = line.split_at(start);

    // Redis marks a failed assertion with an arrow. Consul starts ordinary lines with it.
    if marked.starts_with("==> ") {
        return start > 0;
    }

    let after = marked.trim_start_matches(char::is_alphabetic);
    if after.starts_with('(') {
        return true;
    }

    let name_continues = after
        .strip_prefix(['.', '_', '-', '/'])
        .is_some_and(|rest| rest.starts_with(char::is_alphanumeric));
    let is_in_name = name_continues || before.ends_with(['_', '-', '/']);
    !is_in_name && !after.trim_start().starts_with('=')
}

/// Returns the message and error from a JSON log line, without its timestamp or stack trace.
fn json_message(line: &str) -> Option<String> {
    let record: serde_json::Value = serde_json::from_str(line).ok()?;
    let message = record["msg"].as_str().or(record["message"].as_str())?;

    // MongoDB's messages are generic, with the details in this field.
    if record.get("attr").is_some() {
        return None;
    }

    match record["error"].as_str() {
        Some(error) => Some(format!("{message}: {error}")),
        None => Some(message.to_owned()),
    }
}

/// Returns the line and exit term of an Erlang process that brought down its node.
fn erlang_exit(lines: &[&str]) -> Option<(usize, String)> {
    for (index, line) in lines.iter().enumerate().rev() {
        if let Some(term) = line.strip_prefix("Kernel pid terminated") {
            return Some((index, term.to_owned()));
        }
    }

    // This final line gives no reason, so take it from the last crash report.
    let is_end = |line: &&str| line.starts_with("Runtime terminating during boot (terminating)");
    let end = lines.iter().rposition(is_end)?;
    let (start, column) = (0..end)
        .rev()
        .find_map(|index| Some((index, lines[index].find("exception exit: ")?)))?;

    // Each line of the report begins with the same time and level.
    let parts = lines[start..end]
        .iter()
        .filter_map(|line| line.get(column..));
    let parts = parts
        .map(str::trim)
        .take_while(|part| !part.starts_with("in function"));
    Some((start, parts.collect()))
}

/// Extracts the reason and function from an Erlang term.
///
/// The term has thousands of characters, with the supervisors and their settings.
fn erlang_reason(term: &str) -> Option<String> {
    // The first frame of the stack follows the reason, as in `[{dets,open,2,[{file,...`.
    let frame = Regex::new(r",\[\{(\w+),([\w'/-]+),\d+,\[\{file,").expect("the pattern is valid");
    let reason = frame.split(term).next()?;
    let reason = reason.rsplit("failed_to_start_child").next()?;
    let function = frame
        .captures(term)
        .map(|parts| format!("{}:{}", &parts[1], &parts[2]));

    // Keep only atoms, because paths, numbers and node names vary.
    let is_atom = |word: &&str| {
        word.starts_with(|c: char| c.is_ascii_lowercase())
            && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let atoms = reason.split([',', '{', '}', '[', ']']).filter(is_atom);
    let atoms = Vec::from_iter(atoms.take(MAX_ATOMS)).join(" ");
    Some(in_function(atoms, function.as_deref()))
}

/// Returns the line and the text of an exception that terminated Python's main thread.
///
/// Other threads may log further errors before the process exits.
fn python_exception(lines: &[&str]) -> Option<(usize, String)> {
    // The stack of a caught exception begins at its handler.
    let is_start =
        |pair: &[&str]| pair[0].starts_with("Traceback") && pair[1].ends_with("in <module>");
    let start = lines.windows(2).rposition(is_start)? + 1;
    let line = start
        + lines[start..]
            .iter()
            .position(|line| !line.starts_with(' '))?;
    if lines.len() - line - 1 > MAX_LINES_AFTER_EXCEPTION {
        return None;
    }

    let frame = lines[start..line]
        .iter()
        .rfind(|line| line.starts_with("  File "))?;
    let function = frame.rsplit(", in ").next();
    Some((line, in_function(without_numbers(lines[line]), function)))
}

/// Returns the error that triggered a MySQL or MariaDB shutdown. The later errors and the signal
/// report are common to many failures.
fn first_error_of_mysql(lines: &[&str]) -> Option<ExitSignature> {
    let is_end = |line: &&str| MYSQL_ENDS.iter().any(|end| line.contains(end));
    let end = lines.iter().rposition(is_end)?;

    (end.saturating_sub(MAX_LINES_OF_SHUTDOWN)..=end).find_map(|line| {
        let (_, error) = lines[line].split_once("[ERROR] ")?;
        Some(ExitSignature {
            line,
            text: without_numbers(error),
            is_guess: true,
        })
    })
}

/// Returns the index of the last error line, unless the server carried on after it.
fn last_error(lines: &[&str]) -> Option<usize> {
    let mut later_lines = 0;
    for (index, line) in lines.iter().enumerate().rev() {
        let lowercase = line.to_lowercase();
        let is_fatal = FATAL_LEVELS.iter().any(|level| line.contains(level));
        if is_fatal || lowercase.contains("error") || lowercase.contains("fatal") {
            return Some(index);
        }

        later_lines += usize::from(!line.starts_with(char::is_whitespace));
        if later_lines > MAX_LINES_AFTER_ERROR {
            break;
        }
    }
    None
}

/// Masks long hexadecimal words such as node IDs, whose letters vary as well as their digits.
pub(super) fn without_hashes(text: &str) -> String {
    let hash = Regex::new(r"\b[0-9a-f]{16,}\b").expect("the pattern is valid");
    hash.replace_all(text, "#").into_owned()
}

/// Returns the line and the text of the root cause, if the lines end soon after a Java exception.
///
/// A server that logs the exception and exits prints the same final error whatever the cause.
fn logged_exception(lines: &[&str]) -> Option<(usize, String)> {
    // The root cause comes last. Its first frame follows it.
    let is_first_frame = |pair: &[&str]| !pair[0].starts_with('\t') && pair[1].starts_with("\tat ");
    let line = lines.windows(2).rposition(is_first_frame)?;
    let exception = without_numbers(lines[line].trim_start_matches("Caused by: "));

    let rest = &lines[line + 1..];
    let stack = rest.iter().take_while(|line| line.starts_with('\t'));
    let (stack, after) = rest.split_at(stack.count());

    // The log line comes before the outermost exception.
    let is_inner = |line: &&&str| line.starts_with('\t') || line.starts_with("Caused by: ");
    let logged = lines[..=line].iter().rev().skip_while(is_inner).nth(1);
    let limit = if logged.is_some_and(|line| line.to_lowercase().contains("fatal")) {
        MAX_LINES_OF_SHUTDOWN
    } else {
        MAX_LINES_AFTER_EXCEPTION
    };
    if after.len() > limit {
        return None;
    }

    // Standard library methods have a module prefix, as in `java.base/java.io.File.delete`.
    let frames = stack.iter().filter_map(|line| line.strip_prefix("\tat "));
    let mut methods = frames.filter_map(|frame| Some(frame.split_once('(')?.0));
    let method = methods.find(|method| !method.starts_with("java."))?;
    Some((line, format!("{exception} in {method}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_signature(output: &str, line: usize, text: &str) {
        let signature = find(&output.lines().collect::<Vec<_>>()).unwrap();
        assert_eq!((signature.line, signature.text.as_str()), (line, text));
    }

    #[test]
    fn an_error_that_the_server_has_survived_is_not_a_signature() {
        let error = "main E> SocketError: connection refused\n";
        let fatal = "main F> can't initialize storage";
        assert_signature(&format!("{error}{fatal}"), 1, fatal);

        let work = "ready\n".repeat(30);
        assert_signature(&format!("{error}{work}no space"), 31, "no space");

        let stack = "  in a function\n".repeat(30);
        assert_signature(&format!("{error}{stack}"), 0, error.trim_end());
    }

    #[test]
    fn an_erlang_signature_has_the_reason_and_the_function() {
        for path in ["/n1/queues/meta", "/n2/users/meta"] {
            let output = r#"Kernel pid terminated (application_controller) ("{start_failure,app,"#
                .to_owned()
                + "{failed_to_start_child,top,{shutdown,{failed_to_start_child,log,"
                + &r#"{{badmatch,{bad_file,app@n1,7,\"PATH\"}},"#.replace("PATH", path)
                + r#"[{log,init,1,[{file,\"log.erl\"},{line,5}]},{proc_lib,init_p,3,[{file,"#
                + "\nCrash dump is being written";
            assert_signature(&output, 0, "log badmatch bad_file in log:init");
        }

        let without_stack = r#"Kernel pid terminated (controller) ("{failure,app,{rpc,down}}")"#;
        assert_signature(without_stack, 0, "failure app rpc down");
    }

    #[test]
    fn an_erlang_signature_can_be_in_a_report_with_several_lines() {
        let report = r#"exception exit: survived
exception exit: {shutdown,
                 {failed_to_start_child,log,
                  {{badmatch,
                    {bad_file,"/n1/meta"}},
                   [{log,init,1,
                     [{file,"log.erl"},{line,5}]}]}}}
  in function application_master:init/4"#;

        for prefix in ["", "22:14:09 [error] <0.251.0>   "] {
            let lines = Vec::from_iter(report.lines().map(|line| format!("{prefix}{line}")));
            let output = lines.join("\n") + "\nRuntime terminating during boot (terminating)";
            assert_signature(&output, 1, "log badmatch bad_file in log:init");
        }
    }

    #[test]
    fn an_uncaught_python_exception_outranks_later_errors() {
        let output = "Traceback (most recent call last):
  File \"main.py\", line 6, in <module>
    main()
  File \"store.py\", line 9, in connect
    raise Unreachable(port)
store.Unreachable: port 2379
ERROR: the watch has ended";
        assert_signature(output, 5, "store.Unreachable: port # in connect");

        let caught = output.replace("<module>", "retry");
        assert_signature(&caught, 6, "ERROR: the watch has ended");
    }

    #[test]
    fn a_mysql_signature_is_the_first_error_before_shutdown() {
        let notes = |count| "[Note] closing\n".repeat(count);
        let start = format!("[ERROR] survived\n{}", notes(200));

        for end in [
            "[ERROR] Aborting\n[ERROR] the destructor failed",
            "[ERROR] mariadbd got signal 6 ;\nWriting a core file",
            "[Note] mariadbd: Terminated.",
        ] {
            let output = format!("{start}12:00 [ERROR] bad log 7\n{}{end}", notes(40));
            assert_signature(&output, 201, "bad log #");
        }
    }

    #[test]
    fn a_setting_or_a_path_with_a_mark_is_not_a_signature() {
        for line in [
            "\tsasl.assertion.file = null",
            "enableAssertions=true",
            "panic = abort",
            "panic_on_error: false",
            r#"{"no-panic":true}"#,
            "class path: /lib/assertj.jar",
        ] {
            assert_signature(&format!("{line}\nERROR no space"), 1, "ERROR no space");
        }

        for (start, signature) in [
            ("FAILED my_", "assert(a == b)"),
            ("assert.c: ", "assertion failed"),
            ("java.lang.", "AssertionError: no leader"),
            ("the thread has ", "panicked."),
        ] {
            assert_signature(&format!("{start}{signature}\nERROR exit"), 0, signature);
        }
    }

    #[test]
    fn a_fatal_exception_is_the_signature_after_a_long_shutdown() {
        let output = "ERROR fatal exception during the start\n\
                      java.lang.RuntimeException: no data\n\
                      \tat Main.main(Main.java:3)\n\
                      Caused by: java.io.EOFException\n\
                      \tat Log.read(Log.java:7)\n"
            .to_owned()
            + &"stopping\n".repeat(60);

        assert_signature(&output, 3, "java.io.EOFException in Log.read");
        assert_signature(&output.replace("fatal", "an"), 64, "stopping");
    }

    #[test]
    fn the_signature_in_json_is_the_message_with_its_error() {
        let line = r#"{"level":"fatal","msg":"bad log 7","error":"too short","stack":"main.go"}"#;
        assert_signature(line, 0, "bad log #: too short");
        assert_signature(r#"{"s":"F","message":"no space"}"#, 0, "no space");

        let with_details = r#"{"msg":"Failed","attr":{"file":"log"}}"#;
        assert_signature(with_details, 0, &with_details[2..]);
    }

    #[test]
    fn a_signature_does_not_begin_with_a_timestamp() {
        for timestamp in [
            "    2023-11-14T22:13:20.123Z",
            "2023-11-14T22:13:20+01:00",
            "2023-11-14 22:13:20.123 UTC [1100]",
            "1100:M 14 Nov 2023 22:13:20.123 #",
            "Tue Nov 14 22:13:20 2023",
            "F1114 22:13:20.123456",
            "time=\"2023-11-14T22:13:20Z\"",
        ] {
            assert_signature(&format!("{timestamp} no node ID"), 0, "no node ID");
        }
        assert_signature("lease ended at 22:13:20", 0, "lease ended at ##:##:##");
    }

    #[test]
    fn a_banner_with_an_arrow_is_not_a_signature() {
        let output = "==> Starting agent...
[ERROR] agent: no node ID
[INFO] agent: exit";
        assert_signature(output, 1, "ERROR] agent: no node ID");
    }

    #[test]
    fn the_signature_is_the_line_with_the_assertion() {
        let output = "12:M 01 Jan # === ASSERTION FAILED ===\n\
                      12:M 01 Jan # ==> log.c:7 'x' is not true\n\
                      12:M bye";
        assert_signature(output, 1, "==> log.c:7 'x' is not true");
        assert_signature("12: An Error: port 71\n13: bye", 0, "An Error: port ##");
        assert_signature("12: done", 0, "done");
        assert_signature("added 780b9f67209f95cdb891 (n1)", 0, "added # (n#)");
        assert_eq!(find(&[]), None);
    }

    #[test]
    fn a_go_signature_has_the_message_and_the_function() {
        let stack = "goroutine 7 [running]:\n\
                     panic({0x4a1c20?, 0xc000012345?})\n\
                     \t/usr/lib/go/src/runtime/panic.go:791 +0x132\n\
                     go.uber.org/zap.(*Logger).Panic(0xc000010000)\n\
                     \t/src/zap/logger.go:285 +0x51\n\
                     main.(*log).assertTerm(0xc000010000, 0x5)\n\
                     \t/src/main.go:12 +0x1d";
        for (first, signature) in [
            ("panic: no member 8e9e05c52164694d", "panic: no member #"),
            ("fatal error: no space", "fatal error: no space"),
        ] {
            let signature = format!("{signature} in main.(*log).assertTerm");
            assert_signature(&format!("ready\n{first}\n{stack}"), 1, &signature);
        }
    }

    #[test]
    fn a_logged_exception_is_the_signature_if_the_server_exits_soon() {
        let output = "ERROR could not start\n\
                      java.lang.RuntimeException: no data\n\
                      \tat Main.main(Main.java:3)\n\
                      Caused by: java.io.EOFException\n\
                      \tat java.base/java.io.DataInputStream.readInt(DataInputStream.java:386)\n\
                      \tat Log.read(Log.java:7)\n\
                      \t... 1 more\n\
                      ERROR exit with code 1";
        assert_signature(output, 3, "java.io.EOFException in Log.read");

        let later = format!("{output}\nready\nleading\nERROR no quorum");
        assert_signature(&later, 10, "ERROR no quorum");

        let without_cause = "java.lang.IllegalStateException: gap at 7\n\
                             \tat Log.read(Log.java:7)\n\
                             \tat Main.main(Main.java:3)\n\
                             ERROR exit with code 1";
        let signature = "java.lang.IllegalStateException: gap at # in Log.read";
        assert_signature(without_cause, 0, signature);
    }
}

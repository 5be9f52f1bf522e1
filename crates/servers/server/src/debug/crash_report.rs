//! Recognises crash reports in server output.
//!
//! Runtimes and sanitizers print these reports. No server prints them on purpose, so a report is a
//! failure, even if the process keeps running or its disk has failed.

use modelfuzz_core::without_numbers;
use regex_lite::Regex;

use super::exit_signature::{ExitSignature, without_hashes};

/// The maximum number of lines that [`find`] needs to recognise a report. Later lines only refine
/// the signature.
pub(crate) const RECOGNISED_LINES: usize = 5;

/// The first line of every report contains at least one of these strings.
const MARKERS: [&str; 9] = [
    "runtime error: ",
    "fatal error",
    "anic",
    "PANIC",
    "SIG",
    "DATA RACE",
    "Sanitizer: ",
    "xception in thread",
    "] died",
];

/// Prefixes of the messages that Go prints after `runtime error: `.
const GO_RUNTIME_ERRORS: [&str; 14] = [
    "invalid memory address",
    "index out of range",
    "slice bounds out of range",
    "integer divide by zero",
    "integer overflow",
    "floating point error",
    "negative shift amount",
    "hash of unhashable type",
    "comparing uncomparable type",
    "cannot convert slice",
    "makeslice: ",
    "growslice: ",
    "unsafe.",
    "range function ",
];

/// Prefixes of the Go runtime errors that lack the words `runtime error`.
const GO_PLAIN_ERRORS: [&str; 9] = [
    "assignment to entry in nil map",
    "interface conversion: ",
    "close of closed channel",
    "close of nil channel",
    "send on closed channel",
    "makechan: size out of range",
    "panic called with nil argument",
    "sync: negative WaitGroup counter",
    "sync: WaitGroup ",
];

/// Prefixes that Go uses when reporting a fault in C code.
const GO_SIGNALS: [&str; 4] = ["SIGSEGV: ", "SIGBUS: ", "SIGILL: ", "SIGFPE: "];

/// Substrings that identify frames that belong to a sanitizer or to the C library.
const SANITIZER_FRAMES: [&str; 9] = [
    "__interceptor_",
    "__asan",
    "__tsan",
    "__sanitizer",
    "libsanitizer",
    "compiler-rt",
    "libasan",
    "libtsan",
    "libc.so",
];

/// Returns false if the text cannot contain a report. This check is much faster than [`find`].
pub(crate) fn is_possible(text: &str) -> bool {
    MARKERS.iter().any(|marker| text.contains(marker))
}

/// Returns the first report in the given non-empty lines. The signature is a noun phrase, such as
/// `a panic at log.rs:7: no entry`. Java exceptions that satisfy `is_expected` are skipped.
pub(crate) fn find(
    lines: &[&str],
    is_expected: &mut dyn FnMut(&str) -> bool,
) -> Option<ExitSignature> {
    // A JSON log puts the whole report on one line.
    let mut parts = Vec::new();
    let mut line_of_part = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        for part in line.split(r"\n").filter(|part| !part.is_empty()) {
            parts.push(part);
            line_of_part.push(index);
        }
    }

    for (start, line) in line_of_part.into_iter().enumerate() {
        let rest = &parts[start..];
        let text = go_error(rest)
            .or_else(|| rust_panic(rest))
            .or_else(|| data_race(rest))
            .or_else(|| sanitizer_error(rest))
            .or_else(|| undefined_behaviour(rest[0]))
            .or_else(|| uncaught_exception(rest, is_expected))
            .or_else(|| jvm_crash(rest));

        if let Some(text) = text {
            assert!(is_possible(rest[0]), "each report has a marker");
            return Some(ExitSignature {
                line,
                text,
                is_guess: false,
            });
        }
    }
    None
}

/// Returns whether a line begins a runtime's report that an uncaught error has ended a thread or
/// task. This covers Python, the JVM, Rust and Ruby, whose processes survive such an error.
pub(crate) fn is_thread_death(line: &str) -> bool {
    line.starts_with("Exception in thread ")
        || line.contains("Task exception was never retrieved")
        || line.starts_with("thread '") && line.contains(" panicked at ")
        || line.starts_with("#<Thread:") && line.contains(" terminated with exception")
}

/// Returns the line that names the error, given non-empty lines that begin with a
/// [thread death](is_thread_death). Unrelated log lines may follow the report.
pub(crate) fn thread_error<'a>(lines: &[&'a str]) -> Option<&'a str> {
    // The JVM names the exception in the title.
    if lines[0].starts_with("Exception in thread \"") {
        return Some(lines[0]);
    }

    // Python names it after an indented traceback. In a chain, the last exception is the uncaught one.
    let links = ["During handling of the above", "The above exception was"];
    let is_link = |line: &str| links.iter().any(|link| line.starts_with(link));
    let is_traceback = |line: &str| line.starts_with(' ') || line.starts_with("Traceback (");
    let is_task = |line: &str| line.starts_with("future: ");

    let rest = lines[1..].iter().copied();
    let mut rest = rest.filter(|line| !is_traceback(line) && !is_task(line));
    let mut error = rest.next()?;
    while rest.next().is_some_and(is_link) {
        error = rest.next()?;
    }
    Some(error)
}

/// Returns a message without the parts that differ between executions.
fn stable(message: &str) -> String {
    // In a line of JSON, other fields follow the message.
    let end = [r#"",""#, r#""}"#].map(|end| message.find(end));
    let message = &message[..end.into_iter().flatten().min().unwrap_or(message.len())];

    without_numbers(&without_hashes(message.trim()))
}

/// Appends a function name to a signature, to tell apart failures with the same generic message.
pub(super) fn in_function(text: String, function: Option<&str>) -> String {
    match function {
        Some(function) => format!("{text} in {function}"),
        None => text,
    }
}

/// Strips a leading tab, which may be JSON-escaped.
fn after_tab(line: &str) -> Option<&str> {
    line.strip_prefix('\t').or(line.strip_prefix(r"\t"))
}

/// Returns the signature if the lines begin with a Go runtime error. The program may have recovered
/// from the error, as `net/http` does.
fn go_error(lines: &[&str]) -> Option<String> {
    let message = go_panic_message(lines[0]).or_else(|| go_fatal_message(lines))?;
    let message = message.split('"').next()?.split(" [recovered").next()?;

    let text = format!("a runtime error: {}", stable(message));
    Some(in_function(text, go_function(lines)))
}

/// Returns the message of a panic raised by the runtime rather than the program.
fn go_panic_message(line: &str) -> Option<&str> {
    if let Some((_, message)) = line.split_once("runtime error: ") {
        let mut errors = GO_RUNTIME_ERRORS.iter();
        if line.starts_with("panic: runtime error: ") || errors.any(|e| message.starts_with(e)) {
            return Some(message);
        }
    }

    if !line.contains("panic") && !line.contains("Panic") && !line.contains("PANIC") {
        return None;
    }
    let start = GO_PLAIN_ERRORS.iter().find_map(|error| line.find(error))?;
    Some(&line[start..])
}

/// Returns the message of an error from which a Go program cannot recover.
fn go_fatal_message<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let is_signal = GO_SIGNALS.iter().any(|start| lines[0].starts_with(start));
    if is_signal && lines.get(1)?.starts_with("PC=") {
        return Some(lines[0]);
    }

    // Other programs print the same words before they exit on purpose, but they print no goroutine.
    let message = lines[0].strip_prefix("fatal error: ")?;
    let mut next = lines.iter().take(RECOGNISED_LINES);
    let has_stack = next.any(|line| is_goroutine(line) || *line == "runtime stack:");
    has_stack.then_some(message)
}

/// Returns whether a line is a stack trace header, such as `goroutine 7 [running]:`.
fn is_goroutine(line: &str) -> bool {
    line.ends_with("]:") && line.contains("goroutine ")
}

/// Returns the application function in which the report's first goroutine failed.
pub(super) fn go_function<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let title = lines.iter().position(|line| is_goroutine(line))?;

    // Each frame has a line with the call, and a line with the file.
    let mut functions = Vec::new();
    for frame in lines[title + 1..].as_chunks::<2>().0 {
        match (frame[0].rsplit_once('('), after_tab(frame[1])) {
            (Some((function, _)), Some(_)) => functions.push(function),
            _ => break,
        }
    }

    // The functions above `panic` only handle the error.
    let panic = functions.iter().rposition(|name| *name == "panic");
    let is_own = |name: &&str| {
        // These packages panic because of their callers.
        let packages = [
            "runtime.",
            "internal/",
            "sync.",
            "time.",
            "log.",
            "go.uber.org/zap",
        ];
        !packages.iter().any(|package| name.starts_with(package))
    };
    let first = panic.map_or(0, |panic| panic + 1);
    functions[first..].iter().copied().find(is_own)
}

/// Returns the signature if the lines begin with a Rust panic or stack overflow.
fn rust_panic(lines: &[&str]) -> Option<String> {
    if let Some(message) = lines[0].strip_prefix("fatal runtime error: ") {
        return Some(format!("a runtime error: {}", stable(message)));
    }

    let (_, rest) = lines[0].split_once("panicked at ")?;
    let (place, message) = match rest.strip_prefix('\'') {
        // Before Rust 1.73, the message came first. If it has several lines, the location comes
        // later.
        Some(quoted) => match quoted.rsplit_once('\'') {
            Some((message, place)) => (file_and_line(place), message),
            None => (None, quoted),
        },
        None => {
            let message = lines.get(1).filter(|_| rest.ends_with(':'));
            (Some(file_and_line(rest)?), *message.unwrap_or(&""))
        }
    };

    let mut text = "a panic".to_owned();
    if let Some(place) = place {
        text += &format!(" at {place}");
    }
    if !message.is_empty() {
        text += &format!(": {}", stable(message));
    }
    Some(text)
}

/// Returns `log.rs:7` for a string containing `src/log.rs:7:5`. The directory differs between
/// machines.
fn file_and_line(text: &str) -> Option<&str> {
    let place = Regex::new(r"[\w.+-]+\.[A-Za-z+]+:\d+").expect("the pattern is valid");
    Some(place.find(text)?.as_str())
}

/// Returns the signature if the lines begin with a Go or ThreadSanitizer data race report.
fn data_race(lines: &[&str]) -> Option<String> {
    let titles = ["WARNING: DATA RACE", "WARNING: ThreadSanitizer: data race"];
    if !titles.iter().any(|title| lines[0].contains(title)) {
        return None;
    }

    // Each of the two accesses has a header, such as `Read at 0xc000 by goroutine 7:`, and a stack.
    let is_access = |line: &str| line.contains(" at 0x") && line.contains(" by ");
    let accesses = (0..lines.len()).filter(|index| is_access(lines[*index]));
    let mut functions = Vec::new();
    for index in accesses.take(2) {
        let stack = &lines[index + 1..];
        let mut go_functions = stack.iter().map(|line| line.trim().strip_suffix("()"));
        let function = if lines[0].contains(titles[0]) {
            go_functions.find_map(|name| name.filter(|name| !name.starts_with("runtime.")))
        } else {
            sanitizer_function(stack)
        };
        functions.extend(function);
    }

    // The order of the accesses depends on the schedule.
    functions.sort_unstable();
    functions.dedup();
    let functions = (!functions.is_empty()).then(|| functions.join(" and "));
    Some(in_function("a data race".to_owned(), functions.as_deref()))
}

/// Returns the signature if the lines begin with an error such as `ERROR: AddressSanitizer: SEGV`.
fn sanitizer_error(lines: &[&str]) -> Option<String> {
    let (before, message) = lines[0].split_once("Sanitizer: ")?;
    let (_, name) = (before.split_once("ERROR: ")).or(before.split_once("WARNING: "))?;
    if !name.chars().all(|c| c.is_ascii_alphabetic()) {
        return None;
    }

    // Addresses and threads follow the error kind.
    let kind = message.split([':', '(']).next()?.split(" on ").next()?;
    let text = format!("{name}Sanitizer: {}", stable(kind));
    Some(in_function(text, sanitizer_function(lines)))
}

/// Returns the first application function in frames such as `#1 0x55d1 in store log.c:7`.
fn sanitizer_function<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let is_own = |line: &&str| !SANITIZER_FRAMES.iter().any(|part| line.contains(part));
    let frames = lines.iter().map(|line| line.trim_start());
    let frame = frames.filter(|line| line.starts_with('#')).find(is_own)?;

    // A frame without a symbol has only a file and an offset, in parentheses.
    let mut words = frame.split_whitespace().skip(1);
    let name = words.find(|word| *word != "in" && !word.starts_with("0x"))?;
    name.split(['(', ')']).find(|part| !part.is_empty())
}

/// Returns the signature of a line such as `log.c:7:5: runtime error: division by zero`.
fn undefined_behaviour(line: &str) -> Option<String> {
    let (before, message) = line.split_once(": runtime error: ")?;

    // Interpreters print similar lines for client scripts, but without a column.
    let (before, column) = before.rsplit_once(':')?;
    column.parse::<u32>().ok()?;
    let place = file_and_line(before.rsplit(' ').next()?)?;

    // The values follow a colon, and their signs can differ.
    let kind = stable(message.split(": ").next()?).replace("-#", "#");
    Some(format!("undefined behaviour at {place}: {kind}"))
}

/// Returns the signature if the lines begin with an uncaught Java exception.
fn uncaught_exception(lines: &[&str], is_expected: &mut dyn FnMut(&str) -> bool) -> Option<String> {
    let title = lines[0];
    let (exception, stack) = if let Some((_, rest)) = title.split_once("Exception in thread \"") {
        (rest.split_once("\" ")?.1, &lines[1..])
    } else if is_title_of_handler(title) && is_exception(lines.get(1)?) {
        (lines[1], &lines[2..])
    } else {
        return None;
    };

    if is_expected(title) || is_expected(exception) {
        return None;
    }

    // Standard library methods have a module prefix, as in `java.base/java.io.File.delete`. A
    // message can have several lines.
    let stack = stack.iter().map(|line| after_tab(line));
    let frames = stack.skip_while(Option::is_none).map_while(|frame| frame);
    let mut methods = frames.filter_map(|frame| frame.strip_prefix("at ")?.split('(').next());
    let method = methods.find(|name| !name.starts_with("java.") && !name.starts_with("jdk."));

    let text = format!("an uncaught exception: {}", stable(exception));
    Some(in_function(text, method))
}

/// Returns whether a line is a server's own replacement for the JVM's uncaught exception message.
fn is_title_of_handler(line: &str) -> bool {
    line.contains("ncaught exception in thread")
        || line.contains("Exception in thread ")
        || line.ends_with("] died") && line.contains("Thread[")
}

/// Returns whether a line begins with a class name, such as `java.io.IOException: full`.
fn is_exception(line: &str) -> bool {
    let name = line.split(':').next().unwrap_or(line);
    let is_name = |c: char| c.is_ascii_alphanumeric() || "._$".contains(c);
    name.starts_with(char::is_alphabetic) && name.contains('.') && name.chars().all(is_name)
}

/// Returns the signature if the lines begin with a JVM crash.
fn jvm_crash(lines: &[&str]) -> Option<String> {
    if !lines[0].starts_with("# A fatal error has been detected by the Java Runtime Environment") {
        return None;
    }

    // The first line names the signal or the internal error, followed by addresses and ids.
    let banner = lines[1..].iter().map_while(|line| line.strip_prefix('#'));
    let mut banner = banner.map(str::trim).filter(|line| !line.is_empty());
    let error = banner.next()?.split(',').next()?.split(" at pc=").next()?;

    let frame = banner
        .skip_while(|line| *line != "Problematic frame:")
        .nth(1);
    let function = frame.map(|frame| {
        let words: Vec<&str> = frame.split_whitespace().skip(1).collect();
        without_numbers(&words.join(" "))
    });
    let text = format!("JVM crash: {error}");
    Some(in_function(text, function.as_deref()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signature(output: &str) -> Option<String> {
        let lines: Vec<&str> = output.lines().filter(|line| !line.is_empty()).collect();
        find(&lines, &mut |_| false).map(|signature| signature.text)
    }

    #[track_caller]
    fn assert_signature(output: &str, expected: &str) {
        assert_eq!(signature(output).as_deref(), Some(expected));
    }

    const GO_STACK: &str = "goroutine 7 [running]:\n\
                            main.serve.func1()\n\
                            \t/src/main.go:30 +0x1d\n\
                            panic({0x4a1c20?, 0xc000012345?})\n\
                            \t/usr/lib/go/src/runtime/panic.go:791 +0x132\n\
                            runtime.panicmem(...)\n\
                            \t/usr/lib/go/src/runtime/panic.go:262\n\
                            main.(*log).term(0xc000010000, 0x5)\n\
                            \t/src/main.go:12 +0x1d";

    #[test]
    fn a_go_runtime_error_names_the_function_that_has_failed() {
        for (first, message) in [
            (
                "panic: runtime error: index out of range [15] with length 3 [recovered]",
                "index out of range [#] with length #",
            ),
            (
                "http: panic serving 127.0.0.1:4711: runtime error: integer divide by zero",
                "integer divide by zero",
            ),
            ("panic: close of closed channel", "close of closed channel"),
            (
                "fatal error: concurrent map writes",
                "concurrent map writes",
            ),
            (
                "SIGSEGV: segmentation violation\nPC=0x4711 m=0",
                "SIGSEGV: segmentation violation",
            ),
        ] {
            let output = format!("{first}\n\n{GO_STACK}");
            let expected = format!("a runtime error: {message} in main.(*log).term");
            assert_signature(&output, &expected);
        }
    }

    #[test]
    fn a_report_can_be_in_a_line_of_json() {
        let json = |text: &str| serde_json::json!({"msg": text, "time": 7}).to_string();

        assert_signature(
            &json(&format!(
                "runtime error: integer divide by zero\n{GO_STACK}"
            )),
            "a runtime error: integer divide by zero in main.(*log).term",
        );
        assert_signature(
            &json("panicked at src/log.rs:7:5:\nno entry"),
            "a panic at log.rs:7: no entry",
        );
    }

    #[test]
    fn deliberate_exits_and_ordinary_lines_are_not_reports() {
        for output in [
            &format!("panic: write wal: no space left on device\n{GO_STACK}"),
            "fatal error: the disk is full\nbye",
            "script.lua:7: runtime error: no such key",
            "the peer has panicked at 12:30",
            "==7==ERROR: AddressSanitizer failed to allocate 0x1000 bytes",
            "ERROR Unexpected exception\njava.io.IOException: reset\n\tat Peer.read(Peer.java:7)",
            "Uncaught exception in thread pools are logged\n12:30 ready",
        ] {
            assert_eq!(signature(output), None, "{output}");
        }
    }

    #[test]
    fn a_rust_panic_has_a_location_but_no_thread() {
        for output in [
            "thread 'worker-3' (1104) panicked at /home/me/src/log.rs:7:5:\nn2 lacks 0x1f",
            "thread 'main' panicked at 'n13 lacks 4', src/log.rs:7:5",
        ] {
            assert_signature(output, "a panic at log.rs:7: n# lacks #");
        }
        assert_signature(
            "fatal runtime error: stack overflow",
            "a runtime error: stack overflow",
        );
    }

    #[test]
    fn a_data_race_has_the_same_signature_for_both_orders() {
        let go = |first: &str, second: &str| {
            format!(
                "WARNING: DATA RACE\n\
                 Write at 0x00c000012345 by goroutine 7:\n  runtime.mapassign()\n      map.go:1\n  \
                 {first}()\n      /src/main.go:12 +0x1d\n\n\
                 Previous read at 0x00c000012345 by main goroutine:\n  {second}()\n      main.go:3"
            )
        };
        let c = |first: &str, second: &str| {
            format!(
                "WARNING: ThreadSanitizer: data race (pid=1100)\n  \
                 Write of size 4 at 0x5581 by thread T1:\n    #0 {first} log.c:7 (log+0x12)\n\n  \
                 Previous read of size 4 at 0x5581 by main thread:\n    \
                 #0 memcpy <null> (libtsan.so.2+0x5e)\n    #1 {second} log.c:9 (log+0x34)"
            )
        };

        for output in [
            go("get", "put"),
            go("put", "get"),
            c("get", "put"),
            c("put", "get"),
        ] {
            assert_signature(&output, "a data race in get and put");
        }
    }

    #[test]
    fn a_sanitizer_error_has_no_address() {
        assert_signature(
            "==1100==ERROR: AddressSanitizer: heap-use-after-free on address 0x6020 at pc 0x55\n\
             READ of size 1 at 0x6020 thread T0\n    \
             #0 0x7f12 in __interceptor_strlen ../libsanitizer/asan/common.inc:389\n    \
             #1 0x55d1 in Log::store(int) /src/log.cc:7",
            "AddressSanitizer: heap-use-after-free in Log::store",
        );
        assert_signature(
            "src/log.c:8:90: runtime error: signed integer overflow: 2147483647 + 1 cannot be",
            "undefined behaviour at log.c:8: signed integer overflow",
        );
    }

    #[test]
    fn a_java_exception_has_no_thread() {
        let exception = "java.lang.IllegalStateException: term 12\n\
                         \tat java.base/java.util.Objects.check(Objects.java:3)\n\
                         \tat Log.term(Log.java:7)\n\
                         \tat Main.main(Main.java:3)";

        for title in [
            "Exception in thread \"pool-1\" ",
            "ERROR Uncaught exception in thread 'pool-1':\n",
            "ERROR Thread Thread[pool-1,5,main] died\n",
        ] {
            let output = format!("{title}{exception}");
            assert_signature(
                &output,
                "an uncaught exception: java.lang.IllegalStateException: term # in Log.term",
            );

            let lines: Vec<&str> = output.lines().collect();
            for (pattern, is_allowed) in [("pool-", true), ("IllegalSt", true), ("Null", false)] {
                let found = find(&lines, &mut |line| line.contains(pattern));
                assert_eq!(found.is_none(), is_allowed, "{title} {pattern}");
            }
        }
    }

    #[test]
    fn a_jvm_crash_has_no_address() {
        assert_signature(
            "#\n\
             # A fatal error has been detected by the Java Runtime Environment:\n\
             #\n\
             #  SIGSEGV (0xb) at pc=0x0000500ffe9c1b24, pid=1100, tid=1101\n\
             #\n\
             # Problematic frame:\n\
             # V  [libjvm.so+0xe7c1b4]  Unsafe_PutInt+0x124\n\
             #\n\
             # An error report file with more information is saved as:",
            "JVM crash: SIGSEGV (0xb) in [libjvm.so+#] Unsafe_PutInt+#",
        );
    }

    #[test]
    fn a_dead_thread_differs_from_a_logged_error() {
        for line in [
            "Exception in thread Thread-2 (handle):",
            "Exception in thread \"pool-1\" java.lang.NullPointerException",
            "ERROR:asyncio:Task exception was never retrieved",
            "thread '<unnamed>' (12) panicked at src/main.rs:4:5:",
            "#<Thread:0x01 a.rb:1 run> terminated with exception (report_on_exception is true):",
        ] {
            assert!(is_thread_death(line), "{line}");
        }

        assert!(!is_thread_death("Traceback (most recent call last):"));
        assert!(!is_thread_death(
            "the server said: thread 'a' panicked at b"
        ));
    }

    #[test]
    fn the_error_of_a_dead_thread_is_neither_its_cause_nor_a_later_line() {
        let traceback = "Traceback (most recent call last):\n  File \"a.py\", line 1\n    f()";
        let link = "During handling of the above exception, another exception occurred:";

        for report in [
            &format!("Exception in thread a:\n{traceback}\nFatal"),
            &format!("Exception in thread a:\n{traceback}\nCause\n{link}\n{traceback}\nFatal"),
            &format!("Task exception was never retrieved\nfuture: <Task>\n{traceback}\nFatal"),
            "Exception in thread \"a\" Fatal\n\tat A.run(A.java:1)\nCaused by: Cause",
            "thread 'a' panicked at src/main.rs:4:5:\nFatal",
            "#<Thread:0x01 a.rb:1 run> terminated with exception:\na.rb:1:in 'f': no (Fatal)",
        ] {
            let text = format!("{report}\nretrying\n{traceback}\nLogged");
            let error = thread_error(&Vec::from_iter(text.lines())).unwrap();
            assert!(error.contains("Fatal"), "{error} in {report}");
        }
    }
}

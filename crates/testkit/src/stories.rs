//! Story files: golden tests that pair inputs with their expected output.
//!
//! A story is a sequence of paragraphs, which are separated by blank lines. Each paragraph contains
//! the input, a line `----`, and the expected output. Comments start with `#`.

use std::fmt::Write;
use std::fs;
use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};

/// Checks every story in the current package's `tests/stories/DIRECTORY`.
///
/// `new_run` is called once per file, and returns a function that maps each input to its output.
/// Set `UPDATE_STORIES=1` to overwrite the expected output with the actual output.
pub fn check_stories<F: FnMut(&str) -> String>(directory: &str, new_run: impl Fn() -> F) {
    // `cargo test` runs tests from the package root.
    let directory = Path::new("tests/stories").join(directory);
    let mut differences = Vec::new();
    let mut count = 0;

    for entry in fs::read_dir(&directory).unwrap() {
        let path = entry.unwrap().path();
        let expected = fs::read_to_string(&path).unwrap();
        let actual = run_story(&expected, new_run());
        count += 1;

        if actual != expected && update() {
            fs::write(&path, actual).unwrap();
        } else if actual != expected {
            differences.push(format!("{} has this output:\n{actual}", path.display()));
        }
    }

    assert!(count > 0, "{} contains no stories", directory.display());
    assert!(
        differences.is_empty(),
        "stories differ (UPDATE_STORIES=1 updates them):\n{}",
        differences.join("\n")
    );
}

/// Returns a story with the actual output.
fn run_story(story: &str, mut run: impl FnMut(&str) -> String) -> String {
    let mut paragraphs = Vec::new();

    for paragraph in story.split("\n\n").map(str::trim) {
        if let Some((input, _expected)) = paragraph.split_once("\n----") {
            let actual = format!("{input}\n----\n{}", run(input));
            paragraphs.push(format!("{}\n", actual.trim_end()));
        } else if !paragraph.is_empty() {
            // Without this check, a mistyped separator would turn a test into a comment.
            let is_comment = paragraph.lines().all(|line| line.starts_with('#'));
            assert!(is_comment, "this input has no line `----`:\n{paragraph}");
            paragraphs.push(format!("{paragraph}\n"));
        }
    }

    paragraphs.join("\n")
}

#[expect(
    clippy::disallowed_methods,
    reason = "the developer asks for updates with an environment variable"
)]
fn update() -> bool {
    std::env::var("UPDATE_STORIES").is_ok_and(|value| value == "1")
}

/// Checks a target's cluster stories.
///
/// An input `cluster NODES [BUG] [OPTION=VALUE]` starts a new cluster. Any other input is a
/// schedule for the current cluster, and the output is the applied choices with their events.
pub fn check_cluster_stories(target: &dyn Target) {
    let operations = target.profile(&target.defaults()).unwrap().operations;
    let format = &TextFormat::from(operations);

    check_stories("", || {
        let mut system: Option<Box<dyn System>> = None;
        move |input| match input.lines().find_map(|line| line.strip_prefix("cluster ")) {
            Some(line) => start(target, &mut system, line),
            None => apply(system.as_mut().unwrap().as_mut(), format, input),
        }
    });
}

fn start(target: &dyn Target, system: &mut Option<Box<dyn System>>, line: &str) -> String {
    let mut options = target.defaults();
    let mut words = line.split(' ');
    options.nodes = words.next().unwrap().parse().unwrap();

    for word in words {
        match word.split_once('=') {
            Some((option, value)) => {
                options.extra.insert(option.to_owned(), value.to_owned());
            }
            None => options.injected_bug = Some(word.to_owned()),
        }
    }

    match target.system(&options) {
        Ok(new) => {
            system.insert(new).reset(&mut Trace::new());
            String::new()
        }
        Err(message) => format!("error: {message}\n"),
    }
}

fn apply(system: &mut dyn System, format: &TextFormat, schedule: &str) -> String {
    let mut output = String::new();
    for choice in format.parse(schedule).unwrap().0 {
        let mut trace = Trace::new();
        match system.apply(choice, &mut trace) {
            Applied::Done(done) => writeln!(output, "{}", format.show(done)).unwrap(),
            Applied::Skipped => writeln!(output, "{}: skipped", format.show(choice)).unwrap(),
        }

        for event in &trace {
            writeln!(output, "  {}", event_line(event)).unwrap();
        }
    }
    output
}

fn event_line(event: &Event) -> String {
    if event.name == STATE_EVENT {
        return event.to_string();
    }

    let fields: Vec<String> = event
        .fields
        .iter()
        .map(|(name, value)| format!("{name} = {}", brief(value)))
        .collect();
    format!("{}({})", event.name, fields.join(", "))
}

/// Formats a value compactly, omitting the field names that all messages share.
fn brief(value: &Value) -> String {
    match value {
        Value::Record(fields) if fields.first().is_some_and(|(name, _)| name == "mtype") => {
            let [kind, term, source, dest, rest @ ..] = fields.as_slice() else {
                panic!("{value}")
            };
            let Value::Str(kind) = &kind.1 else {
                panic!("{value}")
            };

            // Strip the `m` prefix that every message field has.
            let rest: String = rest
                .iter()
                .map(|(name, value)| format!(" {}={}", &name[1..], brief(value)))
                .collect();
            format!(
                "{kind}[{}->{} {}={}{rest}]",
                source.1,
                dest.1,
                &term.0[1..],
                term.1
            )
        }
        Value::Record(fields) => fields
            .iter()
            .map(|(_, value)| brief(value))
            .collect::<Vec<_>>()
            .join(":"),
        Value::Seq(items) => format!(
            "<<{}>>",
            items.iter().map(brief).collect::<Vec<_>>().join(", ")
        ),
        Value::Set(items) => {
            let mut items: Vec<String> = items.iter().map(brief).collect();
            items.sort();
            format!("{{{}}}", items.join(", "))
        }
        other => other.to_string(),
    }
}

//! An execution as text: each choice with its messages, its events and the changes of the spec
//! state.

use modelfuzz_core::system::Moved;
use modelfuzz_tla::{shorten, state_changes};

use super::explanation::{Explanation, MAX_STABLE_STEPS, SeeAlso};
use super::recording::{RecordedEvent, ReplayStep, seconds};

const VERBOSE_HINT: &str = "; --format=verbose shows all";

/// Returns the steps of an execution and its failure as text.
pub fn text(explanation: &Explanation) -> String {
    print(explanation, false)
}

/// Returns the same text as [`text`], with all messages and with the lines that the nodes printed.
pub fn text_with_output(explanation: &Explanation) -> String {
    print(explanation, true)
}

fn print(explanation: &Explanation, shows_output: bool) -> String {
    let steps = &explanation.steps;
    let (schedule, stable) = steps.split_at(explanation.stable_start());

    let mut text = String::new();
    add_steps(explanation, schedule, shows_output, &mut text);
    if !stable.is_empty() {
        add_stable_phase(explanation, stable, shows_output, &mut text);
    }

    let printed: usize = steps.iter().map(|step| step.output.len()).sum();
    if printed > 0 && !shows_output {
        push_line!(
            text,
            "\nthe nodes printed {}; to see the output, replay with --format=verbose",
            lines_of_output(printed)
        );
    }

    match (&explanation.failure, &explanation.doubt) {
        (Some(failure), _) => text += &format!("\n{failure}"),
        (None, Some(doubt)) => push_line!(text, "\nunknown: {doubt}"),
        (None, None) => push_line!(
            text,
            "\nno failure in {}",
            counted(explanation.choices, "choice")
        ),
    }
    text
}

/// Adds the stable phase. It can have thousands of steps, so most are collapsed.
fn add_stable_phase(
    explanation: &Explanation,
    steps: &[ReplayStep],
    shows_all: bool,
    text: &mut String,
) {
    // Only a safety failure has a step to blame.
    let failure = explanation.failure.as_ref();
    if !shows_all && failure.is_none_or(|failure| failure.signature.needs_stable_phase()) {
        let until = match steps.iter().rev().find_map(|step| step.time) {
            Some(time) => format!(", until {}", seconds(time)),
            None => String::new(),
        };

        // If the system comes to a halt, its last steps often show why.
        let active = steps
            .iter()
            .rposition(ReplayStep::has_change)
            .map_or(0, |last| last + 1);
        if failure.is_some() && (1..=MAX_STABLE_STEPS).contains(&active) {
            push_line!(text, "the stable phase follows:");
            add_steps(explanation, &steps[..active], false, text);
            if active < steps.len() {
                let rest = counted(steps.len() - active, "more choice");
                push_line!(text, "      ({rest} without any change{until})");
            }
            return;
        }

        let hint = match explanation.see_also {
            SeeAlso::VerboseFormat => VERBOSE_HINT,
            SeeAlso::HtmlReport => "; see the HTML report",
            SeeAlso::Nothing => "",
        };
        push_line!(
            text,
            "the stable phase follows with {}{until}{hint}",
            counted(steps.len(), "choice")
        );
        return;
    }

    push_line!(text, "the stable phase follows:");
    let omitted = explanation.omitted();
    if shows_all || omitted.is_empty() {
        return add_steps(explanation, steps, shows_all, text);
    }

    let all = &explanation.steps;
    add_steps(
        explanation,
        &all[explanation.stable_start()..omitted.start],
        false,
        text,
    );
    push_line!(text, "      {}", more_choices(explanation));
    add_steps(explanation, &all[omitted.end..], false, text);
}

/// Returns the line that replaces the omitted steps.
pub(super) fn more_choices(explanation: &Explanation) -> String {
    // The HTML report omits the same steps.
    let hint = match explanation.see_also {
        SeeAlso::VerboseFormat => VERBOSE_HINT,
        SeeAlso::HtmlReport | SeeAlso::Nothing => "",
    };
    format!("({} more choices{hint})", explanation.omitted().len())
}

/// Returns a string such as `2 lines of output`.
pub(super) fn lines_of_output(count: usize) -> String {
    format!("{} of output", counted(count, "line"))
}

fn add_steps(
    explanation: &Explanation,
    steps: &[ReplayStep],
    shows_output: bool,
    text: &mut String,
) {
    for step in steps {
        if step.choice.is_some() {
            push_line!(text, "{:>4}. {}", step.number, step.title());
        }

        let mut receipts = match step.folded_messages() {
            Some(summary) if !shows_output => vec![(summary, false)],
            _ => receipts(explanation, step),
        }
        .into_iter();

        // If each delivery has a report, its spec steps follow it directly.
        let is_interleaved = step.events.iter().any(RecordedEvent::is_delivery_report);
        add_receipts(&mut receipts, is_interleaved, text);
        for line in &step.client_messages {
            push_line!(text, "       {line}");
        }

        if shows_output {
            for (node, line) in &step.output {
                push_line!(text, "       {}", explanation.output_line(*node, line));
            }
        }

        for event in explanation.shown_events(step) {
            add_event(explanation, event, shows_output, text);
            if event.is_delivery_report() {
                add_receipts(&mut receipts, true, text);
            }
        }
        add_receipts(&mut receipts, false, text);
    }
}

/// Adds the remaining receipts, or only those up to the next delivery.
fn add_receipts(
    receipts: &mut impl Iterator<Item = (String, bool)>,
    stops: bool,
    text: &mut String,
) {
    for (line, is_delivery) in receipts {
        push_line!(text, "       {line}");
        if stops && is_delivery {
            return;
        }
    }
}

/// Returns a line for each message that a step delivers or loses, and whether it delivers it.
fn receipts(explanation: &Explanation, step: &ReplayStep) -> Vec<(String, bool)> {
    let mut lines = Vec::new();
    for movement in &step.movements {
        let verb = match movement.what {
            Moved::Delivered => "receives",
            Moved::Lost => "does not receive",
            _ => continue,
        };
        if let Some(message) = explanation.message(movement.message) {
            let content = shorten(&message.content);
            let line = format!("{} {verb} {content}", message.to);
            lines.push((line, movement.what == Moved::Delivered));
        }
    }
    lines
}

fn add_event(
    explanation: &Explanation,
    recorded: &RecordedEvent,
    shows_all: bool,
    text: &mut String,
) {
    let mark = if recorded.event.after_sync {
        " (after sync)"
    } else {
        ""
    };
    if let Some(line) = explanation.event_text(recorded) {
        push_line!(text, "       {}{mark}", shorten(&line));
    }

    for (index, step) in recorded.steps.iter().enumerate() {
        if !shows_all && step.inferred.is_some() && step.before == step.after {
            continue;
        }

        if let Some(heading) = recorded.heading(index) {
            push_line!(text, "       {heading}");
        }

        for change in state_changes(&explanation.subject.variables, &step.before, &step.after) {
            push_line!(text, "         {}", shorten(&change));
        }
    }
}

/// Returns the spec states of an execution as a trace in the Informal Trace Format.
pub fn itf(explanation: &Explanation) -> String {
    let variables: Vec<&str> = explanation
        .subject
        .variables
        .iter()
        .map(|variable| variable.as_str())
        .collect();
    let (states, actions) = explanation.followed();

    format!(
        "{:#}\n",
        modelfuzz_spec::itf::trace(&variables, &states, &actions)
    )
}

/// Formats a count with a noun that has a regular plural, as in "1 choice" or "2 choices".
pub fn counted(count: usize, noun: &str) -> String {
    let suffix = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{suffix}")
}

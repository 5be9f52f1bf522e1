//! An execution as text: each choice with its messages, its events and the changes of the spec
//! state.

use modelfuzz_adapter::cluster::Moved;
use modelfuzz_engine::model::INTERNAL_ACTION;
use modelfuzz_tla::{shorten, state_changes};

use super::explanation::Explanation;
use super::recording::{RecordedEvent, ReplayStep};

/// The number of steps that the text shows at the start and at the end of the healing.
const HEALING_STEPS: usize = 12;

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
    let (schedule, healing) =
        steps.split_at(steps.partition_point(|step| step.number <= explanation.choices));

    let mut text = String::new();
    add_steps(explanation, schedule, shows_output, &mut text);
    if !healing.is_empty() {
        push_line!(text, "after the schedule, the cluster heals:");
    }

    // A cluster that does not recover takes thousands of steps.
    if healing.len() > 3 * HEALING_STEPS {
        let end = healing.len() - HEALING_STEPS;
        add_steps(
            explanation,
            &healing[..HEALING_STEPS],
            shows_output,
            &mut text,
        );
        push_line!(text, "      ({} more choices)", end - HEALING_STEPS);
        add_steps(explanation, &healing[end..], shows_output, &mut text);
    } else {
        add_steps(explanation, healing, shows_output, &mut text);
    }

    let printed: usize = steps.iter().map(|step| step.output.len()).sum();
    if printed > 0 && !shows_output {
        push_line!(
            text,
            "\nthe nodes printed {}; to see the output, replay with --format=verbose",
            lines_of_output(printed)
        );
    }

    match &explanation.failure {
        Some(failure) => text += &format!("\n{failure}"),
        None if explanation.is_undecided => push_line!(
            text,
            "\nunknown: the search for an order of the calls reached its limit\n\
             help: remove calls whose outcomes are unknown, or let `failed` match definite errors"
        ),
        None => push_line!(text, "\nno failure in {} choices", explanation.choices),
    }
    text
}

/// Returns a text such as `2 lines of output`.
pub(super) fn lines_of_output(count: usize) -> String {
    let noun = if count == 1 { "line" } else { "lines" };
    format!("{count} {noun} of output")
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

        match step.folded_messages() {
            Some(summary) if !shows_output => push_line!(text, "       {summary}"),
            _ => add_messages(explanation, step, text),
        }

        if shows_output {
            for (node, line) in &step.output {
                push_line!(text, "       {}", explanation.output_line(*node, line));
            }
        }

        for event in explanation.shown_events(step) {
            add_event(explanation, event, text);
        }
    }
}

fn add_messages(explanation: &Explanation, step: &ReplayStep, text: &mut String) {
    for movement in &step.movements {
        let verb = match movement.what {
            Moved::Delivered => "receives",
            Moved::Lost => "does not receive",
            _ => continue,
        };
        if let Some(message) = explanation.message(movement.message) {
            let content = shorten(&message.content);
            push_line!(text, "       {} {verb} {content}", message.to);
        }
    }
}

fn add_event(
    explanation: &Explanation,
    RecordedEvent { event, steps }: &RecordedEvent,
    text: &mut String,
) {
    let mark = if event.after_sync {
        " (after sync)"
    } else {
        ""
    };
    push_line!(
        text,
        "       {}{mark}",
        shorten(&explanation.event_text(event))
    );

    let mut is_first = true;
    for step in steps {
        if step.internal {
            push_line!(text, "       by the internal action {INTERNAL_ACTION}:");
        } else if is_first {
            is_first = false;
        } else {
            push_line!(text, "       or by another step of {}:", event.name);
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
        modelfuzz_tla::itf::trace(&variables, &states, &actions)
    )
}

//! An execution as text: each choice with its events and the changes of the spec state.

use modelfuzz_engine::model::INTERNAL_ACTION;
use modelfuzz_tla::{shorten, state_changes};

use super::explanation::Explanation;
use super::recording::RecordedEvent;

/// Returns the steps of an execution and its failure as text.
pub fn text(explanation: &Explanation) -> String {
    let mut text = String::new();
    for step in &explanation.steps {
        if step.choice.is_some() {
            push_line!(text, "{:>4}. {}", step.number, step.title());
        }
        for event in &step.events {
            add_event(explanation, event, &mut text);
        }
    }

    match &explanation.failure {
        Some(failure) => text += &format!("\n{failure}"),
        None => push_line!(text, "\nno failure in {} choices", explanation.choices),
    }
    text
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
    push_line!(text, "       {}{mark}", shorten(&event.to_string()));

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

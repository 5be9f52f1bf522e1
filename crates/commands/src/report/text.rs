//! An execution as text: each choice with its events and the changes of the spec state.

use std::fmt::Write;

use super::explanation::Explanation;
use super::recording::RecordedEvent;
use modelfuzz_engine::model::INTERNAL_ACTION;
use modelfuzz_tla::{shorten, state_changes};

/// Returns the steps of an execution and its failure as text.
pub fn text(explanation: &Explanation) -> String {
    let mut text = String::new();
    for step in &explanation.steps {
        // Writing to a string cannot fail.
        if step.choice.is_some() {
            let _ = writeln!(text, "{:>4}. {}", step.number, step.title());
        }
        step.events
            .iter()
            .for_each(|event| add_event(explanation, event, &mut text));
    }
    let _ = match &explanation.failure {
        Some(failure) => write!(text, "\n{failure}"),
        None => writeln!(text, "\nno failure in {} choices", explanation.choices),
    };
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
    let _ = writeln!(text, "       {}{mark}", shorten(&event.to_string()));
    let mut is_first = true;
    for step in steps {
        if step.internal {
            let _ = writeln!(text, "       by the internal action {INTERNAL_ACTION}:");
        } else if !std::mem::take(&mut is_first) {
            let _ = writeln!(text, "       or by another step of {}:", event.name);
        }
        for change in state_changes(&explanation.subject.variables, &step.before, &step.after) {
            let _ = writeln!(text, "         {}", shorten(&change));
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

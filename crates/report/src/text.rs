//! An execution as text: each choice with its messages, its events and the changes of the spec state.

use modelfuzz_adapter::cluster::Moved;
use modelfuzz_engine::model::INTERNAL_ACTION;
use modelfuzz_tla::{shorten, state_changes};

use super::explanation::Explanation;
use super::recording::{RecordedEvent, Step};

/// The number of steps that the text shows at the start and at the end of the healing.
const HEALING_STEPS: usize = 12;

/// Returns the steps of an execution and its failure as text.
pub fn text(explanation: &Explanation) -> String {
    let steps = &explanation.steps;
    let (schedule, healing) =
        steps.split_at(steps.partition_point(|step| step.number <= explanation.choices));

    let mut text = String::new();
    add_steps(explanation, schedule, &mut text);
    if !healing.is_empty() {
        push_line!(text, "after the schedule, the cluster heals:");
    }

    // A cluster that does not recover takes thousands of steps.
    if healing.len() > 3 * HEALING_STEPS {
        let end = healing.len() - HEALING_STEPS;
        add_steps(explanation, &healing[..HEALING_STEPS], &mut text);
        push_line!(text, "      ({} more choices)", end - HEALING_STEPS);
        add_steps(explanation, &healing[end..], &mut text);
    } else {
        add_steps(explanation, healing, &mut text);
    }

    match &explanation.failure {
        Some(failure) => text += &format!("\n{failure}"),
        None => push_line!(text, "\nno failure in {} choices", explanation.choices),
    }
    text
}

fn add_steps(explanation: &Explanation, steps: &[Step], text: &mut String) {
    for step in steps {
        if step.choice.is_some() {
            push_line!(text, "{:>4}. {}", step.number, step.title());
        }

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

        for event in &step.events {
            add_event(explanation, event, text);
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

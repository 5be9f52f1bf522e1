//! Summarises a step in one line: its calls, its main actions and the new values of the spec state.

use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_tla::State;
use modelfuzz_tla::value::Value;

use super::arrows::grouped;
use super::cut;
use crate::escape;
use crate::explanation::{Explanation, FollowedStep};
use crate::recording::ReplayStep;
use crate::text::{counted, lines_of_output};

/// The maximum number of calls, of actions and of new values in a summary.
const MAX_CALLS: usize = 2;
const MAX_ACTIONS: usize = 3;
const MAX_CHANGES: usize = 8;

/// The maximum width of a call or of a state report, in columns.
const MAX_COLUMNS: usize = 80;

/// The maximum length of a value in bytes. Longer values appear only in the records.
const MAX_VALUE_BYTES: usize = 32;

/// The maximum number of indices in a path such as `matchIndex[n1][n2]`.
const MAX_DEPTH: usize = 3;

/// Returns the summary of the step at this position as HTML. `followed` has its spec steps.
pub(super) fn summary(
    explanation: &Explanation,
    position: usize,
    followed: &[FollowedStep<'_>],
) -> String {
    let step = &explanation.steps[position];
    let mut html = String::new();

    if explanation.failure_at(position).is_some() {
        html += " <span class=\"failure\">failure</span>";
    }

    let calls = calls(explanation, step);
    add_list(&mut html, "call", &calls, MAX_CALLS);
    let actions = actions(explanation, step, followed);
    add_list(&mut html, "event", &actions, MAX_ACTIONS);

    let mut changes = match (followed.first(), followed.last()) {
        (Some(first), Some(last)) => new_values(explanation, &first.step.before, &last.step.after),
        _ => Vec::new(),
    };
    for recorded in &step.events {
        if recorded.event.name == STATE_EVENT
            && let Some(report) = explanation.event_text(recorded)
        {
            changes.push(cut(&report, MAX_COLUMNS));
        }
    }
    add_list(&mut html, "change", &changes, MAX_CHANGES);

    if !step.output.is_empty() {
        let output = lines_of_output(step.output.len());
        add_list(&mut html, "message", &[output], 1);
    }
    html
}

fn add_list(html: &mut String, class: &str, items: &[String], limit: usize) {
    if items.is_empty() {
        return;
    }

    let mut text = items[..items.len().min(limit)].join(", ");
    if items.len() > limit {
        text += ", …";
    }
    *html += &format!(" <span class=\"{class}\">{}</span>", escape(&text));
}

/// Describes the calls that have an outcome in a step, and then those that only begin.
fn calls(explanation: &Explanation, step: &ReplayStep) -> Vec<String> {
    let events = step.events.iter();
    let events = events.filter_map(|recorded| explanation.calls.describe(&recorded.event));

    let (mut answered, mut begun) = (Vec::new(), Vec::new());
    for (_, events) in grouped(events, |call| call.number) {
        let call = events.last().expect("a group is not empty");
        let request = cut(&call.request, MAX_COLUMNS / 2);
        match &call.outcome {
            Some(outcome) => answered.push(cut(&format!("{request} {outcome}"), MAX_COLUMNS)),
            None => begun.push(request),
        }
    }

    if begun.len() > MAX_CALLS {
        begun = vec![format!("{} begin", counted(begun.len(), "call"))];
    }
    answered.extend(begun);
    answered
}

/// Returns the actions that produce a step's new values. If there are none, the names of the step's
/// events take their place.
fn actions(
    explanation: &Explanation,
    step: &ReplayStep,
    followed: &[FollowedStep<'_>],
) -> Vec<String> {
    let mut names = Vec::new();
    for one in followed {
        // A step that waited for a disk sync says little about this choice.
        if !one.after_sync
            && !names.contains(&one.action)
            && !new_values(explanation, &one.step.before, &one.step.after).is_empty()
        {
            names.push(one.action);
        }
    }

    if names.is_empty() {
        for recorded in explanation.shown_events(step) {
            let event = &recorded.event;
            if event.name != STATE_EVENT && explanation.calls.describe(event).is_none() {
                names.push(&event.name);
            }

            let inferred = recorded.steps.iter().flat_map(|step| &step.inferred);
            names.extend(inferred.map(|(action, _)| action.as_str()));
        }
    }

    let distinct = grouped(names, |name| *name).into_iter();
    distinct.map(|(name, _)| name.to_owned()).collect()
}

/// Describes the short values that differ in `after`, such as `term[n1] = 2`.
fn new_values(explanation: &Explanation, before: &State, after: &State) -> Vec<String> {
    let values = before.values().iter().zip(after.values());

    let mut found = Vec::new();
    for (name, (old, new)) in explanation.subject.variables.iter().zip(values) {
        find_new_values(name.as_str(), 0, Some(old), new, &mut found);
    }

    // Deeply nested values tend to be bookkeeping, so they are the first to be cut off.
    found.sort_by_key(|(depth, _)| *depth);
    found.into_iter().map(|(_, text)| text).collect()
}

/// Adds the changed parts of the value at the path `place`, each with the depth of its path.
fn find_new_values(
    place: &str,
    depth: usize,
    old: Option<&Value>,
    new: &Value,
    found: &mut Vec<(usize, String)>,
) {
    // A state can be huge, and a summary shows only a few values.
    if old == Some(new) || found.len() >= 10 * MAX_CHANGES {
        return;
    }

    let is_sequence = matches!(new, Value::Seq(_));
    let domain = new.domain();
    let old_domain = old.and_then(Value::domain);
    let keeps_keys = match (&old_domain, &domain) {
        (Some(old), Some(new)) => old.iter().all(|key| new.contains(key)),
        _ => false,
    };

    if let Some(text) = short(new).filter(|_| is_sequence || !keeps_keys) {
        found.push((depth, format!("{place} = {text}")));
    } else if let Some(domain) = domain {
        if is_sequence && old_domain.as_ref() != Some(&domain) {
            found.push((depth, format!("Len({place}) = {}", domain.len())));
        } else if depth < MAX_DEPTH {
            for key in domain.iter() {
                let path = match (key, short(key)) {
                    (Value::Str(field), Some(_)) => format!("{place}.{field}"),
                    (_, Some(index)) => format!("{place}[{index}]"),
                    (_, None) => continue,
                };
                let old = old.and_then(|old| old.apply(key));
                let new = new.apply(key).expect("the key is in the domain");
                find_new_values(&path, depth + 1, old, new, found);
            }
        }
    }
}

/// Returns the text of a value, unless it is long or is a collection of records.
fn short(value: &Value) -> Option<String> {
    let text = value.brief(2 * MAX_VALUE_BYTES).to_string();
    let has_records = matches!(value, Value::Seq(_) | Value::Set(_)) && text.contains("|->");
    (text.len() <= MAX_VALUE_BYTES && !has_records).then_some(text)
}

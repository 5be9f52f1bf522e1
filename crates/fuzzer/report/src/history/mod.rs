//! Renders a rejected history for the HTML report: the false condition, the longest valid order,
//! and a timeline of each client's calls.

mod anomaly;
mod importance;
mod timeline;

use modelfuzz_history::{Blocked, Call, CallPart, Consistency, Explanation, Outcome, Variables};

use anomaly::add_anomaly;
use importance::times;
use timeline::TimeLine;

use crate::escape;

/// How many steps at the end of the order are initially visible.
const LAST_STEPS: usize = 8;

/// The maximum number of steps in the displayed order, and of calls on the extended timeline.
const MAX_CALLS: usize = 1000;

/// The character limit for a value shown next to the condition.
const MAX_VALUE: usize = 160;

/// Returns HTML that explains why no order of the calls is correct. The HTML has its own styles.
pub fn history_html(explanation: &Explanation) -> String {
    let mut html = format!(
        "<style>\n{}</style>\n<div class=\"history\">\n",
        include_str!("style.css")
    );

    if let Some(anomaly) = &explanation.anomaly {
        add_anomaly(anomaly, &mut html);
        if anomaly.kind.is_none() {
            add_columns(explanation, &mut html);
        }
    } else {
        add_columns(explanation, &mut html);
        add_time_lines(explanation, &mut html);
    }
    html + "</div>\n"
}

fn add_columns(explanation: &Explanation, html: &mut String) {
    push_line!(html, "<div class=\"columns\">");
    add_failure(explanation, html);
    add_order(explanation, html);
    push_line!(html, "</div>");
}

/// Adds the step that cannot come next, with the false condition and its values.
fn add_failure(explanation: &Explanation, html: &mut String) {
    let (first, others) = explanation
        .blocked
        .split_first()
        .expect("a step is blocked");
    let noun = if first.step.item.is_some() {
        "item"
    } else {
        "call"
    };
    push_line!(html, "<div>\n<h2>This {noun} cannot come next</h2>");

    let call = &explanation.calls[first.step.call];
    let text = step_text(call, first.step.item, None);
    push_line!(
        html,
        "<p class=\"blocked\">{}{}</p>",
        code(&text, 2 * MAX_VALUE),
        origin(call)
    );

    if let Some(position) = last_ended_before(explanation, first.step) {
        push_line!(
            html,
            "<p>It began after step {} of the order had ended.</p>",
            position + 1
        );
    }
    if !first.allowed.is_empty() {
        let allowed = code(&first.allowed.join(" or "), MAX_VALUE);
        push_line!(
            html,
            "<p>After the longest valid order, the spec allows {allowed}.</p>"
        );
    }
    add_condition(explanation, first, html);

    if !others.is_empty() {
        push_line!(
            html,
            "<details><summary>All other calls that could come next are also forbidden \
             ({})</summary>",
            others.len()
        );
        for other in others {
            let call = &explanation.calls[other.step.call];
            let text = code(&step_text(call, other.step.item, None), MAX_VALUE);
            let condition = code(&other.condition.text, MAX_VALUE);
            push_line!(html, "<p>{text}{} needs {condition}</p>", origin(call));
        }
        push_line!(html, "</details>");
    }
    push_line!(html, "</div>");
}

/// Returns the position of the last ordered call that ended before a call began. Linearizability
/// requires the call to come after it.
fn last_ended_before(explanation: &Explanation, step: CallPart) -> Option<usize> {
    if explanation.consistency != Consistency::Linearizable || step.item.is_some() {
        return None;
    }

    let (start, _) = times(explanation, step);
    explanation.order.iter().rposition(|earlier| {
        let (_, end) = times(explanation, earlier.step);
        earlier.step.item.is_none() && end.is_some_and(|end| end < start)
    })
}

fn add_condition(explanation: &Explanation, blocked: &Blocked, html: &mut String) {
    let condition = &blocked.condition;
    let action = escape(&blocked.action);
    let sentence = if blocked.is_invariant {
        format!("{action} violates this invariant")
    } else {
        format!("This condition of {action} is false")
    };
    let place = escape(&condition.place);
    push_line!(
        html,
        "<p>{sentence} <span class=\"note\">({place})</span>:</p>"
    );
    push_line!(
        html,
        "<p class=\"condition\">{}</p>",
        code(&condition.text, 2 * MAX_VALUE)
    );

    let mut values = condition.values.clone();
    for variable in state_before(explanation, explanation.order.len()) {
        if !values.contains(variable) {
            values.push(variable.clone());
        }
    }

    push_line!(html, "<div class=\"values\">");
    for (name, value) in &values {
        push_line!(
            html,
            "<div>{} = {}</div>",
            code(name, 60),
            code(value, MAX_VALUE)
        );
    }
    push_line!(html, "</div>");
}

/// Returns the state before the step of the order at this position.
fn state_before(explanation: &Explanation, position: usize) -> &Variables {
    match position.checked_sub(1) {
        Some(previous) => &explanation.order[previous].state,
        None => &explanation.initial,
    }
}

/// Adds the longest order. Only its last steps are initially visible.
fn add_order(explanation: &Explanation, html: &mut String) {
    push_line!(html, "<div>\n<h2>Longest valid order</h2>");

    let length = explanation.order.len();
    if length == 0 {
        push_line!(html, "<p>The spec allows no call in its initial state.</p>");
    }

    let visible = length.saturating_sub(LAST_STEPS);
    if visible > 0 {
        let first = length.saturating_sub(MAX_CALLS);
        push_line!(
            html,
            "<details><summary>Steps {} to {visible}</summary>",
            first + 1
        );
        for position in first..visible {
            add_ordered(explanation, position, html);
        }
        push_line!(html, "</details>");
    }

    for position in visible..length {
        add_ordered(explanation, position, html);
    }
    push_line!(html, "</div>");
}

/// Appends a step to the order, with the new values of the variables it changes.
fn add_ordered(explanation: &Explanation, position: usize, html: &mut String) {
    let ordered = &explanation.order[position];
    let before = state_before(explanation, position);

    let mut changes = Vec::new();
    for variable @ (name, value) in &ordered.state {
        if !before.contains(variable) {
            changes.push(format!("{name} = {value}"));
        }
    }

    push_line!(
        html,
        "<div class=\"ordered\"><b>{}</b>{}<span class=\"state\">{}</span></div>",
        position + 1,
        code(&label(explanation, ordered.step), 52),
        code(&changes.join(", "), 32)
    );
}

/// Adds a timeline that fits on the screen. If it lacks calls, a longer timeline follows.
fn add_time_lines(explanation: &Explanation, html: &mut String) {
    let calls = match &explanation.key {
        Some((name, value)) => format!("calls with {}", code(&format!("{name} = {value}"), 60)),
        None => "calls".to_owned(),
    };

    let near = TimeLine::around_failure(explanation);
    let total = explanation.calls.len();
    if near.is_complete() {
        push_line!(html, "<h2>The {calls}</h2>");
    } else {
        push_line!(
            html,
            "<h2>{} of {total} {calls}, around the failure</h2>",
            near.calls()
        );
    }
    near.add(html);

    let rule = match explanation.consistency {
        Consistency::Linearizable => "Each call must take effect at some point along its line.",
        Consistency::Sequential => {
            "Each client's calls must take effect in the order they were issued."
        }
        other => unreachable!("the report cannot explain {other:?}"),
    };
    push_line!(
        html,
        "<p class=\"note\">Time runs from left to right, not to scale. {rule} Numbers: position \
         in the longest valid order. Red: cannot come next. Dashed: the outcome is unknown, so \
         the call may take effect later or never. Dot: a stream item.</p>"
    );

    if !near.is_complete() {
        let long = TimeLine::long(explanation, MAX_CALLS);
        push_line!(
            html,
            "<details><summary>Extended timeline, with {} of {total} {calls}</summary>",
            long.calls()
        );
        long.add(html);
        push_line!(html, "</details>");
    }
}

/// Returns a string such as ` (call 7, on n1)`.
fn origin(call: &Call) -> String {
    let place = match (call.node, &call.client) {
        (Some(node), _) => format!(", on {node}"),
        (None, Some(client)) => format!(", client {}", cut(&client.to_string(), 40)),
        (None, None) => String::new(),
    };
    format!(
        " <span class=\"note\">(call {}{})</span>",
        call.number,
        escape(&place)
    )
}

/// Returns the text of a step without the key, which all calls share.
fn label(explanation: &Explanation, step: CallPart) -> String {
    let key = explanation.key.as_ref().map(|(name, _)| name.as_str());
    step_text(&explanation.calls[step.call], step.item, key)
}

/// Returns a string such as `get(key = "a") → 5`. The text omits the `hidden` argument.
fn step_text(call: &Call, item: Option<usize>, hidden: Option<&str>) -> String {
    if let Some(item) = item {
        return format!(
            "{} item {}: {}",
            call.operation,
            item + 1,
            call.items[item].value
        );
    }

    let mut shown = Call::new(call.number, call.operation.clone(), call.called);
    shown.arguments.clone_from(&call.arguments);
    shown.arguments.retain(|(name, _)| Some(&**name) != hidden);

    let request = shown.request();
    match &call.outcome {
        Outcome::Success(result) => format!("{request} → {result}"),
        Outcome::Failed(_) => format!("{request} failed"),
        Outcome::Open | Outcome::Unknown(_) => format!("{request} → ?"),
    }
}

/// Returns an element showing at most `limit` characters, with more in a tooltip.
fn code(text: &str, limit: usize) -> String {
    let short = escape(&cut(text, limit));
    format!(
        "<code title=\"{}\">{short}</code>",
        escape(&cut(text, 2000))
    )
}

/// Cuts the middle out of a long string. Logs and appended strings often differ only at their ends.
fn cut(text: &str, limit: usize) -> String {
    let length = text.chars().count();
    if length <= limit {
        return text.to_owned();
    }

    let start: String = text.chars().take(limit / 2).collect();
    let end: String = text.chars().skip(length + 1 - limit.div_ceil(2)).collect();
    format!("{start}…{end}")
}

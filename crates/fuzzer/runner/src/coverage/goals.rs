//! The table of goals.

use modelfuzz_conformance::failure::place;
use modelfuzz_conformance::planning::Goal;
use modelfuzz_engine::directed::GoalStatus;
use modelfuzz_report::Document;
use modelfuzz_tla::source::SourceMap;
use serde::Serialize;

/// One goal. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    /// The file, line and column.
    place: String,
    /// The action, or the user's predicate.
    operator: String,
    goal: String,
    status: &'static str,
}

pub(super) fn rows(mut goals: Vec<(Goal, GoalStatus)>, sources: &SourceMap) -> Vec<Row> {
    goals.sort_by_key(|(goal, _)| (goal.is_derived, goal.span));
    let row = |(goal, status): (Goal, GoalStatus)| Row {
        place: place(goal.span, sources),
        operator: goal.action.to_string(),
        goal: goal.text,
        status: match status {
            GoalStatus::Exercised => "exercised",
            GoalStatus::NotFollowed => "not followed",
            GoalStatus::NoWitness => "no witness",
        },
    };
    goals.into_iter().map(row).collect()
}

pub(super) fn add(goals: &[Row], document: &mut Document) {
    if goals.is_empty() {
        return;
    }

    document.heading("Goals");
    document.line(
        "A condition counts only where its value decides what the action does. A goal is not followed if a \
         simulation of the spec reaches it, but a sample of the states of these schedules does not.",
    );
    let cells = |row: &Row| {
        [&*row.place, &row.operator, &row.goal, row.status]
            .map(str::to_owned)
            .to_vec()
    };
    document.table(
        &["place", "operator", "goal", "status"],
        goals.iter().map(cells).collect(),
    );
}

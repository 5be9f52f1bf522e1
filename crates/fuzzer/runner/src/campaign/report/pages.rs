//! The HTML pages of a campaign's report.

use modelfuzz_report::{Block, Document, TextRow};
use modelfuzz_tla::shorten;

use super::Report;
use super::bugs::{Bug, Status};
use crate::plot::{Curve, Plot};
use crate::property_table;

/// The number of lost workers that the page lists. The JSON report has all.
const MAX_LOST_WORKERS: usize = 100;

/// Returns the main page.
pub(super) fn index(report: &Report) -> Document {
    let mut document = Document {
        title: format!("Campaign: {} {}", report.target, report.options.join(" ")),
        blocks: vec![Block::Line(report.summary())],
    };
    if !report.doubts.is_empty() {
        document.blocks.push(Block::Code(report.doubts.join("\n")));
    }
    for warning in &report.warnings {
        let line = format!("warning: {warning}");
        document.blocks.push(Block::Line(line));
    }

    property_table::add(&report.properties, &mut document);
    add_bugs(report, &mut document);
    add_coverage(report, &mut document);
    add_gaps(report, &mut document);
    add_lost_workers(report, &mut document);
    document
}

fn text_table(document: &mut Document, head: &[&str], rows: Vec<TextRow>) {
    let head = head.iter().map(|cell| (*cell).to_owned()).collect();
    document.blocks.push(Block::TextTable(head, rows));
}

fn plain_row(cells: Vec<String>) -> TextRow {
    TextRow {
        cells,
        ..TextRow::default()
    }
}

fn add_bugs(report: &Report, document: &mut Document) {
    document.heading("Bugs");
    if report.bugs.is_empty() {
        return document.line("No execution has failed.");
    }

    let rows = report.bugs.iter().map(|bug| TextRow {
        cells: vec![
            bug.status.label().to_owned(),
            shorten(&bug.title).into_owned(),
            bug.needs_text.clone(),
            bug.count_text.clone(),
        ],
        link: Some(bug.page.clone()),
        is_marked: bug.status == Status::New,
    });
    text_table(
        document,
        &["status", "bug", "trigger", "count"],
        rows.collect(),
    );
    document
        .blocks
        .extend(report.unfinished_text().map(Block::Line));
}

fn add_coverage(report: &Report, document: &mut Document) {
    document.heading("Coverage over time");

    let samples = report.growth.iter();
    let points = samples.map(|[millis, features]| (*millis as f64 / 60_000.0, *features as f64));
    let plot = Plot {
        x: "minutes of searching".to_owned(),
        y: "features".to_owned(),
        is_logarithmic: false,
        curves: vec![Curve {
            name: "all workers".to_owned(),
            points: points.collect(),
        }],
    };
    let caption = "The count starts again whenever the code or the options change".to_owned();
    document.blocks.push(Block::Figure(plot.svg(), caption));

    let mut rows = Vec::new();
    for (number, round) in (1_u64..).zip(&report.rounds) {
        let cells = [
            number,
            round.workers as u64,
            round.millis / 1000,
            round.executions,
            round.new_executions,
            round.features as u64,
            round.corpus as u64,
        ];
        rows.push(cells.iter().map(u64::to_string).collect());
    }
    let head = [
        "round",
        "workers",
        "seconds",
        "executions",
        "new executions",
        "features",
        "corpus",
    ];
    document.table(&head, rows);
}

fn add_gaps(report: &Report, document: &mut Document) {
    if !report.operations_without_success.is_empty() {
        document.heading("Operations that never succeeded");

        let rows = report.operations_without_success.iter().map(|operation| {
            let error = operation.error.clone().unwrap_or_default();
            plain_row(vec![
                operation.name.clone(),
                operation.called.to_string(),
                error,
            ])
        });
        text_table(
            document,
            &["operation", "calls", "a frequent error"],
            rows.collect(),
        );
    }

    if !report.actions_never_taken.is_empty() {
        document.heading("Spec actions that never occurred");
        document.line(report.actions_never_taken.join(", "));
    }
}

fn add_lost_workers(report: &Report, document: &mut Document) {
    document.heading("Lost workers");
    if report.lost_workers.is_empty() {
        return document.line("Every worker finished its round.");
    }

    document.line(format!(
        "Workers that did not finish their round: {}. Whatever they had written is merged.",
        report.lost_workers.len()
    ));
    let newest = report.lost_workers.iter().rev().take(MAX_LOST_WORKERS);
    let rows = newest.map(|worker| {
        let reason = shorten(&worker.reason.replace('\n', " ")).into_owned();
        plain_row(vec![
            worker.round.to_string(),
            worker.index.to_string(),
            reason,
        ])
    });
    text_table(document, &["round", "worker", "reason"], rows.collect());
}

/// Returns a bug's own page.
pub(super) fn bug(bug: &Bug) -> Document {
    let mut document = Document {
        title: shorten(&bug.title).into_owned(),
        blocks: vec![
            Block::Link("index.html".to_owned(), "Back to the campaign".to_owned()),
            Block::List(vec![
                format!("Status: {}", bug.status.label()),
                format!("Trigger: {}", bug.needs_text),
                format!("Count: {}", bug.count_text),
                format!(
                    "First seen in round {}, last in round {}",
                    bug.first_round, bug.last_round
                ),
            ]),
        ],
    };
    if bug.failures.len() > 1 {
        document.line(
            "These failures are probably one bug, because their schedules can be simplified to the \
             same trigger.",
        );
    }

    for failure in &bug.failures {
        document.heading(format!(
            "{}: {}",
            failure.status.label(),
            shorten(&failure.signature)
        ));
        for note in &failure.notes {
            document.line(note);
        }
        document
            .blocks
            .extend(failure.report.clone().map(Block::Code));

        let schedule = match &failure.schedule[..] {
            [] => "(no choices)".to_owned(),
            choices => choices.join("\n"),
        };
        document.blocks.push(Block::Code(schedule));
        document.line("To reproduce it, run this command where you started the campaign:");
        document.blocks.push(Block::Code(failure.replay.clone()));

        if let Some(page) = &failure.replay_page {
            let label = "The execution, step by step".to_owned();
            document.blocks.push(Block::Link(page.clone(), label));
        }
    }
    document
}

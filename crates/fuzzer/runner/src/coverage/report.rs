//! The coverage report and its rendering.

use std::collections::BTreeMap;

use modelfuzz_conformance::Model;
use modelfuzz_core::Target;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_engine::verdict::Ledger;
use modelfuzz_report::{Block, Document};
use serde::Serialize;

use super::functions::Functions;
use super::goals;
use super::library::Library;
use super::source::SourceCoverage;
use super::statistics::{Counts, Estimate, Variable};
use super::{Inputs, Measurements};
use crate::json::BlockedEntry;
use crate::log::Sample;
use crate::plot::{Curve, Plot};
use crate::property_table;

/// A coverage report. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// The target's name.
    pub target: String,
    /// The options that differ from the defaults.
    pub options: Vec<String>,
    /// Whether the schedules were random rather than read from a corpus.
    pub random: bool,
    /// The number of executions.
    pub executions: u64,
    /// The verdicts on properties and assertions.
    pub properties: Vec<property_table::Row>,
    /// Failure counts by signature.
    pub failures: BTreeMap<String, u64>,
    /// The steps per action and branch, unless the target has only an API spec.
    pub spec: Option<SourceCoverage>,
    /// The goals, if a search with these options has any.
    pub goals: Vec<goals::Row>,
    /// The functions of native servers, by package.
    pub functions: Functions,
    /// The functions of a library, by package.
    pub library: Library,
    /// The actions, events and choices that never occurred.
    pub gaps: Gaps,
    /// Event counts by name.
    pub events: BTreeMap<String, u64>,
    /// Expressions that are slow to evaluate, as `[location, source text]`.
    pub slow_parts: Vec<[String; 2]>,
    /// For each choice kind, how many choices did and did not take effect.
    pub choices: BTreeMap<String, (u64, u64)>,
    /// The spec states.
    pub states: Estimate,
    /// The steps between spec states.
    pub transitions: Estimate,
    /// The states of the API spec.
    pub api_states: Estimate,
    /// The number of distinct features.
    pub features: u64,
    /// The values that each spec variable took.
    pub variables: Vec<Variable>,
    /// Coverage growth, as `[executions, features]` samples.
    pub growth: Vec<[u64; 2]>,
    /// The log of a fuzz run.
    pub log: Vec<Sample>,
}

/// The actions, events and choices that never occurred.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Gaps {
    /// The actions that never occurred, each with the reason.
    pub blocked_actions: Vec<BlockedEntry>,
    /// Events that the target hides from the model, and that never occurred.
    pub events_never_seen: Vec<String>,
    /// Kinds of choices that never had an effect.
    pub choices_without_effect: Vec<String>,
}

impl Report {
    /// Combines the results of all executions.
    pub(super) fn new(
        target: &dyn Target,
        inputs: &Inputs,
        model: Option<&Model>,
        measured: Measurements,
        mut ledger: Ledger,
    ) -> Report {
        let Measurements {
            counts,
            coverage,
            failures,
            branches,
            growth,
        } = measured;
        for (signature, count) in &failures {
            ledger.add_failures(signature, *count);
        }

        let faults = target.description().faults;
        let choices = |kind: ChoiceKind| (faults.word(kind).to_owned(), counts.choices(kind));
        Report {
            target: target.name().to_owned(),
            options: inputs.settings.to_args(target),
            random: inputs.is_random,
            executions: inputs.count,
            properties: property_table::rows(&ledger),
            spec: model.map(|model| SourceCoverage::new(&branches, model.spec().sources())),
            goals: Vec::new(),
            functions: Functions::default(),
            library: Library::default(),
            gaps: Gaps::new(target, inputs, &counts),
            events: counts.events.clone(),
            slow_parts: model
                .into_iter()
                .flat_map(Model::slow_parts)
                .map(|part| [part.place, part.text])
                .collect(),
            choices: faults.all_kinds().map(choices).collect(),
            states: coverage.states.estimate(),
            transitions: coverage.transitions.estimate(),
            api_states: coverage.api_states.estimate(),
            features: growth.last().map_or(0, |[_, features]| *features),
            failures: failures
                .iter()
                .map(|(signature, count)| (signature.to_string(), *count))
                .collect(),
            variables: coverage.variables,
            growth,
            log: Vec::new(),
        }
    }

    /// Returns the report as a document.
    pub(crate) fn document(&self) -> Document {
        let schedules = if self.random {
            "random schedules"
        } else {
            "corpus schedules"
        };
        let options = self
            .options
            .iter()
            .map(|option| format!(" {option}"))
            .collect::<String>();
        let title = format!(
            "{}{options}: coverage of {} {schedules}",
            self.target, self.executions
        );
        let mut document = Document {
            title,
            blocks: Vec::new(),
        };

        property_table::add(&self.properties, &mut document);
        if !self.failures.is_empty() {
            document.heading("Failures");
            add_counts(["signature", "executions"], &self.failures, &mut document);
        }

        if let Some(spec) = &self.spec {
            spec.add_to(&mut document);
        }

        goals::add(&self.goals, &mut document);
        self.functions.add_to(&mut document);
        self.library.add_to(&mut document);
        self.gaps.add_to(&mut document);
        self.add_reached(&mut document);
        self.add_growth(&mut document);

        document.heading("Events by type");
        add_counts(["event", "times"], &self.events, &mut document);

        if !self.slow_parts.is_empty() {
            document.heading("Slow parts of the spec");
            document.line(
                "Steps that evaluate these expressions take several times as long as others.",
            );
            let parts = self
                .slow_parts
                .iter()
                .map(|[place, text]| format!("{place}: {text}"))
                .collect();
            document.blocks.push(Block::List(parts));
        }

        document.heading("Choices");
        let mut rows = Vec::new();
        for (kind, (done, skipped)) in &self.choices {
            rows.push(vec![kind.clone(), done.to_string(), skipped.to_string()]);
        }
        document.table(&["choice", "with an effect", "without an effect"], rows);

        document
    }

    fn add_reached(&self, document: &mut Document) {
        document.heading("Reached");
        document.line(format!(
            "The schedules reach {} features. Each feature represents a distinct kind of \
             situation.",
            self.features
        ));

        let head = [
            "",
            "seen",
            "in only one execution",
            "expected new per execution",
            "chance of a new one",
            "estimated minimum total",
        ];
        let mut rows = Vec::new();
        if !self.variables.is_empty() {
            rows.push(estimate_row("spec states", &self.states));
            rows.push(estimate_row("steps", &self.transitions));
        }
        if self.api_states.distinct > 0 {
            rows.push(estimate_row("API spec states", &self.api_states));
        }
        document.table(&head, rows);

        document.line(
            "The last three columns are estimates (Good-Turing, Chao2) for more schedules of the \
             same kind.",
        );
        if !self.random {
            document.line(
                "A corpus contains only schedules that reached something new, so these \
                 estimates overstate what a fuzz run's next schedule would find.",
            );
        }

        if self.variables.is_empty() {
            return;
        }

        let mut rows = Vec::new();
        for variable in &self.variables {
            let values: Vec<&str> = variable.values.iter().map(String::as_str).collect();
            rows.push(vec![
                variable.name.clone(),
                variable.distinct.to_string(),
                values.join(", "),
            ]);
        }
        document.table(&["variable", "distinct values", "values (if few)"], rows);
    }

    fn add_growth(&self, document: &mut Document) {
        add_plot("Coverage over these schedules", &self.growth, document);
        if self.log.is_empty() {
            return;
        }

        let points: Vec<[u64; 2]> = self
            .log
            .iter()
            .map(|sample| [sample.executions, sample.features])
            .collect();
        add_plot("Coverage during the logged run", &points, document);

        if let Some((executions, features)) = latest_growth(&self.log) {
            let rate = features as f64 * 1000.0 / executions as f64;
            document.line(format!(
                "The last {executions} executions of the logged run found {features} new \
                 features: {rate:.1} per thousand executions."
            ));
        }
    }
}

impl Gaps {
    fn new(target: &dyn Target, inputs: &Inputs, counts: &Counts) -> Gaps {
        let mut gaps = Gaps::default();
        for &event in &inputs.profile.ignored_events {
            if !counts.events.contains_key(event) {
                gaps.events_never_seen.push(event.to_owned());
            }
        }

        let unused = inputs.profile.not_drawn();
        let faults = target.description().faults;
        for kind in faults.all_kinds() {
            let (done, _) = counts.choices(kind);
            if done == 0 && !unused.contains(&kind) {
                gaps.choices_without_effect
                    .push(faults.word(kind).to_owned());
            }
        }

        gaps
    }

    fn add_to(&self, document: &mut Document) {
        let mut lines = Vec::from_iter(self.blocked_actions.iter().map(|it| it.message.clone()));
        for (label, names) in [
            (
                "ignored events that never occurred",
                &self.events_never_seen,
            ),
            (
                "choices that never took effect",
                &self.choices_without_effect,
            ),
        ] {
            if !names.is_empty() {
                lines.push(format!("{label}: {}", names.join(", ")));
            }
        }

        if !lines.is_empty() {
            document.heading("Not reached");
            document.blocks.push(Block::List(lines));
        }
    }
}

fn estimate_row(name: &str, estimate: &Estimate) -> Vec<String> {
    let number = |value: Option<f64>, digits: usize| match value {
        Some(value) => format!("{value:.digits$}"),
        None => "-".to_owned(),
    };

    vec![
        name.to_owned(),
        estimate.distinct.to_string(),
        estimate.once.to_string(),
        number(estimate.expected_new, 3),
        number(estimate.chance_of_new, 3),
        number(estimate.at_least, 0),
    ]
}

fn add_counts(head: [&str; 2], counts: &BTreeMap<String, u64>, document: &mut Document) {
    let rows = counts
        .iter()
        .map(|(name, count)| vec![name.clone(), count.to_string()]);
    document.table(&head, rows.collect());
}

/// Returns the number of executions and new features in roughly the last tenth of a run.
fn latest_growth(log: &[Sample]) -> Option<(u64, u64)> {
    let last = log.last()?;
    let before = log
        .iter()
        .rev()
        .find(|sample| sample.executions <= last.executions / 10 * 9)?;

    // A corrupt log may contain any numbers.
    let new_features = last.features.saturating_sub(before.features);
    Some((last.executions - before.executions, new_features))
}

/// Adds a chart of `[executions, features]` points.
fn add_plot(caption: &str, points: &[[u64; 2]], document: &mut Document) {
    let curves = vec![Curve {
        name: "features".to_owned(),
        points: points
            .iter()
            .map(|point| (point[0] as f64, point[1] as f64))
            .collect(),
    }];
    let plot = Plot {
        x: "executions".to_owned(),
        y: "seen".to_owned(),
        is_logarithmic: true,
        curves,
    };
    document
        .blocks
        .push(Block::Figure(plot.svg(), caption.to_owned()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_growth_at_the_end_of_a_log_is_computed() {
        let sample = |executions, features| Sample {
            executions,
            features,
            ..Sample::default()
        };
        let log = [
            sample(100, 50),
            sample(880, 90),
            sample(950, 95),
            sample(1000, 96),
        ];
        assert_eq!(latest_growth(&log), Some((120, 6)));
        assert_eq!(latest_growth(&log[..0]), None);
        assert_eq!(latest_growth(&log[..1]), None);
    }
}

//! `causality`: shows the choice after which a failure became likely.
//!
//! The command continues each prefix of a failing schedule with random choices, and counts how often
//! the failure follows. The rate jumps at the choice that did the damage, however late the symptom.

use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::search::{self, Search};
use modelfuzz_report::{Block, Document, Explanation, escape};
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::shorten;
use serde::Serialize;

use crate::input::Input;
use crate::plot::{Curve, Plot};
use crate::stored_failure::DOES_NOT_FAIL;
use crate::{
    Activity, CausalityArgs, CommandError, Console, Exit, Outcome, ReportFormat, Runner, output,
};

/// The default number of branches from each prefix, for fast and for slow systems.
const BRANCHES: u64 = 200;
const SLOW_BRANCHES: u64 = 20;

/// The minimum number of random choices in a branch.
const MIN_BRANCH_LENGTH: usize = 20;

/// The z-score from which a rise is unlikely to be chance, even among dozens of prefixes.
const MIN_SCORE: f64 = 3.0;

/// The number of output lines that the text format shows for a responsible choice.
const MAX_TEXT_LINES: usize = 20;

/// The result of the analysis. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
struct Analysis {
    signature: String,
    /// The number of branches from each prefix.
    branches: u64,
    /// The numbers of the choices at which the rate rises, counting from 1.
    responsible_choices: Vec<usize>,
    /// The number of the choice that fails, unless the failure is in the stable phase.
    failing_choice: Option<usize>,
    prefixes: Vec<Prefix>,
}

/// The branches after one choice.
#[derive(Debug, Serialize)]
struct Prefix {
    length: usize,
    last_choice: String,
    /// The number of branches that failed with the same signature.
    same_failures: u64,
    other_failures: u64,
    /// What the nodes printed during the last choice.
    output: Vec<String>,
}

/// Returns the default for `--runs`.
pub(crate) fn default_branches(runtime: Runtime) -> u64 {
    if runtime.is_slow() {
        SLOW_BRANCHES
    } else {
        BRANCHES
    }
}

/// Runs the command.
pub(crate) fn run(target: &dyn Target, args: &CausalityArgs, console: &mut Console<'_>) -> Outcome {
    let input = Input::read(target, &args.file, &args.execution, console)?;
    let out = output::check_out(args.out.as_deref())?;

    let activity = Activity::start("reproducing the failure");
    let mut runner = input.runner(target, console)?;
    let explanation = input.settings.explain(&mut runner, &input.schedule)?;
    drop(activity);

    let runtime = target.description().runtime;
    let branches = args.runs.unwrap_or(default_branches(runtime));
    let analysis = analyze(&input, &explanation, branches, args.seed, &mut runner)?;

    let text = match args.format {
        ReportFormat::Text => analysis.text(),
        ReportFormat::Html => analysis.document().html(),
        ReportFormat::Json => output::json(&analysis),
    };
    output::print_or_write(out, &text, console)?;
    Ok(Exit::Success)
}

fn analyze(
    input: &Input,
    explanation: &Explanation,
    branches: u64,
    seed: u64,
    runner: &mut Runner<'_>,
) -> Result<Analysis, CommandError> {
    let Some(failure) = &explanation.failure else {
        return Err(CommandError::usage(format!(
            "{} {DOES_NOT_FAIL}",
            input.path
        )));
    };
    let choices = failure.choices_of(&input.schedule);

    // A branch cannot change the configuration, so it is part of every prefix.
    let first = usize::from(matches!(choices.first(), Some(Choice::Configure(_))));
    let mut prefixes = Vec::from_iter(
        (first..=choices.len()).map(|length| Prefix::new(length, input, explanation)),
    );

    let signature = &failure.signature;
    count_failures(&mut prefixes, choices, signature, branches, seed, runner)?;

    // Every branch fails after the failing choice, which says nothing about its cause.
    let is_last_failing = !failure.is_in_stable_phase && !choices.is_empty();
    let open = &prefixes[..prefixes.len() - usize::from(is_last_failing)];
    let same = Vec::from_iter(open.iter().map(|prefix| prefix.same_failures));
    let all = Vec::from_iter(open.iter().map(Prefix::failures));

    // A bug that corrupts state may rarely repeat this very signature.
    let mut indices = rises(&same, branches);
    if indices.is_empty() {
        indices = rises(&all, branches);
    }

    Ok(Analysis {
        signature: signature.to_string(),
        branches,
        responsible_choices: indices.iter().map(|&index| open[index].length).collect(),
        failing_choice: is_last_failing.then_some(choices.len()),
        prefixes,
    })
}

/// Runs the random branches from each prefix of a failure's choices.
fn count_failures(
    prefixes: &mut [Prefix],
    choices: &[Choice],
    signature: &Signature,
    branches: u64,
    seed: u64,
    runner: &mut Runner<'_>,
) -> Result<(), CommandError> {
    let total = prefixes.len() * branches as usize;
    let activity = Activity::for_schedules("branching", total);
    let (mut search, mut totals) = (
        Search::new(runner, CoverageSource::None),
        runner.new_totals(),
    );

    // With the same length for all prefixes, their rates can be compared.
    let length = choices.len().max(MIN_BRANCH_LENGTH);
    let mut done = 0_u64;

    for prefix in prefixes {
        for _ in 0..branches {
            let seed = stable64(&[seed.to_le_bytes(), done.to_le_bytes()].concat());
            let mut plan = search.branch(&choices[..prefix.length], length, seed);

            let input = &mut search::Input::Planned(&mut plan);
            match search.run(runner, &mut totals, input, &mut |_, _| {}, &mut ())? {
                Some(found) if found.signature == *signature => prefix.same_failures += 1,
                Some(_) => prefix.other_failures += 1,
                None => {}
            }
            done += 1;
            activity.set_count(done);
        }
    }
    Ok(())
}

/// Returns the indices at which the counts rise, by binary segmentation. A bug often needs several
/// choices, such as one that damages a file and a restart that reads it.
fn rises(failures: &[u64], branches: u64) -> Vec<usize> {
    let Some(index) = steepest_rise(failures, branches) else {
        return Vec::new();
    };

    let (before, after) = failures.split_at(index);
    let mut indices = rises(before, branches);
    indices.push(index);
    indices.extend(rises(after, branches).iter().map(|later| index + later));
    indices
}

/// Returns the index that best splits the counts into a low part and a high part, by the z-test for
/// two proportions. Returns `None` if chance could explain the difference.
fn steepest_rise(failures: &[u64], branches: u64) -> Option<usize> {
    let trials = |part: &[u64]| (part.len() as u64 * branches) as f64;
    let rate = |part: &[u64]| part.iter().sum::<u64>() as f64 / trials(part);
    let variance = rate(failures) * (1.0 - rate(failures));

    let mut best = (MIN_SCORE, None);
    for index in 1..failures.len() {
        let (before, after) = failures.split_at(index);
        let error = (variance * (1.0 / trials(before) + 1.0 / trials(after))).sqrt();

        let score = (rate(after) - rate(before)) / error;
        if score > best.0 {
            best = (score, Some(index));
        }
    }
    best.1
}

impl Prefix {
    fn new(length: usize, input: &Input, explanation: &Explanation) -> Prefix {
        let step = explanation.steps.iter().find(|step| step.number == length);
        let lines = step
            .filter(|_| length > 0)
            .map_or(&[][..], |step| &step.output);

        let Schedule(choices) = &input.schedule;
        Prefix {
            length,
            last_choice: match length.checked_sub(1) {
                Some(index) => input.text_format.show(choices[index]),
                None => "start".to_owned(),
            },
            same_failures: 0,
            other_failures: 0,
            output: Vec::from_iter(
                lines
                    .iter()
                    .map(|(node, line)| explanation.output_line(*node, line)),
            ),
        }
    }

    fn failures(&self) -> u64 {
        self.same_failures + self.other_failures
    }
}

impl Analysis {
    fn percent(&self, failures: u64) -> u64 {
        (100 * failures + self.branches / 2) / self.branches
    }

    fn is_responsible(&self, prefix: &Prefix) -> bool {
        self.responsible_choices.contains(&prefix.length)
    }

    fn conclusion(&self) -> String {
        let numbers = Vec::from_iter(self.responsible_choices.iter().map(usize::to_string));
        match (&numbers[..], self.failing_choice) {
            ([], Some(number)) => format!(
                "The rate does not rise before the failing choice, {number}. Either that choice is \
                 the cause, or few branches expose the damage; try more --runs."
            ),
            ([], None) => "The rate does not rise at any choice; try more --runs.".to_owned(),
            ([number], _) => format!("The failure becomes more likely at choice {number}."),
            ([first @ .., last], _) => format!(
                "The failure becomes more likely at choices {} and {last}.",
                first.join(", ")
            ),
        }
    }

    fn text(&self) -> String {
        let mut text = format!(
            "failure: {}\n\nthe share of {} random branches that fail after each choice:\n",
            self.signature, self.branches
        );
        push_line!(text, " same  other");

        for prefix in &self.prefixes {
            let same = self.percent(prefix.same_failures);
            let other = self.percent(prefix.other_failures);
            let bar = "#".repeat(same.div_ceil(5) as usize);
            push_line!(
                text,
                "{same:3} %  {other:3} %  {bar:20} {:3}. {}",
                prefix.length,
                prefix.last_choice
            );
        }

        push_line!(text, "\n{}", self.conclusion());
        for prefix in self.prefixes.iter().filter(|it| self.is_responsible(it)) {
            push_line!(text, "{:3}. {}", prefix.length, prefix.last_choice);
            for line in prefix.output.iter().take(MAX_TEXT_LINES) {
                push_line!(text, "       {}", shorten(line));
            }
        }
        text
    }

    fn document(&self) -> Document {
        let mut document = Document {
            title: format!("Causality analysis of {}", self.signature),
            blocks: Vec::new(),
        };
        document.line(self.conclusion());

        let curve = |name: &str, count: fn(&Prefix) -> u64| Curve {
            name: name.to_owned(),
            points: Vec::from_iter(
                self.prefixes
                    .iter()
                    .map(|prefix| (prefix.length as f64, self.percent(count(prefix)) as f64)),
            ),
        };
        let plot = Plot {
            x: "choices before the branch".to_owned(),
            y: "failing branches (%)".to_owned(),
            is_logarithmic: false,
            curves: vec![
                curve("this failure", |prefix| prefix.same_failures),
                curve("any failure", Prefix::failures),
            ],
        };

        let caption = format!(
            "The outcome of {} random branches from each prefix",
            self.branches
        );
        document.blocks.push(Block::Figure(plot.svg(), caption));
        let caption = "The schedule, with the nodes' output".to_owned();
        document.blocks.push(Block::Figure(self.table(), caption));
        document
    }

    fn table(&self) -> String {
        let mut html =
            "<table class=\"text\">\n<thead><tr><th>this failure</th><th>any failure</th>\
                        <th>after choice</th></tr></thead>\n<tbody>\n"
                .to_owned();

        for prefix in &self.prefixes {
            let (class, open) = if self.is_responsible(prefix) {
                (" class=\"marked\"", " open")
            } else {
                ("", "")
            };

            let mut cell = escape(&format!("{}. {}", prefix.length, prefix.last_choice));
            if !prefix.output.is_empty() {
                let lines = Vec::from_iter(prefix.output.iter().map(|line| escape(line)));
                cell = format!(
                    "<details{open}><summary>{cell}</summary><pre>{}</pre></details>",
                    lines.join("\n")
                );
            }

            let same = self.percent(prefix.same_failures);
            push_line!(
                html,
                "<tr{class}><td class=\"narrow\"><meter max=\"100\" value=\"{same}\"></meter> {same} %</td>\
                 <td class=\"narrow\">{} %</td><td>{cell}</td></tr>",
                self.percent(prefix.failures())
            );
        }
        html + "</tbody>\n</table>\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_rise_counts() {
        assert_eq!(rises(&[2, 1, 3, 15, 14, 17], 20), [3]);
        assert_eq!(rises(&[0, 1, 9, 8, 20, 19], 20), [2, 4]);

        for failures in [&[2, 4, 3, 5][..], &[15, 14, 1, 2], &[0, 0], &[20, 20], &[]] {
            assert!(rises(failures, 20).is_empty(), "{failures:?}");
        }
    }
}

//! `merge`: selects a small set of schedules that covers all features of the given corpora.
//!
//! libFuzzer's `-set_cover_merge` does the same job, but stores every input's features as text,
//! which takes gigabytes after a few minutes of fuzzing.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::verdict::Scope;
use modelfuzz_report::file_name;
use modelfuzz_tla::hash::Map;

use crate::input::read_schedule;
use crate::output::prepare_directory;
use crate::schedule_files::{files_in, write_schedule};
use crate::{Activity, CommandError, Console, Exit, MergeArgs, Outcome, Runner};

/// Copies schedules with new features into a corpus. Failing schedules are reported and skipped.
pub(crate) fn run(target: &dyn Target, args: &MergeArgs, console: &mut Console<'_>) -> Outcome {
    let settings = args.search.settings(target)?;
    if settings.coverage == CoverageSource::None {
        return Err(CommandError::usage(
            "invalid value 'none' for '--coverage': without features, `merge` would keep no \
             schedules; expected model, view or events",
        ));
    }

    let sources = source_files(args)?;
    let starting = Activity::start("starting the system");
    let mut runner = Runner::new(target, &settings.options)?;
    drop(starting);

    let directory = prepare_directory(&args.into)?;
    let present = files_in(&args.into)?;

    let mut search = runner.new_search(settings.coverage);
    search.report_all_features();

    let mut numbers = Map::default();
    let mut covered = FeatureSet::default();
    let mut candidates = Vec::new();
    let mut exit = Exit::Success;

    let activity = Activity::for_schedules("merging", present.len() + sources.len());
    for (index, path) in present.iter().chain(&sources).enumerate() {
        activity.set_count(index as u64);

        let schedule = read_schedule(target, path, &settings.options, console)?;
        if let Some(choice) = search.disabled_choice(&schedule) {
            let choice = runner.execution().text_format().show(choice);
            writeln!(
                console.err,
                "skipping {path}, which contains the disabled choice `{choice}`"
            )?;
            continue;
        }

        let failure =
            runner.run_with(|execution| search.add(execution, &schedule, &mut |_, _| {}))?;
        if let Some(failure) = failure {
            if search.count_if_known(&failure) {
                writeln!(
                    console.err,
                    "skipping {path}, which triggers a known failure"
                )?;
                continue;
            }

            writeln!(
                console.err,
                "skipping {path}, which fails: {}",
                failure.signature
            )?;
            exit = Exit::Failure;
            continue;
        }

        if runner.undecided().is_some() {
            writeln!(console.err, "skipping {path}, which is undecided")?;
            continue;
        }

        let features = FeatureSet::new(search.features(), &mut numbers);
        if index < present.len() {
            covered.add(&features);
        } else {
            candidates.push(Candidate { schedule, features });
        }
    }
    drop(activity);

    let limit = args
        .max_schedules
        .map_or(usize::MAX, |limit| limit as usize);
    let selected = select(&candidates, &mut covered, limit);
    for schedule in &selected {
        write_schedule(&directory.join(file_name(&schedule.to_bytes())), schedule)?;
    }

    writeln!(
        console.out,
        "added {} of {} schedules to {}, which now reaches {} of {} features",
        selected.len(),
        sources.len(),
        args.into,
        covered.count_outside(&FeatureSet::default()),
        numbers.len()
    )?;

    if exit == Exit::Success
        && let Some(reason) = search.totals().ledger().unknown(Scope::Schedules)
    {
        write!(console.err, "{reason}")?;
        return Ok(Exit::Unknown);
    }
    Ok(exit)
}

/// Lists the files of the corpora to merge.
fn source_files(args: &MergeArgs) -> Result<Vec<String>, CommandError> {
    let into = fs::canonicalize(&args.into).ok();

    let mut files = Vec::new();
    for directory in &args.from {
        files.extend(files_in(directory)?);
        if Some(fs::canonicalize(directory)?) == into {
            return Err(CommandError::usage(format!(
                "cannot merge {directory} into itself; to prune a corpus, merge it into a new \
                 directory"
            )));
        }
    }
    Ok(files)
}

struct Candidate {
    schedule: Schedule,
    features: FeatureSet,
}

/// Selects the schedule that adds the most features to `covered`, up to `limit` times. The shorter
/// schedule wins a tie.
fn select<'a>(
    candidates: &'a [Candidate],
    covered: &mut FeatureSet,
    limit: usize,
) -> Vec<&'a Schedule> {
    // Gains only decrease, so stale queue entries are still upper bounds.
    let mut queue = BinaryHeap::new();
    for (index, candidate) in candidates.iter().enumerate() {
        queue.push((u32::MAX, Reverse(candidate.schedule.0.len()), index));
    }

    let mut selected = Vec::new();
    while selected.len() < limit
        && let Some((old_gain, length, index)) = queue.pop()
    {
        let candidate = &candidates[index];
        let gain = candidate.features.count_outside(covered);
        if gain == old_gain {
            covered.add(&candidate.features);
            selected.push(&candidate.schedule);
        } else if gain > 0 {
            queue.push((gain, length, index));
        }
    }
    selected
}

/// A bitset over the features of all corpora.
#[derive(Default)]
struct FeatureSet(Vec<u64>);

impl FeatureSet {
    /// Creates a set. `numbers` maps features to bit indices, and is extended with any new ones.
    fn new(features: &[Feature], numbers: &mut Map<Feature, usize>) -> FeatureSet {
        let mut words = Vec::new();
        for feature in features {
            let next = numbers.len();
            let number = *numbers.entry(*feature).or_insert(next);

            words.resize(numbers.len().div_ceil(64), 0);
            words[number / 64] |= 1 << (number % 64);
        }
        FeatureSet(words)
    }

    fn add(&mut self, other: &FeatureSet) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (word, other) in self.0.iter_mut().zip(&other.0) {
            *word |= other;
        }
    }

    /// Returns the number of features that `other` lacks.
    fn count_outside(&self, other: &FeatureSet) -> u32 {
        let others = other.0.iter().chain(std::iter::repeat(&0));
        let words = self.0.iter().zip(others);
        words
            .map(|(word, other)| (word & !other).count_ones())
            .sum()
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::Choice;

    use super::*;

    #[test]
    fn schedules_are_selected_by_their_new_features_and_then_by_their_length() {
        let candidates = [(1, 0b00111), (2, 0b01111), (3, 0b10000), (4, 0b10011)];
        let candidates = candidates.map(|(length, bits)| Candidate {
            schedule: Schedule(vec![Choice::Heal; length]),
            features: FeatureSet(vec![bits]),
        });

        let selected = select(&candidates, &mut FeatureSet::default(), 9);
        let lengths: Vec<usize> = selected.iter().map(|schedule| schedule.0.len()).collect();
        assert_eq!(lengths, [2, 3]);
    }
}

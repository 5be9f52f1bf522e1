//! Turns `VIEW` hashes into features, and explains a view that is too fine to guide the search.

use modelfuzz_conformance::Model;
use modelfuzz_tla::State;

use crate::features::{CoverageSource, Feature, MAX_REJECTED, Vocabulary};

/// The number of views that always count, if the search also has other features.
const ALLOWANCE: usize = 1024;

/// The same number for corpus inputs. Nearly each of them has a new view, even if the search that
/// found them rarely did, so a restart or a merge would otherwise take them for a flood.
const CORPUS_ALLOWANCE: usize = 4096;

/// The same number, if views are the only features.
const SOLE_ALLOWANCE: usize = 1 << 14;

/// The number of states from which a view is diagnosed.
const SAMPLES: usize = 128;

/// Decides which views count as coverage.
#[derive(Debug)]
pub struct Views {
    vocabulary: Vocabulary,
    allowance: usize,
    /// States whose views did not count, sampled at regular intervals.
    samples: Vec<State>,
}

impl Views {
    pub fn new(coverage: CoverageSource) -> Views {
        let allowance = match coverage {
            CoverageSource::View => SOLE_ALLOWANCE,
            _ => ALLOWANCE,
        };

        Views {
            vocabulary: Vocabulary::new(allowance),
            allowance,
            samples: Vec::new(),
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self, is_from_corpus: bool) {
        let least = if is_from_corpus { CORPUS_ALLOWANCE } else { 0 };
        self.vocabulary.set_allowance(self.allowance.max(least));
    }

    /// Returns whether the view has proved too fine, so that computing it would waste time.
    pub fn is_given_up(&self) -> bool {
        self.vocabulary.is_given_up()
    }

    /// Returns the number of distinct views so far, including those that did not count.
    pub fn count(&self) -> usize {
        self.vocabulary.count()
    }

    /// Returns whether a view counts. `execution` is the current execution's number.
    pub fn admits(&mut self, view: Feature, execution: u64) -> bool {
        self.vocabulary.admits(view.hash(), execution)
    }

    /// Samples the model's state if one is due. Returns a warning once, when the view is given up.
    pub fn diagnose(&mut self, model: &mut Model) -> Option<String> {
        let due = self.vocabulary.rejected() * SAMPLES / MAX_REJECTED;
        if self.samples.len() == due {
            return None;
        }

        // The model has no state if it has stopped following the execution.
        let state = model.frontier().next()?;
        self.samples.resize(due, state);
        if !self.is_given_up() {
            return None;
        }

        let advice = match model.finest_view_variable(&self.samples) {
            Some((name, values)) => format!(
                "`{name}` alone gives it {values} values in {SAMPLES} sampled states, so coarsen \
                 or omit that variable in the VIEW"
            ),
            None => "coarsen the VIEW".to_owned(),
        };
        Some(format!(
            "the view is too fine, so its hashes no longer guide the search; {advice}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_corpus_keeps_more_views_than_a_flood_of_new_schedules() {
        for (is_from_corpus, expected) in [(false, ALLOWANCE), (true, 3000)] {
            let mut views = Views::new(CoverageSource::Model);
            views.begin(is_from_corpus);

            let admitted = (1..=3000).filter(|it| views.admits(Feature::from_hash(*it), *it));
            assert_eq!(admitted.count(), expected);
        }
    }
}

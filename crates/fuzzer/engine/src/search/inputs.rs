//! Chooses among the inputs that libFuzzer selects from its corpus.
//!
//! libFuzzer selects an input for every execution, but does not know which features are rare, or where
//! an input reaches them. The search therefore collects the selections between two of their turns, and
//! continues the best prefix among them.

use std::ops::Range;

use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::codec::encode;
use modelfuzz_tla::hash::{Map, stable64};

use super::archive::{Archive, score};

/// The number of hits that a turn adds to the code coverage of an input.
const HITS_PER_TURN: u32 = 6;

/// The cap on waiting selections, which bounds memory use. Late in a run, turns can be far apart.
const MAX_SELECTED: usize = 4096;

/// The inputs that libFuzzer has selected, and what the search knows about them.
#[derive(Debug, Default)]
pub struct Inputs {
    /// Why the corpus has each input, by its hash.
    reasons: Map<u64, Reason>,
    /// The selections since the last turn.
    selected: Vec<Vec<Choice>>,
}

#[derive(Debug)]
enum Reason {
    /// It had new features, and added the prefixes with these indices to the archive.
    Features(Range<usize>),
    /// It must have had new code coverage, which only libFuzzer sees.
    Edges { turns: u32 },
}

impl Inputs {
    /// Records a schedule with new features, and the prefixes that it has added to the archive.
    pub fn add(&mut self, choices: &[Choice], prefixes: Range<usize>) {
        self.reasons
            .insert(stable64(&encode(choices)), Reason::Features(prefixes));
    }

    /// Records that libFuzzer has selected an input.
    pub fn offer(&mut self, input: &[Choice]) {
        if !input.is_empty() && self.selected.len() < MAX_SELECTED {
            self.selected.push(input.to_vec());
        }
    }

    pub fn has_selection(&self) -> bool {
        !self.selected.is_empty()
    }

    /// Returns the best selection since the last call, and the index of its best prefix in the archive,
    /// if it has one.
    pub fn take_best(&mut self, archive: &mut Archive) -> (Vec<Choice>, Option<usize>) {
        let mut ranked = Vec::new();
        for input in self.selected.drain(..) {
            let hash = stable64(&encode(&input));
            let (score, prefix) = match self
                .reasons
                .entry(hash)
                .or_insert(Reason::Edges { turns: 0 })
            {
                Reason::Features(prefixes) => match archive.best_of(prefixes.clone()) {
                    Some((score, index)) => (score, Some(index)),
                    None => (u64::MAX, None),
                },
                Reason::Edges { turns } => {
                    let hits = f64::from(HITS_PER_TURN) * f64::from(*turns + 1);
                    (score(1.0 / (hits * hits), input.len() as u32, *turns), None)
                }
            };
            ranked.push((score, hash, input, prefix));
        }

        let best = ranked.into_iter().min_by_key(|(score, ..)| *score);
        let (_, hash, input, prefix) = best.expect("an input has been selected");
        if let Some(Reason::Edges { turns }) = self.reasons.get_mut(&hash) {
            *turns += 1;
        }
        (input, prefix)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selections_do_not_pile_up() {
        let mut inputs = Inputs::default();
        for _ in 0..2 * MAX_SELECTED {
            inputs.offer(&[Choice::Heal]);
        }
        assert_eq!(inputs.selected.len(), MAX_SELECTED);
    }
}

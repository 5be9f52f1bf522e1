//! The fingerprints of permuted values, which decide which states are symmetric.
//!
//! No permuted value is created. The fingerprint of a value is a sum with one term for each part, so the fingerprint of
//! the permuted value follows from those of the permuted parts.

use crate::fast::{FastEvaluator, Kind, Word};
use crate::hash::Map;
use crate::value::{Permutation, Value, fingerprint};

/// The maximum number of fingerprints in the cache.
const CACHE_SIZE: usize = 1 << 20;

/// The fingerprints of a value after each permutation.
#[derive(Clone, Copy)]
enum Image {
    /// No permutation changes the value.
    Same(u64),
    /// The index of the first fingerprint in [`Images::all`].
    Each(usize),
}

/// A cache of the fingerprints of permuted values. Most values occur in many states.
#[derive(Default)]
pub(super) struct Images {
    /// The fingerprints of values, one for each permutation.
    all: Vec<u64>,
    /// Maps the fingerprint of a value to those of the permuted values.
    known: Map<u64, Image>,
    /// Maps the fingerprint of a value to that of its first image in the order of values.
    smallest: Map<u64, u64>,
    /// The permutations that may lead to the least state.
    candidates: Vec<u32>,
    least: Vec<u64>,
}

impl Images {
    /// Makes all permutations candidates.
    fn start(&mut self, permutations: &[Permutation]) {
        if self.all.len() > CACHE_SIZE {
            self.all.clear();
            self.known.clear();
            self.smallest.clear();
        }
        // The last candidate is the identity.
        self.candidates.clear();
        self.candidates.extend(0..=permutations.len() as u32);
    }

    /// Returns the fingerprints of the values of the least symmetric state. States are compared by the fingerprints of
    /// their values, the first value first. `permutations` is a group without the identity.
    pub(super) fn least(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        values: &[Word],
    ) -> &[u64] {
        self.start(permutations);
        self.least.clear();
        for value in values {
            let first = match (Finder {
                images: self,
                permutations,
                evaluator,
            })
            .image(*value)
            {
                Image::Same(fingerprint) => {
                    self.least.push(fingerprint);
                    continue;
                }
                Image::Each(first) => first,
            };
            let all = self.all.get(first..).unwrap_or_default();
            let of = |candidate: &u32| all.get(*candidate as usize).copied().unwrap_or_default();
            let least = self.candidates.iter().map(of).min().unwrap_or_default();
            if self.candidates.len() > 1 {
                self.candidates.retain(|candidate| of(candidate) == least);
            }
            self.least.push(least);
        }
        &self.least
    }
}

impl Images {
    /// Selects the permutations that lead to the first symmetric state in the order of values. With a `VIEW` that leaves
    /// out variables, the number of states depends on this order, which is that of TLC.
    pub(super) fn select_first(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        values: &[Word],
    ) {
        self.start(permutations);
        for value in values {
            let Image::Each(first) = (Finder {
                images: self,
                permutations,
                evaluator,
            })
            .image(*value) else {
                continue;
            };
            let (is_first, fingerprint) = (
                self.candidates.len() > permutations.len(),
                evaluator.fingerprint(*value),
            );
            let known = self
                .smallest
                .get(&fingerprint)
                .copied()
                .filter(|_| is_first);
            let all = self.all.get(first..).unwrap_or_default();
            let of = |candidate: u32| all.get(candidate as usize).copied().unwrap_or_default();
            let smallest = known.unwrap_or_else(|| {
                let value = evaluator.value(*value);
                let mut seen: Vec<u64> = Vec::new();
                let mut images: Vec<(Value, u64)> = Vec::new();
                for candidate in &self.candidates {
                    if !seen.contains(&of(*candidate)) {
                        seen.push(of(*candidate));
                        let permutation = permutations.get(*candidate as usize);
                        let image = permutation
                            .map_or_else(|| value.clone(), |permutation| permutation.apply(&value));
                        images.push((image, of(*candidate)));
                    }
                }
                images
                    .into_iter()
                    .min_by(|(a, _), (b, _)| a.cmp(b))
                    .map_or(fingerprint, |(_, image)| image)
            });
            if is_first {
                self.smallest.insert(fingerprint, smallest);
            }
            self.candidates
                .retain(|candidate| of(*candidate) == smallest);
            if self.candidates.len() == 1 {
                return;
            }
        }
    }

    /// Returns the fingerprint of a value after the selected permutation.
    pub(super) fn in_selected(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        value: Word,
    ) -> u64 {
        match (Finder {
            images: self,
            permutations,
            evaluator,
        })
        .image(value)
        {
            Image::Same(fingerprint) => fingerprint,
            Image::Each(first) => {
                let permutation = self.candidates.first().copied().unwrap_or_default();
                self.all
                    .get(first + permutation as usize)
                    .copied()
                    .unwrap_or_default()
            }
        }
    }
}

struct Finder<'f> {
    images: &'f mut Images,
    permutations: &'f [Permutation],
    evaluator: &'f FastEvaluator,
}

impl Finder<'_> {
    fn image(&mut self, value: Word) -> Image {
        let kind = self.evaluator.kind(value);
        let fingerprint = self.evaluator.fingerprint(value);
        if kind == Kind::Other
            && matches!(
                self.evaluator.value(value),
                Value::Bool(_) | Value::Int(_) | Value::Str(_)
            )
        {
            return Image::Same(fingerprint);
        }
        if let Some(known) = self.images.known.get(&fingerprint) {
            return *known;
        }
        let image = match kind {
            Kind::Model | Kind::Other => self.permute(value),
            Kind::Set => self.sum(fingerprint::SET, value, |_, _, element| {
                fingerprint::element(element)
            }),
            Kind::Seq => self.sum(fingerprint::SEQ, value, |at, _, item| {
                fingerprint::at(at, item)
            }),
            Kind::Record => self.sum(fingerprint::RECORD, value, |_, key, item| {
                fingerprint::entry(key, item)
            }),
            Kind::Function => self.sum(fingerprint::FUNCTION, value, |_, key, item| {
                fingerprint::entry(key, item)
            }),
        };
        self.images.known.insert(fingerprint, image);
        image
    }

    /// Returns the fingerprints of a value that is permuted as a whole.
    fn permute(&mut self, value: Word) -> Image {
        let value = self.evaluator.value(value);
        let images = self
            .permutations
            .iter()
            .map(|permutation| permutation.apply(&value).fingerprint());
        let images: Vec<u64> = images.chain([value.fingerprint()]).collect();
        self.add(&images)
    }

    /// Returns the fingerprints of a value with parts. `term` returns the term for a part from its position, the
    /// fingerprint of its key, and its own fingerprint.
    fn sum(&mut self, start: u64, value: Word, term: fn(u64, u64, u64) -> u64) -> Image {
        let has_keys = matches!(self.evaluator.kind(value), Kind::Record | Kind::Function);
        let mut sums = vec![start; self.permutations.len() + 1];
        for (at, part) in self.evaluator.parts(value).iter().enumerate() {
            let key = if has_keys {
                self.image(self.evaluator.key(value, at))
            } else {
                Image::Same(0)
            };
            let part = self.image(*part);
            let position = at as u64 + 1;
            for (permutation, sum) in sums.iter_mut().enumerate() {
                let of = |image| match image {
                    Image::Same(fingerprint) => fingerprint,
                    Image::Each(first) => self
                        .images
                        .all
                        .get(first + permutation)
                        .copied()
                        .unwrap_or_default(),
                };
                *sum = sum.wrapping_add(term(position, of(key), of(part)));
            }
        }
        self.add(&sums)
    }

    fn add(&mut self, images: &[u64]) -> Image {
        let last = images.last().copied().unwrap_or_default();
        if images.iter().all(|image| *image == last) {
            return Image::Same(last);
        }
        let first = self.images.all.len();
        self.images.all.extend_from_slice(images);
        Image::Each(first)
    }
}

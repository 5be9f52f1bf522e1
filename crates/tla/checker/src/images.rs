//! The fingerprints of permuted values, which decide which states are symmetric.
//!
//! No permuted value is created. A value's fingerprint is a sum with one term per part, so the
//! permuted value's fingerprint can be derived from its permuted parts.

use modelfuzz_tla::fast::{FastEvaluator, Kind, Word};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::{Permutation, Value, fingerprint};

/// The maximum number of fingerprints in the cache.
const MAX_CACHED: usize = 1 << 20;

/// The fingerprints of a value after each permutation.
#[derive(Clone, Copy)]
enum Image {
    /// No permutation changes the value.
    Same(u64),
    /// The index of the first fingerprint in [`Images::all`].
    Each(usize),
}

impl Image {
    /// Returns the fingerprint after the permutation with this index.
    fn after(self, permutation: usize, all: &[u64]) -> u64 {
        match self {
            Image::Same(fingerprint) => fingerprint,
            Image::Each(first) => all[first + permutation],
        }
    }
}

/// A fingerprint cache for permuted values. Most values occur in many states.
#[derive(Default)]
pub(super) struct Images {
    /// The fingerprints of values, one for each permutation.
    all: Vec<u64>,
    /// Maps a value's fingerprint to those of its permutations.
    known: Map<u64, Image>,
    /// Maps a value's fingerprint to that of its first image in value order.
    smallest: Map<u64, u64>,
    /// The permutations that may lead to the least state.
    candidates: Vec<usize>,
    least: Vec<u64>,
}

impl Images {
    /// Makes all permutations candidates.
    fn start(&mut self, permutations: &[Permutation]) {
        // An `Image` has an index in `all`, so the cache is only cleared between two states.
        if self.all.len() > MAX_CACHED {
            self.all.clear();
            self.known.clear();
            self.smallest.clear();
        }

        // The last candidate is the identity.
        self.candidates.clear();
        self.candidates.extend(0..=permutations.len());
    }

    fn image(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        value: Word,
    ) -> Image {
        let mut finder = Finder {
            images: self,
            permutations,
            evaluator,
        };
        finder.image(value)
    }

    /// Returns the value fingerprints for the least symmetric state. States are compared by the
    /// fingerprints of their values, the first value first. `permutations` is a group without the
    /// identity.
    pub(super) fn least(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        values: &[Word],
    ) -> &[u64] {
        self.start(permutations);
        self.least.clear();

        for value in values {
            let first = match self.image(permutations, evaluator, *value) {
                Image::Same(fingerprint) => {
                    self.least.push(fingerprint);
                    continue;
                }
                Image::Each(first) => first,
            };

            // Later values break ties between the remaining permutations.
            let images = &self.all[first..];
            let least = self.candidates.iter().map(|at| images[*at]).min();
            let least = least.expect("one candidate always remains");
            if self.candidates.len() > 1 {
                self.candidates.retain(|at| images[*at] == least);
            }
            self.least.push(least);
        }

        &self.least
    }

    /// Selects the permutations that lead to the first symmetric state in value order. With a
    /// `VIEW` that omits variables, the number of states depends on this order, which matches
    /// TLC's.
    pub(super) fn select_first(
        &mut self,
        permutations: &[Permutation],
        evaluator: &FastEvaluator,
        values: &[Word],
    ) {
        self.start(permutations);

        for value in values {
            let Image::Each(first) = self.image(permutations, evaluator, *value) else {
                continue;
            };
            let images = &self.all[first..];

            let compute = || {
                smallest_image(
                    &evaluator.value(*value),
                    permutations,
                    &self.candidates,
                    images,
                )
            };
            // The result depends on the value alone only while all permutations are candidates.
            let smallest = if self.candidates.len() > permutations.len() {
                let fingerprint = evaluator.fingerprint(*value);
                *self.smallest.entry(fingerprint).or_insert_with(compute)
            } else {
                compute()
            };

            self.candidates.retain(|at| images[*at] == smallest);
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
        let image = self.image(permutations, evaluator, value);
        // All remaining candidates lead to the same state.
        image.after(self.candidates[0], &self.all)
    }
}

/// Returns the fingerprint of the smallest value to which the candidates permute `value`. `images`
/// has the fingerprint for each permutation.
fn smallest_image(
    value: &Value,
    permutations: &[Permutation],
    candidates: &[usize],
    images: &[u64],
) -> u64 {
    let mut permuted: Vec<(Value, u64)> = Vec::new();
    for &candidate in candidates {
        let fingerprint = images[candidate];
        // Many permutations give the same image, which is created only once.
        if permuted.iter().any(|(_, known)| *known == fingerprint) {
            continue;
        }

        let is_identity = candidate == permutations.len();
        let image = if is_identity {
            value.clone()
        } else {
            permutations[candidate].apply(value)
        };
        permuted.push((image, fingerprint));
    }

    let (_, fingerprint) = permuted.iter().min().expect("one candidate always remains");
    *fingerprint
}

/// Computes a value's images from those of its parts.
struct Finder<'f> {
    images: &'f mut Images,
    permutations: &'f [Permutation],
    evaluator: &'f FastEvaluator,
}

impl Finder<'_> {
    fn image(&mut self, value: Word) -> Image {
        let kind = self.evaluator.kind(value);
        let fingerprint = self.evaluator.fingerprint(value);
        // `Kind::Other` also includes foreign values, which can contain model values.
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
        // The identity comes last.
        let images: Vec<u64> = images.chain([value.fingerprint()]).collect();
        self.add(&images)
    }

    /// Returns the fingerprints of a value with parts. `term` returns the term for a part from its
    /// position, the fingerprint of its key, and its own fingerprint.
    fn sum(&mut self, start: u64, value: Word, term: fn(u64, u64, u64) -> u64) -> Image {
        let has_keys = matches!(self.evaluator.kind(value), Kind::Record | Kind::Function);
        // The last sum is for the identity.
        let mut sums = vec![start; self.permutations.len() + 1];

        for (at, part) in self.evaluator.parts(value).iter().enumerate() {
            let key = if has_keys {
                self.image(self.evaluator.key(value, at))
            } else {
                // The terms of sets and sequences ignore the key.
                Image::Same(0)
            };
            let part = self.image(*part);
            let position = at as u64 + 1;

            for (permutation, sum) in sums.iter_mut().enumerate() {
                let key = key.after(permutation, &self.images.all);
                let part = part.after(permutation, &self.images.all);
                *sum = sum.wrapping_add(term(position, key, part));
            }
        }

        self.add(&sums)
    }

    /// Stores the fingerprints of one value, unless all of them are equal.
    fn add(&mut self, images: &[u64]) -> Image {
        if images.iter().all(|image| *image == images[0]) {
            return Image::Same(images[0]);
        }

        let first = self.images.all.len();
        self.images.all.extend_from_slice(images);
        Image::Each(first)
    }
}

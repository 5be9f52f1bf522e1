//! Stable sorting for code that rarely runs, such as the compiler and error messages.
//!
//! Every call of `slice::sort_by` compiles its own copy of the algorithm, and these copies made up a
//! tenth of the code that users optimise. The functions here share one copy, and are slower.

use std::cmp::Ordering;

/// Like `slice::sort`.
pub fn sort<T: Ord>(items: &mut [T]) {
    sort_by(items, T::cmp);
}

/// Like `slice::sort_by_key`.
pub fn sort_by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    sort_by(items, |a, b| key(a).cmp(&key(b)));
}

/// Like `slice::sort_by`.
pub fn sort_by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    for (a, b) in sorting_swaps(items.len(), &|a, b| compare(&items[a], &items[b])) {
        items.swap(a, b);
    }
}

/// Returns the swaps that sort `len` items. `compare` takes their original positions.
fn sorting_swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // The item at `sources[i]` belongs at `i`.
    let mut sources = Vec::from_iter(0..len);
    sources.sort_by(|a, b| compare(*a, *b));

    // Rotate each cycle of the permutation, and mark its positions as done.
    let mut swaps = Vec::new();
    for start in 0..len {
        let mut at = start;
        while sources[at] != start {
            let source = std::mem::replace(&mut sources[at], at);
            swaps.push((at, source));
            at = source;
        }
        sources[at] = at;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_library(mut items: Vec<(bool, u8)>) {
            let mut expected = items.clone();
            expected.sort_by_key(|(_, number)| number % 7);

            super::sort_by_key(&mut items, |(_, number)| number % 7);
            prop_assert_eq!(items, expected);
        }
    }
}

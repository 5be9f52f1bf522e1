//! The module added to a mutated crate. It activates one mutant, and logs what mutants would do.
//!
//! - `MODELFUZZ_MUTANT` selects the active mutant. Without it, the crate is unmutated.
//! - `MODELFUZZ_MUTANT_LOG` names a file that receives the line `reached NUMBER` when a mutant is
//!   first reached, and `changed NUMBER` when the mutant would first change a value.
//!
//! The module must compile with Rust 2018 and later, and in a crate with `#![no_std]`.

#![expect(
    clippy::disallowed_methods,
    reason = "the benchmark sets environment variables"
)]

extern crate std;

use std::env;
use std::fs::OpenOptions;
use std::io::Write;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};

const REACHED: u8 = 1;
const CHANGED: u8 = 2;

/// The highest state that each mutant has had. Unused entries need no memory.
static MODELFUZZ_STATES: [AtomicU8; 1 << 20] = [const { AtomicU8::new(0) }; 1 << 20];

/// Returns whether a mutant changes the behaviour here. `differs` indicates whether the mutant
/// would change a value.
#[inline]
pub fn applies(mutant: usize, differs: bool) -> bool {
    let state = if differs { CHANGED } else { REACHED };
    if MODELFUZZ_STATES[mutant].load(Ordering::Relaxed) < state {
        log(mutant, state);
    }
    differs && active() == Some(mutant)
}

/// Returns `forced` if the mutant is active, and otherwise `value`.
#[inline]
pub fn force(mutant: usize, forced: bool, value: bool) -> bool {
    value ^ applies(mutant, value != forced)
}

#[inline]
fn active() -> Option<usize> {
    static MODELFUZZ_ACTIVE: OnceLock<Option<usize>> = OnceLock::new();

    *MODELFUZZ_ACTIVE.get_or_init(|| {
        let text = env::var("MODELFUZZ_MUTANT").ok()?;
        Some(text.parse().expect("MODELFUZZ_MUTANT must be a number"))
    })
}

/// Logs a new state immediately, because a mutant may kill the process at any time.
#[cold]
fn log(mutant: usize, state: u8) {
    MODELFUZZ_STATES[mutant].fetch_max(state, Ordering::Relaxed);

    let Some(path) = env::var_os("MODELFUZZ_MUTANT_LOG") else {
        return;
    };
    if active().is_some_and(|active| active != mutant) {
        return;
    }

    let word = if state == CHANGED {
        "changed"
    } else {
        "reached"
    };
    let line = std::format!("{} {}\n", word, mutant);
    let file = OpenOptions::new().create(true).append(true).open(path);
    file.and_then(|mut file| file.write_all(line.as_bytes()))
        .expect("could not write to MODELFUZZ_MUTANT_LOG");
}

/// Compares two values. The mutant inverts the result if the values are equal.
macro_rules! compare {
    ($mutant:expr, $operator:tt, $left:expr, $right:expr) => {
        match (&$left, &$right) {
            (left, right) => {
                (*left $operator *right) ^ $crate::modelfuzz_mutants::applies($mutant, *left == *right)
            }
        }
    };
}

/// Assigns a value to a field. The mutant keeps the old value.
macro_rules! assign {
    ($mutant:expr, $field:expr, $value:expr) => {
        // Like `=`, this evaluates the value first, and keeps its temporaries.
        match ($value, &mut $field) {
            (value, field) => {
                use $crate::modelfuzz_mutants::{AlwaysDiffers as _, MayDiffer as _};

                let value = $crate::modelfuzz_mutants::with_type_of(&*field, value);
                let differs = (&$crate::modelfuzz_mutants::Pair(&*field, &value)).differs();
                if !$crate::modelfuzz_mutants::applies($mutant, differs) {
                    *field = value;
                }
            }
        }
    };
}

/// Adds a value to a field, or subtracts the value. The mutant keeps the old value.
macro_rules! update {
    ($mutant:expr, $operator:tt, $field:expr, $value:expr) => {
        match $value {
            value => {
                use $crate::modelfuzz_mutants::{AlwaysDiffers as _, MayDiffer as _};

                let differs = (&$crate::modelfuzz_mutants::Step(&value)).differs();
                if !$crate::modelfuzz_mutants::applies($mutant, differs) {
                    $field $operator value;
                }
            }
        }
    };
}

pub(crate) use {assign, compare, update};

/// Converts a value to the type of a field, as an assignment does.
pub fn with_type_of<T>(_field: &T, value: T) -> T {
    value
}

/// The old and the new value of a field.
pub struct Pair<'a, T>(pub &'a T, pub &'a T);

/// A value that is added to a field or subtracted from it.
pub struct Step<'a, T>(pub &'a T);

/// An assignment whose values can be compared.
pub trait MayDiffer {
    fn differs(&self) -> bool;
}

impl<T: PartialEq> MayDiffer for Pair<'_, T> {
    fn differs(&self) -> bool {
        self.0 != self.1
    }
}

impl<T: Default + PartialEq> MayDiffer for Step<'_, T> {
    fn differs(&self) -> bool {
        *self.0 != T::default()
    }
}

/// An assignment whose values cannot be compared. The compiler prefers [`MayDiffer`], because this
/// trait needs one more reference.
pub trait AlwaysDiffers {
    fn differs(&self) -> bool {
        true
    }
}

impl<T> AlwaysDiffers for &Pair<'_, T> {}

impl<T> AlwaysDiffers for &Step<'_, T> {}

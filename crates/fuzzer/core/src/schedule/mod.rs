//! Schedules: lists of scheduling choices. libFuzzer stores them as bytes, and people read them as
//! text.
//!
//! [`codec`] defines the byte format, and [`text`] the text format. Each kind of system declares
//! its own [faults](fault).

mod call_text;
mod choice;
pub mod codec;
mod configuration;
pub mod fault;
mod fault_text;
mod line;
mod rng;
pub mod text;

use std::fmt;

use arbitrary::{Arbitrary, Unstructured};

pub use choice::{Call, Choice, ChoiceKind, LinkRef, NodeRef, Unsynced};
use codec::CHOICE_BYTES;
pub use configuration::Configuration;
pub use rng::Rng;

/// The sequence of choices that drives one execution. This is the fuzzer's input.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_core::schedule::Schedule;
/// # }
/// use modelfuzz::Schedule;
///
/// let schedule: Schedule = "timeout n1\ndeliver n1->n2 3".parse()?;
/// assert_eq!(Schedule::from_bytes(&schedule.to_bytes(), usize::MAX), schedule);
/// # Ok::<(), modelfuzz_core::schedule::text::TextError>(())
/// ```
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Schedule(#[doc(hidden)] pub Vec<Choice>);

impl Schedule {
    /// Decodes a schedule with [`Arbitrary`], and keeps at most `max_choices` choices. Every byte
    /// string is a valid schedule.
    pub fn from_bytes(bytes: &[u8], max_choices: usize) -> Schedule {
        let length = bytes.len().min(max_choices.saturating_mul(CHOICE_BYTES));
        Schedule::arbitrary_take_rest(Unstructured::new(&bytes[..length]))
            .expect("every byte string is a schedule")
    }

    /// Encodes the schedule.
    pub fn to_bytes(&self) -> Vec<u8> {
        codec::encode(&self.0)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, choice) in self.0.iter().enumerate() {
            let separator = if index == 0 { "" } else { "\n" };
            write!(f, "{separator}{choice}")?;
        }
        Ok(())
    }
}

// Uses the text format, because `cargo fuzz fmt` prints inputs with `{:#?}`.
impl fmt::Debug for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

// With a derived implementation, the width of a choice would depend on its kind, and there would be
// no encoder.
impl<'a> Arbitrary<'a> for Choice {
    fn arbitrary(u: &mut Unstructured<'a>) -> arbitrary::Result<Choice> {
        let mut bytes = [0; CHOICE_BYTES];
        u.fill_buffer(&mut bytes)?;
        Ok(Choice::decode(bytes))
    }

    fn size_hint(_depth: usize) -> (usize, Option<usize>) {
        (CHOICE_BYTES, Some(CHOICE_BYTES))
    }
}

// `Vec<Choice>` would spend an extra byte per choice on a continuation flag.
impl<'a> Arbitrary<'a> for Schedule {
    fn arbitrary(u: &mut Unstructured<'a>) -> arbitrary::Result<Schedule> {
        let mut choices = Vec::with_capacity(u.len() / CHOICE_BYTES);
        while u.len() >= CHOICE_BYTES {
            choices.push(u.arbitrary()?);
        }

        // Discard the incomplete choice at the end.
        u.bytes(u.len())?;
        Ok(Schedule(choices))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn arbitrary_reads_all_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
            let (choices, _) = bytes.as_chunks();
            let expected = Schedule(choices.iter().copied().map(Choice::decode).collect());
            let mut input = Unstructured::new(&bytes);
            prop_assert_eq!(&Schedule::arbitrary(&mut input).unwrap(), &expected);
            prop_assert!(input.is_empty());

            let rest = Schedule::arbitrary_take_rest(Unstructured::new(&bytes)).unwrap();
            prop_assert_eq!(&rest, &expected);
            prop_assert_eq!(Schedule::from_bytes(&expected.to_bytes(), usize::MAX), expected);
        }
    }

    #[test]
    fn no_input_is_too_short() {
        assert_eq!(Schedule::size_hint(0), (0, None));
        assert_eq!(Schedule::from_bytes(&[7], usize::MAX), Schedule::default());
    }
}

//! Injected bugs: deliberate bugs that test whether fuzzing can find them.

/// Defines a target's injected bugs, each with a name for `--inject` and a one-line description.
///
/// The macro generates a `Bug` enum with `Bug::from_name` and `Bug::from_options`, and a
/// `DESCRIPTIONS` constant to pass to `Simulation::injected_bugs`:
///
/// ```
/// # use modelfuzz_core as modelfuzz;
/// modelfuzz::injected_bugs! {
///     "my_raft",
///     VoteTwice("vote_twice", "a node votes for every candidate"),
///     EvenQuorum("even_quorum", "half of the nodes count as a quorum"),
/// }
///
/// assert_eq!(Bug::from_name("vote_twice"), Ok(Bug::VoteTwice));
/// assert_eq!(DESCRIPTIONS[0], ("vote_twice", "a node votes for every candidate"));
/// let error = Bug::from_name("six").unwrap_err().to_string();
/// assert_eq!(error, "my_raft has no injected bug `six`: expected one of vote_twice, even_quorum");
/// ```
#[macro_export]
macro_rules! injected_bugs {
    ($target:literal, $($bug:ident($name:literal, $description:literal),)+) => {
        /// An injected bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Bug {
            $(#[doc = $description] $bug,)+
        }

        /// The name and description of each injected bug.
        pub const DESCRIPTIONS: &[(&str, &str)] = &[$(($name, $description)),+];

        impl Bug {
            /// Returns the bug selected by `--inject`, if any.
            pub fn from_options(
                options: &$crate::Options,
            ) -> Result<Option<Bug>, $crate::TargetError> {
                options.injected_bug.as_deref().map(Bug::from_name).transpose()
            }

            /// Returns the bug with this name.
            pub fn from_name(name: &str) -> Result<Bug, $crate::TargetError> {
                match name {
                    $($name => Ok(Bug::$bug),)+
                    _ => Err($crate::TargetError::UnknownBug {
                        target: $target,
                        name: name.to_owned(),
                        known: DESCRIPTIONS,
                    }),
                }
            }
        }

        #[cfg(test)]
        #[test]
        fn every_injected_bug_has_its_own_name() {
            for (index, (name, description)) in DESCRIPTIONS.iter().enumerate() {
                assert!(!description.is_empty(), "{name}");
                assert_eq!(Bug::from_name(name).map(|bug| bug as usize), Ok(index), "{name}");
            }

            let error = Bug::from_name("nonsense").unwrap_err();
            assert!(error.to_string().contains(DESCRIPTIONS[0].0));
        }
    };
}

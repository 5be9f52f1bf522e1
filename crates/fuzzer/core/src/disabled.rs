//! The choices that a target disables: either whole kinds, such as `partition`, or single variants,
//! such as `crash lose`.

use std::fmt;

use crate::schedule::fault::{Fault, FaultTable, Role};
use crate::schedule::{Choice, ChoiceKind, Unsynced};

/// A variant of a choice kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    /// `crash lose` or `crash keep`. Each includes the faults that [count as](Role::Crash) such a
    /// crash.
    Crash(Unsynced),
    /// A variant of another fault.
    Fault {
        /// The value of [`Fault::kind`].
        kind: u8,
        /// The value of [`Fault::variant`].
        variant: u8,
    },
}

impl Variant {
    /// Lists all variants of a target with these faults.
    pub fn all(faults: FaultTable) -> Vec<Variant> {
        let mut all = Vec::from([Unsynced::Lost, Unsynced::Kept].map(Variant::Crash));
        for (kind, row) in faults.rows() {
            if !matches!(row.role, Role::Crash { .. }) {
                let variants = 0..row.variants.len() as u8;
                all.extend(variants.map(|variant| Variant::Fault { kind, variant }));
            }
        }
        all
    }

    /// Returns the variant of a choice, if the choice is a crash or a fault.
    fn of(choice: Choice, faults: FaultTable) -> Option<Variant> {
        match choice {
            Choice::Crash { unsynced, .. } => Some(Variant::Crash(unsynced)),
            Choice::Fault(fault @ Fault { kind, variant, .. }) => {
                match faults.row_of(fault)?.role {
                    Role::Crash { counts_as, .. } => {
                        Some(Variant::Crash(counts_as[usize::from(variant)]))
                    }
                    _ => Some(Variant::Fault { kind, variant }),
                }
            }
            _ => None,
        }
    }

    /// Returns the kind that this variant belongs to.
    pub fn kind(self) -> ChoiceKind {
        match self {
            Variant::Crash(_) => ChoiceKind::Crash,
            Variant::Fault { kind, .. } => ChoiceKind::Fault(kind),
        }
    }

    /// Returns the name, such as `crash lose`.
    ///
    /// # Panics
    ///
    /// Panics if the variant is not in the table.
    pub fn name(self, faults: FaultTable) -> String {
        match self {
            Variant::Crash(unsynced) => format!("crash {unsynced}"),
            Variant::Fault { kind, variant } => {
                let row = &faults.0[usize::from(kind)];
                format!("{} {}", row.word, row.variants[usize::from(variant)])
            }
        }
    }
}

/// The choices that executions skip, and that schedulers do not draw.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Disabled {
    /// Whole kinds, such as `partition`.
    pub kinds: Vec<ChoiceKind>,
    /// Variants of a kind, such as `crash lose`.
    pub variants: Vec<Variant>,
    /// The target's fault table.
    pub faults: FaultTable,
}

impl Disabled {
    /// Returns whether nothing is disabled.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty() && self.variants.is_empty()
    }

    /// Returns whether a choice is disabled.
    #[inline]
    pub fn contains(&self, choice: Choice) -> bool {
        let is_disabled = |variant: &Variant| Variant::of(choice, self.faults) == Some(*variant);
        let is_crash = || matches!(self.faults.role_of(choice), Some(Role::Crash { .. }));

        self.kinds.contains(&choice.kind())
            || self.kinds.contains(&ChoiceKind::Crash) && is_crash()
            || self.variants.iter().any(is_disabled)
    }

    /// Returns the choice if it is enabled, or else an enabled variant of it.
    ///
    /// For example, `crash n2 lose` becomes `crash n2 keep`, which keeps crashes just as frequent.
    pub fn replace(&self, choice: Choice) -> Option<Choice> {
        if !self.contains(choice) {
            return Some(choice);
        }

        let others = match choice {
            Choice::Crash { node, .. } => {
                let crash = |unsynced| Choice::Crash { node, unsynced };
                vec![crash(Unsynced::Lost), crash(Unsynced::Kept)]
            }
            Choice::Fault(fault) => {
                let variants = 0..self.faults.row_of(fault)?.variants.len() as u8;
                Vec::from_iter(variants.map(|variant| Choice::Fault(Fault { variant, ..fault })))
            }
            _ => return None,
        };
        others.into_iter().find(|other| !self.contains(*other))
    }

    /// Describes the disabled choices in a schedule, or returns `None` if there are none.
    pub fn describe_in(&self, choices: &[Choice]) -> Option<String> {
        let index = choices.iter().position(|choice| self.contains(*choice))?;
        let later = choices[index + 1..].iter();

        let subject = format!(
            "choice {} (`{}`)",
            index + 1,
            self.faults.show(choices[index])
        );
        let sentence = match later.filter(|choice| self.contains(**choice)).count() {
            0 => format!("{subject} does not run"),
            count => format!("{subject} and {count} more do not run"),
        };
        Some(format!("{sentence}, because the target disables {self}"))
    }
}

/// Lists the names, such as `partition, crash lose`.
impl fmt::Display for Disabled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = self
            .kinds
            .iter()
            .map(|kind| self.faults.word(*kind).to_owned());
        let variants = self
            .variants
            .iter()
            .map(|variant| variant.name(self.faults));
        f.write_str(&Vec::from_iter(kinds.chain(variants)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::fault::EXAMPLES;
    use crate::schedule::text::TextFormat;

    #[test]
    fn a_disabled_choice_becomes_another_variant() {
        let disabled = Disabled {
            kinds: vec![ChoiceKind::Partition, EXAMPLES.kind("shift").unwrap()],
            variants: vec![
                Variant::Crash(Unsynced::Lost),
                Variant::Fault {
                    kind: 0,
                    variant: 0,
                },
            ],
            faults: EXAMPLES,
        };
        assert_eq!(
            disabled.to_string(),
            "partition, shift, crash lose, block reads"
        );

        let format = TextFormat::from(EXAMPLES);
        for (choice, expected) in [
            ("crash n2 keep", Some("crash n2 keep")),
            ("crash n2 lose", Some("crash n2 keep")),
            ("stop-at n2 3 machine", Some("stop-at n2 3 process")),
            ("block n2 reads", Some("block n2 writes")),
            ("block n2 writes", Some("block n2 writes")),
            ("flip n2 7", Some("flip n2 7")),
            ("shift n2 +1", None),
            ("partition {n1}", None),
            ("heal", Some("heal")),
        ] {
            let replaced = disabled.replace(format.parse(choice).unwrap().0[0]);
            assert_eq!(replaced.map(|new| format.show(new)).as_deref(), expected);
        }
    }
}

//! The choices that a target leaves out: whole kinds, such as `partition`, and variants of a kind,
//! such as `crash lose`.

use std::fmt;

use crate::schedule::{Choice, ClientFault, DiskFault, Kind, Loss, Unsynced};
use crate::{Options, Target};

/// One of the faults that a kind of choice can cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    /// `crash lose` stands for each loss of power, so it includes `tear`, `crash-at lose` and
    /// `crash-at tear`. `crash keep` includes `crash-at keep`.
    Crash(Unsynced),
    /// `disk fails` or `disk full`.
    Disk(DiskFault),
    /// `client requests`, `client replies` or `client break`.
    Client(ClientFault),
}

impl Variant {
    /// All variants.
    pub const ALL: [Variant; 7] = [
        Variant::Crash(Unsynced::Lost),
        Variant::Crash(Unsynced::Kept),
        Variant::Disk(DiskFault::Fails),
        Variant::Disk(DiskFault::Full),
        Variant::Client(ClientFault::Requests),
        Variant::Client(ClientFault::Replies),
        Variant::Client(ClientFault::Break),
    ];

    /// Returns the variant of a choice, if its kind has variants.
    pub fn of(choice: Choice) -> Option<Variant> {
        Some(match choice {
            Choice::Crash { unsynced, .. } => Variant::Crash(unsynced),
            Choice::CrashAt {
                loss: Loss::Nothing,
                ..
            } => Variant::Crash(Unsynced::Kept),
            Choice::CrashAt { .. } | Choice::Tear { .. } => Variant::Crash(Unsynced::Lost),
            Choice::Disk { fault, .. } => Variant::Disk(fault),
            Choice::Client { fault, .. } => Variant::Client(fault),
            _ => return None,
        })
    }

    /// Returns the kind whose word begins the name of the variant.
    pub fn kind(self) -> Kind {
        match self {
            Variant::Crash(_) => Kind::Crash,
            Variant::Disk(_) => Kind::Disk,
            Variant::Client(_) => Kind::Client,
        }
    }

    /// Changes a choice into this variant, if the choice has such a variant.
    fn apply_to(self, choice: Choice) -> Option<Choice> {
        Some(match (self, choice) {
            (Variant::Crash(unsynced), Choice::Crash { node, .. } | Choice::Tear { node, .. }) => {
                Choice::Crash { node, unsynced }
            }
            (Variant::Crash(unsynced), Choice::CrashAt { node, count, .. }) => {
                let loss = match unsynced {
                    Unsynced::Lost => Loss::All,
                    Unsynced::Kept => Loss::Nothing,
                };
                Choice::CrashAt { node, count, loss }
            }
            (Variant::Disk(fault), Choice::Disk { node, .. }) => Choice::Disk { node, fault },
            (Variant::Client(fault), Choice::Client { node, .. }) => Choice::Client { node, fault },
            _ => return None,
        })
    }
}

impl fmt::Display for Variant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = self.kind().word();
        match self {
            Variant::Crash(unsynced) => write!(f, "{word} {unsynced}"),
            Variant::Disk(fault) => write!(f, "{word} {fault}"),
            Variant::Client(fault) => write!(f, "{word} {fault}"),
        }
    }
}

/// The choices that executions skip, and that schedulers do not draw.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeftOut {
    /// The result of [`Target::left_out_choices`].
    pub kinds: Vec<Kind>,
    /// The result of [`Target::left_out_variants`].
    pub variants: Vec<Variant>,
}

impl LeftOut {
    /// Asks a target for the choices that it leaves out.
    pub fn of(target: &dyn Target, options: &Options) -> LeftOut {
        LeftOut {
            kinds: target.left_out_choices(options),
            variants: target.left_out_variants(options),
        }
    }

    /// Returns whether no choice is left out.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty() && self.variants.is_empty()
    }

    /// Returns whether a choice is left out.
    #[inline]
    pub fn contains(&self, choice: Choice) -> bool {
        let is_left_out = |variant: &Variant| Variant::of(choice) == Some(*variant);
        self.kinds.contains(&choice.kind()) || self.variants.iter().any(is_left_out)
    }

    /// Returns the choice itself, or else another variant of the choice that is not left out.
    ///
    /// For example, `crash n2 lose` becomes `crash n2 keep`. So crashes stay as frequent as before.
    pub fn replace(&self, choice: Choice) -> Option<Choice> {
        let variants = Variant::ALL.iter();
        let others = variants.filter_map(|variant| variant.apply_to(choice));

        let mut candidates = [choice].into_iter().chain(others);
        candidates.find(|candidate| !self.contains(*candidate))
    }

    /// Describes the choices of a schedule that do not run. Returns `None` if all choices run.
    pub fn describe_in(&self, choices: &[Choice]) -> Option<String> {
        let index = choices.iter().position(|choice| self.contains(*choice))?;
        let later = choices[index + 1..].iter();

        let subject = format!("choice {} (`{}`)", index + 1, choices[index]);
        let sentence = match later.filter(|choice| self.contains(**choice)).count() {
            0 => format!("{subject} does not run"),
            count => format!("{subject} and {count} more do not run"),
        };
        Some(format!("{sentence}, because the target leaves out {self}"))
    }
}

/// Lists the names, such as `partition, crash lose`.
impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = self.kinds.iter().map(|kind| kind.word().to_owned());
        let variants = self.variants.iter().map(Variant::to_string);
        f.write_str(&Vec::from_iter(kinds.chain(variants)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_choice_that_is_left_out_becomes_another_variant() {
        let left_out = LeftOut {
            kinds: vec![Kind::Partition, Kind::Disk],
            variants: vec![
                Variant::Crash(Unsynced::Lost),
                Variant::Client(ClientFault::Requests),
            ],
        };

        for (choice, expected) in [
            ("crash n2 keep", Some("crash n2 keep")),
            ("crash n2 lose", Some("crash n2 keep")),
            ("tear n2 3", Some("crash n2 keep")),
            ("crash-at n2 3 lose", Some("crash-at n2 3 keep")),
            ("crash-at n2 3 tear", Some("crash-at n2 3 keep")),
            ("client n2 requests", Some("client n2 replies")),
            ("client n2 break", Some("client n2 break")),
            ("disk n2 full", None),
            ("partition {n1}", None),
            ("heal", Some("heal")),
        ] {
            let replaced = left_out.replace(choice.parse().unwrap());
            assert_eq!(replaced.map(|new| new.to_string()).as_deref(), expected);
        }
    }
}

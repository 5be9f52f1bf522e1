//! Obligations: everything that a setup claims to check.
//!
//! A name is a path, such as `restart/get/n2`. Its first component names the check, and the others
//! name a part of it. A run passes only if each obligation has held or is [waived](Waiver).

use crate::trace::Text;

/// Something that a run must check before it can pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obligation {
    /// The name in reports and waivers.
    pub name: String,
    /// What is true if the obligation holds, such as "a call succeeds".
    pub claim: String,
    /// What the user can do if it never holds.
    pub help: String,
    /// How soon it should hold.
    pub need: Need,
    /// Why it cannot hold in this setup, if that is known in advance.
    pub obstacle: Option<String>,
}

/// How soon an obligation should hold in a working setup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Within a few executions, and no execution may leave it undecided.
    Always,
    /// Within a few executions.
    Soon,
    /// At some point in a long search.
    Eventually,
    /// The same, but no schedule can force it, so a short search is exempt.
    Rarely,
    /// It need not hold at all, and only appears in reports.
    Optional,
    /// It cannot hold, because of a mistake in the setup. Unless it is waived, a search stops with a setup error.
    Impossible,
}

impl Obligation {
    /// Creates an obligation without an obstacle.
    pub fn new(name: impl Into<String>, need: Need, claim: &str, help: &str) -> Obligation {
        Obligation {
            name: name.into(),
            claim: claim.to_owned(),
            help: help.to_owned(),
            need,
            obstacle: None,
        }
    }

    /// Describes a mistake in the setup. It has a name, so that the user can waive it.
    pub fn mistake(name: impl Into<String>, problem: &str, help: &str) -> Obligation {
        Obligation::new(name, Need::Impossible, "the setup is complete", help)
            .blocked_if(true, problem)
    }

    /// Sets the obstacle if `is_blocked` is true.
    #[must_use]
    pub fn blocked_if(mut self, is_blocked: bool, obstacle: &str) -> Obligation {
        if is_blocked {
            self.obstacle = Some(obstacle.to_owned());
        }
        self
    }
}

/// What became of an obligation in one execution, unless it was violated. A violation is a failure,
/// and ends the execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Checked {
    /// The check ran and found nothing wrong.
    Held,
    /// There was nothing to check, for this reason.
    Skipped(Text),
    /// The check gave up at this limit of modelfuzz, so the execution may hide a violation.
    Undecided(Text),
}

impl Checked {
    /// Returns `Held` if the condition is true, and otherwise `Skipped` with the reason.
    pub fn held_if(condition: bool, reason: &'static str) -> Checked {
        if condition {
            Checked::Held
        } else {
            Checked::Skipped(reason.into())
        }
    }
}

/// The user's permission for a run to pass without some obligations.
///
/// ```
/// use modelfuzz_core::obligation::Waiver;
///
/// let waiver = Waiver::new("*/get", "Reads need a licence.");
/// assert!(waiver.covers("restart/get/n2"));
/// assert!(!waiver.covers("restart/get_all/n2") && !waiver.covers("restart"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiver {
    /// The first components of the obligations' names. `*` matches any one component.
    pub pattern: String,
    /// Why the gap is acceptable.
    pub reason: String,
}

impl Waiver {
    /// Creates a waiver. An empty reason is rejected when the system starts.
    pub fn new(pattern: &str, reason: &str) -> Waiver {
        Waiver {
            pattern: pattern.to_owned(),
            reason: reason.to_owned(),
        }
    }

    /// Returns whether the waiver applies to the obligation with this name.
    pub fn covers(&self, name: &str) -> bool {
        let mut components = name.split('/');
        self.pattern.split('/').all(|wanted| {
            let component = components.next();
            component.is_some_and(|component| wanted == "*" || wanted == component)
        })
    }
}

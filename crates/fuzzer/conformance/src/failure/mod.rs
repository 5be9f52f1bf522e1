//! Failures: executions that a check rejects.

mod facts;
mod known;
pub mod stable_calls;

use std::fmt;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_core::system::StableCheck;
use modelfuzz_tla::shorten;

pub use modelfuzz_bridge::{one_line, place};

pub use facts::{ComparedField, Facts, Guard};
pub use known::KnownFailures;

/// A failure signature. Failures with equal signatures are usually the same bug.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Signature {
    /// The oracle name.
    pub oracle: &'static str,
    /// What failed, such as an action and its false condition.
    pub detail: String,
}

const CLEANUP: &str = ", during the cleanup";

impl Signature {
    /// Returns the signature that all of LeakSanitizer's reports share.
    pub fn memory_leak() -> Signature {
        Signature {
            oracle: CRASH,
            detail: "memory leak".to_owned(),
        }
    }

    /// Returns whether the spec allowed the step, but an invariant or a safety property is false.
    pub fn is_violation(&self) -> bool {
        [INVARIANT, PROPERTY].contains(&self.oracle)
    }

    /// Returns whether the check may have seen the system only through the spec's state.
    pub fn depends_on_spec_state(&self) -> bool {
        [OracleKind::Conformance.name(), LIVENESS, SPEC].contains(&self.oracle)
            || self.is_violation()
    }

    /// Returns whether the system showed wrong data or a wrong state, rather than crashing,
    /// asserting or stalling.
    pub fn is_wrong_answer(&self) -> bool {
        ![ASSERTION, CHECK, CRASH, LIVENESS, SPEC].contains(&self.oracle)
    }

    /// Returns whether the API spec rejected the client history.
    pub fn is_about_history(&self) -> bool {
        [OracleKind::Linearizability.name(), SEQUENTIAL, ISOLATION].contains(&self.oracle)
    }

    /// Returns whether the system's own check has failed, which for a server means a crash, an exit or a hang.
    pub fn is_server_crash(&self) -> bool {
        self.oracle == CHECK
    }

    /// Returns whether the stable phase is part of the check, rather than a cause of the failure.
    pub fn needs_stable_phase(&self) -> bool {
        self.oracle == LIVENESS
            || STABLE_CHECKS.contains(&self.oracle)
            || self.detail.ends_with(CLEANUP)
    }

    /// Marks a failure in the code that a library runs after the stable phase, such as a destructor.
    #[must_use]
    pub fn during_cleanup(mut self) -> Signature {
        self.detail += CLEANUP;
        self
    }

    /// Parses a signature. Returns `None` unless it starts with an oracle name.
    pub fn parse(text: &str) -> Option<Signature> {
        let (name, detail) = text.split_once(": ")?;
        let others = [
            ASSERTION, CHECK, CRASH, INVARIANT, ISOLATION, PROPERTY, SEQUENTIAL, SPEC,
        ];
        let mut oracles = OracleKind::ALL
            .into_iter()
            .map(OracleKind::name)
            .chain(others)
            .chain(STABLE_CHECKS);

        Some(Signature {
            oracle: oracles.find(|oracle| *oracle == name)?,
            detail: detail.to_owned(),
        })
    }
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.oracle, self.detail)
    }
}

/// An execution that a check rejects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The failure signature.
    pub signature: Signature,
    /// Whether callers must treat the failure specially.
    pub kind: FailureKind,
    /// The index of the choice that caused the failure. `None` means that the failure happened at
    /// the start.
    pub choice: Option<usize>,
    /// Whether the failure occurred in the stable phase, in which case `choice` is the schedule's
    /// last choice.
    pub is_in_stable_phase: bool,
    /// The node that was running, or whose event the check rejected.
    pub node: Option<NodeId>,
    /// A further obligation that must hold before the failure counts as fixed, because the signature
    /// only names the whole check.
    pub obligation: Option<Box<str>>,
    /// The event that the check rejected, as text.
    pub event: String,
    /// The values that matter most, as one line. It is empty if the reason starts with them.
    pub summary: Box<str>,
    /// An explanation for the user, in one or more lines.
    pub reason: String,
    /// The same for programs, if the spec has rejected a step.
    pub facts: Option<Box<Facts>>,
}

/// The failures that a caller does not simply report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// None of the others.
    Ordinary,
    /// See [`Failure::is_interruption`].
    Interruption,
    /// See [`Failure::is_undecided`].
    Undecided(Box<Doubt>),
    /// A setup error: too many spec states match the events.
    Ambiguous,
    /// The spec allows a logged event, but it leads to another state than the logged one.
    WrongState,
}

/// Why a mismatch may be due to a limit of modelfuzz rather than a bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Doubt {
    /// The limit that was reached.
    pub limit: String,
    /// What the user can do about it.
    pub help: String,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nhelp: {}", self.limit, self.help)
    }
}

/// The pseudo-oracle name for setup errors.
const SETUP: &str = "setup";

impl Failure {
    /// Converts a message of [`modelfuzz_core::system::System::setup_error`].
    pub fn from_setup_error(message: String) -> Failure {
        let signature = Signature {
            oracle: SETUP,
            detail: "modelfuzz cannot run the system".to_owned(),
        };
        Failure::new(signature, "none".to_owned(), message)
    }

    /// Creates the pseudo-failure that ends an interrupted execution.
    pub fn interruption() -> Failure {
        Failure {
            kind: FailureKind::Interruption,
            ..Failure::from_setup_error("the execution was interrupted".to_owned())
        }
    }

    /// Returns whether the execution was interrupted, and so has
    /// neither passed nor failed.
    pub fn is_interruption(&self) -> bool {
        self.kind == FailureKind::Interruption
    }

    /// Creates a failure for an unmet stable-phase goal.
    pub fn of_liveness(detail: &str, reason: String) -> Failure {
        let signature = Signature {
            oracle: LIVENESS,
            detail: one_line(detail),
        };
        Failure::new(
            signature,
            "none: the end of the execution".to_owned(),
            reason,
        )
    }

    /// Converts the message of a check in the stable phase. The first line is the signature.
    pub fn of_check(check: StableCheck, message: &str) -> Failure {
        let (detail, reason) = message.split_once('\n').unwrap_or((message, ""));
        let mut failure = Failure::of_liveness(detail, reason.to_owned());
        failure.signature.oracle = check.name();
        failure
    }

    /// Attributes a failure to the stable-phase check that provoked it.
    pub fn during(self, check: StableCheck) -> Failure {
        if self.is_setup_error() {
            return self;
        }

        let summary = match self.signature.oracle {
            CHECK => self.signature.detail.clone(),
            _ => self.signature.to_string(),
        };
        Failure::of_check(check, &format!("{summary}\n{}", self.details()))
    }

    /// Returns whether the setup, rather than the system, is at fault. If so, callers must stop and
    /// report [`Failure::reason`] as an error.
    pub fn is_setup_error(&self) -> bool {
        self.signature.oracle == SETUP
    }

    /// Returns whether a limit of state matching has ended the execution. Unlike other setup errors, this
    /// does not stop a run, but leaves [`Failure::obligation`] unknown.
    pub fn is_undecided(&self) -> bool {
        matches!(self.kind, FailureKind::Undecided(_))
    }

    /// Describes when the failure occurred, such as `at choice 3 of the schedule`.
    pub fn moment(&self) -> String {
        match self.choice {
            _ if self.is_in_stable_phase => "in the stable phase".to_owned(),
            Some(index) => format!("at choice {} of the schedule", index + 1),
            None => "when the system started".to_owned(),
        }
    }

    /// Returns the choices of a schedule that ran before the execution ended with this failure.
    pub fn choices_of<'a>(&self, schedule: &'a Schedule) -> &'a [Choice] {
        let count = self.choice.map_or(0, |index| index + 1);
        &schedule.0[..count.min(schedule.0.len())]
    }

    /// Returns whether the check has rejected a single event.
    pub fn has_event(&self) -> bool {
        ![ASSERTION, CHECK, CRASH].contains(&self.signature.oracle)
            && !self.signature.needs_stable_phase()
    }

    /// Returns the lines that follow the signature in a report: any event, and the reason.
    pub fn details(&self) -> String {
        if self.has_event() {
            format!("event: {}\n{}", self.event, self.reason)
        } else if self.signature.oracle == CHECK {
            // This reason starts with the signature.
            let (_, rest) = self.reason.split_once('\n').unwrap_or_default();
            rest.to_owned()
        } else {
            self.reason.clone()
        }
    }

    /// Creates a failure without a choice. The execution adds the choice.
    ///
    /// The texts may quote the system, so their control characters are replaced.
    pub fn new(mut signature: Signature, event: String, reason: String) -> Failure {
        let [detail, event, reason] = [signature.detail, event, reason].map(|it| printable(&it));
        signature.detail = detail;

        Failure {
            signature,
            kind: FailureKind::Ordinary,
            choice: None,
            is_in_stable_phase: false,
            node: None,
            obligation: None,
            event,
            summary: Box::default(),
            reason,
            facts: None,
        }
    }

    /// Sets [`Failure::facts`].
    pub fn with_facts(mut self, facts: Facts) -> Failure {
        self.facts = Some(Box::new(facts));
        self
    }

    /// Sets [`Failure::summary`].
    pub fn with_summary(mut self, summary: &str) -> Failure {
        self.summary = printable(summary).into();
        self
    }
}

fn printable(text: &str) -> String {
    text.replace(
        |c: char| c.is_control() && c != '\n' && c != '\t',
        "\u{fffd}",
    )
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "failure: {}", shorten(&self.signature.to_string()))?;
        if !self.signature.needs_stable_phase() {
            let node = self.node.map(|node| format!(", on {node}"));
            writeln!(f, "  {}{}", self.moment(), node.unwrap_or_default())?;
        }
        if !self.summary.is_empty() {
            writeln!(f, "  {}", shorten(&self.summary))?;
        }

        for line in shorten(&self.details()).lines() {
            writeln!(f, "  {line}")?;
        }
        Ok(())
    }
}

/// The oracle name for panics.
pub const CRASH: &str = "crash";

/// The oracle name for stable-phase goals.
pub const LIVENESS: &str = OracleKind::Liveness.name();

/// The oracle names for the checks that servers undergo in the stable phase.
const STABLE_CHECKS: [&str; 4] = [
    StableCheck::Replicas.name(),
    StableCheck::Availability.name(),
    StableCheck::Test.name(),
    StableCheck::Restart.name(),
];

/// The oracle name for assertions in the code under test.
pub const ASSERTION: &str = "assertion";

/// The oracle name for checks inside the system.
pub const CHECK: &str = "check";

/// The oracle name for errors in the spec itself.
pub const SPEC: &str = "spec";

/// The oracle name for invariants.
pub const INVARIANT: &str = "invariant";

/// The oracle name for the safety parts of a `PROPERTY`.
pub const PROPERTY: &str = "property";

/// The oracle name for the calls of a sequentially consistent API.
pub const SEQUENTIAL: &str = "sequential consistency";

/// The oracle name for transactions.
pub const ISOLATION: &str = "isolation";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn huge_events_are_truncated() {
        let event = format!("Add(text = \"{}\")", "x".repeat(1 << 20));
        let signature = Signature {
            oracle: "conformance",
            detail: "Add".to_owned(),
        };

        let text =
            Failure::new(signature, event.clone(), format!("{event}\nis no step")).to_string();
        assert!(
            text.len() < 2_000 && text.ends_with("\n  is no step\n"),
            "{} bytes",
            text.len()
        );
    }

    #[test]
    fn the_signatures_of_all_oracles_survive_a_round_trip() {
        let of_calls = [SEQUENTIAL, ISOLATION];
        let others = [ASSERTION, CHECK, CRASH, INVARIANT, PROPERTY, SPEC];

        for oracle in [
            &OracleKind::ALL.map(OracleKind::name)[..],
            &of_calls,
            &others,
        ]
        .concat()
        {
            let text = format!("{oracle}: a: b");
            assert_eq!(Signature::parse(&text).unwrap().to_string(), text);
        }
        assert_eq!(Signature::parse("other: a"), None);
    }
}

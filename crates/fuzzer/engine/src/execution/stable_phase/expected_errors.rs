//! A setup may turn an error into a result. Such an *expected error* could hide an outage, so a stable call only
//! succeeds with one that a healthy cluster gives too.
//!
//! Any other may be an outage, or describe the data that the schedule has left, as "queue full" does. If it is the
//! only reply that a wait gets, the execution therefore neither passes nor fails.

use modelfuzz_core::obligation::Checked;
use modelfuzz_tla::shorten;

use super::StablePhase;
use super::attempts::{Missing, Outcome};
use crate::failure::one_line;
use crate::verdict::obligations::expected_error;

impl StablePhase<'_> {
    /// Counts each call that has returned as a success, or as a refusal if it got an unusual expected error.
    pub(super) fn examine_results(&mut self) {
        for number in std::mem::take(&mut self.attempts.returned) {
            let Some(position) = self.attempts.all.iter().position(|it| it.number == number) else {
                continue;
            };

            let error = self.unusual_error(position);
            let outcome = match &error {
                None => Outcome::Succeeded,
                Some(error) if self.is_expected_error_waived() => {
                    self.report_undecided(error);
                    Outcome::Succeeded
                }
                Some(error) => Outcome::Refused(error.clone()),
            };

            self.attempts.all[position].unusual_error = error;
            self.attempts.add_outcome(number, outcome);
        }
    }

    /// Reports an unusual expected error that a call got instead of what is missing. Returns whether there was one.
    pub(super) fn report_unusual_error(&mut self, missing: Missing) -> bool {
        let attempts = self.attempts.lacking(missing);
        let error = attempts.filter_map(|it| it.unusual_error.clone()).last();

        if let Some(error) = &error {
            self.report_undecided(error);
        }
        error.is_some()
    }

    /// Returns the reply to the attempt at this position, if it is an expected error that a healthy cluster does not
    /// give.
    fn unusual_error(&mut self, position: usize) -> Option<String> {
        let attempt = &self.attempts.all[position];
        if attempt.operation != self.attempts.operation {
            return None;
        }

        let (number, key) = (attempt.number, attempt.key);
        let processes = self.execution.system.processes()?;
        let error = processes.expected_error(number)?.to_owned();
        (!self.healthy_errors(key).expects(&error)).then_some(error)
    }

    fn expected_error_obligation(&self) -> String {
        expected_error(&self.execution.operations()[self.attempts.operation].name)
    }

    fn is_expected_error_waived(&self) -> bool {
        let name = self.expected_error_obligation();
        let mut waivers = self.execution.profile.waivers.iter();
        waivers.any(|waiver| waiver.covers(&name))
    }

    fn report_undecided(&mut self, error: &str) {
        let reason = format!(
            "after healing, a call got an error that a new cluster does not give: {}",
            shorten(&one_line(error))
        );

        let name = self.expected_error_obligation();
        self.observer
            .checked(&name, &Checked::Undecided(reason.into()));
    }
}

//! `--keep-going` inside a job: counts failures, and sends a selection of their schedules to the parent.
//!
//! A common bug can fail thousands of executions a second. A schedule is worth sending if every earlier
//! one uses some fault or operation that it does not. A bug may also need a fault on top of those of
//! an earlier schedule. Only minimising can tell, so a few such schedules are sampled.

use std::collections::BTreeMap;
use std::fs::File;

use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_pipeline::{Found, Record};

use crate::CommandError;
use crate::bugs::{Failing, Needs, Sighting};
use crate::child::{Message, send};
use crate::fuzz::artifacts::Artifacts;

/// The number of failures after which sampling begins.
const FIRST_SAMPLE: u64 = 8;

/// The number of schedules with one signature after which only samples are sent.
const MAX_SENT: usize = 256;

/// A job's failures.
#[derive(Debug)]
pub struct FailureSampler {
    artifacts: Artifacts,
    seen: BTreeMap<Signature, Seen>,
}

/// The failures with one signature.
#[derive(Debug, Default)]
struct Seen {
    count: u64,
    /// The part of `count` that the parent does not know yet.
    unsent: u64,
    sent: Vec<Needs>,
}

impl FailureSampler {
    /// Creates a sampler that saves the first schedule with each signature among these artifacts.
    pub fn new(artifacts: Artifacts) -> FailureSampler {
        FailureSampler {
            artifacts,
            seen: BTreeMap::new(),
        }
    }

    /// Returns whether this signature has been seen.
    pub fn contains(&self, signature: &Signature) -> bool {
        self.seen.contains_key(signature)
    }

    /// Saves and sends the first failure with a signature.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn add_first(&mut self, failure: &Failure, record: &Record) -> Result<(), CommandError> {
        let Record { file, applied, .. } = record;
        let path = self.artifacts.add(file).inspect_err(|_| {
            // Even a full disk has room for an empty file, which keeps a campaign from passing.
            let _ = File::create_new(format!("{}crash-unrecorded", self.artifacts.prefix()));
        })?;

        let sighting = Sighting {
            applied: Some(
                applied
                    .iter()
                    .map(|it| file.text_format.show(*it))
                    .collect(),
            ),
            ..Sighting::first(failure, file, path)
        };
        let seen = Seen {
            count: 1,
            unsent: 0,
            sent: Vec::from_iter(sighting.failing.iter().map(|it| it.needs.clone())),
        };
        self.seen.insert(failure.signature.clone(), seen);
        send(&Message::Failures(sighting))
    }

    /// Counts another failure with a known signature, and sends its schedule if it may show another bug.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full.
    pub fn add_further(&mut self, Found { failure, file }: &Found) -> Result<(), CommandError> {
        let (signature, executed) = (&failure.signature, failure.choices_of(&file.schedule));
        let failing = Failing::new(&file.schedule, executed, &file.text_format);

        let seen = self
            .seen
            .get_mut(signature)
            .expect("the signature is known");
        if seen.add(&failing.needs) {
            seen.send(signature, Some(failing))?;
        }
        Ok(())
    }

    /// Sends the remaining counts.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full.
    pub fn flush(&mut self) -> Result<(), CommandError> {
        for (signature, seen) in self.seen.iter_mut().filter(|(_, seen)| seen.unsent > 0) {
            seen.send(signature, None)?;
        }
        Ok(())
    }
}

impl Seen {
    /// Counts a failure, and returns whether to send its schedule.
    fn add(&mut self, needs: &Needs) -> bool {
        self.count += 1;
        self.unsent += 1;

        let is_sample = self.count >= FIRST_SAMPLE && self.count.is_power_of_two();
        let is_new = self.sent.len() < MAX_SENT && !self.sent.iter().any(|it| needs.includes(it));
        if is_new {
            self.sent.push(needs.clone());
        }
        is_new || is_sample
    }

    fn send(
        &mut self,
        signature: &Signature,
        failing: Option<Failing>,
    ) -> Result<(), CommandError> {
        send(&Message::Failures(Sighting {
            signature: signature.to_string(),
            count: std::mem::take(&mut self.unsent),
            failing,
            ..Sighting::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bugs::store::tests::failing;

    #[test]
    fn a_schedule_with_an_additional_fault_is_only_sampled() {
        let mut seen = Seen::default();
        assert!(seen.add(&failing("call n1 write").needs));
        assert!(seen.add(&failing("call n1 read").needs));

        let with_crash = failing("call n1 write; crash n1 lose").needs;
        let sent = (3..40).filter(|_| seen.add(&with_crash));
        assert_eq!(Vec::from_iter(sent), [8, 16, 32]);
    }
}

//! Runs a schedule again to record it, because searches keep no events.

use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_engine::rerun::AppliedChoices;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::regression::Recorder;
use modelfuzz_report::{ExecutionLog, Explanation, Recording, ReproFile, Subject};

use crate::Settings;

/// One execution of a schedule.
#[derive(Debug, Default)]
pub struct Record {
    /// The schedule with its setup, its events and its failure.
    pub file: ReproFile,
    /// The failure, unless the execution has passed or could not take place in this process.
    pub failure: Option<Failure>,
    /// The events and the spec states.
    pub log: ExecutionLog,
    /// The choices that led to the failure, with the nodes that have really acted.
    pub applied: Vec<Choice>,
    /// The source of the text and HTML reports, if the caller has asked for it.
    pub explanation: Option<Explanation>,
}

impl Record {
    /// Returns whether the execution has failed in this way.
    pub fn shows(&self, signature: &Signature) -> bool {
        self.failure.as_ref().map(|it| &it.signature) == Some(signature)
    }
}

impl Settings {
    /// Runs and records a schedule. An explanation takes time for every step.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn record(
        &self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
        explains: bool,
    ) -> Result<Record, SetUpError> {
        let (mut log, mut script) = (ExecutionLog::default(), Recorder::default());
        let mut applied = AppliedChoices::default();
        let mut steps = Recording::new(schedule.0.len(), runner.execution().text_format());

        let observer = &mut (&mut (&mut log, &mut script), &mut applied);
        let failure = if explains {
            runner.run(schedule, &mut (&mut steps, observer))?
        } else {
            runner.run(schedule, observer)?
        };

        // The script of a passing execution would make a flaky failure look fixed.
        let mut file = self.repro_file(runner, schedule);
        file.script = failure.is_some().then(|| script.into_script(schedule));

        let explanation = explains.then(|| {
            let mut all = Explanation::new(self.subject(runner), schedule, steps, failure.clone());
            all.doubt = runner.doubt();
            all.with_history(runner.execution().explanation())
        });
        let signature = failure.as_ref().map(|it| it.signature.clone());

        Ok(Record {
            file: file.with_execution(&log, failure.as_ref()),
            applied: signature.map_or_else(Vec::new, |it| applied.failed_run(schedule, it).done),
            failure,
            log,
            explanation,
        })
    }

    /// Records a schedule that was undecided. Without its events, the file would pass for hand-written, and each
    /// choice would have to have an effect.
    pub fn undecided_file(&self, runner: &mut Runner<'_>, schedule: &Schedule) -> ReproFile {
        match self.record(runner, schedule, false) {
            Ok(record) if record.failure.is_none() => record.file,
            _ => self.repro_file(runner, schedule),
        }
    }

    /// Runs a schedule for a report.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn explain(
        &self,
        runner: &mut Runner<'_>,
        schedule: &Schedule,
    ) -> Result<Explanation, SetUpError> {
        let record = self.record(runner, schedule, true)?;
        Ok(record.explanation.expect("it was asked for"))
    }

    fn subject(&self, runner: &Runner<'_>) -> Subject {
        let (target, execution) = (runner.target(), runner.execution());
        Subject {
            target: target.name().to_owned(),
            options: self.to_args(target),
            nodes: execution.nodes(),
            machine_names: execution.profile().machine_names.clone(),
            variables: execution.variables().to_vec(),
        }
    }
}

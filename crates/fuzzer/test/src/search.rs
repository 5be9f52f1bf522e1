//! Replays a test's stored schedules and its corpus, searches for a new failure, and reaches a verdict.

use std::time::Duration;

use modelfuzz_core::Target;
use modelfuzz_pipeline::{Helpers, Session, explain_requirements};

use crate::limit::Limit;
use crate::running::{RunningTest, Stage};
use crate::{Parameters, Summary, TestError, corpus, failure, stored};

/// Runs a test in this process. It has already taken the time `elapsed`, and its nodes have `noticed` some negative controls
/// by ending an earlier process.
pub fn run(
    target: &dyn Target,
    parameters: &Parameters,
    elapsed: Duration,
    noticed: &[String],
    helpers: &mut dyn Helpers,
) -> Result<Summary, TestError> {
    let test = &mut RunningTest::start(target.name(), parameters, elapsed);

    let replayed = match &test.failures {
        Some(directory) => stored::replay_all(test, target, directory)?,
        None => stored::Replayed::default(),
    };

    // Only one system exists at a time, because nodes may own resources such as files.
    test.show("starting the system".to_owned());
    test.enter(Stage::Starting);
    let before = test.start.elapsed();
    let session = Session::new(target, parameters.settings(target)?)?;
    helpers.note_set_up(test.start.elapsed() - before);

    let (corpus, mut session) = match test.failures {
        Some(_) => corpus::replay_all(test, session, helpers)?,
        None => (corpus::Corpus::default(), session),
    };
    let session = &mut session;
    let preparation = test.start.elapsed();

    if parameters.expected.is_none() {
        session.require_verdict(noticed)?;
    }
    session.checks_determinism = true;
    session.search.add_missing_faults(&mut session.runner);

    let budget = parameters.limit.for_search(test.start);
    let origin = "during its search".to_owned();
    test.enter(Stage::Searching(origin));
    let found = session.search(budget, parameters.seed, &|| false, Some(helpers), test);

    if let Some(found) = found? {
        let origin = format!("on run {}", session.search.statistics().executions);
        return Err(failure::report_new(
            test, session, *found, &origin, None, helpers,
        ));
    }

    let statistics = session.search.statistics();
    if replayed.count + corpus.count == 0 && statistics.executions == 0 {
        return Err(TestError::setup(
            "the test ran no schedules, because its budget is 0 and none are stored",
        ));
    }

    explain_requirements(&mut session.runner, &mut session.totals);
    let mut summary = Summary::new(replayed, corpus, session);

    // Stored schedules only check that their failures are gone.
    if statistics.executions == 0 && session.settings.direction.destination().is_none() {
        return Ok(summary);
    }

    if matches!(parameters.limit, Limit::Time(limit) if preparation >= limit) {
        summary.warnings.push(format!(
            "starting the system and replaying stored schedules took {:.1} s, which left time \
             for only one new schedule; raise the time limit",
            preparation.as_secs_f64()
        ));
    }

    let scope = session.settings.scope();
    let Some(reason) = session.totals.ledger().unknown(scope) else {
        return Ok(summary);
    };
    let reason = failure::with_undecided(test, session, reason);
    Err(TestError::Unknown(format!("{reason}{summary}")))
}

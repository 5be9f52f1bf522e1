//! The three ways in which the model follows an execution.

use modelfuzz_core::state::{Exception, Matching, STATE_EVENT, StateReport};
use modelfuzz_core::trace::{Event, Text};

use super::failure::{Doubt, Failure, KnownFailures};
use super::matching::{History, Log, LogFollower, Matcher, Origin, StateFollower};
use super::observer::StepObserver;
use super::{Follower, Model, failures};

/// The memory size, in 8-byte words, at which an event calls [`Model::trim`] automatically.
const MAX_MEMORY: usize = 1 << 25;

impl Model {
    /// Follows an event. After a failure, shows the rejected state to the observer.
    pub fn follow(
        &mut self,
        event: &Event,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        let result = if event.report.is_some() || matches!(self.follower, Follower::States(_)) {
            self.states()
                .and_then(|(mut follower, history)| follower.follow(history, event, observer))
        } else {
            self.follow_event(event, observer)
        };

        if result.is_err() {
            self.stepper.show_rejected(&event.name, observer);
        }
        result.map_err(|failure| failures::with_location(failure, event))
    }

    /// Returns the evaluations and successor states that all executions have needed beyond one step for each event.
    pub fn work(&self) -> u64 {
        self.stepper.extra_evaluations + self.matcher().map_or(0, Matcher::work)
    }

    fn follow_event(
        &mut self,
        event: &Event,
        observer: &mut dyn StepObserver,
    ) -> Result<(), Failure> {
        if self.stepper.take_event(event, observer)? {
            self.enter_next_states(event)?;
        }
        Ok(())
    }

    fn enter_next_states(&mut self, event: &Event) -> Result<(), Failure> {
        let stepper = &mut self.stepper;
        stepper.check_size(&stepper.next, event)?;
        std::mem::swap(&mut stepper.frontier, &mut stepper.next);

        // The path and the recorded steps need the earlier states.
        if stepper.evaluator.size() > MAX_MEMORY
            && !stepper.records_path
            && !stepper.evaluator.records_steps()
        {
            self.trim()?;
        }
        Ok(())
    }
}

/// State reports.
impl Model {
    /// Names the spec's message variable, and declares the exceptions for kinds of message. Call this
    /// before the first state report.
    pub fn set_messages(&mut self, variable: &'static str, exceptions: &[(Exception, Text)]) {
        let settings = Matching {
            message_variables: vec![variable],
            exceptions: exceptions.to_vec(),
            ..Matching::default()
        };
        self.matcher.configure(settings, KnownFailures::default());
    }

    /// Returns what state matching knows about the spec, or `None` before the first report.
    pub fn matcher(&self) -> Option<&Matcher> {
        self.matcher.get()
    }

    /// Makes state matching give up early, so that a mismatch that is costly to prove ends as undecided.
    pub fn set_haste(&self, is_hasty: bool) {
        if let Some(matcher) = self.matcher() {
            matcher.budget.is_hasty.set(is_hasty);
        }
    }

    /// Lists the variables that no state report has been compared with so far.
    pub fn uncompared_variables(&self) -> Vec<&str> {
        let compared = self.matcher().map_or(0, Matcher::compared);
        crate::variables::variable_names(self.spec(), !compared)
    }

    /// Returns the state reports of this execution, if it has any.
    pub fn history(&self) -> Option<&History> {
        match &self.follower {
            Follower::States(history) => Some(history),
            _ => None,
        }
    }

    /// Switches to [`Follower::States`].
    fn states(&mut self) -> Result<(StateFollower<'_>, &mut History), Failure> {
        let stepper = &mut self.stepper;
        let matcher = self.matcher.compile(stepper, Origin::System)?;
        if let Follower::Events = self.follower {
            self.follower = Follower::States(Box::new(History::new(stepper.frontier.states())));
        }

        match &mut self.follower {
            Follower::States(history) => Ok((
                StateFollower {
                    stepper,
                    matcher,
                    explainer: self.explainer,
                },
                history,
            )),
            _ => unreachable!("a log has no state reports from a running system"),
        }
    }

    /// Looks ahead at the start-up events. If they include reports, even the first event is a hint, and
    /// the spec may not act for a node whose first report is still to come.
    ///
    /// # Errors
    ///
    /// Fails if a report has a field that the spec lacks.
    pub fn expect_reports(&mut self, events: &[Event]) -> Result<(), Failure> {
        for report in events.iter().filter_map(|event| event.report.as_ref()) {
            let (mut follower, history) = self.states()?;
            follower.expect(history, report)?;
        }
        Ok(())
    }

    /// Checks the events that no report has followed. Call this at the end of every choice.
    ///
    /// # Errors
    ///
    /// Fails like [`Model::step`].
    pub fn end_choice(&mut self, observer: &mut dyn StepObserver) -> Result<(), Failure> {
        match &self.follower {
            Follower::States(history) if history.has_hints() => {
                self.step(StateReport::default().into_event(), observer)
            }
            Follower::Events if self.matcher.needs_reports() => Err(Failure::from_setup_error(
                "`message_variable` or `urgent` is set, but no node reports its state\n\
                 help: implement `Node::state`, or call `Host::set_state`, `mf_state` or \
                 `modelfuzz.SetState` at startup"
                    .to_owned(),
            )),
            _ => Ok(()),
        }
    }

    /// Makes a liveness failure undecided if it may be due to a step or a value that the reports do not
    /// show.
    pub(super) fn confirm_liveness_failure(&mut self, failure: Failure) -> Failure {
        let (Follower::States(history), Some(matcher)) = (&self.follower, self.matcher.get())
        else {
            return failure;
        };

        let stepper = &mut self.stepper;
        StateFollower {
            stepper,
            matcher,
            explainer: self.explainer,
        }
        .confirm_liveness_failure(History::clone(history), failure)
    }
}

/// Logs.
impl Model {
    /// Switches to [`Follower::Log`].
    pub(super) fn log(&mut self) -> Result<LogFollower<'_>, Failure> {
        let stepper = &mut self.stepper;
        let matcher = self.matcher.compile(stepper, Origin::Log)?;
        if let Follower::Events = self.follower {
            self.follower = Follower::Log(Log::default());
        }

        match &mut self.follower {
            Follower::Log(log) => Ok(LogFollower {
                stepper,
                matcher,
                explainer: self.explainer,
                log,
            }),
            _ => unreachable!("a running system has no log lines"),
        }
    }

    /// Follows a log line. A [`STATE_EVENT`] takes any steps that lead to its report. Any other event
    /// takes only its own step, which must lead to its report if it has one.
    ///
    /// # Errors
    ///
    /// Fails like [`Model::step`]. See also [`Model::log_doubt`].
    pub fn follow_line(&mut self, line: &Event) -> Result<(), Failure> {
        if line.name == STATE_EVENT {
            self.log()?.take_state(line)?;
        } else if !self.stepper.take_event(line, &mut ())? {
            return Ok(());
        } else if let Some(differences) = self.retain_logged_state(line)? {
            return Err(failures::unmatched(line, &differences));
        }
        self.enter_next_states(line)
    }

    /// Keeps the next states that match an event's report, if it has one. If none does, returns the
    /// differences from the nearest.
    pub(super) fn retain_logged_state(
        &mut self,
        line: &Event,
    ) -> Result<Option<Vec<String>>, Failure> {
        if line.report.is_none() {
            return Ok(None);
        }
        self.log()?.retain_matching_states(line)
    }

    /// Announces a later line, so that no other node's line can change the state that it logs.
    ///
    /// # Errors
    ///
    /// Fails if a state function in the line cannot be evaluated.
    pub fn expect_line(&mut self, line: &Event) -> Result<(), Failure> {
        if line.name == STATE_EVENT {
            self.log()?.expect(line)?;
        }
        Ok(())
    }

    /// Describes the limit, if any, that may have kept matching states out of the frontier. A line
    /// that fails afterwards may still be correct.
    pub fn log_doubt(&self) -> Option<&Doubt> {
        match &self.follower {
            Follower::Log(log) => log.doubt.as_ref(),
            _ => None,
        }
    }
}

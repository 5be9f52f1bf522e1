//! Makes the choices that act on a script's messages, wherever those are now queued.

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::{Choice, Configuration, LinkRef, Schedule};
use modelfuzz_core::system::PendingLinks;

use super::script::{Recorder, Script, Step};
use super::similarity::Words;
use modelfuzz_engine::execution::{Execution, Observer, SetUpError};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;

/// How many unrecorded messages may be delivered to make a missing message appear.
const MAX_DETOUR: usize = 16;

/// How to follow a script.
#[derive(Clone, Copy, Debug)]
pub(super) struct Manner {
    /// Whether to deliver messages whose type is not in the script, rather than overtake them. They
    /// may be a new handshake, but the failure may also depend on their delay.
    pub delivers_unrecorded: bool,
    pub runs_stable_phase: bool,
}

/// An execution that tried to follow a script.
#[derive(Debug)]
pub(super) struct Attempt {
    /// The choices that were made, which reproduce the execution without the script.
    pub schedule: Schedule,
    pub failure: Option<Failure>,
    /// The first step that could not be followed.
    pub gap: Option<Gap>,
}

/// A step that could not be followed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Gap {
    pub index: usize,
    pub missing: Missing,
}

/// What a step needs, but the execution lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Missing {
    Message(String),
    Traffic(LinkRef),
    /// The choice had no effect.
    Effect,
    /// The choice fell back to another node or link.
    Operand,
    /// No call to this operation succeeds any more.
    Success(String),
    /// The call that failed gets no result, even if it is repeated.
    Result,
}

/// Runs one execution that follows a script, skipping the steps that are impossible.
pub(super) fn follow(
    runner: &mut Runner<'_>,
    script: &Script,
    manner: Manner,
    observed: &mut dyn Observer,
) -> Result<Attempt, SetUpError> {
    // A server's `reorder` selects a connection, so it cannot be aimed at a message.
    let can_overtake = runner.target().description().runtime != Runtime::Processes;
    let messages = script.0.iter().flat_map(|step| &step.messages);
    let messages = messages.filter(|_| manner.delivers_unrecorded);
    let recorded = Vec::from_iter(messages.map(|message| Words::of(&message.description)));

    // These outlive a panic in the system.
    let mut recorder = Recorder::default();
    let mut gap = None;

    let first = script.0.first().and_then(|step| step.choice);
    let configuration = Configuration::of(first.as_slice());

    let failure = runner.run_with(configuration, |execution| {
        execution.begin(configuration, &mut recorder)?;

        let mut follower = Follower {
            execution,
            recorder: &mut recorder,
            observed,
            recorded: &recorded,
            delivers_unrecorded: manner.delivers_unrecorded,
            can_overtake,
        };
        for (index, step) in script.0.iter().enumerate() {
            if let Some(missing) = follower.take_step(step)? {
                gap.get_or_insert(Gap { index, missing });
            }
        }

        if manner.runs_stable_phase {
            execution.finish(recorder.steps().len(), observed)?;
        }
        Ok(())
    })?;

    let choices = recorder.steps().iter().filter_map(|step| step.choice);
    Ok(Attempt {
        schedule: Schedule(choices.collect()),
        failure,
        gap,
    })
}

impl Script {
    /// Runs the steps that are still possible, and returns the choices that this took if they
    /// fail. Unlike the choices of a schedule, the steps keep their messages when others are deleted.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::run`].
    pub fn follow(
        &self,
        runner: &mut Runner<'_>,
        runs_stable_phase: bool,
    ) -> Result<Option<(Schedule, Failure)>, SetUpError> {
        let manner = Manner {
            delivers_unrecorded: false,
            runs_stable_phase,
        };
        let attempt = follow(runner, self, manner, &mut ())?;
        Ok(attempt.failure.map(|failure| (attempt.schedule, failure)))
    }
}

struct Follower<'a> {
    execution: &'a mut Execution,
    recorder: &'a mut Recorder,
    observed: &'a mut dyn Observer,
    /// All messages in the script.
    recorded: &'a [Words<'a>],
    delivers_unrecorded: bool,
    can_overtake: bool,
}

impl Follower<'_> {
    fn take_step(&mut self, step: &Step) -> Result<Option<Missing>, Failure> {
        let Some(mut choice) = step.choice else {
            return Ok(None);
        };
        let is_positional = step.messages.is_empty()
            || matches!(choice, Choice::Reorder { .. }) && !self.can_overtake;

        let link = match choice.link_mut() {
            Some(link) if !is_positional => *link,
            _ => return self.repeat(choice, step),
        };

        let mut missing = None;
        for message in &step.messages {
            let link = if message.is_reply {
                link.reversed()
            } else {
                link
            };
            let single = match choice {
                Choice::Exchange { .. } => Choice::Deliver { link, count: 1 },
                other => other,
            };

            if !self.act_on(single, link, &message.description)? {
                missing.get_or_insert_with(|| Missing::Message(message.description.clone()));
            }
        }
        Ok(missing)
    }

    /// Applies a step's choice unchanged.
    fn repeat(&mut self, mut choice: Choice, step: &Step) -> Result<Option<Missing>, Failure> {
        let now = self.apply(choice)?;
        let Some(mut done) = now.choice else {
            return Ok(Some(Missing::Effect));
        };
        if done.node_mut() != choice.node_mut() || done.link_mut() != choice.link_mut() {
            return Ok(Some(Missing::Operand));
        }

        let silent = step.traffic.difference(&now.traffic).next();
        Ok(silent.map(|(from, to)| Missing::Traffic(LinkRef::between(*from, *to))))
    }

    /// Applies a choice to the closest match for a message. Returns whether that was possible.
    fn act_on(&mut self, mut choice: Choice, link: LinkRef, wanted: &str) -> Result<bool, Failure> {
        if let Choice::Redeliver { .. } = choice {
            return self.redeliver(link, wanted);
        }

        let is_delivery = matches!(choice, Choice::Deliver { .. });
        let Some(message) = self.wait_for(link, wanted)? else {
            return Ok(false);
        };
        if is_delivery && self.deliverable(link).is_none() {
            return Ok(false);
        }

        // Every round but the last removes at least one message from in front of it.
        for _ in 0..self.queue(link).len() {
            match self
                .queue(link)
                .iter()
                .position(|queued| *queued == message)
            {
                Some(0) => break,
                Some(depth) if self.advance(link, depth)? => {}
                Some(_) => return Ok(false),
                // A server's reordered connection has delivered it ahead of older messages.
                None => return Ok(is_delivery),
            }
        }
        if matches!(choice, Choice::Reorder { .. }) {
            return Ok(true);
        }

        if let Some(count) = choice.count_mut() {
            *count = 1;
        }
        Ok(self.apply(choice)?.choice == Some(choice))
    }

    /// Delivers a copy of the closest match among the messages that have left a link.
    fn redeliver(&mut self, link: LinkRef, wanted: &str) -> Result<bool, Failure> {
        let (wanted, mut matches) = (Words::of(wanted), Vec::new());
        for (age, message) in self.recorder.past(link) {
            let words = Words::of(self.recorder.description(message));
            matches.extend(wanted.distance(&words).map(|distance| (distance, age)));
        }

        let Some((_, age)) = matches.into_iter().min() else {
            return Ok(false);
        };
        let choice = Choice::Redeliver { link, age };
        Ok(self.apply(choice)?.choice == Some(choice))
    }

    /// Finds the closest match on a link, delivering unrecorded messages until there is one.
    fn wait_for(&mut self, link: LinkRef, wanted: &str) -> Result<Option<u64>, Failure> {
        for _ in 0..MAX_DETOUR {
            if let Some(message) = self.closest(link, wanted) {
                return Ok(Some(message));
            }

            let mut links = PendingLinks::default();
            let mut pending = links.read(self.execution.system()).iter();
            let Some(next) = pending.find(|next| self.should_deliver(&next.messages)) else {
                break;
            };
            self.deliver(LinkRef::between(next.from, next.to))?;
        }
        Ok(self.closest(link, wanted))
    }

    /// Returns the most similar message on a link, preferring those near the head.
    fn closest(&self, link: LinkRef, wanted: &str) -> Option<u64> {
        let queue = self.queue(link);
        let is_same = |message: &&u64| self.recorder.description(**message) == wanted;
        if let Some(same) = queue.iter().find(is_same) {
            return Some(*same);
        }

        let (wanted, mut matches) = (Words::of(wanted), Vec::new());
        for message in queue {
            let words = Words::of(self.recorder.description(message));
            if let Some(distance) = wanted.distance(&words) {
                matches.push((distance, message));
            }
        }

        let (_, message) = matches.iter().min_by_key(|(distance, _)| *distance)?;
        Some(*message)
    }

    /// Moves the message at `depth` towards the head of its link. Returns whether it could.
    fn advance(&mut self, link: LinkRef, depth: usize) -> Result<bool, Failure> {
        let deliverable = self.deliverable(link);
        let prefers_delivery = deliverable
            .as_ref()
            .is_some_and(|queue| self.should_deliver(queue));

        // The system skips the reordering if its links are ordered.
        if self.can_overtake
            && !prefers_delivery
            && let Ok(depth @ ..=Choice::MAX_COUNT) = u8::try_from(depth)
            && self
                .apply(Choice::Reorder { link, depth })?
                .choice
                .is_some()
        {
            return Ok(true);
        }
        Ok(deliverable.is_some() && self.deliver(link)?)
    }

    /// Returns whether to deliver the head of a queue although the script does not ask for it.
    fn should_deliver(&self, queue: &[u64]) -> bool {
        let Some(head) = queue.first().filter(|_| self.delivers_unrecorded) else {
            return false;
        };

        let words = Words::of(self.recorder.description(*head));
        self.recorded
            .iter()
            .all(|recorded| recorded.distance(&words).is_none())
    }

    /// Returns a link's messages, unless it is empty or cut off.
    fn deliverable(&self, link: LinkRef) -> Option<Vec<u64>> {
        let mut links = PendingLinks::default();
        let mut pending = links.read(self.execution.system()).iter();
        let found = pending.find(|other| LinkRef::between(other.from, other.to) == link)?;
        Some(found.messages.clone())
    }

    fn queue(&self, link: LinkRef) -> Vec<u64> {
        self.deliverable(link)
            .unwrap_or_else(|| self.recorder.queue(link).to_vec())
    }

    fn deliver(&mut self, link: LinkRef) -> Result<bool, Failure> {
        let step = self.apply(Choice::Deliver { link, count: 1 })?;
        Ok(step.choice.is_some())
    }

    fn apply(&mut self, choice: Choice) -> Result<&Step, Failure> {
        let index = self.recorder.steps().len();
        let observer = &mut (&mut *self.recorder, &mut *self.observed);
        self.execution
            .apply(index, choice, observer, Execution::apply_unchecked)?;
        Ok(&self.recorder.steps()[index])
    }
}

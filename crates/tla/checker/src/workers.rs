//! Search threads. Each worker generates successors for the states that it owns.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;

use modelfuzz_spec::Spec;
use modelfuzz_tla::value::{Interner, read_canonical};
use modelfuzz_tla::{Evaluator, Registers, State};

use super::counterexample::StopEvent;
use super::invariants::InvariantChecker;
use super::search::{Level, LevelReport, NextStep, Search};
use super::seen::Key;
use super::successors::{Generator, Origin, StoredState, SuccessorHandler};
use super::symmetry::Symmetry;
use super::sync::{Batch, OnPanic, Work};
use super::{Limit, Workers};

/// A worker's stack size in bytes. The evaluation limits keep usage within half of this.
pub(super) const STACK_SIZE: usize = 12 << 20;

/// The maximum number of states in one batch for another worker.
const MAX_BATCH: usize = 256;

/// The minimum number of states that a worker must have before it shares any.
const MIN_TO_SHARE: usize = 4;

/// Runs all workers until the search ends. The first one runs on the current thread. Returns its
/// registers.
pub(super) fn run(
    spec: &Spec,
    symmetry: Option<&Symmetry>,
    workers: &Workers<'_>,
    search: &Search<'_>,
) -> Registers {
    thread::scope(|scope| {
        for number in 1..workers.count {
            let builder = thread::Builder::new()
                .name(format!("worker {number}"))
                .stack_size(STACK_SIZE);
            let spawned = builder.spawn_scoped(scope, || run_with_own_spec(workers, search));
            if spawned.is_err() {
                stop_all(search);
            }
        }

        // The scope propagates a panic to the caller, but only after all workers have stopped.
        let _guard = OnPanic(|| stop_all(search));
        let mut leader = Worker::new(spec, symmetry, search, workers, true);
        leader.run();
        leader.generator.evaluator.registers()
    })
}

/// Runs a worker on another thread, which needs its own copy of the spec.
fn run_with_own_spec(workers: &Workers<'_>, search: &Search<'_>) {
    let _guard = OnPanic(|| stop_all(search));
    let Some(spec) = (workers.load)() else {
        return idle_worker(search);
    };

    let mut evaluator = Evaluator::with_limits(&spec, search.limits.evaluation);
    match Symmetry::from_spec(&spec, &mut evaluator) {
        Ok(symmetry) => Worker::new(&spec, symmetry.as_ref(), search, workers, false).run(),
        Err(_) => idle_worker(search),
    }
}

/// Takes part in a search without generating states. Used by a worker that failed to load the spec.
fn idle_worker(search: &Search<'_>) {
    loop {
        let level = search.level();
        search.queue.wait_until_complete();
        if search.is_over() {
            return;
        }

        // `Worker::finish_level` waits three times.
        let all = search.barrier.wait() && search.barrier.wait() && search.barrier.wait();
        if !all || matches!(search.next_step(&level), NextStep::Stop) {
            return;
        }
    }
}

/// Stops all workers when one of them is lost, so that they do not wait for it.
fn stop_all(search: &Search<'_>) {
    search.halt(Limit::InternalError);
    search.barrier.break_up();
    search.queue.close();
}

/// A state whose successors are still to be generated.
struct PendingState {
    rank: u64,
    /// `None` on level 0, whose successors are the initial states.
    state: Option<StoredState>,
}

struct Worker<'s> {
    spec: &'s Spec,
    search: &'s Search<'s>,
    level: Arc<Level>,
    generator: Generator,
    successors: SuccessorHandler<'s>,
    interner: Interner,
    /// The remaining states on this level, sorted by descending rank.
    pending: Vec<PendingState>,
    /// The states that are only needed if the search continues.
    postponed: Vec<PendingState>,
    /// Whether this worker combines the reports after each level.
    is_leader: bool,
    /// Whether this worker has processed any states on the current level.
    has_worked: bool,
}

impl<'s> Worker<'s> {
    fn new(
        spec: &'s Spec,
        symmetry: Option<&'s Symmetry>,
        search: &'s Search<'s>,
        workers: &Workers<'_>,
        is_leader: bool,
    ) -> Worker<'s> {
        let limits = search.limits.evaluation;
        let mut interner = spec.interner();
        let evaluator = workers.evaluator(spec, limits);
        search.fill_registers(&evaluator.registers(), &mut interner);
        let invariants = InvariantChecker::new(spec, symmetry, workers.evaluator(spec, limits));
        let invariants = invariants.with_registers(evaluator.registers());

        // The leader starts with the imaginary state of level 0.
        let pending = if is_leader {
            vec![PendingState {
                rank: 0,
                state: None,
            }]
        } else {
            Vec::new()
        };

        Worker {
            spec,
            search,
            level: search.level(),
            generator: Generator::new(spec, evaluator, workers.evaluator(spec, limits)),
            successors: SuccessorHandler::new(search, invariants),
            interner,
            pending,
            postponed: Vec::new(),
            is_leader,
            has_worked: false,
        }
    }

    /// Works until the search ends.
    fn run(&mut self) {
        loop {
            let is_alone = self.run_level();
            if !self.finish_level(is_alone) {
                return;
            }

            match self.search.next_step(&self.level) {
                NextStep::ResumeLevel => {
                    self.pending = std::mem::take(&mut self.postponed);
                    self.pending
                        .sort_unstable_by_key(|pending| Reverse(pending.rank));
                }
                NextStep::NextLevel(keys) => self.start_level(&keys),
                NextStep::Stop => {
                    // The other workers may still be waiting for states.
                    self.search.queue.close();
                    return;
                }
            }
        }
    }

    /// Combines the results of all workers. Returns false if the search is over or another worker
    /// is lost.
    fn finish_level(&mut self, is_alone: bool) -> bool {
        if is_alone {
            self.search.add_report(self.report());
            self.search.finish_level();
            return true;
        }

        // A report needs the final keys, so all workers must have finished the level.
        if self.search.is_over() || !self.search.barrier.wait() {
            return false;
        }
        self.search.add_report(self.report());

        // The leader needs all reports, and the other workers need the leader's decision.
        if !self.search.barrier.wait() {
            return false;
        }
        if self.is_leader {
            self.search.finish_level();
            self.search.queue.reset();
        }
        self.search.barrier.wait()
    }

    /// Generates successors until no worker has states left on this level. Returns whether the
    /// other workers have nothing to report and are still waiting.
    fn run_level(&mut self) -> bool {
        self.level = self.search.level();
        loop {
            while let Some(pending) = self.pending.pop() {
                self.has_worked = true;
                // The search may end before this state. If it does not, the level is resumed.
                if self.search.is_halted()
                    || pending.rank > self.search.last_rank.load(Ordering::Relaxed)
                {
                    self.postponed.push(pending);
                    continue;
                }

                self.generate_successors(&pending);
                if self.pending.len() >= MIN_TO_SHARE && self.search.queue.needs_work() {
                    self.share_states();
                }
            }

            self.successors.report_progress();
            let work = self.search.queue.pop(self.is_leader, self.has_worked);
            // The first worker may have finished levels in the meantime.
            self.level = self.search.level();
            match work {
                Work::Batch(batch) => self.receive(&batch),
                Work::LevelIsComplete => return false,
                Work::OthersAreIdle => return true,
            }
        }
    }

    fn generate_successors(&mut self, pending: &PendingState) {
        let Worker {
            spec,
            level,
            generator,
            successors,
            search,
            ..
        } = self;

        search.start_state(pending.rank);
        let origin = Origin {
            level,
            rank: pending.rank,
        };
        generator
            .evaluator
            .set_progress(search.stats_at(level.depth));

        successors.start_state();
        let result = generator.generate(spec, &origin, pending.state.as_ref(), successors);
        successors.finish_state(&origin, result.is_err());

        search.print(&generator.evaluator.take_output());
        search.print(&successors.take_output());
    }

    /// Passes up to half of the pending states to an idle worker, beginning with the highest rank.
    fn share_states(&mut self) {
        let count = (self.pending.len() / 2).min(MAX_BATCH);

        let mut batch = Batch::new();
        for PendingState { rank, state } in self.pending.drain(..count) {
            let state = state.expect("the only state of level 0 is not shared");
            batch.push((rank, to_bytes(&self.generator.read_state(&state))));
        }
        self.search.queue.push(batch);
    }

    fn receive(&mut self, batch: &Batch) {
        for (rank, bytes) in batch.iter().rev() {
            match from_bytes(bytes, &mut self.interner) {
                Some(state) => self.pending.push(PendingState {
                    rank: *rank,
                    state: Some(StoredState::Complete(state)),
                }),
                None => self.search.halt(Limit::InternalError),
            }
        }

        self.pending.sort_by_key(|pending| Reverse(pending.rank));
    }

    /// Returns the results of this level, without the states that another worker has found at an
    /// earlier position.
    fn report(&mut self) -> LevelReport {
        let Worker {
            successors, search, ..
        } = self;
        let is_first = |fingerprint, key: Key| search.seen.key(fingerprint) == Some(key);
        successors
            .new_states
            .retain(|new| is_first(new.fingerprint, new.key));
        let keys: Vec<Key> = successors.new_states.iter().map(|new| new.key).collect();

        let is_valid = |event: &StopEvent| match event.new_state {
            Some((fingerprint, key)) => is_first(fingerprint, key),
            None => true,
        };
        let events = successors.events.iter().copied().filter(is_valid).collect();
        let mut violations = std::mem::take(&mut successors.violations);
        violations.retain(is_valid);

        // The worker keeps its counts, because a resumed level is reported again.
        let mut counts = successors.counts.clone();
        for key in &keys {
            counts.count_distinct(key.action());
        }

        LevelReport {
            keys,
            events,
            violations,
            postponed: self.postponed.len(),
            counts,
            possible: successors.take_possible(),
        }
    }

    /// Starts the next level with the new states of this worker. `keys` holds all state keys at
    /// that level.
    fn start_level(&mut self, keys: &[Key]) {
        let new_states = std::mem::take(&mut self.successors.new_states);
        let pending = new_states.into_iter().map(|new| {
            let rank = keys.binary_search(&new.key).expect("each key was reported");
            PendingState {
                rank: rank as u64,
                state: Some(new.state),
            }
        });
        self.pending = pending.collect();
        self.pending
            .sort_unstable_by_key(|pending| Reverse(pending.rank));

        self.successors.events.clear();
        self.successors.counts = Default::default();
        self.has_worked = false;
    }
}

/// Serialises a state so that it can be sent to another thread.
fn to_bytes(state: &State) -> Vec<u8> {
    let mut bytes = Vec::new();
    for value in state.values() {
        value.write_canonical(&mut bytes);
    }
    bytes
}

/// Deserialises the output of [`to_bytes`].
fn from_bytes(mut bytes: &[u8], interner: &mut Interner) -> Option<State> {
    let mut values = Vec::new();
    while !bytes.is_empty() {
        let (value, length) = read_canonical(bytes, interner)?;
        values.push(value);
        bytes = &bytes[length..];
    }
    Some(State::new(values))
}

//! The state that all workers of a search share, and the work between two levels.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::eval::{Registers, SearchStats};
use crate::value::{Interner, Value, read_canonical};

use super::counterexample::{StopEvent, StopReason};
use super::coverage::{ActionCounts, ActionNames};
use super::seen::{FIRST_PARENT, Key, SeenStates};
use super::sync::{Barrier, WorkQueue};
use super::{CheckLimits, Limit, Progress, Stage, Watch, Workers};

/// The state that all workers share.
pub(super) struct Search<'w> {
    pub limits: CheckLimits,
    watch: Watch<'w>,
    print: &'w (dyn Fn(&str) + Sync),
    pub seen: SeenStates,
    pub actions: ActionNames,
    pub queue: WorkQueue,
    pub barrier: Barrier,
    /// The rank of the state at which the search ends on this level. States of higher rank need no successors.
    pub last_rank: AtomicU64,
    /// The limit that stops all workers at once.
    halted: Mutex<Option<Limit>>,
    is_halted: AtomicBool,
    counters: Counters,
    level: Mutex<Arc<Level>>,
    reports: Mutex<Vec<LevelReport>>,
    log: Mutex<SearchLog>,
    /// The registers that the assumptions have set, with their values in canonical bytes.
    registers: Vec<(i64, Vec<u8>)>,
}

/// The counters that all workers update. They have their own cache lines, so that reading other fields stays fast.
#[derive(Default)]
#[repr(align(128))]
struct Counters {
    generated: AtomicU64,
    distinct: AtomicU64,
    /// The number of states without successors so far, on this level and the next.
    queued: AtomicU64,
    depth: AtomicUsize,
    /// The highest rank whose successors were generated. It is only updated if the number of states is limited.
    highest_rank: AtomicU64,
}

/// The results of one worker on one level.
#[derive(Default)]
pub(super) struct LevelReport {
    /// The keys of the states that belong to the worker.
    pub keys: Vec<Key>,
    pub events: Vec<StopEvent>,
    /// The events that do not stop the search.
    pub violations: Vec<StopEvent>,
    /// The number of states that the worker has postponed.
    pub postponed: usize,
    pub counts: ActionCounts,
    /// How often each `_POSSIBLE` condition was true.
    pub possible: Vec<u64>,
}

/// The results of the levels that are complete, and the outcome of the search.
#[derive(Default)]
pub(super) struct SearchLog {
    /// The keys of the states of each level, in the order of the search. They are enough to repeat the path to a state.
    pub levels: Vec<Arc<Vec<Key>>>,
    pub generated: u64,
    pub distinct: u64,
    pub depth: usize,
    pub left_on_queue: u64,
    pub counts: ActionCounts,
    /// How often each `_POSSIBLE` condition was true.
    pub possible: Vec<u64>,
    /// The first event for each violated condition, with the depth at that time, if the search continues after it.
    pub violations: Vec<(usize, StopEvent)>,
    /// `None` while the search continues.
    pub outcome: Option<Outcome>,
}

/// The outcome of a search.
#[derive(Clone, Copy, Debug)]
pub(super) enum Outcome {
    /// All states were visited.
    Complete,
    /// An event stopped the search.
    Event(StopEvent),
    /// The search reached a limit.
    Limit(Limit),
}

/// The next step of the workers after a level.
pub(super) enum NextStep {
    /// Generate the successors of the postponed states.
    ResumeLevel,
    /// Continue with the next level, whose states have these keys.
    NextLevel(Arc<Vec<Key>>),
    Stop,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'w> Search<'w> {
    pub(super) fn new(
        actions: ActionNames,
        workers: &Workers<'w>,
        limits: CheckLimits,
        watch: Watch<'w>,
    ) -> Search<'w> {
        let count = workers.count.max(1);
        Search {
            limits,
            watch,
            print: workers.print,
            seen: SeenStates::new(),
            actions,
            queue: WorkQueue::new(count),
            barrier: Barrier::new(count),
            last_rank: AtomicU64::new(u64::MAX),
            halted: Mutex::default(),
            is_halted: AtomicBool::new(false),
            counters: Counters::default(),
            level: Mutex::new(Arc::new(Level::root())),
            reports: Mutex::default(),
            log: Mutex::default(),
            registers: Vec::new(),
        }
    }

    /// Stores the registers with which each worker starts.
    pub(super) fn with_registers(mut self, registers: &Registers) -> Search<'w> {
        let to_bytes = |value: &Value| {
            let mut bytes = Vec::new();
            value.write_canonical(&mut bytes);
            bytes
        };
        self.registers = registers
            .values()
            .iter()
            .map(|(register, value)| (*register, to_bytes(value)))
            .collect();
        self
    }

    /// Copies the stored registers to those of a worker.
    pub(super) fn fill_registers(&self, registers: &Registers, interner: &mut Interner) {
        for (register, bytes) in &self.registers {
            if let Some((value, _)) = read_canonical(bytes, interner) {
                registers.set(*register, value);
            }
        }
    }

    /// Returns the statistics for `TLCGet`, for a state at this depth.
    pub(super) fn stats_at(&self, depth: usize) -> SearchStats {
        let Counters {
            generated,
            distinct,
            queued,
            depth: deepest,
            ..
        } = &self.counters;
        SearchStats {
            level: depth as u64,
            diameter: deepest.load(Ordering::Relaxed) as u64,
            generated: generated.load(Ordering::Relaxed),
            distinct: distinct.load(Ordering::Relaxed),
            queue: queued.load(Ordering::Relaxed),
            workers: self.barrier.workers() as u64,
            deadlock: self.limits.deadlock,
            simulation: None,
        }
    }

    pub(super) fn level(&self) -> Arc<Level> {
        lock(&self.level).clone()
    }

    pub(super) fn into_log(self) -> (SearchLog, ActionNames, SeenStates) {
        (
            self.log
                .into_inner()
                .unwrap_or_else(PoisonError::into_inner),
            self.actions,
            self.seen,
        )
    }

    /// Stops all workers at once.
    pub(super) fn halt(&self, limit: Limit) {
        lock(&self.halted).get_or_insert(limit);
        self.is_halted.store(true, Ordering::Relaxed);
    }

    #[inline]
    pub(super) fn is_halted(&self) -> bool {
        self.is_halted.load(Ordering::Relaxed)
    }

    /// Records that the successors of the state with this rank are being generated.
    #[inline]
    pub(super) fn start_state(&self, rank: u64) {
        if self.limits.states != usize::MAX {
            self.counters
                .highest_rank
                .fetch_max(rank, Ordering::Relaxed);
        }
    }

    /// Counts a new state. Returns true if there are now more states than the limit allows.
    #[inline]
    pub(super) fn count_new_state(&self) -> bool {
        self.counters.queued.fetch_add(1, Ordering::Relaxed);
        let distinct = self.counters.distinct.fetch_add(1, Ordering::Relaxed) + 1;
        let is_over = distinct > self.limits.states as u64;
        if is_over {
            // Finish all states up to the highest rank, so that the end does not depend on the speed of the workers.
            self.last_rank.fetch_min(
                self.counters.highest_rank.load(Ordering::Relaxed),
                Ordering::Relaxed,
            );
        }
        is_over
    }

    /// Adds to the counts of generated successors and finished states. The caller's watch may then stop the search.
    pub(super) fn report_progress(&self, generated: u64, finished: u64) {
        let Counters {
            generated: all,
            distinct,
            queued,
            depth,
            ..
        } = &self.counters;
        all.fetch_add(generated, Ordering::Relaxed);
        if finished > 0 {
            let subtract = |queued: u64| Some(queued.saturating_sub(finished));
            let _ = queued.fetch_update(Ordering::Relaxed, Ordering::Relaxed, subtract);
        }
        let progress = Progress {
            generated: all.load(Ordering::Relaxed),
            distinct: distinct.load(Ordering::Relaxed),
            depth: depth.load(Ordering::Relaxed),
            queued: queued.load(Ordering::Relaxed),
            stage: Stage::Search,
        };
        if let Some(limit) = (self.watch)(&progress) {
            self.halt(limit);
        }
    }

    /// Passes lines that the spec has printed to the caller.
    pub(super) fn print(&self, lines: &[String]) {
        lines.iter().for_each(|line| (self.print)(line));
    }

    pub(super) fn add_report(&self, report: LevelReport) {
        lock(&self.reports).push(report);
    }

    /// Returns whether the search has an outcome.
    pub(super) fn is_over(&self) -> bool {
        lock(&self.log).outcome.is_some()
    }

    /// Combines the reports of a level. One worker calls this while the others wait.
    pub(super) fn finish_level(&self) {
        let level = self.level();
        let reports = std::mem::take(&mut *lock(&self.reports));
        let mut keys: Vec<Key> = reports
            .iter()
            .flat_map(|report| &report.keys)
            .copied()
            .collect();
        keys.sort_unstable();
        let mut log = lock(&self.log);
        let mut violations: Vec<&StopEvent> = reports
            .iter()
            .flat_map(|report| &report.violations)
            .collect();
        violations.sort_unstable_by_key(|event| event.order());
        for event in violations {
            if log
                .violations
                .iter()
                .all(|(_, known)| known.reason != event.reason)
            {
                log.violations.push((level.depth, *event));
            }
        }
        let postponed: usize = reports.iter().map(|report| report.postponed).sum();
        let mut events: Vec<StopEvent> = reports
            .iter()
            .flat_map(|report| &report.events)
            .copied()
            .collect();
        events.extend(self.state_limit_event(&log, &level, &keys));
        let first = events.into_iter().min_by_key(StopEvent::order);
        let halted = *lock(&self.halted);
        match (first, halted) {
            (Some(event), _)
                if halted.is_some()
                    || event.rank <= self.last_rank.load(Ordering::Relaxed)
                    || postponed == 0 =>
            {
                log.end_at_event(&level, &keys, event);
            }
            (_, Some(limit)) => log.end_at_limit(&level, keys.len(), postponed, limit),
            (None, None) if postponed == 0 => {
                log.complete_level(&level, &reports, Arc::new(keys));
                if log.outcome.is_none() && level.depth + 1 >= self.limits.depth {
                    log.outcome = Some(Outcome::Limit(Limit::Depth));
                }
                *lock(&self.level) =
                    Arc::new(level.next(log.levels.last().map_or(0, |keys| keys.len())));
                self.counters
                    .depth
                    .store(level.depth + 1, Ordering::Relaxed);
            }
            _ => {}
        }
        drop(log);
        self.last_rank.store(u64::MAX, Ordering::Relaxed);
        self.counters.highest_rank.store(0, Ordering::Relaxed);
    }

    /// Returns the event at which the number of distinct states exceeds the limit.
    fn state_limit_event(&self, log: &SearchLog, level: &Level, keys: &[Key]) -> Option<StopEvent> {
        let allowed = (self.limits.states as u64).checked_sub(log.distinct)?;
        let key = keys.get(usize::try_from(allowed).ok()?)?;
        let rank = key
            .parent()
            .map_or(0, |parent| parent.saturating_sub(level.first));
        let reason = StopReason::Limit(Limit::States);
        Some(StopEvent {
            rank,
            successor: key.index(),
            new_state: None,
            reason,
        })
    }

    /// Returns the next step after the workers have finished `level`.
    pub(super) fn next_step(&self, level: &Level) -> NextStep {
        let log = lock(&self.log);
        match (&log.outcome, log.levels.last()) {
            (Some(_), _) => NextStep::Stop,
            (None, Some(keys)) if log.levels.len() > level.depth => {
                NextStep::NextLevel(keys.clone())
            }
            _ => NextStep::ResumeLevel,
        }
    }
}

impl SearchLog {
    /// Returns the statistics for `TLCGet` after the search.
    pub(super) fn stats(&self) -> SearchStats {
        let depth = self.depth as u64;
        let SearchLog {
            generated,
            distinct,
            left_on_queue,
            ..
        } = *self;
        SearchStats {
            level: depth,
            diameter: depth,
            generated,
            distinct,
            queue: left_on_queue,
            workers: 1,
            ..SearchStats::default()
        }
    }

    fn complete_level(&mut self, level: &Level, reports: &[LevelReport], keys: Arc<Vec<Key>>) {
        self.generated += level.successors_before(level.size() as u64);
        self.distinct += keys.len() as u64;
        self.left_on_queue = keys.len() as u64;
        reports
            .iter()
            .for_each(|report| self.counts.add(&report.counts));
        for report in reports {
            self.possible.resize(report.possible.len(), 0);
            self.possible
                .iter_mut()
                .zip(&report.possible)
                .for_each(|(sum, part)| *sum += part);
        }
        if keys.is_empty() {
            // Without any state, TLC also reports depth 1.
            self.depth = self.depth.max(1);
            self.outcome = Some(Outcome::Complete);
        } else {
            self.depth = level.depth + 1;
            self.levels.push(keys);
        }
    }

    /// Ends the search at an event. The counts are those of a single worker that has come to this event.
    fn end_at_event(&mut self, level: &Level, keys: &[Key], event: StopEvent) {
        let position = event.position(level);
        self.generated += level.successors_before(event.rank) + event.generated();
        let before = keys.partition_point(|key| key.position() < position);
        let with = keys.partition_point(|key| key.position() <= position);
        let found = if event.reason == StopReason::Limit(Limit::States) {
            before
        } else {
            with
        };
        self.distinct += found as u64;
        let rest = (level.size() as u64).saturating_sub(event.rank + 1);
        self.left_on_queue = rest * u64::from(level.depth > 0) + before as u64;
        self.depth = level.depth + usize::from(found > 0);
        self.outcome = Some(match event.reason {
            StopReason::Limit(limit) => Outcome::Limit(limit),
            _ => Outcome::Event(event),
        });
    }

    /// Ends the search at a limit that stopped all workers at once.
    fn end_at_limit(&mut self, level: &Level, found: usize, postponed: usize, limit: Limit) {
        self.generated += level.successors_before(level.size() as u64);
        self.distinct += found as u64;
        self.left_on_queue = (found + postponed) as u64;
        self.depth = level.depth + usize::from(found > 0);
        self.outcome = Some(Outcome::Limit(limit));
    }
}

/// The states that are equally far from the initial states. Their ranks follow the order of the search.
///
/// Level 0 holds one imaginary state, whose successors are the initial states.
pub(super) struct Level {
    /// The number of states on a shortest path from an initial state to a state of this level.
    pub depth: usize,
    /// The number of the first state.
    pub first: u64,
    /// The number of successors of each state, by rank.
    successors: Vec<AtomicU64>,
}

impl Level {
    fn root() -> Level {
        Level {
            depth: 0,
            first: FIRST_PARENT - 1,
            successors: vec![AtomicU64::new(0)],
        }
    }

    /// Returns the next level, with `size` states.
    fn next(&self, size: usize) -> Level {
        let successors = (0..size).map(|_| AtomicU64::new(0)).collect();
        Level {
            depth: self.depth + 1,
            first: self.first + self.size() as u64,
            successors,
        }
    }

    fn size(&self) -> usize {
        self.successors.len()
    }

    /// Returns the number of the state with this rank, or `None` on level 0.
    pub(super) fn parent(&self, rank: u64) -> Option<u64> {
        (self.depth > 0).then(|| self.first + rank)
    }

    /// Returns the lowest key that a successor of this level can have.
    pub(super) fn lowest_key(&self) -> Key {
        if self.depth == 0 {
            Key(0)
        } else {
            Key::successor(self.first, 0, 0).unwrap_or(Key(u64::MAX))
        }
    }

    /// Records the number of successors of the state with this rank.
    pub(super) fn set_successors(&self, rank: u64, successors: u64) {
        if let Some(count) = self.successors.get(rank as usize) {
            count.store(successors, Ordering::Relaxed);
        }
    }

    /// Returns the number of successors of all states of lower rank.
    fn successors_before(&self, rank: u64) -> u64 {
        self.successors
            .iter()
            .take(rank as usize)
            .map(|count| count.load(Ordering::Relaxed))
            .sum()
    }
}

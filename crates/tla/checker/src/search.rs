//! The state that all workers of a search share, and the work between two levels.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use modelfuzz_tla::value::{Interner, read_canonical};
use modelfuzz_tla::{Registers, SearchStats};

use super::counterexample::{StopEvent, StopReason};
use super::coverage::{ActionCounts, ActionNames};
use super::seen::{FIRST_PARENT, Key, SeenStates};
use super::sync::{Barrier, WorkQueue, lock};
use super::{CheckLimits, Limit, Progress, Stage, Watch, Workers};

/// Registers with their values in canonical bytes, so that other threads can read them.
#[derive(Default)]
pub(super) struct StoredRegisters(Vec<(i64, Vec<u8>)>);

impl StoredRegisters {
    pub(super) fn new(registers: &Registers) -> StoredRegisters {
        let mut stored = Vec::new();
        for (register, value) in registers.values() {
            let mut bytes = Vec::new();
            value.write_canonical(&mut bytes);
            stored.push((register, bytes));
        }
        StoredRegisters(stored)
    }

    /// Copies the values to the registers of a worker. Returns false if a value cannot be read.
    pub(super) fn fill(&self, registers: &Registers, interner: &mut Interner) -> bool {
        for (register, bytes) in &self.0 {
            let Some((value, _)) = read_canonical(bytes, interner) else {
                return false;
            };
            registers.set(*register, value);
        }
        true
    }
}

/// The state that all workers share.
pub(super) struct Search<'w> {
    pub limits: CheckLimits,
    watch: Watch<'w>,
    print: &'w (dyn Fn(&str) + Sync),
    pub seen: SeenStates,
    pub actions: ActionNames,
    pub queue: WorkQueue,
    pub barrier: Barrier,
    /// The rank of the state at which the search ends on this level. States of higher rank need no
    /// successors.
    pub last_rank: AtomicU64,
    /// The limit that stops all workers at once.
    halted: Mutex<Option<Limit>>,
    is_halted: AtomicBool,
    counters: Counters,
    level: Mutex<Arc<Level>>,
    reports: Mutex<Vec<LevelReport>>,
    log: Mutex<SearchLog>,
    /// The registers that the assumptions have set.
    registers: StoredRegisters,
}

/// The counters that all workers update. They have their own cache lines, so that reading other
/// fields stays fast.
#[derive(Default)]
#[repr(align(128))]
struct Counters {
    generated: AtomicU64,
    distinct: AtomicU64,
    /// The number of unexpanded states on this level and the next.
    queued: AtomicU64,
    depth: AtomicUsize,
    /// The highest rank whose successors were generated. It is only updated if the number of states
    /// is limited.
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
    /// The number of states that the worker has skipped, because the search may end before them.
    pub postponed: usize,
    pub counts: ActionCounts,
    /// How often each `_POSSIBLE` condition was true.
    pub possible: Vec<u64>,
}

/// The results for completed levels, and the search outcome.
#[derive(Default)]
pub(super) struct SearchLog {
    /// The state keys for each level, in search order. They are enough to reconstruct the path to a
    /// state.
    pub levels: Vec<Arc<Vec<Key>>>,
    pub generated: u64,
    pub distinct: u64,
    pub depth: usize,
    pub left_on_queue: u64,
    pub counts: ActionCounts,
    /// How often each `_POSSIBLE` condition was true.
    pub possible: Vec<u64>,
    /// The first event for each violated condition, with the depth at that time, if the search
    /// continues after it.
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

/// What the workers do after finishing a level.
pub(super) enum NextStep {
    /// Generate the successors of the postponed states.
    ResumeLevel,
    /// Continue with the next level, whose states have these keys.
    NextLevel(Arc<Vec<Key>>),
    Stop,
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
            registers: StoredRegisters::default(),
        }
    }

    /// Stores the registers with which each worker starts.
    pub(super) fn with_registers(mut self, registers: &Registers) -> Search<'w> {
        self.registers = StoredRegisters::new(registers);
        self
    }

    /// Copies the stored registers to those of a worker.
    pub(super) fn fill_registers(&self, registers: &Registers, interner: &mut Interner) {
        if !self.registers.fill(registers, interner) {
            self.halt(Limit::InternalError);
        }
    }

    /// Returns the statistics for `TLCGet`, for a state at this depth.
    pub(super) fn stats_at(&self, depth: usize) -> SearchStats {
        let progress = self.progress();
        SearchStats {
            level: depth as u64,
            diameter: progress.depth as u64,
            generated: progress.generated,
            distinct: progress.distinct,
            queue: progress.queued,
            workers: self.barrier.workers() as u64,
            deadlock: self.limits.deadlock,
            simulation: None,
        }
    }

    fn progress(&self) -> Progress {
        Progress {
            generated: self.counters.generated.load(Ordering::Relaxed),
            distinct: self.counters.distinct.load(Ordering::Relaxed),
            depth: self.counters.depth.load(Ordering::Relaxed),
            queued: self.counters.queued.load(Ordering::Relaxed),
            stage: Stage::Search,
        }
    }

    pub(super) fn level(&self) -> Arc<Level> {
        lock(&self.level).clone()
    }

    pub(super) fn into_log(self) -> (SearchLog, ActionNames, SeenStates) {
        let log = self.log.into_inner().expect("no worker has panicked");
        (log, self.actions, self.seen)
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
            // Finish all states up to the highest rank, so that the stopping point does not depend
            // on worker timing.
            self.last_rank.fetch_min(
                self.counters.highest_rank.load(Ordering::Relaxed),
                Ordering::Relaxed,
            );
        }
        is_over
    }

    /// Adds to the counts of generated successors and finished states. The watch callback may then
    /// stop the search.
    pub(super) fn report_progress(&self, generated: u64, finished: u64) {
        let counters = &self.counters;
        counters.generated.fetch_add(generated, Ordering::Relaxed);
        counters.queued.fetch_sub(finished, Ordering::Relaxed);

        if let Some(limit) = (self.watch)(&self.progress()) {
            self.halt(limit);
        }
    }

    /// Passes lines that the spec has printed to the caller.
    pub(super) fn print(&self, lines: &[String]) {
        for line in lines {
            (self.print)(line);
        }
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
        log.add_violations(&level, &reports);

        let postponed: usize = reports.iter().map(|report| report.postponed).sum();
        let mut events: Vec<StopEvent> = reports
            .iter()
            .flat_map(|report| &report.events)
            .copied()
            .collect();
        events.extend(self.state_limit_event(&log, &level, &keys));
        let first = events.into_iter().min_by_key(StopEvent::order);
        let halted = *lock(&self.halted);
        let last_rank = self.last_rank.load(Ordering::Relaxed);

        // A postponed state may have an earlier event. If no branch applies, the workers resume
        // this level.
        if let Some(event) = first
            && (halted.is_some() || event.rank <= last_rank || postponed == 0)
        {
            log.end_at_event(&level, &keys, event);
        } else if let Some(limit) = halted {
            log.end_at_limit(&level, keys.len(), postponed, limit);
        } else if postponed == 0 {
            let next = level.next(keys.len());
            log.complete_level(&level, &reports, Arc::new(keys));
            if log.outcome.is_none() && next.depth >= self.limits.depth {
                log.outcome = Some(Outcome::Limit(Limit::Depth));
            }

            self.counters.depth.store(next.depth, Ordering::Relaxed);
            *lock(&self.level) = Arc::new(next);
        }
        drop(log);

        self.last_rank.store(u64::MAX, Ordering::Relaxed);
        self.counters.highest_rank.store(0, Ordering::Relaxed);
    }

    /// Returns the event at which the number of distinct states exceeds the limit.
    fn state_limit_event(&self, log: &SearchLog, level: &Level, keys: &[Key]) -> Option<StopEvent> {
        // The keys are sorted, so the key at index `allowed` is the first one beyond the limit.
        let allowed = self.limits.states - log.distinct as usize;
        let key = keys.get(allowed)?;

        Some(StopEvent {
            // Initial states are the successors of the single state at level 0.
            rank: key.parent().map_or(0, |parent| parent - level.first),
            successor: key.index(),
            new_state: None,
            reason: StopReason::Limit(Limit::States),
        })
    }

    /// Returns the next step after the workers have finished `level`.
    pub(super) fn next_step(&self, level: &Level) -> NextStep {
        let log = lock(&self.log);
        if log.outcome.is_some() {
            return NextStep::Stop;
        }

        // The log only has the keys of the next level if this level is complete.
        match log.levels.last() {
            Some(keys) if log.levels.len() > level.depth => NextStep::NextLevel(keys.clone()),
            _ => NextStep::ResumeLevel,
        }
    }
}

impl SearchLog {
    /// Returns the statistics for `TLCGet` after the search.
    pub(super) fn stats(&self) -> SearchStats {
        SearchStats {
            level: self.depth as u64,
            diameter: self.depth as u64,
            generated: self.generated,
            distinct: self.distinct,
            queue: self.left_on_queue,
            workers: 1,
            ..SearchStats::default()
        }
    }

    /// Keeps each condition's first violation, in the order a single worker would find them.
    fn add_violations(&mut self, level: &Level, reports: &[LevelReport]) {
        let mut events: Vec<&StopEvent> = reports
            .iter()
            .flat_map(|report| &report.violations)
            .collect();
        events.sort_unstable_by_key(|event| event.order());

        for event in events {
            let is_known = self
                .violations
                .iter()
                .any(|(_, known)| known.reason == event.reason);
            if !is_known {
                self.violations.push((level.depth, *event));
            }
        }
    }

    /// Adds the counts of a complete level. `keys` belong to the new states, which form the next
    /// level.
    fn complete_level(&mut self, level: &Level, reports: &[LevelReport], keys: Arc<Vec<Key>>) {
        self.generated += level.successors_before(level.size() as u64);
        self.distinct += keys.len() as u64;
        self.left_on_queue = keys.len() as u64;

        for report in reports {
            self.counts.add(&report.counts);
            self.possible.resize(report.possible.len(), 0);
            for (sum, part) in self.possible.iter_mut().zip(&report.possible) {
                *sum += part;
            }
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

    /// Ends the search at an event. The counts are those of a single worker that has reached this
    /// event.
    fn end_at_event(&mut self, level: &Level, keys: &[Key], event: StopEvent) {
        let position = event.position(level);
        self.generated += level.successors_before(event.rank) + event.generated();

        // The state of the event counts as found, unless it exceeds the limit.
        let before = keys.partition_point(|key| key.position() < position);
        let with = keys.partition_point(|key| key.position() <= position);
        let found = if event.reason == StopReason::Limit(Limit::States) {
            before
        } else {
            with
        };
        self.distinct += found as u64;

        // The queue has the later states of this level, and the new states before the event.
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

/// The states at the same distance from the initial states. Their ranks follow search order.
///
/// Level 0 holds one imaginary state, whose successors are the initial states.
pub(super) struct Level {
    /// The number of states on a shortest path from an initial state to a state of this level.
    pub depth: usize,
    /// The number of the first state.
    pub first: u64,
    /// Each state's successor count, by rank.
    successors: Vec<AtomicU64>,
}

impl Level {
    fn root() -> Level {
        Level {
            depth: 0,
            // The initial states follow the imaginary state and start at `FIRST_PARENT`.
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
        if self.depth == 0 {
            None
        } else {
            Some(self.first + rank)
        }
    }

    /// Returns the lowest key that a successor of this level can have.
    pub(super) fn lowest_key(&self) -> Key {
        if self.depth == 0 {
            Key(0)
        } else {
            Key::successor(self.first, 0, 0).expect("a successor of this level has a key")
        }
    }

    /// Records the successor count for the state with this rank.
    pub(super) fn set_successors(&self, rank: u64, successors: u64) {
        self.successors[rank as usize].store(successors, Ordering::Relaxed);
    }

    /// Returns the total successor count for all lower-ranked states.
    fn successors_before(&self, rank: u64) -> u64 {
        self.successors[..rank as usize]
            .iter()
            .map(|count| count.load(Ordering::Relaxed))
            .sum()
    }
}

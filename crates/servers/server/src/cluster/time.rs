//! The timeline that all nodes share.
//!
//! Deliveries and timers happen in chronological order, and a node learns the current time whenever
//! it runs. A message can therefore never arrive before it was sent.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::{Command, MILLISECOND};

use super::faults::NewFaults;
use super::{Cluster, Node};

/// The time that a delivery takes, and the time between the starts of two nodes, in nanoseconds.
/// Many servers seed their random numbers with the clock, so no two nodes act at the same instant.
pub(crate) const STEP: i64 = 1009;

/// The number of consecutive deliveries after which each delivery takes a millisecond. Some servers
/// retry a request until a timer fires.
const FAST_DELIVERIES: usize = 500;

/// The same limit for a whole tick, because short sleeps can interrupt such a message storm.
const FAST_DELIVERIES_PER_TICK: usize = 50_000;

/// The time by which other nodes or a burst of deliveries can delay a timer, in nanoseconds. This
/// is less than a scheduler tick on Linux, and it halves the process switches for etcd.
const TIMER_SLACK: i64 = 2 * MILLISECOND;

impl Node {
    /// Records that the process ran from `start` until it blocked or exited at `now`.
    pub(super) fn finish_run(&mut self, start: i64, now: i64, new_faults: NewFaults) {
        // The process is not to blame if the schedule has held it beyond its timer.
        let due = self.next_timer.map(|timer| timer.max(self.known_time));
        let suspended = due.map_or(0, |due| (start - due).max(0));
        self.faults
            .note_run(now - self.known_time - suspended, new_faults);

        self.known_time = now;
    }

    /// Returns the time at which the process runs again, unless a packet arrives earlier.
    fn wakes_at(&self) -> Option<i64> {
        // Time must pass even for a server whose timer is always due.
        let earliest = self.known_time + MILLISECOND;

        if self.answers.is_empty() && !self.acknowledgements.are_awaited() {
            self.next_timer.map(|timer| timer.max(earliest))
        } else {
            Some(earliest)
        }
    }
}

impl Cluster {
    /// Returns the current time, in nanoseconds since 1970.
    pub(crate) fn now(&self) -> i64 {
        self.now
    }

    /// Runs the cluster without new faults for `duration` nanoseconds, or until a server fails.
    ///
    /// Messages arrive at once and in the order in which they were sent, and timers fire on time.
    pub(crate) fn operate(&mut self, duration: i64, trace: &mut Trace) {
        self.operate_until(duration, |_| false, trace);
    }

    /// Like [`Cluster::operate`], but also stops when `is_done` returns true.
    pub(crate) fn operate_until(
        &mut self,
        duration: i64,
        is_done: impl Fn(&Cluster) -> bool,
        trace: &mut Trace,
    ) {
        self.operate_watching(None, duration, is_done, trace);
    }

    /// Like [`Cluster::operate`], but also stops when a node prints a new log template.
    pub(crate) fn await_line(&mut self, id: NodeId, duration: i64, trace: &mut Trace) {
        let known = self.output.kinds_of_lines(id);
        let has_new_line = |now: &Cluster| now.output.kinds_of_lines(id) > known;
        self.operate_watching(Some(id), duration, has_new_line, trace);
    }

    /// Suspends a node while the others run for `duration` nanoseconds. When it wakes up, its
    /// overdue timers fire before any waiting packet arrives.
    pub(crate) fn suspend(&mut self, id: NodeId, duration: i64, trace: &mut Trace) {
        self.network.suspended = Some(id);
        self.operate(duration, trace);
        self.network.suspended = None;

        self.run(id, [], trace);
    }

    /// Like [`Cluster::operate_until`], and calls `is_done` after each timer of a watched node.
    fn operate_watching(
        &mut self,
        watched: Option<NodeId>,
        duration: i64,
        is_done: impl Fn(&Cluster) -> bool,
        trace: &mut Trace,
    ) {
        let end = self.now + duration;
        let (mut in_a_row, mut total) = (0, 0);
        self.network.deliver_late_acknowledgements(self.now);

        while self.failure.is_none() && !is_done(self) {
            if self.send_request(trace) {
                continue;
            }

            let Some((from, to)) = self.network.oldest(|_, _| true) else {
                in_a_row = 0;

                // The clients have one kind of timer: they retry the requests that follow a restart.
                let retry = self.clients.next_repetition();
                let limit = retry.map_or(end, |(due, _)| due.min(end));
                if self.fire_next_timer(limit, watched, trace) {
                    continue;
                }

                self.now = self.now.max(limit);
                if limit < end {
                    continue;
                }
                return;
            };

            self.deliver(from, to, trace);
            in_a_row += 1;
            total += 1;

            let is_storm = in_a_row > FAST_DELIVERIES || total > FAST_DELIVERIES_PER_TICK;
            if is_storm {
                if self.now >= end {
                    return;
                }
                self.now += MILLISECOND;
            }

            // TCP's timers take seconds, so a short burst need not look for them.
            let overdue = end.min(self.now - TIMER_SLACK);
            if is_storm || self.wake_ups().any(|(time, _)| time <= overdue) {
                while self.fire_next_timer(overdue, watched, trace) {}
            }
        }
    }

    /// Fires the earliest timer of a process or a socket. Returns false if none is due by `limit`.
    fn fire_next_timer(&mut self, limit: i64, watched: Option<NodeId>, trace: &mut Trace) -> bool {
        let socket_timer = self.network.next_timer().filter(|(time, _)| *time <= limit);
        let limit = socket_timer.map_or(limit, |(time, _)| time);

        if let Some((time, id)) = self.wake_ups().min().filter(|(time, _)| *time <= limit) {
            self.now = self.now.max(time);

            // A silent node saves process switches by running alone until another node is overdue.
            let others = self.wake_ups().filter(|(_, other)| *other != id);
            let until = others.fold(limit, |until, (time, _)| until.min(time + TIMER_SLACK));
            let runs_ahead = until > self.now && watched != Some(id);
            self.run(
                id,
                runs_ahead.then_some(Command::RunTimers { until }),
                trace,
            );
            return true;
        }

        let Some((time, end)) = socket_timer else {
            return false;
        };
        self.now = self.now.max(time);
        if self.network.fire_timer(end, self.now) {
            self.run(end.host, [Command::TimedOut { connection: end.id }], trace);
        }
        true
    }

    /// Lists the sleeping nodes and their wake-up times.
    fn wake_ups(&self) -> impl Iterator<Item = (i64, NodeId)> {
        let nodes = (0..).map(NodeId).zip(&self.nodes);
        nodes
            .filter(|(id, _)| self.can_run(*id))
            .filter_map(|(id, node)| Some((node.wakes_at()?, id)))
    }
}

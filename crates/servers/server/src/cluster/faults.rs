//! Disk faults, crashes triggered by disk operations, and delayed or paused threads.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_loader::protocol::{Command, Ending, MILLISECOND, Report, SECOND};

/// How long after a disk error or a `kill` a deliberate exit is tolerated.
const EXIT_TIME: i64 = 2 * SECOND;

/// The part of the unsynced data that survives a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crash {
    /// Only the process ends.
    Keep,
    /// The machine loses power, and the variant selects the part that survives.
    Tear { variant: u8 },
    /// The machine loses power, and nothing survives.
    Lose,
    /// Like `Lose`, but unsynced directory entries are lost as well.
    LoseNames,
}

impl Crash {
    pub(crate) fn event(self, id: NodeId) -> Event {
        Event::new("Crash")
            .with("i", Value::Node(id))
            .with("kept", Value::Bool(self == Crash::Keep))
    }
}

/// The way in which a disk fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskFault {
    /// The next write fails.
    Fails,
    /// The disk is full until the next `heal`. Writes that need more space fail.
    Full,
}

/// The faults that a process encountered in one run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewFaults {
    has_disk_error: bool,
    has_kill: bool,
    /// The longest slow sync or pause that has begun, in nanoseconds.
    held_time: i64,
}

impl NewFaults {
    pub(crate) fn of(reports: &[Report]) -> NewFaults {
        let is_kill = |report: &Report| matches!(report, Report::Killed { .. });
        let held_times = reports.iter().map(|report| match report {
            Report::Held { duration } => *duration,
            _ => 0,
        });

        NewFaults {
            held_time: held_times.fold(0, i64::max),
            has_disk_error: reports.contains(&Report::DiskFailed),
            has_kill: reports.iter().any(is_kill),
        }
    }
}

/// The faults of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    disk_is_full: bool,
    /// Whether a heal repairs the disk: it is full or slow, or the next write may fail.
    disk_needs_repair: bool,
    /// How long the process has kept running since its last disk error.
    since_disk_error: Option<i64>,
    /// The remaining time of the current slow syncs and pauses, which can delay an exit.
    held_time: i64,
    /// A pending crash, to be triggered by a disk operation.
    planned_crash: Option<Crash>,
    /// Whether a thread may be paused, now or at a later point.
    has_pause: bool,
    /// How long the node has kept running since the schedule last killed one of its processes.
    since_kill: Option<i64>,
    /// Whether the schedule has sent SIGTERM.
    pub is_terminating: bool,
    /// Commands for the next run of the process.
    commands: Vec<Command>,
}

impl Faults {
    /// Returns the commands that the process has not received yet.
    pub(crate) fn take_commands(&mut self) -> Vec<Command> {
        std::mem::take(&mut self.commands)
    }

    /// Clears a terminated process's faults. Only a full disk persists.
    pub(crate) fn end_process(&mut self) {
        let old = std::mem::take(self);
        if old.disk_is_full {
            self.break_disk(DiskFault::Full);
        }
    }

    /// Returns whether a fault has an effect now. A full disk cannot become full again.
    pub(crate) fn can_break_disk(&self, fault: DiskFault) -> bool {
        fault == DiskFault::Fails || !self.disk_is_full
    }

    /// Injects a disk fault, which the process sees on its next write.
    pub(crate) fn break_disk(&mut self, fault: DiskFault) {
        self.commands.push(match fault {
            DiskFault::Fails => Command::FailDisk,
            DiskFault::Full => Command::FillDisk,
        });
        self.disk_is_full |= fault == DiskFault::Full;
        self.disk_needs_repair = true;
    }

    /// Arranges a crash before the given disk operation. Consecutive calls add up, because a
    /// choice's count is at most eight.
    pub(crate) fn crash_at(&mut self, count: u8, crash: Crash) {
        match self.commands.last_mut() {
            Some(Command::CrashAt { count: earlier }) => *earlier = earlier.saturating_add(count),
            _ => self.commands.push(Command::CrashAt { count }),
        }
        self.planned_crash = Some(crash);
        self.disk_needs_repair = true;
    }

    /// Makes the next sync take this many nanoseconds.
    pub(crate) fn slow_down_sync(&mut self, duration: i64) {
        self.commands.push(Command::SlowSync { duration });
        self.disk_needs_repair = true;
    }

    /// Clears all disk faults, and returns whether there were any.
    pub(crate) fn repair_disk(&mut self) -> bool {
        if !self.disk_needs_repair {
            return false;
        }

        self.commands.push(Command::RepairDisk);
        self.disk_is_full = false;
        self.disk_needs_repair = false;
        self.planned_crash = None;
        true
    }

    /// Runs only one thread until the process has blocked `count` times.
    pub(crate) fn delay_threads(&mut self, count: u8) {
        self.commands.push(Command::Late { count });
    }

    /// Pauses the thread that reaches the given preemption point. The duration is in nanoseconds.
    pub(crate) fn pause_thread(&mut self, point: u16, duration: i64) {
        self.commands.push(Command::PauseThread { point, duration });
        self.has_pause = true;
    }

    /// Sets whether upcoming preemption points count towards a pause.
    pub(crate) fn count_points(&mut self, counts: bool) {
        if self.has_pause {
            self.commands.push(Command::CountPoints { counts });
        }
    }

    /// Cancels all thread pauses, and returns whether there may have been any.
    pub(crate) fn end_pauses(&mut self) -> bool {
        if self.has_pause {
            self.commands.push(Command::EndPauses);
        }
        std::mem::take(&mut self.has_pause)
    }

    /// Records a run of the process and the nanoseconds since its previous run. That time counts as
    /// preceding this run's faults.
    pub(crate) fn note_run(&mut self, duration: i64, new: NewFaults) {
        let held = self.held_time.min(duration);
        self.held_time = new.held_time.max(self.held_time - held);

        for (since, is_new) in [
            (&mut self.since_disk_error, new.has_disk_error),
            (&mut self.since_kill, new.has_kill),
        ] {
            if is_new {
                *since = Some(0);
            } else if let Some(time) = since {
                *time += duration - held;
            }
        }
    }

    /// Returns the time since the last fault that could explain the exit, and its description.
    fn last_reason(&self, ending: Ending) -> Option<(i64, &'static str)> {
        let mut reasons = Vec::new();
        if let Some(time) = self.since_disk_error
            && may_be_planned(ending)
        {
            reasons.push((time, "its last disk error"));
        }

        // A start script exits with its server, and a server may give up without its helper.
        if let (Some(time), Ending::Exit { .. }) = (self.since_kill, ending) {
            reasons.push((time, "the last `kill`"));
        }

        reasons.into_iter().min()
    }

    /// Returns the kind of crash to treat an exit as, if a fault explains it.
    pub(crate) fn explain(&self, ending: Ending) -> Option<Crash> {
        if ending == Ending::Crash {
            return Some(self.planned_crash.expect("only a planned crash happens"));
        }

        let (time, _) = self.last_reason(ending)?;
        (time <= EXIT_TIME).then_some(Crash::Keep)
    }

    /// Returns the help text for an exit that came too long after a fault to be tolerated.
    pub(crate) fn advise_on_late_exit(&self, ending: Ending) -> String {
        let Some((time, fault)) = self.last_reason(ending) else {
            return String::new();
        };

        format!(
            "\nhelp: the server kept running for {} ms after {fault}. An exit is tolerated only \
             within {} ms, or after a line that matches a known failure's `exit_after`",
            time / MILLISECOND,
            EXIT_TIME / MILLISECOND
        )
    }
}

/// Returns whether a server may have stopped deliberately. Many servers exit or call `abort` when
/// their disk fails. Other signals are bugs.
pub(super) fn may_be_planned(ending: Ending) -> bool {
    const ABORT: u32 = libc::SIGABRT.cast_unsigned();
    matches!(
        ending,
        Ending::Exit { .. } | Ending::Signal { signal: ABORT }
    )
}

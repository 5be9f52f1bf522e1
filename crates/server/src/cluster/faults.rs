//! Disks that fail, crashes that wait for an operation of the disk, and threads that are late or
//! paused.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_loader::protocol::{Command, Ending, MILLISECOND, Report, SECOND};

/// The time within which a server may exit on purpose, after an error of its disk or a `kill`.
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
    /// Like `Lose`, and a name survives only if its directory was synced.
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

/// The faults that a process has met in one run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewFaults {
    has_disk_error: bool,
    has_kill: bool,
}

impl NewFaults {
    pub(crate) fn of(reports: &[Report]) -> NewFaults {
        let is_kill = |report: &Report| matches!(report, Report::Killed { .. });
        NewFaults {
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
    /// The time for which the process has gone on since it has last received an error of its disk.
    since_disk_error: Option<i64>,
    /// The total duration of the slow syncs and pauses of the process. They can delay its exit.
    held_time: i64,
    /// The crash that waits for an operation of the disk.
    planned_crash: Option<Crash>,
    /// Whether a thread may be paused, now or at a later point.
    has_pause: bool,
    /// The time for which the node has gone on since the schedule has last killed one of its processes.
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

    /// Forgets the faults of a process that has ended. Only a full disk outlasts the process.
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

    /// Lets the disk fail. The process notices this at its next write.
    pub(crate) fn break_disk(&mut self, fault: DiskFault) {
        self.commands.push(match fault {
            DiskFault::Fails => Command::FailDisk,
            DiskFault::Full => Command::FillDisk,
        });
        self.disk_is_full |= fault == DiskFault::Full;
        self.disk_needs_repair = true;
    }

    /// Lets the node crash before the operation of its disk with this number. The numbers of
    /// several calls in a row add up, because a choice can only count to eight.
    pub(crate) fn crash_at(&mut self, count: u8, crash: Crash) {
        match self.commands.last_mut() {
            Some(Command::CrashAt { count: earlier }) => *earlier = earlier.saturating_add(count),
            _ => self.commands.push(Command::CrashAt { count }),
        }
        self.planned_crash = Some(crash);
        self.disk_needs_repair = true;
    }

    /// Lets the next sync take this many nanoseconds.
    pub(crate) fn slow_down_sync(&mut self, duration: i64) {
        self.commands.push(Command::SlowSync { duration });
        self.held_time += duration;
        self.disk_needs_repair = true;
    }

    /// Ends all faults of the disk. Returns whether there were any.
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

    /// Lets only one thread run, until the process has waited `count` times.
    pub(crate) fn delay_threads(&mut self, count: u8) {
        self.commands.push(Command::Late { count });
    }

    /// Stops the thread that passes the point with this number, for some nanoseconds.
    pub(crate) fn pause_thread(&mut self, point: u16, duration: i64) {
        self.commands.push(Command::PauseThread { point, duration });
        self.held_time += duration;
        self.has_pause = true;
    }

    /// Says whether the next points count for a pause.
    pub(crate) fn count_points(&mut self, counts: bool) {
        if self.has_pause {
            self.commands.push(Command::CountPoints { counts });
        }
    }

    /// Ends all pauses of threads. Returns whether there may have been one.
    pub(crate) fn end_pauses(&mut self) -> bool {
        if self.has_pause {
            self.commands.push(Command::EndPauses);
        }
        std::mem::take(&mut self.has_pause)
    }

    /// Notes that the process has run, and that it has gone on for some nanoseconds since its last
    /// run. This time has passed before the faults of the run.
    pub(crate) fn note_run(&mut self, duration: i64, new: NewFaults) {
        for (since, is_new) in [
            (&mut self.since_disk_error, new.has_disk_error),
            (&mut self.since_kill, new.has_kill),
        ] {
            if is_new {
                *since = Some(0);
            } else if let Some(time) = since {
                *time += duration;
            }
        }
    }

    /// Returns the time since the last fault that can explain the ending, and words for this fault.
    fn last_reason(&self, ending: Ending) -> Option<(i64, &'static str)> {
        let mut reasons = Vec::new();
        if let Some(time) = self.since_disk_error
            && may_be_planned(ending)
        {
            reasons.push((time, "the last error of its disk"));
        }

        // A start script ends with its server, and a server may give up without its helper.
        if let (Some(time), Ending::Exit { .. }) = (self.since_kill, ending) {
            reasons.push((time, "the last `kill`"));
        }

        let (time, fault) = reasons.into_iter().min()?;
        Some((time - self.held_time, fault))
    }

    /// Returns the crash that the end of a process counts as, if the faults explain the end.
    pub(crate) fn explain(&self, ending: Ending) -> Option<Crash> {
        if ending == Ending::Crash {
            return Some(self.planned_crash.expect("only a planned crash happens"));
        }

        let (time, _) = self.last_reason(ending)?;
        (time <= EXIT_TIME).then_some(Crash::Keep)
    }

    /// Returns the end of the message about a failure, if the exit came too late to be planned.
    pub(crate) fn advise_on_late_exit(&self, ending: Ending) -> String {
        let Some((time, fault)) = self.last_reason(ending) else {
            return String::new();
        };

        format!(
            "\nhelp: the server went on for {} ms after {fault}. An exit counts \
             as planned only within {} ms, or after a line that matches a known failure's `exit_after`",
            time / MILLISECOND,
            EXIT_TIME / MILLISECOND
        )
    }
}

/// Returns whether a server may have ended on purpose. Many servers exit or call `abort` when their
/// disk fails. Other signals are bugs.
pub(super) fn may_be_planned(ending: Ending) -> bool {
    const ABORT: u32 = libc::SIGABRT.cast_unsigned();
    matches!(
        ending,
        Ending::Exit { .. } | Ending::Signal { signal: ABORT }
    )
}

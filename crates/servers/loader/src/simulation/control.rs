//! The connection to the controller, which decides what the node sees next.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::Node;
use super::linux::{ECONNREFUSED, ECONNRESET, ETIMEDOUT};
use super::machine::cpu;
use super::machine::kernel::{self, Sockets};
use super::machine::preload::Preloaded;
use super::thread::Wait;
use crate::disk::{DiskPart, Transfer};
use crate::protocol::{
    Command, Ending, FRAME_HEADER, FilePart, Launch, MILLISECOND, Report, STANDARD_INPUT,
    decode_frame, encode_frame,
};

/// The number of bytes requested when first reading a frame.
const FIRST_READ: usize = 2048;

/// The maximum number of bytes that a server can print in one run, so that printing in an infinite
/// loop cannot exhaust the heap.
const MAX_OUTPUT: usize = 64 << 20;

/// How far process IDs advance at each restart.
const IDS_PER_RESTART: u32 = 10_000;

/// The state of the connection.
#[derive(Debug, Default)]
pub(super) struct Control {
    /// The reports for the next frame.
    reports: Vec<Report>,
    /// The output for the next frame.
    output: Vec<u8>,
    /// The redirected standard error for the next frame.
    redirected: Vec<u8>,
    /// The assertion results for the next frame.
    assertions: Vec<u8>,
    /// The number of bytes that a client program has written for the next frame.
    pub answered: usize,
    /// The host file reports for the next frame. They do not trigger a frame on their own.
    used_files: Vec<Report>,
    /// Whether the server has triggered a frame, which marks the end of its startup.
    pub has_reported: bool,
    pub transfer: Transfer,
    /// The time up to which timers fire without the controller.
    timers_until: i64,
    /// The sockets that came with the last frame.
    sockets: Option<Sockets>,
}

impl Control {
    pub(super) fn report(&mut self, report: Report) {
        let is_repeated = matches!(report, Report::Lacks { .. } | Report::DiskFailed)
            && self.reports.contains(&report);
        if !is_repeated {
            self.reports.push(report);
        }
    }

    /// Appends to the server's output.
    pub(super) fn print(&mut self, bytes: &[u8]) {
        if self.output.len() < MAX_OUTPUT {
            self.output.extend_from_slice(bytes);
        }
    }

    /// Appends to the standard error that is not part of the output.
    pub(super) fn add_redirected(&mut self, bytes: &[u8]) {
        if self.redirected.len() < MAX_OUTPUT {
            self.redirected.extend_from_slice(bytes);
        }
    }

    /// Appends to the assertion results.
    pub(super) fn add_assertions(&mut self, bytes: &[u8]) {
        if self.assertions.len() < MAX_OUTPUT {
            self.assertions.extend_from_slice(bytes);
        }
    }

    /// Tells the controller that the execution depends on a host file.
    pub(super) fn report_file(&mut self, path: &[u8], is_program: bool) {
        let path = path.to_vec();
        self.used_files.push(Report::Uses { path, is_program });
    }

    /// Reports a function. Like a used file, it is no reason to hand over to the controller.
    pub(super) fn report_function(&mut self, report: Report) {
        self.used_files.push(report);
    }

    /// Sends all reports, with `last` at the end.
    fn send(&mut self, last: Report) {
        self.reports.append(&mut self.used_files);
        if !self.assertions.is_empty() {
            let bytes = core::mem::take(&mut self.assertions);
            self.reports.insert(0, Report::Asserts { bytes });
        }
        if !self.redirected.is_empty() {
            let bytes = core::mem::take(&mut self.redirected);
            self.reports.insert(0, Report::Redirects { bytes });
        }
        if !self.output.is_empty() {
            let bytes = core::mem::take(&mut self.output);
            self.reports.insert(0, Report::Prints { bytes });
        }
        self.reports.push(last);

        kernel::send(&encode_frame(&self.reports));
        self.reports.clear();
        self.answered = 0;
    }

    /// Waits for the next frame. The controller always awaits a reply before sending another.
    fn receive(&mut self) -> Vec<Command> {
        let mut frame = alloc::vec![0; FIRST_READ];
        let mut received = 0;
        while received < frame.len() {
            let (count, sockets) = kernel::receive(&mut frame[received..]);
            received += count;
            self.sockets = self.sockets.or(sockets);

            if let Some(length) = frame[..received].first_chunk() {
                frame.resize(FRAME_HEADER + u32::from_le_bytes(*length) as usize, 0);
            }
        }
        decode_frame(&frame[FRAME_HEADER..]).expect("the controller sends valid commands")
    }

    /// Handles commands until the controller says which server to launch.
    pub(super) fn wait_for_launch(&mut self, preloaded: &mut Preloaded) -> Box<Launch> {
        loop {
            match self.receive().pop() {
                Some(Command::Start { launch }) => return launch,
                Some(Command::Copy { .. }) => {
                    let sockets = self.take_sockets();
                    self.fork(sockets);
                }
                Some(Command::ReceiveDisk { part }) => self.receive_disk(part),
                Some(Command::Preload { part }) => {
                    preloaded.add(part);
                    self.send(Report::Preloaded);
                }
                _ => panic!("this command needs a server"),
            }
        }
    }

    fn receive_disk(&mut self, part: DiskPart) {
        self.transfer
            .receive(part)
            .expect("the controller sends a valid disk");
        self.send(Report::DiskReceived);
    }

    /// Asks the controller to preload part of a file, and exits.
    pub(super) fn ask_for(&mut self, part: FilePart) -> ! {
        self.send(Report::Needs { part });
        kernel::exit()
    }

    fn take_sockets(&mut self) -> Sockets {
        self.sockets.take().expect("sockets come with the command")
    }

    /// Forks the host process. Returns true in the copy, which waits for its own commands. Only the
    /// original replies.
    fn fork(&mut self, sockets: Sockets) -> bool {
        let Some(pid) = kernel::fork() else {
            sockets.replace_control();
            return true;
        };
        sockets.close();
        self.send(Report::Copied { pid });
        false
    }
}

impl Node {
    /// Tells the controller that all threads are blocked, with an optional deadline. Returns when a
    /// thread may be runnable.
    pub(super) fn wait_for_controller(&mut self, until: Option<i64>) {
        if self.pause.is_some() {
            return self.wait_before_pause(until);
        }

        // A node with nothing to report saves the switch to the controller.
        if let Some(until) = until.map(|time| time.max(self.clock.now + MILLISECOND))
            && until <= self.control.timers_until
            && self.control.reports.is_empty()
        {
            return self.advance_clock(until);
        }

        self.control.timers_until = 0;
        self.hand_over(Report::Waits {
            now: self.clock.now + self.clock.lag,
            until: until.map(|time| time + self.clock.lag),
            digest: self.digest,
            children: self.children().count() as u16,
            has_unread_input: self.has_unread_bytes(STANDARD_INPUT),
        });
    }

    /// Reports that the server has terminated, after which the controller kills the process.
    pub(super) fn end(&mut self, ending: Ending) -> ! {
        loop {
            self.hand_over(Report::Ended {
                now: self.clock.now + self.clock.lag,
                ending,
            });
        }
    }

    /// Sends all reports, then handles commands until the server may run again.
    pub(super) fn hand_over(&mut self, last: Report) {
        self.control.send(last);
        self.control.has_reported = true;

        loop {
            let commands = self.control.receive();
            match commands.as_slice() {
                &[Command::Copy { max_saved }] => self.copy(max_saved),
                [Command::Rewind] => {
                    self.rewind();
                    self.control.send(Report::Rewound { is_done: false });
                }
                [Command::SendDisk] => {
                    self.save_all_mappings();
                    self.update_disk_time();
                    for part in self.control.transfer.send(&self.disk) {
                        self.control.send(Report::Disk { part });
                    }
                }
                [Command::ListResets] => {
                    let connections = self.connections_that_reset();
                    self.control.send(Report::Resets { connections });
                }
                &[Command::Select { index }] => {
                    let pid = self.living().nth(index).map(|(pid, _)| pid);
                    self.switch_process(pid.unwrap_or(self.running));
                    self.control.send(Report::Selected { pid });
                }
                [Command::SelectSpinning] => {
                    let pid = self.select_spinning_thread();
                    self.control.send(Report::Selected { pid });
                }
                [Command::ReceiveDisk { part }] => self.control.receive_disk(part.clone()),
                [Command::SendImage] => {
                    let image = Box::new(self.image());
                    self.control.send(Report::Image { image });
                }
                &[Command::SendMemory { start, end }] => {
                    let pages = self.pages(start..end);
                    self.control.send(Report::Memory { pages });
                }
                &[Command::RunTo { address }] => {
                    let has_arrived = self.run_to(address);
                    self.control.send(Report::Continued { has_arrived });
                }
                [Command::Quit] => {
                    self.quit();
                    self.control.send(Report::Continued { has_arrived: false });
                }
                _ => {
                    for command in commands {
                        self.carry_out(command);
                    }

                    // Time spent making thousands of copies must not be mistaken for a server hang.
                    cpu::take_ticks();
                    return;
                }
            }
        }
    }

    fn copy(&mut self, max_saved: Option<u64>) {
        // The dirty page scan would miss a heap change made between the scan and the fork.
        let sockets = self.control.take_sockets();
        self.prepare_fork();
        if !self.control.fork(sockets) {
            return;
        }

        self.forget_checkpoint();
        if max_saved.is_some_and(|size| self.make_checkpoint(size)) {
            self.control.send(Report::Rewound { is_done: true });
        }
    }

    fn carry_out(&mut self, command: Command) {
        match command {
            Command::Resume {
                now,
                first_connection,
                seed,
            } => {
                self.clock.lag = (now - self.clock.now).max(0);
                self.random.mix(seed);
                self.disk.load(self.control.transfer.disk());
                self.network.next_connection = first_connection;

                // A PID file on disk may name an earlier process, and a server refuses to start if
                // that PID is now in use.
                self.last_id += IDS_PER_RESTART * (first_connection >> 32) as u32;
            }
            Command::Time { now } => self.advance_clock(now - self.clock.lag),
            Command::RunTimers { until } => self.control.timers_until = until - self.clock.lag,
            Command::WallClock { offset } => {
                self.clock.wall_offset = offset + self.clock.lag;
                self.recompute_timeouts(|wait| !matches!(wait, Wait::Disk | Wait::Paused { .. }));
            }

            Command::Accept {
                connection,
                from,
                to,
            } => self.accept_connection(connection, from, to),
            Command::Connected { connection } => self.finish_connect(connection),
            Command::Refused { connection } => self.fail_connection(connection, ECONNREFUSED),
            Command::Reset { connection } => self.fail_connection(connection, ECONNRESET),
            Command::TimedOut { connection } => self.fail_connection(connection, ETIMEDOUT),
            Command::Deliver { connection, bytes } => self.receive_bytes(connection, &bytes),
            Command::Acknowledged { connection, count } => {
                self.receive_acknowledgement(connection, count)
            }
            Command::Finished { connection } => self.receive_end(connection, false),
            Command::Closed { connection } => self.receive_end(connection, true),
            Command::Datagram { from, to, bytes } => {
                self.receive_datagram(from, to, bytes);
            }

            Command::FailDisk => self.disk_faults.fails = true,
            Command::FillDisk => self.disk_faults.is_full = true,
            Command::CrashAt { count } => self.disk_faults.crash_at = Some(count),
            Command::SlowSync { duration } => self.disk_faults.slow_sync = Some(duration),
            Command::RepairDisk => {
                self.disk_faults = Default::default();
                self.recompute_timeouts(|wait| wait == Wait::Disk);
            }
            Command::Kill { index } => self.kill_child(index),
            Command::Terminate => self.terminate(),
            Command::Late { count } => self.scheduler.late_runs = count,
            Command::PauseThread { point, duration } => self.thread_pauses.plan(point, duration),
            Command::CountPoints { counts } => self.thread_pauses.ignores_points = !counts,
            Command::EndPauses => {
                self.thread_pauses = Default::default();
                self.release_paused_threads();
            }

            Command::Start { .. }
            | Command::Copy { .. }
            | Command::Preload { .. }
            | Command::Rewind
            | Command::SendDisk
            | Command::ListResets
            | Command::Select { .. }
            | Command::SelectSpinning
            | Command::ReceiveDisk { .. }
            | Command::SendImage
            | Command::SendMemory { .. }
            | Command::RunTo { .. }
            | Command::Quit => {
                panic!("this command must be alone in its frame");
            }
        }
    }

    /// Makes threads with a timeout retry their call, if `applies` returns true for their wait.
    fn recompute_timeouts(&mut self, applies: impl Fn(Wait) -> bool) {
        for thread in &mut self.threads {
            if let Some((wait, Some(until))) = &mut thread.waiting
                && applies(*wait)
            {
                *until = self.clock.now;
            }
        }
    }
}

//! Stack traces for a server that was killed by a signal, hung, or made an unsupported call.

use modelfuzz_loader::protocol::{Command, Ending, Report};

use super::unwind::{Frame, Unwinder};
use crate::process::Process;

/// The maximum number of frames in a report.
const MAX_FRAMES: usize = 30;

/// The maximum number of frames in which to look for the first fault. Crash handlers can be deep.
const MAX_SEARCHED_FRAMES: usize = 200;

/// The maximum number of returns needed to reach the function with the infinite loop.
const MAX_RETURNS: usize = 200;

/// The signals raised by a faulting instruction.
const FAULTS: [libc::c_int; 4] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE];

/// A stack trace formatted for a report. Empty if the server has exited.
#[derive(Debug, Default)]
pub(crate) struct Stack {
    /// One line per frame, innermost first.
    pub lines: Vec<String>,
    /// The function that contains the faulting instruction or the infinite loop.
    pub failed_function: Option<String>,
    /// The signal that began the crash, if its handler has died of a different signal.
    pub first_signal: Option<u32>,
}

impl Stack {
    /// Returns the stack of a process that has stopped in a system call.
    pub(crate) fn of_call(process: &mut Process) -> Stack {
        let frames = Unwinder::new(process).frames(MAX_FRAMES);
        Stack {
            lines: lines(&frames.unwrap_or_default()),
            ..Stack::default()
        }
    }

    /// Returns the stack of a process that has reported its termination.
    ///
    /// Errors merely truncate the trace, and resurface with the next command.
    pub(crate) fn of(process: &mut Process, ending: Ending) -> Stack {
        let mut unwinder = Unwinder::new(process);
        match ending {
            Ending::Signal { signal } => {
                let frames = unwinder.frames(MAX_SEARCHED_FRAMES).unwrap_or_default();
                let (index, first) = first_fault(&frames).unwrap_or((0, signal));
                let is_fault = FAULTS.contains(&first.cast_signed());
                Stack {
                    lines: lines(&frames[..frames.len().min(index + MAX_FRAMES)]),
                    failed_function: failed_function(&frames).filter(|_| is_fault),
                    first_signal: (first != signal).then_some(first),
                }
            }
            Ending::Hang => {
                let frames = frames_of_loop(&mut unwinder).unwrap_or_default();
                let mut lines = lines(&frames);
                // The instruction within the loop is random.
                if let Some(innermost) = frames.first() {
                    lines[0] = function_name(innermost);
                }
                Stack {
                    lines,
                    failed_function: failed_function(&frames),
                    first_signal: None,
                }
            }
            Ending::Exit { .. } | Ending::Crash => Stack::default(),
        }
    }
}

/// Returns the frames that never return.
///
/// A timer may have stopped the thread in any function that the loop calls, so the thread is
/// resumed until it has returned from all of them.
fn frames_of_loop(unwinder: &mut Unwinder<'_>) -> Option<Vec<Frame>> {
    let mut frames = unwinder.frames(MAX_FRAMES)?;
    for _ in 0..MAX_RETURNS {
        let Some(caller) = frames.get(1) else { break };

        let address = caller.next_instruction;
        let reports = unwinder.process.run(&[Command::RunTo { address }]).ok()?;
        if reports.last() != Some(&Report::Continued { has_arrived: true }) {
            break;
        }
        frames = unwinder.frames(MAX_FRAMES)?;
    }
    Some(frames)
}

fn lines(frames: &[Frame]) -> Vec<String> {
    let mut lines = Vec::new();
    for frame in frames {
        if frame.signal.is_some() {
            lines.push("(a signal arrives)".to_owned());
        }

        let address = frame.address;
        lines.push(match (&frame.function, &frame.file) {
            (Some(function), Some(file)) => format!("{function} ({file}+{address:#x})"),
            (None, Some(file)) => format!("{file}+{address:#x}"),
            (_, None) => format!("{address:#x}"),
        });
    }
    lines
}

/// Returns a name that is the same for all instructions of a function.
fn function_name(frame: &Frame) -> String {
    match (&frame.function, &frame.file, frame.start) {
        (Some(function), _, _) => function.clone(),
        (None, Some(file), Some(start)) => format!("{file}+{start:#x}"),
        (None, Some(file), None) => file.clone(),
        (None, None, _) => "generated code".to_owned(),
    }
}

/// Returns the index of the frame in which a crash began, and its signal, if a crash handler runs.
///
/// Many servers print a report in a handler, and then re-raise the signal. The handler works on
/// corrupt data, so it may also crash itself.
fn first_fault(frames: &[Frame]) -> Option<(usize, u32)> {
    let is_crash = |signal| signal == libc::SIGABRT || FAULTS.contains(&signal);

    for (index, frame) in frames.iter().enumerate().rev() {
        if let Some(signal) = frame.signal
            && is_crash(signal.cast_signed())
        {
            return Some((index, signal));
        }
    }
    None
}

/// Returns the function that is to blame for a faulting instruction or a hang.
fn failed_function(frames: &[Frame]) -> Option<String> {
    let handler_frames = first_fault(frames).map_or(0, |(index, _)| index);

    // Functions such as `memcpy` fail because of their callers.
    let is_own = |frame: &&Frame| {
        frame
            .file
            .as_ref()
            .is_some_and(|file| !file.starts_with("libc.so"))
    };
    frames[handler_frames..]
        .iter()
        .find(is_own)
        .map(function_name)
}

//! The host functions that a program can call: modelfuzz's own, and the WASI subset that Go needs.

use std::ops::Range;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Event;
use wasmtime::{Error, Linker, Memory, Module, Result, Val};

use crate::values;

/// A side effect of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    /// The node reported an event.
    Event(Event),
    /// The node sent a message.
    Send {
        to: NodeId,
        body: Vec<u8>,
        content: Vec<u8>,
    },
    /// The node wrote a record to its disk.
    Write(Vec<u8>),
}

/// A program's host environment.
#[derive(Debug, Default)]
pub(crate) struct World {
    /// The program's memory.
    pub memory: Option<Memory>,
    /// Nanoseconds since the machine started.
    pub now: u64,
    /// The state of the random number generator.
    pub random: u64,
    /// The node's side effects since the last call.
    pub records: Vec<Record>,
    /// The tail of the program's output since the last call, excluding panic output.
    pub output: Vec<u8>,
    /// The start of the panic output.
    pub panic: Vec<u8>,
    /// The number of clock reads since the program last blocked.
    pub clock_reads: u32,
    /// Whether a goroutine that writes in this call must wait until the write is durable.
    pub blocks_writes: bool,
}

/// A machine's initial wall-clock time, in nanoseconds since the Unix epoch.
const START: u64 = 1_700_000_000_000_000_000;

/// Timer slack in nanoseconds, as on Linux. Without it, a program that repeatedly sleeps for a few
/// nanoseconds would need millions of calls to advance the clock.
const TIMER_SLACK: u64 = 50_000;

/// How many times a program can read the clock before time advances on its own. Some programs
/// busy-wait on the clock.
const MAX_CLOCK_READS: u32 = 100_000;

/// The maximum number of bytes of log or panic output to include in an error.
const MAX_OUTPUT: usize = 8 << 10;

/// The program name, which is the only argument. Many programs read it at startup.
const NAME: &[u8] = b"node\0";

/// WASI's `EBADF`.
const BAD_DESCRIPTOR: i32 = 8;

/// WASI's `ENOTSUP`, returned by unimplemented functions.
const NOT_SUPPORTED: i32 = 58;

/// The WASI import module.
const WASI: &str = "wasi_snapshot_preview1";

/// The program that calls a function.
type Caller<'a> = wasmtime::Caller<'a, World>;

/// Borrows the program's memory and the world together, so that a host function can modify both.
fn parts<'a>(caller: &'a mut Caller<'_>) -> Result<(&'a mut [u8], &'a mut World)> {
    let memory = caller
        .data()
        .memory
        .ok_or_else(|| Error::msg("the program has no memory"))?;
    Ok(memory.data_and_store_mut(caller))
}

/// Returns `length` bytes at a guest address. Fails if they are out of bounds.
fn slice(memory: &mut [u8], at: u32, length: u32) -> Result<&mut [u8]> {
    let bytes = memory
        .get_mut(at as usize..)
        .and_then(|rest| rest.get_mut(..length as usize));
    bytes.ok_or_else(|| {
        Error::msg(format!(
            "the program passed {length} bytes at invalid address {at}"
        ))
    })
}

/// Reads a 32-bit integer at a guest address.
fn word(memory: &mut [u8], at: u32) -> Result<u32> {
    let bytes = slice(memory, at, 4)?;
    Ok(u32::from_le_bytes(bytes.try_into()?))
}

/// Writes bytes to a guest address.
fn put(memory: &mut [u8], at: u32, bytes: &[u8]) -> Result<()> {
    slice(memory, at, u32::try_from(bytes.len())?)?.copy_from_slice(bytes);
    Ok(())
}

fn put_length(memory: &mut [u8], at: u32, length: usize) -> Result<()> {
    put(memory, at, &u32::try_from(length)?.to_le_bytes())
}

/// Defines all functions that a program imports.
pub(crate) fn define(linker: &mut Linker<World>, module: &Module) -> Result<()> {
    // Every WASI function fails unless a later definition overrides it.
    linker.allow_shadowing(true);
    for import in module.imports() {
        if import.module() == WASI
            && let Some(signature) = import.ty().func()
        {
            linker.func_new(WASI, import.name(), signature.clone(), |_, _, results| {
                results.fill(Val::I32(NOT_SUPPORTED));
                Ok(())
            })?;
        }
    }

    linker.func_wrap("modelfuzz", "send", send_message)?;
    linker.func_wrap("modelfuzz", "event", report_event)?;
    linker.func_wrap("modelfuzz", "write", write_record)?;

    linker.func_wrap(WASI, "args_sizes_get", args_sizes_get)?;
    linker.func_wrap(WASI, "args_get", args_get)?;
    linker.func_wrap(WASI, "environ_sizes_get", environ_sizes_get)?;
    linker.func_wrap(WASI, "environ_get", |_: u32, _: u32| 0)?;
    linker.func_wrap(WASI, "sched_yield", || 0)?;
    linker.func_wrap(WASI, "proc_exit", proc_exit)?;
    linker.func_wrap(WASI, "clock_time_get", clock_time_get)?;
    linker.func_wrap(WASI, "random_get", random_get)?;
    linker.func_wrap(WASI, "poll_oneoff", poll_oneoff)?;
    linker.func_wrap(WASI, "fd_write", fd_write)?;

    // Go enumerates preopened directories until it sees this error, so a program has no file
    // access.
    linker.func_wrap(WASI, "fd_prestat_get", |_: u32, _: u32| BAD_DESCRIPTOR)?;
    Ok(())
}

fn send_message(
    mut caller: Caller<'_>,
    to: u32,
    body: u32,
    body_length: u32,
    content: u32,
    content_length: u32,
) -> Result<()> {
    let Ok(to) = u8::try_from(to).map(NodeId) else {
        return Err(Error::msg(format!("the program sent to invalid node {to}")));
    };

    let (memory, world) = parts(&mut caller)?;
    let body = slice(memory, body, body_length)?.to_vec();
    let content = slice(memory, content, content_length)?.to_vec();
    world.records.push(Record::Send { to, body, content });
    Ok(())
}

fn report_event(mut caller: Caller<'_>, at: u32, length: u32) -> Result<()> {
    let (memory, world) = parts(&mut caller)?;
    let Some(event) = values::event(slice(memory, at, length)?) else {
        return Err(Error::msg("the program reported an invalid event"));
    };

    world.records.push(Record::Event(event));
    Ok(())
}

/// Returns 1 if the goroutine must wait for the write.
fn write_record(mut caller: Caller<'_>, at: u32, length: u32) -> Result<u32> {
    let (memory, world) = parts(&mut caller)?;
    let record = slice(memory, at, length)?.to_vec();
    world.records.push(Record::Write(record));
    Ok(world.blocks_writes.into())
}

fn args_sizes_get(mut caller: Caller<'_>, count_to: u32, size_to: u32) -> Result<i32> {
    let (memory, _) = parts(&mut caller)?;
    put_length(memory, count_to, 1)?;
    put_length(memory, size_to, NAME.len())?;
    Ok(0)
}

fn args_get(mut caller: Caller<'_>, list_to: u32, text_to: u32) -> Result<i32> {
    let (memory, _) = parts(&mut caller)?;
    put(memory, list_to, &text_to.to_le_bytes())?;
    put(memory, text_to, NAME)?;
    Ok(0)
}

fn environ_sizes_get(mut caller: Caller<'_>, count_to: u32, size_to: u32) -> Result<i32> {
    let (memory, _) = parts(&mut caller)?;
    put_length(memory, count_to, 0)?;
    put_length(memory, size_to, 0)?;
    Ok(0)
}

/// Prints a list of buffers. A program can write only to standard output and standard error.
fn fd_write(
    mut caller: Caller<'_>,
    _fd: u32,
    list: u32,
    count: u32,
    length_to: u32,
) -> Result<i32> {
    let (memory, world) = parts(&mut caller)?;

    // Each entry holds a buffer's address and length.
    let mut text = Vec::new();
    for entry in (list..).step_by(8).take(count as usize) {
        let at = word(memory, entry)?;
        let length = word(memory, entry + 4)?;
        text.extend_from_slice(slice(memory, at, length)?);
    }

    world.print(&text);
    put_length(memory, length_to, text.len())?;
    Ok(0)
}

/// Stops the program with an error that contains its exit code and its last line of output.
fn proc_exit(caller: Caller<'_>, code: u32) -> Result<()> {
    let output = caller.data().output();
    let last = output.lines().last().unwrap_or("no output");

    // Strip the timestamp that `log.Fatal` prepends, so that identical failures have identical
    // messages.
    let last = last.trim_start_matches(|c: char| c.is_ascii_digit() || "/:. ".contains(c));
    Err(Error::msg(format!(
        "the program exited with code {code}: {last}"
    )))
}

fn clock_time_get(
    mut caller: Caller<'_>,
    clock: u32,
    _precision: u64,
    time_to: u32,
) -> Result<i32> {
    const REALTIME: u32 = 0;

    let (memory, world) = parts(&mut caller)?;
    world.clock_reads = world.clock_reads.saturating_add(1);

    // The program appears to be busy-waiting on the clock.
    if world.clock_reads > MAX_CLOCK_READS {
        world.now += TIMER_SLACK;
    }

    let now = if clock == REALTIME {
        START + world.now
    } else {
        world.now
    };
    put(memory, time_to, &now.to_le_bytes())?;
    Ok(0)
}

fn random_get(mut caller: Caller<'_>, at: u32, length: u32) -> Result<i32> {
    let (memory, world) = parts(&mut caller)?;
    for byte in slice(memory, at, length)? {
        *byte = next_random(&mut world.random);
    }
    Ok(0)
}

/// Advances the clock to the next timer. Go calls this only when all goroutines are blocked.
fn poll_oneoff(
    mut caller: Caller<'_>,
    subscriptions: u32,
    events_to: u32,
    count: u32,
    count_to: u32,
) -> Result<i32> {
    // The layout of a WASI subscription.
    const SIZE: u32 = 48;
    const USER_DATA: Range<usize> = 0..8;
    const KIND: usize = 8;
    const TIMEOUT: Range<usize> = 24..32;
    const KIND_CLOCK: u8 = 0;

    let (memory, world) = parts(&mut caller)?;
    let bytes = slice(memory, subscriptions, count.saturating_mul(SIZE))?;
    let mut subscriptions = bytes.as_chunks::<{ SIZE as usize }>().0.iter();
    let Some(timer) = subscriptions.find(|subscription| subscription[KIND] == KIND_CLOCK) else {
        return Err(Error::msg("all goroutines are blocked forever"));
    };

    let timeout = u64::from_le_bytes(timer[TIMEOUT].try_into()?);
    world.now = (world.now + timeout).next_multiple_of(TIMER_SLACK);
    world.clock_reads = 0;

    // Zeros in the other fields mean that a timer has fired without an error.
    let mut event = [0; 32];
    event[USER_DATA].copy_from_slice(&timer[USER_DATA]);
    put(memory, events_to, &event)?;
    put_length(memory, count_to, 1)?;
    Ok(0)
}

/// Returns the next byte of SplitMix64.
fn next_random(state: &mut u64) -> u8 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ *state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    (mixed ^ mixed >> 31) as u8
}

impl World {
    /// Prepares the next call.
    pub(crate) fn begin(&mut self) {
        self.records.clear();
        self.output.clear();
        self.panic.clear();
        self.clock_reads = 0;
    }

    /// Captures program output for error messages: the tail of the log and the start of a panic.
    fn print(&mut self, text: &[u8]) {
        // Go starts a new write with these words. All output after them belongs to the panic.
        if !self.panic.is_empty()
            || text.starts_with(b"panic: ")
            || text.starts_with(b"fatal error: ")
        {
            let left = MAX_OUTPUT.saturating_sub(self.panic.len());
            self.panic.extend(text.iter().take(left));
            return;
        }

        self.output.extend(text);

        // The buffer may grow to twice the limit, so that most writes move no bytes.
        if self.output.len() > 2 * MAX_OUTPUT {
            self.output.drain(..self.output.len() - MAX_OUTPUT);
        }
    }

    /// Explains why the program terminated: the reason on the first line, followed by its output.
    pub(crate) fn explain(&self, error: &Error) -> String {
        let log = self.output();
        let panic = String::from_utf8_lossy(&self.panic);
        let cause = if panic.is_empty() {
            error.root_cause().to_string()
        } else {
            panic.trim_end().to_owned()
        };

        if log.is_empty() {
            cause
        } else {
            format!("{cause}\noutput before:\n{log}")
        }
    }

    /// Returns what the program logged during the call.
    fn output(&self) -> String {
        String::from_utf8_lossy(&self.output).trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_comes_before_the_output() {
        let explain = |output: &[&str]| {
            let mut world = World::default();
            for text in output {
                world.print(text.as_bytes());
            }
            world.explain(&Error::msg("all goroutines are blocked forever"))
        };

        assert_eq!(explain(&[]), "all goroutines are blocked forever");
        assert_eq!(
            explain(&["12:01 start\n"]),
            "all goroutines are blocked forever\noutput before:\n12:01 start"
        );
        let panic = ["panic: ", "a\n", "\ngoroutine 1\n"];
        assert_eq!(explain(&panic), "panic: a\n\ngoroutine 1");

        // A long log hides neither the panic nor the latest line.
        let text = explain(&[&["12:01 start\n"; 10_000][..], &["12:02 end\n"], &panic].concat());
        assert!(
            text.starts_with("panic: a\n\ngoroutine 1\noutput before:\n")
                && text.ends_with("start\n12:02 end")
        );
        assert!(text.len() < 3 * MAX_OUTPUT);
    }
}

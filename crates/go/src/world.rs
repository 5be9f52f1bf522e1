//! The functions that a program can call: those of modelfuzz, and the part of WASI that Go needs.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::trace::Event;
use wasmtime::{Caller, Error, Linker, Memory, Module, Result, Val};

use crate::descriptors::Descriptors;
use crate::files::Change;
use crate::{file_calls, values};

/// Something that a node did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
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
    /// The node changed a file.
    Change(Change),
}

/// Everything around a program.
#[derive(Debug, Default)]
pub struct World {
    /// The memory of the program.
    pub memory: Option<Memory>,
    /// The time since the start of the machine in nanoseconds.
    pub now: u64,
    /// The state of the random number generator.
    pub random: u64,
    /// The files of the program.
    pub disk: Descriptors,
    /// The things that the node did since the last call.
    pub records: Vec<Record>,
    /// The latest output of the program since the last call, without that of a panic.
    pub output: Vec<u8>,
    /// The beginning of the output of a panic.
    pub panic: Vec<u8>,
    /// The number of times that the program read the clock since it last waited.
    pub clock_reads: u32,
}

/// The date at which machines start, in nanoseconds since 1970.
const START: u64 = 1_700_000_000_000_000_000;

/// The precision of timers in nanoseconds, as in Linux. Programs that wait for a few nanoseconds again and again would need
/// millions of calls to let time pass.
const TIMER_SLACK: u64 = 50_000;

/// The number of times that a program can read the clock before time passes without a wait. Some programs read the clock in a
/// loop until it advances.
const CLOCK_READS: u32 = 100_000;

/// The maximum number of bytes of a log or a panic that an error contains.
const OUTPUT: usize = 8 << 10;

/// The name of the program, which is its only argument. Many programs read it when they start.
const NAME: &[u8] = b"node\0";

/// The error number of WASI for functions that do not exist here.
const NOT_SUPPORTED: i32 = 58;

/// The descriptors of the outputs of the program.
pub const OUTPUTS: [u32; 2] = [1, 2];

/// The module of the functions of WASI.
pub const WASI: &str = "wasi_snapshot_preview1";

/// Returns the memory of the program and the world.
pub fn parts<'a>(caller: &'a mut Caller<'_, World>) -> Result<(&'a mut [u8], &'a mut World)> {
    let memory = caller
        .data()
        .memory
        .ok_or_else(|| Error::msg("the program has no memory"))?;
    Ok(memory.data_and_store_mut(caller))
}

pub fn slice(memory: &mut [u8], at: u32, length: u32) -> Result<&mut [u8]> {
    let bytes = memory
        .get_mut(at as usize..)
        .and_then(|rest| rest.get_mut(..length as usize));
    bytes.ok_or_else(|| {
        Error::msg(format!(
            "the program passes {length} bytes at the invalid address {at}"
        ))
    })
}

pub fn word(memory: &mut [u8], at: u32) -> Result<u32> {
    Ok(slice(memory, at, 4)?
        .iter()
        .rfold(0, |all, byte| all << 8 | u32::from(*byte)))
}

pub fn put(memory: &mut [u8], at: u32, bytes: &[u8]) -> Result<()> {
    slice(memory, at, u32::try_from(bytes.len())?)?.copy_from_slice(bytes);
    Ok(())
}

/// Defines all functions that a program imports.
pub fn define(linker: &mut Linker<World>, module: &Module) -> Result<()> {
    define_modelfuzz(linker)?;
    define_time(linker)?;
    file_calls::define(linker)?;
    linker.func_wrap(
        WASI,
        "proc_exit",
        |caller: Caller<'_, World>, code: u32| -> Result<()> {
            let output = caller.data().output();
            // Programs that log and end, as with `log.Fatal`, put the time before the text. Equal failures need equal texts.
            let last = output.lines().last().unwrap_or("no output");
            let last = last.trim_start_matches(|c: char| c.is_ascii_digit() || "/:. ".contains(c));
            Err(Error::msg(format!(
                "the program ended with exit code {code}: {last}"
            )))
        },
    )?;
    for (name, count, size) in [
        ("args_sizes_get", 1, NAME.len()),
        ("environ_sizes_get", 0, 0),
    ] {
        linker.func_wrap(
            WASI,
            name,
            move |mut caller: Caller<'_, World>, to: u32, size_to: u32| -> Result<i32> {
                let (memory, _) = parts(&mut caller)?;
                put(memory, to, &u32::to_le_bytes(count))?;
                put(memory, size_to, &u32::try_from(size)?.to_le_bytes())?;
                Ok(0)
            },
        )?;
    }
    linker.func_wrap(
        WASI,
        "args_get",
        |mut caller: Caller<'_, World>, list: u32, text: u32| -> Result<i32> {
            let (memory, _) = parts(&mut caller)?;
            put(memory, list, &text.to_le_bytes())?;
            put(memory, text, NAME)?;
            Ok(0)
        },
    )?;
    linker.func_wrap(WASI, "environ_get", |_: u32, _: u32| 0)?;
    linker.func_wrap(WASI, "sched_yield", || 0)?;
    linker.allow_shadowing(false);
    let unsupported = module.imports().filter(|import| import.module() == WASI);
    for import in unsupported {
        let Some(function) = import.ty().func().cloned() else {
            continue;
        };
        // This fails if the function is defined above.
        drop(
            linker.func_new(WASI, import.name(), function, |_, _, results| {
                results
                    .iter_mut()
                    .for_each(|result| *result = Val::I32(NOT_SUPPORTED));
                Ok(())
            }),
        );
    }
    Ok(())
}

fn define_modelfuzz(linker: &mut Linker<World>) -> Result<()> {
    let send = |mut caller: Caller<'_, World>,
                to: u32,
                body: u32,
                length: u32,
                content: u32,
                content_length: u32| {
        let (memory, world) = parts(&mut caller)?;
        let to = NodeId(
            u8::try_from(to)
                .map_err(|_| Error::msg(format!("the program sends to the node {to}")))?,
        );
        let body = slice(memory, body, length)?.to_vec();
        let content = slice(memory, content, content_length)?.to_vec();
        world.records.push(Record::Send { to, body, content });
        Ok(())
    };
    linker.func_wrap("modelfuzz", "send", send)?;
    // Returns 0 if the node did something else since its last message.
    linker.func_wrap(
        "modelfuzz",
        "extend",
        |mut caller: Caller<'_, World>, at: u32, length: u32| -> Result<u32> {
            let (memory, world) = parts(&mut caller)?;
            let Some(Record::Send { body, .. }) = world.records.last_mut() else {
                return Ok(0);
            };
            body.extend_from_slice(slice(memory, at, length)?);
            Ok(1)
        },
    )?;
    linker.func_wrap(
        "modelfuzz",
        "event",
        |mut caller: Caller<'_, World>, at: u32, length: u32| {
            let (memory, world) = parts(&mut caller)?;
            let event = values::event(slice(memory, at, length)?)
                .ok_or_else(|| Error::msg("the program reports an invalid event"))?;
            world.records.push(Record::Event(event));
            Ok(())
        },
    )?;
    linker.func_wrap(
        "modelfuzz",
        "write",
        |mut caller: Caller<'_, World>, at: u32, length: u32| {
            let (memory, world) = parts(&mut caller)?;
            world
                .records
                .push(Record::Write(slice(memory, at, length)?.to_vec()));
            Ok(())
        },
    )?;
    Ok(())
}

fn define_time(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "clock_time_get",
        |mut caller: Caller<'_, World>, clock: u32, _: u64, at: u32| -> Result<i32> {
            let (memory, world) = parts(&mut caller)?;
            world.clock_reads = world.clock_reads.saturating_add(1);
            if world.clock_reads > CLOCK_READS {
                world.now += TIMER_SLACK;
            }
            let now = if clock == 0 {
                World::date(world.now)
            } else {
                world.now
            };
            put(memory, at, &now.to_le_bytes())?;
            Ok(0)
        },
    )?;
    linker.func_wrap(
        WASI,
        "random_get",
        |mut caller: Caller<'_, World>, at: u32, length: u32| -> Result<i32> {
            let (memory, world) = parts(&mut caller)?;
            for byte in slice(memory, at, length)? {
                *byte = next_random(&mut world.random);
            }
            Ok(0)
        },
    )?;
    // Go waits only if all goroutines wait. The clock moves to the time at which the first of them continues.
    let wait = |mut caller: Caller<'_, World>,
                subscriptions: u32,
                events: u32,
                count: u32,
                ready: u32|
     -> Result<i32> {
        let (memory, world) = parts(&mut caller)?;
        world.clock_reads = 0;
        for subscription in slice(memory, subscriptions, count * 48)?.chunks_exact(48) {
            if let Some([0, _, _, _, _, _, _, _, _, _, _, _, _, _, _, _, timeout @ ..]) =
                subscription.get(8..32)
            {
                let timeout = timeout
                    .iter()
                    .rfold(0, |all, byte| all << 8 | u64::from(*byte));
                world.now = (world.now + timeout).next_multiple_of(TIMER_SLACK);
                let mut event = [0; 32];
                event
                    .iter_mut()
                    .zip(subscription.iter().take(8))
                    .for_each(|(to, from)| *to = *from);
                put(memory, events, &event)?;
                put(memory, ready, &1_u32.to_le_bytes())?;
                return Ok(0);
            }
        }
        Err(Error::msg("all goroutines wait forever"))
    };
    linker.func_wrap(WASI, "poll_oneoff", wait)?;
    Ok(())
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
    pub fn begin(&mut self) {
        self.records.clear();
        self.output.clear();
        self.panic.clear();
        self.clock_reads = 0;
    }

    /// Returns the date at a time of the machine, in nanoseconds since 1970.
    pub fn date(now: u64) -> u64 {
        START + now
    }

    /// Records the changes of files since the last call.
    pub fn record_changes(&mut self) {
        self.records
            .extend(self.disk.take_changes().into_iter().map(Record::Change));
    }

    /// Keeps the output of the program, which is part of errors: the end of its log, and the beginning of a panic.
    pub fn print(&mut self, text: &[u8]) {
        // Go writes these words separately.
        if !self.panic.is_empty()
            || text.starts_with(b"panic: ")
            || text.starts_with(b"fatal error: ")
        {
            let left = OUTPUT.saturating_sub(self.panic.len());
            self.panic.extend(text.iter().take(left));
            return;
        }
        self.output.extend(text);
        if self.output.len() > 2 * OUTPUT {
            self.output.drain(..self.output.len() - OUTPUT);
        }
    }

    /// Explains why the program ended. The first line contains the cause, and the output of the program follows.
    pub fn explain(&self, error: &Error) -> String {
        let (log, panic) = (self.output(), String::from_utf8_lossy(&self.panic));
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

    /// Returns the log of the program during the call.
    pub fn output(&self) -> String {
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
            output.iter().for_each(|text| world.print(text.as_bytes()));
            world.explain(&Error::msg("all goroutines wait forever"))
        };
        assert_eq!(explain(&[]), "all goroutines wait forever");
        assert_eq!(
            explain(&["12:01 start\n"]),
            "all goroutines wait forever\noutput before:\n12:01 start"
        );
        let panic = ["panic: ", "a\n", "\ngoroutine 1\n"];
        assert_eq!(explain(&panic), "panic: a\n\ngoroutine 1");
        // A long log hides neither the panic nor the latest line.
        let text = explain(&[&["12:01 start\n"; 10_000][..], &["12:02 end\n"], &panic].concat());
        assert!(
            text.starts_with("panic: a\n\ngoroutine 1\noutput before:\n")
                && text.ends_with("start\n12:02 end")
        );
        assert!(text.len() < 3 * OUTPUT);
    }
}

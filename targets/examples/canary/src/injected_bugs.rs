//! The injected bugs: one for each kind of failure.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the injected bugs need them"
)]

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hasher};
use std::hint;
use std::io::Write;
use std::sync::OnceLock;
use std::time::SystemTime;

use modelfuzz::TargetError;

/// Bug names and descriptions.
pub const NAMES: &[(&str, &str)] = &[
    (
        "forbidden",
        "a crashed register is copied from, which the spec forbids",
    ),
    ("panic", "the system panics"),
    ("two-bugs", "both `forbidden` and `panic`"),
    ("hidden-segfault", "both `forbidden` and `segfault`"),
    ("hidden-exit", "both `forbidden` and `exit`"),
    ("hidden-hang", "both `forbidden` and `hang`"),
    ("hidden-leak", "both `forbidden` and `leak`"),
    ("caught-panic", "the system panics and catches it"),
    ("thread-panic", "a thread that the system started panics"),
    (
        "thread-segfault",
        "a thread that the system started writes to an invalid address",
    ),
    ("segfault", "the system writes to an invalid address"),
    ("stack-overflow", "the system recurses endlessly"),
    ("hang", "the system loops endlessly"),
    (
        "memory",
        "the system allocates half a gigabyte of memory and then loops endlessly",
    ),
    (
        "leak",
        "the system leaks memory, which only a sanitizer detects",
    ),
    (
        "heap-overflow",
        "the system reads past an allocation, which only a sanitizer detects",
    ),
    ("exit", "the system terminates the process"),
    (
        "input-exit",
        "the system reads standard input, and then terminates the process",
    ),
    (
        "print",
        "the system prints to both standard streams, which is harmless",
    ),
    (
        "wipe-panic",
        "a node panics if its disk is wiped, which is harmless",
    ),
    ("wipe-abort", "a node aborts if its disk is wiped"),
    ("wipe-exit", "a node exits if its disk is wiped"),
    ("wipe-hang", "a node hangs if its disk is wiped"),
    ("mute", "the system reports no events except faults"),
    ("nondeterminism", "every second execution is different"),
    (
        "random-map",
        "the order of a randomly seeded hash map selects a register",
    ),
    ("clock", "the time of day selects a register"),
    ("address", "the address of an allocation selects a register"),
];

/// An injected bug.
#[derive(Clone, Copy, Debug)]
pub enum Bug {
    /// The system does something that the spec does not allow.
    Forbidden,
    /// The system calls this function, which terminates, hangs or corrupts the process.
    Fatal(fn()),
    /// The system has the bugs `Forbidden` and `Fatal`.
    Both(fn()),
    /// A node calls this function if it restarts with an empty disk, which only a negative control can cause.
    Wiped(fn()),
    /// The registers never change, so the spec has nothing to check.
    Mute,
    /// The same schedule produces different executions.
    Nondeterminism,
    /// This function, which does not depend on the schedule alone, selects one of the registers.
    Picked(fn(u8, u64) -> u8),
}

impl Bug {
    /// Finds a bug by its name.
    ///
    /// # Errors
    ///
    /// Fails if there is no such bug.
    pub fn from_name(name: &str) -> Result<Bug, TargetError> {
        Ok(match name {
            "forbidden" => Bug::Forbidden,
            "panic" => Bug::Fatal(panic),
            "two-bugs" => Bug::Both(panic),
            "hidden-segfault" => Bug::Both(segfault),
            "hidden-exit" => Bug::Both(exit),
            "hidden-hang" => Bug::Both(hang),
            "hidden-leak" => Bug::Both(leak),
            "wipe-panic" => Bug::Wiped(panic),
            "wipe-abort" => Bug::Wiped(|| std::process::abort()),
            "wipe-exit" => Bug::Wiped(exit),
            "wipe-hang" => Bug::Wiped(hang),
            "caught-panic" => Bug::Fatal(|| drop(std::panic::catch_unwind(panic))),
            "thread-panic" => Bug::Fatal(|| in_thread(panic)),
            "thread-segfault" => Bug::Fatal(|| in_thread(segfault)),
            "segfault" => Bug::Fatal(segfault),
            "stack-overflow" => Bug::Fatal(stack_overflow),
            "hang" => Bug::Fatal(hang),
            "memory" => Bug::Fatal(memory),
            "leak" => Bug::Fatal(leak),
            "heap-overflow" => Bug::Fatal(heap_overflow),
            "exit" => Bug::Fatal(exit),
            "input-exit" => Bug::Fatal(|| {
                drop(std::io::read_to_string(std::io::stdin()));
                exit();
            }),
            "print" => Bug::Fatal(|| {
                println!("printed to stdout");
                let _ = writeln!(std::io::stderr(), "printed to stderr");
            }),
            "mute" => Bug::Mute,
            "nondeterminism" => Bug::Nondeterminism,
            "random-map" => Bug::Picked(by_map),
            "clock" => Bug::Picked(by_clock),
            "address" => Bug::Picked(by_address),
            _ => {
                return Err(TargetError::UnknownBug {
                    target: "canary",
                    name: name.to_owned(),
                    known: NAMES,
                });
            }
        })
    }
}

fn panic() {
    panic!("an injected panic");
}

#[expect(clippy::disallowed_methods, reason = "the bug is what a thread does")]
fn in_thread(bug: fn()) {
    // The result is ignored, as in a system that does not check its threads.
    drop(std::thread::spawn(bug).join());
}

fn segfault() {
    // SAFETY: none. The injected bug is a write to an invalid address.
    unsafe { hint::black_box(std::ptr::without_provenance_mut::<u8>(8)).write_volatile(1) };
}

fn stack_overflow() {
    hint::black_box(deeper(hint::black_box(0)));
}

#[expect(unconditional_recursion, reason = "the bug is to recurse for ever")]
fn deeper(depth: u64) -> u64 {
    // Each call keeps a large frame. The addition after the call prevents a tail call.
    let frame = hint::black_box([depth; 64]);
    deeper(hint::black_box(frame[0] + 1)) + frame[1]
}

fn hang() {
    loop {
        hint::spin_loop();
    }
}

fn leak() {
    std::mem::forget(hint::black_box(vec![1u8; 333]));
}

fn heap_overflow() {
    let bytes = hint::black_box(vec![1u8; 333]);
    // SAFETY: none. The injected bug is a read past the end.
    hint::black_box(unsafe { bytes.as_ptr().add(bytes.len()).read() });
}

fn memory() {
    // Touch the memory, because the operating system allocates pages lazily.
    let _taken = hint::black_box(vec![1u8; 512 << 20]);
    hang();
}

#[expect(clippy::disallowed_methods, reason = "the bug is to end the process")]
fn exit() {
    std::process::exit(0);
}

/// Returns the first key of a map with randomly seeded hashes.
pub fn by_map(registers: u8, _: u64) -> u8 {
    let map: HashMap<u8, ()> = (0..registers).map(|register| (register, ())).collect();
    map.into_keys().next().expect("there are registers")
}

/// Derives a register from the time of day.
pub fn by_clock(registers: u8, _: u64) -> u8 {
    let now = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .expect("the clock is after 1970");
    one_of(registers, now.as_nanos() as u64)
}

/// Derives a register from the address of an allocation. The address stays the same during a
/// process, but differs between processes.
pub fn by_address(registers: u8, number: u64) -> u8 {
    static ALLOCATED: OnceLock<Vec<u8>> = OnceLock::new();
    let address = ALLOCATED.get_or_init(|| vec![registers; 4096]).as_ptr();
    one_of(registers, (address as u64).wrapping_add(number))
}

/// Selects a register that depends on a number.
fn one_of(registers: u8, number: u64) -> u8 {
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(number);
    (hasher.finish() % u64::from(registers)) as u8
}

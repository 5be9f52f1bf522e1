//! Interposes on two shared library functions that make no system call. The loader patches the
//! library's symbol table so that programs call into the [vDSO](super::vdso) instead.
//!
//! `std::random_device` would otherwise read true random numbers with the `rdseed` instruction.
//!
//! `pthread_mutex_lock` counts its calls, so that this loop lets other threads run:
//!
//! ```c
//! for (rounds = 0; !is_done; rounds++) {
//!     pthread_mutex_lock(&mutex);
//!     is_done = shared_flag;
//!     pthread_mutex_unlock(&mutex);
//! }
//! ```
//!
//! The registers never repeat in this loop, so [`spin`](super::spin) cannot find a deterministic
//! preemption point. Counting lock acquisitions provides one.

use alloc::vec::Vec;
use core::sync::atomic::AtomicU32;
use core::sync::atomic::Ordering::Relaxed;

use super::linux::*;
use super::machine::plain::Plain;
use super::patch::call_code;
use super::paths::Place;
use super::{Node, Outcome, vdso};

/// The private system call with which `pthread_mutex_lock` yields.
pub(super) const SYS_MANY_LOCKS: u64 = 0x4d47;

/// The private system call that returns 32 random bits.
pub(super) const SYS_RANDOM_NUMBER: u64 = 0x4d48;

/// How many locks a thread can take without a system call before it yields.
const LOCKS_PER_TURN: u32 = 5000;

/// The number of system calls that take about as long as these locks.
const CALLS_PER_TURN: u32 = 500;

/// The space reserved for each replacement function, in bytes.
const SLOT_SIZE: u64 = 128;

struct Replacement {
    /// A prefix of the library's file name.
    library: &'static [u8],
    symbol: &'static [u8],
    /// Generates the replacement function, given its address and the original's.
    code: fn(u64, u64) -> Vec<u8>,
}

const REPLACEMENTS: [Replacement; 2] = [
    Replacement {
        library: b"libc.so.6",
        symbol: b"pthread_mutex_lock",
        code: count_lock,
    },
    Replacement {
        library: b"libstdc++.so.6",
        symbol: b"_ZNSt13random_device9_M_getvalEv",
        code: |address, _| vdso::function(address, SYS_RANDOM_NUMBER),
    },
];

static LOCKS_LEFT: AtomicU32 = AtomicU32::new(0);

/// Resets the lock count before a thread runs.
pub(super) fn reset_locks() {
    LOCKS_LEFT.store(LOCKS_PER_TURN, Relaxed);
}

/// Generates code for `address` that counts a lock acquisition and then jumps to `lock`.
fn count_lock(address: u64, lock: u64) -> Vec<u8> {
    let counter = (&raw const LOCKS_LEFT).expose_provenance() as u32;
    let call_size = 5 + call_code(0, 0).len() as u8;

    // dec dword ptr [COUNTER]; jnz END
    let mut code = [
        &[0xff, 0x0c, 0x25][..],
        &counter.to_le_bytes(),
        &[0x75, call_size],
    ]
    .concat();
    let end = address + code.len() as u64 + u64::from(call_size);

    // mov eax, SYS_MANY_LOCKS; the call
    code.push(0xb8);
    code.extend((SYS_MANY_LOCKS as u32).to_le_bytes());
    code.extend(call_code(end, 0));

    // END: jmp [rip], followed by the address
    code.extend([0xff, 0x25, 0, 0, 0, 0]);
    code.extend(lock.to_le_bytes());
    code
}

impl Node {
    /// Replaces the function in a library that the server has just mapped at `base`.
    pub(super) fn replace_function(&mut self, file: &Place, base: u64) -> Outcome<()> {
        let Place::Outside(entry) = file else {
            return Ok(());
        };
        let library = entry.path.rsplit(|&byte| byte == b'/').next();
        let library = library.expect("a path has a final component");

        for (slot, replacement) in (0..).zip(&REPLACEMENTS) {
            // A second copy of the library keeps its function.
            let address = self.process().vdso + vdso::LIBRARY_FUNCTIONS + slot * SLOT_SIZE;
            if library.starts_with(replacement.library)
                && self.memory.get(address) == Ok(0_u8)
                && let Some((offset, symbol)) = self.find_symbol(file, replacement.symbol)
            {
                let code = (replacement.code)(address, base + symbol.value);
                self.memory.overwrite(address, &code)?;

                let value = address.wrapping_sub(base);
                self.memory
                    .overwrite(base + offset, Symbol { value, ..symbol }.as_bytes())?;
            }
        }
        Ok(())
    }

    pub(super) fn yield_after_locks(&mut self) -> Outcome {
        self.yield_thread();
        self.scheduler.polling.count_calls(CALLS_PER_TURN);
        Ok(0)
    }
}

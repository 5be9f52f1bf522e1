//! Lets other threads run while a thread locks mutexes in a loop without system calls.
//!
//! ```c
//! for (rounds = 0; !is_done; rounds++) {
//!     pthread_mutex_lock(&mutex);
//!     is_done = shared_flag;
//!     pthread_mutex_unlock(&mutex);
//! }
//! ```
//!
//! The registers of this loop never repeat, so [`spin`](super::spin) finds no point that is equal in
//! each run. A count of the locks gives such a point. The loader changes the symbol table of the C
//! library, so that programs call a function of the [vDSO](super::vdso) before each lock.

use alloc::vec::Vec;
use core::sync::atomic::AtomicU32;
use core::sync::atomic::Ordering::Relaxed;

use super::linux::*;
use super::machine::plain::Plain;
use super::patch::call_code;
use super::paths::Place;
use super::{Node, Outcome, vdso};

/// The number of the system call with which the function gives up the turn.
pub(super) const SYS_MANY_LOCKS: u64 = 0x4d47;

/// The number of locks without a system call after which a thread gives up its turn.
const LOCKS_PER_TURN: u32 = 5000;

/// The number of system calls that take about as long as these locks.
const CALLS_PER_TURN: u32 = 500;

static LOCKS_LEFT: AtomicU32 = AtomicU32::new(0);

/// Starts the count again, before a thread runs.
pub(super) fn reset() {
    LOCKS_LEFT.store(LOCKS_PER_TURN, Relaxed);
}

/// Returns a function at this address that counts a lock, and then jumps to `lock`.
fn function(address: u64, lock: u64) -> Vec<u8> {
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
    /// Installs the counter if the server has just mapped the start of the C library at `base`.
    pub(super) fn count_locks(&mut self, file: &Place, base: u64) -> Outcome<()> {
        let Place::Outside(entry) = file else {
            return Ok(());
        };
        // A later mapping belongs to a debugger or another reader of the file.
        let address = self.process().vdso + vdso::MUTEX_COUNTER;
        if !entry.path.ends_with(b"/libc.so.6") || self.memory.get(address) != Ok(0_u8) {
            return Ok(());
        }

        let Some((offset, symbol)) = self.find_symbol(file, b"pthread_mutex_lock") else {
            return Ok(());
        };
        let value = address.wrapping_sub(base);
        self.memory
            .overwrite(address, &function(address, base + symbol.value))?;
        self.memory
            .overwrite(base + offset, Symbol { value, ..symbol }.as_bytes())?;
        Ok(())
    }

    pub(super) fn yield_after_locks(&mut self) -> Outcome {
        self.yield_thread();
        self.scheduler.polling.count_calls(CALLS_PER_TURN);
        Ok(0)
    }
}

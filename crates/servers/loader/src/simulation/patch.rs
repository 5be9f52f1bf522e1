//! Rewrites system call sites as jumps to the loader, because trapping through SIGSYS is slow.
//!
//! A jump takes five bytes but `syscall` only two, so the loader patches just two instruction
//! sequences, which cover the C library and Go. A call site is patched when it first traps.
//!
//! ```text
//! mov eax, NUMBER; syscall     the jump replaces `mov`
//! syscall; cmp rax, -4096      the jump replaces `syscall` and a part of `cmp`
//! ```
//!
//! In the second case, the loader emulates the comparison when the call returns.

use alloc::vec::Vec;

use super::linux::*;
use super::machine::cpu::{self, General};
use super::machine::memory::{Backing, Region};
use super::{Node, Outcome, require};
use crate::disk::PAGE;

/// The length of the `syscall` instruction, in bytes.
pub(super) const SYSCALL_SIZE: u64 = 2;

/// The length of the `cmp rax, OPERAND` instruction, in bytes.
const CMP_SIZE: u64 = 6;

/// The size of the stub between a patched call and the loader, in bytes.
const STUB_SIZE: u64 = 48;

/// The maximum distance between a call and its stub, in bytes. A jump reaches twice as far.
const REACH: u64 = 1 << 30;

/// How many bytes on either side of a call are scanned for jumps into the patch.
const NEIGHBOURHOOD: u64 = 2048;

/// Generates code that behaves like a `syscall` instruction just before `next`.
///
/// r11 carries the overwritten comparison's operand, or 0 if there is none.
pub(super) fn call_code(next: u64, operand: u32) -> Vec<u8> {
    [
        // mov rcx, NEXT
        &[0x48, 0xb9][..],
        &next.to_le_bytes(),
        // mov r11d, OPERAND
        &[0x41, 0xbb],
        &operand.to_le_bytes(),
        // jmp [rip], followed by the address
        &[0xff, 0x25, 0, 0, 0, 0],
        &cpu::entry_address().to_le_bytes(),
    ]
    .concat()
}

/// Emulates the overwritten `cmp rax, OPERAND` instruction.
pub(super) fn compare(registers: &mut General, operand: u32) {
    const CARRY: u64 = 1 << 0;
    const ZERO: u64 = 1 << 6;
    const SIGN: u64 = 1 << 7;
    const OVERFLOW: u64 = 1 << 11;

    let operand = i64::from(operand as i32);
    let (difference, overflows) = (registers.rax as i64).overflowing_sub(operand);
    for (flag, is_set) in [
        (CARRY, registers.rax < operand as u64),
        (ZERO, difference == 0),
        (SIGN, difference < 0),
        (OVERFLOW, overflows),
    ] {
        registers.flags = registers.flags & !flag | if is_set { flag } else { 0 };
    }
    registers.rip += CMP_SIZE;
}

/// Returns whether anything in `code` looks like a jump to offset `target`.
fn has_jump_to(code: &[u8], target: usize) -> bool {
    (0..code.len()).any(|start| {
        let (length, distance) = match code[start..] {
            [0x70..=0x7f | 0xeb, distance, ..] => (2, i32::from(distance as i8)),
            [0xe9, a, b, c, d, ..] => (5, i32::from_le_bytes([a, b, c, d])),
            [0x0f, 0x80..=0x8f, a, b, c, d, ..] => (6, i32::from_le_bytes([a, b, c, d])),
            _ => return false,
        };
        (start + length).checked_add_signed(distance as isize) == Some(target)
    })
}

impl Node {
    /// Patches the call that the current thread has just made. If this overwrites a comparison,
    /// returns its operand. Fails if the call cannot be patched.
    pub(super) fn patch_call(&mut self) -> Outcome<Option<u32>> {
        let General {
            rip: next,
            rax: number,
            ..
        } = self.thread().registers.general;

        // Generated code can move, and unwinders recognise the signal trampoline by its bytes.
        let region = self.memory.region(next).ok_or(EFAULT)?;
        require(matches!(region.backing, Backing::Real { .. }), EINVAL)?;
        require(number != SYS_RT_SIGRETURN, EINVAL)?;

        let start = region.range.start.max(next - NEIGHBOURHOOD);
        let end = region.range.end.min(next + NEIGHBOURHOOD);
        let mut code = self.memory.bytes(start, end - start)?.to_vec();
        self.coverage.hide(region, start, &mut code);
        let (before, after) = code.split_at((next - start) as usize);

        let (site, stub, operand) = match (before, after) {
            // With the prefix 0x41, the instruction would set r8d.
            ([.., prefix, 0xb8, a, b, c, d, _, _], _)
                if *prefix != 0x41 && u64::from(u32::from_le_bytes([*a, *b, *c, *d])) == number =>
            {
                let stub = [&[0xb8, *a, *b, *c, *d][..], &call_code(next, 0)].concat();
                (next - SYSCALL_SIZE - 5, stub, None)
            }
            // A signal has restarted a call whose `mov` is already patched. That stub returns to `cmp`.
            ([.., 0xe9, _, _, _, _, _, _], _) => return Err(EINVAL.into()),
            (_, [0x48, 0x3d, low, 0xf0, 0xff, 0xff, ..]) if !has_jump_to(&code, before.len()) => {
                let operand = u32::from_le_bytes([*low, 0xf0, 0xff, 0xff]);
                (next - SYSCALL_SIZE, call_code(next, operand), Some(operand))
            }
            _ => return Err(EINVAL.into()),
        };

        let address = self.allocate_stub(site)?;
        self.memory.overwrite_for_all(address, &stub)?;

        let distance = address.wrapping_sub(site + 5) as u32;
        let jump = [&[0xe9][..], &distance.to_le_bytes()].concat();
        self.memory.overwrite_for_all(site, &jump)?;
        Ok(operand)
    }

    /// Returns the address of a new stub that a jump at `site` can reach. All processes that share
    /// the code at `site` also have the stub.
    fn allocate_stub(&mut self, site: u64) -> Outcome {
        let users = self.memory.region(site).ok_or(EFAULT)?.users;

        let near = self
            .memory
            .regions(site.saturating_sub(REACH)..site + REACH);
        for area in
            near.filter(|area| area.backing == Backing::Stubs && area.users & users == users)
        {
            // No stub begins with a zero.
            let mut stubs =
                (area.range.start..=area.range.end - STUB_SIZE).step_by(STUB_SIZE as usize);
            if let Some(free) = stubs.find(|&stub| self.memory.get(stub) == Ok(0_u8)) {
                return Ok(free);
            }
        }

        let range = self.memory.find_free(2 * PAGE, site / PAGE * PAGE)?;
        require(site - range.start < REACH, ENOMEM)?;

        let area = Region::new(range.clone(), PROT_READ | PROT_EXEC, Backing::Stubs, 0);
        self.memory.replace(Region { users, ..area }, None)?;
        Ok(range.start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_comparison_tells_errors_from_results() {
        for (result, is_below, is_equal) in
            [(0, true, false), (-4096, false, true), (-11, false, false)]
        {
            let mut registers = General {
                rax: i64::cast_unsigned(result),
                flags: 0x41,
                ..General::default()
            };
            compare(&mut registers, -4096_i32 as u32);
            assert_eq!(
                (registers.flags & 1 != 0, registers.flags & 0x40 != 0),
                (is_below, is_equal)
            );
        }
    }

    #[test]
    fn short_and_long_jumps_are_found() {
        assert!(has_jump_to(&[0x90, 0x90, 0xeb, 0xfd], 1));
        assert!(has_jump_to(&[0x0f, 0x84, 1, 0, 0, 0, 0x90, 0x90], 7));
        assert!(!has_jump_to(&[0x90, 0x90, 0xeb, 0xfd], 0));
    }
}

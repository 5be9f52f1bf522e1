//! The seccomp filter and other process restrictions.
//!
//! The filter turns every system call that the server makes into a SIGSYS, which the loader
//! handles. It also restricts the loader to calls that have no effect outside the process, so a
//! server gains nothing by jumping into loader code.

use alloc::vec;
use alloc::vec::Vec;

use super::LOADER;
use super::kernel::{self, COMMANDS, OPEN_FLAGS, REPORTS, address, call};
use crate::protocol::MAX_MEMORY;
use crate::simulation::linux::*;

// Offsets in `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const INSTRUCTION: u32 = 8;
const ARGUMENTS: u32 = 16;

/// The loader's system call allowlist, with any required argument values.
const ALLOWED: &[(u64, &[(u32, u32)])] = &[
    (SYS_WRITE, &[(0, REPORTS as u32)]),
    (SYS_RECVMSG, &[(0, COMMANDS as u32)]),
    (SYS_RT_SIGRETURN, &[]),
    (SYS_MMAP, &[]),
    (SYS_MPROTECT, &[]),
    (SYS_MUNMAP, &[]),
    (SYS_MREMAP, &[]),
    (SYS_MADVISE, &[(2, MADV_DONTNEED)]),
    (SYS_MADVISE, &[(2, MADV_HUGEPAGE)]),
    (SYS_MADVISE, &[(2, MADV_NOHUGEPAGE)]),
    (SYS_OPEN, &[(1, OPEN_FLAGS)]),
    (SYS_PREAD64, &[]),
    (SYS_STAT, &[]),
    (SYS_LSTAT, &[]),
    (SYS_READLINK, &[]),
    (SYS_GETDENTS64, &[]),
    (SYS_CLOSE, &[]),
    (SYS_DUP2, &[]),
    (SYS_CLONE, &[(0, CLONE_PARENT | SIGCHLD)]),
    (SYS_PRCTL, &[(0, PR_SET_PDEATHSIG), (1, SIGKILL)]),
    (SYS_GETPPID, &[]),
    (SYS_SETITIMER, &[]),
    (SYS_EXIT_GROUP, &[]),
];

/// `struct sock_filter`: a classic BPF instruction.
#[derive(Clone, Copy)]
#[repr(C)]
struct Instruction {
    code: u16,
    skip_if_true: u8,
    skip_if_false: u8,
    value: u32,
}

fn statement(code: u32, value: u32) -> Instruction {
    jump(code, value, 0, 0)
}

fn jump(code: u32, value: u32, skip_if_true: u8, skip_if_false: u8) -> Instruction {
    Instruction {
        code: code as u16,
        skip_if_true,
        skip_if_false,
        value,
    }
}

/// Appends instructions that return `answer` if the words at the given offsets have the given
/// values.
fn add_rule(program: &mut Vec<Instruction>, conditions: &[(u32, u32)], answer: u32) {
    for (index, &(offset, value)) in conditions.iter().enumerate() {
        let rest = 2 * (conditions.len() - index) - 1;
        program.push(statement(BPF_LD | BPF_W | BPF_ABS, offset));
        program.push(jump(BPF_JMP | BPF_JEQ, value, 0, rest as u8));
    }
    program.push(statement(BPF_RET, answer));
}

fn build_filter() -> Vec<Instruction> {
    let load = |offset| statement(BPF_LD | BPF_W | BPF_ABS, offset);
    let refuse = statement(BPF_RET, SECCOMP_RET_ERRNO | u32::from(ENOSYS.0));

    let mut program = vec![
        // 32-bit system calls are numbered differently, so reject them all.
        load(ARCHITECTURE),
        jump(BPF_JMP | BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0),
        refuse,
        // A call from outside the loader raises a signal.
        load(INSTRUCTION + 4),
        jump(BPF_JMP | BPF_JEQ, 0, 0, 3),
        load(INSTRUCTION),
        jump(BPF_JMP | BPF_JGE, LOADER.start as u32, 0, 1),
        jump(BPF_JMP | BPF_JGE, LOADER.end as u32, 0, 1),
        statement(BPF_RET, SECCOMP_RET_TRAP),
    ];

    for &(number, arguments) in ALLOWED {
        let mut conditions = vec![(NUMBER, number as u32)];
        for &(index, value) in arguments {
            conditions.push((ARGUMENTS + 8 * index, value));
        }
        add_rule(&mut program, &conditions, SECCOMP_RET_ALLOW);
    }

    program.push(refuse);
    program
}

/// Confines this process and its future copies. Panics if the kernel rejects any step.
pub(crate) fn confine() {
    kernel::follow_parent();

    let filter = build_filter();
    let program = FilterProgram {
        length: filter.len() as u16,
        instructions: address(filter.as_slice()),
        ..FilterProgram::default()
    };

    // SAFETY: the kernel only reads its arguments. The loader owns no descriptor yet.
    unsafe {
        call(SYS_CLOSE_RANGE, [3, u32::MAX.into()]).expect(
            "the kernel rejected a call to `close_range`. Allow it in the container's seccomp \
             profile, or use `--security-opt seccomp=unconfined`",
        );

        // Otherwise `top` would show the file descriptor number that the loader was executed from.
        let name = address(c"modelfuzz-node".as_ptr());
        call(SYS_PRCTL, [PR_SET_NAME.into(), name]).expect("the name is valid");

        // A rewind would miss a dirty page that KSM has merged with an identical one. The call
        // fails on kernels without process-wide merging.
        let _ = call(SYS_PRCTL, [PR_SET_MEMORY_MERGE.into(), 0]);

        // These calls fail if the user has set a lower limit, which stays in effect.
        let _ = call(
            SYS_SETRLIMIT,
            [RLIMIT_CORE.into(), address(&Limit::fixed(0))],
        );
        let _ = call(
            SYS_SETRLIMIT,
            [RLIMIT_DATA.into(), address(&Limit::fixed(MAX_MEMORY))],
        );

        call(SYS_PRCTL, [PR_SET_TSC.into(), PR_TSC_SIGSEGV.into()])
            .expect("the kernel refused to trap the `rdtsc` instruction");

        let mode = SECCOMP_SET_MODE_FILTER.into();
        let flags = SECCOMP_FILTER_FLAG_SPEC_ALLOW.into();
        call(SYS_PRCTL, [PR_SET_NO_NEW_PRIVS.into(), 1])
            .and_then(|_| call(SYS_SECCOMP, [mode, flags, address(&program)]))
            .expect("the kernel refuses seccomp filters");
    }
}

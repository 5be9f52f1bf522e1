//! Refuses the syncs that do not pass through libc. The model would discard their data, and blame the system.
//!
//! A seccomp filter raises `SIGSYS` for such a call. It applies only to an execution's threads, and ends with them.

use std::cell::Cell;
use std::ffi::{c_int, c_long};
use std::io;
use std::mem::{self, offset_of};
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::AtomicPtr;

use libc::{
    BPF_ABS, BPF_ALU, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET, BPF_SUB, BPF_W,
};
use libc::{seccomp_data, sock_filter};
use modelfuzz_core::environment::{self, SERVER_HELP};

use crate::replaced::original;

/// The offsets of the two halves of a 64-bit field.
const LOW: usize = if cfg!(target_endian = "little") { 0 } else { 4 };
const HIGH: usize = 4 - LOW;

/// The calls that can sync, or that hide the data of later syncs. Some need a flag in the argument with this index.
const SYNCS: &[(c_long, Option<(usize, c_int)>)] = &[
    (libc::SYS_fsync, None),
    (libc::SYS_fdatasync, None),
    (libc::SYS_sync, None),
    (libc::SYS_syncfs, None),
    (libc::SYS_io_submit, None),
    (libc::SYS_io_uring_enter, None),
    (libc::SYS_msync, Some((2, libc::MS_SYNC))),
    (
        libc::SYS_pwritev2,
        Some((5, libc::RWF_DSYNC | libc::RWF_SYNC)),
    ),
    #[cfg(target_pointer_width = "64")]
    (libc::SYS_mmap, Some((3, libc::MAP_SHARED))),
    (libc::SYS_openat, Some((2, libc::O_DSYNC))),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, Some((1, libc::O_DSYNC))),
];

thread_local! {
    static IS_WATCHED: Cell<bool> = const { Cell::new(false) };
}

/// Whether a thread has the filter.
pub(crate) struct RawSyncs(#[cfg(feature = "tokio")] bool);

impl RawSyncs {
    #[cfg(feature = "tokio")]
    pub fn of_this_thread() -> RawSyncs {
        RawSyncs(IS_WATCHED.get())
    }

    /// Call this in a new thread, which has its parent's filter.
    #[cfg(feature = "tokio")]
    pub fn inherit(self) {
        IS_WATCHED.set(self.0);
    }

    /// Installs the filter, unless this thread has it.
    pub(super) fn watch() -> io::Result<()> {
        static FILTER: OnceLock<Vec<sock_filter>> = OnceLock::new();
        if IS_WATCHED.get() {
            return Ok(());
        }

        let filter = match FILTER.get() {
            Some(filter) => filter,
            None => {
                let code = code_of_libc()?;
                handle_signal();
                FILTER.get_or_init(|| compile(&code))
            }
        };
        let program = libc::sock_fprog {
            len: filter.len() as u16,
            filter: filter.as_ptr().cast_mut(),
        };

        // Without the flag, older kernels would slow the thread down to protect it from speculative execution.
        let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        // SAFETY: the kernel only reads the program.
        let result = unsafe {
            libc::prctl(
                libc::PR_SET_NO_NEW_PRIVS,
                1_usize,
                0_usize,
                0_usize,
                0_usize,
            );
            libc::syscall(
                libc::SYS_seccomp,
                libc::SECCOMP_SET_MODE_FILTER,
                flags,
                &raw const program,
            )
        };
        if result != 0 {
            return Err(io::Error::last_os_error());
        }
        IS_WATCHED.set(true);
        Ok(())
    }
}

pub(super) fn is_sync(number: c_long, arguments: [usize; 6]) -> bool {
    let has_flag = |(argument, bits): (usize, c_int)| arguments[argument] as c_int & bits != 0;
    (SYNCS.iter()).any(|(known, flag)| *known == number && flag.is_none_or(has_flag))
}

/// Reports a call whose effect on the disk is unknown.
pub(super) fn refuse() {
    environment::report_error(
        "a node syncs or maps a file with a raw system call or io_uring, so modelfuzz cannot tell what is durable",
        &format!(
            "help: for `rustix`, enable its `use-libc` feature or pass `--cfg rustix_use_libc` in RUSTFLAGS\n{SERVER_HELP}"
        ),
    );
}

fn handle_signal() {
    // The signal interrupts nothing but the system call, so the handler may do whatever a function could.
    extern "C" fn handle(_: c_int, _: *mut libc::siginfo_t, context: *mut libc::ucontext_t) {
        refuse();

        // The register for the result still holds the call's number or its first argument.
        // SAFETY: the kernel passes the registers with which the thread will continue.
        let registers = unsafe { &mut (*context).uc_mcontext };
        cfg_select! {
            target_arch = "x86_64" => { registers.gregs[libc::REG_RAX as usize] = (-libc::EPERM).into() }
            target_arch = "aarch64" => { registers.regs[0] = i64::from(-libc::EPERM).cast_unsigned() }
            _ => {
                let _ = registers;
                modelfuzz_engine::own_thread::give_up()
            }
        }
    }

    // SAFETY: an all-zero `sigaction` is valid, and the handler takes the arguments that the flag asks for.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        action.sa_sigaction = handle as *const () as libc::sighandler_t;
        action.sa_flags = libc::SA_SIGINFO;
        libc::sigaction(libc::SIGSYS, &raw const action, std::ptr::null_mut());
    }
}

fn code_of_libc() -> io::Result<Range<usize>> {
    let function = original(&AtomicPtr::default(), "gnu_get_libc_version\0").addr();
    let (code, _) = super::mappings(function..function + 1)?
        .pop()
        .ok_or(io::ErrorKind::NotFound)?;
    Ok(code)
}

/// Returns a program that traps the [`SYNCS`], unless they come from this code.
fn compile(code: &Range<usize>) -> Vec<sock_filter> {
    let instruction = |code: u32, k: u32, jt: usize, jf: usize| sock_filter {
        code: code as u16,
        jt: jt as u8,
        jf: jf as u8,
        k,
    };
    let load = |offset: usize| instruction(BPF_LD | BPF_W | BPF_ABS, offset as u32, 0, 0);
    let jump =
        |test, value, if_true, if_false| instruction(BPF_JMP | test, value, if_true, if_false);
    let finish = |action| instruction(BPF_RET, action, 0, 0);

    // The kernel caches the result for every call that the number alone decides.
    let mut program = vec![load(offset_of!(seccomp_data, nr))];
    for (index, (number, flag)) in SYNCS.iter().enumerate() {
        let (offset, bits) = match flag {
            Some((argument, bits)) => (
                offset_of!(seccomp_data, args) + 8 * argument + LOW,
                *bits as u32,
            ),
            None => (offset_of!(seccomp_data, nr), u32::MAX),
        };
        let to_allow = 3 * (SYNCS.len() - 1 - index);
        program.extend([
            jump(BPF_JEQ, *number as u32, 0, 2),
            load(offset),
            jump(BPF_JSET, bits, to_allow + 1, to_allow),
        ]);
    }
    program.push(finish(libc::SECCOMP_RET_ALLOW));

    let caller = offset_of!(seccomp_data, instruction_pointer);
    let high = |address: usize| (address as u64 >> 32) as u32;
    program.extend([
        load(caller + HIGH),
        jump(BPF_JEQ, high(code.start), 1, 0),
        jump(BPF_JEQ, high(code.end), 0, 4),
        load(caller + LOW),
        instruction(BPF_ALU | BPF_SUB, code.start as u32, 0, 0),
        jump(BPF_JGE, code.len() as u32, 1, 0),
        finish(libc::SECCOMP_RET_ALLOW),
        finish(libc::SECCOMP_RET_TRAP),
    ]);
    program
}

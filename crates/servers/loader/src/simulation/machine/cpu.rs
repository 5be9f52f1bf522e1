//! Runs server code until it traps into the loader.
//!
//! [`run`] loads a thread's registers and jumps to the server. Control comes back in one of two
//! ways: a patched system call jumps to [`enter`], while any other call or faulting instruction
//! raises a real signal, whose handler continues in [`leave`]. Either way, `run` returns.

use alloc::boxed::Box;
use core::arch::{asm, naked_asm};
use core::mem::offset_of;
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicU32, AtomicU64};

use super::LOADER;
use super::kernel::{address, call};
use super::plain::structure;
use crate::simulation::linux::*;

/// How often [`Trap::Timer`] fires per second of CPU time.
pub(crate) const TICKS_PER_SECOND: u32 = 100;

/// The size of the state that `xsave` writes for [`VECTOR_PARTS`], in bytes.
pub(crate) const VECTOR_SIZE: usize = 2688;

/// The `xsave` mask for the x87, SSE, AVX and AVX-512 registers.
const VECTOR_PARTS: u32 = 0xe7;

// Offsets into the `xsave` area.
const MXCSR: usize = 24;
const XMM: usize = 160;
const HEADER: usize = 512;

// Bits of the flags register.
const SINGLE_STEP: u64 = 1 << 8;
const DIRECTION: u64 = 1 << 10;
const RESUME: u64 = 1 << 16;

structure! {
    /// The general-purpose registers, in `struct sigcontext` order.
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    struct General {
        r8: u64,
        r9: u64,
        r10: u64,
        r11: u64,
        r12: u64,
        r13: u64,
        r14: u64,
        r15: u64,
        rdi: u64,
        rsi: u64,
        rbp: u64,
        rbx: u64,
        rdx: u64,
        rax: u64,
        rcx: u64,
        rsp: u64,
        rip: u64,
        flags: u64,
    }

    /// The kernel's `struct ucontext`: the context interrupted by a signal.
    struct SignalContext {
        flags: u64,
        link: u64,
        stack: SignalStack,
        general: General,
        cs: u16,
        gs: u16,
        fs: u16,
        ss: u16,
        error: u64,
        trap_number: u64,
        old_mask: u64,
        fault_address: u64,
        vectors_address: u64,
        unused: [u64; 8],
        mask: u64,
    }
}

/// The registers that loader code clobbers. They are saved whenever the server stops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[repr(C)]
pub(crate) struct Registers {
    pub general: General,
    xmm: [u128; 16],
}

/// A thread's remaining registers. They stay in the CPU until another thread runs.
#[derive(Clone)]
#[repr(C, align(64))]
pub(crate) struct Extended {
    vectors: [u8; VECTOR_SIZE],
    /// The `fs` segment base, which points to thread-local storage.
    thread_pointer: u64,
}

impl Extended {
    /// Returns a program's initial registers.
    pub(crate) fn new() -> Box<Extended> {
        let mut extended = Box::new(Extended {
            vectors: [0; VECTOR_SIZE],
            thread_pointer: 0,
        });
        extended.vectors[MXCSR..][..4].copy_from_slice(&0x1f80_u32.to_le_bytes());
        extended
    }

    pub(crate) fn thread_pointer(&self) -> u64 {
        self.thread_pointer
    }

    pub(crate) fn set_thread_pointer(&mut self, address: u64) {
        // The CPU accepts only user-space addresses.
        self.thread_pointer = address & ((1 << 47) - 1);
    }

    pub(crate) fn save(&mut self) {
        // SAFETY: the area is aligned, and large enough for these parts.
        unsafe {
            asm!(
                "xsave64 [{}]",
                "rdfsbase {}",
                in(reg) self.vectors.as_mut_ptr(),
                out(reg) self.thread_pointer,
                in("eax") VECTOR_PARTS,
                in("edx") 0,
            );
        }
    }

    pub(crate) fn load(&self) {
        // SAFETY: the area's header is valid. The loader uses neither thread-local storage nor
        // floating point.
        unsafe {
            asm!(
                "xrstor64 [{}]",
                "wrfsbase {}",
                in(reg) self.vectors.as_ptr(),
                in(reg) self.thread_pointer,
                in("eax") VECTOR_PARTS,
                in("edx") 0,
                clobber_abi("C"),
            );
        }
    }

    /// Returns the vector registers as a signal handler sees them.
    pub(crate) fn vectors(&self, registers: &Registers) -> [u8; VECTOR_SIZE] {
        let mut bytes = self.vectors;
        for (index, value) in registers.xmm.iter().enumerate() {
            bytes[XMM + 16 * index..][..16].copy_from_slice(&value.to_le_bytes());
        }
        bytes
    }

    /// Sets the vector registers to the result of [`Extended::vectors`], which the server may have
    /// changed.
    pub(crate) fn set_vectors(&mut self, registers: &mut Registers, bytes: &[u8; VECTOR_SIZE]) {
        for (value, bytes) in registers.xmm.iter_mut().zip(bytes[XMM..].as_chunks().0) {
            *value = u128::from_le_bytes(*bytes);
        }

        // Reserved bits would make `xrstor` fail.
        self.vectors = *bytes;
        self.vectors[MXCSR + 2..][..2].fill(0);
        self.vectors[HEADER] &= VECTOR_PARTS as u8;
        self.vectors[HEADER + 1..][..63].fill(0);
    }
}

/// Why the server stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trap {
    /// A patched system call. r11 holds the value set by the patch.
    PatchedCall,
    /// A `syscall` instruction.
    Call,
    /// The CPU timer fired.
    Timer,
    /// The requested single step has completed.
    Step,
    /// An instruction faulted.
    Fault(Fault),
}

/// Fault details, as reported by the kernel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fault {
    pub signal: u32,
    pub code: u32,
    pub address: u64,
    pub error: u64,
    pub trap_number: u64,
}

/// The state that `run` shares with the return paths from the server.
#[repr(C)]
struct Frame {
    registers: Registers,
    /// The signal that stopped the server. Its number is 0 after a patched call.
    fault: Fault,
}

/// The address of the current [`Frame`].
static FRAME: AtomicU64 = AtomicU64::new(0);

/// The loader's stack pointer while the server runs.
static STACK: AtomicU64 = AtomicU64::new(0);

/// The server's stack pointer, until `enter` has stored it in the frame.
static SERVER_STACK: AtomicU64 = AtomicU64::new(0);

/// The number of timer signals received.
static TICKS: AtomicU32 = AtomicU32::new(0);

/// Returns the CPU time since [`take_ticks`], in ticks (see [`TICKS_PER_SECOND`]).
pub(crate) fn ticks() -> u32 {
    TICKS.load(Relaxed)
}

/// Returns [`ticks`] and resets the count.
pub(crate) fn take_ticks() -> u32 {
    TICKS.swap(0, Relaxed)
}

/// Returns the address to which a patched call jumps.
pub(crate) fn entry_address() -> u64 {
    enter as *const () as u64
}

/// Runs the server with these registers. With `single_step`, it executes one instruction.
///
/// A server can break the loader by writing to the loader's memory. It remains confined even then,
/// because the seccomp filter does not rely on the loader.
///
/// # Safety
///
/// The server modifies its memory, so none of that memory may be borrowed.
pub(crate) unsafe fn run(registers: &mut Registers, single_step: bool) -> Trap {
    let mut frame = Frame {
        registers: *registers,
        fault: Fault::default(),
    };
    let flags = &mut frame.registers.general.flags;
    *flags &= !SINGLE_STEP;
    if single_step {
        *flags |= SINGLE_STEP;
    }

    FRAME.store(address(&raw mut frame), Relaxed);
    // SAFETY: the server uses only its own memory, and `leave` restores the registers that Rust
    // relies on.
    unsafe { resume(&raw mut frame) };
    *registers = frame.registers;
    registers.general.flags &= !(SINGLE_STEP | RESUME);

    match frame.fault.signal {
        0 => Trap::PatchedCall,
        SIGSYS => Trap::Call,
        SIGPROF => Trap::Timer,
        SIGTRAP if frame.fault.code == TRAP_TRACE => Trap::Step,
        _ => Trap::Fault(frame.fault),
    }
}

/// Jumps to the server. The function returns through [`leave`].
#[unsafe(naked)]
unsafe extern "C" fn resume(frame: *mut Frame) {
    naked_asm!(
        ".irp name, rbp, rbx, r12, r13, r14, r15",
        "    push \\name",
        ".endr",
        "mov [rip + {stack}], rsp",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15",
        "    movaps xmm\\n, [rdi + {xmm} + 16 * \\n]",
        ".endr",
        "mov rsp, rdi",
        ".irp name, r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx",
        "    pop \\name",
        ".endr",
        // The frame still holds rsp, rip and the flags. After a system call, rcx equals rip.
        "cmp rcx, [rsp + 8]",
        "jne 2f",
        "test qword ptr [rsp + 16], {single_step}",
        "jnz 2f",
        "add rsp, 16",
        "popfq",
        "mov rsp, [rsp - 24]",
        "jmp rcx",
        // Only `iretq` sets all three registers at once. It also needs the segment selectors.
        "2: push 0x2b",
        "push [rsp + 8]",
        "push [rsp + 32]",
        "push 0x33",
        "push [rsp + 40]",
        "iretq",
        stack = sym STACK,
        xmm = const offset_of!(Registers, xmm),
        single_step = const SINGLE_STEP,
    )
}

/// Stands in for the `syscall` instruction, with the return address in rcx.
///
/// This function avoids the server's stack, because goroutine stacks are tiny.
#[unsafe(naked)]
unsafe extern "C" fn enter() {
    naked_asm!(
        "mov [rip + {server_stack}], rsp",
        "mov rsp, [rip + {frame}]",
        "lea rsp, [rsp + {general_size}]",
        "pushfq",
        "push rcx",
        "push [rip + {server_stack}]",
        ".irp name, rcx, rax, rdx, rbx, rbp, rsi, rdi, r15, r14, r13, r12, r11, r10, r9, r8",
        "    push \\name",
        ".endr",
        "jmp {leave}",
        server_stack = sym SERVER_STACK,
        frame = sym FRAME,
        general_size = const size_of::<General>(),
        leave = sym leave,
    )
}

/// Returns from [`resume`]. The server's general-purpose registers are already in the frame.
#[unsafe(naked)]
unsafe extern "C" fn leave() {
    naked_asm!(
        "mov rdi, [rip + {frame}]",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15",
        "    movaps [rdi + {xmm} + 16 * \\n], xmm\\n",
        ".endr",
        "cld",
        "mov rsp, [rip + {stack}]",
        ".irp name, r15, r14, r13, r12, rbx, rbp",
        "    pop \\name",
        ".endr",
        "ret",
        frame = sym FRAME,
        stack = sym STACK,
        xmm = const offset_of!(Registers, xmm),
    )
}

/// Handles a real signal.
///
/// # Safety
///
/// Only the kernel may call this function. If the context is outside the loader, [`run`] must be
/// active.
unsafe extern "C" fn handle_signal(signal: u32, info: &SignalInfo, context: &mut SignalContext) {
    let is_step = signal == SIGTRAP && info.code == TRAP_TRACE;
    if signal == SIGPROF {
        TICKS.fetch_add(1, Relaxed);
    } else {
        // External signals must not be mistaken for server failures.
        assert!(
            info.code as i32 > 0,
            "received signal {signal} from another process"
        );
    }

    let rip = context.general.rip;
    if LOADER.contains(&rip) {
        // A single step can lead to `enter`.
        assert!(
            signal == SIGPROF || is_step,
            "signal {signal} in the loader at {rip:#x}"
        );
        if is_step {
            context.general.flags &= !SINGLE_STEP;
        }
        return;
    }

    let frame = core::ptr::with_exposed_provenance_mut::<Frame>(FRAME.load(Relaxed) as usize);
    // SAFETY: the server is running, so `run` is suspended and its frame is live.
    let frame = unsafe { &mut *frame };
    frame.registers.general = context.general;
    frame.fault = Fault {
        signal,
        code: info.code,
        address: info.address,
        error: context.error,
        trap_number: context.trap_number,
    };

    context.general.rip = leave as *const () as u64;
    context.general.flags &= !(SINGLE_STEP | DIRECTION);
}

#[unsafe(naked)]
unsafe extern "C" fn return_from_signal() {
    naked_asm!("mov eax, {}", "syscall", const SYS_RT_SIGRETURN)
}

/// Installs the loader's signal handlers. The server's handlers exist only in the simulation.
pub(crate) fn prepare() {
    const STACK_SIZE: usize = 1 << 16;
    static mut SIGNAL_STACK: [u8; STACK_SIZE] = [0; STACK_SIZE];

    let stack = SignalStack {
        start: address(&raw mut SIGNAL_STACK),
        size: STACK_SIZE as u64,
        ..SignalStack::default()
    };
    let action = SignalAction {
        handler: handle_signal as *const () as u64,
        flags: SA_SIGINFO | SA_ONSTACK | SA_RESTART | SA_RESTORER,
        restorer: return_from_signal as *const () as u64,
        ..SignalAction::default()
    };

    // SAFETY: the kernel only reads the structures, and only handlers use the stack.
    unsafe {
        call(SYS_SIGALTSTACK, [address(&stack)]).expect("the stack is large enough");
        for signal in [SIGSYS, SIGPROF, SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP] {
            call(SYS_RT_SIGACTION, [signal.into(), address(&action), 0, 8]).expect("it is valid");
        }
        call(
            SYS_RT_SIGPROCMASK,
            [SIG_SETMASK.into(), address(&0_u64), 0, 8],
        )
        .expect("it is valid");
    }

    start_timer();
}

/// Starts the timer behind [`Trap::Timer`]. It is not inherited across `fork`.
pub(super) fn start_timer() {
    let interval = Timeval {
        seconds: 0,
        microseconds: i64::from(1_000_000 / TICKS_PER_SECOND),
    };
    let times = TimerValue {
        interval,
        first: interval,
    };
    // SAFETY: the kernel only reads the times.
    unsafe { call(SYS_SETITIMER, [ITIMER_PROF.into(), address(&times), 0]) }
        .expect("the times are valid");
}

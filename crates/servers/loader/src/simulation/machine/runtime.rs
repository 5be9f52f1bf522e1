//! Runtime support that the standard library and the C library would normally provide.

use core::fmt::{self, Write};
use core::sync::atomic::Ordering::Relaxed;

use super::{checkpoint, heap, kernel};
use crate::protocol::BROKEN;

#[cfg_attr(program, global_allocator)]
static HEAP: heap::Heap = heap::Heap;

// The memory functions avoid AVX, because the upper halves of the vector registers still belong to
// the server while the loader runs.
#[cfg(program)]
core::arch::global_asm!(
    ".globl _start, memcpy, memmove, memset, memcmp, bcmp",
    ".globl rust_eh_personality, _Unwind_Resume",
    "_start:",
    "    mov rdi, rsp",
    "    call {start}",
    // The `alloc` crate was compiled for unwinding, which never happens here.
    "rust_eh_personality:",
    "_Unwind_Resume:",
    "    ud2",
    "memmove:",
    "    mov rax, rdi",
    "    sub rax, rsi",
    "    cmp rax, rdx",
    "    jae memcpy",
    "    mov rax, rdi",
    "2:  cmp rdx, 8",
    "    jb 3f",
    "    sub rdx, 8",
    "    mov rcx, [rsi + rdx]",
    "    mov [rdi + rdx], rcx",
    "    jmp 2b",
    "3:  sub rdx, 1",
    "    jb 4f",
    "    mov cl, [rsi + rdx]",
    "    mov [rdi + rdx], cl",
    "    jmp 3b",
    "memcpy:",
    "    mov rax, rdi",
    // `rep` has a high startup cost. The last 16 bytes are read first, for `memmove`.
    "    lea rcx, [rdx - 16]",
    "    cmp rcx, 512",
    "    ja 6f",
    "    movups xmm1, [rsi + rcx]",
    "    xor edx, edx",
    "5:  movups xmm0, [rsi + rdx]",
    "    movups [rdi + rdx], xmm0",
    "    add rdx, 16",
    "    cmp rdx, rcx",
    "    jb 5b",
    "    movups [rdi + rcx], xmm1",
    "    ret",
    "6:  mov rcx, rdx",
    "    rep movsb",
    "4:  ret",
    "memset:",
    "    mov r8, rdi",
    "    mov eax, esi",
    "    mov rcx, rdx",
    "    rep stosb",
    "    mov rax, r8",
    "    ret",
    "bcmp:",
    "memcmp:",
    "    xor r8d, r8d",
    "2:  lea rcx, [r8 + 8]",
    "    cmp rcx, rdx",
    "    ja 3f",
    "    mov rax, [rdi + r8]",
    "    cmp rax, [rsi + r8]",
    "    jne 3f",
    "    mov r8, rcx",
    "    jmp 2b",
    "3:  xor eax, eax",
    "    cmp r8, rdx",
    "    je 4f",
    "    movzx eax, byte ptr [rdi + r8]",
    "    movzx ecx, byte ptr [rsi + r8]",
    "    inc r8",
    "    sub eax, ecx",
    "    jz 3b",
    "4:  ret",
    start = sym start,
);

/// Runs the loader.
///
/// # Safety
///
/// `stack_end` must be the first address above the stack. A checkpoint copies the stack up to there.
unsafe extern "C" fn start(stack_end: u64) -> ! {
    checkpoint::STACK_END.store(stack_end, Relaxed);
    heap::create();
    crate::simulation::main()
}

/// A stack-allocated string buffer that truncates on overflow.
struct Text {
    bytes: [u8; 1024],
    length: usize,
}

impl Write for Text {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let free = self.bytes.get_mut(self.length..self.length + text.len());
        free.ok_or(fmt::Error)?.copy_from_slice(text.as_bytes());
        self.length += text.len();
        Ok(())
    }
}

/// Tells the controller that the loader has failed, so that the server is not blamed.
#[cfg_attr(program, panic_handler)]
fn panic(info: &core::panic::PanicInfo<'_>) -> ! {
    // The heap may be unavailable or full, so encode `Report::Broken` by hand.
    let mut text = Text {
        bytes: [0; 1024],
        length: 0,
    };
    let _ = write!(text, "{}", info.message());
    if let Some(location) = info.location() {
        let _ = write!(text, " ({location})");
    }

    let frame_length = (1 + size_of::<usize>() + text.length) as u32;
    kernel::send(&frame_length.to_le_bytes());
    kernel::send(&[BROKEN]);
    kernel::send(&text.length.to_le_bytes());
    kernel::send(&text.bytes[..text.length]);
    kernel::exit()
}

//! The calling thread's stack, and what sanitizers must know before the thread exits without unwinding it.

use std::ffi::c_void;
use std::fs::File;
use std::mem::{self, transmute};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::ptr::null_mut;

use modelfuzz_core::environment;

use crate::replaced::weak;

weak!(no_return, "__asan_handle_no_return");
weak!(fake_stack, "__asan_get_current_fake_stack");
weak!(fake_frame, "__asan_addr_is_in_fake_stack");
weak!(ignore_object, "__lsan_ignore_object");

/// Returns the addresses of the stack, which includes the thread-local variables.
pub(super) fn bounds() -> Range<usize> {
    let (mut start, mut size) = (null_mut(), 0);

    // SAFETY: the first call initialises the attributes.
    unsafe {
        let mut attributes: libc::pthread_attr_t = mem::zeroed();
        let error = libc::pthread_getattr_np(libc::pthread_self(), &raw mut attributes);
        assert_eq!(
            error, 0,
            "glibc knows the stack of a thread that it has started"
        );
        libc::pthread_attr_getstack(&raw const attributes, &raw mut start, &raw mut size);
        libc::pthread_attr_destroy(&raw mut attributes);
    }
    start.addr()..start.addr() + size
}

/// Tells the sanitizers that no frame will return. LeakSanitizer would otherwise blame the system for what they own.
pub(super) fn abandon() {
    let _real = environment::enter(None);

    // SAFETY: these are the signatures in the sanitizers' headers. The second function accepts any address.
    let (forget_frames, ignore) = unsafe {
        (
            transmute::<*mut c_void, Option<extern "C" fn()>>(no_return::address()),
            transmute::<*mut c_void, Option<extern "C" fn(usize)>>(ignore_object::address()),
        )
    };

    if let Some(ignore) = ignore {
        for word in live_words() {
            ignore(word);
            fake_frame_at(word)
                .into_iter()
                .flat_map(read_words)
                .for_each(|it| ignore(it));
        }
    }
    forget_frames.inspect(|function| function());
}

/// Returns the contents of the registers and of the frames.
fn live_words() -> Vec<usize> {
    // SAFETY: all bits zero is a valid context, and nobody resumes it.
    let mut context: libc::ucontext_t = unsafe { mem::zeroed() };
    // SAFETY: as above.
    unsafe { libc::getcontext(&raw mut context) };

    let start = (&raw const context).addr();
    let registers = read_words(start..start + size_of_val(&context));

    // One of the registers is the stack pointer.
    let stack = bounds();
    let top = registers.iter().filter(|it| stack.contains(it)).min();
    let top = top
        .unwrap_or(&stack.start)
        .next_multiple_of(size_of::<usize>());
    [registers, read_words(top..stack.end)].concat()
}

/// AddressSanitizer moves local variables to frames of its own. Returns the one that contains an address.
fn fake_frame_at(address: usize) -> Option<Range<usize>> {
    type Find = extern "C" fn(*mut c_void, usize, &mut usize, &mut usize) -> usize;

    // SAFETY: these are the signatures in the sanitizer's header.
    let (current, find) = unsafe {
        (
            transmute::<*mut c_void, Option<extern "C" fn() -> *mut c_void>>(fake_stack::address()),
            transmute::<*mut c_void, Option<Find>>(fake_frame::address()),
        )
    };

    let mut frame = 0..0;
    (find?(current?(), address, &mut frame.start, &mut frame.end) != 0).then_some(frame)
}

/// Reads memory through the kernel, because AddressSanitizer forbids access to the gaps between variables.
fn read_words(addresses: Range<usize>) -> Vec<usize> {
    let mut bytes = vec![0; addresses.len()];
    File::open("/proc/self/mem")
        .and_then(|memory| memory.read_exact_at(&mut bytes, addresses.start as u64))
        .expect("a process can read its own stack");

    let (words, _) = bytes.as_chunks();
    words.iter().copied().map(usize::from_ne_bytes).collect()
}

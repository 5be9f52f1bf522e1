//! The processor on which the servers run.
//!
//! Only one process runs at a time: a server or modelfuzz. If all of them use the same processor, they wake each other
//! faster. This halves the time of an execution.

use std::mem;

/// Moves this process and others to one processor, which the operating system selects.
///
/// `allowed` are the processors that this process may use. Without them, nothing changes.
pub fn share(allowed: Option<&libc::cpu_set_t>, processes: impl Iterator<Item = u32>) {
    let Some(allowed) = allowed else { return };
    set(0, allowed);
    // SAFETY: the call has no requirements.
    let Ok(current) = usize::try_from(unsafe { libc::sched_getcpu() }) else {
        return;
    };
    if current >= libc::CPU_SETSIZE as usize {
        return;
    }
    let mut one = empty();
    // SAFETY: `current` is within the set.
    unsafe { libc::CPU_SET(current, &mut one) };
    set(0, &one);
    processes
        .filter_map(|process| i32::try_from(process).ok())
        .for_each(|process| set(process, &one));
}

/// Lets this process use all of its processors again.
pub fn release(allowed: Option<&libc::cpu_set_t>) {
    allowed.into_iter().for_each(|allowed| set(0, allowed));
}

/// Returns the processors that this process may use.
pub fn allowed() -> Option<libc::cpu_set_t> {
    let mut allowed = empty();
    // SAFETY: the kernel writes at most the given number of bytes to the set.
    let result =
        unsafe { libc::sched_getaffinity(0, mem::size_of::<libc::cpu_set_t>(), &mut allowed) };
    (result == 0).then_some(allowed)
}

fn empty() -> libc::cpu_set_t {
    // SAFETY: a set is an array of integers, and all of them may be zero.
    unsafe { mem::zeroed() }
}

/// Restricts a process to some processors. An error does not matter, because this only affects the speed.
fn set(process: i32, processors: &libc::cpu_set_t) {
    // SAFETY: the kernel only reads the set.
    unsafe { libc::sched_setaffinity(process, mem::size_of::<libc::cpu_set_t>(), processors) };
}

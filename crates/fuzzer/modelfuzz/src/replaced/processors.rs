//! A node has one CPU, because libraries derive their numbers of shards and threads from the count.
//!
//! `std` also reads the container's quota, which can only lower the count. One is therefore the only number that
//! every machine can report.

use std::ffi::{c_int, c_long};

use super::replace;

replace! {
    fn sched_getaffinity(process: libc::pid_t, size: usize, set: *mut libc::cpu_set_t) -> c_int {
        (size >= size_of::<libc::c_ulong>()).then_some(())?;

        // SAFETY: the caller provides `size` bytes, which include the first word.
        unsafe {
            set.cast::<u8>().write_bytes(0, size);
            set.cast::<libc::c_ulong>().write(1);
        }
        Some(0)
    }

    fn sysconf(name: c_int) -> c_long {
        matches!(name, libc::_SC_NPROCESSORS_ONLN | libc::_SC_NPROCESSORS_CONF).then_some(1)
    }

    fn get_nprocs() -> c_int {
        Some(1)
    }

    fn sched_getcpu() -> c_int {
        Some(0)
    }
}

//! Measures what stopped nodes have left behind, so that a run can end with an explanation before a node fails.

use std::sync::OnceLock;
use std::{fs, mem};

use modelfuzz_core::environment;
use modelfuzz_core::statics::Growth;

const LARGE_KIB: u64 = 64 << 10;
const MAX_KIB: u64 = 1 << 20;

/// Returns how much the process has grown since the first call.
pub fn growth() -> Growth {
    static FIRST_RESIDENT_KIB: OnceLock<u64> = OnceLock::new();
    let _real = environment::enter(None);

    let resident = resident_kib().unwrap_or(0);
    match resident.saturating_sub(*FIRST_RESIDENT_KIB.get_or_init(|| resident)) {
        _ if !reserve_descriptors() => Growth::TooManyDescriptors,
        MAX_KIB.. => Growth::TooMuchMemory,
        LARGE_KIB.. => Growth::Large,
        _ => Growth::Small,
    }
}

fn resident_kib() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let (_, rest) = status.split_once("\nVmRSS:")?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Raises the limit on file descriptors if half of them are in use. Returns `false` if that is not possible.
fn reserve_descriptors() -> bool {
    // SAFETY: all bits zero is a valid `rlimit`, and the new descriptor belongs to nobody else.
    unsafe {
        let mut limit: libc::rlimit = mem::zeroed();
        libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit);

        let lowest_free = libc::open(c"/".as_ptr(), libc::O_PATH | libc::O_CLOEXEC);
        libc::close(lowest_free);
        if (lowest_free as libc::rlim_t) < limit.rlim_cur / 2 {
            return true;
        }

        let can_grow = limit.rlim_cur < limit.rlim_max;
        limit.rlim_cur = limit.rlim_max;
        can_grow && libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit) == 0
    }
}

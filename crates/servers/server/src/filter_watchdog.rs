//! Exits with a setup error if a jq filter exhausts the stack, memory or time.
//!
//! The interpreter has no limits and cannot be interrupted. Without this module, such a filter
//! would look like a crash, timeout or out-of-memory failure in the server.

use std::mem::MaybeUninit;
use std::thread;
use std::time::Duration;

use modelfuzz_core::{StopProcess, Watchdog};
use modelfuzz_jq::running_filter::{self, RunningFilter};

/// The CPU time for one evaluation. Wall time would depend on the machine's load.
const MAX_TIME: Duration = Duration::from_secs(5);

/// How far one evaluation may raise the peak memory usage. This is well below libFuzzer's limit.
const MAX_MEBIBYTES: libc::c_long = 256;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Watches all filters, once the target binary has installed it.
pub(crate) const WATCHDOG: Watchdog = Watchdog { watch, claim_crash };

fn claim_crash(stop: StopProcess) {
    if let Some(filter) = running_filter::current() {
        blame(&filter, "overflowed the stack or ran out of memory", stop);
    }
}

fn watch(stop: StopProcess) -> ! {
    let mut evaluation = None;
    let mut start = Usage::now();

    loop {
        thread::sleep(POLL_INTERVAL);
        let Some(filter) = running_filter::current() else {
            continue;
        };

        let usage = Usage::now();
        if evaluation != Some(filter.evaluation) {
            evaluation = Some(filter.evaluation);
            start = usage;
        } else if usage.time > start.time + MAX_TIME {
            blame(&filter, &format!("ran for over {MAX_TIME:?}"), stop);
        } else if usage.peak_mebibytes > start.peak_mebibytes + MAX_MEBIBYTES {
            let problem = format!("used over {MAX_MEBIBYTES} MiB of memory");
            blame(&filter, &problem, stop);
        }
    }
}

/// Does not allocate, because a crash may have interrupted the allocator.
fn blame(filter: &RunningFilter, problem: &str, stop: StopProcess) -> ! {
    stop(format_args!(
        "a jq filter in the cluster file {problem}: `{}`\n\
         help: simplify the filter; this is not a bug in the server\n",
        filter.text
    ))
}

/// The resources that this process has used, excluding the servers.
struct Usage {
    time: Duration,
    peak_mebibytes: libc::c_long,
}

impl Usage {
    fn now() -> Usage {
        let mut usage = MaybeUninit::<libc::rusage>::zeroed();
        // SAFETY: the pointer is valid, and so is an all-zero `rusage`.
        let usage = unsafe {
            libc::getrusage(libc::RUSAGE_SELF, usage.as_mut_ptr());
            usage.assume_init()
        };

        let duration = |time: libc::timeval| {
            Duration::from_secs(time.tv_sec as u64) + Duration::from_micros(time.tv_usec as u64)
        };
        Usage {
            time: duration(usage.ru_utime) + duration(usage.ru_stime),
            peak_mebibytes: usage.ru_maxrss / 1024,
        }
    }
}

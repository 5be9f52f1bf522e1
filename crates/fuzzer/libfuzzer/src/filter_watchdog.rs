//! Exits with a setup error if a jq filter exhausts the stack, memory or time.
//!
//! The interpreter has no limits and cannot be interrupted. Without this module, such a filter
//! would look like a crash, timeout or out-of-memory failure in the server.

use std::mem::MaybeUninit;
use std::time::Duration;
use std::{io, thread};

use modelfuzz_core::running_filter::{self, RunningFilter};
use modelfuzz_runner::Exit;
use modelfuzz_runner::child::send_error;
use modelfuzz_runner::fuzz::signals::write;

use crate::{panic_handlers, signals};

/// The CPU time for one evaluation. Wall time would depend on the machine's load.
const MAX_TIME: Duration = Duration::from_secs(5);

/// How far one evaluation may raise the peak memory usage. This is well below libFuzzer's limit.
const MAX_MEBIBYTES: libc::c_long = 256;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

const NOTICE: &str = "a jq filter in the cluster file ";
const HELP: &str = "`\nhelp: simplify the filter; this is not a bug in the server\n";

/// Watches all filters from now on. Call this on the main thread.
pub(crate) fn install() -> io::Result<()> {
    signals::report_filter_crashes()?;
    thread::Builder::new().spawn(watch)?;
    Ok(())
}

/// Exits if a crash happened inside a filter, and returns otherwise.
pub(crate) fn claim_crash() {
    if let Some(filter) = running_filter::current() {
        stop(&filter, "overflowed the stack or ran out of memory");
    }
}

fn watch() {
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
            stop(&filter, &format!("ran for over {MAX_TIME:?}"));
        } else if usage.peak_mebibytes > start.peak_mebibytes + MAX_MEBIBYTES {
            stop(&filter, &format!("used over {MAX_MEBIBYTES} MiB of memory"));
        }
    }
}

/// Does not allocate, because a crash may have interrupted the allocator.
fn stop(filter: &RunningFilter, problem: &str) -> ! {
    if !send_error(
        Exit::Usage,
        format_args!("{NOTICE}{problem}: `{}{HELP}", filter.text),
    ) {
        for text in ["\nerror: ", NOTICE, problem, ": `", &filter.text, HELP] {
            write(text.as_bytes());
        }
    }
    panic_handlers::exit_without_failure(Exit::Usage)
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

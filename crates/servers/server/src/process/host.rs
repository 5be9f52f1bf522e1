//! Explains what the host lacks: a CPU feature, or a resource that the kernel has refused.
//!
//! These are setup errors. A server never sees the refusal, because it would abort and get the blame.

use std::{fs, io};

use modelfuzz_loader::protocol::MAX_MEMORY;

/// The `AT_HWCAP2` bit that indicates user-space FSGSBASE support.
const HWCAP2_FSGSBASE: u64 = 2;

/// `mremap` already fails a few mappings below `vm.max_map_count`.
const SPARE_MAPPINGS: u64 = 8;

/// Returns a message for the user if the processor cannot run the loader.
pub(crate) fn check_processor() -> Result<(), String> {
    let mut missing = Vec::new();
    if !is_x86_feature_detected!("xsave") {
        missing.push("XSAVE");
    }
    // SAFETY: the function takes no pointers.
    if unsafe { libc::getauxval(libc::AT_HWCAP2) } & HWCAP2_FSGSBASE == 0 {
        missing.push("FSGSBASE");
    }

    if missing.is_empty() {
        return Ok(());
    }
    Err(format!(
        "this machine lacks CPU features that modelfuzz needs to run servers: {}\n\
         help: in a virtual machine, select the CPU type `host`. Otherwise, use Linux 5.9 or newer \
         on a processor such as Intel Ivy Bridge, AMD Zen or a later one",
        missing.join(", ")
    ))
}

/// Returns the error for a system call that the kernel refused the loader. For an allocation,
/// `size` is the number of bytes requested.
pub(super) fn refusal(pid: libc::pid_t, call: u64, error: i32, size: u64) -> io::Error {
    let message = match (call.cast_signed(), error) {
        (_, libc::EMFILE | libc::ENFILE) | (libc::SYS_clone, libc::EAGAIN) => {
            return io::Error::from_raw_os_error(error);
        }
        (libc::SYS_mmap | libc::SYS_mprotect | libc::SYS_mremap, _) => describe_memory(pid, size),
        _ => describe_memory(pid, 0),
    };
    io::Error::new(io::ErrorKind::QuotaExceeded, message)
}

/// Returns a message for the user if an error of the loader or the controller comes from a limit.
pub(crate) fn describe_limit(error: &io::Error) -> Option<String> {
    Some(match error.raw_os_error() {
        Some(libc::EMFILE) => message(
            &format!(
                "open files (`ulimit -n` is {})",
                soft_limit(libc::RLIMIT_NOFILE)
            ),
            "Raise the limit with `ulimit -n`",
        ),
        Some(libc::ENFILE) => message(
            "open files (`fs.file-max`)",
            "Raise the limit with `sysctl fs.file-max=NUMBER`",
        ),
        Some(libc::EAGAIN) => describe_processes(),
        None if error.kind() == io::ErrorKind::QuotaExceeded => error.to_string(),
        _ => return None,
    })
}

fn message(resource: &str, remedy: &str) -> String {
    format!(
        "modelfuzz has run out of {resource}\n\
         help: this is not a bug in the server. {remedy}"
    )
}

fn describe_processes() -> String {
    let limit = match soft_limit(libc::RLIMIT_NPROC) {
        libc::RLIM_INFINITY => "unlimited".to_owned(),
        limit => limit.to_string(),
    };
    message(
        &format!("processes (`ulimit -u` is {limit})"),
        "Raise `ulimit -u` or the container's `pids.max`, or use fewer jobs",
    )
}

/// Finds the limit that keeps a process from getting more memory. All of them give `ENOMEM`.
fn describe_memory(pid: libc::pid_t, size: u64) -> String {
    let maps = fs::read(format!("/proc/{pid}/maps")).unwrap_or_default();
    let mappings = maps.iter().filter(|&&byte| byte == b'\n').count() as u64;
    if let Some(limit) = read_number("/proc/sys/vm/max_map_count", "")
        && mappings + SPARE_MAPPINGS >= limit
    {
        return message(
            &format!("memory mappings (`vm.max_map_count` is {limit})"),
            &format!(
                "All processes of a node share this limit. Raise it with `sysctl vm.max_map_count={}`",
                16 * limit
            ),
        );
    }

    let status = format!("/proc/{pid}/status");
    let needed = |field| 1024 * read_number(&status, field).unwrap_or(0) + size;
    for (resource, field, name, option) in [
        (libc::RLIMIT_AS, "VmSize:", "address space", "-v"),
        (libc::RLIMIT_DATA, "VmData:", "writable memory", "-d"),
    ] {
        let limit = soft_limit(resource);
        if needed(field) > limit {
            return message(
                &format!("{name} (`ulimit {option}` is {})", limit / 1024),
                &format!(
                    "Each node reserves over 2 GiB more than its server. Run `ulimit {option} unlimited`"
                ),
            );
        }
    }

    if read_number("/proc/sys/vm/overcommit_memory", "") == Some(2) {
        return message(
            "memory (`vm.overcommit_memory` is 2)",
            "Each copy of a node reserves gigabytes that it never uses. Allow this with \
             `sysctl vm.overcommit_memory=0`",
        );
    }

    if needed("VmData:") > MAX_MEMORY {
        return message(
            &format!("writable memory (a node may map {} GiB)", MAX_MEMORY >> 30),
            "Configure the server with smaller heaps and caches, or with fewer threads",
        );
    }
    message("memory", "Use fewer jobs, or a machine with more memory")
}

/// Returns the number that follows a label in a file.
fn read_number(path: &str, label: &str) -> Option<u64> {
    let text = fs::read_to_string(path).ok()?;
    let (_, rest) = text.split_once(label)?;
    rest.split_whitespace().next()?.parse().ok()
}

/// Returns a limit of this process, which the loader inherits.
fn soft_limit(resource: libc::__rlimit_resource_t) -> u64 {
    let mut limit = libc::rlimit {
        rlim_cur: 0,
        rlim_max: 0,
    };
    // SAFETY: the kernel writes only to the structure.
    let result = unsafe { libc::getrlimit(resource, &raw mut limit) };
    assert_eq!(result, 0, "the resource exists");
    limit.rlim_cur
}

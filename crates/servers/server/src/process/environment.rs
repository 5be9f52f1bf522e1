//! The server environment, with defaults for common runtimes.
//!
//! Each runtime reads only its own variables, so all defaults are always set. That way they also
//! reach a runtime started by a script.

use std::collections::BTreeMap;

use modelfuzz_loader::protocol::ASSERTIONS;

use crate::config::HOME;

/// The `PATH` that servers see. The user's `PATH` would make runs differ between machines.
pub(crate) const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The variables that a cluster file can override.
const VARIABLES: &[(&str, &str)] = &[
    ("HOME", HOME),
    ("PATH", PATH),
    ("TZ", "UTC"),
    // Executions are short, so Go collects garbage only if its heap is large.
    ("GOGC", "off"),
    ("GOMEMLIMIT", "1GiB"),
    // With one glibc arena, a copy of the process touches fewer pages.
    ("MALLOC_ARENA_MAX", "1"),
    // The dynamic linker would search more directories on a host with AVX-512.
    (
        "GLIBC_TUNABLES",
        "glibc.cpu.hwcaps=-AVX512F,-AVX512CD,-AVX512BW,-AVX512DQ,-AVX512VL,-RTM",
    ),
    // OpenSSL and its forks must not get real random numbers from `rdrand` and `rdseed`.
    ("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"),
    // Python would write compiled modules beside their sources.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    // Python's output must appear at the choice that caused it.
    ("PYTHONUNBUFFERED", "1"),
    // Erlang's schedulers would spin before they sleep.
    ("ERL_AFLAGS", "+sbwt none +sbwtdcpu none +sbwtdio none"),
    // Erlang would ask a child process for each host name. The loader provides this file.
    ("ERL_INETRC", "/etc/inetrc"),
];

/// The option lists that a cluster file can extend. A later option overrides an earlier one.
const OPTIONS: [(&str, &str); 1] = [
    // The JVM would write its counters to a file, forcing every restart to run from the beginning.
    ("JAVA_TOOL_OPTIONS", "-XX:-UsePerfData"),
];

/// Merges a cluster file's environment variables with the defaults, as `NAME=VALUE` strings.
pub(crate) fn with_defaults(mut variables: BTreeMap<String, String>) -> Vec<String> {
    for &(name, value) in VARIABLES {
        variables
            .entry(name.to_owned())
            .or_insert_with(|| value.to_owned());
    }
    for (name, options) in OPTIONS {
        let own = variables.entry(name.to_owned()).or_default();
        *own = format!("{options} {own}").trim_end().to_owned();
    }

    // With any other file, failed assertions would go unnoticed.
    let name = "ANTITHESIS_SDK_LOCAL_OUTPUT";
    variables.insert(name.to_owned(), ASSERTIONS.to_owned());

    variables
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect()
}

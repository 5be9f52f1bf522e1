//! Notices a debugger.

/// Returns whether a debugger is attached.
pub fn is_attached() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let tracer = status.lines().find_map(|it| it.strip_prefix("TracerPid:"));
    tracer.is_some_and(|process| process.trim() != "0")
}

//! The built-in API specs.

/// Pairs each name with the text of its file.
macro_rules! specs {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!($name, ".tla")))),*]
    };
}

/// The name and source of every spec.
const ALL: [(&str, &str); 21] = specs![
    "AtLeastOnce",
    "Bank",
    "Counter",
    "EventualSet",
    "KeyValue",
    "Lock",
    "Log",
    "MonotonicAtomicView",
    "Mutex",
    "NumberStore",
    "Queue",
    "ReadCommitted",
    "Register",
    "RevisionStore",
    "Serializable",
    "Set",
    "SnapshotIsolation",
    "StrictSerializable",
    "StrongReadCommitted",
    "StrongSnapshotIsolation",
    "Topic"
];

/// Helper modules that are not specs themselves.
const PARTS: [(&str, &str); 1] = specs!["TransactionSteps"];

/// Returns the name and source of every module that a spec can extend.
pub(super) fn modules() -> impl Iterator<Item = (&'static str, &'static str)> {
    ALL.into_iter().chain(PARTS)
}

/// Returns the names of all specs.
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.into_iter().map(|(name, _)| name)
}

/// Returns the TLA+ module with this name.
pub fn text(name: &str) -> Option<&'static str> {
    let (_, text) = ALL.into_iter().find(|(known, _)| *known == name)?;
    Some(text)
}

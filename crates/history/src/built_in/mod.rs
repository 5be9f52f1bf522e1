//! The API specs that come with modelfuzz.

/// Pairs each name with the text of its file.
macro_rules! specs {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!($name, ".tla")))),*]
    };
}

/// The names and texts of all specs.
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

/// The modules that are only parts of specs.
const PARTS: [(&str, &str); 1] = specs!["TransactionSteps"];

/// Returns the names and texts of all modules that a spec can extend.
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

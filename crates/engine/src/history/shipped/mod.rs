//! The API specs that come with modelfuzz.

/// Pairs each name with the text of its file.
macro_rules! specs {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!($name, ".tla")))),*]
    };
}

/// The names and texts of all specs.
pub(super) const ALL: [(&str, &str); 10] = specs![
    "Counter",
    "KeyValue",
    "Lock",
    "Log",
    "NumberStore",
    "Queue",
    "Register",
    "RevisionStore",
    "Set",
    "Transactions"
];

/// Returns the names of all specs.
pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.into_iter().map(|(name, _)| name)
}

/// Returns the TLA+ module with this name.
pub fn text(name: &str) -> Option<&'static str> {
    let (_, text) = ALL.into_iter().find(|(known, _)| *known == name)?;
    Some(text)
}

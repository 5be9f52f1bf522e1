//! A target's liveness guarantees for the stable phase that follows every schedule.

/// Stable phase settings. A spec can override `rounds` and `tolerates_minority`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Liveness {
    /// Whether [`System::check_healed`](crate::system::System::check_healed) has conditions, or the
    /// system has [checks](crate::system::StableCheck) of its own.
    pub has_conditions: bool,
    /// The number of rounds that the system needs to reach a goal, or `None` for the default.
    pub rounds: Option<usize>,
    /// Whether the other nodes must make progress while a minority is down or cut off.
    pub tolerates_minority: bool,
    /// The names of the operations that must succeed, or `None` for a write and a read.
    pub calls: Option<Vec<String>>,
    /// Whether these operations must succeed twice.
    pub repeats_calls: bool,
}

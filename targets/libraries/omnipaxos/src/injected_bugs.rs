//! The injected bugs: data that the node does not write to its disk.

modelfuzz::injected_bugs! {
    "omnipaxos",
    Promise("promise_not_persisted", "promises are not written to the disk"),
    Round("round_not_persisted",
        "the ballot in which a log was accepted is not written to the disk"),
    LastEntry("last_entry_not_persisted", "the last entry of a write does not reach the disk"),
    Decided("decided_not_persisted", "the number of decided entries is not written to the disk"),
    RoundNeedsEntries("round_needs_entries",
        "the ballot in which a log was accepted reaches the disk only together with entries"),
}

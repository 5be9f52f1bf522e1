//! Options of the target.

use modelfuzz::{NodeId, Options, TargetError, TargetOption};

use crate::node::config;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Nodes ask for pre-votes before an election.
    pub pre_vote: bool,
    /// Followers accept reads and forward them.
    pub forwards: bool,
    /// Leaders answer reads with a lease, but without the check that makes a lease safe.
    pub leases: bool,
}

pub const SWITCHES: [TargetOption; 3] = [
    TargetOption::switch("pre-vote", "enable the pre-vote phase"),
    TargetOption::switch("forward-reads", "let followers forward reads"),
    TargetOption::switch("lease-reads", "enable lease-based reads"),
];

impl Settings {
    /// Reads the options. Versions that reject such leases get safe reads.
    ///
    /// # Errors
    ///
    /// Returns an error if a value is neither `on` nor `off`.
    pub fn of(options: &Options) -> Result<Settings, TargetError> {
        let [pre_vote, forwards, leases] = SWITCHES.map(|switch| options.is_on(switch.name));
        let mut settings = Settings {
            pre_vote: pre_vote?,
            forwards: forwards?,
            leases: leases?,
        };
        settings.leases &= config(NodeId(0), &settings).validate().is_ok();
        Ok(settings)
    }
}

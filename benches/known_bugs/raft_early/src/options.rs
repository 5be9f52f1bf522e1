//! Options of the target.

use modelfuzz_adapter::{Options, TargetError};
use modelfuzz_adapter::node::NodeId;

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

pub const SWITCHES: [&str; 3] = ["pre-vote", "forward-reads", "lease-reads"];

impl Settings {
    /// Reads the options. Versions that reject such leases get safe reads.
    ///
    /// # Errors
    ///
    /// Returns an error if a value is neither `on` nor `off`.
    pub fn of(options: &Options) -> Result<Settings, TargetError> {
        let [pre_vote, forwards, leases] = SWITCHES.map(|name| is_on(options, name));
        let mut settings = Settings {
            pre_vote: pre_vote?,
            forwards: forwards?,
            leases: leases?,
        };
        settings.leases &= config(NodeId(0), &settings).validate().is_ok();
        Ok(settings)
    }
}

fn is_on(options: &Options, name: &str) -> Result<bool, TargetError> {
    match options.extra.get(name).map_or("off", String::as_str) {
        "on" => Ok(true),
        "off" => Ok(false),
        other => Err(TargetError::invalid_value(name, other, "on or off")),
    }
}

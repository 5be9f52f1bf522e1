//! What Rust nodes see of their machines: the date, and their directories.

use std::time::{Duration, UNIX_EPOCH};

use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::{Options, TargetError};
use modelfuzz_simulator::{Cluster, Node};

use super::Simulation;

impl<N: Node + 'static> Simulation<N> {
    /// Gives each node a [directory](crate::Context::directory) for real files, and lets power failures tear what was not
    /// synced in it. This needs Linux with glibc.
    ///
    /// ```ignore
    /// Simulation::new("store", |cx| Store::open(cx.directory().join("data.db"))).directories()
    /// ```
    pub fn directories(mut self) -> Self {
        self.rust_nodes().faults.has_directories = true;
        self.update_faults()
    }

    /// Sets the day on which `SystemTime` starts, such as `"2030-01-31"`. Certificates must be valid on that day. The default
    /// is 1 January 2026.
    ///
    /// # Panics
    ///
    /// Panics unless this is a date from 1980 to 2099.
    #[track_caller]
    pub fn start_date(mut self, date: &str) -> Self {
        self.rust_nodes().start_date = Some(parse_date(date));
        self
    }
}

/// Returns the time from the Unix epoch to the start of a day.
#[track_caller]
pub(crate) fn parse_date(date: &str) -> Duration {
    let time = humantime::parse_rfc3339(&format!("{date}T00:00:00Z"));
    match time
        .ok()
        .and_then(|time| time.duration_since(UNIX_EPOCH).ok())
    {
        Some(time) if ("1980".."2100").contains(&date) => time,
        _ => panic!(
            "invalid start date `{date}`: expected a day from 1980 to 2099, such as `2030-01-31`"
        ),
    }
}

pub(super) fn with_directories<N: Node>(
    cluster: Cluster<N>,
    options: &Options,
) -> Result<Cluster<N>, TargetError> {
    use OracleKind::{Agreement, Commit, Durability, Leader, Quorum};

    // A step that is cut short may change the disk without reporting its events, which these checks would not forgive.
    let reads_events =
        [Agreement, Quorum, Commit, Leader, Durability].map(|kind| options.oracles.has(kind));
    let are_atomic = options.model || reads_events.contains(&true);

    cfg_select! {
        all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")) => {
            Ok(cluster.with_directories(crate::replaced::files::new(), are_atomic))
        }
        _ => {
            let _ = (cluster, are_atomic);
            Err("`directories` needs Linux, and glibc as a shared library".into())
        }
    }
}

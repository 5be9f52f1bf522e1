//! The paused servers from which restarted nodes are copied.
//!
//! A server does much of its startup work before it reads its data. A JVM, for example, loads its
//! classes. The loader pauses a server at that point, and each restart continues in a copy.

use std::collections::BTreeMap;
use std::io;

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::disk::{Disk, Look};
use modelfuzz_loader::protocol::{Launch, MILLISECOND, Report};

use crate::process::{Loader, Process};

/// How many of a node's restarts see different random numbers from their first instruction. Servers
/// generate IDs before they pause, and peers detect a restart by the new ID.
pub(crate) const GENERATIONS: u32 = 4;

/// The maximum checkpoint size for a restart point, in bytes. It is low because every node has
/// several restart points.
const MAX_SAVED: u64 = 32 << 20;

/// The restart points, each prepared on first use.
#[derive(Debug)]
pub(crate) struct Restarts {
    loader: Loader,
    /// How to launch each node, with and without an upgrade.
    launches: BTreeMap<(NodeId, bool), Launch>,
    /// Each node's disk after the bootstrap.
    disks: Vec<Disk>,
    points: BTreeMap<Key, Point>,
}

/// The kind of a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    node: NodeId,
    is_upgraded: bool,
    generation: u32,
    /// The server pauses no later than just before this system call.
    last_call: u64,
}

#[derive(Debug)]
enum Point {
    Paused {
        process: Box<Process>,
        /// The reports before the pause, such as the first lines of the output.
        reports: Vec<Report>,
        looks: Vec<Look>,
    },
    /// The server exited, although it might not with an execution's disk.
    Ended,
}

impl Restarts {
    pub(crate) fn new(
        loader: Loader,
        launches: BTreeMap<(NodeId, bool), Launch>,
        disks: Vec<Disk>,
    ) -> Restarts {
        Restarts {
            loader,
            launches,
            disks,
            points: BTreeMap::new(),
        }
    }

    /// Returns a node's disk after the bootstrap.
    pub(crate) fn disk(&self, node: NodeId) -> &Disk {
        &self.disks[node.index()]
    }

    pub(crate) fn pids(&self) -> impl Iterator<Item = libc::pid_t> {
        let processes = self.points.values().filter_map(|point| match point {
            Point::Paused { process, .. } => Some(process),
            Point::Ended => None,
        });
        processes
            .flat_map(|process| process.pids())
            .chain(self.loader.pids())
    }

    /// Returns a paused server that can continue with `disk`, and its reports so far. `count` is
    /// the number of earlier restarts of the node in this execution. After a cold restart, the
    /// server runs its whole startup.
    pub(crate) fn copy(
        &mut self,
        node: NodeId,
        is_upgraded: bool,
        is_cold: bool,
        count: u32,
        disk: &Disk,
    ) -> io::Result<(Process, Vec<Report>)> {
        let mut key = Key {
            node,
            is_upgraded,
            generation: count % GENERATIONS,
            last_call: if is_cold { 0 } else { u64::MAX },
        };
        loop {
            if !self.points.contains_key(&key) {
                self.points.insert(key, self.prepare(key)?);
            }

            let earlier = match self.points.get_mut(&key).expect("the point was just added") {
                Point::Ended => 0,
                Point::Paused {
                    process,
                    reports,
                    looks,
                } => match looks.iter().filter_map(|look| disk.contradicts(look)).min() {
                    Some(call) => call,
                    None => return Ok((process.copy()?, reports.clone())),
                },
            };
            assert!(
                earlier < key.last_call,
                "a server that pauses earlier has seen less"
            );
            key.last_call = earlier;
        }
    }

    fn prepare(&self, key: Key) -> io::Result<Point> {
        let mut launch = self.launches[&(key.node, key.is_upgraded)].clone();
        let number = key.generation + 1;
        launch.seed += u64::from(number) << 8 | u64::from(key.is_upgraded) << 16;
        launch.now += i64::from(number) * MILLISECOND;
        launch.pause_before = Some(key.last_call);

        let (mut process, mut reports) =
            self.loader.start(launch, &self.disks[key.node.index()])?;
        process.reuse_copies(MAX_SAVED);
        self.loader.used_files.look_for_changes();
        Ok(match reports.pop() {
            Some(Report::Paused { looks }) => Point::Paused {
                process: Box::new(process),
                reports,
                looks,
            },
            _ => Point::Ended,
        })
    }
}

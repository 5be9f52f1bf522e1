//! The server-specific faults. Each row declares a fault and the method that injects it.
//!
//! ```text
//! disk n1 fails         let the next write of n1 to its disk fail
//! disk n1 full          fill the disk of n1 until `heal`
//! delay-threads n1 2    let only one thread of n1 run while n1 handles its next 2 messages
//! crash-at n1 3 lose    crash n1 just before its third next disk operation; also `keep` or `tear`
//! tear n1 2             crash n1 and keep a part of its unsynced writes; 2 selects the part
//! slow-sync n1 2        let the next sync of n1 take 2 ticks
//! clock-jump n1 -2      set the wall clock of n1 back by 4 seconds; +3 sets it forward by 16
//! upgrade n1            restart n1 with the other command of its cluster file
//! client n1 requests    delay the requests to n1 until `heal`; also `replies` or `break`
//! pause n1 40           stop the thread of n1 that passes the 40th next point, such as a system call
//! cut n1->n2            cut the link from n1 to n2 until `heal`; the other direction still works
//! kill n1 2             kill the second oldest process of n1 that is not a main process
//! corrupt n1 40 flip    restart n1 with a flipped bit; also `truncate` or `remove`; 40 picks the offset
//! replace-disk n1       restart n1 with a new disk
//! lose-dirents n1       crash n1, and also lose its unsynced directory entries
//! join n4               start the new node n4
//! await n1 4            let the cluster work for 4 ticks, or until n1 prints a new kind of line
//! stop n1               send SIGTERM to n1, and SIGKILL if it still runs after the grace period
//! sleep 10              let the cluster work for 10 milliseconds
//! compare               send the reads of the replica check, and report whether the answers are equal
//! ```
//!
//! `heal` also cancels each `crash-at`, `slow-sync` and `pause`, and removes clock skew.

use std::sync::LazyLock;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, FaultKind, FaultTable, Number, Role};
use modelfuzz_core::schedule::{NodeRef, Unsynced};
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::disk::Damage;
use modelfuzz_loader::protocol::MILLISECOND;

use super::{Servers, fault_draws};
use crate::cluster::faults::{Crash, DiskFault};
use crate::workload::client::ClientFault;

/// A fault and the method that injects it. The method returns the fault with its nodes resolved, or
/// `None` if it has no effect.
type Row = (
    FaultKind,
    fn(&mut Servers, Fault, &mut Trace) -> Option<Fault>,
);

/// All faults. Corpora store the positions, so new rows belong at the end.
const ROWS: &[Row] = &[
    (
        FaultKind {
            variants: &["fails", "full"],
            feature: |fault| fault.variant.into(),
            ..FaultKind::new("disk")
        },
        Servers::break_disk,
    ),
    (
        FaultKind {
            number: Number::Count,
            ..FaultKind::new("delay-threads")
        },
        Servers::delay_threads,
    ),
    (
        FaultKind {
            number: Number::Count,
            variants: &["keep", "lose", "tear"],
            role: Role::Crash {
                // This fault has by far the widest range of outcomes.
                weight: 3 * Role::ORDINARY_WEIGHT,
                is_delayed: true,
                counts_as: &[Unsynced::Kept, Unsynced::Lost, Unsynced::Lost],
            },
            draw: fault_draws::crash_at,
            feature: |fault| count(fault).into(),
            ..FaultKind::new("crash-at")
        },
        Servers::plan_crash,
    ),
    (
        FaultKind {
            number: Number::Count,
            role: Role::Crash {
                weight: Role::ORDINARY_WEIGHT,
                is_delayed: false,
                counts_as: &[Unsynced::Lost],
            },
            draw: fault_draws::after_write,
            ..FaultKind::new("tear")
        },
        Servers::tear,
    ),
    (
        FaultKind {
            number: Number::Count,
            draw: fault_draws::slow,
            ..FaultKind::new("slow-sync")
        },
        Servers::slow_down_sync,
    ),
    (
        FaultKind {
            number: Number::SignedCount,
            feature: |fault| (fault.number < 0).into(),
            ..FaultKind::new("clock-jump")
        },
        Servers::jump,
    ),
    (
        FaultKind {
            role: Role::Restart { weight: 4 },
            ..FaultKind::new("upgrade")
        },
        Servers::upgrade,
    ),
    (
        FaultKind {
            variants: &["requests", "replies", "break"],
            ..FaultKind::new("client")
        },
        Servers::disturb_clients,
    ),
    (
        FaultKind {
            number: Number::Position,
            draw: fault_draws::pause,
            ..FaultKind::new("pause")
        },
        Servers::pause_thread,
    ),
    (
        FaultKind {
            number: Number::Receiver,
            ..FaultKind::new("cut")
        },
        Servers::cut_link,
    ),
    (
        FaultKind {
            number: Number::Position,
            draw: fault_draws::kill,
            ..FaultKind::new("kill")
        },
        Servers::kill_process,
    ),
    (
        FaultKind {
            number: Number::Position,
            variants: &["flip", "truncate", "remove"],
            role: Role::Restart { weight: 4 },
            feature: |fault| fault.variant.into(),
            ..FaultKind::new("corrupt")
        },
        Servers::damage,
    ),
    (
        FaultKind {
            role: Role::Restart { weight: 2 },
            ..FaultKind::new("replace-disk")
        },
        Servers::replace_disk,
    ),
    (
        FaultKind {
            role: Role::Crash {
                weight: Role::ORDINARY_WEIGHT,
                is_delayed: false,
                counts_as: &[Unsynced::Lost],
            },
            draw: fault_draws::after_write,
            ..FaultKind::new("lose-dirents")
        },
        Servers::lose_names,
    ),
    (FaultKind::new("join"), Servers::join),
    (
        FaultKind {
            number: Number::Count,
            role: Role::WaitForLine,
            ..FaultKind::new("await")
        },
        Servers::await_line,
    ),
    (
        FaultKind {
            role: Role::Crash {
                weight: Role::ORDINARY_WEIGHT,
                is_delayed: false,
                counts_as: &[Unsynced::Kept],
            },
            draw: fault_draws::after_write,
            ..FaultKind::new("stop")
        },
        Servers::shut_down,
    ),
    (
        FaultKind {
            number: Number::Position,
            role: Role::Harmless,
            ..FaultKind::new("sleep")
        },
        Servers::sleep,
    ),
    (
        FaultKind {
            role: Role::Harmless,
            ..FaultKind::new("compare")
        },
        Servers::compare,
    ),
];

/// Returns the declarations of all faults.
pub(crate) fn fault_table() -> FaultTable {
    static KINDS: LazyLock<Vec<FaultKind>> =
        LazyLock::new(|| ROWS.iter().map(|(kind, _)| *kind).collect());
    FaultTable(&KINDS)
}

/// Returns the absolute value of a fault's count.
fn count(fault: Fault) -> u8 {
    u8::try_from(fault.number.unsigned_abs()).expect("a count is at most 8")
}

/// Returns the fault with its node resolved.
fn on_node(fault: Fault, id: NodeId) -> Fault {
    let node = NodeRef::to(id);
    Fault { node, ..fault }
}

impl Servers {
    /// Injects a fault, provided that it matches its declaration.
    pub(super) fn cause(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        fault_table().row_of(fault)?;
        let (_, method) = ROWS[usize::from(fault.kind)];
        method(self, fault, trace)
    }

    fn break_disk(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let variant = [DiskFault::Fails, DiskFault::Full][usize::from(fault.variant)];
        let id = self.pick_node(fault.node, |id| {
            self.cluster.is_up(id)
                && self.cluster.nodes[id.index()]
                    .faults
                    .can_break_disk(variant)
        })?;

        self.faults(id).break_disk(variant);
        Some(on_node(fault, id))
    }

    fn delay_threads(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;
        self.faults(id).delay_threads(count(fault));
        Some(on_node(fault, id))
    }

    /// Makes a node crash before one of its next disk operations. If the node is down, the count
    /// starts at its restart.
    fn plan_crash(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |_| true)?;
        let count = count(fault);
        let crashes = [Crash::Keep, Crash::Lose, Crash::Tear { variant: count }];

        self.faults(id)
            .crash_at(count, crashes[usize::from(fault.variant)]);
        Some(on_node(fault, id))
    }

    fn tear(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let variant = count(fault);
        let node = self.crash(fault.node, Crash::Tear { variant }, trace)?;
        Some(Fault { node, ..fault })
    }

    fn slow_down_sync(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;
        let duration = self.ticks(count(fault));

        self.faults(id).slow_down_sync(duration);
        Some(on_node(fault, id))
    }

    /// Moves the wall clock by 4^(count - 1) seconds. The monotonic clock does not change.
    fn jump(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |_| true)?;
        let seconds = i64::from(fault.number.signum()) * 4_i64.pow(u32::from(count(fault)) - 1);

        self.cluster.jump(id, seconds, trace);
        Some(on_node(fault, id))
    }

    fn upgrade(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        if !self.file.has_upgrade() {
            return None;
        }

        let node = self.restart(fault.node, true, trace)?;
        Some(Fault { node, ..fault })
    }

    fn pick_for_damage(&self, node: NodeRef) -> Option<NodeId> {
        self.pick_node(node, |id| {
            self.cluster
                .can_damage(id, self.file.faults.max_corrupted_nodes)
        })
    }

    fn damage(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_for_damage(fault.node)?;
        let damage = [Damage::Flip, Damage::Cut, Damage::Remove][usize::from(fault.variant)];
        let seed = fault.number.unsigned_abs().into();

        self.cluster.damage(id, damage, seed, trace)?;
        self.start_node(id, trace);
        Some(on_node(fault, id))
    }

    fn replace_disk(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_for_damage(fault.node)?;
        let first = &self.start.first_disks[id.index()];

        self.cluster.replace_disk(id, first, trace);
        self.start_node(id, trace);
        Some(on_node(fault, id))
    }

    fn lose_names(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let node = self.crash(fault.node, Crash::LoseNames, trace)?;
        Some(Fault { node, ..fault })
    }

    fn shut_down(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;
        self.cluster.shut_down(id, trace);
        Some(on_node(fault, id))
    }

    fn join(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_absent(id))?;
        self.start_node(id, trace);
        Some(on_node(fault, id))
    }

    fn await_line(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;
        self.cluster.await_line(id, self.ticks(count(fault)), trace);
        Some(on_node(fault, id))
    }

    fn sleep(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        self.cluster
            .operate(i64::from(fault.number) * MILLISECOND, trace);
        Some(on_node(fault, NodeId(0)))
    }

    fn compare(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        self.probe_replicas(trace)?;
        Some(on_node(fault, NodeId(0)))
    }

    fn disturb_clients(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;
        let variants = [
            ClientFault::Requests,
            ClientFault::Replies,
            ClientFault::Break,
        ];

        self.cluster
            .add_client_fault(id, variants[usize::from(fault.variant)], trace)
            .then_some(on_node(fault, id))
    }

    fn pause_thread(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let id = self.pick_node(fault.node, |id| self.cluster.is_up(id))?;

        // The thread is still paused after one tick, but has resumed after two.
        let duration = self.ticks(3) / 2;
        self.faults(id)
            .pause_thread(fault.number.unsigned_abs(), duration);
        Some(on_node(fault, id))
    }

    fn kill_process(&mut self, fault: Fault, trace: &mut Trace) -> Option<Fault> {
        let children = |id: NodeId| self.cluster.nodes[id.index()].children;
        let id = self.pick_node(fault.node, |id| children(id) > 0)?;
        let index = (fault.number.unsigned_abs() - 1) % children(id);

        self.cluster.kill(id, index, trace);
        let number = index.cast_signed() + 1;
        Some(on_node(Fault { number, ..fault }, id))
    }

    fn cut_link(&mut self, fault: Fault, _: &mut Trace) -> Option<Fault> {
        let receiver = NodeRef(u8::try_from(fault.number).expect("the number is a node"));
        let cut_links = &self.cluster.network.cut_links;
        let pick_receiver = |from| {
            self.pick_node(receiver, |to| {
                to != from && !cut_links.contains(&(from, to))
            })
        };

        let from = self.pick_node(fault.node, |from| pick_receiver(from).is_some())?;
        let to = pick_receiver(from)?;
        self.cluster.network.cut_links.insert((from, to));

        let number = to.0.into();
        Some(on_node(Fault { number, ..fault }, from))
    }
}

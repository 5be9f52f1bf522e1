//! Canaries: rare scenarios in a raft-rs cluster, which are printed but invisible to the search.
//!
//! Each scenario is the trigger of a known kind of Raft bug. README.md explains how this module gets into a
//! copy of the adapter. No event, assertion or feature depends on it.

mod clients;
mod elections;
mod logs;
mod members;
mod snapshots;
mod step;
mod world;

use std::cell::RefCell;

use crate::node::Running;
use crate::step::Input;
use step::{Kind, Step};
use world::World;

const MAX_NODES: usize = 8;

thread_local! {
    static MONITOR: RefCell<Monitor> = RefCell::default();
}

/// Everything that the scenarios remember about an execution.
#[derive(Default)]
struct Monitor {
    world: World,
    step: Step,
    clients: clients::Scenarios,
    elections: elections::Scenarios,
    logs: logs::Scenarios,
    members: members::Scenarios,
    snapshots: snapshots::Scenarios,
}

/// Begins an execution.
pub(crate) fn reset(nodes: u8) {
    MONITOR.set(Monitor {
        world: World::new(nodes),
        ..Monitor::default()
    });
}

/// Records the input of a step.
pub(crate) fn before_step(node: &Running, input: &Input) {
    MONITOR.with_borrow_mut(|monitor| monitor.step.begin(node, input, &monitor.world));
}

/// Looks for the scenarios that a step completes. `restored` says whether a snapshot replaced the log.
pub(crate) fn after_step(node: &Running, restored: bool) {
    MONITOR.with_borrow_mut(|monitor| {
        let (world, step) = (&mut monitor.world, &mut monitor.step);
        world.update_view(node);
        if restored || matches!(step.kind, Kind::Restart | Kind::Change) {
            world.update_members(node);
        }
        step.end(node, restored, world);
        world.update_log(node, step);

        monitor.clients.check(step, world);
        monitor.elections.check(step, world);
        monitor.logs.check(step, world);
        monitor.members.check(step, world);
        monitor.snapshots.check(step, world);

        world.remember(step);
    });
}

/// Records the effects of a `Ready`.
pub(crate) fn after_ready(node: &Running) {
    MONITOR.with_borrow_mut(|monitor| monitor.world.update_view(node));
}

//! A cluster's machines. Every execution begins from the state saved just after the nodes started.

use std::cell::RefCell;
use std::collections::BTreeMap;

use modelfuzz_core::TargetError;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::system::System;
use modelfuzz_simulator::foreign::ForeignCode;
use modelfuzz_simulator::{Faults, NODES};

use crate::machine::{Call, Machine, Snapshot};
use crate::node::{Disk, find_mistake};
use crate::program::Program;
use crate::system::GoSystem;
use crate::world::Record;

/// The maximum number of operations. A node reports the ones that it accepts as a 32-bit mask.
const MAX_OPERATIONS: usize = 32;

/// One node's machines. They are reused because loading a program takes milliseconds.
struct Slot {
    /// The machine that executions start on, or `None` while it is in use.
    first: Option<Started>,
    /// The machine used after a crash, or `None` while it is in use. Its saved state is the freshly
    /// loaded program.
    restarted: Option<Machine>,
    crashes: Crashes,
}

/// A node's crashes in this execution.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Crashes {
    count: u64,
    /// The time of the last crash, in nanoseconds.
    time: u64,
}

/// A machine whose saved state is a started node.
pub(crate) struct Started {
    pub machine: Machine,
    /// Everything that the node did when it started.
    pub records: Vec<Record>,
    /// The mask of operations that the node accepted after starting.
    pub accepts: u32,
}

/// A cluster's program and machines.
pub(crate) struct Machines {
    program: Program,
    /// One `name=value` line per option.
    options: String,
    slots: RefCell<Vec<Slot>>,
    /// The operations that the program declares.
    pub operations: Operations,
}

/// Creates a cluster whose nodes run a Go program.
///
/// # Errors
///
/// Returns a user-facing message if the program fails at startup, its state cannot be restored, or
/// the node count is outside [`NODES`].
pub(crate) fn cluster(
    program: &Program,
    nodes: u8,
    options: &BTreeMap<String, String>,
) -> Result<Box<dyn System>, TargetError> {
    let declaration = program.declaration()?;
    let operations = declaration.operations();
    if operations.len() > MAX_OPERATIONS {
        return Err(format!(
            "the Go program declares {} operations: expected at most {MAX_OPERATIONS}",
            operations.len()
        )
        .into());
    }

    let options: String = options
        .iter()
        .map(|(name, value)| format!("{name}={value}\n"))
        .collect();

    // `Cluster::new` reports an invalid node count.
    let mut started = Vec::new();
    if NODES.contains(&nodes) {
        for id in (0..nodes).map(NodeId) {
            started.push(start(program, id, nodes, &options)?);
        }
    }

    if let Some(first) = started.first_mut() {
        check(&mut first.machine)?;
    }

    let slots = started.into_iter().map(|started| Slot {
        first: Some(started),
        restarted: None,
        crashes: Crashes::default(),
    });
    let machines = Machines {
        program: program.clone(),
        options,
        slots: RefCell::new(slots.collect()),
        operations: operations.clone(),
    };

    let faults = Faults::foreign(declaration.has_slow_disks);
    let system = GoSystem::new(nodes, machines, operations, faults)?;
    Ok(Box::new(system))
}

/// Starts a new node, and saves its state.
fn start(program: &Program, id: NodeId, nodes: u8, options: &str) -> Result<Started, String> {
    let mut machine = Machine::new(program, seed(id, 0))?;
    let started = machine.call(Call::Start {
        node: id.0,
        nodes,
        restarted: false,
        pieces: &[options.as_bytes()],
    });
    let accepts = started.map_err(|ended| find_mistake(&ended).unwrap_or(ended))?;
    let records = machine.take_records();

    machine.save()?;
    Ok(Started {
        machine,
        records,
        accepts,
    })
}

/// Checks that a node behaves identically after its state is restored. What must be saved depends
/// on the Go runtime.
fn check(machine: &mut Machine) -> Result<(), String> {
    let mut run = || -> Result<_, String> {
        machine.restore()?;
        // If the program terminates here, it will do so in executions as well, which report it
        // better.
        let ended = [Call::Tick, Call::Timeout]
            .into_iter()
            .find_map(|call| machine.call(call).err());
        Ok((
            ended,
            machine.take_records(),
            machine.now(),
            machine.digest(),
        ))
    };

    let first = run()?;
    if run()? == first {
        return Ok(());
    }

    let message = "the program behaves differently after its state is restored, so modelfuzz does \
                   not support this version of Go: build the program with Go 1.27";
    Err(message.to_owned())
}

// A failure to manage a machine is not the program's fault. These methods therefore panic rather
// than terminate the node, and the command exits with an internal error: see `GoNode::hooks`.
impl Machines {
    /// Resets a node to its initial state.
    pub(crate) fn first(&self, id: NodeId) -> Started {
        let slot = &mut self.slots.borrow_mut()[id.index()];
        slot.crashes = Crashes::default();

        let mut started = slot
            .first
            .take()
            .expect("the previous node has returned its machine");
        started
            .machine
            .restore()
            .expect("failed to restore node memory");
        started
    }

    /// Restarts a node from its disk, and also returns the result of the start call. A machine can
    /// be reused even if its program terminated.
    pub(crate) fn restart(
        &self,
        id: NodeId,
        nodes: u8,
        disk: &Disk,
    ) -> Result<(Machine, Result<u32, String>), String> {
        let slot = &mut self.slots.borrow_mut()[id.index()];
        let mut machine = match slot.restarted.take() {
            Some(mut machine) => {
                machine.restore().expect("failed to restore node memory");
                machine
            }
            None => {
                // All later restarts reuse this machine, so its seed must not depend on the
                // execution.
                let (store, instance) = Machine::allocate(&self.program, seed(id, 1))
                    .expect("failed to allocate another machine");
                let mut machine = Machine::initialize(&self.program, store, instance)?;
                machine.save().expect("failed to save node memory");
                machine
            }
        };

        // The clock continues from the crash, and every restart uses a different seed.
        let Crashes { count, time } = slot.crashes;
        machine.prepare_restart(time, seed(id, count));

        let mut pieces = vec![self.options.as_bytes()];
        pieces.extend(disk.0.iter().map(|record| &record[..]));
        let result = machine.call(Call::Start {
            node: id.0,
            nodes,
            restarted: true,
            pieces: &pieces,
        });
        Ok((machine, result))
    }

    /// Returns the machine that a node was running at a snapshot, restored to that snapshot.
    pub(crate) fn restore(&self, id: NodeId, saved: &SavedMachine) -> Running {
        let slot = &mut self.slots.borrow_mut()[id.index()];
        let (running, snapshot) = match saved {
            SavedMachine::First(snapshot) => (slot.first.take().map(Running::First), snapshot),
            SavedMachine::Restarted(snapshot) => {
                (slot.restarted.take().map(Running::Restarted), snapshot)
            }
            SavedMachine::Nothing => return Running::Nothing,
        };

        let mut running = running.expect("the previous node has returned its machine");
        let machine = running.machine().expect("the program has started");
        machine
            .restore_snapshot(snapshot)
            .expect("failed to restore node memory");
        running
    }

    /// Returns each node's crash history.
    pub(crate) fn crashes(&self) -> Vec<Crashes> {
        self.slots
            .borrow()
            .iter()
            .map(|slot| slot.crashes)
            .collect()
    }

    /// Replaces each node's crash history.
    pub(crate) fn set_crashes(&self, crashes: &[Crashes]) {
        for (slot, crashes) in self.slots.borrow_mut().iter_mut().zip(crashes) {
            slot.crashes = *crashes;
        }
    }

    /// Keeps a crashed node's machine for the next start.
    pub(crate) fn keep(&self, id: NodeId, running: Running) {
        let slot = &mut self.slots.borrow_mut()[id.index()];
        slot.crashes.count += 1;

        match running {
            Running::First(started) => {
                slot.crashes.time = started.machine.now();
                slot.first = Some(started);
            }
            Running::Restarted(machine) => {
                slot.crashes.time = machine.now();
                slot.restarted = Some(machine);
            }
            Running::Nothing => {}
        }
    }
}

/// Returns a node's random seed after the given number of crashes.
fn seed(id: NodeId, crashes: u64) -> u64 {
    u64::from(id.0) << 32 | crashes
}

/// A running node's machine.
pub(crate) enum Running {
    First(Started),
    Restarted(Machine),
    /// The program could not start.
    Nothing,
}

impl Running {
    /// Returns the machine, unless the program could not start.
    pub(crate) fn machine(&mut self) -> Option<&mut Machine> {
        match self {
            Running::First(started) => Some(&mut started.machine),
            Running::Restarted(machine) => Some(machine),
            Running::Nothing => None,
        }
    }

    /// Returns the current state for [`Machines::restore`].
    pub(crate) fn save(&mut self) -> SavedMachine {
        let saved = match self {
            Running::First(started) => started.machine.snapshot().map(SavedMachine::First),
            Running::Restarted(machine) => machine.snapshot().map(SavedMachine::Restarted),
            Running::Nothing => Ok(SavedMachine::Nothing),
        };
        saved.expect("failed to list dirty pages")
    }
}

/// The state of [`Running`] at a snapshot.
pub(crate) enum SavedMachine {
    First(Snapshot),
    Restarted(Snapshot),
    Nothing,
}

//! The simulated disk of a node.

use std::any::Any;
use std::cell::OnceCell;
use std::collections::VecDeque;

use super::Node;

/// A node that has a disk, which it reaches through [`Context::disk`](super::Context::disk).
///
/// ```ignore
/// impl Persistent for Replica {
///     type Durable = Vec<Entry>;
/// }
/// ```
pub trait Persistent: Node {
    /// The state that survives a crash.
    type Durable: Durable;
}

/// The contents of a node's disk.
///
/// Three implementations are provided: `()` stores nothing, `Option<T>` keeps the last write, and
/// `Vec<T>` appends every write.
pub trait Durable: Default + 'static {
    /// One write to the disk.
    type Write;

    /// Applies a write to the contents.
    fn apply(&mut self, write: &Self::Write);
}

impl Durable for () {
    type Write = ();

    fn apply(&mut self, (): &()) {}
}

impl<T: Clone + 'static> Durable for Option<T> {
    type Write = T;

    fn apply(&mut self, write: &T) {
        *self = Some(write.clone());
    }
}

impl<T: Clone + 'static> Durable for Vec<T> {
    type Write = T;

    fn apply(&mut self, write: &T) {
        self.push(write.clone());
    }
}

/// A simulated disk. A crash may lose all writes since the last sync.
///
/// ```
/// # mod modelfuzz {
/// #     pub use modelfuzz_simulator::{Disk, Durable};
/// # }
/// use modelfuzz::{Disk, Durable};
///
/// #[derive(Default)]
/// struct Term(u64);
///
/// impl Durable for Term {
///     type Write = u64;
///
///     fn apply(&mut self, term: &u64) {
///         self.0 = *term;
///     }
/// }
///
/// let mut disk: Disk<Term> = Disk::default();
/// disk.write(7);
/// assert_eq!(disk.contents().0, 0);
/// disk.sync();
/// assert_eq!(disk.contents().0, 7);
/// ```
#[derive(Clone, Debug)]
pub struct Disk<D: Durable> {
    synced: D,
    durable_writes: u64,
    unsynced: VecDeque<D::Write>,
    /// The value of [`Disk::writes`] after each step whose writes are pending, if the disk is slow.
    step_ends: VecDeque<u64>,
}

// Deriving this would require the write type to implement `Default`.
impl<D: Durable> Default for Disk<D> {
    fn default() -> Disk<D> {
        Disk {
            synced: D::default(),
            durable_writes: 0,
            unsynced: VecDeque::new(),
            step_ends: VecDeque::new(),
        }
    }
}

impl<D: Durable> Disk<D> {
    /// Buffers a write, which becomes durable at the next sync.
    pub fn write(&mut self, write: D::Write) {
        self.unsynced.push_back(write);
    }

    /// Makes all writes durable.
    pub fn sync(&mut self) {
        self.sync_up_to(self.writes());
    }

    fn sync_up_to(&mut self, writes: u64) {
        let count = (writes - self.durable_writes) as usize;
        for write in self.unsynced.drain(..count) {
            self.synced.apply(&write);
        }

        self.durable_writes = writes;
        self.step_ends.retain(|end| *end > writes);
    }

    /// Returns the number of writes so far, without those that a crash has lost.
    ///
    /// Writes become durable in order. To wait for a write on a slow disk, note this number after it, and
    /// compare it with [`Disk::durable_writes`] in [`Node::synced`].
    pub fn writes(&self) -> u64 {
        self.durable_writes + self.unsynced.len() as u64
    }

    /// Returns the number of writes that are durable.
    pub fn durable_writes(&self) -> u64 {
        self.durable_writes
    }

    /// Returns whether there are unsynced writes.
    pub fn is_dirty(&self) -> bool {
        !self.unsynced.is_empty()
    }

    /// Discards all writes since the last sync.
    pub fn lose_unsynced(&mut self) {
        self.unsynced.clear();
        self.step_ends.clear();
    }

    /// Returns the durable contents, which exclude unsynced writes.
    pub fn contents(&self) -> &D {
        &self.synced
    }
}

/// The disk of a machine, whose node need not be [`Persistent`]. It is created on first use, when its
/// type is known.
#[derive(Default)]
pub(crate) struct DiskSlot(OnceCell<Box<dyn AnyDisk>>);

/// What the cluster does with a disk of any type.
trait AnyDisk: Any {
    fn writes(&self) -> u64;
    fn durable_writes(&self) -> u64;
    fn end_step(&mut self);
    fn sync_oldest_step(&mut self);
    fn sync(&mut self);
    fn lose_unsynced(&mut self);
}

impl<D: Durable> AnyDisk for Disk<D> {
    fn writes(&self) -> u64 {
        self.writes()
    }

    fn durable_writes(&self) -> u64 {
        self.durable_writes
    }

    fn end_step(&mut self) {
        let previous = self.step_ends.back().unwrap_or(&self.durable_writes);
        if self.writes() > *previous {
            self.step_ends.push_back(self.writes());
        }
    }

    fn sync_oldest_step(&mut self) {
        let end = self.step_ends.front().copied();
        self.sync_up_to(end.unwrap_or(self.writes()));
    }

    fn sync(&mut self) {
        self.sync();
    }

    fn lose_unsynced(&mut self) {
        self.lose_unsynced();
    }
}

impl DiskSlot {
    pub(crate) fn get<D: Durable>(&self) -> &Disk<D> {
        let disk: &dyn Any = &**self.0.get_or_init(|| Box::<Disk<D>>::default());
        disk.downcast_ref().expect("a node has one type of disk")
    }

    pub(crate) fn get_mut<D: Durable>(&mut self) -> &mut Disk<D> {
        self.0.get_or_init(|| Box::<Disk<D>>::default());
        let disk: &mut dyn Any = &mut **self.0.get_mut().expect("the disk has been created");
        disk.downcast_mut().expect("a node has one type of disk")
    }

    #[inline]
    pub(crate) fn is_dirty(&self) -> bool {
        self.writes() > self.durable_writes()
    }

    pub(crate) fn writes(&self) -> u64 {
        self.0.get().map_or(0, |disk| disk.writes())
    }

    pub(crate) fn durable_writes(&self) -> u64 {
        self.0.get().map_or(0, |disk| disk.durable_writes())
    }

    /// Lets the writes so far complete before any later ones.
    pub(crate) fn end_step(&mut self) {
        if let Some(disk) = self.0.get_mut() {
            disk.end_step();
        }
    }

    /// Makes the writes up to the oldest [`DiskSlot::end_step`] durable, or all if there is none.
    pub(crate) fn sync_oldest_step(&mut self) {
        if let Some(disk) = self.0.get_mut() {
            disk.sync_oldest_step();
        }
    }

    pub(crate) fn sync(&mut self) {
        if let Some(disk) = self.0.get_mut() {
            disk.sync();
        }
    }

    pub(crate) fn lose_unsynced(&mut self) {
        if let Some(disk) = self.0.get_mut() {
            disk.lose_unsynced();
        }
    }
}

//! Sends a disk between the controller and a loader, as a delta against the previous transfer.
//!
//! ```
//! use modelfuzz_disk::{Disk, Kind, Transfer};
//!
//! let (mut sender, mut receiver) = (Transfer::default(), Transfer::default());
//! let mut disk = Disk::default();
//! disk.create(None, Kind::file(), 0o644);
//!
//! for part in sender.send(&disk) {
//!     receiver.receive(part).expect("the part is valid");
//! }
//! assert_eq!(receiver.disk(), &disk);
//! ```
//!
//! In-memory files are never sent, so they are lost on every crash.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;

use super::content::{Page, Piece};
use super::shared_map::{Group, SharedMap};
use super::strict::SyncedDirectory;
use super::tree::Tree;
use super::unsynced::{Entry, Unsynced};
use super::{Change, Content, Disk, Inode, Kind};
use crate::encoding::{Encode, encode_struct};

/// The maximum number of pages per part. The loader's heap never shrinks, so a frame must not hold
/// a whole disk.
const PAGES_PER_PART: usize = 30;

/// The tag for a value that is new to the receiver. Lower tags select a known value.
const NEW: u8 = 2;

/// One part of a disk, sent in its own frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskPart {
    pages: Vec<Page>,
    /// The delta, excluding page contents. Present only in the last part.
    difference: Option<Vec<u8>>,
}

encode_struct!(DiskPart { pages, difference });

/// The state of one side of a connection.
#[derive(Clone, Debug, Default)]
pub struct Transfer {
    disk: Disk,
    /// The pages of the next disk that have already arrived.
    pages: Vec<Page>,
}

impl Transfer {
    /// Returns the disk that was last sent or received, which both sides hold.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Returns the parts to send to the other side, in order.
    pub fn send(&mut self, disk: &Disk) -> Vec<DiskPart> {
        let mut writer = Writer::default();
        writer.disk(disk, &self.disk);
        self.disk.load(disk);

        let mut parts = Vec::new();
        let mut pages = writer.pages.into_iter();
        while pages.len() > PAGES_PER_PART {
            parts.push(DiskPart {
                pages: pages.by_ref().take(PAGES_PER_PART).collect(),
                difference: None,
            });
        }
        parts.push(DiskPart {
            pages: pages.collect(),
            difference: Some(writer.bytes),
        });
        parts
    }

    /// Accepts a part. Returns whether the disk is complete, or `None` if the part is invalid.
    pub fn receive(&mut self, part: DiskPart) -> Option<bool> {
        self.pages.extend(part.pages);
        let Some(bytes) = &part.difference else {
            return Some(false);
        };

        let pages = core::mem::take(&mut self.pages);
        self.disk = Reader { bytes, pages }.disk(&self.disk)?;
        Some(true)
    }
}

/// The versions of a value that both sides have.
type Known<'a, T> = [Option<&'a T>; 2];

/// Narrows the known versions of a value to one of its components.
fn select<'a, T, U>(known: Known<'a, T>, part: impl Fn(&'a T) -> Option<&'a U>) -> Known<'a, U> {
    known.map(|value| part(value?))
}

/// A value that can be delta-encoded against its known versions. Shared values are compared by
/// address, so the unchanged parts of a disk cost nothing.
trait Difference: Clone + Eq {
    fn write(&self, known: Known<'_, Self>, writer: &mut Writer);

    fn read(known: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self>;
}

#[derive(Default)]
struct Writer {
    bytes: Vec<u8>,
    pages: Vec<Page>,
    /// Page indices keyed by address, so that page sharing is preserved at the receiver.
    indexes: BTreeMap<*const Vec<u8>, usize>,
}

impl Writer {
    fn whole(&mut self, value: &impl Encode) {
        value.encode(&mut self.bytes);
    }

    fn difference<T: Difference>(&mut self, value: &T, known: Known<'_, T>) {
        if let Some(index) = known.iter().position(|known| *known == Some(value)) {
            return self.bytes.push(index as u8);
        }
        self.bytes.push(NEW);
        value.write(known, self);
    }

    fn disk(&mut self, disk: &Disk, old: &Disk) {
        self.whole(&old.unsynced.next_number);

        let (durable, current) = (&disk.durable.inodes, &disk.current.inodes);
        self.difference(
            durable,
            [Some(&old.durable.inodes), Some(&old.current.inodes)],
        );
        self.difference(current, [Some(&old.current.inodes), Some(durable)]);

        self.difference(&disk.unsynced.entries, [Some(&old.unsynced.entries), None]);
        self.difference(&disk.unsynced.writes, [Some(&old.unsynced.writes), None]);
        self.whole(&disk.unsynced.journal_start);
        self.whole(&disk.unsynced.next_number);

        self.difference(
            &disk.synced_directories,
            [Some(&old.synced_directories), None],
        );
        self.whole(&disk.next_inode);
        self.whole(&disk.now);
        self.whole(&disk.wall_clock);
    }
}

struct Reader<'a> {
    bytes: &'a [u8],
    pages: Vec<Page>,
}

impl Reader<'_> {
    fn whole<T: Encode>(&mut self) -> Option<T> {
        T::decode(&mut self.bytes)
    }

    fn difference<T: Difference>(&mut self, known: Known<'_, T>) -> Option<T> {
        match self.whole()? {
            NEW => T::read(known, self),
            index => known.get(usize::from(index))?.cloned(),
        }
    }

    fn disk(&mut self, old: &Disk) -> Option<Disk> {
        // A delta against a different disk would silently corrupt files.
        if self.whole::<u64>()? != old.unsynced.next_number {
            return None;
        }

        let durable = self.difference([Some(&old.durable.inodes), Some(&old.current.inodes)])?;
        let current = self.difference([Some(&old.current.inodes), Some(&durable)])?;
        Some(Disk {
            durable: Tree { inodes: durable },
            current: Tree { inodes: current },
            unsynced: Unsynced {
                entries: self.difference([Some(&old.unsynced.entries), None])?,
                writes: self.difference([Some(&old.unsynced.writes), None])?,
                journal_start: self.whole()?,
                next_number: self.whole()?,
            },
            synced_directories: self.difference([Some(&old.synced_directories), None])?,
            next_inode: self.whole()?,
            now: self.whole()?,
            wall_clock: self.whole()?,
            memory: old.memory.clone(),
        })
    }
}

impl Difference for Page {
    fn write(&self, _: Known<'_, Self>, writer: &mut Writer) {
        let next = writer.pages.len();
        let index = *writer.indexes.entry(Rc::as_ptr(self)).or_insert(next);
        if index == next {
            writer.pages.push(self.clone());
        }
        writer.whole(&index);
    }

    fn read(_: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        let index: usize = reader.whole()?;
        reader.pages.get(index).cloned()
    }
}

/// A small value that is sent in full whenever it changes.
trait Small: Encode + Clone + Eq {}

impl Small for Rc<Vec<u64>> {}
impl Small for SyncedDirectory {}

impl<T: Small> Difference for T {
    fn write(&self, _: Known<'_, Self>, writer: &mut Writer) {
        writer.whole(self);
    }

    fn read(_: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        reader.whole()
    }
}

impl<V: Difference> Difference for Group<V> {
    fn write(&self, known: Known<'_, Self>, writer: &mut Writer) {
        writer.whole(&self.len());
        for (key, value) in self.iter() {
            writer.whole(key);
            writer.difference(value, select(known, |group| group.get(key)));
        }
    }

    fn read(known: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        let mut group = BTreeMap::new();
        for _ in 0..reader.whole::<usize>()? {
            let key = reader.whole()?;
            let value = reader.difference(select(known, |group| group.get(&key)))?;
            group.insert(key, value);
        }
        Some(Rc::new(group))
    }
}

impl<V: Difference> Difference for SharedMap<V> {
    fn write(&self, known: Known<'_, Self>, writer: &mut Writer) {
        self.0.write(select(known, |map| Some(&map.0)), writer);
    }

    fn read(known: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        Group::read(select(known, |map| Some(&map.0)), reader).map(SharedMap)
    }
}

fn pages_of(inode: &Rc<Inode>) -> Option<&SharedMap<Page>> {
    match &inode.kind {
        Kind::File { content } => Some(&content.pages),
        _ => None,
    }
}

/// A file's pages follow its inode.
impl Difference for Rc<Inode> {
    fn write(&self, known: Known<'_, Self>, writer: &mut Writer) {
        let Kind::File { content } = &self.kind else {
            return writer.whole(self);
        };

        let kind = Kind::file();
        writer.whole(&Inode { kind, ..**self });
        writer.whole(&content.size);
        writer.difference(&content.pages, select(known, pages_of));
    }

    fn read(known: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        let mut inode: Inode = reader.whole()?;
        if let Kind::File { content } = &mut inode.kind {
            *content = Content {
                size: reader.whole()?,
                pages: reader.difference(select(known, pages_of))?,
            };
        }
        Some(Rc::new(inode))
    }
}

/// A write's pieces follow its change record.
impl Difference for Rc<Entry> {
    fn write(&self, _: Known<'_, Self>, writer: &mut Writer) {
        writer.whole(&[self.time, self.wall_clock]);
        let Change::Write { inode, pieces } = &self.change else {
            return writer.whole(&self.change);
        };

        writer.whole(&Change::Write {
            inode: *inode,
            pieces: Vec::new(),
        });
        writer.whole(&pieces.len());
        for piece in pieces {
            writer.whole(&[piece.offset, piece.length]);
            writer.whole(&piece.bytes.is_some());
            if let Some(bytes) = &piece.bytes {
                bytes.write([None, None], writer);
            }
        }
    }

    fn read(_: Known<'_, Self>, reader: &mut Reader<'_>) -> Option<Self> {
        let [time, wall_clock] = reader.whole::<[i64; 2]>()?;
        let mut change = reader.whole()?;

        if let Change::Write { pieces, .. } = &mut change {
            for _ in 0..reader.whole::<usize>()? {
                let [offset, length] = reader.whole::<[u64; 2]>()?;
                let mut bytes = None;
                if reader.whole()? {
                    bytes = Some(Page::read([None, None], reader)?);
                }
                pieces.push(Piece {
                    offset,
                    length,
                    bytes,
                });
            }
        }
        Some(Rc::new(Entry {
            change,
            time,
            wall_clock,
        }))
    }
}

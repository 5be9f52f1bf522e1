//! A point-in-time file system tree, and the changes that can be applied to it.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;

use super::shared_map::SharedMap;
use super::{Content, Piece};
use crate::encoding::{encode_enum, encode_struct};

/// An inode number. Numbers are never reused.
pub type InodeId = u32;

/// The node's data directory and initial working directory, visible as `/node`.
pub const HOME: InodeId = 1;

/// The `/tmp` directory.
pub const TEMPORARY: InodeId = 2;

/// The `/run` directory. This inode and all higher-numbered ones are in memory.
pub const RUN: InodeId = 1 << 30;

/// The `/dev/shm` directory.
pub const SHARED_MEMORY: InodeId = RUN + 1;

/// The directories that a server can write to.
pub const ROOTS: [(&[u8], InodeId); 4] = [
    (b"/node", HOME),
    (b"/tmp", TEMPORARY),
    (b"/run", RUN),
    (b"/dev/shm", SHARED_MEMORY),
];

/// A file, directory or symbolic link, independent of its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inode {
    /// The file type and its associated data.
    pub kind: Kind,
    /// The permissions, as for `chmod`.
    pub mode: u32,
    /// The hard link count.
    pub links: u32,
    /// The wall-clock modification time, in nanoseconds since the Unix epoch.
    pub modified: i64,
    /// Whether the inode has changed since [`Disk::finish_setup`](super::Disk::finish_setup).
    pub has_changed: bool,
}

/// The kind of an [`Inode`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are self-explanatory")]
pub enum Kind {
    File {
        content: Content,
    },
    Directory {
        parent: InodeId,
        entries: BTreeMap<Vec<u8>, InodeId>,
    },
    Link {
        target: Vec<u8>,
    },
    Socket,
    Pipe,
}

impl Kind {
    /// Returns an empty file.
    pub fn file() -> Kind {
        Kind::File {
            content: Content::default(),
        }
    }

    /// Returns an empty directory.
    pub fn directory(parent: InodeId) -> Kind {
        Kind::Directory {
            parent,
            entries: BTreeMap::new(),
        }
    }
}

/// A directory entry, which need not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// The parent directory.
    pub directory: InodeId,
    /// The file name within that directory.
    pub text: Vec<u8>,
}

/// An atomic change that the caller has already validated.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the fields mirror the system call arguments")]
pub enum Change {
    /// Creates an inode. A temporary file has no name.
    Create {
        inode: InodeId,
        name: Option<Name>,
        kind: Kind,
        mode: u32,
    },
    Link {
        inode: InodeId,
        name: Name,
    },
    Remove {
        name: Name,
    },
    /// Renames an entry. If `to` exists, it is either replaced or exchanged with `from`.
    Rename {
        from: Name,
        to: Name,
        exchanges: bool,
    },
    SetMode {
        inode: InodeId,
        mode: u32,
    },
    SetTime {
        inode: InodeId,
        time: i64,
    },
    Resize {
        inode: InodeId,
        size: u64,
    },
    Write {
        inode: InodeId,
        pieces: Vec<Piece>,
    },
}

impl Change {
    /// Returns one of the inodes that change.
    pub(super) fn inode(&self) -> InodeId {
        match self {
            Change::Remove { name } | Change::Rename { from: name, .. } => name.directory,
            Change::Create { inode, .. }
            | Change::Link { inode, .. }
            | Change::SetMode { inode, .. }
            | Change::SetTime { inode, .. }
            | Change::Resize { inode, .. }
            | Change::Write { inode, .. } => *inode,
        }
    }
}

/// All inodes of a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tree {
    pub inodes: SharedMap<Rc<Inode>>,
}

impl Tree {
    /// Creates a tree of empty root directories with the given inode numbers and modes.
    pub(super) fn new(roots: [(InodeId, u32); 2], time: i64) -> Tree {
        let mut inodes = SharedMap::default();
        for (id, mode) in roots {
            let root = Inode {
                kind: Kind::directory(id),
                mode,
                links: 1,
                modified: time,
                has_changed: false,
            };
            inodes.insert(id.into(), Rc::new(root));
        }
        Tree { inodes }
    }

    pub(super) fn get(&self, id: InodeId) -> Option<&Inode> {
        self.inodes.get(id.into()).map(Rc::as_ref)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = InodeId> {
        self.inodes.iter_from(0).map(|(id, _)| id as InodeId)
    }

    /// Marks all inodes as unmodified.
    pub(super) fn forget_changes(&mut self) {
        for id in Vec::from_iter(self.ids()) {
            self.change(id).has_changed = false;
        }
    }

    /// Applies a change made at the given wall-clock time.
    pub(super) fn apply(&mut self, change: &Change, time: i64) {
        match change {
            Change::Create {
                inode,
                name,
                kind,
                mode,
            } => {
                let new = Inode {
                    kind: kind.clone(),
                    mode: *mode,
                    links: 0,
                    modified: time,
                    has_changed: true,
                };
                self.inodes.insert((*inode).into(), Rc::new(new));
                if let Some(name) = name {
                    self.link(name, *inode, time);
                }
            }
            Change::Link { inode, name } => self.link(name, *inode, time),
            Change::Remove { name } => {
                self.unlink(name, time);
            }
            Change::Rename {
                from,
                to,
                exchanges,
            } => {
                let moved = self.unlink(from, time).expect("the old name exists");
                let replaced = self.unlink(to, time);
                self.link(to, moved, time);
                if *exchanges {
                    self.link(from, replaced.expect("both names exist"), time);
                }
            }
            Change::SetMode { inode, mode } => self.change(*inode).mode = *mode,
            Change::SetTime { inode, time } => self.change(*inode).modified = *time,
            Change::Resize { inode, size } => self.change_content(*inode, time).resize(*size),
            Change::Write { inode, pieces } => {
                let content = self.change_content(*inode, time);
                for piece in pieces {
                    content.write(piece);
                }
            }
        }
    }

    fn change(&mut self, id: InodeId) -> &mut Inode {
        let inode = self.inodes.get_mut(id.into());
        let inode = Rc::make_mut(inode.expect("a changed inode exists"));
        inode.has_changed = true;
        inode
    }

    pub(super) fn change_content(&mut self, id: InodeId, time: i64) -> &mut Content {
        let inode = self.change(id);
        inode.modified = time;
        match &mut inode.kind {
            Kind::File { content } => content,
            _ => panic!("only files have content"),
        }
    }

    fn change_entries(&mut self, id: InodeId, time: i64) -> &mut BTreeMap<Vec<u8>, InodeId> {
        let inode = self.change(id);
        inode.modified = time;
        match &mut inode.kind {
            Kind::Directory { entries, .. } => entries,
            _ => panic!("only directories have entries"),
        }
    }

    fn link(&mut self, name: &Name, id: InodeId, time: i64) {
        self.change_entries(name.directory, time)
            .insert(name.text.clone(), id);

        let inode = self.change(id);
        inode.links += 1;
        if let Kind::Directory { parent, .. } = &mut inode.kind {
            *parent = name.directory;
        }
    }

    fn unlink(&mut self, name: &Name, time: i64) -> Option<InodeId> {
        let id = self
            .change_entries(name.directory, time)
            .remove(&name.text)?;
        self.change(id).links -= 1;
        Some(id)
    }
}

encode_struct!(Inode {
    kind,
    mode,
    links,
    modified,
    has_changed
});
encode_struct!(Name { directory, text });

encode_enum!(Kind {
    0 => File { content },
    1 => Directory { parent, entries },
    2 => Link { target },
    3 => Socket {},
    4 => Pipe {},
});

encode_enum!(Change {
    0 => Create { inode, name, kind, mode },
    1 => Link { inode, name },
    2 => Remove { name },
    3 => Rename { from, to, exchanges },
    4 => SetMode { inode, mode },
    5 => SetTime { inode, time },
    6 => Resize { inode, size },
    7 => Write { inode, pieces },
});

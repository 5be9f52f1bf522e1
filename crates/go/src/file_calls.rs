//! The functions of WASI for files.
//!
//! Parameters whose names end with `_to` are addresses for results in the memory of the program.

use std::num::TryFromIntError;

use wasmtime::{Error, Linker, Result};

use crate::descriptors::{Errno, Flags, ROOT};
use crate::files::Item;
use crate::world::{Caller, OUTPUTS, WASI, World, parts, put, put_length, slice, word};

// Constants of WASI.
const FILETYPE_DIRECTORY: u8 = 3;
const FILETYPE_REGULAR_FILE: u8 = 4;
const RIGHTS_READ: u64 = 1 << 1;
const RIGHTS_WRITE: u64 = 1 << 6;
const OFLAGS_CREAT: u32 = 1;
const OFLAGS_DIRECTORY: u32 = 1 << 1;
const OFLAGS_EXCL: u32 = 1 << 2;
const OFLAGS_TRUNC: u32 = 1 << 3;
const FDFLAGS_APPEND: u32 = 1;
const FDFLAGS_DSYNC: u32 = 1 << 1;
const FDFLAGS_SYNC: u32 = 1 << 4;

/// The reason why a call does not succeed.
enum CallError {
    /// The program gets an error number.
    Errno(Errno),
    /// The program ends, because it passed an invalid address.
    Trap(Error),
}

impl From<Errno> for CallError {
    fn from(errno: Errno) -> CallError {
        CallError::Errno(errno)
    }
}

impl From<Error> for CallError {
    fn from(error: Error) -> CallError {
        CallError::Trap(error)
    }
}

impl From<TryFromIntError> for CallError {
    fn from(_: TryFromIntError) -> CallError {
        CallError::Errno(Errno::Invalid)
    }
}

pub(crate) fn define(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(WASI, "fd_prestat_get", fd_prestat_get)?;
    linker.func_wrap(WASI, "fd_prestat_dir_name", fd_prestat_dir_name)?;
    linker.func_wrap(WASI, "fd_readdir", fd_readdir)?;
    linker.func_wrap(WASI, "path_open", path_open)?;
    linker.func_wrap(WASI, "path_create_directory", path_create_directory)?;
    linker.func_wrap(WASI, "path_unlink_file", path_unlink_file)?;
    linker.func_wrap(WASI, "path_remove_directory", path_remove_directory)?;
    linker.func_wrap(WASI, "path_rename", path_rename)?;
    linker.func_wrap(WASI, "fd_fdstat_get", fd_fdstat_get)?;
    linker.func_wrap(WASI, "fd_filestat_get", fd_filestat_get)?;
    linker.func_wrap(WASI, "path_filestat_get", path_filestat_get)?;
    linker.func_wrap(WASI, "fd_read", fd_read)?;
    linker.func_wrap(WASI, "fd_pread", fd_pread)?;
    linker.func_wrap(WASI, "fd_write", fd_write)?;
    linker.func_wrap(WASI, "fd_pwrite", fd_pwrite)?;
    linker.func_wrap(WASI, "fd_seek", fd_seek)?;
    linker.func_wrap(WASI, "fd_filestat_set_size", fd_filestat_set_size)?;
    linker.func_wrap(WASI, "fd_sync", fd_sync)?;
    linker.func_wrap(WASI, "fd_close", fd_close)?;
    linker.func_wrap(WASI, "fd_fdstat_set_flags", |_: u32, _: u32| 0)?;
    Ok(())
}

/// Carries out a call and returns its error number, or 0.
fn call(
    mut caller: Caller<'_>,
    act: impl FnOnce(&mut [u8], &mut World) -> Result<(), CallError>,
) -> Result<i32> {
    let (memory, world) = parts(&mut caller)?;
    let result = act(memory, world);
    world.record_changes();

    match result {
        Ok(()) => Ok(0),
        Err(CallError::Errno(errno)) => Ok(errno as i32),
        Err(CallError::Trap(error)) => Err(error),
    }
}

/// Describes the only folder that is open at the start. The result has two 32-bit fields: the kind
/// 0 for a folder, and the length 1 of the name `/`.
fn fd_prestat_get(caller: Caller<'_>, fd: u32, stat_to: u32) -> Result<i32> {
    call(caller, |memory, _| match fd {
        ROOT => Ok(put(memory, stat_to, &[0, 0, 0, 0, 1, 0, 0, 0])?),
        _ => Err(Errno::BadDescriptor.into()),
    })
}

fn fd_prestat_dir_name(caller: Caller<'_>, _fd: u32, name_to: u32, _size: u32) -> Result<i32> {
    call(caller, |memory, _| Ok(put(memory, name_to, b"/")?))
}

/// Lists the items of a folder whose number is greater than `after`.
fn fd_readdir(
    caller: Caller<'_>,
    fd: u32,
    list_to: u32,
    capacity: u32,
    after: u64,
    length_to: u32,
) -> Result<i32> {
    call(caller, |memory, world| {
        let (Item::Folder(_), path) = world.disk.item(fd)? else {
            return Err(Errno::NotFolder.into());
        };

        // Unlike positions, the numbers of items do not change when other files are deleted.
        let mut items: Vec<_> = world.disk.files.list(path).collect();
        items.retain(|(_, item)| item.number() > after);
        items.sort_by_key(|(_, item)| item.number());

        let mut list = Vec::new();
        for (name, item) in items {
            // The number is both the place to continue and the inode.
            list.extend(item.number().to_le_bytes());
            list.extend(item.number().to_le_bytes());
            list.extend(u32::try_from(name.len())?.to_le_bytes());
            list.extend([file_type(item), 0, 0, 0]);
            list.extend(name);
        }

        // WASI cuts the last entry. A full buffer tells the program to call again.
        list.truncate(capacity as usize);

        put(memory, list_to, &list)?;
        Ok(put_length(memory, length_to, list.len())?)
    })
}

#[expect(clippy::too_many_arguments, reason = "WASI defines the parameters")]
fn path_open(
    caller: Caller<'_>,
    folder: u32,
    _lookup_flags: u32,
    name: u32,
    length: u32,
    open_flags: u32,
    rights: u64,
    _inherited_rights: u64,
    fd_flags: u32,
    fd_to: u32,
) -> Result<i32> {
    let flags = Flags {
        read: rights & RIGHTS_READ != 0,
        write: rights & RIGHTS_WRITE != 0,
        create: open_flags & OFLAGS_CREAT != 0,
        directory: open_flags & OFLAGS_DIRECTORY != 0,
        exclusive: open_flags & OFLAGS_EXCL != 0,
        truncate: open_flags & OFLAGS_TRUNC != 0,
        append: fd_flags & FDFLAGS_APPEND != 0,
        sync: fd_flags & (FDFLAGS_DSYNC | FDFLAGS_SYNC) != 0,
    };

    call(caller, |memory, world| {
        let name = slice(memory, name, length)?;
        let fd = world.disk.open(folder, name, flags, world.now)?;
        Ok(put(memory, fd_to, &fd.to_le_bytes())?)
    })
}

fn path_create_directory(caller: Caller<'_>, folder: u32, name: u32, length: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let name = slice(memory, name, length)?;
        Ok(world.disk.create_folder(folder, name)?)
    })
}

fn path_unlink_file(caller: Caller<'_>, folder: u32, name: u32, length: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let name = slice(memory, name, length)?;
        Ok(world.disk.delete(folder, name, false)?)
    })
}

fn path_remove_directory(caller: Caller<'_>, folder: u32, name: u32, length: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let name = slice(memory, name, length)?;
        Ok(world.disk.delete(folder, name, true)?)
    })
}

fn path_rename(
    caller: Caller<'_>,
    folder: u32,
    name: u32,
    length: u32,
    new_folder: u32,
    new_name: u32,
    new_length: u32,
) -> Result<i32> {
    call(caller, |memory, world| {
        let new_name = slice(memory, new_name, new_length)?.to_vec();
        let name = slice(memory, name, length)?;
        Ok(world.disk.rename(folder, name, new_folder, &new_name)?)
    })
}

fn fd_fdstat_get(caller: Caller<'_>, fd: u32, stat_to: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let (item, _) = world.disk.item(fd)?;
        // The structure `fdstat` has the type and flags in 8 bytes, and then two sets of rights.
        put(memory, stat_to, &[file_type(item), 0, 0, 0, 0, 0, 0, 0])?;

        let all_rights = [0xff; 16];
        Ok(put(memory, stat_to + 8, &all_rights)?)
    })
}

fn fd_filestat_get(caller: Caller<'_>, fd: u32, stat_to: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let (item, _) = world.disk.item(fd)?;
        Ok(put(memory, stat_to, &file_stat(world, item))?)
    })
}

fn path_filestat_get(
    caller: Caller<'_>,
    folder: u32,
    _lookup_flags: u32,
    name: u32,
    length: u32,
    stat_to: u32,
) -> Result<i32> {
    call(caller, |memory, world| {
        let item = world.disk.find(folder, slice(memory, name, length)?)?;
        Ok(put(memory, stat_to, &file_stat(world, item))?)
    })
}

fn fd_read(caller: Caller<'_>, fd: u32, list: u32, count: u32, length_to: u32) -> Result<i32> {
    read(caller, fd, Buffers { list, count }, None, length_to)
}

fn fd_pread(
    caller: Caller<'_>,
    fd: u32,
    list: u32,
    count: u32,
    offset: u64,
    length_to: u32,
) -> Result<i32> {
    read(caller, fd, Buffers { list, count }, Some(offset), length_to)
}

fn fd_write(caller: Caller<'_>, fd: u32, list: u32, count: u32, length_to: u32) -> Result<i32> {
    write(caller, fd, Buffers { list, count }, None, length_to)
}

fn fd_pwrite(
    caller: Caller<'_>,
    fd: u32,
    list: u32,
    count: u32,
    offset: u64,
    length_to: u32,
) -> Result<i32> {
    write(caller, fd, Buffers { list, count }, Some(offset), length_to)
}

fn fd_seek(caller: Caller<'_>, fd: u32, offset: i64, whence: u32, position_to: u32) -> Result<i32> {
    call(caller, |memory, world| {
        let position = world.disk.seek(fd, offset, whence)?;
        Ok(put(memory, position_to, &position.to_le_bytes())?)
    })
}

fn fd_filestat_set_size(caller: Caller<'_>, fd: u32, length: u64) -> Result<i32> {
    call(caller, |_, world| {
        Ok(world.disk.resize(fd, length, world.now)?)
    })
}

fn fd_sync(caller: Caller<'_>, fd: u32) -> Result<i32> {
    call(caller, |_, world| Ok(world.disk.sync(fd)?))
}

fn fd_close(caller: Caller<'_>, fd: u32) -> Result<i32> {
    call(caller, |_, world| Ok(world.disk.close(fd)?))
}

fn file_type(item: Item) -> u8 {
    match item {
        Item::Folder(_) => FILETYPE_DIRECTORY,
        Item::File(_) => FILETYPE_REGULAR_FILE,
    }
}

/// Returns the structure `filestat` of WASI.
fn file_stat(world: &World, item: Item) -> Vec<u8> {
    let (size, changed) = match world.disk.files.file(item.number()) {
        Some(file) => (file.data.len() as u64, file.changed),
        // A folder has no contents.
        None => (0, 0),
    };
    let time = World::date(changed);
    let kind = u64::from(file_type(item));

    // The fields are device, inode, type, links, size and three times.
    let fields = [1, item.number(), kind, 1, size, time, time, time];
    fields.into_iter().flat_map(u64::to_le_bytes).collect()
}

/// The parts of the memory that a call reads or writes.
#[derive(Clone, Copy)]
struct Buffers {
    /// The address of a list with the address and the length of each buffer.
    list: u32,
    count: u32,
}

impl Buffers {
    fn get(self, memory: &mut [u8], index: u32) -> Result<&mut [u8]> {
        // An entry consists of two 32-bit numbers.
        let entry = self.list + 8 * index;
        let address = word(memory, entry)?;
        let length = word(memory, entry + 4)?;
        slice(memory, address, length)
    }
}

/// Reads a file from an offset, or from the position of the descriptor.
fn read(
    caller: Caller<'_>,
    fd: u32,
    buffers: Buffers,
    offset: Option<u64>,
    length_to: u32,
) -> Result<i32> {
    call(caller, |memory, world| {
        let start = offset.map(usize::try_from).transpose()?;

        let mut total = 0;
        for index in 0..buffers.count {
            let offset = start.map(|start| start + total);
            total += world.disk.read(fd, offset, buffers.get(memory, index)?)?;
        }

        Ok(put_length(memory, length_to, total)?)
    })
}

/// Writes to a file or to the output of the program.
fn write(
    caller: Caller<'_>,
    fd: u32,
    buffers: Buffers,
    offset: Option<u64>,
    length_to: u32,
) -> Result<i32> {
    call(caller, |memory, world| {
        let mut data = Vec::new();
        for index in 0..buffers.count {
            data.extend_from_slice(buffers.get(memory, index)?);
        }

        if OUTPUTS.contains(&fd) {
            world.print(&data);
        } else {
            let offset = offset.map(usize::try_from).transpose()?;
            world.disk.write(fd, offset, &data, world.now)?;
        }

        Ok(put_length(memory, length_to, data.len())?)
    })
}

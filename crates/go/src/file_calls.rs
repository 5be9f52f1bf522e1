//! The functions of WASI for files.

use wasmtime::{Caller, Error, Linker, Result};

use crate::descriptors::{Failure, Flags, ROOT};
use crate::files::Item;
use crate::world::{OUTPUTS, WASI, World, parts, put, slice, word};

/// The reason for which a call does not succeed.
enum Problem {
    /// The program gets an error number.
    Failure(Failure),
    /// The program ends, because it passed an invalid address.
    End(Error),
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Problem {
        Problem::Failure(failure)
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Problem {
        Problem::End(error)
    }
}

impl From<std::num::TryFromIntError> for Problem {
    fn from(_: std::num::TryFromIntError) -> Problem {
        Problem::Failure(Failure::Invalid)
    }
}

type Answer = std::result::Result<(), Problem>;

/// Carries out a call and returns its error number, or 0.
fn call(
    mut caller: Caller<'_, World>,
    act: impl FnOnce(&mut [u8], &mut World) -> Answer,
) -> Result<i32> {
    let (memory, world) = parts(&mut caller)?;
    let answer = act(memory, world);
    world.record_changes();
    match answer {
        Ok(()) => Ok(0),
        Err(Problem::Failure(failure)) => Ok(failure as i32),
        Err(Problem::End(error)) => Err(error),
    }
}

/// Defines the functions.
pub fn define(linker: &mut Linker<World>) -> Result<()> {
    define_folders(linker)?;
    define_paths(linker)?;
    define_states(linker)?;
    define_reads(linker)?;
    define_changes(linker)
}

/// Returns the type of a file or folder in WASI, and its number.
fn type_of(item: Item) -> (u8, u64) {
    match item {
        Item::Folder(number) => (3, number),
        Item::File(number) => (4, number),
    }
}

/// Defines the functions that find the folder of the node, and list folders.
fn define_folders(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "fd_prestat_get",
        |caller: Caller<'_, World>, descriptor: u32, at: u32| {
            call(caller, |memory, _| match descriptor {
                ROOT => Ok(put(memory, at, &[0, 0, 0, 0, 1, 0, 0, 0])?),
                _ => Err(Failure::BadDescriptor.into()),
            })
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_prestat_dir_name",
        |caller: Caller<'_, World>, _: u32, at: u32, _: u32| {
            call(caller, |memory, _| Ok(put(memory, at, b"/")?))
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_readdir",
        |caller: Caller<'_, World>,
         descriptor: u32,
         at: u32,
         room: u32,
         after: u64,
         written: u32| {
            call(caller, |memory, world| {
                let mut list = list(world, descriptor, after)?;
                list.truncate(room as usize);
                put(memory, at, &list)?;
                Ok(put(
                    memory,
                    written,
                    &u32::try_from(list.len())?.to_le_bytes(),
                )?)
            })
        },
    )?;
    Ok(())
}

/// Lists the items of a folder whose number is greater than `after`, as WASI lays them out. The numbers do not change when
/// other files are deleted.
fn list(world: &World, folder: u32, after: u64) -> std::result::Result<Vec<u8>, Problem> {
    let (Item::Folder(_), path) = world.disk.item(folder)? else {
        return Err(Failure::NotFolder.into());
    };
    let items = world
        .disk
        .files
        .list(path)
        .map(|(name, item)| (type_of(item), name));
    let mut items: Vec<_> = items.filter(|((_, number), _)| *number > after).collect();
    items.sort_by_key(|((_, number), _)| *number);
    let mut list = Vec::new();
    for ((kind, number), name) in items {
        list.extend(number.to_le_bytes());
        list.extend(number.to_le_bytes());
        list.extend(u32::try_from(name.len())?.to_le_bytes());
        list.extend([kind, 0, 0, 0]);
        list.extend(name);
    }
    Ok(list)
}

/// Defines the functions that open, create, rename and delete files and folders.
fn define_paths(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "path_open",
        |caller: Caller<'_, World>,
         folder: u32,
         _: u32,
         name: u32,
         length: u32,
         opens: u32,
         rights: u64,
         _: u64,
         works: u32,
         at: u32| {
            call(caller, |memory, world| {
                let flags = Flags {
                    read: rights & 2 != 0,
                    write: rights & 0x40 != 0,
                    create: opens & 1 != 0,
                    directory: opens & 2 != 0,
                    exclusive: opens & 4 != 0,
                    truncate: opens & 8 != 0,
                    append: works & 1 != 0,
                    sync: works & 0x12 != 0,
                };
                let descriptor =
                    world
                        .disk
                        .open(folder, slice(memory, name, length)?, flags, world.now)?;
                Ok(put(memory, at, &descriptor.to_le_bytes())?)
            })
        },
    )?;
    linker.func_wrap(
        WASI,
        "path_create_directory",
        |caller: Caller<'_, World>, folder: u32, name: u32, length: u32| {
            call(caller, |memory, world| {
                Ok(world
                    .disk
                    .create_folder(folder, slice(memory, name, length)?)?)
            })
        },
    )?;
    for (function, is_folder) in [("path_unlink_file", false), ("path_remove_directory", true)] {
        linker.func_wrap(
            WASI,
            function,
            move |caller: Caller<'_, World>, folder: u32, name: u32, length: u32| {
                call(caller, |memory, world| {
                    Ok(world
                        .disk
                        .delete(folder, slice(memory, name, length)?, is_folder)?)
                })
            },
        )?;
    }
    linker.func_wrap(
        WASI,
        "path_rename",
        |caller: Caller<'_, World>,
         folder: u32,
         name: u32,
         length: u32,
         to_folder: u32,
         to: u32,
         to_length: u32| {
            call(caller, |memory, world| {
                let to = slice(memory, to, to_length)?.to_vec();
                Ok(world
                    .disk
                    .rename(folder, slice(memory, name, length)?, to_folder, &to)?)
            })
        },
    )?;
    Ok(())
}

/// Defines the functions that return the state of files.
fn define_states(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "fd_fdstat_get",
        |caller: Caller<'_, World>, descriptor: u32, at: u32| {
            call(caller, |memory, world| {
                let (kind, _) = type_of(world.disk.item(descriptor)?.0);
                // The last 16 bytes are the rights of the program: all.
                put(memory, at, &[kind, 0, 0, 0, 0, 0, 0, 0])?;
                Ok(put(memory, at + 8, &[0xff; 16])?)
            })
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_filestat_get",
        |caller: Caller<'_, World>, descriptor: u32, at: u32| {
            call(caller, |memory, world| {
                Ok(put(
                    memory,
                    at,
                    &state(world, world.disk.item(descriptor)?.0),
                )?)
            })
        },
    )?;
    linker.func_wrap(
        WASI,
        "path_filestat_get",
        |caller: Caller<'_, World>, folder: u32, _: u32, name: u32, length: u32, at: u32| {
            call(caller, |memory, world| {
                let item = world.disk.find(folder, slice(memory, name, length)?)?;
                Ok(put(memory, at, &state(world, item))?)
            })
        },
    )?;
    linker.func_wrap(WASI, "fd_fdstat_set_flags", |_: u32, _: u32| 0)?;
    Ok(())
}

/// Returns the state of a file or folder, as WASI lays it out.
fn state(world: &World, item: Item) -> Vec<u8> {
    let (kind, number) = type_of(item);
    let file = world.disk.files.file(number);
    let (length, changed) = file.map_or((0, 0), |file| (file.data.len() as u64, file.changed));
    let changed = World::date(changed);
    [1, number, kind.into(), 1, length, changed, changed, changed]
        .into_iter()
        .flat_map(u64::to_le_bytes)
        .collect()
}

/// The parts of the memory that a call reads or writes: the address of their list, and their number.
#[derive(Clone, Copy)]
struct Pieces(u32, u32);

impl Pieces {
    /// Calls `act` for each part.
    fn each(self, memory: &mut [u8], mut act: impl FnMut(&mut [u8]) -> Answer) -> Answer {
        for piece in 0..self.1 {
            let (at, length) = (
                word(memory, self.0 + 8 * piece)?,
                word(memory, self.0 + 8 * piece + 4)?,
            );
            act(slice(memory, at, length)?)?;
        }
        Ok(())
    }

    /// Reads a file into the parts, from a position or from that of the descriptor. Writes the number of bytes to `done`.
    fn read(
        self,
        caller: Caller<'_, World>,
        descriptor: u32,
        at: Option<u64>,
        done: u32,
    ) -> Result<i32> {
        call(caller, |memory, world| {
            let (start, mut total) = (at.map(usize::try_from).transpose()?, 0);
            self.each(memory, |piece| {
                total += world
                    .disk
                    .read(descriptor, start.map(|start| start + total), piece)?;
                Ok(())
            })?;
            Ok(put(memory, done, &u32::try_from(total)?.to_le_bytes())?)
        })
    }

    /// Writes the parts to a file or an output.
    fn write(
        self,
        caller: Caller<'_, World>,
        descriptor: u32,
        at: Option<u64>,
        done: u32,
    ) -> Result<i32> {
        call(caller, |memory, world| {
            let mut data = Vec::new();
            self.each(memory, |piece| {
                data.extend_from_slice(piece);
                Ok(())
            })?;
            if OUTPUTS.contains(&descriptor) {
                world.print(&data);
            } else {
                world.disk.write(
                    descriptor,
                    at.map(usize::try_from).transpose()?,
                    &data,
                    world.now,
                )?;
            }
            Ok(put(
                memory,
                done,
                &u32::try_from(data.len())?.to_le_bytes(),
            )?)
        })
    }
}

/// Defines the functions that read files.
fn define_reads(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "fd_read",
        |caller: Caller<'_, World>, descriptor: u32, pieces: u32, count: u32, done: u32| {
            Pieces(pieces, count).read(caller, descriptor, None, done)
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_pread",
        |caller: Caller<'_, World>,
         descriptor: u32,
         pieces: u32,
         count: u32,
         at: u64,
         done: u32| { Pieces(pieces, count).read(caller, descriptor, Some(at), done) },
    )?;
    linker.func_wrap(
        WASI,
        "fd_seek",
        |caller: Caller<'_, World>, descriptor: u32, offset: i64, whence: u32, at: u32| {
            call(caller, |memory, world| {
                let position = world.disk.seek(descriptor, offset, whence)?;
                Ok(put(memory, at, &position.to_le_bytes())?)
            })
        },
    )?;
    Ok(())
}

/// Defines the functions that change and close files.
fn define_changes(linker: &mut Linker<World>) -> Result<()> {
    linker.func_wrap(
        WASI,
        "fd_write",
        |caller: Caller<'_, World>, descriptor: u32, pieces: u32, count: u32, done: u32| {
            Pieces(pieces, count).write(caller, descriptor, None, done)
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_pwrite",
        |caller: Caller<'_, World>,
         descriptor: u32,
         pieces: u32,
         count: u32,
         at: u64,
         done: u32| { Pieces(pieces, count).write(caller, descriptor, Some(at), done) },
    )?;
    linker.func_wrap(
        WASI,
        "fd_filestat_set_size",
        |caller: Caller<'_, World>, descriptor: u32, length: u64| {
            call(caller, |_, world| {
                Ok(world.disk.resize(descriptor, length, world.now)?)
            })
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_sync",
        |caller: Caller<'_, World>, descriptor: u32| {
            call(caller, |_, world| Ok(world.disk.sync(descriptor)?))
        },
    )?;
    linker.func_wrap(
        WASI,
        "fd_close",
        |caller: Caller<'_, World>, descriptor: u32| {
            call(caller, |_, world| Ok(world.disk.close(descriptor)?))
        },
    )?;
    Ok(())
}

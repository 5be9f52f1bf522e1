//! Writes an ELF core dump, as Linux would for the server without the loader.
//!
//! The file has a header, one program header for the notes and one for each mapping, the notes, and
//! the memory. `linux/elfcore.h` defines the notes.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{self, Path, PathBuf};

use libc::{
    REG_EFL, REG_R8, REG_R9, REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15, REG_RAX,
    REG_RBP, REG_RBX, REG_RCX, REG_RDI, REG_RDX, REG_RIP, REG_RSI, REG_RSP,
};
use modelfuzz_loader::disk::PAGE;
use modelfuzz_loader::image::{File, Image, Mapping, Origin, Thread};
use modelfuzz_loader::protocol::Ending;

use super::as_path;
use super::directories::written_path;
use crate::process::Process;

// The kinds of notes.
const NT_PRSTATUS: u32 = 1;
const NT_FPREGSET: u32 = 2;
const NT_PRPSINFO: u32 = 3;
const NT_AUXV: u32 = 6;
const NT_SIGINFO: u32 = 0x5349_4749;
const NT_FILE: u32 = 0x4649_4c45;

const HEADER_SIZE: u64 = 64;
const SEGMENT_SIZE: u64 = 56;

/// The largest read-only host file mapping to include in a core dump, in bytes. The dynamic linker
/// modifies some pages before making them read-only.
const MAX_READ_ONLY: u64 = 16 << 20;

/// The number of bytes that the loader sends at once.
const BLOCK_SIZE: u64 = 1 << 20;

/// Writes core dumps for a node whose data directory was exported to `path`, and returns the gdb
/// commands.
///
/// `PATH.core` holds the process that brought the node down or, failing that, the oldest one. Every
/// other process is written to `PATH.PID.core`.
pub(crate) fn write_cores(
    process: &mut Process,
    ending: Option<Ending>,
    path: &Path,
) -> io::Result<Vec<Vec<String>>> {
    if ending.is_none() {
        process.select(0)?;
    }
    let first = process.image()?.pid;
    let mut commands = vec![write_core(process, ending, path, "core")?];

    for index in 0.. {
        match process.select(index)? {
            Some(pid) if pid == first => {}
            Some(pid) => commands.push(write_core(process, None, path, &format!("{pid}.core"))?),
            None => break,
        }
    }
    Ok(commands)
}

/// Dumps the selected process, and returns the gdb command.
fn write_core(
    process: &mut Process,
    ending: Option<Ending>,
    path: &Path,
    extension: &str,
) -> io::Result<Vec<String>> {
    let image = process.image()?;
    let signal = match ending {
        Some(Ending::Signal { signal }) => signal,
        _ => 0,
    };
    let notes = notes(&image, signal, &path::absolute(path)?);

    let count = u16::try_from(image.mappings.len() + 1)
        .map_err(|_| io::Error::other("the server has too many mappings"))?;
    let mut head = header(count);
    let mut offset = HEADER_SIZE + u64::from(count) * SEGMENT_SIZE;
    head.extend(segment(
        libc::PT_NOTE,
        0,
        [offset, 0, 0, notes.len() as u64, 0, 4],
    ));
    offset = (offset + notes.len() as u64).next_multiple_of(PAGE);

    let core = path.with_extension(extension);
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&core)?;
    for mapping in &image.mappings {
        let (start, end) = (mapping.start, stored_end(mapping));
        let fields = [offset, start, 0, end - start, mapping.end - start, PAGE];
        head.extend(segment(libc::PT_LOAD, mapping.protection, fields));

        // All-zero pages become holes.
        for block in (start..end).step_by(BLOCK_SIZE as usize) {
            for (address, page) in process.memory(block..end.min(block + BLOCK_SIZE))? {
                file.write_all_at(&page, offset + (address - start))?;
            }
        }
        offset += end - start;
    }

    file.write_all_at(&[head, notes].concat(), 0)?;
    file.set_len(offset)?;
    Ok(gdb_command(&image, path, &core))
}

/// Returns the end of the part of a mapping that the core file contains. gdb reads the rest from
/// the mapped file.
fn stored_end(mapping: &Mapping) -> u64 {
    let is_real = matches!(
        mapping.file,
        Some(File {
            origin: Origin::Real { .. },
            ..
        })
    );
    let is_unchanged =
        has_right(mapping, libc::PROT_EXEC) || mapping.end - mapping.start > MAX_READ_ONLY;
    if is_real && is_unchanged && !has_right(mapping, libc::PROT_WRITE) {
        mapping.start
    } else {
        mapping.readable_end
    }
}

pub(super) fn has_right(mapping: &Mapping, right: libc::c_int) -> bool {
    mapping.protection & right.cast_unsigned() != 0
}

/// Returns the host path of a mapped file. `path` is the exported data directory.
fn real_path(file: &File, path: &Path) -> Option<PathBuf> {
    match &file.origin {
        Origin::Real { path } => Some(as_path(path).to_owned()),
        Origin::Disk { .. } => written_path(path, as_path(&file.path)),
    }
}

fn gdb_command(image: &Image, path: &Path, core: &Path) -> Vec<String> {
    // The dynamic linker recorded simulated paths, such as `/here/libraft.so`.
    let mut program = None;
    let mut directories = BTreeSet::new();
    for mapping in &image.mappings {
        let Some(file) = &mapping.file else { continue };
        let Some(real) = real_path(file, path) else {
            continue;
        };

        if file.path == image.program {
            program = Some(real);
        } else if has_right(mapping, libc::PROT_EXEC) && real != as_path(&file.path) {
            directories.extend(
                real.parent()
                    .map(|directory| directory.display().to_string()),
            );
        }
    }

    let mut words = vec!["gdb".to_owned()];
    if !directories.is_empty() {
        let list = Vec::from_iter(directories).join(":");
        words.extend(["-iex".to_owned(), format!("set solib-search-path {list}")]);
    }
    words.extend(program.map(|program| program.display().to_string()));
    words.push(format!("--core={}", core.display()));
    words
}

fn to_bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

/// Returns `Elf64_Ehdr` for a file with `count` program headers.
fn header(count: u16) -> Vec<u8> {
    let mut bytes = b"\x7fELF\x02\x01\x01".to_vec();
    bytes.resize(16, 0);
    bytes.extend(libc::ET_CORE.to_le_bytes());
    bytes.extend(libc::EM_X86_64.to_le_bytes());
    bytes.extend(libc::EV_CURRENT.to_le_bytes());
    bytes.extend(to_bytes(&[0, HEADER_SIZE, 0]));

    // The flags, the sizes of the headers, and no sections.
    for field in [
        0,
        0,
        HEADER_SIZE as u16,
        SEGMENT_SIZE as u16,
        count,
        0,
        0,
        0,
    ] {
        bytes.extend(field.to_le_bytes());
    }
    bytes
}

/// Returns `Elf64_Phdr`. The fields are the offset, two addresses, the sizes in the file and in
/// memory, and the alignment.
fn segment(kind: u32, protection: u32, fields: [u64; 6]) -> Vec<u8> {
    // ELF stores the three permission bits in reverse order.
    let flags = protection.reverse_bits() >> 29;
    [
        &kind.to_le_bytes(),
        &flags.to_le_bytes(),
        &to_bytes(&fields)[..],
    ]
    .concat()
}

fn notes(image: &Image, signal: u32, path: &Path) -> Vec<u8> {
    let mut notes = Vec::new();
    let mut add = |kind: u32, content: &[u8]| {
        for field in [5, content.len() as u32, kind] {
            notes.extend(field.to_le_bytes());
        }
        notes.extend(b"CORE\0\0\0\0");
        notes.extend(content);
        notes.resize(notes.len().next_multiple_of(4), 0);
    };

    add(NT_PRPSINFO, &process_info(image));
    add(
        NT_AUXV,
        &to_bytes(&[&image.auxiliary_vector[..], &[0, 0]].concat()),
    );
    add(NT_FILE, &mapped_files(image, path));

    // gdb selects the first thread. The other notes of a thread follow its status.
    for (index, thread) in image.threads.iter().enumerate() {
        add(NT_PRSTATUS, &thread_status(thread, signal));
        add(NT_FPREGSET, &thread.float_registers);
        if index == 0 && signal != 0 && image.last_signal.starts_with(&signal.to_le_bytes()) {
            add(NT_SIGINFO, &image.last_signal);
        }
    }
    notes
}

/// Returns `struct elf_prpsinfo`.
fn process_info(image: &Image) -> Vec<u8> {
    let name = as_path(&image.program).file_name().unwrap_or_default();
    let arguments = image
        .command_line
        .iter()
        .map(|&byte| if byte == 0 { b' ' } else { byte });

    let mut bytes = to_bytes(&[0, 0, 0, image.pid.into(), 0]);
    bytes.extend(name.as_bytes().iter().take(15));
    bytes.resize(56, 0);
    bytes.extend(arguments.take(79));
    bytes.resize(136, 0);
    bytes
}

/// Returns `struct elf_prstatus`.
fn thread_status(thread: &Thread, signal: u32) -> Vec<u8> {
    let get = |name: libc::c_int| thread.registers[name as usize];

    // The signal appears twice. The signal masks, the other ids and the times stay zero.
    let signal = u64::from(signal);
    let mut words = vec![signal, signal << 32, 0, 0, thread.id.into()];
    words.resize(14, 0);

    // `struct user_regs_struct` begins with these registers.
    words.extend(
        [
            REG_R15, REG_R14, REG_R13, REG_R12, REG_RBP, REG_RBX, REG_R11, REG_R10,
        ]
        .map(get),
    );
    words.extend([REG_R9, REG_R8, REG_RAX, REG_RCX, REG_RDX, REG_RSI, REG_RDI].map(get));
    let (no_call, code_segment, stack_segment) = (u64::MAX, 0x33, 0x2b);
    words.extend([
        no_call,
        get(REG_RIP),
        code_segment,
        get(REG_EFL),
        get(REG_RSP),
    ]);
    words.extend([stack_segment, thread.thread_pointer, 0, 0, 0, 0, 0]);

    // The last field indicates that an x87 and SSE register note follows.
    words.push(1);
    to_bytes(&words)
}

/// Returns the content of `NT_FILE`: the ranges of all mapped files, and then their paths.
fn mapped_files(image: &Image, path: &Path) -> Vec<u8> {
    let mut words = vec![0, PAGE];
    let mut paths = Vec::new();
    for mapping in &image.mappings {
        if let Some(real) = mapping.file.as_ref().and_then(|file| real_path(file, path)) {
            words[0] += 1;
            words.extend([mapping.start, mapping.end, mapping.offset / PAGE]);
            paths.extend(real.as_os_str().as_bytes());
            paths.push(0);
        }
    }
    [to_bytes(&words), paths].concat()
}

//! Finds the program of a server, and refuses programs that would ignore the preloaded library.

use std::env;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::mem::offset_of;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{self, Path, PathBuf};

use libc::{Elf64_Ehdr, Elf64_Phdr};

/// The `PATH` that servers see. The `PATH` of the user would make runs differ between machines.
pub(crate) const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The end of the path of the dynamic linker of glibc.
const GLIBC_LINKER: &[u8] = b"/ld-linux-x86-64.so.2\0";

/// The number of bytes from which the kernel reads the first line of a script.
const HEAD_SIZE: u64 = 256;

/// The maximum length of a chain of scripts and their interpreters.
const MAX_INTERPRETERS: usize = 5;

/// Returns the path of a program that starts in `folder`.
///
/// The search begins with `cluster_path`, which is the `PATH` in the cluster file. Then it uses the
/// `PATH` of the user, and last the folders of the system.
#[expect(
    clippy::disallowed_methods,
    reason = "the user expects the same program as in a shell"
)]
pub(crate) fn find(name: &str, cluster_path: Option<&str>, folder: &Path) -> io::Result<PathBuf> {
    if name.contains('/') {
        return Ok(folder.join(name));
    }

    let mut places = Vec::new();
    if let Some(list) = cluster_path {
        places.extend(env::split_paths(list).map(|place| folder.join(place)));
    }
    if let Some(list) = env::var_os("PATH") {
        // The server starts in another folder, so relative paths would change their meaning.
        places.extend(env::split_paths(&list).filter_map(|place| path::absolute(place).ok()));
    }
    // The `PATH` of an ordinary user often lacks `/usr/sbin`, which has many servers.
    places.extend(env::split_paths(PATH));

    let mut candidates = places.iter().map(|place| place.join(name));
    candidates.find(|path| is_executable(path)).ok_or_else(|| {
        io::Error::other(
            "the program is not on PATH\n\
             help: install the program, or write its path into the cluster file",
        )
    })
}

fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0)
}

/// Checks that a program loads the preloaded library if it starts in `folder`.
pub(crate) fn check(program: &Path, folder: &Path) -> io::Result<()> {
    let mut path = program.to_owned();
    for _ in 0..MAX_INTERPRETERS {
        let file = File::open(&path)?;
        let mut head = Vec::new();
        (&file).take(HEAD_SIZE).read_to_end(&mut head)?;

        if let Some(interpreter) = interpreter(&head) {
            // Version managers such as pyenv put scripts of this kind on the `PATH`.
            if Path::new(interpreter).ends_with("env") {
                return Err(io::Error::other(format!(
                    "{} is a script that starts another program, so modelfuzz cannot control it\n\
                     help: start `command` with the real program or interpreter, such as the path \
                     that `pyenv which python3` prints",
                    path.display()
                )));
            }
            path = folder.join(interpreter);
            continue;
        }

        let Some(reason) = reason_to_refuse(&file, &head)? else {
            return Ok(());
        };
        return Err(io::Error::other(format!(
            "{} {reason}, so modelfuzz cannot control it\n\
             help: use an x86_64 program without privileges that is dynamically linked with glibc",
            path.display()
        )));
    }
    Err(io::Error::other(
        "the script has too many levels of interpreters",
    ))
}

/// Returns the program after `#!`, if the file is a script.
fn interpreter(head: &[u8]) -> Option<&OsStr> {
    let line = head
        .strip_prefix(b"#!")?
        .split(|&byte| byte == b'\n')
        .next()?;
    let mut words = line.split(|byte| b" \t\0".contains(byte));
    words.find(|word| !word.is_empty()).map(OsStr::from_bytes)
}

/// Returns the reason why a program would not load the preloaded library, if there is one. `head`
/// is the start of the file.
fn reason_to_refuse(file: &File, head: &[u8]) -> io::Result<Option<&'static str>> {
    if !head.starts_with(b"\x7fELF") || head.len() < size_of::<Elf64_Ehdr>() {
        return Ok(Some("is neither an ELF program nor a script with `#!`"));
    }

    let machine = u16::from_le_bytes(field(head, offset_of!(Elf64_Ehdr, e_machine)));
    if head[libc::EI_CLASS] != libc::ELFCLASS64 || machine != libc::EM_X86_64 {
        return Ok(Some("is built for another architecture"));
    }

    // The dynamic linker ignores `LD_PRELOAD` in a program that gains privileges.
    if has_privileges(file)? {
        return Ok(Some("has setuid, setgid or file capabilities"));
    }

    Ok(match dynamic_linker(file, head)? {
        None => Some("is statically linked"),
        Some(linker) if !linker.ends_with(GLIBC_LINKER) => Some("does not use glibc"),
        Some(_) => None,
    })
}

fn has_privileges(file: &File) -> io::Result<bool> {
    let name = c"security.capability";
    // SAFETY: the name is a C string. With a size of 0, the kernel writes nothing.
    let size = unsafe { libc::fgetxattr(file.as_raw_fd(), name.as_ptr(), std::ptr::null_mut(), 0) };

    Ok(size > 0 || file.metadata()?.mode() & (libc::S_ISUID | libc::S_ISGID) != 0)
}

/// Reads the path of the dynamic linker from an ELF program. A static program has none.
fn dynamic_linker(file: &File, header: &[u8]) -> io::Result<Option<Vec<u8>>> {
    let offset = u64::from_le_bytes(field(header, offset_of!(Elf64_Ehdr, e_phoff)));
    let count = u16::from_le_bytes(field(header, offset_of!(Elf64_Ehdr, e_phnum)));
    let mut segments = vec![0; usize::from(count) * size_of::<Elf64_Phdr>()];
    file.read_exact_at(&mut segments, offset)?;

    for segment in segments.chunks(size_of::<Elf64_Phdr>()) {
        let kind = u32::from_le_bytes(field(segment, offset_of!(Elf64_Phdr, p_type)));
        if kind != libc::PT_INTERP {
            continue;
        }

        let offset = u64::from_le_bytes(field(segment, offset_of!(Elf64_Phdr, p_offset)));
        let size = usize::from_le_bytes(field(segment, offset_of!(Elf64_Phdr, p_filesz)));
        let mut path = vec![0; size.min(libc::PATH_MAX as usize)];
        file.read_exact_at(&mut path, offset)?;
        return Ok(Some(path));
    }
    Ok(None)
}

fn field<const N: usize>(header: &[u8], offset: usize) -> [u8; N] {
    *header[offset..]
        .first_chunk()
        .expect("the header is complete")
}

/// Checks that a library can be preloaded. The dynamic linker would only warn, and run the server
/// without the library.
pub(crate) fn check_library(path: &Path) -> io::Result<()> {
    // In `LD_PRELOAD`, spaces and `:` separate paths, and `$` starts a name such as `$ORIGIN`.
    if path
        .to_str()
        .is_none_or(|path| path.contains([' ', ':', '$']))
    {
        return Err(io::Error::other(
            "the path must be UTF-8 without spaces, `:` and `$`",
        ));
    }

    let file = File::open(path)?;
    // SAFETY: the structure consists of integers.
    let mut status: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: the call writes only to the structure.
    if unsafe { libc::fstatvfs(file.as_raw_fd(), &mut status) } != 0 {
        return Err(io::Error::last_os_error());
    }
    if status.f_flag & libc::ST_NOEXEC != 0 {
        return Err(io::Error::other("the file system is mounted with `noexec`"));
    }
    Ok(())
}

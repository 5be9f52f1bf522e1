//! Real system calls. The filter rejects any call that is not used in this directory.

use alloc::vec;
use alloc::vec::Vec;
use core::arch::asm;

use super::plain::{Plain, structure};
use crate::protocol::HOST_REFUSES;
use crate::simulation::linux::*;

/// The socket on which commands arrive.
pub(super) const COMMANDS: u64 = 0;

/// The socket to which the loader writes its reports.
pub(super) const REPORTS: u64 = 1;

/// The flags for opening host files, chosen so that `open` has no side effects.
pub(super) const OPEN_FLAGS: u32 = O_RDONLY | O_NONBLOCK | O_NOCTTY;

/// Makes a system call. Stops the node if the host has run out of a resource, because the server
/// would otherwise be blamed for whatever it does after the error.
///
/// # Safety
///
/// See [`try_call`].
pub(super) unsafe fn call<const N: usize>(number: u64, given: [u64; N]) -> Result<u64, Errno> {
    // SAFETY: the caller meets the same conditions.
    match unsafe { try_call(number, given) } {
        Err(error @ (ENOMEM | EAGAIN | EMFILE | ENFILE)) => {
            report_refusal(number, error, given.get(1).copied().unwrap_or(0))
        }
        result => result,
    }
}

/// Answers all commands with `Report::HostRefuses`. The process stays alive, so that the controller
/// can see which limit it has reached.
fn report_refusal(number: u64, error: Errno, size: u64) -> ! {
    // The heap may be unavailable, so encode the frame by hand.
    let parts: [&[u8]; 4] = [
        &[HOST_REFUSES],
        &number.to_le_bytes(),
        &error.0.to_le_bytes(),
        &size.to_le_bytes(),
    ];
    let length: u32 = parts.iter().map(|part| part.len() as u32).sum();

    loop {
        send(&length.to_le_bytes());
        for part in parts {
            send(part);
        }
        receive(&mut [0; 1 << 16]);
    }
}

/// Makes a system call, and returns any error.
///
/// # Safety
///
/// The call must not change or unmap memory that Rust uses, except through valid pointers in its
/// arguments.
pub(super) unsafe fn try_call<const N: usize>(number: u64, given: [u64; N]) -> Result<u64, Errno> {
    let mut arguments = [0; 6];
    arguments[..N].copy_from_slice(&given);

    let result: u64;
    // SAFETY: the instruction changes only these registers. The caller is responsible for memory.
    unsafe {
        asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") arguments[0],
            in("rsi") arguments[1],
            in("rdx") arguments[2],
            in("r10") arguments[3],
            in("r8") arguments[4],
            in("r9") arguments[5],
            out("rcx") _,
            out("r11") _,
            options(nostack),
        );
    }

    match result.wrapping_neg() {
        error @ 1..4096 => Err(Errno(error as u16)),
        _ => Ok(result),
    }
}

/// Converts a pointer to a system call argument.
pub(super) fn address<T: ?Sized>(value: *const T) -> u64 {
    value.cast::<u8>().expose_provenance() as u64
}

/// Disables huge pages for a mapping. A rewind would have to restore a huge page in full, and the
/// kernel can replace its zeroed parts with a shared page that does not appear dirty.
pub(super) fn disable_huge_pages(start: u64, length: u64) {
    // SAFETY: the advice changes no bytes. It fails if the kernel has no huge pages.
    let _ = unsafe { call(SYS_MADVISE, [start, length, MADV_NOHUGEPAGE.into()]) };
}

pub(crate) fn exit() -> ! {
    loop {
        // SAFETY: the call takes no pointers.
        let _ = unsafe { call(SYS_EXIT_GROUP, [0]) };
    }
}

/// Arranges for this process to be killed when its parent dies.
pub(super) fn follow_parent() {
    // SAFETY: the call takes no pointers.
    unsafe { call(SYS_PRCTL, [PR_SET_PDEATHSIG.into(), SIGKILL.into()]) }
        .expect("the kernel supports PR_SET_PDEATHSIG");
}

/// Forks this process. Returns the copy's host PID in the original, and `None` in the copy.
///
/// The copy has the same parent as this process.
pub(crate) fn fork() -> Option<i32> {
    // SAFETY: the call takes no pointers.
    let parent = unsafe { call(SYS_GETPPID, []) };

    // SAFETY: the process has one thread, and all its memory is private.
    let pid = unsafe { call(SYS_CLONE, [(CLONE_PARENT | SIGCHLD).into()]) }
        .expect("failed to fork the process");
    if pid != 0 {
        return Some(pid as i32);
    }

    // If the parent has already died, the kernel sends no signal.
    follow_parent();
    // SAFETY: the call takes no pointers.
    if unsafe { call(SYS_GETPPID, []) } != parent {
        exit();
    }

    super::cpu::start_timer();
    None
}

/// Sends bytes to the controller. Exits if the controller is gone.
pub(crate) fn send(mut bytes: &[u8]) {
    while !bytes.is_empty() {
        // SAFETY: the kernel reads only the slice.
        match unsafe { try_call(SYS_WRITE, [REPORTS, address(bytes), bytes.len() as u64]) } {
            Ok(count) => bytes = &bytes[count as usize..],
            Err(_) => exit(),
        }
    }
}

structure! {
    /// The ancillary data in which the controller passes two sockets.
    struct PassedSockets {
        header: ControlHeader,
        commands: u32,
        reports: u32,
    }
}

/// Receives from the controller. Returns the byte count and any passed sockets. Exits if the
/// controller is gone.
pub(crate) fn receive(buffer: &mut [u8]) -> (usize, Option<Sockets>) {
    let part = Buffer::new(address(&raw mut *buffer), buffer.len() as u64);
    let mut control = PassedSockets::default();
    let mut message = Message {
        buffers: address(&part),
        buffer_count: 1,
        control: address(&raw mut control),
        control_length: size_of::<PassedSockets>() as u64,
        ..Message::default()
    };

    // SAFETY: the kernel writes only to the buffer, the control data and the message.
    match unsafe { try_call(SYS_RECVMSG, [COMMANDS, address(&raw mut message)]) } {
        Ok(0) | Err(_) => exit(),
        // The kernel discards passed sockets if the process has run out of file descriptors.
        Ok(_) if message.flags & MSG_CTRUNC != 0 => report_refusal(SYS_RECVMSG, EMFILE, 0),
        Ok(count) => {
            let sockets = Sockets {
                commands: Descriptor(control.commands.into()),
                reports: Descriptor(control.reports.into()),
            };
            (
                count as usize,
                (message.control_length > 0).then_some(sockets),
            )
        }
    }
}

/// The connection between the controller and a future copy of this process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sockets {
    commands: Descriptor,
    reports: Descriptor,
}

impl Sockets {
    pub(crate) fn close(self) {
        self.commands.close();
        self.reports.close();
    }

    /// Makes these sockets the connection to the controller.
    pub(crate) fn replace_control(self) {
        for (socket, number) in [(self.commands, COMMANDS), (self.reports, REPORTS)] {
            // SAFETY: the call takes no pointers.
            unsafe { call(SYS_DUP2, [socket.0, number]) }.expect("the descriptor is open");
        }
        self.close();
    }
}

/// A host file descriptor. It must be closed explicitly with [`Descriptor::close`], because a
/// checkpoint holds a copy of the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Descriptor(pub(super) u64);

impl Descriptor {
    /// Opens a host file or directory for reading.
    pub(crate) fn open(path: &[u8]) -> Result<Descriptor, Errno> {
        let path = [path, b"\0"].concat();
        // SAFETY: the path is null-terminated.
        unsafe { call(SYS_OPEN, [address(path.as_slice()), OPEN_FLAGS.into()]) }.map(Descriptor)
    }

    pub(crate) fn close(self) {
        // SAFETY: the call takes no pointers.
        unsafe { call(SYS_CLOSE, [self.0]) }.expect("the descriptor is open");
    }

    pub(crate) fn read(self, offset: u64, length: u64) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; length as usize];
        // SAFETY: the kernel writes at most `length` bytes.
        let count = unsafe {
            call(
                SYS_PREAD64,
                [self.0, address(bytes.as_mut_ptr()), length, offset],
            )
        }?;
        bytes.truncate(count as usize);
        Ok(bytes)
    }

    /// Returns the names in a directory, in unspecified order.
    pub(crate) fn list(self) -> Result<Vec<Vec<u8>>, Errno> {
        let mut names = Vec::new();
        let mut buffer = vec![0_u8; 8192];
        loop {
            let arguments = [self.0, address(buffer.as_mut_ptr()), buffer.len() as u64];
            // SAFETY: the kernel writes only to the buffer.
            let count = unsafe { call(SYS_GETDENTS64, arguments) }?;
            if count == 0 {
                return Ok(names);
            }

            let mut rest = &buffer[..count as usize];
            while !rest.is_empty() {
                let header =
                    DirectoryEntry::read_from(rest).expect("the kernel writes whole entries");
                let (entry, next) = rest.split_at(header.length.into());
                names.push(until_nul(&entry[DirectoryEntry::NAME_OFFSET..]).to_vec());
                rest = next;
            }
        }
    }
}

/// A host file's metadata.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Status {
    /// The device and inode numbers.
    pub identity: (u64, u64),
    pub mode: u32,
    pub size: u64,
    /// The modification time, in seconds since the Unix epoch.
    pub modified: i64,
}

pub(crate) fn status(path: &[u8], follows_link: bool) -> Result<Status, Errno> {
    let path = [path, b"\0"].concat();
    let number = if follows_link { SYS_STAT } else { SYS_LSTAT };
    let mut stat = Stat::default();
    // SAFETY: the path is null-terminated, and the kernel writes only to the structure.
    unsafe { call(number, [address(path.as_slice()), address(&raw mut stat)]) }?;

    Ok(Status {
        identity: (stat.device, stat.inode),
        mode: stat.mode,
        size: stat.size,
        modified: stat.modified.seconds,
    })
}

pub(crate) fn read_link(path: &[u8]) -> Result<Vec<u8>, Errno> {
    let path = [path, b"\0"].concat();
    let mut target = [0_u8; 4096];
    let arguments = [
        address(path.as_slice()),
        address(&raw mut target),
        target.len() as u64,
    ];
    // SAFETY: the path is null-terminated, and the kernel writes only to the array.
    let length = unsafe { call(SYS_READLINK, arguments) }?;
    Ok(target[..length as usize].to_vec())
}

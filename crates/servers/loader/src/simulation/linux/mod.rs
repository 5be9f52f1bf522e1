//! The Linux x86_64 ABI. The loader cannot use the `libc` crate: see `build.rs`.

mod aio;
mod calls;
mod constants;
mod elf_structures;
mod interfaces;
mod socket_structures;
mod structures;
mod system_v;
#[cfg(test)]
mod tests;

pub(super) use aio::*;
pub(super) use calls::*;
pub(super) use constants::*;
pub(super) use elf_structures::*;
pub(super) use interfaces::*;
pub(super) use socket_structures::*;
pub(super) use structures::*;
pub(super) use system_v::*;

/// A system call error number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Errno(pub u16);

impl Errno {
    /// Returns the value of rax after a call that fails with this error.
    pub(super) fn as_result(self) -> u64 {
        u64::from(self.0).wrapping_neg()
    }
}

pub(super) const EPERM: Errno = Errno(1);
pub(super) const ENOENT: Errno = Errno(2);
pub(super) const ESRCH: Errno = Errno(3);
pub(super) const EINTR: Errno = Errno(4);
pub(super) const EIO: Errno = Errno(5);
pub(super) const ENXIO: Errno = Errno(6);
pub(super) const E2BIG: Errno = Errno(7);
pub(super) const ENOEXEC: Errno = Errno(8);
pub(super) const EBADF: Errno = Errno(9);
pub(super) const ECHILD: Errno = Errno(10);
pub(super) const EAGAIN: Errno = Errno(11);
pub(super) const ENOMEM: Errno = Errno(12);
pub(super) const EACCES: Errno = Errno(13);
pub(super) const EFAULT: Errno = Errno(14);
pub(super) const EBUSY: Errno = Errno(16);
pub(super) const EEXIST: Errno = Errno(17);
pub(super) const EXDEV: Errno = Errno(18);
pub(super) const ENODEV: Errno = Errno(19);
pub(super) const ENOTDIR: Errno = Errno(20);
pub(super) const EISDIR: Errno = Errno(21);
pub(super) const EINVAL: Errno = Errno(22);
pub(super) const ENFILE: Errno = Errno(23);
pub(super) const EMFILE: Errno = Errno(24);
pub(super) const ENOTTY: Errno = Errno(25);
pub(super) const EFBIG: Errno = Errno(27);
pub(super) const ENOSPC: Errno = Errno(28);
pub(super) const ESPIPE: Errno = Errno(29);
pub(super) const EPIPE: Errno = Errno(32);
pub(super) const ERANGE: Errno = Errno(34);
pub(super) const ENAMETOOLONG: Errno = Errno(36);
pub(super) const ENOSYS: Errno = Errno(38);
pub(super) const ENOTEMPTY: Errno = Errno(39);
pub(super) const ELOOP: Errno = Errno(40);
pub(super) const EIDRM: Errno = Errno(43);
pub(super) const ENOTSOCK: Errno = Errno(88);
pub(super) const EDESTADDRREQ: Errno = Errno(89);
pub(super) const EMSGSIZE: Errno = Errno(90);
pub(super) const EPROTOTYPE: Errno = Errno(91);
pub(super) const ENOPROTOOPT: Errno = Errno(92);
pub(super) const EPROTONOSUPPORT: Errno = Errno(93);
pub(super) const ESOCKTNOSUPPORT: Errno = Errno(94);
pub(super) const EOPNOTSUPP: Errno = Errno(95);
pub(super) const EAFNOSUPPORT: Errno = Errno(97);
pub(super) const EADDRINUSE: Errno = Errno(98);
pub(super) const EADDRNOTAVAIL: Errno = Errno(99);
pub(super) const ENETUNREACH: Errno = Errno(101);
pub(super) const ECONNABORTED: Errno = Errno(103);
pub(super) const ECONNRESET: Errno = Errno(104);
pub(super) const EISCONN: Errno = Errno(106);
pub(super) const ENOTCONN: Errno = Errno(107);
pub(super) const ETIMEDOUT: Errno = Errno(110);
pub(super) const ECONNREFUSED: Errno = Errno(111);
pub(super) const EALREADY: Errno = Errno(114);
pub(super) const EINPROGRESS: Errno = Errno(115);

/// Returns the bytes before the first null byte.
pub(super) fn until_nul(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes
        .iter()
        .position(|&byte| byte == 0)
        .unwrap_or(bytes.len())]
}

/// Zero-pads bytes to fill a fixed-size field.
pub(super) fn padded<const N: usize>(bytes: &[u8]) -> [u8; N] {
    let mut field = [0; N];
    field[..bytes.len()].copy_from_slice(bytes);
    field
}

//! Interposes the libc socket functions that tokio uses.
//!
//! Each function forwards to libc unless its file descriptor belongs to the running node.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::ffi::{c_int, c_uint, c_void};
use std::ptr::{null, null_mut};
use std::rc::Rc;

use libc::{epoll_event, iovec, mmsghdr, msghdr, sockaddr, socklen_t};
use modelfuzz_core::Owner;
use modelfuzz_core::environment;

use super::{Errno, Kind, SocketId, Sockets, address};
use crate::replaced::{replace, set_errno};

thread_local! {
    static CURRENT: RefCell<Option<Rc<RefCell<Sockets>>>> = const { RefCell::new(None) };
}

/// A guard that is held while a node's tasks run.
pub(in crate::tokio) struct Scope;

impl Drop for Scope {
    fn drop(&mut self) {
        CURRENT.set(None);
    }
}

/// Routes this thread's socket calls to a node's sockets.
pub(in crate::tokio) fn enter(sockets: &Rc<RefCell<Sockets>>) -> Scope {
    CURRENT.set(Some(Rc::clone(sockets)));
    Scope
}

/// The running node's sockets, in a form that can move to another thread.
pub(in crate::tokio) struct ThreadState(Option<Rc<RefCell<Sockets>>>);

impl ThreadState {
    pub fn take() -> ThreadState {
        ThreadState(CURRENT.take())
    }

    pub fn install(self) {
        CURRENT.set(self.0);
    }
}

replace! {
    fn bind(descriptor: c_int, raw: *const sockaddr, length: socklen_t) -> c_int {
        // SAFETY: the caller passes an address.
        command(descriptor, |sockets, id| sockets.bind(id, unsafe { address::read(raw) }?))
    }

    fn connect(descriptor: c_int, raw: *const sockaddr, length: socklen_t) -> c_int {
        // SAFETY: the caller passes an address.
        command(descriptor, |sockets, id| sockets.connect(id, unsafe { address::read(raw) }?))
    }

    fn listen(descriptor: c_int, backlog: c_int) -> c_int {
        command(descriptor, Sockets::listen)
    }

    fn accept4(listener: c_int, raw: *mut sockaddr, length: *mut socklen_t, flags: c_int) -> c_int {
        call(listener, |sockets, listener| {
            let id = sockets.accept(listener)?;
            let socket = sockets.get(id);
            let peer = socket.peer.expect("a connection has a peer");

            // SAFETY: the caller provides the memory for the address.
            unsafe { address::write(socket.in_family(peer), raw, length) };
            Ok(add_descriptor(sockets, id, libc::SOCK_STREAM | flags))
        })
    }

    fn shutdown(descriptor: c_int, direction: c_int) -> c_int {
        command(descriptor, |sockets, id| sockets.shut_down(id, direction))
    }

    fn close(descriptor: c_int) -> c_int {
        with_sockets(|sockets| {
            let id = sockets.descriptors.remove(&descriptor)?;
            sockets.close(id);

            // The original closes the real descriptor.
            None
        })
    }

    fn getsockname(descriptor: c_int, raw: *mut sockaddr, length: *mut socklen_t) -> c_int {
        command(descriptor, |sockets, id| {
            let socket = sockets.get(id);

            // SAFETY: the caller provides the memory for the address.
            unsafe { address::write(socket.in_family(socket.local), raw, length) };
            Ok(())
        })
    }

    fn getpeername(descriptor: c_int, raw: *mut sockaddr, length: *mut socklen_t) -> c_int {
        command(descriptor, |sockets, id| {
            if sockets.stream(id).is_ok_and(|stream| !stream.is_connected()) {
                return Err(libc::ENOTCONN);
            }
            let socket = sockets.get(id);
            let peer = socket.peer.ok_or(libc::ENOTCONN)?;

            // SAFETY: the caller provides the memory for the address.
            unsafe { address::write(socket.in_family(peer), raw, length) };
            Ok(())
        })
    }

    fn getsockopt(
        descriptor: c_int,
        level: c_int,
        name: c_int,
        value: *mut c_void,
        length: *mut socklen_t,
    ) -> c_int {
        if (level, name) != (libc::SOL_SOCKET, libc::SO_ERROR) {
            let option = simulated_option(descriptor, level, name)?;

            // SAFETY: the caller provides the memory for the value.
            unsafe { address::write_value(option, value.cast(), length) };
            return Some(0);
        }

        command(descriptor, |sockets, id| {
            let error = sockets.stream(id).ok().and_then(|stream| stream.error.take());

            // SAFETY: the caller provides the memory for the value.
            unsafe { address::write_value(error.unwrap_or(0), value.cast(), length) };
            Ok(())
        })
    }

    fn setsockopt(
        descriptor: c_int,
        level: c_int,
        name: c_int,
        value: *const c_void,
        length: socklen_t,
    ) -> c_int {
        if (level, name) == (libc::SOL_SOCKET, libc::SO_LINGER) {
            // SAFETY: the caller passes `length` bytes.
            let linger: libc::linger = unsafe { read_value(value, length) }?;
            command(descriptor, |sockets, id| {
                let options = &mut sockets.get(id).options;
                options.resets_on_close = linger.l_onoff != 0 && linger.l_linger == 0;
                Ok(())
            });

            // The original stores the value for `getsockopt`.
            return None;
        }

        simulated_option(descriptor, level, name)?;

        // SAFETY: the caller passes `length` bytes.
        let value = unsafe { read_value(value, length) }?;
        command(descriptor, |sockets, id| sockets.set_option(id, level, name, value))
    }

    fn epoll_ctl(epoll: c_int, action: c_int, descriptor: c_int, event: *mut epoll_event) -> c_int {
        with_sockets(|sockets| {
            let Some(&id) = sockets.descriptors.get(&descriptor) else {
                if action == libc::EPOLL_CTL_ADD {
                    environment::report_unsupported("waits for a pipe, a process or a cloned socket");
                }
                return None;
            };

            // SAFETY: the other actions need an event.
            let token = (action != libc::EPOLL_CTL_DEL).then(|| unsafe { (*event).u64 });
            sockets.get(id).token = token;
            sockets.changed.insert(id);
            Some(0)
        })
    }

    fn send(descriptor: c_int, buffer: *mut c_void, length: usize, flags: c_int) -> isize {
        // SAFETY: the caller passes a buffer.
        unsafe { send_parts(descriptor, &[part(buffer, length)], null()) }
    }

    fn sendto(
        descriptor: c_int,
        buffer: *mut c_void,
        length: usize,
        flags: c_int,
        to: *const sockaddr,
        to_length: socklen_t,
    ) -> isize {
        // SAFETY: the caller passes a buffer and an address.
        unsafe { send_parts(descriptor, &[part(buffer, length)], to) }
    }

    fn writev(descriptor: c_int, parts: *const iovec, count: c_int) -> isize {
        // SAFETY: the caller passes `count` buffers.
        unsafe { send_parts(descriptor, slice(parts, count.try_into().ok()?), null()) }
    }

    fn sendmsg(descriptor: c_int, header: *const msghdr, flags: c_int) -> isize {
        // SAFETY: the header describes buffers and an address.
        unsafe {
            let parts = slice((*header).msg_iov, (*header).msg_iovlen);
            send_parts(descriptor, parts, (*header).msg_name.cast())
        }
    }

    fn recv(descriptor: c_int, buffer: *mut c_void, length: usize, flags: c_int) -> isize {
        // SAFETY: the caller passes a buffer.
        unsafe { receive_parts(descriptor, &[part(buffer, length)], flags, null_mut(), null_mut()) }
    }

    fn recvfrom(
        descriptor: c_int,
        buffer: *mut c_void,
        length: usize,
        flags: c_int,
        from: *mut sockaddr,
        from_length: *mut socklen_t,
    ) -> isize {
        // SAFETY: the caller passes a buffer, and the memory for the address.
        unsafe { receive_parts(descriptor, &[part(buffer, length)], flags, from, from_length) }
    }

    fn readv(descriptor: c_int, parts: *const iovec, count: c_int) -> isize {
        let count = count.try_into().ok()?;

        // SAFETY: the caller passes `count` buffers.
        unsafe { receive_parts(descriptor, slice(parts, count), 0, null_mut(), null_mut()) }
    }

    fn recvmsg(descriptor: c_int, header: *mut msghdr, flags: c_int) -> isize {
        refuse(descriptor, "calls `recvmsg`")
    }

    fn recvmmsg(
        descriptor: c_int,
        headers: *mut mmsghdr,
        count: c_uint,
        flags: c_int,
        timeout: *mut libc::timespec,
    ) -> c_int {
        refuse(descriptor, "calls `recvmmsg`")
    }

    fn sendmmsg(descriptor: c_int, headers: *mut mmsghdr, count: c_uint, flags: c_int) -> c_int {
        refuse(descriptor, "calls `sendmmsg`")
    }
}

/// Opens a socket for the running async node. Returns `None` if it cannot be simulated.
pub(crate) fn open_socket(family: c_int, kind_and_flags: c_int) -> Option<c_int> {
    if family != libc::AF_INET && family != libc::AF_INET6 {
        return None;
    }
    let kind = match kind_and_flags & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) {
        libc::SOCK_DGRAM => Kind::Udp(VecDeque::new()),
        libc::SOCK_STREAM => Kind::NewTcp,
        _ => return None,
    };

    with_sockets(|sockets| {
        let id = sockets.add(kind, family == libc::AF_INET6);
        Some(add_descriptor(sockets, id, kind_and_flags))
    })
}

/// Writes the running node's readiness events, and returns how many there are.
///
/// # Safety
///
/// `events` must have room for `capacity` events.
pub(in crate::tokio) unsafe fn write_events(events: *mut epoll_event, capacity: c_int) -> c_int {
    let mut count = 0;
    while count < capacity
        && let Some(event) = with_sockets(Sockets::next_event)
    {
        // SAFETY: the index is below the capacity.
        unsafe { events.add(count as usize).write(event) };
        count += 1;
    }
    count
}

/// Calls a function with the running node's sockets, with interposition disabled.
pub(super) fn with_sockets<T>(function: impl FnOnce(&mut Sockets) -> Option<T>) -> Option<T> {
    let _real = environment::enter(None);
    let _owner = Owner::Modelfuzz.enter();

    CURRENT.with_borrow(|sockets| function(&mut sockets.as_ref()?.borrow_mut()))
}

/// Calls a function with a socket, and converts an error to -1 and `errno`.
fn call<T: From<i8>>(
    descriptor: c_int,
    function: impl FnOnce(&mut Sockets, SocketId) -> Result<T, Errno>,
) -> Option<T> {
    with_sockets(|sockets| {
        let id = *sockets.descriptors.get(&descriptor)?;
        let error = match function(sockets, id) {
            Ok(result) => return Some(result),
            Err(error) => error,
        };

        let must_wait = error == libc::EAGAIN || error == libc::EINPROGRESS;
        if must_wait && sockets.get(id).token.is_none() && is_blocking(descriptor) {
            environment::report_unsupported("blocks its thread on a `std::net` socket");
        }

        set_errno(error);
        Some(T::from(-1))
    })
}

/// Like [`call`], but returns 0 on success.
fn command(
    descriptor: c_int,
    function: impl FnOnce(&mut Sockets, SocketId) -> Result<(), Errno>,
) -> Option<c_int> {
    call(descriptor, |sockets, id| function(sockets, id).map(|()| 0))
}

fn refuse<T: From<i8>>(descriptor: c_int, action: &'static str) -> Option<T> {
    call(descriptor, |_, _| {
        environment::report_unsupported(action);

        // With any other error, the caller might retry immediately.
        Err(libc::EAGAIN)
    })
}

/// Returns an integer TCP socket option, unless it is stored on the real file descriptor.
fn simulated_option(descriptor: c_int, level: c_int, name: c_int) -> Option<c_int> {
    with_sockets(|sockets| {
        let socket = sockets.get(*sockets.descriptors.get(&descriptor)?);
        if socket.is_udp() {
            return None;
        }

        let (value, _) = socket.options.integer(level, name)?;
        Some(*value)
    })
}

/// Reads the value of an option. Returns `None` if it is missing or too short.
///
/// # Safety
///
/// `value` must be null or point to `length` bytes, and every bit pattern must be a valid `T`.
unsafe fn read_value<T>(value: *const c_void, length: socklen_t) -> Option<T> {
    let is_complete = !value.is_null() && length as usize >= size_of::<T>();

    // SAFETY: the caller guarantees this.
    is_complete.then(|| unsafe { value.cast::<T>().read_unaligned() })
}

fn is_blocking(descriptor: c_int) -> bool {
    // SAFETY: this command has no argument.
    unsafe { libc::fcntl(descriptor, libc::F_GETFL) & libc::O_NONBLOCK == 0 }
}

/// Opens the real file descriptor behind a socket. Returns -1 on error.
fn add_descriptor(sockets: &mut Sockets, id: SocketId, kind_and_flags: c_int) -> c_int {
    let is_v6 = sockets.get(id).is_v6;
    let family = if is_v6 { libc::AF_INET6 } else { libc::AF_INET };

    // SAFETY: the function has no preconditions.
    let descriptor = unsafe { libc::socket(family, kind_and_flags, 0) };
    if descriptor < 0 {
        environment::report_unsupported("runs out of file descriptors (see `ulimit -n`)");
    } else {
        sockets.descriptors.insert(descriptor, id);
    }
    descriptor
}

fn part(iov_base: *mut c_void, iov_len: usize) -> iovec {
    iovec { iov_base, iov_len }
}

/// # Safety
///
/// `items` must point to `count` items, unless `count` is 0.
unsafe fn slice<'a, T>(items: *const T, count: usize) -> &'a [T] {
    if count == 0 {
        return &[];
    }

    // SAFETY: the caller guarantees this.
    unsafe { std::slice::from_raw_parts(items, count) }
}

/// # Safety
///
/// Each part must be readable. `to` must be null or an address.
unsafe fn send_parts(descriptor: c_int, parts: &[iovec], to: *const sockaddr) -> Option<isize> {
    call(descriptor, |sockets, id| {
        let mut bytes = Vec::new();
        for part in parts {
            // SAFETY: the part is readable.
            bytes.extend_from_slice(unsafe { slice(part.iov_base.cast(), part.iov_len) });
        }
        let length = bytes.len();

        // SAFETY: the pointer is not null, so it is an address.
        let to = (!to.is_null()).then(|| unsafe { address::read(to) });
        sockets.send(id, bytes, to.transpose()?)?;
        Ok(length as isize)
    })
}

/// # Safety
///
/// Every part must be writable. `from` must be null or valid for writes of `*from_length` bytes.
unsafe fn receive_parts(
    descriptor: c_int,
    parts: &[iovec],
    flags: c_int,
    from: *mut sockaddr,
    from_length: *mut socklen_t,
) -> Option<isize> {
    call(descriptor, |sockets, id| {
        let capacity = parts.iter().map(|part| part.iov_len).sum();
        let (bytes, sender) = sockets.read(id, capacity, flags & libc::MSG_PEEK != 0)?;

        let mut copied = 0;
        for part in parts {
            let rest = &bytes[copied..];
            let length = rest.len().min(part.iov_len);

            // SAFETY: the copy fits within both the remaining data and the part.
            unsafe { part.iov_base.cast::<u8>().copy_from(rest.as_ptr(), length) };
            copied += length;
        }

        // SAFETY: guaranteed by the caller.
        unsafe { address::write(sender, from, from_length) };
        Ok(copied as isize)
    })
}

//! Interposes the libc socket functions that tokio uses.
//!
//! Each function forwards to libc unless its file descriptor belongs to the running node.

mod control;
mod options;
mod owners;
mod transfer;

pub(crate) use transfer::{read_from_socket, write_to_socket};

use std::cell::RefCell;
use std::ffi::c_int;
use std::rc::Rc;

use libc::{epoll_event, sockaddr, socklen_t};
use modelfuzz_core::Owner;
use modelfuzz_core::environment;

use super::{Errno, Kind, SocketId, Sockets, Udp, address};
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

    fn accept(listener: c_int, raw: *mut sockaddr, length: *mut socklen_t) -> c_int {
        // SAFETY: these are the arguments of the function.
        is_simulated(listener).then(|| unsafe { accept4(listener, raw, length, 0) })
    }

    // `std` uses this for `connect_timeout`.
    fn poll(entries: *mut libc::pollfd, count: libc::nfds_t, milliseconds: c_int) -> c_int {
        // SAFETY: the caller passes `count` entries.
        (0..count as usize).any(|index| is_simulated(unsafe { (*entries.add(index)).fd })).then(|| {
            environment::report_unsupported("waits for a socket with `poll`, as `std::net` does");
            set_errno(libc::EPERM);
            -1
        })
    }

    fn shutdown(descriptor: c_int, direction: c_int) -> c_int {
        command(descriptor, |sockets, id| sockets.shut_down(id, direction))
    }

    fn close(descriptor: c_int) -> c_int {
        with_sockets(|sockets| {
            match sockets.descriptors.remove(&descriptor) {
                Some(id) => sockets.close(id),
                None => owners::check_close(sockets, descriptor),
            }

            // The original closes the real descriptor.
            None
        })
    }

    // A second descriptor would reach the real socket behind the simulated one. On Linux, a variadic argument is passed
    // like an ordinary one.
    fn fcntl(descriptor: c_int, command: c_int, argument: usize) -> c_int {
        matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC).then(|| refuse_clone(descriptor))?
    }

    fn fcntl64(descriptor: c_int, command: c_int, argument: usize) -> c_int {
        matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC).then(|| refuse_clone(descriptor))?
    }

    fn dup(descriptor: c_int) -> c_int {
        refuse_clone(descriptor)
    }

    fn dup2(descriptor: c_int, new: c_int) -> c_int {
        refuse_clone(descriptor)
    }

    fn dup3(descriptor: c_int, new: c_int, flags: c_int) -> c_int {
        refuse_clone(descriptor)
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

    fn epoll_ctl(epoll: c_int, action: c_int, descriptor: c_int, event: *mut epoll_event) -> c_int {
        with_sockets(|sockets| {
            let Some(&id) = sockets.descriptors.get(&descriptor) else {
                if action == libc::EPOLL_CTL_ADD && !owners::refuses_use(sockets, descriptor) {
                    environment::report_unsupported("starts a second I/O runtime, or waits for a pipe or a process");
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
}

/// Opens a socket for the running async node. Returns `None` if it cannot be simulated.
pub(crate) fn open_socket(family: c_int, kind_and_flags: c_int) -> Option<c_int> {
    if family != libc::AF_INET && family != libc::AF_INET6 {
        return None;
    }
    let kind = match kind_and_flags & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) {
        libc::SOCK_DGRAM => Kind::Udp(Udp::default()),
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

    // The variable is gone while the thread's destructors run.
    let sockets = CURRENT.try_with(|it| it.borrow().clone()).ok()??;
    function(&mut sockets.borrow_mut())
}

/// Calls a function with a socket, and converts an error to -1 and `errno`.
fn call<T: From<i8>>(
    descriptor: c_int,
    function: impl FnOnce(&mut Sockets, SocketId) -> Result<T, Errno>,
) -> Option<T> {
    call_with_flags(descriptor, 0, function)
}

/// Like [`call`], for a function that has `MSG_` flags.
fn call_with_flags<T: From<i8>>(
    descriptor: c_int,
    flags: c_int,
    function: impl FnOnce(&mut Sockets, SocketId) -> Result<T, Errno>,
) -> Option<T> {
    let fail = |error| {
        set_errno(error);
        T::from(-1)
    };

    if with_sockets(|_| Some(())).is_none() && owners::is_simulated(descriptor) {
        environment::report_error(
            "a check uses a socket, which only the node's own code can",
            "help: store what the check needs, such as the address, when the node starts",
        );
        return Some(fail(libc::EPERM));
    }

    with_sockets(|sockets| {
        let Some(&id) = sockets.descriptors.get(&descriptor) else {
            // With any other error, the caller might retry immediately.
            return owners::refuses_use(sockets, descriptor).then(|| fail(libc::EAGAIN));
        };
        let error = match function(sockets, id) {
            Ok(result) => return Some(result),
            Err(error) => error,
        };

        let must_wait = error == libc::EAGAIN || error == libc::EINPROGRESS;
        let may_wait = flags & (libc::MSG_DONTWAIT | libc::MSG_ERRQUEUE) == 0;
        if must_wait && may_wait && sockets.get(id).token.is_none() && is_blocking(descriptor) {
            environment::report_unsupported("blocks its thread on a `std::net` socket");
        }
        Some(fail(error))
    })
}

/// Like [`call`], but returns 0 on success.
fn command(
    descriptor: c_int,
    function: impl FnOnce(&mut Sockets, SocketId) -> Result<(), Errno>,
) -> Option<c_int> {
    call(descriptor, |sockets, id| function(sockets, id).map(|()| 0))
}

fn is_simulated(descriptor: c_int) -> bool {
    with_sockets(|sockets| sockets.descriptors.get(&descriptor).copied()).is_some()
}

fn refuse_clone(descriptor: c_int) -> Option<c_int> {
    command(descriptor, |_, _| {
        environment::report_unsupported("clones a socket");
        Err(libc::EPERM)
    })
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
    let open = |family| unsafe { libc::socket(family, kind_and_flags, 0) };
    let mut descriptor = open(family);

    // The host may lack IPv6, which some libraries try first.
    if descriptor < 0 {
        descriptor = open(libc::AF_INET);
    }

    if descriptor < 0 {
        environment::report_unsupported("runs out of file descriptors (see `ulimit -n`)");
    } else {
        sockets.descriptors.insert(descriptor, id);
        owners::register(sockets, descriptor);
    }
    descriptor
}

//! The functions that send and receive data. Each is a special case of `sendmsg` or `recvmsg`.

use std::ffi::{c_int, c_uint, c_void};
use std::ptr::{null, null_mut};

use libc::{iovec, mmsghdr, msghdr, sockaddr, socklen_t};

use super::{Errno, SocketId, Sockets, address, call_with_flags, control};
use crate::replaced::replace;

replace! {
    fn send(descriptor: c_int, buffer: *mut c_void, length: usize, flags: c_int) -> isize {
        // SAFETY: the caller passes a buffer.
        unsafe { send_parts(descriptor, &[part(buffer, length)], flags, null(), 0) }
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
        unsafe { send_parts(descriptor, &[part(buffer, length)], flags, to, to_length) }
    }

    fn sendmsg(descriptor: c_int, header: *const msghdr, flags: c_int) -> isize {
        // SAFETY: the caller passes a valid header.
        call_with_flags(descriptor, flags, |sockets, id| unsafe { send_message(sockets, id, &*header) })
    }

    fn sendmmsg(descriptor: c_int, headers: *mut mmsghdr, count: c_uint, flags: c_int) -> c_int {
        // SAFETY: the caller passes `count` valid headers.
        call_with_flags(descriptor, flags, |sockets, id| unsafe {
            for_each_message(headers, count, |header| {
                let length = send_message(sockets, id, header)?;
                Ok((length, length as usize == capacity(header)))
            })
        })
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
        // SAFETY: the caller passes `count` buffers.
        unsafe { receive_parts(descriptor, slice(parts, count.try_into().ok()?), 0, null_mut(), null_mut()) }
    }

    fn recvmsg(descriptor: c_int, header: *mut msghdr, flags: c_int) -> isize {
        // SAFETY: the caller passes a valid header.
        call_with_flags(descriptor, flags, |sockets, id| unsafe {
            receive_message(sockets, id, &mut *header, flags)
        })
    }

    fn recvmmsg(
        descriptor: c_int,
        headers: *mut mmsghdr,
        count: c_uint,
        flags: c_int,
        timeout: *mut libc::timespec,
    ) -> c_int {
        // SAFETY: the caller passes `count` valid headers.
        call_with_flags(descriptor, flags, |sockets, id| unsafe {
            for_each_message(headers, count, |header| {
                let length = receive_message(sockets, id, header, flags)?;

                // A stream's error must stay pending for the next call.
                let is_drained = sockets.stream(id).is_ok_and(|stream| !stream.has_unread_data());
                Ok((length, !is_drained))
            })
        })
    }
}

/// Emulates `writev`. Returns `None` if the descriptor is not one of the node's sockets.
///
/// # Safety
///
/// Each part must be readable.
pub(crate) unsafe fn write_to_socket(descriptor: c_int, parts: &[iovec]) -> Option<isize> {
    // SAFETY: guaranteed by the caller.
    unsafe { send_parts(descriptor, parts, 0, null(), 0) }
}

/// Emulates `read`, like [`write_to_socket`].
///
/// # Safety
///
/// The buffer must be writable.
pub(crate) unsafe fn read_from_socket(
    descriptor: c_int,
    buffer: *mut c_void,
    length: usize,
) -> Option<isize> {
    // SAFETY: guaranteed by the caller.
    unsafe {
        receive_parts(
            descriptor,
            &[part(buffer, length)],
            0,
            null_mut(),
            null_mut(),
        )
    }
}

/// Transfers a batch of messages, and returns their number. `transfer` returns a message's length,
/// and whether another may follow. Only the first message's error is reported.
///
/// # Safety
///
/// `headers` must point to `count` headers.
unsafe fn for_each_message(
    headers: *mut mmsghdr,
    count: c_uint,
    mut transfer: impl FnMut(&mut msghdr) -> Result<(isize, bool), Errno>,
) -> Result<c_int, Errno> {
    let count = count.min(libc::UIO_MAXIOV as c_uint) as c_int;

    for index in 0..count {
        // SAFETY: the index is below the count.
        let header = unsafe { &mut *headers.add(index as usize) };
        let (length, may_continue) = match transfer(&mut header.msg_hdr) {
            Ok(result) => result,
            Err(error) if index == 0 => return Err(error),
            Err(_) => return Ok(index),
        };

        header.msg_len = length as c_uint;
        if !may_continue {
            return Ok(index + 1);
        }
    }
    Ok(count)
}

/// # Safety
///
/// Each part must be readable. `to` must be null or an address.
unsafe fn send_parts(
    descriptor: c_int,
    parts: &[iovec],
    flags: c_int,
    to: *const sockaddr,
    to_length: socklen_t,
) -> Option<isize> {
    let header = header(parts, to.cast_mut(), to_length);

    // SAFETY: the header describes the caller's memory.
    call_with_flags(descriptor, flags, |sockets, id| unsafe {
        send_message(sockets, id, &header)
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
    call_with_flags(descriptor, flags, |sockets, id| {
        // SAFETY: an address comes with its length.
        let from_length = (!from.is_null()).then(|| unsafe { &mut *from_length });
        let mut header = header(parts, from, from_length.as_deref().copied().unwrap_or(0));

        // SAFETY: the header describes the caller's memory.
        let length = unsafe { receive_message(sockets, id, &mut header, flags) }?;
        if let Some(from_length) = from_length {
            *from_length = header.msg_namelen;
        }
        Ok(length)
    })
}

/// # Safety
///
/// The header's parts, address and control messages must be readable.
unsafe fn send_message(
    sockets: &mut Sockets,
    id: SocketId,
    header: &msghdr,
) -> Result<isize, Errno> {
    // SAFETY: the caller guarantees this.
    let (parts, control): (&[&[u8]], _) = unsafe {
        let bytes = |part: &iovec| slice(part.iov_base.cast(), part.iov_len);
        (
            match slice(header.msg_iov, header.msg_iovlen) {
                [part] => &[bytes(part)],
                parts => &Vec::from_iter(parts.iter().map(bytes)),
            },
            control::decode(slice(header.msg_control.cast(), header.msg_controllen))?,
        )
    };

    let has_address = !header.msg_name.is_null() && header.msg_namelen > 0;
    // SAFETY: the caller guarantees this.
    let to = has_address.then(|| unsafe { address::read(header.msg_name.cast()) });
    Ok(sockets.send(id, parts, to.transpose()?, control)? as isize)
}

/// # Safety
///
/// The header's parts, address and control buffer must be writable.
unsafe fn receive_message(
    sockets: &mut Sockets,
    id: SocketId,
    header: &mut msghdr,
    flags: c_int,
) -> Result<isize, Errno> {
    // The error queue is always empty.
    if flags & libc::MSG_ERRQUEUE != 0 {
        return Err(libc::EAGAIN);
    }

    // SAFETY: the header has its parts.
    let capacity = unsafe { capacity(header) };
    let (bytes, datagram) = sockets.read(id, capacity, flags & libc::MSG_PEEK != 0)?;
    let control_capacity = std::mem::take(&mut header.msg_controllen);
    header.msg_flags = if bytes.len() > capacity {
        libc::MSG_TRUNC
    } else {
        0
    };

    // With `MSG_TRUNC`, a stream discards the data, and a datagram reports its full length.
    let has_trunc = flags & libc::MSG_TRUNC != 0;
    if datagram.is_some() || !has_trunc {
        // SAFETY: the parts are writable.
        unsafe { scatter(&bytes, header) };
    }
    let length = if has_trunc {
        bytes.len()
    } else {
        bytes.len().min(capacity)
    } as isize;

    let Some(datagram) = datagram else {
        header.msg_namelen = 0;
        return Ok(length);
    };

    let socket = sockets.get(id);
    let from = socket.in_family(datagram.from);
    // SAFETY: the address is null or writable.
    unsafe { address::write(from, header.msg_name.cast(), &raw mut header.msg_namelen) };

    let buffer = header.msg_control.cast::<u8>();
    let control = control::encode(
        socket,
        datagram,
        if buffer.is_null() {
            0
        } else {
            control_capacity
        },
    );
    // SAFETY: the control messages fit in the buffer.
    unsafe { buffer.copy_from(control.bytes.as_ptr(), control.bytes.len()) };
    header.msg_controllen = control.bytes.len();
    if control.is_truncated {
        header.msg_flags |= libc::MSG_CTRUNC;
    }
    Ok(length)
}

/// Copies as many bytes as fit into a header's parts.
///
/// # Safety
///
/// The parts must be writable.
unsafe fn scatter(mut bytes: &[u8], header: &msghdr) {
    // SAFETY: the header has its parts.
    for part in unsafe { slice(header.msg_iov, header.msg_iovlen) } {
        let length = bytes.len().min(part.iov_len);

        // SAFETY: the copy fits within both the remaining data and the part.
        unsafe { part.iov_base.cast::<u8>().copy_from(bytes.as_ptr(), length) };
        bytes = &bytes[length..];
    }
}

/// Returns the total length of a header's parts.
///
/// # Safety
///
/// The header must point to as many parts as it claims.
unsafe fn capacity(header: &msghdr) -> usize {
    // SAFETY: the caller guarantees this.
    let parts = unsafe { slice(header.msg_iov, header.msg_iovlen) };
    parts.iter().map(|part| part.iov_len).sum()
}

/// Returns a header without control messages.
fn header(parts: &[iovec], address: *mut sockaddr, address_length: socklen_t) -> msghdr {
    msghdr {
        msg_name: address.cast(),
        msg_namelen: address_length,
        msg_iov: parts.as_ptr().cast_mut(),
        msg_iovlen: parts.len(),
        msg_control: null_mut(),
        msg_controllen: 0,
        msg_flags: 0,
    }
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

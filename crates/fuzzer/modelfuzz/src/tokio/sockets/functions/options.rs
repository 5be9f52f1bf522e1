//! `getsockopt` and `setsockopt`. Options that are not simulated go to the real descriptor.

use std::ffi::{c_int, c_void};

use libc::{SOL_SOCKET, socklen_t};

use super::{address, command, with_sockets};
use crate::replaced::replace;

replace! {
    fn getsockopt(
        descriptor: c_int,
        level: c_int,
        name: c_int,
        value: *mut c_void,
        length: *mut socklen_t,
    ) -> c_int {
        if (level, name) != (SOL_SOCKET, libc::SO_ERROR) {
            let option = simulated_option(descriptor, level, name)?;

            // SAFETY: the caller provides the memory for the value.
            unsafe { address::write_value(option, value.cast(), length) };
            return Some(0);
        }

        command(descriptor, |sockets, id| {
            let error = sockets.get(id).take_error();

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
        if (level, name) == (SOL_SOCKET, libc::SO_LINGER) {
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

        // A node has no privileges, whoever runs the test.
        if level == SOL_SOCKET && matches!(name, libc::SO_SNDBUFFORCE | libc::SO_RCVBUFFORCE) {
            return command(descriptor, |_, _| Err(libc::EPERM));
        }

        simulated_option(descriptor, level, name)?;

        // SAFETY: the caller passes `length` bytes.
        let value = unsafe {
            match (level, length) {
                (libc::IPPROTO_IP, 1) => read_value::<u8>(value, length)?.into(),
                _ => read_value(value, length)?,
            }
        };
        command(descriptor, |sockets, id| sockets.set_option(id, level, name, value))
    }
}

/// Returns an integer option, unless it is stored on the real file descriptor.
fn simulated_option(descriptor: c_int, level: c_int, name: c_int) -> Option<c_int> {
    with_sockets(|sockets| {
        let id = *sockets.descriptors.get(&descriptor)?;
        sockets.get(id).option(level, name)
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

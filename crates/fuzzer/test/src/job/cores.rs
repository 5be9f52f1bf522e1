//! Divides the cores among the simulations of one test binary, even if they run in different processes, as under nextest.
//!
//! Each simulation locks one byte of the executable. The kernel releases the lock however its process ends.

use std::fs::File;
use std::num::NonZero;
use std::os::fd::AsRawFd;
use std::thread;

/// A place among the running simulations.
pub struct Seat {
    /// `None` if the file cannot be locked.
    executable: Option<File>,
    number: usize,
    cores: usize,
}

impl Seat {
    pub fn take() -> Seat {
        let mut seat = Seat {
            executable: File::open("/proc/self/exe").ok(),
            number: 0,
            cores: thread::available_parallelism().map_or(1, NonZero::get),
        };
        seat.look_for_place();
        seat
    }

    fn look_for_place(&mut self) {
        self.lock(libc::F_OFD_SETLK, libc::F_UNLCK, self.number);
        self.number = (0..)
            .find(|it| !self.is_taken(*it))
            .expect("some byte is free");
        self.lock(libc::F_OFD_SETLK, libc::F_RDLCK, self.number);
    }

    /// Returns the number of cores that this simulation may use now.
    pub fn cores(&mut self) -> usize {
        // Two simulations may have sat down at the same moment.
        if self.is_taken(self.number) {
            self.look_for_place();
        }

        let others = Vec::from_iter((0..4 * self.cores).filter(|it| self.is_taken(*it)));
        let rank = others.iter().filter(|it| **it < self.number).count();
        share(self.cores, others.len() + 1, rank)
    }

    fn is_taken(&self, byte: usize) -> bool {
        self.lock(libc::F_OFD_GETLK, libc::F_WRLCK, byte) == libc::F_RDLCK
    }

    /// Returns the kind of lock that the kernel has answered with.
    fn lock(&self, command: libc::c_int, kind: libc::c_int, byte: usize) -> libc::c_int {
        // SAFETY: all bits zero is a valid lock.
        let mut lock: libc::flock = unsafe { std::mem::zeroed() };
        (lock.l_type, lock.l_start, lock.l_len) = (kind as _, byte as _, 1);

        if let Some(file) = &self.executable {
            // SAFETY: these commands take a lock.
            unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut lock) };
        }
        lock.l_type.into()
    }
}

fn share(cores: usize, simulations: usize, rank: usize) -> usize {
    (cores / simulations + usize::from(rank < cores % simulations)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn simulations_divide_the_cores_and_take_over_those_of_one_that_ends() {
        let mut seats = Vec::from_iter((0..3).map(|_| Seat {
            cores: 8,
            ..Seat::take()
        }));
        let shares = |seats: &mut [Seat]| Vec::from_iter(seats.iter_mut().map(Seat::cores));
        assert_eq!(shares(&mut seats), [3, 3, 2]);

        seats.remove(0);
        assert_eq!(shares(&mut seats), [4, 4]);
        assert_eq!(share(2, 5, 4), 1);
    }
}

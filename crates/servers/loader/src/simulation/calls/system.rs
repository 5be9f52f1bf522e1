//! Describes the simulated machine: one processor, 8 GiB of memory, and one user.

use super::signals::SIGNALS;
use crate::protocol::SECOND;
use crate::simulation::exec::STACK_SIZE;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::MAX_DESCRIPTORS;
use crate::simulation::process::Process;
use crate::simulation::{Node, Outcome, USER, require};

/// The maximum number of random bytes in one call.
const MAX_RANDOM: u64 = 1 << 25;

impl Process {
    /// Returns a resource limit, as `getrlimit` does.
    pub(in crate::simulation) fn limit(&self, resource: u32) -> Limit {
        let default = match resource {
            RLIMIT_STACK => Limit {
                soft: STACK_SIZE,
                hard: u64::MAX,
            },
            RLIMIT_NOFILE => Limit::fixed(MAX_DESCRIPTORS as u64),
            RLIMIT_CORE => Limit::fixed(0),
            _ => Limit::fixed(u64::MAX),
        };
        self.limits.get(&resource).copied().unwrap_or(default)
    }
}

impl Node {
    /// Finishes a call by writing a value, unless the pointer is null.
    pub(super) fn answer<T: Plain>(&mut self, address: u64, value: T) -> Outcome {
        if address != 0 {
            self.memory.put(address, value)?;
        }
        Ok(0)
    }

    pub(super) fn getrandom(&mut self, buffer: u64, length: u64) -> Outcome {
        let bytes = self.random_bytes(length.min(MAX_RANDOM) as usize);
        self.scatter(&[Buffer::new(buffer, length)], &bytes)
    }

    pub(super) fn uname(&mut self, result: u64) -> Outcome {
        let names = SystemNames {
            system: padded(b"Linux"),
            host: padded(self.host_name().as_bytes()),
            release: padded(b"6.1.0"),
            version: padded(b"#1 SMP"),
            machine: padded(b"x86_64"),
            domain: padded(b"(none)"),
        };
        self.answer(result, names)
    }

    pub(super) fn sysinfo(&mut self, result: u64) -> Outcome {
        let info = SystemInfo {
            uptime_seconds: self.clock.monotonic() / SECOND,
            total_memory: 8 << 30,
            free_memory: 4 << 30,
            processes: 100,
            memory_unit: 1,
            ..SystemInfo::default()
        };
        self.answer(result, info)
    }

    pub(super) fn getrusage(&mut self, result: u64) -> Outcome {
        let usage = Usage {
            max_resident_kib: 16_384,
            ..Usage::default()
        };
        self.answer(result, usage)
    }

    pub(super) fn getresuid(&mut self, results: [u64; 3]) -> Outcome {
        for result in results {
            self.answer(result, USER)?;
        }
        Ok(0)
    }

    pub(super) fn sched_getaffinity(&mut self, size: u64, result: u64) -> Outcome {
        require(size >= 8, EINVAL)?;
        self.answer(result, 1_u64)?;
        Ok(8)
    }

    pub(super) fn prlimit(&mut self, resource: u32, new: u64, old: u64) -> Outcome {
        let limit = self.process().limit(resource);

        if let Some(new) = self.memory.get_optional::<Limit>(new)? {
            require(new.soft <= new.hard, EINVAL)?;
            require(new.hard <= limit.hard, EPERM)?;
            self.process_mut().limits.insert(resource, new);
        }
        self.answer(old, limit)
    }

    pub(super) fn prctl(&mut self, option: u32, argument: u64) -> Outcome {
        match option {
            PR_GET_NAME => self.answer(argument, padded::<16>(b"server")),
            PR_GET_DUMPABLE => Ok(1),
            PR_SET_PDEATHSIG => {
                require(argument <= SIGNALS.into(), EINVAL)?;
                self.process_mut().parent_death_signal = argument as u32;
                Ok(0)
            }
            PR_SET_NAME | PR_SET_DUMPABLE | PR_SET_TIMERSLACK | PR_SET_THP_DISABLE
            | PR_GET_THP_DISABLE | PR_SET_NO_NEW_PRIVS | PR_SET_KEEPCAPS => Ok(0),
            // Older kernels return the same error.
            _ => Err(EINVAL.into()),
        }
    }
}

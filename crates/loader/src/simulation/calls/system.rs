//! Describes the simulated machine: one processor, 8 GiB of memory, and one user.

use crate::simulation::exec::STACK_SIZE;
use crate::simulation::linux::*;
use crate::simulation::machine::memory::Plain;
use crate::simulation::open_files::MAX_DESCRIPTORS;
use crate::simulation::{Node, Outcome, USER, require};

/// The maximum number of random bytes in one call.
const MAX_RANDOM: u64 = 1 << 25;

impl Node {
    /// Finishes a call by writing a value, unless the pointer is null.
    pub(super) fn answer<T: Plain>(&mut self, address: u64, value: T) -> Outcome {
        if address != 0 {
            self.memory_mut().put(address, value)?;
        }
        Ok(0)
    }

    pub(super) fn getrandom(&mut self, buffer: u64, length: u64) -> Outcome {
        let bytes = self.random_bytes(length.min(MAX_RANDOM) as usize);
        self.scatter(&[[buffer, length]], &bytes)
    }

    pub(super) fn uname(&mut self, result: u64) -> Outcome {
        let mut fields = [[0_u8; 65]; 6];
        let texts = [
            "Linux",
            self.host_name(),
            "6.1.0",
            "#1 SMP",
            "x86_64",
            "(none)",
        ];
        for (field, text) in fields.iter_mut().zip(texts) {
            field[..text.len()].copy_from_slice(text.as_bytes());
        }
        self.answer(result, fields)
    }

    pub(super) fn sysinfo(&mut self, result: u64) -> Outcome {
        let (uptime, total, free, processes, unit) = (1000_u64, 8 << 30, 4 << 30, 100, 1);
        self.answer(
            result,
            [
                uptime, 0, 0, 0, total, free, 0, 0, 0, 0, processes, 0, 0, unit,
            ],
        )
    }

    pub(super) fn getrusage(&mut self, result: u64) -> Outcome {
        // The fifth word is the largest resident size, in KiB.
        let mut usage = [0_u64; 18];
        usage[4] = 16_384;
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
        let default = match resource {
            RLIMIT_STACK => [STACK_SIZE, u64::MAX],
            RLIMIT_NOFILE => [MAX_DESCRIPTORS as u64; 2],
            RLIMIT_CORE => [0; 2],
            _ => [u64::MAX; 2],
        };
        let limit = self
            .process()
            .limits
            .get(&resource)
            .copied()
            .unwrap_or(default);

        if let Some([soft, hard]) = self.memory().get_optional::<[u64; 2]>(new)? {
            require(soft <= hard, EINVAL)?;
            require(hard <= limit[1], EPERM)?;
            self.process_mut().limits.insert(resource, [soft, hard]);
        }
        self.answer(old, limit)
    }

    pub(super) fn prctl(&mut self, option: u32, argument: u64) -> Outcome {
        match option {
            PR_GET_NAME => self.answer(argument, *b"server\0\0\0\0\0\0\0\0\0\0"),
            PR_GET_DUMPABLE => Ok(1),
            PR_SET_NAME | PR_SET_PDEATHSIG | PR_SET_DUMPABLE | PR_SET_TIMERSLACK
            | PR_SET_THP_DISABLE | PR_GET_THP_DISABLE | PR_SET_NO_NEW_PRIVS | PR_SET_KEEPCAPS => {
                Ok(0)
            }
            // An older kernel gives the same answer.
            _ => Err(EINVAL.into()),
        }
    }
}

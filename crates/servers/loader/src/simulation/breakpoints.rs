//! Function coverage, with a breakpoint at the start of every function.
//!
//! A breakpoint is written to the node's private copy of the code, and removed when it is first hit.
//! No host file changes, and a hit neither passes time nor counts as a system call, so an execution
//! is the same with and without breakpoints.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::vec::Vec;
use core::ops::Range;

use super::machine::memory::{Backing, Region};
use super::{Node, Outcome};
use crate::protocol::{Breakpoints, Report};

/// The `int3` instruction.
const BREAKPOINT: u8 = 0xcc;

/// The number of bytes that are rewritten at once. The loader's heap never shrinks.
const CHUNK: u64 = 64 << 10;

/// The executables that have breakpoints.
#[derive(Debug)]
pub(super) struct Coverage {
    files: Rc<[Breakpoints]>,
    /// The index of each mapped file, by the path that the server sees.
    mapped: BTreeMap<Vec<u8>, usize>,
}

impl Coverage {
    pub(super) fn new(files: &[Breakpoints]) -> Coverage {
        Coverage {
            files: files.into(),
            mapped: BTreeMap::new(),
        }
    }

    /// Lists the breakpoints at some addresses of a region, as the index of the file, the index of
    /// the function, and the distance from the first address.
    fn within(&self, region: &Region, addresses: Range<u64>) -> Vec<(usize, usize, usize)> {
        let Backing::Real { path } = &region.backing else {
            return Vec::new();
        };
        let Some(&file) = self.mapped.get(&path[..]) else {
            return Vec::new();
        };

        let offsets = &self.files[file].offsets;
        let start = region.offset + (addresses.start - region.range.start);
        let end = start + (addresses.end - addresses.start);
        let position = |offset| offsets.partition_point(|known| *known < offset);

        let functions = position(start)..position(end);
        Vec::from_iter(functions.map(|index| (file, index, (offsets[index] - start) as usize)))
    }

    /// Removes the breakpoints from a copy of the code at `start`.
    pub(super) fn hide(&self, region: &Region, start: u64, code: &mut [u8]) {
        for (file, function, at) in self.within(region, start..start + code.len() as u64) {
            if code[at] == BREAKPOINT {
                code[at] = self.files[file].bytes[function];
            }
        }
    }
}

impl Node {
    /// Writes the breakpoints into a new, executable mapping of a host file.
    pub(super) fn set_breakpoints(&mut self, host_path: &[u8], region: &Region) -> Outcome<()> {
        let mut files = self.coverage.files.iter();
        let file = files.position(|file| file.path == host_path);
        let (Some(file), Backing::Real { path }) = (file, &region.backing) else {
            return Ok(());
        };
        self.coverage.mapped.insert(path.to_vec(), file);

        for start in region.range.clone().step_by(CHUNK as usize) {
            let end = region.range.end.min(start + CHUNK);
            let breakpoints = self.coverage.within(region, start..end);

            // The mapping may extend beyond the end of the file.
            let Some(&(.., last)) = breakpoints.last() else {
                continue;
            };
            let mut code = self.memory.bytes(start, last as u64 + 1)?.to_vec();
            for (.., at) in breakpoints {
                code[at] = BREAKPOINT;
            }
            self.memory.overwrite_for_all(start, &code)?;
        }
        Ok(())
    }

    /// Removes the breakpoint that has stopped the current thread, and lets the thread run the
    /// original instruction. Returns `None` if the breakpoint belongs to the server.
    pub(super) fn pass_breakpoint(&mut self) -> Option<()> {
        let site = self.thread().registers.general.rip.checked_sub(1)?;
        let region = self.memory.region(site)?;
        let (file, function, _) = self.coverage.within(region, site..site + 1).pop()?;

        let byte = self.coverage.files[file].bytes[function];
        self.memory.overwrite_for_all(site, &[byte]).ok()?;
        self.thread_mut().registers.general.rip = site;

        self.control
            .report_function(Report::Reaches { file, function });
        Some(())
    }
}

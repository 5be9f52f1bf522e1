//! Exposes a server's threads and memory to the controller, and resumes a server after a hang. Used
//! only for failures and dumps.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use super::Node;
use super::linux::*;
use super::machine::cpu::{self, TICKS_PER_SECOND};
use super::machine::memory::{Backing, Region, is_zero};
use super::machine::plain::Plain;
use super::outside::Source;
use super::paths::Place;
use super::thread::Thread;
use crate::disk::PAGE;
use crate::image::{self, File, Image, Mapping, Origin};
use crate::protocol::MILLISECOND;

/// The CPU time allowed for a thread to reach a breakpoint.
const ARRIVAL_TICKS: u32 = TICKS_PER_SECOND;

/// The CPU time allowed for a server after `SIGQUIT`.
const QUIT_TICKS: u32 = TICKS_PER_SECOND;

/// The maximum number of turns that each thread gets after `SIGQUIT`.
const QUIT_ROUNDS: u32 = 1000;

/// The `int3` instruction.
const BREAKPOINT: u8 = 0xcc;

/// The size of the area that `fxsave` writes, in bytes.
const FLOAT_REGISTERS_SIZE: usize = 512;

impl Node {
    /// Describes the running process.
    pub(super) fn image(&mut self) -> Image {
        let loaded = self.loaded;
        self.unload_thread();
        self.loaded = loaded;

        let (before, after) = self
            .threads
            .split_at(self.scheduler.current.min(self.threads.len()));
        let threads = after
            .iter()
            .chain(before)
            .filter(|thread| thread.process == self.running);
        let threads = threads.map(describe_thread).collect();

        let mappings = self.mappings(0..u64::MAX);
        let process = self.process();
        let mut auxiliary_vector = Vec::new();
        for &(kind, value) in &process.auxiliary_vector {
            auxiliary_vector.extend([kind.into(), value]);
        }

        Image {
            pid: self.running,
            program: process.program.clone(),
            command_line: process.command_line.clone(),
            auxiliary_vector,
            last_signal: process.signals.last.to_signal_info().as_bytes().to_vec(),
            threads,
            mappings,
        }
    }

    fn mappings(&mut self, range: Range<u64>) -> Vec<Mapping> {
        let regions: Vec<Region> = self.memory.regions(range).cloned().collect();

        let mut mappings = Vec::new();
        for region in regions {
            let Range { start, end } = region.range;
            let file = self.mapped_file(&region.backing);

            // On Linux, an access beyond end of file raises SIGBUS.
            let readable_end = match &file {
                _ if region.protection & (PROT_READ | PROT_WRITE) == 0 => start,
                Some((_, size)) => {
                    let length = size.saturating_sub(region.offset).next_multiple_of(PAGE);
                    end.min(start + length)
                }
                None => end,
            };
            mappings.push(Mapping {
                start,
                end,
                readable_end,
                protection: region.protection,
                file: file.map(|(file, _)| file),
                offset: region.offset,
            });
        }
        mappings
    }

    /// Returns a region's backing file and its size.
    fn mapped_file(&mut self, backing: &Backing) -> Option<(File, u64)> {
        let (place, origin) = match backing {
            Backing::Real { path } => {
                let entry = self.outside_entry(path).ok()??;
                let Source::Real(path) = &entry.source else {
                    return None;
                };
                let origin = Origin::Real { path: path.clone() };
                (Place::Outside(entry), origin)
            }
            &Backing::Disk { inode, .. } => (Place::Disk(inode), Origin::Disk { inode }),
            Backing::Anonymous | Backing::SharedAnonymous { .. } | Backing::Stubs => return None,
        };

        let path = self.path_of(&place).unwrap_or_default();
        Some((File { path, origin }, self.size(&place)))
    }

    /// Returns the readable, non-zero pages in a range, keyed by address.
    pub(super) fn pages(&mut self, range: Range<u64>) -> BTreeMap<u64, Vec<u8>> {
        let mut pages = BTreeMap::new();
        for mapping in self.mappings(range.clone()) {
            let start = mapping.start.max(range.start / PAGE * PAGE);
            for address in (start..mapping.readable_end.min(range.end)).step_by(PAGE as usize) {
                let page = self
                    .memory
                    .bytes(address, PAGE)
                    .expect("the page is readable");
                if !is_zero(page) {
                    pages.insert(address, page.to_vec());
                }
            }
        }
        pages
    }

    /// Runs only the current thread until it reaches `address`. Returns false if it blocks, spins
    /// or runs out of time.
    pub(super) fn run_to(&mut self, address: u64) -> bool {
        let Ok(original) = self.memory.get::<u8>(address) else {
            return false;
        };
        self.memory
            .overwrite(address, &[BREAKPOINT])
            .expect("the byte is mapped");
        self.scheduler.is_inspected = true;

        cpu::take_ticks();
        let mut has_arrived = false;
        while !has_arrived && cpu::ticks() < ARRIVAL_TICKS {
            if !self.current_thread_is(|thread| thread.waiting.is_none()) {
                break;
            }
            self.step();
            has_arrived =
                self.current_thread_is(|thread| thread.registers.general.rip == address + 1);
        }

        if has_arrived {
            self.thread_mut().registers.general.rip = address;
        }
        // The server may have unmapped the code.
        let _ = self.memory.overwrite(address, &[original]);
        has_arrived
    }

    /// Sends `SIGQUIT`, which makes Go and the JVM print every thread's stack trace.
    pub(super) fn quit(&mut self) {
        if !self.process().signals.has_handler(SIGQUIT) {
            return;
        }
        self.control
            .print(b"modelfuzz: the server is hung; sending SIGQUIT\n");
        self.kill(self.running.cast_signed(), SIGQUIT)
            .expect("the process exists");
        self.scheduler.is_inspected = true;

        cpu::take_ticks();
        for _ in 0..QUIT_ROUNDS {
            for _ in 0..self.threads.len() {
                // The timer has to end each turn, because the hung thread never blocks.
                let turn = cpu::ticks();
                while cpu::ticks() == turn && self.current_thread_is(|thread| self.can_run(thread))
                {
                    self.step();
                }
                self.scheduler.current = (self.scheduler.current + 1) % self.threads.len();
            }

            if cpu::ticks() > QUIT_TICKS {
                return;
            }
            self.advance_clock(self.clock.now + MILLISECOND);
        }
    }

    /// Returns whether the current thread belongs to the running process and meets a condition.
    fn current_thread_is(&self, condition: impl Fn(&Thread) -> bool) -> bool {
        let thread = self.threads.get(self.scheduler.current);
        thread.is_some_and(|thread| thread.process == self.running && condition(thread))
    }
}

fn describe_thread(thread: &Thread) -> image::Thread {
    let vectors = thread.extended.vectors(&thread.registers);
    let r = &thread.registers.general;
    image::Thread {
        id: thread.id,
        registers: [
            r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14, r.r15, r.rdi, r.rsi, r.rbp, r.rbx,
            r.rdx, r.rax, r.rcx, r.rsp, r.rip, r.flags,
        ],
        thread_pointer: thread.extended.thread_pointer(),
        float_registers: vectors[..FLOAT_REGISTERS_SIZE].to_vec(),
    }
}

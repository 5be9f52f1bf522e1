//! Unwinds a thread's stack.
//!
//! The `.eh_frame` section records where each function keeps its return address. Go and generated
//! code have no such section, but they have frame pointers.

use std::collections::BTreeMap;
use std::fs;
use std::rc::Rc;

use gimli::{
    BaseAddresses, CfaRule, EhFrame, EhFrameHdr, EndianSlice, FrameDescriptionEntry, LittleEndian,
    Register, RegisterRule, UnwindContext, UnwindSection,
};
use modelfuzz_loader::disk::{Disk, PAGE};
use modelfuzz_loader::image::{File, Image, Mapping, Origin, Registers};
use object::ReadCache;

use super::as_path;
use super::core_file::has_right;
use super::elf::Elf;
use crate::process::Process;

/// How much of a program on a node's disk is read. The file may be sparse, and larger than our memory.
const MAX_PROGRAM_BYTES: u64 = 256 << 20;

const RBP: usize = libc::REG_RBP as usize;
const RSP: usize = libc::REG_RSP as usize;
const RIP: usize = libc::REG_RIP as usize;

/// Indices into [`Registers`], in DWARF register order.
const DWARF_REGISTERS: [usize; 17] = [13, 12, 14, 11, 9, 8, RBP, RSP, 0, 1, 2, 3, 4, 5, 6, 7, RIP];

/// The code to which a signal handler returns: `mov rax, 15; syscall`.
const SIGNAL_RETURN: [u8; 9] = [0x48, 0xc7, 0xc0, 0x0f, 0, 0, 0, 0x0f, 0x05];

/// The offset of the registers in `ucontext_t`.
const CONTEXT_REGISTERS: u64 = 40;

/// The size of the kernel's `ucontext_t`. The signal number follows it on the stack.
const CONTEXT_SIZE: u64 = 304;

/// The size in bytes up to which a function without a symbol may lack a frame pointer.
const MAX_LEAF_SIZE: u64 = 1024;

type Bytes<'a> = EndianSlice<'a, LittleEndian>;

/// A call that has not returned yet.
#[derive(Debug, Default)]
pub(super) struct Frame {
    /// The address at which the function continues.
    pub next_instruction: u64,
    /// The signal whose handler has interrupted the function.
    pub signal: Option<u32>,
    /// The file that contains the code, or `None` for generated code.
    pub file: Option<String>,
    /// The current instruction's address: file-relative if there is a file, otherwise absolute.
    pub address: u64,
    /// The address at which the function starts in the file.
    pub start: Option<u64>,
    pub function: Option<String>,
}

/// A process, with the parts of its memory and files that were read so far.
pub(super) struct Unwinder<'a> {
    pub process: &'a mut Process,
    mappings: Vec<Mapping>,
    pages: BTreeMap<u64, Vec<u8>>,
    files: BTreeMap<Origin, Option<Rc<Elf>>>,
}

impl<'a> Unwinder<'a> {
    pub(super) fn new(process: &'a mut Process) -> Unwinder<'a> {
        Unwinder {
            process,
            mappings: Vec::new(),
            pages: BTreeMap::new(),
            files: BTreeMap::new(),
        }
    }

    /// Returns up to `limit` frames of the most recently run thread, innermost first.
    pub(super) fn frames(&mut self, limit: usize) -> Option<Vec<Frame>> {
        let Image {
            threads, mappings, ..
        } = self.process.image().ok()?;
        self.mappings = mappings;
        self.pages.clear();

        let mut registers = threads.first()?.registers;
        let mut frames = Vec::new();
        let mut signal = None;
        while frames.len() < limit {
            // A return address can already belong to the next line or function.
            let is_return = !frames.is_empty() && signal.is_none();
            let instruction = registers[RIP] - u64::from(is_return);
            let code = self.code(instruction);

            let frame = Frame {
                next_instruction: registers[RIP],
                signal,
                ..self.describe(instruction, code.as_ref())
            };
            let caller = match code
                .and_then(|(elf, address)| self.follow_table(&elf, address, &registers))
            {
                Some(caller) => Some(caller),
                None if !is_return && self.has_no_frame(&frame, &registers) => {
                    self.pop_return(&registers)
                }
                None => self.follow_frame_pointer(&registers),
            };
            frames.push(frame);

            let Some(caller) = caller.filter(|caller| self.is_code(caller[RIP])) else {
                break;
            };
            let interrupted = self.interrupted_registers(&caller);
            signal = interrupted
                .and_then(|_| self.bytes(caller[RSP].wrapping_add(CONTEXT_SIZE)))
                .map(u32::from_le_bytes);
            registers = interrupted.unwrap_or(caller);
        }
        Some(frames)
    }

    fn describe(&self, instruction: u64, code: Option<&(Rc<Elf>, u64)>) -> Frame {
        let (Some((elf, address)), Some(file)) = (code, self.file(instruction)) else {
            return Frame {
                address: instruction,
                ..Frame::default()
            };
        };

        let name = as_path(&file.path).file_name();
        let (start, function) = elf.function(*address).unzip();
        Frame {
            file: Some(name.map_or("a removed file".into(), |name| name.display().to_string())),
            address: *address,
            start: start.or_else(|| Some(find_entry(elf, *address)?.initial_address())),
            function,
            ..Frame::default()
        }
    }

    /// Returns the registers of the caller, as `.eh_frame` describes them.
    fn follow_table(
        &mut self,
        elf: &Elf,
        address: u64,
        registers: &Registers,
    ) -> Option<Registers> {
        let (section, bases) = eh_frame(elf);
        let mut context = UnwindContext::new();
        let row = find_entry(elf, address)?
            .unwind_info_for_address(&section, &bases, &mut context, address)
            .ok()?;

        let CfaRule::RegisterAndOffset { register, offset } = *row.cfa() else {
            return None;
        };
        let base =
            registers[*DWARF_REGISTERS.get(usize::from(register.0))?].wrapping_add_signed(offset);

        // The outermost function has no rule for its return address.
        let mut caller = *registers;
        (caller[RSP], caller[RIP]) = (base, 0);
        for (register, index) in (0..).map(Register).zip(DWARF_REGISTERS) {
            match row.register(register) {
                Some(RegisterRule::Offset(offset)) => {
                    caller[index] = self.word(base.wrapping_add_signed(offset))?
                }
                Some(RegisterRule::Register(other)) => {
                    caller[index] = registers[*DWARF_REGISTERS.get(usize::from(other.0))?]
                }
                _ => {}
            }
        }
        Some(caller)
    }

    fn follow_frame_pointer(&mut self, registers: &Registers) -> Option<Registers> {
        let mut caller = *registers;
        caller[RBP] = self.word(registers[RBP])?;
        caller[RSP] = registers[RBP] + 8;
        self.pop_return(&caller)
    }

    fn pop_return(&mut self, registers: &Registers) -> Option<Registers> {
        let mut caller = *registers;
        caller[RIP] = self.word(registers[RSP])?;
        caller[RSP] += 8;
        Some(caller)
    }

    /// Guesses whether a function without an unwind table has its return address at the top of the
    /// stack. This is true after a call to an invalid address, in the vDSO, and in small Go
    /// functions.
    fn has_no_frame(&mut self, frame: &Frame, registers: &Registers) -> bool {
        let Some(top) = self.word(registers[RSP]).filter(|&top| self.is_code(top)) else {
            return false;
        };
        if frame.file.is_none() {
            return true;
        }

        // The word may be left over from an earlier call, so the call must lead to this function.
        let Some([0xe8, distance @ ..]) = self.bytes::<5>(top - 5) else {
            return false;
        };
        let target = top.wrapping_add_signed(i32::from_le_bytes(distance).into());
        let position = registers[RIP].wrapping_sub(target);
        match frame.start {
            Some(start) => position == frame.address - start,
            None => position < MAX_LEAF_SIZE,
        }
    }

    /// Returns the registers before a signal, if `registers` belong to the return from its handler.
    fn interrupted_registers(&mut self, registers: &Registers) -> Option<Registers> {
        if self.bytes(registers[RIP])? != SIGNAL_RETURN {
            return None;
        }

        let mut interrupted = Registers::default();
        for (index, value) in (0..).zip(&mut interrupted) {
            *value = self.word(registers[RSP].wrapping_add(CONTEXT_REGISTERS + 8 * index))?;
        }
        Some(interrupted)
    }

    fn mapping(&self, address: u64) -> Option<&Mapping> {
        let mut mappings = self.mappings.iter();
        mappings.find(|mapping| (mapping.start..mapping.end).contains(&address))
    }

    fn file(&self, address: u64) -> Option<&File> {
        self.mapping(address)?.file.as_ref()
    }

    fn is_code(&self, address: u64) -> bool {
        self.mapping(address)
            .is_some_and(|mapping| has_right(mapping, libc::PROT_EXEC))
    }

    /// Returns the file that contains an instruction, and the address of the instruction there.
    fn code(&mut self, instruction: u64) -> Option<(Rc<Elf>, u64)> {
        let mapping = self.mapping(instruction)?;
        let offset = mapping.offset + (instruction - mapping.start);
        let origin = mapping.file.as_ref()?.origin.clone();

        let elf = self
            .files
            .entry(origin)
            .or_insert_with_key(|origin| read_elf(origin, self.process).map(Rc::new));
        let elf = elf.clone()?;
        let address = elf.address(offset)?;
        Some((elf, address))
    }

    fn word(&mut self, address: u64) -> Option<u64> {
        self.bytes(address).map(u64::from_le_bytes)
    }

    fn bytes<const N: usize>(&mut self, start: u64) -> Option<[u8; N]> {
        let mut bytes = [0; N];
        for (index, byte) in (0..).zip(&mut bytes) {
            let address = start.checked_add(index)?;
            self.mapping(address)?;

            let page = address / PAGE * PAGE;
            if !self.pages.contains_key(&page) {
                let content = self.process.memory(page..page + PAGE).ok()?.remove(&page);
                self.pages.insert(page, content.unwrap_or_default());
            }
            *byte = *self.pages[&page]
                .get((address - page) as usize)
                .unwrap_or(&0);
        }
        Some(bytes)
    }
}

fn read_elf(origin: &Origin, process: &mut Process) -> Option<Elf> {
    match origin {
        Origin::Real { path } => {
            let file = fs::File::open(as_path(path)).ok()?;
            Elf::read(&ReadCache::new(file))
        }
        Origin::Disk { inode } if Disk::is_in_memory(*inode) => None,
        Origin::Disk { inode } => {
            let disk = process.disk().ok()?;
            Elf::read(&*disk.content(*inode).read(0, MAX_PROGRAM_BYTES))
        }
    }
}

fn eh_frame(elf: &Elf) -> (EhFrame<Bytes<'_>>, BaseAddresses) {
    let bases = BaseAddresses::default()
        .set_eh_frame(elf.eh_frame.address)
        .set_eh_frame_hdr(elf.eh_frame_hdr.address);
    (EhFrame::new(&elf.eh_frame.bytes, LittleEndian), bases)
}

/// Returns the `.eh_frame` entry for the function that contains an address.
fn find_entry(elf: &Elf, address: u64) -> Option<FrameDescriptionEntry<Bytes<'_>>> {
    let (section, bases) = eh_frame(elf);
    let header = EhFrameHdr::new(&elf.eh_frame_hdr.bytes, LittleEndian).parse(&bases, 8);

    // Static programs often lack the sorted table.
    match header.as_ref().ok().and_then(|header| header.table()) {
        Some(table) => table.fde_for_address(&section, &bases, address, EhFrame::cie_from_offset),
        None => section.fde_for_address(&bases, address, EhFrame::cie_from_offset),
    }
    .ok()
}

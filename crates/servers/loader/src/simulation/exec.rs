//! Loads a program into the running process, as `execve` does.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::elf::{Elf, SEGMENT_SIZE};
use super::linux::*;
use super::machine::cpu::{Extended, Registers};
use super::machine::memory::TOP;
use super::outside::Source;
use super::paths::Place;
use super::{Node, Outcome, Stop, USER, require, vdso};
use crate::disk::PAGE;
use crate::protocol::{Ending, Launch, Report};

/// The main thread's stack size, in bytes.
pub(super) const STACK_SIZE: u64 = 8 << 20;

/// The maximum nesting depth of script interpreters.
const MAX_INTERPRETERS: usize = 5;

/// The maximum length of a process name, in bytes.
const MAX_NAME: usize = 15;

/// The features that every x86_64 processor has, as `cpuid` reports them in edx.
const HARDWARE_FEATURES: u64 = 0x078b_fbff;

/// The stack space that a signal frame needs, in bytes. Without this number, glibc would derive the
/// size of signal stacks from the host's processor.
const SIGNAL_FRAME_SIZE: u64 = 3584;

/// An ELF file that is ready to be loaded.
struct Program {
    file: Place,
    elf: Elf,
}

/// Concatenates strings, null-terminating each one.
fn join_nul_terminated(texts: &[Vec<u8>]) -> Vec<u8> {
    texts
        .iter()
        .flat_map(|text| text.iter().copied().chain([0]))
        .collect()
}

impl Node {
    /// Loads the server, reporting any failure to the controller.
    pub(super) fn start(&mut self, launch: Launch) {
        self.open_standard_streams(launch.role);

        let directory = self.find(AT_FDCWD, launch.directory.as_bytes(), true);
        if directory
            .and_then(|place| self.enter_directory(place))
            .is_err()
        {
            let message = format!(
                "the working directory `{}` does not exist\n\
                 help: add it to `server.volumes`",
                launch.directory
            );
            self.control.report(Report::CannotStart { message });
            self.end(Ending::Exit { code: 127 });
        }

        let to_bytes = |texts: Vec<String>| {
            texts
                .into_iter()
                .map(String::into_bytes)
                .collect::<Vec<_>>()
        };
        let (arguments, environment) = (to_bytes(launch.arguments), to_bytes(launch.environment));
        loop {
            let result = self.check_pause().and_then(|()| {
                self.execute(launch.program.as_bytes(), arguments.clone(), &environment)
            });
            match result {
                Err(Stop::Pause) => self.pause_now(),
                Err(Stop::Error(error)) => {
                    let reason = match error {
                        ENOENT => "the file or its interpreter does not exist",
                        EACCES => "the file is not executable",
                        ENOEXEC => "the file is neither an x86_64 program nor a script with `#!`",
                        _ => "the file cannot be loaded",
                    };
                    let message = format!("could not start `{}`: {reason}", launch.program);
                    self.control.report(Report::CannotStart { message });
                    self.end(Ending::Exit { code: 127 });
                }
                _ => return,
            }
        }
    }

    pub(super) fn execve(&mut self, path: u64, arguments: u64, environment: u64) -> Outcome {
        let path = self.memory.string(path)?;
        let arguments = self.read_strings(arguments)?;
        let environment = self.read_strings(environment)?;

        self.execute(&path, arguments, &environment)?;
        Err(Stop::NoReturn)
    }

    /// Reads a null-terminated array of string pointers.
    fn read_strings(&self, mut list: u64) -> Outcome<Vec<Vec<u8>>> {
        let mut strings = Vec::new();
        while let Some(address @ 1..) = self.memory.get_optional::<u64>(list)? {
            strings.push(self.memory.string(address)?);
            list += 8;
        }
        Ok(strings)
    }

    fn execute(
        &mut self,
        path: &[u8],
        mut arguments: Vec<Vec<u8>>,
        environment: &[Vec<u8>],
    ) -> Outcome<()> {
        let program = self.open_program(path, &mut arguments)?;
        let linker = match program.elf.segments(PT_INTERP).next() {
            Some(segment) => {
                let path = self.read_place(&program.file, segment.offset, segment.file_size)?;
                Some(self.open_program(until_nul(&path), &mut Vec::new())?)
            }
            None => None,
        };

        let size: usize = arguments
            .iter()
            .chain(environment)
            .map(|text| text.len() + 9)
            .sum();
        require(size as u64 <= STACK_SIZE / 4, E2BIG)?;

        // This is the point of no return for the old program.
        self.clear_process();
        self.process_mut().program = self.path_of(&program.file)?;
        let name = path.rsplit(|&byte| byte == b'/').next().unwrap_or(path);
        self.process_mut().name = name[..name.len().min(MAX_NAME)].to_vec();
        self.process_mut().command_line = join_nul_terminated(&arguments);
        self.process_mut().environment = join_nul_terminated(environment);

        if self
            .load(&program, linker.as_ref(), &arguments, environment)
            .is_err()
        {
            self.control
                .print(b"error: could not map the executable's segments\n");
            return Err(self.end_process(Ending::Signal { signal: SIGSEGV }));
        }
        Ok(())
    }

    /// Opens an executable. For a script, opens its interpreter and adjusts the arguments.
    fn open_program(&mut self, path: &[u8], arguments: &mut Vec<Vec<u8>>) -> Outcome<Program> {
        let mut path = path.to_vec();
        for _ in 0..MAX_INTERPRETERS {
            let file = self.find(AT_FDCWD, &path, true)?;
            let mode = self.mode(&file);
            require(mode & S_IFMT == S_IFREG && mode & 0o111 != 0, EACCES)?;

            // The dynamic linker, which has no arguments, counts as a library.
            if let Place::Outside(entry) = &file
                && let Source::Real(real) = &entry.source
                && self.process().is_main
                && !arguments.is_empty()
            {
                self.control.report_file(real, true);
            }

            let head = self.read_place(&file, 0, PAGE)?;
            let Some(script) = head.strip_prefix(b"#!") else {
                return Ok(Program {
                    file,
                    elf: Elf::parse(&head).ok_or(ENOEXEC)?,
                });
            };

            // The rest of the line after the interpreter is a single argument.
            let line = script.split(|&byte| byte == b'\n').next().unwrap_or(script);
            let words = line.trim_ascii().splitn(2, u8::is_ascii_whitespace);
            let mut first: Vec<Vec<u8>> = words.map(|word| word.trim_ascii().to_vec()).collect();

            let interpreter = first[0].clone();
            first.push(core::mem::replace(&mut path, interpreter));
            first.extend(arguments.drain(..).skip(1));
            *arguments = first;
        }
        Err(ELOOP.into())
    }

    /// Discards the process attributes that are not preserved across `execve`.
    fn clear_process(&mut self) {
        let (pid, id) = (self.running, self.thread().id);
        self.remove_threads(|thread| thread.process == pid && thread.id != id);
        self.close_descriptors_on_exec();
        self.release_memory();
        self.loaded = None;

        let process = self.process_mut();
        process.has_executed = true;
        process.heap = TOP..TOP;
        process.signals.reset_handlers();

        let thread = self.thread_mut();
        thread.id = pid;
        thread.registers = Registers::default();
        thread.extended = Extended::new();
        thread.signals.stack = 0..0;
        thread.clear_child_tid = 0;
        thread.robust_list = 0;
    }

    fn load(
        &mut self,
        program: &Program,
        linker: Option<&Program>,
        arguments: &[Vec<u8>],
        environment: &[Vec<u8>],
    ) -> Outcome<()> {
        // Guard pages surround the stack, so that an overflow crashes.
        let area = self.allocate(STACK_SIZE + 257 * PAGE, PROT_NONE)?;
        let stack = area.end - PAGE - STACK_SIZE..area.end - PAGE;
        self.map_anonymous(stack.clone(), PROT_READ | PROT_WRITE)?;
        self.process_mut().stack = stack;

        let vdso = self.allocate(PAGE, PROT_READ | PROT_EXEC)?.start;
        self.memory.overwrite(vdso, &vdso::build(vdso))?;
        self.process_mut().vdso = vdso;

        let base = self.map_program(program)?;
        let mut entry = base + program.elf.entry;
        let mut linker_base = 0;
        if let Some(linker) = linker {
            linker_base = self.map_program(linker)?;
            entry = linker_base + linker.elf.entry;
        }

        let first = program.elf.segments(PT_LOAD).next().ok_or(ENOEXEC)?;
        let headers = match program.elf.segments(PT_PHDR).next() {
            Some(segment) => segment.address,
            None => (first.address + program.elf.segments_offset).wrapping_sub(first.offset),
        };
        let facts = [
            (AT_PHDR, base + headers),
            (AT_PHENT, SEGMENT_SIZE),
            (AT_PHNUM, program.elf.segments.len() as u64),
            (AT_ENTRY, base + program.elf.entry),
            (AT_BASE, linker_base),
            (AT_SYSINFO_EHDR, vdso),
            (AT_PAGESZ, PAGE),
            (AT_CLKTCK, 100),
            (AT_HWCAP, HARDWARE_FEATURES),
            (AT_MINSIGSTKSZ, SIGNAL_FRAME_SIZE),
            (AT_SECURE, 0),
            (AT_UID, USER.into()),
            (AT_EUID, USER.into()),
            (AT_GID, USER.into()),
            (AT_EGID, USER.into()),
        ];
        let stack_pointer = self.build_stack(arguments, environment, &facts)?;
        self.process_mut().auxiliary_vector = facts.to_vec();

        let registers = &mut self.thread_mut().registers.general;
        registers.rip = entry;
        registers.rsp = stack_pointer;
        Ok(())
    }

    /// Maps a program's segments and returns the load bias.
    fn map_program(&mut self, program: &Program) -> Outcome {
        let segments = || program.elf.segments(PT_LOAD);
        let start = segments()
            .map(|segment| segment.address)
            .min()
            .ok_or(ENOEXEC)?
            / PAGE
            * PAGE;
        let end = segments()
            .map(|segment| segment.address + segment.memory_size)
            .max()
            .ok_or(ENOEXEC)?;

        let mut base = 0;
        if program.elf.is_relocatable {
            base = self
                .allocate((end - start).next_multiple_of(PAGE), PROT_NONE)?
                .start
                - start;
        }
        for segment in segments() {
            self.map_segment(&program.file, base, segment)?;
        }
        Ok(base)
    }

    fn map_segment(&mut self, file: &Place, base: u64, segment: &Segment) -> Outcome<()> {
        let address = base + segment.address;
        let start = address / PAGE * PAGE;
        let file_end = address + segment.file_size;
        let mut zero_start = start;

        if segment.file_size > 0 {
            zero_start = file_end.next_multiple_of(PAGE);
            let offset = segment.offset / PAGE * PAGE;
            self.map_file(start..zero_start, segment.protection(), file, offset, false)?;
        }

        if segment.memory_size > segment.file_size {
            let zeros = alloc::vec![0; zero_start.saturating_sub(file_end) as usize];
            self.memory.overwrite(file_end, &zeros)?;

            let end = (address + segment.memory_size).next_multiple_of(PAGE);
            if zero_start < end {
                self.map_anonymous(zero_start..end, segment.protection())?;
            }
        }
        Ok(())
    }

    /// Writes the arguments, environment and auxiliary vector to the stack, following section 3.4.1
    /// of the System V ABI. Returns the stack pointer.
    fn build_stack(
        &mut self,
        arguments: &[Vec<u8>],
        environment: &[Vec<u8>],
        facts: &[(u32, u64)],
    ) -> Outcome {
        let texts = [
            (AT_RANDOM, self.random_bytes(16)),
            (AT_PLATFORM, b"x86_64".to_vec()),
            (AT_EXECFN, self.process().program.clone()),
        ];

        // Servers that set their process title expect the environment to follow the arguments
        // directly.
        let all = arguments
            .iter()
            .chain(environment)
            .chain(texts.iter().map(|(_, text)| text));
        let size: u64 = all.map(|text| text.len() as u64 + 1).sum();
        let start = self.process().stack.end - 8 - size;
        self.process_mut().strings = start..start + size;

        let mut strings = Vec::new();
        let mut add = |text: &[u8]| {
            let address = start + strings.len() as u64;
            strings.extend(text.iter().chain(&[0]));
            address
        };

        let mut words = alloc::vec![arguments.len() as u64];
        for list in [arguments, environment] {
            words.extend(list.iter().map(|text| add(text)));
            words.push(0);
        }
        for (kind, text) in &texts {
            words.extend([u64::from(*kind), add(text)]);
        }
        for &(kind, value) in facts {
            words.extend([kind.into(), value]);
        }
        words.extend([0, 0]);

        let pointer = (start - 8 * words.len() as u64) / 16 * 16;
        let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        self.memory.write(start, &strings)?;
        self.memory.write(pointer, &bytes)?;
        Ok(pointer)
    }
}

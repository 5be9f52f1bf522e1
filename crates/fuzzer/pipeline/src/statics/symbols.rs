//! Reads this program's Rust statics from its symbol table.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

use object::elf::{SHT_SYMTAB, STT_OBJECT, STT_TLS};
use object::read::elf::{FileHeader, SectionHeader, Sym};
use object::{NativeEndian, ReadCache};

#[cfg(target_pointer_width = "64")]
type Header = object::elf::FileHeader64<NativeEndian>;
#[cfg(target_pointer_width = "32")]
type Header = object::elf::FileHeader32<NativeEndian>;

/// The `.data` section before `main`. Unlike the file, it has the final addresses in its pointers.
static DATA: OnceLock<io::Result<Vec<u8>>> = OnceLock::new();

#[used]
#[unsafe(link_section = ".init_array")]
static COPY_DATA: extern "C" fn() = {
    extern "C" fn copy() {
        DATA.get_or_init(|| read(data()));
    }
    copy
};

unsafe extern "C" {
    safe static __executable_start: u8;
    safe static __data_start: u8;
    safe static _edata: u8;
    safe static _end: u8;
}

fn data() -> Range<usize> {
    (&raw const __data_start).addr()..(&raw const _edata).addr()
}

/// A writable static.
pub(super) struct Symbol {
    pub name: String,
    pub address: usize,
    /// Its value in the executable.
    pub initial: Vec<u8>,
}

/// What the symbol table says about this program.
pub(super) struct Program {
    /// The crate that has `main`, if the file still has its name.
    pub main_crate: String,
    pub statics: Vec<Symbol>,
    pub thread_locals: Vec<String>,
    pub addresses: Range<usize>,
    /// The addresses of all statics.
    writable: Range<usize>,
}

impl Program {
    pub fn read() -> Result<Program, String> {
        let program = Program::parse()
            .map_err(|error| format!("could not read the statics of this program: {error}"))?;

        if program.statics.is_empty() {
            return Err("this program has no symbols, which modelfuzz needs to give each node its own statics\n\
                 help: in the Cargo profile, replace `strip = true` with `strip = \"debuginfo\"`"
                .to_owned());
        }
        Ok(program)
    }

    fn parse() -> Result<Program, Box<dyn std::error::Error>> {
        let data_before_main = DATA.get().expect("the constructor has run");
        let data_before_main = data_before_main.as_ref().map_err(io::Error::to_string)?;

        let (file, endian) = (&ReadCache::new(File::open("/proc/self/exe")?), NativeEndian);
        let sections = Header::parse(file)?.sections(endian, file)?;
        let symbols = sections.symbols(endian, file, SHT_SYMTAB)?;
        let [data_section, zeros] = [".data", ".bss"].map(|name| {
            let found = sections.section_by_name(endian, name.as_bytes());
            found.expect("a Rust program has this section")
        });

        // The system loads the file at another address than the linker has assumed.
        let marker = symbols.iter().find(|it| {
            usize::from(it.st_shndx(endian).0) == data_section.0.0
                && symbols.symbol_name(endian, it) == Ok(b"__data_start")
        });
        let assumed = marker.map_or(data_section.1.sh_addr(endian), |it| it.st_value(endian));
        let shift = data().start - assumed as usize;

        let mut program = Program {
            main_crate: main_crate(),
            statics: Vec::new(),
            thread_locals: Vec::new(),
            addresses: (&raw const __executable_start).addr()..(&raw const _end).addr(),
            writable: data().start..(&raw const _end).addr(),
        };

        for symbol in symbols.iter() {
            let section = usize::from(symbol.st_shndx(endian).0);
            let is_static =
                symbol.st_type() == STT_OBJECT && [data_section.0.0, zeros.0.0].contains(&section);
            if !is_static && symbol.st_type() != STT_TLS {
                continue;
            }

            // The globals of C and C++ stay as they are. Unlike a Rust path, a C++ one has no hash.
            let name = String::from_utf8_lossy(symbols.symbol_name(endian, symbol)?);
            let Ok(path) = rustc_demangle::try_demangle(&name) else {
                continue;
            };
            let name = format!("{path:#}");
            if name == path.to_string() {
                continue;
            }
            if !is_static {
                program.thread_locals.push(name);
                continue;
            }

            let address = symbol.st_value(endian) as usize + shift;
            let size = symbol.st_size(endian) as usize;
            let initial = if section == zeros.0.0 {
                vec![0; size]
            } else {
                let offset = address.wrapping_sub(data().start);
                let bytes = data_before_main.get(offset..).and_then(|it| it.get(..size));
                bytes.ok_or("a static is outside `.data`")?.to_vec()
            };
            program.statics.push(Symbol {
                name,
                address,
                initial,
            });
        }
        Ok(program)
    }

    /// Returns the value of each static.
    pub fn values(&self) -> io::Result<Vec<Vec<u8>>> {
        let all = read(self.writable.clone())?;
        let value =
            |it: &Symbol| all[it.address - self.writable.start..][..it.initial.len()].to_vec();
        Ok(self.statics.iter().map(value).collect())
    }
}

/// Cargo names a test after its crate, followed by a hash.
fn main_crate() -> String {
    let path = std::env::current_exe().unwrap_or_default();
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    let is_hash = |it: &str| it.len() == 16 && u64::from_str_radix(it, 16).is_ok();

    let without_hash = name.rsplit_once('-').filter(|(_, last)| is_hash(last));
    without_hash.map_or(&*name, |it| it.0).replace('-', "_")
}

/// Reads memory through the kernel, because AddressSanitizer forbids access to the gaps between statics.
fn read(addresses: Range<usize>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; addresses.len()];
    File::open("/proc/self/mem")?.read_exact_at(&mut bytes, addresses.start as u64)?;
    Ok(bytes)
}

//! Function coverage of unmodified executables.
//!
//! The loader sets a one-shot breakpoint at the start of every function, and reports the ones that
//! are hit. The functions come from Go's runtime tables, which even stripped programs have, or else
//! from ELF symbols.

mod dwarf;
mod go;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use modelfuzz_core::system::{FunctionCoverage, Package};
use modelfuzz_loader::protocol::Breakpoints;

use crate::config::ClusterFile;
use crate::debug::elf::{Elf, demangled};
use crate::process::used_files::UsedFiles;
use crate::workload::client::shell;

/// The `int3` instruction. A function that starts with it cannot get a breakpoint.
const BREAKPOINT: u8 = 0xcc;

#[derive(Debug)]
struct Function {
    address: u64,
    name: String,
    package: String,
    /// The source file and the line, if they are known.
    source: Option<(String, u64)>,
}

/// An executable's functions, in the order of its breakpoints.
#[derive(Debug)]
struct Executable {
    functions: Vec<Function>,
    breakpoints: Breakpoints,
}

/// The programs that the servers run.
#[derive(Debug, Default)]
pub(crate) struct Executables {
    list: Vec<Executable>,
    notes: Vec<String>,
}

impl Executables {
    /// Reads the programs that have started so far, except for the shell.
    pub(crate) fn read(used_files: &UsedFiles, cluster: &ClusterFile) -> Executables {
        let shell = fs::canonicalize(shell::PROGRAM).ok();
        let client = cluster
            .client_program()
            .and_then(|path| path.canonicalize().ok());

        let mut executables = Executables::default();
        for file in used_files.list().into_iter().filter(|file| file.is_program) {
            let real = file.path.canonicalize().ok();
            if real != shell && real != client {
                executables.add(&file.path);
            }
        }
        executables
    }

    fn add(&mut self, path: &Path) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) => return self.notes.push(format!("Could not read {name}: {error}.")),
        };

        // A script's interpreter is a program of its own.
        let Some(elf) = Elf::read(&*bytes) else {
            return;
        };

        let mut functions = go::functions(&elf, &bytes).unwrap_or_else(|| {
            if !elf.sections.contains_key(&b".symtab"[..]) {
                self.notes.push(format!(
                    "{name} is stripped, so only its exported functions are known."
                ));
            }
            symbols(&elf, &bytes, &name)
        });
        functions.sort_by_key(|function| (elf.offset(function.address), function.name.len()));
        functions.dedup_by_key(|function| function.address);

        let path = path.as_os_str().as_bytes().to_vec();
        let mut breakpoints = Breakpoints {
            path,
            offsets: Vec::new(),
            bytes: Vec::new(),
        };
        functions.retain(|function| {
            let offset = elf.offset(function.address);
            let first = offset.and_then(|offset| Some((offset, *bytes.get(offset as usize)?)));
            let Some((offset, byte)) = first.filter(|(_, byte)| *byte != BREAKPOINT) else {
                return false;
            };

            breakpoints.offsets.push(offset);
            breakpoints.bytes.push(byte);
            true
        });

        if functions.iter().all(|function| function.source.is_none()) {
            self.notes.push(format!("{name} has no line information: build it with `-g`, and do not compress or strip it."));
        }
        self.list.push(Executable {
            functions,
            breakpoints,
        });
    }

    pub(crate) fn breakpoints(&self) -> Vec<Breakpoints> {
        self.list
            .iter()
            .map(|executable| executable.breakpoints.clone())
            .collect()
    }

    pub(crate) fn coverage(&self, used_files: &UsedFiles) -> FunctionCoverage {
        let mut packages: BTreeMap<&str, Package> = BTreeMap::new();
        let mut files: BTreeMap<&str, BTreeMap<(u64, &str), bool>> = BTreeMap::new();

        for (file, executable) in self.list.iter().enumerate() {
            for (index, function) in executable.functions.iter().enumerate() {
                let has_run = used_files.has_function(file, index);

                let package = packages.entry(&function.package).or_default();
                package.name.clone_from(&function.package);
                let list = if has_run {
                    &mut package.reached
                } else {
                    &mut package.missed
                };
                list.push(function.name.clone());

                // The instances of a generic function share their name and line.
                if let Some((path, line)) = &function.source {
                    *files
                        .entry(path)
                        .or_default()
                        .entry((*line, &function.name))
                        .or_default() |= has_run;
                }
            }
        }

        FunctionCoverage {
            packages: packages.into_values().collect(),
            lcov: files
                .iter()
                .map(|(path, functions)| lcov_record(path, functions))
                .collect(),
            notes: self.notes.clone(),
        }
    }
}

/// Lists the functions in the symbol table. A Rust function belongs to its module, and any other to
/// its source file or else to the program.
fn symbols(elf: &Elf, bytes: &[u8], program: &str) -> Vec<Function> {
    let addresses = elf
        .functions()
        .map(|(addresses, _)| addresses.start)
        .collect();
    let lines = dwarf::lines(elf, bytes, &addresses);

    let mut functions = Vec::new();
    for (addresses, symbol) in elf.functions() {
        let name = demangled(symbol);
        let source = lines.get(&addresses.start).cloned();

        let path = name
            .trim_start_matches(['<', '&'])
            .split([' ', '<', '>'])
            .next()
            .unwrap_or_default();
        let package = match (Vec::from_iter(path.split("::")).as_slice(), &source) {
            ([root, module, _, ..], _) => format!("{root}::{module}"),
            ([root, _], _) => (*root).to_owned(),
            (_, Some((file, _))) => file.clone(),
            _ => program.to_owned(),
        };
        functions.push(Function {
            address: addresses.start,
            name,
            package,
            source,
        });
    }
    functions
}

/// Formats one source file as in geninfo(1). A function's first line stands for the function.
fn lcov_record(path: &str, functions: &BTreeMap<(u64, &str), bool>) -> String {
    let mut text = format!("SF:{path}\n");
    let mut lines: BTreeMap<u64, bool> = BTreeMap::new();

    for (&(line, name), &has_run) in functions {
        // A comma ends the name for some readers.
        let name = name.replace(',', ";");
        text += &format!("FN:{line},{name}\nFNDA:{},{name}\n", u8::from(has_run));
        *lines.entry(line).or_default() |= has_run;
    }
    let hit = functions.values().filter(|has_run| **has_run).count();
    text += &format!("FNF:{}\nFNH:{hit}\n", functions.len());

    for (line, has_run) in &lines {
        text += &format!("DA:{line},{}\n", u8::from(*has_run));
    }
    let hit = lines.values().filter(|has_run| **has_run).count();
    text + &format!("LF:{}\nLH:{hit}\nend_of_record\n", lines.len())
}

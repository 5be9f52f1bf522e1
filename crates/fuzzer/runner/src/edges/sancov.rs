//! Finds SanitizerCoverage's counters, and tells which belong to the system under test.
//!
//! The compiler's PC table gives each counter's function, and the symbol table gives its crate.

use std::ffi::CString;
use std::ops::Range;
use std::ptr::NonNull;
use std::sync::LazyLock;

use memchr::memmem::Finder;
use modelfuzz_core::Runtime;
use modelfuzz_tla::hash::{Map, Set};
use object::{Object, ObjectSymbol, SymbolKind};

use super::Edges;
use crate::warn;

/// The libraries that modelfuzz uses during a search, one per line. A system may use them too, but their
/// edges say little about it, and some depend on the time.
static LIBRARIES: LazyLock<Set<&str>> =
    LazyLock::new(|| include_str!("libraries.txt").lines().collect());

/// The libraries that users leave unoptimised, as Rust's symbols spell them. They then have more functions
/// than all other crates together, and demangling those would delay every start. A function that mentions one parses
/// a command line or prints an error, so it is hidden whoever owns it.
static UNOPTIMISED: LazyLock<[Finder<'_>; 2]> =
    LazyLock::new(|| ["12clap_builder", "17annotate_snippets"].map(Finder::new));

/// The prefixes of the C symbols that modelfuzz defines, apart from those that replace libc's.
const C_PREFIXES: [&str; 3] = ["LLVMFuzzer", "modelfuzz_", "rust_fuzzer_"];

/// The function through which modelfuzz calls the system, and into which the compiler may inline
/// the system's code.
const BOUNDARY: &str = "modelfuzz_core::owner::run_system";

/// An entry in SanitizerCoverage's PC table, which has one for each counter.
#[derive(Clone, Copy)]
#[repr(C)]
struct Edge {
    address: usize,
    flags: usize,
}

impl Edge {
    fn is_function_entry(self) -> bool {
        self.flags & 1 == 1
    }
}

/// Returns the index ranges of the edges outside the system under test. `system` tells which
/// function addresses belong to it.
fn ranges_outside(edges: &[Edge], system: &Map<usize, bool>) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let mut is_in_system = false;

    for (index, edge) in edges.iter().enumerate() {
        if edge.is_function_entry() {
            is_in_system = system.get(&edge.address) == Some(&true);
        }
        if is_in_system {
            continue;
        }

        match ranges.last_mut() {
            Some(last) if last.end == index => last.end += 1,
            _ => ranges.push(index..index + 1),
        }
    }
    ranges
}

/// Returns whether each function with edges belongs to the system, by address.
fn read_functions(edges: &[Edge]) -> Result<Map<usize, bool>, Box<dyn std::error::Error>> {
    let bytes = std::fs::read("/proc/self/exe")?;
    let file = object::File::parse(&*bytes)?;

    // SAFETY: `getauxval` has no preconditions.
    let entry = unsafe { libc::getauxval(libc::AT_ENTRY) } as usize;
    let load_bias = entry.wrapping_sub(file.entry() as usize);

    if file.symbols().next().is_none() {
        return Err("it is stripped".into());
    }

    let entries = edges.iter().filter(|edge| edge.is_function_entry());
    let instrumented: Set<usize> = entries.map(|edge| edge.address).collect();

    let mut functions = Map::default();
    for symbol in file.symbols() {
        let address = load_bias.wrapping_add(symbol.address() as usize);
        if symbol.kind() == SymbolKind::Text && instrumented.contains(&address) {
            // The compiler merges identical functions, so an address may have several owners.
            *functions.entry(address).or_insert(true) &= belongs_to_system(symbol.name()?);
        }
    }
    Ok(functions)
}

fn belongs_to_system(symbol: &str) -> bool {
    if UNOPTIMISED
        .iter()
        .any(|name| name.find(symbol.as_bytes()).is_some())
    {
        return false;
    }

    let Ok(path) = rustc_demangle::try_demangle(symbol) else {
        let is_ours = C_PREFIXES.iter().any(|prefix| symbol.starts_with(prefix));
        return !is_ours && !replaces_libc_function(symbol);
    };

    let path = format!("{path:#}");
    if path.starts_with(BOUNDARY) {
        return true;
    }

    // In `<Peer as Node>::receive` or `drop_in_place<Peer>`, the first crate decides.
    let words =
        path.split(|character: char| !character.is_alphanumeric() && !"_:".contains(character));
    let mut crates = words.filter_map(|word| Some(word.split_once("::")?.0));
    crates
        .find(|name| !name.is_empty() && !LIBRARIES.contains(name))
        .is_some_and(|name| name != "modelfuzz" && !name.starts_with("modelfuzz_"))
}

/// Returns whether a shared library also defines a symbol. modelfuzz replaces functions such as
/// `clock_gettime`.
fn replaces_libc_function(symbol: &str) -> bool {
    let name = CString::new(symbol).expect("a symbol has no zero byte");

    // SAFETY: the name is a C string, and the result is never called.
    !unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) }.is_null()
}

// The linker defines the symbols below only if these sections exist. OSS-Fuzz's coverage builds
// set `cfg(fuzzing)` without creating them.
#[used]
#[unsafe(link_section = "__sancov_cntrs")]
static mut NO_COUNTERS: [u8; 0] = [];
#[used]
#[unsafe(link_section = "__sancov_pcs")]
static mut NO_EDGES: [Edge; 0] = [];

unsafe extern "C" {
    static mut __start___sancov_cntrs: u8;
    static __stop___sancov_cntrs: u8;
    static __start___sancov_pcs: Edge;
    static __stop___sancov_pcs: Edge;
}

/// Returns the counters, if there are any.
pub(super) fn find(runtime: Runtime) -> Option<Edges> {
    let start = NonNull::new(&raw mut __start___sancov_cntrs)?;
    let count = (&raw const __stop___sancov_cntrs).addr() - start.addr().get();
    if count == 0 {
        return None;
    }

    let table = &raw const __start___sancov_pcs;
    let length = ((&raw const __stop___sancov_pcs).addr() - table.addr()) / size_of::<Edge>();

    // SAFETY: the section consists of the compiler's tables, which never change.
    let edges = unsafe { std::slice::from_raw_parts(table, length) };

    // Without a PC table, the counters cannot be told apart. Servers and WebAssembly modules have no code in this
    // executable.
    let mut hidden = Vec::from_iter(std::iter::once(0..count));
    if count == edges.len() && runtime == Runtime::Native {
        match read_functions(edges) {
            Ok(system) => hidden = ranges_outside(edges, &system),
            Err(error) => warn(format_args!(
                "ignoring edge coverage, because the executable's symbols are unreadable: {error}"
            )),
        }
    }

    Some(Edges {
        counters: NonNull::slice_from_raw_parts(start, count),
        hidden,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Mangles a path as rustc's legacy scheme does.
    fn mangle(segments: &[&str]) -> String {
        let mut symbol = "_ZN".to_owned();
        for segment in segments {
            let escaped = segment.replace("::", "..").replace(' ', "$u20$");
            let escaped = escaped.replace('<', "$LT$").replace('>', "$GT$");
            symbol += &format!("{}{escaped}", escaped.len());
        }
        symbol + "17h0123456789abcdefE"
    }

    #[test]
    fn the_first_crate_that_is_no_library_owns_a_function() {
        for path in [
            &["raft", "Raft<T>", "step"][..],
            &["<ring::Peer as modelfuzz::Node>", "receive"],
            &["ring", "<impl modelfuzz::Node for ring::Peer>", "receive"],
            &["core", "ptr", "drop_in_place<alloc::vec::Vec<ring::Peer>>"],
            &["modelfuzz_core", "owner", "run_system"],
            &["modelfuzzer", "main"],
        ] {
            assert!(belongs_to_system(&mangle(path)), "{path:?}");
        }

        for path in [
            &["modelfuzz_tla", "fast", "Machine", "run"][..],
            &["<modelfuzz_simulator::Cluster<ring::Peer> as x::Y>", "f"],
            &["<u64 as modelfuzz::Argument>", "read"],
            &["core", "ptr", "drop_in_place<modelfuzz_core::Value>"],
            &["hashbrown", "raw", "RawTable<T>", "reserve_rehash"],
            &["cpu_time", "clock_gettime", "ProcessTime", "now"],
        ] {
            assert!(!belongs_to_system(&mangle(path)), "{path:?}");
        }
    }

    #[test]
    fn nightly_rust_mangles_differently_but_has_the_same_owners() {
        assert!(belongs_to_system("_RNvCs1234_4raft4step"));
        assert!(!belongs_to_system("_RNvCs1234_13modelfuzz_tla4eval"));
    }

    #[test]
    fn a_function_that_mentions_an_unoptimised_library_is_hidden() {
        let parser = |library| format!("_RINvCs1234_4raft5parseNtCs5678_{library}7CommandE");

        assert!(belongs_to_system(&parser("12clap_bundler")));
        assert!(!belongs_to_system(&parser("12clap_builder")));
    }

    #[test]
    fn c_functions_belong_to_the_system_unless_modelfuzz_defines_them() {
        assert!(belongs_to_system("raft_step"));
        for symbol in ["clock_gettime", "modelfuzz_send", "LLVMFuzzerInitialize"] {
            assert!(!belongs_to_system(symbol), "{symbol}");
        }
    }

    #[test]
    fn the_symbol_table_names_the_owners_of_running_functions() {
        let owner = |function: *const ()| {
            let address = function.addr();
            read_functions(&[Edge { address, flags: 1 }]).unwrap()[&address]
        };

        assert!(!owner(belongs_to_system as *const ()));
        assert!(owner(rustc_demangle::try_demangle as *const ()));
    }

    #[test]
    fn an_edge_is_hidden_unless_its_function_belongs_to_the_system() {
        let table = [
            (10, 1),
            (11, 0),
            (20, 1),
            (21, 0),
            (30, 1),
            (40, 1),
            (41, 0),
        ];
        let edges = table.map(|(address, flags)| Edge { address, flags });
        let system = Map::from_iter([(10, false), (20, true), (30, false)]);

        assert_eq!(ranges_outside(&edges, &system), [0..2, 4..7]);
    }
}

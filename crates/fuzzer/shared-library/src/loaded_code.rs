//! The code that loading a library adds to this process.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::OnceLock;

use modelfuzz_core::TargetError;
use modelfuzz_simulator::foreign::Library;
use object::{Object, ObjectSymbol};

/// The UBSan handlers that never return, although their names do not end with `_abort`.
const FATAL_HANDLERS: [&str; 2] = ["builtin_unreachable", "missing_return"];

const RUNTIME_NAME: &[u8] = b"UndefinedBehaviorSanitizer";

/// The result of [`read_new_code`]. A process loads only one library.
static CODE: OnceLock<Result<Vec<u8>, String>> = OnceLock::new();

/// Loads a library. Fails if it could report undefined behaviour and still pass.
pub(crate) fn load(path: &Path) -> Result<Library, TargetError> {
    let before = mapped_files();
    let library = Library::open(path)?;

    match CODE.get_or_init(|| read_new_code(&before)) {
        Ok(_) => Ok(library),
        Err(error) => Err(error.clone().into()),
    }
}

/// Returns the contents of the loaded library and of its dependencies.
pub(crate) fn bytes() -> &'static [u8] {
    let code = CODE.get().and_then(|code| code.as_deref().ok());
    code.expect("the library has been loaded")
}

fn read_new_code(before: &BTreeSet<String>) -> Result<Vec<u8>, String> {
    let mut code = Vec::new();

    // A runtime may map generated code from a file that it has already deleted.
    for path in mapped_files().difference(before) {
        let Ok(bytes) = std::fs::read(path) else {
            continue;
        };

        if recovers_from_undefined_behaviour(&bytes) {
            return Err(format!(
                "{path} might carry on after reporting undefined behaviour\n\
                 help: compile it with -fno-sanitize-recover=all, and without -static-libubsan"
            ));
        }
        code.extend(bytes);
    }
    Ok(code)
}

/// Lists the files from which this process can run code.
fn mapped_files() -> BTreeSet<String> {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let executable = maps.lines().filter(|line| line.contains(" r-xp "));
    executable
        .filter_map(|line| Some(line[line.find('/')?..].to_owned()))
        .collect()
}

fn recovers_from_undefined_behaviour(bytes: &[u8]) -> bool {
    let Ok(file) = object::File::parse(bytes) else {
        return false;
    };

    // A library that contains the runtime imports nothing, so we cannot tell which handlers it calls.
    let is_adapter = file
        .dynamic_symbols()
        .any(|symbol| symbol.name() == Ok("mf_abi"));
    if is_adapter
        && bytes
            .windows(RUNTIME_NAME.len())
            .any(|part| part == RUNTIME_NAME)
    {
        return true;
    }

    file.dynamic_symbols()
        .filter(ObjectSymbol::is_undefined)
        .filter_map(|symbol| symbol.name().ok()?.strip_prefix("__ubsan_handle_"))
        .any(|handler| !handler.ends_with("_abort") && !FATAL_HANDLERS.contains(&handler))
}

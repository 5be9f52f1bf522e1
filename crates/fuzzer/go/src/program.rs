//! A Go program compiled to native code.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::Arc;

use modelfuzz_core::operation::Declaration;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Runtime, TargetError};
use modelfuzz_simulator::foreign::ForeignCode;
use wasmtime::{Config, Engine, InstancePre, Linker, Module};

use crate::machine::Machine;
use crate::memory::Memories;
use crate::world::{self, World};
use crate::{cache, machines, module};

/// A program's maximum stack size. Goroutines have their own stacks on the heap.
const MAX_STACK: usize = 1 << 20;

/// A Go program that was built with `GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared`.
#[derive(Clone)]
pub struct Program {
    pub(crate) engine: Engine,
    pub(crate) prepared: InstancePre<World>,
    pub(crate) memories: Arc<Memories>,
    /// The number of global variables.
    pub(crate) globals: usize,
}

impl Program {
    /// Compiles a WebAssembly module. This takes up to a minute, so the result is cached in the
    /// `cache` directory if that exists.
    ///
    /// # Errors
    ///
    /// Returns a user-facing message if `wasm` is not a module built by Go.
    ///
    /// # Safety
    ///
    /// The `*.compiled` files in `cache` contain machine code that runs unchecked. Files owned by
    /// other users are ignored. The current user's files must have been written by this function
    /// and not, for example, extracted from an untrusted archive. Cargo's `OUT_DIR` is a good
    /// choice.
    pub unsafe fn load(wasm: &[u8], cache: &Path) -> Result<Program, TargetError> {
        let memories = Arc::new(Memories::default());
        let engine = create_engine(Arc::clone(&memories)).map_err(describe)?;
        // SAFETY: the caller vouches for the cache.
        let module = unsafe { compile(&engine, wasm, cache) }?;

        let globals = module
            .exports()
            .filter(|export| export.ty().global().is_some())
            .count();
        let mut linker = Linker::new(&engine);
        world::define(&mut linker, &module).map_err(describe)?;
        let prepared = linker.instantiate_pre(&module).map_err(describe)?;

        Ok(Program {
            engine,
            prepared,
            memories,
            globals,
        })
    }
}

impl ForeignCode for Program {
    const RUNTIME: Runtime = Runtime::WebAssembly;

    /// The nodes receive their messages in order.
    const UNUSED: &[ChoiceKind] = &[ChoiceKind::Duplicate, ChoiceKind::Reorder];

    const CALL_FILTER: &str = "Accepts";

    /// Runs the program's `init` functions and returns what they pass to `modelfuzz.Declare`.
    fn declaration(&self) -> Result<Declaration, TargetError> {
        Machine::new(self, 0)?.declaration()
    }

    /// Passes all target options to every node.
    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        machines::cluster(self, options.nodes, &options.extra)
    }
}

fn create_engine(memories: Arc<Memories>) -> wasmtime::Result<Engine> {
    let mut config = Config::new();
    config
        .with_host_memory(memories)
        .memory_init_cow(false)
        .memory_reservation(4 << 30)
        .max_wasm_stack(MAX_STACK)
        .wasm_backtrace_max_frames(None)
        .generate_address_map(false)
        .table_lazy_init(false);

    for mitigation in [
        "enable_table_access_spectre_mitigation",
        "enable_heap_access_spectre_mitigation",
    ] {
        // SAFETY: these flags only protect secrets against side channels. The user trusts the
        // program.
        unsafe { config.cranelift_flag_set(mitigation, "false") };
    }

    Engine::new(&config)
}

/// Returns the compiled program from the cache, or compiles and stores it.
///
/// # Safety
///
/// See [`Program::load`].
unsafe fn compile(engine: &Engine, wasm: &[u8], directory: &Path) -> Result<Module, String> {
    let mut hasher = DefaultHasher::new();
    (module::VERSION, wasm).hash(&mut hasher);
    let entry = directory.join(format!("{:016x}.compiled", hasher.finish()));

    // Parallel jobs wait here for the first one. A cache error only costs time.
    let _lock = cache::lock(&entry);
    if let Ok(bytes) = cache::read(&entry) {
        // SAFETY: the bytes come from `serialize`. wasmtime rejects other versions and settings.
        if let Ok(module) = unsafe { Module::deserialize(engine, bytes) } {
            return Ok(module);
        }
    }

    let module = Module::new(engine, module::prepare(wasm)?).map_err(describe)?;
    let _ = cache::write(&entry, &module.serialize().map_err(describe)?);
    Ok(module)
}

fn describe(error: wasmtime::Error) -> String {
    format!("cannot load the Go program: {error:#}")
}

//! A Go program, compiled for this machine.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::Arc;

use wasmtime::{Config, Engine, InstancePre, Linker, Module};

use crate::memory::Memories;
use crate::module;
use crate::world::{self, World};

/// The maximum size of the stack of a program. Goroutines have their own stacks on the heap.
const STACK: usize = 1 << 20;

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
    /// Compiles a WebAssembly module. This takes up to a minute, so the result is stored in the folder `cache` for the next
    /// time. If the folder does not exist, nothing is stored.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if this is not a module that Go built.
    pub fn load(wasm: &[u8], cache: &Path) -> Result<Program, String> {
        let memories = Arc::new(Memories::default());
        let mut config = Config::new();
        config
            .with_host_memory(Arc::clone(&memories) as Arc<_>)
            .memory_init_cow(false)
            .memory_reservation(4 << 30);
        config
            .max_wasm_stack(STACK)
            .wasm_backtrace(false)
            .generate_address_map(false)
            .table_lazy_init(false);
        for mitigation in [
            "enable_table_access_spectre_mitigation",
            "enable_heap_access_spectre_mitigation",
        ] {
            // SAFETY: the program belongs to the user, so there is nobody from whom it must not read.
            unsafe { config.cranelift_flag_set(mitigation, "false") };
        }
        let engine = Engine::new(&config).map_err(describe)?;
        let mut hasher = DefaultHasher::new();
        (module::VERSION, wasm).hash(&mut hasher);
        let file = cache.join(format!("{:016x}.compiled", hasher.finish()));
        let module = compile(&engine, wasm, &file)?;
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

/// Returns the compiled program. The first process that needs the program compiles it and stores the result in a file.
/// Meanwhile, others wait. If the file cannot be written, each process compiles the program.
fn compile(engine: &Engine, wasm: &[u8], file: &Path) -> Result<Module, String> {
    let lock = File::create(file.with_extension("lock"));
    if let Ok(lock) = &lock {
        let _ = lock.lock();
    }
    // SAFETY: only this function writes the file, and wasmtime checks that its own version and settings are the same.
    if let Ok(module) = unsafe { Module::deserialize_file(engine, file) } {
        return Ok(module);
    }
    let module = Module::new(engine, module::prepare(wasm)?).map_err(describe)?;
    let part = file.with_extension("part");
    if let Ok(bytes) = module.serialize()
        && fs::write(&part, bytes)
            .and_then(|()| fs::rename(&part, file))
            .is_err()
    {
        drop(fs::remove_file(&part));
    }
    Ok(module)
}

fn describe(error: wasmtime::Error) -> String {
    format!("the Go program cannot be loaded: {error:#}")
}

//! A virtual machine that runs a program. Its state can be saved and restored between calls.
//!
//! Go runs on one thread, and all goroutines are blocked between calls. At that point the whole
//! state is the memory, Go's virtual registers (WebAssembly globals), the clock and the random
//! number generator.

use std::sync::Arc;

use modelfuzz_core::TargetError;
use modelfuzz_core::operation::{Declaration, Request};
use modelfuzz_core::trace::Value;
use wasmtime::{Global, Instance, Store, TypedFunc, Val, WasmParams};

use crate::memory::{Changes, Image, Region};
use crate::program::Program;
use crate::world::{Record, World};

/// A machine's initial time, in nanoseconds. Go requires a non-zero clock.
const START: u64 = 1_000_000_000;

/// The Go package's exports. They return a bit mask of the operations that the node accepts.
struct Calls {
    buffer: TypedFunc<u32, u32>,
    start: TypedFunc<(u32, u32, u32, u32), u32>,
    receive: TypedFunc<(u32, u32), u32>,
    tick: TypedFunc<(), u32>,
    timeout: TypedFunc<(), u32>,
    written: TypedFunc<(), u32>,
    declare: TypedFunc<(), u32>,
    call: TypedFunc<(u64, u32), u32>,
}

/// A call into a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Call<'a> {
    /// The node starts. `pieces` are its options and the records on its disk.
    Start {
        node: u8,
        nodes: u8,
        restarted: bool,
        pieces: &'a [&'a [u8]],
    },
    /// A message arrives: its body and its content.
    Receive { from: u8, pieces: [&'a [u8]; 2] },
    /// A client calls an operation.
    Operation(&'a Request),
    /// Some time passes.
    Tick,
    /// The node's timer fires.
    Timeout,
    /// The oldest write that a goroutine waits for is durable.
    Written,
}

/// An instance of a program.
pub(crate) struct Machine {
    store: Store<World>,
    region: Arc<Region>,
    calls: Calls,
    registers: Vec<Global>,
    saved: Option<Saved>,
}

struct Saved {
    image: Image,
    context: Context,
}

/// A state that a machine reached from its saved state.
pub(crate) struct Snapshot {
    changes: Changes,
    context: Context,
}

/// A machine's state, excluding its memory.
struct Context {
    registers: Vec<Val>,
    now: u64,
    random: u64,
}

impl Machine {
    /// Loads a program and runs its `init` functions.
    ///
    /// # Errors
    ///
    /// Returns a user-facing message if the program fails or does not use the `modelfuzz` Go
    /// package.
    pub(crate) fn new(program: &Program, seed: u64) -> Result<Machine, String> {
        let (store, instance) = Machine::allocate(program, seed)?;
        Machine::initialize(program, store, instance)
    }

    /// The first half of [`Machine::new`], which runs none of the program's code.
    pub(crate) fn allocate(
        program: &Program,
        seed: u64,
    ) -> Result<(Store<World>, Instance), String> {
        let mut store = Store::new(
            &program.engine,
            World {
                now: START,
                random: seed,
                ..World::default()
            },
        );

        let instance = program.prepared.instantiate(&mut store).map_err(describe)?;
        Ok((store, instance))
    }

    /// The second half of [`Machine::new`], which runs the `init` functions.
    pub(crate) fn initialize(
        program: &Program,
        mut store: Store<World>,
        instance: Instance,
    ) -> Result<Machine, String> {
        let region = program.memories.take().ok_or("the program has no memory")?;
        store.data_mut().memory = instance.get_memory(&mut store, "memory");

        let initialize: TypedFunc<(), ()> = instance
            .get_typed_func(&mut store, "_initialize")
            .map_err(|_| "the program cannot be called: build it with `-buildmode=c-shared`")?;
        initialize.call(&mut store, ()).map_err(describe)?;

        let calls = Calls::find(&instance, &mut store).map_err(|error| {
            format!(
                "the program does not use this version of the `modelfuzz` Go package: {}",
                error.root_cause()
            )
        })?;

        // `module::prepare` exported the registers under these names.
        let mut registers = Vec::new();
        for index in 0..program.globals {
            registers.extend(instance.get_global(&mut store, &format!("global{index}")));
        }

        Ok(Machine {
            store,
            region,
            calls,
            registers,
            saved: None,
        })
    }

    /// Returns the operations and API spec declared by the `init` functions.
    pub(crate) fn declaration(&mut self) -> Result<Declaration, TargetError> {
        self.store.data_mut().begin();
        let declared = self.calls.declare.call(&mut self.store, ());
        declared.map_err(describe)?;
        let Some(Record::Write(text)) = self.take_records().pop() else {
            return Err("the program has no declaration: update the `modelfuzz` Go package".into());
        };

        Declaration::parse(&String::from_utf8_lossy(&text))
            .map_err(|error| format!("modelfuzz.Declare: {error}").into())
    }

    /// Calls into the node and returns the mask of operations that it accepts. Use
    /// [`Machine::take_records`] to collect its effects.
    ///
    /// # Errors
    ///
    /// If the program terminated, for example by panicking, returns the reason and its output.
    pub(crate) fn call(&mut self, call: Call<'_>) -> Result<u32, String> {
        self.store.data_mut().begin();
        self.try_call(call)
            .map_err(|error| self.store.data().explain(&error))
    }

    /// Like [`Machine::call`], but each write blocks its goroutine until a [`Call::Written`].
    pub(crate) fn call_with_slow_disk(&mut self, call: Call<'_>) -> Result<u32, String> {
        self.store.data_mut().blocks_writes = true;
        let result = self.call(call);

        self.store.data_mut().blocks_writes = false;
        result
    }

    fn try_call(&mut self, call: Call<'_>) -> wasmtime::Result<u32> {
        match call {
            Call::Start {
                node,
                nodes,
                restarted,
                pieces,
            } => {
                let length = self.put(pieces)?;
                self.calls.start.call(
                    &mut self.store,
                    (node.into(), nodes.into(), restarted.into(), length),
                )
            }
            Call::Receive { from, pieces } => {
                let length = self.put(&pieces)?;
                self.calls
                    .receive
                    .call(&mut self.store, (from.into(), length))
            }
            Call::Operation(request) => {
                let pieces = request_pieces(request);
                let length = self.put(&Vec::from_iter(pieces.iter().map(String::as_bytes)))?;
                let arguments = (request.number(), length);
                self.calls.call.call(&mut self.store, arguments)
            }
            Call::Tick => self.calls.tick.call(&mut self.store, ()),
            Call::Timeout => self.calls.timeout.call(&mut self.store, ()),
            Call::Written => self.calls.written.call(&mut self.store, ()),
        }
    }

    /// Writes length-prefixed pieces to the program's buffer. Returns the total length.
    fn put(&mut self, pieces: &[&[u8]]) -> wasmtime::Result<u32> {
        let mut bytes = Vec::with_capacity(pieces.iter().map(|piece| piece.len() + 4).sum());
        for piece in pieces {
            bytes.extend(u32::try_from(piece.len())?.to_le_bytes());
            bytes.extend_from_slice(piece);
        }

        let length = u32::try_from(bytes.len())?;
        let at = self.calls.buffer.call(&mut self.store, length)?;
        let memory = self
            .store
            .data()
            .memory
            .ok_or_else(|| wasmtime::Error::msg("the program has no memory"))?;
        memory.write(&mut self.store, at as usize, &bytes)?;
        Ok(length)
    }

    /// Returns what the node did in the last call.
    pub(crate) fn take_records(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.store.data_mut().records)
    }

    /// Returns the machine's current time in nanoseconds.
    pub(crate) fn now(&self) -> u64 {
        self.store.data().now
    }

    /// Advances the machine's clock and reseeds its random number generator.
    pub(crate) fn prepare_restart(&mut self, now: u64, seed: u64) {
        let world = self.store.data_mut();
        world.now = world.now.max(now);
        world.random = seed;
    }

    /// Saves the current state.
    ///
    /// # Errors
    ///
    /// Fails if the host is out of memory.
    pub(crate) fn save(&mut self) -> Result<(), String> {
        self.saved = Some(Saved {
            image: self.region.image()?,
            context: Context::save(&self.registers, &mut self.store),
        });
        Ok(())
    }

    /// Restores the saved state.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn restore(&mut self) -> Result<(), String> {
        let saved = self.saved.as_ref().expect("the machine was saved");

        self.region.restore(&saved.image)?;
        saved.context.restore(&self.registers, &mut self.store)
    }

    /// Takes a snapshot without affecting the saved state.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn snapshot(&mut self) -> Result<Snapshot, String> {
        let saved = self.saved.as_ref().expect("the machine was saved");

        Ok(Snapshot {
            changes: self.region.changes(&saved.image)?,
            context: Context::save(&self.registers, &mut self.store),
        })
    }

    /// Restores a snapshot taken from this machine.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn restore_snapshot(&mut self, snapshot: &Snapshot) -> Result<(), String> {
        let saved = self.saved.as_ref().expect("the machine was saved");
        self.region.restore(&saved.image)?;
        self.region.apply(&snapshot.changes)?;

        // wasmtime rereads the size only when the memory grows. After a node restart, its cached
        // size can be smaller than the snapshot's.
        let memory = self
            .store
            .data()
            .memory
            .ok_or("the program has no memory")?;
        memory.grow(&mut self.store, 0).map_err(describe)?;

        snapshot.context.restore(&self.registers, &mut self.store)
    }

    /// Returns a hash of the memory.
    pub(crate) fn digest(&self) -> u64 {
        self.region.digest()
    }
}

impl Context {
    fn save(registers: &[Global], store: &mut Store<World>) -> Context {
        let registers = registers
            .iter()
            .map(|global| global.get(&mut *store))
            .collect();

        let world = store.data();
        Context {
            registers,
            now: world.now,
            random: world.random,
        }
    }

    fn restore(&self, registers: &[Global], store: &mut Store<World>) -> Result<(), String> {
        for (global, value) in registers.iter().zip(&self.registers) {
            global
                .set(&mut *store, *value)
                .map_err(|error| format!("cannot restore a Go register: {error}"))?;
        }

        let world = store.data_mut();
        world.now = self.now;
        world.random = self.random;
        Ok(())
    }
}

/// Encodes a request for `sdk/go/call.go`: the operation, followed by each argument's name, kind
/// and string value.
fn request_pieces(request: &Request) -> Vec<String> {
    let mut pieces = vec![request.name().to_owned()];
    for (name, value) in &request.arguments {
        let (kind, text) = match value {
            Value::Str(text) => ("Text", text.to_string()),
            Value::Int(_) => ("Int", value.to_string()),
            Value::Bool(_) => ("Bool", value.to_string()),
            Value::Node(_) => ("Node", value.to_string()),
            _ => ("", value.to_string()),
        };
        pieces.extend([name.to_string(), kind.to_owned(), text]);
    }
    pieces
}

fn describe(error: wasmtime::Error) -> String {
    error.root_cause().to_string()
}

impl Calls {
    fn find(instance: &Instance, store: &mut Store<World>) -> wasmtime::Result<Calls> {
        Ok(Calls {
            buffer: function(instance, store, "mf_buffer")?,
            start: function(instance, store, "mf_start")?,
            receive: function(instance, store, "mf_receive")?,
            tick: function(instance, store, "mf_tick")?,
            timeout: function(instance, store, "mf_timeout")?,
            written: function(instance, store, "mf_written")?,
            declare: function(instance, store, "mf_declare")?,
            call: function(instance, store, "mf_call")?,
        })
    }
}

fn function<P: WasmParams>(
    instance: &Instance,
    store: &mut Store<World>,
    name: &str,
) -> wasmtime::Result<TypedFunc<P, u32>> {
    instance.get_typed_func(store, name)
}

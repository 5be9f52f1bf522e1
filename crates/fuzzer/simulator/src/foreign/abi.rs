//! The types and functions of the C interface, as `sdk/c/modelfuzz.h` declares them.

use std::ffi::{c_char, c_int, c_void};

/// The version of the interface: `MF_ABI`.
pub const ABI: u32 = 1;

/// `mf_system`: a cluster inside the library.
#[repr(C)]
#[derive(Debug)]
pub struct Opaque {
    _private: [u8; 0],
}

/// `mf_config`: the settings of a cluster.
#[repr(C)]
#[derive(Debug)]
pub struct Config {
    /// The size of this struct in bytes.
    pub size: u32,
    /// The number of nodes.
    pub nodes: u32,
    /// The seed for the system's own random numbers.
    pub seed: u64,
    /// A NUL-terminated string of `key=value` lines.
    pub options: *const c_char,
}

/// `enum mf_kind`: the kind of a step.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// Start for the first time.
    Start = 0,
    /// Handle a message.
    Receive = 1,
    /// Fire the timer.
    Timeout = 2,
    /// Advance the clock by one tick.
    Tick = 3,
    /// Handle a client call.
    Call = 4,
    /// Continue after the disk was synced.
    Sync = 5,
    /// Crash.
    Crash = 6,
    /// Restart from the disk.
    Restart = 7,
}

/// `mf_step`: one step of one node.
#[repr(C)]
#[derive(Debug)]
pub struct NodeStep {
    /// The kind of the step.
    pub kind: StepKind,
    /// The node.
    pub node: u8,
    /// The sender, if the step delivers a message.
    pub from: u8,
    /// Always zero.
    pub reserved: u8,
    /// The length of the message in bytes.
    pub length: u32,
    /// The call number, or whether a crash keeps unsynced writes (0 or 1).
    pub value: u64,
    /// The message, the `mf_call` of a call, or null.
    pub bytes: *const c_void,
}

/// The functions that a library exports.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "sdk/c/modelfuzz.h documents the functions")]
pub struct Functions {
    pub mf_abi: unsafe extern "C" fn() -> u32,
    pub mf_schema: unsafe extern "C" fn() -> *const c_char,
    pub mf_create: unsafe extern "C" fn(*const Config) -> *mut Opaque,
    pub mf_apply: unsafe extern "C" fn(*mut Opaque, *const NodeStep, usize) -> i32,
    pub mf_take: unsafe extern "C" fn(*mut Opaque, *mut usize) -> *const u64,
    pub mf_accepts_tick: unsafe extern "C" fn(*mut Opaque, u8) -> c_int,
    pub mf_accepts_call: unsafe extern "C" fn(*mut Opaque, u8, *const c_char) -> c_int,
    pub mf_describe:
        unsafe extern "C" fn(*mut Opaque, *const c_void, u32, *mut usize) -> *const u64,
    pub mf_digest: unsafe extern "C" fn(*mut Opaque) -> u64,
    pub mf_check: unsafe extern "C" fn(*mut Opaque) -> *const c_char,
    pub mf_error: unsafe extern "C" fn(*mut Opaque) -> *const c_char,
    pub mf_reset: unsafe extern "C" fn(*mut Opaque),
    pub mf_destroy: unsafe extern "C" fn(*mut Opaque),
}

/// Returns the [`Library`](crate::foreign::Library) that is linked into this binary.
///
/// Compile the library against `sdk/c/modelfuzz.h` in a build script. See
/// `targets/examples/c_register` for an example.
///
/// # Errors
///
/// Fails in the same cases as [`Library::linked`](crate::foreign::Library::linked).
#[macro_export]
macro_rules! linked_library {
    () => {{
        use std::ffi::{c_char, c_int, c_void};
        use $crate::foreign::{Config, Functions, Library, NodeStep, Opaque};
        // SAFETY: the library was compiled with sdk/c/modelfuzz.h, which declares these signatures.
        unsafe extern "C" {
            safe static mf_assertion_handler: $crate::foreign::AssertionHandler;
            fn mf_abi() -> u32;
            fn mf_schema() -> *const c_char;
            fn mf_create(config: *const Config) -> *mut Opaque;
            fn mf_apply(system: *mut Opaque, steps: *const NodeStep, count: usize) -> i32;
            fn mf_take(system: *mut Opaque, words: *mut usize) -> *const u64;
            fn mf_accepts_tick(system: *mut Opaque, node: u8) -> c_int;
            fn mf_accepts_call(system: *mut Opaque, node: u8, operation: *const c_char) -> c_int;
            fn mf_describe(
                system: *mut Opaque,
                bytes: *const c_void,
                length: u32,
                words: *mut usize,
            ) -> *const u64;
            fn mf_digest(system: *mut Opaque) -> u64;
            fn mf_check(system: *mut Opaque) -> *const c_char;
            fn mf_error(system: *mut Opaque) -> *const c_char;
            fn mf_reset(system: *mut Opaque);
            fn mf_destroy(system: *mut Opaque);
        }
        $crate::foreign::connect_assertions(&mf_assertion_handler);
        let functions = Functions {
            mf_abi,
            mf_schema,
            mf_create,
            mf_apply,
            mf_take,
            mf_accepts_tick,
            mf_accepts_call,
            mf_describe,
            mf_digest,
            mf_check,
            mf_error,
            mf_reset,
            mf_destroy,
        };
        // SAFETY: as above. The header documents the rules that the library must follow.
        unsafe { Library::linked(functions) }
    }};
}

//! Builds the vDSO, the small shared library through which glibc and Go read the clock.
//!
//! The kernel's vDSO would return the real time. Every function in this one is a patched system
//! call, except that `clock_gettime` first tries [`Clocks`], because Go calls it more often than
//! all system calls combined.

use alloc::vec;
use alloc::vec::Vec;
use core::sync::atomic::AtomicI64;
use core::sync::atomic::Ordering::Relaxed;

use super::Node;
use super::clock::to_timespec;
use super::linux::*;
use super::machine::plain::Plain;
use super::patch::call_code;
use crate::disk::PAGE;

const FUNCTIONS: [(&str, u64); 5] = [
    ("__vdso_clock_gettime", SYS_CLOCK_GETTIME),
    ("__vdso_clock_getres", SYS_CLOCK_GETRES),
    ("__vdso_gettimeofday", SYS_GETTIMEOFDAY),
    ("__vdso_time", SYS_TIME),
    ("__vdso_getcpu", SYS_GETCPU),
];

// The offsets of the parts.
const SEGMENTS: u64 = 0x40;
const DYNAMIC: u64 = 0x100;
const VERSIONS: u64 = 0x180;
const HASH: u64 = 0x1c0;
const SYMBOLS: u64 = 0x200;
const NAMES: u64 = 0x300;
const CODE: u64 = 0x400;

/// Symbol binding `STB_GLOBAL` with type `STT_FUNC`.
const GLOBAL_FUNCTION: u8 = 0x12;

/// The offset of the [replaced functions](super::library_functions).
pub(super) const LIBRARY_FUNCTIONS: u64 = 0x900;

/// The maximum number of times that a thread reads the [`Clocks`] between two system calls.
const MAX_READS: u32 = 100;

/// The values that `clock_gettime` returns without a system call.
#[repr(C)]
struct Clocks {
    /// The `CLOCK_REALTIME` and `CLOCK_MONOTONIC` times, each as a `struct timespec`.
    times: [[AtomicI64; 2]; 2],
    /// The number of fast-path reads left. The loader must notice a thread that busy-waits on the
    /// clock.
    reads_left: AtomicI64,
}

static CLOCKS: Clocks = Clocks {
    times: [const { [const { AtomicI64::new(0) }; 2] }; 2],
    reads_left: AtomicI64::new(0),
};

impl Node {
    /// Publishes the current time to the vDSO while `run` runs the server. Returns its result and
    /// the number of clock reads.
    pub(super) fn with_clocks<T>(&mut self, run: impl FnOnce(&mut Node) -> T) -> (T, u32) {
        for (clock, [seconds, nanoseconds]) in (0..).zip(&CLOCKS.times) {
            let time = to_timespec(self.clock.now + self.clock.offset(clock));
            seconds.store(time.seconds, Relaxed);
            nanoseconds.store(time.nanoseconds, Relaxed);
        }
        let allowed = if self.scheduler.polling.is_busy() {
            0
        } else {
            MAX_READS.min(self.points_before_pause())
        };
        CLOCKS.reads_left.store(allowed.into(), Relaxed);

        let result = run(self);

        let reads = allowed.saturating_sub(CLOCKS.reads_left.swap(0, Relaxed) as u32);
        self.pass_points(reads);
        (result, reads)
    }
}

/// Builds a vDSO image to be mapped at `address`.
pub(super) fn build(address: u64) -> Vec<u8> {
    let mut image = Image(vec![0; PAGE as usize]);
    image.put_headers();
    let mut names = b"\0linux-vdso.so.1\0".to_vec();

    // The hash table has one bucket, whose chain leads from the last symbol to the first.
    let last_symbol = FUNCTIONS.len() as u32;
    let (buckets, symbols) = (1, last_symbol + 1);
    image.put(HASH, [buckets, symbols, last_symbol].as_bytes());

    for (index, (name, number)) in (1..).zip(FUNCTIONS) {
        let code = CODE + 128 * index;
        let mut bytes = Vec::new();
        if number == SYS_CLOCK_GETTIME {
            bytes = read_clocks();
        }
        bytes.extend(function(address + code + bytes.len() as u64, number));
        image.put(code, &bytes);

        let symbol = Symbol {
            name: names.len() as u32,
            binding_and_kind: GLOBAL_FUNCTION,
            section: 1,
            value: code,
            ..Symbol::default()
        };
        image.put(
            SYMBOLS + size_of::<Symbol>() as u64 * index,
            symbol.as_bytes(),
        );
        image.put(HASH + 12 + 4 * index, &[index as u8 - 1]);
        names.extend(name.bytes().chain([0]));
    }
    image.put(NAMES, &names);

    image.0
}

/// Generates the `clock_gettime` fast path, which either returns a time from [`CLOCKS`] or falls
/// through.
fn read_clocks() -> Vec<u8> {
    let clocks = (&raw const CLOCKS).expose_provenance() as u32;
    [
        // cmp edi, CLOCK_MONOTONIC; ja END
        &[0x83, 0xff, 0x01, 0x77, 26][..],
        // mov eax, CLOCKS
        &[0xb8],
        &clocks.to_le_bytes(),
        // mov ecx, [rax + reads_left]; jrcxz END; dec dword ptr [rax + reads_left]
        &[0x8b, 0x48, 32, 0xe3, 16, 0xff, 0x48, 32],
        // shl edi, 4; movups xmm0, [rax + rdi]; movups [rsi], xmm0
        &[0xc1, 0xe7, 4, 0x0f, 0x10, 0x04, 0x38, 0x0f, 0x11, 0x06],
        // xor eax, eax; ret
        &[0x31, 0xc0, 0xc3],
    ]
    .concat()
}

/// Generates a system call wrapper to be placed at `address`.
pub(super) fn function(address: u64, number: u64) -> Vec<u8> {
    let length = 5 + call_code(0, 0).len() as u64;
    // mov eax, NUMBER; the call; ret
    [
        &[0xb8][..],
        &(number as u32).to_le_bytes(),
        &call_code(address + length, 0),
        &[0xc3],
    ]
    .concat()
}

struct Image(Vec<u8>);

impl Image {
    fn put(&mut self, offset: u64, bytes: &[u8]) {
        self.0[offset as usize..][..bytes.len()].copy_from_slice(bytes);
    }

    /// Writes the ELF headers that describe an x86_64 shared object and locate its tables.
    fn put_headers(&mut self) {
        // The last entry terminates the list. The library's name is the first in the string table.
        let entries = [
            (DT_SYMTAB, SYMBOLS),
            (DT_STRTAB, NAMES),
            (DT_HASH, HASH),
            (DT_VERDEF, VERSIONS),
            (DT_SONAME, 1),
            (0, 0),
        ];
        let entries = entries.map(|(tag, value)| DynamicEntry {
            tag: tag.into(),
            value,
        });
        self.put(DYNAMIC, entries.as_bytes());

        let everything = Segment {
            kind: PT_LOAD,
            flags: PF_R | PF_X,
            file_size: PAGE,
            memory_size: PAGE,
            alignment: PAGE,
            ..Segment::default()
        };
        let dynamic = Segment {
            kind: PT_DYNAMIC,
            flags: PF_R,
            offset: DYNAMIC,
            address: DYNAMIC,
            physical_address: DYNAMIC,
            file_size: size_of_val(&entries) as u64,
            memory_size: size_of_val(&entries) as u64,
            alignment: 8,
        };
        self.put(SEGMENTS, [everything, dynamic].as_bytes());

        let header = ElfHeader {
            identification: padded(b"\x7fELF\x02\x01\x01"),
            kind: ET_DYN as u16,
            machine: EM_X86_64 as u16,
            version: 1,
            segments_offset: SEGMENTS,
            header_size: size_of::<ElfHeader>() as u16,
            segment_size: size_of::<Segment>() as u16,
            segment_count: 2,
            ..ElfHeader::default()
        };
        self.put(0, header.as_bytes());

        // Go requires a version definition table. This one has only the base entry for the file
        // itself.
        let version = VersionDefinition {
            revision: 1,
            flags: VER_FLG_BASE,
            ..VersionDefinition::default()
        };
        self.put(VERSIONS, version.as_bytes());
    }
}

//! Builds the vDSO: the small library in which glibc and Go look for the clock.
//!
//! The vDSO of the kernel would return the real time. Each function of this vDSO is a patched
//! system call.

use alloc::vec;
use alloc::vec::Vec;

use super::linux::*;
use super::patch::call_code;
use super::probe::SYS_PROBE_RETURNS;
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

/// The offset of the code to which a probe returns.
pub(super) const PROBE_RETURN: u64 = 0x800;

/// Returns the bytes of a vDSO at this address.
pub(super) fn build(address: u64) -> Vec<u8> {
    let mut image = Image(vec![0; PAGE as usize]);

    // The header of a shared object for x86_64, with two segments.
    image.put(0, b"\x7fELF\x02\x01\x01");
    image.put_words(16, &[pair(ET_DYN | EM_X86_64 << 16, 1), 0, SEGMENTS]);
    image.put(52, &[64, 0, 56, 0, 2, 0]);
    image.put_words(
        SEGMENTS,
        &[pair(PT_LOAD, PF_R | PF_X), 0, 0, 0, PAGE, PAGE, PAGE],
    );
    image.put_words(
        SEGMENTS + 56,
        &[pair(PT_DYNAMIC, PF_R), DYNAMIC, DYNAMIC, DYNAMIC, 96, 96, 8],
    );

    let mut names = b"\0linux-vdso.so.1\0".to_vec();
    let entries = [
        (DT_SYMTAB, SYMBOLS),
        (DT_STRTAB, NAMES),
        (DT_HASH, HASH),
        (DT_VERDEF, VERSIONS),
        (DT_SONAME, 1),
    ];
    image.put_words(
        DYNAMIC,
        entries
            .map(|(tag, value)| [tag.into(), value])
            .as_flattened(),
    );

    // Go needs a list of versions. This list has only the entry for the file itself.
    image.put(VERSIONS, &[1, 0, 1, 0]);

    // The hash table has one bucket, whose chain leads from the last symbol to the first.
    let count = FUNCTIONS.len() as u32;
    image.put_words(HASH, &[pair(1, count + 1), count.into()]);

    for (index, (name, number)) in (1..).zip(FUNCTIONS) {
        let code = CODE + 64 * index;
        image.put(code, &function(address + code, number));

        // A global function in the first section.
        image.put_words(
            SYMBOLS + 24 * index,
            &[pair(names.len() as u32, 0x12 | 1 << 16), code],
        );
        image.put(HASH + 12 + 4 * index, &[index as u8 - 1]);
        names.extend(name.bytes().chain([0]));
    }
    image.put(NAMES, &names);

    // mov rdi, rax
    image.put(PROBE_RETURN, &[0x48, 0x89, 0xc7]);
    image.put(
        PROBE_RETURN + 3,
        &function(address + PROBE_RETURN + 3, SYS_PROBE_RETURNS),
    );
    image.0
}

/// Returns a function at this address that makes a system call.
fn function(address: u64, number: u64) -> Vec<u8> {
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

/// Returns the word that consists of two 32-bit fields.
fn pair(first: u32, second: u32) -> u64 {
    u64::from(first) | u64::from(second) << 32
}

struct Image(Vec<u8>);

impl Image {
    fn put(&mut self, offset: u64, bytes: &[u8]) {
        self.0[offset as usize..][..bytes.len()].copy_from_slice(bytes);
    }

    fn put_words(&mut self, offset: u64, words: &[u64]) {
        for (index, word) in (0..).zip(words) {
            self.put(offset + 8 * index, &word.to_le_bytes());
        }
    }
}

//! Transforms a Go program's WebAssembly module before it is compiled.

use crate::jumps;

/// The version of the transformation. Bump it on every change, because compiled modules are cached.
pub(crate) const VERSION: u8 = 1;

/// The export section's ID.
const EXPORTS: u8 = 7;

/// The global section's ID.
const GLOBALS: u8 = 6;

/// The code section's ID.
const CODE: u8 = 10;

/// The export kind for a global.
const EXPORT_GLOBAL: u8 = 3;

/// Returns a faster module that also exports its globals, which hold Go's virtual registers, as
/// `global0`, `global1` and so on.
///
/// # Errors
///
/// Fails if the input is not a WebAssembly module.
pub(crate) fn prepare(module: &[u8]) -> Result<Vec<u8>, String> {
    let invalid = || "the program is not a WebAssembly module".to_owned();
    // The header has four magic bytes and a 32-bit version.
    let (head, mut left) = module.split_at_checked(8).ok_or_else(invalid)?;
    if !head.starts_with(b"\0asm") {
        return Err(invalid());
    }

    let mut out = head.to_vec();
    let mut globals = 0;
    // A section consists of an ID, a length and the contents.
    while let Some((id, rest)) = left.split_first() {
        let (length, rest) = read(rest).ok_or_else(invalid)?;
        let (section, rest) = rest.split_at_checked(length).ok_or_else(invalid)?;
        left = rest;

        let changed = match *id {
            // This section starts with the number of globals. It always comes before the exports.
            GLOBALS => {
                globals = read(section).ok_or_else(invalid)?.0;
                None
            }
            EXPORTS => Some(with_exports(section, globals).ok_or_else(invalid)?),
            CODE => Some(jumps::direct(section).ok_or_else(invalid)?),
            _ => None,
        };

        let section = changed.as_deref().unwrap_or(section);
        out.push(*id);
        write(&mut out, section.len());
        out.extend(section);
    }
    Ok(out)
}

/// Returns the export section with an added export for each global.
fn with_exports(section: &[u8], globals: usize) -> Option<Vec<u8>> {
    let (exports, rest) = read(section)?;
    let mut out = Vec::new();
    write(&mut out, exports + globals);
    out.extend(rest);

    for global in 0..globals {
        let name = format!("global{global}");
        write(&mut out, name.len());
        out.extend(name.as_bytes());
        out.push(EXPORT_GLOBAL);
        write(&mut out, global);
    }
    Some(out)
}

/// Reads a LEB128 integer. Returns it with the remaining bytes.
pub(crate) fn read(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let mut value = 0;
    let mut shift = 0;
    let mut left = bytes;

    loop {
        let (byte, rest) = left.split_first()?;
        left = rest;
        value |= usize::from(byte & 0x7f).checked_shl(shift)?;
        shift += 7;
        if *byte < 0x80 {
            return Some((value, left));
        }
    }
}

/// Writes a LEB128 integer.
pub(crate) fn write(out: &mut Vec<u8>, mut value: usize) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn globals_are_exported() {
        let module = b"\0asm\x01\0\0\0\x06\x06\x01\x7f\x01\x41\0\x0b\x07\x01\0";
        assert_eq!(
            prepare(module).unwrap()[16..],
            b"\x07\x0b\x01\x07global0\x03\0"[..]
        );
    }

    #[test]
    fn non_wasm_files_are_rejected() {
        for bytes in [&b""[..], b"\x7fELF\0\0\0\0\0\0", b"\0asm\x01\0\0\0\x06\x7f"] {
            assert_eq!(
                prepare(bytes).unwrap_err(),
                "the program is not a WebAssembly module"
            );
        }
    }
}

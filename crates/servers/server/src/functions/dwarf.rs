//! Looks up source lines in an executable's DWARF line tables.

use std::collections::{BTreeMap, BTreeSet};

use gimli::{Dwarf, EndianSlice, LittleEndian, Unit};

use crate::debug::elf::Elf;

type Section<'a> = EndianSlice<'a, LittleEndian>;

/// The source file and line of each address.
type Lines = BTreeMap<u64, (String, u64)>;

/// Finds the lines of some addresses. Those without valid debug information are omitted.
pub(super) fn lines(elf: &Elf, bytes: &[u8], addresses: &BTreeSet<u64>) -> Lines {
    let Ok(dwarf) = Dwarf::load(|id| {
        let offsets = elf.sections.get(id.name().as_bytes());
        let data = offsets
            .and_then(|(_, offsets)| bytes.get(offsets.start as usize..offsets.end as usize));
        Ok::<_, std::convert::Infallible>(Section::new(data.unwrap_or_default(), LittleEndian))
    });

    let mut lines = Lines::new();
    let mut headers = dwarf.units();
    while let Ok(Some(header)) = headers.next() {
        if let Ok(unit) = dwarf.unit(header) {
            add_unit(&dwarf, &unit, addresses, &mut lines);
        }
    }
    lines
}

fn add_unit(
    dwarf: &Dwarf<Section<'_>>,
    unit: &Unit<Section<'_>>,
    addresses: &BTreeSet<u64>,
    lines: &mut Lines,
) -> Option<()> {
    let text = |value| {
        Some(
            dwarf
                .attr_string(unit, value)
                .ok()?
                .to_string_lossy()
                .into_owned(),
        )
    };
    let base = unit
        .comp_dir
        .map(|path| path.to_string_lossy())
        .unwrap_or_default();

    let mut rows = unit.line_program.clone()?.rows();
    while let Some((header, row)) = rows.next_row().ok()? {
        let address = row.address();
        if row.end_sequence() || !addresses.contains(&address) || lines.contains_key(&address) {
            continue;
        }

        if let (Some(file), Some(line)) = (row.file(header), row.line()) {
            let directory = file.directory(header).and_then(text).unwrap_or_default();
            let path = std::path::Path::new(&*base)
                .join(directory)
                .join(text(file.path_name())?);
            lines.insert(address, (path.display().to_string(), line.get()));
        }
    }
    Some(())
}

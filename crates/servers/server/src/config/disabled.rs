//! `faults.disable`, which turns off faults and operations.

use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::schedule::fault::Role;
use modelfuzz_core::{Disabled, Variant};

use crate::system::fault_table;

/// The faults that all targets have. The other common kinds let the cluster work or repair it,
/// except for `duplicate`, which servers never get.
const COMMON_FAULTS: [ChoiceKind; 5] = [
    ChoiceKind::Reorder,
    ChoiceKind::Drop,
    ChoiceKind::Timeout,
    ChoiceKind::Partition,
    ChoiceKind::Crash,
];

/// Lists the kinds of choice that `faults.disable` can turn off.
fn faults() -> Vec<ChoiceKind> {
    let mut kinds = COMMON_FAULTS.to_vec();
    for (position, _) in fault_table().rows() {
        kinds.push(ChoiceKind::Fault(position));
    }
    kinds
}

/// Converts the entries of `faults.disable` that are faults. The other entries must be `operations`.
///
/// # Errors
///
/// Returns a message for the user if an entry is neither a fault nor an operation.
pub(crate) fn parse(entries: &[String], operations: &[&str]) -> Result<Disabled, String> {
    let table = fault_table();
    let variants = Variant::all(table);

    let mut disabled = Disabled {
        faults: table,
        ..Disabled::default()
    };
    for entry in entries {
        if let Some(kind) = faults().into_iter().find(|kind| table.word(*kind) == entry) {
            if operations.contains(&entry.as_str()) {
                return Err(format!(
                    "`{entry}` is both a fault and an operation or group\n\
                     help: rename the operation or group"
                ));
            }
            disabled.kinds.push(kind);
        } else if let Some(variant) = variants
            .iter()
            .find(|variant| variant.name(table) == *entry)
        {
            disabled.variants.push(*variant);
        } else if !operations.contains(&entry.as_str()) {
            return Err(unknown_entry(entry, operations));
        }
    }

    // Without any variant, nothing remains of a kind. Schedulers then do not draw the kind at all.
    for kind in variants.iter().map(|variant| variant.kind()) {
        let mut of_kind = variants.iter().filter(|variant| variant.kind() == kind);
        if of_kind.all(|variant| disabled.variants.contains(variant)) {
            disabled.variants.retain(|variant| variant.kind() != kind);
            disabled.kinds.push(kind);
        }
    }

    // `crash` stands for all crashes, as `crash lose` stands for all losses of power.
    if disabled.kinds.contains(&ChoiceKind::Crash) {
        for (position, row) in table.rows() {
            if matches!(row.role, Role::Crash { .. }) {
                disabled.kinds.push(ChoiceKind::Fault(position));
            }
        }
    }
    disabled.kinds.sort_unstable();
    disabled.kinds.dedup();
    Ok(disabled)
}

/// Fails if `faults.disable` rules out one of the `optional` kinds, which `faults.enable` lists.
pub(crate) fn check(disabled: &Disabled, optional: &[ChoiceKind]) -> Result<(), String> {
    match optional
        .iter()
        .find(|kind| rules_out(disabled, **kind, optional))
    {
        Some(kind) => Err(format!(
            "rules out `{}`, which `faults.enable` lists; remove one of the two entries",
            fault_table().word(*kind)
        )),
        None => Ok(()),
    }
}

/// Returns whether nothing remains of one of the `optional` kinds.
pub(crate) fn rules_out(disabled: &Disabled, kind: ChoiceKind, optional: &[ChoiceKind]) -> bool {
    let mut rows = fault_table().rows();
    let row = rows.find(|(position, _)| ChoiceKind::Fault(*position) == kind);

    let is_impossible = match row.map(|(_, row)| row.role) {
        Some(Role::Crash { counts_as, .. }) => counts_as
            .iter()
            .all(|unsynced| disabled.variants.contains(&Variant::Crash(*unsynced))),
        Some(Role::Restart { .. }) => !may_go_down(disabled, optional),
        _ => false,
    };
    disabled.kinds.contains(&kind) || is_impossible
}

/// Returns whether a schedule can stop a node, so that a restart has an effect. A server may end
/// after an error of its disk.
pub(crate) fn may_go_down(disabled: &Disabled, optional: &[ChoiceKind]) -> bool {
    let is_disk = |kind: &ChoiceKind| fault_table().word(*kind) == "disk";
    !disabled.kinds.contains(&ChoiceKind::Crash) || optional.iter().any(is_disk)
}

fn unknown_entry(entry: &str, operations: &[&str]) -> String {
    let table = fault_table();
    let mut names = Vec::from_iter(faults().into_iter().map(|kind| table.word(kind).to_owned()));
    names.extend(
        Variant::all(table)
            .iter()
            .map(|variant| variant.name(table)),
    );
    names.extend(operations.iter().map(|name| (*name).to_owned()));

    let help = super::suggestion(entry, &names);
    format!("unknown fault or operation `{entry}`\nhelp: {help}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(entries: &[&str], optional: &[ChoiceKind]) -> Result<String, String> {
        let entries = Vec::from_iter(entries.iter().map(|entry| (*entry).to_owned()));
        let disabled = parse(&entries, &[])?;
        check(&disabled, optional)?;
        Ok(disabled.to_string())
    }

    #[test]
    fn entries_are_kinds_or_variants() {
        for (entries, expected) in [
            (&["crash lose", "timeout"][..], "timeout, crash lose"),
            (
                &["crash", "tear"],
                "crash, crash-at, tear, lose-dirents, stop",
            ),
            (
                &["crash lose", "crash keep"],
                "crash, crash-at, tear, lose-dirents, stop",
            ),
            (&["client", "disk full"], "client, disk full"),
        ] {
            assert_eq!(parsed(entries, &[]).unwrap(), expected);
        }
    }

    #[test]
    fn only_faults_can_be_turned_off() {
        for entry in ["restart", "heal", "tick", "call", "crash n1", ""] {
            let error = parsed(&[entry], &[]).unwrap_err();
            assert!(error.contains("unknown fault or operation"), "{error}");
        }
    }

    #[test]
    fn an_optional_choice_that_is_turned_off_is_an_error() {
        for (entry, word, is_error) in [
            ("clock-jump", "clock-jump", true),
            ("crash", "crash-at", true),
            ("crash", "upgrade", true),
            ("crash lose", "tear", true),
            ("crash lose", "crash-at", false),
            ("crash lose", "upgrade", false),
            ("client break", "client", false),
        ] {
            let kind = fault_table().kind(word).unwrap();
            assert_eq!(parsed(&[entry], &[kind]).is_err(), is_error, "{word}");
        }
    }
}

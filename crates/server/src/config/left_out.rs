//! The key `without` of a cluster file, which turns off faults and operations.

use modelfuzz_adapter::schedule::{Kind, Unsynced};
use modelfuzz_adapter::{LeftOut, Variant};

/// The kinds of choice that are faults. The other kinds let the cluster work or repair it, except
/// for `duplicate`, which servers never get.
const FAULTS: [Kind; 13] = [
    Kind::Reorder,
    Kind::Drop,
    Kind::Timeout,
    Kind::Partition,
    Kind::Crash,
    Kind::CrashAt,
    Kind::Tear,
    Kind::Disk,
    Kind::Slow,
    Kind::Late,
    Kind::Pause,
    Kind::Jump,
    Kind::Client,
];

/// Converts the entries of `without` that are faults. The other entries must be `operations`.
///
/// # Errors
///
/// Returns a message for the user if an entry is neither a fault nor an operation.
pub(crate) fn parse(entries: &[String], operations: &[&str]) -> Result<LeftOut, String> {
    let mut left_out = LeftOut::default();
    for entry in entries {
        let mut variants = Variant::ALL.into_iter();
        if let Some(kind) = FAULTS.into_iter().find(|kind| kind.word() == entry) {
            left_out.kinds.push(kind);
        } else if let Some(variant) = variants.find(|variant| variant.to_string() == *entry) {
            left_out.variants.push(variant);
        } else if !operations.contains(&entry.as_str()) {
            return Err(unknown_entry(entry, operations));
        }
    }

    // Without any variant, nothing remains of a kind. Schedulers then do not draw the kind at all.
    for kind in [Kind::Crash, Kind::Disk, Kind::Client] {
        let mut variants = Variant::ALL.iter().filter(|variant| variant.kind() == kind);
        if variants.all(|variant| left_out.variants.contains(variant)) {
            left_out.variants.retain(|variant| variant.kind() != kind);
            left_out.kinds.push(kind);
        }
    }

    // `crash` stands for all crashes, as `crash lose` stands for all losses of power.
    if left_out.kinds.contains(&Kind::Crash) {
        left_out.kinds.extend([Kind::CrashAt, Kind::Tear]);
    }
    left_out.kinds.sort_unstable();
    left_out.kinds.dedup();
    Ok(left_out)
}

/// Fails if `without` rules out one of the `optional` kinds, which the key `choices` lists.
pub(crate) fn check(left_out: &LeftOut, optional: &[Kind]) -> Result<(), String> {
    match optional
        .iter()
        .find(|kind| rules_out(left_out, **kind, optional))
    {
        Some(kind) => Err(format!(
            "`choices` has `{}`, but `without` rules out this choice; remove one entry",
            kind.word()
        )),
        None => Ok(()),
    }
}

/// Returns whether nothing remains of one of the `optional` kinds.
pub(crate) fn rules_out(left_out: &LeftOut, kind: Kind, optional: &[Kind]) -> bool {
    let is_tear_without_loss =
        kind == Kind::Tear && left_out.variants.contains(&Variant::Crash(Unsynced::Lost));
    let is_upgrade_without_crash = kind == Kind::Upgrade && !may_go_down(left_out, optional);

    left_out.kinds.contains(&kind) || is_tear_without_loss || is_upgrade_without_crash
}

/// Returns whether a schedule can stop a node, so that a restart has an effect. A server may end
/// after an error of its disk.
pub(crate) fn may_go_down(left_out: &LeftOut, optional: &[Kind]) -> bool {
    !left_out.kinds.contains(&Kind::Crash) || optional.contains(&Kind::Disk)
}

fn unknown_entry(entry: &str, operations: &[&str]) -> String {
    let kinds = FAULTS.iter().map(|kind| kind.word().to_owned());
    let mut names = Vec::from_iter(kinds.chain(Variant::ALL.iter().map(Variant::to_string)));
    names.extend(operations.iter().map(|name| (*name).to_owned()));

    format!(
        "invalid value `{entry}` in `without`: expected a fault or an operation, which is one of {}",
        names.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(entries: &[&str], optional: &[Kind]) -> Result<String, String> {
        let entries = Vec::from_iter(entries.iter().map(|entry| (*entry).to_owned()));
        let left_out = parse(&entries, &[])?;
        check(&left_out, optional)?;
        Ok(left_out.to_string())
    }

    #[test]
    fn entries_are_kinds_or_variants() {
        for (entries, expected) in [
            (&["crash lose", "timeout"][..], "timeout, crash lose"),
            (&["crash", "tear"], "crash, crash-at, tear"),
            (&["crash lose", "crash keep"], "crash, crash-at, tear"),
            (&["client", "disk full"], "client, disk full"),
        ] {
            assert_eq!(parsed(entries, &[]).unwrap(), expected);
        }
    }

    #[test]
    fn only_faults_can_be_turned_off() {
        for entry in ["restart", "heal", "tick", "call", "crash n1", ""] {
            let error = parsed(&[entry], &[]).unwrap_err();
            assert!(error.contains("one of reorder, drop, "), "{error}");
        }
    }

    #[test]
    fn an_optional_choice_that_is_turned_off_is_an_error() {
        for (entry, kind, is_error) in [
            ("jump", Kind::Jump, true),
            ("crash", Kind::CrashAt, true),
            ("crash", Kind::Upgrade, true),
            ("crash lose", Kind::Tear, true),
            ("crash lose", Kind::CrashAt, false),
            ("crash lose", Kind::Upgrade, false),
            ("client break", Kind::Client, false),
        ] {
            assert_eq!(parsed(&[entry], &[kind]).is_err(), is_error, "{kind:?}");
        }
    }
}

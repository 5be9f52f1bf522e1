//! The key `without` of a cluster file, which turns off faults.

use modelfuzz_adapter::schedule::{Kind, Unsynced};
use modelfuzz_adapter::{LeftOut, Variant};

/// The kinds of choice that are faults. The other kinds let the cluster work or repair it, except
/// for `duplicate`, which servers never get.
const FAULTS: [Kind; 12] = [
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
    Kind::Jump,
    Kind::Client,
];

/// Converts the entries of `without`. `optional` has the kinds of the key `choices`.
///
/// # Errors
///
/// Returns a message for the user if an entry is no fault, or if the entries contradict `optional`.
pub(crate) fn parse(entries: &[String], optional: &[Kind]) -> Result<LeftOut, String> {
    let mut left_out = LeftOut::default();
    for entry in entries {
        let mut variants = Variant::ALL.into_iter();
        if let Some(kind) = FAULTS.into_iter().find(|kind| kind.word() == entry) {
            left_out.kinds.push(kind);
        } else if let Some(variant) = variants.find(|variant| variant.to_string() == *entry) {
            left_out.variants.push(variant);
        } else {
            return Err(unknown_fault(entry));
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

    for &kind in optional {
        let is_tear_without_loss =
            kind == Kind::Tear && left_out.variants.contains(&Variant::Crash(Unsynced::Lost));
        let is_upgrade_without_crash = kind == Kind::Upgrade && !may_go_down(&left_out, optional);

        if left_out.kinds.contains(&kind) || is_tear_without_loss || is_upgrade_without_crash {
            return Err(format!(
                "`choices` has `{}`, but `without` rules out this choice; remove one entry",
                kind.word()
            ));
        }
    }
    Ok(left_out)
}

/// Returns whether a schedule can stop a node, so that a restart has an effect. A server may end
/// after an error of its disk.
pub(crate) fn may_go_down(left_out: &LeftOut, optional: &[Kind]) -> bool {
    !left_out.kinds.contains(&Kind::Crash) || optional.contains(&Kind::Disk)
}

fn unknown_fault(entry: &str) -> String {
    let kinds = FAULTS.iter().map(|kind| kind.word().to_owned());
    let names = Vec::from_iter(kinds.chain(Variant::ALL.iter().map(Variant::to_string)));
    format!(
        "invalid value `{entry}` in `without`: expected a fault, which is one of {}",
        names.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(entries: &[&str], optional: &[Kind]) -> Result<String, String> {
        let entries = Vec::from_iter(entries.iter().map(|entry| (*entry).to_owned()));
        parse(&entries, optional).map(|left_out| left_out.to_string())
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

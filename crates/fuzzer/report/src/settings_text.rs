//! The lines of a schedule file that describe its settings and checks.
//!
//! ```text
//! # defaults sync=never batch=1
//! configure batch=16
//! ```
//!
//! `configure` omits each setting's first value. Without the line, reordering the values would
//! silently change what the schedule runs.

use std::collections::BTreeMap;

use modelfuzz_core::Options;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::text::TextFormat;

/// Returns the words of the line, if the target has settings.
pub(crate) fn defaults(format: &TextFormat) -> Option<String> {
    let options = format.varying.iter();
    let words = Vec::from_iter(options.map(|it| format!("{}={}", it.name, it.values[0])));
    (!words.is_empty()).then(|| words.join(" "))
}

/// Returns the words of the `# pinned` line.
pub(crate) fn pinned(format: &TextFormat, options: &Options) -> Vec<String> {
    let pinned = format.varying.iter().filter(|it| !it.is_free(options));
    pinned
        .map(|it| format!("{}={}", it.name, options.extra_or(it.name, it.default)))
        .collect()
}

/// Splits words such as `sync=never` and `--sync=never`.
pub(crate) fn pairs(words: &[String]) -> BTreeMap<String, String> {
    let pairs = words
        .iter()
        .filter_map(|word| word.trim_start_matches('-').split_once('='));
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Splits the words of the `# checks` line, whose names may contain `=`.
pub(crate) fn checks(words: &[String]) -> BTreeMap<String, String> {
    let pairs = words.iter().filter_map(|word| word.rsplit_once('='));
    pairs
        .map(|(name, hash)| (name.to_owned(), hash.to_owned()))
        .collect()
}

/// Returns the choice that restores a file's settings, if the defaults have changed since. The error
/// has the values that cannot be restored.
pub(crate) fn restored(text: &str, format: &TextFormat) -> Option<Result<Choice, String>> {
    let recorded = text
        .lines()
        .find_map(|line| line.strip_prefix("# defaults "))?;
    let first = text.lines().find_map(crate::script_text::choice_in);
    let configured = first
        .and_then(|line| line.strip_prefix("configure"))
        .unwrap_or("");

    let mut changed = Vec::new();
    for word in recorded.split_whitespace() {
        if let Some((name, value)) = word.split_once('=')
            && format
                .varying
                .iter()
                .any(|it| it.name == name && it.values[0] != value)
            && !configured.contains(&format!(" {name}="))
        {
            changed.push(word);
        }
    }
    if changed.is_empty() {
        return None;
    }

    let changed = changed.join(" ");
    let parsed = format.parse(&format!("configure {changed}{configured}"));
    Some(parsed.map(|schedule| schedule.0[0]).map_err(|_| changed))
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::TargetOption;

    use super::*;
    use crate::ReproFile;

    fn format(sync: &'static [&'static str]) -> TextFormat {
        TextFormat {
            varying: vec![
                TargetOption::varying("sync", sync, ""),
                TargetOption::varying("batch", &["1", "16"], ""),
            ],
            ..TextFormat::default()
        }
    }

    #[test]
    fn a_schedule_keeps_its_settings_when_their_order_changes() {
        let (then, now) = (format(&["never", "always"]), format(&["always", "never"]));

        for (schedule, expected) in [
            ("heal", "configure sync=never\nheal"),
            ("configure batch=16", "configure sync=never batch=16"),
            ("configure sync=always", "configure"),
        ] {
            let mut file = ReproFile::default().with_schedule(then.parse(schedule).unwrap());
            file.text_format = then.clone();

            let read = ReproFile::parse(&file.text(), &now).unwrap();
            assert_eq!(now.show_schedule(&read.schedule), expected);

            let without = ReproFile::parse(&file.text(), &format(&["always", "often"]));
            assert_eq!(without.is_err(), expected.contains("never"));
        }
    }
}

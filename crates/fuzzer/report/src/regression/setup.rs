//! Compares the setup in which a failure was recorded with the current one.
//!
//! A schedule that passes with another setting, without its check, or on an unchanged system says nothing
//! about the bug.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::schedule::{Configuration, Schedule};
use modelfuzz_core::{ApiSpec, Options, Profile};
use modelfuzz_tla::hash::stable64;

use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::runner::Runner;

/// What a file says about the setup of its failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedSetup {
    /// The number of nodes, as text.
    pub nodes: Option<String>,
    /// The options that differed from the defaults, without their dashes.
    pub options: BTreeMap<String, String>,
    /// The value of each setting, or `None` if the schedule chose it.
    pub settings: BTreeMap<String, Option<String>>,
    /// The [`check_hashes`] of the checks that took part in the failure.
    pub checks: BTreeMap<String, String>,
    /// Whether the programs, their arguments and files, and the specs are known to be the recorded ones.
    pub has_same_system: bool,
    /// Whether the programs and scripts that make requests or run tests have changed.
    pub has_other_clients: bool,
}

/// Hashes the [definitions](Profile::definitions) of a target's checks, and that of its `api` check. The
/// text of a spec is not included, because the bug may be in the spec.
pub fn check_hashes(profile: &Profile) -> BTreeMap<String, String> {
    let mut definitions = profile.definitions.clone();

    if let Some(api) = &profile.api {
        let spec = match &api.spec {
            ApiSpec::BuiltIn(name) => name.as_str(),
            // The directory differs between machines.
            ApiSpec::Files(files) => files.root.rsplit_once('/').map_or(&*files.root, |it| it.1),
            other => unreachable!("unknown kind of API spec: {other:?}"),
        };
        definitions.insert("api".to_owned(), format!("{spec} {:?}", api.consistency));

        for name in profile.operations.iter().map(|it| &*it.name) {
            let uses = [&api.unchecked, &api.linearizable].map(|names| names.contains(name));
            *definitions.entry(format!("operation/{name}")).or_default() += &format!("{uses:?}");
        }
    }

    for text in definitions.values_mut() {
        *text = format!("{:08x}", stable64(text.as_bytes()) as u32);
    }
    definitions
}

/// Returns whether the definition with this key takes part in a failure that involves these operations.
pub fn is_involved(key: &str, signature: &Signature, operations: &BTreeSet<String>) -> bool {
    match key.split_once('/') {
        Some(("operation", name)) => signature.is_about_history() && operations.contains(name),
        Some((_, name)) => signature.detail.contains(&format!("`{name}`")),
        None => key == Profile::CLUSTER_FILE || signature.is_about_history(),
    }
}

impl RecordedSetup {
    /// Describes a difference that could hide the failure of this schedule, if there is one.
    pub(super) fn change(&self, runner: &Runner<'_>, schedule: &Schedule) -> Option<String> {
        let option = self.changed_option(runner);
        let (change, help) = if let Some(change) =
            option.or_else(|| self.changed_setting(runner, schedule))
        {
            (
                change,
                "undo that change, or accept it by removing the file",
            )
        } else if self.has_same_system {
            (
                "the programs, their arguments and files, and the specs have not changed"
                    .to_owned(),
                "undo your change to the cluster file or the clients, or remove the file if the setup was to blame",
            )
        } else {
            (
                self.changed_check(runner.execution().profile())?,
                "undo that change, or accept it by removing the file's `# checks` line",
            )
        };

        Some(format!(
            "unknown: the recorded failure does not occur, but {change}\nhelp: {help}"
        ))
    }

    fn changed_option(&self, runner: &Runner<'_>) -> Option<String> {
        let nodes = runner.execution().nodes().to_string();
        if let Some(then) = self.nodes.as_ref().filter(|then| **then != nodes) {
            return Some(format!(
                "the number of nodes was {then}, and is now {nodes}"
            ));
        }

        let defaults = runner.target().defaults();
        for option in runner.target().description().options {
            let default = defaults.extra_or(option.name, option.default);
            let then = self
                .options
                .get(option.name)
                .map_or(default, String::as_str);
            let now = runner.options().extra_or(option.name, option.default);

            // The other options may name the code that a fix replaces, but must not be forgotten.
            let is_compared = option.schedule_may_set || option.weakens_checks || now == default;
            if is_compared && !option.is_filter && option.values.is_empty() && then != now {
                return Some(format!(
                    "`--{}` was {then:?}, and is now {now:?}",
                    option.name
                ));
            }
        }
        None
    }

    fn changed_setting(&self, runner: &Runner<'_>, schedule: &Schedule) -> Option<String> {
        let varying = &runner.execution().text_format().varying;

        for (name, pinned) in &self.settings {
            let Some(index) = varying.iter().position(|option| option.name == name) else {
                return Some(format!("the setting `{name}` no longer exists"));
            };

            let option = varying[index];
            let chosen =
                option.values[Configuration::of(&schedule.0).get(index) % option.values.len()];
            let then = pinned.as_deref().unwrap_or(chosen);
            let now = match runner.options().extra_or(name, option.default) {
                Options::ANY => chosen,
                pinned => pinned,
            };

            if then != now {
                return Some(format!(
                    "the setting `{name}` was {then:?}, and is now {now:?}"
                ));
            }
        }
        None
    }

    fn changed_check(&self, profile: &Profile) -> Option<String> {
        let now = check_hashes(profile);
        let mut changed = self.checks.clone();
        changed.retain(|key, hash| now.get(key) != Some(hash));

        if changed.contains_key(Profile::CLUSTER_FILE) {
            return Some("the cluster file has changed as well as the system".to_owned());
        }
        if self.has_other_clients && !self.checks.is_empty() {
            return Some("the clients' files have changed as well as the system".to_owned());
        }
        let key = changed.keys().next()?;
        if now.contains_key(Profile::CLUSTER_FILE)
            && !self.checks.contains_key(Profile::CLUSTER_FILE)
        {
            return Some(
                "an earlier version of modelfuzz recorded too little of the cluster file to tell whether a change \
                 to it hides the failure"
                    .to_owned(),
            );
        }
        Some(format!("the check `{key}` was changed or removed"))
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::{Api, SpecFiles};

    use super::*;

    #[test]
    fn an_api_spec_is_identified_by_its_module() {
        let hashes = |root: &str, text: &str| {
            let files =
                SpecFiles::from_files(vec![(root.into(), text.into())], root, String::new());
            check_hashes(&Profile {
                api: Some(Api::new(ApiSpec::Files(files))),
                ..Profile::default()
            })
        };

        assert_eq!(hashes("a/Strong.tla", "old"), hashes("b/Strong.tla", "new"));
        assert_ne!(hashes("Strong.tla", "old"), hashes("Weak.tla", "old"));
    }
}

//! Applies the `# nodes` and `# options` lines of a schedule in a corpus.
//!
//! The user has not named the file, so it may configure the system and add checks, but never turn one off. As for a single
//! file, an option on the command line takes precedence.

use modelfuzz_core::oracle::Selection;
use modelfuzz_core::{Options, Target};
use modelfuzz_report::{ReproFile, printable};

use crate::Settings;

/// The options that a schedule does not need. Without them, it makes the same choices and gets at least the same checks.
const UNNEEDED: [&str; 7] = [
    "compare-evaluators",
    "coverage",
    "max-choices",
    "max-matching-states",
    "no-model",
    "symmetry",
    "view",
];

/// Returns the options for a file with this header, or says why it cannot have them. A size that the target lists is left
/// in [`ReproFile::nodes`], for the schedule to choose.
pub fn apply(
    target: &dyn Target,
    settings: &Settings,
    head: &mut ReproFile,
) -> Result<Options, String> {
    if let Some(name) = head.target.as_ref().filter(|it| *it != target.name()) {
        return Err(format!(
            "was recorded for the target {}; move it, or correct its `# target` line",
            printable(name)
        ));
    }

    let given = settings.to_args(target);
    let is_given = |name: &str| given.iter().any(|it| split(it).0 == name);

    let mut options = settings.options.clone();
    for word in &head.options {
        match split(word) {
            (name, _) if is_given(name) || UNNEEDED.contains(&name) => {}
            ("nodes", count) => _ = head.nodes.get_or_insert_with(|| count.to_owned()),
            (name, value) if set(target, &mut options, name, value) => {}
            _ => {
                return Err(format!(
                    "needs `{}`, which a corpus may not set; use that value for the whole corpus, or \
                     remove it from the file",
                    printable(word)
                ));
            }
        }
    }

    let nodes = head.node_count().map_err(|it| format!("has an {it}"))?;
    let Some(nodes) = nodes.filter(|_| !is_given("nodes")) else {
        return Ok(options);
    };

    let profile = target.profile(&options).ok();
    match profile.and_then(|it| it.fixed_nodes) {
        Some(fixed) if fixed != nodes => {
            return Err(format!(
                "needs {nodes} nodes, but the cluster file sets `nodes = {fixed}`; move it to another corpus"
            ));
        }
        None if !options.sizes().contains(&nodes) => {
            (options.nodes, options.sizes) = (nodes, Vec::new());
        }
        _ => {}
    }
    Ok(options)
}

/// Splits `--name=value`. A switch has the value `on`.
fn split(word: &str) -> (&str, &str) {
    let word = word.trim_start_matches("--");
    word.split_once('=').unwrap_or((word, "on"))
}

/// Applies an option, and returns whether a corpus may do so.
fn set(target: &dyn Target, options: &mut Options, name: &str, value: &str) -> bool {
    if name == "oracles" {
        let recorded = value.parse::<Selection>();
        let all = recorded.map(|it| it.iter().fold(options.oracles, Selection::with));
        return all.map(|all| options.oracles = all).is_ok();
    }

    if name == "invariant" {
        options.invariant = Some(value.to_owned());
        return true;
    }

    let declared = target.description().options;
    let Some(option) = declared.iter().find(|it| it.name == name) else {
        return false;
    };
    if option.is_filter || options.extra_or(name, option.default) == value {
        return true;
    }

    let may_set = option.schedule_may_set && !option.weakens_checks;
    if may_set {
        options.extra.insert(name.to_owned(), value.to_owned());
    }
    may_set
}

//! Decides which statics belong to the nodes.

use std::collections::BTreeSet;
use std::hint::black_box;

use modelfuzz_core::statics::{Class, LOGGER, Owners, Static, USED};

use super::symbols::Program;

/// The crates that serve the whole process: loggers, runtimes, interners, and those that track threads or cache facts about the
/// machine. Our own crates are among them, as is whatever they use while nodes run.
const SHARED_CRATES: [&str; 31] = [
    "ahash",
    "alloc",
    "arc_swap",
    "backtrace",
    "core",
    "crossbeam_epoch",
    "fastrand",
    "foldhash",
    "getrandom",
    "internment",
    "libfuzzer_sys",
    "log",
    "memchr",
    "mio",
    "panic_unwind",
    "parking_lot_core",
    "rand",
    "rayon_core",
    "regex_automata",
    "sharded_slab",
    "signal_hook_registry",
    "slog_scope",
    "std",
    "std_detect",
    "string_cache",
    "thread_local",
    "tokio",
    "tracing",
    "tracing_core",
    "tracing_subscriber",
    "ustr",
];

/// The statics that change when the process gets a logger.
const LOGGER_STATICS: [&str; 3] = [
    "log::STATE",
    "log::LOGGER",
    "tracing_core::dispatcher::GLOBAL_INIT",
];

/// The names of the statics that macros of the shared crates put into other crates.
const SHARED_NAMES: [&str; 3] = ["__CALLSITE", "CALLSITE", "MODELFUZZ_"];

/// Returns the statics to look after, as the process is now.
pub(super) fn select(program: &Program, owners: Owners) -> Result<Vec<Static>, String> {
    let unreadable = |error| format!("could not read the statics of this program: {error}");
    let before = program.values().map_err(unreadable)?;
    let blocks = black_box(Vec::from_iter(
        (4..26).map(|bits| Vec::<u8>::with_capacity(1 << bits)),
    ));
    let after = program.values().map_err(unreadable)?;
    drop(blocks);

    let mut rules = Rules {
        test_crates: owners.test_crates.iter().copied().map(crate_of).collect(),
        allocators: BTreeSet::new(),
        modules_with_thread_locals: program
            .thread_locals
            .iter()
            .map(|it| module_of(it))
            .collect(),
        owners: &owners,
    };
    rules.test_crates.insert(&program.main_crate);
    for (symbol, (before, after)) in program.statics.iter().zip(before.iter().zip(&after)) {
        if before != after && !rules.test_crates.contains(crate_of(&symbol.name)) {
            rules.allocators.insert(module_of(&symbol.name));
        }
    }

    // A misspelled name would silently have no effect.
    let mut named = owners.private.iter().chain(&owners.shared);
    if let Some(path) = named.find(|path| !program.statics.iter().any(|it| is_in(&it.name, path))) {
        return Err(format!(
            "the simulation names `{path}`, but the program has no such static that can change\n\
             help: give the whole path, starting with the name of its crate"
        ));
    }

    let statics = program.statics.iter().zip(&after);
    Ok(Vec::from_iter(statics.filter_map(|(symbol, value)| {
        Some(Static {
            class: rules.class(&symbol.name, *value != symbol.initial)?,
            name: symbol.name.clone(),
            address: symbol.address,
            initial: symbol.initial.clone(),
        })
    })))
}

struct Rules<'a> {
    owners: &'a Owners,
    test_crates: BTreeSet<&'a str>,
    /// The modules whose statics change when the program allocates memory.
    allocators: BTreeSet<&'a str>,
    modules_with_thread_locals: BTreeSet<&'a str>,
}

impl Rules<'_> {
    /// Returns `None` for a static that belongs to the process. It `is_used` if it has changed since the program began.
    fn class(&self, path: &str, is_used: bool) -> Option<Class> {
        let (package, name) = (crate_of(path), path.rsplit("::").next().unwrap_or(path));
        if LOGGER_STATICS.contains(&path) {
            return Some(Class::Watched(LOGGER));
        }
        if SHARED_CRATES.contains(&package)
            || package == "modelfuzz"
            || package.starts_with("modelfuzz_") && !self.test_crates.contains(package)
            || SHARED_NAMES.iter().any(|it| name.starts_with(it))
            || self.allocators.contains(module_of(path))
        {
            return None;
        }

        // The more specific declaration wins.
        let [shared, private] = [&self.owners.shared, &self.owners.private]
            .map(|paths| (paths.iter().filter(|it| is_in(path, it)).map(|it| it.len())).max());
        let (is_private, is_test) = (private > shared, self.test_crates.contains(package));

        if shared > private || is_used && is_test && !is_private {
            None
        } else if is_used {
            Some(Class::Watched(USED))
        } else if is_private {
            Some(Class::Declared)
        } else if is_test {
            Some(Class::Doubtful)
        } else if self.modules_with_thread_locals.contains(module_of(path)) {
            Some(Class::Watched(
                "its module also has thread-local variables, which all nodes share",
            ))
        } else {
            Some(Class::Private)
        }
    }
}

/// The path of a static in a method starts with its type, as in `<a::B as c::D>::method::NAME`.
fn without_bracket(path: &str) -> &str {
    path.trim_start_matches(['<', '&'])
}

fn crate_of(path: &str) -> &str {
    let path = without_bracket(path);
    path.split_once("::").map_or(path, |it| it.0)
}

/// Returns the outermost module. Names cannot tell a deeper one from a function.
fn module_of(path: &str) -> &str {
    let path = without_bracket(path);
    let mut separators = path.match_indices("::").map(|(at, _)| at);

    // `thread_local!` nests its statics in a constant, whose name is in capitals.
    match (separators.next(), separators.next()) {
        (Some(first), Some(second)) if !path[first + 2..].starts_with(char::is_uppercase) => {
            &path[..second]
        }
        _ => crate_of(path),
    }
}

/// Returns whether a path is that of an item, or of something inside it.
fn is_in(path: &str, item: &str) -> bool {
    let rest = without_bracket(path).strip_prefix(without_bracket(item));
    rest.is_some_and(|rest| !rest.starts_with(|it: char| it.is_alphanumeric() || it == '_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_static_belongs_to_the_nodes_unless_there_is_a_reason() {
        let rules = Rules {
            owners: &Owners {
                shared: vec!["store::names", "suite::SEEN"],
                private: vec!["store::names::LOCAL", "suite::CACHE", "pool::ids::NEXT"],
                ..Owners::default()
            },
            test_crates: ["suite"].into(),
            allocators: ["bump"].into(),
            modules_with_thread_locals: ["pool::ids::ID::{{constant}}::VAL", "flat::ID::VAL"]
                .map(module_of)
                .into(),
        };
        let class = |path, is_used| match rules.class(path, is_used) {
            None | Some(Class::Shared) => "shared",
            Some(Class::Private | Class::Declared) => "private",
            Some(Class::Doubtful) => "doubtful",
            Some(Class::Watched(_)) => "watched",
        };

        for (path, unused, used) in [
            ("store::CACHE", "private", "watched"),
            (
                "<store::TABLE as core::ops::Deref>::deref::LAZY",
                "private",
                "watched",
            ),
            ("store::names::ALL", "shared", "shared"),
            ("store::names_seen", "private", "watched"),
            ("store::names::LOCAL", "private", "watched"),
            ("store::get::__CALLSITE", "shared", "shared"),
            ("suite::COUNT", "doubtful", "shared"),
            ("suite::SEEN", "shared", "shared"),
            ("suite::CACHE", "private", "watched"),
            ("pool::ids::FREE", "watched", "watched"),
            ("pool::ids::NEXT", "private", "watched"),
            ("pool::other::NEXT", "private", "watched"),
            ("flat::NEXT", "watched", "watched"),
            ("bump::LARGE", "shared", "shared"),
            ("log::MAX_LOG_LEVEL_FILTER", "shared", "shared"),
            ("log::STATE", "watched", "watched"),
            ("modelfuzz_core::statics::TABLE", "shared", "shared"),
        ] {
            assert_eq!(
                [class(path, false), class(path, true)],
                [unused, used],
                "{path}"
            );
        }
    }
}

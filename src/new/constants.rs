//! Selects values for the constants of a spec.
//!
//! With a configuration for TLC, the values stay as they are, except for the names of nodes: events call the nodes `n1`,
//! `n2` and so on. Without a configuration, the values are guessed.

use std::collections::BTreeSet;

use modelfuzz_tla::ast::{Ident, Module, Unit};
use modelfuzz_tla::cfg::{Config, Constant, ConstantKind};
use modelfuzz_tla::{Spec, pretty};

/// Common names for the set of nodes, in lower case. If a spec has several of them, the first one in this list counts.
const NODE_SETS: [&str; 14] = [
    "server",
    "servers",
    "node",
    "nodes",
    "replica",
    "replicas",
    "proc",
    "procs",
    "process",
    "processes",
    "rm",
    "acceptor",
    "participants",
    "host",
];

/// The possible numbers of nodes in a cluster.
const NODES: std::ops::RangeInclusive<usize> = 1..=16;

/// The minimum number of nodes, unless the configuration already calls its nodes `n1`, `n2` and so on.
///
/// Configurations for model checking often have only two nodes, because each node multiplies the number of states. Some
/// bugs need three nodes, and fuzzing with three is hardly slower.
const DEFAULT_NODES: u8 = 3;

/// The constants of a spec and their values for fuzzing.
#[derive(Debug)]
pub struct Constants {
    /// The constant or the operator that is the set of nodes, if there is one.
    pub nodes: Option<String>,
    /// Whether the nodes are the numbers 1, 2 and so on, as in `Node == 1..N`.
    pub integer_nodes: bool,
    pub node_count: u8,
    /// The lines of the configuration, such as `Server = {n1, n2}` and `Max <- MyMax`.
    pub lines: Vec<String>,
    /// The constants whose values are guesses.
    pub guessed: Vec<String>,
}

impl Constants {
    /// Copies the constants from a configuration for TLC and renames the nodes to `n1`, `n2` and so on.
    ///
    /// If the configuration uses these names already, nothing changes, because its author has decided which node is which.
    pub fn from_config(config: &Config, modules: &[Module]) -> Constants {
        let integers = integer_nodes(modules);
        let sets = config
            .assignments
            .iter()
            .filter(|one| one.module.is_none() && one.args.is_empty());
        let nodes: Vec<(&str, Vec<String>)> = sets
            .filter_map(|one| Some((&*one.name.name, node_names(&one.value)?)))
            .collect();
        let named = NODE_SETS
            .iter()
            .find_map(|known| nodes.iter().find(|(name, _)| name.to_lowercase() == *known));
        let chosen = named.or(nodes
            .first()
            .filter(|_| nodes.len() == 1 && integers.is_none()));
        let numbered = numbered_nodes(config).filter(|numbered| {
            chosen.is_none_or(|(_, names)| names.iter().any(|name| numbered.contains(name)))
        });
        let node_count = match (&numbered, chosen) {
            (Some(numbered), _) => count_of(numbered.len()),
            (None, Some((_, names))) => count_of(names.len()).max(DEFAULT_NODES),
            (None, None) => DEFAULT_NODES,
        };
        let renamed = chosen
            .filter(|_| numbered.is_none())
            .map_or(&[][..], |(_, names)| names);
        let name = chosen.map(|(name, _)| *name);
        let text = |kind: &ConstantKind| text(kind, renamed);
        let assigned = config.assignments.iter().map(|one| {
            let is_nodes = name == Some(&*one.name.name);
            let value = if is_nodes && numbered.is_none() {
                node_set(node_count)
            } else {
                text(&one.value.kind)
            };
            let args: Vec<String> = one.args.iter().map(|arg| text(&arg.kind)).collect();
            let args = if args.is_empty() {
                String::new()
            } else {
                format!("({})", args.join(", "))
            };
            format!(
                "{}{args} = {}{value}",
                one.name.name,
                within(one.module.as_ref())
            )
        });
        let substituted = config.substitutions.iter().map(|one| {
            format!(
                "{} <- {}{}",
                one.name.name,
                within(one.module.as_ref()),
                one.replacement.name
            )
        });
        let lines = assigned.chain(substituted).collect();
        Constants {
            nodes: name.or(integers).map(str::to_owned),
            integer_nodes: name.is_none() && integers.is_some(),
            node_count,
            lines,
            guessed: Vec::new(),
        }
    }

    /// Guesses the values of all constants from their names and from the text of the modules.
    pub fn guess(modules: &[Module], texts: &[&str]) -> Constants {
        let (names, integers) = (declared(modules), integer_nodes(modules));
        let nodes = NODE_SETS
            .iter()
            .find_map(|known| names.iter().find(|name| name.to_lowercase() == *known))
            .copied();
        let line = |name: &&str| match Usage::find(name, texts) {
            _ if Some(*name) == nodes => format!("{name} = {}", node_set(DEFAULT_NODES)),
            Usage::Number => format!("{name} = 3"),
            Usage::Set => format!("{name} = {{1, 2, 3}}"),
            Usage::Other => format!("{name} = {name}"),
        };
        Constants {
            nodes: nodes.or(integers).map(str::to_owned),
            integer_nodes: nodes.is_none() && integers.is_some(),
            node_count: DEFAULT_NODES,
            lines: names.iter().map(line).collect(),
            guessed: names
                .iter()
                .filter(|name| Some(**name) != nodes)
                .map(|name| (*name).to_owned())
                .collect(),
        }
    }

    /// Returns the constant that is the set of all nodes, unless another constant names a node.
    ///
    /// For example, `Quorum = {{n1, n2}, {n1, n3}, {n2, n3}}` is wrong for five nodes.
    pub fn resizable_nodes(&self) -> Option<String> {
        let constant = self.nodes.as_ref()?;
        let all_nodes = format!("{constant} = {}", node_set(self.node_count));
        if !self.lines.contains(&all_nodes) {
            return None;
        }

        let names: Vec<String> = NODES.map(|node| format!("n{node}")).collect();
        for line in self.lines.iter().filter(|line| **line != all_nodes) {
            let mut words = line.split(|c: char| !c.is_alphanumeric());
            if words.any(|word| names.iter().any(|name| name == word)) {
                return None;
            }
        }
        Some(constant.clone())
    }

    /// Counts the nodes if they are integers, because their number depends on the values of the constants.
    pub fn count_integer_nodes(&mut self, spec: &Spec) {
        let set = self
            .nodes
            .as_ref()
            .filter(|_| self.integer_nodes)
            .and_then(|name| spec.constant(name));
        let set = set.and_then(|set| set.enumerate(*NODES.end()).ok());
        if let Some(set) = set.filter(|set| !set.is_empty()) {
            self.node_count = count_of(set.len());
        }
    }
}

/// Returns the operator that defines the nodes as integers, such as `Node == 1..N`.
fn integer_nodes(modules: &[Module]) -> Option<&str> {
    let units = modules
        .iter()
        .filter(|module| !module.standard)
        .flat_map(|module| &module.units);
    let intervals = units.filter_map(|unit| match unit {
        Unit::Operator(definition) if pretty::expression(&definition.body).starts_with("1..") => {
            Some(definition)
        }
        _ => None,
    });
    let names: Vec<&str> = intervals
        .filter(|one| one.params.is_empty())
        .map(|one| &*one.name.name)
        .collect();
    NODE_SETS
        .iter()
        .find_map(|known| names.iter().find(|name| name.to_lowercase() == *known))
        .copied()
}

/// Returns the prefix `[Module] ` of a value that applies only to one module.
fn within(module: Option<&Ident>) -> String {
    module.map_or(String::new(), |module| format!("[{}] ", module.name))
}

/// Returns the names of the elements if a value can be the set of nodes: a set of model values or strings.
fn node_names(value: &Constant) -> Option<Vec<String>> {
    let ConstantKind::Set(elements) = &value.kind else {
        return None;
    };
    let named = |element: &Constant| {
        matches!(
            element.kind,
            ConstantKind::ModelValue(_) | ConstantKind::String(_)
        )
    };
    let names = || {
        elements
            .iter()
            .map(|element| text(&element.kind, &[]))
            .collect()
    };
    (NODES.contains(&elements.len()) && elements.iter().all(named)).then(names)
}

/// Returns the nodes of a configuration that calls them `n1`, `n2` and so on, without a gap.
fn numbered_nodes(config: &Config) -> Option<BTreeSet<String>> {
    let mut values = BTreeSet::new();
    config
        .assignments
        .iter()
        .for_each(|one| model_values(&one.value.kind, &mut values));
    let numbered: BTreeSet<String> = NODES
        .map(|node| format!("n{node}"))
        .take_while(|name| values.contains(name))
        .collect();
    let has_gap = NODES
        .map(|node| format!("n{node}"))
        .any(|name| values.contains(&name) && !numbered.contains(&name));
    (!numbered.is_empty() && !has_gap).then_some(numbered)
}

fn model_values(kind: &ConstantKind, values: &mut BTreeSet<String>) {
    match kind {
        ConstantKind::ModelValue(name) => _ = values.insert(name.to_string()),
        ConstantKind::Set(elements) => elements
            .iter()
            .for_each(|element| model_values(&element.kind, values)),
        _ => {}
    }
}

fn count_of(count: usize) -> u8 {
    u8::try_from(count).unwrap_or(DEFAULT_NODES)
}

fn node_set(count: u8) -> String {
    let names: Vec<String> = (1..=count).map(|node| format!("n{node}")).collect();
    format!("{{{}}}", names.join(", "))
}

/// Formats a value for a configuration. The names in `renamed` become `n1`, `n2` and so on.
fn text(kind: &ConstantKind, renamed: &[String]) -> String {
    let plain = match kind {
        ConstantKind::Number(number) => number.to_string(),
        ConstantKind::String(text) => {
            format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
        }
        ConstantKind::Bool(true) => "TRUE".to_owned(),
        ConstantKind::Bool(false) => "FALSE".to_owned(),
        ConstantKind::ModelValue(name) => name.to_string(),
        ConstantKind::Set(elements) => {
            let elements: Vec<String> = elements
                .iter()
                .map(|element| text(&element.kind, renamed))
                .collect();
            format!("{{{}}}", elements.join(", "))
        }
    };
    renamed
        .iter()
        .position(|name| *name == plain)
        .map_or(plain, |place| format!("n{}", place + 1))
}

/// Returns the constants that modules declare, except operators with parameters.
fn declared(modules: &[Module]) -> Vec<&str> {
    let units = modules
        .iter()
        .filter(|module| !module.standard)
        .flat_map(|module| &module.units);
    let constants = units.filter_map(|unit| match unit {
        Unit::Constants(constants) => Some(constants),
        _ => None,
    });
    constants
        .flatten()
        .filter(|one| one.arity == 0)
        .map(|one| &*one.name.name)
        .collect()
}

/// The probable type of a constant, by the operators next to its name in the spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Usage {
    /// A number, as in `x < C`.
    Number,
    /// A set, as in `x \in C`.
    Set,
    Other,
}

const BEFORE_NUMBERS: [&str; 11] = [
    "..", "<", ">", "<=", ">=", "=<", "\\leq", "\\geq", "+", "-", "*",
];
const BEFORE_SETS: [&str; 6] = ["\\in", "\\notin", "SUBSET", "->", "\\cup", "\\X"];
const AFTER_SETS: [&str; 5] = ["->", "\\cup", "\\X", "\\", ":"];

impl Usage {
    /// Finds out how the text of a spec uses a constant. The result can be wrong, because comments count, too.
    fn find(name: &str, texts: &[&str]) -> Usage {
        let all: Vec<(&str, &str)> = texts
            .iter()
            .flat_map(|text| neighbours(name, text))
            .collect();
        let is_number = |(before, after): &(&str, &str)| {
            BEFORE_NUMBERS.contains(before) || (BEFORE_NUMBERS.contains(after) && *after != "-")
        };
        let is_set = |(before, after): &(&str, &str)| {
            BEFORE_SETS.contains(before) || AFTER_SETS.contains(after)
        };
        match (all.iter().any(is_set), all.iter().any(is_number)) {
            (true, _) => Usage::Set,
            (_, true) => Usage::Number,
            _ => Usage::Other,
        }
    }
}

/// Returns the operators before and after each occurrence of a name.
fn neighbours<'a>(name: &'a str, text: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(name).filter_map(move |(at, _)| {
        let (before, after) = (text.get(..at)?, text.get(at + name.len()..)?);
        (!before.ends_with(is_word) && !after.starts_with(is_word))
            .then(|| (last_of(before), first_of(after)))
    })
}

fn is_symbol(c: char) -> bool {
    "<>=.+-*:\\".contains(c)
}

/// Returns the operator or the word at the end of a text.
fn last_of(text: &str) -> &str {
    let text = text.trim_end();
    let symbols = text.trim_end_matches(is_symbol);
    if symbols.len() < text.len() {
        return text.get(symbols.len()..).unwrap_or_default();
    }
    let word = text.trim_end_matches(char::is_alphanumeric);
    let start = if word.ends_with('\\') {
        word.len() - 1
    } else {
        word.len()
    };
    text.get(start..).unwrap_or_default()
}

/// Returns the operator at the start of a text.
fn first_of(text: &str) -> &str {
    let text = text.trim_start();
    let rest = text.trim_start_matches(is_symbol);
    let symbols = text.get(..text.len() - rest.len()).unwrap_or_default();
    match symbols.ends_with('\\') {
        true => {
            let word = rest.trim_start_matches(char::is_alphanumeric);
            text.get(..text.len() - word.len()).unwrap_or_default()
        }
        false => symbols,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use modelfuzz_tla::parse_config;
    use modelfuzz_tla::source::SourceMap;

    #[test]
    fn the_number_of_nodes_can_change_only_if_one_constant_names_nodes() {
        for (lines, expected) in [
            (["Node = {n1, n2, n3}", "Max = 3"], Some("Node")),
            (["Node = {n1, n2, n3}", "Quorum = {{n1, n2}}"], None),
            (["Node <- Numbers", "Max = 3"], None),
        ] {
            let constants = Constants {
                nodes: Some("Node".to_owned()),
                integer_nodes: false,
                node_count: 3,
                lines: lines.map(str::to_owned).to_vec(),
                guessed: Vec::new(),
            };
            assert_eq!(constants.resizable_nodes().as_deref(), expected);
        }
    }

    fn configured_lines(config: &str) -> (Option<String>, u8, Vec<String>) {
        let mut sources = SourceMap::default();
        let file = sources.add("A.cfg".as_ref(), config.to_owned());
        let constants = Constants::from_config(&parse_config(file, config).unwrap(), &[]);
        (constants.nodes, constants.node_count, constants.lines)
    }

    #[test]
    fn nodes_are_renamed_to_the_names_in_events() {
        let (nodes, count, lines) =
            configured_lines("CONSTANTS Value = {a, b} Server = {s1, s2} Max = 3 Nil = Nil F <- G");
        assert_eq!((nodes.as_deref(), count), (Some("Server"), 3));
        assert_eq!(
            lines,
            [
                "Value = {a, b}",
                "Server = {n1, n2, n3}",
                "Max = 3",
                "Nil = Nil",
                "F <- G"
            ]
        );
    }

    #[test]
    fn numbered_nodes_keep_their_roles() {
        let (nodes, count, lines) =
            configured_lines("CONSTANTS Server = n1 Client = {n2, n3} None = none");
        assert_eq!((nodes.as_deref(), count), (Some("Client"), 3));
        assert_eq!(lines, ["Server = n1", "Client = {n2, n3}", "None = none"]);
    }

    #[test]
    fn nodes_are_renamed_in_all_constants() {
        let (_, count, lines) = configured_lines(
            "CONSTANTS Server = {s1, s2, s3} Primary = s2 Others = {s1, s3} Nil = s",
        );
        assert_eq!(
            (count, lines[1].as_str(), lines[2].as_str()),
            (3, "Primary = n2", "Others = {n1, n3}")
        );
        assert_eq!(lines[3], "Nil = s");
        assert_eq!(
            configured_lines("CONSTANTS n1 = n1 Proc = {a, b, c}").2[1],
            "Proc = {n1, n2, n3}"
        );
        let (_, count, lines) = configured_lines("CONSTANTS Proc = {n2, n1, n7} Last = n7");
        assert_eq!((count, lines[1].as_str()), (3, "Last = n3"));
    }

    #[test]
    fn the_only_set_of_names_holds_the_nodes() {
        assert_eq!(
            configured_lines("CONSTANT Peers = {\"x\"}").0.as_deref(),
            Some("Peers")
        );
        assert_eq!(configured_lines("CONSTANTS A = {a} B = {b}").0, None);
        assert_eq!(configured_lines("CONSTANT Numbers = {1, 2}").0, None);
    }

    #[test]
    fn operators_reveal_the_type_of_a_constant() {
        let uses = |text: &str| Usage::find("C", &[text]);
        assert_eq!(uses(r"\E i \in C : P(i)"), Usage::Set);
        assert_eq!(uses(r"f \in [C -> Nat]"), Usage::Set);
        assert_eq!(uses(r"A == C \cup {x}"), Usage::Set);
        assert_eq!(uses("x < C"), Usage::Number);
        assert_eq!(uses("1..C"), Usage::Number);
        assert_eq!(uses(r"C \leq x"), Usage::Number);
        assert_eq!(uses("v = C /\\ CC < 3 /\\ \\in CD"), Usage::Other);
        assert_eq!(uses("CONSTANTS C"), Usage::Other);
    }
}

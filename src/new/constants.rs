//! Selects values for the constants of a spec.
//!
//! With a configuration for TLC, the values stay as they are, except for the names of nodes: events
//! call the nodes `n1`, `n2` and so on. Without a configuration, the values are guessed.

use std::collections::BTreeSet;

use modelfuzz_tla::ast::{Ident, Module, Unit};
use modelfuzz_tla::cfg::{Assignment, Config, Constant, ConstantKind};
use modelfuzz_tla::{Spec, pretty};

use super::names::is_word_char;

/// Common names for the set of nodes, in lower case. If a spec has several of them, the first one
/// in this list counts.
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

/// The minimum number of nodes, unless the configuration already calls its nodes `n1`, `n2` and so
/// on.
///
/// Configurations for model checking often have only two nodes, because each node multiplies the
/// number of states. Some bugs need three nodes, and fuzzing with three is hardly slower.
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
    /// Copies the constants from a configuration for TLC and renames the nodes to `n1`, `n2` and so
    /// on.
    ///
    /// If the configuration uses these names already, nothing changes, because its author has
    /// decided which node is which.
    pub fn from_config(config: &Config, modules: &[Module]) -> Constants {
        let integers = integer_nodes(modules);
        let (name, members) = match node_constant(config, integers.is_some()) {
            Some((name, members)) => (Some(name), members),
            None => (None, Vec::new()),
        };

        // The names `n1`, `n2` and so on only count if they belong to the set of nodes.
        let numbered = numbered_nodes(config).filter(|numbered| {
            name.is_none() || members.iter().any(|node| numbered.contains(node))
        });
        let (node_count, renamed) = match &numbered {
            Some(numbered) => (count_of(numbered.len()), Vec::new()),
            None => (count_of(members.len()).max(DEFAULT_NODES), members),
        };

        let mut lines = Vec::new();
        for assignment in &config.assignments {
            let value = if name == Some(&*assignment.name.name) && numbered.is_none() {
                node_set(node_count)
            } else {
                text(&assignment.value.kind, &renamed)
            };
            lines.push(assignment_line(assignment, &value, &renamed));
        }
        for substitution in &config.substitutions {
            let module = within(substitution.module.as_ref());
            let replacement = &substitution.replacement.name;
            lines.push(format!(
                "{} <- {module}{replacement}",
                substitution.name.name
            ));
        }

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
        let names = declared(modules);
        let nodes = node_set_name(&names);
        let integers = integer_nodes(modules);

        let mut lines = Vec::new();
        let mut guessed = Vec::new();
        for name in names {
            if Some(name) == nodes {
                lines.push(format!("{name} = {}", node_set(DEFAULT_NODES)));
                continue;
            }

            let value = match Usage::find(name, texts) {
                Usage::Number => "3",
                Usage::Set => "{1, 2, 3}",
                // A model value.
                Usage::Other => name,
            };
            lines.push(format!("{name} = {value}"));
            guessed.push(name.to_owned());
        }

        Constants {
            nodes: nodes.or(integers).map(str::to_owned),
            integer_nodes: nodes.is_none() && integers.is_some(),
            node_count: DEFAULT_NODES,
            lines,
            guessed,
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

    /// Counts the nodes if they are integers, because their number depends on the values of the
    /// constants.
    pub fn count_integer_nodes(&mut self, spec: &Spec) {
        if self.integer_nodes
            && let Some(name) = &self.nodes
            && let Some(value) = spec.constant(name)
            && let Ok(set) = value.enumerate(*NODES.end())
            && NODES.contains(&set.len())
        {
            self.node_count = count_of(set.len());
        }
    }
}

/// Selects the name that most likely is the set of nodes.
fn node_set_name<'a>(names: &[&'a str]) -> Option<&'a str> {
    for common in NODE_SETS {
        if let Some(name) = names.iter().find(|name| name.eq_ignore_ascii_case(common)) {
            return Some(name);
        }
    }
    None
}

/// Returns the name and the elements of the constant that is the set of nodes.
fn node_constant(config: &Config, has_integer_nodes: bool) -> Option<(&str, Vec<String>)> {
    let mut sets = Vec::new();
    for assignment in &config.assignments {
        if assignment.module.is_none()
            && assignment.args.is_empty()
            && let Some(members) = node_names(&assignment.value)
        {
            sets.push((&*assignment.name.name, members));
        }
    }

    // If there is no other candidate, the name does not matter.
    if sets.len() == 1 && !has_integer_nodes {
        return sets.pop();
    }

    let names: Vec<&str> = sets.iter().map(|(name, _)| *name).collect();
    let chosen = node_set_name(&names)?;
    sets.into_iter().find(|(name, _)| *name == chosen)
}

/// Formats an assignment with another value.
fn assignment_line(assignment: &Assignment, value: &str, renamed: &[String]) -> String {
    let name = &assignment.name.name;
    let module = within(assignment.module.as_ref());
    if assignment.args.is_empty() {
        return format!("{name} = {module}{value}");
    }
    format!(
        "{name}({}) = {module}{value}",
        list(&assignment.args, renamed)
    )
}

/// Returns the units of all modules except the standard modules.
fn user_units(modules: &[Module]) -> impl Iterator<Item = &Unit> {
    modules
        .iter()
        .filter(|module| !module.standard)
        .flat_map(|module| &module.units)
}

/// Returns the operator that defines the nodes as integers, such as `Node == 1..N`.
fn integer_nodes(modules: &[Module]) -> Option<&str> {
    let mut intervals = Vec::new();
    for unit in user_units(modules) {
        if let Unit::Operator(definition) = unit
            && definition.params.is_empty()
            && pretty::expression(&definition.body).starts_with("1..")
        {
            intervals.push(&*definition.name.name);
        }
    }
    node_set_name(&intervals)
}

/// Returns the prefix `[Module] ` of a value that applies only to one module.
fn within(module: Option<&Ident>) -> String {
    module.map_or(String::new(), |module| format!("[{}] ", module.name))
}

/// Returns the names of the elements if a value can be the set of nodes: a set of model values or
/// strings.
fn node_names(value: &Constant) -> Option<Vec<String>> {
    let ConstantKind::Set(elements) = &value.kind else {
        return None;
    };
    if !NODES.contains(&elements.len()) {
        return None;
    }

    let mut names = Vec::new();
    for element in elements {
        match element.kind {
            ConstantKind::ModelValue(_) | ConstantKind::String(_) => {
                names.push(text(&element.kind, &[]))
            }
            _ => return None,
        }
    }
    Some(names)
}

/// Returns the nodes of a configuration that calls them `n1`, `n2` and so on, without a gap.
fn numbered_nodes(config: &Config) -> Option<BTreeSet<String>> {
    let mut values = BTreeSet::new();
    for assignment in &config.assignments {
        model_values(&assignment.value.kind, &mut values);
    }

    let names = NODES.map(|node| format!("n{node}"));
    let numbered: BTreeSet<String> = names.filter(|name| values.contains(name)).collect();
    let has_gap = (1..=numbered.len()).any(|node| !numbered.contains(&format!("n{node}")));
    if numbered.is_empty() || has_gap {
        return None;
    }
    Some(numbered)
}

/// Adds the model values in a constant to `values`, including those in nested sets.
fn model_values(kind: &ConstantKind, values: &mut BTreeSet<String>) {
    match kind {
        ConstantKind::ModelValue(name) => {
            values.insert(name.to_string());
        }
        ConstantKind::Set(elements) => {
            for element in elements {
                model_values(&element.kind, values);
            }
        }
        _ => {}
    }
}

fn count_of(count: usize) -> u8 {
    u8::try_from(count).expect("a cluster has at most 16 nodes")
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
        ConstantKind::Set(elements) => format!("{{{}}}", list(elements, renamed)),
    };

    match renamed.iter().position(|name| *name == plain) {
        Some(index) => format!("n{}", index + 1),
        None => plain,
    }
}

/// Formats values with commas between them.
fn list(values: &[Constant], renamed: &[String]) -> String {
    let texts = values.iter().map(|value| text(&value.kind, renamed));
    texts.collect::<Vec<_>>().join(", ")
}

/// Returns the constants that modules declare, except operators with parameters.
fn declared(modules: &[Module]) -> Vec<&str> {
    let mut names = Vec::new();
    for unit in user_units(modules) {
        if let Unit::Constants(decls) = unit {
            let values = decls.iter().filter(|decl| decl.arity == 0);
            names.extend(values.map(|decl| &*decl.name.name));
        }
    }
    names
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
    /// Finds out how the text of a spec uses a constant. The result can be wrong, because comments
    /// count, too.
    fn find(name: &str, texts: &[&str]) -> Usage {
        let mut usage = Usage::Other;
        for (before, after) in texts.iter().flat_map(|text| neighbours(name, text)) {
            // One use as a set decides, even if other uses look like numbers.
            if BEFORE_SETS.contains(&before) || AFTER_SETS.contains(&after) {
                return Usage::Set;
            }
            if BEFORE_NUMBERS.contains(&before) || (BEFORE_NUMBERS.contains(&after) && after != "-")
            {
                usage = Usage::Number;
            }
        }
        usage
    }
}

/// Returns the operators before and after each occurrence of a name.
fn neighbours<'a>(name: &str, text: &'a str) -> Vec<(&'a str, &'a str)> {
    let mut pairs = Vec::new();
    for (start, _) in text.match_indices(name) {
        let before = &text[..start];
        let after = &text[start + name.len()..];

        let is_whole_word = !before.ends_with(is_word_char) && !after.starts_with(is_word_char);
        if is_whole_word {
            pairs.push((last_of(before), first_of(after)));
        }
    }
    pairs
}

fn is_symbol(c: char) -> bool {
    "<>=.+-*:\\".contains(c)
}

/// Returns the operator or the word at the end of a text.
fn last_of(text: &str) -> &str {
    let text = text.trim_end();
    let before = if text.ends_with(is_symbol) {
        text.trim_end_matches(is_symbol)
    } else {
        // A backslash belongs to the word, as in `\in`.
        let before = text.trim_end_matches(char::is_alphanumeric);
        before.strip_suffix('\\').unwrap_or(before)
    };
    &text[before.len()..]
}

/// Returns the operator at the start of a text.
fn first_of(text: &str) -> &str {
    let text = text.trim_start();
    let mut rest = text.trim_start_matches(is_symbol);

    // A word after a backslash belongs to the operator, as in `\cup`.
    if text[..text.len() - rest.len()].ends_with('\\') {
        rest = rest.trim_start_matches(char::is_alphanumeric);
    }
    &text[..text.len() - rest.len()]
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

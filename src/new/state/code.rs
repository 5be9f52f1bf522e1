//! Turns the guesses into `state.rs`, parts of the adapter, and notes for the user.

use super::types::{Type, record_text};
use super::{Role, StateOutline, Variable};
use crate::new::names::{camel, distinct_names, words};
use crate::new::spec_files::{MAX_LINE_WIDTH, import};
use crate::new::template::fill;

const ORDERED_LINKS: &str = "    // The spec keeps messages in queues.
    const LINKS: modelfuzz::Links = modelfuzz::Links::Ordered;
";

const SPEC_MESSAGES: &str = "
    /// Translates a message to the spec's messages, whose fields are listed in `spec/state.rs`.
    fn spec_messages(_from: NodeId, _to: NodeId, message: &Message) -> Vec<modelfuzz::Value> {
        vec![Self::describe(message)]
    }
";

impl Role {
    /// Returns why `State` omits a variable whose role is reason enough.
    fn omission(self) -> Option<&'static str> {
        match self {
            Role::PerNode | Role::SomeNodes | Role::Global | Role::Shared => None,
            Role::Messages => Some("holds the messages"),
            Role::NestedMessages => Some(
                "holds messages; they are not compared, because `message_variable` takes only a whole variable",
            ),
            Role::Outbox => Some("holds messages until they are sent"),
            Role::ProgramCounter => Some("is PlusCal's program counter"),
            Role::History => Some("looks like a history variable"),
            Role::Channel => Some("holds what other nodes have sent"),
        }
    }
}

impl Variable {
    fn rust_type(&self) -> String {
        match self.role {
            Role::PerNode => self.values.rust_at(&self.part.name),
            _ => format!("Option<{}>", self.values.rust()),
        }
    }

    fn declaration(&self, field: &str) -> String {
        let Variable {
            part, values, role, ..
        } = self;
        let name = &part.name;
        let description = match role {
            Role::PerNode if values.fields().is_some() => format!("`{name}[i]`"),
            Role::PerNode => format!(r"`{name}[i] \in {values}`"),
            Role::SomeNodes => {
                format!(r"`{name}[i] \in {values}`, or `None` if the node has no entry.")
            }
            _ => format!(
                r"`{name} \in {values}` on its owner, and `None` on other nodes. Delete it if no node owns it."
            ),
        };

        let mut text = comment("    /// ", "    /// ", &description);
        if field != name {
            text += &format!("    #[serde(rename = {name:?})]\n");
        }
        if *role != Role::PerNode {
            text += "    #[serde(skip_serializing_if = \"Option::is_none\")]\n";
        }
        text + &format!("    pub {field}: {},\n", self.rust_type())
    }
}

impl Type {
    /// Returns the Rust type for the value at this path, such as `node_log` for `node[i].log`.
    fn rust_at(&self, path: &str) -> String {
        match self.fields() {
            Some(_) => format!("{}Record", camel(path)),
            None => self.rust(),
        }
    }

    /// Declares the structs that [`Type::rust_at`] needs.
    fn structs(&self, path: &str) -> String {
        let Some(fields) = self.fields() else {
            return String::new();
        };

        let (mut body, mut nested) = (String::new(), String::new());
        let names = distinct_names(fields.iter().map(|(name, _)| name.as_str()));
        for (field, (name, values)) in names.iter().zip(fields) {
            let path = format!("{path}_{field}");
            if values.fields().is_none() {
                body += &comment("    /// ", "    /// ", &format!(r"`{name} \in {values}`"));
            }
            if field != name {
                body += &format!("    #[serde(rename = {name:?})]\n");
            }
            body += &format!("    pub {field}: {},\n", values.rust_at(&path));
            nested += &values.structs(&path);
        }

        let name = self.rust_at(path);
        format!("#[derive(Serialize)]\npub struct {name} {{\n{body}}}\n\n{nested}")
    }
}

impl StateOutline {
    /// Returns the variables in `State`, with their field names.
    fn fields(&self) -> Vec<(String, &Variable)> {
        let reported = self
            .variables
            .iter()
            .filter(|variable| variable.role.is_per_node() || variable.role == Role::Global);
        let names = distinct_names(reported.clone().map(|variable| &*variable.part.name));
        names.into_iter().zip(reported).collect()
    }

    /// Explains each variable that `State` omits.
    pub fn omissions(&self) -> Vec<String> {
        let mut omissions = Vec::new();
        for Variable { part, role, .. } in &self.variables {
            if let Some(reason) = role.omission() {
                omissions.push(format!(
                    "`State` omits `{}`, which {reason}",
                    part.expression
                ));
            }
        }

        let shared = &self.sharing.omitted;
        for group in shared.chunk_by(|(_, first), (_, second)| first == second) {
            let paths = Vec::from_iter(group.iter().map(|(path, _)| format!("`{path}`")));
            let (paths, action) = (paths.join(", "), &group[0].1);
            omissions.push(format!(
                "`State` omits {paths}, which `{action}` changes for other nodes"
            ));
        }
        omissions
    }

    /// Returns the mapping module's definitions for the fields of variables that nodes report.
    pub fn state_functions(&self) -> String {
        let mut text = String::new();
        for (_, Variable { part, .. }) in self.fields() {
            if part.is_field() {
                text += &format!("{} == {}\n", part.name, part.expression);
            }
        }

        if text.is_empty() {
            return text;
        }
        format!("\n\\* The parts of variables that nodes report.\n{text}")
    }

    /// Returns a warning if an action changes the reported state of several nodes.
    pub fn global_step_warning(&self) -> Option<String> {
        let action = self.sharing.global_action.as_ref()?;
        Some(format!(
            "`{action}` changes the state of several nodes at once, so no step of the code can match it\n\
             help: if your code needs this action, replace it in the configuration with one that \
             changes a single node"
        ))
    }

    /// Returns a warning if state matching may reject correct code.
    pub fn scope_warning(&self) -> Option<String> {
        (!self.remote_reads.is_empty()).then(|| {
            format!(
                "{}\n  State matching may then be unable to decide a step that acts on a delayed message. If so,\n  \
                 replace the action in the configuration with one that reads a message, or check the\n  \
                 results with an API spec.",
                self.remote_reads.join("; ")
            )
        })
    }

    /// Returns `state.rs`.
    pub fn module(&self, spec: &str) -> String {
        let (mut fields, mut types, mut structs) = (String::new(), String::new(), String::new());
        for (field, variable) in self.fields() {
            fields += &format!("\n{}", variable.declaration(&field));
            types += &format!("{} ", variable.rust_type());
            if variable.role == Role::PerNode {
                structs += &variable.values.structs(&variable.part.name);
            }
        }
        types.extend(structs.lines().filter(|line| line.starts_with("    pub ")));

        // An unused import would cause a warning.
        let import_used = |module, mut names: Vec<&str>| {
            names.retain(|name| words(&types).any(|word| word == *name));
            import(module, &names)
        };
        let imports = import_used("modelfuzz", vec!["NodeId", "Value"])
            + "use serde::Serialize;\n"
            + &import_used("std::collections", vec!["BTreeMap", "BTreeSet"]);

        let mut comments = structs;
        for omission in self.omissions() {
            comments += &comment("// ", "// ", &format!("{omission}."));
        }
        comments += &self.message_comment();

        let values = [
            ("spec", spec.to_owned()),
            ("imports", imports),
            ("fields", format!("{{{fields}}}")),
            ("comments", comments),
        ];
        fill(include_str!("../templates/state.rs.txt"), &values)
    }

    fn message_comment(&self) -> String {
        let kinds = match self.network.as_ref().map(|network| &network.message) {
            None | Some(Type::Unknown) => return String::new(),
            Some(Type::Records(records)) => {
                records.iter().map(|fields| record_text(fields)).collect()
            }
            Some(other) => vec![other.to_string()],
        };

        let mut text = String::from(
            "//\n// `Node::spec_messages` returns messages like these, and may omit any field:\n//\n",
        );
        for kind in kinds {
            text += &comment("// - ", "//    ", &kind);
        }
        text
    }

    /// Returns the `Node::LINKS` constant, unless the default is right.
    pub fn links(&self) -> &'static str {
        if self.is_ordered() { ORDERED_LINKS } else { "" }
    }

    /// Returns the methods of `impl Node` that connect a node to the spec.
    pub fn node_methods(&self) -> String {
        let mut fields = String::new();
        for (field, variable) in self.fields() {
            fields += &format!(
                "            {field}: todo!(\"report {}\"),\n",
                variable.part.name
            );
        }
        if fields.is_empty() {
            fields += "            ..todo!(\"add the variables that a node knows to `State`\")\n";
        }

        let mut text = fill(
            include_str!("../templates/report_state.rs.txt"),
            &[("fields", fields)],
        );
        if self.network.is_some() {
            text += SPEC_MESSAGES;
        }
        text
    }

    /// Returns the statements that adjust a `simulation` variable to the spec.
    pub fn settings(&self) -> String {
        let mut text = String::new();
        let matching = self.matching();
        for name in matching.message_variables {
            text += &format!("    let simulation = simulation.message_variable({name:?});\n");
        }
        for node in matching.faulty {
            text += &format!(
                "    let simulation = simulation.faulty(&[modelfuzz::NodeId({})]);\n",
                node.0
            );
        }

        for (fault, name) in self
            .faults
            .iter()
            .filter(|(fault, _)| !fault.affects_network())
        {
            text += &format!(
                "    let simulation = simulation.fault_action(modelfuzz::FaultAction::{fault:?}, {name:?});\n"
            );
        }

        for (kind, reason) in self.disabled_faults() {
            text += &comment("    // ", "    // ", &reason);
            text += &format!(
                "    let simulation = simulation.disable(&[modelfuzz::ChoiceKind::{kind}]);\n"
            );
        }
        text
    }
}

/// Wraps a comment, given the prefix of its first line and of the others.
fn comment(first: &str, continuation: &str, text: &str) -> String {
    // A line break in one of the spec's strings would end the comment.
    let text = text.replace(char::is_control, " ");

    let mut lines = String::new();
    let mut line = first.to_owned();
    for part in text.split_inclusive(", ") {
        if line != first && line.len() + part.len() > MAX_LINE_WIDTH {
            lines += &format!("{}\n", line.trim_end());
            line = continuation.to_owned();
        }
        line += part;
    }
    lines + &line + "\n"
}

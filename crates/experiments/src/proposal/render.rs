//! Prints a proposal as a TLA+ module.

use super::{NameConflict, Proposal, ProposedOperator};
use crate::syntax::render_call;

impl Proposal {
    /// Returns the operators as a module that extends `root`.
    pub fn text(&self, root: &str) -> String {
        let mut text = self.header(root);

        for operator in &self.operators {
            if let Some(conflict) = &operator.conflict {
                text += &operator.warning(conflict);
                text.push('\n');
            }
        }

        let mut by_name = Vec::new();
        for operator in &self.operators {
            if operator.by_name {
                by_name.push(format!("{} ({})", operator.name, operator.progress()));
            } else {
                text += &operator.commented_definition();
                text.push('\n');
            }
        }

        if !by_name.is_empty() {
            let events = by_name.join(", ");
            text += &format!("\\* These events are actions with the same name: {events}.\n");
        }
        if !self.unused.is_empty() {
            let actions = self.unused.join(", ");
            text += &format!("\\* No event represents these actions: {actions}.\n");
        }

        text + "====\n"
    }

    fn header(&self, root: &str) -> String {
        let mut text = format!("---- MODULE {root}Suggested ----\n");
        text += "\\* Suggested by modelfuzz. Check each operator before you use it.\n";

        if let Some(steps) = self.reached_limit {
            text += &format!(
                "\\* The search stopped after {steps} steps of the spec and is incomplete \
                 (--max-steps).\n"
            );
        }

        if let Some(error) = &self.equations_error {
            text += "\\* WARNING: modelfuzz could not compare the fields with the state:\n";
            for line in error.lines() {
                text += &format!("\\* {line}\n");
            }
        }

        text + &format!("EXTENDS {root}\n\n")
    }
}

impl ProposedOperator {
    /// Returns the definition of the operator with this name. The operator must have an action.
    pub(super) fn definition(&self, name: &str) -> String {
        // Primed variables have no values before the action has assigned them.
        let (primed, unprimed): (Vec<_>, Vec<_>) = self
            .equations
            .iter()
            .partition(|equation| equation.contains('\''));

        let mut text = format!("{} ==\n", render_call(name, &self.fields));
        for equation in unprimed {
            text += &format!("  /\\ {equation}\n");
        }
        text += &format!("  /\\ {}\n", self.action());
        for equation in primed {
            text += &format!("  /\\ {equation}\n");
        }
        text
    }

    /// Returns the conjunct that takes the first enabled alternative.
    fn action(&self) -> String {
        if let [only] = self.alternatives.as_slice() {
            return only.clone();
        }

        let mut disjuncts = Vec::new();
        let mut guards = String::new();
        for alternative in &self.alternatives {
            disjuncts.push(format!("\\/ {guards}({alternative})"));
            guards += &format!("~ENABLED ({alternative}) /\\ ");
        }

        // The bullets of a list must be in the same column.
        disjuncts.join("\n     ")
    }

    fn commented_definition(&self) -> String {
        let name = &self.name;
        let progress = self.progress();
        let mut text = String::new();

        if !self.reserved.is_empty() {
            text += &format!(
                "\\* {name} has fields with names that the spec already uses: {}.\n",
                self.reserved.join(", ")
            );
        }
        if self.alternatives.is_empty() {
            return text + &format!("\\* {name}: no action explains these events ({progress}).\n");
        }

        text += &format!("\\* Explains {progress}.\n");
        for action in &self.equivalents {
            text += &format!("\\* Another possible action: {action}\n");
        }
        for equations in &self.other_equations {
            text += &format!("\\* Also true: {equations}\n");
        }

        text + &self.definition(name)
    }

    /// Returns a comment that warns about the action of the same name.
    fn warning(&self, conflict: &NameConflict) -> String {
        let hint = match &conflict.better_action {
            Some(better) => &format!(
                "{} allows {} of {} of them",
                better.action, better.allowed, better.tried
            ),
            None => "No other action allows them, so an earlier event may have the wrong action",
        };

        format!(
            "\\* WARNING: the action {} forbids {} of {} events with its name.\n\
             \\* The first is {}.\n\
             \\* {hint}.\n",
            self.name,
            self.reached - self.allowed,
            self.reached,
            conflict.first
        )
    }

    /// Describes how many events the operator allows.
    fn progress(&self) -> String {
        if self.reached == 0 {
            format!("no execution reached any of {} events", self.recorded)
        } else {
            format!("{} of {} events", self.allowed, self.reached)
        }
    }
}

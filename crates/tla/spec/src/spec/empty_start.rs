//! Selects the initial states in which some variables hold nothing.

use super::Spec;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::ir::{Action, Expr, Kind};
use modelfuzz_tla::standard::Unary;
use modelfuzz_tla::value::Value;

impl Spec {
    /// Where the initial predicate lets one of these variables be any subset of a set, or any function to such
    /// subsets, allows only the empty one. There are often too many others to enumerate.
    pub fn start_empty(&mut self, variables: u64) {
        if let Some(init) = self.init {
            narrow(&mut self.program.actions[init.0 as usize].code, variables);
        }
    }
}

fn narrow(action: &mut Action, variables: u64) {
    match action {
        Action::AssignIn(variable, set) if variables & bit(*variable as usize) != 0 => {
            keep_empty(set);
        }
        Action::And(parts) | Action::Or(parts) => {
            for part in parts {
                narrow(part, variables);
            }
        }
        Action::Exists(_, body) | Action::Let(_, body) => narrow(body, variables),
        _ => {}
    }
}

fn keep_empty(set: &mut Expr) {
    let only = match &mut set.kind {
        Kind::Const(Value::Lazy(lazy)) => lazy.empty_element(),
        Kind::Unary(Unary::Powerset, _) => Some(Value::set(Vec::new())),
        Kind::FunctionSet(pair) => return keep_empty(&mut pair[1]),
        Kind::Let(_, inner) => return keep_empty(inner),
        _ => None,
    };
    if let Some(only) = only {
        set.kind = Kind::Const(Value::set(vec![only]));
    }
}

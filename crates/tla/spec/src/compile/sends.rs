//! Finds the records that a disjunct adds to its message variables, and where it puts them.

use modelfuzz_tla::fast::bit;
use modelfuzz_tla::ir::{Action, Expr, Kind, PathAccess, Program};
use modelfuzz_tla::value::{Symbol, Value};

/// A record that an action adds to a set in a variable, as in `[votes EXCEPT ![r] = @ \cup {[round |-> r]}]`.
#[derive(Clone, Debug)]
pub struct SentRecord {
    /// The index of the variable.
    pub variable: usize,
    /// The names of the fields, each with its value if that is constant.
    pub fields: Vec<(Symbol, Option<Value>)>,
    /// For each index that leads to the set, the field that equals it, if exactly one does.
    pub indices: Vec<Option<Symbol>>,
}

pub(super) fn sent_records(program: &Program, action: &Action, messages: u64) -> Vec<SentRecord> {
    let mut finder = Finder {
        program,
        messages,
        variable: 0,
        found: Vec::new(),
    };
    finder.action(action);
    finder.found
}

struct Finder<'p> {
    program: &'p Program,
    messages: u64,
    /// The variable that is being assigned.
    variable: usize,
    found: Vec<SentRecord>,
}

impl<'p> Finder<'p> {
    fn action(&mut self, action: &'p Action) {
        match action {
            Action::Assign(variable, value) if self.messages & bit(*variable as usize) != 0 => {
                self.variable = *variable as usize;
                self.container(value, &[]);
            }
            Action::And(parts) | Action::Or(parts) => {
                for part in parts {
                    self.action(part);
                }
            }
            Action::If(parts) => {
                self.action(&parts.1);
                self.action(&parts.2);
            }
            Action::Case(arms, other, _) => {
                for arm in arms.iter().map(|(_, arm)| arm).chain(other.as_deref()) {
                    self.action(arm);
                }
            }
            Action::Exists(_, body) | Action::Let(_, body) | Action::Marked(_, body) => {
                self.action(body);
            }
            _ => {}
        }
    }

    /// Examines the new value at these indices. `None` stands for all keys of a function.
    fn container(&mut self, value: &'p Expr, indices: &[Option<&'p Expr>]) {
        match &self.program.resolve(value).kind {
            Kind::Except(except) => {
                self.container(&except.base, indices);
                for update in &except.updates {
                    let inner = indices.iter().copied().chain(update.path.iter().map(Some));
                    self.container(&update.value, &Vec::from_iter(inner));
                }
            }
            Kind::Function(bind) => self.container(&bind.body, &[indices, &[None]].concat()),
            Kind::Binary(_, pair) => {
                self.container(&pair[0], indices);
                self.container(&pair[1], indices);
            }
            Kind::If(parts) => {
                self.container(&parts[1], indices);
                self.container(&parts[2], indices);
            }
            Kind::SetEnum(items) => {
                for item in items {
                    self.message(item, indices);
                }
            }
            Kind::Map(bind) => self.message(&bind.body, indices),
            _ => {}
        }
    }

    fn message(&mut self, message: &'p Expr, indices: &[Option<&'p Expr>]) {
        let message = self.program.resolve(message);
        let (names, values) = match &message.kind {
            Kind::Record(shape, values) => (shape.names(), values),
            Kind::If(parts) => {
                self.message(&parts[1], indices);
                return self.message(&parts[2], indices);
            }
            _ => return,
        };

        let constant = |value| match &self.program.resolve(value).kind {
            Kind::Const(value) => Some(value.clone()),
            _ => None,
        };
        let field_for = |index: &'p Expr| {
            if let Kind::Path(path) = &self.program.resolve(index).kind
                && let [PathAccess::Field(name, ..)] = &*path.steps
                && self.is_same(&path.root, message)
            {
                return Some(name.clone());
            }
            let mut equal = names
                .iter()
                .zip(values)
                .filter(|(_, it)| self.is_same(it, index));
            let only = equal.next().filter(|_| equal.next().is_none());
            only.map(|(name, _)| name.clone())
        };

        let record = SentRecord {
            variable: self.variable,
            fields: (names.iter().cloned().zip(values.iter().map(constant))).collect(),
            indices: indices.iter().map(|it| it.and_then(field_for)).collect(),
        };
        self.found.push(record);
    }

    /// Returns whether two expressions certainly have the same value.
    fn is_same(&self, one: &Expr, other: &Expr) -> bool {
        let [one, other] = [one, other].map(|expr| self.program.resolve(expr));
        let is_same_step = |pair: (&PathAccess, &PathAccess)| match pair {
            (PathAccess::Index(one, _), PathAccess::Index(other, _)) => self.is_same(one, other),
            (PathAccess::Field(one, ..), PathAccess::Field(other, ..)) => one == other,
            _ => false,
        };

        match (&one.kind, &other.kind) {
            (Kind::Const(one), Kind::Const(other)) => one == other,
            (Kind::Var(one), Kind::Var(other)) | (Kind::Slot(one), Kind::Slot(other)) => {
                one == other
            }
            (Kind::Arith(operator, one), Kind::Arith(second, other)) if operator == second => {
                self.is_same(&one[0], &other[0]) && self.is_same(&one[1], &other[1])
            }
            (Kind::Path(one), Kind::Path(other)) if one.steps.len() == other.steps.len() => {
                self.is_same(&one.root, &other.root)
                    && one.steps.iter().zip(&other.steps).all(is_same_step)
            }
            _ => std::ptr::eq(one, other),
        }
    }
}

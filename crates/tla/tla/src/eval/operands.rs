//! Collects the operand values that explain a false condition, and names them.

use crate::difference::{Comparison, LEFT_AND_RIGHT};
use crate::ir::{Expr, Kind, PathAccess, Program, Site};
use crate::value::{Set, Value};

use super::{Eval, Machine};

/// The maximum number of subexpressions that are evaluated for one condition.
const MAX_VISITED: usize = 100;

/// The maximum size of a lazy set that is searched for the nearest element.
const MAX_SEARCHED: usize = 10_000;

/// The length above which an inlined definition is named by its call rather than its body.
const MAX_INLINED_TEXT: usize = 40;

/// A subexpression with its value.
pub(super) struct Operand {
    pub site: Site,
    /// The expression that contains the operand.
    pub parent: Site,
    /// The variable, if the operand is one. In an instance, its location is the substitution.
    variable: Option<u32>,
    /// Whether the value comes from the next state.
    is_primed: bool,
    pub value: Value,
}

impl Operand {
    /// Returns the operand as a report shows it.
    pub fn text(&self, program: &Program) -> String {
        let text = match self.variable {
            Some(variable) => program.variables()[variable as usize].as_str(),
            None => operand_text(program, self.site, self.parent),
        };

        // The location of `e'` covers only `e`.
        if !self.is_primed || text.contains('\'') {
            text.to_owned()
        } else if text.contains(' ') {
            format!("({text})'")
        } else {
            format!("{text}'")
        }
    }
}

/// Returns an operand's source text, or the call that it came from if it is a long definition.
pub(super) fn operand_text(program: &Program, site: Site, parent: Site) -> &str {
    let text = program.sources().text(program.span_of(site));
    if text.len() <= MAX_INLINED_TEXT {
        return text;
    }

    let calls_around = |site: Site| {
        let innermost = program.sites[site.0 as usize].call;
        std::iter::successors(innermost, |call| program.calls[*call as usize].parent)
    };
    let shared: Vec<u32> = calls_around(parent).collect();
    let own = calls_around(site).take_while(|call| !shared.contains(call));
    let Some(outermost) = own.last() else {
        return text;
    };

    let call = &program.calls[outermost as usize];
    let text = program.sources().text(call.span);
    // An instance can substitute a definition without mentioning it.
    if text.contains(&*call.name) || &*call.name == "LAMBDA" {
        text
    } else {
        &call.name
    }
}

/// A false condition on compound values, which is best explained by their differences.
pub(super) enum Mismatch {
    /// `a = b`
    Unequal(Operand, Value),
    /// `a \in S`
    Missing(Operand, Set),
}

impl Mismatch {
    pub fn into_comparison(self, program: &Program) -> Option<Comparison> {
        match self {
            Mismatch::Unequal(left, right) => Some(Comparison {
                place: left.text(program),
                first: (LEFT_AND_RIGHT[0], left.value),
                second: (LEFT_AND_RIGHT[1], right),
            }),
            Mismatch::Missing(element, set) => {
                // A record literal would be repeated before each of its fields.
                let text = element.text(program);
                let place = if text.contains(' ') { "" } else { &text };
                Comparison::with_nearest(place, &element.value, set.as_slice())
            }
        }
    }
}

/// The operands of a false condition.
#[derive(Default)]
pub(super) struct Operands {
    pub values: Vec<Operand>,
    pub mismatch: Option<Mismatch>,
    /// Whether the condition may read more of the state than `values` shows.
    pub is_partial: bool,
    visited: usize,
}

impl<'r> Machine<'r> {
    /// Evaluates the operands of a condition.
    pub(super) fn operands_of(&mut self, condition: &'r Expr) -> Operands {
        let mut found = Operands::default();
        match self
            .attempt(|machine| machine.mismatch(condition))
            .flatten()
        {
            Some(mismatch) => found.mismatch = Some(mismatch),
            None => self.add_values(condition, condition.site, &mut found),
        }
        found
    }

    fn mismatch(&mut self, condition: &'r Expr) -> Eval<Option<Mismatch>> {
        let (element, set) = match &condition.kind {
            Kind::Equal(pair) => {
                let left = self.operand(&pair[0], condition.site)?;
                let right = self.eval(&pair[1])?;
                let are_compound = has_parts(&left.value) && has_parts(&right);
                return Ok(are_compound.then_some(Mismatch::Unequal(left, right)));
            }
            Kind::In(pair) => (&pair[0], self.eval(&pair[1])?.enumerate(MAX_SEARCHED).ok()),
            Kind::InDomain(pair) => (&pair[0], self.eval(&pair[1])?.domain()),
            Kind::InEnum(element, items) => (&**element, Some(Set::new(self.values(items)?))),
            _ => return Ok(None),
        };

        let element = self.operand(element, condition.site)?;
        let set =
            set.filter(|set| element.value.is_function() && set.iter().any(Value::is_function));
        Ok(set.map(|set| Mismatch::Missing(element, set)))
    }

    fn operand(&mut self, expr: &'r Expr, parent: Site) -> Eval<Operand> {
        let had_read = self.has_read_next.replace(false);
        let value = self.eval(expr);
        let reads_next = self.has_read_next.replace(had_read);

        let variable = match expr.kind {
            Kind::Var(variable) | Kind::Primed(variable) => Some(variable),
            _ => None,
        };
        Ok(Operand {
            site: expr.site,
            parent,
            variable,
            // A `LET` name usually has its primes in its definition.
            is_primed: reads_next && !matches!(expr.kind, Kind::Lazy(..)),
            value: value?,
        })
    }

    /// Adds the values of an expression and its operands.
    pub(super) fn add_values(&mut self, expr: &'r Expr, parent: Site, found: &mut Operands) {
        let expr = expr.written_set();
        found.visited += 1;
        if found.visited > MAX_VISITED {
            found.is_partial = true;
            return;
        }

        if let Kind::Let(slots, _) = &expr.kind {
            self.clear_slots(slots);
        } else if let Some(operand) = self.attempt(|machine| machine.operand(expr, parent))
            && is_informative(expr, &operand.value)
        {
            // Expanding the definition would repeat a large value.
            let is_large_name = matches!(expr.kind, Kind::Lazy(..)) && has_parts(&operand.value);
            found.values.push(operand);
            if is_large_name {
                found.is_partial = true;
                return;
            }
        }

        let mut operands = Vec::new();
        match &expr.kind {
            Kind::Const(_) | Kind::Var(_) | Kind::Primed(_) | Kind::Slot(_) => {}
            // The value of `log[i]` is enough, because the rest of `log` does not matter.
            Kind::Path(path) => {
                for step in &path.steps {
                    if let PathAccess::Index(index, _) = step {
                        operands.push(index);
                    }
                }
            }
            // The body has the same location and value.
            Kind::Shared(..) => found.is_partial = true,
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
                operands.push(&self.program.lazies[lazy.0 as usize].expr);
            }
            _ => {
                expr.operands(&mut |operand| operands.push(operand));
                found.is_partial |= operands.is_empty() || has_body(expr);
            }
        }

        // The body of a `LET` stands for the whole expression.
        let is_let = matches!(expr.kind, Kind::Let(..));
        let parent = if is_let { parent } else { expr.site };
        for operand in operands {
            self.add_values(operand, parent, found);
        }
    }
}

/// Checks whether a value tells the reader something. The result of a comparison follows from its
/// operands.
pub(super) fn is_informative(expr: &Expr, value: &Value) -> bool {
    match expr.kind {
        Kind::Const(_) => false,
        Kind::Var(_) | Kind::Primed(_) | Kind::Slot(_) | Kind::Param(_) | Kind::Path(_) => true,
        _ => !matches!(value, Value::Bool(_)),
    }
}

/// Checks whether a value is a non-empty set or function.
fn has_parts(value: &Value) -> bool {
    value.depth() > 0 && value.parts_count() > 0
}

/// Checks whether an expression has further code besides its [operands](Expr::operands).
fn has_body(expr: &Expr) -> bool {
    matches!(
        expr.kind,
        Kind::All(_)
            | Kind::Exists(_)
            | Kind::Choose(_)
            | Kind::Filter(_)
            | Kind::Map(_)
            | Kind::Function(_)
            | Kind::Higher(_)
            | Kind::InFilter(_)
            | Kind::Member(_)
            | Kind::Except(_)
    )
}

//! Spares a disjunct from enumerating the subsets of its messages.
//!
//! ```text
//! \E S \in SUBSET votes : Cardinality({m.src : m \in S}) >= 3 /\ evidence' = evidence \cup S /\ ...
//! ```
//!
//! If every guard that holds for a subset also holds for the whole set, the other subsets add only successors that
//! differ in `evidence`. A caller that ignores this variable can skip them.

use super::Compiler;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::ir::{Action, Bind, Binder, Expr, Kind, Program, SlotId, Target};
use modelfuzz_tla::standard::{Arith, Binary, Compare, Unary};
use modelfuzz_tla::value::Value;

/// The parts of a disjunct that [`Compiler::narrow_quorums`] needs.
pub(super) struct Quorums<'a> {
    pub messages: u64,
    /// The argument that says whether to try only whole sets.
    pub switch: SlotId,
    /// The arguments that select parameters. A caller that sets the switch leaves a quorum's open.
    pub pins: &'a [SlotId],
    pub height: u32,
    /// Collects the variables whose new value depends on the subset.
    pub evidence: u64,
}

impl Compiler<'_> {
    pub(super) fn narrow_quorums(&mut self, action: &mut Action, quorums: &mut Quorums<'_>) {
        match action {
            Action::Exists(binders, body) => {
                for binder in binders {
                    self.narrow_quorum(binder, body, quorums);
                }
                self.narrow_quorums(body, quorums);
            }
            Action::And(parts) | Action::Or(parts) => {
                for part in parts {
                    self.narrow_quorums(part, quorums);
                }
            }
            Action::If(parts) => {
                self.narrow_quorums(&mut parts.1, quorums);
                self.narrow_quorums(&mut parts.2, quorums);
            }
            Action::Let(_, body) | Action::Marked(_, body) => self.narrow_quorums(body, quorums),
            _ => {}
        }
    }

    /// Narrows the quorums of a condition. It has no evidence, so the whole set always decides.
    pub(super) fn narrow_tested_quorums(&mut self, condition: &mut Expr) {
        let (Some(open), Kind::Exists(bind)) = (&self.disjunct, &mut condition.kind) else {
            return;
        };

        let Bind { binders, body } = &mut **bind;
        for binder in binders {
            if let Some((name, subsets)) = quorum_in(self.program, binder, open.options.messages)
                && Growth::new(self.program, name, &[]).grows(body)
            {
                subsets.kind = Kind::SetEnum(Box::new([take_whole_set(subsets)]));
            }
        }
    }

    fn narrow_quorum(&mut self, binder: &mut Binder, body: &Action, quorums: &mut Quorums<'_>) {
        let Some((name, subsets)) = quorum_in(self.program, binder, quorums.messages) else {
            return;
        };

        let mut growth = Growth::new(self.program, name, quorums.pins);
        if !growth.action(body) {
            return;
        }
        quorums.evidence |= growth.evidence;

        let site = subsets.site;
        let at = |kind| Expr { kind, site };
        let set = self.delay(take_whole_set(subsets), quorums.height);
        subsets.kind = Kind::If(Box::new([
            at(Kind::Slot(quorums.switch)),
            at(Kind::SetEnum(Box::new([at(Kind::Volatile(set))]))),
            at(Kind::Unary(
                Unary::Powerset,
                Box::new(at(Kind::Volatile(set))),
            )),
        ]));
    }
}

/// Returns a name that ranges over subsets of some messages, with its `SUBSET S`.
fn quorum_in<'e>(
    program: &Program,
    binder: &'e mut Binder,
    messages: u64,
) -> Option<(SlotId, &'e mut Expr)> {
    let Target::Slot(name) = binder.target else {
        return None;
    };
    let subsets = powerset_in(program, &mut binder.set)?;

    let is_message =
        |kind: &Kind| matches!(kind, Kind::Var(it) if messages & bit(*it as usize) != 0);
    mentions(program, subsets, &is_message, &mut Map::default()).then_some((name, subsets))
}

/// Moves `S` out of `SUBSET S`.
fn take_whole_set(subsets: &mut Expr) -> Expr {
    match std::mem::replace(&mut subsets.kind, Kind::SetEnum(Box::default())) {
        Kind::Unary(Unary::Powerset, set) => *set,
        _ => unreachable!("the set is a powerset"),
    }
}

/// Returns the `SUBSET S` that a name ranges over, if a filter around it accepts `S` whenever it accepts a subset.
fn powerset_in<'e>(program: &Program, set: &'e mut Expr) -> Option<&'e mut Expr> {
    if let Kind::Unary(Unary::Powerset, _) = set.kind {
        return Some(set);
    }

    match &mut set.kind {
        Kind::When(pair) => powerset_in(program, &mut pair[1]),
        Kind::Let(_, inner) => powerset_in(program, inner),
        Kind::Filter(bind) => {
            let Bind { binders, body } = &mut **bind;
            let Target::Slot(name) = binders[0].target else {
                return None;
            };
            let is_kept = Growth::new(program, name, &[]).grows(body);
            powerset_in(program, &mut binders[0].set).filter(|_| is_kept)
        }
        _ => None,
    }
}

/// Finds out what grows with a chosen set: sets, numbers, and conditions that go from false to true.
struct Growth<'a> {
    program: &'a Program,
    name: SlotId,
    pins: &'a [SlotId],
    evidence: u64,
    known: Map<u32, bool>,
}

impl<'a> Growth<'a> {
    fn new(program: &'a Program, name: SlotId, pins: &'a [SlotId]) -> Growth<'a> {
        Growth {
            program,
            name,
            pins,
            evidence: 0,
            known: Map::default(),
        }
    }

    /// Returns whether a larger set can only allow more steps, apart from their evidence.
    fn action(&mut self, action: &Action) -> bool {
        match action {
            Action::Guard(guard) => self.is_pin_test(guard) || self.grows(guard),
            Action::Assign(variable, value) => {
                if !self.is_fixed(value) {
                    self.evidence |= bit(*variable as usize);
                }
                true
            }
            Action::AssignIn(_, set) => self.is_fixed(set),
            Action::Unchanged(..) => true,
            Action::And(parts) | Action::Or(parts) => parts.iter().all(|part| self.action(part)),
            Action::Exists(binders, body) => self.sets_grow(binders) && self.action(body),
            Action::If(parts) => {
                self.is_fixed(&parts.0) && self.action(&parts.1) && self.action(&parts.2)
            }
            Action::Let(_, body) | Action::Marked(_, body) => self.action(body),
            _ => false,
        }
    }

    fn is_pin_test(&self, guard: &Expr) -> bool {
        let is_pin =
            |expr: &Expr| matches!(expr.kind, Kind::Slot(slot) if self.pins.contains(&slot));
        matches!(&guard.kind, Kind::Or(parts) if matches!(&parts[0].kind, Kind::Equal(pair) if is_pin(&pair[0])))
    }

    fn is_fixed(&mut self, expr: &Expr) -> bool {
        let name = self.name;
        let is_chosen = |kind: &Kind| match kind {
            Kind::Slot(slot) => *slot == name,
            other => matches!(other, Kind::Primed(_)),
        };
        !mentions(self.program, expr, &is_chosen, &mut self.known)
    }

    fn sets_grow(&mut self, binders: &[Binder]) -> bool {
        binders.iter().all(|binder| self.grows(&binder.set))
    }

    fn grows(&mut self, expr: &Expr) -> bool {
        if self.is_fixed(expr) {
            return true;
        }

        let is_positive = |expr: &Expr| matches!(expr.kind, Kind::Const(Value::Int(1..)));
        match &self.program.resolve(expr).kind {
            Kind::Slot(_) => true,
            Kind::Marked(marked) => self.grows(&marked.body),
            Kind::Unary(Unary::Cardinality | Unary::BigUnion, set) => self.grows(set),
            Kind::And(parts) | Kind::Or(parts) => parts.iter().all(|part| self.grows(part)),
            Kind::Binary(Binary::Union | Binary::Intersection, pair)
            | Kind::Arith(Arith::Add, pair)
            | Kind::When(pair) => pair.iter().all(|part| self.grows(part)),
            Kind::Arith(Arith::Multiply, pair) => {
                pair.iter().any(is_positive) && pair.iter().all(|part| self.grows(part))
            }
            Kind::Compare(Compare::Greater | Compare::GreaterEqual, pair)
            | Kind::Binary(Binary::Difference, pair) => {
                self.grows(&pair[0]) && self.is_fixed(&pair[1])
            }
            Kind::Compare(Compare::Less | Compare::LessEqual, pair)
            | Kind::In(pair)
            | Kind::SubsetEq(pair) => self.is_fixed(&pair[0]) && self.grows(&pair[1]),
            Kind::Map(bind) => self.sets_grow(&bind.binders) && self.is_fixed(&bind.body),
            Kind::Filter(bind) | Kind::Exists(bind) => {
                self.sets_grow(&bind.binders) && self.grows(&bind.body)
            }
            Kind::All(bind) => {
                bind.binders.iter().all(|it| self.is_fixed(&it.set)) && self.grows(&bind.body)
            }
            _ => false,
        }
    }
}

/// Returns whether an expression may contain such a part. `known` has the answers for delayed expressions.
fn mentions(
    program: &Program,
    expr: &Expr,
    is_wanted: &dyn Fn(&Kind) -> bool,
    known: &mut Map<u32, bool>,
) -> bool {
    let mut parts = Vec::new();
    expr.operands(&mut |operand| parts.push(operand));

    match &expr.kind {
        Kind::Const(_) | Kind::Var(_) | Kind::Primed(_) | Kind::Slot(_) => {
            return is_wanted(&expr.kind);
        }
        Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
            if !known.contains_key(&lazy.0) {
                let delayed = &program.lazies[lazy.0 as usize].expr;
                let answer = mentions(program, delayed, is_wanted, known);
                known.insert(lazy.0, answer);
            }
            return known[&lazy.0];
        }
        Kind::All(bind)
        | Kind::Exists(bind)
        | Kind::Choose(bind)
        | Kind::Filter(bind)
        | Kind::Map(bind)
        | Kind::Function(bind) => parts.push(&bind.body),
        Kind::InFilter(both) => parts.extend([&both.1.binders[0].set, &both.1.body]),
        Kind::Higher(higher) => parts.push(&higher.body),
        Kind::Marked(marked) => parts.push(&marked.body),
        Kind::Except(except) => {
            for update in &except.updates {
                parts.extend(update.path.iter().chain([&update.value]));
            }
        }
        Kind::SetEnum(_) | Kind::Tuple(_) => {}
        Kind::Member(_) | Kind::UpdateRegister(_) => return true,
        _ if parts.is_empty() => return true,
        _ => {}
    }
    (parts.into_iter()).any(|part| mentions(program, part, is_wanted, known))
}

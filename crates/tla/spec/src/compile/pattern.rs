//! Tests a disjunct's guards, and the fields of the message that it sends, as early as possible.
//!
//! ```text
//! \E j \in Server : \E b, e \in 1..Len(log) : Send([to |-> j, prev |-> b - 1, entries |-> ...])
//! ```
//!
//! If the caller expects a message with `prev = 7`, only `b = 8` reaches the loop over `e`. Each test
//! is a copy of an expression, placed after the last quantifier that it depends on. A copy that fails
//! to evaluate excludes nothing.

use std::cell::Cell;

use super::Disjunct;
use modelfuzz_tla::ir::{
    Action, Binder, Expr, Kind, PathAccess, PathExpr, Program, Site, SlotId, Target, VarId,
};
use modelfuzz_tla::standard::pattern::{FITS, fits};
use modelfuzz_tla::standard::{Arith, Binary, Compare};
use modelfuzz_tla::value::{Symbol, Value};

/// The maximum number of nodes in a copy. Inlining definitions can multiply them.
const MAX_COPY: usize = 100;

/// A condition that every wanted step satisfies.
struct Test {
    condition: Expr,
    /// The number of quantifiers that must precede it.
    depth: usize,
}

/// Adds the early tests to a disjunct. `pattern` is one of its `arguments`, and `unused` is a slot
/// that nothing reads.
///
/// With `only_variable`, the action assigns nothing else, so the pattern applies to that variable.
/// Returns whether a test uses its fields.
pub(super) fn add_tests(
    program: &Program,
    action: &mut Action,
    arguments: &[SlotId],
    [pattern, unused]: [SlotId; 2],
    only_variable: bool,
) -> bool {
    let mut finder = Finder {
        program,
        pattern,
        only_variable,
        has_fields: false,
        depths: arguments.iter().map(|slot| (*slot, 0)).collect(),
        depth: 0,
        last_large: 0,
        tests: Vec::new(),
    };
    finder.find(action);

    let (mut tests, has_fields) = (finder.tests, finder.has_fields);
    insert(action, 0, &mut tests, unused);
    has_fields
}

/// Tests `pin = any \/ pin = name` as soon as a name is bound. Returns false if no quantifier of the action
/// itself binds it.
pub(super) fn add_pin(action: &mut Action, name: SlotId, pin: SlotId) -> bool {
    match action {
        Action::Exists(binders, body) => {
            let Some(binder) = binders.iter().find(|it| it.target.slots().contains(&name)) else {
                return add_pin(body, name, pin);
            };

            let site = binder.set.site;
            let code = |kind| Expr { kind, site };
            let equals = |value| code(Kind::Equal(Box::new([code(Kind::Slot(pin)), value])));
            let values = [constant(Disjunct::any(), site), code(Kind::Slot(name))];
            let test = Action::Guard(code(Kind::Or(Box::new(values.map(equals)))));

            let rest = std::mem::replace(&mut **body, Action::And(Box::new([])));
            **body = Action::And(Box::new([test, rest]));
            true
        }
        Action::And(parts) | Action::Or(parts) => parts.iter_mut().any(|it| add_pin(it, name, pin)),
        Action::Let(_, body) | Action::Marked(_, body) => add_pin(body, name, pin),
        _ => false,
    }
}

/// Returns whether the quantifiers continue in a conjunct.
fn continues(action: &Action) -> bool {
    !matches!(action, Action::Guard(_) | Action::Unchanged(..))
}

fn insert(action: &mut Action, depth: usize, tests: &mut Vec<Test>, unused: SlotId) {
    let own = Vec::from_iter(tests.extract_if(.., |test| test.depth == depth));
    match action {
        Action::Exists(_, body) => insert(body, depth + 1, tests, unused),
        Action::Let(_, body) => insert(body, depth, tests, unused),
        Action::And(parts) => {
            if let Some(part) = parts.iter_mut().find(|part| continues(part)) {
                insert(part, depth, tests, unused);
            }
        }
        _ => {}
    }

    // Only a quantifier's set can ignore an error in a condition.
    for Test { condition, .. } in own.into_iter().rev() {
        let site = condition.site;
        let once = constant(Value::set(vec![Value::Bool(true)]), site);
        let kind = Kind::When(Box::new([condition, once]));
        let binder = Binder {
            target: Target::Slot(unused),
            names: Box::new([]),
            set: Expr { kind, site },
        };

        let body = std::mem::replace(action, Action::And(Box::new([])));
        *action = Action::Exists(Box::new([binder]), Box::new(body));
    }
}

fn constant(value: Value, site: Site) -> Expr {
    let kind = Kind::Const(value);
    Expr { kind, site }
}

struct Finder<'p> {
    program: &'p Program,
    pattern: SlotId,
    only_variable: bool,
    has_fields: bool,
    /// The slots that have a value, each with the depth at which it gets one.
    depths: Vec<(SlotId, usize)>,
    /// The number of quantifiers so far.
    depth: usize,
    /// The depth inside the last quantifier whose set can grow with the state.
    last_large: usize,
    tests: Vec<Test>,
}

impl<'p> Finder<'p> {
    fn find(&mut self, action: &'p Action) {
        match action {
            Action::Exists(binders, body) => {
                self.depth += 1;
                for binder in binders {
                    let slots = binder.target.slots().iter();
                    self.depths.extend(slots.map(|slot| (*slot, self.depth)));
                    if !matches!(binder.set.written_set().kind, Kind::Const(_)) {
                        self.last_large = self.depth;
                    }
                }
                self.find(body);
            }
            Action::Let(_, body) => self.find(body),
            Action::And(parts) => {
                for part in parts {
                    self.find(part);
                    if continues(part) {
                        break;
                    }
                }
            }
            Action::Guard(guard) => {
                if let Some(test) = self.copy(guard).filter(|it| it.depth < self.last_large) {
                    self.add(test);
                }
            }
            Action::Assign(variable, value) if self.only_variable => {
                if let Some(Kind::Record(shape, fields)) = self.added(*variable, value) {
                    for (name, value) in shape.names().iter().zip(fields) {
                        self.add_field(name, value);
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns the single element that an expression adds to a variable, or to one of its entries.
    fn added(&self, variable: VarId, value: &'p Expr) -> Option<&'p Kind> {
        let resolve = |expr| &self.program.resolve(expr).kind;
        let is_old = |expr| {
            let kind = match resolve(expr) {
                Kind::Path(path) => resolve(&path.root),
                // The `@` of an `EXCEPT`.
                Kind::Slot(slot) => return self.depths.iter().all(|(known, _)| known != slot),
                other => other,
            };
            matches!(kind, Kind::Var(old) if *old == variable)
        };

        let pair: &[Expr] = match resolve(value) {
            Kind::Except(except) if is_old(&except.base) && except.updates.len() == 1 => {
                return self.added(variable, &except.updates[0].value);
            }
            Kind::Binary(Binary::Append, pair) if is_old(&pair[0]) => {
                return Some(resolve(&pair[1]));
            }
            Kind::Binary(Binary::Union | Binary::Concat, pair) => &**pair,
            Kind::Strict("(+)" | "\\oplus", _, pair) => pair,
            _ => return None,
        };

        let old = pair.iter().position(is_old)?;
        let mut new = resolve(&pair[1 - old]);
        if let Kind::Strict("SetToBag", _, set) = new {
            new = resolve(&set[0]);
        }
        match new {
            Kind::SetEnum(items) | Kind::Tuple(items) if items.len() == 1 => {
                Some(resolve(&items[0]))
            }
            _ => None,
        }
    }

    /// Adds `name \in DOMAIN pattern => <fits>(value, pattern.name)`.
    fn add_field(&mut self, name: &Symbol, value: &'p Expr) {
        let Some(Test {
            condition: value,
            depth,
        }) = self.copy(value)
        else {
            return;
        };
        let site = value.site;
        let code = |kind| Expr { kind, site };

        let expected = code(Kind::Path(Box::new(PathExpr {
            root: code(Kind::Slot(self.pattern)),
            steps: Box::new([PathAccess::Field(name.clone(), Cell::new(0), site)]),
        })));
        let name = constant(Value::Str(name.clone()), site);
        let is_known = Kind::InDomain(Box::new([name, code(Kind::Slot(self.pattern))]));
        let fits = match value.kind {
            // Building each range of a log would take quadratic time.
            Kind::Strict("SubSeq", _, args) => {
                let Ok([_, from, to]) = <[Expr; 3]>::try_from(args.into_vec()) else {
                    unreachable!("SubSeq has three arguments");
                };
                let number = |number| constant(Value::Int(number), site);
                let gap = code(Kind::Arith(Arith::Subtract, Box::new([to, from])));
                let length = code(Kind::Arith(Arith::Add, Box::new([gap, number(1)])));
                let length = code(Kind::Pick(
                    Compare::Less,
                    false,
                    Box::new([length, number(0)]),
                ));
                Kind::Equal(Box::new([length, expected]))
            }
            kind => Kind::Strict(FITS, fits, Box::new([code(kind), expected])),
        };

        let condition = code(Kind::Implies(Box::new([is_known, fits].map(code))));
        self.add(Test { condition, depth });
        self.has_fields = true;
    }

    /// Adds `pattern = any \/ condition`.
    fn add(&mut self, Test { condition, depth }: Test) {
        let site = condition.site;
        let code = |kind| Expr { kind, site };

        let sides = [
            code(Kind::Slot(self.pattern)),
            constant(Disjunct::any(), site),
        ];
        let is_off = code(Kind::Equal(Box::new(sides)));
        let condition = code(Kind::Or(Box::new([is_off, condition])));
        self.tests.push(Test { condition, depth });
    }

    /// Copies an expression, unless it is large, binds a name or reads the next state.
    fn copy(&self, expr: &'p Expr) -> Option<Test> {
        let mut copier = Copier {
            finder: self,
            depth: 0,
            nodes: 0,
        };
        let condition = copier.expr(expr)?;
        let depth = copier.depth;
        Some(Test { condition, depth })
    }
}

/// Copies code. It inlines delayed expressions, whose slots may be stale at an earlier point.
struct Copier<'f, 'p> {
    finder: &'f Finder<'p>,
    depth: usize,
    nodes: usize,
}

impl<'p> Copier<'_, 'p> {
    fn expr(&mut self, expr: &'p Expr) -> Option<Expr> {
        self.nodes += 1;
        if self.nodes > MAX_COPY {
            return None;
        }

        let Expr { kind, site } = self.finder.program.resolve(expr);
        let kind = match kind {
            Kind::Const(value) => Kind::Const(value.clone()),
            Kind::Var(variable) => Kind::Var(*variable),
            Kind::Slot(slot) => {
                let (_, depth) = self.finder.depths.iter().find(|(known, _)| known == slot)?;
                self.depth = self.depth.max(*depth);
                Kind::Slot(*slot)
            }
            Kind::Path(path) => Kind::Path(Box::new(self.path(path)?)),
            Kind::Not(operand) => Kind::Not(Box::new(self.expr(operand)?)),
            Kind::Unary(op, operand) => Kind::Unary(*op, Box::new(self.expr(operand)?)),
            Kind::And(parts) => Kind::And(self.all(parts)?),
            Kind::Or(parts) => Kind::Or(self.all(parts)?),
            Kind::Tuple(parts) => Kind::Tuple(self.all(parts)?),
            Kind::SetEnum(parts) => Kind::SetEnum(self.all(parts)?),
            Kind::InEnum(one, parts) => Kind::InEnum(Box::new(self.expr(one)?), self.all(parts)?),
            Kind::Strict(name, function, args) => Kind::Strict(name, *function, self.all(args)?),
            Kind::If(parts) => Kind::If(self.array(parts)?),
            Kind::Equal(pair) => Kind::Equal(self.array(pair)?),
            Kind::In(pair) => Kind::In(self.array(pair)?),
            Kind::Compare(op, pair) => Kind::Compare(*op, self.array(pair)?),
            Kind::Pick(op, first, pair) => Kind::Pick(*op, *first, self.array(pair)?),
            Kind::Arith(op, pair) => Kind::Arith(*op, self.array(pair)?),
            Kind::Binary(op, pair) => Kind::Binary(*op, self.array(pair)?),
            _ => return None,
        };
        Some(Expr { kind, site: *site })
    }

    fn path(&mut self, path: &'p PathExpr) -> Option<PathExpr> {
        let mut steps = Vec::new();
        for step in &path.steps {
            steps.push(match step {
                PathAccess::Index(index, at) => PathAccess::Index(self.expr(index)?, at.clone()),
                PathAccess::Field(name, at, site) => {
                    PathAccess::Field(name.clone(), at.clone(), *site)
                }
            });
        }

        Some(PathExpr {
            root: self.expr(&path.root)?,
            steps: steps.into(),
        })
    }

    fn all(&mut self, parts: &'p [Expr]) -> Option<Box<[Expr]>> {
        parts.iter().map(|part| self.expr(part)).collect()
    }

    fn array<const N: usize>(&mut self, parts: &'p [Expr; N]) -> Option<Box<[Expr; N]>> {
        self.all(parts)?.try_into().ok()
    }
}

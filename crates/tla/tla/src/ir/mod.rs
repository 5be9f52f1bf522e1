//! The intermediate representation for compiled specs: trees in which names are replaced by slots.
//!
//! Code runs in frames of slots. Most operators are inlined into their callers and share one frame.
//! Recursive operators, and operators that are passed to them, are [`Unit`]s with their own frames.
//! Arguments and `LET` definitions are evaluated lazily, and their values are cached in a slot.

pub mod info;

use std::cell::{Cell, OnceCell};
use std::rc::Rc;

use crate::inputs::Inputs;
use crate::source::{SourceMap, Span};
use crate::standard::{Arith, Binary, Compare, Higher, InputFn, RandomFn, StrictFn, Unary};
use crate::value::{Shape, Symbol, Symbols, Value};

use crate::ir::info::Info;

/// The index of a slot in its frame.
pub type SlotId = u32;

/// The index of a variable in a state.
pub type VarId = u32;

/// An index into [`Program::branches`].
pub type BranchId = usize;

/// The origin of a piece of code, as an index into [`Program::sites`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Site(pub u32);

/// The index of a [`Unit`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct UnitId(pub u32);

/// The index of a [`Delayed`] expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LazyId(pub u32);

/// The index of a compiled expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ExprId(pub u32);

/// The index of a compiled action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ActionId(pub u32);

/// The compiled code of a spec.
#[derive(Default)]
pub struct Program {
    /// The files that the spec was loaded from.
    pub sources: SourceMap,
    /// The initial predicate, if the configuration names one.
    pub init: Option<ActionId>,
    /// The next-state relation, if the configuration names one.
    pub next: Option<ActionId>,
    /// The variable names, in index order.
    pub variables: Vec<Symbol>,
    /// All strings and model values of the spec.
    pub symbols: Symbols,
    /// The shapes (sets of field names) of all records that the spec creates.
    pub shapes: Vec<Rc<Shape>>,
    /// The environment variables and files that the code may read.
    pub inputs: Inputs,
    /// The origins of the code.
    pub sites: Vec<SiteInfo>,
    /// The calls that were inlined.
    pub calls: Vec<InlinedCall>,
    /// The delayed expressions.
    pub lazies: Vec<Delayed>,
    /// The operators with their own frames.
    pub units: Vec<Unit>,
    /// The expressions that can be evaluated from outside.
    pub expressions: Vec<Entry<Expr>>,
    /// The actions that can be run from outside.
    pub actions: Vec<Entry<Action>>,
    /// The location of each `\cdot` in the next-state relation.
    pub composed_steps: Vec<Span>,
    /// The branches of all marked code.
    pub branches: Vec<Branch>,
}

/// A part of a spec that a step may or may not take.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Branch {
    /// The location of the disjunct, the arm's value or the action's body.
    pub span: Span,
    /// The construct that the branch belongs to.
    pub kind: BranchKind,
}

/// The constructs that count as branches.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BranchKind {
    /// A definition with primed variables, given by its name and the name's location.
    Action(Rc<str>, Span),
    /// An operand of `\/`.
    Disjunct,
    /// An arm of `IF` or `CASE`.
    Arm,
}

/// The origin of a piece of code.
#[derive(Clone, Copy, Debug)]
pub struct SiteInfo {
    /// The source location.
    pub span: Span,
    /// The innermost inlined call that contains the code, as an index into [`Program::calls`].
    pub call: Option<u32>,
}

/// A call that was inlined.
#[derive(Clone, Debug)]
pub struct InlinedCall {
    /// The name of the operator.
    pub name: Rc<str>,
    /// The location of the call.
    pub span: Span,
    /// The inlined call that contains this one.
    pub parent: Option<u32>,
}

/// An expression or an action that can be evaluated from outside.
pub struct Entry<T> {
    /// The name of its operator.
    pub name: Rc<str>,
    /// The location of the definition.
    pub span: Span,
    /// The slots for the arguments.
    pub params: Vec<SlotId>,
    /// The number of slots in the frame.
    pub frame: usize,
    pub code: T,
    /// The maximum depth of the code.
    pub height: u32,
    /// The variables that the code may read, in ascending order.
    pub reads: Vec<usize>,
    /// Whether the result only depends on the variables that are read, and the code neither prints
    /// nor uses registers.
    pub repeatable: bool,
}

/// A lazily evaluated expression.
pub struct Delayed {
    pub expr: Expr,
    /// The maximum depth of the expression.
    pub height: u32,
}

/// An operator with its own frame. Slot 0 links to the frame that encloses the definition.
pub struct Unit {
    /// The name of the operator.
    pub name: Rc<str>,
    /// The parameter arities, which are in slots 1, 2, ...
    pub params: Vec<usize>,
    /// The names to which the argument of a recursive function is bound.
    pub targets: Option<Box<[Target]>>,
    /// The number of slots in the frame.
    pub frame: usize,
    /// The body as an expression. `None` while it is being compiled.
    pub body: Option<Expr>,
    /// The body as an action, if the operator is used as one.
    pub action: Option<Action>,
    /// The dependencies of the body. `None` while it is being compiled.
    pub info: Option<Info>,
    /// Whether the body is known to read no primed variable, even before it is compiled.
    pub is_unprimed: bool,
}

/// An expression and its origin.
pub struct Expr {
    /// The kind of expression, with its operands.
    pub kind: Kind,
    /// The origin.
    pub site: Site,
}

/// Two operands.
pub type Pair = Box<[Expr; 2]>;

/// The kinds of expressions.
pub enum Kind {
    Const(Value),
    /// An unprimed variable.
    Var(VarId),
    /// A primed variable, or any variable in the initial predicate.
    Primed(VarId),
    /// A slot that has a value.
    Slot(SlotId),
    /// A slot that is filled when it is first needed.
    Lazy(SlotId, LazyId),
    /// A delayed expression whose value is not cached.
    Volatile(LazyId),
    /// A lazily evaluated unit parameter.
    Param(SlotId),
    /// An expression that is evaluated in the frame that is this many links further out.
    Outer(u32, Box<Expr>),
    /// A part of a function or record: `f[a].b`.
    Path(Box<PathExpr>),
    /// `~`
    Not(Box<Expr>),
    /// `/\`
    And(Box<[Expr]>),
    /// `\/`
    Or(Box<[Expr]>),
    /// `=>`
    Implies(Pair),
    /// `<=>`
    Equivalent(Pair),
    /// `=`
    Equal(Pair),
    /// `IF a < b THEN a ELSE b` with any comparison. The flag indicates whether a true comparison
    /// selects the first operand.
    Pick(Compare, bool, Pair),
    /// `<`, `<=`, `>`, `>=`
    Compare(Compare, Pair),
    /// `+`, `-`, ...
    Arith(Arith, Pair),
    /// `\in`
    In(Pair),
    /// `x \in {a, b}`
    InEnum(Box<Expr>, Box<[Expr]>),
    /// `x \in DOMAIN f`
    InDomain(Pair),
    /// `x \in a..b`
    InInterval(Box<[Expr; 3]>),
    /// `e \in {x \in S : p}`, where `S` may be infinite.
    InFilter(Box<(Expr, Bind)>),
    /// `e \in S`, where the parts of `e` are tested one by one, because `S` may have an infinite
    /// part.
    Member(Box<(Expr, Members)>),
    /// `\subseteq`
    SubsetEq(Pair),
    /// An operator with one operand.
    Unary(Unary, Box<Expr>),
    /// An operator with two operands.
    Binary(Binary, Pair),
    /// A standard module operator whose arguments are evaluated first.
    Strict(&'static str, StrictFn, Box<[Expr]>),
    /// A set that is only enumerated if a condition is true.
    When(Pair),
    /// A constant definition that was not evaluated during compilation. All its uses share the
    /// value.
    Late(Rc<OnceCell<Value>>, Box<Expr>),
    /// The value of a definition without parameters, identified by its number. It only depends on
    /// the variables, so its uses in one state can share it.
    Shared(u32, Box<Expr>),
    /// A standard module operator that reads the spec's inputs.
    Input(&'static str, InputFn, Box<[Expr]>),
    /// A standard module operator that returns random values.
    Random(&'static str, RandomFn, Box<[Expr]>),
    /// `TLCGet(key)`
    Register(Box<Expr>),
    /// `TLCSet(key, value)`
    SetRegister(Pair),
    /// `TLCGetOrDefault` and `TLCGetAndSet`.
    UpdateRegister(Box<RegisterUpdate>),
    /// `AssertError(message, e)`: whether `e` fails.
    Fails(Box<Expr>),
    /// `<<a, b>>`
    Tuple(Box<[Expr]>),
    /// `{a, b}`
    SetEnum(Box<[Expr]>),
    /// `[a |-> e]`, with the fields in shape order.
    Record(Rc<Shape>, Box<[Expr]>),
    /// `[a : S]`, with the fields in shape order.
    RecordSet(Rc<Shape>, Box<[Expr]>),
    /// `[S -> T]`
    FunctionSet(Pair),
    /// `S \X T`
    Product(Box<[Expr]>),
    If(Box<[Expr; 3]>),
    Case(Box<CaseExpr>),
    /// Clears the given slots, and then evaluates the expression.
    Let(Box<[SlotId]>, Box<Expr>),
    /// `\A`
    All(Box<Bind>),
    /// `\E`
    Exists(Box<Bind>),
    Choose(Box<Bind>),
    /// `{x \in S : p}`
    Filter(Box<Bind>),
    /// `{e : x \in S}`
    Map(Box<Bind>),
    /// `[x \in S |-> e]`
    Function(Box<Bind>),
    /// `[x \in S |-> f[x]]`, given by the set and the function.
    Restrict(Pair),
    /// `[f EXCEPT ...]`
    Except(Box<ExceptExpr>),
    /// A unit call.
    Call(Box<CallExpr>),
    /// A call of an operator that was passed as an argument. Its slot is in the frame that is this
    /// many links further out.
    Apply(SlotId, u32, Box<[Argument]>),
    /// A recursive function.
    Recursive(Box<RecursiveExpr>),
    /// A recursive function that is applied in its own body: the slot of its memoised values, the
    /// number of links to that frame, and the argument.
    Memo(SlotId, u32, Box<Expr>),
    /// `ENABLED A`, and the number of variables in `A` for which instances substitute expressions.
    Enabled(Box<Action>, usize),
    /// `A \cdot B` as a condition on a step whose states are both known.
    Composed(Box<Action>),
    /// `SelectSeq(s, Test)`: the sequence, the slot of the element, and the test.
    Select(Box<(Expr, SlotId, Expr)>),
    /// `SortSeq(s, Op)`: the sequence, the slots of two elements, and whether the first comes
    /// before the second.
    Sort(Box<(Expr, [SlotId; 2], Expr)>),
    /// `BagOfAll(F, b)`: the bag, the slot of the element, and the new element.
    BagOfAll(Box<(Expr, SlotId, Expr)>),
    /// An operator that folds a set, a sequence, a function or a bag.
    Higher(Box<HigherExpr>),
    /// `Print(out, value)`
    Print(Pair),
    /// `PrintT(out)`
    PrintT(Box<Expr>),
    /// A recursive function's domain within its own body: the slot holding its memoised values, and
    /// the number of links to that frame.
    MemoDomain(SlotId, u32),
    /// `Assert(condition, message)`
    Assert(Pair),
    /// An expression that cannot be evaluated, with the error message.
    Fail(Box<str>),
    Marked(Box<Marked>),
}

/// An expression that records branches when it is evaluated.
pub struct Marked {
    pub branches: Box<[BranchId]>,
    /// Whether the branches, and those in the body, are taken only if the body is true.
    pub is_disjunct: bool,
    pub body: Expr,
}

/// A slot, and a condition on the value in that slot.
pub type Test = (SlotId, Expr);

/// The tests for the parts of an element.
pub enum Members {
    /// `[S -> T]`: the domain, and the test for the values.
    Functions(Expr, Test),
    /// `[a : S, b : T]`
    Records(Rc<Shape>, Box<[Test]>),
    /// `S \X T`
    Tuples(Box<[Test]>),
    /// `SUBSET S`: the test for the elements.
    Subsets(Test),
    /// `Seq(S)`: the test for the elements.
    Sequences(Test),
}

/// `root[a].b[c]`
pub struct PathExpr {
    /// The function or record.
    pub root: Expr,
    /// The arguments and fields.
    pub steps: Box<[PathAccess]>,
}

/// One step of a path.
pub enum PathAccess {
    /// `[a]`, with the domain position of the most recent argument.
    Index(Expr, Cell<usize>),
    /// `.a`, and the position of the field in the most recently accessed record.
    Field(Symbol, Cell<usize>, Site),
}

/// An operator that folds a set, a sequence, a function or a bag.
pub struct HigherExpr {
    /// The folding operator.
    pub operator: Higher,
    /// The arguments other than the folded operator.
    pub args: Box<[Expr]>,
    /// The slots for the two operands of the folded operator.
    pub slots: [SlotId; 2],
    /// The body of the folded operator.
    pub body: Expr,
}

/// `CASE`
pub struct CaseExpr {
    /// The conditions and their values.
    pub arms: Box<[(Expr, Expr)]>,
    pub other: Option<Expr>,
}

/// A body with bound names.
pub struct Bind {
    /// The bound names with their sets.
    pub binders: Box<[Binder]>,
    pub body: Expr,
}

/// One or more bound names with their set.
pub struct Binder {
    /// The slots of the names.
    pub target: Target,
    /// The names, for reports.
    pub names: Box<[Rc<str>]>,
    /// The set. It does not depend on names of the same quantifier.
    pub set: Expr,
}

/// The slots of bound names.
pub enum Target {
    /// One name.
    Slot(SlotId),
    /// The components of a tuple.
    Tuple(Box<[SlotId]>),
}

/// `[base EXCEPT updates]`
pub struct ExceptExpr {
    /// The function or record.
    pub base: Expr,
    /// The updates, applied in order.
    pub updates: Box<[Update]>,
}

/// One update in an `EXCEPT`.
pub struct Update {
    /// The arguments that lead to the changed part.
    pub path: Box<[Expr]>,
    /// The slot for the old value, `@`.
    pub at: SlotId,
    pub value: Expr,
    /// The origin.
    pub site: Site,
}

/// A unit call.
pub struct CallExpr {
    pub unit: UnitId,
    /// The number of links to the frame that encloses the definition.
    pub hops: u32,
    pub args: Box<[Argument]>,
}

/// An argument of a call.
pub enum Argument {
    /// A simple expression that is evaluated before the call and cannot fail.
    Ready(Expr),
    /// A lazily evaluated expression.
    Lazy(LazyId),
    /// An expression that is evaluated before the call. If this fails, it is evaluated again when
    /// it is needed.
    Eager(LazyId),
    /// A unit that is passed as an operator, and the number of links to the frame that encloses it.
    Operator(UnitId, u32),
    /// An operator that the caller has received as an argument, and the number of links to the
    /// frame that holds it.
    Received(SlotId, u32),
}

/// Reads a register that may not have a value yet, and sets it if there is a new value.
pub struct RegisterUpdate {
    /// The register.
    pub key: Expr,
    /// The value if the register was never set.
    pub default: Expr,
    /// The new value, and the slot from which it reads the old one.
    pub update: Option<(SlotId, Expr)>,
}

/// A recursive function.
pub struct RecursiveExpr {
    pub domain: Expr,
    /// The body, which has one parameter.
    pub unit: UnitId,
    /// The slot for the memoised values.
    pub memo: SlotId,
    /// The argument, if only one value of the function is needed.
    pub argument: Option<Expr>,
}

/// `first \cdot second`
pub struct Composition {
    pub first: Action,
    pub second: Action,
    /// The variables that the second action reads without a prime.
    pub read: Box<[VarId]>,
    /// Whether the next-state relation contains this composition, which makes it one spec step.
    pub is_single_step: bool,
}

/// Code that assigns primed variables.
pub enum Action {
    /// A condition.
    Guard(Expr),
    /// `x' = e`
    Assign(VarId, Expr),
    /// `x' \in S`
    AssignIn(VarId, Expr),
    /// `UNCHANGED` for variables.
    Unchanged(Box<[VarId]>, Site),
    /// `/\`
    And(Box<[Action]>),
    /// `\/`
    Or(Box<[Action]>),
    /// `\E`
    Exists(Box<[Binder]>, Box<Action>),
    /// `\A`: the conjunction of the body for all elements.
    All(Box<[Binder]>, Box<Action>),
    If(Box<(Expr, Action, Action)>),
    Case(Box<[(Expr, Action)]>, Option<Box<Action>>, Site),
    /// Clears the given slots, and then runs the action.
    Let(Box<[SlotId]>, Box<Action>),
    /// `\cdot`
    Compose(Box<Composition>, Site),
    /// A unit call.
    Call(Box<CallExpr>, Site),
    /// A named action within the next-state relation.
    Named(Box<(Rc<str>, Span, Action)>),
    /// An action that records its branch.
    Marked(BranchId, Box<Action>),
}

impl Program {
    /// Returns all files that the spec was loaded from.
    pub fn sources(&self) -> &SourceMap {
        &self.sources
    }

    /// Returns the variable names in declaration order. A [`State`](crate::State) stores its values
    /// in this order.
    pub fn variables(&self) -> &[Symbol] {
        &self.variables
    }

    /// Returns the initial predicate, if the configuration names one.
    pub fn init(&self) -> Option<ActionId> {
        self.init
    }

    /// Returns the next-state relation, if the configuration names one.
    pub fn next(&self) -> Option<ActionId> {
        self.next
    }

    /// Returns the location of a piece of code.
    pub fn span_of(&self, site: Site) -> Span {
        self.sites[site.0 as usize].span
    }

    /// Returns the location of an action in the spec, and its name.
    pub fn action_place(&self, id: ActionId) -> (Span, Rc<str>) {
        let entry = &self.actions[id.0 as usize];
        (entry.span, entry.name.clone())
    }

    /// Returns the location of an expression in the spec, and its name.
    pub fn expression_place(&self, id: ExprId) -> (Span, Rc<str>) {
        let entry = &self.expressions[id.0 as usize];
        (entry.span, entry.name.clone())
    }

    /// Returns the indices of the variables that an expression may read, in ascending order.
    pub fn reads(&self, id: ExprId) -> &[usize] {
        &self.expressions[id.0 as usize].reads
    }

    /// Returns true if the value of an expression in a state never needs to be evaluated twice.
    /// Expressions that print or use registers are not repeatable.
    pub fn is_repeatable(&self, id: ExprId) -> bool {
        self.expressions[id.0 as usize].repeatable
    }

    /// Returns the symbol for a string, reusing the spec's own symbol if there is one so that
    /// comparisons are fast.
    pub fn symbol(&self, text: &str) -> Symbol {
        self.symbols
            .get(text)
            .cloned()
            .unwrap_or_else(|| Symbol::new(text))
    }

    /// Returns the shape of records with these fields, reusing the spec's own shape if there is
    /// one.
    pub fn shape(&self, names: Vec<Symbol>) -> Rc<Shape> {
        let shape = Shape::new(names);
        let known = self.shapes.iter().find(|known| ***known == *shape);
        known.cloned().unwrap_or(shape)
    }

    /// Returns the code that computes an expression's value, behind any names and `<<a, b>>[1]`.
    pub fn resolve<'e>(&'e self, expr: &'e Expr) -> &'e Expr {
        match &expr.kind {
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => {
                self.resolve(&self.lazies[lazy.0 as usize].expr)
            }
            Kind::Let(_, inner) | Kind::Shared(_, inner) => self.resolve(inner),
            Kind::Path(path) => {
                if let Kind::Tuple(items) = &self.resolve(&path.root).kind
                    && let [PathAccess::Index(index, _)] = &*path.steps
                    && let Kind::Const(Value::Int(index @ 1..)) = index.kind
                    && let Some(item) = items.get(index as usize - 1)
                {
                    return self.resolve(item);
                }
                expr
            }
            _ => expr,
        }
    }
}

impl Target {
    pub fn slots(&self) -> &[SlotId] {
        match self {
            Target::Slot(slot) => std::slice::from_ref(slot),
            Target::Tuple(slots) => slots,
        }
    }
}

impl Expr {
    /// Returns the expression inside any marks.
    pub fn unmarked(&self) -> &Expr {
        match &self.kind {
            Kind::Marked(marked) => marked.body.unmarked(),
            _ => self,
        }
    }

    /// Returns the only disjunct that can be true, or the expression itself if there is no such
    /// disjunct. A configured constant can disable disjuncts, as in `A \/ "SomeBug" \in KnownBugs`.
    pub fn only_disjunct(&self) -> &Expr {
        let Kind::Or(parts) = &self.kind else {
            return self;
        };

        let mut possible = parts
            .iter()
            .filter(|part| !matches!(part.kind, Kind::Const(Value::Bool(false))));
        match (possible.next(), possible.next()) {
            (Some(part), None) => part.only_disjunct(),
            _ => self,
        }
    }

    /// Returns a quantifier's set as written in the spec, without the early conditions that the
    /// compiler added.
    pub fn written_set(&self) -> &Expr {
        match &self.kind {
            Kind::When(pair) => &pair[1],
            _ => self,
        }
    }

    /// Calls `visit` with the operands that are evaluated in the same frame, except those that
    /// depend on names bound here.
    pub fn operands<'e>(&'e self, visit: &mut dyn FnMut(&'e Expr)) {
        match &self.kind {
            Kind::Not(operand)
            | Kind::Unary(_, operand)
            | Kind::Let(_, operand)
            | Kind::Register(operand)
            | Kind::Late(_, operand)
            | Kind::Shared(_, operand) => {
                visit(operand);
            }
            Kind::And(parts)
            | Kind::Or(parts)
            | Kind::Tuple(parts)
            | Kind::SetEnum(parts)
            | Kind::Record(_, parts)
            | Kind::RecordSet(_, parts)
            | Kind::Product(parts)
            | Kind::Random(_, _, parts)
            | Kind::Input(_, _, parts)
            | Kind::Strict(_, _, parts) => visit_all(parts, visit),
            Kind::Implies(pair)
            | Kind::Equivalent(pair)
            | Kind::Equal(pair)
            | Kind::Compare(_, pair)
            | Kind::Pick(_, _, pair)
            | Kind::Arith(_, pair)
            | Kind::In(pair)
            | Kind::InDomain(pair)
            | Kind::SubsetEq(pair)
            | Kind::Binary(_, pair)
            | Kind::Restrict(pair)
            | Kind::SetRegister(pair)
            | Kind::When(pair)
            | Kind::FunctionSet(pair) => visit_all(&**pair, visit),
            Kind::InInterval(parts) | Kind::If(parts) => visit_all(&**parts, visit),
            Kind::InEnum(element, items) => {
                visit(element);
                visit_all(items, visit);
            }
            Kind::UpdateRegister(update) => {
                visit(&update.key);
                visit(&update.default);
            }
            Kind::Higher(higher) => visit_all(&higher.args, visit),
            Kind::InFilter(both) => visit(&both.0),
            Kind::Member(both) => visit(&both.0),
            Kind::All(bind)
            | Kind::Exists(bind)
            | Kind::Choose(bind)
            | Kind::Filter(bind)
            | Kind::Map(bind)
            | Kind::Function(bind) => {
                for binder in &bind.binders {
                    visit(&binder.set);
                }
            }
            Kind::Path(path) => {
                visit(&path.root);
                for step in &path.steps {
                    if let PathAccess::Index(index, _) = step {
                        visit(index);
                    }
                }
            }
            Kind::Except(except) => visit(&except.base),
            _ => {}
        }
    }
}

fn visit_all<'e>(exprs: &'e [Expr], visit: &mut dyn FnMut(&'e Expr)) {
    for expr in exprs {
        visit(expr);
    }
}

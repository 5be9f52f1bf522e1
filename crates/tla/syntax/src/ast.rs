//! The syntax tree of TLA+ modules.
//!
//! - Parentheses have no node of their own.
//! - Junction lists and chains of `/\` or `\/` are flat. `S \X T \X U` is one product of three
//!   sets, while `(S \X T) \X U` is a product of a product and a set.
//! - Built-in operators and defined operators are both applied by name.

use std::rc::Rc;

use super::source::Span;

/// A name and its location.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ident {
    /// The canonical name. Each operator has one, whatever its spelling in the source: `\leq`
    /// becomes `<=`, `#` becomes `/=`, `\land` becomes `/\`, `\neg` becomes `~`, `\o` becomes
    /// `\circ`, `\equiv` becomes `<=>`, `\union` becomes `\cup`, `(+)` becomes `\oplus`. Unicode
    /// symbols become their ASCII forms. `ℕ`, `ℤ` and `ℝ` become `Nat`, `Int` and `Real`. Unary
    /// minus is `-.`.
    pub name: Rc<str>,
    /// The source location.
    pub span: Span,
}

impl Ident {
    /// Creates a name that has no source location.
    pub fn new(name: &str) -> Ident {
        Ident {
            name: Rc::from(name),
            span: Span::default(),
        }
    }
}

/// A module.
#[derive(Clone, Debug)]
pub struct Module {
    /// Its name.
    pub name: Ident,
    /// The modules that it extends.
    pub extends: Vec<Ident>,
    /// Its declarations, definitions and statements, in order.
    pub units: Vec<Unit>,
    /// From its header to its last line.
    pub span: Span,
    /// Whether it is a standard module written in TLA+. The evaluator may have native code for its
    /// operators.
    pub standard: bool,
}

/// One declaration, definition or statement.
#[derive(Clone, Debug)]
pub enum Unit {
    /// `CONSTANT a, Op(_, _)`.
    Constants(Vec<OpDecl>),
    /// `VARIABLE x, y`.
    Variables(Vec<Ident>),
    /// `RECURSIVE F(_)`.
    Recursive(Vec<OpDecl>),
    /// `Op(a, F(_)) == body`, `a ++ b == body`, ...
    Operator(OpDef),
    /// `f[x \in S, <<a, b>> \in T] == body`, which may use `f`.
    Function(FunctionDef),
    /// `INSTANCE M WITH ...` or `I(p) == INSTANCE M WITH ...`.
    Instance(InstanceDef),
    /// `ASSUME name == expr` or `ASSUME expr`.
    Assume {
        /// Its name, if it has one.
        name: Option<Ident>,
        /// The assumption.
        expr: Expr,
    },
    /// `THEOREM`, `LEMMA` and so on. Proofs are skipped.
    Theorem {
        /// Its name, if it has one.
        name: Option<Ident>,
        /// The statement, or `None` for `ASSUME ... PROVE ...`.
        expr: Option<Expr>,
    },
    /// A module inside the module.
    Module(Module),
}

/// A declared operator or a formal parameter. Plain constants and parameters have arity 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpDecl {
    /// Its name.
    pub name: Ident,
    /// The number of arguments.
    pub arity: usize,
}

/// An operator definition.
#[derive(Clone, Debug)]
pub struct OpDef {
    /// Whether it is `LOCAL`: hidden from modules that extend or instantiate this one.
    pub local: bool,
    /// Its name.
    pub name: Ident,
    /// Its formal parameters.
    pub params: Vec<OpDecl>,
    /// Its body.
    pub body: Expr,
    /// From its name (or `LOCAL`) to the end of its body.
    pub span: Span,
}

/// A function definition.
#[derive(Clone, Debug)]
pub struct FunctionDef {
    /// Whether it is `LOCAL`: hidden from modules that extend or instantiate this one.
    pub local: bool,
    /// Its name.
    pub name: Ident,
    /// Its arguments, each with its set.
    pub bounds: Vec<Bound>,
    /// The value of the function at these arguments.
    pub body: Expr,
    /// From its name (or `LOCAL`) to the end of its body.
    pub span: Span,
}

/// A module instance.
#[derive(Clone, Debug)]
pub struct InstanceDef {
    /// Whether it is `LOCAL`: hidden from modules that extend or instantiate this one.
    pub local: bool,
    /// Its name and parameters, or `None` for a bare `INSTANCE M`.
    pub name: Option<(Ident, Vec<OpDecl>)>,
    /// The module.
    pub module: Ident,
    /// `WITH name <- expr`.
    pub with: Vec<(Ident, Expr)>,
    /// The whole definition.
    pub span: Span,
}

/// An expression.
#[derive(Clone, Debug)]
pub struct Expr {
    /// The expression kind and its operands.
    pub kind: Box<ExprKind>,
    /// The source location.
    pub span: Span,
    /// Whether it is a junction list rather than a chain such as `a /\ b`.
    pub(crate) has_bullets: bool,
}

impl Expr {
    /// Creates an expression that is not written as a bulleted list.
    pub fn new(kind: ExprKind, span: Span) -> Expr {
        Expr {
            kind: Box::new(kind),
            span,
            has_bullets: false,
        }
    }

    /// Creates a name without arguments. It has no source location.
    pub fn name(name: &str) -> Expr {
        Expr::apply(name, Vec::new())
    }

    /// Creates a call to the operator with this canonical name. It has no source location.
    pub fn apply(name: &str, args: Vec<Expr>) -> Expr {
        ExprKind::apply(Ident::new(name), args).into()
    }
}

impl From<ExprKind> for Expr {
    /// Creates an expression that has no source location.
    fn from(kind: ExprKind) -> Expr {
        Expr::new(kind, Span::default())
    }
}

/// A possibly qualified name: `Op`, `I!Op`, `I(x)!J!Op`.
#[derive(Clone, Debug)]
pub struct OpName {
    /// The instances that qualify the name, outermost first, each with its arguments.
    pub path: Vec<(Ident, Vec<Expr>)>,
    /// The last name. In a subexpression name such as `Inv!1` or `Op!:`, this is the selector: a
    /// number, `<<`, `>>`, `:`, `@`, or `()` for the arguments alone, as in `Op!(x)`. Names of
    /// proof steps only occur in proofs.
    pub name: Ident,
}

/// The kinds of expression.
#[derive(Clone, Debug)]
pub enum ExprKind {
    /// A natural number up to `i64::MAX`. The parser rejects larger ones.
    Number(i64),
    /// A decimal number such as `1.5`, as written.
    Decimal(Rc<str>),
    /// An unescaped string, without its quotes.
    String(Rc<str>),
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// `BOOLEAN`.
    Boolean,
    /// `STRING`.
    StringSet,
    /// `@` in an `EXCEPT`.
    At,
    /// A name, or an operator with its arguments: `x`, `Op(a)`, `a + b`, `-a`, `a'`, `UNCHANGED v`,
    /// `[]P`, `a \in S`. If an argument is a name without arguments, it may refer to an operator.
    Apply {
        /// The operator.
        op: OpName,
        /// Its arguments.
        args: Vec<Expr>,
    },
    /// `LAMBDA x, y : body`, which is only allowed as an argument.
    Lambda {
        /// Its parameters.
        params: Vec<Ident>,
        /// Its body.
        body: Expr,
    },
    /// `a /\ b /\ c` or a list of `/\` bullets.
    And(Vec<Expr>),
    /// `a \/ b \/ c` or a list of `\/` bullets.
    Or(Vec<Expr>),
    /// `\A`, `\E`, `\AA` or `\EE`.
    Quantifier {
        /// Its kind.
        quantifier: Quantifier,
        /// Its bound names. Unbounded forms have no set.
        bounds: Vec<Bound>,
        /// Its body.
        body: Expr,
    },
    /// `CHOOSE x \in S : body`, `CHOOSE x : body`.
    Choose {
        /// Its bound name.
        bound: Bound,
        /// Its body.
        body: Expr,
    },
    /// `{a, b}`.
    SetEnum(Vec<Expr>),
    /// `{x \in S : p}`.
    SetFilter {
        /// Its bound name.
        bound: Bound,
        /// The condition for elements.
        predicate: Expr,
    },
    /// `{e : x \in S, y \in T}`.
    SetMap {
        /// The element.
        value: Expr,
        /// Its bound names.
        bounds: Vec<Bound>,
    },
    /// `[x \in S, y \in T |-> e]`.
    Function {
        /// Its bound names.
        bounds: Vec<Bound>,
        /// The value of the function at these arguments.
        body: Expr,
    },
    /// `[S -> T]`.
    FunctionSet {
        /// `S`.
        domain: Expr,
        /// `T`.
        range: Expr,
    },
    /// `[a |-> e, b |-> f]`.
    Record(Vec<(Ident, Expr)>),
    /// `[a : S, b : T]`.
    RecordSet(Vec<(Ident, Expr)>),
    /// `[f EXCEPT ![a][b].c = e, ...]`.
    Except {
        /// The function or record.
        base: Expr,
        /// The changes, in order.
        updates: Vec<Update>,
    },
    /// `f[a]`, `f[a, b]`.
    FunctionApply {
        /// The function.
        function: Expr,
        /// The arguments. Several arguments form a tuple.
        args: Vec<Expr>,
    },
    /// `r.a`.
    Field {
        /// The record.
        record: Expr,
        /// The field.
        field: Ident,
    },
    /// `<<a, b>>`.
    Tuple(Vec<Expr>),
    /// `S \X T \X U`.
    Product(Vec<Expr>),
    /// `IF c THEN a ELSE b`.
    If {
        /// The condition.
        condition: Expr,
        /// The value if the condition is true.
        then: Expr,
        /// The value if the condition is false.
        otherwise: Expr,
    },
    /// `CASE a -> b [] c -> d [] OTHER -> e`.
    Case {
        /// The guards with their values.
        arms: Vec<(Expr, Expr)>,
        /// The value of `OTHER`.
        other: Option<Expr>,
    },
    /// `LET definitions IN body`.
    Let {
        /// Operators, functions, instances and `RECURSIVE` declarations.
        definitions: Vec<Unit>,
        /// The body.
        body: Expr,
    },
    /// `[A]_v`.
    Square {
        /// The action.
        action: Expr,
        /// The variables that may stay unchanged.
        subscript: Expr,
    },
    /// `<<A>>_v`.
    Angle {
        /// The action.
        action: Expr,
        /// The variables that must change.
        subscript: Expr,
    },
    /// `WF_v(A)` or `SF_v(A)`.
    Fairness {
        /// Whether it is `SF`, strong fairness.
        strong: bool,
        /// The variables.
        subscript: Expr,
        /// The action.
        action: Expr,
    },
    /// `name(x) :: body`.
    Label {
        /// Its name.
        name: Ident,
        /// Its parameters: all names that are bound around it.
        params: Vec<Ident>,
        /// The labelled expression.
        body: Expr,
    },
}

impl ExprKind {
    /// Applies an operator whose name has no qualifiers.
    pub(crate) fn apply(name: Ident, args: Vec<Expr>) -> ExprKind {
        let op = OpName {
            path: Vec::new(),
            name,
        };
        ExprKind::Apply { op, args }
    }
}

/// The kind of a quantifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantifier {
    /// `\A`.
    All,
    /// `\E`.
    Exists,
    /// `\AA`.
    TemporalAll,
    /// `\EE`.
    TemporalExists,
}

/// Bound names with their set.
#[derive(Clone, Debug)]
pub struct Bound {
    /// The names.
    pub pattern: Pattern,
    /// The set, or `None` in unbounded forms.
    pub set: Option<Expr>,
}

/// The names of a bound.
#[derive(Clone, Debug)]
pub enum Pattern {
    /// `x, y \in S`: each name ranges over the whole set.
    Names(Vec<Ident>),
    /// `<<x, y>> \in S`: the names are the components of a tuple.
    Tuple(Vec<Ident>),
}

/// One update in an `EXCEPT`.
#[derive(Clone, Debug)]
pub struct Update {
    /// The path to the changed value, with at least one step.
    pub path: Vec<ExceptStep>,
    /// The new value, in which `@` is the old value.
    pub value: Expr,
    /// From `!` to the end of the value.
    pub span: Span,
}

/// One step in an update's path.
#[derive(Clone, Debug)]
pub enum ExceptStep {
    /// `[a]` or `[a, b]`.
    Index(Vec<Expr>),
    /// `.a`.
    Field(Ident),
}

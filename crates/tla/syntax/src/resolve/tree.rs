//! The resolved tree, in which every name is a reference to its definition.
//!
//! Each definition is resolved once, in its own module. The substitutions of an `INSTANCE` are not
//! copied into the definitions. Instead, a reference has the [`Path`] of the instances that it goes
//! through, and the compiler applies the substitutions.

use std::rc::Rc;

use crate::hash::Map;
use crate::source::Span;

/// The index of a definition in [`Resolved::defs`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DefId(pub u32);

/// The index of a constant or variable in [`Resolved::decls`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeclId(pub u32);

/// A bound name's index in [`Resolved::locals`]: a parameter, a quantified name, or a `LET`
/// operator or instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LocalId(pub u32);

/// The index of an instance in [`Resolved::instances`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InstanceId(pub u32);

/// The index of a module in [`Resolved::modules`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ModuleId(pub u32);

/// A spec whose names are resolved.
#[derive(Debug, Default)]
pub struct Resolved {
    /// The constants and variables of all modules.
    pub decls: Vec<Decl>,
    /// The definitions of all modules.
    pub defs: Vec<Def>,
    /// The bound names of all modules.
    pub locals: Vec<Local>,
    /// The instances of all modules.
    pub instances: Vec<Instance>,
    /// The names of all modules.
    pub modules: Vec<Rc<str>>,
    /// The names visible in the root module, in order.
    pub visible: Vec<(Rc<str>, Entity)>,
    /// The position of each name in `visible`.
    pub(super) positions: Map<Rc<str>, usize>,
    /// The constants and variables declared in the root module and the modules it extends, in
    /// order.
    pub root_decls: Vec<DeclId>,
    /// The assumptions of all modules.
    pub assumptions: Vec<Expr>,
    /// The assumptions in the root module and the modules it extends, as indices into
    /// `assumptions`.
    pub checked: Vec<usize>,
}

/// A declared constant or variable.
#[derive(Clone, Debug)]
pub struct Decl {
    /// The name in its module, without instance qualifiers.
    pub name: Rc<str>,
    /// The number of arguments.
    pub arity: usize,
    /// Whether it is a variable rather than a constant.
    pub variable: bool,
    /// Where it is declared.
    pub span: Span,
}

impl Decl {
    /// Returns "constant" or "variable", for messages.
    pub(crate) fn kind(&self) -> &'static str {
        if self.variable {
            "variable"
        } else {
            "constant"
        }
    }
}

/// A defined operator.
#[derive(Debug)]
pub struct Def {
    /// The name in its module, without instance qualifiers.
    pub name: Rc<str>,
    /// The formal parameters.
    pub params: Vec<Param>,
    /// The definition's body.
    pub body: Body,
    /// Where its name is defined.
    pub span: Span,
    /// Whether it is declared by `RECURSIVE`, so that it may refer to itself.
    pub recursive: bool,
    /// Whether it is the same in all instances of its module.
    pub closed: bool,
    /// The module that defines it.
    pub module: ModuleId,
    /// Whether this module is a standard module.
    pub standard: bool,
}

/// The body of a definition.
#[derive(Debug)]
pub enum Body {
    /// An ordinary definition, `Op(a) == e`.
    Expr(Expr),
    /// `f[x \in S] == e`, where `e` uses `f`. The expression is the function, in which the
    /// `LocalId` refers to `f`.
    Function(LocalId, Expr),
    /// An operator that the evaluator implements, identified by module name and operator name.
    Native,
    /// An operator that was declared by `RECURSIVE` but is not defined yet.
    Missing,
}

/// A formal parameter.
#[derive(Clone, Debug)]
pub struct Param {
    /// The bound name of the parameter in the body.
    pub local: LocalId,
    /// The number of arguments.
    pub arity: usize,
}

impl Param {
    /// Creates a parameter that takes a value rather than an operator.
    pub(crate) fn value(local: LocalId) -> Param {
        Param { local, arity: 0 }
    }

    /// Creates a parameter of an operator without a body, so no expression refers to it.
    pub(crate) fn unnamed(arity: usize) -> Param {
        Param {
            local: LocalId(u32::MAX),
            arity,
        }
    }
}

/// A bound name.
#[derive(Clone, Debug)]
pub struct Local {
    /// The name as written.
    pub name: Rc<str>,
    /// The number of arguments.
    pub arity: usize,
    /// Where it is bound.
    pub span: Span,
}

/// `INSTANCE M WITH ...`.
#[derive(Debug)]
pub struct Instance {
    /// The instantiated module.
    pub module: ModuleId,
    /// The formal parameters of `I(p) == INSTANCE ...`.
    pub params: Vec<Param>,
    /// The substitution for each constant and variable in the module.
    pub with: Vec<(DeclId, Arg)>,
    /// The names that the module exports. Empty for an `INSTANCE` without a name.
    pub members: Vec<(Rc<str>, Entity)>,
    /// The bound name of an instance in a `LET`, which depends on the names around it.
    pub local: Option<LocalId>,
    /// The location of the whole definition.
    pub span: Span,
}

/// The instances that a reference goes through, outermost first.
pub type Path = Rc<[PathStep]>;

/// One instance of a path.
#[derive(Clone, Debug)]
pub struct PathStep {
    /// The instance of this step.
    pub instance: InstanceId,
    /// The arguments of a parametrised instance, as in `I(1)!Op`.
    pub args: Rc<Vec<Arg>>,
}

/// What a name refers to.
#[derive(Clone, Debug)]
pub enum Entity {
    /// A constant or a variable.
    Decl(DeclId),
    /// A definition, and the instances through which it is visible.
    Def(DefId, Path),
    /// A bound name.
    Local(LocalId),
    /// A named instance, and the instances through which it is visible.
    Instance(InstanceId, Path),
    /// An inner module.
    Module(ModuleId),
}

/// A resolved expression.
#[derive(Debug)]
pub struct Expr {
    /// The expression kind and its operands.
    pub kind: Box<ExprKind>,
    /// The source location.
    pub span: Span,
    /// Its label, if it has one.
    pub label: Option<Rc<Label>>,
    /// Whether it is a junction list rather than a chain such as `a /\ b`.
    pub(crate) has_bullets: bool,
}

/// `name(x) ::` in front of an expression.
#[derive(Debug)]
pub struct Label {
    /// The name as written.
    pub name: Rc<str>,
    /// Its parameters: all names that are bound between the label and the enclosing definition or
    /// label.
    pub params: Vec<LocalId>,
}

/// An argument of a call, or the substitution for a constant or variable.
#[derive(Debug)]
pub enum Arg {
    /// An expression.
    Value(Expr),
    /// An operator, for a parameter such as `Op(_)`.
    Operator(Operator),
}

impl Arg {
    /// Returns the location of the argument.
    pub fn span(&self) -> Span {
        match self {
            Arg::Value(expr) => expr.span,
            Arg::Operator(Operator::Named(_, span)) => *span,
            Arg::Operator(Operator::Lambda(lambda)) => lambda.span,
        }
    }
}

/// An operator that is passed as an argument.
#[derive(Debug)]
pub enum Operator {
    /// The name of an operator.
    Named(Callee, Span),
    /// `LAMBDA params : body`.
    Lambda(Rc<Lambda>),
}

/// `LAMBDA params : body`, or the definition of a `LET`.
#[derive(Debug)]
pub struct Lambda {
    /// The formal parameters.
    pub params: Vec<Param>,
    /// The expression after the colon, or after `==` in a `LET`.
    pub body: Expr,
    /// The location of the whole expression.
    pub span: Span,
}

/// The operator that a call applies.
#[derive(Clone, Debug)]
pub enum Callee {
    /// A definition, and the instances through which it is visible.
    Def(DefId, Path),
    /// A declared constant or variable, and the instances through which it is visible.
    Decl(DeclId, Path),
    /// An operator parameter, or an operator of a `LET`.
    Local(LocalId),
    /// A built-in operator.
    Builtin(Builtin),
}

/// The built-in operators, except those with a node of their own in [`ExprKind`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Builtin {
    /// `=`.
    Equal,
    /// `/=`.
    Unequal,
    /// `\in`.
    In,
    /// `\notin`.
    NotIn,
    /// `~`.
    Not,
    /// `/\` as an argument.
    And,
    /// `\/` as an argument.
    Or,
    /// `=>`.
    Implies,
    /// `<=>`.
    Equivalent,
    /// `\subseteq`.
    SubsetEq,
    /// `\cup`.
    Union,
    /// `\cap`.
    Intersection,
    /// `\`.
    Difference,
    /// `SUBSET`.
    Powerset,
    /// `UNION`.
    BigUnion,
    /// `DOMAIN`.
    Domain,
    /// `'`.
    Prime,
    /// `UNCHANGED`.
    Unchanged,
    /// `ENABLED`.
    Enabled,
    /// `\cdot`.
    Compose,
    /// `[]`.
    Always,
    /// `<>`.
    Eventually,
    /// `~>`.
    LeadsTo,
    /// `-+->`.
    Guarantees,
}

/// Each built-in operator's canonical name and arity.
const BUILTINS: [(&str, usize, Builtin); 24] = [
    ("~", 1, Builtin::Not),
    ("SUBSET", 1, Builtin::Powerset),
    ("UNION", 1, Builtin::BigUnion),
    ("DOMAIN", 1, Builtin::Domain),
    ("'", 1, Builtin::Prime),
    ("UNCHANGED", 1, Builtin::Unchanged),
    ("ENABLED", 1, Builtin::Enabled),
    ("[]", 1, Builtin::Always),
    ("<>", 1, Builtin::Eventually),
    ("=", 2, Builtin::Equal),
    ("/=", 2, Builtin::Unequal),
    (r"\in", 2, Builtin::In),
    (r"\notin", 2, Builtin::NotIn),
    (r"/\", 2, Builtin::And),
    (r"\/", 2, Builtin::Or),
    ("=>", 2, Builtin::Implies),
    ("<=>", 2, Builtin::Equivalent),
    (r"\subseteq", 2, Builtin::SubsetEq),
    (r"\cup", 2, Builtin::Union),
    (r"\cap", 2, Builtin::Intersection),
    (r"\", 2, Builtin::Difference),
    ("~>", 2, Builtin::LeadsTo),
    ("-+->", 2, Builtin::Guarantees),
    (r"\cdot", 2, Builtin::Compose),
];

impl Builtin {
    /// Returns the operator with this canonical name and number of operands.
    pub(crate) fn find(name: &str, operands: usize) -> Option<Builtin> {
        let mut all = BUILTINS.iter();
        let (.., builtin) = all.find(|(known, arity, _)| *known == name && *arity == operands)?;
        Some(*builtin)
    }

    /// Returns the canonical name.
    pub fn name(self) -> &'static str {
        let found = BUILTINS.iter().find(|(.., builtin)| *builtin == self);
        found.expect("each built-in operator has a name").0
    }
}

/// The form of an expression, with its parts.
#[derive(Debug)]
pub enum ExprKind {
    /// An integer.
    Int(i64),
    /// A decimal number, as written.
    Decimal(Rc<str>),
    /// A string, without quotes and escapes.
    Str(Rc<str>),
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// `BOOLEAN`.
    Boolean,
    /// `STRING`.
    Strings,
    /// A bound name of arity 0, or `@`.
    Local(LocalId),
    /// A constant or variable of arity 0.
    Decl(DeclId),
    /// A call. A reference to a definition without parameters is also a call.
    Call(Callee, Vec<Arg>),
    /// A subexpression of a definition: `Inv!2`.
    Part(Box<Part>),
    /// A built-in operator with its operands.
    Builtin(Builtin, Vec<Expr>),
    /// `a /\ b /\ c`.
    And(Vec<Expr>),
    /// `a \/ b \/ c`.
    Or(Vec<Expr>),
    /// A quantifier. The first binder is the outermost.
    Quantifier(Quantifier, Vec<Binder>, Expr),
    /// `CHOOSE x \in S : p`.
    Choose(Binder, Expr),
    /// `{a, b}`.
    SetEnum(Vec<Expr>),
    /// `{x \in S : p}`.
    SetFilter(Binder, Expr),
    /// `{e : x \in S}`.
    SetMap(Vec<Binder>, Expr),
    /// `[x \in S |-> e]`.
    Function(Vec<Binder>, Expr),
    /// `[S -> T]`.
    FunctionSet(Expr, Expr),
    /// `[a |-> e]`.
    Record(Vec<(Rc<str>, Expr)>),
    /// `[a : S]`.
    RecordSet(Vec<(Rc<str>, Expr)>),
    /// `[f EXCEPT ...]`.
    Except(Expr, Vec<Update>),
    /// `f[a]`. Several arguments are resolved to a tuple.
    FunctionApply(Expr, Expr),
    /// `r.a`.
    Field(Expr, Rc<str>),
    /// `<<a, b>>`.
    Tuple(Vec<Expr>),
    /// `S \X T`.
    Product(Vec<Expr>),
    /// `IF a THEN b ELSE c`.
    If(Expr, Expr, Expr),
    /// `CASE`: the guards with their values, and the value of `OTHER`.
    Case(Vec<(Expr, Expr)>, Option<Expr>),
    /// `LET` definitions `IN` e.
    Let(Vec<LetDef>, Expr),
    /// `[A]_v`.
    Square(Expr, Expr),
    /// `<<A>>_v`.
    Angle(Expr, Expr),
    /// `WF_v(A)` or `SF_v(A)`: whether it is strong fairness, the subscript and the action.
    Fairness(bool, Expr, Expr),
}

/// A subexpression of a definition. See "Specifying Systems" (Lamport) and its TLA+2 supplement.
#[derive(Debug)]
pub struct Part {
    /// The definition.
    pub callee: Callee,
    /// The arguments of the definition.
    pub args: Vec<Arg>,
    /// The selectors that lead from the body of the definition to the subexpression.
    pub steps: Vec<Selector>,
}

/// One step from an expression to its subexpression.
#[derive(Debug)]
pub struct Selector {
    /// The selected part.
    pub kind: SelectorKind,
    /// The values of the names that are bound between the two.
    pub args: Vec<Arg>,
    /// The location of the name or number after `!`.
    pub span: Span,
}

/// The kind of a selector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SelectorKind {
    /// `!2`: an operand, conjunct, argument or set, counted from 1. `!<<` is the first, `!>>` the
    /// second.
    Number(usize),
    /// `!(e)`, or `!@` for an operator: the body of an expression that binds names.
    Body,
    /// `!lab(e)`: a labelled expression.
    Label(Rc<str>),
    /// `!Op(e)`: an operator of a `LET`.
    Operator(Rc<str>),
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
#[derive(Debug)]
pub struct Binder {
    /// The bound name, or the names for the components of a tuple.
    pub pattern: Pattern,
    /// The set, or `None` in unbounded forms.
    pub set: Option<Expr>,
}

impl Binder {
    /// Returns the names that it binds.
    pub fn locals(&self) -> &[LocalId] {
        match &self.pattern {
            Pattern::Name(local) => std::slice::from_ref(local),
            Pattern::Tuple(locals) => locals,
        }
    }
}

/// The names that a binder binds.
#[derive(Debug)]
pub enum Pattern {
    /// One name.
    Name(LocalId),
    /// The components of a tuple.
    Tuple(Vec<LocalId>),
}

/// One update in an `EXCEPT`.
#[derive(Debug)]
pub struct Update {
    /// The path to the changed value, with at least one step.
    pub path: Vec<Expr>,
    /// The bound name of `@`.
    pub at: LocalId,
    /// The new value, in which `@` is the old one.
    pub value: Expr,
    /// The span from `!` to the end of the value.
    pub span: Span,
}

/// One definition of a `LET`.
#[derive(Debug)]
pub enum LetDef {
    /// `Op(a) == e`.
    Operator {
        /// The name as written.
        name: Rc<str>,
        /// The bound name that refers to it.
        local: LocalId,
        /// Its parameters and body.
        lambda: Rc<Lambda>,
        /// Whether it is declared by `RECURSIVE`, so that it may refer to itself.
        recursive: bool,
    },
    /// A function whose body refers to itself by `local`.
    Function {
        /// The name as written.
        name: Rc<str>,
        /// The bound name that refers to it, also in its own body.
        local: LocalId,
        /// The function `[x \in S |-> e]`. It has no parameters.
        function: Rc<Lambda>,
    },
    /// An instance. It depends on the names that are bound around it.
    Instance(InstanceId),
}

impl Resolved {
    /// Returns the meaning of a name in the root module.
    pub fn entity(&self, name: &str) -> Option<&Entity> {
        Some(&self.visible[*self.positions.get(name)?].1)
    }

    /// Returns a constant or variable of this tree.
    pub fn decl(&self, id: DeclId) -> &Decl {
        &self.decls[id.0 as usize]
    }

    /// Returns a definition of this tree.
    pub fn def(&self, id: DefId) -> &Def {
        &self.defs[id.0 as usize]
    }

    pub(crate) fn def_mut(&mut self, id: DefId) -> &mut Def {
        &mut self.defs[id.0 as usize]
    }

    /// Returns a bound name of this tree.
    pub fn local(&self, id: LocalId) -> &Local {
        &self.locals[id.0 as usize]
    }

    /// Returns an instance of this tree.
    pub fn instance(&self, id: InstanceId) -> &Instance {
        &self.instances[id.0 as usize]
    }
}

impl Expr {
    /// Creates an expression without a label.
    pub(crate) fn new(kind: ExprKind, span: Span) -> Expr {
        Expr {
            kind: Box::new(kind),
            span,
            label: None,
            has_bullets: false,
        }
    }

    /// Calls `visit` with each direct subexpression. Definitions of a `LET` and operators passed as
    /// arguments are omitted.
    pub fn children<'e>(&'e self, visit: &mut dyn FnMut(&'e Expr)) {
        match &*self.kind {
            ExprKind::Int(_)
            | ExprKind::Decimal(_)
            | ExprKind::Str(_)
            | ExprKind::Bool(_)
            | ExprKind::Boolean
            | ExprKind::Strings
            | ExprKind::Local(_)
            | ExprKind::Decl(_) => {}
            ExprKind::Builtin(_, parts)
            | ExprKind::And(parts)
            | ExprKind::Or(parts)
            | ExprKind::SetEnum(parts)
            | ExprKind::Tuple(parts)
            | ExprKind::Product(parts) => {
                for part in parts {
                    visit(part);
                }
            }
            ExprKind::Call(_, args) => visit_values(args, visit),
            ExprKind::Part(part) => {
                visit_values(&part.args, visit);
                for step in &part.steps {
                    visit_values(&step.args, visit);
                }
            }
            ExprKind::Quantifier(_, binders, body)
            | ExprKind::SetMap(binders, body)
            | ExprKind::Function(binders, body) => {
                for set in binders.iter().flat_map(|binder| &binder.set) {
                    visit(set);
                }
                visit(body);
            }
            ExprKind::Choose(binder, body) | ExprKind::SetFilter(binder, body) => {
                if let Some(set) = &binder.set {
                    visit(set);
                }
                visit(body);
            }
            ExprKind::Record(fields) | ExprKind::RecordSet(fields) => {
                for (_, value) in fields {
                    visit(value);
                }
            }
            ExprKind::Case(arms, other) => {
                for (guard, value) in arms {
                    visit(guard);
                    visit(value);
                }
                if let Some(value) = other {
                    visit(value);
                }
            }
            ExprKind::Except(base, updates) => {
                visit(base);
                for update in updates {
                    for step in &update.path {
                        visit(step);
                    }
                    visit(&update.value);
                }
            }
            ExprKind::If(condition, then, otherwise) => {
                visit(condition);
                visit(then);
                visit(otherwise);
            }
            ExprKind::FunctionSet(a, b)
            | ExprKind::FunctionApply(a, b)
            | ExprKind::Square(a, b)
            | ExprKind::Angle(a, b)
            | ExprKind::Fairness(_, a, b) => {
                visit(a);
                visit(b);
            }
            ExprKind::Field(record, _) => visit(record),
            ExprKind::Let(_, body) => visit(body),
        }
    }

    /// Calls `visit` with the body of each `LAMBDA` that is an argument.
    pub fn lambdas<'e>(&'e self, visit: &mut dyn FnMut(&'e Expr)) {
        let ExprKind::Call(_, args) = &*self.kind else {
            return;
        };
        for arg in args {
            if let Arg::Operator(Operator::Lambda(lambda)) = arg {
                visit(&lambda.body);
            }
        }
    }
}

/// Calls `visit` with each argument that is not an operator.
fn visit_values<'e>(args: &'e [Arg], visit: &mut dyn FnMut(&'e Expr)) {
    for arg in args {
        if let Arg::Value(expr) = arg {
            visit(expr);
        }
    }
}

//! The JSON that Quint's compiler writes. An unknown kind of declaration or expression is an error.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use serde::de::IgnoredAny;

/// The ID of a declaration or an expression.
pub type Id = u64;

/// For each parameter of an operator, the number of arguments that it takes itself. A value has no
/// parameters.
pub type Signature = Vec<usize>;

/// The output of `quint typecheck`.
#[derive(Deserialize)]
pub struct Program {
    pub modules: Vec<Module>,
    types: BTreeMap<Id, TypeScheme>,
}

impl Program {
    /// Returns the number of arguments that a parameter or a constant takes.
    pub fn arity(&self, id: Id) -> usize {
        match self.types.get(&id) {
            Some(scheme) if scheme.r#type.kind == "oper" => scheme.r#type.args.len(),
            _ => 0,
        }
    }

    /// Returns the signature of a definition with this body.
    pub fn signature(&self, body: &Expr) -> Signature {
        match &body.kind {
            ExprKind::Lambda { params, .. } => params.iter().map(|it| self.arity(it.id)).collect(),
            _ => vec![0; self.arity(body.id)],
        }
    }
}

#[derive(Deserialize)]
struct TypeScheme {
    r#type: Type,
}

#[derive(Deserialize)]
struct Type {
    kind: String,
    #[serde(default)]
    args: Vec<IgnoredAny>,
}

#[derive(Deserialize)]
pub struct Module {
    pub id: Id,
    pub name: String,
    pub declarations: Vec<Declaration>,
}

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Declaration {
    Const(Named),
    Var(Named),
    Def(Definition),
    Assume { assumption: Expr },
    Typedef {},
    Import(Import),
    Instance(Import),
    Export(Import),
}

/// A constant, a variable or a parameter.
#[derive(Deserialize)]
pub struct Named {
    pub id: Id,
    pub name: String,
}

#[derive(Deserialize)]
pub struct Definition {
    pub name: String,
    pub qualifier: Qualifier,
    /// The body. It is a lambda if the definition has parameters.
    pub expr: Expr,
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum Qualifier {
    PureVal,
    PureDef,
    Val,
    Def,
    Nondet,
    Action,
    Run,
    Temporal,
    Invariant,
    Observation,
}

/// An import, an instance or an export.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Import {
    /// The name of the module.
    pub proto_name: String,
    /// The name after the dot, which may be `*`.
    pub def_name: Option<String>,
    /// The name after `as`.
    pub qualified_name: Option<String>,
    /// The values that an instance assigns to constants.
    #[serde(default)]
    pub overrides: Vec<(Named, Expr)>,
}

#[derive(Deserialize)]
pub struct Expr {
    pub id: Id,
    #[serde(flatten)]
    pub kind: ExprKind,
}

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum ExprKind {
    Bool {
        value: bool,
    },
    Int {
        value: serde_json::Number,
    },
    Str {
        value: String,
    },
    Name {
        name: String,
    },
    App {
        opcode: String,
        args: Vec<Expr>,
    },
    Lambda {
        params: Vec<Named>,
        expr: Box<Expr>,
    },
    Let {
        opdef: Box<Definition>,
        expr: Box<Expr>,
    },
}

/// The output of `quint parse --source-map`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Locations {
    /// The absolute path of each file, by its number.
    pub source_index: BTreeMap<u64, PathBuf>,
    /// The file index and the positions of the first and last characters.
    pub map: BTreeMap<Id, (u64, Position, Position)>,
}

/// A zero-based line and character position.
#[derive(Deserialize)]
pub struct Position {
    pub line: Option<usize>,
    pub col: Option<usize>,
}

//! The standard modules.
//!
//! Common operators such as `+` and `Append` are compiled to special instructions. The others are
//! Rust functions that take evaluated arguments and return a value.

pub mod bags;
mod finite_sets;
mod io;
pub mod json;
mod numbers;
pub mod pattern;
mod sequences;
pub mod text;
mod tlc;

use modelfuzz_syntax::standard::{Natives, Signature};

use crate::ir::Program;
use crate::value::{Set, Value};
use modelfuzz_syntax::resolve::tree::{Body, Def, Resolved};

pub use tlc::java_property;

/// A function from evaluated arguments to a value or an error message.
pub type StrictFn = fn(&[Value]) -> Result<Value, String>;

/// A function from evaluated arguments to a value or an error message, which may read the inputs of
/// the program.
pub type InputFn = fn(&[Value], &Program) -> Result<Value, String>;

/// A function from evaluated arguments and a random seed to a value or an error message.
pub type RandomFn = fn(&[Value], u64) -> Result<Value, String>;

/// An operator that is implemented in Rust.
#[derive(Debug)]
pub struct Native {
    pub name: &'static str,
    /// The arity of each parameter: 0 for a value, 1 or more for an operator.
    pub params: &'static [usize],
    /// The implementation.
    pub form: Form,
}

/// The implementation of an operator.
#[derive(Clone, Copy, Debug)]
pub enum Form {
    /// A value that is computed when the spec is compiled.
    Constant(fn() -> Value),
    /// An integer comparison.
    Compare(Compare),
    /// An arithmetic operation on integers.
    Arith(Arith),
    /// An operator with one operand.
    Unary(Unary),
    /// An operator with two operands.
    Binary(Binary),
    /// A function of evaluated arguments.
    Strict(StrictFn),
    /// A function of evaluated arguments and the spec's inputs.
    Input(InputFn),
    /// A function of evaluated arguments and a random seed.
    Random(RandomFn),
    /// An operator that combines elements with an accumulator, such as `FoldSet`.
    Higher(Higher),
    /// An operator that the compiler treats specially.
    Special(Special),
    /// An operator that is not supported, with the reason.
    Refused(&'static str),
}

/// Integer comparisons.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compare {
    /// `<`.
    Less,
    /// `<=`.
    LessEqual,
    /// `>`.
    Greater,
    /// `>=`.
    GreaterEqual,
}

/// Arithmetic operations on integers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arith {
    /// `+`.
    Add,
    /// `-`.
    Subtract,
    /// `*`.
    Multiply,
    /// `\div`.
    Divide,
    /// `%`.
    Modulo,
    /// `^`.
    Power,
}

/// Operators with one operand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unary {
    /// `-a`.
    Negate,
    /// `SUBSET`.
    Powerset,
    /// `UNION`.
    BigUnion,
    Domain,
    Cardinality,
    Len,
    Head,
    Tail,
    Seq,
}

/// Operators with two operands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Binary {
    /// `a..b`.
    Interval,
    /// `\cup`.
    Union,
    /// `\cap`.
    Intersection,
    /// `\`.
    Difference,
    Append,
    /// `\o`.
    Concat,
    /// `:>`.
    MapsTo,
    /// `@@`.
    Merge,
}

/// Operators that combine elements with an accumulator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Higher {
    /// `FoldSet(op, base, set)`.
    FoldSet,
    /// `FoldFunction(op, base, f)` and `FoldSeq(op, base, s)`.
    FoldFunction,
    /// `FoldFunctionOnSet(op, base, f, set)`.
    FoldFunctionOnSet,
    /// `FoldLeft(op, base, s)`.
    FoldLeft,
    /// `FoldRight(op, s, base)`.
    FoldRight,
    /// `FoldLeftDomain(op, base, s)`.
    FoldLeftDomain,
    /// `FoldRightDomain(op, s, base)`.
    FoldRightDomain,
    /// `FoldBag(op, base, bag)`.
    FoldBag,
}

/// Operators that the compiler treats specially.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Special {
    SelectSeq,
    SortSeq,
    BagOfAll,
    Print,
    PrintT,
    Assert,
    /// `TLCEval`, which returns its argument.
    Identity,
    /// `TLCGet`.
    Register,
    /// `TLCGetOrDefault`.
    RegisterOrDefault,
    /// `TLCGetAndSet`.
    UpdateRegister,
    /// `TLCSet`.
    SetRegister,
    AssertEq,
    AssertError,
}

/// The native operators of each standard module.
static NATIVES: &[(&str, &[Native])] = &[
    ("Naturals", numbers::NATURALS),
    ("Integers", numbers::INTEGERS),
    ("Reals", numbers::REALS),
    ("Sequences", sequences::SEQUENCES),
    ("FiniteSets", finite_sets::FINITE_SETS),
    ("Bags", bags::BAGS),
    ("Randomization", finite_sets::RANDOMIZATION),
    ("TLC", tlc::TLC),
    ("TLCExt", tlc::TLC_EXT),
    ("Toolbox", tlc::TOOLBOX),
    ("Apalache", sequences::APALACHE),
    ("BagsExt", bags::BAGS_EXT),
    ("Bitwise", numbers::BITWISE),
    ("CSV", io::CSV),
    ("Combinatorics", numbers::COMBINATORICS),
    ("FiniteSetsExt", finite_sets::FINITE_SETS_EXT),
    ("Functions", sequences::FUNCTIONS),
    ("IOUtils", io::IO_UTILS),
    ("Json", json::JSON),
    ("SVG", io::SVG),
    ("SequencesExt", sequences::SEQUENCES_EXT),
    ("Statistics", numbers::STATISTICS),
];

/// Returns the signatures of all native operators, for the resolver.
pub fn signatures() -> Natives {
    let mut signatures = Natives::default();
    for (module, natives) in NATIVES {
        let operators = natives.iter().map(|native| Signature {
            name: native.name,
            params: native.params,
        });
        signatures.insert(*module, operators.collect());
    }
    signatures
}

/// Returns the implementation of a definition, if it is a native operator.
pub fn native(tree: &Resolved, def: &Def) -> Option<&'static Native> {
    let Body::Native = def.body else { return None };

    let module = &tree.modules[def.module.0 as usize];
    let (_, natives) = NATIVES.iter().find(|(name, _)| *name == &**module)?;
    natives.iter().find(|native| native.name == &*def.name)
}

/// Creates the table entry for an operator.
const fn operator(name: &'static str, params: &'static [usize], form: Form) -> Native {
    Native { name, params, form }
}

/// Creates the table entry for an operator that is a Rust function.
const fn strict(name: &'static str, params: &'static [usize], function: StrictFn) -> Native {
    operator(name, params, Form::Strict(function))
}

/// Returns the arguments of an operator as an array, for pattern matching.
fn unpack<const N: usize>(args: &[Value]) -> &[Value; N] {
    args.try_into().expect("the resolver checks arities")
}

/// Returns the elements of a finite set.
fn elements(value: &Value) -> Result<&Set, String> {
    value.as_set().map_err(|error| error.to_string())
}

/// Fails unless `==` is exact for the arguments and their parts.
fn require_unambiguous(args: &[Value]) -> Result<(), String> {
    args.iter()
        .try_for_each(Value::require_unambiguous)
        .map_err(|error| error.to_string())
}

fn int(value: &Value) -> Result<i64, String> {
    match value {
        Value::Int(value) => Ok(*value),
        other => Err(format!("expected an integer, found {}", describe(other))),
    }
}

/// The maximum length of a value in an error message, in bytes.
const MAX_SHOWN: usize = 1_000;

/// The maximum length of a string that an operator creates from a value, in bytes.
const MAX_TEXT: usize = 16 << 20;

fn too_long() -> String {
    format!("the string would be longer than {MAX_TEXT} bytes")
}

/// Returns the kind and the value for an error message, such as `an integer 5`. Long values are
/// truncated.
pub fn describe(value: &Value) -> String {
    format!("{} {}", value.kind(), value.brief(MAX_SHOWN))
}

#[cfg(test)]
mod tests {
    use modelfuzz_syntax::standard;

    use super::*;
    use crate::ast::Unit;
    use crate::level::Levels;
    use crate::loader::Memory;
    use crate::source::FileId;
    use crate::{load_modules, parse_module};
    use modelfuzz_syntax::resolve::resolve;

    #[test]
    fn every_module_resolves_and_passes_level_checking() {
        for name in standard::names() {
            let root = format!("---- MODULE Root ----\nEXTENDS {name}\n====");
            let loader = Memory::new(vec![("Root.tla".to_owned(), root)]);
            let loaded = load_modules(&loader, "Root").unwrap();
            let tree = resolve(&loaded.modules, signatures());
            assert!(
                tree.is_ok_and(|tree| Levels::check(&tree).is_ok()),
                "{name}"
            );
        }
    }

    #[test]
    fn native_operators_have_the_parameters_of_their_definitions() {
        for (name, natives) in NATIVES {
            let Some(text) = standard::text(name) else {
                assert!(standard::is_standard(name), "{name}");
                continue;
            };

            let module = parse_module(FileId(0), text).unwrap();
            assert_eq!(&*module.name.name, *name);

            for native in *natives {
                let operator = module.units.iter().find_map(|unit| match unit {
                    Unit::Operator(def) if *def.name.name == *native.name => Some(def),
                    _ => None,
                });
                let params: Vec<usize> = operator
                    .unwrap()
                    .params
                    .iter()
                    .map(|param| param.arity)
                    .collect();
                assert_eq!(params, native.params, "{name}!{}", native.name);
            }
        }
    }
}

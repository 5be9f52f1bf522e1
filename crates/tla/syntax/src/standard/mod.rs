//! The standard modules.
//!
//! The CommunityModules that specs use most, Apalache's modules, and modules with theorems are
//! included as TLA+ text. If the user has a file with the same name, the user's module is loaded
//! instead.
//!
//! The other modules, such as `Naturals`, consist of native operators. Native operators have no
//! definition in TLA+. The evaluator implements them and passes their [`Signature`]s to the
//! resolver. It may also implement operators that are defined in TLA+, because this is faster.

use crate::hash::Map;

/// The native operators of each standard module.
pub type Natives = Map<&'static str, Vec<Signature>>;

/// The name and the parameters of a native operator.
#[derive(Clone, Copy, Debug)]
pub struct Signature {
    /// The name, such as `Append` or `+`.
    pub name: &'static str,
    /// The arity of each parameter: 0 for a value, 1 or more for an operator.
    pub params: &'static [usize],
}

/// The modules that consist of native operators, with the modules that they extend.
static NATIVE: &[(&str, &[&str])] = &[
    ("Bags", &[]),
    ("FiniteSets", &[]),
    ("Integers", &["Naturals"]),
    ("Naturals", &[]),
    ("Randomization", &[]),
    ("Reals", &["Integers"]),
    ("Sequences", &[]),
    // Only proofs use its operators, and proofs are not read.
    ("TLAPS", &[]),
    ("TLC", &[]),
    ("TLCExt", &[]),
    ("Toolbox", &[]),
];

macro_rules! text {
    ($name:literal) => {
        ($name, include_str!(concat!("modules/", $name, ".tla")))
    };
}

/// The modules that are written in TLA+, with their source.
static TEXTS: &[(&str, &str)] = &[
    text!("Apalache"),
    text!("BagsExt"),
    text!("BagsTheorems"),
    text!("Bitwise"),
    text!("CSV"),
    text!("Combinatorics"),
    text!("DyadicRationals"),
    text!("FiniteSetTheorems"),
    text!("FiniteSetsExt"),
    text!("FiniteSetsExtTheorems"),
    text!("Folds"),
    text!("FunctionTheorems"),
    text!("Functions"),
    text!("GraphTheorems"),
    text!("Graphs"),
    text!("IOUtils"),
    text!("Json"),
    text!("NaturalsInduction"),
    text!("Quorum"),
    text!("RealTime"),
    text!("Relation"),
    text!("SVG"),
    text!("SequenceTheorems"),
    text!("SequencesExt"),
    text!("SequencesExtTheorems"),
    text!("Statistics"),
    text!("UndirectedGraphs"),
    text!("Variants"),
    text!("VectorClocks"),
    text!("WellFoundedInduction"),
    text!("_Possible"),
];

/// Returns true if the named module is implemented natively, so no file lookup is needed.
pub fn is_standard(name: &str) -> bool {
    extended_by(name).is_some()
}

/// Returns the modules that a module with native operators extends. Returns `None` for all other
/// modules.
pub(crate) fn extended_by(name: &str) -> Option<&'static [&'static str]> {
    NATIVE
        .iter()
        .find(|(known, _)| *known == name)
        .map(|(_, extends)| *extends)
}

/// Returns the text of a standard module that is written in TLA+.
pub fn text(name: &str) -> Option<&'static str> {
    TEXTS
        .iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}

/// Returns the names of all standard modules. Those with native operators come first.
pub fn names() -> impl Iterator<Item = &'static str> {
    NATIVE
        .iter()
        .map(|(name, _)| *name)
        .chain(TEXTS.iter().map(|(name, _)| *name))
}

/// Returns the module of native operators that defines an operator.
pub(crate) fn module_of(natives: &Natives, operator: &str) -> Option<&'static str> {
    for (module, _) in NATIVE {
        if let Some(signatures) = natives.get(module)
            && signatures.iter().any(|native| native.name == operator)
        {
            return Some(module);
        }
    }
    None
}

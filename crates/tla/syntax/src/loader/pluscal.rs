//! Recognises a PlusCal algorithm that was not translated to TLA+.

use crate::ast::{Module, Unit};
use crate::diagnostic::Diagnostic;
use crate::source::{SourceMap, Span};

/// Returns an error if a spec has an algorithm but no variables.
pub(super) fn untranslated(modules: &[Module], sources: &SourceMap) -> Option<Diagnostic> {
    // A `BEGIN TRANSLATION` comment is unreliable: users remove it or write it in advance.
    let own = || modules.iter().filter(|module| !module.standard);
    let mut units = own().flat_map(|module| &module.units);
    if units.any(|unit| matches!(unit, Unit::Variables(..))) {
        return None;
    }

    for module in own() {
        let text = sources.code(module.span);
        for keyword in ["--algorithm", "--fair algorithm"] {
            let Some(offset) = text.find(keyword) else {
                continue;
            };

            let start = module.span.start + offset as u32;
            let span = Span {
                file: module.span.file,
                start,
                end: start + keyword.len() as u32,
            };
            let error = Diagnostic::new(span, "this PlusCal algorithm is not translated to TLA+");
            return Some(error.note(format!(
                "translate it with `java -cp tla2tools.jar pcal.trans {}.tla`",
                module.name.name
            )));
        }
    }
    None
}

//! Mutants, and the edits that put them into a source file.

use std::ops::Range;

use proc_macro2::Span;

/// A small change to the source code.
#[derive(Debug)]
pub struct Mutant {
    pub number: usize,
    pub function: Function,
    /// The name of the mutation operator.
    pub operator: &'static str,
    /// The code that the mutant changes.
    pub span: Span,
}

/// A function to mutate.
#[derive(Clone, Debug)]
pub struct Function {
    pub name: String,
    pub first_line: usize,
    pub last_line: usize,
}

/// A replacement of bytes in a source file. The new text has no line break, so panic and compiler
/// messages keep their line numbers.
#[derive(Debug)]
pub struct Edit {
    pub mutant: usize,
    pub bytes: Range<usize>,
    pub text: String,
}

impl Mutant {
    /// Returns the tab-separated fields of `Mutant` in `benchmark/mutants/rewrite.py`.
    pub fn row(&self, file: &str) -> String {
        let (start, end) = (self.span.start(), self.span.end());
        let fields = [
            self.number.to_string(),
            file.to_owned(),
            self.function.name.clone(),
            self.operator.to_owned(),
            start.line.to_string(),
            start.column.to_string(),
            end.line.to_string(),
            end.column.to_string(),
            self.function.first_line.to_string(),
            self.function.last_line.to_string(),
        ];
        fields.join("\t")
    }
}

/// Applies the edits of every mutant that is not excluded.
pub fn apply(text: &str, mut edits: Vec<Edit>, disabled: &[usize]) -> String {
    edits.retain(|edit| !disabled.contains(&edit.mutant));

    // The sort is stable, so the parentheses of nested mutants keep their order.
    edits.sort_by_key(|edit| edit.bytes.start);

    let mut result = String::new();
    let mut copied = 0;
    for edit in edits {
        result.push_str(&text[copied..edit.bytes.start]);
        result.push_str(&edit.text);
        copied = edit.bytes.end;
    }
    result + &text[copied..]
}

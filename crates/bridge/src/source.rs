//! Quotes and locates parts of a spec for failure reports.

use modelfuzz_tla::source::{SourceMap, Span};

/// Replaces each sequence of spaces and line breaks by one space.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the file, line and column of a part of the spec.
pub fn place(span: Span, sources: &SourceMap) -> String {
    let Some((file, span)) = sources.locate(span) else {
        return "an unknown position".to_owned();
    };

    let (line, column) = file.position(span.start);
    format!("{}:{line}:{column}", file.path.display())
}

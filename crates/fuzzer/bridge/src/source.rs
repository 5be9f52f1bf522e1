//! Quotes and locates parts of a spec for failure reports.

use modelfuzz_tla::source::{SourceMap, Span};

/// Collapses each run of whitespace into a single space.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Formats a span's file, line and column.
pub fn place(span: Span, sources: &SourceMap) -> String {
    let Some((file, span)) = sources.locate(span) else {
        return "an unknown position".to_owned();
    };

    let (line, column) = file.position(span.start);
    format!("{}:{line}:{column}", file.path.display())
}

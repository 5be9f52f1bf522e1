//! Lays out a diagnostic with the `annotate-snippets` crate.

use annotate_snippets::{Annotation, AnnotationKind, Group, Level, Origin, Renderer, Snippet};
use anstyle::Style;

use super::{Diagnostic, shorten};
use crate::source::{SourceFile, SourceMap, Span};

/// Longer source lines are trimmed to about this many columns around their annotations.
const MAX_COLUMNS: usize = 200;

/// Longer source lines are not quoted at all, because laying them out is slow.
const MAX_LINE_BYTES: usize = 4096;

/// A source line and the annotations that start on it.
struct AnnotatedLine<'a> {
    file: &'a SourceFile,
    number: usize,
    column: usize,
    annotations: Vec<Annotation<'a>>,
}

pub(super) fn render(diagnostic: &Diagnostic, sources: &SourceMap, use_colour: bool) -> String {
    let mut group = Group::with_level(Level::ERROR);
    for line in annotated_lines(diagnostic, sources) {
        let path = printable(&line.file.path.to_string_lossy());
        let source = line.file.line(line.number);

        group = if source.len() > MAX_LINE_BYTES {
            group.element(
                Origin::path(path)
                    .line(line.number)
                    .char_column(line.column),
            )
        } else {
            let snippet = Snippet::source(printable(source)).path(path);
            group.element(
                snippet
                    .line_start(line.number)
                    .annotations(line.annotations),
            )
        };
    }
    for note in &diagnostic.notes {
        group = group.element(Level::NOTE.message(printable(&shorten(note))));
    }

    let (renderer, emphasis) = if use_colour {
        (Renderer::styled(), Style::new().bold())
    } else {
        (Renderer::plain(), Style::new())
    };

    let message = printable(&shorten(&diagnostic.message));
    let mut text = format!("{emphasis}{message}{emphasis:#}\n");
    if !group.is_empty() {
        text += &renderer.term_width(MAX_COLUMNS).render(&[group]);
        text.push('\n');
    }
    text
}

/// Groups the spans by line, starting with the primary span. Spans in unknown files are skipped.
fn annotated_lines<'a>(diagnostic: &Diagnostic, sources: &'a SourceMap) -> Vec<AnnotatedLine<'a>> {
    let mut spans: Vec<(Span, AnnotationKind, Option<String>)> = Vec::new();
    if let Some(span) = diagnostic.span {
        spans.push((span, AnnotationKind::Primary, None));
    }
    for (span, label) in &diagnostic.labels {
        spans.push((
            *span,
            AnnotationKind::Context,
            Some(printable(&shorten(label))),
        ));
    }

    let mut lines: Vec<AnnotatedLine<'a>> = Vec::new();
    for (span, kind, label) in spans {
        let Some((file, span)) = sources.locate(span) else {
            continue;
        };

        let (number, column) = file.position(span.start);
        let start = printed_offset(file, number, span.start);
        let end = printed_offset(file, number, span.end).max(start);
        let annotation = kind.span(start..end).label(label);

        let same_line = lines
            .iter_mut()
            .find(|line| std::ptr::eq(line.file, file) && line.number == number);
        match same_line {
            Some(line) => line.annotations.push(annotation),
            None => lines.push(AnnotatedLine {
                file,
                number,
                column,
                annotations: vec![annotation],
            }),
        }
    }
    lines
}

/// Converts a file offset to an offset in the printable form of a line, clamped to that line.
fn printed_offset(file: &SourceFile, line: usize, byte: u32) -> usize {
    let text = file.line(line);
    let offset = (byte as usize).saturating_sub(file.line_start(line));
    printable(&text[..text.floor_char_boundary(offset.min(MAX_LINE_BYTES))]).len()
}

/// Replaces control characters, so that an untrusted spec cannot send commands to the terminal.
fn printable(text: &str) -> String {
    text.replace(
        |c: char| c.is_control() && c != '\n' && c != '\t',
        "\u{fffd}",
    )
}

//! A document with headings, paragraphs, tables and figures, printed as Markdown or as an HTML page.

use std::fmt::Write;

/// A part of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// A heading.
    Heading(String),
    /// A paragraph.
    Line(String),
    /// A list.
    List(Vec<String>),
    /// A table: the head, then the rows. The first column contains names.
    Table(Vec<String>, Vec<Vec<String>>),
    /// A figure as HTML, and its caption. Markdown leaves figures out.
    Figure(String, String),
}

/// A document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Document {
    /// The title.
    pub title: String,
    /// The parts of the document.
    pub blocks: Vec<Block>,
}

impl Document {
    /// Adds a table.
    pub fn table(&mut self, head: &[&str], rows: Vec<Vec<String>>) {
        self.blocks.push(Block::Table(
            head.iter().map(|cell| (*cell).to_owned()).collect(),
            rows,
        ));
    }

    /// Adds a heading.
    pub fn heading(&mut self, text: impl Into<String>) {
        self.blocks.push(Block::Heading(text.into()));
    }

    /// Adds a paragraph.
    pub fn line(&mut self, text: impl Into<String>) {
        self.blocks.push(Block::Line(text.into()));
    }

    /// Returns the document as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = format!("# {}\n", self.title);
        for block in &self.blocks {
            // Writing to a string cannot fail.
            let _ = match block {
                Block::Heading(heading) => writeln!(text, "\n## {heading}"),
                Block::Line(line) => writeln!(text, "\n{line}"),
                Block::List(lines) => {
                    writeln!(
                        text,
                        "\n{}",
                        lines
                            .iter()
                            .map(|line| format!("- {line}"))
                            .collect::<Vec<_>>()
                            .join("\n")
                    )
                }
                Block::Table(head, rows) => table(head, rows, &mut text),
                Block::Figure(..) => Ok(()),
            };
        }
        text
    }

    /// Returns the document as an HTML page.
    pub fn html(&self) -> String {
        let title = escape(&self.title);
        let mut page = format!(
            "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <title>{title}</title>\n<style>\n{}</style>\n</head>\n<body>\n<h1>{title}</h1>\n",
            include_str!("document.css")
        );
        for block in &self.blocks {
            // Writing to a string cannot fail.
            let _ = match block {
                Block::Heading(heading) => writeln!(page, "<h2>{}</h2>", escape(heading)),
                Block::Line(line) => writeln!(page, "<p>{}</p>", escape(line)),
                Block::List(lines) => {
                    let lines: String = lines
                        .iter()
                        .map(|line| format!("<li>{}</li>\n", escape(line)))
                        .collect();
                    writeln!(page, "<ul>\n{lines}</ul>")
                }
                Block::Table(head, rows) => html_table(head, rows, &mut page),
                Block::Figure(figure, caption) => {
                    writeln!(
                        page,
                        "<figure>\n<figcaption>{}</figcaption>\n{figure}</figure>",
                        escape(caption)
                    )
                }
            };
        }
        page + "</body>\n</html>\n"
    }
}

/// Escapes text for the content and for quoted attributes of HTML and SVG. Replaces control characters.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            c if c.is_control() => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

fn table(head: &[String], rows: &[Vec<String>], text: &mut String) -> std::fmt::Result {
    let row = |cells: &[String]| {
        format!(
            "| {} |",
            cells
                .iter()
                .map(|cell| cell.replace('|', "\\|"))
                .collect::<Vec<_>>()
                .join(" | ")
        )
    };
    writeln!(text, "\n{}\n|{}", row(head), " --- |".repeat(head.len()))?;
    rows.iter()
        .try_for_each(|cells| writeln!(text, "{}", row(cells)))
}

fn html_table(head: &[String], rows: &[Vec<String>], page: &mut String) -> std::fmt::Result {
    let row = |cells: &[String], tag: &str| -> String {
        cells
            .iter()
            .map(|cell| format!("<{tag}>{}</{tag}>", escape(cell.trim_matches('`'))))
            .collect()
    };
    writeln!(
        page,
        "<div class=\"wide\"><table>\n<thead><tr>{}</tr></thead>\n<tbody>",
        row(head, "th")
    )?;
    for cells in rows {
        writeln!(page, "<tr>{}</tr>", row(cells, "td"))?;
    }
    writeln!(page, "</tbody>\n</table></div>")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document() -> Document {
        let mut document = Document {
            title: "a < b".to_owned(),
            blocks: Vec::new(),
        };
        document.heading("Head");
        document.line("Line & more");
        document.table(
            &["name", "x|y"],
            vec![vec!["`--a`".to_owned(), "1".to_owned()]],
        );
        document
            .blocks
            .push(Block::List(vec!["one".to_owned(), "two".to_owned()]));
        document
            .blocks
            .push(Block::Figure("<svg></svg>".to_owned(), "shown".to_owned()));
        document
    }

    #[test]
    fn special_characters_are_escaped() {
        assert_eq!(
            escape("<a href=\"x\">&'\u{0}\n"),
            "&lt;a href=&quot;x&quot;&gt;&amp;&#39;\u{fffd}\u{fffd}"
        );
    }

    #[test]
    fn documents_are_printed_as_markdown() {
        let expected = "# a < b\n\n## Head\n\nLine & more\n\n| name | x\\|y |\n| --- | --- |\n| `--a` | 1 |\n\n- one\n- two\n";
        assert_eq!(document().markdown(), expected);
    }

    #[test]
    fn documents_are_printed_as_html() {
        let page = document().html();
        for part in [
            "<title>a &lt; b</title>",
            "<p>Line &amp; more</p>",
            "<td>--a</td><td>1</td>",
            "<svg></svg></figure>",
        ] {
            assert!(page.contains(part), "{part}: {page}");
        }
        assert!(
            !page.contains("http://") && !page.contains("https://") && !page.contains("src="),
            "{page}"
        );
    }
}

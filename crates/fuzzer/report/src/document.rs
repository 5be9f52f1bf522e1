//! A document with headings, paragraphs, tables and figures, printed as Markdown or as an HTML
//! page.

/// A part of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// A heading.
    Heading(String),
    /// A paragraph.
    Line(String),
    /// A list.
    List(Vec<String>),
    /// A list of links within the page, each with its target's ID and its text. Markdown output
    /// has only the text.
    Links(Vec<(String, String)>),
    /// A table's header and rows. The first column contains names.
    Table(Vec<String>, Vec<Vec<String>>),
    /// A table whose cells are sentences, and wrap.
    TextTable(Vec<String>, Vec<TextRow>),
    /// Lines of code or output.
    Code(String),
    /// A relative URL and its text.
    Link(String, String),
    /// An HTML figure and its caption. Omitted from Markdown output.
    Figure(String, String),
}

/// A row of a [`Block::TextTable`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TextRow {
    /// The cells. The first holds a short label, such as a verdict.
    pub cells: Vec<String>,
    /// The relative URL to which the second cell links.
    pub link: Option<String>,
    /// Whether the row needs the reader's attention.
    pub is_marked: bool,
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
            match block {
                Block::Heading(heading) => text += &format!("\n## {heading}\n"),
                Block::Line(line) => text += &format!("\n{line}\n"),
                Block::List(items) => {
                    text.push('\n');
                    for item in items {
                        text += &format!("- {item}\n");
                    }
                }
                Block::Links(links) => {
                    text.push('\n');
                    for (_, item) in links {
                        text += &format!("- {item}\n");
                    }
                }
                Block::Table(head, rows) => text += &markdown_table(head, rows),
                Block::TextTable(head, rows) => {
                    let rows = Vec::from_iter(rows.iter().map(|row| row.cells.clone()));
                    text += &markdown_table(head, &rows);
                }
                Block::Code(code) => text += &format!("\n```text\n{code}\n```\n"),
                Block::Link(url, label) => text += &format!("\n[{label}]({url})\n"),
                Block::Figure(..) => {}
            }
        }
        text
    }

    /// Returns the document as an HTML page.
    pub fn html(&self) -> String {
        let title = escape(&self.title);
        let mut page = format!(
            "<!DOCTYPE html>\n\
             <html lang=\"en\">\n\
             <head>\n\
             <meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src \
             'unsafe-inline'\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <title>{title}</title>\n\
             <style>\n\
             {}</style>\n\
             </head>\n\
             <body>\n\
             <h1>{title}</h1>\n",
            include_str!("document.css")
        );

        for block in &self.blocks {
            match block {
                Block::Heading(heading) => page += &format!("<h2>{}</h2>\n", escape(heading)),
                Block::Line(line) => page += &format!("<p>{}</p>\n", escape(line)),
                Block::List(items) => {
                    page += "<ul>\n";
                    for item in items {
                        page += &format!("<li>{}</li>\n", escape(item));
                    }
                    page += "</ul>\n";
                }
                Block::Links(links) => {
                    page += "<ul>\n";
                    for (id, item) in links {
                        let (id, item) = (escape(id), escape(item));
                        page += &format!("<li><a href=\"#{id}\">{item}</a></li>\n");
                    }
                    page += "</ul>\n";
                }
                Block::Table(head, rows) => page += &html_table(head, rows),
                Block::TextTable(head, rows) => page += &html_text_table(head, rows),
                Block::Code(code) => {
                    let lines = Vec::from_iter(code.lines().map(escape));
                    page += &format!("<pre>{}</pre>\n", lines.join("\n"));
                }
                Block::Link(url, label) => page += &format!("<p>{}</p>\n", link(url, label)),
                Block::Figure(figure, caption) => {
                    page += &format!("<figure>\n<figcaption>{}</figcaption>\n", escape(caption));
                    page += figure;
                    page += "</figure>\n";
                }
            }
        }

        page + "</body>\n</html>\n"
    }
}

/// Escapes text for HTML and SVG content and quoted attributes, replacing control characters.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            // XML has no way to write the last two.
            c if c.is_control() || c == '\u{fffe}' || c == '\u{ffff}' => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

fn markdown_table(head: &[String], rows: &[Vec<String>]) -> String {
    let mut table = format!("\n{}|{}\n", markdown_row(head), " --- |".repeat(head.len()));
    for row in rows {
        table += &markdown_row(row);
    }
    table
}

fn markdown_row(cells: &[String]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
    format!("| {} |\n", cells.join(" | "))
}

fn html_table(head: &[String], rows: &[Vec<String>]) -> String {
    let head = html_cells(head, "th");
    let mut table =
        format!("<div class=\"wide\"><table>\n<thead><tr>{head}</tr></thead>\n<tbody>\n");
    for row in rows {
        table += &format!("<tr>{}</tr>\n", html_cells(row, "td"));
    }
    table + "</tbody>\n</table></div>\n"
}

fn html_text_table(head: &[String], rows: &[TextRow]) -> String {
    let head = html_cells(head, "th");
    let mut table = format!("<table class=\"text\">\n<thead><tr>{head}</tr></thead>\n<tbody>\n");

    for row in rows {
        table += if row.is_marked {
            "<tr class=\"marked\">"
        } else {
            "<tr>"
        };
        for (index, cell) in row.cells.iter().enumerate() {
            table += &match (index, &row.link) {
                (0, _) => format!("<td class=\"narrow\">{}</td>", escape(cell)),
                (1, Some(url)) => format!("<td>{}</td>", link(url, cell)),
                _ => format!("<td>{}</td>", escape(cell)),
            };
        }
        table += "</tr>\n";
    }
    table + "</tbody>\n</table>\n"
}

fn link(url: &str, label: &str) -> String {
    format!("<a href=\"./{}\">{}</a>", escape(url), escape(label))
}

fn html_cells(cells: &[String], tag: &str) -> String {
    let mut html = String::new();
    for cell in cells {
        // Backticks mark code in Markdown and mean nothing in HTML.
        html += &format!("<{tag}>{}</{tag}>", escape(cell.trim_matches('`')));
    }
    html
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
        let expected = "# a < b\n\n\
                        ## Head\n\n\
                        Line & more\n\n\
                        | name | x\\|y |\n\
                        | --- | --- |\n\
                        | `--a` | 1 |\n\n\
                        - one\n\
                        - two\n";
        assert_eq!(document().markdown(), expected);
    }

    #[test]
    fn documents_are_printed_as_html() {
        let page = document().html();
        for part in [
            "<title>a &lt; b</title>",
            "<body>\n<h1>a &lt; b</h1>",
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

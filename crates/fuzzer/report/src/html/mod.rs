//! Renders an execution as a self-contained HTML report: a sequence diagram beside one line for each
//! choice, which expands to the choice's full records.
//!
//! Each choice is a row of a CSS grid, and each part of the diagram is an SVG element that spans
//! some of these rows. The browser therefore stretches the diagram when a row expands.

mod arrows;
mod diagram;
mod lanes;
mod records;
mod rows;
mod summary;
mod tracks;

use lanes::Lanes;
use rows::Rows;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::explanation::Explanation;
use super::history::history_html;
use crate::{escape, quoted};

/// Renders the HTML report.
pub fn html(explanation: &Explanation) -> String {
    let rows = Rows::new(explanation);
    let lanes = Lanes::new(explanation.subject.nodes);
    let title = escape(&format!(
        "{}: {}",
        explanation.subject.target,
        verdict(explanation)
    ));

    let mut page = String::new();
    page.push_str(&format!(
        "<!DOCTYPE html>\n\
         <html lang=\"en\">\n\
         <head>\n\
         <meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src \
         'unsafe-inline'; script-src 'unsafe-inline'\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <title>{title}</title>\n\
         <style>\n\
         {}</style>\n\
         </head>\n\
         <body>\n",
        include_str!("style.css")
    ));
    add_header(explanation, &mut page);

    page.push_str(include_str!("controls.html"));
    push_line!(
        page,
        "<main style=\"--diagram:{}px;--choice:{}ch\">",
        lanes.width(),
        rows.title_columns()
    );
    lanes.add_names(explanation, &mut page);
    push_line!(page, "<div class=\"chart\">");
    rows.add(explanation, &mut page);
    diagram::draw(explanation, &rows, lanes, &mut page);

    page.push_str(&format!(
        "</div>\n</main>\n<script>\n{}</script>\n</body>\n</html>\n",
        include_str!("script.js")
    ));
    page
}

fn verdict(explanation: &Explanation) -> String {
    match &explanation.failure {
        Some(failure) => failure.signature.to_string(),
        None if explanation.doubt.is_some() => "unknown: the search reached its limit".to_owned(),
        None => "no failure".to_owned(),
    }
}

fn add_header(explanation: &Explanation, page: &mut String) {
    let subject = &explanation.subject;
    let mut command = subject.target.clone();
    for option in &subject.options {
        command += &format!(" {}", quoted(option));
    }
    push_line!(page, "<header>\n<h1>{}</h1>", escape(&command));

    let class = if explanation.failure.is_some() {
        "verdict bad"
    } else {
        "verdict"
    };
    page.push_str(&format!(
        "<p class=\"{class}\">{}",
        escape(&verdict(explanation))
    ));
    if let (Some(position), Some(failure)) = (explanation.violation, &explanation.failure) {
        let step = &explanation.steps[position];
        page.push_str(&format!(
            " <a id=\"violation\" href=\"#step-{}\">{}</a>",
            step.number,
            failure.moment()
        ));
    }

    push_line!(page, "</p>");
    add_failure(explanation, page);
    push_line!(page, "</header>");
}

/// Adds the reason for the failure, so that the reader need not search for the failing step.
fn add_failure(explanation: &Explanation, page: &mut String) {
    if let Some(history) = &explanation.history {
        page.push_str(&history_html(history));
    } else if let Some(failure) = &explanation.failure {
        let details = failure.details();
        let mut lines: Vec<&str> = details.lines().collect();

        // The diff matters more than the message that led to it, which can be long.
        if explanation.has_state_reports() && failure.has_event() {
            lines.rotate_left(1);
        }
        lines.splice(..0, failure.summary.lines());
        push_line!(page, "<pre class=\"reason\">{}</pre>", escape_lines(&lines));
    }
}

/// Returns the content of a `pre` element.
fn escape_lines(lines: &[impl AsRef<str>]) -> String {
    // `escape` would replace tabs and line breaks.
    let lines: Vec<String> = lines
        .iter()
        .map(|line| escape(&line.as_ref().replace('\t', "    ")))
        .collect();
    lines.join("\n")
}

/// Shortens text to at most `columns` columns, of which the last is then an ellipsis.
fn cut(text: &str, columns: usize) -> String {
    if text.width() <= columns {
        return text.to_owned();
    }

    let mut start = String::new();
    let mut width = 1;
    for c in text.chars() {
        width += c.width().unwrap_or(1);
        if width > columns {
            break;
        }
        start.push(c);
    }
    start + "…"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_is_cut() {
        assert_eq!(cut("Vote", 4), "Vote");
        assert_eq!(cut("VoteRequest", 5), "Vote…");
        assert_eq!(cut("漢漢漢漢", 6), "漢漢…");
    }
}

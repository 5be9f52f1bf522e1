//! Parses HTML reports and checks their layout in Chromium.

use std::path::Path;

use modelfuzz_core::schedule::Rng;
use modelfuzz_engine::scheduler::Random;
use modelfuzz_report::{Explanation, html};
use modelfuzz_testkit::browser;
use serde_json::Value;

use crate::{EVERYTHING, explain, explain_with};

/// Returns the start tags of a page, in order, without the contents of scripts and styles. Panics
/// if the end tags do not match.
pub fn tags(page: &str) -> Vec<&str> {
    const VOID: [&str; 4] = ["meta", "br", "input", "!DOCTYPE"];
    let mut tags = Vec::new();
    let mut open = Vec::new();
    let mut rest = page;

    while let Some(at) = rest.find('<') {
        let end = rest[at..]
            .find('>')
            .unwrap_or_else(|| panic!("a tag has no end: {}", &rest[at..]));
        let tag = &rest[at + 1..at + end];
        rest = &rest[at + end + 1..];

        let name = tag
            .trim_start_matches('/')
            .split([' ', '\n', '/'])
            .next()
            .unwrap();
        if tag.starts_with('/') {
            assert_eq!(open.pop(), Some(name), "</{name}> closes another element");
            continue;
        }

        tags.push(tag);
        if matches!(name, "script" | "style") {
            let close = format!("</{name}>");
            rest = &rest[rest.find(&close).expect("scripts and styles end") + close.len()..];
        } else if !VOID.contains(&name) && !tag.ends_with('/') {
            open.push(name);
        }
    }

    assert_eq!(open, Vec::<&str>::new(), "elements without end tags");
    tags
}

pub fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let start = tag.find(&format!(" {name}=\""))? + name.len() + 3;
    tag[start..].split('"').next()
}

/// Returns the IDs and the top positions of the rows, and the total height, as a browser lays them
/// out.
pub fn rows(page: &str) -> (Vec<(String, usize)>, usize) {
    let mut top = 0;
    let mut rows = Vec::new();
    for tag in tags(page)
        .into_iter()
        .filter(|tag| tag.starts_with("section "))
    {
        rows.push((attribute(tag, "id").unwrap().to_owned(), top));
        top += pixels(attribute(tag, "style").unwrap());
    }

    (rows, top)
}

/// Returns the single pixel value in a style attribute.
pub fn pixels(style: &str) -> usize {
    style
        .split(':')
        .nth(1)
        .unwrap()
        .trim_end_matches("px")
        .parse()
        .unwrap()
}

/// Returns the number of lines of text in each row.
pub fn lines(page: &str) -> Vec<usize> {
    let sections = page.split("<section ").skip(1);
    sections
        .map(|section| {
            section
                .split("</section>")
                .next()
                .unwrap()
                .matches("</div>")
                .count()
                - 1
        })
        .collect()
}

/// Opens a page in the browser. Returns the report of `check.js` and the page, or `None` if there
/// is no browser.
pub fn open(test: &str, explanation: &Explanation, dark: bool) -> Option<(Value, String)> {
    let page = html(explanation);
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);

    let report = browser::run_script(&page, include_str!("check.js"), &directory, dark)?;
    Some((serde_json::from_str(&report).unwrap(), page))
}

#[test]
fn the_layout_is_correct_in_light_and_dark_mode() {
    let explanation = explain(EVERYTHING);
    for (dark, paper) in [(false, "rgb(255, 255, 255)"), (true, "rgb(20, 23, 28)")] {
        let Some((report, page)) = open(&format!("explain-browser-{dark}"), &explanation, dark)
        else {
            return;
        };

        assert!(report["texts"].as_u64().unwrap() > 60, "{report}");
        assert_eq!(report["overlaps"], serde_json::json!([]));

        assert_eq!(
            (&report["dark"], &report["paper"]),
            (&dark.into(), &paper.into())
        );
        let red = if dark {
            "rgb(255, 123, 136)"
        } else {
            "rgb(179, 18, 42)"
        };
        assert_eq!(
            (&report["failure"], &report["in"], &report["out"]),
            (&red.into(), &"1".into(), &"0.3".into())
        );
        assert_eq!(
            report["keys"],
            serde_json::json!(["#step-0", "#step-1", "#step-0"])
        );

        // Other tests check the coordinates of arrows relative to these rows.
        let (tops, height) = rows(&page);
        let tops: Vec<usize> = tops.into_iter().map(|(_, top)| top).collect();
        assert_eq!(
            (&report["rows"], &report["height"]),
            (&serde_json::json!(tops), &height.into())
        );
        assert_eq!(report["chartIsLeftOfText"], true);
    }
}

#[test]
fn labels_in_a_long_report_do_not_overlap() {
    let schedule = Random::choices().schedule(&mut Rng::new(1), 500);
    let Some((report, _)) = open(
        "explain-browser-long",
        &explain_with(&schedule, false),
        false,
    ) else {
        return;
    };

    assert!(report["texts"].as_u64().unwrap() > 1500, "{report}");
    assert_eq!(report["overlaps"], serde_json::json!([]));
}

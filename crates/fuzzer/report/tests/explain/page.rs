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

/// Opens a page in the browser. Returns the report of `check.js` and the page, or `None` if there
/// is no browser.
pub fn open(test: &str, explanation: &Explanation, dark: bool) -> Option<(Value, String)> {
    let page = html(explanation);
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);

    let report = browser::run_script(
        &page,
        include_str!("check.js"),
        &directory,
        browser::LAPTOP,
        dark,
    )?;
    Some((serde_json::from_str(&report).unwrap(), page))
}

/// Checks a page with at least `texts` texts, both with and without its records.
pub fn assert_no_overlaps(report: &Value, texts: u64) {
    for layout in [&report["collapsed"], &report["expanded"]] {
        assert!(layout["texts"].as_u64().unwrap() >= texts, "{layout}");
        assert_eq!(layout["overlaps"], serde_json::json!([]));
    }
}

#[test]
fn the_layout_is_correct_in_light_and_dark_mode() {
    let explanation = explain(EVERYTHING);
    for (dark, paper) in [(false, "rgb(255, 255, 255)"), (true, "rgb(20, 23, 28)")] {
        let Some((report, _)) = open(&format!("explain-browser-{dark}"), &explanation, dark) else {
            return;
        };

        assert_no_overlaps(&report, 50);
        assert_eq!(report["chartIsLeftOfText"], true);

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
            (&red.into(), &"1".into(), &"0.4".into())
        );
        assert_eq!(
            report["keys"],
            serde_json::json!(["#step-0", "#step-1", "#step-0"])
        );
    }
}

#[test]
fn arrows_connect_the_send_and_the_delivery_even_if_the_records_are_shown() {
    let Some((report, _)) = open("explain-browser-arrows", &explain(EVERYTHING), false) else {
        return;
    };
    assert_eq!(report["collapsed"]["openRows"], 0);
    assert!(report["expanded"]["openRows"].as_u64().unwrap() > 10);

    for layout in [&report["collapsed"], &report["expanded"]] {
        for (shape, expected) in [
            ("m2", "n1 in step-1 to n3 in step-7"),
            ("m3", "n1 in step-1 to n2 in step-8"),
            ("m4", "n3 in step-6 to n1 in step-13"),
            ("m6", "n2 in step-9 to n1 in step-10"),
            ("m10", "n2 in step-15 to n1 in step-17"),
            ("n2 is down", "step-10 to step-12"),
            ("the network is partitioned", "step-3 to step-5"),
        ] {
            assert_eq!(layout["diagram"][shape], expected, "{shape}");
        }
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

    assert_no_overlaps(&report, 1000);
}

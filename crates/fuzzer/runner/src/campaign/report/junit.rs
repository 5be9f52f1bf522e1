//! The report in the JUnit XML format that CI services display.

use modelfuzz_engine::verdict::Verdict;
use modelfuzz_report::escape;

use super::Report;
use super::bugs::Status;

/// A test case. `problem` holds the element that says why it did not pass, a message and details.
struct Case {
    name: String,
    problem: Option<(&'static str, String, Vec<String>)>,
}

/// Returns a suite each for the campaign itself, its properties and its bugs.
pub(super) fn xml(report: &Report) -> String {
    // A skipped test would leave the build green, although nothing was checked.
    let doubt = report.doubts.first().cloned();
    let campaign = Case {
        name: "the campaign has checked enough".to_owned(),
        problem: doubt.map(|message| ("error", message, report.doubts.clone())),
    };

    let properties = report.properties.iter().map(|row| {
        let element = match row.verdict {
            Verdict::Violated => Some("failure"),
            Verdict::NeverHeld | Verdict::Waived | Verdict::Unknown => Some("skipped"),
            Verdict::Passed => None,
        };
        Case {
            name: row.name.clone(),
            problem: element.map(|element| (element, row.evidence.clone(), Vec::new())),
        }
    });

    let bugs = report.bugs.iter().map(|bug| {
        let message = format!("{} bug, {}", bug.status.label(), bug.count_text);
        let failure = &bug.failures[0];
        let details = [&failure.schedule[..], std::slice::from_ref(&failure.replay)].concat();
        let element = match bug.status {
            Status::New | Status::Known => Some("failure"),
            Status::Unverified | Status::Ignored => Some("skipped"),
            Status::NoLongerSeen => None,
        };
        Case {
            name: format!("{} ({})", bug.title, bug.needs_text),
            problem: element.map(|element| (element, message, details)),
        }
    });

    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n{}{}{}</testsuites>\n",
        suite(&format!("{}.campaign", report.target), &[campaign]),
        suite(
            &format!("{}.properties", report.target),
            &Vec::from_iter(properties)
        ),
        suite(&format!("{}.bugs", report.target), &Vec::from_iter(bugs)),
    )
}

fn suite(name: &str, cases: &[Case]) -> String {
    let problems = || cases.iter().filter_map(|case| case.problem.as_ref());
    let count = |wanted| {
        problems()
            .filter(|(element, ..)| *element == wanted)
            .count()
    };

    let name = escape(name);
    let mut xml = format!(
        "<testsuite name=\"{name}\" tests=\"{}\" failures=\"{}\" errors=\"{}\" skipped=\"{}\">\n",
        cases.len(),
        count("failure"),
        count("error"),
        count("skipped")
    );

    for case in cases {
        push_line!(
            xml,
            "<testcase classname=\"{name}\" name=\"{}\">",
            escape(&case.name)
        );
        if let Some((element, message, details)) = &case.problem {
            let details = Vec::from_iter(details.iter().map(|line| escape(line))).join("\n");
            push_line!(
                xml,
                "<{element} message=\"{}\">{details}</{element}>",
                escape(message)
            );
        }
        xml += "</testcase>\n";
    }
    xml + "</testsuite>\n"
}

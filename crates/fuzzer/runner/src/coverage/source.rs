//! The spec's source, with the number of steps that took each action and branch.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use modelfuzz_report::{Block, Document, escape};
use modelfuzz_tla::BranchKind;
use modelfuzz_tla::fast::BranchCounts;
use modelfuzz_tla::source::SourceMap;
use serde::Serialize;

/// The number of characters after which a quoted branch is cut off.
const MAX_QUOTE: usize = 100;

/// The branch counts of a spec.
#[derive(Debug, Serialize)]
pub(crate) struct SourceCoverage {
    /// The files that contain branches.
    files: Vec<File>,
    /// The number of steps whose branches could not be determined.
    uncounted_steps: u64,
}

#[derive(Debug, Serialize)]
struct File {
    path: String,
    /// In source order, with outer branches first.
    branches: Vec<Branch>,
    #[serde(skip)]
    source: String,
}

#[derive(Debug, Serialize)]
struct Branch {
    kind: Kind,
    line: usize,
    column: usize,
    /// An action's name, or the start of the source text.
    text: String,
    steps: u64,
    #[serde(skip)]
    bytes: Range<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Action,
    Disjunct,
    Arm,
}

impl SourceCoverage {
    pub(super) fn new(counts: &BranchCounts, sources: &SourceMap) -> SourceCoverage {
        let mut files = BTreeMap::new();
        for (branch, &steps) in &counts.steps {
            let (file, mut span) = sources
                .locate(branch.span)
                .expect("a branch is in the spec");
            if file.is_standard() {
                continue;
            }

            let (kind, text) = match &branch.kind {
                BranchKind::Action(name, location) => {
                    // In a translated module, only the body may have a location in the original.
                    if let Some((other, location)) = sources.locate(*location)
                        && other.path == file.path
                    {
                        span.start = span.start.min(location.start);
                    }
                    (Kind::Action, name.to_string())
                }
                BranchKind::Disjunct => (Kind::Disjunct, quote(sources.text(branch.span))),
                BranchKind::Arm => (Kind::Arm, quote(sources.text(branch.span))),
            };

            let entry = files.entry(&file.path).or_insert_with(|| File {
                path: file.path.display().to_string(),
                branches: Vec::new(),
                source: file.text.clone(),
            });
            let (line, column) = file.position(span.start);
            let bytes = span.start as usize..span.end as usize;
            entry.branches.push(Branch {
                kind,
                line,
                column,
                text,
                steps,
                bytes,
            });
        }

        for file in files.values_mut() {
            file.branches
                .sort_by_key(|branch| (branch.bytes.start, Reverse(branch.bytes.end)));
        }
        SourceCoverage {
            files: files.into_values().collect(),
            uncounted_steps: counts.uncounted,
        }
    }

    /// Adds a summary, a list of what was never taken, and the annotated source.
    pub(super) fn add_to(&self, document: &mut Document) {
        let all = self.files.iter().flat_map(|file| &file.branches);
        let (actions, branches): (Vec<_>, Vec<_>) =
            all.partition(|branch| branch.kind == Kind::Action);
        let share = |all: &[&Branch]| {
            let taken = all.iter().filter(|branch| branch.steps > 0).count();
            format!("{taken} of {}", all.len())
        };

        document.heading("Spec coverage");
        document.line(format!(
            "The steps took {} actions and {} branches.",
            share(&actions),
            share(&branches)
        ));
        if self.uncounted_steps > 0 {
            document.line(format!(
                "The counts omit {} steps that exceeded a limit of the evaluator.",
                self.uncounted_steps
            ));
        }

        let mut links = Vec::new();
        for (number, file) in self.files.iter().enumerate() {
            for gap in file.gaps() {
                links.push((anchor(number, gap.line), file.describe(gap)));
            }
        }
        if !links.is_empty() {
            document.line("Never taken:");
            document.blocks.push(Block::Links(links));
        }

        for (number, file) in self.files.iter().enumerate() {
            document
                .blocks
                .push(Block::Figure(file.html(number), file.path.clone()));
        }

        let rows = actions
            .iter()
            .map(|action| vec![action.text.clone(), action.steps.to_string()]);
        document.heading("Steps per action");
        document.table(&["action", "steps"], rows.collect());
    }
}

impl File {
    /// Returns the branches that were never taken, except those inside another one.
    fn gaps(&self) -> Vec<&Branch> {
        let mut gaps: Vec<&Branch> = Vec::new();
        for branch in &self.branches {
            if branch.steps == 0 && !gaps.last().is_some_and(|outer| outer.contains(branch)) {
                gaps.push(branch);
            }
        }
        gaps
    }

    fn describe(&self, branch: &Branch) -> String {
        let location = format!("{}:{}:{}", self.path, branch.line, branch.column);
        if branch.kind == Kind::Action {
            return format!("{location}: action {}", branch.text);
        }

        // An arm's value alone, such as `0`, is hard to recognise.
        let before = self.source[..branch.bytes.start]
            .split_whitespace()
            .next_back();
        let text = match before {
            Some(keyword @ ("THEN" | "ELSE" | "->")) if branch.kind == Kind::Arm => {
                format!("{keyword} {}", branch.text)
            }
            _ => branch.text.clone(),
        };

        let is_owner = |outer: &&Branch| outer.kind == Kind::Action && outer.contains(branch);
        match self.branches.iter().find(is_owner) {
            Some(action) => format!("{location}: in {}: {text}", action.text),
            None => format!("{location}: {text}"),
        }
    }

    /// Renders the source. The counts are in the margin, because indentation matters in TLA+.
    fn html(&self, number: usize) -> String {
        let gaps = self.gaps();
        let mut branches = self.branches.iter().peekable();
        let mut html =
            "<table class=\"source\">\n<tr><th>line</th><th>steps</th><th></th></tr>\n".to_owned();

        let mut start = 0;
        for (line, text) in (1..).zip(self.source.split_inclusive('\n')) {
            let mut counts = Vec::new();
            while let Some(branch) = branches.next_if(|branch| branch.line == line) {
                let tag = if branch.steps == 0 { "mark" } else { "b" };
                counts.push(format!(
                    "<{tag} title=\"{}\">{}</{tag}>",
                    escape(&branch.text),
                    branch.steps
                ));
            }

            html += &format!(
                "<tr id=\"{}\"><td>{line}</td><td>{}</td><td>{}</td></tr>\n",
                anchor(number, line),
                counts.join(" "),
                self.highlight(start..start + text.trim_end().len(), &gaps)
            );
            start += text.len();
        }
        html + "</table>\n"
    }

    /// Renders one line, highlighting the parts that lie in `gaps`.
    fn highlight(&self, line: Range<usize>, gaps: &[&Branch]) -> String {
        let code = |bytes: Range<usize>| escape(&self.source[bytes].replace('\t', "    "));

        let mut done = line.end - self.source[line.clone()].trim_start().len();
        let mut html = code(line.start..done);
        for gap in gaps {
            let (start, end) = (gap.bytes.start.max(done), gap.bytes.end.min(line.end));
            if start < end {
                html += &format!("{}<mark>{}</mark>", code(done..start), code(start..end));
                done = end;
            }
        }
        html + &code(done..line.end)
    }
}

impl Branch {
    fn contains(&self, other: &Branch) -> bool {
        self.bytes.start <= other.bytes.start && other.bytes.end <= self.bytes.end
    }
}

fn anchor(file: usize, line: usize) -> String {
    format!("file{file}-{line}")
}

/// Returns the start of some source text, on one line.
fn quote(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let line = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
    match line.char_indices().nth(MAX_QUOTE) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line,
    }
}

//! Writes the reachable state graph in Graphviz format.

use std::io::{self, Write};

use modelfuzz_checker::VisitedStep;
use modelfuzz_spec::Spec;
use modelfuzz_tla::shorten;

/// Values are truncated to this many bytes.
const MAX_VALUE: usize = 200;

/// Writes the beginning of a graph.
pub(super) fn start(out: &mut dyn Write) -> io::Result<()> {
    writeln!(
        out,
        "digraph states {{\n  node [shape=box, fontname=monospace]"
    )
}

/// Writes a step, and its destination state if that is new.
pub(super) fn step(spec: &Spec, step: &VisitedStep<'_>, out: &mut dyn Write) -> io::Result<()> {
    if step.is_new {
        let mut label = String::new();
        for (name, value) in spec.variables().iter().zip(step.state.values()) {
            // `\l` ends a line and aligns it to the left.
            let value = escape(&value.brief(MAX_VALUE).to_string());
            label += &format!("{name} = {value}\\l");
        }

        // Initial states are filled.
        let style = if step.from.is_none() {
            ", style=filled"
        } else {
            ""
        };
        writeln!(out, "  {} [label=\"{label}\"{style}]", step.to)?;
    }

    if let Some(from) = step.from {
        let action = escape(&shorten(step.action));
        writeln!(out, "  {from} -> {} [label=\"{action}\"]", step.to)?;
    }
    Ok(())
}

/// Writes the end of a graph.
pub(super) fn end(out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "}}")
}

fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

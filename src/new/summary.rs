//! Tells the user what `modelfuzz new` has written, what to check, and what to do next.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::changes::proposal_path;
use super::outline::{NO_NODES, Outline, node_set_option};
use super::paths::relative;
use super::source::Source;
use super::state::StateOutline;
use super::target_files::{System, TargetFiles};
use super::{archive, dependencies, mapping};

pub struct Summary<'a> {
    pub target: &'a TargetFiles<'a>,
    /// Whether the command has created the target.
    pub is_new: bool,
    pub source: &'a Source,
    pub outline: Option<&'a Outline>,
    /// A note or a warning about tokio's unstable hooks.
    pub tokio_advice: Option<String>,
    pub written: &'a [PathBuf],
    /// Generated files that are outdated but have been edited.
    pub conflicts: &'a [PathBuf],
    pub current_directory: &'a Path,
}

impl Summary<'_> {
    pub fn print(&self, out: &mut dyn Write) -> io::Result<()> {
        self.print_files(out)?;
        if let Some(outline) = self.outline {
            self.print_spec(outline, out)?;
        }

        if self.is_new
            && let Some(url) = self.source.git_url()
        {
            writeln!(
                out,
                "note: cargo will fetch the `modelfuzz` crate from {url}"
            )?;
        }
        if self.is_new && (self.target.system == System::Rust || !self.target.shares_profile()) {
            writeln!(
                out,
                "note: `[profile.dev.package]` optimises modelfuzz in your tests, so their first \
                 build takes a few minutes; existing entries are unchanged"
            )?;
        }
        if let Some(advice) = &self.tokio_advice {
            writeln!(out, "{advice}")?;
        }
        if self.is_new && self.target.system != System::Rust && self.target.shares_profile() {
            writeln!(
                out,
                "note: the `fuzz` package uses your workspace's release profile\n\
                 help: set `debug-assertions = true` there, or `modelfuzz run` skips \
                 `debug_assert!`"
            )?;
        }
        if self.target.system == System::Rust
            && !dependencies::has_version_check(self.target.destination)
        {
            writeln!(
                out,
                "warning: the `fuzz` package has its own build script, so `cargo fuzz` will not \
                 notice if its dependency versions differ from your tests'\n\
                 help: run `modelfuzz new {}` after every change to your dependencies",
                self.target.name
            )?;
        }
        if self.conflicts.is_empty() {
            self.print_next_step(out)?;
        }
        Ok(())
    }

    fn shown(&self, path: &Path) -> String {
        relative(self.current_directory, path)
    }

    fn print_files(&self, out: &mut dyn Write) -> io::Result<()> {
        let library = self.target.destination.top().join(archive::DIRECTORY);
        if self.written.iter().any(|path| path.starts_with(&library)) {
            let directory = self.shown(&library);
            writeln!(
                out,
                "wrote {directory} (a vendored copy of the library; commit it)"
            )?;
        }

        for path in self.written {
            if !path.starts_with(&library) {
                writeln!(out, "wrote {}", self.shown(path))?;
            }
        }
        if self.written.is_empty() && self.conflicts.is_empty() {
            writeln!(out, "all generated files are up to date")?;
        }

        for path in self.conflicts {
            writeln!(
                out,
                "warning: {} is outdated, but you have edited it\n\
                 help: reapply your edits to {}, then rename it to replace the original",
                self.shown(path),
                self.shown(&proposal_path(path))
            )?;
        }
        Ok(())
    }

    /// Prints the spec's actions, and everything that the user must check.
    fn print_spec(&self, outline: &Outline, out: &mut dyn Write) -> io::Result<()> {
        let actions: Vec<String> = outline.actions.iter().map(ToString::to_string).collect();
        let plural = if actions.len() == 1 { "" } else { "s" };
        writeln!(
            out,
            "{} has {} action{plural}: {}",
            outline.module,
            actions.len(),
            actions.join(", ")
        )?;

        if !outline.guessed.is_empty() {
            let guessed = outline.guessed.join(", ");
            writeln!(
                out,
                "note: modelfuzz guessed the values of these constants; check Fuzz.cfg: {guessed}"
            )?;
        }
        if !outline.bounds.is_empty() {
            writeln!(
                out,
                "note: the spec may reject values that are outside these bounds: {}\n\
                 help: if a bound only keeps the model small for TLC, raise it in Fuzz.cfg, or \
                 write `Name <- Nat` for a set; a set must stay finite if an invariant or a \
                 refinement quantifies over it",
                outline.bounds.join(", ")
            )?;
        }
        for note in &outline.notes {
            writeln!(out, "note: {note}")?;
        }

        self.print_node_advice(outline, out)?;

        match &outline.state {
            Some(state) => self.print_state(state, out),
            None => self.print_events(outline, out),
        }
    }

    /// Says what to pass if the choice of nodes is in doubt.
    fn print_node_advice(&self, outline: &Outline, out: &mut dyn Write) -> io::Result<()> {
        if !self.is_new {
            return Ok(());
        }

        // The new `main.rs` lists the fields of `State`, and is never regenerated.
        let mut again = "run the command again with".to_owned();
        if outline.state.is_some() {
            again = format!(
                "delete {} and {again}",
                self.shown(&self.target.directory())
            );
        }

        let others = &outline.other_node_sets;
        let likeliest = others.iter().find(|other| *other != NO_NODES);
        let option = node_set_option(likeliest.map_or("SET", |other| other));

        if (outline.state.as_ref()).is_some_and(|state| !state.has_node_state()) {
            let reason = match &outline.nodes {
                Some(nodes) => format!("no variable in `State` is indexed by `{nodes}`"),
                None => "no set indexes the spec's variables".to_owned(),
            };
            writeln!(
                out,
                "warning: modelfuzz found no state for each node, because {reason}\n\
                 help: {again} `{option}` to name the set of nodes, or with `--events` to report \
                 actions instead of state\n\
                 help: or define each node's state in {}.tla, as in \
                 `isHolder == [i \\in Node |-> holder = i]`, and add it to `State`",
                outline.mapping_module
            )?;
        } else if !others.is_empty() {
            let options = Vec::from_iter(others.iter().map(|other| node_set_option(other)));
            writeln!(
                out,
                "note: modelfuzz is not sure which set holds the nodes\n\
                 help: for another choice, {again} `{}`",
                options.join("` or `")
            )?;
        }
        Ok(())
    }

    fn print_state(&self, state: &StateOutline, out: &mut dyn Write) -> io::Result<()> {
        // The user may have replaced the guesses in an older file.
        if !self
            .written
            .iter()
            .any(|path| path.ends_with("spec/state.rs"))
        {
            return Ok(());
        }

        for omission in state.omissions() {
            writeln!(out, "note: {omission}")?;
        }
        for warning in [state.global_step_warning(), state.scope_warning()]
            .into_iter()
            .flatten()
        {
            writeln!(out, "warning: {warning}")?;
        }

        let settings = state.settings() + state.links();
        if !settings.is_empty() {
            let verb = if self.is_new { "uses" } else { "may need" };
            write!(
                out,
                "note: to match the spec, main.rs {verb} these settings:\n{settings}"
            )?;
        }
        Ok(())
    }

    fn print_events(&self, outline: &Outline, out: &mut dyn Write) -> io::Result<()> {
        let mapping = &outline.mapping_module;
        if !outline.unnamed.is_empty() {
            writeln!(
                out,
                "note: some spec steps have no name; {mapping}.tla lists them"
            )?;
        }

        match mapping::crash_note(outline) {
            Some(note) if self.is_new => writeln!(out, "note: {note}"),
            // The code that turns crashes off belongs to the user.
            Some(_) if !self.target.mentions_crashes() => writeln!(
                out,
                "note: the spec has no `Crash` action, so any node crash is reported as a \
                 failure\n\
                 help: the end of {mapping}.tla explains how to describe or turn off crashes"
            ),
            _ => Ok(()),
        }
    }

    fn print_next_step(&self, out: &mut dyn Write) -> io::Result<()> {
        let directory = self.shown(&self.target.directory());
        let name = self.target.name;
        let step = match (self.target.system, self.is_new, self.outline) {
            (System::Rust, true, None) => format!(
                "{directory}/main.rs tests a small example, which you can replace with your own \
                 code.\n\
                 To search for failures, run `cargo test --test {name}`."
            ),
            (System::Rust, _, Some(Outline { state: Some(_), .. })) => format!(
                "{directory}/spec/state.rs defines the state that each node reports.\n\
                 Return it from `Node::state` in {directory}/main.rs, and run \
                 `cargo test --test {name}`."
            ),
            (System::Rust, true, Some(_)) => format!(
                "The nodes in {directory}/main.rs do nothing yet. Call your code there, and report \
                 its steps as events.\nThen run `cargo test --test {name}`."
            ),
            (System::Rust, false, Some(_)) => format!(
                "{directory}/spec/events.rs defines an event constructor for every action.\n\
                 To check your events against the spec, run `cargo test --test {name}`."
            ),
            (System::C | System::Go, true, _) => format!(
                "The target compiles, but its system does nothing yet. \
                 {directory}/README.md describes the next steps."
            ),
            (_, false, _) => return Ok(()),
        };
        writeln!(out, "\n{step}")
    }
}

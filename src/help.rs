//! The top-level help, which lists the subcommands by layer. clap itself has only one list.

use std::fmt::Write;

use clap::Command;
use clap::builder::StyledStr;

const FUZZER: [&str; 9] = [
    "new",
    "run",
    "replay",
    "minimize",
    "causality",
    "coverage",
    "merge",
    "check-target",
    "campaign",
];

const TLA_TOOLS: [&str; 2] = ["check", "validate"];

const OTHERS: [&str; 1] = ["completions"];

/// The server simulator is a target, and has no subcommands of its own.
const SERVERS: &str = "  The fuzzer's commands test unmodified servers through the `server` target:
  modelfuzz run server --cluster=FILE
";

/// Replaces the list of subcommands in a command's help.
pub fn with_layers(command: Command) -> Command {
    let header = *command.get_styles().get_header();
    let mut template = StyledStr::from("{about}\n\n{usage-heading} {usage}\n");

    for (title, text) in [
        ("Fuzzer", list(&command, &FUZZER)),
        ("TLA+ tools", list(&command, &TLA_TOOLS)),
        ("Server simulator", SERVERS.to_owned()),
        ("Other commands", list(&command, &OTHERS)),
        ("Options", "{options}{after-help}".to_owned()),
    ] {
        write!(template, "\n{header}{title}:{header:#}\n{text}").expect("a string is writable");
    }
    command.help_template(template)
}

fn list(command: &Command, names: &[&str]) -> String {
    let literal = command.get_styles().get_literal();

    let mut lines = String::new();
    for name in names {
        let subcommand = command.find_subcommand(name);
        let about = subcommand.and_then(Command::get_about);
        let about = about.expect("the subcommand exists and has a description");
        lines += &format!("  {literal}{name:<12}{literal:#}  {about}\n");
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_subcommand_is_listed_once() {
        let mut listed = [&FUZZER[..], &TLA_TOOLS, &OTHERS].concat();
        let command = crate::command_line();
        let mut defined = Vec::from_iter(command.get_subcommands().map(Command::get_name));

        listed.sort_unstable();
        defined.sort_unstable();
        assert_eq!(listed, defined);
    }
}

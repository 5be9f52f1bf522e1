//! Generates `docs/reference/cli.md`, and checks that it is up to date.

use std::path::Path;

use clap::{Arg, Command};

use crate::command_line;
use crate::target::PROJECT_TARGETS;

const HEADER: &str = "\
# Command-line reference

<!-- Generated from the help. To update: UPDATE_STORIES=1 cargo test -p modelfuzz-cli reference -->

This page collects the help of every command, such as `modelfuzz run --help`. The
[options that several commands share](#shared-options) are listed once, at the end.
";

/// Returns whether two commands' options are documented identically.
fn is_same(a: &Arg, b: &Arg) -> bool {
    a.get_id() == b.get_id()
        && a.get_help_heading() == b.get_help_heading()
        && a.get_help() == b.get_help()
        && a.get_long_help() == b.get_long_help()
        && a.get_default_values() == b.get_default_values()
}

/// Names the subcommands that share an option. It stays with its command if it has no heading.
fn shared_by<'a>(root: &'a Command, option: &Arg) -> Option<Vec<&'a str>> {
    option.get_help_heading()?;

    let has_option = |command: &&Command| command.get_arguments().any(|own| is_same(own, option));
    let names = Vec::from_iter(
        root.get_subcommands()
            .filter(has_option)
            .map(Command::get_name),
    );
    (names.len() > 1).then_some(names)
}

fn help_block(mut command: Command) -> String {
    let help = command.render_long_help().to_string();
    let lines = Vec::from_iter(help.trim_end().lines().map(str::trim_end));
    format!("\n```text\n{}\n```\n", lines.join("\n"))
}

/// Returns a copy of a subcommand whose help shows only some of its arguments.
fn showing(command: &Command, is_shown: impl Fn(&Arg) -> bool) -> Command {
    let command = command.clone().disable_help_flag(true);
    command.mut_args(|argument| {
        let is_hidden = argument.is_hide_set() || !is_shown(&argument);
        argument.hide(is_hidden)
    })
}

fn command_section(root: &Command, command: &Command) -> String {
    let title = format!("{root} {command}");
    let is_own = |argument: &Arg| shared_by(root, argument).is_none();

    let mut own = showing(command, is_own).bin_name(&title);
    if let Some(footer) = command.get_after_help() {
        own = own.after_help(footer.to_string().replace(PROJECT_TARGETS, ""));
    }

    let mut text = format!("\n## `{title}`\n{}", help_block(own));
    if !command.get_arguments().all(is_own) {
        text += "\nIt also takes [shared options](#shared-options).\n";
    }
    text
}

/// Prints one block for each set of subcommands that have options in common.
fn shared_section(root: &Command) -> String {
    let mut text = format!("\n## Shared options\n\n{PROJECT_TARGETS}\n");

    let mut printed = Vec::new();
    for command in root.get_subcommands() {
        let options = command
            .get_arguments()
            .filter(|option| !option.is_hide_set());
        for names in options.filter_map(|option| shared_by(root, option)) {
            if printed.contains(&names) {
                continue;
            }

            let (last, others) = names.split_last().unwrap();
            text += &format!("\nFor `{}` and `{last}`:\n", others.join("`, `"));

            let group = showing(command, |option| {
                shared_by(root, option).as_ref() == Some(&names)
            });
            text += &help_block(group.help_template("{all-args}"));
            printed.push(names);
        }
    }
    text
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a variable requests the update")]
fn the_page_is_up_to_date() {
    let root = command_line();

    let mut page = format!("{HEADER}\n## `{root}`\n{}", help_block(root.clone()));
    for command in root.get_subcommands() {
        page += &command_section(&root, command);
    }
    page += &shared_section(&root);

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/cli.md");
    if std::env::var_os("UPDATE_STORIES").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    let is_current = std::fs::read_to_string(&path).unwrap() == page;
    assert!(is_current, "{path:?} is stale; rerun with UPDATE_STORIES=1");
}

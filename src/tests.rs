//! Tests of the help and the completions.

mod reference;

use modelfuzz_runner::{Settings, help, parse_options};

use super::*;

#[test]
fn passing_an_advertised_default_changes_nothing() {
    for target in built_in::NAMES.map(|name| built_in::target(name).unwrap()) {
        let command = help::for_target(help::run_command(), target);

        let mut options = Vec::new();
        for argument in command.get_opts() {
            let help = argument.get_help().unwrap().to_string();
            if let Some((_, default)) = help.split_once("[default: ") {
                let name = argument.get_long().unwrap();
                options.push(format!("--{name}={}", default.trim_end_matches(']')));
            }
        }
        assert!(
            options
                .iter()
                .any(|option| option.starts_with("--oracles="))
        );

        let args = parse_options(target, &options).unwrap();
        assert_eq!(args.settings(target).unwrap(), Settings::defaults(target));
    }
}

#[test]
fn bash_completes_commands_and_their_options() {
    let script = String::from_utf8(completions(Shell::Bash)).unwrap();

    for (typed, expected) in [
        ("rep", "replay"),
        ("run server --clu", "--cluster"),
        ("merge server --ora", "--oracles"),
        ("new --exa", "--example"),
        ("run raft_rs --keep", "--keep-going"),
        ("replay raft_rs file --form", "--format"),
        ("minimize raft_rs file --ou", "--out"),
        ("check-target raft_rs --ru", "--runs"),
        ("replay raft_rs file --keep", ""),
    ] {
        let press_tab = format!(
            r#"{script}
                COMP_WORDS=(modelfuzz {typed})
                COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
                _modelfuzz modelfuzz "${{COMP_WORDS[-1]}}" "${{COMP_WORDS[-2]}}"
                echo -n "${{COMPREPLY[*]}}""#
        );
        let mut bash = std::process::Command::new("bash");
        let output = bash.args(["-c", &press_tab]).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{typed}");
    }
}

#[test]
fn the_command_line_is_consistent() {
    command_line().debug_assert();
}

#[test]
fn every_subcommand_and_option_has_help() {
    for command in command_line().get_subcommands() {
        assert!(command.get_about().is_some(), "{command}");
        for argument in command.get_arguments() {
            assert!(
                argument.get_help().is_some(),
                "{command} {}",
                argument.get_id()
            );
        }
    }
}

//! Resolves command-line options to a target's settings.

use std::fmt::Display;
use std::str::FromStr;

use modelfuzz_core::{Options, Runtime, Target};
use modelfuzz_tla::nearest;

use crate::{CommandError, ExecutionArgs, SearchArgs, Settings};

impl SearchArgs {
    /// Applies the options on top of the target's defaults.
    ///
    /// # Errors
    ///
    /// Returns an error if a value is invalid.
    pub fn settings(&self, target: &dyn Target) -> Result<Settings, CommandError> {
        let mut settings = Settings::defaults(target);
        set_options(target, &self.execution, &mut settings.options)?;

        settings.options.symmetry |= self.symmetry;
        if let Some(view) = &self.view {
            settings.options.view = Some(one_line("view", view)?);
        }
        settings.direction.derives_goals = self.derive_goals;
        if let Some(goal) = &self.goal {
            settings.direction.goal = Some(one_line("goal", goal)?);
        }
        if let Some(path) = &self.follow {
            let followed = settings.follow(target, one_line("follow", path)?.as_ref());
            followed.map_err(CommandError::usage)?;
        }
        if let Some(source) = &self.coverage {
            settings.coverage = parse_value("coverage", source)?;
        }

        Ok(settings)
    }

    /// Like [`SearchArgs::settings`], for the commands that do not end with a trace.
    pub(crate) fn settings_without_trace(
        &self,
        target: &dyn Target,
    ) -> Result<Settings, CommandError> {
        match &self.follow {
            Some(path) => Err(invalid("follow", path, "only `run` follows a trace")),
            None => self.settings(target),
        }
    }
}

/// Replaces the options that `args` sets.
fn set_options(
    target: &dyn Target,
    args: &ExecutionArgs,
    options: &mut Options,
) -> Result<(), CommandError> {
    if let Some(nodes) = args.nodes {
        (options.nodes, options.sizes) = (nodes, Vec::new());
    }
    if let Some(limit) = args.choices {
        options.ask_for_choices(limit);
    }
    options.frontier = args.max_matching_states.unwrap_or(options.frontier);

    options.model &= !args.no_model;
    options.compare_evaluators |= args.compare_evaluators;

    if let Some(names) = &args.oracles {
        options.oracles = parse_value("oracles", names)?;
    }
    if let Some(name) = &args.invariant {
        options.invariant = Some(one_line("invariant", name)?);
    }
    if let Some(bug) = &args.inject {
        options.injected_bug = Some(injected_bug(target, bug)?);
    }
    for (name, value) in &args.extra {
        options.extra.insert(name.clone(), one_line(name, value)?);
    }

    // Only here can an explicit `--nodes` be told from the default. An invalid cluster file is
    // reported when the system starts.
    if let Some(nodes) = args.nodes
        && target.description().runtime == Runtime::Processes
        && let Ok(profile) = target.profile(options)
        && let Some(fixed) = profile.fixed_nodes
        && fixed != nodes
    {
        let reason = format!("the cluster file sets `nodes = {fixed}`; change or remove that key");
        return Err(invalid("nodes", nodes, reason));
    }
    Ok(())
}

fn parse_value<T: FromStr<Err: Display>>(option: &str, value: &str) -> Result<T, CommandError> {
    value.parse().map_err(|error| invalid(option, value, error))
}

/// Checks that a value can be stored in a file's `# options` line.
fn one_line(option: &str, value: &str) -> Result<String, CommandError> {
    if value.contains(char::is_control) {
        return Err(invalid(option, value, "control characters are not allowed"));
    }
    Ok(value.to_owned())
}

fn invalid(option: &str, value: impl Display, reason: impl Display) -> CommandError {
    CommandError::usage(format!(
        "invalid value '{value}' for '--{option}': {reason}"
    ))
}

fn injected_bug(target: &dyn Target, name: &str) -> Result<String, CommandError> {
    let names: Vec<&str> = target
        .description()
        .injected_bugs
        .iter()
        .map(|(name, _)| *name)
        .collect();
    if names.contains(&name) {
        return Ok(name.to_owned());
    }

    let reason = if names.is_empty() {
        format!("target {} has no bugs to inject", target.name())
    } else if let Some(similar) = nearest(name, names.iter().copied()) {
        format!("no such bug; a bug with a similar name exists: '{similar}'")
    } else {
        format!("no such bug; expected one of {}", names.join(", "))
    };
    Err(invalid("inject", name, reason))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::toy::Toy;

    fn parse(line: &str) -> Result<Settings, CommandError> {
        let options: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        crate::parse_options(&Toy, &options)?.settings(&Toy)
    }

    #[test]
    fn settings_survive_a_round_trip_through_arguments() {
        let line = "--coverage=none --inject=bad --max-choices=40 \
                    --max-matching-states=7 --no-model --nodes=5 --oracles=none --speed=fast \
                    --symmetry --view=V";

        let settings = parse(line).unwrap();
        assert_eq!(settings.options.nodes, 5);
        assert!(!settings.options.model);
        assert_eq!(
            settings.to_args(&Toy),
            line.split_whitespace().collect::<Vec<_>>()
        );

        assert_eq!(parse("").unwrap().to_args(&Toy), Vec::<String>::new());
        assert_eq!(parse("--speed=").unwrap().to_args(&Toy), ["--speed="]);
    }

    #[test]
    fn errors_name_the_value_and_what_is_allowed() {
        for (line, message) in [
            (
                "--nodes=0",
                "invalid value '0' for '--nodes <N>': 0 is not in 1..=255",
            ),
            (
                "--max-choices=lots",
                "invalid value 'lots' for '--max-choices <N>': expected a number from 1 to 1048576",
            ),
            (
                "--coverage=modle",
                "invalid value 'modle' for '--coverage': expected one of model, view, events, none",
            ),
            (
                "--inject=bed",
                "invalid value 'bed' for '--inject': no such bug; a bug with a similar name \
                 exists: 'bad'",
            ),
            ("--node=3", "unexpected argument '--node' found"),
        ] {
            let error = parse(line).unwrap_err().to_string();
            assert!(error.starts_with(message), "{error}");
        }
    }
}

//! Settings of executions and of coverage, as the options of the command line set them.

use std::collections::BTreeMap;

use modelfuzz_adapter::{Options, Target};
use modelfuzz_cli::{CommandError, ExecutionArgs};
use modelfuzz_tla::nearest;

use modelfuzz_engine::coverage::{Capacities, CoverageSource, Domain};
use modelfuzz_engine::execution::{CheckMode, NoveltyFilter};

/// Settings for the executions of a target and for coverage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Options of executions.
    pub options: Options,
    /// The coverage that guides libFuzzer.
    pub coverage: CoverageSource,
    /// The executions that are checked against the spec.
    pub check: CheckMode,
    /// The numbers of libFuzzer counters.
    pub capacities: Capacities,
}

impl Settings {
    /// Returns the settings that apply if the user sets none.
    pub fn defaults(target: &dyn Target) -> Settings {
        Settings {
            options: target.defaults(),
            coverage: CoverageSource::default(),
            check: if target.is_slow() {
                CheckMode::All
            } else {
                CheckMode::default()
            },
            capacities: Capacities::default(),
        }
    }

    /// Changes the defaults of a target as the options say.
    ///
    /// # Errors
    ///
    /// Returns an error if a value is not allowed.
    pub fn from_args(target: &dyn Target, args: &ExecutionArgs) -> Result<Settings, CommandError> {
        let mut settings = Settings::defaults(target);
        let options = &mut settings.options;
        options.nodes = args.nodes.unwrap_or(options.nodes);
        options.choices = args.choices.unwrap_or(options.choices);
        options.model &= !args.no_model;
        options.symmetry |= args.symmetry;
        options.compare_evaluators |= args.compare_evaluators;
        options.frontier = args.max_matching_states.unwrap_or(options.frontier);
        options.view = args.view.clone().or(options.view.take());
        if let Some(names) = &args.oracles {
            options.oracles = names
                .parse::<modelfuzz_adapter::oracle::Selection>()
                .map_err(|why| invalid("oracles", names, &why.to_string()))?;
        }
        if let Some(bug) = &args.inject {
            options.injected_bug = Some(injected_bug(target, bug)?);
        }
        for (name, value) in &args.extra {
            // Options are passed to child processes separated by white space.
            if value.contains(char::is_whitespace) {
                return Err(invalid(name, value, "white space is not allowed"));
            }
            options.extra.insert(name.clone(), value.clone());
        }
        if let Some(source) = &args.coverage {
            settings.coverage = source
                .parse()
                .map_err(|why: String| invalid("coverage", source, &why))?;
        }
        if let Some(mode) = &args.check {
            settings.check = mode
                .parse()
                .map_err(|why: String| invalid("check", mode, &why))?;
        }
        let capacities = &mut settings.capacities;
        for (name, given, domain, capacity) in [
            (
                "state-counters",
                args.state_counters,
                Domain::States,
                &mut capacities.states,
            ),
            (
                "step-counters",
                args.step_counters,
                Domain::Transitions,
                &mut capacities.transitions,
            ),
            (
                "key-counters",
                args.key_counters,
                Domain::CoverageKeys,
                &mut capacities.coverage_keys,
            ),
        ] {
            let Some(number) = given else { continue };
            if number > domain.limit() {
                return Err(invalid(
                    name,
                    &number.to_string(),
                    &format!("expected at most {}", domain.limit()),
                ));
            }
            *capacity = number;
        }
        Ok(settings)
    }

    /// Returns the options that differ from the defaults, as arguments such as `--nodes=5`.
    pub fn to_args(&self, target: &dyn Target) -> Vec<String> {
        let defaults = Settings::defaults(target).entries();
        let changed = self
            .entries()
            .into_iter()
            .filter(|(name, value)| defaults.get(name) != Some(value));
        changed
            .map(|(name, value)| {
                if value.is_empty() {
                    format!("--{name}")
                } else {
                    format!("--{name}={value}")
                }
            })
            .collect()
    }

    /// Returns the filter that selects the executions to check against the spec, or `None` if all are checked.
    pub fn novelty_filter(&self, coverage: CoverageSource) -> Option<NoveltyFilter> {
        let is_filtered = match self.check {
            CheckMode::Auto => coverage.has_model(),
            CheckMode::New => true,
            CheckMode::All => false,
        };
        (is_filtered && self.options.model).then(NoveltyFilter::default)
    }

    /// Returns the value of each option by its name. Switches have an empty value, and are absent if they are off.
    fn entries(&self) -> BTreeMap<String, String> {
        let Settings {
            options,
            coverage,
            check,
            capacities,
        } = self;
        let mut entries = options.extra.clone();
        let mut add = |name: &str, value: String| drop(entries.insert(name.to_owned(), value));
        add("nodes", options.nodes.to_string());
        add("choices", options.choices.to_string());
        add("oracles", options.oracles.to_string());
        add("max-matching-states", options.frontier.to_string());
        add("coverage", coverage.to_string());
        add("check", check.to_string());
        add("state-counters", capacities.states.to_string());
        add("step-counters", capacities.transitions.to_string());
        add("key-counters", capacities.coverage_keys.to_string());
        options
            .view
            .iter()
            .for_each(|view| add("view", view.clone()));
        options
            .injected_bug
            .iter()
            .for_each(|bug| add("inject", bug.clone()));
        let switches = [
            ("no-model", !options.model),
            ("symmetry", options.symmetry),
            ("compare-evaluators", options.compare_evaluators),
        ];
        for (name, is_on) in switches {
            if is_on {
                add(name, String::new());
            }
        }
        entries
    }
}

fn invalid(name: &str, value: &str, why: &str) -> CommandError {
    CommandError::usage(format!("invalid value '{value}' for '--{name}': {why}"))
}

fn injected_bug(target: &dyn Target, name: &str) -> Result<String, CommandError> {
    let names: Vec<&str> = target
        .injected_bugs()
        .iter()
        .map(|(name, _)| *name)
        .collect();
    if names.contains(&name) {
        return Ok(name.to_owned());
    }
    Err(invalid(
        "inject",
        name,
        &match (names.as_slice(), nearest(name, names.iter().copied())) {
            ([], _) => format!("the target {} has no bugs to inject", target.name()),
            (_, Some(similar)) => {
                format!("no such bug; a bug with a similar name exists: '{similar}'")
            }
            (names, None) => format!("no such bug; expected one of {}", names.join(", ")),
        },
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::toy::Toy;

    fn parse(line: &str) -> Result<Settings, CommandError> {
        let options: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Settings::from_args(&Toy, &crate::parse_options(&Toy, &options)?)
    }

    #[test]
    fn settings_survive_a_round_trip_through_arguments() {
        let line = "--check=all --choices=40 --coverage=none --inject=bad --key-counters=2 --max-matching-states=7 \
                    --no-model --nodes=5 --oracles=none --speed=fast --state-counters=64 \
                    --step-counters=1 --symmetry --view=V";
        let settings = parse(line).unwrap();
        assert_eq!(settings.options.nodes, 5);
        assert!(!settings.options.model);
        assert_eq!(
            settings.to_args(&Toy),
            line.split_whitespace().collect::<Vec<_>>()
        );
        assert_eq!(parse("").unwrap().to_args(&Toy), Vec::<String>::new());
    }

    #[test]
    fn errors_name_the_value_and_what_is_allowed() {
        for (line, message) in [
            (
                "--nodes=0",
                "invalid value '0' for '--nodes <N>': 0 is not in 1..=255",
            ),
            (
                "--choices=lots",
                "invalid value 'lots' for '--choices <N>': expected a number from 1 to 1048576",
            ),
            (
                "--state-counters=1000",
                "invalid value '1000' for '--state-counters <N>': expected a power of two",
            ),
            (
                "--state-counters=524288",
                "invalid value '524288' for '--state-counters': expected at most 262144",
            ),
            (
                "--coverage=modle",
                "invalid value 'modle' for '--coverage': expected one of model, events, code, model+code, none",
            ),
            (
                "--inject=bed",
                "invalid value 'bed' for '--inject': no such bug; a bug with a similar name exists: 'bad'",
            ),
            ("--node=3", "unexpected argument '--node' found"),
        ] {
            let error = parse(line).unwrap_err().to_string();
            assert!(error.starts_with(message), "{error}");
        }
    }
}

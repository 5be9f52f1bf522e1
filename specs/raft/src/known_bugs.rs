//! The option `ignore-bug`: it makes the spec accept known bugs of an implementation, so that
//! fuzzing continues past them.

use modelfuzz::{Options, TargetError, TargetOption};

/// The value that ignores no bug.
pub const NOTHING: &str = "nothing";

/// The option.
pub const OPTION: TargetOption = TargetOption::new(
    "ignore-bug",
    NOTHING,
    "known bugs to ignore, separated by commas, or `nothing`",
)
.list()
.weakening_checks()
.allow_in_schedules();

/// Adds the ignored bugs to the constant `KnownBugs` of a configuration. `known` contains the name
/// of each bug for users and its name in the spec.
///
/// # Errors
///
/// Returns a message for the user if the option names an unknown bug.
pub fn configure(
    config: &str,
    options: &Options,
    known: &[(&str, &str)],
) -> Result<String, TargetError> {
    let value = options.extra_or(OPTION.name, NOTHING);

    let mut ignored = Vec::new();
    for name in value.split(',').filter(|name| *name != NOTHING) {
        let Some((_, name_in_spec)) = known.iter().find(|(bug, _)| *bug == name) else {
            let names: Vec<&str> = known.iter().map(|(bug, _)| *bug).collect();
            let expected = format!("{NOTHING} or some of {}", names.join(", "));
            return Err(TargetError::invalid_value(OPTION.name, value, expected));
        };
        ignored.push(format!("\"{name_in_spec}\""));
    }

    let constant = format!("KnownBugs = {{{}}}", ignored.join(", "));
    Ok(config.replace("KnownBugs = {}", &constant))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ignoring(value: &str) -> Result<String, TargetError> {
        let extra = [(OPTION.name.to_owned(), value.to_owned())].into();
        let options = Options {
            extra,
            ..Options::default()
        };
        configure(
            "KnownBugs = {}",
            &options,
            &[("one_thing", "OneThing"), ("another", "Another")],
        )
    }

    #[test]
    fn ignored_bugs_are_added_to_the_configuration() {
        assert_eq!(ignoring("nothing"), Ok("KnownBugs = {}".to_owned()));
        assert_eq!(
            ignoring("another,one_thing"),
            Ok(r#"KnownBugs = {"Another", "OneThing"}"#.to_owned())
        );
        let message = ignoring("another,other").unwrap_err().to_string();
        assert_eq!(
            message,
            "invalid value `another,other` for `--ignore-bug`: \
             expected nothing or some of one_thing, another"
        );
    }
}

//! The `allow-bug` option, which makes the spec accept an implementation's known bugs so that
//! fuzzing can continue past them.

use modelfuzz::{Options, TargetError, TargetOption};

/// The value that allows no bug.
pub const NOTHING: &str = "nothing";

/// The option.
pub const OPTION: TargetOption = TargetOption::new(
    "allow-bug",
    NOTHING,
    "use a spec variant or workaround that allows these bugs (comma-separated, or `nothing`)",
)
.list()
.weakening_checks()
.allow_in_schedules();

/// Adds the allowed bugs to the `KnownBugs` constant of a configuration. `known` pairs each bug's
/// user-facing name with its name in the spec.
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

    let mut allowed = Vec::new();
    for name in value.split(',').filter(|name| *name != NOTHING) {
        let Some((_, name_in_spec)) = known.iter().find(|(bug, _)| *bug == name) else {
            let names: Vec<&str> = known.iter().map(|(bug, _)| *bug).collect();
            let expected = format!("{NOTHING} or some of {}", names.join(", "));
            return Err(TargetError::invalid_value(OPTION.name, value, expected));
        };
        allowed.push(format!("\"{name_in_spec}\""));
    }

    let constant = format!("KnownBugs = {{{}}}", allowed.join(", "));
    Ok(config.replace("KnownBugs = {}", &constant))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowing(value: &str) -> Result<String, TargetError> {
        let extra = [(OPTION.name.to_owned(), value.to_owned())].into();
        let mut options = Options::default();
        options.extra = extra;
        configure(
            "KnownBugs = {}",
            &options,
            &[("one_thing", "OneThing"), ("another", "Another")],
        )
    }

    #[test]
    fn allowed_bugs_are_added_to_the_configuration() {
        assert_eq!(allowing("nothing"), Ok("KnownBugs = {}".to_owned()));
        assert_eq!(
            allowing("another,one_thing"),
            Ok(r#"KnownBugs = {"Another", "OneThing"}"#.to_owned())
        );
        let message = allowing("another,other").unwrap_err().to_string();
        assert_eq!(
            message,
            "invalid value `another,other` for `--allow-bug`: \
             expected nothing or some of one_thing, another"
        );
    }
}

//! Template expansion for generated files.

/// Replaces every `{{name}}` in a template with the corresponding value.
pub fn fill(template: &str, values: &[(&str, String)]) -> String {
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) = after.split_once("}}").expect("a placeholder is closed");
        let Some((_, value)) = values.iter().find(|(known, _)| *known == name) else {
            panic!("the placeholder `{name}` has no value");
        };

        filled.push_str(before);
        filled.push_str(value);
        rest = after;
    }

    filled.push_str(rest);
    filled
}

#[cfg(test)]
mod tests {
    use super::fill;

    #[test]
    fn values_are_not_filled_again() {
        let values = [("x", "{{y}}".to_owned()), ("y", "2".to_owned())];
        assert_eq!(
            fill("a {{x}} { {{y}}{{x}}\n", &values),
            "a {{y}} { 2{{y}}\n"
        );
    }
}

//! The names that a target can require to occur.

use modelfuzz_core::Profile;
use modelfuzz_spec::Spec;
use modelfuzz_tla::level::Level;

/// Rejects a required name that can never happen.
///
/// Without a spec, any name may be an event. If the assertions of the system are not known in
/// advance, any name may be an assertion.
pub(super) fn check_required(profile: &Profile, spec: Option<&Spec>) -> Result<(), String> {
    let (Some(spec), Some(assertions)) = (spec, &profile.assertions) else {
        return Ok(());
    };
    if profile.required.is_empty() {
        return Ok(());
    }

    let actions = actions(spec);
    let mut known = Vec::from_iter(actions.iter().map(|(name, _)| name.as_str()));
    known.extend(assertions.iter().map(|assertion| assertion.name));

    // An inferred step may belong to an instance, whose actions the root module does not define.
    let steps = spec.action_names();

    for name in &profile.required {
        if !known.contains(&name.as_str()) && !steps.contains(name) {
            return Err(format!(
                "the required name {name:?} is neither a spec action nor an assertion: \
                 expected one of {}",
                quoted(&known)
            ));
        }
    }
    Ok(())
}

/// Lists the spec's actions other than the next-state relation, each with the definitions that it uses.
pub(crate) fn actions(spec: &Spec) -> Vec<(String, Vec<String>)> {
    let next = spec.next().map(|next| spec.action_place(next).1);

    let mut actions = Vec::new();
    for definition in spec.definitions() {
        if definition.level == Level::Action && Some(&definition.name) != next.as_ref() {
            let mut parts = spec.uses(&definition.name);

            // After `Restart <- MyRestart`, the steps of `MyRestart` have the name `Restart`.
            for substitution in &spec.config().substitutions {
                if substitution.name.name == definition.name {
                    parts.insert(substitution.replacement.name.clone());
                    parts.extend(spec.uses(&substitution.replacement.name));
                }
            }

            let parts = parts.iter().map(ToString::to_string).collect();
            actions.push((definition.name.to_string(), parts));
        }
    }
    actions
}

/// Joins names that may contain commas and control characters.
fn quoted(names: &[&str]) -> String {
    let names = Vec::from_iter(names.iter().map(|name| format!("{name:?}")));
    names.join(", ")
}

//! Decides which strings in events stand for model values.

use modelfuzz_bridge::named_constants;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::parse_module;
use modelfuzz_tla::source::FileId;
use modelfuzz_tla::value::Value as Tla;

/// The names of the model values that an event may spell as strings.
#[derive(Clone, Debug, Default)]
pub struct ModelValues(Set<String>);

impl ModelValues {
    /// Collects the model values whose names the spec does not also use as strings.
    pub fn new(spec: &Spec) -> ModelValues {
        let mut names = Set::default();

        // Such a spec can use any string without spelling it out.
        if mentions(spec, "STRING") || mentions(spec, "ToString(") {
            return ModelValues(names);
        }

        for (name, value) in named_constants(spec) {
            if matches!(value, Tla::Model(_))
                && !mentions(spec, &format!("\"{name}\""))
                && !spec.field_names().any(|field| field.as_str() == name)
            {
                names.insert(name);
            }
        }
        ModelValues(names)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Returns a copy of a value in which these names are constants instead of strings.
    pub fn resolve(&self, value: &Value) -> Value {
        let resolve_all = |items: &[Value]| items.iter().map(|item| self.resolve(item)).collect();

        match value {
            Value::Str(name) if self.contains(name) => Value::Constant(name.clone()),
            Value::Seq(items) => Value::Seq(resolve_all(items)),
            Value::Set(items) => Value::Set(resolve_all(items)),
            Value::Record(fields) => Value::record(
                fields
                    .iter()
                    .map(|(name, field)| (&**name, self.resolve(field))),
            ),
            other => other.clone(),
        }
    }
}

/// Returns whether the configuration or the code of the user's modules contains `code`.
fn mentions(spec: &Spec, code: &str) -> bool {
    let files = (0..).map_while(|id| spec.sources().file(FileId(id)));
    let mut candidates = files.filter(|file| !file.is_standard() && file.text.contains(code));

    // `?` is not a token, so a module still parses only if every occurrence is in a comment.
    candidates.any(|file| parse_module(FileId(0), &file.text.replace(code, " ? ")).is_err())
}

//! Loads an API spec, and reads the definitions that configure the checker.

use modelfuzz_core::{ApiSpec, SpecFiles};
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value as Tla;

use super::{ApiError, built_in};

/// The name of the variable for results.
pub(crate) const RESULT: &str = "result";

/// The name of the constant for missing values.
const NIL: &str = "Nil";

/// The argument that tells separate objects apart if the spec describes only one object.
const KEY: &str = "key";

/// The argument whose values name independent parts of the state.
#[derive(Debug)]
pub(crate) struct Independent {
    pub name: String,
    /// The location of the `Independent` definition. If absent, no action takes the parameter and
    /// each key is a separate object.
    pub declaration: Option<Span>,
}

/// The definitions of a spec that tell the checker how to use it.
#[derive(Debug)]
pub(crate) struct Conventions {
    /// The index of the `result` variable.
    pub result: usize,
    pub independent: Option<Independent>,
    /// `ResultFields`: the fields of results that the spec describes.
    pub result_fields: Option<Vec<String>>,
    /// `SetsAsSequences`: the actions that receive a set result as a sequence.
    pub sets_as_sequences: Vec<String>,
    /// `RequiredActions`: the actions that must succeed at least once in a run or recorded history.
    pub required: Vec<String>,
    /// `ImmediateActions`: the actions for unknown outcomes that take effect when their call begins.
    pub immediate: Vec<String>,
    /// `JoinsTransactions`: whether actions receive whole transactions rather than calls.
    pub joins_transactions: bool,
    /// Whether transactions may be ordered regardless of their timestamps. `RealTime` clears this.
    pub is_unordered: bool,
}

/// Loads a spec. It may use the built-in specs.
pub(crate) fn load(spec: &ApiSpec) -> Result<Spec, ApiError> {
    let files = match spec {
        ApiSpec::Files(files) => files.clone(),
        ApiSpec::BuiltIn(name) if built_in::text(name).is_some() => {
            let config = ("Shipped.cfg", "INIT Init CONSTANT Nil = Nil");
            SpecFiles::new([], &format!("{name}.tla"), config)
        }
        ApiSpec::BuiltIn(name) => {
            let names: Vec<&str> = built_in::names().collect();
            return Err(
                ApiError::new(format!("unknown API spec `{name}`")).with_help(format!(
                    "specify a .tla file, or one of {}",
                    names.join(", ")
                )),
            );
        }
        other => unreachable!("unknown kind of API spec: {other:?}"),
    };

    // `Nil` becomes a model value unless the user gives it a value.
    let loaded = match load_files(&files, "") {
        Ok(spec) if !spec.has_name(NIL) || spec.constant(NIL).is_some() => Ok(spec),
        Err(error) if !points_at_nil(&error) => Err(error),
        _ => load_files(&files, "\nCONSTANT Nil = Nil\n"),
    };
    let spec = loaded.map_err(|error| invalid(&error.render()))?;

    // Reject statements such as SYMMETRY, or the user would rely on a check that never runs.
    if let Some(error) = spec.checker_only_errors().first() {
        return Err(invalid(&error.render(spec.sources())));
    }
    if let Some(property) = spec.config().properties.first() {
        let message = format!("an API spec cannot have the PROPERTY `{}`", property.name);
        let error =
            Diagnostic::new(property.span, message).note("remove it from the configuration");
        return Err(invalid(&error.render(spec.sources())));
    }
    Ok(spec)
}

fn points_at_nil(error: &LoadError) -> bool {
    let mut spans = error.diagnostics.iter().filter_map(|it| it.span);
    spans.any(|span| error.sources.text(span) == NIL)
}

/// Loads files, appending `more_config` to the configuration.
fn load_files(files: &SpecFiles, more_config: &str) -> Result<Spec, LoadError> {
    let mut all = files.files.clone();
    for (name, text) in &mut all {
        if *name == files.config {
            text.push_str(more_config);
        }
    }

    // The user's modules shadow built-in specs of the same name.
    for (name, text) in built_in::modules() {
        let file = format!("{name}.tla");
        if all.iter().all(|(own, _)| *own != file) {
            all.push((file, text.to_owned()));
        }
    }
    Spec::load(&Memory::new(all), &files.root, &files.config)
}

/// Reports rendered diagnostics.
pub(crate) fn invalid(diagnostics: &str) -> ApiError {
    ApiError::new(format!("the API spec has an error\n{diagnostics}"))
}

impl Conventions {
    pub fn new(spec: &Spec) -> Result<Conventions, ApiError> {
        let Some(result) = spec
            .variables()
            .iter()
            .position(|name| name.as_str() == RESULT)
        else {
            let help =
                "declare it, and let actions describe their results, as in `result' = store[key]`";
            return Err(ApiError::new("the API spec has no variable `result`").with_help(help));
        };

        let is_true = |name| spec.constant(name) == Some(Tla::Bool(true));
        let joins_transactions = is_true("JoinsTransactions");
        let actions = |name| names(spec, name, r#"{"Read"}"#).map(Option::unwrap_or_default);

        Ok(Conventions {
            result,
            independent: independent(spec)?.filter(|_| !joins_transactions),
            result_fields: names(spec, "ResultFields", r#"{"revision", "value"}"#)?,
            sets_as_sequences: actions("SetsAsSequences")?,
            required: actions("RequiredActions")?,
            immediate: actions("ImmediateActions")?,
            joins_transactions,
            is_unordered: joins_transactions && !is_true("RealTime"),
        })
    }

    /// Returns the number of remaining steps whose conditions a search checks in each state.
    pub fn conditions(&self) -> usize {
        // The next transaction often does not read the keys that the previous one wrote.
        if self.joins_transactions { 32 } else { 1 }
    }
}

fn independent(spec: &Spec) -> Result<Option<Independent>, ApiError> {
    const NAME: &str = "Independent";

    let definitions = spec.definitions();
    let is_parameter = |name: &str| {
        let actions = definitions
            .iter()
            .filter(|known| known.level == Level::Action);
        actions
            .flat_map(|action| &action.params)
            .any(|parameter| **parameter == *name)
    };

    let name = match spec.constant(NAME) {
        None if !spec.has_name(NAME) => {
            let independent = Independent {
                name: KEY.to_owned(),
                declaration: None,
            };
            return Ok((!is_parameter(KEY)).then_some(independent));
        }
        Some(Tla::Bool(false)) => return Ok(None),
        Some(Tla::Str(name)) => name.as_str().to_owned(),
        _ => String::new(),
    };

    let declaration = definitions.iter().find(|known| *known.name == *NAME);
    match declaration.filter(|_| is_parameter(&name)) {
        Some(declaration) => Ok(Some(Independent {
            name,
            declaration: Some(declaration.span),
        })),
        None => Err(
            ApiError::new("`Independent` does not name an action parameter")
                .with_help("for example, write `Independent == \"key\"` for the action `Get(key)`"),
        ),
    }
}

/// Returns a definition that is a set of strings. `example` shows such a set in the error.
fn names(spec: &Spec, name: &str, example: &str) -> Result<Option<Vec<String>>, ApiError> {
    let text = |element: &Tla| match element {
        Tla::Str(text) => Some(text.as_str().to_owned()),
        _ => None,
    };
    let names = match spec.constant(name) {
        None if !spec.has_name(name) => return Ok(None),
        Some(Tla::Set(elements)) => elements.iter().map(text).collect(),
        _ => None,
    };

    names.map(Some).ok_or_else(|| {
        ApiError::new(format!("`{name}` is not a set of strings"))
            .with_help(format!("for example, write `{name} == {example}`"))
    })
}

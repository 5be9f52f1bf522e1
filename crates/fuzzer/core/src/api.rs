//! API specs: TLA+ specs with one action for each client operation.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::str::FromStr;

use crate::oracle::{OracleKind, Selection};
use crate::{SpecFiles, TargetError};

/// The configuration of an API spec that has no `.cfg` file.
const DEFAULT_CONFIG: &str = "INIT Init\n";

/// How client histories are checked: an API spec and a consistency model.
///
/// ```
/// # use modelfuzz_core as modelfuzz;
/// use modelfuzz::{Api, ApiSpec};
///
/// let mut api = Api::new(ApiSpec::built_in("KeyValue"));
/// api.actions.insert("stale_get".to_owned(), "Get".to_owned());
/// api.unchecked.insert("failover".to_owned());
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Api {
    /// The spec. An operation named `compare_and_set` maps to the `CompareAndSet` action.
    pub spec: ApiSpec,
    /// The consistency model that the system guarantees.
    pub consistency: Consistency,
    /// Maps operation names to action names, where they do not follow the naming convention.
    pub actions: BTreeMap<String, String>,
    /// The operations that the spec does not describe. They must not change the data.
    pub unchecked: BTreeSet<String>,
    /// The operations that must be linearizable even under sequential consistency.
    pub linearizable: BTreeSet<String>,
    /// Whether to check calls only when `--oracles` includes `linearizability`. This saves time if
    /// the protocol spec already rules out every incorrect result.
    #[doc(hidden)]
    pub is_on_request: bool,
}

impl Api {
    /// Creates an API that checks every operation for linearizability.
    pub fn new(spec: ApiSpec) -> Api {
        Api {
            spec,
            consistency: Consistency::Linearizable,
            actions: BTreeMap::new(),
            unchecked: BTreeSet::new(),
            linearizable: BTreeSet::new(),
            is_on_request: false,
        }
    }

    /// Like [`Api::new`], but the calls are checked only [on request](Api::is_on_request).
    pub fn on_request(spec: ApiSpec) -> Api {
        Api {
            is_on_request: true,
            ..Api::new(spec)
        }
    }

    /// Returns whether an execution with these oracles checks the calls.
    #[doc(hidden)]
    pub fn is_checked(&self, oracles: Selection) -> bool {
        if self.is_on_request {
            oracles.has(OracleKind::Linearizability)
        } else {
            oracles != Selection::NONE
        }
    }
}

impl From<ApiSpec> for Api {
    fn from(spec: ApiSpec) -> Api {
        Api::new(spec)
    }
}

/// A TLA+ spec that describes each client operation as an action.
///
/// A module of your own shadows the built-in spec of the same name. To check an API spec with TLC,
/// make every action assign `result'`, and add a `Next` that calls the actions with a few values.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ApiSpec {
    /// The name of a built-in spec, such as `KeyValue`.
    BuiltIn(String),
    /// Your own spec, which may extend or instantiate the built-in specs.
    Files(SpecFiles),
}

impl ApiSpec {
    /// Selects a built-in spec by name, such as `KeyValue` or `Register`.
    pub fn built_in(name: &str) -> ApiSpec {
        ApiSpec::BuiltIn(name.to_owned())
    }

    /// Creates a spec from a single module's file name and source. The initial predicate must be
    /// called `Init`.
    pub fn module(file: &str, text: &str) -> ApiSpec {
        let config = Path::new(file).with_extension("cfg");
        let config = (&*config.to_string_lossy(), DEFAULT_CONFIG);
        ApiSpec::Files(SpecFiles::new([(file, text)], file, config))
    }

    /// Reads a module, the other modules in its directory, and the configuration.
    ///
    /// The configuration for `Store.tla` defaults to `Store.cfg`. If that file does not exist,
    /// `Init` is used as the initial predicate.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`SpecFiles::read`].
    pub fn read(root: &Path, config: Option<&Path>) -> Result<ApiSpec, TargetError> {
        let has_config = config.is_some() || root.with_extension("cfg").symlink_metadata().is_ok();
        let files = if has_config {
            SpecFiles::read(root, config)?
        } else {
            SpecFiles::read_modules(root, DEFAULT_CONFIG)?
        };
        Ok(ApiSpec::Files(files))
    }
}

/// A consistency model, which constrains the order in which calls may take effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// Linearizability: a call takes effect after every call that returned before it began.
    #[default]
    Linearizable,
    /// Sequential consistency: a call takes effect after every call by the same client that
    /// returned before it began.
    Sequential,
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Consistency::Linearizable => "linearizable",
            Consistency::Sequential => "sequential",
        })
    }
}

impl FromStr for Consistency {
    type Err = ParseConsistencyError;

    fn from_str(text: &str) -> Result<Consistency, ParseConsistencyError> {
        match text {
            "linearizable" => Ok(Consistency::Linearizable),
            "sequential" => Ok(Consistency::Sequential),
            _ => Err(ParseConsistencyError),
        }
    }
}

/// A word that names no [`Consistency`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ParseConsistencyError;

impl std::fmt::Display for ParseConsistencyError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("expected `linearizable` or `sequential`")
    }
}

impl std::error::Error for ParseConsistencyError {}

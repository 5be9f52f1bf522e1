//! The API spec of a target: a TLA+ spec with one action for each operation that clients call.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::str::FromStr;

use crate::oracle::{OracleKind, Selection};
use crate::{SpecFiles, TargetError};

/// The configuration of an API spec that has no `.cfg` file.
const DEFAULT_CONFIG: &str = "INIT Init\n";

/// Describes how modelfuzz checks the calls of clients.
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
pub struct Api {
    /// The spec. The operation `compare_and_set` is its action `CompareAndSet`.
    pub spec: ApiSpec,
    /// The order of calls that the system promises.
    pub consistency: Consistency,
    /// The names of actions, for the operations whose action has another name.
    pub actions: BTreeMap<String, String>,
    /// The operations that the spec does not describe. They must not change the data.
    pub unchecked: BTreeSet<String>,
    /// The operations that are linearizable although the consistency is sequential.
    pub linearizable: BTreeSet<String>,
    /// Whether the calls are checked only if `--oracles` names `linearizability`. This saves time
    /// if the spec of the protocol already rejects all wrong results.
    #[doc(hidden)]
    pub is_on_request: bool,
}

impl Api {
    /// Creates an API whose operations are all checked and linearizable.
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

    /// Creates an API like [`Api::new`] that is checked only [on request](Api::is_on_request).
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

/// A spec that describes operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApiSpec {
    /// The name of a spec that comes with modelfuzz, such as `KeyValue`.
    BuiltIn(String),
    /// The user's own files. They may extend or instantiate the built-in specs.
    Files(SpecFiles),
}

impl ApiSpec {
    /// Selects a spec that comes with modelfuzz.
    pub fn built_in(name: &str) -> ApiSpec {
        ApiSpec::BuiltIn(name.to_owned())
    }

    /// Creates a spec from the file name and the text of one module. Its initial predicate is
    /// `Init`.
    pub fn module(file: &str, text: &str) -> ApiSpec {
        let config = Path::new(file).with_extension("cfg");
        let config = (&*config.to_string_lossy(), DEFAULT_CONFIG);
        ApiSpec::Files(SpecFiles::new([(file, text)], file, config))
    }

    /// Reads a module, the other modules in its directory, and the configuration.
    ///
    /// The default configuration of `Store.tla` is `Store.cfg`. If that file does not exist, the
    /// initial predicate is `Init`.
    ///
    /// # Errors
    ///
    /// Fails like [`SpecFiles::read`].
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

/// The orders in which calls may take effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Consistency {
    /// A call takes effect after all calls that returned before it began.
    #[default]
    Linearizable,
    /// A call takes effect after the calls of the same client that returned before it began.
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
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Consistency, &'static str> {
        match text {
            "linearizable" => Ok(Consistency::Linearizable),
            "sequential" => Ok(Consistency::Sequential),
            _ => Err("expected `linearizable` or `sequential`"),
        }
    }
}

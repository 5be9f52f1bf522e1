//! Environment variables and files that a spec may read while it is evaluated.

use std::fmt;
use std::path::{Path, PathBuf};

use crate::loader::{self, ReadError};

/// The data outside a spec that the operators of `IOUtils` and `Json` may read.
///
/// ```
/// use modelfuzz_tla::inputs::Inputs;
///
/// let inputs = Inputs::new(vec!["run1.ndjson".into()]).with_variable("JSON", "run1.ndjson");
/// assert!(inputs.read("Cargo.toml").is_err());
/// ```
///
/// The default has no variables and allows no files. A spec never sees the process environment.
#[derive(Clone, Debug, Default)]
pub struct Inputs {
    /// `None` if the command offers no inputs at all.
    variables: Option<Vec<(String, String)>>,
    /// The files and directories that the spec may read.
    allowed: Vec<PathBuf>,
}

impl Inputs {
    /// Allows access to these files, and to everything under these directories.
    pub fn new(allowed: Vec<PathBuf>) -> Inputs {
        Inputs {
            variables: Some(Vec::new()),
            allowed,
        }
    }

    /// Allows another file or directory.
    #[must_use]
    pub fn with_path(mut self, path: PathBuf) -> Inputs {
        self.allowed.push(path);
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Inputs {
        let variables = self.variables.get_or_insert_default();
        variables.retain(|(known, _)| known != name);
        variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns the environment variables.
    pub fn variables(&self) -> &[(String, String)] {
        self.variables.as_deref().unwrap_or_default()
    }

    /// Reads an allowed file. A relative path is resolved against the current directory, an allowed
    /// directory, or the directory of an allowed file.
    ///
    /// # Errors
    ///
    /// Fails if the file is not allowed, cannot be read or is not valid UTF-8.
    pub fn read(&self, path: &str) -> Result<String, InputError> {
        if self.variables.is_none() && self.allowed.is_empty() {
            return Err(InputError::Disabled(path.to_owned()));
        }

        for candidate in self.candidates(path) {
            // The canonical path contains neither `..` nor symbolic links.
            if let Ok(file) = candidate.canonicalize()
                && file.is_file()
                && self.allows(&file)
            {
                return loader::read(&file).map_err(InputError::Unreadable);
            }
        }

        Err(InputError::NotAllowed(path.to_owned()))
    }

    /// Returns the files that a path in a spec can refer to.
    fn candidates(&self, path: &str) -> Vec<PathBuf> {
        let mut candidates = vec![PathBuf::from(path)];
        for allowed in &self.allowed {
            if allowed.is_dir() {
                candidates.push(allowed.join(path));
            } else {
                candidates.push(allowed.with_file_name(path));
            }
        }
        candidates
    }

    fn allows(&self, canonical: &Path) -> bool {
        self.allowed
            .iter()
            .filter_map(|allowed| allowed.canonicalize().ok())
            .any(|allowed| canonical.starts_with(allowed))
    }
}

/// The reason why a spec cannot read a file.
#[derive(Clone, Debug)]
pub enum InputError {
    /// The spec tried to read this path, but it was loaded without inputs.
    Disabled(String),
    /// This path does not resolve to an allowed file. The error does not reveal whether the file
    /// exists.
    NotAllowed(String),
    /// The file is allowed, but it cannot be read.
    Unreadable(ReadError),
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InputError::Disabled(path) => write!(
                f,
                "cannot read `{path}`: this command does not allow a spec to read files"
            ),
            InputError::NotAllowed(path) => write!(
                f,
                "cannot read `{path}`: the file does not exist or is not allowed; \
                 name the file or its directory with `--allow-read=PATH`"
            ),
            InputError::Unreadable(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for InputError {}

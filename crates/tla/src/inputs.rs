//! Environment variables and files that a spec may read while it is evaluated.

use std::path::{Path, PathBuf};

/// The data outside of a spec that the operators of `IOUtils` and `Json` may read. By default there is none, and these
/// operators fail.
///
/// ```
/// use modelfuzz_tla::inputs::Inputs;
///
/// let inputs = Inputs::new(vec!["traces".into()]).with_variable("JSON", "traces/run1.ndjson");
/// assert_eq!(inputs.variables(), Some(&[("JSON".to_owned(), "traces/run1.ndjson".to_owned())][..]));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Inputs {
    variables: Option<Vec<(String, String)>>,
    folders: Vec<PathBuf>,
}

impl Inputs {
    /// Allows files in these folders and below. Relative paths start in the current folder, or else in the first of
    /// these folders, by name, that has the file.
    pub fn new(mut folders: Vec<PathBuf>) -> Inputs {
        folders.sort();
        folders.dedup();
        Inputs {
            variables: Some(Vec::new()),
            folders,
        }
    }

    /// Allows files in another folder and below.
    #[must_use]
    pub fn with_folder(self, folder: PathBuf) -> Inputs {
        let mut folders = self.folders;
        folders.push(folder);
        Inputs {
            variables: self.variables,
            ..Inputs::new(folders)
        }
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Inputs {
        let variables = self.variables.get_or_insert_default();
        variables.retain(|(known, _)| known != name);
        variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns the environment variables. Returns `None` if the spec must not read the environment.
    pub fn variables(&self) -> Option<&[(String, String)]> {
        self.variables.as_deref()
    }

    /// Reads a file.
    ///
    /// # Errors
    ///
    /// Fails if the file is outside of the allowed folders, cannot be read or is not valid UTF-8.
    pub fn read(&self, path: &str) -> Result<String, String> {
        if self.folders.is_empty() {
            return Err(format!(
                "cannot read `{path}`: this command does not allow a spec to read files"
            ));
        }
        let places = std::iter::once(PathBuf::from(path))
            .chain(self.folders.iter().map(|folder| folder.join(path)));
        let Some(found) = places.into_iter().find(|place| place.is_file()) else {
            return Err(format!("there is no file `{path}`"));
        };
        let real = |path: &Path| {
            path.canonicalize()
                .map_err(|error| format!("cannot read `{}`: {error}", path.display()))
        };
        let file = real(&found)?;
        if !self
            .folders
            .iter()
            .any(|folder| real(folder).is_ok_and(|folder| file.starts_with(folder)))
        {
            let folders: Vec<String> = self
                .folders
                .iter()
                .map(|folder| format!("`{}`", folder.display()))
                .collect();
            return Err(format!(
                "cannot read `{path}`: the spec may only read files in {}",
                folders.join(", ")
            ));
        }
        crate::loader::read(&file).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_in_the_allowed_folders_are_read() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        let inputs = Inputs::new(vec![source.join("value"), source.join("eval")]);
        assert!(inputs.read("symbol.rs").unwrap().contains("Symbol"));
        assert!(inputs.read("registers.rs").unwrap().contains("TLCGet"));
        assert!(
            inputs
                .read("none.rs")
                .unwrap_err()
                .contains("there is no file `none.rs`")
        );
        for path in [
            "../lib.rs".to_owned(),
            source.join("lib.rs").display().to_string(),
        ] {
            assert!(
                inputs
                    .read(&path)
                    .unwrap_err()
                    .contains("the spec may only read files in"),
                "{path}"
            );
        }
        assert!(Inputs::default().read("symbol.rs").is_err());
    }
}

//! Collects the changes to a project, so that most errors are found before any file is written.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use modelfuzz_runner::CommandError;
use toml_edit::DocumentMut;

use super::generated::{self, Update};
use super::write::{self, Replacement, Written};

/// The files that `modelfuzz new` will write.
#[derive(Debug, Default)]
pub struct Changes {
    /// Files that must not exist.
    new: Vec<(PathBuf, String)>,
    /// Manifests and generated files, which may exist.
    replaced: Vec<(PathBuf, String)>,
    /// Outdated generated files that are kept because the user has edited them.
    pub conflicts: Vec<PathBuf>,
}

impl Changes {
    pub fn create(&mut self, path: PathBuf, text: String) {
        self.new.push((path, text));
    }

    pub fn create_if_missing(&mut self, path: PathBuf, text: &str) {
        if !exists(&path) {
            self.create(path, text.to_owned());
        }
    }

    /// Returns whether a manifest exists after these changes.
    pub fn will_exist(&self, manifest: &Path) -> bool {
        exists(manifest) || self.replaced.iter().any(|(path, _)| path == manifest)
    }

    /// Returns a manifest as it will be after these changes, unless it is missing or invalid.
    pub fn manifest(&self, path: &Path) -> Option<DocumentMut> {
        match self.replaced.iter().find(|(known, _)| known == path) {
            Some((_, text)) => text.parse().ok(),
            None => fs::read_to_string(path).ok()?.parse().ok(),
        }
    }

    /// Writes a file derived from the spec. If the user has edited it, the new version is written
    /// with a `.new` suffix.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read, or if the user has edited both files.
    pub fn generate(&mut self, path: PathBuf, text: &str) -> Result<(), CommandError> {
        let text = generated::with_checksum(&path, text);
        if self.try_generate(&path, &path, &text)? {
            return Ok(());
        }

        let proposal = proposal_path(&path);
        if !self.try_generate(&path, &proposal, &text)? {
            return Err(CommandError::usage(format!(
                "you have edited both {} and {}\nhelp: merge them, and delete the second file",
                path.display(),
                proposal.display()
            )));
        }
        self.conflicts.push(path);
        Ok(())
    }

    /// Writes the new contents of `original` to `path`. Returns false if that file is outdated but
    /// has been edited.
    fn try_generate(
        &mut self,
        original: &Path,
        path: &Path,
        text: &str,
    ) -> Result<bool, CommandError> {
        let update = match read(path)? {
            Some(existing) => generated::update(original, &existing, text),
            None => Update::Replace,
        };

        if update == Update::Replace {
            self.replaced.push((path.to_owned(), text.to_owned()));
        }
        Ok(update != Update::Conflict)
    }

    /// Edits a manifest. `default` is the text of a manifest that does not exist yet.
    ///
    /// # Errors
    ///
    /// Returns an error if the manifest is unreadable or invalid, or if `edit` fails.
    pub fn edit_manifest(
        &mut self,
        path: PathBuf,
        default: &str,
        edit: impl FnOnce(&mut DocumentMut) -> Result<(), String>,
    ) -> Result<(), CommandError> {
        let stored = read(&path)?;
        let earlier = self.replaced.iter().position(|(known, _)| *known == path);
        let old = match earlier {
            Some(position) => self.replaced.remove(position).1,
            None => stored.clone().unwrap_or_else(|| default.to_owned()),
        };

        let failed =
            |error| CommandError::usage(format!("could not change {}: {error}", path.display()));
        let mut manifest = old
            .parse()
            .map_err(|error| failed(format!("invalid TOML: {error}")))?;
        edit(&mut manifest).map_err(failed)?;

        let text = with_line_ends_of(&old, manifest.to_string());
        if stored.as_ref() != Some(&text) {
            self.replaced.push((path, text));
        }
        Ok(())
    }

    /// Writes all files and returns their paths.
    ///
    /// # Errors
    ///
    /// Returns an error if a new file exists, or if a file cannot be written.
    pub fn apply(&self) -> Result<Written, CommandError> {
        if let Some((path, _)) = self.new.iter().find(|(path, _)| exists(path)) {
            return Err(already_exists(path));
        }

        let mut replacements = Vec::new();
        for (path, text) in &self.replaced {
            write::check_writable(path)?;
            replacements.push(Replacement::begin(path, text)?);
        }

        let mut written = Written::new();
        for (path, text) in &self.new {
            write::create(path, text, &mut written)?;
        }

        // Update manifests last, so that they never refer to a missing crate.
        for replacement in replacements {
            replacement.finish(&mut written)?;
        }
        Ok(written)
    }
}

/// Returns whether a path is taken. Unlike [`Path::exists`], this also finds broken symlinks.
pub fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

pub fn already_exists(path: &Path) -> CommandError {
    CommandError::usage(format!(
        "{} already exists\nhelp: choose another name for the target",
        path.display()
    ))
}

/// Returns the path for the new version of a generated file that the user has edited.
pub fn proposal_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".new");
    name.into()
}

/// Reads a file, or returns `None` if it does not exist.
fn read(path: &Path) -> Result<Option<String>, CommandError> {
    match fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound && !exists(path) => Ok(None),
        Err(error) => Err(CommandError::unreadable(path, error)),
    }
}

/// Converts line endings to CRLF if the old text used it throughout.
fn with_line_ends_of(old: &str, text: String) -> String {
    let returns = old.matches("\r\n").count();
    if returns > 0 && returns == old.matches('\n').count() {
        // Normalise first, in case the text has mixed line endings.
        text.replace("\r\n", "\n").replace('\n', "\r\n")
    } else {
        text
    }
}

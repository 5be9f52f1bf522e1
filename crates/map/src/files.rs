//! A spec's files, and generated modules that extend it.

use std::path::Path;

use modelfuzz_tla::loader::{LoadResult, Loader};
use modelfuzz_tla::{LoadError, Spec};

/// A spec's files, as passed to [`Spec::load`].
#[derive(Clone, Copy)]
pub struct SpecFiles<'a> {
    /// The loader that reads the files.
    pub loader: &'a dyn Loader,
    /// The root module's file.
    pub root: &'a str,
    /// The configuration file.
    pub config: &'a str,
}

impl SpecFiles<'_> {
    /// Returns the name of the root module.
    pub fn module(&self) -> &str {
        let stem = Path::new(self.root).file_stem();
        stem.and_then(|stem| stem.to_str()).unwrap_or(self.root)
    }

    /// Returns the text of a module that extends the root module.
    pub(crate) fn extension(&self, name: &str, body: &str) -> String {
        let root = self.module();
        format!("---- MODULE {name} ----\nEXTENDS {root}\n{body}====\n")
    }

    /// Loads an in-memory module with the spec's configuration.
    ///
    /// # Errors
    ///
    /// Reports all errors in the modules and in the configuration.
    pub fn load_extension(&self, name: &str, text: &str) -> Result<Spec, LoadError> {
        let loader = Extended {
            others: self.loader,
            file: format!("{name}.tla"),
            text,
        };
        Spec::load(&loader, &loader.file, self.config)
    }
}

/// A loader with one extra file.
struct Extended<'a> {
    others: &'a dyn Loader,
    file: String,
    text: &'a str,
}

impl Loader for Extended<'_> {
    fn load(&self, file_name: &str) -> Option<LoadResult> {
        if file_name == self.file {
            return Some(Ok((file_name.into(), self.text.to_owned())));
        }
        self.others.load(file_name)
    }

    fn places(&self) -> Vec<String> {
        self.others.places()
    }

    fn available(&self) -> Vec<String> {
        self.others.available()
    }
}

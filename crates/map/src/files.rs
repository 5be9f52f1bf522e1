//! The files of a spec, and generated modules that extend the spec.

use std::path::Path;

use modelfuzz_tla::loader::{LoadResult, Loader};
use modelfuzz_tla::{LoadError, Spec};

/// The files of a spec, as [`Spec::load`] takes them.
#[derive(Clone, Copy)]
pub struct SpecFiles<'a> {
    /// The source of all files.
    pub loader: &'a dyn Loader,
    /// The file of the root module.
    pub root: &'a str,
    /// The file of the configuration.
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

    /// Loads a module that is not in a file, with the configuration of the spec.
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

/// A loader with one more file.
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

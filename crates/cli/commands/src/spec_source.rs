//! Locates and loads a spec given on the command line.

use std::fs;
use std::path::{Path, PathBuf};

use modelfuzz_quint::QuintSpec;
use modelfuzz_runner::{CommandError, Console, directory, name, regular};
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::cfg::embedded_config;
use modelfuzz_tla::inputs::Inputs;
use modelfuzz_tla::load_modules;
use modelfuzz_tla::loader::{Directories, Loader, Snapshot};

/// The files of a spec, read once and loaded by each worker.
pub struct SpecSource {
    /// Finds the modules, which for Quint are translations in memory.
    pub loader: Box<dyn Loader + Sync>,
    /// The file name of the root module, for the loader.
    pub root: String,
    /// The file name of the configuration, for the loader.
    pub config: String,
    warning: Option<String>,
}

impl SpecSource {
    /// Finds a spec's files. `config` defaults to `SPEC.cfg` or a configuration embedded in the
    /// spec. Other modules are looked up next to the spec, next to its configuration and in
    /// `libraries`.
    ///
    /// # Errors
    ///
    /// Fails if a file or a directory does not exist, or if a Quint spec cannot be translated.
    pub fn new(
        spec: &Path,
        config: Option<&Path>,
        libraries: &[PathBuf],
    ) -> Result<SpecSource, CommandError> {
        if config.is_none() {
            check_default_config(spec)?;
        }

        regular(spec)?;
        check_libraries(libraries)?;

        if let Some(quint) = read_quint(spec, config, libraries)? {
            return Ok(SpecSource {
                root: quint.root.clone(),
                config: quint.config.clone(),
                warning: quint.warning.clone(),
                loader: Box::new(quint),
            });
        }

        // The PlusCal translator also writes `SPEC.cfg`, so report a missing translation first.
        if config.is_none() && !default_config(spec).exists() {
            check_modules(spec, libraries)?;
        }
        let config = config.map_or_else(|| default_config(spec), Path::to_owned);
        regular(&config)?;

        let mut directories = vec![directory(spec), directory(&config)];
        directories.dedup();

        // The loader tries the name in every directory, so only an absolute path is unambiguous.
        let config = if directories.len() == 1 {
            name(&config)
        } else {
            std::path::absolute(&config)?.to_string_lossy().into_owned()
        };

        directories.extend_from_slice(libraries);
        Ok(SpecSource {
            loader: Box::new(Snapshot::new(Directories::new(directories))),
            root: name(spec),
            config,
            warning: None,
        })
    }

    /// Prints a warning if a Quint spec has no invariant.
    pub fn warn(&self, console: &mut Console<'_>) -> Result<(), CommandError> {
        if let Some(warning) = &self.warning {
            writeln!(console.err, "warning: {warning}")?;
        }
        Ok(())
    }

    /// Loads the spec.
    ///
    /// # Errors
    ///
    /// Reports all errors in the modules and in the configuration.
    pub fn load(&self) -> Result<Spec, LoadError> {
        self.load_with_inputs(Inputs::default())
    }

    /// Loads a spec that may read environment variables and files.
    ///
    /// # Errors
    ///
    /// See [`SpecSource::load`].
    pub fn load_with_inputs(&self, inputs: Inputs) -> Result<Spec, LoadError> {
        Spec::load_with_inputs(&*self.loader, &self.root, &self.config, inputs)
    }
}

/// Translates a spec if it uses Quint.
pub fn read_quint(
    spec: &Path,
    config: Option<&Path>,
    libraries: &[PathBuf],
) -> Result<Option<QuintSpec>, CommandError> {
    QuintSpec::read(spec, config, libraries).map_err(|error| CommandError::usage(error.to_string()))
}

/// Fails if a spec's modules cannot be loaded.
fn check_modules(spec: &Path, libraries: &[PathBuf]) -> Result<(), CommandError> {
    let loader = Directories::new([&[directory(spec)], libraries].concat());
    let Err((sources, diagnostics)) = load_modules(&loader, &name(spec)) else {
        return Ok(());
    };

    let error = LoadError {
        sources,
        diagnostics,
    };
    Err(error.into())
}

/// Creates a spec's inputs from the values of `--env` and `--allow-read`.
///
/// # Errors
///
/// Fails if a variable is not of the form `NAME=VALUE`, or if a path does not exist.
pub fn inputs(env: &[String], allow_read: &[PathBuf]) -> Result<Inputs, CommandError> {
    if let Some(path) = allow_read.iter().find(|path| !path.exists()) {
        return Err(CommandError::usage(format!(
            "invalid value '{}' for '--allow-read': no such file or directory",
            path.display()
        )));
    }

    let mut inputs = Inputs::new(allow_read.to_vec());
    for variable in env {
        match variable.split_once('=') {
            Some((name, value)) if !name.is_empty() => inputs = inputs.with_variable(name, value),
            _ => {
                return Err(CommandError::usage(format!(
                    "invalid value '{variable}' for '--env': expected NAME=VALUE"
                )));
            }
        }
    }
    Ok(inputs)
}

/// Fails if a value of `--module-path` is not a directory.
pub fn check_libraries(libraries: &[PathBuf]) -> Result<(), CommandError> {
    for library in libraries {
        if !library.is_dir() {
            let message = format!("no such directory: {}", library.display());
            return Err(CommandError::usage(message));
        }
    }
    Ok(())
}

/// Fails if `SPEC.cfg` is a symbolic link. The user has not named this file, and a syntax error
/// would print a line of the link's target.
pub fn check_default_config(spec: &Path) -> Result<(), CommandError> {
    let config = spec.with_extension("cfg");
    let Ok(target) = fs::read_link(&config) else {
        return Ok(());
    };

    Err(CommandError::usage(format!(
        "{} is a symbolic link to {}\nhelp: specify the configuration with --config",
        config.display(),
        target.display()
    )))
}

/// Returns `SPEC.cfg`, or the spec itself if its only configuration is embedded.
pub fn default_config(spec: &Path) -> PathBuf {
    let config = spec.with_extension("cfg");
    if !config.exists() && contains_config(spec) {
        return spec.to_owned();
    }
    config
}

fn contains_config(spec: &Path) -> bool {
    // If the spec cannot be read, the loader reports the error later.
    let (Ok(text), Some(module)) = (fs::read_to_string(spec), spec.file_stem()) else {
        return false;
    };
    embedded_config(&text, &module.to_string_lossy()).is_some()
}

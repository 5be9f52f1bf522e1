//! Finds the Quint file of a spec, its main module and its configuration.

use std::cell::RefCell;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::{panic, thread};

use modelfuzz_core::{ApiSpec, SpecFiles, TargetError};
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::loader::{Directories, LoadResult, Loader};
use modelfuzz_tla::source::SourceMap;
use modelfuzz_tla::{is_standard, load_modules, parse_config};

use crate::compiler::{Compiled, compile};
use crate::scope::{MAIN, Scopes};
use crate::translator::translate;
use crate::{Error, Result, names, sources};

/// The stack size for a translation, in bytes. Quint's own stack limits the depth of expressions.
const STACK_SIZE: usize = 256 << 20;

/// A Quint spec that was translated to TLA+. As a [`Loader`], it provides all files of the spec.
#[derive(Clone, Debug)]
pub struct QuintSpec {
    /// The file name of the root module: the translation, or a TLA+ module that uses it.
    pub root: String,
    /// The file name of the configuration, which includes Quint's defaults.
    pub config: String,
    /// The absolute path of each Quint file.
    pub sources: Vec<PathBuf>,
    /// The path and the text of the user's configuration, if there is one.
    pub own_config: Option<(PathBuf, String)>,
    /// A warning with advice, if the spec has no invariant.
    pub warning: Option<String>,
    /// The name, path and contents of each file.
    files: Vec<(String, PathBuf, String)>,
}

impl QuintSpec {
    /// Translates `root` if it is a Quint file, or else the Quint file that this TLA+ module
    /// extends. Returns `None` if the spec does not use Quint.
    ///
    /// # Errors
    ///
    /// Fails if the `quint` executable is missing or rejects the spec, or if the spec needs a
    /// construct that has no exact translation.
    pub fn read(
        root: &Path,
        config: Option<&Path>,
        libraries: &[PathBuf],
    ) -> Result<Option<QuintSpec>> {
        let mut directories = vec![root.with_file_name("")];
        directories.extend(config.map(|config| config.with_file_name("")));
        directories.extend_from_slice(libraries);

        let used = UsedFiles::of(root, directories);
        let file = match &used.quint.borrow()[..] {
            [] => return Ok(None),
            [file] => file.clone(),
            [first, second, ..] => {
                return Err(Error(format!(
                    "{} uses both {} and {}\nhelp: import one Quint file in the other",
                    root.display(),
                    first.display(),
                    second.display()
                )));
            }
        };

        let config = match config {
            Some(config) => Some(config.to_owned()),
            None => default_config(root, &file)?,
        };
        let mut spec = with_large_stack(|| QuintSpec::translate(&file, config))?;

        if file != root {
            spec.root = file_name(root);
        }
        spec.files.extend(used.modules.take());
        Ok(Some(spec))
    }

    fn translate(file: &Path, config_path: Option<PathBuf>) -> Result<QuintSpec> {
        let own_config = match config_path {
            Some(path) => Some((path.clone(), sources::read(&path)?)),
            None => None,
        };
        let empty = (file.with_extension("cfg"), String::new());
        let (config_path, config_text) = own_config.clone().unwrap_or(empty);

        let mut map = SourceMap::default();
        let id = map.add(&config_path, config_text.clone());
        let config = parse_config(id, &config_text).map_err(|error| Error(error.describe(&map)))?;

        let compiled = compile(file)?;
        let scopes = main_module(&compiled, file, &config_path, &config)?;
        let name = module_name(file);
        let translation = translate(&compiled, &scopes, &name, &config)?;

        let warning = format!(
            "no invariant is checked, because {} declares none\n\
             help: replace `val NAME` by `invariant NAME`, or write `INVARIANT NAME` in {}",
            file.display(),
            config_path.display()
        );

        // The defaults come last, so that line numbers in errors match the user's configuration.
        let config_text = format!("{config_text}\n{}", translation.defaults);
        let module_path = PathBuf::from(format!("{} (translated)", file_name(file)));
        let (module, config) = (format!("{name}.tla"), format!("{name}.cfg"));

        Ok(QuintSpec {
            root: module.clone(),
            config: config.clone(),
            sources: compiled.sources.paths(),
            own_config,
            warning: (!translation.has_invariant).then_some(warning),
            files: vec![
                (module, module_path, translation.module),
                (config, config_path, config_text),
            ],
        })
    }

    fn into_files(self) -> SpecFiles {
        let files = self.files.into_iter().map(|(name, _, text)| (name, text));
        SpecFiles::from_files(files.collect(), self.root, self.config)
    }
}

impl Loader for QuintSpec {
    fn load(&self, file_name: &str) -> Option<LoadResult> {
        let (_, path, text) = self.files.iter().find(|(name, ..)| name == file_name)?;
        Some(Ok((path.clone(), text.clone())))
    }

    fn places(&self) -> Vec<String> {
        vec!["the spec directories".to_owned()]
    }

    fn available(&self) -> Vec<String> {
        self.files.iter().map(|(name, ..)| name.clone()).collect()
    }
}

/// Reads the spec of a target, in TLA+ or in Quint. Warns if a Quint spec has no invariant.
///
/// # Errors
///
/// Fails like [`SpecFiles::read`] and [`QuintSpec::read`].
pub fn read_spec(
    root: &Path,
    config: Option<&Path>,
) -> std::result::Result<SpecFiles, TargetError> {
    let Some(spec) = QuintSpec::read(root, config, &[]).map_err(|error| error.to_string())? else {
        return SpecFiles::read(root, config);
    };

    if let Some(warning) = &spec.warning {
        // A target reads its spec several times. A closed output stream must not abort the run.
        static WARNED: Once = Once::new();
        WARNED.call_once(|| _ = writeln!(io::stderr(), "warning: {warning}"));
    }
    Ok(spec.into_files())
}

/// Reads an API spec, in TLA+ or in Quint.
///
/// # Errors
///
/// Fails like [`ApiSpec::read`] and [`QuintSpec::read`].
pub fn read_api(root: &Path, config: Option<&Path>) -> std::result::Result<ApiSpec, TargetError> {
    match QuintSpec::read(root, config, &[]).map_err(|error| error.to_string())? {
        Some(spec) => Ok(ApiSpec::Files(spec.into_files())),
        None => ApiSpec::read(root, config),
    }
}

/// A loader that records the files of a spec.
struct UsedFiles {
    directories: Vec<PathBuf>,
    /// The name, path and contents of each TLA+ module.
    modules: RefCell<Vec<(String, PathBuf, String)>>,
    /// The Quint files that have the names of missing modules.
    quint: RefCell<Vec<PathBuf>>,
}

impl UsedFiles {
    fn of(root: &Path, directories: Vec<PathBuf>) -> UsedFiles {
        let used = UsedFiles {
            directories,
            modules: RefCell::default(),
            quint: RefCell::default(),
        };

        if is_quint(root) {
            used.quint.borrow_mut().push(root.to_owned());
        } else if !used.quint_files().is_empty() && load_modules(&used, &file_name(root)).is_ok() {
            // No module is missing, although a Quint file may have the name of an included module.
            used.quint.take();
        }
        used
    }

    /// Lists the Quint files in all search directories. The TLA+ loader reports unreadable ones.
    fn quint_files(&self) -> Vec<PathBuf> {
        let mut files = Vec::new();
        for directory in &self.directories {
            let entries = Path::new(".")
                .join(directory)
                .read_dir()
                .into_iter()
                .flatten();
            let mut paths: Vec<PathBuf> = entries
                .flatten()
                .map(|entry| directory.join(entry.file_name()))
                .collect();

            paths.retain(|path| is_quint(path));
            paths.sort();
            files.extend(paths);
        }
        files
    }
}

impl Loader for UsedFiles {
    fn load(&self, name: &str) -> Option<LoadResult> {
        let loaded = Directories::new(self.directories.clone()).load(name);

        if let Some(Ok((path, text))) = loaded.clone() {
            self.modules
                .borrow_mut()
                .push((name.to_owned(), path, text));
        } else if loaded.is_none() {
            let mut files = self.quint_files().into_iter();
            let file = files.find(|file| module_name(file) + ".tla" == name);
            self.quint.borrow_mut().extend(file);
        }
        loaded
    }

    fn places(&self) -> Vec<String> {
        Vec::new()
    }

    fn available(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Returns the configuration for the root module or Quint file, if there is one.
fn default_config(root: &Path, file: &Path) -> Result<Option<PathBuf>> {
    for config in [root, file].map(|path| path.with_extension("cfg")) {
        // Other programs keep passwords in files whose names end with `.cfg`.
        if config.is_symlink() {
            return Err(Error(format!(
                "{} is a symbolic link\nhelp: pass the configuration explicitly with the `config` option",
                config.display()
            )));
        }
        if config.exists() {
            return Ok(Some(config));
        }
    }
    Ok(None)
}

/// Selects the module named after the configuration or the file, falling back to the only runnable
/// module.
fn main_module<'p>(
    compiled: &'p Compiled,
    file: &Path,
    config_path: &Path,
    config: &Config,
) -> Result<Scopes<'p>> {
    let modules = &compiled.program.modules;
    if stem(config_path) != stem(file)
        && let Some(module) = modules
            .iter()
            .find(|module| module.name == stem(config_path))
    {
        return Scopes::new(&compiled.program, module);
    }

    let mut candidates = Vec::new();
    for module in modules {
        if compiled.sources.is_in_root(module.id) {
            candidates.push(Scopes::new(&compiled.program, module)?);
        }
    }
    candidates.retain(Scopes::has_variables);

    // Typically the module named after the file declares constants, and another module sets them.
    let sets_constants = !config.assignments.is_empty() || !config.substitutions.is_empty();
    if !sets_constants && !candidates.iter().all(Scopes::has_constants) {
        candidates.retain(|scopes| !scopes.has_constants());
    }

    let names: Vec<&str> = candidates
        .iter()
        .map(|scopes| &*scopes.scopes[MAIN].module.name)
        .collect();
    if let Some(index) = names.iter().position(|name| *name == stem(file)) {
        return Ok(candidates.remove(index));
    }

    match names[..] {
        [_] => Ok(candidates.remove(0)),
        [] => Err(Error(format!(
            "{} has no variables\nhelp: pass a spec that describes the steps of your system",
            file.display()
        ))),
        [first, ..] => Err(Error(format!(
            "{} has several main modules: {}\n\
             help: select a module with a configuration of the same name, which may be empty: \
             `--config={first}.cfg`",
            file.display(),
            names.join(", ")
        ))),
    }
}

fn with_large_stack<T: Send>(work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    thread::scope(|scope| {
        let worker = thread::Builder::new()
            .stack_size(STACK_SIZE)
            .spawn_scoped(scope, work)
            .map_err(|error| Error(format!("could not start a thread: {error}")))?;
        worker
            .join()
            .unwrap_or_else(|cause| panic::resume_unwind(cause))
    })
}

/// Returns the name of the translation, which must not hide a module that the translation uses.
fn module_name(file: &Path) -> String {
    names::unused(&stem(file), |name| is_standard(name) || name == "Apalache")
}

fn is_quint(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "qnt")
}

fn stem(path: &Path) -> String {
    path.file_stem()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

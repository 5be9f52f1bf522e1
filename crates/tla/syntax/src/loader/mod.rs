//! Loads the root module of a spec and all modules that it needs.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::{fmt, fs, io};

use crate::ast::{Ident, Module};
use crate::diagnostic::Diagnostic;
use crate::hash::Map;
use crate::lexer::named_header;
use crate::parser::parse_with_references;
use crate::source::{FileId, SourceMap, Span};
use crate::standard::{self, is_standard};

mod pluscal;
#[cfg(test)]
mod tests;

/// A source of modules and configuration files.
pub trait Loader {
    /// Loads a file such as `Protocol.tla`. Returns its path for messages and its text, or `None`
    /// if there is no such file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    fn load(&self, file_name: &str) -> Option<LoadResult>;

    /// Returns the search locations in order, for use in error messages.
    fn places(&self) -> Vec<String>;

    /// Returns the names of all files, in a fixed order, for suggestions.
    fn available(&self) -> Vec<String>;
}

/// A file's path and contents, or the read error.
pub type LoadResult = Result<(PathBuf, String), ReadError>;

/// The reason why a text file cannot be read.
#[derive(Clone, Debug)]
pub enum ReadError {
    /// The operating system reported an error.
    Io {
        /// The path of the file.
        path: PathBuf,
        /// The error. A [`Snapshot`] shares it between all loads of the file.
        error: Arc<io::Error>,
    },
    /// The file is not valid UTF-8.
    InvalidUtf8 {
        /// The path of the file.
        path: PathBuf,
        /// The line of the first invalid byte, counted from 1.
        line: usize,
        /// The offset of this byte in the file.
        offset: usize,
    },
    /// The file is a symbolic link to a file with a different extension.
    Link {
        /// The path of the link.
        path: PathBuf,
    },
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReadError::Io { path, error } => write!(f, "cannot read `{}`: {error}", path.display()),
            ReadError::Link { path } => write!(
                f,
                "`{}` is a symbolic link to a file with a different extension; \
                 replace it with a copy",
                path.display()
            ),
            ReadError::InvalidUtf8 { path, line, offset } => write!(
                f,
                "`{}` is not valid UTF-8: invalid byte in line {line}, at byte {offset} of the \
                 file",
                path.display()
            ),
        }
    }
}

impl std::error::Error for ReadError {}

/// The parsed modules of a spec.
#[derive(Clone, Debug)]
pub struct LoadedModules {
    /// The files that they were loaded from.
    pub sources: SourceMap,
    /// The modules, each after the modules that it extends or instantiates.
    pub modules: Vec<Module>,
    /// The index of the root module, which is the last.
    pub root: usize,
    /// The standard modules that they use, in the order of the first reference.
    pub standard: Vec<Rc<str>>,
}

/// Loads the root module, and all modules that it extends or instantiates, directly or
/// transitively.
///
/// ```
/// use modelfuzz_syntax::load_modules;
/// use modelfuzz_syntax::loader::Memory;
///
/// let files = [("Base", "VARIABLE x"), ("Root", "EXTENDS Base")];
/// let files = files.map(|(name, text)| {
///     (format!("{name}.tla"), format!("---- MODULE {name} ----\n{text}\n===="))
/// });
/// let loaded = load_modules(&Memory::new(files.to_vec()), "Root.tla").unwrap();
/// assert_eq!(&*loaded.modules[0].name.name, "Base");
/// ```
///
/// Inner modules and native standard modules shadow a file of the same name. A standard module
/// written in TLA+ is instead shadowed by the file.
///
/// # Errors
///
/// Reports missing and unreadable files, syntax errors, modules whose names differ from their file
/// names, cycles, and PlusCal algorithms without a translation.
pub fn load_modules(
    loader: &dyn Loader,
    root_file: &str,
) -> Result<LoadedModules, (SourceMap, Vec<Diagnostic>)> {
    let mut loading = Loading::new(loader);
    loading.open_root(root_file);
    loading.follow_references();
    if !loading.errors.is_empty() {
        return Err((loading.sources, loading.errors));
    }

    if let Some(error) = pluscal::untranslated(&loading.modules, &loading.sources) {
        return Err((loading.sources, vec![error]));
    }

    // A module is added after all modules that it refers to, so the root module is the last.
    let root = loading.modules.len() - 1;
    Ok(LoadedModules {
        sources: loading.sources,
        modules: loading.modules,
        root,
        standard: loading.standard,
    })
}

/// A module whose references are being loaded.
struct OpenModule {
    module: Module,
    references: std::vec::IntoIter<Ident>,
    /// The reference that is being loaded.
    current: Option<Span>,
}

enum Progress {
    /// The references of the module are being loaded.
    Open,
    /// The module is loaded, or its error is reported.
    Done,
}

/// A depth-first search through the references between modules. The search does not recurse, so a
/// long chain of modules cannot overflow the stack.
struct Loading<'l> {
    loader: &'l dyn Loader,
    sources: SourceMap,
    modules: Vec<Module>,
    standard: Vec<Rc<str>>,
    errors: Vec<Diagnostic>,
    /// The modules from the root to the current one.
    open: Vec<OpenModule>,
    /// The modules that the search has reached, by name.
    progress: Map<Rc<str>, Progress>,
}

impl<'l> Loading<'l> {
    fn new(loader: &'l dyn Loader) -> Loading<'l> {
        Loading {
            loader,
            sources: SourceMap::default(),
            modules: Vec::new(),
            standard: Vec::new(),
            errors: Vec::new(),
            open: Vec::new(),
            progress: Map::default(),
        }
    }

    fn open_root(&mut self, root_file: &str) {
        let path = Path::new(root_file);
        if root_file.ends_with(".qnt") {
            let error = Diagnostic::nowhere(format!("`{root_file}` is not translated to TLA+"));
            self.errors.push(error.note(
                "run `modelfuzz new NAME --spec=FILE.qnt`, \
                 or read the file with the `modelfuzz-quint` crate",
            ));
            return;
        }

        let stem = path.file_stem().unwrap_or(path.as_os_str());
        let name: Rc<str> = Rc::from(stem.to_string_lossy());
        let file = if path.extension().is_some() {
            root_file.to_owned()
        } else {
            format!("{root_file}.tla")
        };

        if !self.open_file(&name, &file, None) {
            let error = Diagnostic::nowhere(format!("no such file: `{file}`"));
            self.errors.push(self.with_search_notes(error, &file));
        }
    }

    /// Loads all modules that the open modules refer to.
    fn follow_references(&mut self) {
        while let Some(innermost) = self.open.last_mut() {
            if let Some(reference) = innermost.references.next() {
                innermost.current = Some(reference.span);
                self.follow(&reference);
            } else {
                let module = self.open.pop().expect("a module is open").module;
                self.progress
                    .insert(module.name.name.clone(), Progress::Done);
                self.modules.push(module);
            }
        }
    }

    /// Opens the module that a reference names, unless the module is native or already known.
    fn follow(&mut self, reference: &Ident) {
        let name = &reference.name;
        if is_standard(name) {
            if !self.standard.contains(name) {
                self.standard.push(name.clone());
            }
            return;
        }

        match self.progress.get(name) {
            Some(Progress::Done) => {}
            Some(Progress::Open) => self.report_cycle(reference),
            None => {
                let file = format!("{name}.tla");
                if !self.open_file(name, &file, Some(reference.span)) {
                    let error =
                        Diagnostic::new(reference.span, format!("there is no module `{name}`"));
                    self.errors.push(self.with_search_notes(error, &file));
                }
            }
        }
    }

    /// Loads and parses a file. Returns false if there is no such file.
    fn open_file(&mut self, name: &Rc<str>, file: &str, reference: Option<Span>) -> bool {
        // If the module is missing or invalid, only the first reference reports an error.
        self.progress.insert(name.clone(), Progress::Done);

        let Some(loaded) = self.loader.load(file) else {
            return self.open_following_module(name, reference)
                || self.open_library(name, reference);
        };
        match loaded {
            Ok((path, text)) => {
                let id = self.sources.add(&path, text);
                self.open_module(name, id, 0, reference, false);
            }
            Err(error) => {
                self.errors.push(Diagnostic {
                    span: reference,
                    ..Diagnostic::nowhere(error.to_string())
                });
            }
        }
        true
    }

    /// Loads a module that follows an open module in its file. Returns false if there is no such
    /// module.
    ///
    /// TLC searches only the root module's file, but a spec with several modules in one file must
    /// still load when a mapping module extends it.
    fn open_following_module(&mut self, name: &Rc<str>, reference: Option<Span>) -> bool {
        let found = self.open.iter().find_map(|open| {
            let Span { file, end, .. } = open.module.span;
            Some((file, named_header(self.text(file), end as usize, name)?))
        });
        let Some((file, start)) = found else {
            return false;
        };

        self.open_module(name, file, start, reference, false);
        true
    }

    fn text(&self, file: FileId) -> &str {
        &self.sources.file(file).expect("the file is loaded").text
    }

    /// Loads a standard module that is written in TLA+. Returns false if there is no such module.
    /// The root module is always supplied by the user.
    fn open_library(&mut self, name: &Rc<str>, reference: Option<Span>) -> bool {
        let Some(text) = standard::text(name).filter(|_| reference.is_some()) else {
            return false;
        };

        let path = PathBuf::from(format!("{name}.tla{}", crate::source::STANDARD_MODULE));
        let id = self.sources.add(&path, text.to_owned());
        self.open_module(name, id, 0, reference, true);
        true
    }

    /// Parses the first module at or after the byte `from` of a file.
    fn open_module(
        &mut self,
        name: &Rc<str>,
        file: FileId,
        from: usize,
        reference: Option<Span>,
        standard: bool,
    ) {
        match parse_with_references(file, self.text(file), from) {
            Err(error) => self.errors.push(error),
            Ok((module, _)) if module.name.name != *name => {
                self.errors.push(misnamed(name, &module, reference))
            }
            Ok((module, references)) => {
                let module = Module { standard, ..module };
                self.progress.insert(name.clone(), Progress::Open);
                self.open.push(OpenModule {
                    module,
                    references: references.into_iter(),
                    current: None,
                });
            }
        }
    }

    fn report_cycle(&mut self, reference: &Ident) {
        let start = self
            .open
            .iter()
            .position(|open| open.module.name.name == reference.name)
            .expect("a cycle leads to an open module");

        let message = format!("module `{}` depends on itself", reference.name);
        let mut error = Diagnostic::new(reference.span, message);
        for pair in self.open[start..].windows(2) {
            let span = pair[0].current.expect("a reference opened the next module");
            let from = &pair[0].module.name.name;
            let to = &pair[1].module.name.name;
            error = error.label(span, format!("`{from}` depends on `{to}`"));
        }
        self.errors.push(error);
    }

    /// Adds notes that list the search locations and suggest a similar name.
    fn with_search_notes(&self, error: Diagnostic, file: &str) -> Diagnostic {
        let mut available = self.loader.available();
        available.extend(standard::names().map(str::to_owned));
        let candidates = available.iter().map(|file| module_name(file));
        let error = error.suggest(module_name(file), candidates);

        let places = self.loader.places();
        let places = if places.is_empty() {
            "no directory".to_owned()
        } else {
            places.join(", ")
        };
        error.note(format!("searched for `{file}` in {places}"))
    }
}

fn module_name(file: &str) -> &str {
    file.strip_suffix(".tla").unwrap_or(file)
}

fn misnamed(name: &str, module: &Module, reference: Option<Span>) -> Diagnostic {
    let message = format!(
        "this module is named `{}`, but its file is `{name}.tla`",
        module.name.name
    );

    let error = Diagnostic::new(module.name.span, message)
        .note("a module must have the same name as its file");
    match reference {
        Some(span) => error.label(span, "needed here"),
        None => error,
    }
}

/// A loader for files in memory.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    files: Vec<(String, String)>,
}

impl Memory {
    /// Creates a loader from file names, such as `Protocol.tla`, and contents. If a name occurs
    /// twice, the first file wins.
    pub fn new(files: Vec<(String, String)>) -> Memory {
        Memory { files }
    }
}

impl Loader for Memory {
    fn load(&self, file_name: &str) -> Option<LoadResult> {
        let (name, text) = self.files.iter().find(|(name, _)| name == file_name)?;
        Some(Ok((PathBuf::from(name), text.clone())))
    }

    fn places(&self) -> Vec<String> {
        vec!["memory".to_owned()]
    }

    fn available(&self) -> Vec<String> {
        let mut names: Vec<String> = self.files.iter().map(|(name, _)| name.clone()).collect();
        names.sort();
        names
    }
}

/// A loader for files in directories.
#[derive(Clone, Debug)]
pub struct Directories {
    directories: Vec<PathBuf>,
}

impl Directories {
    /// Creates a loader that searches these directories in order.
    pub fn new(directories: Vec<PathBuf>) -> Directories {
        Directories { directories }
    }
}

impl Loader for Directories {
    fn load(&self, file_name: &str) -> Option<LoadResult> {
        let path = self
            .directories
            .iter()
            .map(|directory| directory.join(file_name))
            .find(|path| path.is_file())?;

        // Syntax errors quote a line of the file, so a symlink must not point to a private file.
        let has_same_extension = |target: PathBuf| target.extension() == path.extension();
        if path.is_symlink() && !path.canonicalize().is_ok_and(has_same_extension) {
            return Some(Err(ReadError::Link { path }));
        }

        Some(read(&path).map(|text| (path, text)))
    }

    fn places(&self) -> Vec<String> {
        self.directories
            .iter()
            .map(|directory| format!("`{}`", directory.display()))
            .collect()
    }

    fn available(&self) -> Vec<String> {
        let mut names: Vec<String> = self
            .directories
            .iter()
            .flat_map(|directory| files_of(directory))
            .collect();
        names.sort();
        names.dedup();
        names
    }
}

/// Returns the modules in a directory. An unreadable directory is treated as empty, because the
/// names are only used for suggestions.
fn files_of(directory: &Path) -> Vec<String> {
    let Ok(entries) = fs::read_dir(directory) else {
        return Vec::new();
    };

    entries
        .flatten()
        .filter(|entry| entry.path().is_file())
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .filter(|name| name.ends_with(".tla"))
        .collect()
}

/// Reads a text file.
///
/// # Errors
///
/// Fails if the file cannot be read or is not valid UTF-8.
pub fn read(path: &Path) -> Result<String, ReadError> {
    let bytes = fs::read(path).map_err(|error| ReadError::Io {
        path: path.to_owned(),
        error: Arc::new(error),
    })?;

    String::from_utf8(bytes).map_err(|error| {
        let offset = error.utf8_error().valid_up_to();
        let valid = &error.as_bytes()[..offset];
        ReadError::InvalidUtf8 {
            path: path.to_owned(),
            line: valid.split(|byte| *byte == b'\n').count(),
            offset,
        }
    })
}

/// A loader that reads each file once and caches it, so that every load of a spec sees the same
/// contents, even across threads.
pub struct Snapshot<L> {
    inner: L,
    files: Mutex<Map<String, Option<LoadResult>>>,
}

impl<L: Loader> Snapshot<L> {
    /// Wraps another loader.
    pub fn new(inner: L) -> Snapshot<L> {
        Snapshot {
            inner,
            files: Mutex::default(),
        }
    }
}

impl<L: Loader> Loader for Snapshot<L> {
    fn load(&self, file_name: &str) -> Option<LoadResult> {
        let mut files = self.files.lock().expect("loaders do not panic");
        files
            .entry(file_name.to_owned())
            .or_insert_with(|| self.inner.load(file_name))
            .clone()
    }

    fn places(&self) -> Vec<String> {
        self.inner.places()
    }

    fn available(&self) -> Vec<String> {
        self.inner.available()
    }
}

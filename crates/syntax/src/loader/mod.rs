//! Loads the root module of a spec and all modules that it needs.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};

use crate::ast::{Ident, Module};
use crate::diagnostic::{Diagnostic, nearest};
use crate::hash::Map;
use crate::lexer::named_header;
use crate::parser::parse_with_references;
use crate::source::{FileId, SourceMap, Span};
use crate::standard::{self, is_standard};

#[cfg(test)]
mod tests;

/// A source of modules and configuration files.
pub trait Loader {
    /// Loads a file such as `Protocol.tla`. Returns its path for messages and its text, or `None` if there is no such
    /// file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read. The message contains its path and the reason.
    fn load(&self, file_name: &str) -> Option<Result<(PathBuf, String), String>>;

    /// Returns the places that are searched, in order, for messages.
    fn places(&self) -> Vec<String>;

    /// Returns the names of all files, in a fixed order, for suggestions.
    fn available(&self) -> Vec<String>;
}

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

/// Loads the root module, and all modules that it extends or instantiates, directly or through others.
///
/// ```
/// use modelfuzz_syntax::load_modules;
/// use modelfuzz_syntax::loader::Memory;
///
/// let files = [("Base", "VARIABLE x"), ("Root", "EXTENDS Base")];
/// let files = files.map(|(name, text)| (format!("{name}.tla"), format!("---- MODULE {name} ----\n{text}\n====")));
/// let loaded = load_modules(&Memory::new(files.to_vec()), "Root.tla").unwrap();
/// assert_eq!(&*loaded.modules[0].name.name, "Base");
/// ```
///
/// An inner module hides the file of the same name. So does a standard module, unless it is written in TLA+;
/// then the file hides the standard module.
///
/// # Errors
///
/// Reports missing and unreadable files, syntax errors, modules whose names differ from their file names, and cycles.
pub fn load_modules(
    loader: &dyn Loader,
    root_file: &str,
) -> Result<LoadedModules, (SourceMap, Vec<Diagnostic>)> {
    let mut loading = Loading::new(loader);
    loading.root(root_file);
    while loading.advance() {}
    if !loading.errors.is_empty() {
        return Err((loading.sources, loading.errors));
    }
    let root = loading.modules.len().saturating_sub(1);
    Ok(LoadedModules {
        sources: loading.sources,
        modules: loading.modules,
        root,
        standard: loading.standard,
    })
}

/// A module whose references are being loaded.
struct Open {
    module: Module,
    references: std::vec::IntoIter<Ident>,
    /// The reference that is being loaded.
    current: Option<Span>,
}

struct Loading<'l> {
    loader: &'l dyn Loader,
    sources: SourceMap,
    modules: Vec<Module>,
    standard: Vec<Rc<str>>,
    errors: Vec<Diagnostic>,
    /// The modules from the root to the current one.
    open: Vec<Open>,
    /// The file of the root module, and the end of this module. More modules may follow in the same file.
    root: Option<(FileId, usize)>,
    /// The names of modules, and whether they are loaded completely.
    met: Map<Rc<str>, bool>,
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
            root: None,
            met: Map::default(),
        }
    }

    fn root(&mut self, root_file: &str) {
        let path = Path::new(root_file);
        let name: Rc<str> = path
            .file_stem()
            .map_or(Rc::from(root_file), |stem| Rc::from(stem.to_string_lossy()));
        let file = if path.extension().is_some() {
            root_file.to_owned()
        } else {
            format!("{root_file}.tla")
        };
        if !self.file(&name, &file, None) {
            let error = Diagnostic::nowhere(format!("no such file: `{file}`"));
            self.errors.push(self.searched(error, &file));
        }
    }

    /// Loads the next module. Returns false when all modules are loaded.
    fn advance(&mut self) -> bool {
        let Some(top) = self.open.last_mut() else {
            return false;
        };
        if let Some(reference) = top.references.next() {
            top.current = Some(reference.span);
            self.follow(&reference);
        } else if let Some(done) = self.open.pop() {
            self.met.insert(done.module.name.name.clone(), true);
            self.modules.push(done.module);
        }
        true
    }

    fn follow(&mut self, reference: &Ident) {
        let name = &reference.name;
        if is_standard(name) {
            if !self.standard.contains(name) {
                self.standard.push(name.clone());
            }
            return;
        }
        match self.met.get(name) {
            Some(true) => {}
            Some(false) => self.cycle(reference),
            None => {
                let file = format!("{name}.tla");
                if !self.file(name, &file, Some(reference.span)) {
                    let error =
                        Diagnostic::new(reference.span, format!("there is no module `{name}`"));
                    self.errors.push(self.searched(error, &file));
                }
            }
        }
    }

    /// Loads and parses a file. Returns false if there is no such file.
    fn file(&mut self, name: &Rc<str>, file: &str, reference: Option<Span>) -> bool {
        self.met.insert(name.clone(), true);
        let Some(loaded) = self.loader.load(file) else {
            return self.module_of_root_file(name, reference) || self.library(name, reference);
        };
        match loaded {
            Ok((path, text)) => {
                let id = self.sources.add(&path, text);
                self.module(name, id, 0, reference, false);
            }
            Err(message) => {
                self.errors.push(Diagnostic {
                    span: reference,
                    ..Diagnostic::nowhere(message)
                });
            }
        }
        true
    }

    /// Loads a module that follows the root module in its file. Returns false if there is no such module.
    fn module_of_root_file(&mut self, name: &Rc<str>, reference: Option<Span>) -> bool {
        let Some((file, end)) = self.root else {
            return false;
        };
        let text = self
            .sources
            .file(file)
            .map_or("", |file| file.text.as_str());
        let start = named_header(text, end, name);
        if let Some(start) = start {
            self.module(name, file, start, reference, false);
        }
        start.is_some()
    }

    /// Loads a standard module that is written in TLA+. Returns false if there is no such module. The root module is
    /// always a file of the user.
    fn library(&mut self, name: &Rc<str>, reference: Option<Span>) -> bool {
        let Some(text) = standard::text(name).filter(|_| reference.is_some()) else {
            return false;
        };
        let path = PathBuf::from(format!("{name}.tla{}", crate::source::STANDARD_MODULE));
        let id = self.sources.add(&path, text.to_owned());
        self.module(name, id, 0, reference, true);
        true
    }

    /// Parses the first module at or after the byte `from` of a file.
    fn module(
        &mut self,
        name: &Rc<str>,
        file: FileId,
        from: usize,
        reference: Option<Span>,
        standard: bool,
    ) {
        let text = self
            .sources
            .file(file)
            .map_or("", |file| file.text.as_str());
        match parse_with_references(file, text, from) {
            Err(error) => self.errors.push(error),
            Ok((module, _)) if module.name.name != *name => {
                self.errors.push(misnamed(name, &module, reference))
            }
            Ok((module, references)) => {
                let module = Module { standard, ..module };
                self.root.get_or_insert((file, module.span.end as usize));
                self.met.insert(name.clone(), false);
                self.open.push(Open {
                    module,
                    references: references.into_iter(),
                    current: None,
                });
            }
        }
    }

    fn cycle(&mut self, reference: &Ident) {
        let message = format!("module `{}` depends on itself", reference.name);
        let mut error = Diagnostic::new(reference.span, message);
        let from = self
            .open
            .iter()
            .position(|open| open.module.name.name == reference.name)
            .unwrap_or(0);
        for (open, next) in self
            .open
            .iter()
            .skip(from)
            .zip(self.open.iter().skip(from + 1))
        {
            if let Some(span) = open.current {
                error = error.label(
                    span,
                    format!(
                        "`{}` depends on `{}`",
                        open.module.name.name, next.module.name.name
                    ),
                );
            }
        }
        self.errors.push(error);
    }

    /// Adds the places that were searched for a file, and a similar name.
    fn searched(&self, error: Diagnostic, file: &str) -> Diagnostic {
        let available = self.loader.available();
        let files = available
            .iter()
            .map(|name| name.strip_suffix(".tla").unwrap_or(name));
        let names: Vec<&str> = files
            .chain(standard::names().map(|name| -> &str { name }))
            .collect();
        let name = file.strip_suffix(".tla").unwrap_or(file);
        let near = nearest(name, names);
        let error = match near {
            Some(near) => error.note(format!("did you mean `{near}`?")),
            None => error,
        };
        let places = self.loader.places();
        let places = if places.is_empty() {
            "no directory".to_owned()
        } else {
            places.join(", ")
        };
        error.note(format!("searched for `{file}` in {places}"))
    }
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
    /// Creates a loader from the names of files, such as `Protocol.tla`, and their texts. If a name occurs twice, the
    /// first file counts.
    pub fn new(files: Vec<(String, String)>) -> Memory {
        Memory { files }
    }
}

impl Loader for Memory {
    fn load(&self, file_name: &str) -> Option<Result<(PathBuf, String), String>> {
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
    fn load(&self, file_name: &str) -> Option<Result<(PathBuf, String), String>> {
        let path = self
            .directories
            .iter()
            .map(|directory| directory.join(file_name))
            .find(|path| path.is_file())?;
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

/// Returns the modules in a directory. An unreadable directory has none, because the names only serve suggestions.
fn files_of(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.path().is_file());
    let names = files.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.ends_with(".tla")).collect()
}

/// Reads a text file.
///
/// # Errors
///
/// Fails if the file cannot be read or is not valid UTF-8. The message contains its path.
pub fn read(path: &Path) -> Result<String, String> {
    let bytes = std::fs::read(path)
        .map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;
    String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let line = error
            .as_bytes()
            .iter()
            .take(at)
            .filter(|byte| **byte == b'\n')
            .count()
            + 1;
        format!(
            "`{}` is not valid UTF-8: invalid byte in line {line}, at byte {at} of the file",
            path.display()
        )
    })
}

/// The result of loading a file.
type Answer = Option<Result<(PathBuf, String), String>>;

/// A loader that reads each file once and keeps its text. All loads of a spec then see the same files, also from
/// several threads.
pub struct Snapshot<L> {
    inner: L,
    files: Mutex<Map<String, Answer>>,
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
    fn load(&self, file_name: &str) -> Answer {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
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

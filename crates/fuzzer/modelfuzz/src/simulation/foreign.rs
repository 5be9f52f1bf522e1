//! Simulations whose nodes are written in C, Go or another language.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::observation::declared;
use modelfuzz_core::system::System;
use modelfuzz_core::{ApiSpec, Options, Profile, TargetError};
use modelfuzz_simulator::Faults;
use modelfuzz_simulator::foreign::ForeignCode;

use super::{FromOptions, Nodes, Simulation};

/// Nodes implemented by a library or a Go program.
struct ForeignNodes<C> {
    load: FromOptions<C>,
    /// Caches the code for the most recent options, because a command needs it several times and Go
    /// programs are slow to load.
    loaded: RefCell<Option<(Options, Rc<C>)>>,
    api_directory: PathBuf,
    api_files: &'static [(&'static str, &'static str)],
}

impl<C: ForeignCode + 'static> Simulation<C> {
    /// Creates a three-node simulation of a system written in another language. `load` returns
    /// either a [`Library`](crate::Library) that implements the C interface or a `go::Program`:
    ///
    /// ```ignore
    /// Simulation::foreign("register", |_| Ok(modelfuzz::linked_library!()?))
    /// ```
    ///
    /// The library or program declares its own operations and API spec, and whether its disks may be slow.
    pub fn foreign(
        name: &'static str,
        load: impl Fn(&Options) -> Result<C, TargetError> + 'static,
    ) -> Simulation<C> {
        let nodes = ForeignNodes {
            load: Box::new(load),
            loaded: RefCell::new(None),
            api_directory: PathBuf::new(),
            api_files: &[],
        };

        let mut simulation = Simulation::of(name, Rc::new(nodes));
        simulation.description.runtime = C::RUNTIME;
        simulation.with_faults(Faults::foreign_table())
    }

    /// Sets the base directory for the declared API spec, if that spec is a file. Defaults to the
    /// current directory.
    pub fn api_directory(mut self, directory: impl Into<PathBuf>) -> Self {
        self.nodes_mut::<ForeignNodes<C>>().api_directory = directory.into();
        self
    }

    /// Embeds files of the [API directory](Self::api_directory), as `(relative path, contents)` pairs.
    /// If the declared API spec is among them, the directory need not exist.
    pub fn api_files(mut self, files: &'static [(&'static str, &'static str)]) -> Self {
        self.nodes_mut::<ForeignNodes<C>>().api_files = files;
        self
    }
}

/// Selects the same files as [`ApiSpec::read`] would. Returns `None` if the root module is missing.
fn embedded_spec(root: &Path, files: &[(&str, &str)]) -> Option<ApiSpec> {
    // Paths compare equal despite any `.` in them, unless it comes first.
    let root = Path::new(".").join(root);
    let (mut spec, mut neighbours) = (None, Vec::new());
    for (path, text) in files {
        let path = Path::new(".").join(path);
        let name = path.file_name()?.to_str()?;
        if path == root {
            spec = Some(ApiSpec::module(name, text));
        } else if path.parent() == root.parent() {
            neighbours.push((name.to_owned(), (*text).to_owned()));
        }
    }

    if let Some(ApiSpec::Files(spec)) = &mut spec {
        for file in neighbours {
            if file.0 == spec.config {
                // This replaces the default configuration, which follows the root module.
                spec.files[1] = file;
            } else if file.0.ends_with(".tla") {
                spec.files.push(file);
            }
        }
    }
    spec
}

impl<C> ForeignNodes<C> {
    fn api_spec(&self, path: &Path) -> Result<ApiSpec, TargetError> {
        match embedded_spec(path, self.api_files) {
            Some(spec) => Ok(spec),
            None => ApiSpec::read(&self.api_directory.join(path), None),
        }
    }

    fn code(&self, options: &Options) -> Result<Rc<C>, TargetError> {
        let mut loaded = self.loaded.borrow_mut();
        if let Some((latest, code)) = &*loaded
            && latest == options
        {
            return Ok(Rc::clone(code));
        }

        let code = Rc::new((self.load)(options)?);
        *loaded = Some((options.clone(), Rc::clone(&code)));
        Ok(code)
    }
}

impl<C: ForeignCode + 'static> Nodes for ForeignNodes<C> {
    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        let declaration = self.code(options)?.declaration()?;
        let mut unused = Faults::foreign(declaration.has_slow_disks).unused();
        unused.extend(C::UNUSED);

        Ok(Profile {
            operations: declaration.operations(),
            api: declaration.api_with(&|path| self.api_spec(path))?,
            observe: Some(declared),
            unused,
            call_filter: Some(C::CALL_FILTER),
            ..Profile::default()
        })
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        self.code(options)?.start(options)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn an_embedded_spec_has_the_same_files_as_one_on_disk() {
        let paths = ["./A.cfg", "./A.tla", "./B.tla", "./b/A.tla", "./b/C.tla"];
        let files = paths.map(|path| (path, path));

        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("b")).unwrap();
        for (path, text) in files {
            fs::write(directory.path().join(path), text).unwrap();
        }

        for root in ["A.tla", "./B.tla", "b/A.tla", "C.tla"] {
            let on_disk = ApiSpec::read(&directory.path().join(root), None).ok();
            assert_eq!(embedded_spec(Path::new(root), &files), on_disk, "{root}");
        }
    }
}

//! Simulations whose nodes are written in C, Go or another language.

use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;

use modelfuzz_core::observation::declared;
use modelfuzz_core::system::System;
use modelfuzz_core::{Options, Profile, TargetError};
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
}

impl<C> ForeignNodes<C> {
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
            api: declaration.api(&self.api_directory)?,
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

//! Says who owns the program's statics.

use super::Simulation;

impl<N> Simulation<N> {
    /// Lets all nodes share these statics, for the whole run. Each path names a static, a module or a crate.
    ///
    /// ```ignore
    /// simulation.shared_statics(&["string_cache", "my_test::LEADERS"])
    /// ```
    ///
    /// By default, each life of each node has its own statics, as a process would. Share one that belongs to the test,
    /// that is slow to initialise, or that messages point into, as with interned strings. Nothing resets a shared static, so
    /// clear the test's notes when the first node starts.
    pub fn shared_statics(mut self, paths: &[&'static str]) -> Self {
        if let Some(owners) = &mut self.description.statics {
            owners.shared.extend(paths);
        }
        self
    }

    /// Gives each life of each node its own copy of these statics. Each path names a static, a module or a crate.
    ///
    /// This is the default for dependencies. In the crates of the test and the adapter, a static may belong to either the
    /// system or the test, so modelfuzz tries both, and asks you to choose if the result differs.
    pub fn private_statics(mut self, paths: &[&'static str]) -> Self {
        if let Some(owners) = &mut self.description.statics {
            owners.private.extend(paths);
        }
        self
    }

    /// Notes that the item with this path is part of the adapter.
    pub(crate) fn written_in(mut self, path: &'static str) -> Self {
        let owners = self.description.statics.get_or_insert_default();
        owners.test_crates.push(path);
        self
    }
}

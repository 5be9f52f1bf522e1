//! Function coverage of native servers.

/// The functions of the servers' executables, and which of them have run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FunctionCoverage {
    /// The packages, ordered by name.
    pub packages: Vec<Package>,
    /// An LCOV trace file with the functions whose source lines are known.
    pub lcov: String,
    /// Why an executable or its lines are missing.
    pub notes: Vec<String>,
}

/// A Go package, a Rust module, a source file, or else a whole executable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Package {
    /// The name, such as `go.etcd.io/etcd/mvcc`.
    pub name: String,
    /// The names of the functions that have run.
    pub reached: Vec<String>,
    /// The names of the functions that have never run.
    pub missed: Vec<String>,
}

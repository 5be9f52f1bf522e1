//! A spec's modules and configuration.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::TargetError;
use crate::node::NodeId;

/// The source files of a spec, held in memory so that they can be embedded in a target's binary.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SpecFiles {
    /// The modules (`Protocol.tla`) and configurations (`Protocol.cfg`), as `(file name, contents)`
    /// pairs.
    pub files: Vec<(String, String)>,
    /// The file name of the root module: the mapping module if there is one, otherwise the spec.
    pub root: String,
    /// The file name of the configuration.
    pub config: String,
    /// The modules that the user has named one by one. The others may belong to other specs in their directory.
    listed: Vec<String>,
}

impl SpecFiles {
    /// Creates a spec from its modules and configuration, each given as a `(file name, contents)`
    /// pair.
    ///
    /// `root` is the file name of the root module. A module that it never loads is a setup error.
    ///
    /// ```
    /// # use modelfuzz_core as modelfuzz;
    /// use modelfuzz::SpecFiles;
    ///
    /// let module = ("Clock.tla", "---- MODULE Clock ----\nVARIABLE hour\n====");
    /// let files = SpecFiles::new([module], "Clock.tla", ("Clock.cfg", "INIT Init\nNEXT Next"));
    /// assert_eq!(files.config, "Clock.cfg");
    /// ```
    pub fn new<'a>(
        modules: impl IntoIterator<Item = (&'a str, &'a str)>,
        root: &str,
        config: (&'a str, &'a str),
    ) -> SpecFiles {
        let all = modules.into_iter().chain([config]);
        let files = Vec::from_iter(all.map(|(name, text)| (name.to_owned(), text.to_owned())));

        let modules = files[..files.len() - 1].iter().map(|(name, _)| name);
        SpecFiles {
            listed: modules.filter(|name| *name != root).cloned().collect(),
            ..SpecFiles::from_files(files, root, config.0)
        }
    }

    /// Lists the modules that the spec must load.
    #[doc(hidden)]
    pub fn listed_modules(&self) -> impl Iterator<Item = &str> {
        self.listed.iter().map(String::as_str)
    }

    /// Creates a spec from files that include its configuration.
    #[doc(hidden)]
    pub fn from_files(
        files: Vec<(String, String)>,
        root: impl Into<String>,
        config: impl Into<String>,
    ) -> SpecFiles {
        SpecFiles {
            files,
            root: root.into(),
            config: config.into(),
            listed: Vec::new(),
        }
    }

    /// Reads the root module, the other modules in its directory, and the configuration.
    ///
    /// The configuration for `Lock.tla` defaults to `Lock.cfg`.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or is a symbolic link to a different type of file. The
    /// default configuration must not be a link at all.
    pub fn read(root: &Path, config: Option<&Path>) -> Result<SpecFiles, TargetError> {
        // Other programs store passwords in `.cfg` files.
        let default = root.with_extension("cfg");
        if config.is_none() && default.is_symlink() {
            return Err(TargetError::Other(format!(
                "{} is a symbolic link\nhelp: pass the configuration explicitly with the `config` option",
                default.display()
            )));
        }

        let module = read_file(root)?;
        let config = read_file(config.unwrap_or(&default))?;
        SpecFiles::with_neighbours(root, vec![module, config])
    }

    /// Reads the root module and the other modules in its directory. `config` is the
    /// configuration's contents.
    pub(crate) fn read_modules(root: &Path, config: &str) -> Result<SpecFiles, TargetError> {
        let module = read_file(root)?;
        let config_name = Path::new(&module.0).with_extension("cfg");
        let config = (config_name.display().to_string(), config.to_owned());
        SpecFiles::with_neighbours(root, vec![module, config])
    }

    /// Combines the root module and configuration with the other modules in `root`'s directory.
    fn with_neighbours(
        root: &Path,
        mut files: Vec<(String, String)>,
    ) -> Result<SpecFiles, TargetError> {
        let root_name = files[0].0.clone();
        let config_name = files[1].0.clone();

        // The parent of a plain file name is the empty path.
        let directory = match root.parent() {
            Some(directory) if directory != Path::new("") => directory,
            _ => Path::new("."),
        };
        for module in modules_in(directory).map_err(|error| read_error(directory, &error))? {
            if module.file_name() != root.file_name() {
                files.push(read_file(&module)?);
            }
        }

        Ok(SpecFiles::from_files(files, root_name, config_name))
    }

    /// Resizes a node set in the configuration to match a cluster of `nodes` nodes.
    ///
    /// ```
    /// # use modelfuzz_core as modelfuzz;
    /// use modelfuzz::SpecFiles;
    ///
    /// let config = ("Fuzz.cfg", "CONSTANT Node = {n1, n2, n3}");
    /// let spec = SpecFiles::new([], "Lock.tla", config).with_nodes("Node", 5)?;
    /// assert_eq!(spec.files[0].1, "CONSTANT Node = {n1, n2, n3, n4, n5}");
    /// # Ok::<(), modelfuzz_core::TargetError>(())
    /// ```
    ///
    /// This lets one configuration serve every cluster size while remaining valid for TLC. The set
    /// keeps its first node, so `Backup = {n2, n3}` becomes the set of all nodes except `n1`.
    ///
    /// # Errors
    ///
    /// Fails unless the configuration assigns consecutive nodes to the constant exactly once.
    pub fn with_nodes(mut self, constant: &str, nodes: u8) -> Result<SpecFiles, TargetError> {
        let file = &self.config;
        let Some((_, config)) = self.files.iter_mut().find(|(name, _)| name == file) else {
            return Err(format!("the spec has no file {file}").into());
        };

        let sets = assigned_sets(config, constant);
        if let [elements] = sets.as_slice()
            && let Some(first) = first_node(&config[elements.clone()])
        {
            let names: Vec<String> = (first.0..nodes).map(|id| NodeId(id).to_string()).collect();
            config.replace_range(elements.clone(), &names.join(", "));
            return Ok(self);
        }

        Err(TargetError::Other(format!(
            "could not find the nodes in {file}: \
             expected exactly one line like `{constant} = {{n1, n2, n3}}`"
        )))
    }
}

/// Returns the range between the braces of every `constant = {...}` in a configuration.
fn assigned_sets(config: &str, constant: &str) -> Vec<Range<usize>> {
    let mut sets = Vec::new();
    for (position, _) in config.match_indices(constant) {
        let line_start = config[..position].rfind('\n').map_or(0, |end| end + 1);
        let before = &config[line_start..position];
        let is_in_comment = before.contains("\\*");
        let is_in_other_name = before.ends_with(|c: char| c.is_alphanumeric() || c == '_');
        if is_in_comment || is_in_other_name {
            continue;
        }

        let after = &config[position + constant.len()..];
        if let Some(value) = after.trim_start().strip_prefix('=')
            && let Some(elements) = value.trim_start().strip_prefix('{')
            && let Some(length) = elements.find('}')
        {
            // `elements` is a suffix of the configuration, so its length determines its offset.
            let start = config.len() - elements.len();
            sets.push(start..start + length);
        }
    }
    sets
}

/// Returns the first element if all elements are consecutive nodes, as in `n2, n3, n4`.
fn first_node(elements: &str) -> Option<NodeId> {
    let mut nodes: Vec<NodeId> = Vec::new();
    for element in elements.split(',') {
        nodes.push(element.trim().parse().ok()?);
    }

    if nodes
        .windows(2)
        .any(|pair| pair[0].index() + 1 != pair[1].index())
    {
        return None;
    }
    Some(nodes[0])
}

/// Lists the TLA+ modules in a directory, sorted by name.
fn modules_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut modules = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_some_and(|end| end == "tla") && path.is_file() {
            modules.push(path);
        }
    }

    modules.sort();
    Ok(modules)
}

/// Returns a file's name and contents.
fn read_file(path: &Path) -> Result<(String, String), TargetError> {
    // Reading a pipe or device could block forever.
    let is_special = path.exists() && !path.is_file();
    let name = match path.file_name() {
        Some(name) if !is_special => name.to_string_lossy().into_owned(),
        _ => return Err(format!("{} is not a file", path.display()).into()),
    };

    // Syntax errors quote the offending line, so a link could leak a private file.
    let target = fs::canonicalize(path).map_err(|error| read_error(path, &error))?;
    if path.is_symlink() && target.extension() != path.extension() {
        return Err(TargetError::Other(format!(
            "{} is a symbolic link to a different file type\nhelp: replace it with a copy",
            path.display()
        )));
    }

    let text = fs::read_to_string(path).map_err(|error| read_error(path, &error))?;
    Ok((name, text))
}

fn read_error(path: &Path, error: &io::Error) -> TargetError {
    TargetError::Read {
        path: path.to_owned(),
        reason: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_four_nodes(config: &str) -> Result<String, TargetError> {
        let spec = SpecFiles::new([], "A.tla", ("A.cfg", config)).with_nodes("RM", 4)?;
        Ok(spec.files[0].1.clone())
    }

    #[test]
    fn only_the_named_set_changes() {
        let others = "\\* RM = {n1}\nCONSTANTS FirstRM = {n2} RMs = {n2} TM = n1";

        let config = with_four_nodes(&format!("{others} RM={{n2,\n n3}}\nINIT Init")).unwrap();
        assert_eq!(config, format!("{others} RM={{n2, n3, n4}}\nINIT Init"));
    }

    #[test]
    fn a_configuration_without_one_set_of_nodes_is_an_error() {
        for config in [
            "",
            "RM <- All",
            "RM = {}",
            "RM = {a, b}",
            "RM = {n1, n3}",
            "RM = {n1",
            "(* RM = {n1} *) RM = {n2}",
        ] {
            let message = with_four_nodes(config).unwrap_err().to_string();
            assert!(message.starts_with("could not find the nodes in A.cfg"));
        }
    }
}

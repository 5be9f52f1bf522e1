//! Resolves paths as if a directory were the root of the file system.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// The maximum number of symbolic links in one path, as on Linux.
const MAX_LINKS: usize = 40;

/// Returns `path` relative to `root`, without `..` and without symbolic links. The file need not
/// exist.
pub(crate) fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    resolve_with(path, |path| fs::read_link(root.join(path)).ok())
}

/// Resolves a path in a tree whose symbolic links `link_target` knows.
pub(crate) fn resolve_with(
    path: &Path,
    link_target: impl Fn(&Path) -> Option<PathBuf>,
) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::new();
    let mut remaining = reversed_names(path);
    let mut links = 0;

    while let Some(name) = remaining.pop() {
        // The root is its own parent.
        if name == ".." {
            resolved.pop();
            continue;
        }

        resolved.push(name);
        let Some(target) = link_target(&resolved) else {
            continue;
        };

        links += 1;
        if links > MAX_LINKS {
            return Err(io::Error::other("too many levels of symbolic links"));
        }
        resolved.pop();
        if target.is_absolute() {
            resolved.clear();
        }
        remaining.extend(reversed_names(&target));
    }
    Ok(resolved)
}

fn reversed_names(path: &Path) -> Vec<OsString> {
    let mut names = Vec::new();
    for component in path.components().rev() {
        if matches!(component, Component::Normal(_) | Component::ParentDir) {
            names.push(component.as_os_str().to_owned());
        }
    }
    names
}

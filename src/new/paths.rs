//! Paths between a project's files. Generated files contain only relative paths.

use std::fs;
use std::path::{Component, Path, PathBuf};

/// Returns an absolute path with symlinks and `..` resolved. Trailing components need not exist.
pub fn real(path: &Path) -> PathBuf {
    if let Ok(real) = fs::canonicalize(path) {
        return real;
    }

    let (Some(parent), Some(last)) = (path.parent(), path.components().next_back()) else {
        return path.to_owned();
    };
    let mut directory = real(parent);
    if last == Component::ParentDir {
        directory.pop();
    } else {
        directory.push(last);
    }

    // After `missing/..`, the path can exist again, and be a symlink.
    fs::canonicalize(&directory).unwrap_or(directory)
}

/// Returns the path from a directory to a file, with slashes on every system. Both arguments are
/// absolute.
pub fn relative(from: &Path, to: &Path) -> String {
    let shared = from
        .components()
        .zip(to.components())
        .take_while(|(a, b)| a == b)
        .count();

    let mut parts: Vec<_> = from
        .components()
        .skip(shared)
        .map(|_| "..".into())
        .collect();
    for part in to.components().skip(shared) {
        parts.push(part.as_os_str().to_string_lossy());
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_paths_start_at_the_common_directory() {
        let path = |from: &str, to: &str| relative(from.as_ref(), to.as_ref());
        assert_eq!(path("/a/x/src", "/a/spec/L.tla"), "../../spec/L.tla");
        assert_eq!(path("/a/b", "/a/b/L.tla"), "L.tla");
    }

    #[test]
    fn the_end_of_a_real_path_need_not_exist() {
        let directory = tempfile::tempdir().unwrap();
        let root = fs::canonicalize(directory.path()).unwrap();
        assert_eq!(real(&directory.path().join("a/../b/c")), root.join("b/c"));
    }
}

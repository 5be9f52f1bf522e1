//! Resolves the paths that a Compose project supplies. The project may be a stranger's, so no path
//! may lead out of its directory, whether through `..` or a symlink.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::new::paths;

/// A directory whose contents are not trusted.
pub(super) struct ProjectDirectory(PathBuf);

impl ProjectDirectory {
    pub(super) fn new(path: &Path) -> ProjectDirectory {
        ProjectDirectory(paths::real(path))
    }

    /// Returns the directory's real path. Do not join it with a path from the project.
    pub(super) fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the real path of a file or directory, which need not exist. Returns `None` if that
    /// path, or any link below it, leads outside.
    pub(super) fn resolve(&self, path: &str) -> Option<PathBuf> {
        let resolved = self.confine(Path::new(path))?;

        let mut seen = BTreeSet::new();
        let mut open = vec![resolved.clone()];
        while let Some(path) = open.pop() {
            if !seen.insert(path.clone()) {
                continue;
            }
            for entry in path.read_dir().into_iter().flatten().flatten() {
                open.push(self.confine(&entry.path())?);
            }
        }
        Some(resolved)
    }

    /// Like [`ProjectDirectory::resolve`], but accepts any links below the path. The links in an
    /// image refer to its own root, so they never reach the host.
    pub(super) fn resolve_image(&self, path: &str) -> Option<PathBuf> {
        self.confine(Path::new(path))
    }

    fn confine(&self, path: &Path) -> Option<PathBuf> {
        let real = paths::real(&self.0.join(path));
        real.starts_with(&self.0).then_some(real)
    }
}

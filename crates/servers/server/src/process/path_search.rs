//! Locates a server's executable.

use std::env;
use std::os::unix::fs::MetadataExt;
use std::path::{self, Path, PathBuf};

use crate::process::environment::PATH;

/// Returns the real path of a program whose name has no `/`.
///
/// Searches `cluster_path` (the cluster file's `PATH`), then the user's `PATH`, and finally the
/// system directories.
#[expect(
    clippy::disallowed_methods,
    reason = "the user expects the same program as in a shell"
)]
pub(crate) fn find(name: &str, cluster_path: Option<&str>) -> Result<PathBuf, String> {
    let mut places = Vec::new();
    if let Some(list) = cluster_path {
        places.extend(env::split_paths(list).filter(|place| place.is_absolute()));
    }
    if let Some(list) = env::var_os("PATH") {
        // The server starts in another directory, so relative paths would change their meaning.
        places.extend(env::split_paths(&list).filter_map(|place| path::absolute(place).ok()));
    }
    // Many servers live in `/usr/sbin`, which is often not on an ordinary user's `PATH`.
    places.extend(env::split_paths(PATH));

    let mut candidates = places.iter().map(|place| place.join(name));
    candidates.find(|path| is_executable(path)).ok_or_else(|| {
        "the program is not on PATH\n\
         help: install the program, or put its full path in the cluster file"
            .to_owned()
    })
}

fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0)
}

//! Finds the program of a server.

use std::env;
use std::os::unix::fs::MetadataExt;
use std::path::{self, Path, PathBuf};

use crate::process::environment::PATH;

/// Returns the real path of a program whose name has no `/`.
///
/// The search begins with `cluster_path`, which is the `PATH` in the cluster file. Then it uses the
/// `PATH` of the user, and last the directories of the system.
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
    // The `PATH` of an ordinary user often lacks `/usr/sbin`, which has many servers.
    places.extend(env::split_paths(PATH));

    let mut candidates = places.iter().map(|place| place.join(name));
    candidates.find(|path| is_executable(path)).ok_or_else(|| {
        "the program is not on PATH\n\
         help: install the program, or write its path into the cluster file"
            .to_owned()
    })
}

fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0)
}

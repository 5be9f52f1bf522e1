//! `modelfuzz new NAME -- COMMAND`: drafts a cluster file for a server.

use std::path::Path;

use modelfuzz_runner::{Activity, CommandError, Console, Exit};
use modelfuzz_server::{Draft, SCHEMA, SCHEMA_FILE};

use super::{changes, paths, write};
use crate::Ended;
use crate::project::current_directory;

/// Runs the server command once and writes `NAME.toml` to the current directory.
pub fn run(name: &str, command: &[String], console: &mut Console<'_>) -> Ended {
    let directory = paths::real(&current_directory()?);
    let name = format!("{name}.toml");
    let path = directory.join(&name);
    if path.symlink_metadata().is_ok() {
        return Err(changes::already_exists(Path::new(&name)));
    }

    let _activity = Activity::start("probing the server");
    let draft = Draft::new(command, &directory, &name)
        .map_err(|error| CommandError::usage(error.to_string()))?;
    write::create(&path, &draft.text, &mut Vec::new())?;

    // The cluster files in a directory share one schema.
    let schema = directory.join(SCHEMA_FILE);
    if schema.symlink_metadata().is_err() {
        write::create(&schema, SCHEMA, &mut Vec::new())?;
    }

    writeln!(console.out, "{}", draft.summary)?;
    writeln!(
        console.out,
        "Created {name}, which lists the remaining steps. The first is:"
    )?;
    writeln!(console.out, "  {}", draft.next_step)?;
    Ok(Exit::Success.into())
}

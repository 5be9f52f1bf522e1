//! `modelfuzz new NAME -- COMMAND`: drafts a cluster file for a server or a Compose file, and
//! imports its API.

mod compose;
pub mod yaml;

use std::path::Path;

use modelfuzz_report::printable;
use modelfuzz_runner::{Activity, CommandError, Console, Exit};
use modelfuzz_server::{Draft, SCHEMA, SCHEMA_FILE};

use super::import::{self, Imported};
use super::{changes, paths, write};
use crate::Ended;
use crate::project::current_directory;
use compose::Untranslated;

/// The number of skipped operations that are printed for each reason. The file lists all.
const MAX_PRINTED: usize = 4;

/// Runs the server command once, if there is one, and writes `NAME.toml` to the current directory.
pub fn run(
    name: &str,
    command: &[String],
    compose_file: Option<&Path>,
    api: Option<&str>,
    console: &mut Console<'_>,
) -> Ended {
    let directory = paths::real(&current_directory()?);
    let name = format!("{name}.toml");
    let path = directory.join(&name);
    if changes::exists(&path) {
        return Err(changes::already_exists(Path::new(&name)));
    }

    let _activity = Activity::start("probing the server");
    let mut untranslated = Vec::new();
    let draft = if let Some(file) = compose_file {
        let mut translation = compose::read(file, &directory).map_err(CommandError::usage)?;
        let draft = draft_containers(&mut translation, &path, console)?;
        untranslated = translation.untranslated;
        Some(draft)
    } else if command.is_empty() {
        None
    } else {
        let draft = Draft::new(command, &directory, &name);
        Some(draft.map_err(|error| CommandError::usage(error.to_string()))?)
    };
    let imported = api.map(|api| import::import(api, draft.as_ref()));
    let imported = imported.transpose().map_err(CommandError::usage)?;

    let workload = imported.as_ref().map(|imported| imported.text.as_str());
    let (text, next_step) = match &draft {
        Some(draft) => draft.text(&name, workload),
        None => workload_only(&name, workload.expect("there is a command or an API")),
    };
    write::create(&path, &(text + &as_comment(&untranslated)), &mut Vec::new())?;

    // The cluster files in a directory share one schema.
    let schema = directory.join(SCHEMA_FILE);
    if !changes::exists(&schema) {
        write::create(&schema, SCHEMA, &mut Vec::new())?;
    }

    if let Some(draft) = &draft {
        writeln!(console.out, "{}", draft.summary)?;
    }
    if let Some(imported) = &imported {
        print_import(imported, console)?;
    }
    writeln!(
        console.out,
        "Created {name}, which lists the remaining steps. The first is:"
    )?;
    writeln!(console.out, "  {next_step}")?;

    check_meaning(&untranslated, &name)?;
    if let Some(error) = draft.and_then(|draft| draft.unsupported_call) {
        return Err(CommandError::usage(error));
    }
    Ok(Exit::Success.into())
}

/// Fails if the services in the cluster file may behave differently from those in Docker.
fn check_meaning(untranslated: &[Untranslated], name: &str) -> Result<(), CommandError> {
    let mut list = String::new();
    for part in untranslated.iter().filter(|it| it.changes_meaning) {
        list += &format!("\n  {}", printable(&part.text));
    }

    if list.is_empty() {
        return Ok(());
    }
    Err(CommandError::usage(format!(
        "{name} is not equivalent to the Compose file:{list}\n\
         help: correct {name} before you use it, unless the services do not rely on these parts"
    )))
}

/// Runs the services of a Compose file. If they do not start, their translation is still written to
/// `path`, so that the user can correct it.
fn draft_containers(
    translation: &mut compose::Translation,
    path: &Path,
    console: &mut Console<'_>,
) -> Result<Draft, CommandError> {
    for part in &translation.untranslated {
        writeln!(console.out, "Not translated: {}", printable(&part.text))?;
    }

    let directory = modelfuzz_runner::directory(path);
    let error = match translation.containers.draft(&directory) {
        Ok(draft) => return Ok(draft),
        Err(error) => error,
    };

    let text = translation.containers.text() + &as_comment(&translation.untranslated);
    write::create(path, &text, &mut Vec::new())?;
    let name = modelfuzz_runner::name(path);
    Err(CommandError::usage(format!(
        "{error}\n\
         help: the services did not start. Correct their translation in {name}, and try it with \
         `modelfuzz check-target server --cluster={name}`"
    )))
}

/// Lists the untranslated parts of a Compose file, for the end of the cluster file.
fn as_comment(untranslated: &[Untranslated]) -> String {
    let mut text = String::new();
    if !untranslated.is_empty() {
        text += "\n# These parts of the Compose file were not translated:\n";
    }
    for part in untranslated {
        text += &format!("# - {}\n", part.text.replace(char::is_control, " "));
    }
    text
}

/// Returns a file that another cluster file extends, and the next step.
fn workload_only(name: &str, workload: &str) -> (String, String) {
    let step =
        format!("Add `extends = \"{name}\"` at the top of the cluster file with your servers.");
    let text = format!(
        "#:schema ./{SCHEMA_FILE}\n\n\
         # Next steps:\n\
         # 1. {step}\n\
         # 2. Choose the checks there, and override any rule or operation.\n\n\
         {workload}"
    );
    (text, step)
}

fn print_import(imported: &Imported, console: &mut Console<'_>) -> Result<(), CommandError> {
    writeln!(console.out, "Imported {} operations.", imported.operations)?;

    for (reason, names) in &imported.skipped {
        let mut list = names[..names.len().min(MAX_PRINTED)].join(", ");
        if names.len() > MAX_PRINTED {
            list += &format!(" and {} more", names.len() - MAX_PRINTED);
        }
        writeln!(console.out, "Skipped, because {reason}: {list}")?;
    }
    for note in &imported.notes {
        writeln!(console.out, "{note}")?;
    }
    Ok(())
}

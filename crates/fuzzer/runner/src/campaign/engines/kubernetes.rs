//! Writes the manifests for a campaign on Kubernetes: an Indexed Job for the workers, and a Job for
//! the merge. Kubernetes has no dependencies between Jobs, so a script alternates them.

use std::io::Write;

use modelfuzz_report::file_name;
use serde_json::json;

use super::{MERGE_SCRIPT, Plan, WORKER_SCRIPT, absolute, current_directory, write_executable};
use crate::campaign::Campaign;
use crate::campaign::state::State;
use crate::{CommandError, Console, Exit, Outcome};

const DIRECTORY: &str = "kubernetes";

/// The name of the persistent volume claim, which the user provides.
const CLAIM: &str = "modelfuzz";

/// Writes the files, and says how to use them.
pub(super) fn write(campaign: &Campaign<'_>, plan: &Plan, console: &mut Console<'_>) -> Outcome {
    let directory = &campaign.directory;
    let path = directory.create(DIRECTORY)?;

    let current = current_directory()?;
    let mount = current.to_string_lossy();
    if !absolute(campaign, "")?.starts_with(&*mount) || directory.root().starts_with("..") {
        return Err(CommandError::usage(
            "the campaign's directory must be below the current one, which the pods mount",
        ));
    }

    // Several campaigns may share a namespace, where the script deletes Jobs by name.
    let suffix = file_name(absolute(campaign, "")?.as_bytes());

    let worker = json!([absolute(campaign, WORKER_SCRIPT)?, "$(INDEX)"]);
    let merge = json!([absolute(campaign, MERGE_SCRIPT)?]);
    for (name, count, command) in [("workers", plan.workers, worker), ("merge", 1, merge)] {
        let text = include_str!("job.yaml")
            .replace("@name@", name)
            .replace("@campaign@", &suffix[..8])
            .replace("@count@", &count.to_string())
            .replace("@claim@", CLAIM)
            .replace("@mount@", &json!(mount).to_string())
            .replace("@command@", &command.to_string());

        // The user edits these files, so a changed one stays.
        let file = format!("{DIRECTORY}/{name}.yaml");
        match directory.read(&file)? {
            None => directory.write(&file, text.as_bytes())?,
            Some(old) if old == text.as_bytes() => {}
            Some(_) => writeln!(
                console.err,
                "note: kept {}, which differs; delete it to generate it again",
                directory.argument(&file)
            )?,
        }
    }

    let rounds = plan.last_round - State::read(directory)?.rounds.len();
    let script = include_str!("run.sh.txt").replace("@rounds@", &rounds.to_string());
    let name = format!("{DIRECTORY}/run");
    write_executable(campaign, &name, |file| file.write_all(script.as_bytes()))?;

    writeln!(
        console.out,
        "wrote the manifests to {}\n\
         1. Put {mount} on a ReadWriteMany volume with the claim `{CLAIM}`.\n\
         2. Set the image in both manifests to one that can run the target.\n\
         3. Run {}",
        path.display(),
        directory.argument(&name)
    )?;
    Ok(Exit::Success)
}

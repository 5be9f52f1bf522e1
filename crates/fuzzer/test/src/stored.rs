//! Stores failing schedules and replays them as regression tests.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::failure::{KnownFailures, Signature};
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::Settings;
use modelfuzz_report::regression::{self, Unrecorded, Verdict};
use modelfuzz_report::{ReproFile, file_name, printable};

use super::running::Stage;
use super::{RunningTest, TestError, failure, reports};
use modelfuzz_pipeline::DETERMINISM_HELP;

/// Writes a schedule to a new file in a directory, and returns its path.
pub fn store(directory: &Path, file: &ReproFile) -> io::Result<PathBuf> {
    let text = file.text();
    let path = directory.join(format!("{:.16}.txt", file_name(text.as_bytes())));

    let created = fs::create_dir_all(directory);
    match created.and_then(|()| modelfuzz_report::create(&path, text.as_bytes())) {
        // The name is a hash of the contents, so another test has already stored this failure.
        Err(error) if error.kind() != ErrorKind::AlreadyExists || !path.is_file() => Err(
            io::Error::other(format!("{}: {error}", directory.display())),
        ),
        _ => Ok(path),
    }
}

/// The stored schedules that passed.
#[derive(Default)]
pub struct Replayed {
    pub count: usize,
    pub fixed: Vec<PathBuf>,
}

/// The result of a stored schedule that shows no new failure.
enum Status {
    /// The file records no failure, or it still has a failure that the target lists as known.
    AsExpected,
    Fixed,
    /// The schedule proves nothing, as these lines explain.
    Unknown(String),
}

/// Replays every schedule in a directory. The directory need not exist.
///
/// # Errors
///
/// Returns the first failure, or else all stored failures that no longer apply. Also fails if a
/// file is not a schedule for this target.
pub fn replay_all(
    test: &RunningTest,
    target: &dyn Target,
    directory: &Path,
) -> Result<Replayed, TestError> {
    let paths = files_in(directory).map_err(|error| {
        TestError::Setup(format!("could not read {}: {error}", directory.display()))
    })?;

    let mut replayed = Replayed {
        count: paths.len(),
        ..Replayed::default()
    };
    let mut outdated = Vec::new();
    for (index, path) in paths.into_iter().enumerate() {
        let (name, total) = (printable(&path.to_string_lossy()), replayed.count);
        test.show(format!(
            "replaying stored schedule {} of {total}, {name}",
            index + 1
        ));

        test.enter(Stage::Stored(name));
        match replay(test, target, &path)? {
            Status::AsExpected => {}
            Status::Fixed => replayed.fixed.push(path),
            Status::Unknown(text) => {
                outdated.push(format!("{text}schedule: {}", path.display()));
            }
        }
    }

    if outdated.is_empty() {
        Ok(replayed)
    } else {
        Err(TestError::Unknown(outdated.join("\n\n")))
    }
}

fn replay(test: &RunningTest, target: &dyn Target, path: &Path) -> Result<Status, TestError> {
    let unusable =
        |error| TestError::Setup(format!("could not replay {}: {error}", path.display()));
    let (file, options) = read(target, path).map_err(unusable)?;
    let mut runner = Runner::new(target, &options)?;

    let (schedule, verdict, text) = match file.stored_failure() {
        Some(stored) => {
            let outcome = regression::check(&mut runner, stored)?;
            (
                outcome.schedule,
                Some(outcome.verdict),
                printable(&outcome.text) + "\n",
            )
        }
        None => (file.schedule.clone(), None, String::new()),
    };

    let settings = Settings {
        options,
        ..Settings::defaults(target)
    };
    let explanation = settings.explain(&mut runner, &schedule)?;
    let profile = runner.execution().profile();
    if let Some(failure) = &explanation.failure
        && KnownFailures::of(profile)
            .entry(&failure.signature)
            .is_none()
    {
        return Err(TestError::Failure {
            signature: failure.signature.to_string(),
            explanation: failure::report_stored(test, explanation, &text, path),
        });
    }

    // The skipped choices might still trigger the failure.
    if let Some(disabled) = profile.disabled.describe_in(&file.schedule.0) {
        return Err(unusable(format!(
            "{disabled}\nhelp: re-enable these choices, or delete the file"
        )));
    }

    let passes = explanation.failure.is_none();
    if passes
        && file.is_hand_written()
        && let Some(problem) = runner.impossible_choice(&schedule)?
    {
        return Err(unusable(problem));
    }

    Ok(match verdict {
        Some(Verdict::StillFails | Verdict::FailsDifferently) if passes => {
            return Err(unusable(format!(
                "the same schedule both passed and failed\n{DETERMINISM_HELP}"
            )));
        }
        Some(Verdict::FailsDifferently) => {
            Status::Unknown("unknown: a known failure now hides the recorded one\n".to_owned())
        }
        Some(Verdict::Fixed) => Status::Fixed,
        Some(Verdict::NoLongerApplies | Verdict::Unchecked) => Status::Unknown(text),
        None if passes && file.failure.is_some() && !is_fixed_crash(&file, &mut runner)? => {
            Status::Unknown(Unrecorded::Finding.explanation())
        }
        None if passes => match runner.evidence(&schedule)?.unknown(Scope::Schedules) {
            Some(text) => Status::Unknown(text),
            None => Status::AsExpected,
        },
        None | Some(Verdict::StillFails) => Status::AsExpected,
    })
}

/// Returns whether a passing schedule has once ended its process, and still has all its effects. Nothing could record
/// such a failure, so the file becomes a plain schedule.
fn is_fixed_crash(file: &ReproFile, runner: &mut Runner<'_>) -> Result<bool, TestError> {
    let signature = file.failure.as_deref().and_then(Signature::parse);
    let was_fatal = cfg_select! {
        unix => { signature.is_some_and(|it| it.oracle == modelfuzz_engine::failure::CRASH && modelfuzz_pipeline::ending::is_seen_by_any_build(&it.detail)) }
        _ => { signature.is_some_and(|_| false) }
    };
    Ok(was_fatal && runner.impossible_choice(&file.schedule)?.is_none())
}

/// Lists a directory's files in name order, skipping the reports and hidden files such as
/// `.gitattributes`.
fn files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };

    let mut paths = Vec::new();
    for entry in entries {
        let entry = entry?;
        let (name, path) = (entry.file_name(), entry.path());
        let is_reports = name == reports::DIRECTORY && path.is_dir();
        if !is_reports && !name.to_string_lossy().starts_with('.') {
            paths.push(path);
        }
    }

    paths.sort();
    Ok(paths)
}

/// Reads a schedule and the options with which it failed.
fn read(target: &dyn Target, path: &Path) -> Result<(ReproFile, Options), String> {
    // Reading a named pipe could block forever.
    if !path.is_file() {
        return Err("expected a regular file".to_owned());
    }
    let bytes = fs::read(path).map_err(|error| error.to_string())?;

    // Any byte string is a valid libFuzzer input, so a corrupt file would silently decode as a
    // different schedule.
    let is_binary = !bytes.trim_ascii().is_empty() && !ReproFile::is_any_text("".as_ref(), &bytes);
    if is_binary && !ReproFile::has_header(&bytes) {
        return Err("expected a text schedule, found a binary file\n\
                    help: if the failure came from a fuzz run, use its `.txt` file"
            .to_owned());
    }

    let mut options = target.defaults();
    if ReproFile::has_header(&bytes) {
        let head = ReproFile::decode(&bytes).and_then(|text| ReproFile::parse_comments(&text));
        apply_header(&head.map_err(|error| error.to_string())?, &mut options)?;
    }

    let format = TextFormat::of(target, &options).map_err(|error| error.to_string())?;
    let file = ReproFile::from_text(&bytes, &format).map_err(|error| error.to_string())?;
    options.max_choices = options.max_choices.max(file.schedule.0.len());
    Ok((file, options))
}

fn apply_header(head: &ReproFile, options: &mut Options) -> Result<(), String> {
    options.nodes = head.node_count()?.unwrap_or(options.nodes);

    // Files from fuzz runs record their options.
    for option in &head.options {
        match option.split_once('=') {
            Some(("--max-choices" | "--coverage", _)) => {}
            Some(("--invariant", name)) => options.invariant = Some(name.to_owned()),
            Some(("--nodes", count)) => {
                let invalid =
                    |_| format!("invalid value {count:?} for `--nodes`: expected a number");
                options.nodes = head
                    .node_count()?
                    .map_or_else(|| count.parse().map_err(invalid), Ok)?;
                options.sizes.clear();
            }
            _ => {
                return Err(format!(
                    "a test cannot apply the `{}` option\n\
                     help: make this value the target's default, and remove the option from the file",
                    printable(option)
                ));
            }
        }
    }
    Ok(())
}

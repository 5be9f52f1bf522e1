//! `modelfuzz map`: proposes a mapping module for a system's logs.

#[cfg(test)]
mod tests;

use std::io::Read;
use std::path::{Path, PathBuf};

use clap::Args;
use modelfuzz_map::{Case, MapError, Proposal, Settings, SpecFiles, is_name, propose};
use modelfuzz_report::{create, printable, shell_command};
use modelfuzz_runner::{Activity, CommandError, Console, Exit, creatable, directory};
use modelfuzz_tla::shorten;
use modelfuzz_validate::{Log, LogReport, Order, Verdict};

use crate::Ended;
use crate::check::unwritable;
use crate::spec_source::default_config;
use crate::validate::logs::{LogArgs, check_paths, open};

/// The maximum number of ties to report per event. The module lists them all.
const MAX_TIES: usize = 3;

/// Arguments of `map`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "\
Exit codes: 0 every event is mapped and all logs validate, 1 some lines remain
unexplained, 2 invalid arguments or input.")]
pub struct MapArgs {
    /// Root module of the spec, in TLA+ or Quint
    #[arg(value_name = "SPEC.tla")]
    spec: PathBuf,
    #[command(flatten)]
    input: LogArgs,
    /// Write the module to this new file instead of standard output
    #[arg(long, value_name = "FILE.tla")]
    out: Option<PathBuf>,
    /// Stop searching after roughly this many expression evaluations
    #[arg(
        long,
        value_name = "N",
        default_value_t = Settings::default().max_work,
        value_parser = clap::value_parser!(u64).range(1..=u64::MAX / 2)
    )]
    max_evaluations: u64,
}

/// A log's name and contents, buffered because logs are read twice and standard input cannot be.
type Text = (String, Vec<u8>);

/// Runs the command.
pub fn run(args: &MapArgs, console: &mut Console<'_>) -> Ended {
    let input = &args.input;
    let source = input.source(&args.spec)?;
    let files = SpecFiles {
        loader: &*source.loader,
        root: &source.root,
        config: &source.config,
    };

    // The search can be slow, so report invalid arguments first.
    let name = module_name(args, &files)?;
    let format = input.format()?;
    let runs = read_runs(input)?;

    let _activity = Activity::start("searching for a mapping");
    let settings = Settings {
        unlogged: input.unlogged.into(),
        max_work: args.max_evaluations,
    };
    let logs = runs.iter().map(|run| logs_of(run)).collect();
    let proposal = propose(&files, &format, logs, settings).map_err(|error| match error {
        MapError::Spec(error) => CommandError::from(error),
        other => CommandError::usage(other.to_string()),
    })?;

    // The verdict comes from validating the generated module, not from the search.
    let module = proposal.module(&files, &name);
    let spec = files.load_extension(&name, &module).map_err(|error| {
        CommandError::Internal(format!("the proposed module does not load\n{error}"))
    })?;
    let mut validator = input.validator(spec, &format, None)?;
    let reports: Vec<LogReport> = runs
        .iter()
        .map(|run| validator.check(logs_of(run), input.order(), &mut |_| ()))
        .collect();

    let report = printable(&describe(&proposal, &reports));
    match &args.out {
        Some(path) => {
            create(path, module.as_bytes()).map_err(|error| unwritable(path, &error))?;
            let command = validate_command(args, path);
            writeln!(console.out, "{report}check other logs with: {command} LOG")?;
        }
        None => {
            console.out.write_all(printable(&module).as_bytes())?;
            console.err.write_all(report.as_bytes())?;
        }
    }

    let is_accepted = reports.iter().all(|one| one.verdict == Verdict::Accepted);
    let exit = if proposal.has_all_actions() && is_accepted {
        Exit::Success
    } else {
        Exit::Failure
    };
    Ok(exit.into())
}

/// Returns the name of the new module, and checks that its file can be created.
fn module_name(args: &MapArgs, files: &SpecFiles<'_>) -> Result<String, CommandError> {
    let Some(path) = &args.out else {
        let mut name = format!("{}Mapping", files.module());
        while files.loader.load(&format!("{name}.tla")).is_some() {
            name.push('_');
        }
        return Ok(name);
    };
    creatable(path).map_err(|error| unwritable(path, &error))?;

    // The new module would shadow an existing one of the same name.
    let file = modelfuzz_runner::name(path);
    let is_taken =
        |name: &str| files.loader.load(&file).is_some() || modelfuzz_tla::is_standard(name);
    match file.strip_suffix(".tla") {
        Some(name) if is_name(name) && !is_taken(name) => Ok(name.to_owned()),
        _ => Err(CommandError::usage(format!(
            "invalid value '{}' for '--out': expected the name of a new module, such as \
             {}Mapping.tla",
            path.display(),
            files.module()
        ))),
    }
}

/// Reads all logs and groups them by run.
fn read_runs(input: &LogArgs) -> Result<Vec<Vec<Text>>, CommandError> {
    check_paths(&input.logs)?;
    if input.order() == Some(Order::Causal) {
        return Err(CommandError::usage(
            "invalid value 'causal' for '--order': `map` needs totally ordered lines\n\
             help: use --order=time with logs from nodes that ran on one machine",
        ));
    }

    let mut texts = Vec::new();
    for path in &input.logs {
        let mut log = open(path)?;
        let mut bytes = Vec::new();
        log.text
            .read_to_end(&mut bytes)
            .map_err(|error| CommandError::unreadable(path, error))?;
        texts.push((log.name, bytes));
    }

    match input.order() {
        Some(_) => Ok(vec![texts]),
        None => Ok(texts.into_iter().map(|text| vec![text]).collect()),
    }
}

fn logs_of(run: &[Text]) -> Vec<Log<'_>> {
    let mut logs = Vec::new();
    for (name, bytes) in run {
        logs.push(Log {
            name: name.clone(),
            text: Box::new(bytes.as_slice()),
        });
    }
    logs
}

/// Returns the action of each event, and the verdict for each log.
fn describe(proposal: &Proposal, reports: &[LogReport]) -> String {
    let mut text = String::new();
    for operator in &proposal.operators {
        for case in &operator.cases {
            text += &describe_case(&operator.event, case);
        }
    }

    for report in reports {
        text += &format!("{}: {}\n", report.log, report.summary());
    }

    // One explanation is enough, because the logs often fail for the same reason.
    let rejection = reports.iter().find_map(|report| match &report.verdict {
        Verdict::Rejected(rejection) => Some(rejection),
        _ => None,
    });
    if let Some(rejection) = rejection {
        text += &rejection.to_string();
    }

    if !proposal.has_all_actions() {
        text += "help: if an event does not correspond to a spec step, skip it with \
         --skip-event=EVENT\n";
    }
    let is_rejected = reports.iter().any(|one| one.verdict != Verdict::Accepted);
    if proposal.reached_limit && (is_rejected || !proposal.has_all_actions()) {
        text += "note: the search reached its limit; a higher --max-evaluations may find a better mapping\n";
    }
    text
}

fn describe_case(event: &str, case: &Case) -> String {
    let actions = match case.actions.as_slice() {
        [] => "not explained".to_owned(),
        [(action, _)] => action.clone(),
        several => {
            let texts = several
                .iter()
                .map(|(action, lines)| format!("{action} for {lines}"));
            texts.collect::<Vec<_>>().join(", or ")
        }
    };

    let plural = if case.lines == 1 { "" } else { "s" };
    let mut event = shorten(event).replace('\n', " ");
    if let Some(condition) = &case.condition {
        event += &format!(" with {}", shorten(condition));
    }
    let mut text = format!("{event} ({} line{plural}): {actions}\n", case.lines);

    for tie in case.ties.iter().take(MAX_TIES) {
        text += &format!("    also fits: {tie}\n");
    }
    if case.ties.len() > MAX_TIES {
        text += &format!(
            "    and {} more in the module\n",
            case.ties.len() - MAX_TIES
        );
    }
    text
}

/// Returns the command that checks logs with the module in the file `out`.
fn validate_command(args: &MapArgs, out: &Path) -> String {
    let input = &args.input;
    let config = input
        .config
        .clone()
        .unwrap_or_else(|| default_config(&args.spec));

    // A Quint spec needs no configuration.
    let mut options = Vec::new();
    let mut directories = vec![directory(out)];
    if config.exists() {
        options.push(format!("--config={}", config.display()));
        directories.push(directory(&config));
    }

    // `validate` looks for modules next to the new module, next to the configuration and on the
    // module path.
    let spec_directory = directory(&args.spec);
    if !directories.contains(&spec_directory) {
        options.push(format!("--module-path={}", spec_directory.display()));
    }
    for library in &input.module_path {
        options.push(format!("--module-path={}", library.display()));
    }

    if let Some(path) = &input.log_format {
        options.push(format!("--log-format={}", path.display()));
    }
    options.extend(
        input
            .skip_event
            .iter()
            .map(|event| format!("--skip-event={event}")),
    );
    if input.order.is_some() {
        options.push("--order=time".to_owned());
    }
    if input.unlogged > 0 {
        options.push(format!("--unlogged={}", input.unlogged));
    }

    shell_command(&["validate", &out.to_string_lossy()], &options)
}

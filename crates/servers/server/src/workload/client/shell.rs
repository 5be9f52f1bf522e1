//! Runs the requests that are shell commands.
//!
//! The client's node runs `sh`, which reads its script from standard input. Each command is one more
//! background job in that script, and ends by printing its task, its exit code, its output and a
//! null byte. A shell cannot keep a null byte in a variable, so the output contains none.

use std::collections::BTreeSet;

use modelfuzz_core::lossless_text;
use modelfuzz_core::trace::Trace;
use modelfuzz_loader::protocol::MAX_REPLY_BYTES;

use super::{Clients, TaskId};
use crate::system::obligations;
use crate::workload::protocol::Reply;
use crate::workload::values;

pub(crate) const PROGRAM: &str = "/bin/sh";

/// The number of running commands at which a schedule cannot start another. Each takes several of a
/// node's processes.
const MAX_RUNNING: usize = 8;

/// The task number under which the shell reports the end of the client role's own program.
const OWN_PROGRAM: TaskId = TaskId::MAX;

/// Defines a shell function that prints a process ID and those of its descendants. Without a terminal,
/// the jobs share their process group with the client's own program, and an image may lack `ps`.
const PROCESS_TREE: &str = r#"process_tree() {
    echo $1
    for file in /proc/[0-9]*/stat; do
        read -r stat <$file || continue
        case ${stat##*) } in ?" $1 "*) process_tree ${stat%% *} ;; esac
    done
}"#;

/// The state of the conversation with the shell.
#[derive(Clone, Debug, Default)]
pub(super) struct Shell {
    /// The start of a job's output.
    output: Vec<u8>,
    running: BTreeSet<TaskId>,
    /// The name of the client, while its own program runs beside the commands.
    own_program: Option<String>,
}

impl Shell {
    pub(super) fn is_full(&self) -> bool {
        self.running.len() >= MAX_RUNNING
    }
}

/// Quotes a text as one word for the shell.
pub(crate) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

impl Clients {
    pub(super) fn run_command(&mut self, task: TaskId, command: &str) {
        self.shell.running.insert(task);

        // A test command has no result, and a background child must not keep its pipe open.
        let is_test = self.tasks[&task].plan.test.is_some();
        let redirection = if is_test { " >&2" } else { "" };

        // Errors are read only after a failure, because that takes another process.
        let (command, errors) = (quoted(command), format!("/tmp/.errors.{task}"));
        self.write_input(format!(
            "(output=$(exec 2>{errors} </dev/null{redirection}; eval {command}); code=$?\n\
             [ $code = 0 ] || output=\"$(cat {errors})\n$output\"\n\
             printf '%s %s %s\\0' {task} $code \"$output\") & job{task}=$!\n"
        ));
    }

    /// Starts the program of the client role, which shares its files with the commands.
    pub(crate) fn start_own_program(&mut self, client: String, arguments: &[String]) {
        self.shell.own_program = Some(client);

        let command = Vec::from_iter(arguments.iter().map(|word| quoted(word))).join(" ");
        self.write_input(format!(
            "( (exec {command}) </dev/null >&2; printf '%s %s \\0' {OWN_PROGRAM} $?) &\n"
        ));
    }

    pub(crate) fn runs_own_program(&self) -> bool {
        self.shell.own_program.is_some()
    }

    /// Terminates all commands. Their outcomes are unknown.
    pub(crate) fn kill_commands(&mut self, trace: &mut Trace) {
        let running = std::mem::take(&mut self.shell.running);
        if !running.is_empty() {
            let trees = running
                .iter()
                .map(|task| format!(" $(process_tree $job{task})"));
            let trees = String::from_iter(trees);
            self.write_input(format!("({PROCESS_TREE}; kill{trees}) 2>/dev/null\n"));
        }
        for task in running {
            self.fail(task, "the command was killed".to_owned(), false, trace);
        }
    }

    pub(super) fn handle_output_of_shell(&mut self, bytes: &[u8], trace: &mut Trace) {
        self.shell.output.extend(bytes);

        while let Some(end) = self.shell.output.iter().position(|byte| *byte == 0) {
            let record = lossless_text(&self.shell.output[..end]);
            self.shell.output.drain(..=end);

            let mut fields = record.splitn(3, ' ');
            let mut number = || fields.next()?.parse::<u64>().ok();
            let (Some(task), Some(code)) = (number(), number()) else {
                let message = "the outputs of two shell commands are interleaved\n\
                    help: make the commands print less";
                return self.setup_errors.add_error(message.to_owned());
            };
            self.end_command(task, code, fields.next().unwrap_or_default().trim(), trace);
        }

        if self.shell.output.len() > MAX_REPLY_BYTES {
            let message = format!("a shell command has printed over {MAX_REPLY_BYTES} bytes");
            self.setup_errors.add_error(message);
        }
    }

    fn end_own_program(&mut self, code: u64) {
        let Some(client) = self.shell.own_program.take() else {
            return;
        };
        if code == 0 {
            return;
        }

        let failure = format!("the client {client} exited with code {code}");
        self.tests.failure.get_or_insert(failure);
        self.tests.has_failed_program = true;
    }

    fn end_command(&mut self, task: TaskId, code: u64, output: &str, trace: &mut Trace) {
        if task == OWN_PROGRAM {
            return self.end_own_program(code);
        }

        self.shell.running.remove(&task);
        let Some(plan) = self.tasks.get(&task).map(|task| task.plan.clone()) else {
            return;
        };

        // The shell could not start the command, so the servers are not to blame.
        if matches!(code, 126 | 127) {
            return self.setup_errors.add_error(format!(
                "{}: could not run the command: {output}\n\
                 help: commands see the programs of the host or the client role's image, \
                 and the cluster file's directory as `{{here}}`",
                plan.place
            ));
        }

        let reply = if code == 0 {
            let value = values::parse_json(output).unwrap_or_else(|| output.to_owned().into());
            Reply {
                text: output.to_owned(),
                ..Reply::new(value)
            }
        } else {
            Reply::error(format!("exit code {code}: {output}"))
        };
        if code != 0 && self.violated.is_none() {
            self.violated = plan.test.as_ref().map(obligations::test_command);
        }
        self.tests.end(&plan, code, output);
        self.handle_reply(task, reply, None, trace);
    }
}

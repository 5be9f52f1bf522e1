//! `replay --once`: one execution that is printed while it runs, so that whatever the system prints appears under
//! its choice.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{self, Write};

use modelfuzz_core::Target;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::system::{Applied, Moved, Movement, System};
use modelfuzz_core::trace::Event;
use modelfuzz_engine::execution::Observer;
use modelfuzz_report::{counted, event_text, message_text, printable};
use modelfuzz_tla::shorten;

use crate::input::Input;
use crate::{CommandError, Console, Exit, Outcome, debugger, replay, stored_failure};

/// Runs the schedule as written. `break_at` is the number of the choice before which the debugger takes over.
pub(crate) fn run(
    target: &dyn Target,
    input: &Input,
    break_at: Option<u64>,
    console: &mut Console<'_>,
) -> Outcome {
    if let Some(number) = break_at.filter(|_| !debugger::is_attached()) {
        return Err(CommandError::usage(format!(
            "'--break-at={number}' needs a debugger\nhelp: put `gdb -ex run --args` before this command"
        )));
    }

    let mut runner = input.runner(target, console)?;
    let mut totals = runner.new_totals();
    let mut printer = Printer {
        out: console.out,
        result: Ok(()),
        format: &input.text_format,
        choices: input.schedule.0.len(),
        break_at,
        messages: BTreeMap::new(),
    };

    printer.print("start");
    let failure = runner.run_counted(&input.schedule, &mut totals, &mut printer)?;
    let missed_break = printer.break_at;
    printer.result?;

    if let Some(number) = missed_break {
        writeln!(
            console.err,
            "warning: the execution ended before choice {number}"
        )?;
    }
    replay::add_to_json(input, failure.as_ref(), &runner);

    if let Some(failure) = failure {
        let notes = input.notes(Some(&failure.signature), &input.schedule);
        write!(console.out, "\n{failure}{notes}")?;
        return Ok(Exit::Failure);
    }
    if let Some(doubt) = runner.doubt() {
        writeln!(console.out, "\nunknown: {doubt}")?;
    }
    if let Some(reason) = stored_failure::missing_evidence_once(input, totals.ledger()) {
        console.explain(reason)?;
        return Ok(Exit::Unknown);
    }

    let count = counted(input.schedule.0.len(), "choice");
    writeln!(console.out, "\nno failure in {count}")?;
    Ok(Exit::Success)
}

struct Printer<'a> {
    out: &'a mut dyn Write,
    /// The first error, after which nothing is printed.
    result: io::Result<()>,
    format: &'a TextFormat,
    /// The length of the schedule.
    choices: usize,
    /// The choice to stop at, until that has happened.
    break_at: Option<u64>,
    /// The text of each message, by its number.
    messages: BTreeMap<u64, String>,
}

impl Printer<'_> {
    fn print(&mut self, line: impl Display) {
        // C code buffers its output unless that goes to a terminal.
        #[cfg(target_os = "linux")]
        // SAFETY: a null pointer stands for all streams.
        unsafe {
            libc::fflush(std::ptr::null_mut())
        };

        if self.result.is_ok() {
            self.result = writeln!(self.out, "{line}").and_then(|()| self.out.flush());
        }
    }

    fn print_detail(&mut self, line: impl Display) {
        let line = printable(&shorten(&line.to_string())).replace('\n', " ");
        self.print(format_args!("       {line}"));
    }
}

impl Observer for Printer<'_> {
    fn before_choice(&mut self, index: usize, choice: Choice) {
        if index == self.choices {
            self.print("the stable phase follows:");
        }
        self.print(format_args!(
            "{:>4}. {}",
            index + 1,
            self.format.show(choice)
        ));

        if self
            .break_at
            .take_if(|it| *it == index as u64 + 1)
            .is_some()
        {
            debugger::stop();
        }
    }

    fn choice(&mut self, _: usize, choice: Choice, applied: &Applied) {
        match *applied {
            Applied::Skipped => self.print_detail("(no effect)"),
            Applied::Done(done) if done != choice => {
                self.print_detail(format_args!("(applied as {})", self.format.show(done)));
            }
            Applied::Done(_) => {}
        }
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(
        &mut self,
        Movement {
            message, to, what, ..
        }: &Movement,
    ) {
        let text = |number| {
            self.messages
                .get(number)
                .map_or("a message", String::as_str)
        };

        match what {
            Moved::Sent { content, label, .. } => {
                self.messages
                    .insert(*message, message_text(content, label.as_deref()));
            }
            Moved::Copied { of } => {
                self.messages.insert(*message, text(of).to_owned());
            }
            Moved::Delivered => self.print_detail(format!("{to} receives {}", text(message))),
            Moved::Lost => self.print_detail(format!("{to} does not receive {}", text(message))),
            Moved::Unsent => {}
        }
    }

    fn output(&mut self, node: NodeId, line: &str) {
        self.print_detail(format_args!("{node} | {}", line.trim_end()));
    }

    fn client_message(&mut self, line: &str) {
        self.print_detail(line);
    }

    fn event(&mut self, event: &Event) {
        self.print_detail(event_text(event));
    }

    fn inferred(&mut self, action: &str, node: Option<NodeId>) {
        match node {
            Some(node) => self.print_detail(format_args!("{node} takes {action}")),
            None => self.print_detail(format_args!("the spec takes {action}")),
        }
    }

    fn before_stop(&mut self, _: &mut dyn System) {
        self.print("end");
    }
}

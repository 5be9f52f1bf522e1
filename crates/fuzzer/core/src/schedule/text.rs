//! The text format for schedules, with one choice per line:
//!
//! ```text
//! deliver n1->n2 3      deliver the next 3 messages from n1 to n2
//! exchange n1->n2 3     deliver all messages from n1 to n2, then all back, then all from n1 again
//! reorder n1->n2 2      move the message 2 places behind the head of the link to the head
//! drop n1->n2 1         drop the next message
//! duplicate n1->n2      append a copy of the next message
//! redeliver n1->n2 3    deliver a copy of the third most recent message that has left the link
//! timeout n1            fire the timer of n1
//! tick n1 4             advance the clock of n1 by 4 ticks
//! crash n1 lose         crash n1 and lose its unsynced writes
//! crash n1 keep         crash n1 and keep its unsynced writes
//! restart n1            restart n1 from its disk
//! partition {n1, n3}    separate n1 and n3 from the other nodes
//! heal                  end the partition, and the faults that last
//! call 7 n1 get key=a   let a client call the operation `get` on n1; 7 is the number of the call
//! call n1 write x3      call `write` three times
//! configure batch=4     start the nodes with this value of an option; only as the first choice
//! ```
//!
//! Calls and [faults](super::fault) use target-specific names: see [`TextFormat`].
//!
//! A missing count means 1, and a tick without a node means n1. The parser ignores blank lines,
//! extra spaces and comments, which start with `#`:
//!
//! ```
//! use modelfuzz_core::schedule::Schedule;
//!
//! let schedule: Schedule = "timeout n1  # starts an election\n\ndeliver n1->n2\ntick 2".parse()?;
//! assert_eq!(schedule.to_string(), "timeout n1\ndeliver n1->n2 1\ntick n1 2");
//! # Ok::<(), modelfuzz_core::schedule::text::TextError>(())
//! ```
//!
//! Operands are printed as stored. A three-node schedule may therefore contain `n14->n3`, which
//! [`LinkRef::resolve`] maps to an actual link. The text round-trips exactly, except for named
//! calls: see [`TextFormat::are_equivalent`].

use std::collections::BTreeSet;
use std::error::Error;
use std::fmt;
use std::str::FromStr;

use super::call_text::{parse_call, show_call, show_operands};
use super::fault::{Fault, FaultTable, Role};
use super::fault_text::{parse_fault, parse_operands, show_bytes};
use super::line::Line;
use super::{Choice, ChoiceKind, Configuration, LinkRef, NodeRef, Schedule, Unsynced};
use crate::node::{MAX_NODES, NodeId, NodeSet};
use crate::operation::Operations;
use crate::{Options, Profile, Target, TargetError, TargetOption};

/// The text format for a particular target, including its operation and fault names.
///
/// `Display` and `FromStr` use the default format, in which calls and faults are purely numeric.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TextFormat {
    /// The operations that calls refer to.
    pub operations: Operations,
    /// The faults.
    pub faults: FaultTable,
    /// The options that a schedule can choose.
    pub varying: Vec<TargetOption>,
}

impl TextFormat {
    /// Creates the format for a target's operations and faults.
    pub fn new(target: &dyn Target, profile: &Profile) -> TextFormat {
        let description = target.description();
        TextFormat {
            operations: profile.operations.clone(),
            faults: description.faults,
            varying: profile.varying_options(&description),
        }
    }

    /// Creates the format from the target's profile for these options.
    ///
    /// # Errors
    ///
    /// Fails if [`Target::profile`] does.
    pub fn of(target: &dyn Target, options: &Options) -> Result<TextFormat, TargetError> {
        Ok(TextFormat::new(target, &target.profile(options)?))
    }

    /// Formats a choice as a line that [`TextFormat::parse`] accepts.
    pub fn show(&self, choice: Choice) -> String {
        let text = match choice {
            Choice::Call { node, call } => return show_call(node, call, &self.operations),
            Choice::Configure(configuration) => {
                format!("configure{}", configuration.values_text(&self.varying))
            }
            Choice::Fault(_) => self.faults.show(choice),
            _ => return choice.to_string(),
        };

        // Adapters choose these names. Numbers replace one that is repeated or is not a single word.
        if !text.contains(['\n', '#']) && parse_choice(&mut Line::new(1, &text), self) == Ok(choice)
        {
            text
        } else {
            choice.to_string()
        }
    }

    /// Formats a schedule, one choice per line.
    pub fn show_schedule(&self, schedule: &Schedule) -> String {
        Vec::from_iter(schedule.0.iter().map(|choice| self.show(*choice))).join("\n")
    }

    /// Returns whether two schedules have the same text, and therefore the same effect.
    ///
    /// Use this instead of `==` if only one of them was read from text. A call has many encodings,
    /// because indices wrap around, spare bytes are ignored, and a grammar can be ambiguous.
    pub fn are_equivalent(&self, one: &Schedule, other: &Schedule) -> bool {
        one == other || self.show_schedule(one) == self.show_schedule(other)
    }

    /// Returns the names of the faults and operations in `choices`, such as `partition` and `put`.
    ///
    /// Every kind of crash is called `crash`, because the minimiser may substitute one for another.
    pub fn faults_and_operations(&self, choices: &[Choice]) -> BTreeSet<String> {
        let names = choices.iter().filter_map(|choice| self.name(*choice));
        names.map(str::to_owned).collect()
    }

    /// Returns the name of a fault or an operation, and `None` for other choices.
    pub fn name(&self, choice: Choice) -> Option<&str> {
        match choice {
            Choice::Call { call, .. } => {
                Some(&self.operations[self.operations.position_of(call)?].name)
            }
            Choice::Fault(fault) => {
                let row = self.faults.row_of(fault)?;
                match row.role {
                    Role::Additional | Role::Restart { .. } => Some(row.word),
                    Role::Crash { .. } => Some(ChoiceKind::Crash.word()),
                    Role::WaitForLine | Role::Harmless => None,
                }
            }
            Choice::Reorder { .. }
            | Choice::Drop { .. }
            | Choice::Duplicate { .. }
            | Choice::Redeliver { .. }
            | Choice::Crash { .. }
            | Choice::Partition { .. } => Some(choice.kind().word()),
            Choice::Deliver { .. }
            | Choice::Exchange { .. }
            | Choice::Timeout { .. }
            | Choice::Tick { .. }
            | Choice::Restart { .. }
            | Choice::Heal
            | Choice::Configure(_) => None,
        }
    }

    /// Parses a schedule.
    ///
    /// # Errors
    ///
    /// Fails if a line is not a choice.
    pub fn parse(&self, text: &str) -> Result<Schedule, TextError> {
        let mut choices = Vec::new();
        for (index, line) in text.lines().enumerate() {
            let mut line = Line::new(index + 1, line);
            if !line.peek().text.is_empty() {
                choices.push(parse_choice(&mut line, self)?);
            }
        }
        Ok(Schedule(choices))
    }
}

impl From<Operations> for TextFormat {
    fn from(operations: Operations) -> TextFormat {
        TextFormat {
            operations,
            ..TextFormat::default()
        }
    }
}

impl From<FaultTable> for TextFormat {
    fn from(faults: FaultTable) -> TextFormat {
        TextFormat {
            faults,
            ..TextFormat::default()
        }
    }
}

/// A syntax error in a text schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TextError {
    /// The line, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1.
    pub column: usize,
    /// What the parser expected.
    pub expected: String,
    /// What it found instead.
    pub found: String,
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TextError {
            line,
            column,
            expected,
            found,
        } = self;
        write!(
            f,
            "line {line}, column {column}: expected {expected}, found {found}"
        )
    }
}

impl Error for TextError {}

impl fmt::Display for NodeRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        NodeId(self.0).fmt(f)
    }
}

impl fmt::Display for LinkRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}->{}", self.from, self.to)
    }
}

impl fmt::Display for Unsynced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Unsynced::Lost => "lose",
            Unsynced::Kept => "keep",
        })
    }
}

/// The keyword of [`Choice::Redeliver`], which has no kind of its own.
const REDELIVER: &str = "redeliver";

/// The same for [`Choice::Exchange`].
const EXCHANGE: &str = "exchange";

/// Prints the operands of calls and faults as numbers. [`TextFormat::show`] prints their names.
impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Choice::Redeliver { .. } => REDELIVER,
            Choice::Exchange { .. } => EXCHANGE,
            _ => self.kind().word(),
        })?;
        match self {
            Choice::Deliver { link, count }
            | Choice::Exchange { link, turns: count }
            | Choice::Reorder { link, depth: count }
            | Choice::Drop { link, count }
            | Choice::Redeliver { link, age: count } => {
                write!(f, " {link} {count}")
            }
            Choice::Duplicate { link } => write!(f, " {link}"),
            Choice::Tick { count: 0, .. } => write!(f, " 0"),
            Choice::Tick { node, count } => {
                write!(f, " {node} {count}")
            }
            Choice::Timeout { node } | Choice::Restart { node } => {
                write!(f, " {node}")
            }
            Choice::Crash { node, unsynced } => write!(f, " {node} {unsynced}"),
            Choice::Partition { side } => write!(f, " {side}"),
            Choice::Heal => Ok(()),
            Choice::Configure(configuration) => f.write_str(&configuration.values_text(&[])),
            Choice::Fault(Fault {
                kind,
                node,
                number,
                variant,
                bytes,
            }) => write!(f, " {kind} {node} {number} {variant}{}", show_bytes(bytes)),
            Choice::Call { node, call } => f.write_str(&show_operands(*node, *call)),
        }
    }
}

impl FromStr for Schedule {
    type Err = TextError;

    fn from_str(text: &str) -> Result<Schedule, TextError> {
        TextFormat::default().parse(text)
    }
}

impl FromStr for Choice {
    type Err = TextError;

    fn from_str(text: &str) -> Result<Choice, TextError> {
        parse_choice(&mut Line::new(1, text), &TextFormat::default())
    }
}

fn parse_choice(line: &mut Line<'_>, format: &TextFormat) -> Result<Choice, TextError> {
    let choice = if line.accept("fault") {
        Choice::Fault(parse_operands(line)?)
    } else if line.accept(REDELIVER) {
        Choice::Redeliver {
            link: parse_link(line)?,
            age: parse_number(line, "an age", Choice::MAX_AGE)?,
        }
    } else if line.accept(EXCHANGE) {
        Choice::Exchange {
            link: parse_link(line)?,
            turns: parse_number(line, "a number of turns", Choice::MAX_COUNT)?,
        }
    } else {
        parse_words(line, format)?
    };

    let token = line.next();
    if token.text.is_empty() {
        Ok(choice)
    } else {
        Err(line.error(token, "the end of the line"))
    }
}

fn parse_words(line: &mut Line<'_>, format: &TextFormat) -> Result<Choice, TextError> {
    Ok(match parse_kind(line, format.faults)? {
        ChoiceKind::Deliver => Choice::Deliver {
            link: parse_link(line)?,
            count: parse_count(line)?,
        },
        ChoiceKind::Reorder => Choice::Reorder {
            link: parse_link(line)?,
            depth: parse_count(line)?,
        },
        ChoiceKind::Drop => Choice::Drop {
            link: parse_link(line)?,
            count: parse_count(line)?,
        },
        ChoiceKind::Duplicate => Choice::Duplicate {
            link: parse_link(line)?,
        },
        ChoiceKind::Timeout => Choice::Timeout {
            node: parse_node(line)?,
        },
        // In a server cluster, a tick applies to every node.
        ChoiceKind::Tick if line.accept("0") => Choice::INSTANT,
        ChoiceKind::Tick if !line.peek().text.starts_with(char::is_alphabetic) => Choice::Tick {
            node: NodeRef(0),
            count: parse_count(line)?,
        },
        ChoiceKind::Tick => Choice::Tick {
            node: parse_node(line)?,
            count: parse_count(line)?,
        },
        ChoiceKind::Crash => Choice::Crash {
            node: parse_node(line)?,
            unsynced: parse_unsynced(line)?,
        },
        ChoiceKind::Restart => Choice::Restart {
            node: parse_node(line)?,
        },
        ChoiceKind::Partition => Choice::Partition {
            side: parse_side(line)?,
        },
        ChoiceKind::Heal => Choice::Heal,
        ChoiceKind::Configure => Choice::Configure(Configuration::parse(line, &format.varying)?),
        ChoiceKind::Call => parse_call(line, &format.operations)?,
        ChoiceKind::Fault(kind) => Choice::Fault(parse_fault(line, format.faults, kind)?),
    })
}

fn parse_kind(line: &mut Line<'_>, faults: FaultTable) -> Result<ChoiceKind, TextError> {
    let token = line.next_with_hyphens();
    if token.text == ChoiceKind::Configure.word() {
        return Ok(ChoiceKind::Configure);
    }
    if let Some(kind) = faults.kind(token.text) {
        return Ok(kind);
    }

    let words = Vec::from_iter(faults.all_kinds().map(|kind| faults.word(kind)));
    Err(line.error(token, format!("one of {}", words.join(", "))))
}

/// Parses one of the first `nodes` nodes and returns its zero-based index.
fn parse_node_number(line: &mut Line<'_>, nodes: u16) -> Result<u8, TextError> {
    let token = line.next();
    match token.text.parse() {
        Ok(NodeId(number)) if u16::from(number) < nodes => Ok(number),
        _ => Err(line.error(token, format!("a node from n1 to n{nodes}"))),
    }
}

pub(super) fn parse_node(line: &mut Line<'_>) -> Result<NodeRef, TextError> {
    parse_node_number(line, 256).map(NodeRef)
}

fn parse_link(line: &mut Line<'_>) -> Result<LinkRef, TextError> {
    let from = parse_node(line)?.0;
    line.expect("->")?;
    let to = parse_node(line)?.0;
    Ok(LinkRef::between(NodeId(from), NodeId(to)))
}

pub(super) fn parse_count(line: &mut Line<'_>) -> Result<u8, TextError> {
    parse_number(line, "a count", Choice::MAX_COUNT)
}

/// Parses a number from 1 to `max`. A missing number means 1.
fn parse_number(line: &mut Line<'_>, name: &str, max: u8) -> Result<u8, TextError> {
    let token = line.next();
    if token.text.is_empty() {
        return Ok(1);
    }

    match token.text.parse() {
        Ok(number) if (1..=max).contains(&number) => Ok(number),
        _ => Err(line.error(token, format!("{name} from 1 to {max}"))),
    }
}

fn parse_unsynced(line: &mut Line<'_>) -> Result<Unsynced, TextError> {
    let token = line.next();
    match token.text {
        "lose" => Ok(Unsynced::Lost),
        "keep" => Ok(Unsynced::Kept),
        _ => Err(line.error(token, "`lose` or `keep`")),
    }
}

fn parse_side(line: &mut Line<'_>) -> Result<NodeSet, TextError> {
    line.expect("{")?;
    if line.accept("}") {
        return Ok(NodeSet::default());
    }

    let mut nodes = Vec::new();
    loop {
        nodes.push(NodeId(parse_node_number(line, MAX_NODES.into())?));
        let token = line.next();
        match token.text {
            "," => {}
            "}" => return Ok(NodeSet::from_iter(nodes)),
            _ => return Err(line.error(token, "`,` or `}`")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_fault_of_each_role_has_a_name_and_an_ordinary_restart_has_none() {
        let format = TextFormat::from(crate::schedule::fault::EXAMPLES);
        let text = "block n1 reads\nstop-at n1 1 process\nreinstall n1\nrestart n2";

        let names = format.faults_and_operations(&format.parse(text).unwrap().0);

        assert_eq!(Vec::from_iter(names), ["block", "crash", "reinstall"]);
    }

    #[test]
    fn errors_give_the_location_and_what_was_expected() {
        let kinds = "deliver, reorder, drop, duplicate, timeout, tick, crash, \
                     restart, partition, heal, call";
        let unknown = format!("1, column 1: expected one of {kinds}, found `delivr`");
        let cases = [
            ("delivr n1->n2", unknown.as_str()),
            (
                "deliver",
                "1, column 8: expected a node from n1 to n256, found the end of the line",
            ),
            (
                "deliver n257->n2",
                "1, column 9: expected a node from n1 to n256, found `n257`",
            ),
            ("deliver n1=>n2", "1, column 11: expected `->`, found `=`"),
            (
                "heal\n\n deliver n1->x",
                "3, column 14: expected a node from n1 to n256, found `x`",
            ),
            (
                "deliver n1->n2 9",
                "1, column 16: expected a count from 1 to 8, found `9`",
            ),
            (
                "tick n1 0 # none",
                "1, column 9: expected a count from 1 to 8, found `0`",
            ),
            (
                "tick n10 1 2",
                "1, column 12: expected the end of the line, found `2`",
            ),
            (
                "timeout n0",
                "1, column 9: expected a node from n1 to n256, found `n0`",
            ),
            (
                "timeout n257",
                "1, column 9: expected a node from n1 to n256, found `n257`",
            ),
            (
                "crash n1",
                "1, column 9: expected `lose` or `keep`, found the end of the line",
            ),
            (
                "crash n1 all",
                "1, column 10: expected `lose` or `keep`, found `all`",
            ),
            ("partition n1", "1, column 11: expected `{`, found `n1`"),
            (
                "partition {n57}",
                "1, column 12: expected a node from n1 to n56, found `n57`",
            ),
            (
                "partition {n1 n2}",
                "1, column 15: expected `,` or `}`, found `n2`",
            ),
            (
                "partition {n1,}",
                "1, column 15: expected a node from n1 to n56, found `}`",
            ),
            (
                "partition {n1",
                "1, column 14: expected `,` or `}`, found the end of the line",
            ),
            (
                "heal é",
                "1, column 6: expected the end of the line, found `é`",
            ),
        ];

        for (text, expected) in cases {
            let message = text.parse::<Schedule>().unwrap_err().to_string();
            assert_eq!(message, format!("line {expected}"), "{text}");
        }

        let message = "é\u{301}→".parse::<Schedule>().unwrap_err().to_string();
        assert!(message.ends_with("found `é`"), "{message}");
    }

    #[test]
    fn comments_blank_lines_spaces_and_missing_counts_are_allowed() {
        let text =
            "# a comment\n\n  deliver n1 -> n2   # another\r\npartition{ n1,n3 }\n\tcrash n2 keep";
        let schedule: Schedule = text.parse().unwrap();
        assert_eq!(
            schedule.to_string(),
            "deliver n1->n2 1\npartition {n1, n3}\ncrash n2 keep"
        );
    }

    #[test]
    fn a_text_without_choices_is_an_empty_schedule() {
        assert_eq!("".parse::<Schedule>().unwrap(), Schedule(Vec::new()));
        assert_eq!(
            "# nothing\n".parse::<Schedule>().unwrap(),
            Schedule(Vec::new())
        );
        assert_eq!(Schedule(Vec::new()).to_string(), "");
    }

    #[test]
    fn every_choice_prints_and_parses_back() {
        for head in 0..=255 {
            for operand in 0..=255 {
                let choice = Choice::decode(crate::schedule::codec::example(head, operand));
                assert_eq!(choice.to_string().parse(), Ok(choice));
            }
        }
    }

    proptest! {
        #[test]
        fn schedules_print_and_parse_back(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
            let schedule = Schedule::from_bytes(&bytes, usize::MAX);
            prop_assert_eq!(schedule.to_string().parse(), Ok(schedule.clone()));
            prop_assert_eq!(format!("{schedule:#?}"), schedule.to_string());
        }

        #[test]
        fn any_text_parses_or_fails_with_a_line(
            text in "[a-z0-9{},> #\\-\\n]{0,40}|\\PC{0,20}",
        ) {
            if let Err(error) = text.parse::<Schedule>() {
                prop_assert!(error.line <= text.lines().count());
            }
        }

        #[test]
        fn any_line_that_parses_prints_and_parses_back(
            kind in 0..ChoiceKind::COMMON.len(),
            text in "[n0-9{},>lk+ #\\-]{0,20}",
        ) {
            let line = format!("{} {text}", ChoiceKind::COMMON[kind].word());
            if let Ok(choice) = line.parse::<Choice>() {
                prop_assert_eq!(choice.to_string().parse(), Ok(choice));
            }
        }
    }
}

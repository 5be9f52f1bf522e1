//! Prints and parses faults, using the keywords in their [`FaultTable`].
//!
//! ```text
//! stall n2 3 writes    the word, the node, the number and the variant
//! fault 0 n2 3 1       the same line without words: the operands of the choice
//! ```

use std::str::FromStr;

use super::fault::{Fault, FaultKind, FaultTable, Number, Role};
use super::line::Line;
use super::text::{TextError, parse_count, parse_node};
use super::{Choice, NodeRef};

impl FaultTable {
    /// Formats a choice, using this table's keywords if it is a valid fault.
    pub(crate) fn show(self, choice: Choice) -> String {
        let Choice::Fault(fault) = choice else {
            return choice.to_string();
        };
        let Some(row) = self.row_of(fault) else {
            return choice.to_string();
        };

        let mut text = row.word.to_owned();
        if row.role != Role::Harmless {
            text += &format!(" {}", fault.node);
        }
        match row.number {
            Number::None => {}
            Number::Count | Number::Position => text += &format!(" {}", fault.number),
            Number::SignedCount => text += &format!(" {:+}", fault.number),
            Number::Receiver => text += &format!("->{}", NodeRef(fault.number as u8)),
        }
        if let Some(variant) = row.variants.get(usize::from(fault.variant)) {
            text += &format!(" {variant}");
        }
        if row.has_bytes {
            text += &show_bytes(&fault.bytes);
        }
        text
    }
}

/// Formats bytes as a space and hexadecimal digits, without the zeros at the end.
pub(super) fn show_bytes(bytes: &[u8]) -> String {
    let Some(last) = bytes.iter().rposition(|byte| *byte != 0) else {
        return String::new();
    };
    let digits = bytes[..=last].iter().map(|byte| format!("{byte:02x}"));
    format!(" {}", String::from_iter(digits))
}

fn parse_bytes(line: &mut Line<'_>) -> Result<[u8; Fault::BYTES], TextError> {
    let token = line.next();
    let digits = format!("{:0<32}", token.text);
    let is_whole = token.text.len().is_multiple_of(2) && token.text.len() <= 2 * Fault::BYTES;

    match u128::from_str_radix(&digits, 16) {
        Ok(number) if is_whole && !digits.starts_with('+') => Ok(*number
            .to_be_bytes()
            .first_chunk()
            .expect("a fault has fewer bytes")),
        _ => Err(line.error(token, "up to ten bytes in hexadecimal, such as `01ff`")),
    }
}

/// Parses the rest of a line that starts with the keyword for fault `kind`.
pub(super) fn parse_fault(
    line: &mut Line<'_>,
    faults: FaultTable,
    kind: u8,
) -> Result<Fault, TextError> {
    let row = &faults.0[usize::from(kind)];
    let node = match row.role {
        Role::Harmless => NodeRef(0),
        _ => parse_node(line)?,
    };

    Ok(Fault {
        kind,
        node,
        number: parse_number(line, row)?,
        variant: parse_variant(line, row)?,
        bytes: if row.has_bytes {
            parse_bytes(line)?
        } else {
            [0; Fault::BYTES]
        },
    })
}

/// Parses the rest of a line that starts with `fault`.
pub(super) fn parse_operands(line: &mut Line<'_>) -> Result<Fault, TextError> {
    // The binary format uses the last index for another choice.
    let (token, expected) = (line.peek(), "a fault index from 0 to 254");
    let kind = parse_integer(line, expected)?;
    if kind == u8::MAX {
        return Err(line.error(token, expected));
    }

    Ok(Fault {
        kind,
        node: parse_node(line)?,
        number: parse_integer(line, "a number from -32768 to 32767")?,
        variant: parse_integer(line, "a variant index from 0 to 255")?,
        bytes: parse_bytes(line)?,
    })
}

fn parse_integer<T: FromStr>(line: &mut Line<'_>, expected: &str) -> Result<T, TextError> {
    let token = line.next_with_hyphens();
    token.text.parse().map_err(|_| line.error(token, expected))
}

fn parse_number(line: &mut Line<'_>, row: &FaultKind) -> Result<i16, TextError> {
    match row.number {
        Number::None => Ok(0),
        // The count may be omitted even if a variant follows.
        Number::Count if is_only_variant(line.clone(), row) => Ok(1),
        Number::Count => Ok(parse_count(line)?.into()),
        Number::SignedCount => {
            let token = line.next();
            let sign = match token.text {
                "+" => 1,
                "-" => -1,
                _ => return Err(line.error(token, "`+` or `-`")),
            };
            Ok(sign * i16::from(parse_count(line)?))
        }
        Number::Position => {
            let token = line.next();
            match token.text.parse() {
                Ok(position @ 1..) => Ok(position),
                _ => Err(line.error(token, format!("a number from 1 to {}", i16::MAX))),
            }
        }
        Number::Receiver => {
            line.expect("->")?;
            Ok(parse_node(line)?.0.into())
        }
    }
}

/// Returns whether the rest of a line is just a variant, whose name may look like a count.
fn is_only_variant(mut line: Line<'_>, row: &FaultKind) -> bool {
    row.variants.contains(&line.next_word().text) && line.peek().text.is_empty()
}

fn parse_variant(line: &mut Line<'_>, row: &FaultKind) -> Result<u8, TextError> {
    if row.variants.is_empty() {
        return Ok(0);
    }

    let token = line.next_word();
    match row.variants.iter().position(|word| *word == token.text) {
        Some(position) => Ok(position as u8),
        None => Err(line.error(token, format!("one of {}", row.variants.join(", ")))),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::schedule::fault::EXAMPLES;
    use crate::schedule::text::TextFormat;
    use crate::schedule::{Rng, Schedule};

    #[test]
    fn bytes_are_hexadecimal_without_the_last_zeros() {
        let format = TextFormat::from(FaultTable(
            const {
                &[FaultKind {
                    has_bytes: true,
                    ..FaultKind::new("lie")
                }]
            },
        ));
        let schedule = format.parse("lie n2 00Ff00").unwrap();
        assert_eq!(format.show(schedule.0[0]), "lie n2 00ff");
        assert_eq!(schedule.to_string().parse(), Ok(schedule.clone()));
        assert_eq!(Schedule::from_bytes(&schedule.to_bytes(), 1), schedule);

        for wrong in ["f", "0g", "+1", "0102030405060708090a0b"] {
            assert!(format.parse(&format!("lie n2 {wrong}")).is_err(), "{wrong}");
        }
    }

    #[test]
    fn faults_use_the_keywords_in_their_row() {
        for (text, shown) in [
            ("block n2 writes", "block n2 writes"),
            ("stop-at n2 machine", "stop-at n2 1 machine"),
            ("shift n1 +3", "shift n1 +3"),
            ("shift n1 -", "shift n1 -1"),
            ("flip n3 300", "flip n3 300"),
            ("hold n1 -> n3", "hold n1->n3"),
            ("reinstall n256", "reinstall n256"),
            ("fault 1 n2 3 0", "stop-at n2 3 process"),
            // These faults are invalid for the table.
            ("fault 1 n2 9 0", "fault 1 n2 9 0"),
            ("fault 1 n2 -3 0", "fault 1 n2 -3 0"),
            ("fault 0 n2 0 2", "fault 0 n2 0 2"),
            ("fault 6 n2 0 0", "fault 6 n2 0 0"),
        ] {
            let format = TextFormat::from(EXAMPLES);
            assert_eq!(format.show_schedule(&format.parse(text).unwrap()), shown);
        }
    }

    #[test]
    fn errors_say_what_the_row_expects() {
        for (text, expected) in [
            ("block n1", "column 9: expected one of reads, writes"),
            ("block n1 2 reads", "column 10: expected one of reads"),
            ("stop-at n1 9 process", "expected a count from 1 to 8"),
            ("shift n1 2", "column 10: expected `+` or `-`"),
            ("shift n1 -0", "column 11: expected a count from 1 to 8"),
            ("flip n1 0", "expected a number from 1 to 32767"),
            ("hold n1 n2", "expected `->`"),
            ("reinstall n1 1", "expected the end of the line"),
            ("blok n1", "call, block, stop-at, shift"),
        ] {
            let error = TextFormat::from(EXAMPLES).parse(text).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }

    fn format_of(row: FaultKind) -> TextFormat {
        FaultTable(vec![row].leak()).into()
    }

    #[test]
    fn a_variant_may_be_any_word() {
        let variants = &["slow", "slow-read", "slow_read", "disk.full", "1", "größe"];
        let format = format_of(FaultKind {
            number: Number::Count,
            variants,
            ..FaultKind::new("decide")
        });

        for variant in variants {
            let shown = format!("decide n1 1 {variant}");
            for text in [&shown, &format!("decide n1 {variant}")] {
                assert_eq!(format.show_schedule(&format.parse(text).unwrap()), shown);
            }
        }
    }

    /// Generates names that often repeat, clash with keywords or contain special characters.
    fn name() -> impl Strategy<Value = &'static str> {
        "[ab1_#= \n-]{0,3}|[a-z]{1,3}(-[a-z])?|crash|fault|\\PC{1,4}".prop_map(|name| &*name.leak())
    }

    proptest! {
        #[test]
        fn the_faults_of_any_table_print_and_parse_back(
            word in name(),
            variants in prop::collection::vec(name(), 0..5),
            seed: u64,
        ) {
            let variants = &*variants.leak();
            let mut rng = Rng::new(seed);

            for row in EXAMPLES.0 {
                let format = format_of(FaultKind { word, variants, ..*row });
                let schedule = Schedule(format.faults.draw(0, NodeRef(rng.byte()), &mut rng));

                let text = format.show_schedule(&schedule);
                prop_assert_eq!(format.parse(&text), Ok(schedule), "{}", text);
            }
        }

        #[test]
        fn faults_print_and_parse_back(
            kind in 0..7_u8,
            node: u8,
            number in prop_oneof![-9..10_i16, any::<i16>()],
            variant in 0..3_u8,
        ) {
            let fault = Fault { variant, ..Fault::new(kind, NodeRef(node), number) };
            let schedule = Schedule(vec![Choice::Fault(fault)]);

            let format = TextFormat::from(EXAMPLES);
            for text in [format.show_schedule(&schedule), schedule.to_string()] {
                prop_assert_eq!(&format.parse(&text).unwrap(), &schedule, "{}", text);
            }
        }

        #[test]
        fn drawn_faults_fit_the_table(kind in 0..6_u8, seed: u64) {
            let drawn = EXAMPLES.draw(kind, NodeRef(0), &mut Rng::new(seed));
            prop_assert!(EXAMPLES.role_of(drawn[0]).is_some(), "{}", drawn[0]);
        }
    }
}

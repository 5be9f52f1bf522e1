//! An execution's configuration: the cluster size and the values of the varying options that its schedule chooses.
//!
//! ```
//! use modelfuzz_core::TargetOption;
//! use modelfuzz_core::schedule::text::TextFormat;
//!
//! let format = TextFormat {
//!     varying: vec![
//!         TargetOption::varying("pre-vote", &["off", "on"], "ask before an election"),
//!         TargetOption::varying("batch", &["1", "4", "16"], "entries in a message"),
//!     ],
//!     ..TextFormat::default()
//! };
//! let schedule = format.parse("configure batch=16 pre-vote=off")?;
//! assert_eq!(format.show(schedule.0[0]), "configure batch=16");
//! # Ok::<(), modelfuzz_core::schedule::text::TextError>(())
//! ```

use super::line::Line;
use super::text::TextError;
use super::{Choice, Rng};
use crate::{Options, TargetOption};

/// The word that sets the cluster size in a `configure` choice.
const NODES: &str = "nodes";

/// What a schedule chooses before the nodes start. The default selects every option's first value.
///
/// The methods take a target's [varying](TargetOption::varying) options as `varying`, in declaration order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// A four-bit value index for each varying option.
    pub values: [u8; 7],
    /// The size of the cluster, which counts only if [the options list it](Options::size_for).
    pub nodes: Option<u8>,
}

impl Configuration {
    /// The maximum number of varying options per target.
    pub const MAX_OPTIONS: usize = 14;

    /// The maximum number of values per varying option.
    pub const MAX_VALUES: usize = 16;

    /// Returns a schedule's configuration, which only its first choice can set.
    pub fn of(choices: &[Choice]) -> Configuration {
        match choices.first() {
            Some(Choice::Configure(configuration)) => *configuration,
            _ => Configuration::default(),
        }
    }

    /// The percentages for [`Configuration::draw`] with which two thirds of the draws vary only a few options.
    /// Uniform draws would almost never produce a plain configuration, in which no option masks a bug.
    pub const FEW_OPTIONS: &[u8] = &[0, 25, 100];

    /// Draws values for the options that `options` does not pin. Returns `None` if all are pinned.
    ///
    /// One option always gets a random value. Each other option gets one with a probability that is drawn from
    /// `percents`, and otherwise keeps its first value.
    pub fn draw(
        varying: &[TargetOption],
        options: &Options,
        percents: &[u8],
        rng: &mut Rng,
    ) -> Option<Configuration> {
        let mut free = Vec::from_iter(0..varying.len());
        free.retain(|index| varying[*index].is_free(options));

        let always = *rng.pick(&free)?;
        let percent = *rng.pick(percents).expect("there are percentages");

        let mut configuration = Configuration::default();
        for index in free {
            if index == always || rng.percent(percent) {
                configuration.set(index, rng.below(varying[index].values.len()));
            }
        }
        Some(configuration)
    }

    /// Sets every option that `options` does not pin, and returns the part of the configuration
    /// that took effect.
    pub fn apply(self, varying: &[TargetOption], options: &mut Options) -> Configuration {
        let mut used = Configuration::default();
        for (index, option) in varying.iter().enumerate() {
            if option.is_free(options) {
                let position = self.get(index) % option.values.len();
                used.set(index, position);

                let value = option.values[position].to_owned();
                options.extra.insert(option.name.to_owned(), value);
            }
        }
        used
    }

    /// Makes a schedule start with this configuration, in place of any other.
    pub fn put_first(self, choices: &mut Vec<Choice>) {
        let replaced = usize::from(matches!(choices.first(), Some(Choice::Configure(_))));
        choices.splice(..replaced, [Choice::Configure(self)]);
    }

    /// Lists the configurations with the usual cluster size, or with an earlier value for one option.
    pub fn simpler(self) -> Vec<Configuration> {
        let usual_size = Configuration {
            nodes: None,
            ..self
        };
        let mut all = Vec::from_iter(self.nodes.map(|_| usual_size));

        for index in 0..Configuration::MAX_OPTIONS {
            for position in 0..self.get(index) {
                let mut other = self;
                other.set(index, position);
                all.push(other);
            }
        }
        all
    }

    /// Returns the position of the value for the option at this index. It may exceed the last value.
    pub fn get(self, index: usize) -> usize {
        usize::from(self.values[index / 2] >> (index % 2 * 4) & 15)
    }

    fn set(&mut self, index: usize, position: usize) {
        let (byte, shift) = (&mut self.values[index / 2], index % 2 * 4);
        *byte = *byte & !(15 << shift) | (position as u8) << shift;
    }

    /// Formats everything after `configure`. Unnamed values are printed as indices, as in `2=5`.
    pub(super) fn values_text(self, varying: &[TargetOption]) -> String {
        let mut text = (self.nodes).map_or_else(String::new, |nodes| format!(" {NODES}={nodes}"));
        for index in 0..Configuration::MAX_OPTIONS {
            let position = self.get(index);
            match varying.get(index) {
                _ if position == 0 => {}
                Some(option) if position < option.values.len() => {
                    text += &format!(" {}={}", option.name, option.values[position]);
                }
                _ => text += &format!(" {index}={position}"),
            }
        }
        text
    }

    /// Parses the words after `configure`.
    pub(super) fn parse(
        line: &mut Line<'_>,
        varying: &[TargetOption],
    ) -> Result<Configuration, TextError> {
        let mut configuration = Configuration::default();

        while !line.peek().text.is_empty() {
            let name = line.next_word();
            if name.text == NODES {
                line.expect("=")?;
                let size = line.next_word();
                let expected = |_| line.error(size, "a number of nodes".to_owned());
                configuration.nodes = Some(size.text.parse().map_err(expected)?);
                continue;
            }

            let named = varying.iter().position(|option| option.name == name.text);
            let index = named.or(number_below(name.text, Configuration::MAX_OPTIONS));
            let Some(index) = index else {
                let names = Vec::from_iter(varying.iter().map(|option| option.name));
                return Err(line.error(name, expected("a varying option", &names)));
            };
            line.expect("=")?;

            let value = line.next_word();
            let values = named.map_or(&[][..], |index| varying[index].values);
            let position = match named {
                Some(_) => values.iter().position(|known| *known == value.text),
                None => number_below(value.text, Configuration::MAX_VALUES),
            };
            let Some(position) = position else {
                return Err(line.error(value, expected("a value index", values)));
            };
            configuration.set(index, position);
        }
        Ok(configuration)
    }
}

fn number_below(text: &str, limit: usize) -> Option<usize> {
    text.parse().ok().filter(|number| *number < limit)
}

fn expected(otherwise: &str, words: &[&str]) -> String {
    if words.is_empty() {
        otherwise.to_owned()
    } else {
        format!("one of {}", words.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::schedule::text::TextFormat;

    const VARYING: [TargetOption; 2] = [
        TargetOption::varying("pre-vote", &["off", "on"], ""),
        TargetOption::varying("batch", &["1", "4", "no-limit"], ""),
    ];

    fn format() -> TextFormat {
        TextFormat {
            varying: VARYING.into(),
            ..TextFormat::default()
        }
    }

    #[test]
    fn a_simpler_configuration_drops_the_size_or_one_option() {
        let mut both = Configuration {
            nodes: Some(5),
            ..Configuration::default()
        };
        both.set(0, 1);

        let simpler = both.simpler().into_iter().map(|it| (it.nodes, it.get(0)));
        assert_eq!(Vec::from_iter(simpler), [(None, 1), (Some(5), 0)]);
    }

    /// Returns how many options differ from their first value in each of 1,000 draws.
    fn changed_options(varying: &[TargetOption]) -> Vec<usize> {
        let mut options = Options::default();
        options.extra.insert("pre-vote".into(), "any".into());

        let rng = &mut super::Rng::new(1);
        let draw = |_| {
            let configuration =
                Configuration::draw(varying, &options, Configuration::FEW_OPTIONS, rng).unwrap();
            let values = configuration.values_text(varying);
            values.matches('=').count()
        };
        (0..1000).map(draw).collect()
    }

    #[test]
    fn plain_and_exotic_configurations_are_both_common() {
        let changed = changed_options(&[VARYING[0]; 10]);
        assert!(changed.iter().filter(|count| **count == 0).count() > 150);
        assert!(changed.iter().filter(|count| **count >= 5).count() > 150);
    }

    #[test]
    fn a_single_option_is_drawn_uniformly() {
        let changed: usize = changed_options(&VARYING[..1]).iter().sum();
        assert!((450..550).contains(&changed), "{changed}");
    }

    #[test]
    fn a_value_from_the_command_line_wins() {
        let mut options = Options::default();
        options.extra.insert("pre-vote".into(), "off".into());
        options.extra.insert("batch".into(), "any".into());

        let schedule = format()
            .parse("configure pre-vote=on batch=no-limit")
            .unwrap();
        let used = Configuration::of(&schedule.0).apply(&VARYING, &mut options);

        assert_eq!(used.values_text(&VARYING), " batch=no-limit");
        assert_eq!(Vec::from_iter(options.extra.values()), ["no-limit", "off"]);
    }

    #[test]
    fn errors_list_the_options_and_their_values() {
        for (text, expected) in [
            ("configure size=1", "one of pre-vote, batch"),
            ("configure batch=2", "one of 1, 4, no-limit"),
            ("configure batch", "`=`"),
            ("configure nodes=five", "a number of nodes"),
        ] {
            assert_eq!(format().parse(text).unwrap_err().expected, expected);
        }
    }

    proptest! {
        #[test]
        fn any_value_prints_and_parses_back(value in "[a1#= \n-]{0,3}") {
            let values = vec!["a", value.leak()].leak();
            let format = TextFormat {
                varying: vec![TargetOption::varying("mode", values, "")],
                ..TextFormat::default()
            };

            let schedule = format.parse("configure 0=1").unwrap();
            prop_assert_eq!(format.parse(&format.show_schedule(&schedule)), Ok(schedule));
        }

        #[test]
        fn each_configuration_survives_both_formats(values: [u8; 7], nodes: Option<u8>) {
            let choice = Choice::Configure(Configuration { values, nodes });
            prop_assert_eq!(Choice::decode(choice.encode()), choice);
            prop_assert_eq!(choice.to_string().parse(), Ok(choice));
            prop_assert_eq!(format().parse(&format().show(choice)).unwrap().0, [choice]);
        }
    }
}

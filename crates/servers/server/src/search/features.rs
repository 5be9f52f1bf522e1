//! The features that only servers have: their log templates, and the kinds of their replies.

use modelfuzz_core::search::FeatureSource;
use modelfuzz_core::system::log_template;
use modelfuzz_core::trace::Event;
use modelfuzz_engine::features::Vocabulary;

use super::replies::Replies;

/// The number of log templates that always count. All of a server's lines form a single source.
const TEMPLATE_ALLOWANCE: usize = 2048;

/// The log templates and replies that a search has seen.
#[derive(Debug)]
pub(super) struct ServerFeatures {
    templates: Vocabulary,
    replies: Replies,
}

impl ServerFeatures {
    pub fn new() -> ServerFeatures {
        ServerFeatures {
            templates: Vocabulary::new(TEMPLATE_ALLOWANCE),
            replies: Replies::new(),
        }
    }
}

impl FeatureSource for ServerFeatures {
    fn event(&mut self, event: &Event, execution: u64, features: &mut Vec<u64>) {
        self.replies.observe(event, execution, features);
    }

    fn line(&mut self, line: &str, execution: u64) -> Option<u64> {
        let template = log_template(line);
        let counts = self.templates.admits(template, execution);
        counts.then_some(template)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a word of letters that differs for each number, like an ID in Base64.
    fn random_word(number: u64) -> String {
        let digits = number.to_string();
        let letters = digits.bytes().map(|digit| char::from(digit - b'0' + b'p'));
        letters.collect()
    }

    #[test]
    fn random_words_in_log_lines_stop_counting() {
        let mut features = ServerFeatures::new();

        let mut counts = Vec::new();
        for execution in 1..=3100 {
            let line = format!("request {} done", random_word(execution));
            counts.push(features.line(&line, execution).is_some());
        }

        assert_eq!(counts[..100], [true; 100]);
        assert_eq!(counts[3000..], [false; 100]);
    }
}

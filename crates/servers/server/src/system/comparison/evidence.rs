//! Says what a comparison without differences has shown.

use std::collections::BTreeMap;

use modelfuzz_core::obligation::Checked;
use modelfuzz_core::system::StableCheck;
use modelfuzz_tla::hash::{Map, stable64};

use super::Comparison;
use crate::system::{Servers, obligations};
use crate::workload::client::Answer;

/// The number of answers that a run remembers. A grammar can produce endlessly many reads.
const MAX_ANSWERS: usize = 100_000;

/// A hash of each node's first answer to each read in this run, or `None` for an error. A read whose
/// answer never changes shows no write.
///
/// This only affects the evidence, and never an execution.
#[derive(Debug, Default)]
pub(in crate::system) struct FirstAnswers(Map<u64, Option<u64>>);

impl FirstAnswers {
    /// `question` identifies the settings, the node and the read.
    fn has_changed(&mut self, question: &str, answer: &Answer) -> bool {
        let hash = match answer {
            Answer::Result(value) => Some(stable64(value.to_string().as_bytes())),
            _ => None,
        };

        let key = stable64(question.as_bytes());
        if self.0.len() < MAX_ANSWERS {
            self.0.entry(key).or_insert(hash);
        }
        self.0.get(&key).is_some_and(|first| *first != hash)
    }
}

impl Servers {
    pub(super) fn evidence(
        &mut self,
        check: StableCheck,
        comparison: &Comparison,
    ) -> Vec<(String, Checked)> {
        // A planted defect must not pass for the effect of a write.
        if self.control.is_some() {
            return Vec::new();
        }

        let settings = format!("{:?}", self.file.values.variables);
        let mut results = BTreeMap::new();
        let mut has_changed = false;

        for (index, node, answer) in &comparison.answers {
            let read = &comparison.reads[*index];
            if let Answer::Result(_) | Answer::Refused(_) = answer {
                results.insert(check.name().to_owned(), Checked::Held);
                results.insert(obligations::read(check, &read.name), Checked::Held);

                let question = format!("{settings} {node} {}", read.text);
                if self.first_answers.has_changed(&question, answer) {
                    has_changed = true;
                    results.insert(obligations::effect(&read.name), Checked::Held);
                }
            }

            // Equal errors may only mean that the request is invalid.
            let checked = match answer.error() {
                None => Checked::Held,
                Some(error) => {
                    Checked::Skipped(format!("{} had no result: {error}", read.text).into())
                }
            };

            // One rejected token outweighs the public reads that ignore it.
            if let Answer::Unauthenticated(_) = answer {
                results.insert(obligations::with_token(check), checked.clone());
            } else if read.has_token {
                results
                    .entry(obligations::with_token(check))
                    .or_insert(Checked::Held);
            }

            let name = obligations::read_on_node(check, &read.name, *node);
            if results.get(&name) != Some(&Checked::Held) {
                results.insert(name, checked);
            }
        }

        let skipped = Checked::Skipped("there were no two answers to compare".into());
        results.entry(check.name().to_owned()).or_insert(skipped);

        let shows_write = has_changed && self.cluster.clients.has_write;
        let checked = Checked::held_if(shows_write, "no write changed a compared answer");
        results.insert(obligations::read_after_write(check), checked);
        results.into_iter().collect()
    }
}

//! The optional features of Linux that the loader refuses: io_uring, and polling with Linux AIO.
//!
//! Most servers then use ordinary calls, so a refusal alone is no error.

use std::collections::BTreeSet;

/// The features for which the programs of a cluster have asked.
#[derive(Clone, Debug, Default)]
pub(crate) struct MissingFeatures(BTreeSet<String>);

impl MissingFeatures {
    /// Records a refusal. Returns whether it is the first refusal of this feature.
    pub(crate) fn add(&mut self, feature: String) -> bool {
        self.0.insert(feature)
    }

    /// Returns the end of the message about an error that a refusal may have caused.
    pub(crate) fn advice(&self) -> String {
        let mut text = String::new();
        for feature in &self.0 {
            text += &format!(
                "\nhelp: a program has asked for {feature}, which modelfuzz does not provide. If the \
                 program needs {feature}, this is a limit of modelfuzz, not a bug of the server. \
                 Then turn {feature} off in the settings of the program"
            );
        }
        text
    }
}

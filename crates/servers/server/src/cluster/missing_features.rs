//! The optional Linux features that the loader refuses, such as io_uring and Landlock.
//!
//! Most servers fall back to ordinary system calls, so a refusal is not an error in itself.

use std::collections::BTreeSet;

/// The unsupported features that the cluster's programs have requested.
#[derive(Clone, Debug, Default)]
pub(crate) struct MissingFeatures(BTreeSet<String>);

impl MissingFeatures {
    /// Records a refusal. Returns whether it is the first refusal of this feature.
    pub(crate) fn add(&mut self, feature: String) -> bool {
        self.0.insert(feature)
    }

    /// Returns the help text for an error that a refusal may have caused.
    pub(crate) fn advice(&self) -> String {
        let mut text = String::new();
        for feature in &self.0 {
            text += &format!(
                "\nhelp: a program requested {feature}, which modelfuzz does not support. If the \
                 program depends on {feature}, this is a modelfuzz limitation, not a bug in the \
                 server. Disable {feature} in the program's configuration"
            );
        }
        text
    }
}

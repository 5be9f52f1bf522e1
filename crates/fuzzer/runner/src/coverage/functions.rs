//! The part of the report that says which functions of the servers have run.

use modelfuzz_core::system::FunctionCoverage;
use modelfuzz_report::Document;
use serde::{Serialize, Serializer};
use serde_json::json;

use crate::CommandError;

/// The number of a package's functions that the table names. JSON has all of them.
const MAX_NAMES: usize = 40;

#[derive(Debug, Default)]
pub(crate) struct Functions(pub FunctionCoverage);

impl Functions {
    pub(super) fn add_to(&self, document: &mut Document) {
        let FunctionCoverage {
            packages, notes, ..
        } = &self.0;
        if packages.is_empty() && notes.is_empty() {
            return;
        }

        let mut rows = Vec::new();
        let (mut reached, mut total) = (0, 0);
        for package in packages {
            let count = package.reached.len() + package.missed.len();
            reached += package.reached.len();
            total += count;

            let mut names = package.missed[..package.missed.len().min(MAX_NAMES)].join(", ");
            if package.reached.is_empty() {
                "all".clone_into(&mut names);
            } else if package.missed.len() > MAX_NAMES {
                names += &format!(" and {} more", package.missed.len() - MAX_NAMES);
            }
            rows.push(vec![
                package.name.clone(),
                format!("{} of {count}", package.reached.len()),
                names,
            ]);
        }

        document.heading("Functions");
        document.line(format!(
            "{reached} of the servers' {total} functions ran. A function that was inlined into its \
             callers can appear not to have run. {}",
            notes.join(" ")
        ));
        document.table(&["package", "functions that ran", "never ran"], rows);
    }

    /// Returns the LCOV trace file.
    pub(super) fn lcov(&self) -> Result<&str, CommandError> {
        if self.0.lcov.is_empty() {
            let notes = self.0.notes.join(" ");
            return Err(CommandError::usage(format!(
                "there are no source lines for '--lcov'. {notes}"
            )));
        }
        Ok(&self.0.lcov)
    }
}

impl Serialize for Functions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.packages.iter().map(|package| {
            json!({ "package": package.name, "reached": package.reached, "missed": package.missed })
        }))
    }
}

//! The extra headers of HTTP and gRPC requests, such as a token from a login.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;

use crate::config::template::{Placeholder, Scope, Template};

/// Header values with placeholders, by name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Headers(BTreeMap<String, Template>);

impl Headers {
    /// Adds headers, and replaces those with the same names.
    pub(super) fn extend(&mut self, table: &BTreeMap<String, String>) {
        for (name, value) in table {
            self.0.retain(|known, _| !known.eq_ignore_ascii_case(name));
            self.0.insert(name.clone(), Template::parse(value));
        }
    }

    /// Fails if a value has a placeholder that is not `known`. Such a header would never be sent.
    pub(super) fn check_value(value: &str, known: &[&str]) -> Result<(), String> {
        for placeholder in Template::parse(value).placeholders() {
            placeholder.check(known).map_err(|error| {
                error
                    + "\nnote: headers can contain variables, values that the bootstrap saves, \
                         and rules with `result_of`"
            })?;

            if placeholder
                .node()
                .is_some_and(|name| name.parse::<NodeId>().is_err())
            {
                return Err(format!(
                    "invalid placeholder `{}`: expected a node such as `n1` after the dot",
                    placeholder.source
                ));
            }
        }
        Ok(())
    }

    fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.0.values().flat_map(Template::placeholders)
    }

    pub(super) fn uses(&self, name: &str) -> bool {
        self.placeholders()
            .any(|placeholder| placeholder.name == name)
    }

    pub(super) fn node_names(&self) -> impl Iterator<Item = &String> {
        self.placeholders().filter_map(Placeholder::node)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Fills in the headers, and omits those that need a value that no reply has had yet.
    pub(super) fn fill(&self, scope: &Scope<'_>) -> BTreeMap<String, String> {
        let mut filled = BTreeMap::new();
        for (name, template) in &self.0 {
            if let Ok(value) = template.fill(scope) {
                filled.insert(name.clone(), value);
            }
        }
        filled
    }
}

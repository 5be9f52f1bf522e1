//! Expands placeholders such as `{port}` in commands, environment variables and copied files.

use std::path::PathBuf;

use modelfuzz_core::node::NodeId;

use super::template::{Part, Placeholder, Scope, Template};
use super::{ClusterFile, here, parse_node};
use crate::workload::BUILT_IN;

impl ClusterFile {
    /// Fails if a string from the cluster file has a placeholder that `fill` cannot expand.
    pub(crate) fn check_placeholders(
        &self,
        text: &str,
        node: NodeId,
        nodes: u8,
    ) -> Result<(), String> {
        for placeholder in Template::parse(text).placeholders() {
            self.check_placeholder(placeholder, node, nodes)?;
        }
        Ok(())
    }

    fn check_placeholder(
        &self,
        placeholder: &Placeholder,
        node: NodeId,
        nodes: u8,
    ) -> Result<(), String> {
        placeholder.check(&BUILT_IN)?;

        let owner = match placeholder.node() {
            Some(name) => parse_node(name, nodes)?,
            None => node,
        };
        if placeholder.variable().is_none() {
            self.values.get(&placeholder.name, owner)?;
        }
        Ok(())
    }

    /// Expands a validated string. Paths are those that the server sees, which are the same for
    /// all users.
    pub(crate) fn fill(&self, text: &str, node: NodeId) -> String {
        self.fill_parts(&Template::parse(text).parts, node)
    }

    /// Expands a validated path for use on the host, where `{here}` is the real directory.
    pub(crate) fn fill_for_host(&self, text: &str, node: NodeId) -> String {
        let mut parts = Template::parse(text).parts;
        for part in &mut parts {
            match part.source() {
                "{here}" => *part = Part::Text(self.directory.display().to_string()),
                // The data directory exists only in the simulation.
                "{data_dir}" => *part = Part::Text(part.source().to_owned()),
                _ => {}
            }
        }
        self.fill_parts(&parts, node)
    }

    /// Returns the source of an entry in `server.files`.
    pub(super) fn host_path(&self, text: &str, node: NodeId) -> PathBuf {
        self.directory.join(self.fill_for_host(text, node))
    }

    /// Expands the contents of a copied file. Scripts and configuration files have their own uses
    /// for braces, so anything other than a variable or a node placeholder is left untouched, and so
    /// is a shell variable such as `${port}`.
    pub(super) fn fill_copy(&self, text: &str, node: NodeId, nodes: u8) -> Result<String, String> {
        let mut parts = Template::parse(text).parts;
        let mut follows_dollar = false;
        for part in &mut parts {
            let is_shell_variable =
                std::mem::replace(&mut follows_dollar, part.source().ends_with('$'));
            match part {
                Part::Placeholder(found) if is_shell_variable && found.owner.is_none() => {
                    *part = Part::Text(part.source().to_owned());
                }
                Part::Placeholder(found) if is_node_placeholder(found) => {
                    self.check_placeholder(found, node, nodes)?
                }
                Part::Placeholder(found) if self.is_variable(found) => {
                    self.check_placeholder(found, node, nodes)?
                }
                Part::Escaped(found) if is_node_placeholder(found) || self.is_variable(found) => {}
                _ => *part = Part::Text(part.source().to_owned()),
            }
        }
        Ok(self.fill_parts(&parts, node))
    }

    fn is_variable(&self, placeholder: &Placeholder) -> bool {
        let name = placeholder.variable();
        name.is_some_and(|name| self.values.variables.contains_key(name))
    }

    fn fill_parts(&self, parts: &[Part], node: NodeId) -> String {
        let scope = Scope {
            node,
            variables: &[],
            saved: &self.values,
        };

        let mut text = String::new();
        let mut parts = parts.iter();
        while let Some(part) = parts.next() {
            if part.source() == "{here}" {
                let rest = parts.next().expect("text follows every placeholder");
                text += &self.mounted_path(rest.source());
            } else {
                text += &part.fill(&scope).expect("the placeholders were validated");
            }
        }
        text
    }

    /// Lists the mount points that the `{here}` placeholders in a string refer to, each with its
    /// host directory.
    pub(crate) fn mounts_in(&self, text: &str) -> Vec<(String, String)> {
        let mut mounts = Vec::new();
        for pair in Template::parse(text).parts.windows(2) {
            if pair[0].source() == "{here}" {
                let (levels, _) = self.split_parents(pair[1].source());
                let directory = self.directory.ancestors().nth(levels);
                mounts.extend(directory.map(|it| (here(levels), it.display().to_string())));
            }
        }
        mounts
    }

    /// Translates the path after `{here}`. Each parent directory has a mount point of its own.
    pub(crate) fn mounted_path(&self, path: &str) -> String {
        let (levels, rest) = self.split_parents(path);
        here(levels) + rest
    }

    /// Counts the leading `/..` of a path, and returns the rest.
    fn split_parents<'a>(&self, mut path: &'a str) -> (usize, &'a str) {
        let mut levels = 0;
        while let Some(rest) = path.strip_prefix("/..")
            && levels + 1 < self.directory.ancestors().count()
        {
            path = rest;
            levels += 1;
        }
        (levels, path)
    }
}

fn is_node_placeholder(placeholder: &Placeholder) -> bool {
    let owner = placeholder.owner.as_ref();
    BUILT_IN.contains(&placeholder.name.as_str())
        && owner.is_none_or(|owner| owner.parse::<NodeId>().is_ok())
}

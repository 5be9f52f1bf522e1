//! Bootstraps a cluster for each combination of settings that schedules choose.

use modelfuzz_core::schedule::Configuration;

use super::Servers;
use super::start::{self, Start};

/// The number of bootstrapped clusters that are kept besides the current one. Each holds the memory
/// of several processes per node.
const MAX_KEPT: usize = 7;

/// The clusters of earlier executions. A cluster is identified by the values of its settings.
#[derive(Debug)]
pub(super) struct Configurations {
    /// The values in [`Servers::start`], unless that cluster is out of date.
    current: Option<String>,
    /// The other clusters, the least recently used first.
    kept: Vec<(String, Start)>,
}

impl Configurations {
    pub(super) fn new(values: String) -> Configurations {
        Configurations {
            current: Some(values),
            kept: Vec::new(),
        }
    }
}

impl Servers {
    /// Makes executions start from the cluster with these settings.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the servers do not start with them.
    pub(super) fn configure(&mut self, configuration: Configuration) -> Result<(), String> {
        let values = self.file.configure(configuration);
        if self.configurations.current.as_ref() == Some(&values) {
            return Ok(());
        }

        let kept = &mut self.configurations.kept;
        let start = match kept.iter().position(|(known, _)| *known == values) {
            Some(index) => kept.remove(index).1,
            None => self.bootstrap().map_err(|error| match &*values {
                "" => error,
                _ => format!("with the settings {values}: {error}"),
            })?,
        };

        let previous = std::mem::replace(&mut self.start, start);
        let Configurations { current, kept } = &mut self.configurations;
        kept.extend(current.replace(values).map(|values| (values, previous)));
        if kept.len() > MAX_KEPT {
            kept.remove(0);
        }
        Ok(())
    }

    /// Makes every configuration bootstrap its cluster again.
    pub(super) fn forget_configurations(&mut self) {
        (self.snapshot, self.reference) = (None, None);
        self.cluster.end_processes();
        self.configurations = Configurations {
            current: None,
            kept: Vec::new(),
        };
    }

    fn bootstrap(&self) -> Result<Start, String> {
        let nodes = self.cluster.size();
        let breakpoints = self.executables.breakpoints();

        let start = start::start(&self.file, nodes, &breakpoints, &self.setup_errors);
        self.setup_errors
            .check(start.as_ref().err().map(String::as_str))?;

        let mut start = start?;
        start.formed.output.forget();
        start.formed.reuse_copies();
        Ok(start)
    }
}

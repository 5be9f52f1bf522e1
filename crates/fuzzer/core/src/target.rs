//! Targets, which pair a system's adapter with its TLA+ spec.

use std::collections::BTreeMap;

use crate::oracle::Selection;
use crate::schedule::Configuration;
use crate::search::SearchPolicy;
use crate::system::System;
use crate::{Description, Profile, SpecFiles, TargetError};

/// The default for [`Options::max_choices`], and the length that is enough for three nodes.
const DEFAULT_CHOICES: usize = 1200;
const USUAL_CHOICES: usize = 480;

/// The options of an execution. Any release may add fields, so start from [`Options::default`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// The number of nodes.
    pub nodes: u8,
    /// The cluster sizes that a search tries. They count only while `nodes` is the first of them.
    #[doc(hidden)]
    pub sizes: Vec<u8>,
    /// The maximum number of choices to execute. The rest of a longer schedule is ignored.
    pub max_choices: usize,
    /// Whether the user has set `max_choices` to the number that is also its default.
    #[doc(hidden)]
    pub asks_for_default: bool,
    /// Whether to check executions against the spec.
    #[doc(hidden)]
    pub model: bool,
    /// The oracles that check executions.
    #[doc(hidden)]
    pub oracles: Selection,
    /// The maximum number of spec states that may match a trace. Exceeding it is reported as a
    /// failure.
    #[doc(hidden)]
    pub frontier: usize,
    /// An operator in the root module that overrides the configuration's `VIEW`.
    #[doc(hidden)]
    pub view: Option<String>,
    /// An operator in the root module that is checked beside the configuration's invariants.
    #[doc(hidden)]
    pub invariant: Option<String>,
    /// Whether views that differ only by a permutation of the nodes count as equal.
    #[doc(hidden)]
    pub symmetry: bool,
    /// Whether to evaluate the spec with both evaluators and compare the results.
    #[doc(hidden)]
    pub compare_evaluators: bool,
    /// The name of the injected bug to enable. Only tests set it.
    pub injected_bug: Option<String>,
    /// The value of each [`TargetOption`](crate::TargetOption), by name.
    #[doc(hidden)]
    pub extra: BTreeMap<String, String>,
}

impl Default for Options {
    /// Returns options for three nodes and up to 1,200 choices, with the default oracles.
    fn default() -> Options {
        Options {
            nodes: 3,
            sizes: Vec::new(),
            max_choices: DEFAULT_CHOICES,
            asks_for_default: false,
            model: true,
            oracles: Selection::default(),
            frontier: 1000,
            view: None,
            invariant: None,
            symmetry: false,
            compare_evaluators: false,
            injected_bug: None,
            extra: BTreeMap::new(),
        }
    }
}

impl Options {
    /// The value that leaves a [varying](crate::TargetOption::varying) option up to the schedule.
    pub const ANY: &'static str = "any";

    /// Sets the limit of choices that the user asks for.
    #[doc(hidden)]
    pub fn ask_for_choices(&mut self, limit: usize) {
        (self.max_choices, self.asks_for_default) = (limit, limit == DEFAULT_CHOICES);
    }

    /// Returns the limit of choices that the user or the target has asked for. Without one, the search picks the
    /// lengths by their cost.
    #[doc(hidden)]
    pub fn asked_choices(&self) -> Option<usize> {
        (self.asks_for_default || self.max_choices != DEFAULT_CHOICES).then_some(self.max_choices)
    }

    /// Returns the length of the schedules that are drawn without a search, which would find out what a length costs.
    #[doc(hidden)]
    pub fn usual_choices(&self) -> usize {
        self.asked_choices().unwrap_or(USUAL_CHOICES)
    }

    /// Lists the cluster sizes among which a schedule chooses. The first is for a schedule that chooses none.
    #[doc(hidden)]
    pub fn sizes(&self) -> &[u8] {
        if self.sizes.first() == Some(&self.nodes) {
            &self.sizes
        } else {
            std::slice::from_ref(&self.nodes)
        }
    }

    /// Returns the size of the cluster in which a schedule with this configuration runs.
    #[doc(hidden)]
    pub fn size_for(&self, configuration: Configuration) -> u8 {
        let chosen = configuration.nodes.filter(|it| self.sizes().contains(it));
        chosen.unwrap_or(self.nodes)
    }

    /// Returns the options for a cluster of one of the [sizes](Options::sizes).
    #[doc(hidden)]
    #[must_use]
    pub fn with_size(&self, nodes: u8) -> Options {
        let mut options = self.clone();
        if self.sizes().len() > 1 {
            options.nodes = nodes;
        }
        options
    }

    /// Returns whether an option is left up to the schedule. Nodes always see the chosen value, but
    /// the spec must cover all of them.
    pub fn is_any(&self, name: &str) -> bool {
        self.extra_or(name, "") == Options::ANY
    }

    /// Returns the value of a [`TargetOption`](crate::TargetOption), or `default` if it is not set.
    pub fn extra_or<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        self.extra.get(name).map_or(default, String::as_str)
    }

    /// Returns whether a [`TargetOption`](crate::TargetOption) is set to `on`.
    ///
    /// # Errors
    ///
    /// Fails if the option is set, but its value is neither `on` nor `off`.
    pub fn is_on(&self, name: &str) -> Result<bool, TargetError> {
        match self.extra_or(name, "off") {
            "on" => Ok(true),
            "off" => Ok(false),
            value => Err(TargetError::invalid_value(name, value, "on or off")),
        }
    }
}

/// A system together with its specs, as the engine sees it.
///
/// There is one implementation for each kind of system: `modelfuzz::Simulation`, servers and shared
/// libraries. Adapters use `Simulation`.
pub trait Target {
    /// Returns the target's name, which is also the name of its fuzz target.
    fn name(&self) -> &'static str;

    /// Returns the properties that are independent of the options.
    fn description(&self) -> Description {
        Description::default()
    }

    /// Returns the properties that depend on the options.
    ///
    /// # Errors
    ///
    /// Fails if an option or an operation declaration is invalid.
    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile::default())
    }

    /// Returns the spec for these options.
    ///
    /// # Errors
    ///
    /// Fails if there is no spec for these options, for example for this number of nodes.
    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError>;

    /// Starts a system that supports the profile's operations.
    ///
    /// # Errors
    ///
    /// Fails if there is no system for these options.
    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;

    /// Returns the schedulers, features and search settings for a profile, or `None` to use the
    /// engine's defaults.
    fn search_policy(&self, _: &Profile) -> Option<Box<dyn SearchPolicy>> {
        None
    }

    /// Returns the default options. To change them, override the description instead.
    fn defaults(&self) -> Options {
        let description = self.description();

        let mut options = description.defaults;
        for option in description.options {
            let default = option.default.to_owned();
            options.extra.insert(option.name.to_owned(), default);
        }
        options
    }
}

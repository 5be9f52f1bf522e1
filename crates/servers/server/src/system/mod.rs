//! The cluster as a system that executes choices.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Checked;
use modelfuzz_core::schedule::{Call, Choice, Configuration};
use modelfuzz_core::system::{
    Applied, Control, Controllable, FunctionCoverage, HealthyErrors, Movement, Patience,
    PendingLinks, Processes, Progress, StableCheck, Status, System, Time,
};
use modelfuzz_core::trace::{Trace, Value};
use modelfuzz_core::{CheckError, TargetError};

use crate::cluster::Cluster;
use crate::cluster::lost_data::Bootstrap;
use crate::cluster::setup_errors::{SetupErrors, describe_lost_control};
use crate::cluster::spinning::SpinCheck;
use crate::config::ClusterFile;
use crate::functions::Executables;
use crate::process::affinity::Affinity;
use crate::process::dependencies::Dependencies;
use crate::system::comparison::{Effects, FirstAnswers};
use crate::system::configurations::Configurations;
use crate::system::controls::EarlierDisks;
use crate::system::result_types::ResultTypes;
use crate::system::start::Start;
use crate::system::trial_requests::check_requests;
use crate::workload::Transport;

mod answers;
mod bootstrap;
mod choices;
mod comparison;
mod configurations;
mod controls;
mod fault_draws;
mod fault_table;
mod healthy_calls;
pub(crate) mod obligations;
mod result_types;
pub(crate) mod start;
mod start_order;
mod test_commands;
mod times;
mod trial_requests;

pub(crate) use comparison::COMPARED;
pub(crate) use fault_table::fault_table;

/// The minimum average number of runs per node before a snapshot is taken. A snapshot costs an
/// extra copy of every process, which is not worthwhile for a very short prefix.
const MIN_RUNS_PER_NODE: usize = 2;

/// Servers, as described by a cluster file.
///
/// All executions start from copies of a cluster that was formed once.
#[derive(Debug)]
pub(crate) struct Servers {
    file: ClusterFile,
    called_nodes: Vec<NodeId>,
    /// The cluster of the current execution.
    cluster: Cluster,
    /// A frozen execution. Each tail runs in copies of its processes.
    snapshot: Option<Cluster>,
    /// The copy that keeps running while the restart check restarts the cluster.
    reference: Option<Cluster>,
    first_answers: FirstAnswers,
    effects: Effects,
    control: Option<Control>,
    earlier_disks: Option<EarlierDisks>,
    start: Start,
    configurations: Configurations,
    /// The executables whose functions are traced.
    executables: Executables,
    healthy_results: BTreeMap<String, Vec<Value>>,
    doubtful_filters: BTreeMap<String, String>,
    setup_errors: SetupErrors,
    dependencies: Dependencies,
    affinity: Option<Affinity>,
    spin_check: SpinCheck,
}

impl Servers {
    /// Starts the servers and forms the cluster.
    ///
    /// # Errors
    ///
    /// Fails if a server does not start, does not respond, or makes an unsupported call.
    pub(crate) fn start(mut file: ClusterFile, nodes: u8) -> Result<Servers, String> {
        // A setup error is the likely cause of any other error, so it is reported first.
        let setup_errors = SetupErrors::default();
        let configurations = Configurations::new(file.configure(Configuration::default()));
        let start = start::start(&file, nodes, &[], &setup_errors);
        setup_errors.check(start.as_ref().err().map(String::as_str))?;
        let mut start = start?;

        let mut cluster = start.formed.copy().map_err(describe_lost_control)?;

        // Startup output may explain why no request succeeds, but not a later failure.
        start.formed.output.forget();
        let trial = check_requests(&file, &mut cluster);
        setup_errors.check(trial.as_ref().err().map(String::as_str))?;
        let trial = trial?;
        for warning in trial.warnings.into_iter().chain(file.unchecked_warning()) {
            warn_once(format!("warning: {warning}"));
        }

        start.formed.reuse_copies();
        Ok(Servers {
            called_nodes: file.called_nodes(nodes)?,
            file,
            cluster,
            snapshot: None,
            reference: None,
            control: None,
            earlier_disks: None,
            first_answers: FirstAnswers::default(),
            effects: Effects::default(),
            start,
            configurations,
            executables: Executables::default(),
            healthy_results: trial.results,
            doubtful_filters: trial.doubtful_filters,
            dependencies: Dependencies::new(&setup_errors.used_files),
            setup_errors,
            affinity: Affinity::current(),
            spin_check: SpinCheck::default(),
        })
    }
}

/// Prints a warning, unless it was printed before. `check-target` starts the cluster many times.
fn warn_once(warning: String) {
    static PRINTED: Mutex<Vec<String>> = Mutex::new(Vec::new());

    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    if !printed.contains(&warning) {
        // The pipe may have been closed.
        let _ = writeln!(io::stderr(), "{warning}");
        printed.push(warning);
    }
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        self.cluster.size()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.reset_to(Configuration::default(), trace);
    }

    fn reset_to(&mut self, configuration: Configuration, trace: &mut Trace) {
        self.snapshot = None;
        self.reference = None;
        self.cluster.end_processes();
        if let Err(error) = self.configure(configuration) {
            return self.setup_errors.add_error(error);
        }

        if let Some(affinity) = &mut self.affinity {
            // The lists include the retired copies, and new copies inherit the affinity.
            affinity.share_processor(self.start.restarts.pids().chain(self.start.formed.pids()));
        }

        let watches_messages = self.cluster.movements.is_some();
        match self.start.formed.copy() {
            Ok(cluster) => self.cluster = cluster,
            Err(error) => return self.setup_errors.add_lost_control(error),
        }
        self.watch_messages(watches_messages);
        self.plant_control();

        // The spec starts in its initial state, so it needs the events that formed the cluster.
        trace.extend(self.start.events.iter().cloned());

        self.cluster.send_start_requests(trace);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let Some(done) = self.act(choice.clamped(), trace) else {
            return Applied::Skipped;
        };

        self.cluster.serve_clients(trace);
        self.cluster.ask_status(trace);
        self.cluster.await_overdue_thread(trace);
        self.cluster.check_client_program();
        Applied::Done(done)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        Ok(self.cluster.check_running()?)
    }

    fn elapsed(&self) -> Duration {
        let nanoseconds = self.cluster.now() - self.start.formed.now();
        Duration::from_nanos(nanoseconds.cast_unsigned())
    }

    fn status(&self) -> Status {
        let cluster = &self.cluster;
        Status {
            down: cluster.ids().filter(|id| cluster.is_down(*id)).collect(),
            damaged: cluster.damaged_nodes(),
            refusing: cluster.refusing_nodes(),
            closed: self.closed_nodes(),
            new_nodes: cluster.new_nodes.clone(),
            partition: cluster.network.partition,
            time: Time::ClusterTicks(Duration::from_millis(self.file.time.per_tick.0.into())),
        }
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        let mut commands = self.file.tests.iter().flat_map(|tests| &tests.commands);
        let command = commands.find(|command| command.name == operation);
        self.gets_calls(node) && command.is_none_or(|it| it.is_selected(&self.file.values))
    }

    fn setup_error(&self) -> Option<String> {
        if let Err(error) = self.setup_errors.check(self.cluster.failure.as_deref()) {
            return Some(error);
        }

        // Crash reports are not events, so a crash explains any error in parsing the output.
        if self.cluster.failure.is_some() {
            return None;
        }
        let error = self.cluster.output.error.as_ref()?;
        Some(format!(
            "an output line is not a valid event for the spec\n{error}"
        ))
    }

    fn digest(&mut self) -> Option<u64> {
        Some(self.cluster.hash)
    }

    fn save_snapshot(&mut self) -> bool {
        if self.cluster.runs < MIN_RUNS_PER_NODE * self.cluster.nodes.len() {
            return false;
        }

        match self.cluster.copy() {
            Ok(copy) => {
                self.snapshot = Some(copy);
                true
            }
            Err(error) => {
                self.setup_errors.add_lost_control(error);
                false
            }
        }
    }

    fn restore_snapshot(&mut self) {
        let cluster = self.snapshot.as_mut().expect("a snapshot was saved");
        self.reference = None;
        self.cluster.end_processes();

        match cluster.copy() {
            Ok(copy) => self.cluster = copy,
            Err(error) => self.setup_errors.add_lost_control(error),
        }
    }

    fn pending(&self, links: &mut PendingLinks) {
        let network = &self.cluster.network;
        for from in self.cluster.ids() {
            for to in self.cluster.ids() {
                if from != to && network.has_packets(from, to) {
                    links.push(from, to, network.numbers(from, to));
                }
            }
        }
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.watch_messages(on);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        match &mut self.cluster.movements {
            Some(movements) => std::mem::take(movements),
            None => Vec::new(),
        }
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        Some(self)
    }

    fn processes(&mut self) -> Option<&mut dyn Processes> {
        Some(self)
    }
}

impl Processes for Servers {
    fn take_output(&mut self) -> Vec<(NodeId, String)> {
        self.cluster.output.take_lines()
    }

    fn take_client_messages(&mut self) -> Vec<String> {
        let messages = self.cluster.clients.messages.as_mut();
        messages.map(std::mem::take).unwrap_or_default()
    }

    fn continue_check(
        &mut self,
        check: StableCheck,
        patience: Patience,
        serving: &[NodeId],
        trace: &mut Trace,
    ) -> Progress {
        match check {
            StableCheck::Replicas => self.continue_replica_check(patience, trace),
            StableCheck::Availability => self.continue_availability_check(patience, serving, trace),
            StableCheck::Test => self.continue_tests(patience, trace),
            StableCheck::Restart => self.continue_restart_check(patience, trace),
        }
    }

    fn check_at_end(&mut self) -> Vec<(String, Checked)> {
        let mut results = Vec::new();
        for name in &self.cluster.clients.succeeded {
            results.push((obligations::call(name), Checked::Held));
            if self.effects.shown.contains(name) {
                results.push((obligations::effect(name), Checked::Held));
            }
        }

        if self.file.plans.uses(Transport::Program) {
            match self.check_answers() {
                Ok(checked) => results.push((obligations::ANSWERS.to_owned(), checked)),
                Err(error) => self.setup_errors.add_lost_control(error),
            }
        }
        results
    }

    fn trace_functions(&mut self) -> Result<(), TargetError> {
        self.executables = Executables::read(&self.setup_errors.used_files, &self.file);
        self.forget_configurations();
        Ok(self.configure(Configuration::default())?)
    }

    fn function_coverage(&self) -> FunctionCoverage {
        self.executables.coverage(&self.setup_errors.used_files)
    }

    fn healthy_results(&self, operation: &str) -> Option<&[Value]> {
        self.healthy_results.get(operation).map(Vec::as_slice)
    }

    fn doubtful_filter(&self, operation: &str) -> Option<&str> {
        self.doubtful_filters.get(operation).map(String::as_str)
    }

    fn healthy_errors(&mut self, call: Call) -> HealthyErrors {
        self.errors_when_healthy(call).unwrap_or_else(|error| {
            // The setup error ends the execution before the result can count.
            self.setup_errors.add_lost_control(error);
            HealthyErrors::default()
        })
    }

    fn expected_error(&self, call: u64) -> Option<&str> {
        let errors = &self.cluster.clients.expected_errors;
        errors.get(&call).map(String::as_str)
    }

    fn may_have_new_roles(&self) -> bool {
        !self.unchecked_calls().is_empty() || self.has_exempt_node()
    }

    fn unchecked_calls(&self) -> Vec<String> {
        let plans = &self.file.plans.calls;
        let is_off = |name: &&str| plans.iter().any(|it| it.name == *name && it.check.is_off);
        let called = self.cluster.clients.called_operations();
        called.filter(is_off).map(str::to_owned).collect()
    }

    fn type_mismatch(&self, operation: &str, result: &Value) -> Option<String> {
        let mismatch = ResultTypes::of(self.healthy_results(operation)?).mismatch(result)?;
        Some(format!(
            "{mismatch}\n\
             help: if this reply is legitimate, convert it with `result`, or match it with \
             `indefinite_errors`"
        ))
    }

    fn tolerated_failures(&self) -> Vec<usize> {
        self.cluster.output.tolerated.iter().copied().collect()
    }

    fn start_output(&self) -> &[(NodeId, String)] {
        &self.start.output
    }

    fn report_spinning_thread(&mut self, has_failed: bool) {
        let check = &mut self.spin_check;
        if self.cluster.failure.is_some() || (check.has_warned && !has_failed) {
            return;
        }

        match check.describe(&mut self.cluster, &mut self.start.formed) {
            Ok(Some(text)) => {
                if !has_failed {
                    check.has_warned = true;
                    modelfuzz_core::warning::warn(&text);
                }
                self.cluster.notes.push(text);
            }
            Ok(None) => {}
            Err(error) => self.setup_errors.add_lost_control(error),
        }
    }

    fn violated_obligation(&self) -> Option<&str> {
        self.cluster.clients.violated.as_deref()
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = self.cluster.notes.clone();
        notes.extend(self.cluster.describe_names());
        for failure in &self.cluster.power_failures {
            notes.extend(failure.describe(Bootstrap {
                disk: self.start.restarts.disk(failure.node),
                time: self.start.formed.now(),
                settle_time: self.file.bootstrap.settle_time.nanoseconds(),
            }));
        }

        for id in self.cluster.ids() {
            if self.cluster.nodes[id.index()].has_refused {
                notes.push(format!(
                    "{id} refused to serve after its data was corrupted, which is not a failure"
                ));
            }
        }

        notes.extend(self.cluster.clients.describe_repetitions());

        // The crash report already quotes the output.
        if self.cluster.failure.is_none() {
            let output = &self.cluster.output;
            notes.extend(self.cluster.ids().filter_map(|id| output.last_warnings(id)));
        }
        notes
    }

    fn files_read_later(&self) -> Vec<std::path::PathBuf> {
        self.dependencies.files_read_later()
    }

    fn dependencies(&self) -> Vec<(String, String)> {
        self.dependencies.list(&self.file, self.nodes())
    }

    fn propose_settings(&mut self) -> Vec<String> {
        [times::propose(self), comparison::propose_tolerances(self)].concat()
    }

    fn dump(&mut self, directory: &Path) -> Result<Vec<Vec<String>>, TargetError> {
        // gdb would read the symbols of another program.
        self.setup_errors.used_files.look_for_changes();
        self.setup_errors.check(self.cluster.failure.as_deref())?;

        Ok(self.cluster.dump(directory)?)
    }
}

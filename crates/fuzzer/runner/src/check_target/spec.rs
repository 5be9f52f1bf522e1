//! Checks that a system matches its target description and its spec.

use modelfuzz_bridge::node_value;
use modelfuzz_conformance::Model;
use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::trace::SIMULATOR_EVENTS;
use modelfuzz_core::{Profile, Target};
use modelfuzz_engine::totals::{Reached, Totals};
use modelfuzz_pipeline::{Blocked, blocked_actions};
use modelfuzz_simulator::NODES;
use modelfuzz_spec::Spec;

use super::CheckResult;
use crate::coverage::Counts;
use crate::{Runner, Settings, json};

/// After this many ineffective choices of one kind, the kind is assumed to be unsupported.
const MIN_SKIPPED: u64 = 10;

/// Checks the system's choices, events and nodes against the target description and the spec.
pub(super) fn check_spec(
    target: &dyn Target,
    settings: &Settings,
    counts: &Counts,
    totals: &Totals,
    runner: &mut Runner<'_>,
) -> Vec<CheckResult> {
    let options = &settings.options;
    let profile = runner.execution().profile().clone();
    let description = target.description();
    let is_server = description.runtime == Runtime::Processes;
    let mut choices = check_choices(description.faults, &profile.not_drawn(), counts, is_server);

    let disabled = &profile.disabled;
    if !disabled.is_empty() {
        choices.notes.push(format!(
            "disabled, so bugs that need them cannot be found: {disabled}"
        ));
    }

    let mut results = vec![choices];

    // The user did not write this spec and cannot change it.
    if profile.has_generic_spec {
        return results;
    }

    let (nodes, blocked) = (runner.execution().nodes(), blocked_actions(runner, totals));
    if let Some(model) = runner.execution_mut().model_mut() {
        // Inferred steps come from the next-state relation, so the advice on events does not apply.
        let uncompared = totals.uncompared_variables();
        if uncompared.is_none() {
            results.push(check_events(&profile, model, counts));
        }
        results.push(check_variables(uncompared));
        results.push(check_actions(totals.reached(), &blocked));

        // A system that sets its own node count may have several roles. For example, the Sentinel
        // spec describes the sentinels but not the servers they monitor.
        let may_lack_nodes = nodes != options.nodes;
        results.push(check_constants(model.spec(), nodes, may_lack_nodes));
    }
    results
}

fn check_events(profile: &Profile, model: &mut Model, counts: &Counts) -> CheckResult {
    let mut events = CheckResult::new(
        "events",
        format!("{} event types occurred", counts.events.len()),
    );

    for event in counts.examples() {
        if let Err(why) = model.takes(event) {
            events.problems.push(format!("{event}\n{why}"));
        }
    }
    events
        .problems
        .extend(missing_conditions(model.spec(), counts));

    let ignored = profile.ignored_events.iter().copied();
    let unseen: Vec<&str> = ignored
        .filter(|name| !counts.events.contains_key(*name))
        .collect();
    if !unseen.is_empty() {
        events.notes.push(format!(
            "ignored by the model, but never occurred: {}",
            unseen.join(", ")
        ));
    }

    events
}

fn check_variables(uncompared: Option<&[String]>) -> CheckResult {
    let mut notes = Vec::new();
    let checked = match uncompared {
        None => "no node reports its state, so only event fields are checked",
        Some([]) => "every spec variable is compared with the system",
        Some(names) => {
            notes.push(format!("never compared: {}", names.join(", ")));
            "some spec variables are not reported"
        }
    };

    CheckResult {
        notes,
        ..CheckResult::new("variables", checked.to_owned())
    }
}

fn check_actions(reached: &Reached, blocked: &[Blocked]) -> CheckResult {
    let mut actions = CheckResult::new("actions", "every spec action occurred".to_owned());

    let never = reached.missing_actions();
    if !never.is_empty() {
        actions.checked = "some spec actions never occurred".to_owned();
        actions
            .notes
            .push(format!("never taken: {}", never.join(", ")));
    }

    json::update(|results| {
        results
            .blocked_actions
            .extend(blocked.iter().map(Into::into))
    });
    actions.notes.extend(blocked.iter().map(Blocked::to_string));
    actions.notes.extend(reached.matching_notes());
    actions
}

/// Describes conditions such as `m \in msgs` that the next-state relation imposes but an event's
/// action does not check.
///
/// The simulated cluster's own events are skipped, because they only refer to messages and nodes
/// that exist.
fn missing_conditions(spec: &Spec, counts: &Counts) -> Vec<String> {
    let mut problems = Vec::new();
    for unchecked in spec.unchecked_parameters() {
        let action = &*unchecked.action;
        if !counts.events.contains_key(action) || SIMULATOR_EVENTS.contains(&action) {
            continue;
        }

        let parameter = &unchecked.parameter;
        let words: Vec<&str> = spec
            .sources()
            .text(unchecked.set)
            .split_whitespace()
            .collect();
        let set = words.join(" ");
        // An action from another module may not be visible in the root module.
        let params = match spec.definition(action) {
            Some(definition) => definition.params.join(", "),
            None => "...".to_owned(),
        };

        problems.push(format!(
            "{action}({params}): the next-state relation requires {parameter} \\in {set}, but \
             {action} does not check this, so the model accepts every {parameter}\n\
             add {action}Event({params}) == {parameter} \\in {set} /\\ {action}({params}) to the \
             mapping module, and report the event {action}Event instead"
        ));
    }
    problems
}

/// Compares the choice kinds that a target declares unused with those that took effect.
fn check_choices(
    faults: FaultTable,
    unused: &[ChoiceKind],
    counts: &Counts,
    is_server: bool,
) -> CheckResult {
    let checked = format!(
        "{} kinds, of which the system does not use {}",
        faults.all_kinds().count(),
        unused.len()
    );
    let mut result = CheckResult::new("choices", checked);

    for kind in faults.all_kinds() {
        let (done, skipped) = counts.choices(kind);
        let word = faults.word(kind);

        if unused.contains(&kind) {
            // A cluster file declares nothing, and its restart check may use a fault that the search
            // does not.
            if done > 0 && !is_server {
                result.problems.push(format!(
                    "{word}: had an effect {done} times (for example, by triggering a disk \
                     sync), but is listed in `Simulation::unused`; to skip choices that have an \
                     effect, use `Simulation::disable`"
                ));
            }
        } else if done == 0 && (1..MIN_SKIPPED).contains(&skipped) {
            result.notes.push(format!(
                "{word}: rarely drawn, and had no effect; raise --runs"
            ));
        } else if done == 0 && skipped > 0 {
            let fact = format!("{word}: had no effect in any of {skipped} cases");

            // With a cluster file, there is no adapter to change.
            match advice_for_no_effect(kind).filter(|_| !is_server) {
                Some(advice) => result.problems.push(format!("{fact}; {advice}")),
                None => result.notes.push(fact),
            }
        } else if done == 0 {
            result
                .notes
                .push(format!("{word}: never drawn; raise --runs"));
        }
    }
    result
}

/// Returns advice for a choice kind that never takes effect, or `None` if that is normal.
fn advice_for_no_effect(kind: ChoiceKind) -> Option<&'static str> {
    match kind {
        // Nodes have clocks and timeouts only if their adapter asks for them.
        ChoiceKind::Tick | ChoiceKind::Timeout => None,
        // TCP never duplicates data, and it may be an async node's only transport.
        ChoiceKind::Duplicate => None,
        ChoiceKind::Call => Some(
            "declare a client operation that needs no earlier result, and let a node accept it; \
             if the system has no clients, add `ChoiceKind::Call` to `Simulation::unused`, or pass \
             --unused=call for a shared library",
        ),
        _ => Some(
            "if the system does not support it, add it to `Simulation::unused`, or to the \
             --unused option if the target has one",
        ),
    }
}

/// Compares the nodes in the configuration with the cluster's nodes.
///
/// Skipped if the spec identifies nodes differently, for example by number. The event check still
/// reports any node that the spec does not define.
fn check_constants(spec: &Spec, nodes: u8, may_lack_nodes: bool) -> CheckResult {
    let numbers = 1..=u16::from(*NODES.end()).max(u16::from(nodes));
    let defined: Vec<bool> = numbers
        .map(|number| node_value(usize::from(number) - 1, spec).is_ok())
        .collect();
    if !defined.contains(&true) {
        let checked =
            "the spec does not name its nodes n1, n2, ..., so the node count is not checked";
        return CheckResult::new("constants", checked.to_owned());
    }

    let checked = format!("compared the spec configuration with the cluster's {nodes} nodes");
    let mut result = CheckResult::new("constants", checked);

    for (number, in_spec) in (1..).zip(defined) {
        let in_cluster = number <= u16::from(nodes);
        if in_cluster && !in_spec && may_lack_nodes {
            result.notes.push(format!(
                "the cluster has a node n{number}, but the configuration does not"
            ));
        } else if in_cluster && !in_spec {
            result.problems.push(format!(
                "the cluster has a node n{number}, but the configuration does not: add n{number} \
                 to the set of nodes"
            ));
        } else if in_spec && !in_cluster {
            result.problems.push(format!(
                "the configuration has n{number}, but the cluster has {nodes} nodes, so the \
                 spec would use different quorums"
            ));
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::Choice;
    use modelfuzz_core::system::Applied;
    use modelfuzz_engine::observer::Observer;
    use modelfuzz_tla::loader::Memory;

    use super::*;

    fn spec(definitions: &str, config: &str) -> Spec {
        let module = format!("---- MODULE M ----\nEXTENDS Naturals\n{definitions}\n====");
        let files = [("M.tla", module.as_str()), ("M.cfg", config)];
        let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
        Spec::load(&Memory::new(files.to_vec()), "M.tla", "M.cfg").unwrap()
    }

    #[test]
    fn events_that_skip_a_condition_of_the_next_state_relation_are_problems() {
        let definitions = r"VARIABLES msgs, last
Init == msgs = {} /\ last = 0
Receive(i, m) == last' = m /\ UNCHANGED msgs
Next == \E i \in 1..3, m \in msgs : Receive(i, m)
ReceiveEvent(i, m) == m \in msgs /\ Receive(i, m)";
        let spec = spec(definitions, "INIT Init NEXT Next");
        let found = |event: &str| {
            let mut counts = Counts::default();
            counts.events.insert(event.to_owned(), 1);
            missing_conditions(&spec, &counts)
        };

        let expected = "Receive(i, m): the next-state relation requires m \\in msgs, but Receive \
                        does not check this, so the model accepts every m\n\
                        add ReceiveEvent(i, m) == m \\in msgs /\\ Receive(i, m) to the mapping \
                        module, and report the event ReceiveEvent instead";
        assert_eq!(found("Receive"), [expected]);
        assert_eq!(found("ReceiveEvent"), [] as [&str; 0]);
    }

    #[test]
    fn only_many_ineffective_choices_in_an_adapter_are_a_problem() {
        for (cases, is_server, problems) in [(10, false, 1), (9, false, 0), (10, true, 0)] {
            let mut counts = Counts::default();
            for _ in 0..cases {
                counts.choice(0, Choice::Heal, &Applied::Skipped);
            }

            let result = check_choices(FaultTable::default(), &[], &counts, is_server);
            assert_eq!(result.problems.len(), problems);
        }
    }

    #[test]
    fn specs_may_number_their_nodes() {
        let check = |definitions: &str| check_constants(&spec(definitions, ""), 3, false);
        let numbered = check("Node == 1..3");
        assert!(
            numbered.problems.is_empty()
                && numbered
                    .checked
                    .starts_with("the spec does not name its nodes n1")
        );
        assert!(check("n1 == 1\nn2 == 2\nn3 == 3").problems.is_empty());
        assert_eq!(check("n1 == 1\nn2 == 2").problems.len(), 1);
    }

    #[test]
    fn a_spec_may_describe_only_some_nodes_of_a_cluster_file() {
        let result = check_constants(&spec("n1 == 1\nn2 == 2", ""), 3, true);
        assert_eq!((result.problems.len(), result.notes.len()), (0, 1));
    }
}

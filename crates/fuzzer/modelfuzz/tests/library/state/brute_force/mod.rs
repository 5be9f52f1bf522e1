//! Compares state matching with an exhaustive search, on random specs and on code with random bugs.

mod checker;
mod code;
mod protocol;

use modelfuzz::{NodeId, Options, SpecFiles, Value};
use modelfuzz_conformance::Model;
use modelfuzz_core::state::{Exception, Matching, Message, StateReport, Trigger};
use modelfuzz_engine::failure::{Failure, KnownFailures};
use modelfuzz_mismatch::Mismatches;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::reports::{Outcome, call, follow, state, with};
use code::{Packet, Report};
use protocol::{KINDS, NODES, Protocol};

const CONFIG: &str = "INIT Init NEXT Next CONSTANTS n1 = n1 n2 = n2 n3 = n3";

/// Gives the reports to the matcher. The nodes' names are rotated by `offset`.
fn match_states(protocol: &Protocol, spec: &str, reports: &[Report], offset: usize) -> Outcome {
    let mut options = Options::default();
    options.nodes = NODES as u8;
    let faulty = (0..NODES).filter(|node| protocol.is_faulty(*node));
    let faulty = Vec::from_iter(faulty.map(|node| NodeId(((node + offset) % NODES) as u8)));
    let config = format!(
        "{CONFIG} Faulty = {{{}}}",
        String::from_iter(faulty.iter().map(NodeId::to_string))
    );
    let files = SpecFiles::new([("M.tla", spec)], "M.tla", ("M.cfg", &config));

    let mut exceptions = Vec::new();
    exceptions.extend(
        protocol
            .buffered
            .map(|kind| (Exception::Buffered, KINDS[kind].into())),
    );
    exceptions.extend(
        protocol
            .unsent
            .map(|kind| (Exception::Unsent, KINDS[kind].into())),
    );

    let rules = protocol
        .rules
        .iter()
        .zip(["R0", "R1", "R2", "R3", "R4", "R5", "R6", "R7"]);
    let requests = rules.filter(|(rule, _)| rule.is_request);

    let mut matching = Matching {
        request_actions: requests.map(|(_, name)| ("write", name)).collect(),
        message_variables: protocol.variables.to_vec(),
        faulty,
        exceptions,
        ..Matching::default()
    };
    matching.message_variables.dedup();
    let model = Model::load_with(
        &files,
        &[],
        &options,
        &Mismatches,
        &matching,
        KnownFailures::default(),
    );
    let mut model = model.unwrap_or_else(|error| panic!("{error}"));
    model.begin(&mut ()).expect("the initial state is valid");

    let start = Vec::from_iter((0..NODES).map(|node| Report {
        node: (node + NODES - offset) % NODES,
        ..Report::default()
    }));
    let all = start
        .iter()
        .chain(reports)
        .filter(|report| !protocol.is_faulty(report.node));
    follow(model, all.map(|report| translate(protocol, report, offset)))
}

fn translate(protocol: &Protocol, report: &Report, offset: usize) -> StateReport {
    let id = |node: usize| NodeId(((node + offset) % NODES) as u8);
    let message = |(kind, n): Packet, from, to| {
        let (from, to) = (id(from), id(to));
        let mut fields = vec![
            ("type", Value::str(KINDS[kind])),
            ("from", from.into()),
            ("n", n.into()),
        ];
        if protocol.network.has_receivers() {
            fields.push(("to", to.into()));
        }
        if protocol.is_indexed {
            fields.push(("round", (n % 2).into()));
        }
        Message {
            from,
            to,
            content: Value::record(fields),
        }
    };

    let mut result = state(id(report.node), "count", report.count);
    if !protocol.hides_mode {
        result = with(result, "mode", report.mode);
    }
    if report.is_call {
        result.trigger = call("write", &[]);
    }
    if let Some((packet, from)) = report.input {
        result.trigger = Trigger::Received(vec![message(packet, from, report.node)]);
    }
    for to in code::receivers(protocol.network, report.node) {
        result.sent.extend(
            report
                .sent
                .iter()
                .map(|packet| message(*packet, report.node, to)),
        );
    }
    result
}

#[derive(Debug, Default)]
struct Counts {
    passed: u64,
    failed: u64,
    undecided: u64,
    beyond_the_bound: u64,
    false_passes: u64,
    false_failures: u64,
}

/// Checks each pair of spec and code twice, with different orders of definitions, disjuncts and nodes.
fn compare(generate: fn(&mut StdRng) -> Protocol, seeds: &[u64]) {
    let mut counts = Counts::default();
    let mut wrong = Vec::new();

    for &seed in seeds {
        let mut rng = StdRng::seed_from_u64(seed);
        let protocol = generate(&mut rng);
        let mut mutant = protocol.clone();
        code::mutate(&mut mutant, &mut rng);

        let correct = code::run(&protocol, &mut rng);
        assert!(
            checker::conforms(&protocol, &correct),
            "seed {seed}: the reference blames correct code"
        );

        let reports = code::run(&mutant, &mut rng);
        let conforms = checker::conforms(&protocol, &reports);
        for _ in 0..2 {
            let spec = protocol.spec(&mut rng);
            let offset = rng.random_range(0..NODES);
            let outcome = match_states(&protocol, &spec, &reports, offset);

            // The reference has no bound on detours. A failure says so if it has reached the bound.
            let needs_more_detours = |failure: &Failure| {
                let spec = spec.replace("====", "InternalSteps == 12\n====");
                failure.reason.contains("InternalSteps sets this bound")
                    && match_states(&protocol, &spec, &reports, offset).is_ok()
            };

            let (count, is_wrong) = match &outcome {
                Ok(()) if conforms || checker::conforms_with_any_resends(&protocol, &reports) => {
                    (&mut counts.passed, false)
                }
                Ok(()) => (&mut counts.false_passes, true),
                Err(failure) if failure.is_undecided() => (&mut counts.undecided, false),
                Err(failure) if conforms && needs_more_detours(failure) => {
                    (&mut counts.beyond_the_bound, false)
                }
                Err(failure) if conforms || failure.signature.oracle != "conformance" => {
                    (&mut counts.false_failures, true)
                }
                Err(_) => (&mut counts.failed, false),
            };
            *count += 1;

            if is_wrong {
                let Protocol {
                    network,
                    hides_mode,
                    buffered,
                    unsent,
                    ..
                } = &protocol;
                let verdict = outcome.map_or_else(|it| it.to_string(), |()| "passed".to_owned());
                let reports = Vec::from_iter(reports.iter().map(|it| format!("{it:?}"))).join("\n");
                wrong.push(format!(
                    "seed {seed}: {network:?}, hides the mode: {hides_mode}, buffered: {buffered:?}, \
                     unsent: {unsent:?}\n{verdict}\n{spec}\n{reports}"
                ));
            }
        }
    }

    println!("{counts:?}");
    assert!(wrong.is_empty(), "{counts:?}\n{}", wrong.join("\n\n"));

    let total = 2 * seeds.len() as u64;
    assert!(
        counts.failed > total / 10 && counts.undecided < total / 10,
        "{counts:?}"
    );
}

#[test]
fn matching_agrees_with_brute_force() {
    // In these, a node needs a message that a greedy explanation has not left it.
    let held_messages = [1774, 2800, 3364, 3538, 5368, 6564, 6681, 7796];
    // Here, another node could take a step without an effect that uses the input.
    let foreign_handler = [11_519];

    // In these, it matters whether a node keeps a message to itself before or after it handles its input.
    let kept_before_input = [14_518, 25_413];

    let seeds = (0..20)
        .chain(held_messages)
        .chain(foreign_handler)
        .chain(kept_before_input);
    compare(Protocol::random, &Vec::from_iter(seeds));
}

#[test]
#[ignore = "daily"]
fn matching_agrees_with_brute_force_on_a_hundred_specs_of_each_kind() {
    for protocol in [
        Protocol::random,
        Protocol::byzantine,
        Protocol::with_clients,
    ] {
        compare(protocol, &Vec::from_iter(0..100));
    }
}

#[test]
#[ignore = "slow"]
fn matching_agrees_with_brute_force_on_many_specs() {
    compare(Protocol::random, &Vec::from_iter(10_000..12_000));
}

#[test]
fn matching_agrees_with_brute_force_about_faulty_nodes() {
    // In these, only the faulty node sends some kind of message.
    let unsent_kind = [10_101, 10_180, 10_339];
    compare(
        Protocol::byzantine,
        &Vec::from_iter((0..20).chain(unsent_kind)),
    );
}

#[test]
#[ignore = "slow"]
fn matching_agrees_with_brute_force_about_many_faulty_nodes() {
    compare(Protocol::byzantine, &Vec::from_iter(10_000..15_000));
}

#[test]
fn matching_agrees_with_brute_force_about_calls_and_resends() {
    // In these, a node handles a second copy that the spec lacks, and its sender could send a similar message.
    let used_up = [10_192, 10_666];
    compare(
        Protocol::with_clients,
        &Vec::from_iter((0..20).chain(used_up)),
    );
}

#[test]
#[ignore = "slow"]
fn matching_agrees_with_brute_force_about_many_calls_and_resends() {
    compare(Protocol::with_clients, &Vec::from_iter(10_000..13_000));
}

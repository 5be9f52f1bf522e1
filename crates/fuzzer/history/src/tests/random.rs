//! Compares the checker and the monitor with a brute-force search on random histories.
//!
//! The reference has its own models in Rust, and shares no code with the search or the evaluator.

use std::collections::BTreeMap;

use modelfuzz_core::observation::Observation;
use modelfuzz_core::schedule::Rng;
use modelfuzz_core::trace::FromValue;

use super::*;
use crate::monitor::Monitor;

const BAG: &str = r"EXTENDS FiniteSets, Naturals
VARIABLES bag, result
Init == bag \in {{}, {1}} /\ result = 0
Offer(value) == bag' = bag \cup {value} \/ UNCHANGED bag
Insert(value) == bag' = bag \cup {value}
Take == result' \in bag /\ bag' = bag \ {result'}
Size == result' = Cardinality(bag) /\ UNCHANGED bag
Small == Cardinality(bag) <= 2";

const FEED: &str = r"EXTENDS Naturals, Sequences, TLC
VARIABLES log, seen, result
Init == log = <<>> /\ seen = <<>> /\ result = 0
append(value) == log' = Append(log, value) /\ UNCHANGED seen
Subscribe(call) == result' = Len(log) /\ seen' = (call :> Len(log)) @@ seen /\ UNCHANGED log
SubscribeItem(call) ==
    /\ seen[call] < Len(log) /\ result' = log[seen[call] + 1]
    /\ seen' = [seen EXCEPT ![call] = @ + 1] /\ UNCHANGED log";

/// The state of any reference model.
#[derive(Clone, Default)]
struct Data {
    list: Vec<i64>,
    map: BTreeMap<i64, i64>,
}

/// Returns the possible states after a call or an item. A missing result means any result.
fn apply(data: &Data, call: &Call, is_item: bool) -> Vec<(Data, Option<Value>)> {
    let number = |name| i64::from_value(call.argument(name).unwrap()).unwrap();
    let (key, value, id) = (number("key"), number("value"), call.number as i64);
    let or_nil = |value: Option<i64>| value.map_or(Value::constant("Nil"), Value::Int);

    let mut next = data.clone();
    let result = match &*call.operation {
        "subscribe" if is_item => {
            let Some(item) = data.map.get(&id).and_then(|at| data.list.get(*at as usize)) else {
                return Vec::new();
            };
            next.map.insert(id, data.map[&id] + 1);
            Some(Value::Int(*item))
        }
        "subscribe" => {
            next.map.insert(id, data.list.len() as i64);
            Some(data.list.len().into())
        }
        "get" => Some(or_nil(data.map.get(&key).copied())),
        "put" | "cas" => {
            let is_put = call.operation == "put";
            let is_expected = data.map.get(&key) == Some(&number("expected"));
            if is_put || is_expected {
                next.map.insert(key, value);
            }
            (!is_put).then_some(is_expected.into())
        }
        "clear" => {
            next.map.clear();
            None
        }
        "enqueue" | "append" | "produce" => {
            next.list.push(value);
            (call.operation == "produce").then_some(data.list.len().into())
        }
        "dequeue" => Some(or_nil((!data.list.is_empty()).then(|| next.list.remove(0)))),
        "read" => Some(data.list.clone().into()),
        "size" => Some(data.list.len().into()),
        _ => return apply_to_bag(data, &call.operation, value),
    };
    vec![(next, result)]
}

fn apply_to_bag(data: &Data, operation: &str, value: i64) -> Vec<(Data, Option<Value>)> {
    let without = |element: i64| {
        let mut next = data.clone();
        next.list.retain(|other| *other != element);
        next
    };
    if operation == "take" {
        return data
            .list
            .iter()
            .map(|taken| (without(*taken), Some(Value::Int(*taken))))
            .collect();
    }

    let mut with = without(value);
    with.list.push(value);

    let mut states = Vec::new();
    if with.list.len() <= 2 {
        states.push((with, None));
    }
    if operation == "offer" {
        states.push((data.clone(), None));
    }
    states
}

/// Returns the time before which a call or its item takes effect. The call itself has position 0.
fn deadline(call: &Call, position: usize) -> Option<u64> {
    match (position, &call.outcome) {
        (0, Outcome::Success(_)) => call.returned,
        (0, _) => None,
        _ => Some(call.items[position - 1].time),
    }
}

/// Tries all orders. `done` has the number of steps that each call has taken.
fn has_order(api: &Api, calls: &[Call], data: &Data, done: &mut [usize]) -> bool {
    // Returns the earliest deadline among the remaining steps of a call.
    let due = |index: usize, done: &[usize]| {
        let positions = done[index]..=calls[index].items.len();
        positions
            .filter_map(|position| deadline(&calls[index], position))
            .min()
    };
    if (0..calls.len()).all(|index| due(index, done).is_none()) {
        return true;
    }

    for (index, call) in calls.iter().enumerate() {
        let position = done[index];
        let has_no_effect = matches!(call.outcome, Outcome::Failed(_)) && call.items.is_empty();
        let follows_all = api.consistency == Consistency::Linearizable
            || api.linearizable.contains(&*call.operation);
        let must_wait = (0..calls.len()).any(|other| {
            let is_own = calls[other].client == call.client;
            let is_earlier = due(other, done).is_some_and(|time| time < call.called);

            let rank = |call: &Call| {
                (
                    call.called,
                    call.returned.unwrap_or(call.called),
                    call.number,
                )
            };
            let has_just_returned = done[other] == 0
                && deadline(&calls[other], 0) == Some(call.called)
                && rank(&calls[other]) < rank(call);

            (is_earlier && (follows_all || is_own)) || (has_just_returned && is_own)
        });
        if position > call.items.len() || has_no_effect || must_wait {
            continue;
        }

        let seen = match (position, &call.outcome) {
            (0, Outcome::Success(result)) => Some(result),
            (0, _) => None,
            _ => Some(&call.items[position - 1].value),
        };
        for (next, result) in apply(data, call, position > 0) {
            done[index] += 1;
            let fits = seen.is_none() || result.is_none() || result.as_ref() == seen;
            let is_found = fits && has_order(api, calls, &next, done);
            done[index] -= 1;
            if is_found {
                return true;
            }
        }
    }
    false
}

/// A spec with its reference model.
struct Case {
    api: Api,
    operations: &'static [&'static str],
    /// The list of each initial state.
    initial: &'static [&'static [i64]],
}

impl Case {
    fn initial(&self) -> Vec<Data> {
        let data = |list: &&[i64]| Data {
            list: list.to_vec(),
            ..Data::default()
        };
        self.initial.iter().map(data).collect()
    }

    fn is_correct(&self, history: &History) -> bool {
        let mut done = vec![0; history.calls.len()];
        self.initial()
            .iter()
            .any(|data| has_order(&self.api, &history.calls, data, &mut done))
    }

    /// Generates the observations of a system that often returns to an older state.
    fn generate(&self, rng: &mut Rng) -> Vec<Observation> {
        let mut states = self.initial();
        let (mut history, mut observations) = (History::default(), Vec::new());
        let length = rng.within(6, 8);

        for time in 0..20 {
            let mut unfinished: Vec<&Call> = history.calls.iter().collect();
            unfinished
                .retain(|call| call.outcome == Outcome::Open || call.operation == "subscribe");

            let may_call = history.calls.len() < length;
            let observation = match rng.pick(&unfinished) {
                Some(call) if !may_call || rng.percent(75) => answer(call, &mut states, rng),
                _ if may_call => self.call(time, rng),
                _ => break,
            };
            history.observe(time, &observation);
            observations.push(observation);
        }
        observations
    }

    fn call(&self, number: u64, rng: &mut Rng) -> Observation {
        let mut arguments = Vec::new();
        for (name, highest) in [("key", 2), ("value", 3), ("expected", 3)] {
            arguments.push((name.into(), rng.within(1, highest).into()));
        }

        // For a spec without keys, each key would be a separate object.
        if !self.operations.contains(&"get") {
            arguments[0].1 = Value::Int(1);
        }

        Observation::Called {
            call: number,
            operation: (*rng.pick(self.operations).unwrap()).into(),
            node: None,
            client: Some(rng.below(2).into()),
            arguments,
        }
    }
}

/// Lets a call take effect, and returns an outcome or an item.
fn answer(call: &Call, states: &mut Vec<Data>, rng: &mut Rng) -> Observation {
    let is_item =
        call.operation == "subscribe" && (call.outcome != Outcome::Open || rng.percent(20));
    let index = if rng.percent(55) {
        rng.below(states.len())
    } else {
        states.len() - 1
    };

    // Some calls have a result without any effect.
    let mut result = None;
    if let Some((next, value)) = rng.pick(&apply(&states[index], call, is_item)) {
        result.clone_from(value);
        if rng.percent(80) {
            states.push(next.clone());
        }
    }

    let (call, error) = (call.number, String::new());
    match (result, rng.below(10)) {
        (Some(item), _) if is_item => Observation::Streamed { call, item },
        (None, 0) if is_item => Observation::Streamed {
            call,
            item: Value::Int(1),
        },
        (None, _) if is_item => Observation::Unknown { call, error },
        (_, 0) => Observation::Failed { call, error },
        (_, 1 | 2) => Observation::Unknown { call, error },
        (result, _) => Observation::Returned {
            call,
            result: result.unwrap_or(Value::Int(1)),
            client: None,
        },
    }
}

/// Makes many times equal. All calls get one key, because ties are broken for each key separately.
fn use_coarse_clock(history: &mut History) {
    for call in &mut history.calls {
        call.arguments[0].1 = Value::Int(1);
        call.called /= 3;
        call.returned = call.returned.map(|time| time / 3);
        for item in &mut call.items {
            item.time /= 3;
        }
    }
}

/// Compares the verdicts. Returns the number of correct histories.
fn compare(case: &Case, histories: usize, rng: &mut Rng) -> usize {
    let mut checker = Checker::new(&case.api).unwrap();
    let mut monitor = Monitor::new(Checker::new(&case.api).unwrap());
    let is_accepted = |verdict: Result<Verdict, ApiError>| {
        assert_ne!(verdict, Ok(Verdict::Unknown));
        verdict.unwrap() == Verdict::Accepted
    };

    let mut correct = 0;
    for _ in 0..histories {
        let mut history = History::default();
        let mut is_monitored = true;
        monitor.begin();

        for (time, observation) in (0..).zip(case.generate(rng)) {
            if let Some(index) = history.observe(time, &observation)
                && is_monitored
            {
                is_monitored = is_accepted(monitor.update(&history, index, &observation));

                // A new call cannot invalidate a history.
                let is_call = matches!(observation, Observation::Called { .. });
                assert_eq!(
                    is_monitored,
                    is_call || case.is_correct(&history),
                    "{history:#?}"
                );
            }
        }

        let is_correct = case.is_correct(&history);
        assert_eq!(
            is_accepted(checker.check(&history)),
            is_correct,
            "{history:#?}"
        );
        correct += usize::from(is_correct);

        use_coarse_clock(&mut history);
        assert_eq!(
            is_accepted(checker.check(&history)),
            case.is_correct(&history),
            "{history:#?}"
        );
    }
    correct
}

#[test]
fn verdicts_match_a_brute_force_search() {
    compare_all_cases(100, 3);
}

#[test]
#[ignore = "slow"]
fn many_verdicts_match_a_brute_force_search() {
    compare_all_cases(700, 10);
}

/// Checks this many histories for each of 5 specs under 3 consistency models. Correct and incorrect
/// histories must each make up `min_percent`.
fn compare_all_cases(histories: usize, min_percent: usize) {
    let case = |api, operations, initial| Case {
        api,
        operations,
        initial,
    };
    let store = own("EXTENDS KeyValue\nClear == store' = <<>>");
    let bag = configured(BAG, "INIT Init INVARIANT Small");
    let mut rng = Rng::new(37);

    for mut case in [
        case(
            store,
            &[
                "put", "put", "put", "get", "get", "get", "get", "cas", "clear",
            ],
            &[&[]],
        ),
        case(
            configured("EXTENDS Queue", "INIT Init CONSTANT RequiredActions = {}"),
            &["enqueue", "dequeue"],
            &[&[]],
        ),
        case(built_in("Log"), &["append", "produce", "read"], &[&[]]),
        case(bag, &["insert", "offer", "take", "size"], &[&[], &[1]]),
        case(own(FEED), &["append", "subscribe"], &[&[]]),
    ] {
        for (consistency, linearizable) in [
            (Consistency::Linearizable, None),
            (Consistency::Sequential, None),
            (Consistency::Sequential, Some(case.operations[0].to_owned())),
        ] {
            case.api.consistency = consistency;
            case.api.linearizable = linearizable.into_iter().collect();

            let percent = 100 * compare(&case, histories, &mut rng) / histories;
            assert!(
                (min_percent..=100 - min_percent).contains(&percent),
                "{percent} % of {:?}",
                case.operations
            );
        }
    }
}

//! Compares small clusters with their recorded behaviour on Linux. See `tests/clusters`.

use std::collections::BTreeMap;

use modelfuzz_loader::protocol::{SECOND, START};
use serde::Deserialize;

use crate::{Setup, output};

const SCENARIOS: &str = include_str!("../clusters/scenarios.toml");
const RECORDING: &str = include_str!("../clusters/linux.txt");

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Scenario {
    schedule: Vec<String>,
    n1: String,
    n2: String,
}

/// Returns observations such as `n2: 5.3 recv: ETIMEDOUT`, with n1's first.
fn simulate(scenario: &Scenario) -> Vec<String> {
    let setup = Setup::new();
    setup.write("node.py", include_str!("../clusters/node.py"));
    setup.write("n1.py", &scenario.n1);
    setup.write("n2.py", &scenario.n2);

    // The scenario begins just after the cluster has settled, so all output belongs to the schedule.
    let start = START / SECOND + 1;
    let cluster = format!(
        "nodes = 2
        server.command = ['python3', '-S', '{{here}}/node.py', '{{number}}', '127.0.1', '{start}', '{{here}}/{{node}}.py']
        server.environment.PATH = '/usr/bin:/bin'
        bootstrap.settle_time = '990ms'
        time.per_tick = '1s'
        time.per_timeout = '2s'"
    );
    setup.write("cluster.toml", cluster);

    // A real choice can only count to eight.
    let mut schedule = String::new();
    for choice in &scenario.schedule {
        let Some(count) = choice.strip_prefix("tick ") else {
            schedule += &format!("{choice}\n");
            continue;
        };
        let count: usize = count.parse().unwrap();
        for done in (0..count).step_by(8) {
            schedule += &format!("tick {}\n", (count - done).min(8));
        }
    }

    let mut lines = output(&mut *setup.start(), &schedule);
    lines.sort_by_key(|line| line.starts_with("n2"));
    lines
}

/// Allows for the delays of a busy machine, and for Linux's coarse timer wheel.
fn agree(simulated: &str, real: &str) -> bool {
    let [simulated, real] = [simulated, real].map(|line| Vec::from_iter(line.splitn(3, ' ')));

    let times_agree = match (simulated[1].parse::<f64>(), real[1].parse::<f64>()) {
        (Ok(simulated), Ok(real)) => (simulated - real).abs() <= 0.3 + 0.07 * real,
        _ => simulated[1] == real[1],
    };
    times_agree && simulated[0] == real[0] && simulated[2] == real[2]
}

#[test]
fn clusters_make_the_same_observations_as_on_linux() {
    let scenarios: BTreeMap<String, Scenario> = toml::from_str(SCENARIOS).unwrap();

    let mut differences = Vec::new();
    for (name, scenario) in &scenarios {
        let prefix = format!("{name} ");
        let real = Vec::from_iter(
            RECORDING
                .lines()
                .filter_map(|line| line.strip_prefix(&prefix)),
        );
        let simulated = simulate(scenario);

        let mut pairs = simulated.iter().zip(&real);
        let is_equal = simulated.len() == real.len() && pairs.all(|(one, other)| agree(one, other));
        if !is_equal || real.is_empty() {
            differences.push(format!(
                "{name}\n  simulated: {simulated:?}\n  on Linux:  {real:?}"
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

//! nats-server as a target: an unmodified server in Go, with its files and connections. README.md describes the adapter.

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::observation::{Entry, Observation, Observe};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::trace::{Event, Fields, Value};
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError, configuration};

/// The target `nats_server`.
#[derive(Clone, Copy, Debug, Default)]
pub struct NatsServer;

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// The configurations of the spec, by number of nodes.
const CONFIGURATIONS: [(u8, &str); 1] = [(3, include_str!("../Nodes3.cfg"))];

/// The options of this target, with their default values and help.
const OPTIONS: [(&str, &str, &str); 2] = [
    (
        "sync",
        "always",
        "when servers sync their files: always, or after an interval, which is the default of nats-server",
    ),
    (
        "log",
        "off",
        "report the log of the servers as events: on or off",
    ),
];

impl Target for NatsServer {
    fn name(&self) -> &'static str {
        "nats_server"
    }

    fn defaults(&self) -> Options {
        let extra = OPTIONS
            .iter()
            .map(|(name, value, _)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        // An execution takes longer than with a library.
        Options {
            choices: 120,
            extra,
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        const HELP: [(&str, &str); 2] =
            [(OPTIONS[0].0, OPTIONS[0].2), (OPTIONS[1].0, OPTIONS[1].2)];
        &HELP
    }

    fn schedule_may_set(&self, option: &str) -> bool {
        matches!(option, "sync" | "log")
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let config = configuration("nats_server", options.nodes, &CONFIGURATIONS)?;
        Ok(SpecFiles::new(
            [("Stream.tla", include_str!("../Stream.tla"))],
            "Stream.tla",
            ("Nodes3.cfg", config),
        ))
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["Crash", "DropMessage", "Log"]
    }

    /// The servers use TCP connections, and no client reads.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        vec![Kind::Duplicate, Kind::Reorder, Kind::Read]
    }

    fn observe(&self) -> Option<Observe> {
        Some(observe)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        configuration("nats_server", options.nodes, &CONFIGURATIONS)?;
        for (name, values) in [("sync", ["always", "interval"]), ("log", ["on", "off"])] {
            let value = options.extra.get(name).map_or(values[0], String::as_str);
            if !values.contains(&value) {
                let [one, other] = values;
                return Err(TargetError::invalid_value(
                    name,
                    value,
                    format!("{one} or {other}"),
                ));
            }
        }
        system(options)
    }
}

#[cfg(go)]
fn system(options: &Options) -> Result<Box<dyn System>, TargetError> {
    let program: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/node.wasm"));
    let cache = std::path::Path::new(env!("OUT_DIR"));
    // SAFETY: only this target writes to its `OUT_DIR`.
    let program = unsafe { modelfuzz_go::Program::load(program, cache) }?;
    let options_of_node: Vec<_> = options
        .extra
        .iter()
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    modelfuzz_go::cluster(&program, options.nodes, &options_of_node)
}

#[cfg(not(go))]
fn system(_: &Options) -> Result<Box<dyn System>, TargetError> {
    Err(TargetError::Other(format!(
        "this build does not contain nats_server: {}",
        env!("LEFT_OUT")
    )))
}

/// Translates events into observations.
fn observe(event: &Event, seen: &mut Vec<Observation>) {
    let of = Fields(&event.fields);
    let node = of.node("i");
    match event.name.as_ref() {
        "Publish" => seen.push(Observation::WriteAsked {
            value: of.number("v"),
        }),
        "Confirm" => seen.push(Observation::WriteDone {
            value: of.number("v"),
        }),
        "Store" => {
            let messages = of
                .items("messages")
                .iter()
                .map(Value::to_uint)
                .zip(of.number("first")..);
            let stored = |(value, index)| Observation::Stored {
                node,
                index,
                entry: Entry { term: 0, value },
            };
            seen.extend(messages.map(stored));
        }
        "Recover" => seen.push(Observation::Restarted { node }),
        _ => {}
    }
}

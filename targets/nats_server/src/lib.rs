//! nats-server as a target: an unmodified server in Go, with its files and connections. README.md
//! describes the adapter.
//!
//! This command fuzzes a cluster of 3 nodes:
//!
//! ```text
//! modelfuzz run nats_server --nodes=3
//! ```

use modelfuzz_adapter::cluster::{System, check_nodes};
use modelfuzz_adapter::observation::{Entry, Observation, Observe};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::trace::{Event, Fields};
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

/// The target `nats_server`.
#[derive(Clone, Copy, Debug, Default)]
pub struct NatsServer;

const CONFIG: (&str, &str) = ("Fuzz.cfg", include_str!("../Fuzz.cfg"));

/// Whether this build contains the system, which needs Go.
pub const IS_BUILT: bool = cfg!(go);

/// The options of this target, with their default values and help.
const OPTIONS: [(&str, &str, &str); 2] = [
    (
        "sync",
        "always",
        "when servers sync their files: always, or after an interval, \
         which is the default of nats-server",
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

    fn is_slow(&self) -> bool {
        true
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

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let module = ("Stream.tla", include_str!("../Stream.tla"));
        Ok(SpecFiles::new([module], module.0, CONFIG))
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
        // Every server must have one of the three replicas of the stream.
        check_nodes(options.nodes, 3..=3)?;

        // The call only rejects an invalid value. The node program reads the option itself.
        options.is_on("log")?;
        let sync = options.extra_or("sync", "always");
        if !matches!(sync, "always" | "interval") {
            return Err(TargetError::invalid_value(
                "sync",
                sync,
                "always or interval",
            ));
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

    let options_of_node: Vec<_> = options.extra.clone().into_iter().collect();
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
    let fields = Fields(&event.fields);
    let node = fields.node("i");

    match event.name.as_ref() {
        "Publish" => seen.push(Observation::WriteAsked {
            value: fields.number("v"),
        }),
        "Confirm" => seen.push(Observation::WriteDone {
            value: fields.number("v"),
        }),
        "Store" => {
            for (index, message) in (fields.number("first")..).zip(fields.items("messages")) {
                let entry = Entry {
                    term: 0,
                    value: message.to_uint(),
                };
                seen.push(Observation::Stored { node, index, entry });
            }
        }
        "Recover" => seen.push(Observation::Restarted { node }),
        _ => {}
    }
}

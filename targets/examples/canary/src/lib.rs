//! A tiny system for testing modelfuzz itself. Its injected bugs show that every kind of failure is
//! found, is reported and leaves an input, whatever it does to the process.
//!
//! ```text
//! modelfuzz run canary --inject=segfault
//! ```

mod injected_bugs;
mod node;

use modelfuzz::{ChoiceKind, Options, Simulation, SpecFiles, TargetError};

use injected_bugs::Bug;
use node::{Register, Registers};

/// The number of registers in the spec configuration.
const NODES: u8 = 3;

/// Returns the `canary` target.
pub fn simulation() -> Simulation<Register> {
    let registers = |options: &Options| {
        let bug = options.injected_bug.as_deref().map(Bug::from_name);
        Ok(Registers::shared(bug.transpose()?))
    };

    Simulation::from_options("canary", registers, Register::start)
        .node_range(NODES..=NODES)
        .injected_bugs(injected_bugs::NAMES)
        .spec_from_options(spec)
        // The registers have no clocks and no clients.
        .unused(&[ChoiceKind::Tick, ChoiceKind::Call])
}

fn spec(_: &Options) -> Result<SpecFiles, TargetError> {
    let module = ("Canary.tla", include_str!("../spec/Canary.tla"));
    Ok(SpecFiles::new(
        [module],
        module.0,
        ("Canary.cfg", include_str!("../spec/Canary.cfg")),
    ))
}

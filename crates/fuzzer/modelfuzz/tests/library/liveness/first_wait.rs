//! A search that has no time for a whole stable phase still runs its first wait.

use modelfuzz::{
    AdapterError, Context, Event, Node, NodeId, Operation, Request, Simulation, SpecFiles,
};
use modelfuzz_core::Target;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Input, Plan, Search};

use super::failure;

const MODULE: &str = r"---- MODULE M ----
VARIABLE isStalled
Init == isStalled = FALSE
Stall == isStalled' = TRUE
Cure == isStalled' = FALSE
Next == Stall \/ Cure
AfterHealing == ~isStalled
====";

/// Stalls after a restart, until the next write.
struct Sleeper;

impl Node for Sleeper {
    type Message = ();

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        cx.emit(Event::new("Cure"));
        cx.succeed(request.number(), ());
        Ok(())
    }
}

#[test]
fn a_stall_in_the_first_wait_is_the_failure_that_a_replay_shows() {
    let start = |cx: &mut Context<'_, Sleeper>| {
        if cx.is_restarting() {
            cx.emit(Event::new("Stall"));
        }
        Sleeper
    };
    let config = ("M.cfg", "INIT Init NEXT Next");
    let target = Simulation::new("sleeper", start)
        .operation(Operation::write())
        .ignore_events(&["Crash", "Restart"])
        .spec(SpecFiles::new([("M.tla", MODULE)], "M.tla", config));

    let runner = &mut Runner::new(&target, &target.defaults()).unwrap();
    let (mut search, mut totals) = (
        Search::new(runner, CoverageSource::Model),
        runner.new_totals(),
    );
    let mut run = |text: &str| {
        let mut plan = Plan::replay(text.parse().unwrap(), false);
        let input = &mut Input::Planned(&mut plan);
        search
            .run(runner, &mut totals, input, &mut |_, _| {}, &mut ())
            .unwrap()
    };

    // The first schedule uses up the share of whole phases.
    assert_eq!(run("heal"), None);
    let expected = failure(&target, "crash n1 keep").unwrap();
    assert_eq!(run("crash n1 keep").unwrap().signature, expected.signature);
}

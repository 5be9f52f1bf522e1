//! A counter whose unsynced increments are lost, and which may have told somebody about them.

use modelfuzz::{
    AdapterError, ApiSpec, Context, Node, NodeId, Operation, Persistent, Request, Simulation,
    SpecFiles,
};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

const SPEC: &str = r"---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Node
VARIABLE count
Init == count = [i \in Node |-> 0]
Raise(i, n) == n > count[i] /\ count' = [count EXCEPT ![i] = n]
Next == \E i \in Node, n \in Nat : Raise(i, n)
====";

#[derive(Clone, Copy, PartialEq)]
enum Tells {
    ClientAfterSync,
    Client,
    Peer,
}

#[derive(serde::Serialize)]
struct Counter {
    count: u64,
    #[serde(skip)]
    tells: Tells,
    #[serde(skip)]
    waiting: Vec<(u64, u64)>,
}

impl Persistent for Counter {
    type Durable = Option<u64>;
}

impl Node for Counter {
    type Message = ();

    fn call(&mut self, request: Request, cx: &mut Context<Self>) -> Result<(), AdapterError> {
        self.count += 1;
        cx.disk().write(self.count);
        match self.tells {
            Tells::ClientAfterSync => self.waiting.push((request.number(), cx.disk().writes())),
            Tells::Client => cx.succeed(request.number(), ()),
            Tells::Peer => cx.send(NodeId(1), ()),
        }
        Ok(())
    }

    fn synced(&mut self, cx: &mut Context<Self>) {
        let durable = cx.disk().durable_writes();
        for (call, _) in self.waiting.extract_if(.., |it| it.1 <= durable) {
            cx.succeed(call, ());
        }
    }

    fn receive(&mut self, _: NodeId, (): (), _: &mut Context<Self>) {}

    fn state(&self) -> impl serde::Serialize {
        self
    }
}

fn simulation(tells: Tells) -> Simulation<Counter> {
    let config = "CONSTANT Node = {n1, n2, n3} INIT Init NEXT Next";
    let files = [("Counter.tla", SPEC), ("Counter.cfg", config)];
    let files = files.map(|it| (it.0.into(), it.1.into())).to_vec();
    let start = move |cx: &mut Context<Counter>| Counter {
        count: cx.disk().contents().unwrap_or(0),
        tells,
        waiting: Vec::new(),
    };

    Simulation::new("counter", start)
        .max_choices(30)
        .operation(Operation::write())
        .spec(SpecFiles::from_files(files, "Counter.tla", "Counter.cfg"))
}

fn search(simulation: &Simulation<Counter>) -> Result<(), String> {
    let failures = tempfile::tempdir().expect("there is a temporary directory");
    let test = modelfuzz::test(simulation).failures(failures.path());
    let result = test.runs(100).try_run();
    result.map(drop).map_err(|error| error.to_string())
}

#[test]
fn undoing_an_acknowledged_step_is_no_pass_unless_an_api_spec_allows_it() {
    let quiet = |tells| simulation(tells).waive("activity", "the nodes only count");

    let error = search(&quiet(Tells::Client)).unwrap_err();
    assert!(error.contains("`results/unsynced`"), "{error}");

    let without_reads = quiet(Tells::Client).api(ApiSpec::built_in("Register"));
    assert_eq!(search(&without_reads.waive("api", "nobody reads")), Ok(()));
    assert_eq!(search(&quiet(Tells::ClientAfterSync)), Ok(()));
    assert_eq!(search(&quiet(Tells::ClientAfterSync).slow_disks()), Ok(()));
}

#[test]
fn a_lost_write_is_not_blamed_on_an_action_that_could_imitate_it() {
    let simulation = simulation(Tells::Peer);
    let mut runner = Runner::new(&simulation, &simulation.defaults()).unwrap();
    let format = runner.execution().text_format();
    let schedule = format.parse("call n1 write\ncrash n1 lose\nrestart n1");

    let failure = runner.run(&schedule.unwrap(), &mut ()).unwrap().unwrap();
    assert_eq!(
        failure.signature.to_string(),
        "conformance: count differs from the spec after a restart"
    );
    assert!(failure.reason.contains("`send_after_sync`"), "{failure}");
}

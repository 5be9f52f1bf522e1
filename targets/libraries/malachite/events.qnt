// Adds two events to the authors' spec, which must be in the same directory.
module events {
  // The spec takes turns in the order of the names, starting with the second.
  import statemachineAsync(
    validators = Set("a", "b", "c", "d"),
    validatorSet = Set("a", "b", "c", "d").mapBy(v => 1),
    Faulty = Set("c"),
    Values = Set("v0", "v1", "invalid"),
    Rounds = 0.to(5),
    Heights = Set(0)
  ).* from "./statemachineAsync"

  // Unlike `valTimeout`, this lets the code choose among the timeouts of a round.
  action expires(v: Address, timeout: Timeout, round: Round): bool =
    val node = system.get(v)
    if (round != node.es.cs.round or node.es.cs.step == CommitStep) unchangedAll
    else all {
      node.timeouts.contains((timeout, 0, round)),
      doStep(v, (node, TimeoutDInput(timeout))),
    }

  action reports(v: Address, state: ConsensusState): bool = all {
    system.get(v).es.cs == state,
    unchangedAll,
  }
}

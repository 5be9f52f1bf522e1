//! A mismatch whose proof takes far longer than the rest of its execution.

use modelfuzz::{Context, Node, NodeId, Simulation, SpecFiles};
use modelfuzz_engine::runner::Runner;
use modelfuzz_pipeline::{Budget, Minimizer, Settings};
use serde::Serialize;

const MODULE: &str = r"---- MODULE Vote ----
EXTENDS Naturals, FiniteSets
CONSTANT Node
VARIABLES term, votes, leads
Init == term = [i \in Node |-> 0] /\ votes = [i \in Node |-> {}] /\ leads = [i \in Node |-> FALSE]
Cast(i, t, c) == /\ term' = [term EXCEPT ![i] = t]
                 /\ votes' = [votes EXCEPT ![i] = @ \cup {<<t, c>>}]
                 /\ leads' = [leads EXCEPT ![i] = FALSE]
Stand(i) == Cast(i, term[i] + 1, i)
Grant(i, c) == \E v \in votes[c] : v[2] = c /\ v[1] > term[i] /\ Cast(i, v[1], c)
Win(i) == /\ 2 * Cardinality({j \in Node : <<term[i], i>> \in votes[j]}) > Cardinality(Node)
          /\ leads' = [leads EXCEPT ![i] = TRUE] /\ UNCHANGED <<term, votes>>
Next == \E i \in Node : Stand(i) \/ Win(i) \/ \E c \in Node : Grant(i, c)
====";

/// A voter that takes two votes for a majority.
#[derive(Default, Serialize)]
struct Voter {
    term: u64,
    votes: Vec<(u64, NodeId)>,
    leads: bool,
}

impl Voter {
    fn cast(&mut self, vote: (u64, NodeId)) {
        (self.term, self.leads) = (vote.0, false);
        self.votes.push(vote);
    }
}

impl Node for Voter {
    /// A term and its candidate.
    type Message = (u64, NodeId);

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        let vote = (self.term + 1, cx.id());
        self.cast(vote);
        cx.peers().for_each(|peer| cx.send(peer, vote));
    }

    fn receive(&mut self, from: NodeId, vote: Self::Message, cx: &mut Context<'_, Self>) {
        if vote.1 == cx.id() {
            self.leads |= self.votes.last() == Some(&vote);
        } else if vote.0 > self.term {
            self.cast(vote);
            cx.send(from, vote);
        }
    }

    fn state(&self) -> impl Serialize {
        self
    }
}

#[test]
fn the_minimiser_does_not_prove_it_for_each_candidate() {
    let config = (
        "Vote.cfg",
        "INIT Init NEXT Next CONSTANT Node = {n1, n2, n3, n4, n5}",
    );
    let simulation = Simulation::new("vote", |_| Voter::default())
        .nodes(5)
        .disable(&[modelfuzz::ChoiceKind::Crash])
        .spec(SpecFiles::new([("Vote.tla", MODULE)], "Vote.tla", config));

    let elections = (0..60).map(|it| format!("timeout n{}\n", 2 + it % 4));
    let ending =
        "timeout n2\ndeliver n2->n1 8\ndeliver n2->n1 8\ndeliver n1->n2 8\ndeliver n1->n2 8";
    let schedule = (String::from_iter(elections) + ending).parse().unwrap();

    let settings = Settings::defaults(&simulation);
    let mut minimizer = Minimizer {
        runner: &mut Runner::new(&simulation, &settings.options).unwrap(),
        settings: &settings,
        budget: Budget {
            work: Some(300_000),
            ..Budget::default()
        },
        reporter: &mut (),
        executor: None,
        helpers: &mut (),
        explains: false,
    };

    let result = minimizer.minimize(&schedule, None).unwrap().unwrap();
    assert_eq!(result.signature.oracle, "conformance");
    assert_eq!(result.record.file.schedule.0.len(), 3, "{:?}", result.spent);
    assert!(result.has_converged);
}

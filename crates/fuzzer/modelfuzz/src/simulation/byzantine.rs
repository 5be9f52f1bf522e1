//! Declares the faulty nodes of a simulation.

use std::rc::Rc;

use arbitrary::Unstructured;
use modelfuzz_core::TargetError;
use modelfuzz_core::node::NodeId;
use modelfuzz_simulator::Node;

use super::{Simulation, only_once};

impl<N: Node + 'static> Simulation<N> {
    /// Lets these nodes be Byzantine:
    ///
    /// ```ignore
    /// Simulation::new("tendermint", Validator::start).nodes(4).faulty(&[NodeId(3)])
    /// ```
    ///
    /// Such a node runs your code, but a schedule may also run it as two [twins](crate::Context::is_twin) with one
    /// identity, relay any message that it has seen, and send what [`Simulation::forge`] makes.
    ///
    /// Its events, state, results, assertions and panics are ignored. Conditions see only the correct nodes, and these
    /// must make progress without it. Its messages enter the spec's [message variables](Simulation::message_variable)
    /// when a correct node receives them.
    ///
    /// The spec cannot use a message that nobody sent: its message sets start empty even if `Init` allows any subset, and
    /// the actions that only faulty nodes take are ignored. `modelfuzz new` writes this call if the spec has a constant
    /// such as `Faulty`.
    pub fn faulty(mut self, nodes: &[NodeId]) -> Self {
        self.matching.faulty.extend(nodes);
        self.rust_nodes().faulty.extend(nodes);
        self.rust_nodes().faults.has_faulty_nodes |= !nodes.is_empty();
        self.update_faults()
    }

    /// Lets a [faulty](Simulation::faulty) node send any message that this function makes:
    ///
    /// ```ignore
    /// simulation.forge(|node, _seen, bytes| Ok(node.sign(bytes.arbitrary()?)))
    /// ```
    ///
    /// It gets the node, the messages from and to faulty nodes, oldest first, and ten bytes of the
    /// schedule. Sign with the node's own key, so that no correct node is impersonated. An error skips the choice,
    /// and a panic is a setup error.
    ///
    /// # Panics
    ///
    /// Panics if it is called twice.
    pub fn forge(
        mut self,
        forge: impl Fn(&N, &[N::Message], &mut Unstructured<'_>) -> arbitrary::Result<N::Message>
        + 'static,
    ) -> Self {
        let nodes = self.rust_nodes();
        only_once(
            "forge",
            nodes.forge.is_some(),
            "let the first byte choose between them",
        );
        nodes.forge = Some(Rc::new(forge));
        nodes.faults.can_forge = true;
        self.update_faults()
    }
}

impl<N> Simulation<N> {
    /// Refuses faulty nodes that the rest of the setup contradicts.
    pub(super) fn check_faulty_nodes(&self, nodes: u8) -> Result<(), TargetError> {
        let faulty = &self.matching.faulty;
        let error = if let Some(missing) = faulty.iter().find(|id| id.0 >= nodes) {
            format!(
                "{missing} is faulty, but there are only {nodes} nodes\nhelp: n1 is `NodeId(0)`"
            )
        } else if (0..nodes).all(|id| faulty.contains(&NodeId(id))) {
            "every node is faulty, so nothing would be checked".to_owned()
        } else if !faulty.is_empty() && self.liveness.tolerates_minority {
            "a cluster cannot tolerate any minority beside its faulty nodes\n\
             help: remove `tolerates_minority`; the stable phase already runs without them"
                .to_owned()
        } else {
            return Ok(());
        };
        Err(error.into())
    }
}

//! The spec definitions that control the stable phase.

use modelfuzz_spec::Spec;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, ExprId};

/// The name of the predicate that must become true when all nodes run again.
pub const AFTER_HEALING: &str = "AfterHealing";

/// The name of the state function listing the sets of nodes whose loss the system must tolerate.
pub(crate) const TOLERATED: &str = "Tolerated";

/// The name of the state function listing the nodes that must serve clients.
pub(crate) const SERVING_NODES: &str = "ServingNodes";

/// The name of the constant operator giving a wait's expected length in rounds.
pub(super) const STABLE_ROUNDS: &str = "StableRounds";

/// The compiled definitions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Definitions {
    /// The predicate, and the same predicate as an action. The evaluator finds false conjuncts only
    /// in actions.
    pub after_healing: Option<(ExprId, ActionId)>,
    pub tolerated: Option<ExprId>,
    pub serving_nodes: Option<ExprId>,
    pub rounds: Option<usize>,
}

impl Definitions {
    /// Compiles the definitions that the spec has.
    ///
    /// # Errors
    ///
    /// Fails if a definition has the wrong level, or if the limit is not a positive number.
    pub fn new(spec: &mut Spec) -> Result<Definitions, Diagnostic> {
        let mut after_healing = None;
        if spec.definition(AFTER_HEALING).is_some() {
            after_healing = Some((spec.expression(AFTER_HEALING)?, spec.action(AFTER_HEALING)?));
        }

        let mut optional = |name| {
            let is_defined = spec.definition(name).is_some();
            is_defined.then(|| spec.expression(name)).transpose()
        };
        let tolerated = optional(TOLERATED)?;
        let serving_nodes = optional(SERVING_NODES)?;

        let rounds = match spec.constant(STABLE_ROUNDS) {
            Some(Value::Int(rounds)) if rounds > 0 => usize::try_from(rounds).ok(),
            None if !spec.has_name(STABLE_ROUNDS) => None,
            _ => {
                let message = format!(
                    "`{STABLE_ROUNDS}` must be a positive integer constant, because it limits the \
                     stable phase"
                );
                return Err(match spec.definition(STABLE_ROUNDS) {
                    Some(definition) => Diagnostic::new(definition.span, message),
                    None => Diagnostic::nowhere(message),
                });
            }
        };

        Ok(Definitions {
            after_healing,
            tolerated,
            serving_nodes,
            rounds,
        })
    }

    /// Returns all expressions that the stable phase evaluates.
    pub fn expressions(&self) -> impl Iterator<Item = ExprId> + use<> {
        let predicate = self.after_healing.map(|(expr, _)| expr);
        [predicate, self.tolerated, self.serving_nodes]
            .into_iter()
            .flatten()
    }
}

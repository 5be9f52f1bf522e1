//! Features of the API spec.
//!
//! ```text
//! compacted = revision
//! the call `watch` has received an item
//! ```
//!
//! This is one feature. Every update to a call is combined with each relation in the API spec's state.

use modelfuzz_history::{Call, Outcome};
use modelfuzz_spec::types::Types;
use modelfuzz_tla::hash::stable64;

use super::mix;
use super::relations::Group;
use super::scalar::Units;
use super::state::StateReader;
use crate::observer::ApiVisit;

/// Reads the API spec's states.
#[derive(Debug, Default)]
pub struct ApiFeatures {
    /// Created on the first visit.
    reader: Option<StateReader>,
    units: Units,
    group: Group,
}

impl ApiFeatures {
    /// Starts an execution.
    pub fn begin(&mut self) {
        self.units.begin();
    }

    /// Appends the features of a visit.
    pub fn visit(&mut self, visit: ApiVisit<'_>, features: &mut Vec<u64>) {
        let reader = self.reader.get_or_insert_with(|| {
            let types = Types::infer(visit.spec);
            let reader = StateReader::new(visit.spec, &types, visit.initial, 0);
            self.units = Units::new(types);
            reader
        });
        reader.begin();
        reader.read(visit.state, &mut self.units);

        self.group.clear();
        for scalar in reader.scalars_except(visit.result) {
            self.group.add(scalar);
        }

        let mut relations = Vec::new();
        self.group.own_relations(&mut relations);

        let update = hash_of_update(visit.call);
        features.push(update);
        features.extend(relations.into_iter().map(|relation| mix(update, relation)));
    }
}

fn hash_of_update(call: &Call) -> u64 {
    let progress = match call.outcome {
        _ if !call.items.is_empty() => 0,
        Outcome::Open => 1,
        Outcome::Success(_) => 2,
        Outcome::Failed(_) => 3,
        Outcome::Unknown(_) => 4,
    };
    mix(stable64(call.operation.as_bytes()), progress)
}

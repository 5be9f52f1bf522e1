//! Features of the API spec.
//!
//! ```text
//! compacted = revision
//! the call `watch` has received an item
//! ```
//!
//! Together, these two relations form one feature. Every update to a call yields the relations in
//! the API spec's state, plus one for the update itself.

use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::types::Types;

use super::Sink;
use super::pairs::{RelationSet, Round, Table};
use super::relations::Group;
use super::scalar::{Units, mix};
use super::state::StateReader;
use crate::observer::ApiVisit;
use modelfuzz_history::{Call, Outcome};

/// This table's kind, distinct from those the extractor uses.
const API: u64 = 3;

/// Tracks the API spec's relations across executions.
#[derive(Debug, Default)]
pub struct ApiFeatures {
    /// Created on the first visit.
    reader: Option<StateReader>,
    units: Units,
    group: Group,
    table: Table,
    /// The relations of each visit since the last report.
    visits: Vec<Vec<u64>>,
    set: RelationSet,
}

impl ApiFeatures {
    /// Starts an execution.
    pub fn begin(&mut self) {
        self.units.begin();
    }

    /// Forgets the visits that are not yet reported.
    pub fn clear(&mut self) {
        self.visits.clear();
    }

    /// Returns the number of known relations.
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Forgets which features are common.
    pub fn forget_common(&mut self) {
        self.table = Table::default();
    }

    /// Computes the relations of a visit.
    pub fn visit(&mut self, visit: ApiVisit<'_>) {
        let reader = self.reader.get_or_insert_with(|| {
            let types = Types::infer(visit.spec);
            let reader = StateReader::new(visit.spec, &types, visit.initial, 0);
            self.units = Units::new(types);
            reader
        });
        reader.begin();
        reader.read(visit.state, &mut self.units);

        self.group.clear();
        for scalar in reader.scalars_without(visit.result) {
            self.group.add(scalar);
        }

        let mut relations = vec![relation_of_call(visit.call)];
        self.group.own_relations(&mut relations);
        self.visits.push(relations);
    }

    /// Reports the features of the visits since the last report.
    pub fn report(&mut self, round: Round, sink: &mut dyn Sink) {
        for relations in self.visits.drain(..) {
            self.table.collect(API, &relations, &mut self.set);
            self.table.report_pairs(&self.set, round, sink);
        }
    }
}

fn relation_of_call(call: &Call) -> u64 {
    let progress = match call.outcome {
        _ if !call.items.is_empty() => 0,
        Outcome::Open => 1,
        Outcome::Success(_) => 2,
        Outcome::Failed(_) => 3,
        Outcome::Unknown(_) => 4,
    };
    mix(stable64(call.operation.as_bytes()), progress)
}

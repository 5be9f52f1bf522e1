//! Reduces a minimised schedule to what its bug needs, whatever the symptom.
//!
//! Once a bug has corrupted a system's state, almost any operation can expose it, and each gives
//! another signature. Normalisation removes choices and substitutes common operations for rare
//! ones, as long as the system still gives a wrong answer. Failures with the same normal form are
//! probably the same bug (Groce, Holmes and Kellar, "One Test to Rule Them All", ISSTA 2017).
//!
//! If a wrong answer needs no fault, but does need a rare operation, that operation is the normal
//! form. With faults, the operations say too little: many bugs need just a write and a crash.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Call, Choice, Schedule};
use modelfuzz_engine::failure::Signature;
use modelfuzz_tla::cold_sort;

use super::candidates::Stop;

/// Runs a schedule, and returns the signature of its failure.
type Run<'a> = &'a mut dyn FnMut(&Schedule) -> Result<Option<Signature>, Stop>;

/// The maximum number of substitutes that are tried for one operation.
const MAX_SUBSTITUTES: usize = 16;

/// An operation is rare if it makes up at most this percentage of the calls.
const RARE_PERCENT: u64 = 5;

/// What remains of a failure after normalisation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NormalForm {
    /// The simplest symptom, or `None` for any wrong answer.
    pub signature: Option<Signature>,
    /// The faults and operations that the symptom needs.
    pub needs: BTreeSet<String>,
}

/// Normalises a minimised schedule that fails with `signature`.
pub(super) fn normalize(
    run: Run<'_>,
    schedule: &Schedule,
    signature: &Signature,
    format: &TextFormat,
) -> Result<NormalForm, Stop> {
    let mut normalizer = Normalizer {
        run,
        format,
        choices: schedule.0.clone(),
        signature: signature.clone(),
    };

    // Substitution can make a call redundant.
    normalizer.remove_needs()?;
    normalizer.substitute_operations()?;
    normalizer.remove_needs()?;

    if let Some(name) = normalizer.rare_trigger() {
        return Ok(NormalForm {
            signature: None,
            needs: BTreeSet::from([name]),
        });
    }
    Ok(NormalForm {
        needs: format.faults_and_operations(&normalizer.choices),
        signature: Some(normalizer.signature),
    })
}

/// Lists the positions of the operations, starting with the most common one.
fn by_frequency(operations: &Operations) -> Vec<usize> {
    let mut positions = Vec::from_iter(0..operations.len());
    cold_sort::sort_by_key(&mut positions, |&position| {
        Reverse(operations[position].weight)
    });
    positions
}

struct Normalizer<'a> {
    run: Run<'a>,
    format: &'a TextFormat,
    choices: Vec<Choice>,
    signature: Signature,
}

impl Normalizer<'_> {
    /// Keeps a candidate if it fails in a way that the same bug could explain.
    fn attempt(&mut self, candidate: Vec<Choice>) -> Result<bool, Stop> {
        let schedule = Schedule(candidate);
        let Some(signature) = (self.run)(&schedule)? else {
            return Ok(false);
        };

        // A crash or an assertion names a place in the code, so another place is another bug.
        let is_related = signature == self.signature
            || signature.is_wrong_answer() && self.signature.is_wrong_answer();
        if is_related {
            self.choices = schedule.0;
            self.signature = signature;
        }
        Ok(is_related)
    }

    /// Returns the rarest operation, if it is rare and gives a wrong answer without any fault.
    fn rare_trigger(&self) -> Option<String> {
        let operations = &self.format.operations;
        let is_fault = |choice: &Choice| {
            !matches!(choice, Choice::Call { .. }) && self.format.name(*choice).is_some()
        };
        if !self.signature.is_wrong_answer() || self.choices.iter().any(is_fault) {
            return None;
        }

        let is_called = |position: &usize| {
            self.choices
                .iter()
                .any(|it| calls(*it, *position, operations))
        };
        let rarest = &operations[by_frequency(operations).into_iter().rfind(is_called)?];

        let total: u64 = operations.iter().map(|it| u64::from(it.weight)).sum();
        let is_rare = 100 * u64::from(rarest.weight) <= RARE_PERCENT * total;
        is_rare.then(|| rarest.name.to_string())
    }

    /// Tries to do without each fault and each operation.
    fn remove_needs(&mut self) -> Result<(), Stop> {
        for name in self.format.faults_and_operations(&self.choices) {
            let mut candidate = self.choices.clone();
            candidate.retain(|choice| self.format.name(*choice) != Some(&name));
            self.attempt(candidate)?;
        }
        Ok(())
    }

    /// Replaces each operation with the most common one that has the same effect.
    fn substitute_operations(&mut self) -> Result<(), Stop> {
        let operations = &self.format.operations;
        let by_frequency = by_frequency(operations);

        for (rank, &old) in by_frequency.iter().enumerate().rev() {
            if !self.choices.iter().any(|it| calls(*it, old, operations)) {
                continue;
            }

            let mut substitutes = by_frequency[..rank].to_vec();
            substitutes.retain(|&new| can_substitute(new, old, operations));

            for &new in substitutes.iter().take(MAX_SUBSTITUTES) {
                if self.attempt(substitute(&self.choices, new, old, operations))? {
                    break;
                }
            }
        }
        Ok(())
    }
}

fn calls(choice: Choice, operation: usize, operations: &Operations) -> bool {
    matches!(choice, Choice::Call { call, .. } if operations.position_of(call) == Some(operation))
}

/// Returns whether a call to `old` has all the arguments that `new` needs.
fn can_substitute(new: usize, old: usize, operations: &Operations) -> bool {
    let (new, old) = (&operations[new], &operations[old]);
    let is_given = |name| old.arguments.iter().any(|(other, _)| other == name);

    // The bytes of one grammar's request mean nothing in another.
    new.weight > 0
        && new.grammar().is_none()
        && new.chosen_arguments().all(|(_, name, _)| is_given(name))
}

/// Turns every call to `old` into a call to `new`, with the arguments of the same names.
fn substitute(choices: &[Choice], new: usize, old: usize, operations: &Operations) -> Vec<Choice> {
    let mut choices = choices.to_vec();
    for choice in choices.iter_mut().filter(|it| calls(**it, old, operations)) {
        let Choice::Call { call, .. } = choice else {
            unreachable!("only calls have an operation");
        };

        let mut replacement = Call {
            number: call.number,
            count: call.count,
            ..Call::of(new)
        };
        for (to, name, _) in operations[new].chosen_arguments() {
            let mut given = operations[old].chosen_arguments();
            if let Some((from, ..)) =
                given.find(|(from, other, _)| *other == name && from.len() == to.len())
            {
                replacement.set_argument(&to, call.argument(&from));
            }
        }
        *call = replacement;
    }
    choices
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::operation::{Domain, Operation};

    use super::*;

    /// A system whose `merge` corrupts the data, after which every read fails in its own way. With
    /// a crash, `scan` panics instead. With a partition, `get` is stale. The rare `import` has
    /// a bug of its own.
    fn run_store(format: &TextFormat, schedule: &Schedule) -> Option<Signature> {
        let names = format.faults_and_operations(&schedule.0);
        let has = |wanted: &[&str]| wanted.iter().all(|name| names.contains(*name));

        let text = if has(&["crash", "scan"]) {
            "crash: a panic"
        } else if has(&["import", "scan"]) {
            "linearizability: scan"
        } else if has(&["import", "get"]) {
            "conformance: Get"
        } else if has(&["merge", "scan", "drop"]) {
            "linearizability: scan after a retry"
        } else if has(&["merge", "scan"]) {
            "linearizability: scan"
        } else if has(&["merge", "get"]) || has(&["partition", "get"]) {
            "linearizability: get"
        } else {
            return None;
        };
        Signature::parse(text)
    }

    fn normal_form(text: &str) -> String {
        // `merge` needs an argument, so it can't be substituted for `import`.
        let operations = [
            Operation::new("merge")
                .with("key", Domain::keys(2))
                .with_weight(10),
            Operation::new("get").with_weight(90),
            Operation::new("scan").with_weight(50),
            Operation::new("import").with_weight(1),
        ];
        let format = TextFormat::from(Operations::new(operations).unwrap());
        let schedule = format.parse(&text.replace("; ", "\n")).unwrap();

        let signature = run_store(&format, &schedule).unwrap();
        let run = &mut |schedule: &Schedule| Ok(run_store(&format, schedule));
        let form = normalize(run, &schedule, &signature, &format).ok().unwrap();
        let symptom = form.signature.map_or("any".to_owned(), |it| it.to_string());
        format!("{symptom} {:?}", form.needs)
    }

    #[test]
    fn the_symptoms_of_one_bug_have_one_normal_form() {
        for text in [
            "call n1 merge key=key1; call n1 get",
            "call n1 merge key=key1; call n1 scan",
            "call n1 merge key=key1; drop n1->n2; call n1 scan",
        ] {
            assert_eq!(
                normal_form(text),
                r#"linearizability: get {"get", "merge"}"#
            );
        }
    }

    #[test]
    fn a_rare_operation_without_faults_is_its_own_normal_form() {
        for text in [
            "call n1 import; call n1 scan",
            "call n1 import; call n1 get",
        ] {
            assert_eq!(normal_form(text), r#"any {"import"}"#);
        }
    }

    #[test]
    fn other_bugs_keep_their_own_normal_forms() {
        assert_eq!(
            normal_form("partition {n1}; call n1 get"),
            r#"linearizability: get {"get", "partition"}"#
        );

        // Without the crash, this schedule would show the other bug.
        assert_eq!(
            normal_form("call n1 merge key=key1; crash n1 lose; call n1 scan"),
            r#"crash: a panic {"crash", "scan"}"#
        );
    }
}

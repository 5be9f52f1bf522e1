//! Tests the model's memory limits.

use super::arguments::{register, store};
use super::*;

#[test]
fn memory_is_only_renewed_when_it_is_full() {
    let mut model = register();
    store(&mut model, Value::Seq(vec![Value::Int(1); 1000]));
    store(&mut model, Value::Int(1));
    model.trim().unwrap();
    assert!(model.memory() >= 8000);

    let block = vec![Word::bool(true); 1000];
    while model.stepper.evaluator.size() <= TRIM_THRESHOLD {
        model.stepper.evaluator.add_seq(&block).unwrap();
    }
    model.trim().unwrap();
    assert!(model.memory() < 8000);
    assert_eq!(model.frontier().next().unwrap().values(), [Tla::Int(1)]);
}

#[test]
fn strings_are_forgotten_when_there_are_too_many() {
    let mut model = register();
    store(&mut model, Value::str("first"));
    model.begin(&mut ()).unwrap();
    assert_eq!(model.stepper.converter.strings(), 1);

    for number in 0..MAX_STRINGS {
        let value = Value::Str(number.to_string().into());
        assert_eq!(
            model.takes(&Event::new("Store").with("value", value)),
            Ok(true)
        );
    }
    model.begin(&mut ()).unwrap();
    assert_eq!(model.stepper.converter.strings(), 0);
}

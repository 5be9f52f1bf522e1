//! Canonical bytes and fingerprints.

use proptest::prelude::*;

use super::generate::{function, lazy, value};
use modelfuzz_tla::hash;
use modelfuzz_tla::value::{Interner, Set, Value, read_canonical};

fn bytes(value: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    value.write_canonical(&mut out);
    out
}

fn read(bytes: &[u8]) -> Option<(Value, usize)> {
    read_canonical(bytes, &mut Interner::default())
}

fn count(mut count: u64) -> Vec<u8> {
    let mut out = Vec::new();
    loop {
        let low = (count & 0x7f) as u8;
        count >>= 7;
        out.push(if count == 0 { low } else { low | 0x80 });
        if count == 0 {
            return out;
        }
    }
}

/// Encodes a value by following the table in the module documentation.
fn expected(value: &Value) -> Vec<u8> {
    let text = |text: &str| [count(text.len() as u64), text.as_bytes().to_vec()].concat();
    let all = |values: &[Value]| values.iter().flat_map(expected).collect::<Vec<u8>>();
    let sized = |tag: u8, size: usize| [vec![tag], count(size as u64)].concat();

    match value {
        Value::Bool(value) => vec![u8::from(*value)],
        Value::Int(value) => {
            let zigzag = if *value < 0 {
                !(*value as u64) << 1 | 1
            } else {
                (*value as u64) << 1
            };
            [vec![2], count(zigzag)].concat()
        }
        Value::Str(symbol) => [vec![3], text(symbol.as_str())].concat(),
        Value::Model(symbol) => [vec![4], text(symbol.as_str())].concat(),
        Value::Set(_) | Value::Lazy(_) => {
            let set = value.as_set().unwrap();
            [sized(5, set.len()), all(set.as_slice())].concat()
        }
        Value::Seq(seq) => [sized(6, seq.len()), all(seq.as_slice())].concat(),
        Value::Record(record) => {
            let names: Vec<u8> = record
                .fields()
                .flat_map(|(name, _)| text(name.as_str()))
                .collect();
            [sized(7, record.len()), names, all(record.values())].concat()
        }
        Value::Function(function) => [
            sized(8, function.len()),
            all(function.domain().as_slice()),
            all(function.values()),
        ]
        .concat(),
    }
}

proptest! {
    #[test]
    fn round_trip(
        value in prop_oneof![value(), function(), lazy()],
        after in prop::collection::vec(any::<u8>(), 0..4),
    ) {
        let mut out = bytes(&value);
        prop_assert_eq!(&out, &expected(&value));

        let length = out.len();
        out.extend(after);
        let (again, read) = read(&out).unwrap();
        prop_assert_eq!(read, length);
        prop_assert_eq!(&again, &value);
        prop_assert_eq!(again.fingerprint(), value.fingerprint());
    }

    #[test]
    fn interned_values_are_the_same_and_share_their_shapes(
        value in prop_oneof![value(), function()],
    ) {
        let mut interner = Interner::default();
        let out = bytes(&value);
        let (again, read) = read_canonical(&out, &mut interner).unwrap();
        prop_assert_eq!((&again, read), (&value, out.len()));
        prop_assert_eq!(again.fingerprint(), value.fingerprint());

        let (third, _) = read_canonical(&out, &mut interner).unwrap();
        if let (Value::Record(a), Value::Record(b)) = (&again, &third) {
            prop_assert!(std::rc::Rc::ptr_eq(a.shape(), b.shape()));
        }
    }

    #[test]
    fn the_encoding_is_prefix_free(a in value(), b in value()) {
        let (x, y) = (bytes(&a), bytes(&b));
        prop_assert_eq!(x == y, a == b);
        prop_assert!(a == b || !(x.starts_with(&y) || y.starts_with(&x)));
    }

    #[test]
    fn every_truncation_is_an_error(value in value()) {
        let out = bytes(&value);
        for length in 0..out.len() {
            prop_assert_eq!(read(&out[..length]), None);
        }
    }

    #[test]
    fn arbitrary_bytes_are_rejected_or_decoded(
        bytes in prop::collection::vec(prop_oneof![0..32_u8, any::<u8>()], 0..40),
    ) {
        prop_assert!(read(&bytes).is_none_or(|(_, read)| read <= bytes.len()));
    }
}

#[test]
fn invalid_bytes_are_refused() {
    let cases: &[(&str, &[u8])] = &[
        ("no bytes", &[]),
        ("a record without fields", &[7, 0]),
        ("a duplicate field", &[7, 2, 1, b'a', 1, b'a', 0, 0]),
        (
            "a duplicate field in a set of records",
            &[23, 2, 1, b'a', 1, b'a', 2, 5, 0, 5, 0],
        ),
        ("a duplicate argument", &[8, 2, 2, 2, 2, 2, 0, 0]),
        ("arguments in the wrong order", &[8, 2, 1, 0, 0, 1]),
        ("invalid UTF-8", &[3, 1, 0xff]),
        ("too large a count", &[6, 0xff, 0xff, 0xff, 0xff, 0x7f]),
        (
            "a number with 65 bits",
            &[2, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2],
        ),
        ("an unknown tag", &[9, 0, 0]),
        ("SUBSET FALSE", &[20, 0, 1, 0]),
        ("SUBSET with two operands", &[20, 0, 2, 16, 0, 0, 16, 0, 0]),
    ];

    for (fault, bytes) in cases {
        assert_eq!(read(bytes), None, "{fault}");
    }
}

#[test]
fn bytes_never_change() {
    let record = Value::record(vec![
        ("b".into(), Value::Int(-3)),
        ("a".into(), Value::string("x")),
    ]);
    assert_eq!(bytes(&record), [7, 2, 1, b'a', 1, b'b', 3, 1, b'x', 2, 5]);

    let function = Value::function(Set::new(vec![Value::model("n")]), vec![Value::Int(64)]);
    assert_eq!(bytes(&function), [8, 1, 4, 1, b'n', 2, 0x80, 1]);

    assert_eq!(
        bytes(&Value::Int(i64::MIN)),
        [2, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]
    );
    assert_eq!(bytes(&Value::naturals()), [16, 0, 0]);
}

#[test]
fn infinite_sets_round_trip() {
    let nat = Value::naturals();
    let record = super::generate::record_set(nat.clone(), Value::integers());
    let sets = [
        nat.powerset().unwrap(),
        Value::strings().sequences().unwrap(),
        Value::function_set(&Value::interval(1, 3), &nat).unwrap(),
        Value::product(vec![nat.clone(), record.clone()]).unwrap(),
        nat.union(&Value::set(vec![Value::Int(-1)])).unwrap(),
        nat.intersect(&Value::integers()).unwrap(),
        nat.difference(&Value::set(vec![Value::Int(0)])).unwrap(),
        Value::interval(i64::MIN, i64::MAX),
        record,
        nat,
    ];

    for set in sets {
        let out = bytes(&set);
        let (again, read) = read(&out).unwrap();
        assert_eq!((&again, read), (&set, out.len()));
        assert_eq!(again.fingerprint(), set.fingerprint());
        assert_eq!(again.to_string(), set.to_string());
    }
}

/// Pairs every table of small numbers with every node set. The values differ only slightly.
fn similar_values() -> Vec<Value> {
    let nodes: Set = ["n1", "n2", "n3"].into_iter().map(Value::model).collect();
    let subsets = Value::Set(nodes.clone()).powerset().unwrap();

    let mut rows = Vec::new();
    for n in 0..125 {
        let digits = [n % 5, n / 5 % 5, n / 25].map(Value::Int);
        rows.push(Value::function(nodes.clone(), digits.to_vec()));
    }

    let mut out = Vec::new();
    for a in &rows {
        for b in &rows {
            let table = Value::function(nodes.clone(), vec![a.clone(), b.clone(), a.clone()]);
            for subset in subsets.as_set().unwrap() {
                out.push(Value::seq(vec![table.clone(), subset.clone()]));
            }
        }
    }
    out
}

#[test]
fn similar_values_do_not_collide() {
    let values = similar_values();
    assert_eq!(values.len(), 125_000);

    let distinct: hash::Set<u64> = values.iter().map(Value::fingerprint).collect();
    assert_eq!(distinct.len(), values.len());

    // The sums that sets compute from these fingerprints do not collide either.
    let pairs = values
        .windows(2)
        .map(|pair| Value::set(pair.to_vec()).fingerprint());
    assert_eq!(pairs.collect::<hash::Set<u64>>().len(), values.len() - 1);
}

#[test]
fn every_bit_of_similar_values_is_balanced() {
    let values = similar_values();
    for bit in 0..64 {
        let ones = values
            .iter()
            .filter(|value| value.fingerprint() >> bit & 1 == 1)
            .count();
        // The limit is six standard deviations of a fair coin.
        assert!(
            ones.abs_diff(values.len() / 2) < 1061,
            "bit {bit}: {ones} ones of {}",
            values.len()
        );
    }
}

#[test]
fn different_kinds_with_equal_content_differ() {
    let (one, text) = (Value::Int(1), Value::string("a"));
    let values = [
        Value::Bool(false),
        Value::Bool(true),
        Value::Int(0),
        one.clone(),
        text.clone(),
        Value::model("a"),
        Value::set(vec![]),
        Value::seq(vec![]),
        Value::set(vec![one.clone()]),
        Value::seq(vec![one.clone()]),
        Value::single(text, one.clone()),
        Value::single(Value::model("a"), one.clone()),
        Value::single(Value::Int(0), one),
        Value::naturals(),
        Value::integers(),
    ];

    let distinct: hash::Set<u64> = values.iter().map(Value::fingerprint).collect();
    assert_eq!(distinct.len(), values.len());
}

#[test]
fn fingerprints_never_change() {
    // Coverage files depend on these fingerprints. Bump FINGERPRINT_VERSION if they change.
    let node = Value::model("n1");
    let pinned = [
        (Value::Bool(true), 0xbb67_ae85_84ca_a73b),
        (Value::Int(-7), 0x8455_1a7f_db90_9074),
        (Value::string("leader"), 0x0737_caa6_a78f_7ad4),
        (
            Value::set(vec![node.clone(), Value::Int(1)]),
            0xacb6_e374_4714_1e4a,
        ),
        (
            Value::seq(vec![Value::Int(1), Value::Int(2)]),
            0x82ea_8281_a20f_5f57,
        ),
        (
            Value::record(vec![("term".into(), Value::Int(3))]),
            0x1a38_c7db_7c33_60a9,
        ),
        (Value::single(node, Value::Int(3)), 0x5830_3e8e_1a7d_6a3d),
        (Value::naturals().powerset().unwrap(), 0xb020_6cda_28cd_a150),
    ];

    for (value, fingerprint) in pinned {
        assert_eq!(value.fingerprint(), fingerprint, "{value}");
    }
}

//! Logs and log formats are data: their contents must never be evaluated or cause a panic.

use modelfuzz_core::schedule::Rng;

use super::*;

/// Pieces that have a meaning in JSON, logfmt, TOML, regular expressions or times.
const TOKENS: &str = r#"{ } [ ] ( ) " ' \ = : , . * + - ? | é 😀 \u0000 \ud800 null true {} [] [[]]
    -1 1e999 0.5 9223372036854775807 -9223372036854775808 18446744073709551616 (?<client>.*) {9999}
    "c1" "Next" {"c1":[null]} {"id":1,"client":2} {"1":1,"c1":2} [1,"c1",{}]"#;

/// Valid log formats, each with a valid log.
const EXAMPLES: [(&str, &str); 3] = [
    ("", ACCEPTED),
    (
        "syntax = 'logfmt'\nignore = ['x*y']\nfields.id = 'client'\nnodes.1 = 'c1'\n\
         types.clients = 'set'",
        "event=Wait id=\"1\" time=2024-05-01T12:00:00.5+02:00 sent=[1]\n\
         event=Clear clients=[\"c1\"] time=3 received=1 waiting=[]\n",
    ),
    (
        "ignore_lines = ['^#']\npatterns.Wait = '(?<time>\\S+) (?<client>.*) waits'",
        "# start\n1.5 c1 waits\n2024/05/01_12:00:00,1-0030 c2 waits\n",
    ),
];

/// Changes a string in one to three places.
fn damage(text: &str, rng: &mut Rng) -> Vec<u8> {
    let tokens: Vec<&str> = TOKENS.split_whitespace().collect();
    let mut bytes = text.as_bytes().to_vec();

    for _ in 0..rng.within(1, 3) {
        let start = rng.within(0, bytes.len());
        let end = bytes.len().min(start + rng.below(4));
        match rng.below(8) {
            0 => bytes.truncate(start),
            1 => bytes.insert(start, rng.byte()),
            _ => {
                bytes.splice(start..end, tokens[rng.below(tokens.len())].bytes());
            }
        }
    }
    bytes
}

fn lock_validator(format: &LogFormat) -> Validator {
    Validator::new(spec(LOCK, LOCK_CONFIG), format, Settings::default()).unwrap()
}

/// Checks a log alone and merged with itself, and prints the reports in all forms. Returns the
/// number of checks that reached the spec.
fn check_in_all_orders(validator: &mut Validator, text: &[u8]) -> usize {
    let mut checked = 0;
    for order in [None, Some(Order::Time), Some(Order::Causal)] {
        let mut logs = vec![log("c1.log", text)];
        if order.is_some() {
            logs.push(log("c2.log", text));
        }

        let report = validator.check(logs, order, &mut |_| ());
        assert!(!report.summary().is_empty());
        assert!(report.to_json().is_object());
        if let Verdict::Rejected(rejection) = &report.verdict {
            assert!(rejection.to_string().contains("help: "));
        }

        if !matches!(report.verdict, Verdict::Invalid(_)) {
            checked += 1;
        }
    }
    checked
}

#[test]
fn arbitrary_and_corrupted_logs_never_panic() {
    let mut rng = Rng::new(1);
    for (format, text) in EXAMPLES {
        let mut validator = lock_validator(&LogFormat::parse(format).unwrap());

        let mut checked = 0;
        for _ in 0..400 {
            checked += check_in_all_orders(&mut validator, &damage(text, &mut rng));

            let noise: Vec<u8> = (0..rng.below(40)).map(|_| rng.byte()).collect();
            check_in_all_orders(&mut validator, &noise);
        }
        assert!(checked > 40, "only {checked} logs reached the spec");
    }
}

#[test]
fn values_of_any_type_and_depth_never_panic() {
    let (format, _) = EXAMPLES[1];
    let mut validator = lock_validator(&LogFormat::parse(format).unwrap());

    let mut values: Vec<String> = TOKENS.split_whitespace().map(str::to_owned).collect();
    for depth in [120, 10_000] {
        values.push("[".repeat(depth) + &"]".repeat(depth));
    }

    let fields = "event client node time sent received state holder grants waiting state.tenfold";
    let mut checked = 0;
    for field in fields.split(' ') {
        for value in &values {
            let text = format!("event=Wait client=c1 time=1 {field}={value}");
            checked += check_in_all_orders(&mut validator, text.as_bytes());
        }
    }
    assert!(checked > 500, "only {checked} logs reached the spec");
}

#[test]
fn corrupted_formats_never_panic() {
    let mut rng = Rng::new(2);
    let mut valid = 0;

    for (format, text) in EXAMPLES {
        for _ in 0..600 {
            let damaged = damage(format, &mut rng);
            match LogFormat::parse(&String::from_utf8_lossy(&damaged)) {
                Ok(format) => {
                    valid += 1;
                    check_in_all_orders(&mut lock_validator(&format), text.as_bytes());
                }
                Err(error) => assert!(!error.to_string().is_empty()),
            }
        }
    }
    assert!(valid > 50, "only {valid} formats were valid");
}

#[test]
fn advice_quotes_the_name_of_an_event_for_the_shell() {
    let text = br#"{"event": "a'; reboot; '"}"#;

    let error = invalid(lock(text, "", Settings::default()));
    assert!(error.help.contains(r"--skip-event='a'\''; reboot; '\''',"));
}

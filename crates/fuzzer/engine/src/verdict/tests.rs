use super::*;

const SCOPES: [Scope; 3] = [Scope::Schedules, Scope::Sample, Scope::Search];
const UNDECIDED: Checked = Checked::Undecided(std::borrow::Cow::Borrowed("a limit"));

/// Returns a ledger with one obligation, and one execution for each outcome.
fn ledger(need: Need, outcomes: &[Checked], waivers: &[Waiver]) -> Ledger {
    let obligation = Obligation::new("new/part", need, "it works", "repair it");
    let mut ledger = Ledger::new(vec![obligation], waivers);
    for outcome in outcomes {
        ledger.executions += 1;
        ledger.record("new/part", outcome);
    }
    ledger
}

fn skipped(count: usize) -> Vec<Checked> {
    vec![Checked::held_if(false, "no input"); count]
}

#[test]
fn a_check_that_reports_nothing_is_unknown() {
    let text = ledger(Need::Soon, &[], &[]).unknown(Scope::Search).unwrap();
    assert!(text.contains("no execution showed that it works"), "{text}");
}

#[test]
fn each_scope_is_held_to_its_own_promise() {
    for (need, outcomes, is_unknown) in [
        (Need::Soon, skipped(19), [false, false, true]),
        (Need::Soon, skipped(20), [false, true, true]),
        (Need::Eventually, skipped(999), [false, false, true]),
        (Need::Eventually, skipped(1000), [false, true, true]),
        (Need::Rarely, skipped(199), [false; 3]),
        (Need::Rarely, skipped(200), [false, false, true]),
        (Need::Optional, skipped(1000), [false; 3]),
        (
            Need::Soon,
            [skipped(50), vec![Checked::Held]].concat(),
            [false; 3],
        ),
        (Need::Soon, vec![Checked::Held, UNDECIDED], [true; 3]),
        (
            Need::Soon,
            vec![Checked::Held, Checked::Held, UNDECIDED],
            [true, false, false],
        ),
        (Need::Always, vec![Checked::Held], [false; 3]),
        (
            Need::Always,
            vec![Checked::Held, Checked::Held, UNDECIDED],
            [true; 3],
        ),
    ] {
        let verdicts = |waivers| {
            let ledger = ledger(need, &outcomes, waivers);
            SCOPES.map(|scope| ledger.unknown(scope).is_some())
        };

        let waivers = [Waiver::new("new", "a test")];
        assert_eq!(verdicts(&[]), is_unknown, "{need:?} {}", outcomes.len());
        assert_eq!(verdicts(&waivers), [false; 3]);
    }
}

#[test]
fn the_message_tells_a_short_run_from_a_broken_setup() {
    let text = |count| {
        ledger(Need::Soon, &skipped(count), &[])
            .unknown(Scope::Search)
            .unwrap()
    };

    assert!(text(3).starts_with(
        "unknown: the run was too short to check `new/part`\n  \
         skipped in 3 of 3 executions: no input\n  \
         help: run longer; if that does not help, repair it\n"
    ));
    assert!(text(20).starts_with("unknown: this setup does not check `new/part`\n"));
}

#[test]
fn jobs_share_their_evidence() {
    let mut all = ledger(Need::Soon, &skipped(2), &[]);
    all.merge(ledger(Need::Soon, &[Checked::Held], &[]));
    assert_eq!((all.unknown(Scope::Search), all.executions), (None, 3));

    all.merge(ledger(Need::Soon, &[UNDECIDED], &[]));
    assert!(all.unknown(Scope::Search).unwrap().contains("a limit"));
}

#[test]
fn a_waiver_needs_a_reason_and_should_match_something() {
    assert!(check_waivers(&[Waiver::new("new", " ")]).is_err());

    let ledger = ledger(Need::Soon, &[], &[Waiver::new("ne", "a typo")]);
    assert_eq!(
        ledger.warnings(),
        ["the waiver for `ne` matches no obligation"]
    );
    assert_eq!(ledger.notes(), ["waived `ne`: a typo"]);
    assert!(ledger.unknown(Scope::Search).is_some());
}

#[test]
fn waivers_with_the_same_reason_share_a_line() {
    let mut waivers =
        Vec::from_iter(('a'..='h').map(|name| Waiver::new(&name.to_string(), "same")));
    waivers.push(Waiver::new("new", "other"));

    assert_eq!(
        ledger(Need::Soon, &[], &waivers).notes(),
        [
            "waived `a`, `b`, `c`, `d`, `e`, `f` and 2 more: same",
            "waived `new`: other"
        ]
    );
}

//! Tests the depth-first search, using client calls to a register.

use super::*;

/// A call takes effect in a step that no line shows.
const REGISTER: &str = r#"
EXTENDS Naturals
VARIABLES value, calls
Client == 1..12
Idle == [kind |-> "idle", value |-> 0]
Init == value = 0 /\ calls = [c \in Client |-> Idle]
Set(c, kind, v) == calls' = [calls EXCEPT ![c] = [kind |-> kind, value |-> v]]
Call(client, kind, number) == Set(client, kind, number) /\ UNCHANGED value
Return(client, number) == /\ calls[client] = [kind |-> "done", value |-> number]
                          /\ Set(client, "idle", 0)
                          /\ UNCHANGED value
Apply(c) == /\ calls[c].kind \in {"read", "write"}
            /\ value' = IF calls[c].kind = "write" THEN calls[c].value ELSE value
            /\ Set(c, "done", value')
Next == \E c \in Client : Apply(c)
NotNine == value # 9
"#;

fn check(text: &str, settings: Settings) -> LogReport {
    let spec = spec(REGISTER, "INIT Init NEXT Next INVARIANT NotNine");
    let format = LogFormat::parse("syntax = 'logfmt'").unwrap();
    let mut validator = Validator::new(spec, &format, settings).unwrap();
    validator.check(vec![log("a.log", text.as_bytes())], None, &mut |_| ())
}

fn settings(unlogged: usize, max_matching_states: usize) -> Settings {
    Settings {
        unlogged,
        max_matching_states,
        ..Settings::default()
    }
}

/// Returns a log in which eight writes never return, and a read then returns `result`.
fn open_writes(result: u32) -> String {
    let mut text = String::new();
    for client in 1..=8 {
        text += &format!("event=Call client={client} kind=write number={client}\n");
    }
    text + &format!("event=Call client=9 kind=read number=0\nevent=Return client=9 number={result}")
}

#[test]
fn a_correct_log_with_too_many_states_is_accepted() {
    let report = check(&open_writes(7), settings(6, 100));
    assert_eq!(report.verdict, Verdict::Accepted);
    assert_eq!((report.events, report.actions["Call"]), (10, 9));
}

#[test]
fn a_wrong_log_with_too_many_states_is_explained() {
    let rejection = rejection(check(&open_writes(11), settings(6, 100)));
    assert_eq!(rejection.line, 10);
    assert!(rejection.signature.contains("Return needs calls[client] ="));

    let context: Vec<u64> = rejection.accepted.iter().map(|line| line.line).collect();
    assert_eq!(context, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
}

#[test]
fn the_verdict_at_the_limit_is_unknown() {
    let settings = Settings {
        search_limit: 200,
        ..settings(6, 100)
    };

    let report = check(&open_writes(11), settings);
    assert!(matches!(&report.verdict, Verdict::Unknown(limit) if limit.line == Some(10)));
    assert_eq!(report.to_json()["verdict"], "unknown");
}

/// Returns a log of three clients. Some results are wrong, and some lines show the value.
fn random_log(random: &mut impl FnMut(u64) -> u64) -> String {
    let mut text = String::new();
    let mut open = [None; 3];
    let mut written = 0;

    for _ in 0..4 + random(14) {
        let index = random(3) as usize;
        let client = index + 1;
        text += &match open[index].take() {
            Some(0) => format!("event=Return client={client} number={written}"),
            Some(number) => format!("event=Return client={client} number={number}"),
            None => {
                let number = [0, 0, 0, 0, 1, 1, 1, 2, 2, 2, 9][random(11) as usize];
                let kind = if number == 0 { "read" } else { "write" };
                open[index] = Some(number);
                if number > 0 && random(4) > 0 {
                    written = number;
                }
                format!("event=Call client={client} kind={kind} number={number}")
            }
        };

        if random(8) == 0 {
            text += &format!(" value={written}");
        }
        text.push('\n');
    }
    text
}

#[test]
fn both_searches_reject_the_same_line_of_random_logs() {
    let mut seed = 1_u64;
    let mut random = |bound: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) % bound
    };
    let rejected_line = |report: LogReport| match report.verdict {
        Verdict::Accepted => None,
        Verdict::Rejected(rejection) => Some(rejection.line),
        other => panic!("{other:?}"),
    };

    let mut accepted = 0;
    for _ in 0..300 {
        let text = random_log(&mut random);
        let unlogged = 1 + random(3) as usize;
        let few = 1 + random(6) as usize;

        let breadth_first = rejected_line(check(&text, settings(unlogged, usize::MAX)));
        let depth_first = rejected_line(check(&text, settings(unlogged, few)));
        assert_eq!(depth_first, breadth_first, "{unlogged} {few}\n{text}");
        accepted += usize::from(breadth_first.is_none());
    }
    assert!((50..250).contains(&accepted), "{accepted}");
}

//! Fuzzes the `.cfg` parser and checks a spec with each resulting configuration.
#![no_main]

use explore::explore;
use libfuzzer_sys::fuzz_target;

mod explore;

/// A spec with a definition for each kind of statement in a configuration.
const SPEC: &str = "---- MODULE M ----
EXTENDS Integers, Sequences, FiniteSets, TLC
CONSTANTS N, S, Op(_, _), Model
VARIABLES x, s
vars == <<x, s>>
Max == 2
Plus(a, b) == a + b
Init == x = 0 /\\ s \\in {S, {}}
Up == x < Max /\\ x' = x + 1 /\\ UNCHANGED s
Drop == \\E e \\in s : s' = s \\ {e} /\\ x' = (Op(x, N) % 3)
Next == Up \\/ Drop
Spec == Init /\\ [][Next]_vars /\\ WF_vars(Up)
TypeOK == x \\in Int /\\ s \\subseteq S
Small == x < 2
Steps == [][x' # x]_x
Always == []TypeOK
Live == <>(x = 2)
Falls == x' < x
View == <<s, x % 2>>
Al == [x |-> x, next |-> x']
Perms == Permutations(S)
Post == TRUE
ASSUME N \\in Int
====";

fuzz_target!(|text: &str| {
    explore(SPEC, text);
});

//! Fuzzes the parser and the evaluator of TLA+. They must not panic, overflow the stack or hang on
//! any text.
#![no_main]

use explore::explore;
use libfuzzer_sys::fuzz_target;

mod explore;

const CONFIG: &str = "INIT Init NEXT Next INVARIANT Inv CONSTANTS N = 2 S = {a, b}";

fuzz_target!(|text: &str| {
    // Most texts lack some definitions that the configuration names, so they are tried without a
    // configuration, too.
    let explored = explore(text, CONFIG);
    if !explored {
        explore(text, "");
    }
});

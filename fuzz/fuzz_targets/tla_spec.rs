//! Fuzzes the TLA+ parser and evaluator, which must not panic, overflow the stack or hang on any
//! input.
#![no_main]

use explore::explore;
use libfuzzer_sys::fuzz_target;

mod explore;

const CONFIG: &str = "INIT Init NEXT Next INVARIANT Inv CONSTANTS N = 2 S = {a, b}";

fuzz_target!(|text: &str| {
    // Most inputs lack definitions that the configuration refers to, so also try them without it.
    let explored = explore(text, CONFIG);
    if !explored {
        explore(text, "");
    }
});

//! The functions that filters can call.
//!
//! jaq offers regular expressions and Base64 only in a bundle with its clock, time zone and maths
//! functions, so we provide those two with crates that we already depend on.

use std::sync::LazyLock;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use jaq_core::load::parse::Def;
use jaq_core::native::{self, Fun, bome, v};
use jaq_core::{Cv, RunPtr};
use jaq_json::{Error, Val, ValR};
use modelfuzz_core::lossless_text;

use crate::{Jq, from_jq, regex, to_jq};

/// The parts of jaq's library that filters cannot use.
const OMITTED: [&str; 5] = [
    // These have side effects.
    "debug stderr halt halt_error",
    // These can loop forever, or are defined by a function that can.
    "range repeat recurse while until combinations transpose flatten",
    // These need jaq's optional features.
    "logb significand pow10 drem nexttoward scalb gamma todate fromdate @html @htmld @uri @urid",
    // We define these ourselves.
    "@base64d scan scan_ capture",
    // Byte strings represent nodes.
    "tobytes",
];

const DEFINITIONS: &str = r#"
    def recurse: ..;
    def flatten($depth): [.[] | if isarray and $depth > 0 then flatten($depth - 1)[] end];
    def flatten: flatten(infinite);

    def capture($pattern): capture($pattern; "");
    def scan($pattern): scan($pattern; "");

    # jq would decode the word "null", and a missing value would look like corrupt data.
    def @base64d: if . != null then decode_base64 end;

    def _watch($lookup; f): _tried($lookup) | f | _found($lookup);
"#;

fn is_available(name: &str) -> bool {
    !OMITTED
        .iter()
        .flat_map(|names| names.split(' '))
        .any(|omitted| omitted == name)
}

/// Returns the functions that are written in jq.
pub(crate) fn definitions() -> Vec<Def<&'static str>> {
    static PARSED: LazyLock<Vec<Def<&str>>> = LazyLock::new(|| {
        let standard = jaq_core::defs()
            .chain(jaq_std::defs())
            .chain(jaq_json::defs());
        let own = jaq_core::load::parse(DEFINITIONS, |parser| parser.defs());

        standard
            .filter(|definition| is_available(definition.name))
            .chain(own.expect("the definitions are valid"))
            .collect()
    });
    PARSED.clone()
}

/// Returns the functions that are written in Rust.
pub(crate) fn functions() -> impl Iterator<Item = Fun<Jq>> {
    let own: [native::Filter<RunPtr<Jq>>; 10] = [
        ("matches", v(2), |call| bome(regex::matches(call))),
        ("split_matches", v(2), |call| bome(regex::split(call, true))),
        ("split_", v(2), |call| bome(regex::split(call, false))),
        ("capture", v(2), |call| each(regex::capture(call))),
        ("scan", v(2), |call| each(regex::scan(call))),
        ("encode_base64", v(0), |call| {
            bome(Ok(encode_base64(&call.1)))
        }),
        ("decode_base64", v(0), |call| bome(decode_base64(&call.1))),
        ("to_node", v(1), |call| bome(to_node(call))),
        ("_tried", v(1), |call| bome(Ok(record(call, false)))),
        ("_found", v(1), |call| bome(Ok(record(call, true)))),
    ];

    jaq_core::funs()
        .chain(jaq_std::base_funs())
        .chain(jaq_json::funs())
        .filter(|(name, ..)| is_available(name))
        .chain(own.map(native::run::<Jq>))
}

fn each<'a>(outputs: Result<Vec<Val>, Error>) -> jaq_core::ValXs<'a, Val> {
    match outputs {
        Ok(outputs) => Box::new(outputs.into_iter().map(Ok)),
        Err(error) => bome(Err(error)),
    }
}

/// Works like jq's `tostring`.
pub(crate) fn text(value: &Val) -> String {
    match value {
        Val::TStr(bytes) | Val::BStr(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        other => other.to_string(),
    }
}

fn encode_base64(value: &Val) -> Val {
    BASE64_STANDARD.encode(text(value)).into()
}

fn decode_base64(value: &Val) -> ValR {
    match BASE64_STANDARD.decode(text(value)) {
        Ok(bytes) => Ok(lossless_text(&bytes).into()),
        Err(_) => Err(Error::typ(value.clone(), "Base64")),
    }
}

/// Replaces every value that identifies a node, such as its port or saved ID, with that node.
fn to_node((mut scope, input): Cv<'_, Jq>) -> ValR {
    let name = text(&scope.pop_var());
    match (scope.data().to_node)(&name, from_jq(&input)) {
        Some(value) => Ok(to_jq(&value)),
        None => Err(Error::str(format!(
            "`to_node` needs a bootstrap request with `save.{name}`"
        ))),
    }
}

/// Records the input or output of a lookup. A lookup is not to blame if its input is already null.
fn record((mut scope, value): Cv<'_, Jq>, is_output: bool) -> Val {
    let lookup = text(&scope.pop_var());
    if value != Val::Null {
        *scope.data().hits.borrow_mut().entry(lookup).or_default() |= is_output;
    }
    value
}

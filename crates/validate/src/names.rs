//! Mapping module identifiers for events and fields whose own names are not usable in TLA+.

/// A name for the first parameter of a mapping operator, to receive the line's node. Any name that
/// is not a field name also works.
pub const NODE_PARAMETER: &str = "this_node";

/// Returns the name of the operator that overrides an event's same-named action.
///
/// ```
/// use modelfuzz_validate::prefixed_operator;
///
/// assert_eq!(prefixed_operator("Timeout"), "Event_Timeout");
/// assert_eq!(prefixed_operator("became leader"), "Event_became_leader");
/// assert_eq!(prefixed_operator("<"), "Event_x3C");
/// ```
pub fn prefixed_operator(event: &str) -> String {
    format!("Event_{}", identifier(event))
}

/// Replaces the characters that a TLA+ name cannot contain.
pub(crate) fn identifier(name: &str) -> String {
    let mut identifier = String::with_capacity(name.len());
    for c in name.chars() {
        match c {
            _ if c.is_ascii_alphanumeric() => identifier.push(c),
            '_' | ' ' | '-' | '.' | ':' | '/' => identifier.push('_'),
            // Events such as `<` and `>` must keep different names.
            _ => identifier += &format!("x{:X}", u32::from(c)),
        }
    }
    identifier
}

//! Names in a mapping module for events and fields whose own names TLA+ does not allow there.

/// The name that a mapping module can give to its first parameter to get the node of the line.
/// Each name works that is not the name of a field.
pub const NODE_PARAMETER: &str = "this_node";

/// Returns the name of the operator that wins over the action with the name of an event.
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

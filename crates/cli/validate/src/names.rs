//! Mapping module identifiers for events and fields whose own names are not usable in TLA+.

/// Returns the name of the operator that overrides an event's same-named action, such as
/// `Event_became_leader` for `became leader`.
pub(crate) fn prefixed_operator(event: &str) -> String {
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

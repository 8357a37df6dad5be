//! Validates and writes vCards (RFC 6350, RFC 2426).

use crate::{Component, Condition, Error, Property};

/// Parses one vCard of version 2.1, 3.0 or 4.0 that has a UID (RFC 6352 §5.1).
///
/// # Errors
/// [`Condition::ADDRESS_DATA`].
pub fn parse(text: &str) -> Result<Component, Error> {
    let invalid = |reason: &str| Condition::ADDRESS_DATA.failed(format!("the vCard is invalid: {reason}"));
    let card = Component::parse(text, "VCARD").map_err(|reason| invalid(&reason))?;
    if !matches!(card.value("VERSION").map(str::trim), Some("2.1" | "3.0" | "4.0")) {
        return Err(invalid("its VERSION must be 2.1, 3.0 or 4.0"));
    }
    if card.value("UID").is_none_or(str::is_empty) {
        return Err(invalid("it has no UID"));
    }
    Ok(card)
}

fn escape(text: &str) -> String {
    text.replace(char::is_control, " ").replace('\\', "\\\\").replace(',', "\\,").replace(';', "\\;")
}

/// Writes the vCard 3.0 of a name and a mail address.
pub fn of_address(uid: &str, name: &str, address: &str) -> String {
    let name = escape(if name.is_empty() { address } else { name });
    let lines = [
        ("VERSION", "3.0".to_owned()),
        ("UID", escape(uid)),
        ("N", format!(";{name};;;")),
        ("FN", name),
        ("EMAIL", escape(address)),
    ];
    Component::new("VCARD", lines.map(|(name, value)| Property::new(name, value)).into()).to_string()
}

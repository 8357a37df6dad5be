//! Validates, converts and writes vCards (RFC 6350, RFC 2426).

mod convert;
#[cfg(test)]
mod tests;

use crate::content::escape;
use crate::xml::CARDDAV;
use crate::{Component, Condition, Error, Property};

/// The versions to which cards are converted.
pub const VERSIONS: [&str; 2] = ["3.0", "4.0"];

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

/// Converts a valid card to one of [`VERSIONS`] (RFC 6352 §5.1.1). A card of that version is returned as it is.
///
/// # Errors
/// [`Condition::ADDRESS_DATA`], or `supported-address-data` for another version.
pub fn convert(text: String, version: &str) -> Result<String, Error> {
    let mut card = parse(&text)?;
    if card.value("VERSION").map(str::trim) == Some(version) {
        return Ok(text);
    } else if !VERSIONS.contains(&version) {
        return Err(unsupported());
    }
    convert::convert(&mut card, version == "3.0");
    Ok(card.to_string())
}

pub(crate) fn unsupported() -> Error {
    Condition(403, CARDDAV, "supported-address-data").failed("ask for text/vcard of version 3.0 or 4.0")
}

/// The one of [`VERSIONS`] that a header Accept prefers (RFC 9110 §12.5.1); `None` if there is no such one.
pub fn accepted_version(accept: &str) -> Option<&'static str> {
    let accept = accept.to_ascii_lowercase().replace([' ', '\t', '"'], "");
    let quality = |version: &str| {
        let ranges = accept.split(',').filter_map(|range| range.strip_prefix("text/vcard;"));
        let mut ranges = ranges.map(|parameters| parameters.split(';'));
        let mut own =
            ranges.find(|all| all.clone().any(|one| one.strip_prefix("version=") == Some(version)))?;
        own.find_map(|one| one.strip_prefix("q=")).map_or(Some(1.0), |text| text.parse::<f32>().ok())
    };
    let [three, four] = VERSIONS.map(|version| quality(version).unwrap_or(0.0));
    (three > four).then_some("3.0").or((four > three).then_some("4.0"))
}

/// Writes the vCard 3.0 of a name and a mail address. That of a room has the kind `location`.
pub fn of_address(uid: &str, name: &str, address: &str, is_room: bool) -> String {
    let name = escape(if name.is_empty() { address } else { name });
    let lines = [
        ("VERSION", "3.0".to_owned()),
        ("UID", escape(uid)),
        ("N", format!(";{name};;;")),
        ("FN", name),
        ("EMAIL", escape(address)),
    ];
    let kind = is_room.then(|| Property::new(convert::KIND, "location"));
    let properties = lines.into_iter().map(|(name, value)| Property::new(name, value)).chain(kind);
    Component::new("VCARD", properties.collect()).to_string()
}

//! Converts vCards between versions 3.0 (RFC 2426) and 4.0 (RFC 6350 appendix A), and from 2.1.
//!
//! What 3.0 cannot express is written as Apple's applications do. A property or a parameter that the other
//! version lacks is kept as it is, because readers pass over what they do not know.
//!
//! Invariant: a card that is converted and converted back has all of its information.

use crate::content::is_quoted_printable;
use crate::repair::decode;
use crate::time::{format_offset, parse_loose_offset};
use crate::xml::is_allowed;
use crate::{Component, Property};
use std::collections::BTreeSet;

pub(super) const KIND: &str = "X-ADDRESSBOOKSERVER-KIND";
const MEMBER: &str = "X-ADDRESSBOOKSERVER-MEMBER";
const OMIT_YEAR: &str = "X-APPLE-OMIT-YEAR";
/// The leap year that stands for an unknown one.
const NO_YEAR: &str = "1604";
const ANNIVERSARY_LABEL: &str = "_$!<Anniversary>!$_";
const MEDIA: [&str; 4] = ["PHOTO", "LOGO", "SOUND", "KEY"];
const DATES: [&str; 3] = ["BDAY", "ANNIVERSARY", "X-ABDATE"];
/// The types of keys in 3.0, and their media types.
const KEYS: [(&str, &str); 2] = [("PGP", "application/pgp-keys"), ("X509", "application/pkix-cert")];
/// How the base64 of an image begins.
const SIGNATURES: [(&str, &str); 3] = [("/9j/", "jpeg"), ("iVBOR", "png"), ("R0lGOD", "gif")];

fn types(property: &Property) -> Vec<String> {
    let all = property.parameters("TYPE").flat_map(|list| list.split(',')).map(|one| one.trim_matches('"'));
    all.filter(|one| !one.is_empty()).map(str::to_owned).collect()
}

/// Writes the types as a list without quotes, which both versions read.
fn set_types(property: &mut Property, types: &[String]) {
    let quoted = |one: &String| {
        if one.contains([':', ';']) { format!("\"{}\"", one.replace('"', "")) } else { one.replace('"', "") }
    };
    let list = types.iter().map(quoted).collect::<Vec<_>>().join(",");
    property.retain_parameters(|name| name != "TYPE");
    property.set_parameter("TYPE", Some(list.as_str()).filter(|list| !list.is_empty()));
}

/// Removes the first type that `is_wanted` accepts, and returns it.
fn take_type(property: &mut Property, is_wanted: impl Fn(&str) -> bool) -> Option<String> {
    let mut all = types(property);
    let taken = all.remove(all.iter().position(|one| is_wanted(&one.to_ascii_uppercase()))?);
    set_types(property, &all);
    Some(taken)
}

fn add_type(property: &mut Property, added: &str) {
    set_types(property, &[types(property), vec![added.to_owned()]].concat());
}

fn has_value_type(property: &Property, kind: &str) -> bool {
    property.parameter("VALUE").is_some_and(|own| own.eq_ignore_ascii_case(kind))
}

fn after_scheme<'a>(uri: &'a str, scheme: &str) -> Option<&'a str> {
    uri.split_once(':').filter(|(own, _)| own.eq_ignore_ascii_case(scheme)).map(|(_, rest)| rest)
}

fn is_digits(text: &str, length: usize) -> bool {
    text.len() == length && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/+-._".contains(&byte))
}

/// The top-level media type that the types of 3.0 leave out.
fn family(property: &Property) -> &'static str {
    match property.name.as_str() {
        "SOUND" => "audio/",
        "KEY" => "application/",
        _ => "image/",
    }
}

fn rename(property: &mut Property, name: &str) {
    *property = property.like(name, property.value().to_owned());
}

/// Moves the value of one parameter to another, if it is a small number.
fn move_rank(property: &mut Property, from: &str, to: &str) {
    if let Some(rank) = property.parameter(from).and_then(|rank| rank.parse::<u8>().ok()) {
        property.set_parameter(from, None);
        property.set_parameter(to, Some(&rank.to_string()));
    }
}

/// Decodes quoted-printable (RFC 2045 §6.7) without its soft line breaks.
fn unquote(text: &str) -> Vec<u8> {
    let mut parts = text.split('=');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let digits = part.split_at_checked(2).filter(|(digits, _)| !digits.starts_with('+'));
        match digits.and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 16).ok()?, rest))) {
            Some((byte, rest)) => bytes.extend([byte].iter().chain(rest.as_bytes())),
            None => bytes.extend(b"=".iter().chain(part.as_bytes())),
        }
    }
    bytes
}

/// Rewrites the encodings, the escapes and the nameless parameters of 2.1 as 3.0.
fn from_2_1(property: &mut Property) {
    let is_base64 = property.is_base64();
    let mut value = property.value().to_owned();
    if is_quoted_printable(property.text().as_bytes()) {
        value = decode(&unquote(&value), property.parameter("CHARSET"));
    }
    match property.name.as_str() {
        _ if is_base64 => value.retain(|one| !one.is_whitespace()),
        "N" | "ADR" | "ORG" | "FN" | "NOTE" | "TITLE" | "ROLE" | "LABEL" => {
            let is_structured = matches!(property.name.as_str(), "N" | "ADR" | "ORG");
            let escape = |part: &str| {
                let part = part.replace('\\', "\\\\").replace(',', "\\,");
                if is_structured { part } else { part.replace(';', "\\;") }
            };
            value = value.split("\\;").map(escape).collect::<Vec<_>>().join("\\;");
        }
        "GEO" => value = value.replace(',', ";"),
        _ => {}
    }
    take_type(property, |one| matches!(one, "QUOTED-PRINTABLE" | "BASE64" | "8BIT" | "7BIT"));
    property.retain_parameters(|name| !matches!(name, "CHARSET" | "ENCODING"));
    property.set_parameter("ENCODING", is_base64.then_some("b"));
    if has_value_type(property, "URL") {
        property.set_parameter("VALUE", Some("uri"));
    }
    set_types(property, &types(property));
    property.set_value(
        value.replace("\r\n", "\n").replace(['\r', '\n'], "\\n").replace(|one| !is_allowed(one), ""),
    );
}

fn media_to_3(property: &mut Property) {
    let data = after_scheme(property.value(), "data").map(|data| data.replace('\\', ""));
    let parts =
        data.as_deref().and_then(|data| data.split_once(";base64,")).filter(|(kind, _)| is_token(kind));
    let Some((kind, content)) = parts else {
        return property
            .set_parameter("VALUE", Some(if has_value_type(property, "text") { "text" } else { "uri" }));
    };
    let key = KEYS.iter().find(|key| key.1 == kind).map(|key| key.0.to_owned());
    let short = key.or_else(|| kind.strip_prefix(family(property)).map(str::to_ascii_uppercase));
    // Each edit writes the line again, so the large value comes last.
    property.set_value(String::new());
    property.set_parameter("VALUE", None);
    property.set_parameter("ENCODING", Some("b"));
    add_type(property, short.as_deref().unwrap_or(kind));
    property.set_value(content.to_owned());
}

fn media_to_4(property: &mut Property) {
    if !property.is_base64() {
        return property.set_parameter("VALUE", has_value_type(property, "text").then_some("text"));
    }
    let content = property.value().replace([' ', '\t'], "");
    property.set_value(String::new());
    let given = take_type(property, |one| is_token(one) && !matches!(one, "HOME" | "WORK" | "BASE64"));
    let seen = || {
        SIGNATURES.iter().find(|(start, _)| content.starts_with(start)).map(|(_, kind)| (*kind).to_owned())
    };
    let kind = match given.or_else(seen).map(|kind| kind.to_ascii_lowercase()) {
        None => "application/octet-stream".to_owned(),
        Some(kind) if kind.contains('/') => kind,
        Some(kind) => match KEYS.iter().find(|key| key.0.eq_ignore_ascii_case(&kind)) {
            Some(key) => key.1.to_owned(),
            None => format!("{}{}", family(property), if kind == "jpg" { "jpeg" } else { &kind }),
        },
    };
    take_type(property, |one| one == "BASE64");
    property.retain_parameters(|name| !matches!(name, "ENCODING" | "VALUE"));
    property.set_value(format!("data:{kind};base64,{content}"));
}

fn date_to_3(property: &mut Property) -> Option<()> {
    let value = property.value().to_owned();
    let (year, day) = match value.strip_prefix("--") {
        Some(day) => (NO_YEAR, day.replace('-', "")),
        None => value.split_at_checked(4).map(|(year, day)| (year, day.to_owned()))?,
    };
    let (month, day) = day.split_at_checked(2).filter(|_| is_digits(year, 4) && is_digits(&day, 4))?;
    property.set_parameter("VALUE", None);
    property.set_parameter(OMIT_YEAR, value.starts_with("--").then_some(NO_YEAR));
    property.set_value(format!("{year}-{month}-{day}"));
    Some(())
}

fn date_to_4(property: &mut Property) -> Option<()> {
    let value = property.value().to_owned();
    let (date, time) = value.split_at_checked(value.find('T').unwrap_or(value.len()))?;
    let digits = date.replace('-', "");
    let time = time.replace(':', "");
    let date = if date.starts_with("--") { format!("{NO_YEAR}{digits}") } else { digits };
    let (year, day) = date.split_at_checked(4).filter(|_| is_digits(&date, 8))?;
    let is_omitted = year == NO_YEAR || property.parameter(OMIT_YEAR) == Some(year);
    property.retain_parameters(|name| name != OMIT_YEAR && name != "VALUE");
    property.set_value(format!("{}{day}{time}", if is_omitted { "--" } else { year }));
    Some(())
}

/// Whether a number can be a `tel:` URI as it is (RFC 3966 §5.1.4).
fn is_global(number: &str) -> bool {
    let (number, extension) = number.split_once(";ext=").unwrap_or((number, "0"));
    let is_dialled = |text: &str| {
        text.contains(|one: char| one.is_ascii_digit())
            && text.bytes().all(|byte| byte.is_ascii_digit() || b"-.()".contains(&byte))
    };
    number.strip_prefix('+').is_some_and(is_dialled) && is_dialled(extension)
}

/// Replaces the value and its type.
fn retype(property: &mut Property, kind: Option<&str>, value: String) {
    property.set_parameter("VALUE", kind);
    property.set_value(value);
}

fn property_to_3(property: &mut Property) {
    if property.parameter("TYPE").is_some() && !MEDIA.contains(&property.name.as_str()) {
        set_types(property, &types(property));
    }
    if property.parameter("PREF") == Some("1") {
        property.set_parameter("PREF", None);
        take_type(property, |one| one == "PREF");
        add_type(property, "pref");
    }
    move_rank(property, "PREF", "X-PREF");
    let value = property.value();
    let is_text = has_value_type(property, "text");
    match property.name.as_str() {
        "KIND" if value.eq_ignore_ascii_case("org") => *property = Property::new("X-ABSHOWAS", "COMPANY"),
        "KIND" => rename(property, KIND),
        "MEMBER" => rename(property, MEMBER),
        "TEL" if let Some(number) = after_scheme(value, "tel") => retype(property, None, number.to_owned()),
        "GEO" if let Some(place) = after_scheme(value, "geo").filter(|place| !place.contains(';')) => {
            retype(property, None, place.replace('\\', "").replace(',', ";"));
        }
        "TZ" if !is_text && !has_value_type(property, "uri") => {
            match parse_loose_offset(value).map(format_offset) {
                Some(mut offset) => {
                    offset.insert(3, ':');
                    retype(property, None, offset);
                }
                None => property.set_parameter("VALUE", Some("text")),
            }
        }
        name if MEDIA.contains(&name) => media_to_3(property),
        name if DATES.contains(&name) && !is_text => drop(date_to_3(property)),
        _ => {}
    }
}

fn property_to_4(property: &mut Property, has_kind: bool) {
    if take_type(property, |one| one == "PREF").is_some() {
        property.set_parameter("X-PREF", None);
        property.set_parameter("PREF", Some("1"));
    }
    move_rank(property, "X-PREF", "PREF");
    let value = property.value();
    let is_text = has_value_type(property, "text");
    match property.name.as_str() {
        "X-ABSHOWAS" if !has_kind && value.eq_ignore_ascii_case("COMPANY") => {
            *property = Property::new("KIND", "org")
        }
        KIND => *property = property.like("KIND", value.to_ascii_lowercase()),
        MEMBER => rename(property, "MEMBER"),
        "TEL" if is_global(value) => retype(property, Some("uri"), format!("tel:{value}")),
        "GEO" if !value.contains(':') => {
            retype(property, None, format!("geo:{}", value.replace('\\', "").replace(';', ",")))
        }
        "TZ" if is_text => property.set_parameter("VALUE", None),
        "TZ" if let Some(offset) = parse_loose_offset(value) => {
            retype(property, Some("utc-offset"), format_offset(offset))
        }
        name if MEDIA.contains(&name) => media_to_4(property),
        name if (DATES.contains(&name) || name == "REV") && !is_text => drop(date_to_4(property)),
        _ => {}
    }
}

/// Writes the anniversary as a date with a label, in a group of its own.
fn label_anniversary(card: &mut Component) -> Option<()> {
    let used: BTreeSet<_> = card.properties.iter().map(|one| one.group().to_ascii_lowercase()).collect();
    let group =
        (1..=used.len() + 1).map(|number| format!("item{number}.")).find(|one| !used.contains(one))?;
    let is_plain = |one: &&mut Property| one.group().is_empty() && !has_value_type(one, "text");
    let date = card.properties.iter_mut().filter(is_plain).find(|one| one.name == "ANNIVERSARY")?;
    *date = date.like("X-ABDATE", date.value().to_owned()).in_group(&group);
    card.properties.push(Property::new("X-ABLABEL", ANNIVERSARY_LABEL).in_group(&group));
    Some(())
}

/// The inverse of [`label_anniversary`].
fn name_anniversary(card: &mut Component) -> Option<()> {
    let label =
        card.all("X-ABLABEL").find(|label| label.value() == ANNIVERSARY_LABEL && !label.group().is_empty());
    let group = label.filter(|_| card.get("ANNIVERSARY").is_none())?.group().to_owned();
    let is_member = |one: &Property, name: &str| one.name == name && one.group().eq_ignore_ascii_case(&group);
    let date = card.properties.iter_mut().find(|one| is_member(one, "X-ABDATE"))?;
    *date = date.like("ANNIVERSARY", date.value().to_owned()).in_group("");
    card.properties.retain(|one| !is_member(one, "X-ABLABEL"));
    Some(())
}

/// Adds the names that a version requires, and removes an empty one that it does not.
fn complete_names(card: &mut Component, is_3: bool) {
    if card.get("FN").is_none() {
        let parts: Vec<_> =
            card.value("N").unwrap_or_default().split(';').take(2).filter(|part| !part.is_empty()).collect();
        let name =
            parts.into_iter().rev().map(|part| part.trim_end_matches('\\')).collect::<Vec<_>>().join(" ");
        card.properties.push(Property::new("FN", name));
    }
    if !is_3 {
        card.properties.retain(|one| one.name != "N" || one.value() != ";;;;");
    } else if card.get("N").is_none() {
        // Apple's applications show the N of a group.
        let name = card.value("FN").filter(|_| card.has(KIND, "group")).unwrap_or_default();
        card.properties
            .push(Property::new("N", format!("{};;;;", name.replace("\\;", ";").replace(';', "\\;"))));
    }
}

/// Converts a card of another version to 3.0, or else to 4.0.
pub(super) fn convert(card: &mut Component, is_3: bool) {
    let from = card.value("VERSION").unwrap_or_default().trim().to_owned();
    card.remove(&["VERSION"]);
    if from == "2.1" {
        card.properties.iter_mut().filter(|one| one.name != "UID").for_each(from_2_1);
    }
    if !is_3 {
        let has_kind = card.get(KIND).or(card.get("KIND")).is_some();
        card.properties.iter_mut().for_each(|one| property_to_4(one, has_kind));
        name_anniversary(card);
    } else if from == "4.0" {
        card.properties.retain(|one| one.name != "KIND" || !one.value().eq_ignore_ascii_case("individual"));
        card.properties.iter_mut().for_each(property_to_3);
        label_anniversary(card);
    }
    complete_names(card, is_3);
    card.properties.insert(0, Property::new("VERSION", if is_3 { "3.0" } else { "4.0" }));
}

//! Header properties and their parsed forms (RFC 8621 §4.1.2 and §4.1.3).

use estafette_mime::{ADDRESSES_MAX, EnvelopeAddress, FIELD_MAX_BYTES, address_list, decode_words, unfolded};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use unicode_normalization::UnicodeNormalization;

/// The longest field name in a property, in bytes.
const NAME_MAX_BYTES: usize = 200;
/// The most message IDs that are read from a field.
const ITEMS_MAX: usize = 10_000;

/// The form in which a field is parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Raw,
    Text,
    Addresses,
    GroupedAddresses,
    MessageIds,
    Date,
    Urls,
}

/// The convenience properties, with their fields and forms.
const SHORTHANDS: [(&str, &str, Form); 11] = [
    ("messageId", "Message-ID", Form::MessageIds),
    ("inReplyTo", "In-Reply-To", Form::MessageIds),
    ("references", "References", Form::MessageIds),
    ("sender", "Sender", Form::Addresses),
    ("from", "From", Form::Addresses),
    ("to", "To", Form::Addresses),
    ("cc", "Cc", Form::Addresses),
    ("bcc", "Bcc", Form::Addresses),
    ("replyTo", "Reply-To", Form::Addresses),
    ("subject", "Subject", Form::Text),
    ("sentAt", "Date", Form::Date),
];

/// A property of the form `header:NAME:asFORM:all`, or a convenience property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Property<'a> {
    pub(crate) name: &'a str,
    pub(crate) form: Form,
    pub(crate) all: bool,
}

impl<'a> Property<'a> {
    /// Parses a property of an email.
    pub(crate) fn of_email(text: &'a str) -> Option<Property<'a>> {
        let shorthand = SHORTHANDS.iter().find(|(property, ..)| *property == text);
        shorthand
            .map(|&(_, name, form)| Property { name, form, all: false })
            .or_else(|| Property::of_part(text))
    }

    /// Parses a property of a body part. RFC 8621 §4.1.2 allows only some forms for the standard fields,
    /// but clients use others, and each has one meaning.
    pub(crate) fn of_part(text: &'a str) -> Option<Property<'a>> {
        let text = text.strip_prefix("header:")?;
        let (text, all) = text.strip_suffix(":all").map_or((text, false), |rest| (rest, true));
        let (name, form) = text.split_once(':').unwrap_or((text, "asRaw"));
        let form = match form {
            "asRaw" => Form::Raw,
            "asText" => Form::Text,
            "asAddresses" => Form::Addresses,
            "asGroupedAddresses" => Form::GroupedAddresses,
            "asMessageIds" => Form::MessageIds,
            "asDate" => Form::Date,
            "asURLs" => Form::Urls,
            _ => return None,
        };
        let is_name =
            (1..=NAME_MAX_BYTES).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_graphic());
        is_name.then_some(Property { name, form, all })
    }

    /// Reads the property from a header block.
    pub(crate) fn read(self, block: &[u8]) -> Value {
        let values = estafette_mime::field_values(block, self.name);
        if self.all {
            return values.map(|value| parsed(value, self.form)).collect();
        }
        values.last().map_or(Value::Null, |value| parsed(value, self.form))
    }
}

/// An `EmailAddress`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// The display name.
    pub name: Option<String>,
    /// The address. In a received message or a draft, it can be malformed.
    pub email: String,
}

/// An `EmailAddressGroup`. Consecutive addresses outside groups form a group without a name.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) name: Option<String>,
    pub(crate) addresses: Vec<Address>,
}

fn raw(value: &[u8]) -> String {
    String::from_utf8_lossy(value).replace('\0', "")
}

fn text(value: &[u8]) -> String {
    decode_words(value, FIELD_MAX_BYTES).chars().filter(|c| *c == '\t' || !c.is_control()).nfc().collect()
}

fn address(entry: &EnvelopeAddress) -> Option<Address> {
    let present = |part: &Option<bytes::Bytes>, placeholders: &[&str]| {
        part.as_deref().map(raw).filter(|part| !placeholders.contains(&part.as_str()))
    };
    let local = present(&entry.mailbox, &["MISSING_MAILBOX"]).unwrap_or_default();
    let needs_quotes = local.contains(|c| " \"(),:;<>@[\\]".contains(c));
    let email = match present(&entry.host, &["MISSING_DOMAIN", "SYNTAX_ERROR"]) {
        Some(domain) if needs_quotes => format!("{}@{domain}", estafette_mime::encode::quoted(&local)),
        Some(domain) => format!("{local}@{domain}"),
        None => local,
    };
    let name =
        entry.name.as_deref().map(text).map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());
    (name.is_some() || !email.is_empty()).then_some(Address { name, email })
}

/// Parses an address list.
pub(crate) fn groups(value: &[u8]) -> Vec<Group> {
    let mut groups = Vec::new();
    let mut is_open = false;
    for entry in address_list(&unfolded(value), ADDRESSES_MAX) {
        if entry.host.is_none() {
            // The start of a group has a name, and its end has none.
            is_open = entry.mailbox.is_some();
            groups.extend(entry.mailbox.map(|name| Group { name: Some(text(&name)), addresses: Vec::new() }));
        } else if let Some(address) = address(&entry) {
            match groups.last_mut().filter(|_| is_open) {
                Some(Group { addresses, .. }) => addresses.push(address),
                None => groups.push(Group { name: None, addresses: vec![address] }),
            }
            is_open = true;
        }
    }
    groups
}

/// The texts between angle brackets outside comments, without white space.
pub(crate) fn bracketed(value: &[u8]) -> Vec<String> {
    let mut items = Vec::new();
    let mut item = None::<Vec<u8>>;
    let mut depth = 0_usize;
    for byte in value.iter().filter(|byte| !byte.is_ascii_whitespace()) {
        match (*byte, &mut item) {
            (b'>', Some(_)) => {
                items.extend(item.take().filter(|item| !item.is_empty()).map(|item| raw(&item)))
            }
            (b'<', _) if depth == 0 && items.len() < ITEMS_MAX => item = Some(Vec::new()),
            (byte, Some(item)) => item.push(byte),
            (b'(', None) => depth += 1,
            (b')', None) => depth = depth.saturating_sub(1),
            (_, None) => {}
        }
    }
    items
}

fn parsed(value: &[u8], form: Form) -> Value {
    match form {
        Form::Raw => raw(value).into(),
        Form::Text => text(value).into(),
        Form::Addresses => {
            json!(groups(value).into_iter().flat_map(|group| group.addresses).collect::<Vec<_>>())
        }
        Form::GroupedAddresses => json!(groups(value)),
        Form::MessageIds => Some(bracketed(value)).filter(|items| !items.is_empty()).into(),
        Form::Urls => Some(super::urls::urls(value)).filter(|items| !items.is_empty()).into(),
        Form::Date => estafette_mime::date::parse(value).and_then(crate::date::format).into(),
    }
}

/// Iterates over the items of the `headers` property.
pub(crate) fn all(block: &[u8]) -> impl Iterator<Item = Value> {
    estafette_mime::fields(block).map(|field| json!({"name": raw(field.name()), "value": raw(field.value())}))
}

/// The time of the most recent `Received` field, in ms since 1970.
pub fn received_ms(block: &[u8]) -> Option<i64> {
    let value = estafette_mime::field_values(block, "Received").next()?;
    let date = estafette_mime::date::parse(value.rsplit(|byte| *byte == b';').next()?)?;
    Some(date.unix_timestamp() * 1000)
}

/// Whether a blob begins with a header field or an mbox separator, as a message does.
pub fn is_message(block: &[u8]) -> bool {
    let is_field = |field: estafette_mime::Field<'_>| {
        !field.name().is_empty()
            && field.name().iter().all(u8::is_ascii_graphic)
            && field.raw().contains(&b':')
    };
    block.starts_with(b"From ") || estafette_mime::fields(block).next().is_some_and(is_field)
}

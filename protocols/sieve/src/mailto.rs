//! The URI of a notification method (RFC 5435 §3.2). Only `mailto` is supported (RFC 5436, RFC 6068).

use crate::header::is_field_name;
use percent_encoding::percent_decode_str;

/// The parts of a `mailto` URI that a notification uses. Other header fields are ignored.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Mailto {
    /// The addresses of the path and of the fields `to` and `cc`.
    pub(crate) recipients: Vec<String>,
    pub(crate) subject: Option<String>,
    pub(crate) body: Option<String>,
}

/// Returns whether `uri` has a valid scheme (RFC 3986 §3.1) other than `mailto`.
pub(crate) fn is_other_method(uri: &str) -> bool {
    uri.split_once(':').is_some_and(|(scheme, _)| {
        scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
            && !scheme.eq_ignore_ascii_case("mailto")
    })
}

/// Parses a `mailto` URI. Returns `None` if it is invalid, or has another scheme.
pub(crate) fn parse(uri: &str) -> Option<Mailto> {
    let (_, rest) = uri.split_once(':').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("mailto"))?;
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let mut mailto = Mailto { recipients: addresses(path)?, ..Mailto::default() };
    for field in query.split('&').filter(|field| !field.is_empty()) {
        let (name, value) = field.split_once('=')?;
        match unescaped(name).filter(|name| is_field_name(name))?.to_ascii_lowercase().as_str() {
            "to" | "cc" => mailto.recipients.extend(addresses(value)?),
            "subject" => mailto.subject = Some(unescaped(value)?),
            "body" => mailto.body = Some(unescaped(value)?),
            _ => {}
        }
    }
    Some(mailto)
}

fn addresses(list: &str) -> Option<Vec<String>> {
    let list = unescaped(list)?;
    list.split(',').filter(|address| !address.is_empty()).map(crate::address::mailbox).collect()
}

fn unescaped(text: &str) -> Option<String> {
    percent_decode_str(text).decode_utf8().ok().map(String::from)
}

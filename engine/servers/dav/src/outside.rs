//! Objects that come from outside in bulk: from an import, or from the feed of a subscription.
//!
//! Invariant: they are repaired and validated as in a PUT, and scheduling never sees them.

use crate::collection::describe;
use crate::digest;
use crate::target::Home;
use axum::http::{HeaderMap, HeaderValue, header};
use base64::Engine;
use estafette_dav::{Calendar, Error, card, repair, split};
use estafette_mailbox::Document;
use estafette_record::{Decode, Encode, as_bytes};

/// A commit ends after this many objects or bytes, so that the other writes of the shard wait little.
pub(crate) const BATCH_OBJECTS: usize = 100;
pub(crate) const BATCH_BYTES: usize = 256 * 1024;

/// A valid object that is ready to be stored.
#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(crate) struct Object {
    #[n(0)] pub(crate) uid: String,
    /// The type of its component; `None` for a vCard.
    #[n(1)] pub(crate) kind: Option<String>,
    /// The result of [`essence`].
    #[cbor(n(2), with = "as_bytes")] pub(crate) essence: [u8; 16],
    #[n(3)] pub(crate) document: Document,
    #[n(4)] pub(crate) text: String,
}

/// A hash that stays the same when a program only writes an object anew.
pub(crate) fn essence(text: &str) -> [u8; 16] {
    digest(split::essence(text).as_bytes())
}

impl Object {
    pub(crate) fn parse(home: Home, text: String) -> Result<Object, Error> {
        if home == Home::Calendars {
            return Ok(Object::of_calendar(&Calendar::parse(&text)?, text));
        }
        let uid = card::parse(&text)?.value("UID").unwrap_or_default().to_owned();
        Ok(Object { kind: None, essence: essence(&text), document: describe(&text, &uid, None), uid, text })
    }

    pub(crate) fn of_calendar(calendar: &Calendar, text: String) -> Object {
        let uid = calendar.uid().to_owned();
        let kind = Some(calendar.kind().to_owned());
        Object { kind, essence: essence(&text), document: describe(&text, &uid, Some(calendar)), uid, text }
    }
}

/// Whether text has the end of a VCALENDAR, which a web page or a file that was cut short lacks.
pub(crate) fn ends_calendar(bytes: &[u8]) -> bool {
    const END: &[u8] = b"END:VCALENDAR";
    bytes.windows(END.len()).rev().any(|window| window.eq_ignore_ascii_case(END))
}

/// The charset that a response declares.
pub(crate) fn charset(headers: &HeaderMap) -> Option<String> {
    repair::charset_of(headers.get(header::CONTENT_TYPE)?.to_str().ok()?).map(str::to_owned)
}

/// The value of `Authorization` for `name:password` (RFC 7617 §2).
pub(crate) fn basic(login: &[u8]) -> Option<HeaderValue> {
    let encoded = base64::engine::general_purpose::STANDARD.encode(login);
    let mut value = HeaderValue::try_from(format!("Basic {encoded}")).ok()?;
    value.set_sensitive(true);
    Some(value)
}

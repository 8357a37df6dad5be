//! The LDAP messages that a client needs for StartTLS, binds and paged searches (RFC 4511), without I/O.
//!
//! `ldap3` parses the filters. Its connection is not used, because it puts no limit on a response.
//!
//! Invariant: parsing follows the fixed structure of a message, so it does not recurse, and it borrows
//! all values from the input.

use bytes::BytesMut;
use ldap3::asn1::{ASNTag, write};
use zeroize::Zeroizing;

/// The tags of BER (X.690 §8) and of the operations (RFC 4511 appendix B).
const BOOLEAN: u8 = 0x01;
const INTEGER: u8 = 0x02;
const OCTETS: u8 = 0x04;
const ENUMERATED: u8 = 0x0a;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const BIND_REQUEST: u8 = 0x60;
pub(super) const BIND_RESPONSE: u8 = 0x61;
const SEARCH_REQUEST: u8 = 0x63;
const SEARCH_ENTRY: u8 = 0x64;
pub(super) const SEARCH_DONE: u8 = 0x65;
const SEARCH_REFERENCE: u8 = 0x73;
const EXTENDED_REQUEST: u8 = 0x77;
pub(super) const EXTENDED_RESPONSE: u8 = 0x78;
const FIRST_CHOICE: u8 = 0x80;
const CONTROLS: u8 = 0xa0;
pub(super) const UNBIND: [u8; 2] = [0x42, 0];

/// RFC 4511 §4.14.1 and RFC 2696 §2.
const STARTTLS_OID: &[u8] = b"1.3.6.1.4.1.1466.20037";
const PAGED_RESULTS_OID: &[u8] = b"1.2.840.113556.1.4.319";

/// The most attributes of an entry. Far fewer are requested.
const ATTRIBUTES_MAX: usize = 64;
/// The longest filter in bytes, and its deepest nesting.
const FILTER_MAX_BYTES: usize = 2048;
const FILTER_DEPTH_MAX: usize = 20;

/// The input is not an LDAP message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

/// Returns the sizes in bytes of the header and of the content of the element with which `input` begins;
/// `None` if the header is incomplete.
///
/// # Errors
/// If the length is indefinite (RFC 4511 §5.1) or has more than four bytes.
pub fn sizes(input: &[u8]) -> Result<Option<(usize, usize)>, Malformed> {
    let [_, first, rest @ ..] = input else { return Ok(None) };
    let count = match *first {
        short @ 0..=0x7f => return Ok(Some((2, usize::from(short)))),
        long @ 0x81..=0x84 => usize::from(long & 0x7f),
        _ => return Err(Malformed),
    };
    let length = |bytes: &[u8]| bytes.iter().fold(0_usize, |sum, byte| (sum << 8) | usize::from(*byte));
    Ok(rest.get(..count).map(|bytes| (2 + count, length(bytes))))
}

/// A sequence of elements.
#[derive(Clone, Copy, Debug)]
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn any(&mut self) -> Option<(u8, &'a [u8])> {
        let tag = *self.0.first()?;
        let (header, length) = sizes(self.0).ok()??;
        let (content, rest) = self.0.get(header..)?.split_at_checked(length)?;
        self.0 = rest;
        Some((tag, content))
    }

    fn take(&mut self, wanted: u8) -> Option<&'a [u8]> {
        self.any().filter(|(tag, _)| *tag == wanted).map(|(_, content)| content)
    }

    fn number(&mut self, tag: u8) -> Option<u32> {
        let bytes = self.take(tag).filter(|bytes| (1..=4).contains(&bytes.len()))?;
        Some(bytes.iter().fold(0, |sum, byte| (sum << 8) | u32::from(*byte)))
    }
}

/// An entry that a search has found.
#[derive(Debug)]
pub struct Entry<'a> {
    /// The distinguished name.
    pub dn: &'a [u8],
    attributes: Vec<(&'a [u8], Reader<'a>)>,
}

impl<'a> Entry<'a> {
    /// The attribute descriptions as the server spells them, with their options.
    pub fn names(&self) -> impl Iterator<Item = &'a [u8]> {
        self.attributes.iter().map(|(name, _)| *name)
    }

    /// The values of an attribute, whose name is compared without case.
    pub fn values(&self, name: &[u8]) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let found = self.attributes.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
        let mut values = found.map_or(Reader(&[]), |(_, values)| *values);
        std::iter::from_fn(move || values.take(OCTETS))
    }

    /// The first value of an attribute.
    pub fn first(&self, name: &str) -> Option<&'a [u8]> {
        self.values(name.as_bytes()).next()
    }
}

/// A message from the server.
#[derive(Debug)]
pub enum Response<'a> {
    /// An entry.
    Entry(Entry<'a>),
    /// A reference to another server, which is never followed.
    Reference,
    /// The end of an operation (RFC 4511 §4.1.9).
    Done {
        /// The tag of the response.
        tag: u8,
        /// The result code; 0 is success.
        code: u32,
        /// The diagnostic message.
        text: &'a [u8],
        /// The cookie for the next page; empty after the last one.
        cookie: &'a [u8],
    },
}

/// Parses one complete message into its ID and its content; `None` if it is malformed.
pub fn parse(input: &[u8]) -> Option<(u32, Response<'_>)> {
    let mut message = Reader(Reader(input).take(SEQUENCE)?);
    let id = message.number(INTEGER)?;
    let (tag, content) = message.any()?;
    let mut content = Reader(content);
    let response = match tag {
        SEARCH_ENTRY => Response::Entry(parse_entry(content)?),
        SEARCH_REFERENCE => Response::Reference,
        BIND_RESPONSE | SEARCH_DONE | EXTENDED_RESPONSE => {
            let code = content.number(ENUMERATED)?;
            let _matched_dn = content.take(OCTETS)?;
            let text = content.take(OCTETS)?;
            let has_controls = tag == SEARCH_DONE && !message.0.is_empty();
            let cookie = if has_controls { parse_cookie(Reader(message.take(CONTROLS)?))? } else { &[] };
            Response::Done { tag, code, text, cookie }
        }
        _ => return None,
    };
    Some((id, response))
}

fn parse_entry(mut content: Reader<'_>) -> Option<Entry<'_>> {
    let dn = content.take(OCTETS)?;
    let mut list = Reader(content.take(SEQUENCE)?);
    let mut attributes = Vec::with_capacity(8);
    while !list.0.is_empty() {
        let mut attribute = Reader(list.take(SEQUENCE).filter(|_| attributes.len() < ATTRIBUTES_MAX)?);
        let name = attribute.take(OCTETS)?;
        let values = Reader(attribute.take(SET)?);
        let mut rest = values;
        while !rest.0.is_empty() {
            rest.take(OCTETS)?;
        }
        attributes.push((name, values));
    }
    Some(Entry { dn, attributes })
}

fn parse_cookie(mut controls: Reader<'_>) -> Option<&[u8]> {
    while !controls.0.is_empty() {
        let mut control = Reader(controls.take(SEQUENCE)?);
        if control.take(OCTETS)? == PAGED_RESULTS_OID {
            let (_, value) = std::iter::from_fn(|| control.any()).find(|(tag, _)| *tag == OCTETS)?;
            let mut value = Reader(Reader(value).take(SEQUENCE)?);
            value.take(INTEGER)?;
            return value.take(OCTETS);
        }
    }
    Some(&[])
}

/// An encoded element. It is wiped, because it may contain a password.
pub(super) type Encoded = Zeroizing<Vec<u8>>;

fn element(tag: u8, parts: &[&[u8]]) -> Encoded {
    let size: usize = parts.iter().map(|part| part.len()).sum();
    let mut encoded = Zeroizing::new(Vec::with_capacity(size + 6));
    match u8::try_from(size) {
        Ok(short @ 0..0x80) => encoded.extend([tag, short]),
        _ => encoded.extend([tag, 0x84].into_iter().chain(u32::try_from(size).unwrap_or(0).to_be_bytes())),
    }
    parts.iter().for_each(|part| encoded.extend_from_slice(part));
    encoded
}

/// Encodes a number in the fewest bytes that leave its sign bit clear (X.690 §8.3).
fn integer(number: u32) -> Encoded {
    let bytes = u64::from(number).to_be_bytes();
    let skipped = usize::try_from((u64::from(number).leading_zeros() - 1) / 8).unwrap_or(0);
    element(INTEGER, &[bytes.get(skipped..).unwrap_or_default()])
}

/// Wraps an operation, which may be followed by its controls.
pub(super) fn envelope(id: u32, operation: &[u8]) -> Encoded {
    element(SEQUENCE, &[&integer(id), operation])
}

pub(super) fn start_tls() -> Encoded {
    element(EXTENDED_REQUEST, &[&element(FIRST_CHOICE, &[STARTTLS_OID])])
}

pub(super) fn bind(dn: &[u8], password: &[u8]) -> Encoded {
    element(BIND_REQUEST, &[&integer(3), &element(OCTETS, &[dn]), &element(FIRST_CHOICE, &[password])])
}

/// Encodes a filter (RFC 4515); `None` if it is invalid, too long or too deeply nested.
pub(super) fn filter(text: &str) -> Option<Vec<u8>> {
    let mut depths = text.bytes().scan(0_usize, |depth, byte| {
        *depth = (*depth + usize::from(byte == b'(')).saturating_sub(usize::from(byte == b')'));
        Some(*depth)
    });
    if text.len() > FILTER_MAX_BYTES || depths.any(|depth| depth > FILTER_DEPTH_MAX) {
        return None;
    }
    let mut encoded = BytesMut::new();
    write::encode_into(&mut encoded, ldap3::parse_filter(text).ok()?.into_structure()).ok()?;
    Some(encoded.to_vec())
}

/// The encoded filter for the entries that match `filter` and have exactly `value` in `attribute`.
pub(super) fn and_equal(filter: &[u8], attribute: &str, value: &[u8]) -> Vec<u8> {
    // RFC 4511 §4.5.1: the choices `and` and `equalityMatch`.
    let equal = element(0xa3, &[&element(OCTETS, &[attribute.as_bytes()]), &element(OCTETS, &[value])]);
    element(0xa0, &[&equal, filter]).to_vec()
}

/// A search. It dereferences no aliases, and leaves the limits to the server.
#[derive(Clone, Copy)]
pub(super) struct Search<'a> {
    pub(super) base: &'a [u8],
    /// Whether it covers the subtree, and not just the base.
    pub(super) is_subtree: bool,
    /// The result of [`filter`].
    pub(super) filter: &'a [u8],
    pub(super) attributes: &'a [&'a str],
    /// The page size and the cookie of a paged search.
    pub(super) page: Option<(u32, &'a [u8])>,
}

impl Search<'_> {
    pub(super) fn encode(&self) -> Vec<u8> {
        let names: Vec<u8> =
            self.attributes.iter().flat_map(|name| element(OCTETS, &[name.as_bytes()]).to_vec()).collect();
        let scope = if self.is_subtree { 2 } else { 0 };
        let fixed = [ENUMERATED, 1, scope, ENUMERATED, 1, 0, INTEGER, 1, 0, INTEGER, 1, 0, BOOLEAN, 1, 0];
        let base = element(OCTETS, &[self.base]);
        let names = element(SEQUENCE, &[&names]);
        let mut encoded = element(SEARCH_REQUEST, &[&base, &fixed, self.filter, &names]).to_vec();
        if let Some((size, cookie)) = self.page {
            let value = element(SEQUENCE, &[&integer(size), &element(OCTETS, &[cookie])]);
            let control =
                element(SEQUENCE, &[&element(OCTETS, &[PAGED_RESULTS_OID]), &element(OCTETS, &[&value])]);
            encoded.extend_from_slice(&element(CONTROLS, &[&control]));
        }
        encoded
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_minimal_and_positive() {
        let encoded = [0, 127, 128, 500].map(|number| integer(number).to_vec());
        assert_eq!(encoded, [vec![2, 1, 0], vec![2, 1, 127], vec![2, 2, 0, 128], vec![2, 2, 1, 244]]);
    }

    #[test]
    fn an_entry_parses_only_as_a_whole() {
        let values = element(SET, &[&element(OCTETS, &[b"a@b"]), &element(OCTETS, &[&[0xff; 200]])]);
        let attribute = element(SEQUENCE, &[&element(OCTETS, &[b"Mail"]), &values]);
        let entry = element(SEARCH_ENTRY, &[&element(OCTETS, &[b"cn=a"]), &element(SEQUENCE, &[&attribute])]);
        let message = envelope(300, &entry);
        let Some((300, Response::Entry(entry))) = parse(&message) else { panic!("not an entry") };
        assert_eq!(entry.values(b"mail").map(<[u8]>::len).collect::<Vec<_>>(), [3, 200]);
        assert!((0..message.len()).all(|end| parse(&message[..end]).is_none()));
    }
}

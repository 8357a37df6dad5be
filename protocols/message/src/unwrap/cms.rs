//! Takes the content out of CMS SignedData (RFC 5652 §5), without verifying the signature.
//!
//! Mail clients write BER with indefinite lengths and cut the content into segments, and the filter
//! has only the beginning of a large message. The headers of the values are therefore read one after
//! another, without recursion and without looking for the ends of the outer values.

use asn1_rs::{Class, FromBer, Header, Length, Tag};

const SIGNED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02";
const ENVELOPED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x03";
const AUTH_ENVELOPED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x10\x01\x17";

/// The content of a CMS object.
#[derive(Debug, PartialEq, Eq)]
pub enum Cms {
    /// Content that needs no key.
    Signed {
        /// The signed bytes. They are never more than the input.
        content: Vec<u8>,
        /// False if the input ends, or is damaged, within the content.
        is_whole: bool,
    },
    /// Encrypted content.
    Enveloped,
}

struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn header(&mut self) -> Option<Header<'a>> {
        let (rest, header) = Header::from_ber(self.0).ok()?;
        self.0 = rest;
        Some(header)
    }

    fn enter(&mut self, class: Class, tag: Tag) -> Option<()> {
        let header = self.header()?;
        (header.is_constructed() && header.class() == class && header.tag() == tag).then_some(())
    }

    /// Reads one value, and appends the octets of the primitive values in it.
    fn octets(&mut self, out: &mut Vec<u8>) -> Option<()> {
        // The number of open values of indefinite length.
        let mut open = 0_usize;
        // The input that follows all open values of definite length.
        let mut after = self.0.len();
        let mut is_cut = false;
        loop {
            let header = self.header()?;
            match header.length() {
                Length::Indefinite => open += 1,
                Length::Definite(length) if header.is_constructed() => {
                    is_cut |= length > self.0.len();
                    after = after.min(self.0.len().saturating_sub(length));
                }
                Length::Definite(0) if header.tag() == Tag::EndOfContent => open = open.checked_sub(1)?,
                Length::Definite(length) => {
                    out.extend_from_slice(self.0.get(..length).unwrap_or(self.0));
                    self.0 = self.0.get(length..)?;
                }
            }
            if open == 0 && self.0.len() <= after {
                return (!is_cut).then_some(());
            }
        }
    }

    fn value(&mut self) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        self.octets(&mut out).map(|()| out)
    }
}

/// Reads a `ContentInfo`. Returns `None` for other input, and for a signature without content.
pub fn read(object: &[u8]) -> Option<Cms> {
    let mut input = Input(object);
    input.enter(Class::Universal, Tag::Sequence)?;
    match input.value()?.as_slice() {
        SIGNED_DATA => {}
        ENVELOPED_DATA | AUTH_ENVELOPED_DATA => return Some(Cms::Enveloped),
        _ => return None,
    }
    input.enter(Class::ContextSpecific, Tag(0))?;
    input.enter(Class::Universal, Tag::Sequence)?;
    let _version = input.value()?;
    let _digest_algorithms = input.value()?;
    input.enter(Class::Universal, Tag::Sequence)?;
    let _content_type = input.value()?;
    input.enter(Class::ContextSpecific, Tag(0))?;
    // The certificates, which follow a missing content, have the same outer tag.
    Input(input.0).header().filter(|header| header.tag() == Tag::OctetString)?;
    let mut content = Vec::new();
    let is_whole = input.octets(&mut content).is_some();
    Some(Cms::Signed { content, is_whole })
}

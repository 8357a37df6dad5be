//! Locates the content that an IMAP URL names in a message (RFC 4469 §3).

use super::commands::fetch::source::{Located, clip, in_structure};
use crate::codec::fetch::{Partial, Section};
use crate::codec::url::MessageUrl;
use bytes::Bytes;
use estafette_mime::{Global, Select, Structure, select_fields};
use std::ops::Range;

/// The content of a section.
#[derive(Debug)]
pub enum Excerpt {
    /// A byte range of the message.
    Range(Range<u64>),
    /// Some fields of the header in a byte range.
    Fields(Range<u64>, FieldFilter),
}

/// The fields that HEADER.FIELDS or HEADER.FIELDS.NOT selects.
#[derive(Debug)]
pub struct FieldFilter {
    names: Vec<String>,
    select: Select,
    partial: Option<Partial>,
}

impl FieldFilter {
    /// Returns the content of the section, given the whole header.
    pub fn apply(&self, header: &[u8]) -> Bytes {
        let fields = select_fields(header, &self.names, self.select);
        fields.slice(self.partial.map_or(0..fields.len(), |partial| partial.range(fields.len())))
    }
}

impl Excerpt {
    /// Locates the section of `url` in its message. Returns `None` if there is no such section.
    pub fn of(url: &MessageUrl, structure: &Structure) -> Option<Excerpt> {
        if url.section == Section::default() {
            return Some(Excerpt::Range(clip(&(0..structure.octets()), url.partial)));
        }
        match in_structure(structure, &url.section, Global::Message)? {
            Located::Raw(range) => Some(Excerpt::Range(clip(&range, url.partial))),
            Located::Fields(range, names, select) => Some(Excerpt::Fields(
                range,
                FieldFilter { names: names.to_vec(), select, partial: url.partial },
            )),
            _ => None,
        }
    }
}

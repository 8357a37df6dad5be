//! The cost of the FETCH response of one message, which is the product of its items and its size.

use super::super::super::cost;
use super::super::super::request::Message;
use super::Plan;
use crate::codec::fetch::{FetchAttribute, Partial, SectionText};

/// Printing any item.
pub(super) const ITEM: usize = 30;
/// Passing over a MIME part in the search for a section.
const PASSED_PART: usize = 5;
/// Printing a MIME part, without its header values.
const PRINTED_PART: usize = 200;
/// Decoding a byte of a body, or splitting a byte of a header into fields.
const SCANNED_BYTE: usize = 4;
/// Looking up and printing a name of HEADER.FIELDS.
const FIELD_NAME: usize = 50;

/// The number of header names in an item.
pub(in crate::session) fn field_names(attribute: &FetchAttribute) -> usize {
    let FetchAttribute::Section(fetch) = attribute else { return 0 };
    match &fetch.section.text {
        Some(SectionText::HeaderFields(names) | SectionText::HeaderFieldsNot(names)) => names.len(),
        _ => 0,
    }
}

/// The sizes of a message on which the cost of an item depends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    bytes: usize,
    parts: usize,
    /// The size of the headers of all parts.
    header_bytes: usize,
    flags_cost: usize,
}

impl Shape {
    pub(super) fn of(message: &Message) -> Shape {
        let parts = message.structure.as_deref().map(|structure| structure.parts()).unwrap_or_default();
        let header_bytes = parts.iter().map(|part| part.body_start.saturating_sub(part.header_start));
        Shape {
            bytes: cost::factor(message.size_bytes),
            parts: parts.len(),
            header_bytes: cost::factor(header_bytes.fold(0, u64::saturating_add)),
            flags_cost: cost::of_flags(&message.flags),
        }
    }

    /// The cost of the items from the index `first` on.
    pub(super) fn cost_from(self, plan: &Plan, first: usize) -> usize {
        let items = plan.attributes.iter().skip(first).map(|attribute| self.cost_of(plan, attribute));
        cost::MESSAGE + self.flags_cost + items.sum::<usize>()
    }

    pub(super) fn cost_of(self, plan: &Plan, attribute: &FetchAttribute) -> usize {
        let search = self.parts * PASSED_PART;
        // More than the budget is streamed, in other pieces of work.
        let raw = |partial: Option<Partial>| {
            let wanted = partial.map_or(u64::MAX, |partial| partial.length).min(plan.budget_bytes);
            cost::factor(wanted).min(self.bytes) / cost::RAW_BYTES
        };
        ITEM + match attribute {
            FetchAttribute::Flags => self.flags_cost,
            FetchAttribute::Envelope => self.header_bytes,
            FetchAttribute::Body | FetchAttribute::BodyStructure => {
                self.header_bytes + self.parts * PRINTED_PART
            }
            FetchAttribute::Rfc822 | FetchAttribute::Rfc822Text => raw(None),
            FetchAttribute::Rfc822Header => self.header_bytes / cost::RAW_BYTES,
            FetchAttribute::Section(fetch) => {
                search
                    + match &fetch.section.text {
                        None | Some(SectionText::Text) => raw(fetch.partial),
                        Some(SectionText::Header | SectionText::Mime) => self.header_bytes / cost::RAW_BYTES,
                        Some(_) => self.header_bytes * SCANNED_BYTE + field_names(attribute) * FIELD_NAME,
                    }
            }
            FetchAttribute::Binary(fetch) if fetch.part.is_root() => raw(fetch.partial),
            FetchAttribute::Binary(_) | FetchAttribute::BinarySize(_) => search + self.bytes * SCANNED_BYTE,
            _ => 0,
        }
    }
}

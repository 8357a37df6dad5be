//! Encodes the FETCH response of one message.
//!
//! Items are in the requested order, except that streamed items come last. A response
//! with much work or much output is printed in several steps.

use super::super::super::core::Core;
use super::super::super::cost;
use super::super::super::request::{BlobKey, Changed};
use super::estimate::Shape;
use super::source::{self, Located, Source};
use super::{Plan, Ready, email_id, thread_id};
use crate::codec::date::DateTime;
use crate::codec::fetch::{FetchAttribute, Section, SectionText};
use crate::codec::fetch_encode::{FetchWriter, Suspended};
use crate::codec::rope::Rope;
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;

/// What ends a FETCH response.
const END: &[u8] = b")\r\n";
/// With this much output, the further items of a response wait until the client has read it.
const OUTPUT_MAX_BYTES: usize = 4 * 1024 * 1024;

/// A piece of a response.
#[derive(Debug)]
pub(super) enum Piece {
    /// Encoded bytes.
    Ready(Bytes),
    /// A range of a blob that must be read first. `literal8` says whether it may contain NUL.
    Raw { blob: BlobKey, range: Range<u64>, literal8: bool },
}

/// A streamed item: its name and its byte range.
type Streamed = (String, Range<u64>);

/// The work that remains after encoding a response.
#[derive(Debug, Default)]
pub(super) struct Rest {
    /// The rest of the response; empty if it is complete.
    pub(super) streamed: VecDeque<Piece>,
    /// A part of it could not be decoded.
    pub(super) undecodable: bool,
    /// Present if some items have not been printed yet.
    pub(super) unfinished: Option<Box<(Suspended, Items)>>,
}

/// The items of a response that is being printed.
#[derive(Debug)]
pub(super) struct Items {
    source: Source,
    shape: Shape,
    recent: bool,
    /// The index of the next item.
    next: usize,
    streamed: Vec<Streamed>,
}

impl Items {
    /// The cost of the items that are left.
    pub(super) fn cost(&self, plan: &Plan) -> usize {
        self.shape.cost_from(plan, self.next)
    }
}

/// Prints the response, up to the first item that is to be streamed or to the end of the step.
pub(super) fn response(
    core: &mut Core,
    plan: &Plan,
    ready: Ready,
    read: Vec<(Range<u64>, Vec<Bytes>)>,
) -> Rest {
    let Ready { message, newly_seen, shape, .. } = ready;
    let condstore = core.enabled.condstore;
    let recent = core.is_recent(message.uid);
    // With QRESYNC, a change of flags names the UID (RFC 7162 §3.2.4).
    let with_uid = plan.by_uid || (newly_seen && core.enabled.qresync);
    let adds_uid = with_uid && !plan.attributes.contains(&FetchAttribute::Uid);
    let Some(mut line) = core.begin_fetch(message.uid, adds_uid) else { return Rest::default() };
    if newly_seen && !plan.attributes.contains(&FetchAttribute::Flags) {
        line.flags(message.flags.names(), recent);
        if condstore && !plan.attributes.contains(&FetchAttribute::ModSeq) {
            line.mod_seq(message.modseq);
        }
    }
    let source = Source::new(message, read);
    print_items(line, plan, Items { source, shape, recent, next: 0, streamed: Vec::new() })
}

/// Prints the next items of a response.
pub(super) fn print_items(mut line: FetchWriter<'_>, plan: &Plan, mut items: Items) -> Rest {
    let mut undecodable = false;
    let mut spent = 0;
    while let Some(attribute) = plan.attributes.get(items.next) {
        if spent >= cost::LONG_STEP || (spent > 0 && line.buffered_bytes() >= OUTPUT_MAX_BYTES) {
            return Rest {
                undecodable,
                unfinished: Some(Box::new((line.suspend(), items))),
                ..Rest::default()
            };
        }
        items.next += 1;
        spent += items.shape.cost_of(plan, attribute);
        let Some((located, partial)) = source::locate(plan, &items.source.message, attribute) else {
            plain_item(&mut line, plan, attribute, &items.source, items.recent);
            continue;
        };
        let content = items.source.content(&located, partial);
        undecodable |= matches!(located, Located::Undecodable | Located::Decoded(..)) && content.is_none();
        match (located, content) {
            (Located::Raw(range), _) if matches!(attribute, FetchAttribute::BinarySize(_)) => {
                size_item(&mut line, attribute, range.end - range.start);
            }
            (Located::Raw(range), None) => {
                items.streamed.push((head(attribute), source::clip(&range, partial)))
            }
            (_, content) => bytes_item(&mut line, attribute, content),
        }
    }
    Rest {
        streamed: finish(line, items.source.message.blob_key, items.streamed),
        undecodable,
        unfinished: None,
    }
}

/// Prints the responses of a FETCH whose only items are FLAGS, UID and MODSEQ.
pub(super) fn flag_responses(core: &mut Core, plan: &Plan, messages: &[Changed]) {
    let adds_uid = plan.by_uid && !plan.attributes.contains(&FetchAttribute::Uid);
    for message in messages.iter().filter(|one| Some(one.modseq) > plan.items.changed_since) {
        core.learn_keywords(&message.flags.keywords);
        let recent = core.is_recent(message.uid);
        let Some(mut line) = core.begin_fetch(message.uid, adds_uid) else { continue };
        for attribute in &plan.attributes {
            match attribute {
                FetchAttribute::Flags => line.flags(message.flags.names(), recent),
                FetchAttribute::Uid => line.uid(message.uid),
                FetchAttribute::ModSeq => line.mod_seq(message.modseq),
                _ => {}
            }
        }
        line.finish();
    }
}

/// Finishes the line, or announces the first streamed item and returns the rest of the response.
fn finish(line: FetchWriter<'_>, body: BlobKey, streamed: Vec<Streamed>) -> VecDeque<Piece> {
    let mut items = streamed.into_iter();
    let Some((head, range)) = items.next() else {
        line.finish();
        return VecDeque::new();
    };
    line.announce(&announced(&head, &range));
    let raw = |head: &str, range| Piece::Raw { blob: body, range, literal8: is_literal8(head) };
    let mut pieces = VecDeque::from([raw(&head, range)]);
    for (head, range) in items {
        pieces.push_back(Piece::Ready(format!(" {}", announced(&head, &range)).into()));
        pieces.push_back(raw(&head, range));
    }
    pieces.push_back(Piece::Ready(Bytes::from_static(END)));
    pieces
}

/// Streamed content has not been scanned for NUL, so BINARY always uses a literal8.
fn is_literal8(head: &str) -> bool {
    head.starts_with("BINARY")
}

/// The name and literal announcement of a streamed item.
fn announced(head: &str, range: &Range<u64>) -> String {
    let tilde = if is_literal8(head) { "~" } else { "" };
    format!("{head} {tilde}{{{}}}\r\n", range.end - range.start)
}

/// The name of a streamed item. HEADER.FIELDS sections are never streamed.
fn head(attribute: &FetchAttribute) -> String {
    let (name, partial) = match attribute {
        FetchAttribute::Section(fetch) => (format!("BODY[{}]", spec(&fetch.section)), fetch.partial),
        FetchAttribute::Binary(fetch) => (format!("BINARY[{}]", fetch.part), fetch.partial),
        FetchAttribute::Rfc822Header => ("RFC822.HEADER".to_owned(), None),
        FetchAttribute::Rfc822Text => ("RFC822.TEXT".to_owned(), None),
        _ => ("RFC822".to_owned(), None),
    };
    match partial {
        Some(partial) => format!("{name}<{}>", partial.offset),
        None => name,
    }
}

fn spec(section: &Section) -> String {
    let text = match section.text {
        None => return section.part.to_string(),
        Some(SectionText::Header) => "HEADER",
        Some(SectionText::Mime) => "MIME",
        Some(_) => "TEXT",
    };
    if section.part.is_root() { text.to_owned() } else { format!("{}.{text}", section.part) }
}

/// Writes an item that contains message content.
fn bytes_item(line: &mut FetchWriter<'_>, attribute: &FetchAttribute, content: Option<Rope>) {
    match attribute {
        FetchAttribute::Section(fetch) => line.section(&fetch.section, fetch.partial, content),
        FetchAttribute::Binary(fetch) => line.binary(&fetch.part, fetch.partial, content),
        FetchAttribute::BinarySize(_) => {
            size_item(line, attribute, content.map_or(0, |content| content.len() as u64));
        }
        FetchAttribute::Rfc822 => line.rfc822("RFC822", content),
        FetchAttribute::Rfc822Header => line.rfc822("RFC822.HEADER", content),
        FetchAttribute::Rfc822Text => line.rfc822("RFC822.TEXT", content),
        _ => {}
    }
}

fn size_item(line: &mut FetchWriter<'_>, attribute: &FetchAttribute, bytes: u64) {
    if let FetchAttribute::BinarySize(part) = attribute {
        line.binary_size(part, bytes);
    }
}

/// Writes an item that contains metadata.
fn plain_item(
    line: &mut FetchWriter<'_>,
    plan: &Plan,
    attribute: &FetchAttribute,
    source: &Source,
    recent: bool,
) {
    let message = &source.message;
    match attribute {
        FetchAttribute::Flags => line.flags(message.flags.names(), recent),
        FetchAttribute::Uid => line.uid(message.uid),
        FetchAttribute::InternalDate => line.internal_date(message.internal_date),
        FetchAttribute::Rfc822Size => line.size(message.size_bytes),
        FetchAttribute::ModSeq => line.mod_seq(message.modseq),
        FetchAttribute::EmailId => line.email_id(&email_id(message.email_id, plan.share)),
        FetchAttribute::ThreadId => line.thread_id(Some(&thread_id(message.thread_id, plan.share))),
        FetchAttribute::SaveDate => line.save_date(message.save_date.map(DateTime::utc)),
        FetchAttribute::Preview { .. } => line.preview(Some(message.preview.as_deref().unwrap_or_default())),
        FetchAttribute::Envelope => message.structure.iter().for_each(|structure| line.envelope(structure)),
        FetchAttribute::Body => {
            message.structure.iter().for_each(|structure| line.body(structure, plan.global))
        }
        FetchAttribute::BodyStructure => {
            message.structure.iter().for_each(|structure| line.body_structure(structure, plan.global));
        }
        _ => {}
    }
}

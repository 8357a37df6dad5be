//! Encodes the FETCH response of one message.
//!
//! Items are in the requested order, except that streamed items come last.

use super::super::super::core::Core;
use super::super::super::request::{BlobKey, Changed};
use super::source::{self, Located, Source};
use super::{Plan, email_id, thread_id};
use crate::codec::date::DateTime;
use crate::codec::fetch::{FetchAttribute, Section, SectionText};
use crate::codec::fetch_encode::FetchWriter;
use crate::codec::rope::Rope;
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;

/// What ends a FETCH response.
const END: &[u8] = b")\r\n";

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
}

/// Prints the response, up to the first item that is to be streamed.
pub(super) fn response(core: &mut Core, plan: &Plan, source: &Source<'_>, newly_seen: bool) -> Rest {
    let message = source.message;
    let condstore = core.enabled.condstore;
    let recent = core.is_recent(message.uid);
    // With QRESYNC, a change of flags names the UID (RFC 7162 §3.2.4).
    let with_uid = plan.by_uid || (newly_seen && core.enabled.qresync);
    let adds_uid = with_uid && !plan.attributes.contains(&FetchAttribute::Uid);
    let Some(mut line) = core.begin_fetch(message.uid, adds_uid) else { return Rest::default() };
    let mut streamed: Vec<Streamed> = Vec::new();
    let mut undecodable = false;
    if newly_seen && !plan.attributes.contains(&FetchAttribute::Flags) {
        line.flags(message.flags.names(), recent);
        if condstore && !plan.attributes.contains(&FetchAttribute::ModSeq) {
            line.mod_seq(message.modseq);
        }
    }
    for attribute in &plan.attributes {
        if let Some((located, partial)) = source::locate(plan, message, attribute) {
            undecodable |= located == Located::Undecodable;
            let content = source.content(&located, partial);
            match (located, content) {
                (Located::Raw(range), _) if matches!(attribute, FetchAttribute::BinarySize(_)) => {
                    size_item(&mut line, attribute, range.end - range.start);
                }
                (Located::Raw(range), None) => {
                    streamed.push((head(attribute), source::clip(&range, partial)));
                }
                (_, content) => bytes_item(&mut line, attribute, content),
            }
        } else {
            plain_item(&mut line, plan, attribute, source, recent);
        }
    }
    Rest { streamed: finish(line, message.blob_key, streamed), undecodable }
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
    source: &Source<'_>,
    recent: bool,
) {
    let message = source.message;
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

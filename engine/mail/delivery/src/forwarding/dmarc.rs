//! Finds out whether a forwarded copy will still pass DMARC.
//!
//! SPF never stays aligned, so that depends on the author's DKIM signature.
//!
//! Invariant: a copy may be rewritten only if its single From field is the one that DMARC has verified.

use crate::compose::Text;
use crate::lists::is_list_field;
use estafette_mime::{field_values, fields};
use estafette_queue::Rewrite;
use estafette_raft::NewBlob;
use std::collections::HashMap;

/// The size of the largest header that is rewritten.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// The fields that are added or removed when the copy is sent.
const CHANGED_LATER: [&str; 4] = ["Return-Path", "Delivered-To", "X-Loop-Token", super::token::TOKEN_HEADER];

/// A message that has passed DMARC.
#[derive(Clone, Debug)]
pub struct Protected {
    /// The From address, in lower case.
    pub author: String,
    /// The header that was verified.
    pub header: Vec<u8>,
    /// Whether an aligned DKIM signature is valid.
    pub is_dkim_aligned: bool,
    /// Whether the policy is `quarantine` or `reject`.
    pub is_enforced: bool,
}

impl Protected {
    /// Returns when From must be replaced in a `copy` of the message; `None` if that is not allowed.
    /// `is_of_list` says that the copy gets the fields of a mailing list. If those break the author's
    /// signature, From is replaced under any policy.
    pub fn rewrite_of(&self, copy: &NewBlob, is_of_list: bool) -> Option<Rewrite> {
        let is_broken_by_list = is_of_list && self.is_dkim_aligned && signs_list_fields(&self.header);
        if !self.is_enforced && !is_broken_by_list {
            return None;
        }
        let text = beginning(copy)?;
        let header = text.pieces().next()?;
        let from: Vec<&[u8]> = field_values(header, "From").collect();
        let &[from] = from.as_slice() else { return None };
        let is_verified = (text.has_separator() || copy.len() <= HEADER_MAX_BYTES)
            && !text.has_bare_newline_in_header()
            && field_values(&self.header, "From").eq([from])
            && estafette_message::originators(from)?.iter().all(|one| one.to_lowercase() == self.author);
        let stays_signed =
            || self.is_dkim_aligned && !is_broken_by_list && keeps_signatures(&self.header, header);
        is_verified.then(|| if stays_signed() { Rewrite::IfConverted } else { Rewrite::Always })
    }
}

fn beginning(copy: &NewBlob) -> Option<Text> {
    Some(Text::split(copy.read(0..copy.len().min(HEADER_MAX_BYTES)).ok()?))
}

/// Returns whether a signature in `header` covers a field of a mailing list, or the absence of one.
fn signs_list_fields(header: &[u8]) -> bool {
    field_values(header, "DKIM-Signature").flat_map(signed_names).any(is_list_field)
}

/// Returns whether the fields of a mailing list could break a signature of `copy`.
pub(super) fn is_broken_by_list_fields(copy: &NewBlob) -> bool {
    beginning(copy).is_none_or(|text| text.pieces().next().is_some_and(|header| signs_list_fields(header)))
}

/// Returns the field names in the `h=` tag of a DKIM signature (RFC 6376 §3.5).
pub fn signed_names(signature: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut tags = signature.split(|byte| *byte == b';');
    let names = tags.find_map(|tag| tag.trim_ascii().strip_prefix(b"h")?.trim_ascii().strip_prefix(b"="));
    names.unwrap_or_default().split(|byte| *byte == b':').map(<[u8]>::trim_ascii)
}

/// Returns whether all signatures of the header `before` select the same fields in `after`. Instances
/// count from the bottom, and an absent one must stay absent (RFC 6376 §5.4.2).
fn keeps_signatures(before: &[u8], after: &[u8]) -> bool {
    let old = by_name(before);
    let new = by_name(after);
    let is_intact = |signature: &[u8]| {
        let mut counts: HashMap<Vec<u8>, usize> = HashMap::new();
        signed_names(signature).for_each(|name| *counts.entry(name.to_ascii_lowercase()).or_default() += 1);
        counts.iter().all(|(name, count)| {
            let [old, new] = [&old, &new].map(|all| all.get(name).into_iter().flatten().rev().take(*count));
            old.eq(new) && !CHANGED_LATER.iter().any(|later| name.eq_ignore_ascii_case(later.as_bytes()))
        })
    };
    field_values(before, "DKIM-Signature").eq(field_values(after, "DKIM-Signature"))
        && field_values(before, "DKIM-Signature").all(is_intact)
}

fn by_name(header: &[u8]) -> HashMap<Vec<u8>, Vec<&[u8]>> {
    let mut all: HashMap<Vec<u8>, Vec<&[u8]>> = HashMap::new();
    for field in fields(header) {
        all.entry(field.name().to_ascii_lowercase()).or_default().push(field.raw());
    }
    all
}

//! Finds out whether a forwarded copy will still pass DMARC.
//!
//! SPF never stays aligned, so that depends on the author's DKIM signature.
//!
//! Invariant: a copy may be rewritten only if its single From field is the one that DMARC has verified.

use crate::compose::Text;
use estafette_mime::{field_values, fields};
use estafette_queue::Rewrite;
use estafette_raft::NewBlob;
use std::collections::HashMap;

/// The size of the largest header that is rewritten.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// The fields that are added or removed when the copy is sent.
const CHANGED_LATER: [&str; 4] = ["Return-Path", "Delivered-To", "X-Loop-Token", super::token::TOKEN_HEADER];

/// A message that has passed DMARC under the policy `quarantine` or `reject`.
#[derive(Clone, Debug)]
pub struct Protected {
    /// The From address, in lower case.
    pub author: String,
    /// The header that was verified.
    pub header: Vec<u8>,
    /// Whether an aligned DKIM signature is valid.
    pub is_dkim_aligned: bool,
}

impl Protected {
    /// Returns when From must be replaced in a `copy` of the message; `None` if that is not allowed.
    pub fn rewrite_of(&self, copy: &NewBlob) -> Option<Rewrite> {
        let text = Text::split(copy.read(0..copy.len().min(HEADER_MAX_BYTES)).ok()?);
        let header = text.pieces().next()?;
        let from: Vec<&[u8]> = field_values(header, "From").collect();
        let &[from] = from.as_slice() else { return None };
        let is_verified = (text.has_separator() || copy.len() <= HEADER_MAX_BYTES)
            && !text.has_bare_newline_in_header()
            && field_values(&self.header, "From").eq([from])
            && estafette_message::originators(from)?.iter().all(|one| one.to_lowercase() == self.author);
        is_verified.then(|| match self.is_dkim_aligned && keeps_signatures(&self.header, header) {
            true => Rewrite::IfConverted,
            false => Rewrite::Always,
        })
    }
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

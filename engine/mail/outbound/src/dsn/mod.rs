//! Composes delivery status notifications (DSNs, RFC 3461 and RFC 3464).
//!
//! - A DSN has a null sender, so it never causes another DSN.
//! - Its ID is derived from the queue entry and its contents, so it is delivered once even if it is
//!   composed again after a crash.
//! - Replies of remote servers are sanitized before they are quoted.
//! - A forwarded recipient appears under the address that was written to, without its server or reply.
//!
//! The queue's state machine decides which DSNs are due, and the caller sends them.

mod report;
mod text;

#[cfg(test)]
mod tests;

use bytes::Bytes;
use estafette_delivery::generated::{Mail, Texts};
use estafette_directory::{Directory, Language};
use estafette_queue::{DsnKind, Entry, EntryId, EntryKey, Recipient};
use estafette_storage::{Blob, Error as StorageError};
use estafette_types::{Address, BodyType, DsnReturn, ReversePath};

/// The size up to which a bounce includes the full message if the sender gave no RET parameter.
const RETURN_WHOLE_MAX_BYTES: u64 = 64 * 1024;
/// The size up to which a bounce includes the full message with `RET=FULL`.
const RETURN_ASKED_MAX_BYTES: u64 = 10 * 1024 * 1024;
/// The size at which a returned header is truncated.
const RETURN_HEADER_MAX_BYTES: u64 = 64 * 1024;

/// The only fields that are returned of a forwarded copy. A Sieve script may have added others.
const IDENTIFYING_FIELDS: [&str; 4] = ["Date", "From", "Subject", "Message-ID"];

/// The inputs for composing a DSN.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inputs<'a> {
    pub(crate) kind: DsnKind,
    pub(crate) key: EntryKey,
    pub(crate) entry: &'a Entry,
    /// The indexes of the recipients to report on.
    pub(crate) indexes: &'a [u32],
    /// This server's name.
    pub(crate) hostname: &'a str,
    /// The current time, in ms since 1970.
    pub(crate) now_ms: u64,
    /// The time at which a delayed message expires, in ms since 1970.
    pub(crate) retry_until_ms: u64,
    /// The language of the subject and the explanation; see [`language`].
    pub(crate) language: &'a Texts,
}

/// Returns the language of the sender if its domain is hosted, and English otherwise.
pub(crate) fn language(directory: &Directory, entry: &Entry) -> Texts {
    let ReversePath::Address(sender) = &entry.reverse_path else { return Texts::of(directory, Language::EN) };
    estafette_delivery::generated::language_at(directory, sender)
}

impl Inputs<'_> {
    /// Returns the ID of the DSN. An entry has only one delay DSN, whichever recipients are
    /// pending.
    pub(crate) fn name(&self) -> EntryId {
        let indexes = if self.kind == DsnKind::Delay { &[] } else { self.indexes };
        self.key.id.derived(self.kind.word(), indexes)
    }

    /// Returns the recipient at `index` as the sender may see it.
    fn recipient(&self, index: u32) -> Option<Recipient> {
        let recipient = self.entry.recipients.get(usize::try_from(index).ok()?)?.clone();
        if !recipient.forwarded {
            return Some(recipient);
        }
        let postmaster = || Address::parse(&format!("postmaster@{}", self.hostname)).ok();
        let address = self.entry.written_to(index).cloned().or_else(postmaster)?;
        Some(Recipient { address, last: None, ..recipient })
    }
}

/// The part of the original message that a DSN includes.
#[derive(Clone, Debug)]
pub(crate) enum Returned {
    Whole(Vec<Bytes>),
    Header(Bytes),
}

impl Returned {
    /// Selects the content by RET, size and kind. Only a failure DSN includes the body
    /// (RFC 3461 §4.3).
    pub(crate) fn of(kind: DsnKind, entry: &Entry, body: &Blob) -> Result<Returned, StorageError> {
        let limit = match entry.dsn_return {
            Some(DsnReturn::Full) => RETURN_ASKED_MAX_BYTES,
            Some(DsnReturn::Headers) => 0,
            None => RETURN_WHOLE_MAX_BYTES,
        };
        // RFC 8689 §5: the DSN itself may travel without TLS.
        let whole = kind == DsnKind::Failure && !entry.require_tls && body.len() <= limit;
        // A BINARYMIME message cannot be embedded in an 8bit part.
        if whole && entry.body_type != BodyType::BinaryMime {
            return Ok(Returned::Whole(without_return_path(body.all()?)));
        }
        let start = without_return_path(body.read(0..RETURN_HEADER_MAX_BYTES)?).concat();
        Ok(Returned::Header(header(start)))
    }

    /// Reduces the content to [`IDENTIFYING_FIELDS`].
    fn identifying(&self) -> Returned {
        let whole = self.pieces().concat();
        let fields = estafette_mime::fields(&whole);
        let kept = fields.filter(|field| IDENTIFYING_FIELDS.iter().any(|name| field.is(name)));
        Returned::Header(kept.flat_map(|field| field.raw()).copied().collect())
    }

    fn pieces(&self) -> &[Bytes] {
        match self {
            Returned::Whole(pieces) => pieces,
            Returned::Header(header) => std::slice::from_ref(header),
        }
    }

    fn is_ascii(&self) -> bool {
        self.pieces().iter().all(|piece| piece.is_ascii())
    }

    /// Returns the first piece, which contains the header unless that is very long.
    fn start(&self) -> &[u8] {
        self.pieces().first().map(|piece| &**piece).unwrap_or_default()
    }
}

/// Extracts the complete header lines from the beginning of a message.
fn header(start: Vec<u8>) -> Bytes {
    let end = if start.starts_with(b"\r\n") { Some(0) } else { None };
    let end = end.or_else(|| memchr::memmem::find(&start, b"\r\n\r\n").map(|at| at + 2));
    let end = end.or_else(|| memchr::memmem::rfind(&start, b"\r\n").map(|at| at + 2));
    let mut header = Bytes::from(start);
    header.truncate(end.unwrap_or(0));
    header
}

/// Removes the leading Return-Path header, which belongs to final delivery only (RFC 5321 §4.4).
pub(crate) fn without_return_path(mut pieces: Vec<Bytes>) -> Vec<Bytes> {
    const NAME: &[u8] = b"return-path:";
    let Some(first) = pieces.first_mut() else { return pieces };
    if first.get(..NAME.len()).is_some_and(|name| name.eq_ignore_ascii_case(NAME)) {
        // This server wrote the header, and never folds it.
        let end = memchr::memmem::find(first, b"\r\n").map_or(0, |at| at + 2);
        *first = first.slice(end..);
    }
    pieces
}

/// Returns the envelope and the content of a DSN, or `None` if the original had a null sender.
pub(crate) fn compose(inputs: &Inputs<'_>, returned: &Returned) -> Option<Mail> {
    let ReversePath::Address(sender) = &inputs.entry.reverse_path else { return None };
    let (mut envelope, body) = report::message(inputs, sender, returned);
    envelope.require_tls = inputs.entry.require_tls;
    Some((envelope, body))
}

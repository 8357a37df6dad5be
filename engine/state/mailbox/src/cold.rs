//! The rows of emails whose content is in the cold tier (decision 138).
//!
//! The row of a *cold* email has a [`Location`] in a pack, and does not keep its blob alive. Each
//! cold email also has a [`Summary`], and a row by which its hash finds it. Packs have no rows: a pack
//! is in use while an email names it.
//!
//! Invariants:
//! - A pack enters the rows only if its time is above the account's [`State::fence_ms`], which then
//!   rises to that time. A pack at or below the fence that no email names is thus unused for good.
//! - Every change of these rows logs [`crate::Change::Cold`].

use crate::codec;
use crate::email::EmailContent;
pub use crate::email::{Location, PackId};
use crate::error::Error;
use crate::key::{AccountRef, Kind, after};
use crate::read;
use bytes::Bytes;
use estafette_mime::{HeaderExcerpt, Structure};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Direction, Family, Read};
use estafette_types::EmailId;

/// The maximum size of an encoded [`Summary`], in bytes.
pub const SUMMARY_MAX_BYTES: usize = 32 * 1024;
/// The maximum number of packs of an account that wait for their deletion.
pub const RETIRED_MAX: usize = 4096;
/// The number of bytes of a hash that a key holds.
pub(crate) const HASH_BYTES: usize = 8;

/// An email whose content is in a pack.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ColdEmail {
    /// The ID of the email.
    #[n(0)] pub id: EmailId,
    /// The hash of the message.
    #[n(1)] pub blob: BlobHash,
    /// The size of the message in bytes.
    #[n(2)] pub size: u64,
    /// The place of the message.
    #[n(3)] pub location: Location,
}

impl ColdEmail {
    /// Returns `None` unless the email with this row is cold.
    pub fn of(id: EmailId, content: &EmailContent) -> Option<ColdEmail> {
        Some(ColdEmail { id, blob: content.blob, size: content.size, location: content.cold? })
    }
}

/// The parts of a cold message that listings need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The MIME structure and the envelope. The header block is not stored.
    pub outline: Structure,
    /// The structure inside the wrappers of the message, if a listing would open them.
    pub unwrapped: Option<Structure>,
    /// The header fields that clients list.
    pub header: HeaderExcerpt,
    /// The preview (RFC 8970).
    pub preview: String,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct SummaryRow {
    #[cbor(n(0), with = "as_bytes")] header: Vec<u8>,
    #[cbor(n(1), with = "as_bytes")] outline: Vec<u8>,
    #[n(2)] preview: String,
    #[cbor(n(3), with = "as_bytes")] unwrapped: Option<Vec<u8>>,
}

impl Summary {
    /// The structure by which a listing tells whether the message has attachments.
    pub fn listed(&self) -> &Structure {
        self.unwrapped.as_ref().unwrap_or(&self.outline)
    }

    /// Encodes the summary as its row.
    pub fn encode(self) -> Vec<u8> {
        let outline = |structure: Structure| Vec::from(structure.encode_outline());
        let header = self.header.0.into();
        let unwrapped = self.unwrapped.map(outline);
        codec::encode(&SummaryRow {
            header,
            outline: outline(self.outline),
            preview: self.preview,
            unwrapped,
        })
    }

    /// Reads what [`Summary::encode`] wrote; `None` for anything else.
    pub fn decode(bytes: &[u8]) -> Option<Summary> {
        let SummaryRow { header, outline, preview, unwrapped } = codec::decode(bytes)?;
        let decode = |outline: Vec<u8>| Structure::decode(Bytes::from(outline));
        let outline = decode(outline).ok()?;
        let unwrapped = unwrapped.map(decode).transpose().ok()?;
        Some(Summary { outline, unwrapped, header: HeaderExcerpt(header.into()), preview })
    }
}

/// The state of an account's packs. The first [`ColdAction`] creates it.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct State {
    /// No pack of this time or earlier can enter the rows, in ms since 1970.
    #[n(0)] pub fence_ms: u64,
    /// The time at which all packs were last found intact, in ms since 1970; 0 after damage.
    #[n(1)] pub scrubbed_ms: u64,
    /// The packs that seemed unused, each with the time since which it has.
    #[n(2)] pub retired: Vec<(PackId, u64)>,
}

/// An email of [`ColdAction::Place`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Placement {
    /// The email and its new place.
    #[n(0)] pub email: ColdEmail,
    /// The encoded [`Summary`]. Without one, the email is placed only if it is cold already.
    #[cbor(n(1), with = "as_bytes")] pub summary: Option<Vec<u8>>,
}

/// A change of the place of an account's mail. An email that is gone is skipped.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ColdAction {
    /// Points emails to a verified pack, and releases their blobs. The command is rejected with
    /// [`crate::Refusal::StateMismatch`] if the pack is not above the fence, or after a restore.
    #[n(0)] Place {
        /// The [`crate::AccountRow::epoch_ms`] from before the pack was written.
        #[n(0)] epoch_ms: u64,
        /// The emails.
        #[n(1)] emails: Vec<Placement>,
    },
    /// Makes emails local again. The log entry carries their blobs.
    #[n(1)] Recall(#[n(0)] Vec<(EmailId, BlobHash)>),
    /// Replaces the list of retired packs, and raises the fence to the newest of them.
    #[n(2)] Retire(#[n(0)] Vec<PackId>),
    /// Sets [`State::scrubbed_ms`].
    #[n(3)] Scrubbed(#[n(0)] u64),
}

estafette_record::cluster_formats!(ColdAction { FORMAT_COLD_TIER: [Place, Recall, Retire, Scrubbed] });

fn hash_prefix(at: AccountRef, hash: &BlobHash) -> Vec<u8> {
    at.index().key(Kind::ColdHash, &hash.0[..HASH_BYTES])
}

pub(crate) fn hash_key(at: AccountRef, hash: &BlobHash, id: EmailId) -> Vec<u8> {
    [&hash_prefix(at, hash)[..], &id.0.to_be_bytes()].concat()
}

/// The email ID with which a key ends.
fn id_of(key: &[u8]) -> EmailId {
    EmailId(key.last_chunk().copied().map_or(0, u64::from_be_bytes))
}

/// Reads the state of an account's packs; `None` if it has never had one.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn state(rows: &dyn Read, at: AccountRef) -> Result<Option<State>, Error> {
    read::row(rows, Kind::ColdState, at.indexed(Kind::ColdState, 0), codec::decode)
}

/// Reads the content row of an email that exists or that the history keeps.
///
/// # Errors
/// As [`state`].
pub fn content(rows: &dyn Read, at: AccountRef, id: EmailId) -> Result<Option<EmailContent>, Error> {
    read::row(rows, Kind::Email, at.indexed(Kind::Email, id.0), EmailContent::decode)
}

/// Iterates over the content rows of an account, including those of the history.
///
/// # Errors
/// As [`state`].
pub fn contents(
    rows: &dyn Read,
    at: AccountRef,
) -> Result<impl Iterator<Item = Result<(EmailId, EmailContent), Error>>, Error> {
    let mut scan = read::scan(rows, at.index().kind_range(Kind::Email))?;
    let decode = |key: &[u8], value: &[u8]| {
        Ok((id_of(key), EmailContent::decode(value).ok_or_else(|| read::damaged(Kind::Email, key))?))
    };
    Ok(std::iter::from_fn(move || Some(scan.next_with(decode)?.map_err(Error::from).flatten())))
}

/// Reads an email if it is cold.
///
/// # Errors
/// As [`state`].
pub fn email(rows: &dyn Read, at: AccountRef, id: EmailId) -> Result<Option<ColdEmail>, Error> {
    Ok(content(rows, at, id)?.and_then(|content| ColdEmail::of(id, &content)))
}

/// Finds a cold email of the account by its hash.
///
/// # Errors
/// As [`state`].
pub fn find(rows: &dyn Read, at: AccountRef, hash: &BlobHash) -> Result<Option<ColdEmail>, Error> {
    let prefix = hash_prefix(at, hash);
    for row in read::scan(rows, prefix.clone()..after(prefix))? {
        if let Some(found) = email(rows, at, id_of(&row?.key))?.filter(|found| found.blob == *hash) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// Returns the highest ID of a cold email. An account without packs takes one lookup.
///
/// # Errors
/// As [`state`].
pub fn last_email(rows: &dyn Read, at: AccountRef) -> Result<Option<EmailId>, Error> {
    if rows.read(Family::Row, &at.indexed(Kind::ColdState, 0))?.is_none() {
        return Ok(None);
    }
    let mut scan = rows.scan(Family::Row, at.index().kind_range(Kind::ColdSummary), Direction::Backward)?;
    Ok(scan.next_with(|key, _| id_of(key)).transpose()?)
}

/// Reads the summary of an email; `None` unless the email is cold.
///
/// # Errors
/// As [`state`].
pub fn summary(rows: &dyn Read, at: AccountRef, id: EmailId) -> Result<Option<Summary>, Error> {
    read::row(rows, Kind::ColdSummary, at.indexed(Kind::ColdSummary, id.0), Summary::decode)
}

/// Like [`summary`], for a reader that knows only the hash.
///
/// # Errors
/// As [`state`].
pub fn summary_of_blob(rows: &dyn Read, at: AccountRef, hash: &BlobHash) -> Result<Option<Summary>, Error> {
    find(rows, at, hash)?.map_or(Ok(None), |email| summary(rows, at, email.id))
}

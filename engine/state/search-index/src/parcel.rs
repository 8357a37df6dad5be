//! A parcel: one segment on its way to another replica of the account (decision 154).
//!
//! It holds the rows of the segment, the outlines that the receiver lacks, and the blob of each email.
//! It is sealed like a row, with the [`Format`] and the account as its key. Its size is bounded by
//! [`ROWS_MAX_BYTES`], [`OUTLINES_MAX_BYTES`] and the number of emails in a segment.

use crate::error::{Damaged, Error};
use crate::manifest::{Segment, SegmentRows, emails_in};
use crate::outline;
use crate::rows::{self, Part};
use bytes::Bytes;
use estafette_fold::FOLD_TABLES;
use estafette_mailbox::{AccountRef, AccountView};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Batch, BlobHash, Family};
use estafette_types::{AccountId, EmailId};
use std::ops::Range;

/// A larger segment is not sent. No merge makes one.
const ROWS_MAX_BYTES: u32 = 16 << 20;
/// The outlines beyond this size are left out. The receiver parses those messages when it lists them.
const OUTLINES_MAX_BYTES: usize = 8 << 20;

/// Everything that decides which rows a message yields. Only nodes with equal formats share segments.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Format {
    #[n(0)] version: u8,
    #[n(1)] fold_tables: [(u8, u8, u8); 2],
}

impl Format {
    /// The format of this program.
    pub const OWN: Format = Format { version: rows::VERSION, fold_tables: FOLD_TABLES };
}

/// The result of [`crate::Reader::offer`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Offer {
    /// A parcel for [`crate::Writer::install`], of at most 25 MiB.
    Parcel(Bytes),
    /// No segment covers the ID.
    NotIndexed,
    /// The segment is damaged, too large or due for a rebuild, or it lacks an unreadable message.
    Unfit,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(crate) struct Parcel {
    /// The entry in the sender's manifest.
    #[n(0)] pub(crate) segment: Segment,
    /// The emails that the sender has in the range of the segment, ascending.
    #[n(1)] blobs: Vec<(EmailId, BlobHash)>,
    /// The payloads of the rows, in the order of [`Part::all`].
    #[cbor(n(2), with = "as_bytes")] payloads: Vec<Bytes>,
    /// The result of [`outline::export`].
    #[cbor(n(3), with = "as_bytes")] pub(crate) outlines: Bytes,
}

/// Lists the emails that the account has in a range of IDs, ascending.
pub(crate) fn blobs_in(view: &AccountView, range: &Range<u64>) -> Result<Vec<(EmailId, BlobHash)>, Error> {
    let blobs = emails_in(view, range)?.map(|email| email.map(|(id, row)| (id, row.blob)));
    Ok(blobs.collect::<Result<_, _>>()?)
}

/// Those of ascending emails whose IDs are at least `first`.
pub(crate) fn starting_at(emails: &[(EmailId, BlobHash)], first: EmailId) -> &[(EmailId, BlobHash)] {
    emails.get(emails.partition_point(|(id, _)| *id < first)..).unwrap_or_default()
}

pub(crate) fn seal_key(account: AccountId) -> Vec<u8> {
    estafette_record::encode(&(Format::OWN, account))
}

impl Parcel {
    /// Whether a segment may be sent. A receiver might be able to read a message that this node cannot.
    pub(crate) fn can_hold(segment: &Segment) -> bool {
        segment.is_current() && segment.unreadable.is_none() && segment.bytes <= ROWS_MAX_BYTES
    }

    /// Packs a segment with the outlines from the ID `from` on.
    pub(crate) fn new(
        view: &AccountView,
        segment: &Segment,
        payloads: Vec<Bytes>,
        from: EmailId,
    ) -> Result<Parcel, Error> {
        let blobs = blobs_in(view, &segment.range)?;
        let outlines = outline::export(view, starting_at(&blobs, from), OUTLINES_MAX_BYTES).into();
        Ok(Parcel { segment: segment.clone(), blobs, payloads, outlines })
    }

    pub(crate) fn seal(self, account: AccountId) -> Bytes {
        let encoded = estafette_record::encode(&self);
        drop(self);
        rows::seal(&seal_key(account), &encoded).into()
    }

    pub(crate) fn unseal(account: AccountId, sealed: &Bytes) -> Result<Parcel, Damaged> {
        let encoded = rows::unseal(&seal_key(account), sealed)?;
        let parcel: Parcel = estafette_record::decode(&encoded).map_err(|_| Damaged)?;
        let is_complete = parcel.payloads.len() == Part::all(&parcel.segment).count();
        if is_complete && Parcel::can_hold(&parcel.segment) { Ok(parcel) } else { Err(Damaged) }
    }

    pub(crate) fn rows(&self) -> SegmentRows<'_> {
        SegmentRows::in_memory(&self.payloads, &self.segment)
    }

    /// Whether the segment has each of `emails`, and was built from the same blob.
    pub(crate) fn covers(&self, emails: &[(EmailId, BlobHash)]) -> bool {
        let Ok(indexed) = self.rows().emails() else { return false };
        emails
            .iter()
            .all(|email| indexed.binary_search(&email.0).is_ok() && self.blobs.binary_search(email).is_ok())
    }

    /// Adds the rows to `batch` as they are, and returns the entry for the manifest.
    pub(crate) fn write(&self, at: AccountRef, number: u64, batch: &mut Batch) -> Segment {
        for (part, payload) in Part::all(&self.segment).zip(&self.payloads) {
            let key = part.key(at, number);
            batch.put(Family::Search, &key, rows::seal(&key, payload));
        }
        Segment { number, dropped: 0, dropped_ms: 0, ..self.segment.clone() }
    }
}

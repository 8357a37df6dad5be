//! Small records that an account stores beside its mail: annotations (RFC 5464), and objects whose
//! content only their protocol understands. Both are bounded, and neither counts towards the quota.
//! The uploads of an account together are no larger than its quota. The JMAP server bounds the
//! delayed submissions in the same way before it proposes one.

use super::codec::{Reader, Writer};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::BlobHash;

/// The maximum size of the value of an annotation.
pub const ANNOTATION_MAX_BYTES: usize = 64 * 1024;
/// The maximum length of the name of an annotation.
pub const ANNOTATION_NAME_MAX_BYTES: usize = 1024;
/// The maximum number of annotations of one mailbox, and of the account itself.
pub const ANNOTATIONS_MAX: usize = 100;
/// The maximum total size of the keys and values of all annotations in an account.
pub const ANNOTATIONS_MAX_BYTES: usize = 1 << 20;

/// The maximum size of the value of an object.
pub const OBJECT_MAX_BYTES: usize = 64 * 1024;
/// The maximum number of objects of one kind.
pub const OBJECTS_MAX: usize = 1000;
/// The maximum total size of the values of the objects of one kind.
pub const OBJECTS_MAX_BYTES: usize = 2 << 20;
/// The maximum total size of the blobs that the objects of one kind hold.
pub const OBJECT_BLOBS_MAX_BYTES: u64 = 1 << 30;

/// The kinds of stored objects. Their numbers are on disk.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[repr(u8)]
#[cbor(index_only)]
pub enum ObjectKind {
    /// An identity (RFC 8621 §6).
    #[n(0)] Identity = 1,
    /// An email submission (RFC 8621 §7).
    #[n(1)] Submission = 2,
    /// A push subscription (RFC 8620 §7.2).
    #[n(2)] PushSubscription = 3,
    /// The time at which a snoozed email returns.
    #[n(3)] Snooze = 4,
    /// An uploaded blob (RFC 8620 §6.1).
    #[n(4)] Upload = 5,
}

impl ObjectKind {
    /// All kinds.
    pub const ALL: [ObjectKind; 5] = [
        ObjectKind::Identity,
        ObjectKind::Submission,
        ObjectKind::PushSubscription,
        ObjectKind::Snooze,
        ObjectKind::Upload,
    ];

    /// The key suffix of an object.
    pub(crate) fn tail(self, id: u64) -> Vec<u8> {
        [&[self as u8][..], &id.to_be_bytes()].concat()
    }

    /// Reads what [`ObjectKind::tail`] wrote.
    pub(crate) fn parse(tail: &[u8]) -> Option<(ObjectKind, u64)> {
        let (number, id) = tail.split_first()?;
        let kind = ObjectKind::ALL.into_iter().find(|kind| *kind as u8 == *number)?;
        Some((kind, u64::from_be_bytes(id.try_into().ok()?)))
    }
}

/// A blob that an object keeps from being garbage-collected.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HeldBlob {
    /// Its hash.
    #[n(0)] pub hash: BlobHash,
    /// Its size in bytes.
    #[n(1)] pub size: u64,
}

/// A stored object.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Object {
    /// The content, of at most [`OBJECT_MAX_BYTES`].
    #[cbor(n(0), with = "as_bytes")] pub value: Vec<u8>,
    /// A blob that is already stored or is attached to the log entry.
    #[n(1)] pub blob: Option<HeldBlob>,
    /// The time, in ms since 1970, after which the account's next command destroys the object. An
    /// object that has one is also evicted early if its kind needs the room.
    #[n(2)] pub expires_ms: Option<u64>,
}

impl Object {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let row = Writer::new(1).flag(self.blob.is_some());
        let row = self.blob.iter().fold(row, |row, blob| row.raw(&blob.hash.0).number(blob.size));
        let row = self.expires_ms.into_iter().fold(row.flag(self.expires_ms.is_some()), Writer::number);
        row.raw(&self.value).done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Object> {
        let mut reader = Reader::new(bytes, 1)?;
        let blob = match reader.flag()? {
            true => {
                Some(HeldBlob { hash: BlobHash(reader.raw(32)?.try_into().ok()?), size: reader.number()? })
            }
            false => None,
        };
        let expires_ms = if reader.flag()? { Some(reader.number()?) } else { None };
        Some(Object { value: reader.rest().to_vec(), blob, expires_ms })
    }
}

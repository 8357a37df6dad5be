//! One-way copies of the folders of another server, made in repeatable passes (decision 068).
//!
//! A pass over a folder is [`MirrorStep::Open`], any number of `Compare` and `Add`, then `Close`, and
//! optionally `Sweep`. The account remembers every source message under a key, so a pass needs no
//! state of its own and can be interrupted anywhere.
//!
//! Invariants:
//! - A source message is added once, even if the user deletes or moves its copy.
//! - Only changes that were made in the source are applied, so local changes of flags survive.
//! - Only copies that came from the source are ever expunged.
//! - If a mailbox has the source's UIDVALIDITY, then after `Close` every UID below the source's
//!   UIDNEXT names the same message as in the source, or none.
//! - A source cannot raise UIDNEXT above [`ADOPTED_UID_NEXT_MAX`]. A step that would is rejected with
//!   [`crate::Refusal::MailboxFull`].

pub(crate) use crate::codec::{decode, encode};
use crate::command::NewMessage;
use crate::error::Error;
use crate::flags::Flags;
use crate::key::{AccountRef, Kind, MailboxRef, Parsed};
use crate::read;
use crate::rows::SpecialUse;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Read;
use estafette_types::{EmailId, MailboxId, MailboxName, Uid, UidValidity};

/// The highest UIDNEXT of a folder whose UIDs are kept. It leaves room for 268 million messages.
pub const ADOPTED_UID_NEXT_MAX: u32 = 0xF000_0000;
/// The longest POP3 unique ID that is kept. RFC 1939 §7 allows 70 bytes, but file names are longer.
pub const UNIQUE_ID_MAX_BYTES: usize = 255;
/// The first byte of the key suffix of a [`FolderRow`], and of an [`OriginRow`].
const FOLDER: u8 = 1;
const ORIGIN: u8 = 2;

/// A hash that identifies a source, one of its folders, or a message within a folder.
pub type MirrorKey = [u8; 16];

/// One step of a pass.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Mirror {
    /// The folder. Its key must change with its name and its UIDVALIDITY.
    #[cbor(n(0), with = "as_bytes")] pub folder: MirrorKey,
    /// The number that `Open` returned. A step of an earlier pass is rejected with
    /// [`crate::Refusal::StateMismatch`]. `List`, `Open` and `Remove` ignore it.
    #[n(1)] pub pass: u32,
    /// The step.
    #[n(2)] pub step: MirrorStep,
}

/// The operations of a pass.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum MirrorStep {
    /// Returns the folders that were copied from a source.
    #[n(0)] List(#[cbor(n(0), with = "as_bytes")] MirrorKey),
    /// Begins a pass, and creates the mailbox if necessary.
    #[n(1)] Open(#[n(0)] MirrorFolder),
    /// Applies changed flags to the known messages, and returns the unknown ones as pending.
    #[n(2)] Compare(#[cbor(n(0), with = "as_bytes")] Vec<(MirrorKey, Flags)>),
    /// Adds messages, all or none. A message whose UID is taken is returned as pending, and must be
    /// added without a UID after `Close`.
    #[n(3)] Add {
        /// The messages, in ascending order of their UIDs.
        #[n(0)] messages: Vec<MirrorMessage>,
        /// The account's quota in bytes.
        #[n(1)] quota: Option<u64>,
    },
    /// Raises UIDNEXT to the source's, and gives new UIDs to the local messages below it. Repeat it
    /// while the response has `more`.
    #[n(4)] Close(#[n(0)] Uid),
    /// Expunges the messages that the pass has not named. Repeat it while the response has `more`.
    #[n(5)] Sweep,
    /// Expunges all messages of a folder that the source no longer has, and deletes its mailbox if
    /// that is then empty. Repeat it while the response has `more`.
    #[n(6)] Remove,
}

estafette_record::cluster_formats!(unchecked MirrorStep {
    FORMAT_FIRST: [List, Open, Compare, Add, Close, Sweep, Remove],
});

/// A folder of the source.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MirrorFolder {
    /// The source that has the folder.
    #[cbor(n(0), with = "as_bytes")] pub source: MirrorKey,
    /// The name of the mailbox.
    #[n(1)] pub name: MailboxName,
    /// The folder's UIDVALIDITY. The mailbox takes it if it is empty at the first pass. It must be
    /// `None` if the folder's UIDNEXT is above [`ADOPTED_UID_NEXT_MAX`].
    #[n(2)] pub uid_validity: Option<UidValidity>,
    /// The folder's special use. The mailbox takes it unless one that was ever used has it.
    #[n(3)] pub special_use: Option<SpecialUse>,
    /// Whether the folder is subscribed.
    #[n(4)] pub subscribed: bool,
}

/// A message of the source.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MirrorMessage {
    /// Its key within the folder.
    #[cbor(n(0), with = "as_bytes")] pub key: MirrorKey,
    /// Its UID in the source.
    #[n(1)] pub uid: Option<Uid>,
    /// Its POP3 unique ID in the source. One that is not printable ASCII is ignored.
    #[n(2)] pub unique_id: Option<String>,
    /// The message.
    #[n(3)] pub message: NewMessage,
}

/// The response to a step. Fields that do not concern the step are zero or empty.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Mirrored {
    /// The number of the pass.
    #[n(0)] pub pass: u32,
    /// Whether no message of the folder is known, so that `Compare` would return all.
    #[n(1)] pub is_new: bool,
    /// Whether the mailbox has the source's UIDVALIDITY.
    #[n(2)] pub keeps_uids: bool,
    /// The folders of a source.
    #[cbor(n(3), with = "as_bytes")] pub folders: Vec<MirrorKey>,
    /// The positions of the pending messages in the step's list.
    #[n(4)] pub pending: Vec<u32>,
    /// The number of messages that were added, flagged, renumbered or expunged.
    #[n(5)] pub changed: u32,
    /// Whether the step must be repeated.
    #[n(6)] pub more: bool,
}

/// The state of a folder. It outlives the folder and its mailbox, so that a UIDVALIDITY is taken once.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FolderRow {
    /// `None` after the source has lost the folder.
    #[cbor(n(0), with = "as_bytes")] pub(crate) source: Option<MirrorKey>,
    #[n(1)] pub(crate) mailbox: MailboxId,
    #[n(2)] pub(crate) pass: u32,
    #[n(3)] pub(crate) subscribed: bool,
    /// The source's UIDVALIDITY.
    #[n(4)] pub(crate) uid_validity: Option<UidValidity>,
    /// The UIDs below this one are the source's, or are in `local`.
    #[n(5)] pub(crate) accounted: Uid,
    /// The runs of UIDs that this server has assigned itself.
    #[n(6)] pub(crate) local: Vec<(Uid, Uid)>,
    /// The message at which the sweep of this pass resumes.
    #[cbor(n(7), with = "as_bytes")] pub(crate) swept: MirrorKey,
}

/// A source message that was added.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct OriginRow {
    /// The email, which leads to the copy even after that has got another UID.
    #[n(0)] pub(crate) email: EmailId,
    /// The latest pass that has named the message.
    #[n(1)] pub(crate) pass: u32,
    /// The flags that it had in the source then.
    #[n(2)] pub(crate) flags: Flags,
}

/// The key of a folder; with an empty `folder`, the prefix of all.
pub(crate) fn folder_key(at: AccountRef, folder: &[u8]) -> Vec<u8> {
    at.key(Kind::Mirror, &[&[FOLDER], folder].concat())
}

/// The key of a source message; with an empty `message`, the prefix of all in the folder.
pub(crate) fn origin_key(at: AccountRef, folder: &MirrorKey, message: &[u8]) -> Vec<u8> {
    at.key(Kind::Mirror, &[&[ORIGIN], &folder[..], message].concat())
}

/// Validates a row, and returns the mailbox if it is the row of a folder.
pub(crate) fn check_row(tail: &[u8], value: &[u8]) -> Option<Option<MailboxId>> {
    match tail.split_first()? {
        (&FOLDER, key) if key.len() == 16 => decode::<FolderRow>(value).map(|row| Some(row.mailbox)),
        (&ORIGIN, key) if key.len() == 32 => decode::<OriginRow>(value).map(|_| None),
        _ => None,
    }
}

pub(crate) fn unique_id_key(at: MailboxRef, uid: Uid) -> Vec<u8> {
    at.key(Kind::UniqueId, &uid.value().to_be_bytes())
}

/// Reads the POP3 unique IDs that messages from UID `from` on had on another server, in ascending
/// order of their UIDs. Some of these messages may be expunged.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn unique_ids<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    from: Uid,
) -> Result<impl Iterator<Item = Result<(Uid, Box<str>), Error>> + '_, Error> {
    let found = read::scan(rows, at.kind_from(Kind::UniqueId, &from.value().to_be_bytes()))?;
    Ok(found.map(|row| {
        let row = row?;
        let uid = Parsed::of(&row.key).and_then(|key| key.uid());
        uid.zip(decode(&row.value)).ok_or_else(|| read::damaged(Kind::UniqueId, &row.key))
    }))
}

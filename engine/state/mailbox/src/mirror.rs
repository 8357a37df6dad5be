//! One-way copies of the folders of another server, made in repeatable passes (decision 068).
//!
//! A pass over a folder is [`MirrorStep::Open`], any number of `Compare` and `Add`, then `Close`, and
//! optionally `Sweep`. The account remembers every source message under a key, so a pass needs no
//! state of its own and can be interrupted anywhere.
//!
//! Invariants:
//! - A source message is added once, even if the user deletes or moves its copy, until a `Restart`.
//! - Only changes that were made in the source are applied, so local changes of flags survive.
//! - Only copies that came from the source are ever expunged.
//! - If a mailbox has the source's UIDVALIDITY, then after `Close` every UID below the source's
//!   UIDNEXT names the same message as in the source, or none.
//! - A source cannot raise UIDNEXT above [`ADOPTED_UID_NEXT_MAX`]. A step that would is rejected with
//!   [`crate::Refusal::MailboxFull`].

pub(crate) use crate::codec::{decode, encode};
use crate::command::NewMessage;
use crate::email::Copies;
use crate::error::Error;
use crate::flags::{Flags, KeywordTable};
use crate::key::{AccountRef, Kind, MailboxRef, Parsed, after};
use crate::pages::Paged;
use crate::read;
use crate::rows::{MailboxRow, SpecialUse};
use crate::view::AccountView;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Read;
use estafette_types::{EmailId, MailboxId, MailboxName, Uid, UidValidity};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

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
    /// [`crate::Refusal::StateMismatch`]. `List`, `Open`, `Resume`, `Remove` and `Inherit` ignore it.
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
    /// Begins a pass that only adds messages. Unlike `Open`, it changes no existing mailbox, and the
    /// messages of a mailbox that was deleted here stay known.
    #[n(7)] Resume(#[n(0)] MirrorFolder),
    /// Expunges and forgets all copies, and continues the pass with the mailbox `name`. If that is then
    /// empty, it takes the source's UIDVALIDITY, and all UIDs are free again. Repeat the step while the
    /// response has `more`.
    #[n(8)] Restart {
        /// The mailbox, which is created if necessary.
        #[n(0)] name: MailboxName,
        /// The mailbox to which its other messages are moved; `None` if they stay.
        #[n(1)] aside: Option<MailboxName>,
    },
    /// Replaces the POP3 unique IDs of known messages. One that is not printable ASCII is ignored.
    #[n(9)] SetUniqueIds(#[n(0)] Vec<(Uid, String)>),
    /// Takes over messages of another folder, and its mailbox. No copy changes. The step is rejected if
    /// this folder has another mailbox already.
    #[n(10)] Inherit {
        /// The source that has this folder.
        #[cbor(n(0), with = "as_bytes")] source: MirrorKey,
        /// The other folder.
        #[cbor(n(1), with = "as_bytes")] from: MirrorKey,
        /// The key of each message there and here. An empty list removes the other folder from its source.
        #[cbor(n(2), with = "as_bytes")] keys: Vec<(MirrorKey, MirrorKey)>,
    },
}

estafette_record::cluster_formats!(unchecked MirrorStep {
    FORMAT_FIRST: [List, Open, Compare, Add, Close, Sweep, Remove, Resume, Restart, SetUniqueIds, Inherit],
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
    /// The source's UIDNEXT at the latest `Close`.
    #[n(8)] pub(crate) source_next: Option<Uid>,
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

/// The copy of a folder of the source.
#[derive(Clone, Debug)]
pub struct MirroredFolder {
    /// The mailbox and its counters, unless it was deleted.
    pub mailbox: Option<(MailboxRef, MailboxRow)>,
    /// The keywords of the mailbox.
    pub keywords: KeywordTable,
    /// The source's UIDNEXT at the latest [`MirrorStep::Close`].
    pub source_next: Option<Uid>,
    /// Some of the source's messages that were added, in the order of their keys.
    pub messages: Vec<MirroredMessage>,
}

/// A message of the source that was added.
#[derive(Clone, Debug)]
pub struct MirroredMessage {
    /// Its key within the folder.
    pub key: MirrorKey,
    /// Whether the latest pass has named it.
    pub is_current: bool,
    /// Its copy, unless the user has moved or deleted that.
    pub copy: Option<read::Message>,
    /// The POP3 unique ID that the copy has kept.
    pub unique_id: Option<String>,
}

/// A folder that its source had at the latest pass.
#[derive(Clone, Debug)]
pub struct SourceFolder {
    /// The source.
    pub source: MirrorKey,
    /// The folder.
    pub key: MirrorKey,
    /// Its UIDVALIDITY in the source.
    pub uid_validity: Option<UidValidity>,
    /// Its UIDNEXT at the latest [`MirrorStep::Close`].
    pub source_next: Option<Uid>,
    /// The mailbox of its copies.
    pub mailbox: MailboxId,
    /// The present name of the mailbox, unless that was deleted.
    pub name: Option<MailboxName>,
}

/// The rows of all folders.
pub(crate) fn folder_rows<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
) -> Result<Vec<(MirrorKey, FolderRow)>, Error> {
    let start = folder_key(at, &[]);
    let mut folders = Vec::new();
    for row in read::scan(rows, start.clone()..after(start))? {
        let row = row?;
        let folder = row.key.last_chunk().copied().zip(decode(&row.value));
        folders.push(folder.ok_or_else(|| read::damaged(Kind::Mirror, &row.key))?);
    }
    Ok(folders)
}

impl AccountView {
    /// Reads the folders of all sources.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn source_folders(&self) -> Result<Vec<SourceFolder>, Error> {
        let names = read::names(self.rows(), self.at())?.into_iter();
        let names: BTreeMap<_, _> = names.filter_map(|(name, row)| Some((row.mailbox?, name))).collect();
        let describe = |(key, row): (MirrorKey, FolderRow)| {
            let FolderRow { source, uid_validity, source_next, mailbox, .. } = row;
            let name = names.get(&mailbox).cloned();
            Some(SourceFolder { source: source?, key, uid_validity, source_next, mailbox, name })
        };
        Ok(folder_rows(self.rows(), self.at())?.into_iter().filter_map(describe).collect())
    }

    /// Reads the copy of a folder, with the first `max` messages among `keys`; `None` if no pass has
    /// opened the folder.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn mirrored(
        &self,
        folder: &MirrorKey,
        keys: RangeInclusive<MirrorKey>,
        max: usize,
    ) -> Result<Option<MirroredFolder>, Error> {
        let rows = self.rows();
        let account = self.at();
        let stored: Option<FolderRow> = read::row(rows, Kind::Mirror, folder_key(account, folder), decode)?;
        let Some(FolderRow { mailbox, pass, source_next, .. }) = stored else { return Ok(None) };
        let at = account.mailbox(mailbox);
        let mut messages = Vec::new();
        let end = [origin_key(account, folder, keys.end()), vec![0]].concat();
        for row in read::scan(rows, origin_key(account, folder, keys.start())..end)?.take(max) {
            let row = row?;
            let origin = row.key.last_chunk().copied().zip(decode::<OriginRow>(&row.value));
            let (key, origin) = origin.ok_or_else(|| read::damaged(Kind::Mirror, &row.key))?;
            let mut copy = None;
            let mut unique_id = None;
            if let Some(uid) = uid_of_copy(rows, account, mailbox, origin.email)? {
                copy = read::messages_of(rows, at, &[uid])?.pop();
                unique_id = read::row(rows, Kind::UniqueId, unique_id_key(at, uid), decode)?;
            }
            messages.push(MirroredMessage { key, is_current: origin.pass == pass, copy, unique_id });
        }
        let mailbox = read::mailbox(rows, at)?.map(|row| (at, row));
        let keywords = read::keywords(rows, at)?;
        Ok(Some(MirroredFolder { mailbox, keywords, source_next, messages }))
    }
}

/// The UID of an email in a mailbox, unless the user has moved or deleted it.
pub(crate) fn uid_of_copy<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    mailbox: MailboxId,
    email: EmailId,
) -> Result<Option<Uid>, Error> {
    let copies = Copies::find(rows, at.index(), email.0)?.map(|row| row.all).unwrap_or_default();
    Ok(copies.iter().find(|copy| copy.mailbox == mailbox).map(|copy| copy.uid))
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

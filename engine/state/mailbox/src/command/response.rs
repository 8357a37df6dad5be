//! The responses of the mailbox state machine. A command that is refused changes nothing.

use crate::edit::Edited;
use crate::history::HistoryOutcome;
use crate::rows::Delivered;
use estafette_record::{Decode, Encode};
use estafette_types::{MailboxId, ModSeq, Uid, UidSet, UidValidity};

/// The result of a command.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Response {
    /// The command succeeded and has nothing to report.
    #[n(0)] Done,
    /// The message was added.
    #[n(1)] Delivered(#[n(0)] Delivered),
    /// The delivery is a retry. The value describes the original delivery.
    #[n(2)] Duplicate(#[n(0)] Delivered),
    /// The messages were added under these UIDs, in order.
    #[n(3)] Appended {
        /// UIDVALIDITY of the mailbox.
        #[n(0)] uid_validity: UidValidity,
        /// One UID per message.
        #[n(1)] uids: UidSet,
    },
    /// One result per message of an import.
    #[n(4)] Imported(#[n(0)] Vec<Imported>),
    /// The messages `from` were copied or moved, in order, to the UIDs `to`.
    #[n(5)] Copied {
        /// The UIDVALIDITY of the destination mailbox.
        #[n(0)] uid_validity: UidValidity,
        /// The UIDs in the source mailbox.
        #[n(1)] from: UidSet,
        /// The UIDs in the destination mailbox, in the same order.
        #[n(2)] to: UidSet,
        /// HIGHESTMODSEQ of the source after a move.
        #[n(3)] source_modseq: ModSeq,
    },
    /// The flags were changed.
    #[n(6)] Stored {
        /// HIGHESTMODSEQ: the ModSeq of every message in `changed`.
        #[n(0)] modseq: ModSeq,
        /// The messages whose flags changed.
        #[n(1)] changed: UidSet,
        /// The messages that failed the UNCHANGEDSINCE test.
        #[n(2)] modified: UidSet,
    },
    /// Messages were expunged.
    #[n(7)] Expunged {
        /// HIGHESTMODSEQ.
        #[n(0)] modseq: ModSeq,
        /// The expunged messages.
        #[n(1)] uids: UidSet,
    },
    /// The mailbox was created.
    #[n(8)] Created {
        /// The ID of the new mailbox.
        #[n(0)] mailbox: MailboxId,
        /// Its UIDVALIDITY.
        #[n(1)] uid_validity: UidValidity,
    },
    /// The mailbox or account is deleted. Large ones need further [`crate::Action::Purge`] commands.
    #[n(9)] Purged {
        /// Whether data remains to be purged.
        #[n(0)] more: bool,
    },
    /// The command was rejected and changed nothing.
    #[n(10)] Refused(#[n(0)] Refusal),
    /// INBOX was renamed, and its first batch of messages was moved. The proposer must move the
    /// rest with [`crate::Action::Move`].
    #[n(11)] Moving {
        /// INBOX.
        #[n(0)] from: MailboxId,
        /// The new mailbox.
        #[n(1)] to: MailboxId,
        /// The messages that remain to be moved.
        #[n(2)] rest: UidSet,
    },
    /// `\Recent` was claimed.
    #[n(12)] Claimed {
        /// The lowest UID that no session had claimed before.
        #[n(0)] first_recent: Uid,
    },
    /// The message was replaced.
    #[n(13)] Replaced {
        /// The UIDVALIDITY of the destination mailbox.
        #[n(0)] uid_validity: UidValidity,
        /// The UID of the new message.
        #[n(1)] uid: Uid,
        /// HIGHESTMODSEQ of the old message's mailbox.
        #[n(2)] source_modseq: ModSeq,
    },
    /// The edits were attempted.
    #[n(14)] Edited(#[n(0)] Box<Edited>),
    /// A part of the history was restored or dropped.
    #[n(15)] History(#[n(0)] HistoryOutcome),
    /// A step of copying a folder was applied.
    #[n(16)] Mirrored(#[n(0)] Box<crate::Mirrored>),
    /// The state of the legal hold after the command.
    #[n(20)] LegalHold(#[n(0)] crate::LegalHoldState),
}

/// The result for one message of an import.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Imported {
    /// The location of the message.
    #[n(0)] pub delivered: Delivered,
    /// Whether the message had been imported before.
    #[n(1)] pub duplicate: bool,
}

/// The reason why a command was rejected.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Encode, Decode)]
#[cbor(index_only)]
pub enum Refusal {
    /// 452 4.2.2, `NO [OVERQUOTA]`.
    #[error("the account is over quota")]
    #[n(0)] OverQuota,
    /// The account was deleted.
    #[error("the account is deleted")]
    #[n(1)] NoAccount,
    /// `NO [NONEXISTENT]`, `NO [TRYCREATE]`.
    #[error("the mailbox does not exist")]
    #[n(2)] NoMailbox,
    /// `NO [ALREADYEXISTS]`.
    #[error("the mailbox already exists")]
    #[n(3)] Exists,
    /// The operation is not allowed on INBOX.
    #[error("INBOX cannot be deleted or given a special use")]
    #[n(4)] Inbox,
    /// `NO [HASCHILDREN]`.
    #[error("the mailbox has children")]
    #[n(5)] HasChildren,
    /// `NO [USEATTR]`.
    #[error("another mailbox has this special use")]
    #[n(6)] UseTaken,
    /// `NO [CANNOT]`: the new name is a child of the old one, or is too long.
    #[error("invalid mailbox name")]
    #[n(7)] BadName,
    /// `NO [LIMIT]`: [`crate::MAILBOXES_MAX`], [`crate::SUBSCRIPTIONS_MAX`].
    #[error("the account has too many mailboxes or subscriptions")]
    #[n(8)] TooManyMailboxes,
    /// `NO [LIMIT]`: [`crate::KEYWORDS_MAX`]. Only STORE fails; other commands drop the excess
    /// keywords.
    #[error("the mailbox has too many keywords")]
    #[n(9)] TooManyKeywords,
    /// The command exceeds [`crate::COMMAND_MESSAGES_MAX`] messages. The proposer must split it.
    #[error("the command affects too many messages")]
    #[n(10)] TooMuch,
    /// The UIDs of the mailbox are used up.
    #[error("the mailbox has run out of UIDs")]
    #[n(11)] MailboxFull,
    /// The account is in another shard or is moving. Look it up again and retry.
    #[error("the account is in another shard or is migrating")]
    #[n(12)] Moved,
    /// The shard move step does not match the account's state in this shard. The shard move job must
    /// read the state again.
    #[error("the migration step does not match the account's state")]
    #[n(13)] NoShardMove,
    /// A shard move batch contains an invalid row. This is a bug in the sender.
    #[error("the migration batch contains an invalid row")]
    #[n(14)] BadRow,
    /// The address has reached its limit of auto-replies.
    #[error("the auto-reply limit for the address is reached")]
    #[n(15)] AutoReplyLimit,
    /// `NO [EXPUNGEISSUED]`: a command that needs all of its messages misses one.
    #[error("some of the messages no longer exist")]
    #[n(16)] Expunged,
    /// `notFound`: the email, mailbox or object that an edit addresses does not exist.
    #[error("the object does not exist")]
    #[n(17)] NotFound,
    /// `stateMismatch` (RFC 8620 §5.3).
    #[error("the data has changed since the given state")]
    #[n(18)] StateMismatch,
    /// An edit would leave an email in no mailbox.
    #[error("an email must be in at least one mailbox")]
    #[n(19)] NoMailboxes,
    /// `tooManyMailboxes`: [`crate::EMAIL_COPIES_MAX`].
    #[error("the email is in too many mailboxes")]
    #[n(20)] TooManyCopies,
    /// `mailboxHasEmail` (RFC 8621 §2.5).
    #[error("the mailbox is not empty")]
    #[n(21)] HasEmails,
    /// [`crate::ANNOTATION_MAX_BYTES`], [`crate::OBJECT_MAX_BYTES`].
    #[error("the value is too large")]
    #[n(22)] ValueTooLarge,
    /// [`crate::ANNOTATIONS_MAX`], [`crate::ANNOTATIONS_MAX_BYTES`].
    #[error("there are too many annotations; remove some")]
    #[n(23)] TooManyAnnotations,
    /// [`crate::OBJECTS_MAX`], [`crate::OBJECTS_MAX_BYTES`], [`crate::OBJECT_BLOBS_MAX_BYTES`].
    #[error("the account has too many objects of this kind; remove some")]
    #[n(24)] TooManyObjects,
    /// 452 4.2.2, `NO [OVERQUOTA]`: [`crate::Command::max_messages`].
    #[error("the account has reached its limit on the number of messages; delete some")]
    #[n(25)] TooManyMessages,
}

impl Response {
    /// Encodes the response for the proposer.
    pub fn encode(&self) -> Vec<u8> {
        estafette_record::encode(self)
    }

    /// Decodes a response of the state machine.
    ///
    /// # Errors
    /// [`crate::Error::Undecodable`] if it is corrupt or was written by a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Response, crate::Error> {
        estafette_record::decode(bytes).map_err(|_| crate::Error::Undecodable)
    }
}

impl Delivered {
    /// Returns the UID as a set.
    pub fn uids(&self) -> UidSet {
        UidSet::one(self.uid)
    }
}

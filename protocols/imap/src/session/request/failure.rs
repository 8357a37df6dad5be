//! The reasons for which the backend refuses a login or a request.

use estafette_record::{Decode, Encode};

/// Why a login was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Unknown user or wrong password: AUTHENTICATIONFAILED.
    Credentials,
    /// The user may not assume the authorization identity: AUTHORIZATIONFAILED.
    Authorization,
    /// The account is disabled or has no mailbox service: CONTACTADMIN.
    Disabled,
    /// The account may not use IMAP: CONTACTADMIN.
    ServiceDisabled,
    /// Too many attempts: LIMIT.
    TooMany,
    /// The credentials are right, but a limit on sessions is reached: UNAVAILABLE, with this text.
    TooManySessions(&'static str),
}

/// The reason why a request failed, with its response code (RFC 9051 §7.1, RFC 5530).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Failure {
    /// There is no such mailbox: NONEXISTENT, or TRYCREATE for a target.
    #[n(0)] NonExistent,
    /// The mailbox already exists: ALREADYEXISTS.
    #[n(1)] AlreadyExists,
    /// The mailbox has children: HASCHILDREN.
    #[n(2)] HasChildren,
    /// The name or the operation is never possible: CANNOT.
    #[n(3)] Cannot,
    /// The special use is not possible: USEATTR (RFC 6154 §3).
    #[n(4)] UseAttribute,
    /// Not allowed to this user: NOPERM.
    #[n(5)] NoPermission,
    /// The identifier in an ACL command names no colleague of the owner: CANNOT.
    #[n(6)] UnknownIdentifier,
    /// The rights of a mailbox's owner cannot be reduced: CANNOT.
    #[n(7)] OwnerRights,
    /// A mailbox of another user has no private metadata: METADATA NOPRIVATE.
    #[n(8)] NoPrivateEntries,
    /// The account is full: OVERQUOTA.
    #[n(9)] OverQuota,
    /// The message is too large: TOOBIG.
    #[n(10)] TooBig,
    /// The message would be empty.
    #[n(11)] EmptyMessage,
    /// A metadata value is too large: METADATA MAXSIZE.
    #[n(12)] ValueTooLarge {
        /// The largest allowed value.
        #[n(0)] max_bytes: u32,
    },
    /// There is no room for the metadata entries: METADATA TOOMANY.
    #[n(13)] TooManyEntries,
    /// A limit of the server, as the number of mailboxes or keywords: LIMIT.
    #[n(14)] Limit,
    /// Another session has expunged one of the messages: EXPUNGEISSUED.
    #[n(15)] ExpungeIssued,
    /// The selected mailbox was deleted, or may no longer be read. The session ends.
    #[n(16)] MailboxGone,
    /// The account is now served by another node. The session ends, and the client must reconnect.
    #[n(17)] Remote,
    /// A temporary failure: UNAVAILABLE.
    #[n(18)] Unavailable,
    /// An error of the server: SERVERBUG.
    #[n(19)] Internal,
    /// No node has an intact copy of a message: CORRUPTION.
    #[n(20)] Damaged,
    /// Only an unreachable node may have an intact copy of a message: UNAVAILABLE.
    #[n(21)] MessageUnavailable,
    /// An ACL command would remove rights that a grant on the whole mailbox gives: CANNOT.
    #[n(22)] WholeMailboxRights,
    /// The account has reached its limit on the number of messages: OVERQUOTA.
    #[n(30)] TooManyMessages,
    /// A grant would exceed the customer's budget in the directory: LIMIT.
    #[n(31)] DirectoryBudget,
    /// Other commands hold the memory that a SORT or THREAD needs: UNAVAILABLE.
    #[n(32)] SortMemoryInUse,
    /// A SORT or THREAD needs more memory than one command may have: LIMIT.
    #[n(33)] SortTooLarge,
}

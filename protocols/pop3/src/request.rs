//! The requests that a session sends to its backend, and the responses.

use bytes::Bytes;
use estafette_sasl::Secret;
use estafette_types::{AccountId, Uid, UidSet, UidValidity};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The authentication mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    /// USER and PASS (RFC 1939 §7).
    UserPass,
    /// AUTH PLAIN (RFC 4616).
    Plain,
    /// AUTH LOGIN (no standard).
    Login,
}

/// A request to the backend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Verifies credentials. Returns [`Response::LoggedIn`] or [`Response::Refused`]. The backend
    /// delays failures to slow down guessing.
    Authenticate {
        /// The mechanism used.
        mechanism: Mechanism,
        /// The SASL authorization identity; empty for the user's own.
        authzid: String,
        /// The login name as typed.
        authcid: String,
        /// The password.
        password: Secret,
    },
    /// Takes a step of SCRAM or OAuth. Returns [`Response::Challenge`], or the result of the login as for
    /// [`Request::Authenticate`].
    Sasl(estafette_sasl::Request),
    /// Takes a snapshot of INBOX. Returns [`Response::Opened`] or [`Response::Refused`].
    Open {
        /// The authenticated account.
        account: AccountId,
    },
    /// Reads a byte range of a message. Returns [`Response::Data`], [`Response::Gone`] or
    /// [`Response::Failed`].
    Read {
        /// The message.
        uid: Uid,
        /// The range, which may extend beyond the end of the message.
        range: Range<u64>,
    },
    /// Permanently deletes messages, ignoring those that no longer exist. Returns
    /// [`Response::Deleted`] or [`Response::Failed`].
    Delete {
        /// The messages.
        uids: UidSet,
    },
    /// Sets the IMAP flag `\Seen`. Returns [`Response::Marked`] or [`Response::Failed`].
    MarkSeen {
        /// The messages.
        uids: UidSet,
    },
}

/// A response of the backend. One that does not match the request is treated as a temporary
/// failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// Authentication succeeded.
    LoggedIn(AccountId),
    /// The login succeeded at another server, which takes over the session.
    LoggedInElsewhere,
    /// The SASL exchange continues with this challenge.
    Challenge(estafette_sasl::Challenge),
    /// The login was rejected.
    Refused(Refusal),
    /// The maildrop.
    Opened(Snapshot),
    /// The requested range in pieces. It is shorter only at the end of the message.
    Data(Vec<Bytes>),
    /// The message was expunged.
    Gone,
    /// All requested messages are deleted.
    Deleted,
    /// All requested messages are marked as seen.
    Marked,
    /// The request failed.
    Failed(Failure),
}

/// The reason why a login was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Wrong name or password, or no right to log in: `[AUTH]` (RFC 3206 §5).
    Credentials,
    /// The account may not use POP3: `[SYS/PERM]` (RFC 3206 §4), so that the client does not ask for
    /// another password.
    ServiceDisabled,
    /// Too many logins have failed: `[SYS/TEMP]` (RFC 3206 §4). `[LOGIN-DELAY]` would tell the client
    /// that its password is right and that it polls too often (RFC 2449 §8.1.1).
    TooManyAttempts,
    /// The credentials are right, but a limit on sessions is reached: `[SYS/TEMP]`, with this text.
    TooManySessions(&'static str),
    /// The backend failed.
    Failed(Failure),
}

/// The class of a backend failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A retry may succeed: `[SYS/TEMP]` (RFC 3206 §4).
    Temporary,
    /// An operator has to do something: `[SYS/PERM]` (RFC 3206 §4).
    Permanent,
}

/// A maildrop at the moment of a login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// UIDVALIDITY, which together with the UID forms the UIDL identifier.
    pub uid_validity: UidValidity,
    /// The messages; their order is that of the message numbers.
    pub uids: Arc<UidSet>,
    /// The size of each message in bytes, in UID order, capped at `u32::MAX`.
    pub sizes: Arc<[u32]>,
    /// The UIDL identifiers that messages had on another server, and keep. They are printable ASCII.
    pub unique_ids: Arc<BTreeMap<Uid, Box<str>>>,
}

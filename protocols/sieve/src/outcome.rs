//! The result of a run: the actions that the caller carries out, or a runtime error.

use crate::{HEADER_GROWTH_MAX_BYTES, NOTIFICATIONS_MAX, REDIRECTS_MAX};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The result of running a script. An empty list of actions means that the message is discarded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The actions in execution order, without duplicates.
    pub actions: Vec<Action>,
    /// The header that replaces [`crate::Mail::header`] for an action that stores or forwards an edited
    /// message (RFC 5293 §7), by index in `actions`.
    pub headers: BTreeMap<usize, Arc<[u8]>>,
    /// The IDs to record once the actions have succeeded (RFC 7352 §3).
    pub tracked: Vec<TrackedId>,
    /// The runtime error, if any. After an error, the only action is a keep without flags.
    pub problem: Option<Problem>,
}

impl Outcome {
    /// Returns the outcome after a runtime error: the unchanged message is kept (RFC 5228 §2.10.6).
    #[must_use]
    pub fn failed(problem: Problem) -> Outcome {
        Outcome {
            actions: vec![Action::Keep { flags: Vec::new() }],
            problem: Some(problem),
            ..Outcome::default()
        }
    }
}

/// An action that the caller must carry out for the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Store the message in `INBOX` (RFC 5228 §4.3).
    Keep {
        /// The IMAP flags and keywords to set, such as `\Seen` or `$label`.
        flags: Vec<String>,
    },
    /// Store the message in a mailbox, which is created if necessary (RFC 5228 §4.1).
    FileInto {
        /// The name of the mailbox.
        mailbox: String,
        /// The IMAP flags and keywords to set, such as `\Seen` or `$label`.
        flags: Vec<String>,
    },
    /// Forward the message (RFC 5228 §4.2).
    Redirect {
        /// The destination, without a display name. It may be invalid if it came from a variable.
        address: String,
    },
    /// Send a vacation reply to the sender, if one is due.
    AutoReply(Box<AutoReply>),
    /// Refuse the message. Only notifications can accompany this action.
    Reject(Rejection),
    /// Tell one address about the message.
    Notify(Box<Notification>),
}

/// The refusal that `reject` or `ereject` requests (RFC 5429).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The text for the sender, of at most [`crate::REASON_MAX_BYTES`].
    pub reason: String,
    /// True for `ereject`, which prefers a refusal in the protocol to the exact text.
    pub is_extended: bool,
}

/// A notification by mail (RFC 5436). The caller decides whether to send it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    /// The recipient, without a display name.
    pub to: String,
    /// The `From` address that the script asks for, without a display name.
    pub from: Option<String>,
    /// 1 for high, 2 for normal and 3 for low.
    pub importance: u8,
    /// The subject. `None` selects that of the message.
    pub subject: Option<String>,
    /// The text. `None` selects a summary of the message.
    pub body: Option<String>,
}

/// An ID that a `duplicate` test has examined (RFC 7352 §3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrackedId {
    /// The name of the list that the ID belongs to. It is empty for the default list.
    pub handle: String,
    /// The ID, which is case-sensitive.
    pub id: String,
    /// How long the ID is to be remembered, in milliseconds.
    pub lifetime_ms: u64,
    /// Whether that time starts again if the ID is known (`:last`).
    pub renews: bool,
}

/// The auto-reply that a `vacation` action requests (RFC 5230). The caller decides whether to send
/// it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AutoReply {
    /// The minimum time in milliseconds between replies to one sender. `None` selects the default.
    pub interval_ms: Option<u64>,
    /// The subject of the reply. If `None`, it is derived from the original subject.
    pub subject: Option<String>,
    /// The `From` address of the reply. `None` selects the recipient's address.
    pub from: Option<String>,
    /// Additional addresses that belong to the recipient (`:addresses`).
    pub addresses: Vec<String>,
    /// Whether `text` is a MIME entity with its own headers (`:mime`).
    pub is_mime: bool,
    /// The key for response tracking. Replies with the same handle share one interval
    /// (RFC 5230 §4.2).
    pub handle: String,
    /// The body of the reply.
    pub text: String,
}

/// A runtime error that aborts a script for one message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The run exceeded [`crate::WORK_MAX`], or the smaller budget given to [`crate::Script::run_within`].
    #[error("the Sieve script exceeded its work limit")]
    TooMuchWork,
    /// The script exceeded [`REDIRECTS_MAX`].
    #[error("the Sieve script redirects to more than {REDIRECTS_MAX} addresses")]
    TooManyRedirects,
    /// The script exceeded [`crate::MAILBOXES_MAX`].
    #[error("the Sieve script files into too many mailboxes")]
    TooManyMailboxes,
    /// The script exceeded [`crate::VARIABLES_MAX`].
    #[error("the Sieve script sets too many variables")]
    TooManyVariables,
    /// The script exceeded [`NOTIFICATIONS_MAX`].
    #[error("the Sieve script notifies more than {NOTIFICATIONS_MAX} addresses")]
    TooManyNotifications,
    /// The script exceeded [`crate::TRACKED_IDS_MAX`], or a limit of its [`crate::Context`].
    #[error("the Sieve script looks up too many mailboxes, annotations or duplicates")]
    TooManyLookups,
    /// The script exceeded [`HEADER_GROWTH_MAX_BYTES`].
    #[error("the Sieve script adds more than {} KiB of headers", HEADER_GROWTH_MAX_BYTES / 1024)]
    HeaderTooLarge,
    /// The script exceeded [`crate::INCLUDE_DEPTH_MAX`], or the depth of blocks across all scripts.
    #[error("the Sieve scripts are nested too deeply")]
    TooDeep,
    /// The included script of this name does not exist.
    #[error("the included Sieve script \"{0}\" does not exist")]
    MissingScript(String),
    /// The script of this name includes itself, directly or indirectly.
    #[error("the Sieve script \"{0}\" includes itself")]
    RecursiveInclude(String),
    /// A rejection was combined with delivery, a vacation reply or another rejection.
    #[error("the Sieve script combines a rejection with another action")]
    Conflict,
    /// An argument has an invalid value at run time. The string describes the expected value.
    #[error("the Sieve script uses an invalid or unsupported {0}")]
    Invalid(&'static str),
    /// The mailboxes of the account cannot be read.
    #[error("the Sieve script cannot look up the account's mailboxes")]
    Unavailable,
    /// The script ran the command `error` with this message (RFC 5463 §5).
    #[error("the Sieve script reports an error: {0}")]
    Error(String),
}

//! The result of a delivery, for the message and for each recipient.

use estafette_mailstore::Error;
use estafette_model::Phrase;
use estafette_types::AccountId;
use std::sync::Arc;

/// The result of delivering a message.
#[derive(Clone, Debug, Default)]
pub struct Accepted {
    /// One outcome for each recipient, in envelope order.
    pub outcomes: Vec<Outcome>,
    /// Local accounts that received the message indirectly, through Bcc or a Sieve redirect.
    pub indirect: Vec<AccountId>,
    /// The remote addresses for which the message was queued.
    pub queued: Vec<crate::forwarding::Queued>,
    /// The accounts whose copies were queued for their old servers.
    pub relayed: Vec<AccountId>,
    /// The remote addresses to which the submitter's own rules have redirected the message.
    pub redirected: Vec<estafette_types::Address>,
}

impl Accepted {
    /// Returns the problem of the first recipient that failed.
    pub fn problem(self) -> Option<Problem> {
        self.outcomes.into_iter().find_map(|outcome| match outcome {
            Outcome::Failed(problem) => Some(problem),
            Outcome::Done | Outcome::Sieve(_) => None,
        })
    }
}

/// The result of delivery for one recipient.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// The message is durable at all targets of the recipient.
    Done,
    /// Like `Done`, but the recipient's Sieve script ran. The phrase describes its actions.
    Sieve(Phrase),
    /// Delivery failed.
    Failed(Problem),
}

impl Outcome {
    /// Returns whether delivery succeeded.
    pub fn is_done(&self) -> bool {
        !matches!(self, Outcome::Failed(_))
    }
}

/// The reason why a recipient is rejected or deferred, with its enhanced status code (RFC 3463).
#[derive(Clone, Debug)]
pub enum Problem {
    /// The user is unknown (5.1.1).
    Unknown,
    /// The domain is not local, and the client may not relay (5.7.1).
    NotLocal,
    /// The mailbox is disabled (5.2.1).
    Disabled,
    /// The domain is suspended (4.2.1).
    Suspended,
    /// The address is an alias that is configured to reject mail (5.7.1).
    Bounce,
    /// The sender may not write to the alias or group (5.7.2).
    Restricted,
    /// Alias expansion loops (5.4.6).
    Loop,
    /// The old server does not say whether it has the address (4.1.1).
    Unverified,
    /// The old server has sent back a message that was relayed to it (4.4.6).
    RelayLoop,
    /// Alias expansion yields too many targets (5.4.6).
    TooMany,
    /// The filter cannot decide on the copy of a mailbox at the moment (4.3.0).
    Unfiltered,
    /// The SRS address is malformed, forged or expired (5.1.1).
    Srs(estafette_srs::Error),
    /// The account is over quota (4.2.2).
    OverQuota,
    /// The mailbox has reached a limit other than the quota (4.2.2).
    MailboxFull,
    /// The remote copies would exceed a sending limit (4.4.5).
    SendingLimit,
    /// Too many reports wait for the archive of a journal that would get the message (4.3.1).
    JournalFull,
    /// The disk is nearly full (4.3.1).
    DiskFull,
    /// An internal error, which is either transient or needs an operator (4.3.0).
    Fault(Arc<Error>),
    /// A Sieve script or the virus scan refuses the message with this text, which is ASCII (5.7.1).
    Rejected(String),
}

impl Problem {
    /// Returns whether a later attempt may succeed (a 4xx reply).
    pub fn is_transient(&self) -> bool {
        match self {
            Problem::Unknown | Problem::NotLocal | Problem::Disabled | Problem::Bounce | Problem::Loop => {
                false
            }
            Problem::Suspended | Problem::OverQuota | Problem::MailboxFull | Problem::DiskFull => true,
            Problem::SendingLimit | Problem::Unverified | Problem::RelayLoop => true,
            Problem::Fault(_) | Problem::Unfiltered | Problem::JournalFull => true,
            Problem::TooMany | Problem::Restricted | Problem::Srs(_) | Problem::Rejected(_) => false,
        }
    }
}

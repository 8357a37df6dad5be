//! Mailboxes of other users (RFC 2342, RFC 4314): their identifiers, and the flags that rights cover.

use super::flags::{Flags, SystemFlags};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, MailboxId, Rights};

pub use estafette_types::OTHER_USERS;

/// The ID by which requests and responses refer to any mailbox of another user. No mailbox of an
/// account has it.
pub const SHARED_MAILBOX: MailboxId = MailboxId(u32::MAX);

/// A mailbox and the user's rights on it.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Share {
    /// The account that has the mailbox.
    #[n(0)] pub owner: AccountId,
    /// The ID of the mailbox in that account.
    #[n(1)] pub mailbox: MailboxId,
    /// The user's rights.
    #[n(2)] pub rights: Rights,
}

impl Flags {
    /// Keeps the flags that a user with `rights` may change (RFC 4314 §4).
    #[must_use]
    pub fn permitted(mut self, rights: Rights) -> Flags {
        let others = SystemFlags::ALL.without(SystemFlags::SEEN).without(SystemFlags::DELETED);
        let covered = [
            (Rights::SEEN, SystemFlags::SEEN),
            (Rights::DELETE_MESSAGES, SystemFlags::DELETED),
            (Rights::WRITE, others),
        ];
        for (_, flags) in covered.into_iter().filter(|(right, _)| !rights.has(*right)) {
            self.system = self.system.without(flags);
        }
        if !rights.has(Rights::WRITE) {
            self.keywords.clear();
        }
        self
    }
}

/// The end of a MAILBOXID, EMAILID or THREADID. Their numbers are unique only within one account,
/// whereas a client compares them across all mailboxes that it sees (RFC 8474 §4, §5).
pub(super) fn id_suffix(share: Option<Share>) -> String {
    share.map(|share| format!("-{}", share.owner)).unwrap_or_default()
}

//! Queries on the result of an expansion.

use super::{Targets, Via};
use estafette_types::AccountId;

impl Targets {
    /// The accounts that receive or forward the message, sorted, excluding Bcc recipients.
    pub fn accounts(&self) -> Vec<AccountId> {
        let sent_on =
            self.outside.iter().filter(|target| !target.is_bcc).filter_map(|target| match target.via {
                Via::Forwarding(account) => Some(account),
                Via::Alias(_) | Via::Group(_) | Via::Copy(_) | Via::Srs => None,
            });
        let mailboxes = self.mailboxes.iter().filter(|mailbox| !mailbox.is_bcc);
        let mut accounts: Vec<_> = mailboxes.map(|mailbox| mailbox.account).chain(sent_on).collect();
        accounts.sort_unstable();
        accounts.dedup();
        accounts
    }

    /// The only recipient apart from Bcc recipients, if that is a local account.
    pub fn sole(&self) -> Option<AccountId> {
        let mut mailboxes = self.mailboxes.iter().filter(|mailbox| !mailbox.is_bcc);
        let first = mailboxes.next()?;
        let is_sole = mailboxes.next().is_none() && self.outside.iter().all(|target| target.is_bcc);
        is_sole.then_some(first.account)
    }

    /// The account that has the address, or the only account that an alias expands to.
    pub fn addressee(&self) -> Option<AccountId> {
        self.named.or_else(|| self.sole())
    }

    /// Whether there is no recipient.
    pub fn is_empty(&self) -> bool {
        self.mailboxes.is_empty() && self.outside.is_empty()
    }

    /// Removes the Bcc recipients.
    pub fn without_bcc(&mut self) {
        self.mailboxes.retain(|mailbox| !mailbox.is_bcc);
        self.outside.retain(|target| !target.is_bcc);
        self.repeated.retain(|target| !target.is_bcc);
        if let Some(foreign) = &mut self.foreign {
            foreign.destinations.retain(|target| !target.is_bcc);
        }
    }
}

//! Connects the grants in the directory, which know mailboxes only by ID, with the mailboxes in the
//! shards (decision 060).

use crate::{Error, MailStore};
use estafette_directory::{AclChange, Change, Directory, Observer, OwnerChange};
use estafette_mailbox::AccountRef;
use estafette_types::MailboxId;
use std::collections::BTreeSet;
use tokio::sync::watch;

/// Signals every change of the local directory.
#[derive(Debug, Default)]
pub(crate) struct DirectorySignal(watch::Sender<()>);

impl Observer for DirectorySignal {
    fn applied(&self, _: &Directory, _: &Change) {
        self.0.send_replace(());
    }

    fn replaced(&self, _: &Directory) {
        self.0.send_replace(());
    }
}

impl MailStore {
    /// Watches the local directory, any change of which may end a user's access to a shared mailbox.
    pub fn watch_directory(&self) -> watch::Receiver<()> {
        self.directory_signal.0.subscribe()
    }

    /// Removes the grants on an account's deleted mailboxes. They give no access, but count towards
    /// the limit. A failure is only logged, and the next call tries again.
    #[crate::boxed]
    pub async fn prune_grants(&self, at: AccountRef) {
        let stale = match self.stale_grants(at).await {
            Ok(stale) if stale.is_empty() => return,
            Ok(stale) => stale,
            Err(error) => return tracing::debug!(%error, "cannot look for grants on deleted mailboxes"),
        };
        let change = OwnerChange::Acl(AclChange::Forget(stale));
        if let Err(error) = self.peers.system_change(Change::Owner { account: at.account, change }).await {
            tracing::debug!(%error, "cannot remove the grants on deleted mailboxes");
        }
    }

    async fn stale_grants(&self, at: AccountRef) -> Result<Vec<MailboxId>, Error> {
        // The grants are read first, so that each of their mailboxes is older than the list.
        let mut granted: BTreeSet<MailboxId> =
            self.directory().read().mailbox_grants(at.account).map(|(mailbox, ..)| mailbox).collect();
        if !granted.is_empty() {
            for (mailbox, _) in self.mailbox_names(at).await? {
                granted.remove(&mailbox);
            }
        }
        Ok(granted.into_iter().collect())
    }
}

//! Deletes the mailboxes of accounts that were removed from the directory.

use estafette_directory::Removed;
use estafette_mailbox::{AccountRef, Action};
use estafette_mailstore::MailStore;
use std::sync::Arc;

/// Deletes the mailboxes in a task that continues even if the request is cancelled. Returns whether
/// all are gone. The orphan cleanup removes any that remain.
pub(super) async fn mailboxes(mail: &Arc<MailStore>, removed: Vec<Removed>) -> bool {
    let mail = Arc::clone(mail);
    let work = tokio::spawn(async move {
        let mut done = true;
        for Removed { account, shard } in removed {
            let Some(shard) = shard else { continue };
            let at = AccountRef { shard, account };
            if let Err(error) = mail.locator().remove(at, Action::DeleteAccount).await {
                tracing::error!(account = account.0, shard = shard.0, %error, "cannot delete the mailboxes of a deleted account");
                done = false;
            }
        }
        done
    });
    work.await.unwrap_or(false)
}

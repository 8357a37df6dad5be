//! Deletes the mailboxes of accounts that were removed from the directory.

use estafette_directory::Removed;
use estafette_mailstore::MailStore;
use std::sync::Arc;
use std::time::Duration;

/// How long a request waits for the mail to be gone.
const WAIT: Duration = Duration::from_secs(2);

/// Deletes the mailboxes in a task that outlives the request. Returns whether all are gone by now.
/// `GET /status` counts those that remain.
pub(crate) async fn mailboxes(mail: &Arc<MailStore>, removed: Vec<Removed>) -> bool {
    let mail = Arc::clone(mail);
    let work = tokio::spawn(async move { mail.purge_accounts(removed).await });
    matches!(tokio::time::timeout(WAIT, work).await, Ok(Ok(true)))
}

//! Purges deleted accounts and domains once they can no longer be restored.
//!
//! The leader of the control group does this. The directory forgets an account first, so if the
//! removal of its mail is interrupted, the orphan cleanup finishes it.

use estafette_directory::{Change, Reply};

use estafette_mailstore::MailStore;
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::Duration;

/// The interval between checks for deletions that have become final.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) async fn run(mail: Arc<MailStore>) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        while mail.peers().control().group().is_leader() {
            let Some(change) = mail.directory().read().due_purges(now_ms()).next() else { break };
            match mail.peers().system_change(Change::Hosting(change)).await {
                Ok(Reply::Removed(removed)) => drop(mail.purge_accounts(removed).await),
                outcome => {
                    tracing::warn!(?outcome, "cannot purge a deleted account or domain");
                    break;
                }
            }
        }
    }
}

//! Purges deleted accounts and domains once they can no longer be restored.
//!
//! The leader of the control group does this. The directory forgets an account first, so if the
//! removal of its mail is interrupted, the orphan cleanup finishes it.

use estafette_directory::{Change, Reply};
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::Duration;

/// The interval between checks for deletions that have become final.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    jobs.add(Job::every("account-purge", POLL_INTERVAL).on_control_leader(), mail, purge_next);
}

async fn purge_next(mail: Arc<MailStore>) -> JobResult {
    let Some(change) = mail.directory().read().due_purges(now_ms()).next() else { return Ok(Done) };
    let Reply::Removed(removed) = mail.peers().system_change(Change::Hosting(change)).await? else {
        return Err("unexpected reply from the directory".into());
    };
    mail.purge_accounts(removed).await;
    Ok(Pause(Duration::ZERO))
}

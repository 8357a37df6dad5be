//! Purges deleted accounts and domains once they can no longer be restored.
//!
//! The leader of the control group does this. The directory forgets an account first, so if the
//! removal of its mail is interrupted, the orphan cleanup finishes it.

use estafette_directory::{Change, Reply};
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause, Postponed};
use std::sync::Arc;
use std::time::Duration;

/// The interval between checks for deletions that have become final.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The most purges that one run attempts.
const ATTEMPTS_MAX: usize = 16;

pub(crate) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    jobs.add(Job::every("account-purge", POLL_INTERVAL).on_control_leader(), mail, purge_next);
}

/// Makes one deletion final. A purge that fails does not hold up the following ones.
async fn purge_next(mail: Arc<MailStore>) -> JobResult {
    let Some(now_ms) = mail.peers().confirmed_time_ms() else { return Ok(Postponed) };
    let due: Vec<_> = mail.directory().read().due_purges(now_ms).take(ATTEMPTS_MAX).collect();
    let mut result = Ok(Done);
    for change in due {
        match mail.peers().system_change(Change::Hosting(change)).await {
            Ok(Reply::Removed(removed)) => {
                mail.purge_accounts(removed).await;
                return Ok(Pause(Duration::ZERO));
            }
            Ok(_) => return Err("unexpected reply from the directory".into()),
            Err(error) => result = Err(error.into()),
        }
    }
    result
}

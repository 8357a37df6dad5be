//! Decides which messages are `\Recent` in a session (RFC 3501 §2.3.2).
//!
//! Each mailbox stores the first UID that no session has claimed. Claims go through the Raft log, so
//! a message is recent in one read-write session, whichever nodes serve the sessions.
//!
//! Invariants:
//! - Nothing is written unless the session knows an unclaimed message.
//! - A failed claim never fails a command. The messages then count as recent, as the RFC advises for
//!   the case of doubt.

use super::{AccountSession, Snapshot};
use crate::Error;
use estafette_mailbox::{Action, Response};
use estafette_types::{MailboxId, Uid, UidSet};
use std::time::Duration;

/// The longest wait for a claim. Reading mail must not stall while a shard elects a leader.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(2);

impl AccountSession {
    /// Returns those of `uids` that are recent in this session. `uids` are the messages that the client
    /// has just learned of. With `claim`, they are not recent in any later session.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn recent(&mut self, mailbox: MailboxId, uids: &UidSet, claim: bool) -> Result<UidSet, Error> {
        let from = |first: Uid| uids.intersection(&UidSet::range(first, Uid::MAX));
        let unclaimed = from(Snapshot::now(&self.mail).mailbox(self.mailbox(mailbox))?.first_recent);
        let Some(through) = unclaimed.last().filter(|_| claim) else { return Ok(unclaimed) };
        let claiming = self.execute(Action::ClaimRecent { mailbox, through }, Vec::new());
        match tokio::time::timeout(CLAIM_TIMEOUT, claiming).await {
            Ok(Ok(Response::Claimed { first_recent })) => Ok(from(first_recent)),
            outcome => {
                tracing::debug!(?outcome, "recent messages were not claimed");
                Ok(unclaimed)
            }
        }
    }
}

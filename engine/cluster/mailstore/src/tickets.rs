//! Reads and changes support tickets, which all lie in the first shard (decision 051).

use crate::{Error, MailStore};
use estafette_node::job::{Done, Job, Jobs};
use estafette_tickets::{Answer, Command, Query, Response};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the tickets of purged accounts are deleted.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(600);

impl MailStore {
    pub(crate) fn ticket_shard(&self) -> Result<ShardId, Error> {
        self.directory().read().shards().iter().min().copied().ok_or(Error::NoShard(ShardId(0)))
    }

    /// Commits a command about tickets.
    ///
    /// # Errors
    /// [`Error::Raft`] (see [`Error::is_uncertain`]); [`Error::NoShard`].
    #[crate::boxed]
    pub async fn change_ticket(&self, command: &Command) -> Result<Response, Error> {
        self.shards().ticket(self.ticket_shard()?, command).await
    }

    /// Answers a query about tickets.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::Tickets`].
    #[crate::boxed]
    pub async fn tickets(&self, query: Query) -> Result<Answer, Error> {
        self.query_tickets(self.ticket_shard()?, query).await
    }

    pub(crate) fn start_ticket_cleanup(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(Job::every("ticket-cleanup", CLEANUP_INTERVAL).on_shard_leader(), self, |mail| async move {
            if mail.shards().leads(mail.ticket_shard()?) {
                mail.forget_purged_authors().await?;
            }
            Ok(Done)
        });
    }

    /// Deletes the tickets of accounts that cannot be restored any more.
    ///
    /// # Errors
    /// As [`MailStore::tickets`] and [`MailStore::change_ticket`].
    #[crate::boxed]
    pub async fn forget_purged_authors(&self) -> Result<(), Error> {
        let mut first = AccountId(0);
        while let Answer::Accounts(mut accounts) = self.tickets(Query::Accounts(first)).await? {
            let Some(last) = accounts.last() else { break };
            first = AccountId(last.0.saturating_add(1));
            // An account that is missing from a lagging directory may be new.
            self.peers().directory_barrier().await?;
            accounts.retain(|id| {
                let directory = self.directory().read();
                directory.account(*id).is_none() && directory.deleted_account(*id).is_none()
            });
            for account in accounts {
                self.change_ticket(&Command::Forget(account)).await?;
            }
        }
        Ok(())
    }
}

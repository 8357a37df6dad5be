//! Expunges messages from the quarantine and from Junk folders after their retention period.
//!
//! Each node handles the accounts of the shards that it leads. Age is measured from the time at
//! which the message was saved to the mailbox.

use crate::SpamFilter;
use estafette_mailbox::{AccountRef, Action, MailboxName, MailboxRef, SpecialUse, read};
use estafette_mailstore::Error;
use estafette_node::job::{Done, Job, JobResult, Jobs, Postponed};
use estafette_types::{Uid, UidSet};
use std::sync::Arc;

/// The number of oldest messages that one proposal can expunge.
const LOOKED_MAX: usize = 2000;
/// The most proposals for one mailbox in a run.
const BATCHES_MAX: usize = 100;

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    jobs.add(Job::hourly("spam-expiry").on_shard_leader(), spam_filter, run);
}

async fn run(spam_filter: Arc<SpamFilter>) -> JobResult {
    let peers = spam_filter.mail.peers();
    if peers.confirmed_time_ms().is_none() {
        return Ok(Postponed);
    }
    let mut result = Ok(Done);
    for at in spam_filter.mail.led_accounts().await {
        tokio::task::yield_now().await;
        let Some(now_ms) = peers.confirmed_time_ms() else { return Ok(Postponed) };
        if spam_filter.mail.shards().leads(at.shard)
            && let Err(error) = spam_filter.clean_account(at, now_ms).await
        {
            result = Err(format!("account {}: {error}", at.account).into());
        }
    }
    result
}

impl SpamFilter {
    async fn clean_account(&self, at: AccountRef, now_ms: u64) -> Result<(), Error> {
        let config = self.settings();
        for (name, row) in read::names(self.mail.store(), at)? {
            let retention_ms = match row.special_use {
                _ if name == MailboxName::quarantine() => config.quarantine_retention.millis(),
                Some(SpecialUse::Junk) => self.junk_retention_ms(at.account),
                _ => 0,
            };
            let Some(mailbox) = row.mailbox else { continue };
            if retention_ms == 0 {
                continue;
            }
            for _ in 0..BATCHES_MAX {
                let old = self.older(at.mailbox(mailbox), now_ms.saturating_sub(retention_ms))?;
                if old.is_empty() {
                    break;
                }
                let removed = old.len();
                let action = Action::Expunge { mailbox, uids: old, only_deleted: false };
                self.mail.execute(at, action, Vec::new()).await?;
                tracing::info!(account = at.account.0, mailbox = name.as_str(), removed, "old spam expired");
            }
        }
        Ok(())
    }

    fn older(&self, at: MailboxRef, than_ms: u64) -> Result<UidSet, Error> {
        let oldest: Vec<Uid> = read::uids(self.mail.store(), at)?.iter().take(LOOKED_MAX).collect();
        let messages = read::messages_of(self.mail.store(), at, &oldest)?;
        Ok(messages
            .iter()
            .filter(|message| message.row.save_date_ms < than_ms)
            .map(|message| message.uid)
            .collect())
    }
}

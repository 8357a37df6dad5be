//! Removes what has lain in quarantine and in Junk for too long (SPEC S-5).
//!
//! Each node sees to the accounts whose shard it leads. What counts is when a message was put there.

use super::HOUR_MS;
use crate::Antispam;
use estafette_filter::memory::DAY_MS;
use estafette_mailbox::{AccountRef, Action, MailboxRef, SpecialUse, read};
use estafette_mailstore::Error;
use estafette_storage::now_ms;
use estafette_types::{Uid, UidSet};
use std::sync::Arc;
use std::time::Duration;

/// Pause between two looks at the clock. A round begins with each of its hours, however often the node starts.
const PAUSE: Duration = Duration::from_secs(5);
/// Messages of a mailbox that are looked at in a round, the oldest.
const LOOKED_MAX: usize = 2000;

/// Does so until the node stops.
pub(crate) async fn run(antispam: Arc<Antispam>) {
    let mut hour = now_ms() / HOUR_MS;
    loop {
        tokio::time::sleep(PAUSE).await;
        if std::mem::replace(&mut hour, now_ms() / HOUR_MS) == hour {
            continue;
        }
        let accounts: Vec<AccountRef> = {
            let directory = antispam.directory.read();
            let at = directory.all_accounts().filter_map(|account| Some((account.id, account.shard?)));
            at.map(|(account, shard)| AccountRef { shard, account }).collect()
        };
        for at in accounts {
            tokio::task::yield_now().await;
            if !antispam.mail.shards().group(at.shard).is_ok_and(|group| group.leads()) {
                continue;
            }
            if let Err(error) = antispam.clean_account(at, now_ms()).await {
                tracing::warn!(account = at.account.0, %error, "old spam could not be removed; it is tried again");
            }
        }
    }
}

impl Antispam {
    async fn clean_account(&self, at: AccountRef, now_ms: u64) -> Result<(), Error> {
        let config = &self.config;
        for (name, row) in read::names(self.mail.store(), at)? {
            let days = match row.special_use {
                _ if name.is_hidden() => config.quarantine_days,
                Some(SpecialUse::Junk) => config.junk_days,
                _ => 0,
            };
            let (Some(mailbox), 1..) = (row.mailbox, days) else { continue };
            let old = self.older(at.mailbox(mailbox), now_ms.saturating_sub(days * DAY_MS))?;
            if !old.is_empty() {
                let removed = old.len();
                let action = Action::Expunge { mailbox, uids: old, only_deleted: false };
                self.mail.execute(at, action, Vec::new()).await?;
                tracing::info!(
                    account = at.account.0,
                    mailbox = name.as_str(),
                    removed,
                    "old spam was removed"
                );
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

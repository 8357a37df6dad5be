//! Samples the storage of each account for the daily statistics, and sums the samples.
//!
//! The leader of each shard takes a sample whenever the hour changes, so restarts do not delay it.

use super::Gathered;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, read};
use estafette_message_log::{Answer, Command, CountersQuery, Party, Query, Total, day_of, storage_sample};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The interval between clock checks.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
const HOUR_MS: u64 = 3600 * 1000;

pub(super) async fn run(mail: Arc<MailStore>) {
    let mut hour = now_ms() / HOUR_MS;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if std::mem::replace(&mut hour, now_ms() / HOUR_MS) == hour {
            continue;
        }
        for shard in mail.shards.all() {
            if mail.shards.group(shard).is_ok_and(|group| group.is_leader())
                && let Err(error) = sample(&mail, shard).await
            {
                tracing::warn!(%shard, %error, "cannot record the storage of accounts, will retry");
            }
        }
    }
}

async fn sample(mail: &MailStore, shard: ShardId) -> Result<(), Error> {
    let (directory, view) = (mail.directory().clone(), mail.store.view());
    let work = move || -> Result<Vec<Command>, Error> {
        let accounts = directory
            .scan_accounts(|account| (account.shard == Some(shard)).then_some((account.domain, account.id)));
        let mut usage = Vec::with_capacity(accounts.len());
        for (domain, account) in accounts {
            let (bytes, _) = read::usage(&view, AccountRef { shard, account })?;
            usage.push((Party { domain, account: Some(account) }, bytes));
        }
        Ok(storage_sample(&view, shard, day_of(now_ms()), &usage)?)
    };
    // The task fails only by a panic, which has been logged.
    for command in estafette_raft::blocking(&mail.store, work).await.unwrap_or(Ok(Vec::new()))? {
        mail.shards.log(shard, &command, mail.shards.deadline()).await?;
    }
    Ok(())
}

impl MailStore {
    /// Sums the daily storage figures, in bytes.
    #[crate::boxed]
    pub async fn log_storage(&self, query: CountersQuery) -> Gathered<BTreeMap<Total, u64>> {
        let (mut value, mut unreachable) = (BTreeMap::<Total, u64>::new(), BTreeSet::new());
        for answer in self.ask_all(Query::Storage(query), &mut unreachable).await {
            if let Answer::Storage(sums) = answer {
                sums.into_iter().for_each(|(total, bytes)| *value.entry(total).or_default() += bytes);
            }
        }
        Gathered { value, unreachable }
    }
}

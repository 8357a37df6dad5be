//! Samples the storage of each account for the daily statistics, and sums the samples.
//!
//! The leader of each shard takes a sample whenever the hour changes, so restarts do not delay it.

use super::Gathered;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, read};
use estafette_message_log::{Answer, Command, CountersQuery, Party, Query, Total, day_of, storage_sample};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    let job = Job::hourly("storage-statistics");
    jobs.add_per_shard(job, mail, |mail, shard, _: &mut ()| Box::pin(sample(mail, shard)));
}

async fn sample(mail: Arc<MailStore>, shard: ShardId) -> JobResult {
    let directory = mail.directory().clone();
    let view = mail.store.view();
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
    for command in estafette_raft::blocking(&mail.store, work).await?? {
        mail.shards.log(shard, &command, mail.shards.deadline()).await?;
    }
    Ok(Done)
}

impl MailStore {
    /// Sums the daily storage figures, in bytes.
    #[crate::boxed]
    pub async fn log_storage(&self, query: CountersQuery) -> Gathered<BTreeMap<Total, u64>> {
        let mut value = BTreeMap::<Total, u64>::new();
        let mut unreachable = BTreeSet::new();
        for answer in self.ask_all(Query::Storage(query), &mut unreachable).await {
            if let Answer::Storage(sums) = answer {
                sums.into_iter().for_each(|(total, bytes)| *value.entry(total).or_default() += bytes);
            }
        }
        Gathered { value, unreachable }
    }
}

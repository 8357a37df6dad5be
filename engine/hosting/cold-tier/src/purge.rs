//! Deletes the packs of accounts that no longer exist, and that no pass therefore visits.
//!
//! Invariant: an account counts as gone only in a directory that is newer than the listing of its pack.
//! An account that a restore brings back later has its mail locally.

use crate::{ColdTier, Error};
use estafette_directory::ColdTierRecord;
use estafette_node::job::{Done, Due, JobResult, NotDue};
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) async fn sweep(tier: Arc<ColdTier>, due: &mut Due<Option<ColdTierRecord>>) -> JobResult {
    let record = tier.record();
    let Some(record) = record.filter(|_| due.begin(record, tier.settings.interval.get())) else {
        return Ok(NotDue);
    };
    tier.sweep(record).await.inspect_err(|_| *due = Due::default())?;
    Ok(Done)
}

impl ColdTier {
    async fn sweep(&self, record: ColdTierRecord) -> Result<(), Error> {
        self.require_owner(record).await?;
        let mut packs = self.objects()?.all_packs(record.id);
        while let Some((name, _)) = packs.next().await? {
            let is_gone = || self.mail.directory().read().kept_account(name.account).is_none();
            if is_gone() && self.mail.peers().directory_barrier().await.map(|_| is_gone())? {
                self.objects()?.delete(name).await?;
            }
        }
        Ok(())
    }

    /// Deletes the packs of erased accounts, including one that this node is uploading.
    ///
    /// # Errors
    /// If the cluster may have packs, and the bucket cannot be used.
    #[crate::boxed]
    pub async fn erase(&self, accounts: Vec<AccountId>) -> Result<(), Error> {
        let Some(record) = self.record().filter(|record| self.is_configured() || !record.is_recalled) else {
            return Ok(());
        };
        drop(self.uploading.lock().await);
        self.require_owner(record).await?;
        for account in accounts {
            if self.mail.directory().read().kept_account(account).is_some() {
                continue;
            }
            for pack in self.objects()?.packs_of(record.id, account).await?.into_keys() {
                self.objects()?.delete(self.name(account, pack)?).await?;
            }
        }
        Ok(())
    }
}

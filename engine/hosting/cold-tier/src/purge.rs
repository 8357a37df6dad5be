//! Deletes the packs of accounts that no longer exist, and that no pass therefore visits.
//!
//! Invariant: an account counts as gone only in a directory that is newer than the listing of its pack.
//! An account that a restore brings back later has its mail locally.

use crate::objects::PackName;
use crate::{ColdTier, Error};
use estafette_directory::ColdTierRecord;
use estafette_node::job::{Done, Due, JobResult, NotDue};
use estafette_types::AccountId;
use std::sync::Arc;
use tokio::time::{Instant, sleep_until};

pub(crate) async fn sweep(tier: Arc<ColdTier>, due: &mut Due<Option<ColdTierRecord>>) -> JobResult {
    let record = tier.record().filter(|record| record.borrowed_ms.is_none());
    let Some(record) = record.filter(|_| due.begin(record, tier.settings.get().interval.get())) else {
        return Ok(NotDue);
    };
    tier.sweep(record).await.inspect_err(|_| *due = Due::default())?;
    Ok(Done)
}

/// Deletes packs without a grace period. A started node first waits to learn whether it is a copy.
struct Deleter<'a> {
    tier: &'a ColdTier,
    record: ColdTierRecord,
    /// Whether the ownership was checked too early to see the heartbeat of an original.
    is_early: bool,
}

impl<'a> Deleter<'a> {
    async fn new(tier: &'a ColdTier, record: ColdTierRecord) -> Result<Deleter<'a>, Error> {
        let is_early = Instant::now() < tier.startup_end();
        tier.require_owner(record).await?;
        Ok(Deleter { tier, record, is_early })
    }

    async fn delete(&mut self, name: PackName) -> Result<(), Error> {
        if self.is_early {
            sleep_until(self.tier.startup_end()).await;
            *self = Deleter::new(self.tier, self.record).await?;
        }
        self.tier.require_no_problem()?;
        self.tier.objects()?.delete(name).await
    }
}

impl ColdTier {
    async fn sweep(&self, record: ColdTierRecord) -> Result<(), Error> {
        let mut deleter = Deleter::new(self, record).await?;
        let objects = self.objects()?;
        let mut packs = objects.all_packs(record.id);
        while let Some((name, _)) = packs.next().await? {
            let is_gone = || self.mail.directory().read().kept_account(name.account).is_none();
            if is_gone() && self.mail.peers().directory_barrier().await.map(|_| is_gone())? {
                deleter.delete(name).await?;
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
        let mut deleter = Deleter::new(self, record).await?;
        for account in accounts {
            if self.mail.directory().read().kept_account(account).is_some() {
                continue;
            }
            for pack in self.objects()?.packs_of(record.id, account).await?.into_keys() {
                deleter.delete(self.name(account, pack)?).await?;
            }
        }
        Ok(())
    }
}

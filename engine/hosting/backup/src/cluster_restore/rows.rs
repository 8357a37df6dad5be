//! Writes the rows of one shard from the backup that is being restored, without its messages.

use super::source::Source;
use crate::rebuild::{Messages, write_rows};
use crate::refill::is_part_of;
use crate::walk::Walk;
use crate::{Backups, Error};
use estafette_mailbox::AccountRef;
use estafette_mailbox::backup::Reopening;
use estafette_storage::Batch;
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeSet;

/// What the backup has supplied.
pub(crate) struct Written {
    /// The time of the rows, in ms since 1970.
    pub(crate) state_ms: u64,
    /// The accounts that are as they were at that time, where some may have had no rows.
    pub(crate) accounts: BTreeSet<AccountId>,
    pub(crate) how: Reopening,
}

/// Writes the rows of a shard that is closed and empty. `accounts` are those that the directory places in it,
/// each with its creation time. This call blocks.
pub(crate) fn write(
    backups: &Backups,
    shard: ShardId,
    accounts: &[(AccountRef, u64)],
) -> Result<Written, Error> {
    let source = Source::of(backups)?;
    let order = &source.order;
    let how = order.reopening();
    let mail = &backups.live.mail;
    let state_ms = order.manifest.time_of(shard);
    // A shard that was carried forward knows nothing of the accounts that it has got since.
    let carried_ms = order.manifest.missing_shards.get(&shard.0);
    let is_known =
        |created_ms: u64| carried_ms.is_none_or(|time_ms| created_ms < *time_ms) || created_ms > how.now_ms;
    let known = accounts.iter().filter(|(_, created_ms)| is_known(*created_ms)).map(|(at, _)| at.account);
    let mut found: BTreeSet<AccountId> =
        known.filter(|id| !mail.directory().read().awaits_data(*id)).collect();

    let run = source.run(&backups.live)?;
    let mut parts = run.parts(&order.manifest)?;
    let kept: BTreeSet<u64> = accounts.iter().map(|(at, _)| at.account.0).collect();
    let shards = [shard];
    let is_of_shard = is_part_of(&shards);
    parts.retain(|part| is_of_shard(part) && part.account.is_none_or(|(id, _)| kept.contains(&id)));
    let mut walk = Walk::new(&run);
    write_rows(&mut walk, &parts, mail.store(), Messages::Later { keeps_cold: order.keeps_cold })?;
    let allows_missing =
        mail.directory().read().cluster_restore().is_some_and(|restore| restore.allow_missing);
    if !walk.broken.is_empty() && !allows_missing {
        let faults =
            walk.describe_faults(&parts).into_iter().map(|(object, reason)| format!("{object}: {reason}"));
        let faults = faults.collect::<Vec<_>>().join("; ");
        drop(walk);
        drop(run);
        source.refresh()?;
        return Err(Error::Problems(format!(
            "the backup of shard {shard} is damaged ({faults}); put the objects back, or go on without them with \
             `estafette backup continue --allow-missing`"
        )));
    }
    walk.report(&parts);
    for (number, part) in (0..).zip(&parts) {
        let account = part.account.map(|(id, _)| AccountId(id));
        if !walk.broken.contains(&number) {
            found.extend(account);
            continue;
        }
        let mut batch = Batch::new();
        batch.delete_range(part.family().ok_or_else(|| Error::Newer(part.name.clone()))?, part.range.clone());
        mail.store().apply_batch(batch)?;
        run.problem(&part.name, "cannot be restored");
        if let Some(account) = account {
            found.remove(&account);
        }
    }
    Ok(Written { state_ms: state_ms.unwrap_or(0), accounts: found, how })
}

//! Repairs corrupt and missing blobs from a repository (decision 099).
//!
//! The node that reads the repository commits the blobs to its own store, which replaces a corrupt
//! copy. Other nodes fetch them from there, and an unreferenced one is collected later. No row
//! changes, so messages keep their UIDs, and nothing returns that was deleted. A cold message whose
//! pack is damaged becomes local.

use crate::run::Run;
use crate::source::{CALL_TIMEOUT, Live};
use crate::walk::Walk;
use crate::{Backups, Error};
use estafette_mailbox::cold::{self, ColdAction};
use estafette_mailbox::{AccountRef, Action};
use estafette_mailstore::verify::users_of;
use estafette_mailstore::{BLOBS_FROM_BACKUP, ColdError, Error as MailError};
use estafette_node::{Channel, PeerCall};
use estafette_storage::{BlobHash, NewBlob};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The most blobs that a node verifies in one call.
const CHECKED_MAX: usize = 128;
/// The size at which the blobs that were read are committed.
const COMMIT_BYTES: usize = 2 << 20;

/// Makes a node verify those of the blobs that it should have, and repair them from other nodes. The
/// response lists the blobs that it still cannot read.
const REPAIR: PeerCall<Vec<BlobHash>, Vec<BlobHash>> =
    PeerCall::new("blob-repair", Channel::Bulk, CALL_TIMEOUT);

pub(crate) fn serve(backups: &Arc<Backups>) {
    let peers = backups.live.mail.peers();
    peers.serve(BLOBS_FROM_BACKUP, backups, |backups, _, wanted| backups.supply(wanted));
    peers.serve(REPAIR, &backups.live.mail, |mail, _, blobs: Vec<BlobHash>| async move {
        let store = mail.store().clone();
        let check = move || blobs.into_iter().filter(|hash| store.needs_repair(hash)).collect();
        let mut broken: Vec<BlobHash> = tokio::task::spawn_blocking(check).await.unwrap_or_default();
        mail.repair_from_peers(broken.clone()).await;
        broken.retain(|hash| mail.store().is_unreadable(hash));
        broken
    });
}

/// Copies blobs from the repository to the local store, and returns those that it has found.
pub(crate) fn copy(run: &Run, live: &Live, wanted: &[BlobHash]) -> Result<Vec<BlobHash>, Error> {
    let mut walk = Walk::new(run);
    let mut found = Vec::new();
    wanted.iter().try_for_each(|hash| walk.want_blob(0, &hash.0))?;
    let commit = |blobs: Vec<NewBlob>| {
        let is_stored =
            blobs.is_empty() || (live.mail.accepts_mail() && live.wait(live.mail.store_fetched(blobs))?);
        if is_stored { Ok(()) } else { Err(Error::from(estafette_mailstore::Error::DiskFull)) }
    };
    let mut blobs = Vec::new();
    let mut bytes = 0;
    walk.blobs(|id, item| {
        let Some(item) = item else { return Ok(()) };
        found.push(BlobHash(*id));
        // A copy, because the item keeps its whole pack in memory.
        blobs.push(NewBlob::of(vec![item.to_vec().into()]));
        bytes += item.len();
        if bytes < COMMIT_BYTES {
            return Ok(());
        }
        bytes = 0;
        commit(std::mem::take(&mut blobs))
    })?;
    commit(blobs).map(|()| found)
}

/// A live account, and the copy of its rows in the scratch space.
#[derive(Clone, Copy)]
pub(crate) struct Current {
    pub(crate) at: AccountRef,
    pub(crate) staged: AccountRef,
}

/// Reads those of the blobs that are cold, and makes the ones local whose pack is damaged or missing.
/// A bucket that does not respond says nothing about its packs.
fn cold_blobs(run: &Run, live: &Live, current: Current, blobs: &[BlobHash]) -> Result<(), Error> {
    let mail = &live.mail;
    let mut damaged = Vec::new();
    let found =
        blobs.iter().filter_map(|hash| cold::find(&run.cache.store, current.staged, hash).transpose());
    let mut emails = found.collect::<Result<Vec<_>, _>>()?;
    while let Some(&first) = emails.first() {
        match live.wait(mail.fetch_cold(current.at.account, emails.clone()))? {
            Ok(()) => {}
            Err(MailError::Cold(ColdError::Damaged)) => {
                damaged.extend((!mail.store().can_read(&first.blob)).then_some(first))
            }
            Err(_) => break,
        }
        emails.retain(|email| email.blob != first.blob && !mail.store().can_read(&email.blob));
    }
    if damaged.is_empty() {
        return Ok(());
    }
    let copied = copy(run, live, &Vec::from_iter(damaged.iter().map(|email| email.blob)))?;
    for email in damaged {
        if copied.contains(&email.blob) {
            let blob = NewBlob::with_hash(email.blob, mail.blob(&email.blob)?.all()?);
            live.wait(mail.execute(
                current.at,
                Action::Cold(ColdAction::Recall(vec![(email.id, email.blob)])),
                vec![blob],
            ))??;
            run.progress.lock().repaired += 1;
        } else {
            report_unrepaired(run, email.blob);
        }
    }
    Ok(())
}

fn report_unrepaired(run: &Run, hash: BlobHash) {
    run.problem(format!("blob {hash}"), "the message is damaged, and this repository cannot repair it");
}

/// Verifies blobs on all reachable nodes, and repairs from the repository those that no node has
/// intact. A blob that stays unreadable is a problem of the job.
pub(crate) fn blobs(
    run: &Run,
    live: &Live,
    current: Current,
    mut hashes: impl Iterator<Item = Result<BlobHash, Error>>,
) -> Result<(), Error> {
    loop {
        run.repository.tick()?;
        let batch = hashes.by_ref().take(CHECKED_MAX).collect::<Result<Vec<_>, _>>()?;
        if batch.is_empty() {
            return Ok(());
        }
        cold_blobs(run, live, current, &batch)?;
        let broken = repair_from_peers(live, batch)?;
        if broken.is_empty() {
            continue;
        }
        copy(run, live, &broken)?;
        let count = broken.len();
        let left = repair_from_peers(live, broken)?;
        run.progress.lock().repaired += count.saturating_sub(left.len()) as u64;
        left.into_iter().for_each(|hash| report_unrepaired(run, hash));
    }
}

/// Returns the blobs that some node still cannot read. A node that does not respond repairs its copies
/// when it finds the damage itself.
fn repair_from_peers(live: &Live, blobs: Vec<BlobHash>) -> Result<Vec<BlobHash>, Error> {
    let peers = live.mail.peers();
    let nodes = peers.members().into_iter().filter(|node| peers.reaches(*node)).collect();
    let (broken, _) = live.wait(peers.call_all(REPAIR, nodes, &blobs))?;
    Ok(broken.into_iter().flatten().collect::<BTreeSet<_>>().into_iter().collect())
}

/// Reports the blobs that a backup lacks, each with the name of its part. The folder and the UID are
/// added if this node holds the account's shard.
pub(crate) fn report_lost(run: &Run, live: &Live, lost: Vec<(String, BlobHash)>) {
    let mut parts: BTreeMap<String, BTreeSet<BlobHash>> = BTreeMap::new();
    for (part, blob) in lost {
        parts.entry(part).or_default().insert(blob);
    }
    for (part, mut blobs) in parts {
        let account = live.mail.directory().read().login(&part).map(|login| login.account.id);
        let at = account.and_then(|account| live.mail.account_ref(account));
        let named = at.map(|at| users_of(&live.mail.store().view(), &part, at, &blobs)).unwrap_or_default();
        blobs.retain(|blob| named.iter().all(|(other, _)| other != blob));
        for (blob, place) in named.into_iter().chain(blobs.into_iter().map(|blob| (blob, part.clone()))) {
            run.problem(place, live.describe_lost(blob));
        }
    }
}

//! Brings bodies from other nodes: those that are named here and missing, and those that are found damaged.
//!
//! A replica whose rows came as a snapshot names bodies that it does not have; here they come, at a rate that leaves room
//! for mail, and at once where a session asks for one. Each is checked by its hash. The scrub reads all bodies of the node,
//! slowly and for ever, so that damage is found while another node can still mend it.

use crate::throttle::Throttle;
use estafette_mailstore::{HEDGE_DELAY, MailStore};
use estafette_raft::{NodeId, blocking};
use estafette_storage::{BodyHash, NewBody, Store};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// Between two looks when nothing is missing.
const IDLE_PAUSE: Duration = Duration::from_secs(1);
/// Between two steps of the scrub.
const SCRUB_PAUSE: Duration = Duration::from_secs(1);
/// Bodies written in one go.
const BODIES: usize = 256;
/// Bytes of bodies written in one go, but for the last of them: who else writes to the disk waits for no more than that.
const BYTES: u64 = 2 << 20;
/// What a body of unknown length counts for.
const UNKNOWN_BYTES: u64 = 64 << 10;
/// Bodies that are under way at once.
const FETCHES: usize = 16;
/// After bodies that nobody gave; doubled each time.
const NOBODY_PAUSE: Duration = Duration::from_secs(2);
/// The longest such pause.
const NOBODY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// The pause of the scrub after an error.
const SCRUB_AGAIN_PAUSE: Duration = Duration::from_secs(60);

/// Mends as long as the node runs.
pub(crate) async fn fetch_missing(mail: Arc<MailStore>, bytes_per_second: u64) {
    let throttle = Throttle::new(bytes_per_second);
    let mut after = None;
    let mut quiet = NOBODY_PAUSE;
    loop {
        if !mail.peers().is_joined() {
            tokio::time::sleep(IDLE_PAUSE).await;
            continue;
        }
        let store = mail.store().clone();
        let found = blocking(mail.store(), move || store.missing(after, BODIES)).await;
        let missing = match found {
            Ok(Ok(missing)) => in_one_go(missing),
            Ok(Err(error)) => {
                tracing::error!(%error, "missing bodies cannot be listed");
                Vec::new()
            }
            Err(_) => return,
        };
        #[cfg(feature = "planted")]
        if missing.is_empty() && estafette_storage::planted::is("repair-never-rewinds") {
            tokio::time::sleep(IDLE_PAUSE).await;
            continue;
        }
        after = missing.last().copied();
        if missing.is_empty() {
            tokio::time::sleep(IDLE_PAUSE).await;
            continue;
        }
        let count = missing.len();
        if fetch(&mail, missing, &throttle).await {
            quiet = NOBODY_PAUSE;
            continue;
        }
        tracing::warn!(count, "bodies that are named here cannot be had from any node now");
        tokio::time::sleep(quiet).await;
        quiet = (quiet * 2).min(NOBODY_PAUSE_MAX);
    }
}

/// The first of these, as far as they are written in one go.
fn in_one_go(missing: Vec<(BodyHash, Option<u64>)>) -> Vec<BodyHash> {
    let mut bytes = 0_u64;
    let fits = |(_, len): &(BodyHash, Option<u64>)| {
        let before = bytes;
        bytes = bytes.saturating_add(len.unwrap_or(UNKNOWN_BYTES));
        before < BYTES
    };
    missing.into_iter().take_while(fits).map(|(hash, _)| hash).collect()
}

/// Fetches these, many at once, and writes what came with one sync; false if none was written.
async fn fetch(mail: &MailStore, mut missing: Vec<BodyHash>, throttle: &Throttle) -> bool {
    let mut fetched = together(mail, &mut missing, throttle).await;
    let pace = |bytes| throttle.after(bytes);
    let others = stream::iter(missing).map(|hash| mail.fetch_blob(hash, &pace)).buffer_unordered(FETCHES);
    fetched.extend(others.filter_map(async |body| body).collect::<Vec<NewBody>>().await);
    !fetched.is_empty() && mail.store_fetched(fetched).await
}

/// Brings the small ones of these and takes them out. Each node is asked for a part of them at the same time; what it does not
/// have, the next one is asked for.
async fn together(mail: &MailStore, missing: &mut Vec<BodyHash>, throttle: &Throttle) -> Vec<NewBody> {
    let mut fetched = Vec::new();
    let peers: Vec<NodeId> = missing.first().map(|hash| mail.blob_sources(hash)).unwrap_or_default();
    for turn in 0..peers.len() {
        let part = missing.len().div_ceil(peers.len()).max(1);
        let parts = missing.chunks(part).zip(peers.iter().cycle().skip(turn));
        let came = join_all(parts.map(|(part, node)| small_ones(mail, *node, part.to_vec(), throttle)))
            .await
            .concat();
        let names: BTreeSet<BodyHash> = came.iter().map(NewBody::hash).collect();
        missing.retain(|hash| !names.contains(hash));
        fetched.extend(came);
    }
    fetched
}

/// The small ones of these that a node has: each request brings many.
async fn small_ones(
    mail: &MailStore,
    node: NodeId,
    mut wanted: Vec<BodyHash>,
    throttle: &Throttle,
) -> Vec<NewBody> {
    let mut fetched = Vec::new();
    while !wanted.is_empty() {
        let asked = mail.peers().raft().fetch_small(node, &wanted);
        let Ok(Ok(came)) = tokio::time::timeout(HEDGE_DELAY, asked).await else { break };
        if came.is_empty() {
            break;
        }
        let names: BTreeSet<BodyHash> = came.iter().map(NewBody::hash).collect();
        wanted.retain(|hash| !names.contains(hash));
        let next_at = throttle.after(came.iter().map(NewBody::len).sum());
        fetched.extend(came);
        sleep_until(next_at).await;
    }
    fetched
}

/// Brings anew what is found damaged here, as long as the node runs.
pub(crate) async fn replace_damaged(mail: Arc<MailStore>) {
    let mut quiet = IDLE_PAUSE;
    loop {
        tokio::time::sleep(quiet).await;
        let damaged = mail.store().damaged(BODIES);
        let mut repaired = damaged.is_empty();
        for (hash, reason) in damaged {
            repaired |= repair_one(&mail, hash, &reason).await;
        }
        quiet = if repaired { IDLE_PAUSE } else { (quiet * 2).min(NOBODY_PAUSE_MAX) };
    }
}

async fn repair_one(mail: &Arc<MailStore>, hash: BodyHash, reason: &str) -> bool {
    let Some(body) = mail.fetch_blob(hash, &|_| Instant::now()).await else {
        tracing::error!(body = %hash, reason, "a damaged body cannot be repaired now: no other node gives it");
        return false;
    };
    let store = mail.store().clone();
    match blocking(mail.store(), move || store.repair(body)).await {
        Ok(Ok(())) => true,
        Ok(Err(error)) => {
            tracing::error!(body = %hash, %error, "a damaged body cannot be repaired now");
            false
        }
        Err(_) => false,
    }
}

/// Reads all bodies, one after the other, again and again, at the rate that is set.
pub(crate) async fn scrub(store: Store, rate: u64) {
    if rate == 0 {
        return;
    }
    // Anywhere: a node that is restarted before a round ends would else never come to its last bodies.
    let mut start = [0; 32];
    let mut scrub = Some(store.scrub(getrandom::fill(&mut start).ok().map(|()| BodyHash(start))));
    loop {
        tokio::time::sleep(SCRUB_PAUSE).await;
        let Some(mut now) = scrub.take() else { return };
        let stepped = blocking(&store, move || (now.step(rate), now)).await;
        let Ok((step, now)) = stepped else { return };
        let ended = match step {
            Ok(step) => {
                metrics::counter!("estafette_storage_scrubbed_bytes_total").increment(step.bytes);
                step.ended
            }
            // What cannot be read now may be later: it goes on where it was.
            Err(error) => {
                metrics::counter!("estafette_storage_scrub_failed_total").increment(1);
                tracing::warn!(%error, "bodies cannot be looked through now");
                tokio::time::sleep(SCRUB_AGAIN_PAUSE).await;
                false
            }
        };
        scrub = Some(if ended { store.scrub(None) } else { now });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_bodies_go_by_themselves_and_small_ones_together() {
        let named = |len: &Option<u64>| (BodyHash([7; 32]), *len);
        let count = |lengths: &[Option<u64>]| in_one_go(lengths.iter().map(named).collect()).len();
        assert_eq!(count(&[]), 0);
        assert_eq!(count(&[Some(1 << 40), Some(1)]), 1);
        assert_eq!(count(&[Some(1), Some(1 << 40), Some(1)]), 2);
        assert_eq!(count(&[Some(4096); 300]), 300);
        assert_eq!(count(&[None; 300]), 32);
    }
}

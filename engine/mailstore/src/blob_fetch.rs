//! Fetches blobs from other nodes.
//!
//! A replica that was installed from a snapshot refers to blobs that it does not have yet. Blobs
//! belong to no group, so any node may supply one; its hash verifies it. Requests are hedged: when a
//! node stalls, the next one is asked as well.

use crate::MailStore;
use estafette_raft::{GroupId, NodeId};
use estafette_storage::{Batch, BodyHash, NewBody};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// How long a node may take for one part of a blob before another node is asked as well.
pub const HEDGE_DELAY: Duration = Duration::from_secs(1);
/// How long a session waits for a missing blob.
const ON_DEMAND_TIMEOUT: Duration = Duration::from_secs(5);

impl MailStore {
    /// Fetches and stores a blob that a session is waiting for. Returns whether that succeeded in time.
    pub(crate) async fn fetch_on_demand(&self, hash: BodyHash) -> bool {
        if !self.peers.is_joined() {
            return false;
        }
        match tokio::time::timeout(ON_DEMAND_TIMEOUT, self.fetch_blob(hash, &|_| Instant::now())).await {
            Ok(Some(blob)) => self.store_fetched(vec![blob]).await,
            _ => false,
        }
    }

    /// Fetches a blob from any node that has it. After each part, `pace` is given its size in bytes
    /// and returns the time at which to request the next.
    pub async fn fetch_blob(
        &self,
        hash: BodyHash,
        pace: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Option<NewBody> {
        let heard = Heard(Mutex::new(Instant::now()));
        let received = |bytes| heard.at(pace(bytes));
        let from = |node| self.fetch_from(node, hash, &received);
        let blob = first_of(self.blob_sources(&hash).into_iter(), from, &heard).await;
        if blob.is_none() {
            tracing::debug!(body = %hash, "no node that answers has a body that is named here");
        }
        blob
    }

    async fn fetch_from(
        &self,
        node: NodeId,
        hash: BodyHash,
        received: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Option<NewBody> {
        self.peers.raft().fetch(GroupId::CONTROL, hash, &[node], received).await.unwrap_or_else(|error| {
            tracing::debug!(body = %hash, %node, %error, "a body cannot be fetched now");
            None
        })
    }

    /// The other connected nodes, in an order that depends on the hash to spread the load.
    pub fn blob_sources(&self, hash: &BodyHash) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = self.directory().read().nodes().map(|node| node.id).collect();
        nodes.retain(|node| *node != self.peers.id() && self.peers.reaches(*node));
        let turn = usize::from(hash.0[0]).checked_rem(nodes.len()).unwrap_or(0);
        nodes.rotate_left(turn);
        nodes
    }

    /// Writes fetched blobs with one fsync. Returns whether that succeeded; a failure is logged.
    pub async fn store_fetched(&self, fetched: Vec<NewBody>) -> bool {
        let count = fetched.len();
        let mut batch = Batch::new();
        fetched.into_iter().for_each(|body| batch.bring_body(body));
        let (done, wait) = tokio::sync::oneshot::channel();
        self.store.commit(batch, Vec::new(), move |result| {
            let _ = done.send(result);
        });
        match wait.await {
            Ok(Ok(())) => {
                metrics::counter!("estafette_bodies_fetched_total").increment(count as u64);
                true
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, "bodies that were fetched cannot be written now");
                false
            }
            Err(_) => false,
        }
    }
}

/// When something came last from those who were asked; a pause that is kept on purpose does not count.
struct Heard(Mutex<Instant>);

impl Heard {
    /// Something came, and more is asked for at this time, which it gives back.
    fn at(&self, next_at: Instant) -> Instant {
        *self.0.lock() = next_at;
        next_at
    }

    fn late_at(&self) -> Instant {
        *self.0.lock() + HEDGE_DELAY
    }
}

/// What the first of them gives who has it. One from whom nothing comes holds up nobody, as the next is asked meanwhile.
async fn first_of<T, F: Future<Output = Option<T>>>(
    mut left: impl Iterator<Item = NodeId>,
    ask: impl Fn(NodeId) -> F,
    heard: &Heard,
) -> Option<T> {
    let mut asked = FuturesUnordered::new();
    loop {
        let more = left.next();
        let is_last = more.is_none();
        asked.extend(more.map(&ask));
        heard.at(Instant::now());
        loop {
            let late_at = heard.late_at();
            tokio::select! {
                told = asked.next() => match told {
                    Some(Some(found)) => return Some(found),
                    Some(None) if is_last => {}
                    None if is_last => return None,
                    Some(None) | None => break,
                },
                () = sleep_until(late_at), if !is_last => if heard.late_at() <= late_at {
                    break;
                },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// When each of two nodes is asked, in ms, if the first one's parts come with such a pause between them.
    async fn asked(pause_ms: u64, parts: u32) -> Vec<u128> {
        let (began, heard, asked) =
            (Instant::now(), Heard(Mutex::new(Instant::now())), Mutex::new(Vec::new()));
        let ask = async |node: NodeId| {
            asked.lock().push(began.elapsed().as_millis());
            for _ in 0..parts {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
                heard.at(Instant::now());
            }
            Some(node)
        };
        first_of([NodeId(1), NodeId(2)].into_iter(), ask, &heard).await.unwrap();
        asked.into_inner()
    }

    /// A large body that took over a second was once asked of every node.
    #[tokio::test(start_paused = true)]
    async fn the_next_node_is_asked_only_when_nothing_comes() {
        assert_eq!(asked(900, 20).await, [0]);
        assert_eq!(asked(1_500, 2).await, [0, 1_000]);
        let heard = Heard(Mutex::new(Instant::now()));
        let nobody = first_of([NodeId(1), NodeId(2)].into_iter(), async |_| None::<()>, &heard).await;
        assert_eq!(nobody, None);
    }
}

//! Forwards proposals and ReadIndex requests to the leader of a group.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use tokio::sync::Mutex;

use super::PeerClient;
use super::blobs::{Outgoing, PushError};
use super::wire::{Proposed, Refused, Reply, Rpc};
use crate::error::Error;
use crate::{Channel, GroupId, NodeId, Proposal, TransportError, Until};

/// The maximum number of attempts when the leader reports missing blobs.
const TRIES: usize = 3;

/// Forwards a proposal to the leader, and returns its log index and response.
///
/// # Errors
/// After [`Error::NotLeader`], [`Error::Unavailable`] or [`Error::Full`], nothing was proposed.
/// After [`Error::Interrupted`], the outcome is unknown.
pub(crate) async fn propose(
    client: &PeerClient,
    to: NodeId,
    group: GroupId,
    proposal: &Proposal,
    until: Until,
) -> Result<(u64, Bytes), Error> {
    let mut blobs = Outgoing::default();
    for blob in &proposal.blobs {
        blobs.add(blob)?;
    }
    let command_bytes = u32::try_from(proposal.command.len()).unwrap_or(u32::MAX);
    let not_leader = |leader: Option<u64>| Error::NotLeader { group, leader: leader.map(NodeId) };
    for _ in 0..TRIES {
        let call =
            Rpc::Propose { command_bytes, blobs: blobs.heads.clone(), reads: until == Until::Readable };
        let tail = std::iter::once(proposal.command.clone()).chain(blobs.tail.iter().cloned());
        let response = tokio::select! {
            biased;
            response = client.call(to, Channel::Entries, group, call, tail) => response,
            never = client.follow_transfers(to, group) => match never {},
        };
        let response = match response {
            Ok(response) => response,
            Err(TransportError::NotSent) => return Err(not_leader(None)),
            Err(TransportError::NoResponse) => return Err(Error::Interrupted { group }),
        };
        match response {
            Proposed::Applied { index, response } => return Ok((index, response.into())),
            Proposed::SetAside => return Err(Error::SetAside { group }),
            Proposed::Full => return Err(Error::Full),
            Proposed::Interrupted => return Err(Error::Interrupted { group }),
            Proposed::Refused(Refused::NotLeader(leader)) => return Err(not_leader(leader)),
            Proposed::Refused(refused) => {
                tracing::debug!(%group, %to, ?refused, "leader refused forwarded proposal");
                return Err(not_leader(None));
            }
            Proposed::Damaged(_) => return Err(Error::Unavailable { group }),
            Proposed::Missing(hashes) => {
                let known = |hash| proposal.blobs.iter().find(|blob| blob.hash() == hash).cloned();
                match client.push_missing(to, group, &hashes, known).await {
                    Ok(()) => {}
                    // The leader logs its own storage problem, so it is not logged here for every
                    // message.
                    Err(PushError::Refused(Refused::Storage)) => return Err(not_leader(None)),
                    Err(error) => {
                        tracing::warn!(%group, %to, %error, "cannot send blob to leader");
                        return Err(not_leader(None));
                    }
                }
            }
        }
    }
    Err(not_leader(None))
}

/// Coalesces ReadIndex requests. One response serves all callers that arrived before its request
/// was sent.
#[derive(Default)]
pub(crate) struct ReadIndexBatcher {
    callers: AtomicU64,
    latest: Mutex<Latest>,
}

#[derive(Default)]
struct Latest {
    /// The sequence number of the last caller that `index` is valid for.
    until: u64,
    index: u64,
}

impl ReadIndexBatcher {
    /// Returns the result of a request that started no earlier than this call.
    pub(crate) async fn get<F>(&self, request: impl FnOnce() -> F) -> Result<u64, Error>
    where
        F: Future<Output = Result<u64, Error>>,
    {
        let mine = self.callers.fetch_add(1, Ordering::SeqCst) + 1;
        let mut latest = self.latest.lock().await;
        if latest.until >= mine {
            return Ok(latest.index);
        }
        let until = self.callers.load(Ordering::SeqCst);
        let index = request().await?;
        *latest = Latest { until, index };
        Ok(index)
    }
}

/// Requests the read index from the leader.
///
/// # Errors
/// [`Error::NotLeader`] if the node is not the leader or does not respond.
pub(crate) async fn index(client: &PeerClient, to: NodeId, group: GroupId) -> Result<u64, Error> {
    match client.call(to, Channel::Urgent, group, Rpc::ReadIndex, []).await {
        Ok(Reply::Value(index)) => Ok(index),
        Ok(Reply::Refused(Refused::NotLeader(leader))) => {
            Err(Error::NotLeader { group, leader: leader.map(NodeId) })
        }
        _ => Err(Error::NotLeader { group, leader: None }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use std::time::Duration;

    #[tokio::test(start_paused = true)]
    async fn concurrent_callers_share_one_request() {
        let read_index = Arc::new(ReadIndexBatcher::default());
        let get = Arc::new(AtomicU64::new(0));
        let call = |read_index: Arc<ReadIndexBatcher>, get: Arc<AtomicU64>| async move {
            let request = || async {
                let index = get.fetch_add(1, Ordering::SeqCst);
                tokio::time::sleep(Duration::from_millis(10)).await;
                Ok(index)
            };
            read_index.get(request).await.unwrap()
        };
        let tasks: Vec<_> =
            (0..100).map(|_| tokio::spawn(call(Arc::clone(&read_index), Arc::clone(&get)))).collect();
        let mut responses = Vec::new();
        for one in tasks {
            responses.push(one.await.unwrap());
        }
        // The first caller sent its own request. All others arrived while it was in flight and
        // shared a second one.
        assert_eq!(get.load(Ordering::SeqCst), 2);
        assert_eq!(responses.iter().filter(|response| **response == 0).count(), 1);
    }
}

//! openraft's network client for one peer of one group.
//!
//! Entries are sent with their blobs, in batches ([`super::batches`]) that are pipelined
//! ([`super::pipeline`]). Heartbeats use a separate channel.
//!
//! openraft never cancels a request. This module ends heartbeats, votes and leadership transfers at
//! their time limits, and all requests when the replica shuts down.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use estafette_record::Record;
use estafette_storage::{BlobHash, NewBlob};
use futures_util::{Stream, StreamExt, stream};
use openraft::base::{BoxFuture, BoxStream};
use openraft::error::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2, Snapshot};

use super::PeerClient;
use super::batches::AppendBatch;
use super::blobs::PushError;
use super::files::SendSnapshotError;
use super::pipeline;
use super::wire::{Appended, Done, Refused, Reply, Rpc, Transfer, Voted};
use crate::blocking::blocking;
use crate::codec::{self, LogIdRow, VoteRow};
use crate::log::Shared;
use crate::snapshot;
use crate::state::Source;
use crate::types::{Entry, Leader, LogId, Membership, Payload, PendingBlob, Types, Vote};
use crate::{Channel, NodeId, TransportError};

/// The maximum number of attempts when the peer reports missing blobs.
const APPEND_TRIES: usize = 3;
/// The interval between attempts to reach an unreachable peer.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Creates the peer clients of one group.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) client: Arc<PeerClient>,
    pub(crate) shared: Arc<Shared>,
}

/// The client for one peer.
pub(crate) struct Peer {
    pub(crate) client: Arc<PeerClient>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) target: NodeId,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _node: &()) -> Peer {
        Peer { client: Arc::clone(&self.client), shared: Arc::clone(&self.shared), target: NodeId(target) }
    }
}

/// Wraps an error as `Unreachable`, which makes openraft back off before it retries.
pub(crate) fn unreachable_error(why: &(impl std::error::Error + 'static)) -> RPCError<Types> {
    Unreachable::new(why).into()
}

/// A peer rejected a request.
#[derive(Clone, Debug, thiserror::Error)]
#[error("the peer refused: {0:?}")]
struct PeerRefused(Refused);

/// A peer has lost entries that it acknowledged.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the peer has lost log entries that it acknowledged")]
struct LogLost;

/// A peer repeatedly reported blobs as missing, or reported them as corrupt.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("cannot transfer blobs to the peer")]
struct NoBlobs;

impl Peer {
    /// Sends a batch, first pushing any blobs that the peer reports missing.
    ///
    /// # Errors
    /// `Unreachable` if the peer cannot be reached or the blobs cannot be transferred.
    pub(crate) async fn send(
        &self,
        batch: &AppendBatch,
        channel: Channel,
    ) -> Result<Appended, RPCError<Types>> {
        let mut omitted = Vec::new();
        for _ in 0..APPEND_TRIES {
            let mut append = batch.append.clone();
            for head in append.blobs.iter_mut().filter(|head| omitted.contains(&head.hash)) {
                head.transfer = Transfer::Omitted;
            }
            let call = Rpc::Append(append);
            let response =
                self.client.call(self.target, channel, self.shared.group, call, batch.tail.clone()).await;
            match response.map_err(|transport_error| unreachable_error(&transport_error))? {
                Appended::Missing(hashes) => {
                    let known = |hash| batch.large.iter().find(|blob| blob.hash() == hash).cloned();
                    match self.client.push_missing(self.target, self.shared.group, &hashes, known).await {
                        // A corrupt blob must not keep the peer behind. It fetches these blobs later, as
                        // after a snapshot. No commit depends on its copies.
                        Err(PushError::Unreadable) if batch.is_committed => omitted.extend(hashes),
                        pushed => pushed.map_err(|error| unreachable_error(&error))?,
                    }
                }
                other => return Ok(other),
            }
        }
        Err(unreachable_error(&NoBlobs))
    }

    /// Converts a response that prevents further replication into an error.
    pub(crate) fn refused(&self, response: Appended) -> RPCError<Types> {
        match response {
            Appended::Refused(refused) => unreachable_error(&PeerRefused(refused)),
            Appended::Damaged(hashes) => {
                for hash in hashes {
                    tracing::error!(blob = %BlobHash(hash), "peer rejected a damaged local blob");
                }
                unreachable_error(&NoBlobs)
            }
            _ => unreachable_error(&LogLost),
        }
    }

    /// Waits until the replica shuts down, or until `limit` has passed.
    async fn abandoned(&self, limit: Option<Duration>) {
        let mut stopping = self.shared.stopping.subscribe();
        tokio::select! {
            biased;
            _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
            () = tokio::time::sleep(limit.unwrap_or_default()), if limit.is_some() => {}
        }
    }

    /// Sends a request on the urgent channel, and waits for the response as long as `option` allows.
    async fn call_urgently<T: Record>(&self, call: Rpc, option: &RPCOption) -> Result<T, RPCError<Types>> {
        let response = tokio::select! {
            biased;
            response = self.client.call(self.target, Channel::Urgent, self.shared.group, call, []) => response,
            () = self.abandoned(Some(option.hard_ttl())) => Err(TransportError::NoResponse),
        };
        response.map_err(|transport_error| unreachable_error(&transport_error))
    }

    async fn request_vote(
        &self,
        rpc: VoteRequest<Types>,
        pre: bool,
        option: &RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        // openraft may have begun the election before a rollback was detected.
        let generation = Some(self.client.generations.own());
        if self.shared.abstains() {
            return Err(unreachable_error(&TransportError::NotSent));
        }
        let call = Rpc::Vote {
            generation,
            pre,
            vote: VoteRow::from(&rpc.vote),
            last: rpc.last_log_id.as_ref().map(LogIdRow::from),
            transfer: rpc.leadership_transfer_from.is_some(),
            transfer_from: rpc.leadership_transfer_from.as_ref().map(VoteRow::from),
        };
        match self.call_urgently(call, option).await? {
            Voted::Response { vote, granted, last } => {
                Ok(VoteResponse::new(Vote::from(vote), last.map(LogId::from), granted))
            }
            Voted::Refused(refused) => Err(unreachable_error(&PeerRefused(refused))),
        }
    }

    /// Writes a snapshot file and sends it. `rebuild` says that a stalled replica has asked for it.
    pub(crate) async fn send_snapshot(
        &self,
        vote: Vote,
        source: Source,
        rebuild: bool,
    ) -> Result<SnapshotResponse<Types>, SendSnapshotError> {
        let rows = match source {
            Source::Rows(rows) => rows,
            // Only a received snapshot is a file, and it is never forwarded.
            Source::File(_) => return Err(SendSnapshotError::Unreadable),
        };
        let folder = self.client.files.folder().to_owned();
        let group = self.shared.group;
        // Probe the peer first. openraft retries indefinitely, and each attempt would write a file.
        match self.client.call(self.target, Channel::Urgent, group, Rpc::Status, []).await {
            Ok(Reply::<crate::Status>::Value(_)) => {}
            Ok(Reply::Refused(refused)) => return Err(SendSnapshotError::Refused(refused)),
            Err(transport_error) => return Err(transport_error.into()),
        }
        let shared = Arc::clone(&self.shared);
        let write = move || snapshot::write_exclusive(&shared, &folder, &rows);
        let written = blocking(&self.client.store, write).await;
        let (path, file) = written.map_err(|_| SendSnapshotError::Unreadable)?.map_err(|error| {
            tracing::error!(%group, %error, "cannot write snapshot for peer");
            SendSnapshotError::Unreadable
        })?;
        tracing::info!(%group, to = %self.target, path = %path.display(), "sending snapshot");
        let vote = self.client.send_file(self.target, group, VoteRow::from(&vote), file, rebuild).await?;
        metrics::counter!("estafette_raft_snapshots_sent_total").increment(1);
        Ok(SnapshotResponse::new(vote.into()))
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Source;

    /// Runs the pipeline for a single request.
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _option: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let mut replies = pipeline::run(self, stream::iter([rpc]));
        replies.next().await.unwrap_or_else(|| Err(unreachable_error(&TransportError::NoResponse)))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, pipeline::Reply>, RPCError<Types>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + OptionalSend + Unpin + 'static,
    {
        // Only a heartbeat is a stream of exactly one request. The next heartbeat waits for its end.
        let is_heartbeat = input.size_hint() == (1, Some(1));
        let limit = is_heartbeat.then(|| option.hard_ttl());
        let peer = &*self;
        Box::pin(async move { Ok(pipeline::run(peer, input).take_until(peer.abandoned(limit)).boxed()) })
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(rpc, false, &option).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(rpc, true, &option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<Leader, Membership, Source>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot.snapshot, false) => sent.map_err(|error| match error {
                SendSnapshotError::TransportError(TransportError::NoResponse) => StreamingError::Network(NetworkError::new(&error)),
                other => StreamingError::Unreachable(Unreachable::new(&other)),
            }),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let call = Rpc::TimeoutNow {
            from: VoteRow::from(request.from_leader()),
            to: *request.to_node_id(),
            last: request.last_log_id().map(LogIdRow::from),
        };
        match self.call_urgently::<Done>(call, &option).await? {
            Reply::Value(()) => Ok(Ok(())),
            Reply::Refused(refused) => Err(unreachable_error(&PeerRefused(refused))),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(RETRY_INTERVAL)))
    }
}

/// Decodes an entry from a peer and attaches its blobs.
pub(crate) fn entry(
    index: u64,
    row: &[u8],
    blobs: &std::collections::HashMap<BlobHash, NewBlob>,
) -> Result<Entry, codec::Undecodable> {
    let mut entry = codec::decode_entry(index, row)?;
    if let Payload::Normal(data) = &mut entry.payload {
        let named = data.commands.blobs();
        let pending = named.iter().filter_map(|hash| blobs.get(hash).cloned());
        data.blobs = pending.map(|blob| PendingBlob { blob, by: None }).collect();
        if data.blobs.len() != named.len() {
            return Err(codec::Undecodable);
        }
    }
    Ok(entry)
}

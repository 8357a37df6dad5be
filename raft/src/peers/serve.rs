//! Handles the Raft RPCs that peers send to this node.
//!
//! The transport authenticates the sender. Requests are checked for well-formedness, and blobs
//! against their checksums or hashes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use estafette_record::Record;
use futures_util::future::BoxFuture;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use openraft::{ChangeMembers, Snapshot};

use super::blobs::ReceiveError;
use super::wire::{
    self, Append, Appended, BlobHead, Proposed, Refused, Reply, Request, Rpc, SnapshotPart, Voted,
};
use super::{PeerClient, network};
use crate::blocking::blocking;
use crate::codec::{LogIdRow, VoteRow};
use crate::error::Error;
use crate::group::Inner;
use crate::invariants;
use crate::rollback::survey;
use crate::snapshot::Reader;
use crate::state::Source;
use crate::threads::{LONG_COPY_BYTES, aside_if};
use crate::types::{BoxedResult, LogId, SnapshotMeta, Types, Vote};
use crate::{Group, NodeId, Proposal, Reconfiguration};

/// How long a batch that arrived out of order waits for its predecessor.
const FOLLOWS_WAIT: Duration = Duration::from_millis(500);

/// Handles one request. `group` is `None` if the addressed group is not open on this node.
pub(crate) async fn serve(
    client: &Arc<PeerClient>,
    group: Option<Group>,
    from: NodeId,
    request: Request,
    tail: Bytes,
) -> Bytes {
    if let Some(remembered) = request.remembered {
        client.generations.check(from, remembered);
    }
    match (request.call, group) {
        (Rpc::Generation(generation), _) => {
            reply(Ok(client.generations.remember(&client.store, from, generation).await))
        }
        (Rpc::Survey, group) => {
            let answer = survey::answer(&client.store, crate::GroupId(request.group), group.as_ref());
            reply(answer.map_err(|error| refused(&error)))
        }
        (Rpc::BlobPart(part), group) => {
            let taken = client.take_part(from, part, tail).await;
            if let Some(group) = group.filter(|group| taken.is_ok() && group.remote_leader() == Some(from)) {
                client.transfers.record(group.id(), tokio::time::Instant::now());
            }
            reply(taken)
        }
        (Rpc::BlobRead { hash, chunk }, _) => {
            reply(client.part_of(estafette_storage::BlobHash(hash), chunk).await)
        }
        (Rpc::BlobsRead { hashes }, _) => reply(client.small_blobs(hashes).await),
        (Rpc::Probe(report), _) => reply(Ok(client.probed(from, report))),
        (Rpc::HasAllBlobs, _) => reply(client.has_all_blobs().await),
        (call, None) => closed(&call),
        (call, Some(group)) => of_group(client, &group, from, call, tail).await,
    }
}

fn of_group<'a>(
    client: &'a Arc<PeerClient>,
    group: &'a Group,
    from: NodeId,
    call: Rpc,
    tail: Bytes,
) -> BoxFuture<'a, Bytes> {
    Box::pin(async move {
        let inner = &group.0;
        match call {
            Rpc::Append(_) | Rpc::Vote { .. } | Rpc::SnapshotPart(_) if inner.shared.fence.is_closed() => {
                closed(&call)
            }
            // The candidate runs on an old copy of its store, and does not know it yet.
            Rpc::Vote { generation: Some(own), .. } if Some(own) < client.generations.of_peer(from) => {
                closed(&call)
            }
            Rpc::Append(append) => wire::response(&appended(client, inner, append, tail).await),
            Rpc::Vote { pre, vote, last, transfer, transfer_from, .. } => {
                let mut request = VoteRequest::new(Vote::from(vote), last.map(LogId::from));
                request.leadership_transfer_from = match transfer_from {
                    Some(leader) => Some(Vote::from(leader)),
                    // Version 0.1.0 does not name the leader, so it is taken to be this replica's.
                    None if transfer => inner.current_vote().await,
                    None => None,
                };
                wire::response(&voted(inner, pre, request).await)
            }
            Rpc::TimeoutNow { .. } if inner.shared.abstains() => reply::<()>(Err(Refused::Closed)),
            Rpc::TimeoutNow { from, to, last } => {
                let request = TransferLeaderRequest::new(from.into(), to, last.map(LogId::from));
                reply(match inner.raft.handle_transfer_leader(request).await {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(error)) => Err(Refused::Other(error.to_string())),
                    Err(_) => Err(Refused::Stopped),
                })
            }
            Rpc::Propose { command_bytes, blobs, reads } => {
                let proposed = proposed(client, (group, from), command_bytes, &blobs, tail).await;
                if let Proposed::Applied { index, .. } = proposed
                    && reads
                {
                    inner.shared.awaits(index);
                }
                wire::response(&proposed)
            }
            Rpc::ReadIndex => {
                let index = group.read_index_as_leader().await;
                if let Ok(index) = index {
                    inner.shared.awaits(index);
                }
                reply(index.map_err(|error| refused(&error)))
            }
            Rpc::Rebuild { applied } => reply(group.accept_rebuild(from, applied)),
            Rpc::Progress => reply(Ok(client.transfers.idle_ms(group.id()))),
            Rpc::Status => reply(Ok(group.status())),
            Rpc::Checksum => reply(group.checksum().await.map_err(|error| refused(&error))),
            Rpc::Members(change) => reply(reconfigure_as_leader(group, change).await),
            Rpc::SnapshotPart(part) => reply(snapshot_part(client, group, from, part, tail).await),
            Rpc::BlobPart(_)
            | Rpc::BlobRead { .. }
            | Rpc::BlobsRead { .. }
            | Rpc::HasAllBlobs
            | Rpc::Generation(_)
            | Rpc::Probe(_)
            | Rpc::Survey => reply::<()>(Err(Refused::Unknown)),
        }
    })
}

/// Encodes the rejection for a group that is not open, in the response type of the request.
fn closed(call: &Rpc) -> Bytes {
    match call {
        Rpc::Append(_) => wire::response(&Appended::Refused(Refused::Closed)),
        Rpc::Vote { .. } => wire::response(&Voted::Refused(Refused::Closed)),
        Rpc::Propose { .. } => wire::response(&Proposed::Refused(Refused::Closed)),
        _ => reply::<()>(Err(Refused::Closed)),
    }
}

fn reply<T: Record>(result: Result<T, Refused>) -> Bytes {
    wire::response(&match result {
        Ok(value) => Reply::Value(value),
        Err(refused) => Reply::Refused(refused),
    })
}

/// Converts an error that occurred before the request had any effect.
fn refused(error: &Error) -> Refused {
    match error {
        Error::NotLeader { leader, .. } => Refused::NotLeader(leader.map(|leader| leader.0)),
        Error::Unavailable { .. } => Refused::Closed,
        error if error.is_fatal() => Refused::Stopped,
        error => Refused::Other(error.to_string()),
    }
}

async fn appended(client: &Arc<PeerClient>, inner: &Inner, append: Append, mut tail: Bytes) -> Appended {
    let read = async {
        let mut rows = Vec::with_capacity(append.entries.len());
        for (index, bytes) in &append.entries {
            rows.push((*index, wire::take(&mut tail, u64::from(*bytes))?));
        }
        let blobs = client.received(&append.blobs, tail).await?;
        let is_long = rows.iter().map(|(_, row)| row.len()).sum::<usize>() >= LONG_COPY_BYTES;
        let entries: Result<Vec<_>, _> = aside_if(is_long, || {
            rows.iter().map(|(index, row)| network::entry(*index, row, &blobs)).collect()
        });
        Ok::<_, ReceiveError>(entries?)
    };
    let entries = match read.await {
        Ok(entries) => entries,
        Err(ReceiveError::Missing(hashes)) => return Appended::Missing(hashes),
        Err(ReceiveError::Damaged(hashes)) => return Appended::Damaged(hashes),
        Err(ReceiveError::Undecodable) => return Appended::Refused(Refused::Unknown),
        Err(ReceiveError::Storage) => return Appended::Refused(Refused::Storage),
    };
    // openraft trusts the sender here, and the log store would stop the group over such a request.
    if let Err(violation) = invariants::all_consecutive(append.prev.map(LogId::from), &entries) {
        return Appended::Refused(Refused::Other(violation));
    }
    if let Some(prev) = append.prev.as_ref().filter(|_| append.follows) {
        // On timeout the append reports a conflict, and the leader resends the batch.
        let _ = tokio::time::timeout(FOLLOWS_WAIT, inner.shared.appended_to(LogId::from(*prev).index)).await;
    }
    let request = AppendEntriesRequest {
        vote: Vote::from(append.vote),
        prev_log_id: append.prev.map(LogId::from),
        entries,
        leader_commit: append.commit.map(LogId::from),
    };
    match inner.raft.append_entries(request).await {
        Ok(Ok(_)) => {
            client.blob_cache.used(&append.blobs);
            *inner.shared.led_at.lock() = Some(tokio::time::Instant::now());
            Appended::Success
        }
        Ok(Err(AppendError::Conflict { .. })) => conflict(inner, &append),
        Ok(Err(AppendError::HigherVote(vote))) => Appended::HigherVote(VoteRow::from(&vote)),
        Err(_) => Appended::Refused(Refused::Stopped),
    }
}

/// Responds to a request whose preceding entry is not in the log. A heartbeat is preceded by the last
/// entry that this node has acknowledged, so its conflict reveals a rollback.
fn conflict(inner: &Inner, append: &Append) -> Appended {
    let fence = &inner.shared.fence;
    let group = inner.shared.group;
    let is_heartbeat = append.entries.is_empty() && !append.follows;
    if let Some(lost) =
        append.prev.map(LogId::from).filter(|prev| is_heartbeat && Some(*prev) > fence.floor())
    {
        fence
            .generations
            .begin_rebuild(format!("the acknowledged entry {} of {group} is missing", lost.index));
    }
    // A conflict makes the leader forget the acknowledgement, so the rollback must be stored first.
    if fence.is_closed() { Appended::Refused(Refused::Closed) } else { Appended::Conflict }
}

async fn voted(inner: &Inner, pre: bool, request: VoteRequest<Types>) -> Voted {
    // The candidate may lack entries that this node has acknowledged and then lost.
    if request.last_log_id < inner.shared.fence.floor() {
        return Voted::Refused(Refused::Closed);
    }
    let response = if pre { inner.raft.pre_vote(request).await } else { inner.raft.vote(request).await };
    match response {
        Ok(response) => Voted::Response {
            vote: VoteRow::from(&response.vote),
            granted: response.vote_granted,
            last: response.last_log_id.as_ref().map(LogIdRow::from),
        },
        Err(_) => Voted::Refused(Refused::Stopped),
    }
}

async fn proposed(
    client: &Arc<PeerClient>,
    (group, from): (&Group, NodeId),
    command_bytes: u32,
    heads: &[BlobHead],
    mut tail: Bytes,
) -> Proposed {
    // Redirect first, so that blobs are not pushed to a node that is not the leader.
    if let Some(elsewhere) = group.remote_leader() {
        return Proposed::Refused(Refused::NotLeader(Some(elsewhere.0)));
    }
    let read = async {
        let command = wire::take(&mut tail, u64::from(command_bytes))?;
        let mut blobs = client.received(heads, tail).await?;
        let in_order = heads.iter().filter_map(|head| blobs.remove(&estafette_storage::BlobHash(head.hash)));
        Ok::<_, ReceiveError>(Proposal { command, blobs: in_order.collect() })
    };
    let proposal = match read.await {
        Ok(proposal) => proposal,
        Err(ReceiveError::Missing(hashes)) => return Proposed::Missing(hashes),
        Err(ReceiveError::Damaged(hashes)) => return Proposed::Damaged(hashes),
        Err(ReceiveError::Undecodable) => return Proposed::Refused(Refused::Unknown),
        Err(ReceiveError::Storage) => return Proposed::Refused(Refused::Storage),
    };
    let _using = client.blob_cache.using(heads);
    match group.propose_as_leader(proposal, Some(from)).await {
        Ok((index, response)) => Proposed::Applied { index, response: response.to_vec() },
        Err(Error::SetAside { .. }) => Proposed::SetAside,
        Err(Error::Full) => Proposed::Full,
        Err(Error::Interrupted { .. }) => Proposed::Interrupted,
        // The proposal may have been in flight when the group stopped.
        Err(error) if error.is_fatal() => Proposed::Interrupted,
        Err(error) => Proposed::Refused(refused(&error)),
    }
}

pub(crate) fn reconfigure_as_leader(group: &Group, change: Reconfiguration) -> BoxedResult<'_, (), Refused> {
    Box::pin(async move {
        let raft = &group.0.raft;
        let changed = match change {
            Reconfiguration::AddLearner(node) => raft.add_learner(node.0, (), false).await.map(|_| ()),
            Reconfiguration::SetVoters(voters) => {
                let voters: BTreeSet<u64> = voters.into_iter().map(|voter| voter.0).collect();
                raft.change_membership(voters, false).await.map(|_| ())
            }
            Reconfiguration::RemoveLearner(node) => {
                raft.change_membership(ChangeMembers::RemoveNodes([node.0].into()), false).await.map(|_| ())
            }
            Reconfiguration::TransferLeadership(node) => return transfer_leadership(&group.0, node).await,
        };
        changed.map_err(|error| match error.forward_to_leader() {
            Some(to) => Refused::NotLeader(to.leader_id),
            None => Refused::Other(error.to_string()),
        })
    })
}

/// A leader accepts no writes from the start of a transfer until the next election, so the successor
/// must be able to hold one.
async fn transfer_leadership(inner: &Inner, to: NodeId) -> Result<(), Refused> {
    if to == inner.client.id {
        return Ok(());
    }
    let is_voter = inner.raft.with_raft_state(move |state| {
        state.membership_state.effective().membership().voter_ids().any(|voter| voter == to.0)
    });
    if !is_voter.await.map_err(|_| Refused::Stopped)? {
        return Err(Refused::Other(format!("node {to} is not a voter")));
    }
    inner.raft.trigger().transfer_leader(to.0).await.map_err(|_| Refused::Stopped)
}

async fn snapshot_part(
    client: &Arc<PeerClient>,
    replica: &Group,
    from: NodeId,
    part: SnapshotPart,
    bytes: Bytes,
) -> Result<Option<VoteRow>, Refused> {
    let keep = Arc::clone(client);
    let group = replica.id();
    let add = move || {
        let received = keep.files.add(from, group, &part, &bytes)?;
        let Some(file) = received else { return Ok(None) };
        let reader = Reader::open(file.path(), group).map_err(|error| Refused::Other(error.to_string()))?;
        Ok(Some((file, reader.applied)))
    };
    let Some((file, applied)) = blocking(&client.store, add).await.map_err(|_| Refused::Storage)?? else {
        return Ok(None);
    };
    let meta = SnapshotMeta { last_log_id: applied.log_id, last_membership: applied.membership };
    if part.rebuild {
        // A separate task completes the installation even if the request is cancelled.
        let rebuilt = crate::spawn(replica.clone().rebuild(Vote::from(part.vote).leader_id.term, meta, file));
        rebuilt.await.map_err(|_| Refused::Stopped)?.map_err(|error| refused(&error))?;
        return Ok(Some(part.vote));
    }
    let snapshot = Snapshot { meta, snapshot: Source::File(file.path().to_owned()) };
    let raft = replica.0.raft.clone();
    // A separate task keeps the file alive if the request is cancelled while openraft is using its
    // path.
    let installing = crate::spawn(async move {
        let response = raft.install_full_snapshot(Vote::from(part.vote), snapshot).await;
        drop(file);
        response
    });
    let response = installing.await.map_err(|_| Refused::Stopped)?;
    response.map(|response| Some(VoteRow::from(&response.vote))).map_err(|_| Refused::Stopped)
}

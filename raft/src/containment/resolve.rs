//! Ends the stall of a replica, and carries out an operator's orders about failed commands.
//!
//! Only a stalled leader writes a verdict, and only after it has seen its whole log committed. It
//! therefore knows all earlier verdicts, and at least one replica has never applied the command.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use estafette_storage::{BlobHash, NewBlob};
use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use super::{Directive, Failure, Position, SetAside, rows};
use crate::peers::wire::{Reply, Rpc};
use crate::state::{Standing, StateMachine};
use crate::types::{Commands, EntryData, Payload};
use crate::{Channel, Error, Group, NodeId, Proposal, Reconfiguration, Status};

/// The first and the longest pause between two attempts to end a stall.
const POLL_MIN: Duration = Duration::from_millis(5);
const POLL_MAX: Duration = Duration::from_millis(250);
/// How long another replica may take to report its status.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a directive may take to commit.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long proposals in flight wait for the end of a stall. Their outcome is unknown after that.
const CALLER_WAIT: Duration = Duration::from_secs(5);
/// The time that a leadership transfer gets before the next attempt.
const TRANSFER_WAIT: Duration = Duration::from_millis(500);
/// The first and the longest wait for a verdict before a follower asks for a snapshot. The wait grows
/// while a replica keeps failing, because each snapshot costs the leader a pass over all rows.
const REBUILD_DELAY_MIN: Duration = Duration::from_secs(1);
const REBUILD_DELAY_MAX: Duration = Duration::from_secs(30);

/// Works on each stall of a replica. It sleeps without a timer while there is none.
pub(crate) async fn run(group: Group) {
    let containment = &group.0.shared.containment;
    let mut changes = containment.failure.subscribe();
    let mut rebuild_delay = REBUILD_DELAY_MIN;
    loop {
        let healthy_since = Instant::now();
        // This cannot fail, because the group owns the sender.
        let _ = changes.wait_for(Option::is_some).await;
        if healthy_since.elapsed() > REBUILD_DELAY_MAX {
            rebuild_delay = REBUILD_DELAY_MIN;
        }
        let failure = containment.failure();
        let since = Instant::now();
        let mut pause = POLL_MIN;
        let mut rebuild_at = since + rebuild_delay;
        while failure.is_some() && containment.failure() == failure {
            if since.elapsed() > CALLER_WAIT {
                // A group that has stopped has no callers left.
                let _ = group.with_state(StateMachine::release_callers).await;
            }
            if group.is_leader() {
                if let Err(error) = group.decide(None).await {
                    tracing::debug!(%error, "the failed command is not decided yet");
                }
            } else if Instant::now() >= rebuild_at && group.request_rebuild().await {
                rebuild_delay = (rebuild_delay * 2).min(REBUILD_DELAY_MAX);
                rebuild_at = Instant::now() + rebuild_delay;
            }
            sleep(pause).await;
            pause = (pause * 2).min(POLL_MAX);
        }
    }
}

fn has_diverged(status: &Status) -> bool {
    status.failure.as_ref().is_some_and(|failure| failure.diverged)
}

impl Group {
    /// Sets aside the command at which this leader is stalled, without the voters that are down. Any of
    /// them that applies the command is rebuilt from a snapshot when it returns.
    ///
    /// # Errors
    /// [`Error::Declined`] unless a majority of the voters has failed on the command and none is known to
    /// have applied it; [`Error::NotLeader`]; [`Error::Interrupted`] if the outcome is unknown.
    #[crate::boxed]
    pub async fn force_set_aside(&self, position: Position) -> Result<(), Error> {
        self.decide(Some(position)).await
    }

    /// Proposes a command that was set aside once more, with its blobs. The original stays set aside,
    /// because the state machine may have rejected the repetition.
    ///
    /// # Errors
    /// [`Error::Declined`] if no such command is set aside, [`Error::SetAside`] if it still fails, or an
    /// error of [`Group::propose`].
    #[crate::boxed]
    pub async fn retry(&self, position: Position) -> Result<(), Error> {
        let store = &self.0.shared.store;
        let mut blobs = Vec::new();
        for (hash, _) in self.kept(position)?.blobs {
            let blob =
                store.blob(&hash)?.ok_or_else(|| self.declined("the leader lacks one of its messages"))?;
            blobs.push(NewBlob::expected(&blob));
        }
        let command = rows::command(store, self.id(), position)?;
        let command = command.ok_or_else(|| self.declined("the command was discarded"))?;
        self.propose(Proposal { command, blobs }).await.map(drop)
    }

    /// Deletes a command that was set aside, and releases its blobs. This node must be the leader.
    ///
    /// # Errors
    /// [`Error::Declined`] if no such command is set aside or the group is stalled; [`Error::NotLeader`];
    /// [`Error::Interrupted`] if the outcome is unknown.
    #[crate::boxed]
    pub async fn discard(&self, position: Position) -> Result<(), Error> {
        self.kept(position)?;
        if self.0.shared.containment.is_stalled() {
            return Err(self.declined("the group is stalled at another command; resolve that first"));
        }
        self.commit(Directive::Discard(position)).await
    }

    fn kept(&self, position: Position) -> Result<SetAside, Error> {
        let kept = rows::find(&self.0.shared.store, self.id(), position)?;
        kept.ok_or_else(|| self.declined("no such command is set aside"))
    }

    fn declined(&self, reason: &'static str) -> Error {
        Error::Declined { group: self.id(), reason }
    }

    /// Returns the standing of this leader's state machine, once it has seen all earlier terms.
    pub(super) async fn standing_as_leader(&self) -> Result<(Standing, Status), Error> {
        let standing = self.with_state(StateMachine::standing).await?;
        let status = self.status();
        if status.is_leader && status.running && standing.fed_term == status.term {
            return Ok((standing, status));
        }
        Err(Error::NotLeader { group: self.id(), leader: None })
    }

    /// Fetches the status of another replica. Returns `None` if it does not respond or has stopped.
    pub(super) async fn status_of(&self, node: NodeId) -> Option<(NodeId, Status)> {
        let call = self.0.client.call::<Reply<Status>>(node, Channel::Urgent, self.id(), Rpc::Status, []);
        match timeout(STATUS_TIMEOUT, call).await {
            Ok(Ok(Reply::Value(status))) if status.running => Some((node, status)),
            _ => None,
        }
    }

    /// Asks the voters, and then writes a verdict or hands the leadership to a voter that is ahead.
    async fn decide(&self, forced: Option<Position>) -> Result<(), Error> {
        let _turn = self.0.shared.containment.deciding.lock().await;
        let (standing, status) = self.standing_as_leader().await?;
        let own = standing.failure.ok_or_else(|| self.declined("the leader is not stalled"))?;
        if Some(standing.fed_index) < status.last {
            return Err(Error::Unavailable { group: self.id() });
        }
        if own.diverged && status.members.len() == 1 {
            let resumed = self.0.raft.with_state_machine(|state| Box::pin(state.overrule()));
            return resumed.await.map_err(|fatal| self.stopped(fatal))?;
        }
        let mut voters = status.voter_ids();
        voters.remove(&self.0.client.id);
        let asked: Vec<_> = voters.into_iter().map(|node| self.status_of(node)).collect();
        let answers = join_all(asked).await;
        let (diverged, others): (Vec<_>, Vec<_>) =
            answers.into_iter().flatten().partition(|(_, other)| has_diverged(other));
        let furthest = others.iter().map(|(node, other)| (other.applied, *node)).max();
        let ahead = furthest.filter(|(applied, _)| own.diverged || *applied > status.applied);
        if let Some((_, node)) = ahead {
            self.reconfigure(Reconfiguration::TransferLeadership(node)).await?;
            self.with_state(StateMachine::release_callers).await?;
            sleep(TRANSFER_WAIT).await;
            return Err(self.declined("another replica has passed the command, and takes over"));
        }
        let mut failures: Vec<Failure> = others.into_iter().filter_map(|(_, other)| other.failure).collect();
        let index = own.position.index;
        failures.push(own);
        // A report about a command that has a verdict is outdated.
        failures.retain(|one| one.position.index == index && !standing.decided.contains(&one.position));
        let is_complete = forced.is_some() || failures.len() + diverged.len() >= status.voters;
        let has_quorum = failures.len() > status.voters / 2;
        // A replica that failed at the last of these commands was able to apply the earlier ones.
        let last = failures.into_iter().max_by_key(|one| one.position);
        let failure = last.filter(|one| is_complete && has_quorum && !one.diverged);
        let failure = failure.ok_or_else(|| self.declined("too few voters have failed on the command"))?;
        if forced.is_some_and(|position| position != failure.position) {
            return Err(self.declined("the group is stalled at another command"));
        }
        if self.status().term != status.term {
            return Err(Error::NotLeader { group: self.id(), leader: None });
        }
        let blobs = self.blobs_at(failure.position)?;
        self.commit(Directive::Verdict(SetAside { failure, blobs })).await
    }

    /// Returns the distinct blobs of a command in the log, with their lengths.
    fn blobs_at(&self, Position { index, ordinal }: Position) -> Result<Vec<(BlobHash, u64)>, Error> {
        let shared = &self.0.shared;
        let hole = Error::Hole { group: self.id(), index };
        let entry = shared.present(index, index.saturating_add(1))?.pop();
        let Some(Payload::Normal(data)) = entry.map(|entry| entry.payload) else { return Err(hole) };
        let command = data.commands.list.get(ordinal as usize).ok_or(hole)?;
        let mut blobs = Vec::new();
        for hash in BTreeSet::from_iter(&command.blobs) {
            blobs.push((*hash, shared.store.blob(hash)?.map_or(0, |blob| blob.len())));
        }
        Ok(blobs)
    }

    /// Commits a directive. It bypasses the proposer, whose limits a stall may have used up.
    async fn commit(&self, directive: Directive) -> Result<(), Error> {
        let commands = Commands::of_directive(directive);
        let data = EntryData { commands: Arc::new(commands), blobs: Vec::new() };
        match timeout(COMMIT_TIMEOUT, Box::pin(self.0.raft.client_write(data))).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) if error.forward_to_leader().is_some() => {
                Err(Error::NotLeader { group: self.id(), leader: None })
            }
            _ => Err(Error::Interrupted { group: self.id() }),
        }
    }
}

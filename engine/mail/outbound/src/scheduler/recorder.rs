//! Commits the results of jobs, many in one proposal.
//!
//! A connection goes on to its next message before the result of the last one is committed. A crash
//! repeats the deliveries that were not committed, so a shard starts no job while it has
//! [`UNRECORDED_MAX`] such results, or one that is older than [`LAG_MAX`].

use super::Ticket;
use crate::Error;
use estafette_mailstore::Shards;
use estafette_queue::{Command, EntryId};
use estafette_types::ShardId;
use std::collections::HashMap;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The number of uncommitted results at which a shard stalls.
const UNRECORDED_MAX: usize = 128;
/// The age of an uncommitted result at which a shard stalls.
const LAG_MAX: Duration = Duration::from_millis(100);
/// The delay before a failed proposal is retried.
const RECORD_BACKOFF: Duration = Duration::from_secs(1);
/// The reason of the hold on an entry whose result the shard cannot apply.
const UNRECORDED: &str = "The result of a delivery attempt could not be recorded; see the failed commands";

/// The outcome of a proposal: the entries whose results the shard cannot apply, and which no hold stops.
pub(super) type Recorded = Result<Vec<EntryId>, Error>;

#[derive(Default)]
struct Batch {
    tickets: Vec<Ticket>,
    since: Option<Instant>,
}

/// One proposal at a time is in flight for each shard, while the next one is gathered.
#[derive(Default)]
struct Pipeline {
    commands: Vec<Command>,
    gathering: Batch,
    in_flight: Batch,
}

pub(super) struct Recorder {
    shards: Shards,
    pipelines: HashMap<ShardId, Pipeline>,
    proposals: JoinSet<(ShardId, Recorded)>,
}

impl Recorder {
    pub(super) fn new(shards: Shards) -> Recorder {
        Recorder { shards, pipelines: HashMap::new(), proposals: JoinSet::new() }
    }

    /// Adds commands to the next proposal. [`Recorder::committed`] returns the ticket.
    pub(super) fn add(&mut self, ticket: Ticket, commands: Vec<Command>, now: Instant) {
        let pipeline = self.pipelines.entry(ticket.lane.shard).or_default();
        pipeline.commands.extend(commands);
        pipeline.gathering.tickets.push(ticket);
        pipeline.gathering.since.get_or_insert(now);
    }

    pub(super) fn is_stalled(&self, shard: ShardId, now: Instant) -> bool {
        self.pipelines.get(&shard).is_some_and(|Pipeline { gathering, in_flight, .. }| {
            gathering.tickets.len() + in_flight.tickets.len() >= UNRECORDED_MAX
                || in_flight.since.is_some_and(|since| now >= since + LAG_MAX)
        })
    }

    /// Proposes what has been gathered for the shards that have no proposal in flight.
    pub(super) fn flush(&mut self) {
        for (&shard, pipeline) in &mut self.pipelines {
            if pipeline.in_flight.since.is_none() && pipeline.gathering.since.is_some() {
                pipeline.in_flight = std::mem::take(&mut pipeline.gathering);
                let shards = self.shards.clone();
                let commands = std::mem::take(&mut pipeline.commands);
                self.proposals.spawn(async move { (shard, propose(&shards, shard, commands).await) });
            }
        }
    }

    /// Resolves when a proposal has committed or failed for good. Stays pending if there is none.
    pub(super) async fn committed(&mut self) -> (ShardId, Vec<Ticket>, Recorded) {
        // A proposal's task fails only when the runtime shuts down.
        let Some(Ok((shard, result))) = self.proposals.join_next().await else {
            return std::future::pending().await;
        };
        let batch = self.pipelines.get_mut(&shard).map(|pipeline| std::mem::take(&mut pipeline.in_flight));
        (shard, batch.unwrap_or_default().tickets, result)
    }
}

/// Commits the commands. If the shard fails on a batch, its commands are committed one by one. The
/// entry of a command that still fails is held, because it would be sent again and again.
async fn propose(shards: &Shards, shard: ShardId, commands: Vec<Command>) -> Recorded {
    let mut unrecorded = Vec::new();
    for batch in Command::batches(commands) {
        let outcome = commit(shards, shard, &batch.encode()).await;
        let parts = match (outcome, batch) {
            (Ok(()), _) => continue,
            (Err(error), Command::Batch(parts)) if error.is_set_aside() => parts,
            (Err(error), _) => return Err(error.into()),
        };
        for part in parts {
            let Err(error) = commit(shards, shard, &part).await else { continue };
            let command = Command::decode(&part)?;
            let id = command.entry_id().filter(|_| error.is_set_aside()).ok_or(error)?;
            tracing::error!(%shard, %id, "cannot record a delivery result; the queue entry is stopped");
            let hold = Command::Hold { id, reason: UNRECORDED.to_owned() }.encode();
            // A hold does not stop DSNs.
            if matches!(command, Command::DsnSent { .. }) || commit(shards, shard, &hold).await.is_err() {
                unrecorded.push(id);
            }
        }
    }
    Ok(unrecorded)
}

/// Retries while the shard is unavailable. An unrecorded delivery would be repeated, possibly by a new
/// leader of the shard.
async fn commit(shards: &Shards, shard: ShardId, command: &[u8]) -> Result<(), estafette_mailstore::Error> {
    while let Err(error) = shards.queue(shard, command, Vec::new(), shards.deadline()).await {
        if error.is_fatal() || error.is_set_aside() {
            return Err(error);
        }
        tracing::warn!(%shard, %error, "cannot record delivery results; retrying");
        tokio::time::sleep(RECORD_BACKOFF).await;
    }
    Ok(())
}

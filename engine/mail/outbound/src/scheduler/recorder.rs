//! Commits the results of jobs, many in one proposal.
//!
//! A connection goes on to its next message before the result of the last one is committed. A crash
//! repeats the deliveries that were not committed, so a shard starts no job while it has
//! [`UNRECORDED_MAX`] such results, or one that is older than [`LAG_MAX`].

use super::Ticket;
use crate::Error;
use estafette_mailstore::Shards;
use estafette_queue::Command;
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
    proposals: JoinSet<(ShardId, Result<(), Error>)>,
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
                let (shards, commands) = (self.shards.clone(), std::mem::take(&mut pipeline.commands));
                self.proposals.spawn(async move { (shard, propose(&shards, shard, commands).await) });
            }
        }
    }

    /// Resolves when a proposal has committed or failed for good. Stays pending if there is none.
    pub(super) async fn committed(&mut self) -> (ShardId, Vec<Ticket>, Result<(), Error>) {
        // A proposal's task fails only when the runtime shuts down.
        let Some(Ok((shard, result))) = self.proposals.join_next().await else {
            return std::future::pending().await;
        };
        let batch = self.pipelines.get_mut(&shard).map(|pipeline| std::mem::take(&mut pipeline.in_flight));
        (shard, batch.unwrap_or_default().tickets, result)
    }
}

/// Retries until the commands commit or fail fatally. An unrecorded delivery would be repeated,
/// possibly by a new leader of the shard.
async fn propose(shards: &Shards, shard: ShardId, commands: Vec<Command>) -> Result<(), Error> {
    for batch in Command::batches(commands) {
        let bytes = batch.encode();
        while let Err(error) = shards.queue(shard, &bytes, Vec::new(), shards.deadline()).await {
            if error.is_fatal() {
                return Err(error.into());
            }
            tracing::warn!(%shard, %error, "cannot record delivery results; retrying");
            tokio::time::sleep(RECORD_BACKOFF).await;
        }
    }
    Ok(())
}

//! Answers questions about the message log for the whole cluster.
//!
//! Every question goes to all shards, because the records of an account lie wherever its mail was
//! handled: in the shards of its recipients, in any queue, and in the shard that it moved from.

use crate::MailStore;
use estafette_mailbox::AccountRef;
use estafette_message_log::{
    Answer, Body, Counters, CountersQuery, Hits, Position, Query, QueueId, Record, Search, Total, Trace,
    Viewer,
};
use estafette_types::{AccountId, ShardId};
use futures_util::future::join_all;
use std::collections::{BTreeMap, BTreeSet};

/// The combined answer of all shards.
#[derive(Clone, Debug)]
pub struct Gathered<T> {
    /// The answer.
    pub value: T,
    /// The shards that did not respond, or that have no quorum and may be out of date.
    pub unreachable: BTreeSet<ShardId>,
}

/// One page of a search.
#[derive(Clone, Debug, Default)]
pub struct TracePage {
    /// The matches, in order.
    pub traces: Vec<Trace>,
    /// Where the next page begins, if there may be one.
    pub next: Option<Position>,
}

impl MailStore {
    /// Searches the log.
    #[crate::boxed]
    pub async fn search_log(&self, search: Search) -> Gathered<TracePage> {
        let mut unreachable = BTreeSet::new();
        let answers = self.ask_all(Query::Search(Box::new(search.clone())), &mut unreachable).await;
        let hits = answers.into_iter().filter_map(|answer| match answer {
            Answer::Hits(hits) => Some(hits),
            _ => None,
        });
        let Hits { positions, next } = Hits::merge(hits.collect(), search.limit, search.after.is_some());
        let Gathered { value: mut traces, unreachable: silent } =
            self.traces_at(positions, &search.viewer).await;
        unreachable.extend(silent);
        // Another shard may know of a later status.
        traces.retain(|trace| search.filter.matches(trace));
        Gathered { value: TracePage { traces, next }, unreachable }
    }

    /// Returns the histories of the messages at these positions, in their order, as far as the viewer may
    /// see them. Without positions, no shard is asked.
    #[crate::boxed]
    pub async fn traces_at(&self, positions: Vec<Position>, viewer: &Viewer) -> Gathered<Vec<Trace>> {
        let mut unreachable = BTreeSet::new();
        let mut records = BTreeMap::<QueueId, Vec<Record>>::new();
        if !positions.is_empty() {
            for record in self.records(Query::Records(positions.clone()), &mut unreachable).await {
                records.entry(record.id).or_default().push(record);
            }
        }
        let traces = positions.iter().filter_map(|at| Trace::assemble(records.remove(&at.id)?, viewer));
        Gathered { value: traces.collect(), unreachable }
    }

    /// Returns the history of one message, as far as the viewer may see it.
    #[crate::boxed]
    pub async fn trace(&self, id: QueueId, viewer: &Viewer) -> Gathered<Option<Trace>> {
        let mut unreachable = BTreeSet::new();
        let records = self.records(Query::Message(id), &mut unreachable).await;
        Gathered { value: Trace::assemble(records, viewer), unreachable }
    }

    /// Stores updates of one message in the shard that has queued it for their destinations, where they are
    /// counted and erased with it. Returns false if that shard cannot be read.
    #[crate::boxed]
    pub async fn amend_log(&self, mut updates: Vec<Record>) -> bool {
        let Some(first) = updates.first() else { return true };
        let query = Query::Records(vec![Position { time_ms: first.arrival_ms, id: first.id }]);
        let shards = self.directory().read().shards().to_vec();
        let responses = join_all(shards.iter().map(|shard| self.query_log(*shard, query.clone()))).await;
        for (shard, response) in shards.into_iter().zip(responses) {
            let Ok((Answer::Records(records), _)) = response else { continue };
            let mut queued = BTreeSet::new();
            for record in records {
                if let Body::Arrival(_, recipients) = record.body {
                    queued.extend(recipients.into_iter().filter(|to| to.is_direct).map(|to| to.destination));
                }
            }
            let is_here = |update: &mut Record| matches!(&update.body, Body::Updates(all) if all.iter().all(|(to, _)| queued.contains(to)));
            let here: Vec<Record> = updates.extract_if(.., is_here).collect();
            if !here.is_empty() {
                self.shards.record_now(Some(shard), here).await;
            }
        }
        updates.is_empty()
    }

    /// Sums daily counters.
    #[crate::boxed]
    pub async fn log_counters(&self, query: CountersQuery) -> Gathered<BTreeMap<Total, Counters>> {
        let mut value = BTreeMap::<Total, Counters>::new();
        let mut unreachable = BTreeSet::new();
        for answer in self.ask_all(Query::Counters(query), &mut unreachable).await {
            if let Answer::Counters(sums) = answer {
                sums.into_iter().for_each(|(total, counters)| value.entry(total).or_default().add(&counters));
            }
        }
        Gathered { value, unreachable }
    }

    /// Whether the local rows of the account's shard show that the filter passed exactly this blob
    /// to it. Blocks.
    pub fn has_local_receipt(&self, at: AccountRef, id: QueueId, blob: &[u8; 32]) -> bool {
        let query = Query::Records(vec![Position { time_ms: id.time_ms(), id }]);
        let Ok(Answer::Records(records)) = query.run(&self.store, at.shard) else { return false };
        records.iter().any(|record| record.is_receipt(at.account, blob))
    }

    /// Like [`MailStore::has_local_receipt`], for all shards that respond.
    #[crate::boxed]
    pub async fn has_receipt(&self, account: AccountId, id: QueueId, blob: &[u8; 32]) -> bool {
        let query = Query::Records(vec![Position { time_ms: id.time_ms(), id }]);
        self.records(query, &mut BTreeSet::new()).await.iter().any(|record| record.is_receipt(account, blob))
    }

    async fn records(&self, query: Query, unreachable: &mut BTreeSet<ShardId>) -> Vec<Record> {
        let of = |answer| match answer {
            Answer::Records(records) => records,
            _ => Vec::new(),
        };
        self.ask_all(query, unreachable).await.into_iter().flat_map(of).collect()
    }

    pub(super) async fn ask_all(&self, query: Query, unreachable: &mut BTreeSet<ShardId>) -> Vec<Answer> {
        let shards = self.directory().read().shards().to_vec();
        let responses = join_all(shards.iter().map(|shard| self.query_log(*shard, query.clone()))).await;
        let mut answers = Vec::new();
        for (shard, response) in shards.into_iter().zip(responses) {
            if !matches!(response, Ok((_, true))) {
                unreachable.insert(shard);
            }
            match response {
                Ok((answer, _)) => answers.push(answer),
                Err(error) => tracing::warn!(%shard, %error, "cannot read the message log"),
            }
        }
        answers
    }
}

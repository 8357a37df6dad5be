//! Read-only queries on any shard: from the local rows if possible, otherwise by RPC to a replica.
//!
//! Each query concerns one shard. Writes go through the shard's Raft group instead, and sessions use the
//! session proxy.

use crate::{Error, MailStore, quarantine};
use estafette_mailbox::read::{self as mailboxes, Listed};
use estafette_mailbox::{AccountRef, AccountView, KnownSender, Lookup, MailboxName, SignInHistory};
use estafette_model::JournalBacklog;
pub use estafette_model::MailboxInfo;
use estafette_node::PeerCall;
use estafette_queue::{Counters, EntryId, EntryKey, Filter, Selection, Transcript, read, select};
use estafette_raft::{Channel, NodeId};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId, MailboxId, ShardId};
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Runs a query on a replica. The response is `None` if the node lacks the shard or cannot read it now.
pub(crate) const QUERY: PeerCall<Request, Option<Response>> =
    PeerCall::new("shard-query", Channel::Entries, Duration::from_secs(3));
/// Reads an account's usage without a read barrier. The response is `None` as for [`QUERY`].
pub(crate) const RECENT_USAGE: PeerCall<(ShardId, AccountId), Option<Usage>> =
    PeerCall::new("recent-usage", Channel::Entries, Duration::from_secs(3));
/// The maximum number of accounts per query.
const ACCOUNTS_MAX: usize = 4096;

/// The total size in bytes and the number of an account's messages.
pub type Usage = (u64, u64);

/// The storage use and the latest use of an account. Times are in ms since 1970.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AccountActivity {
    /// The total size of its messages, in bytes.
    #[n(0)] pub bytes: u64,
    /// The number of its messages.
    #[n(1)] pub messages: u64,
    /// The time of its last successful sign-in.
    #[n(2)] pub last_sign_in_ms: Option<u64>,
    /// The time when it last received mail.
    #[n(3)] pub last_received_ms: Option<u64>,
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
enum Query {
    /// The usage of each account.
    #[n(0)] Usage(#[n(0)] Vec<AccountId>),
    /// The mailboxes of an account, after a read barrier.
    #[n(1)] Mailboxes(#[n(0)] AccountId),
    #[n(2)] QueueCount,
    #[n(5)] QueueSelect { #[n(0)] filter: Filter, #[n(1)] after: Option<EntryId>, #[n(2)] limit: usize },
    #[n(6)] QueueTranscripts(#[n(0)] EntryId),
    #[n(7)] MessageLog(#[n(0)] estafette_message_log::Query),
    #[n(8)] SignIns(#[n(0)] AccountId),
    #[n(9)] Quarantine(#[n(0)] quarantine::Query),
    #[n(10)] Activity(#[n(0)] Vec<AccountId>),
    #[n(11)] Tickets(#[n(0)] estafette_tickets::Query),
    #[n(12)] QueueList(#[n(0)] estafette_queue::Listing),
    /// The questions of a Sieve script, after a read barrier.
    #[n(13)] Lookups(#[n(0)] AccountId, #[n(1)] Vec<Lookup>),
    /// The IDs and names of an account's mailboxes, after a read barrier.
    #[n(14)] Names(#[n(0)] AccountId),
    /// Whether one more copy can wait for the mailbox of each account.
    #[n(15)] CanWait(#[n(0)] Vec<AccountId>),
    /// The keys of an account's stored collections, after a read barrier.
    #[n(16)] Collections(#[n(0)] AccountId),
    /// The senders on whom the owner of an account has decided, after a read barrier.
    #[n(17)] DecidedSenders(#[n(0)] AccountId),
    #[n(40)] JournalBacklogs,
}

impl Query {
    /// The account whose rows must be current.
    fn current_account(&self) -> Option<AccountId> {
        match *self {
            Query::Mailboxes(id)
            | Query::Lookups(id, _)
            | Query::Names(id)
            | Query::Collections(id)
            | Query::DecidedSenders(id) => Some(id),
            _ => None,
        }
    }
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Request {
    #[n(0)] shard: ShardId,
    #[n(1)] query: Query,
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Response {
    #[n(0)] Usage(#[n(0)] Vec<Usage>),
    #[n(1)] Mailboxes(#[n(0)] Vec<MailboxInfo>, #[n(1)] Usage),
    #[n(2)] QueueCount(#[n(0)] Counters),
    #[n(5)] QueueSelect(#[n(0)] Selection),
    #[n(6)] QueueTranscripts(#[n(0)] Vec<Transcript>),
    /// The answer, and whether the rows were known to be current.
    #[n(7)] MessageLog(#[n(0)] estafette_message_log::Answer, #[n(1)] bool),
    #[n(8)] SignIns(#[n(0)] SignInHistory),
    #[n(9)] Quarantine(#[n(0)] quarantine::Answer),
    #[n(10)] Activity(#[n(0)] Vec<AccountActivity>),
    #[n(11)] Tickets(#[n(0)] estafette_tickets::Answer),
    #[n(12)] QueueList(#[n(0)] estafette_queue::Listed),
    #[n(13)] Lookups(#[n(0)] Vec<Option<String>>),
    #[n(14)] Names(#[n(0)] Vec<(MailboxId, MailboxName)>),
    #[n(15)] CanWait(#[n(0)] Vec<bool>),
    #[n(16)] Collections(#[n(0)] Vec<String>),
    #[n(17)] DecidedSenders(#[n(0)] Vec<KnownSender>),
    #[n(40)] JournalBacklogs(#[n(0)] Vec<(DomainId, JournalBacklog)>),
}

impl MailStore {
    /// Returns the usage of each account, in order; `None` where no replica responds.
    #[crate::boxed]
    pub async fn usage(&self, accounts: &[AccountRef]) -> Vec<Option<Usage>> {
        let unpack = |response| if let Response::Usage(all) = response { all } else { Vec::new() };
        self.query_accounts(accounts, Query::Usage, unpack).await
    }

    /// Returns the usage of an account as the nearest other replica has it; `None` if no replica responds.
    /// The leader is not asked, so the result may lack the latest changes.
    #[crate::boxed]
    pub async fn recent_usage(&self, at: AccountRef) -> Option<Usage> {
        let replicas = self.peers.nearest_replicas_of(at.shard);
        self.peers.call_any(RECENT_USAGE, replicas, &(at.shard, at.account)).await
    }

    /// Returns the activity of each account, in order; `None` where no replica responds.
    #[crate::boxed]
    pub async fn activity(&self, accounts: &[AccountRef]) -> Vec<Option<AccountActivity>> {
        let unpack = |response| if let Response::Activity(all) = response { all } else { Vec::new() };
        self.query_accounts(accounts, Query::Activity, unpack).await
    }

    /// Returns whether the queue has room for one more waiting copy for any of the accounts. A shard that
    /// does not respond has none.
    #[crate::boxed]
    pub async fn can_wait(&self, accounts: &[AccountRef]) -> bool {
        let unpack = |response| if let Response::CanWait(all) = response { all } else { Vec::new() };
        self.query_accounts(accounts, Query::CanWait, unpack).await.contains(&Some(true))
    }

    /// Asks all shards at once about their accounts.
    async fn query_accounts<T: Copy>(
        &self,
        accounts: &[AccountRef],
        query: fn(Vec<AccountId>) -> Query,
        unpack: fn(Response) -> Vec<T>,
    ) -> Vec<Option<T>> {
        let mut of_shard: BTreeMap<ShardId, Vec<AccountId>> = BTreeMap::new();
        for at in accounts {
            of_shard.entry(at.shard).or_default().push(at.account);
        }
        let parts =
            of_shard.iter().flat_map(|(shard, all)| all.chunks(ACCOUNTS_MAX).map(|some| (*shard, some)));
        let responses =
            parts.map(async |(shard, some)| match self.query(shard, query(some.to_vec())).await {
                Ok(response) => some.iter().copied().zip(unpack(response)).collect(),
                Err(error) => {
                    tracing::warn!(%shard, %error, "cannot read account usage");
                    Vec::new()
                }
            });
        let known: BTreeMap<AccountId, T> = join_all(responses).await.into_iter().flatten().collect();
        accounts.iter().map(|at| known.get(&at.account).copied()).collect()
    }

    /// Returns the mailboxes and the usage of an account.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; as [`MailStore::read_barrier`].
    #[crate::boxed]
    pub async fn mailboxes(&self, at: AccountRef) -> Result<(Vec<MailboxInfo>, Usage), Error> {
        match self.query(at.shard, Query::Mailboxes(at.account)).await? {
            Response::Mailboxes(mailboxes, usage) => Ok((mailboxes, usage)),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Returns the IDs and names of an account's mailboxes, without the hidden ones.
    ///
    /// # Errors
    /// As [`MailStore::mailboxes`]; [`Error::Relocated`].
    #[crate::boxed]
    pub async fn mailbox_names(&self, at: AccountRef) -> Result<Vec<(MailboxId, MailboxName)>, Error> {
        match self.query(at.shard, Query::Names(at.account)).await? {
            Response::Names(names) => Ok(names),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Returns the keys of the collections that have a row in an account.
    pub(crate) async fn collection_keys(&self, at: AccountRef) -> Result<Vec<String>, Error> {
        match self.query(at.shard, Query::Collections(at.account)).await? {
            Response::Collections(keys) => Ok(keys),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Answers questions about an account, in order.
    ///
    /// # Errors
    /// As [`MailStore::mailboxes`].
    #[crate::boxed]
    pub async fn look_up(&self, at: AccountRef, lookups: Vec<Lookup>) -> Result<Vec<Option<String>>, Error> {
        match self.query(at.shard, Query::Lookups(at.account, lookups)).await? {
            Response::Lookups(answers) => Ok(answers),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Returns the sign-in history of an account.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::AwaitingData`].
    #[crate::boxed]
    pub async fn sign_ins(&self, at: AccountRef) -> Result<SignInHistory, Error> {
        self.locator().require_data(at.account).await?;
        match self.query(at.shard, Query::SignIns(at.account)).await? {
            Response::SignIns(history) => Ok(history),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Returns the senders whose mail the owner of an account has moved into or out of Junk.
    ///
    /// # Errors
    /// As [`MailStore::mailboxes`].
    #[crate::boxed]
    pub async fn decided_senders(&self, at: AccountRef) -> Result<Vec<KnownSender>, Error> {
        match self.query(at.shard, Query::DecidedSenders(at.account)).await? {
            Response::DecidedSenders(senders) => Ok(senders),
            _ => Err(Error::NoShard(at.shard)),
        }
    }

    /// Returns the queue counters of a shard.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::Queue`].
    #[crate::boxed]
    pub async fn queue_count(&self, shard: ShardId) -> Result<Counters, Error> {
        match self.query(shard, Query::QueueCount).await? {
            Response::QueueCount(counters) => Ok(counters),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Lists up to `limit` queue entries of a shard that match `filter`, starting after `after`.
    /// One call examines a bounded number of entries, so a page can be empty before the end.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::Queue`].
    #[crate::boxed]
    pub async fn queue_select(
        &self,
        shard: ShardId,
        filter: Filter,
        after: Option<EntryId>,
        limit: usize,
    ) -> Result<Selection, Error> {
        match self.query(shard, Query::QueueSelect { filter, after, limit }).await? {
            Response::QueueSelect(selection) => Ok(selection),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Returns a shard's part of one page of a sorted listing of the queue.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::Queue`].
    #[crate::boxed]
    pub async fn queue_list(
        &self,
        shard: ShardId,
        listing: estafette_queue::Listing,
    ) -> Result<estafette_queue::Listed, Error> {
        match self.query(shard, Query::QueueList(listing)).await? {
            Response::QueueList(listed) => Ok(listed),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Returns the transcript of the last unsuccessful attempt for each destination of an entry.
    ///
    /// # Errors
    /// [`Error::NoShard`] if no replica responds; [`Error::Queue`].
    #[crate::boxed]
    pub async fn queue_transcripts(&self, key: EntryKey) -> Result<Vec<Transcript>, Error> {
        match self.query(key.shard, Query::QueueTranscripts(key.id)).await? {
            Response::QueueTranscripts(transcripts) => Ok(transcripts),
            _ => Err(Error::NoShard(key.shard)),
        }
    }

    /// Queries the message log of a shard. Also returns whether the rows were known to be current.
    pub(crate) async fn query_log(
        &self,
        shard: ShardId,
        query: estafette_message_log::Query,
    ) -> Result<(estafette_message_log::Answer, bool), Error> {
        match self.query(shard, Query::MessageLog(query)).await? {
            Response::MessageLog(answer, is_current) => Ok((answer, is_current)),
            _ => Err(Error::NoShard(shard)),
        }
    }

    pub(crate) async fn query_quarantine(
        &self,
        shard: ShardId,
        query: quarantine::Query,
    ) -> Result<quarantine::Answer, Error> {
        match self.query(shard, Query::Quarantine(query)).await? {
            Response::Quarantine(answer) => Ok(answer),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Returns the totals of the journal reports in the queue of a shard.
    pub(crate) async fn query_backlogs(
        &self,
        shard: ShardId,
    ) -> Result<Vec<(DomainId, JournalBacklog)>, Error> {
        match self.query(shard, Query::JournalBacklogs).await? {
            Response::JournalBacklogs(all) => Ok(all),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Queries the support tickets of a shard.
    pub(crate) async fn query_tickets(
        &self,
        shard: ShardId,
        query: estafette_tickets::Query,
    ) -> Result<estafette_tickets::Answer, Error> {
        match self.query(shard, Query::Tickets(query)).await? {
            Response::Tickets(answer) => Ok(answer),
            _ => Err(Error::NoShard(shard)),
        }
    }

    /// Runs a query locally, or on the first replica that responds.
    async fn query(&self, shard: ShardId, query: Query) -> Result<Response, Error> {
        let request = Request { shard, query };
        if self.shards.is_local(shard) || !self.peers.is_joined() {
            return match self.respond(request.clone()).await {
                // Another replica can answer without transferring whole messages.
                Err(Error::FetchFailed) => {
                    self.query_other_replicas(&request).await.ok_or(Error::FetchFailed)
                }
                result => result,
            };
        }
        match self.query_other_replicas(&request).await {
            Some(response) => Ok(response),
            // No replica responded, so fall back to the incomplete local copy.
            None if self.shards.is_open(shard) => self.respond(request).await,
            None => Err(Error::NoShard(shard)),
        }
    }

    /// Returns the response of the first other replica that can answer.
    async fn query_other_replicas(&self, request: &Request) -> Option<Response> {
        self.peers.call_any(QUERY, self.peers.replicas_of(request.shard), request).await
    }

    /// Runs a query on the local rows.
    async fn respond(&self, request: Request) -> Result<Response, Error> {
        let Request { shard, query } = request;
        // Without a leader, the possibly stale local rows are used.
        let has_leader = self.shards.group(shard).is_ok_and(|group| group.status().leader.is_some());
        let is_current = has_leader && self.shards.read_barrier(shard).await.is_ok();
        if let Some(account) = query.current_account() {
            let at = self.read_barrier(AccountRef { shard, account }).await?;
            if at.shard != shard {
                return Err(Error::NoShard(shard));
            }
        }
        let view = self.store.view();
        let store = self.store.clone();
        let index = Arc::clone(&self.quarantines);
        let directory = self.directory().clone();
        let work = move || -> Result<Response, Error> {
            let at = |account| AccountRef { shard, account };
            Ok(match query {
                Query::Usage(accounts) => {
                    let usage = accounts.into_iter().map(|account| mailboxes::usage(&view, at(account)));
                    Response::Usage(usage.collect::<Result<_, _>>()?)
                }
                Query::JournalBacklogs => {
                    Response::JournalBacklogs(estafette_queue::journal_backlogs(&view, shard)?)
                }
                Query::CanWait(accounts) => {
                    let all = accounts.into_iter().map(|id| estafette_queue::can_wait(&view, shard, id));
                    Response::CanWait(all.collect::<Result<_, _>>()?)
                }
                Query::Activity(accounts) => {
                    let all = accounts.into_iter().map(|account| activity(&view, at(account)));
                    Response::Activity(all.collect::<Result<_, _>>()?)
                }
                Query::Mailboxes(account) => {
                    let listed = mailboxes::mailboxes(&view, at(account))?;
                    let usage = mailboxes::usage(&view, at(account))?;
                    Response::Mailboxes(listed.into_iter().map(mailbox_info).collect(), usage)
                }
                Query::Lookups(account, lookups) => {
                    let answer =
                        |lookup: &Lookup| lookup.run(&view, at(account), estafette_storage::now_ms());
                    Response::Lookups(lookups.iter().map(answer).collect::<Result<_, _>>()?)
                }
                Query::Names(account) => Response::Names(names(&view, at(account))?),
                Query::Collections(account) => Response::Collections(collections(&view, at(account))?),
                Query::MessageLog(query) => Response::MessageLog(query.run(&view, shard)?, is_current),
                Query::SignIns(account) => Response::SignIns(mailboxes::sign_ins(&view, at(account))?),
                Query::DecidedSenders(account) => {
                    let mut senders = estafette_mailbox::known_senders(&view, at(account))?;
                    senders.retain(|sender| sender.decision.is_some());
                    Response::DecidedSenders(senders)
                }
                Query::Quarantine(query) => {
                    Response::Quarantine(query.run(&store, &index, &directory, shard)?)
                }
                Query::Tickets(query) => Response::Tickets(query.run(&view, shard)?),
                Query::QueueList(listing) => Response::QueueList(listing.run(&view, shard)?),
                Query::QueueCount => Response::QueueCount(read::counters(&view, shard)?),
                Query::QueueSelect { filter, after, limit } => {
                    Response::QueueSelect(select(&view, shard, &filter, after, limit)?)
                }
                Query::QueueTranscripts(id) => {
                    Response::QueueTranscripts(read::transcripts(&view, shard, id)?)
                }
            })
        };
        // The task fails only by a panic, which has been logged.
        match estafette_raft::blocking(&self.store, work).await.unwrap_or(Err(Error::NoShard(shard)))? {
            Response::Quarantine(answer) => self.complete_quarantine(answer).await.map(Response::Quarantine),
            response => Ok(response),
        }
    }
}

fn names(
    rows: &impl estafette_storage::Read,
    at: AccountRef,
) -> Result<Vec<(MailboxId, MailboxName)>, Error> {
    crate::session::require_present(rows, at)?;
    let visible = mailboxes::names(rows, at)?.into_iter().filter(|(name, _)| !name.is_hidden());
    Ok(visible.filter_map(|(name, row)| Some((row.mailbox?, name))).collect())
}

fn collections(rows: &estafette_storage::View, at: AccountRef) -> Result<Vec<String>, Error> {
    crate::session::require_present(rows, at)?;
    let Some(view) = AccountView::new(rows.clone(), at)? else { return Ok(Vec::new()) };
    Ok(view.collections()?.into_iter().map(|(key, _)| key).collect())
}

fn activity(rows: &impl estafette_storage::Read, at: AccountRef) -> Result<AccountActivity, Error> {
    let Some(row) = mailboxes::account(rows, at)? else { return Ok(AccountActivity::default()) };
    Ok(AccountActivity {
        bytes: row.bytes,
        messages: row.messages,
        last_sign_in_ms: mailboxes::last_sign_in(rows, at)?,
        last_received_ms: mailboxes::last_received(rows, at, &row)?,
    })
}

/// Serves the query of another node.
pub(crate) async fn serve(mail: Arc<MailStore>, _: NodeId, request: Request) -> Option<Response> {
    if !mail.shards.is_local(request.shard) {
        return None;
    }
    match mail.respond(request).await {
        // The account or the replica has just moved.
        Err(Error::NoShard(_)) => None,
        result => result.inspect_err(|error| tracing::warn!(%error, "remote query failed")).ok(),
    }
}

/// Serves [`RECENT_USAGE`]. It reads one row, which needs no blocking thread.
pub(crate) async fn serve_recent_usage(
    mail: Arc<MailStore>,
    _: NodeId,
    (shard, account): (ShardId, AccountId),
) -> Option<Usage> {
    let read = || mailboxes::usage(&mail.store, AccountRef { shard, account }).ok();
    mail.shards.is_local(shard).then(read).flatten()
}

fn mailbox_info(listed: Listed) -> MailboxInfo {
    let row = listed.mailbox.map(|(_, row)| row);
    MailboxInfo {
        name: listed.name.as_str().to_owned(),
        special_use: listed.special_use.map(|special_use| special_use.attribute().to_string()),
        subscribed: listed.subscribed,
        selectable: row.is_some(),
        messages: row.as_ref().map_or(0, |row| row.exists.into()),
        unseen: row.as_ref().map_or(0, |row| row.unseen.into()),
        bytes: row.as_ref().map_or(0, |row| row.bytes),
        uid_validity: row.as_ref().map(|row| row.uid_validity.0.get()),
        uid_next: row.as_ref().map(|row| row.uid_next.value()),
        highest_modseq: row.as_ref().map(|row| row.highest_modseq.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_record::{decode, encode};

    #[test]
    fn queries_round_trip() {
        let request = Request { shard: ShardId(7), query: Query::Usage(vec![AccountId(1), AccountId(900)]) };
        let bytes = encode(&request);
        assert_eq!(bytes, [0x82, 7, 0x82, 0, 0x82, 1, 0x19, 3, 0x84]);
        let read: Request = decode(&bytes).unwrap();
        assert!(matches!(read.query, Query::Usage(accounts) if accounts == [AccountId(1), AccountId(900)]));
        let empty = encode(&Some(Response::Usage(Vec::new())));
        assert!(matches!(decode(&empty), Ok(Some(Response::Usage(all))) if all.is_empty()));
    }
}

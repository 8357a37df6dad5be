//! The keys of the log's rows. Numbers are big-endian, and are on disk: never change or reuse one.
//!
//! | key after the shard | value |
//! | --- | --- |
//! | `1 ‖ day ‖ 0 ‖ queue ID ‖ slot` | a record |
//! | `1 ‖ day ‖ scope ‖ slice of time`, or that `‖ entry` | index entries; see [`crate::index`] |
//! | `2 ‖ day ‖ domain ‖ account ‖ address` | counters |
//! | `3 ‖ account` | the account's domain; marks an account that has rows |
//! | `4 ‖ day ‖ 0 ‖ domain` | the bytes that the domain stores in this shard |
//! | `4 ‖ day ‖ 1 ‖ domain ‖ account` | the bytes that the account stores |

use crate::{Body, DAY_MS, Party, Position, QueueId, Record};
use estafette_record::{Decode, Encode};
use estafette_storage::{Key, prefix_range};
use estafette_types::{AccountId, DomainId, ShardId};
use std::ops::Range;

/// The byte after the shard.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Section {
    Log = 1,
    Counters = 2,
    Accounts = 3,
    Storage = 4,
}

/// The length of shard and section.
const HEAD: usize = 5;
/// Stands for an absent domain or account in the key of a counter.
const NOBODY: u64 = u64::MAX;

/// An index of the log, in which messages are ordered by their time of arrival.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Scope {
    /// All messages.
    #[n(0)] All,
    /// The messages from and to a domain.
    #[n(1)] Domain(#[n(0)] DomainId),
    /// The messages from and to an account.
    #[n(2)] Account(#[n(0)] AccountId),
    /// The messages whose Message-ID has this hash.
    #[n(3)] MessageId(#[n(0)] u64),
}

impl Scope {
    /// The index of a Message-ID, with or without its angle brackets.
    pub fn of_message_id(message_id: &str) -> Scope {
        Scope::MessageId(crate::hash(bare(message_id).as_bytes()))
    }
}

pub(crate) fn bare(message_id: &str) -> &str {
    message_id.trim_matches(['<', '>', ' '])
}

/// Returns the number of the day that contains a time.
pub fn day_of(time_ms: u64) -> u32 {
    u32::try_from(time_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Returns the key range of all rows of a shard in [`crate::FAMILY`].
pub fn shard_range(shard: ShardId) -> Range<Vec<u8>> {
    prefix_range(&shard.0.to_be_bytes())
}

pub(crate) fn section(shard: ShardId, section: Section) -> Key {
    Key::new().u32(shard.0).u8(section as u8)
}

pub(crate) fn day_in(key: &[u8]) -> Option<u32> {
    key.get(HEAD..)?.first_chunk().copied().map(u32::from_be_bytes)
}

pub(crate) fn records_of_day(shard: ShardId, day: u32) -> Key {
    section(shard, Section::Log).u32(day).u8(0)
}

pub(crate) fn records(shard: ShardId, day: u32, id: QueueId) -> Key {
    records_of_day(shard, day).bytes(&id.0)
}

pub(crate) fn index(shard: ShardId, day: u32, scope: Scope) -> Key {
    let start = section(shard, Section::Log).u32(day);
    match scope {
        Scope::All => start.u8(1),
        Scope::Domain(domain) => start.u8(2).u64(domain.0),
        Scope::Account(account) => start.u8(3).u64(account.0),
        Scope::MessageId(hash) => start.u8(4).u64(hash),
    }
}

/// The submitter and the owners of the recipients of a record.
pub(crate) fn parties(record: &Record) -> Vec<Party> {
    let Body::Arrival(message, recipients) = &record.body else { return Vec::new() };
    let submitter = message.submitter.as_ref().map(|submitter| submitter.party);
    let mut parties: Vec<Party> = recipients.iter().map(|one| one.owner).chain(submitter).collect();
    parties.sort_unstable_by_key(|party| (party.domain, party.account));
    parties.dedup();
    parties
}

/// The index entries of a record.
pub(crate) fn index_entries(record: &Record) -> Vec<(Scope, Position)> {
    let Body::Arrival(message, _) = &record.body else { return Vec::new() };
    let mut scopes = Vec::with_capacity(4);
    scopes.push(Scope::All);
    scopes.extend(message.signer.map(Scope::Domain));
    for party in parties(record) {
        scopes.extend(party.domain.map(Scope::Domain).into_iter().chain(party.account.map(Scope::Account)));
    }
    if !message.message_id.is_empty() {
        scopes.push(Scope::of_message_id(&message.message_id));
    }
    scopes.sort_unstable();
    scopes.dedup();
    let at = Position { time_ms: record.arrival_ms, id: record.id };
    scopes.into_iter().map(|scope| (scope, at)).collect()
}

pub(crate) fn counters_of_day(shard: ShardId, day: u32) -> Key {
    section(shard, Section::Counters).u32(day)
}

pub(crate) fn counters_of(shard: ShardId, day: u32, party: Party) -> Key {
    let domain = party.domain.map(|id| id.0);
    let account = party.account.map(|id| id.0);
    counters_of_day(shard, day).u64(domain.unwrap_or(NOBODY)).u64(account.unwrap_or(NOBODY))
}

/// Returns the owner and the address in the key of a counter.
pub(crate) fn counter_in(key: &[u8]) -> Option<(Party, &str)> {
    let (domain, rest) = key.get(HEAD + size_of::<u32>()..)?.split_first_chunk()?;
    let (account, address) = rest.split_first_chunk()?;
    let id = |bytes: &[u8; 8]| Some(u64::from_be_bytes(*bytes)).filter(|id| *id != NOBODY);
    let owner = Party { domain: id(domain).map(DomainId), account: id(account).map(AccountId) };
    Some((owner, std::str::from_utf8(address).ok()?))
}

pub(crate) fn account(shard: ShardId, account: AccountId) -> Vec<u8> {
    section(shard, Section::Accounts).u64(account.0).build()
}

/// The prefix of a day's storage rows, either those of accounts or those of domains.
pub(crate) fn storage_of_day(shard: ShardId, day: u32, of_accounts: bool) -> Key {
    section(shard, Section::Storage).u32(day).u8(of_accounts.into())
}

pub(crate) fn storage(shard: ShardId, day: u32, party: Party) -> Key {
    let start = storage_of_day(shard, day, party.account.is_some());
    let of_domain = start.u64(party.domain.map_or(NOBODY, |id| id.0));
    party.account.into_iter().fold(of_domain, |key, account| key.u64(account.0))
}

/// Returns the owner in the key of a storage row.
pub(crate) fn storage_in(key: &[u8]) -> Option<Party> {
    let (domain, rest) = key.get(HEAD + size_of::<u32>() + 1..)?.split_first_chunk()?;
    let domain = Some(u64::from_be_bytes(*domain)).filter(|domain| *domain != NOBODY).map(DomainId);
    Some(Party { domain, account: rest.first_chunk().map(|id| AccountId(u64::from_be_bytes(*id))) })
}

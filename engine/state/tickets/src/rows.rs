//! The keys of tickets and their indexes, and the queries on them.
//!
//! A key is `t`, the shard, a kind and a suffix. Numbers are big-endian.

use crate::{Error, LISTED_MAX, Summary, SupportSettings, Ticket, decode};
use estafette_record::{Decode, Encode, Record};
use estafette_storage::{Direction, Family, Read};
use estafette_types::{AccountId, DomainId, ShardId};
use std::ops::Range;

/// The column family of all rows, which the directory shares under another prefix.
pub const FAMILY: Family = Family::Directory;

pub(crate) const LAST_NUMBER: u8 = 1;
pub(crate) const SETTINGS: u8 = 2;
pub(crate) const TICKET: u8 = 3;
const BY_ACCOUNT: u8 = 4;
const BY_DOMAIN: u8 = 5;
const ESCALATED: u8 = 6;

/// The tickets of one list.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Scope {
    /// Those that an account opened.
    #[n(0)] Account(#[n(0)] AccountId),
    /// Those of a domain's accounts.
    #[n(1)] Domain(#[n(0)] DomainId),
    /// Those that were passed to the provider.
    #[n(2)] Provider,
}

impl Scope {
    fn prefix(self, shard: ShardId) -> Vec<u8> {
        match self {
            Scope::Account(account) => key(shard, BY_ACCOUNT, &account.0.to_be_bytes()),
            Scope::Domain(domain) => key(shard, BY_DOMAIN, &domain.0.to_be_bytes()),
            Scope::Provider => key(shard, ESCALATED, &[]),
        }
    }
}

pub(crate) fn key(shard: ShardId, kind: u8, suffix: &[u8]) -> Vec<u8> {
    [b"t", &shard.0.to_be_bytes()[..], &[kind], suffix].concat()
}

/// The keys of all rows of a shard in [`FAMILY`].
pub fn shard_range(shard: ShardId) -> Range<Vec<u8>> {
    key(shard, 0, &[])..key(shard, u8::MAX, &[])
}

/// The keys of a ticket's summaries.
pub(crate) fn index_keys(shard: ShardId, summary: &Summary) -> impl Iterator<Item = Vec<u8>> + use<> {
    let scopes = [Scope::Account(summary.account), Scope::Domain(summary.domain)];
    let suffix = suffix((summary.is_open, summary.number));
    let scopes = scopes.into_iter().chain(summary.is_escalated.then_some(Scope::Provider));
    scopes.map(move |scope| [scope.prefix(shard), suffix.clone()].concat())
}

pub(crate) fn row<T: Record>(rows: &dyn Read, key: &[u8]) -> Result<Option<T>, Error> {
    rows.read(FAMILY, key)?.map(|value| decode(&value)).transpose()
}

/// Lists the open tickets and then the closed ones, each from the newest.
pub(crate) fn list(
    rows: &dyn Read,
    shard: ShardId,
    scope: Scope,
    limit: usize,
) -> Result<Vec<Summary>, Error> {
    Page { scope, descending: true, after: None, limit }.read(rows, shard)
}

/// The place of a ticket in an index: whether it is open, and its number.
pub type Position = (bool, u64);

/// Selects a page of an index.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Page {
    /// The index.
    #[n(0)] pub scope: Scope,
    /// Whether the open tickets come first and then the closed ones, each from the newest.
    #[n(1)] pub descending: bool,
    /// The last ticket of the previous page.
    #[n(2)] pub after: Option<Position>,
    /// The maximum number of tickets, up to [`LISTED_MAX`].
    #[n(3)] pub limit: usize,
}

impl Page {
    fn read(self, rows: &dyn Read, shard: ShardId) -> Result<Vec<Summary>, Error> {
        let prefix = self.scope.prefix(shard);
        let mut range = prefix.clone()..[&prefix[..], &[u8::MAX]].concat();
        match self.after.map(|after| [prefix, suffix(after)].concat()) {
            Some(cursor) if self.descending => range.end = cursor,
            Some(cursor) => range.start = [cursor, vec![0]].concat(),
            None => {}
        }
        let direction = if self.descending { Direction::Backward } else { Direction::Forward };
        let found = rows.scan(FAMILY, range, direction)?.take(self.limit.min(LISTED_MAX));
        found.map(|row| decode(&row?.value)).collect()
    }
}

fn suffix((is_open, number): Position) -> Vec<u8> {
    [&[u8::from(is_open)][..], &number.to_be_bytes()].concat()
}

/// A request for rows.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub enum Query {
    /// At most [`LISTED_MAX`] summaries.
    #[n(0)] List(#[n(0)] Scope),
    /// One ticket by its number.
    #[n(1)] Ticket(#[n(0)] u64),
    /// The provider's settings.
    #[n(2)] Settings,
    /// At most [`LISTED_MAX`] accounts that have tickets, in ascending order from this one.
    #[n(3)] Accounts(#[n(0)] AccountId),
    /// A page of summaries, as [`Answer::List`].
    #[n(4)] Page(#[n(0)] Page),
}

/// The result of the [`Query`] of the same name.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Answer {
    /// The summaries, in the order of their index.
    #[n(0)] List(#[n(0)] Vec<Summary>),
    /// `None` if no ticket has the number.
    #[n(1)] Ticket(#[n(0)] Option<Ticket>),
    /// The provider's settings.
    #[n(2)] Settings(#[n(0)] SupportSettings),
    /// The accounts.
    #[n(3)] Accounts(#[n(0)] Vec<AccountId>),
}

impl Query {
    /// Answers the query from the rows of a shard.
    ///
    /// # Errors
    /// If the store fails or a row is damaged.
    pub fn run(&self, rows: &dyn Read, shard: ShardId) -> Result<Answer, Error> {
        Ok(match self {
            Query::List(scope) => Answer::List(list(rows, shard, *scope, LISTED_MAX)?),
            Query::Page(page) => Answer::List(page.read(rows, shard)?),
            Query::Ticket(number) => Answer::Ticket(row(rows, &key(shard, TICKET, &number.to_be_bytes()))?),
            Query::Settings => Answer::Settings(row(rows, &key(shard, SETTINGS, &[]))?.unwrap_or_default()),
            Query::Accounts(first) => {
                let range = Scope::Account(*first).prefix(shard)..key(shard, BY_ACCOUNT + 1, &[]);
                let mut accounts = Vec::new();
                for row in rows.scan(FAMILY, range, Direction::Forward)?.take(LISTED_MAX) {
                    accounts.push(decode::<Summary>(&row?.value)?.account);
                }
                accounts.dedup();
                Answer::Accounts(accounts)
            }
        })
    }
}

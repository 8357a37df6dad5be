//! Queries on the rows of one shard.
//!
//! A search has two steps. Each shard finds the [`Position`]s of its first matches, and
//! [`Hits::merge`] combines them. Then all shards are asked for their records of these messages.

use crate::key::{self, Section};
use crate::{
    Command, Counters, CountersQuery, Error, FAMILY, Filter, QueueId, Record, Scope, Settings, Total, Trace,
    Viewer, counters, day_of, index,
};
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Read};
use estafette_types::{AccountId, ShardId};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

/// The number of messages that a search examines in one shard before it returns a cursor.
const EXAMINED_MAX: usize = 4000;
/// The least share of that number for each scope of a search.
const EXAMINED_MIN: usize = 20;

/// The place of a message in the order of arrival. It serves as the cursor of a search.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Position {
    /// The time of arrival, in ms since 1970.
    #[n(0)] pub time_ms: u64,
    /// The message.
    #[n(1)] pub id: QueueId,
}

impl Position {
    /// The position after all earlier messages, and before those that arrived at `time_ms`.
    pub fn at(time_ms: u64) -> Position {
        Position { time_ms, id: QueueId([0; 16]) }
    }

    /// Parses the displayed form.
    pub fn parse(text: &str) -> Option<Position> {
        let (time_ms, id) = text.split_once('-')?;
        Some(Position { time_ms: time_ms.parse().ok()?, id: QueueId::parse(id)? })
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.time_ms, self.id)
    }
}

/// A search for messages, in the order of their arrival.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct Search {
    /// The indexes to walk. They must hold only messages that the viewer may see, because a cursor
    /// can name any message in them.
    #[n(0)] pub scopes: Vec<Scope>,
    /// Who asks.
    #[n(1)] pub viewer: Viewer,
    /// The conditions.
    #[n(2)] pub filter: Filter,
    /// Only messages before this position.
    #[n(3)] pub before: Position,
    /// If set, only messages after this position, oldest first. Otherwise the newest are first.
    #[n(4)] pub after: Option<Position>,
    /// Only messages from this time on, in ms since 1970.
    #[n(5)] pub since_ms: u64,
    /// The number of messages that are wanted.
    #[n(6)] pub limit: usize,
}

/// The matches of a search.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Hits {
    /// The matches, in order.
    #[n(0)] pub positions: Vec<Position>,
    /// The last position that was examined, if there may be more matches beyond it.
    #[n(1)] pub next: Option<Position>,
}

impl Hits {
    /// Combines the matches of several indexes or shards, as far as all of them were examined.
    pub fn merge(all: Vec<Hits>, limit: usize, oldest_first: bool) -> Hits {
        let compare =
            |one: &Position, other: &Position| if oldest_first { one.cmp(other) } else { other.cmp(one) };
        let next = all.iter().filter_map(|hits| hits.next).min_by(compare);
        let mut positions: Vec<Position> = all.into_iter().flat_map(|hits| hits.positions).collect();
        positions.retain(|position| next.is_none_or(|next| compare(position, &next) != Ordering::Greater));
        positions.sort_unstable_by(compare);
        positions.dedup();
        if positions.len() <= limit {
            return Hits { positions, next };
        }
        positions.truncate(limit);
        Hits { next: positions.last().copied(), positions }
    }
}

/// A question to one shard.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub enum Query {
    /// Returns [`Answer::Hits`].
    #[n(0)] Search(#[n(0)] Box<Search>),
    /// Returns the [`Answer::Records`] of these messages.
    #[n(1)] Records(#[n(0)] Vec<Position>),
    /// Returns the [`Answer::Records`] of a message whose time of arrival is unknown.
    #[n(2)] Message(#[n(0)] QueueId),
    /// Returns [`Answer::Counters`].
    #[n(3)] Counters(#[n(0)] CountersQuery),
    /// Returns [`Answer::Storage`].
    #[n(4)] Storage(#[n(0)] CountersQuery),
}

/// The response to a [`Query`].
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub enum Answer {
    /// The matches of a search.
    #[n(0)] Hits(#[n(0)] Hits),
    /// Records, in no particular order.
    #[n(1)] Records(#[n(0)] Vec<Record>),
    /// Sums of counters.
    #[n(2)] Counters(#[n(0)] BTreeMap<Total, Counters>),
    /// Sums of stored bytes.
    #[n(3)] Storage(#[n(0)] BTreeMap<Total, u64>),
}

impl Query {
    /// Answers the query from the rows of a shard. Blocks.
    ///
    /// # Errors
    /// Fails if a row cannot be read or decoded.
    pub fn run(&self, rows: &dyn Read, shard: ShardId) -> Result<Answer, Error> {
        let mut found = Vec::new();
        match self {
            Query::Search(search) => {
                let days = days(rows, shard, Section::Log)?;
                let all = search.scopes.iter().map(|scope| walk(rows, shard, &days, *scope, search));
                let all = all.collect::<Result<_, _>>()?;
                return Ok(Answer::Hits(Hits::merge(all, search.limit, search.after.is_some())));
            }
            Query::Counters(query) => return counters::sum(rows, shard, query).map(Answer::Counters),
            Query::Storage(query) => return crate::storage::sum(rows, shard, query).map(Answer::Storage),
            Query::Records(positions) => {
                for at in positions {
                    found.extend(records_near(rows, shard, *at)?);
                }
            }
            Query::Message(id) => found = records(rows, shard, days(rows, shard, Section::Log)?, *id)?,
        }
        Ok(Answer::Records(found.into_iter().map(|(_, record)| record).collect()))
    }
}

/// Walks one index until it has one match more than the limit, which shows that a page follows.
fn walk(rows: &dyn Read, shard: ShardId, days: &[u32], scope: Scope, search: &Search) -> Result<Hits, Error> {
    let mut budget = (EXAMINED_MAX / search.scopes.len().max(1)).max(EXAMINED_MIN);
    let first = Position::at(search.since_ms).max(search.after.unwrap_or(Position::at(0)));
    if first >= search.before {
        return Ok(Hits::default());
    }
    let wanted = day_of(first.time_ms)..=day_of(search.before.time_ms);
    let mut days: Vec<u32> = days.iter().copied().filter(|day| wanted.contains(day)).collect();
    let direction = if search.after.is_some() { Direction::Forward } else { Direction::Backward };
    if direction == Direction::Backward {
        days.reverse();
    }
    let mut positions = Vec::new();
    for day in days {
        for at in index::scan(rows, shard, (day, scope), first.time_ms..=search.before.time_ms, direction)? {
            let at = at?;
            if search.after == Some(at) || !(first..search.before).contains(&at) {
                continue;
            }
            let records = records_near(rows, shard, at)?.into_iter().map(|(_, record)| record).collect();
            if Trace::assemble(records, &search.viewer).is_some_and(|trace| search.filter.matches(&trace)) {
                positions.push(at);
            }
            budget -= 1;
            if budget == 0 || positions.len() > search.limit {
                return Ok(Hits { positions, next: Some(at) });
            }
        }
    }
    Ok(Hits { positions, next: None })
}

/// Lists the days for which a section has rows, oldest first.
pub(crate) fn days(rows: &dyn Read, shard: ShardId, section: Section) -> Result<Vec<u32>, Error> {
    let mut days = Vec::new();
    let mut from = Some(0);
    while let Some(day) = from.map(|from| first_day(rows, shard, section, from)).transpose()?.flatten() {
        days.push(day);
        from = day.checked_add(1);
    }
    Ok(days)
}

fn first_day(rows: &dyn Read, shard: ShardId, section: Section, from: u32) -> Result<Option<u32>, Error> {
    let start = key::section(shard, section);
    let range = start.clone().u32(from).build()..start.range().end;
    let first = rows.scan(FAMILY, range, Direction::Forward)?.next_with(|key, _| key::day_in(key));
    Ok(first.transpose()?.flatten())
}

/// Reads the records of a message with their keys. The clocks that filed them may differ, so the
/// days before and after its arrival are read too.
pub(crate) fn records_near(
    rows: &dyn Read,
    shard: ShardId,
    at: Position,
) -> Result<Vec<(Vec<u8>, Record)>, Error> {
    let day = day_of(at.time_ms);
    records(rows, shard, day.saturating_sub(1)..=day.saturating_add(1), at.id)
}

fn records(
    rows: &dyn Read,
    shard: ShardId,
    days: impl IntoIterator<Item = u32>,
    id: QueueId,
) -> Result<Vec<(Vec<u8>, Record)>, Error> {
    let mut found = Vec::new();
    for day in days {
        for row in rows.scan(FAMILY, key::records(shard, day, id).range(), Direction::Forward)? {
            let row = row?;
            let record = Record::decode(&row.value).map_err(|_| Error::Damaged(row.key.to_vec()))?;
            found.push((row.key.to_vec(), record));
        }
    }
    Ok(found)
}

/// Lists the accounts that have rows in a shard, wherever their mailboxes are. Blocks.
///
/// # Errors
/// Fails if the store cannot be read.
pub fn accounts(rows: &dyn Read, shard: ShardId) -> Result<Vec<AccountId>, Error> {
    let mut scan = rows.scan(FAMILY, key::section(shard, Section::Accounts).range(), Direction::Forward)?;
    let mut accounts = Vec::new();
    while let Some(id) = scan.next_with(|key, _| key.last_chunk().copied().map(u64::from_be_bytes)) {
        accounts.extend(id?.map(AccountId));
    }
    Ok(accounts)
}

/// Returns the command that deletes the oldest day of a shard, if that day has expired. Blocks.
///
/// # Errors
/// Fails if the store cannot be read.
pub fn due_expiry(
    rows: &dyn Read,
    shard: ShardId,
    settings: &Settings,
    now_ms: u64,
) -> Result<Option<Command>, Error> {
    let expired = |section, kept_from: u32| -> Result<Option<u32>, Error> {
        Ok(first_day(rows, shard, section, 0)?.filter(|day| *day < kept_from).map(|day| day + 1))
    };
    let records = expired(Section::Log, day_of(settings.oldest_ms(now_ms)))?.map(Command::ExpireRecords);
    let oldest = settings.oldest_counters_day(now_ms);
    let counters = expired(Section::Counters, oldest)?.or(expired(Section::Storage, oldest)?);
    Ok(records.or(counters.map(Command::ExpireCounters)))
}

//! The storage of each account and domain, by day.
//!
//! The figure of a day is its last sample. A sample writes only the rows that differ from the
//! previous one of that day, and an account that has left the shard loses its row. A domain has a
//! row of its own, so that its history is read without visiting its accounts.

use crate::key::{self, Section};
use crate::{Command, CountersQuery, Error, FAMILY, Grouping, Party, Total, read};
use estafette_storage::{Direction, Key, Read};
use estafette_types::ShardId;
use std::collections::BTreeMap;

/// The most rows that one [`Command::Storage`] writes.
const ROWS_MAX: usize = 2000;

fn rows_under(rows: &dyn Read, prefix: Key) -> Result<Vec<(Party, u64)>, Error> {
    let mut found = Vec::new();
    for row in rows.scan(FAMILY, prefix.range(), Direction::Forward)? {
        let row = row?;
        let parts = key::storage_in(&row.key).zip(crate::decode::<u64>(&row.value));
        found.push(parts.ok_or_else(|| Error::Damaged(row.key.to_vec()))?);
    }
    Ok(found)
}

/// Returns the commands that make `usage`, the bytes of every account in the shard, the figures of
/// `day`. Blocks.
///
/// # Errors
/// Fails if a row cannot be read or decoded.
pub fn storage_sample(
    rows: &dyn Read,
    shard: ShardId,
    day: u32,
    usage: &[(Party, u64)],
) -> Result<Vec<Command>, Error> {
    // The stored and the present bytes of each party.
    let mut figures = BTreeMap::<_, (u64, u64)>::new();
    for (party, bytes) in rows_under(rows, key::section(shard, Section::Storage).u32(day))? {
        figures.entry((party.domain, party.account)).or_default().0 = bytes;
    }
    for (party, bytes) in usage {
        figures.entry((party.domain, party.account)).or_default().1 += bytes;
        figures.entry((party.domain, None)).or_default().1 += bytes;
    }
    let changed: Vec<(Party, u64)> = figures
        .into_iter()
        .filter(|(_, (stored, present))| stored != present)
        .map(|((domain, account), (_, present))| (Party { domain, account }, present))
        .collect();
    Ok(changed.chunks(ROWS_MAX).map(|some| Command::Storage(day, some.to_vec())).collect())
}

/// Sums the bytes of the selected days. [`Grouping::Address`] yields [`Total::Account`], and the
/// query's address is ignored.
pub(crate) fn sum(
    rows: &dyn Read,
    shard: ShardId,
    query: &CountersQuery,
) -> Result<BTreeMap<Total, u64>, Error> {
    let mut sums = BTreeMap::<Total, u64>::new();
    // The row of a domain includes all of its accounts.
    let of_accounts = query.grouping == Grouping::Address || !query.except.is_empty();
    let days = read::days(rows, shard, Section::Storage)?.into_iter().filter(|day| query.days.contains(day));
    for (day, party) in days.flat_map(|day| query.parties.iter().map(move |party| (day, party))) {
        let of_day = key::storage_of_day(shard, day, of_accounts);
        let prefix = match (party.domain, party.account) {
            (None, None) => of_day,
            (Some(domain), None) => of_day.u64(domain.0),
            (_, Some(_)) => key::storage(shard, day, *party),
        };
        for (owner, bytes) in rows_under(rows, prefix)?.into_iter().filter(|(owner, _)| !query.omits(*owner))
        {
            let sum = sums.entry(Total::of_storage(query.grouping, day, owner)).or_default();
            *sum = sum.saturating_add(bytes);
        }
    }
    Ok(sums)
}

impl Total {
    /// The sum to which the storage of `owner` on `day` belongs.
    pub fn of_storage(grouping: Grouping, day: u32, owner: Party) -> Total {
        match (grouping, owner.account) {
            (Grouping::Day, _) => Total::Day(day),
            (Grouping::Address, Some(account)) => Total::Account(account),
            _ => Total::Domain(owner.domain),
        }
    }
}

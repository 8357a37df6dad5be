//! Redates the histories of a shard whose time has been set back (decision 149).
//!
//! Records expire from the front of their queue, so one from the future would keep all later ones.

use super::{Entry, Head, Queue, Record, VersionRow, encode};
use crate::email::Deleted;
use crate::error::Error;
use crate::key::{AccountRef, Kind};
use crate::pages::Pages;
use crate::read;
use crate::rows::AccountState;
use estafette_storage::{Direction, Family, Read, Transaction};
use estafette_types::ShardId;

/// The number of records after which a call takes no further account.
const RECORDS_MAX: u64 = 50_000;
/// Writes go on between the calls of one repair, so records of this age can hide some from the future.
const REPAIR_TIME_MAX_MS: u64 = 60 * 60 * 1000;

/// Gives the time `time_ms` to the records of the histories that have a later one. Returns whether it
/// has stopped at a limit, and must be called again.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn rewind(shard: ShardId, time_ms: u64, tx: &mut Transaction) -> Result<bool, Error> {
    let mut after = None;
    let mut records = 0_u64;
    while let Some(found) = read::next_account(&*tx, shard, after)? {
        if records >= RECORDS_MAX {
            return Ok(true);
        }
        after = Some(found.at.account);
        if found.state == AccountState::Live {
            records = records.saturating_add(rewind_account(found.at, time_ms, tx)?);
        }
    }
    Ok(false)
}

/// Returns the number of records that were redated.
fn rewind_account(at: AccountRef, time_ms: u64, tx: &mut Transaction) -> Result<u64, Error> {
    let before = Head::read(&*tx, at)?;
    let mut records = 0_u64;
    for queue in Queue::ALL.into_iter().filter(|queue| before.extent(*queue).records > 0) {
        let mut later = Vec::new();
        let range = queue.range(at, before.extent(queue).first, u64::MAX);
        for row in tx.scan(Family::Row, range, Direction::Backward)? {
            let (sequence, entry) = Entry::of(&row?)?;
            if entry.time_ms > time_ms {
                later.push((sequence, entry));
            } else if entry.time_ms.saturating_add(REPAIR_TIME_MAX_MS) < time_ms {
                break;
            }
        }
        for (sequence, Entry { mut record, .. }) in later {
            records = records.saturating_add(record.place().1);
            redate(at, sequence, &mut record, time_ms, tx)?;
            tx.put(Family::Row, queue.key(at, sequence), encode(&Entry { time_ms, record }));
        }
    }
    let mut head = before;
    head.floor_ms = head.floor_ms.min(time_ms);
    head.evicted_ms = head.evicted_ms.min(time_ms);
    if records > 0 || head != before {
        head.next = head.next.saturating_add(1);
        tx.put(Family::Row, at.history().key(Kind::History, &[]), encode(&head));
    }
    Ok(records)
}

/// Redates a record, and the rows that it names.
fn redate(
    at: AccountRef,
    sequence: u64,
    record: &mut Record,
    time_ms: u64,
    tx: &mut Transaction,
) -> Result<(), Error> {
    match record {
        Record::Deleted(emails) => {
            let mut deleted = Pages::<Deleted>::new(at.history());
            for email in emails.iter().flatten() {
                if let Some(Deleted::Kept(mut kept)) = deleted.get(&*tx, email.0)?.copied() {
                    kept.deleted_ms = time_ms;
                    deleted.set(tx, email.0, Some(Deleted::Kept(kept)))?;
                }
            }
            deleted.write(tx);
        }
        Record::Versions(versions) => {
            for (sequence, version) in (sequence..=u64::MAX).zip(versions.iter()) {
                let key = version.key(at, sequence);
                if let Some(row) = read::row(&*tx, Kind::Version, &key, VersionRow::decode)? {
                    tx.put(Family::Row, key, VersionRow { until_ms: time_ms, ..row }.encode());
                }
            }
        }
        Record::Name { created_ms, .. } => *created_ms = time_ms.min(*created_ms),
        Record::Document(_) => {}
    }
    Ok(())
}

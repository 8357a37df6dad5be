//! Finds the rows of erased domains and addresses that no account owns, such as the records of
//! rejections and of mail to aliases. [`Command::Forget`] removes the rows that an account owns.

use crate::key::{self, Section};
use crate::{Body, Command, Error, FAMILY, Party, Position, Record, read};
use estafette_storage::{Direction, Read};
use estafette_types::{DomainId, ShardId};
use std::collections::BTreeSet;

/// The most messages or counters in one command.
const ERASED_MAX: usize = 200;

/// Selects rows for an erasure.
pub struct Erased<'a> {
    /// The erased domains.
    pub domains: &'a BTreeSet<DomainId>,
    /// Returns whether an address is erased.
    pub has_address: &'a dyn Fn(&str) -> bool,
}

impl Erased<'_> {
    fn covers(&self, party: Party, address: &str) -> bool {
        party.account.is_none()
            && (party.domain.is_some_and(|id| self.domains.contains(&id)) || (self.has_address)(address))
    }

    /// Returns the next command for a shard, or `None` at the end. `cursor` is empty at first. This
    /// reads the whole log, and blocks.
    ///
    /// # Errors
    /// Fails if a row cannot be read or decoded.
    pub fn next_command(
        &self,
        rows: &dyn Read,
        shard: ShardId,
        cursor: &mut Vec<u8>,
    ) -> Result<Option<Command>, Error> {
        let mut recipients = Vec::new();
        let mut counters = Vec::new();
        let of_counters = key::section(shard, Section::Counters).range();
        let days = read::days(rows, shard, Section::Log)?.into_iter();
        for range in days.map(|day| key::records_of_day(shard, day).range()).chain([of_counters.clone()]) {
            if *cursor >= range.end {
                continue;
            }
            for row in rows.scan(FAMILY, range.start.max(cursor.clone())..range.end, Direction::Forward)? {
                let row = row?;
                if recipients.len() + counters.len() >= ERASED_MAX {
                    *cursor = row.key.to_vec();
                    return Ok(Some(Command::Erase(recipients, counters)));
                }
                if !row.key.starts_with(&of_counters.start) {
                    recipients.extend(self.recipients_in(Record::decode(&row.value)?));
                } else if let Some((day, (party, address))) =
                    key::day_in(&row.key).zip(key::counter_in(&row.key))
                    && self.covers(party, address)
                {
                    counters.push((day, party, address.to_owned()));
                }
            }
        }
        *cursor = of_counters.end;
        Ok((recipients.len() + counters.len() > 0).then_some(Command::Erase(recipients, counters)))
    }

    fn recipients_in(&self, record: Record) -> Option<(Position, BTreeSet<String>)> {
        let Body::Arrival(message, mut recipients) = record.body else { return None };
        recipients.retain(|to| self.covers(to.owner, &to.address) || self.covers(to.owner, &message.sender));
        let at = Position { time_ms: record.arrival_ms, id: record.id };
        (!recipients.is_empty()).then(|| (at, recipients.into_iter().map(|to| to.address).collect()))
    }
}

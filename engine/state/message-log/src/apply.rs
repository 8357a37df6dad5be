//! Applies records and maintenance commands to rows. The result depends only on the command and the
//! existing rows, and the work of each command is bounded.

use crate::key::{self, Section};
use crate::{
    Body, Counters, Destination, Error, FAMILY, Party, Position, Record, Scope, Status, day_of, index, read,
};
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Read, Transaction};
use estafette_types::{AccountId, DomainId, ShardId};
use std::collections::BTreeSet;

/// The number of messages that one [`Command::Forget`] removes an account from.
const FORGOTTEN_MAX: usize = 200;

/// A command of the log's state machine. All are idempotent.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Command {
    /// Stores records that no other command carries.
    #[n(0)] Record(#[n(0)] Vec<Record>),
    /// Deletes the records of all days before this one.
    #[n(1)] ExpireRecords(#[n(0)] u32),
    /// Deletes the counters and storage figures of all days before this one.
    #[n(2)] ExpireCounters(#[n(0)] u32),
    /// Removes a deleted account from some messages, and at last removes its counters.
    #[n(3)] Forget(#[n(0)] AccountId),
    /// Sets the bytes that accounts and domains store on a day. 0 removes the figure.
    #[n(4)] Storage(#[n(0)] u32, #[n(1)] Vec<(Party, u64)>),
    /// Removes from messages the recipients with these addresses that no account owns, and deletes the
    /// counters with these days, owners and addresses.
    #[n(5)] Erase(#[n(0)] Vec<(Position, BTreeSet<String>)>, #[n(1)] Vec<(u32, Party, String)>),
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [Record, ExpireRecords, ExpireCounters, Forget, Storage, Erase],
});

impl Command {
    /// The bytes in the Raft log.
    pub fn encode(&self) -> Vec<u8> {
        crate::encode(self)
    }

    /// Decodes the output of [`Command::encode`].
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Command, Error> {
        crate::decode(bytes).ok_or(Error::Undecodable)
    }
}

/// Writes the log of one shard within a transaction.
pub struct Writer<'a> {
    shard: ShardId,
    tx: &'a mut Transaction,
}

impl<'a> Writer<'a> {
    /// Creates the writer for one Raft entry.
    pub fn new(shard: ShardId, tx: &'a mut Transaction) -> Writer<'a> {
        Writer { shard, tx }
    }

    /// Applies a command. Returns whether it must be repeated to finish its work.
    ///
    /// # Errors
    /// Fails if a row cannot be read or decoded.
    pub fn apply(&mut self, command: &Command) -> Result<bool, Error> {
        match command {
            Command::Record(records) => records.iter().try_for_each(|record| self.record(record))?,
            Command::ExpireRecords(day) => self.expire(Section::Log, *day),
            Command::ExpireCounters(day) => {
                self.expire(Section::Counters, *day);
                self.expire(Section::Storage, *day);
            }
            Command::Storage(day, figures) => self.set_storage(*day, figures)?,
            Command::Forget(account) => return self.forget(*account),
            Command::Erase(messages, counters) => {
                for (at, addresses) in messages {
                    self.forget_in(*at, |party, address| {
                        party.account.is_none() && addresses.contains(address)
                    })?;
                }
                for (day, party, address) in counters {
                    self.tx
                        .delete(FAMILY, key::counters_of(self.shard, *day, *party).bytes(address.as_bytes()));
                }
            }
        }
        Ok(false)
    }

    /// Stores, indexes and counts a record, unless it is empty or a repetition.
    ///
    /// # Errors
    /// Fails if a row cannot be read or decoded.
    pub fn record(&mut self, record: &Record) -> Result<(), Error> {
        if record.is_empty() {
            return Ok(());
        }
        let value = record.encode();
        let row = key::records(self.shard, day_of(record.arrival_ms), record.id).u64(record.slot(&value));
        let is_counted = match &record.body {
            Body::Arrival(..) => true,
            Body::Updates(updates) => updates.iter().any(|(_, event)| event.status == Status::Bounced),
        };
        if is_counted && self.tx.read(FAMILY, row.as_ref())?.is_some() {
            return Ok(());
        }
        self.tx.put(FAMILY, row, value);
        for entry in key::index_entries(record) {
            index::set(self.tx, self.shard, entry, true)?;
        }
        key::parties(record).into_iter().try_for_each(|party| self.mark(party))?;
        if is_counted { self.count(record) } else { Ok(()) }
    }

    fn set_storage(&mut self, day: u32, figures: &[(Party, u64)]) -> Result<(), Error> {
        for (party, bytes) in figures {
            let row = key::storage(self.shard, day, *party).build();
            if *bytes == 0 {
                self.tx.delete(FAMILY, row);
            } else {
                self.tx.put(FAMILY, row, crate::encode(bytes));
                self.mark(*party)?;
            }
        }
        Ok(())
    }

    fn mark(&mut self, party: Party) -> Result<(), Error> {
        let Some(row) = party.account.map(|account| key::account(self.shard, account)) else { return Ok(()) };
        if self.tx.read(FAMILY, &row)?.is_none() {
            self.tx.put(FAMILY, row, crate::encode(&party.domain));
        }
        Ok(())
    }

    fn count(&mut self, record: &Record) -> Result<(), Error> {
        let (message, recipients) = match &record.body {
            Body::Arrival(message, recipients) => (message, recipients),
            Body::Updates(_) => return self.count_bounces(record),
        };
        for recipient in recipients {
            let Some(address) = &recipient.counter else { continue };
            let delta = if recipient.is_accepted() {
                let spam = recipient.is_spam.into();
                Counters { received: 1, spam, received_bytes: message.size, ..Counters::default() }
            } else if recipient.event.status == Status::Rejected {
                Counters { rejected: 1, ..Counters::default() }
            } else {
                continue;
            };
            self.add(record.arrival_ms, recipient.owner, address, &delta)?;
        }
        let sent = recipients.iter().filter(|one| one.is_direct && one.is_accepted()).count() as u64;
        let Some(submitter) = message.submitter.as_ref().filter(|_| sent > 0) else { return Ok(()) };
        let delta = Counters { sent, sent_bytes: message.size.saturating_mul(sent), ..Counters::default() };
        self.add(record.arrival_ms, submitter.party, &submitter.counter, &delta)
    }

    /// Counts bounces against the submitter, for the recipients that it named itself.
    fn count_bounces(&mut self, record: &Record) -> Result<(), Error> {
        let Body::Updates(updates) = &record.body else { return Ok(()) };
        let bounces = || updates.iter().filter(|(_, event)| event.status == Status::Bounced);
        let time_ms = bounces().map(|(_, event)| event.time_ms).max().unwrap_or_default();
        let mut destinations: BTreeSet<&Destination> = bounces().map(|(to, _)| to).collect();
        let at = Position { time_ms: record.arrival_ms, id: record.id };
        for (_, earlier) in read::records_near(&*self.tx, self.shard, at)? {
            let Body::Arrival(message, recipients) = &earlier.body else { continue };
            let Some(submitter) = &message.submitter else { continue };
            let own = recipients.iter().filter(|one| one.is_direct && destinations.remove(&one.destination));
            let delta = Counters { bounced: own.count() as u64, ..Counters::default() };
            if delta.bounced > 0 {
                self.add(time_ms, submitter.party, &submitter.counter, &delta)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, time_ms: u64, party: Party, address: &str, delta: &Counters) -> Result<(), Error> {
        let row = key::counters_of(self.shard, day_of(time_ms), party).bytes(address.as_bytes()).build();
        let mut counters: Counters = match self.tx.read(FAMILY, &row)? {
            Some(value) => crate::decode(&value).ok_or_else(|| Error::Damaged(row.clone()))?,
            None => Counters::default(),
        };
        counters.add(delta);
        self.tx.put(FAMILY, row, crate::encode(&counters));
        Ok(())
    }

    fn expire(&mut self, section: Section, before: u32) {
        let start = key::section(self.shard, section);
        self.tx.delete_range(FAMILY, start.clone().build()..start.u32(before).build());
    }

    fn forget(&mut self, account: AccountId) -> Result<bool, Error> {
        let shard = self.shard;
        let marker = key::account(self.shard, account);
        let Some(value) = self.tx.read(FAMILY, &marker)? else { return Ok(false) };
        let domain: Option<DomainId> = crate::decode(&value).ok_or_else(|| Error::Damaged(marker.clone()))?;
        let scope = Scope::Account(account);
        let mut entries = Vec::new();
        for day in read::days(&*self.tx, shard, Section::Log)? {
            let listed = index::scan(&*self.tx, shard, (day, scope), 0..=u64::MAX, Direction::Forward)?;
            for at in listed.take(FORGOTTEN_MAX - entries.len()) {
                entries.push(at?);
            }
        }
        for at in &entries {
            self.forget_in(*at, |party, _| party.account == Some(account))?;
            index::set(self.tx, shard, (scope, *at), false)?;
        }
        if entries.len() == FORGOTTEN_MAX {
            return Ok(true);
        }
        // Point deletions, because many range deletions would slow down every later read.
        for day in read::days(&*self.tx, shard, Section::Counters)? {
            let range = key::counters_of(shard, day, Party { domain, account: Some(account) }).range();
            let rows = self.tx.scan(FAMILY, range, Direction::Forward)?.collect::<Result<Vec<_>, _>>()?;
            rows.iter().for_each(|row| self.tx.delete(FAMILY, &row.key));
        }
        for day in read::days(&*self.tx, shard, Section::Storage)? {
            self.tx
                .delete(FAMILY, key::storage(shard, day, Party { domain, account: Some(account) }).build());
        }
        self.tx.delete(FAMILY, marker);
        Ok(false)
    }

    /// Removes the submitter and the recipients of one message whose owner and address satisfy `is_own`.
    fn forget_in(&mut self, at: Position, is_own: impl Fn(Party, &str) -> bool) -> Result<(), Error> {
        let shard = self.shard;
        let mut rows = read::records_near(&*self.tx, shard, at)?;
        let mut stale: BTreeSet<_> = rows.iter().flat_map(|(_, record)| key::index_entries(record)).collect();
        let mut destinations = BTreeSet::new();
        for (_, record) in &mut rows {
            if let Body::Arrival(message, recipients) = &mut record.body {
                message.submitter.take_if(|submitter| is_own(submitter.party, &submitter.counter));
                recipients.retain(|recipient| !is_own(recipient.owner, &recipient.address));
                destinations.extend(recipients.iter().map(|recipient| recipient.destination.clone()));
            }
        }
        for (row, mut record) in rows {
            if let Body::Updates(updates) = &mut record.body {
                updates.retain(|(destination, _)| destinations.contains(destination));
            }
            if record.is_empty() {
                self.tx.delete(FAMILY, row);
                continue;
            }
            for entry in key::index_entries(&record) {
                stale.remove(&entry);
            }
            self.tx.put(FAMILY, row, record.encode());
        }
        stale.into_iter().try_for_each(|entry| index::set(self.tx, shard, entry, false))
    }
}

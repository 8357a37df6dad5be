//! The rows of the memory of reports in the shared-state group, and the changes to them.
//!
//! Invariants:
//! - No row is copied to memory. A change reads and writes a bounded number of rows.
//! - Every vote belongs to a stored report, and every report is listed under its account. Deleting the
//!   reports of an account therefore leaves nothing of it.
//! - The last report takes all counters with it, and an empty memory writes nothing.

use estafette_raft::MachineError;
use estafette_record::{Decode, Encode, Record};
use estafette_spam_checks::memory::{Change, Key, LinkPage, Mark, REMEMBERED_MS, Report, Vote};
use estafette_spam_checks::sketch::TextHash;
use estafette_spam_checks::state::{DAY_MS, MEMORY_PREFIX};
use estafette_storage::{Direction, Family, Read, Transaction};
use std::ops::Range;

/// The most reports that one batch expires.
const EXPIRED_MAX: usize = 32;

/// The most reports that are stored.
#[derive(Clone, Copy)]
pub(crate) struct Capacity {
    /// In the cluster. The oldest make room.
    pub(super) total: u64,
    /// Of one among several customers. Its further reports are not stored, so it displaces no others.
    pub(super) customer: u64,
    /// Of one account. Its oldest make room.
    pub(super) account: usize,
}

impl Capacity {
    pub(crate) const MAX: Capacity = Capacity { total: 200_000, customer: 50_000, account: 500 };
}

/// The byte that follows the prefix of a key. A number of 64 bits follows it in turn.
#[derive(Clone, Copy)]
#[repr(u8)]
enum Table {
    /// The [`Listed`] reports of an account, oldest first.
    Account = b'a',
    /// The [`TextHash`] of a spam report on bulk mail, by the number of the report.
    Bulk = b'b',
    /// The number of confined reports of a customer.
    Customer = b'c',
    /// The [`Header`], under the number 0.
    Header = b'h',
    /// A [`LinkPage`].
    Links = b'l',
    /// A [`Stored`] report, by its number.
    Report = b'r',
    /// The [`Vote`]s under a key.
    Votes = b'v',
}

impl Table {
    fn key(self, number: u64) -> Vec<u8> {
        [&MEMORY_PREFIX[..], &[self as u8], &number.to_be_bytes()].concat()
    }

    fn starting_at(self, number: u64) -> Range<Vec<u8>> {
        self.key(number)..self.key(u64::MAX)
    }

    fn get<T: Record>(self, rows: &dyn Read, number: u64) -> Result<Option<T>, MachineError> {
        let key = self.key(number);
        rows.read(Family::SharedState, &key)?.map(|value| decode(&key, &value)).transpose()
    }

    fn put(self, tx: &mut Transaction, number: u64, value: &impl Record) {
        tx.put(Family::SharedState, self.key(number), estafette_record::encode(value));
    }

    fn delete(self, tx: &mut Transaction, number: u64) {
        tx.delete(Family::SharedState, self.key(number));
    }

    /// Changes a row. The default value stands for a missing one.
    fn update<T: Record + Default + PartialEq>(
        self,
        tx: &mut Transaction,
        number: u64,
        change: impl FnOnce(&mut T),
    ) -> Result<(), MachineError> {
        let mut value = self.get(tx, number)?.unwrap_or_default();
        change(&mut value);
        if value == T::default() {
            self.delete(tx, number);
        } else {
            self.put(tx, number, &value);
        }
        Ok(())
    }
}

fn decode<T: Record>(key: &[u8], value: &[u8]) -> Result<T, MachineError> {
    let bad = |_| MachineError::BadRow { family: Family::SharedState, key: key.to_vec() };
    estafette_record::decode(value).map_err(bad)
}

#[rustfmt::skip]
#[derive(Clone, Copy, Default, PartialEq, Encode, Decode)]
struct Header {
    /// No stored report has a lower number, or an earlier time.
    #[n(0)] first: u64,
    #[n(1)] first_ms: u64,
    /// The number of the next report.
    #[n(2)] next: u64,
    #[n(3)] reports: u64,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Stored {
    #[n(0)] number: u64,
    #[n(1)] time_ms: u64,
    #[n(2)] report: Report,
}

#[rustfmt::skip]
#[derive(Clone, Copy, PartialEq, Encode, Decode)]
struct Listed {
    #[n(0)] number: u64,
    #[n(1)] message: Key,
    #[n(2)] is_spam: bool,
}

/// Returns the number of the day, counted from 1970.
pub(super) fn day(time_ms: u64) -> u32 {
    u32::try_from(time_ms / DAY_MS).unwrap_or(u32::MAX)
}

/// Returns the votes under a key, including expired ones.
pub(super) fn votes(rows: &dyn Read, key: Key) -> Result<Vec<Vote>, MachineError> {
    Ok(Table::Votes.get(rows, key.0)?.unwrap_or_default())
}

/// Returns the page to which a linked domain belongs.
pub(super) fn link_page(rows: &dyn Read, domain: Key) -> Result<LinkPage, MachineError> {
    Ok(Table::Links.get(rows, LinkPage::number(domain))?.unwrap_or_default())
}

/// Returns whether an account has any report.
pub(super) fn has_reports(rows: &dyn Read, account: u64) -> Result<bool, MachineError> {
    Ok(rows.read(Family::SharedState, &Table::Account.key(account))?.is_some())
}

/// Returns whether the text of a report is known to be bulk mail.
pub(super) fn is_bulk(rows: &dyn Read, number: u64) -> Result<bool, MachineError> {
    Ok(Table::Bulk.get::<TextHash>(rows, number)?.is_some())
}

/// Returns the texts of the newest spam reports on bulk mail, each with the number of its report.
pub(crate) fn bulk_texts(rows: &dyn Read, most: usize) -> Result<Vec<(u64, TextHash)>, MachineError> {
    let mut texts = Vec::new();
    for row in rows.scan(Family::SharedState, Table::Bulk.starting_at(0), Direction::Backward)?.take(most) {
        let row = row?;
        let number = row.key.last_chunk().copied().map_or(0, u64::from_be_bytes);
        texts.push((number, decode(&row.key, &row.value)?));
    }
    Ok(texts)
}

/// Applies the changes of one batch.
pub(crate) struct Writer<'a> {
    pub(crate) tx: &'a mut Transaction,
    /// The time of the log.
    pub(crate) time_ms: u64,
    pub(crate) capacity: Capacity,
}

impl Writer<'_> {
    pub(crate) fn apply(&mut self, change: Change) -> Result<(), MachineError> {
        match change {
            Change::Reported(report) => self.add(*report),
            Change::Withdrawn { account, message, was_spam } => {
                self.remove_of(account, |listed| listed.message == message && listed.is_spam == was_spam)
            }
            Change::Forgotten(account) => self.remove_of(account, |_| true),
            Change::Bulk(number) => {
                if let Some(Stored { report, .. }) = Table::Report.get(self.tx, number)? {
                    self.note_bulk(number, &report);
                }
                Ok(())
            }
            Change::Linked(domains) => {
                for domain in domains {
                    let mut page = link_page(self.tx, domain)?;
                    if page.record(domain, day(self.time_ms)) {
                        Table::Links.put(self.tx, LinkPage::number(domain), &page);
                    }
                }
                Ok(())
            }
        }
    }

    /// Deletes some reports that are too old. The time of the log must not be in doubt.
    pub(crate) fn expire(&mut self) -> Result<(), MachineError> {
        let before_ms = self.time_ms.saturating_sub(REMEMBERED_MS);
        match Table::Header.get::<Header>(self.tx, 0)? {
            Some(header) if header.first_ms < before_ms => self.remove_oldest(header, EXPIRED_MAX, before_ms),
            _ => Ok(()),
        }
    }

    fn add(&mut self, report: Report) -> Result<(), MachineError> {
        let opinion = report.opinion;
        let time_ms = self.time_ms;
        self.remove_of(opinion.account, |listed| listed.message == report.message)?;
        let listed: Vec<Listed> = Table::Account.get(self.tx, opinion.account)?.unwrap_or_default();
        if let Some(oldest) = listed.first().filter(|_| listed.len() >= self.capacity.account) {
            self.remove_of(opinion.account, |listed| listed == oldest)?;
        }
        if opinion.is_confined {
            let held: u64 = Table::Customer.get(self.tx, opinion.customer)?.unwrap_or_default();
            if held >= self.capacity.customer {
                return Ok(());
            }
            Table::Customer.put(self.tx, opinion.customer, &held.saturating_add(1));
        }
        let mut header =
            Table::Header.get(self.tx, 0)?.unwrap_or(Header { first_ms: time_ms, ..Header::default() });
        let number = header.next;
        header.next = header.next.saturating_add(1);
        header.reports = header.reports.saturating_add(1);
        Table::Header.put(self.tx, 0, &header);
        let listed = Listed { number, message: report.message, is_spam: opinion.is_spam };
        Table::Account.update(self.tx, opinion.account, |all: &mut Vec<Listed>| all.push(listed))?;
        for mark in &report.marks {
            let vote = Vote { number, time_ms, opinion, text: mark.text().copied() };
            for key in mark.keys() {
                Table::Votes.update(self.tx, key.0, |votes: &mut Vec<Vote>| vote.cast(votes))?;
            }
        }
        if report.is_bulk {
            self.note_bulk(number, &report);
        }
        Table::Report.put(self.tx, number, &Stored { number, time_ms, report });
        if header.reports > self.capacity.total {
            self.remove_oldest(header, 1, u64::MAX)?;
        }
        Ok(())
    }

    fn note_bulk(&mut self, number: u64, report: &Report) {
        if let Some(text) = report.marks.first().and_then(Mark::text).filter(|_| report.opinion.is_spam) {
            Table::Bulk.put(self.tx, number, text);
        }
    }

    /// Deletes up to `most` of the oldest reports, if they were made before `before_ms`.
    fn remove_oldest(&mut self, header: Header, most: usize, before_ms: u64) -> Result<(), MachineError> {
        let range = Table::Report.starting_at(header.first);
        let mut oldest: Vec<Stored> = Vec::new();
        for row in self.tx.scan(Family::SharedState, range, Direction::Forward)?.take(most) {
            let row = row?;
            oldest.push(decode(&row.key, &row.value)?);
        }
        for Stored { number, time_ms, report } in oldest {
            // The next scan then starts behind the deleted rows.
            Table::Header.update(self.tx, 0, |header: &mut Header| {
                header.first = number;
                header.first_ms = time_ms;
            })?;
            if time_ms >= before_ms {
                break;
            }
            self.remove_of(report.opinion.account, |listed| listed.number == number)?;
        }
        Ok(())
    }

    /// Deletes the selected reports of an account.
    fn remove_of(&mut self, account: u64, is_selected: impl Fn(&Listed) -> bool) -> Result<(), MachineError> {
        let listed: Vec<Listed> = Table::Account.get(self.tx, account)?.unwrap_or_default();
        let (removed, kept): (Vec<Listed>, Vec<Listed>) = listed.into_iter().partition(is_selected);
        if removed.is_empty() {
            return Ok(());
        }
        Table::Account.update(self.tx, account, |listed: &mut Vec<Listed>| *listed = kept)?;
        removed.into_iter().try_for_each(|listed| self.remove(listed.number))
    }

    /// Deletes a report that is no longer listed under its account.
    fn remove(&mut self, number: u64) -> Result<(), MachineError> {
        let Some(Stored { report, .. }) = Table::Report.get(self.tx, number)? else {
            return Err(MachineError::Inconsistent("an account lists a report that is not stored"));
        };
        Table::Report.delete(self.tx, number);
        Table::Bulk.delete(self.tx, number);
        for key in report.marks.iter().flat_map(Mark::keys) {
            Table::Votes
                .update(self.tx, key.0, |votes: &mut Vec<Vote>| votes.retain(|vote| vote.number != number))?;
        }
        if report.opinion.is_confined {
            let customer = report.opinion.customer;
            Table::Customer.update(self.tx, customer, |held: &mut u64| *held = held.saturating_sub(1))?;
        }
        Table::Header.update(self.tx, 0, |header: &mut Header| {
            header.reports = header.reports.saturating_sub(1);
            if header.reports == 0 {
                *header = Header::default();
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_spam_checks::memory::Opinion;
    use estafette_storage::{Settings, Store};

    const NOW: u64 = 1_800_000_000_000;
    const LINK: Key = Key(u64::MAX - 1);

    struct Bench {
        store: Store,
        _folder: tempfile::TempDir,
    }

    impl Bench {
        fn new() -> Bench {
            let folder = tempfile::tempdir().unwrap();
            Bench { store: Store::open(folder.path(), Settings::default()).unwrap(), _folder: folder }
        }

        fn apply(&self, days: u64, changes: impl IntoIterator<Item = Change>) {
            let mut tx = self.store.transaction();
            let capacity = Capacity { total: 6, customer: 4, account: 3 };
            let mut writer = Writer { tx: &mut tx, time_ms: NOW + days * DAY_MS, capacity };
            writer.expire().unwrap();
            changes.into_iter().for_each(|change| writer.apply(change).unwrap());
            self.store.apply(tx).unwrap();
        }

        fn voters(&self, key: Key) -> Vec<u64> {
            votes(&self.store, key).unwrap().iter().map(|vote| vote.opinion.account).collect()
        }

        fn rows(&self) -> usize {
            let range = estafette_spam_checks::state::key_range();
            self.store.scan(Family::SharedState, range, Direction::Forward).unwrap().count()
        }
    }

    /// The tens of the account are its customer.
    fn report(account: u64, message: u8) -> Change {
        let opinion = Opinion {
            account,
            customer: account / 10,
            is_confined: true,
            is_spam: true,
            sender: None,
            author: None,
            is_sender_established: false,
        };
        let own = Key(message.into());
        let marks = vec![Mark::Text(TextHash([message; 32])), Mark::Exact(LINK), Mark::Exact(own)];
        Change::Reported(Box::new(Report { opinion, message: own, marks, is_bulk: true }))
    }

    #[test]
    fn withdrawal_erasure_and_expiry_leave_no_row() {
        let bench = Bench::new();
        bench.apply(0, [report(1, 1), report(2, 1), report(2, 2), report(2, 2)]);
        bench.apply(10, [report(13, 1)]);
        let withdrawal = |was_spam| Change::Withdrawn { account: 1, message: Key(1), was_spam };
        bench.apply(11, [withdrawal(false)]);
        assert_eq!(bench.voters(LINK), [1, 2, 13]);
        bench.apply(11, [withdrawal(true), Change::Forgotten(2)]);
        bench.apply(40, []);
        assert_eq!(bench.voters(LINK), [13]);
        assert_eq!(bulk_texts(&bench.store, 9).unwrap().len(), 1);
        bench.apply(41, [Change::Forgotten(7)]);
        assert_eq!(bench.rows(), 0);
    }

    #[test]
    fn an_account_a_customer_and_the_cluster_each_have_a_limit() {
        let bench = Bench::new();
        bench.apply(0, (1..=4).map(|message| report(1, message)));
        assert_eq!([bench.voters(Key(1)), bench.voters(Key(2))], [vec![], vec![1]]);
        bench.apply(0, [report(2, 5), report(3, 5)]);
        assert_eq!(bench.voters(Key(5)), [2]);
        bench.apply(0, (11..=13).map(|account| report(account, 5)));
        assert_eq!([bench.voters(Key(2)), bench.voters(Key(5))], [vec![], vec![2, 11, 12, 13]]);
        bench.apply(31, []);
        assert_eq!(bench.rows(), 0);
    }

    /// Replaying a log must produce the same rows in every version.
    #[test]
    fn changes_lead_to_the_same_rows() {
        let bench = Bench::new();
        bench.apply(0, [report(17, 1), Change::Linked(vec![LINK])]);
        let range = estafette_spam_checks::state::key_range();
        let rows = bench.store.scan(Family::SharedState, range, Direction::Forward).unwrap();
        let lines = rows.map(Result::unwrap).map(|row| estafette_fixture::row(&row.key, &row.value));
        estafette_fixture::check("src/memory/rows.hex", lines);
    }
}

//! The received reports of each hosted domain, within a budget of bytes.
//!
//! Anybody can send a report, so the budget is defended by seniority. A reporter is the registrable
//! domain of an authenticated sender; all other senders together count as the most junior reporter.
//! A report evicts only older reports of its own reporter, or reports of reporters that appeared
//! later. No reporter gets more than half of the budget.

use super::{Id, Table, get, id_of, put, scan, tail};
use estafette_raft::{Context, MachineError};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Family, Read, Transaction};

/// The most reporters of a domain. Further ones share the space of the unauthenticated senders.
const REPORTERS_MAX: usize = 500;
/// The reporter that stands for all unauthenticated senders.
const ANONYMOUS: &str = "";

/// A report to store.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct NewReport {
    /// The ID of the hosted domain.
    #[n(0)] pub(crate) domain: u64,
    /// Recognizes a duplicate.
    #[cbor(n(1), with = "as_bytes")] pub(crate) id: Id,
    /// Empty if the sender was not authenticated.
    #[n(2)] pub(crate) reporter: String,
    /// The budget of the domain, in bytes.
    #[n(3)] pub(crate) budget: u64,
    #[n(4)] pub(crate) entry: Entry,
    /// The report as compressed JSON.
    #[cbor(n(5), with = "as_bytes")] pub(crate) content: Vec<u8>,
}

/// What lists and eviction need to know of a report.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Entry {
    /// The bytes that it takes from the budget.
    #[n(0)] pub(crate) cost: u64,
    /// Its `ReportInfo` as JSON.
    #[n(1)] pub(crate) info: String,
}

/// The response to storing a report.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub(crate) enum Stored {
    #[n(0)] New,
    #[n(1)] Duplicate,
    #[n(2)] NoSpace,
}

#[rustfmt::skip]
#[derive(Debug, Default, Encode, Decode)]
struct Reporters {
    /// No report of the domain is older, so that expiry can skip it.
    #[n(0)] oldest_ms: u64,
    /// The names with their bytes, the most senior first.
    #[n(1)] list: Vec<(String, u64)>,
}

/// The row of a report's content, which also leads to its entry.
#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Content {
    #[cbor(n(0), with = "as_bytes")] index_key: Vec<u8>,
    #[cbor(n(1), with = "as_bytes")] content: Vec<u8>,
}

/// Returns each domain that has reports, with a time before which none of them arrived.
pub(crate) fn domains(rows: &dyn Read) -> Result<Vec<(u64, u64)>, MachineError> {
    let mut found = Vec::new();
    let mut range = Table::Reporters.range(&[]);
    while let Some((key, reporters)) = scan::<Reporters>(rows, range.clone(), 1)?.pop() {
        found.push((u64::from_be_bytes(tail(&key)?), reporters.oldest_ms));
        range.start = [&key[..], &[0]].concat();
    }
    Ok(found)
}

/// Returns the entries of a domain's reports, in no particular order.
pub(crate) fn entries(rows: &dyn Read, domain: u64) -> Result<Vec<Entry>, MachineError> {
    let found = scan(rows, Table::Index.range(&[&domain.to_be_bytes()]), usize::MAX)?;
    Ok(found.into_iter().map(|(_, entry)| entry).collect())
}

/// Returns the entry and the content of a report.
pub(crate) fn report(
    rows: &dyn Read,
    domain: u64,
    id: &Id,
) -> Result<Option<(Entry, Vec<u8>)>, MachineError> {
    let Some(row) = get::<Content>(rows, &Table::Content.key(&[&domain.to_be_bytes(), id]))? else {
        return Ok(None);
    };
    Ok(get(rows, &row.index_key)?.map(|entry| (entry, row.content)))
}

pub(super) fn store(
    tx: &mut Transaction,
    context: &Context,
    report: NewReport,
) -> Result<Stored, MachineError> {
    let domain = report.domain.to_be_bytes();
    let key = Table::Reporters.key(&[&domain]);
    let content_key = Table::Content.key(&[&domain, &report.id]);
    if tx.read(Family::SharedState, &content_key)?.is_some() {
        return Ok(Stored::Duplicate);
    }
    let mut reporters = get(tx, &key)?.unwrap_or(Reporters { oldest_ms: context.time_ms, list: Vec::new() });
    let own = reporters.enter(&report.reporter, report.entry.cost);
    let name = reporters.list.get(own).map(|(name, _)| name.clone()).unwrap_or_default();
    let share = report.budget / if name == ANONYMOUS { 4 } else { 2 };
    let start = tx.savepoint();
    while let Some(victim) = reporters.victim(own, share, report.budget) {
        let Some((name, bytes)) = reporters.list.get_mut(victim) else { break };
        let of_victim = Table::Index.range(&[&domain, &id_of(&[name.as_bytes()])]);
        let Some((key, entry)) = scan::<Entry>(tx, of_victim, 1)?.pop() else {
            tx.rollback_to(start);
            return Ok(Stored::NoSpace);
        };
        remove(tx, &domain, &key)?;
        *bytes = bytes.saturating_sub(entry.cost);
    }
    let time = context.time_ms.to_be_bytes();
    let index_key = Table::Index.key(&[&domain, &id_of(&[name.as_bytes()]), &time, &report.id]);
    put(tx, &index_key, &report.entry);
    put(tx, &content_key, &Content { index_key, content: report.content });
    reporters.save(tx, &key);
    Ok(Stored::New)
}

pub(super) fn expire(tx: &mut Transaction, domain: u64, before_ms: u64) -> Result<(), MachineError> {
    let domain = domain.to_be_bytes();
    let key = Table::Reporters.key(&[&domain]);
    let Some(mut reporters) = get::<Reporters>(tx, &key)? else { return Ok(()) };
    for (name, bytes) in &mut reporters.list {
        let reporter = id_of(&[name.as_bytes()]);
        let old = Table::Index.key(&[&domain, &reporter])
            ..Table::Index.key(&[&domain, &reporter, &before_ms.to_be_bytes()]);
        for (key, entry) in scan::<Entry>(tx, old, usize::MAX)? {
            remove(tx, &domain, &key)?;
            *bytes = bytes.saturating_sub(entry.cost);
        }
    }
    reporters.oldest_ms = reporters.oldest_ms.max(before_ms);
    reporters.save(tx, &key);
    Ok(())
}

fn remove(tx: &mut Transaction, domain: &[u8], index_key: &[u8]) -> Result<(), MachineError> {
    let id: Id = tail(index_key)?;
    tx.delete(Family::SharedState, index_key);
    tx.delete(Family::SharedState, Table::Content.key(&[domain, &id]));
    Ok(())
}

impl Reporters {
    /// Charges a reporter, and returns its position.
    fn enter(&mut self, name: &str, cost: u64) -> usize {
        let position = |name: &str| self.list.iter().position(|(known, _)| known == name);
        let name =
            if position(name).is_none() && self.list.len() >= REPORTERS_MAX { ANONYMOUS } else { name };
        let known = position(name);
        let last = position(ANONYMOUS).unwrap_or(self.list.len());
        if known.is_none() {
            self.list.insert(last, (name.to_owned(), 0));
        }
        let own = known.unwrap_or(last);
        if let Some((_, bytes)) = self.list.get_mut(own) {
            *bytes = bytes.saturating_add(cost);
        }
        own
    }

    /// Returns the reporter that must give up a report, if a limit is exceeded.
    fn victim(&self, own: usize, share: u64, budget: u64) -> Option<usize> {
        if self.list.get(own).is_some_and(|(_, bytes)| *bytes > share) {
            return Some(own);
        }
        let total = self.list.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add);
        // The new report is charged already, so this is `own` or a junior of it.
        self.list.iter().rposition(|(_, bytes)| *bytes > 0).filter(|_| total > budget)
    }

    fn save(mut self, tx: &mut Transaction, key: &[u8]) {
        self.list.retain(|(_, bytes)| *bytes > 0);
        if self.list.is_empty() { tx.delete(Family::SharedState, key) } else { put(tx, key, &self) }
    }
}

//! The counts from which reports are sent, summed over all nodes.
//!
//! Counts belong to a period: a UTC day, or a part of it if an operator sent the reports early. A
//! closed period never changes, so every leader builds the same reports from it. Counts that arrive
//! late go to the next period.

use super::{Id, Table, get, id_of, put, scan, tail};
use crate::DAY_SECONDS;
use estafette_api_types::ReportKind;
use estafette_raft::{Context, MachineError};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Family, Read, Transaction};

/// The limits of one period, for each kind of report. DMARC counts are chosen by strangers, and must
/// not crowd out TLS counts.
const PERIOD_MAX: Usage = Usage { reports: 50_000, bytes: 128 * 1024 * 1024 };
/// The limits of a registrable domain in a period, which can make up any number of subdomains.
pub(super) const SITE_MAX: Usage = Usage { reports: 50, bytes: 2 * 1024 * 1024 };

/// The counts that a node has collected.
#[rustfmt::skip]
#[derive(Debug, Encode, Decode)]
pub(crate) struct Batch {
    /// Recognizes a repetition.
    #[cbor(n(0), with = "as_bytes")] pub(crate) id: Id,
    /// The start of the UTC day of the counts, in seconds since the Unix epoch.
    #[n(1)] pub(crate) day: u64,
    #[n(2)] pub(crate) reports: Vec<Counts>,
}

/// The counts for one report.
#[rustfmt::skip]
#[derive(Debug, Encode, Decode)]
pub(crate) struct Counts {
    #[n(0)] pub(crate) subject: Subject,
    /// The registrable domain of the subject.
    #[n(1)] pub(crate) site: String,
    /// Each row as JSON without its count, and that count.
    #[n(2)] pub(crate) rows: Vec<(String, u64)>,
}

/// What a report is about.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct Subject {
    #[n(0)] pub(crate) kind: ReportKind,
    /// The policy domain, in A-labels.
    #[n(1)] pub(crate) domain: String,
    /// The DMARC record that was seen last, as JSON.
    #[n(2)] pub(crate) policy: String,
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub(super) struct Usage {
    #[n(0)] pub(super) reports: u64,
    #[n(1)] pub(super) bytes: u64,
}

impl Usage {
    fn plus(self, more: Usage, max: Usage) -> Option<Usage> {
        let sum = Usage {
            reports: self.reports.saturating_add(more.reports),
            bytes: self.bytes.saturating_add(more.bytes),
        };
        (sum.reports <= max.reports && sum.bytes <= max.bytes).then_some(sum)
    }
}

/// The time that one report covers.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Period {
    /// The first second, since the Unix epoch.
    #[n(0)] pub(crate) begin: u64,
    /// The last second, once the period is closed.
    #[n(1)] pub(crate) end: Option<u64>,
    /// Makes the IDs of its reports unique and unpredictable.
    #[cbor(n(2), with = "as_bytes")] pub(crate) nonce: Id,
    #[n(3)] dmarc: Usage,
    #[n(4)] tls: Usage,
}

/// Returns the periods, the oldest first.
pub(crate) fn periods(rows: &dyn Read) -> Result<Vec<Period>, MachineError> {
    Ok(scan(rows, Table::Period.range(&[]), usize::MAX)?.into_iter().map(|(_, period)| period).collect())
}

/// Returns the reports of a period that are still to be sent.
pub(crate) fn pending(rows: &dyn Read, begin: u64) -> Result<Vec<(Id, Subject)>, MachineError> {
    let found = scan(rows, Table::Pending.range(&[&begin.to_be_bytes()]), usize::MAX)?;
    found.into_iter().map(|(key, subject)| Ok((tail(&key)?, subject))).collect()
}

/// Returns the rows of a report, as in [`Counts::rows`].
pub(crate) fn counts(rows: &dyn Read, begin: u64, subject: &Id) -> Result<Vec<(String, u64)>, MachineError> {
    let found = scan(rows, Table::Count.range(&[&begin.to_be_bytes(), subject]), usize::MAX)?;
    Ok(found.into_iter().map(|(_, row)| row).collect())
}

fn closed_until(rows: &dyn Read) -> Result<u64, MachineError> {
    Ok(get(rows, &Table::Closed.key(&[]))?.unwrap_or(0))
}

pub(super) fn count(tx: &mut Transaction, context: &Context, batch: Batch) -> Result<(), MachineError> {
    for period in periods(tx)? {
        if get::<()>(tx, &Table::Batch.key(&[&period.begin.to_be_bytes(), &batch.id]))?.is_some() {
            return Ok(());
        }
    }
    let today = context.time_ms / 1000 / DAY_SECONDS * DAY_SECONDS;
    let begin = batch.day.min(today).max(closed_until(tx)?);
    let key = Table::Period.key(&[&begin.to_be_bytes()]);
    let nonce = id_of(&[&context.seed]);
    let unused = Usage::default();
    let mut period = get(tx, &key)?.unwrap_or(Period { begin, end: None, nonce, dmarc: unused, tls: unused });
    for counts in batch.reports {
        add(tx, &mut period, counts)?;
    }
    put(tx, &key, &period);
    put(tx, &Table::Batch.key(&[&begin.to_be_bytes(), &batch.id]), &());
    Ok(())
}

/// Adds to the rows of one report. Beyond a limit, only the existing rows still count.
fn add(tx: &mut Transaction, period: &mut Period, counts: Counts) -> Result<(), MachineError> {
    let begin = period.begin.to_be_bytes();
    let Counts { subject, site, rows } = counts;
    let kind = subject.kind.as_str().as_bytes();
    let id = id_of(&[kind, subject.domain.as_bytes()]);
    let site_key = Table::Site.key(&[&begin, kind, site.as_bytes()]);
    let key = Table::Pending.key(&[&begin, &id]);
    let of_period = if subject.kind == ReportKind::Dmarc { &mut period.dmarc } else { &mut period.tls };
    let mut of_site: Usage = get(tx, &site_key)?.unwrap_or_default();
    let mut exists = get::<Subject>(tx, &key)?.is_some();
    for (row, count) in rows {
        let row_key = Table::Count.key(&[&begin, &id, &id_of(&[row.as_bytes()])]);
        let before = get::<(String, u64)>(tx, &row_key)?.map(|(_, count)| count);
        if before.is_none() {
            let more = Usage { reports: u64::from(!exists), bytes: (row_key.len() + row.len()) as u64 };
            let Some(sums) = of_period.plus(more, PERIOD_MAX).zip(of_site.plus(more, SITE_MAX)) else {
                metrics::counter!("estafette_reports_uncounted_total").increment(count);
                continue;
            };
            (*of_period, of_site) = sums;
            exists = true;
        }
        put(tx, &row_key, &(row, before.unwrap_or(0).saturating_add(count)));
    }
    if exists {
        put(tx, &key, &subject);
        put(tx, &site_key, &of_site);
    }
    Ok(())
}

pub(super) fn close(tx: &mut Transaction, context: &Context, until: u64) -> Result<(), MachineError> {
    let closed = closed_until(tx)?;
    // Two closings within one second must still separate two periods.
    let until = until.min((context.time_ms / 1000).max(closed).saturating_add(1));
    let mut open = periods(tx)?;
    open.retain(|period| period.end.is_none() && period.begin < until);
    for period in &mut open {
        let midnight = (period.begin / DAY_SECONDS + 1).saturating_mul(DAY_SECONDS);
        period.end = Some(midnight.min(until) - 1);
        put(tx, &Table::Period.key(&[&period.begin.to_be_bytes()]), period);
    }
    if !open.is_empty() {
        put(tx, &Table::Closed.key(&[]), &until.max(closed));
    }
    Ok(())
}

pub(super) fn remove_sent(tx: &mut Transaction, begin: u64, subjects: &[Id]) -> Result<(), MachineError> {
    // Their counts stay until the period is dropped, which takes one range deletion for all.
    for subject in subjects {
        tx.delete(Family::SharedState, Table::Pending.key(&[&begin.to_be_bytes(), subject]));
    }
    if scan::<Subject>(tx, Table::Pending.range(&[&begin.to_be_bytes()]), 1)?.is_empty() {
        drop_period(tx, begin);
    }
    Ok(())
}

pub(super) fn drop_period(tx: &mut Transaction, begin: u64) {
    for table in [Table::Period, Table::Batch, Table::Site, Table::Pending, Table::Count] {
        tx.delete_range(Family::SharedState, table.range(&[&begin.to_be_bytes()]));
    }
}

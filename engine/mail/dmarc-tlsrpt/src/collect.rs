//! Counts messages and TLS sessions in memory, and adds the counts to the shared state.
//!
//! Memory is bounded by [`WEIGHT_MAX`], twice: once for the counts, and once for commands that are
//! not confirmed yet. When it is used up, only the existing rows still count.

use crate::state::outgoing::{Batch, Counts, Subject};
use crate::state::{Command, id_of};
use crate::{DAY_SECONDS, Error, Reports, to_json};
use estafette_api_types::{DmarcPolicy, DmarcRecord, ReportKind, TlsPolicyResult};
use estafette_message::registrable_domain;
use estafette_node::job::{Done, Job, Jobs};
use estafette_storage::now_ms;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

/// The approximate memory of the counts, in bytes.
const WEIGHT_MAX: usize = 16 * 1024 * 1024;
/// The memory of a row apart from its texts, including a share of the tables.
const ROW_WEIGHT: usize = 600;
/// The size at which a command is full, in bytes.
const BATCH_BYTES: usize = 128 * 1024;
/// The interval between flushes, and the shortest one while the memory is filling.
const FLUSH_INTERVAL: Duration = Duration::from_secs(60);
const FLUSH_INTERVAL_MIN: Duration = Duration::from_secs(5);

/// One message or one session.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize)]
#[serde(untagged)]
pub(crate) enum Row {
    Dmarc(DmarcRecord),
    Tls(TlsPolicyResult),
}

#[derive(Default)]
pub(crate) struct Collector {
    /// By the start of the day, the kind and the policy domain.
    tallies: HashMap<(u64, ReportKind, String), Tally>,
    weight: usize,
}

#[derive(Default)]
struct Tally {
    policy: DmarcPolicy,
    rows: HashMap<Row, u64>,
}

impl Collector {
    /// Counts a row. Returns `false` if it is new and the memory is used up.
    fn add(&mut self, now_ms: u64, domain: String, policy: DmarcPolicy, row: Row) -> bool {
        let kind = if matches!(row, Row::Dmarc(_)) { ReportKind::Dmarc } else { ReportKind::Tls };
        let key = (now_ms / 1000 / DAY_SECONDS * DAY_SECONDS, kind, domain);
        if let Some(tally) = self.tallies.get_mut(&key)
            && let Some(count) = tally.rows.get_mut(&row)
        {
            *count += 1;
            tally.policy = policy;
            return true;
        }
        if self.weight >= WEIGHT_MAX {
            return false;
        }
        self.weight += ROW_WEIGHT + key.2.len() + to_json(&row).len();
        let tally = self.tallies.entry(key).or_default();
        tally.policy = policy;
        tally.rows.insert(row, 1);
        true
    }

    /// Divides the counts into batches, whose IDs derive from `seed`.
    fn into_batches(self, seed: &[u8]) -> Vec<Batch> {
        let mut tallies = Vec::from_iter(self.tallies);
        tallies.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        let mut batches = Vec::<Batch>::new();
        let mut bytes = 0;
        for ((day, kind, domain), tally) in tallies {
            let site = registrable_domain(&domain).to_owned();
            let subject = Subject { kind, domain, policy: to_json(&tally.policy) };
            for (row, count) in tally.rows {
                if bytes >= BATCH_BYTES || batches.last().is_none_or(|batch| batch.day != day) {
                    batches.push(Batch {
                        id: id_of(&[seed, &batches.len().to_be_bytes()]),
                        day,
                        reports: Vec::new(),
                    });
                    bytes = 0;
                }
                let row = to_json(&row);
                let Some(batch) = batches.last_mut() else { continue };
                bytes += row.len();
                match batch.reports.last_mut().filter(|counts| counts.subject == subject) {
                    Some(counts) => counts.rows.push((row, count)),
                    None => {
                        let subject = subject.clone();
                        let site = site.clone();
                        batch.reports.push(Counts { subject, site, rows: vec![(row, count)] });
                    }
                }
            }
        }
        batches
    }
}

impl Reports {
    pub(crate) fn count(&self, domain: String, policy: DmarcPolicy, row: Row) {
        let mut collector = self.collector.lock();
        if !collector.add(now_ms(), domain, policy, row) {
            metrics::counter!("estafette_reports_uncounted_total").increment(1);
        }
        if collector.weight >= WEIGHT_MAX / 2 {
            self.is_filling.notify_one();
        }
    }

    /// Adds this node's counts to the shared state. It may be cancelled without losing any.
    ///
    /// # Errors
    /// [`Error::Raft`] without a quorum. The next call then tries again.
    #[crate::boxed]
    pub async fn flush(&self) -> Result<(), Error> {
        let mut unconfirmed = self.unconfirmed.lock().await;
        for is_first in [true, false] {
            while let Some(command) = unconfirmed.front() {
                match self.propose(command.clone()).await {
                    // A batch that cannot be applied is dropped, so that it does not block later ones.
                    Err(Error::Raft(error)) if error.is_set_aside() => {}
                    outcome => drop(outcome?),
                }
                unconfirmed.pop_front();
            }
            if is_first {
                let mut seed = [0; 16];
                getrandom::fill(&mut seed).map_err(|error| Error::Deferred(error.to_string()))?;
                let collector = std::mem::take(&mut *self.collector.lock());
                unconfirmed.extend(
                    collector.into_batches(&seed).into_iter().map(|batch| Command::Count(batch).encode()),
                );
            }
        }
        Ok(())
    }

    pub(crate) fn start_flush(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = Job::every("report-flush", FLUSH_INTERVAL_MIN)
            .woken_by(&self.is_filling, FLUSH_INTERVAL - FLUSH_INTERVAL_MIN)
            .backoff(FLUSH_INTERVAL_MIN, FLUSH_INTERVAL);
        jobs.add(job, self, |reports| async move {
            reports.flush().await?;
            Ok(Done)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(collector: &mut Collector, now_ms: u64, domain: &str) -> bool {
        collector.add(now_ms, domain.to_owned(), DmarcPolicy::default(), Row::Dmarc(DmarcRecord::default()))
    }

    #[test]
    fn a_flood_of_domains_is_bounded_and_known_rows_still_count() {
        let mut collector = Collector::default();
        assert!(add(&mut collector, 0, "real.example"));
        let taken =
            (0..100_000).take_while(|number| add(&mut collector, 0, &format!("{number}.flood.example")));
        let taken = taken.count() as u64;
        assert!(taken < 30_000 && add(&mut collector, 0, "real.example"));
        let batches = collector.into_batches(b"seed");
        let rows = batches.iter().flat_map(|batch| &batch.reports).flat_map(|counts| &counts.rows);
        assert_eq!(rows.map(|(_, count)| count).sum::<u64>(), taken + 2);
        let ids = std::collections::BTreeSet::from_iter(batches.iter().map(|batch| batch.id));
        assert!(ids.len() == batches.len() && ids.len() > 1);
    }

    #[test]
    fn midnight_separates_batches() {
        let mut collector = Collector::default();
        for now_ms in [DAY_SECONDS * 1000 - 1, DAY_SECONDS * 1000] {
            add(&mut collector, now_ms, "example.org");
        }
        assert_eq!(
            Vec::from_iter(collector.into_batches(b"").iter().map(|batch| batch.day)),
            [0, DAY_SECONDS]
        );
    }
}

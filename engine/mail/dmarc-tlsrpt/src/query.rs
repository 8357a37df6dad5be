//! Lists, shows and sums the received reports of a domain. The caller checks the permissions.

use crate::state::{Id, incoming};
use crate::{DAY_SECONDS, Error, Reports};
use estafette_api_types::{
    DmarcRecord, DmarcSource, Page, Report, ReportDetails, ReportInfo, ReportKind, ReportQuery,
    ReportSummary, TlsFailure,
};
use estafette_node::admission::Claimant;
use estafette_storage::{Read, now_ms};
use estafette_types::DomainId;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::Read as _;

/// The most entries of a list, or of a table of a summary.
const LISTED_MAX: usize = 1000;
/// The most sources, and the most TLS failures, that a summary tells apart. The totals count all.
const GROUPS_MAX: usize = 100_000;
/// The most domains of each kind that are named for a source.
const NAMES_MAX: usize = 5;

impl Reports {
    /// Returns a page of the reports of a domain, the newest first. It is empty if `query.after` has
    /// expired.
    ///
    /// # Errors
    /// [`Error::Raft`] without a quorum, or [`Error::Rows`].
    #[crate::boxed]
    pub async fn list(&self, domain: DomainId, query: ReportQuery) -> Result<Page<ReportInfo>, Error> {
        let since_ms = self.since_ms(&query);
        let after = query.after.clone();
        let limit = limit(&query);
        let mut items = self.read(domain, move |rows| selected(rows, domain, &query, since_ms)).await?;
        if let Some(after) = after {
            items.drain(
                ..items.iter().position(|info| info.id == after).map_or(items.len(), |index| index + 1),
            );
        }
        let more = items.len() > limit;
        items.truncate(limit);
        let next = items.last().filter(|_| more).map(|last| last.id.clone());
        Ok(Page::with_next(items, next))
    }

    /// Returns the report with this ID, if the domain has it.
    ///
    /// # Errors
    /// As for [`Reports::list`].
    #[crate::boxed]
    pub async fn show(&self, domain: DomainId, id: String) -> Result<Option<ReportDetails>, Error> {
        let since_ms = self.retained_since_ms();
        let found = self.read(domain, move |rows| details(rows, domain, &id)).await?;
        Ok(found.filter(|found| found.info.received_ms >= since_ms))
    }

    /// Sums the reports of a domain.
    ///
    /// # Errors
    /// As for [`Reports::list`].
    #[crate::boxed]
    pub async fn summary(&self, domain: DomainId, query: ReportQuery) -> Result<ReportSummary, Error> {
        let since_ms = self.since_ms(&query);
        self.read(domain, move |rows| {
            let mut sums = Sums::default();
            let mut reports = selected(rows, domain, &query, since_ms)?;
            // Forged reports must not use up the groups.
            reports.sort_by_key(|info| info.authenticated.is_none());
            for info in reports {
                details(rows, domain, &info.id)?.into_iter().for_each(|report| sums.add(report));
            }
            Ok(sums.finish(limit(&query)))
        })
        .await
    }

    fn since_ms(&self, query: &ReportQuery) -> u64 {
        let asked =
            query.days.map_or(0, |days| now_ms().saturating_sub(u64::from(days) * DAY_SECONDS * 1000));
        asked.max(self.retained_since_ms())
    }

    /// Runs `work` on a view that has every report whose message was acknowledged.
    async fn read<T: Send + 'static>(
        &self,
        domain: DomainId,
        work: impl FnOnce(&dyn Read) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.shared_state.read_barrier().await?;
        let claimant = Claimant::domain(&self.mail.directory().read(), Some(domain));
        let permit = crate::turn(&self.querying, claimant).await?;
        let store = self.mail.store().clone();
        permit.run(move || work(&store.view())).await?
    }
}

fn limit(query: &ReportQuery) -> usize {
    query.limit.unwrap_or(LISTED_MAX).clamp(1, LISTED_MAX)
}

fn selected(
    rows: &dyn Read,
    domain: DomainId,
    query: &ReportQuery,
    since_ms: u64,
) -> Result<Vec<ReportInfo>, Error> {
    let mut found = Vec::new();
    for entry in incoming::entries(rows, domain.0)? {
        let info: ReportInfo = serde_json::from_str(&entry.info).map_err(Error::malformed)?;
        if info.received_ms >= since_ms
            && query.kind.is_none_or(|kind| kind == info.kind)
            && (info.authenticated.is_some() || !query.authenticated)
        {
            found.push(info);
        }
    }
    found.sort_unstable_by(|one, other| (other.received_ms, &other.id).cmp(&(one.received_ms, &one.id)));
    Ok(found)
}

fn details(rows: &dyn Read, domain: DomainId, id: &str) -> Result<Option<ReportDetails>, Error> {
    let Some(id) = hex::decode(id).ok().and_then(|id| Id::try_from(id).ok()) else { return Ok(None) };
    let Some((entry, content)) = incoming::report(rows, domain.0, &id)? else { return Ok(None) };
    let mut json = String::new();
    flate2::read::DeflateDecoder::new(content.as_slice())
        .read_to_string(&mut json)
        .map_err(Error::malformed)?;
    let report: Report = serde_json::from_str(&json).map_err(Error::malformed)?;
    Ok(Some(ReportDetails { info: serde_json::from_str(&entry.info).map_err(Error::malformed)?, report }))
}

#[derive(Default)]
struct Sums {
    summary: ReportSummary,
    sources: BTreeMap<String, DmarcSource>,
    /// By result type, MX host and reason.
    failures: BTreeMap<(String, String, String), u64>,
}

/// The counts are a stranger's, and may be huge.
fn add_to(sum: &mut u64, count: u64) {
    *sum = sum.saturating_add(count);
}

fn name(names: &mut Vec<String>, name: &str) {
    if names.len() < NAMES_MAX && !name.is_empty() && !names.iter().any(|known| known == name) {
        names.push(name.to_owned());
    }
}

impl Sums {
    fn add(&mut self, ReportDetails { info, report }: ReportDetails) {
        let totals =
            if info.kind == ReportKind::Dmarc { &mut self.summary.dmarc } else { &mut self.summary.tls };
        totals.reports += 1;
        totals.unauthenticated += u64::from(info.authenticated.is_none());
        add_to(&mut totals.passed, info.passed);
        add_to(&mut totals.failed, info.failed);
        report.dmarc_records.iter().for_each(|record| self.add_record(record));
        for failure in report.tls_policies.into_iter().flat_map(|policy| policy.failures) {
            let key = (failure.result_type, failure.mx_host, failure.reason);
            if self.failures.len() < GROUPS_MAX || self.failures.contains_key(&key) {
                add_to(self.failures.entry(key).or_default(), failure.count);
            }
        }
    }

    fn add_record(&mut self, record: &DmarcRecord) {
        if self.sources.len() >= GROUPS_MAX && !self.sources.contains_key(&record.source_ip) {
            return;
        }
        let source = self.sources.entry(record.source_ip.clone()).or_default();
        let passes = record.dkim_aligned || record.spf_aligned;
        let sums = [
            (&mut source.passed, passes),
            (&mut source.failed, !passes),
            (&mut source.dkim_aligned, record.dkim_aligned),
            (&mut source.spf_aligned, record.spf_aligned),
            (&mut source.quarantined, record.disposition == "quarantine"),
            (&mut source.rejected, record.disposition == "reject"),
        ];
        sums.into_iter().filter(|(_, applies)| *applies).for_each(|(sum, _)| add_to(sum, record.count));
        name(&mut source.header_from, &record.header_from);
        for result in record.dkim.iter().chain(&record.spf).filter(|result| result.result == "pass") {
            name(&mut source.authenticated_as, &result.domain);
        }
    }

    fn finish(self, limit: usize) -> ReportSummary {
        let source = |(source_ip, source)| DmarcSource { source_ip, ..source };
        let failure = |((result_type, mx_host, reason), count)| TlsFailure {
            result_type,
            mx_host,
            reason,
            count,
            ..TlsFailure::default()
        };
        let mut sources = Vec::from_iter(self.sources.into_iter().map(source));
        let mut tls_failures = Vec::from_iter(self.failures.into_iter().map(failure));
        sources.sort_by_key(|source| Reverse(source.passed.saturating_add(source.failed)));
        tls_failures.sort_by_key(|failure| Reverse(failure.count));
        let more = sources.len().max(tls_failures.len()) > limit;
        sources.truncate(limit);
        tls_failures.truncate(limit);
        ReportSummary { sources, tls_failures, more, ..self.summary }
    }
}

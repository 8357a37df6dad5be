//! Builds the reports of the closed periods, and hands them to their destinations.
//!
//! The ID of a queue entry derives from the report and the destination, so a new leader that repeats
//! a report adds no second message. An HTTPS request can be repeated; it has the same report ID.
//! Reports have the null sender, and so cause neither DSNs nor auto-replies.

use crate::discover::discover;
use crate::format::{Destination, Target, clean, mail};
use crate::state::outgoing::{self, Period, Subject};
use crate::state::{Command, Id, id_of};
use crate::{DAY_SECONDS, Error, Reports};
use bytes::Bytes;
use estafette_api_types::{DmarcRecord, Report, ReportKind, SentReports, TlsPolicyResult};
use estafette_delivery::{Author, Incoming, ReportAddress, compose};
use estafette_egress::{ConnectError, HttpError, HttpLimits};
use estafette_node::admission::Claimant;
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use estafette_types::{Address, Domain};
use futures_util::{StreamExt, stream};
use std::collections::HashSet;
use std::time::Duration;

/// The most reports that are in progress at once. Most of their time goes into DNS.
const CONCURRENT_MAX: usize = 16;
/// The most finished reports that one command removes.
const REMOVED_MAX: usize = 100;
/// How long after its end the reports of a period are given up. RFC 8460 §5.5 asks for a day.
const GIVE_UP_SECONDS: u64 = 3 * DAY_SECONDS;
const POST_LIMITS: HttpLimits = HttpLimits { max_bytes: 64 * 1024, timeout: Duration::from_secs(30) };

/// The destinations that have a report which is still pending for another destination.
#[derive(Default)]
pub(crate) struct Progress(parking_lot::Mutex<HashSet<Id>>);

impl Reports {
    /// Tries once to send each report of the closed periods.
    pub(crate) async fn send_round(&self) -> Result<SentReports, Error> {
        let progress = self.progress.lock().await;
        self.shared_state.read_barrier().await?;
        let mut totals = SentReports::default();
        for period in outgoing::periods(self.mail.store())? {
            let Some(end) = period.end else { continue };
            let pending = outgoing::pending(self.mail.store(), period.begin)?;
            let confirmed_ms = self.mail.peers().confirmed_time_ms();
            let is_late = confirmed_ms.is_some_and(|now_ms| now_ms / 1000 > end + GIVE_UP_SECONDS);
            if is_late && !pending.is_empty() {
                tracing::warn!(
                    reports = pending.len(),
                    "giving up DMARC and TLS reports that could not be sent"
                );
            }
            if is_late || pending.is_empty() {
                self.propose(Command::Drop { begin: period.begin }.encode()).await?;
            } else {
                self.send_period(&period, pending, &progress, &mut totals).await?;
            }
        }
        if totals.deferred == 0 {
            progress.0.lock().clear();
        }
        Ok(totals)
    }

    async fn send_period(
        &self,
        period: &Period,
        pending: Vec<(Id, Subject)>,
        progress: &Progress,
        totals: &mut SentReports,
    ) -> Result<(), Error> {
        let attempts = stream::iter(pending).map(|(id, subject)| async move {
            let result = self.send_report(period, id, &subject, progress).await;
            (id, subject, result)
        });
        let mut chunks = std::pin::pin!(attempts.buffer_unordered(CONCURRENT_MAX).chunks(REMOVED_MAX));
        while let Some(chunk) = chunks.next().await {
            let mut subjects = Vec::new();
            for (id, Subject { kind, domain, .. }, result) in chunk {
                let (total, label) = match &result {
                    Ok(true) => (&mut totals.sent, "sent"),
                    Ok(false) => (&mut totals.skipped, "skipped"),
                    Err(_) => (&mut totals.deferred, "deferred"),
                };
                *total += 1;
                metrics::counter!("estafette_reports_sent_total", "kind" => kind.as_str(), "result" => label)
                    .increment(1);
                match result {
                    Ok(_) => subjects.push(id),
                    Err(error) => tracing::info!(kind = kind.as_str(), domain, %error, "report deferred"),
                }
            }
            if !subjects.is_empty() {
                self.propose(Command::Sent { begin: period.begin, subjects }.encode()).await?;
            }
            if !self.shared_state.group().is_leader() {
                return Err(Error::Deferred("another node has taken over the sending of reports".to_owned()));
            }
        }
        Ok(())
    }

    /// Returns whether any destination got the report. After an error, it must be tried again.
    async fn send_report(
        &self,
        period: &Period,
        id: Id,
        subject: &Subject,
        progress: &Progress,
    ) -> Result<bool, Error> {
        let is_enabled = match subject.kind {
            ReportKind::Dmarc => self.settings.load().send_dmarc,
            ReportKind::Tls => self.settings.load().send_tls,
        };
        // The name comes from a stranger's message, and goes into header fields.
        if !is_enabled
            || !Domain::parse(&subject.domain).is_ok_and(|domain| domain.to_ascii() == subject.domain)
        {
            return Ok(false);
        }
        let mut found = discover(self.net.resolver(), subject.kind, &subject.domain).await?;
        if found.destinations.is_empty() {
            return found.error.map_or(Ok(false), Err);
        }
        let unique = id_of(&[&period.nonce, &id]);
        let store = self.mail.store().clone();
        let head = self.head(period, &unique, subject);
        let begin = period.begin;
        let subject = subject.clone();
        let built = tokio::task::spawn_blocking(move || {
            let report = filled(head, &subject, &outgoing::counts(&store, begin, &id)?)?;
            Ok::<_, Error>(report.map(|report| (Bytes::from(mail::compressed(&report)), report)))
        });
        let Some((file, report)) = built.await?? else { return Ok(false) };
        let mut is_sent = false;
        for destination in &found.destinations {
            let target = destination.target.to_string();
            let delivery = id_of(&[&unique, target.as_bytes()]);
            if progress.0.lock().contains(&delivery) {
                is_sent = true;
                continue;
            }
            match self.deliver(&report, &file, destination, delivery).await {
                Ok(None) => {
                    tracing::info!(
                        domain = report.domain,
                        destination = target,
                        id = report.report_id,
                        "report sent"
                    );
                    progress.0.lock().insert(delivery);
                    is_sent = true;
                }
                Ok(Some(reason)) => {
                    tracing::info!(domain = report.domain, destination = target, reason, "report not sent")
                }
                Err(error) => found.error = Some(error),
            }
        }
        found.error.map_or(Ok(is_sent), Err)
    }

    /// Returns the report without its rows.
    fn head(&self, period: &Period, unique: &Id, subject: &Subject) -> Report {
        let settings = self.settings.load();
        let from = Address::parse(&settings.from).map(|from| compose::header_address(&from));
        let contact = from.unwrap_or_else(|_| format!("postmaster@{}", self.own_domain()));
        let submitter = contact.rsplit('@').next().unwrap_or_default().to_owned();
        Report {
            report_id: format!("{}@{submitter}", hex::encode(unique)),
            organization: if settings.organization.is_empty() {
                submitter
            } else {
                clean(&settings.organization)
            },
            contact,
            domain: subject.domain.clone(),
            begin_ms: period.begin * 1000,
            end_ms: period.end.unwrap_or(period.begin) * 1000,
            ..Report::default()
        }
    }

    /// Returns the default domain of the From address, in A-labels.
    fn own_domain(&self) -> String {
        let directory = self.mail.directory().read();
        let own = directory.closest_hosted(&self.hostname).map(|(name, _)| name);
        let own = own.or_else(|| Some(directory.service_address()?.domain.clone()));
        let domain = own.or_else(|| Some(directory.postmaster_domain()?.name.clone()));
        domain.map_or_else(|| self.hostname.clone(), |domain| domain.to_ascii())
    }

    /// Returns why the destination can never take the report, or `None` if it has taken it.
    async fn deliver(
        &self,
        report: &Report,
        file: &Bytes,
        to: &Destination,
        id: Id,
    ) -> Result<Option<String>, Error> {
        match &to.target {
            // The limit applies after compression and encoding (RFC 7489 §7.2.1).
            Target::Mail(_) if to.max_bytes.is_some_and(|max| file.len().div_ceil(3) as u64 * 4 > max) => {
                Ok(Some("the report exceeds the size limit of the destination".to_owned()))
            }
            Target::Mail(address) => self.deliver_mail(report, file, address, id).await,
            Target::Https(url) => self.post(url, file.clone()).await,
        }
    }

    async fn deliver_mail(
        &self,
        report: &Report,
        file: &[u8],
        to: &Address,
        id: Id,
    ) -> Result<Option<String>, Error> {
        let (own, shard) = {
            let directory = self.mail.directory().read();
            // Every leader must choose the same queue, because only that one knows the ID.
            (ReportAddress::of(&directory, to), directory.shards().first().copied())
        };
        // Mail within the cluster does not pass the SMTP pipeline, which takes the reports.
        if let Some(own) = own {
            let permit = crate::turn(&self.unpacking, Claimant::UNRESTRICTED).await?;
            match self.store(&permit, report.clone(), report.contact.rsplit('@').next()).await {
                Ok(()) if own == ReportAddress::Implicit => return Ok(None),
                Err(error) if error.is_transient() => return Err(error),
                _ => {}
            }
        }
        let shard = shard.ok_or_else(|| Error::Deferred("the cluster has no shard yet".to_owned()))?;
        let incoming = Incoming::generated(
            EntryId(id),
            shard,
            Author::Nobody,
            mail::compose(report, file, to, now_ms()),
        );
        match self.acceptor.accept(incoming).await.problem() {
            Some(problem) if problem.is_transient() => {
                Err(Error::Deferred(format!("cannot queue the report for {to}: {problem:?}")))
            }
            Some(_) => Ok(Some("the address is hosted here and rejects mail".to_owned())),
            _ => Ok(None),
        }
    }

    /// RFC 8460 §5.4.
    async fn post(&self, url: &str, file: Bytes) -> Result<Option<String>, Error> {
        match self.net.http().post(url, "application/tlsrpt+gzip", file, POST_LIMITS).await {
            Ok(response) => match response.status().as_u16() {
                200..300 => Ok(None),
                status @ (408 | 429 | 500..) => {
                    Err(Error::Deferred(format!("{url} responded with status {status}")))
                }
                status => Ok(Some(format!("HTTP status {status}"))),
            },
            Err(
                error @ (HttpError::Url(_)
                | HttpError::TooLarge(_)
                | HttpError::Connect(ConnectError::Refused(_))),
            ) => Ok(Some(error.to_string())),
            Err(error) => Err(Error::Deferred(format!("cannot post to {url}: {error}"))),
        }
    }
}

/// Adds the stored rows to a report. Returns `None` if another leader has removed them meanwhile.
fn filled(mut report: Report, subject: &Subject, rows: &[(String, u64)]) -> Result<Option<Report>, Error> {
    if subject.kind == ReportKind::Dmarc {
        report.dmarc_policy = Some(serde_json::from_str(&subject.policy).map_err(Error::malformed)?);
    }
    for (row, count) in rows {
        if subject.kind == ReportKind::Dmarc {
            let record: DmarcRecord = serde_json::from_str(row).map_err(Error::malformed)?;
            report.dmarc_records.push(DmarcRecord { count: *count, ..record });
        } else {
            add_sessions(
                &mut report.tls_policies,
                serde_json::from_str(row).map_err(Error::malformed)?,
                *count,
            );
        }
    }
    report.dmarc_records.sort_by_key(|record| std::cmp::Reverse(record.count));
    Ok((!rows.is_empty()).then_some(report))
}

/// Adds `count` sessions like `session`, which has one failure or none, to the entry of their policy.
fn add_sessions(policies: &mut Vec<TlsPolicyResult>, mut session: TlsPolicyResult, count: u64) {
    let failure = session.failures.pop();
    let known = policies.iter().position(|known| {
        (&known.policy_type, &known.policy, &known.mx_hosts)
            == (&session.policy_type, &session.policy, &session.mx_hosts)
    });
    let index = known.unwrap_or_else(|| {
        policies.push(session);
        policies.len() - 1
    });
    let Some(result) = policies.get_mut(index) else { return };
    match failure {
        Some(mut failure) => {
            failure.count = count;
            result.failed += count;
            result.failures.push(failure);
        }
        None => result.successful += count,
    }
}

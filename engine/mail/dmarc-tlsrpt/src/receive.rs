//! Stores the reports that arrive for hosted domains.
//!
//! A report is filed under the hosted domain that it is about, whichever report address got it.

use crate::format::{self, MESSAGE_MAX_BYTES, kind_of};
use crate::state::incoming::{self, Entry, NewReport, Stored};
use crate::state::{Command, decode, id_of};
use crate::{Error, Reports, to_json};
use estafette_api_types::{Report, ReportInfo};
use estafette_message::registrable_domain;
use estafette_node::admission::{Claimant, Permit};
use estafette_raft::NewBlob;
use estafette_storage::now_ms;
use estafette_types::{Domain, DomainId};
use std::io::Write;

/// The bounds of a domain's share of `reports.max_storage`, in bytes.
const BUDGET_MIN: u64 = 256 * 1024;
const BUDGET_MAX: u64 = 16 * 1024 * 1024;
/// The bytes of a report's keys.
const KEYS_COST: u64 = 128;
/// The most compression that a report gets credit for. This bounds the work of a summary.
const COMPRESSION_MAX: u64 = 16;

impl Reports {
    /// Stores the reports in a message. `authenticated` is the domain of its From address, if SPF or
    /// DKIM has authenticated it. A TLS report that names no domain is filed under the domain `to`. A
    /// duplicate succeeds without effect.
    ///
    /// # Errors
    /// If any report is not stored. Unless the error [is transient](Error::is_transient), the caller
    /// should deliver the message to a person.
    #[crate::boxed]
    pub async fn receive(
        &self,
        message: NewBlob,
        to: String,
        authenticated: Option<&str>,
    ) -> Result<(), Error> {
        let received = self.read_and_store(message, to, authenticated).await;
        if let Err(error) = &received {
            let result = if error.is_transient() { "deferred" } else { "unusable" };
            metrics::counter!("estafette_reports_received_total", "result" => result).increment(1);
        }
        received
    }

    async fn read_and_store(
        &self,
        message: NewBlob,
        to: String,
        authenticated: Option<&str>,
    ) -> Result<(), Error> {
        if message.len() > MESSAGE_MAX_BYTES as u64 {
            return Err(Error::TooLarge("size"));
        }
        let permit = crate::turn(&self.unpacking, Claimant::UNRESTRICTED).await?;
        let read = move || format::read_message(&message.read(0..message.len())?.concat(), &to);
        let mut result = Ok(());
        for report in permit.run(read).await?? {
            match self.store(&permit, report, authenticated).await {
                Err(error) if error.is_transient() => return Err(error),
                stored => result = result.and(stored),
            }
        }
        result
    }

    pub(crate) async fn store(
        &self,
        permit: &Permit,
        report: Report,
        authenticated: Option<&str>,
    ) -> Result<(), Error> {
        let (domain, (_, domains, _)) = {
            let directory = self.mail.directory().read();
            (directory.closest_hosted(&report.domain), directory.counts())
        };
        let name = report.domain.clone();
        let Some((_, domain)) = domain else { return Err(Error::NotHosted(name)) };
        let budget =
            (self.settings.load().max_storage.bytes() / domains.max(1) as u64).clamp(BUDGET_MIN, BUDGET_MAX);
        let authenticated =
            authenticated.and_then(|name| Domain::parse(name).ok()).map(|name| name.to_ascii());
        let store = self.mail.store().clone();
        let (new, is_known) = permit
            .run(move || {
                let new = packed(&report, domain, authenticated, budget);
                incoming::report(&store, new.domain, &new.id).map(|known| (new, known.is_some()))
            })
            .await??;
        // Neither a duplicate nor a report that can never fit is worth a log entry on every node.
        let stored = match is_known {
            true => Some(Stored::Duplicate),
            false if new.entry.cost > budget / 2 => Some(Stored::NoSpace),
            false => decode(&self.propose(Command::Store(new).encode()).await?),
        };
        let result = match stored {
            Some(Stored::New) => "stored",
            Some(Stored::Duplicate) => "duplicate",
            Some(Stored::NoSpace) | None => return Err(Error::NoSpace(name)),
        };
        metrics::counter!("estafette_reports_received_total", "result" => result).increment(1);
        Ok(())
    }
}

fn packed(report: &Report, domain: DomainId, authenticated: Option<String>, budget: u64) -> NewReport {
    let kind = kind_of(report);
    let reporter = authenticated.as_deref().map_or("", registrable_domain).to_owned();
    // The reporter is part of the identity, so that a stranger cannot take the ID of a real report.
    // Some reporters use one ID for several domains, or on every day.
    let begin = report.begin_ms.to_be_bytes();
    let end = report.end_ms.to_be_bytes();
    let texts = [kind.as_str(), &reporter, &report.organization, &report.report_id, &report.domain];
    let id = id_of(&[texts.map(str::as_bytes).as_slice(), &[&begin[..], &end[..]]].concat());
    let of_dmarc = report.dmarc_records.iter().map(|record| {
        if record.dkim_aligned || record.spf_aligned { (record.count, 0) } else { (0, record.count) }
    });
    let counts = of_dmarc.chain(report.tls_policies.iter().map(|policy| (policy.successful, policy.failed)));
    let (passed, failed) =
        counts.fold((0_u64, 0_u64), |sum, one| (sum.0.saturating_add(one.0), sum.1.saturating_add(one.1)));
    let info = to_json(&ReportInfo {
        id: hex::encode(id),
        kind,
        received_ms: now_ms(),
        authenticated,
        organization: report.organization.clone(),
        domain: report.domain.clone(),
        begin_ms: report.begin_ms,
        end_ms: report.end_ms,
        passed,
        failed,
    });
    let json = to_json(report);
    let mut encoder = flate2::write::DeflateEncoder::new(Vec::new(), flate2::Compression::default());
    // Writing to memory cannot fail.
    let content = encoder.write_all(json.as_bytes()).and_then(|()| encoder.finish()).unwrap_or_default();
    let cost =
        KEYS_COST + info.len() as u64 + (content.len() as u64).max(json.len() as u64 / COMPRESSION_MAX);
    NewReport { domain: domain.0, id, reporter, budget, entry: Entry { cost, info }, content }
}

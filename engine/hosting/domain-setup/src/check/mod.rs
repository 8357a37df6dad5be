//! Runs the checks of all records and hosts concurrently, and collects their results.

mod dane;
mod hosts;
mod policies;
mod spf;

use crate::Setup;
use estafette_api_types::{DnsCheck, DnsProblem, DnsPurpose, DnsRecord, DnsStatus, DomainDns};
use estafette_egress::{Answer, DnsError, Net};
use estafette_model::{Phrase, phrase};
use futures_util::future::{join, join_all};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// The time limit for the check of one record or host.
const CHECK_TIMEOUT: Duration = Duration::from_secs(45);
/// The most published records of one name that are examined further.
const RECORDS_MAX: usize = 20;

const RETRY: &str = "Try again. If the failure persists, check the name servers and the DNSSEC signatures.";

/// What all checks of a domain share.
struct Checker<'a> {
    setup: &'a Setup,
    net: &'a Net,
    /// The addresses of the server's own host names.
    hosts: BTreeMap<String, Result<Answer<IpAddr>, DnsError>>,
}

/// The result of one check, as it is collected.
#[derive(Default)]
struct Report(DnsCheck);

/// The code and the values of a problem, from which a client can translate its message and fix.
struct Kind(&'static str, BTreeMap<String, String>, Option<Phrase>);

fn kind(code: &'static str) -> Kind {
    Kind(code, BTreeMap::new(), None)
}

impl Kind {
    fn with_detail(self, detail: &Phrase) -> Kind {
        Kind(self.0, self.1, Some(detail.clone())).with("detail", detail)
    }

    fn with(mut self, name: &str, value: impl std::fmt::Display) -> Kind {
        self.1.insert(name.to_owned(), value.to_string());
        self
    }
}

fn describe(error: &DnsError) -> Phrase {
    match error {
        DnsError::InvalidName(name) => phrase!("dns-name", name = name),
        DnsError::Failed { name, kind, reason } => {
            phrase!("dns-failed", name = name, kind = *kind, detail = reason)
        }
    }
}

impl Report {
    fn add(&mut self, status: DnsStatus, kind: Kind, message: impl Into<String>, fix: impl Into<String>) {
        let code = kind.0.to_owned();
        let values = kind.1;
        let detail = kind.2;
        self.0.status = self.0.status.max(status);
        self.0.problems.push(DnsProblem {
            status,
            code,
            values,
            detail,
            message: message.into(),
            fix: fix.into(),
        });
    }

    fn wrong(&mut self, kind: Kind, message: impl Into<String>, fix: impl Into<String>) {
        self.add(DnsStatus::Wrong, kind, message, fix);
    }

    fn warn(&mut self, kind: Kind, message: impl Into<String>, fix: impl Into<String>) {
        self.add(DnsStatus::Warning, kind, message, fix);
    }

    fn absent(&mut self, record: &DnsRecord) {
        self.add(
            absence(record),
            kind("absent"),
            "The record is not published.",
            "Publish the expected value.",
        );
    }

    fn finish(mut self, outcome: Result<Result<(), DnsError>, tokio::time::error::Elapsed>) -> DnsCheck {
        match outcome {
            Ok(Ok(())) => {}
            Ok(Err(error @ DnsError::InvalidName(_))) => self.wrong(
                kind("invalid-name").with_detail(&describe(&error)),
                format!("{error}."),
                "Correct the name.",
            ),
            Ok(Err(error)) => self.add(
                DnsStatus::Unknown,
                kind("lookup-failed").with_detail(&describe(&error)),
                format!("{error}."),
                RETRY,
            ),
            Err(_) => self.add(DnsStatus::Unknown, kind("timeout"), "The DNS look-ups took too long.", RETRY),
        }
        self.0
    }
}

fn absence(record: &DnsRecord) -> DnsStatus {
    if record.required { DnsStatus::Missing } else { DnsStatus::Warning }
}

pub(crate) async fn all(setup: &Setup, net: &Net, dns: &mut DomainDns) {
    let addresses = join_all(dns.hosts.iter().map(|host| net.resolver().ips(&host.name))).await;
    let hosts = dns.hosts.iter().map(|host| host.name.clone()).zip(addresses).collect();
    let checker = Checker { setup, net, hosts };
    let records = join_all(dns.records.iter().map(|record| checker.record(record)));
    let hosts = join_all(dns.hosts.iter().map(|host| checker.host(&host.name)));
    let (records, hosts) = join(records, hosts).await;
    dns.status = records.iter().chain(&hosts).map(|check| check.status).max();
    dns.records.iter_mut().zip(records).for_each(|(record, check)| record.check = Some(check));
    dns.hosts.iter_mut().zip(hosts).for_each(|(host, check)| host.check = Some(check));
}

impl Checker<'_> {
    async fn record(&self, record: &DnsRecord) -> DnsCheck {
        let mut report = Report::default();
        let check = Box::pin(async {
            let report = &mut report;
            match record.purpose {
                _ if record.later => self.later(record, report).await,
                DnsPurpose::Mx => self.mx(record, report).await,
                DnsPurpose::Spf => self.spf(record, report).await,
                DnsPurpose::Dkim if record.kind == "CNAME" => self.dkim_delegation(record, report).await,
                DnsPurpose::Dkim => self.dkim(record, report).await,
                DnsPurpose::Dmarc => self.dmarc(record, report).await,
                DnsPurpose::MtaSts => self.mta_sts(record, report).await,
                DnsPurpose::MtaStsHost => self.policy_host(record, report).await,
                DnsPurpose::TlsRpt => self.tls_rpt(record, report).await,
                DnsPurpose::UaAutoConfig if record.kind == "TXT" => {
                    self.user_agent_digest(record, report).await
                }
                DnsPurpose::Autoconfig | DnsPurpose::Autodiscover | DnsPurpose::UaAutoConfig => {
                    self.alias(record, report).await
                }
                DnsPurpose::Manager | DnsPurpose::MailHost => self.domain_host(record, report).await,
                DnsPurpose::Tlsa => self.tlsa(record, report).await,
                DnsPurpose::Srv => self.srv(record, report).await,
            }
        });
        let outcome = tokio::time::timeout(CHECK_TIMEOUT, check).await;
        report.finish(outcome)
    }

    async fn host(&self, name: &str) -> DnsCheck {
        let mut report = Report::default();
        let outcome = tokio::time::timeout(CHECK_TIMEOUT, Box::pin(self.own_host(name, &mut report))).await;
        report.finish(outcome)
    }

    /// Returns the addresses of one of the server's host names.
    fn addresses(&self, name: &str) -> Result<&[IpAddr], DnsError> {
        match self.hosts.get(name) {
            Some(Ok(answer)) => Ok(&answer.records),
            Some(Err(error)) => Err(error.clone()),
            None => Ok(&[]),
        }
    }

    /// Returns whether there are addresses, and all of them are the server's.
    fn are_ours(&self, addresses: &[IpAddr]) -> Result<bool, DnsError> {
        let known = || self.hosts.values().flatten().flat_map(|answer| &answer.records);
        if addresses.iter().all(|address| known().any(|own| own == address)) {
            return Ok(!addresses.is_empty());
        }
        self.hosts
            .values()
            .find_map(|answer| answer.as_ref().err())
            .map_or(Ok(false), |error| Err(error.clone()))
    }

    /// Returns the one TXT record of this kind, or else reports why there is not exactly one.
    async fn single(
        &self,
        record: &DnsRecord,
        version: &str,
        is_of_kind: impl Fn(&str) -> bool,
        report: &mut Report,
    ) -> Result<Option<String>, DnsError> {
        let texts = self.net.resolver().txt(&record.name).await?.records;
        let (own, others): (Vec<String>, Vec<String>) = texts.into_iter().partition(|text| is_of_kind(text));
        report.0.found.clone_from(&own);
        let resembles = |text: &String| text.to_ascii_lowercase().contains(&version.to_ascii_lowercase());
        if own.len() > 1 {
            let count = own.len();
            let title = record.purpose.title();
            let message = format!("There are {count} {title} records, so that none of them is valid.");
            report.wrong(kind("several").with("title", title), message, "Merge them into one record.");
        } else if let Some(text) = own.into_iter().next() {
            return Ok(Some(text));
        } else if let Some(text) = others.into_iter().find(resembles) {
            report.0.found.push(text);
            let message = format!("The record is ignored, because it does not begin with exactly {version}.");
            report.wrong(
                kind("ignored").with("version", version),
                message,
                "Check its case and separators, and remove quotes and spaces before it.",
            );
        } else {
            self.absent_text(record, report).await;
        }
        Ok(None)
    }

    /// Reports an absent TXT record. Many DNS editors append the domain to the name that is entered.
    async fn absent_text(&self, record: &DnsRecord, report: &mut Report) {
        let doubled = format!("{}.{}", record.name, self.setup.domain);
        let found = self.net.resolver().txt(&doubled).await;
        if found.is_ok_and(|found| found.records.iter().any(|text| record.values.contains(text))) {
            let message = format!("The record is published under the wrong name, {doubled}.");
            report.add(
                absence(record),
                kind("doubled").with("name", &doubled),
                message,
                "Enter the name without the domain, or with a final dot.",
            );
        } else {
            report.absent(record);
        }
    }
}

fn joined(addresses: &[IpAddr]) -> String {
    addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ")
}

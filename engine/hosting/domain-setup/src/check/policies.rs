//! Checks DKIM keys, the policies of DMARC, MTA-STS and TLS-RPT, and the digest of the configuration.

use super::{Checker, RECORDS_MAX, Report, kind};
use crate::DkimState;
use crate::syntax::{has_version, policy_fields, tag};
use estafette_api_types::DnsRecord;
use estafette_api_types::DnsStatus;
use estafette_egress::{DnsError, HttpError, HttpLimits};
use estafette_model::{Phrase, phrase};
use std::time::Duration;

/// The size limit is the one that RFC 8461 §3.3 suggests.
const POLICY_LIMITS: HttpLimits = HttpLimits { max_bytes: 64 * 1024, timeout: Duration::from_secs(15) };
const REPLACE: &str = "Replace it with the expected value.";

impl Checker<'_> {
    pub(super) async fn dkim(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let Some(key) = self.setup.keys.iter().find(|key| key.name == record.name) else { return Ok(()) };
        report.0.found = self.net.resolver().txt(&record.name).await?.records;
        if report.0.found.is_empty() {
            self.absent_text(record, report).await;
        } else if let Err(problem) = (key.check)(&report.0.found) {
            let message = format!("Signatures cannot be verified: {problem}.");
            if key.state == DkimState::Retired {
                report.warn(kind("dkim-invalid").with_detail(&problem), message, REPLACE)
            } else {
                report.wrong(kind("dkim-invalid").with_detail(&problem), message, REPLACE)
            }
        }
        Ok(())
    }

    pub(super) async fn dkim_delegation(
        &self,
        record: &DnsRecord,
        report: &mut Report,
    ) -> Result<(), DnsError> {
        let targets = self.net.resolver().cname(&record.name).await?.records;
        report.0.found = targets.iter().map(|target| format!("{target}.")).collect();
        let key = self.setup.keys.iter().find(|key| key.name == record.name);
        let is_usable = match key {
            Some(key) => (key.check)(&self.net.resolver().txt(&record.name).await?.records).is_ok(),
            None => false,
        };
        if report.0.found == record.values {
            if record.required && !is_usable {
                let message = "The CNAME is right, but the server has not published the key at its target.";
                report.wrong(kind("dkim-unpublished"), message, "Wait a minute, and then ask the operator.");
            }
        } else if targets.is_empty() && !is_usable {
            report.absent(record);
        } else {
            let status = if record.required && !is_usable { DnsStatus::Wrong } else { DnsStatus::Warning };
            let message = "The name does not lead to the keys that the server publishes.";
            report.add(status, kind("dkim-not-delegated"), message, REPLACE);
        }
        Ok(())
    }

    async fn has_record(&self, name: &str, version: &str) -> Result<Option<String>, DnsError> {
        Ok(self.net.resolver().txt(name).await?.records.into_iter().find(|text| has_version(text, version)))
    }

    pub(super) async fn dmarc(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let mut domain = self.setup.domain.as_str();
        let mut text = self.single(record, "v=DMARC1", |text| has_version(text, "DMARC1"), report).await?;
        // A subdomain without a record of its own is covered by that of a parent (RFC 9989 §4.10).
        while report.0.found.is_empty()
            && let Some((_, parent)) = domain.split_once('.').filter(|(_, parent)| parent.contains('.'))
        {
            text = self.has_record(&format!("_dmarc.{parent}"), "DMARC1").await?;
            domain = parent;
            if let Some(text) = &text {
                *report = Report::default();
                report.0.found.push(format!("{text} (inherited from {parent})"));
            }
        }
        let Some(text) = text else { return Ok(()) };
        let policies: &[&str] = &["none", "quarantine", "reject"];
        let tags = [
            ("p", policies),
            ("sp", policies),
            ("np", policies),
            ("adkim", &["r", "s"]),
            ("aspf", &["r", "s"]),
        ];
        for (name, allowed) in tags {
            if let Some(value) =
                tag(&text, name).filter(|value| !allowed.contains(&&*value.to_ascii_lowercase()))
            {
                report.wrong(
                    kind("dmarc-tag")
                        .with("tag", name)
                        .with("value", value)
                        .with("allowed", allowed.join(", ")),
                    format!("{name}={value} is not valid."),
                    format!("Use one of: {}.", allowed.join(", ")),
                );
            }
        }
        if tag(&text, "p").is_none() {
            report.wrong(
                kind("dmarc-no-policy"),
                "The record has no policy.",
                "Add p=none, p=quarantine or p=reject after v=DMARC1.",
            );
        }
        for uri in tag(&text, "rua").into_iter().flat_map(|list| list.split(',')).take(RECORDS_MAX) {
            self.report_address(domain, uri.trim(), report).await?;
        }
        Ok(())
    }

    /// An address in another domain gets reports only if that domain agrees (RFC 9990 §4).
    async fn report_address(&self, domain: &str, uri: &str, report: &mut Report) -> Result<(), DnsError> {
        let uri = uri.to_ascii_lowercase();
        let address = uri.strip_prefix("mailto:").and_then(|address| address.split('!').next());
        let Some((_, host)) = address.and_then(|address| address.rsplit_once('@')) else {
            report.warn(
                kind("dmarc-address").with("uri", &uri),
                format!("No reports are sent to '{uri}'."),
                "Write the address as mailto:NAME@DOMAIN.",
            );
            return Ok(());
        };
        let is_within = |inner: &str, outer: &str| format!(".{inner}").ends_with(&format!(".{outer}"));
        let consent = format!("{domain}._report._dmarc.{host}");
        if !is_within(host, domain)
            && !is_within(domain, host)
            && self.has_record(&consent, "DMARC1").await?.is_none()
        {
            let message = format!("{host} has not agreed to receive the reports of {domain}.");
            report.warn(
                kind("dmarc-consent").with("host", host).with("name", &consent),
                message,
                format!("Publish the TXT record v=DMARC1 at {consent}."),
            );
        }
        Ok(())
    }

    pub(super) async fn tls_rpt(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let found = self.single(record, "v=TLSRPTv1", |text| has_version(text, "TLSRPTv1"), report).await?;
        let is_uri =
            |uri: &str| uri.starts_with("https://") || (uri.starts_with("mailto:") && uri.contains('@'));
        let has_addresses =
            |text: &str| tag(text, "rua").is_some_and(|list| list.split(',').map(str::trim).all(is_uri));
        if found.is_some_and(|text| !has_addresses(&text)) {
            report.wrong(kind("tls-rpt-address"), "rua= must list mailto: or https: addresses.", REPLACE);
        }
        Ok(())
    }

    /// One matching record is enough, so that the next digest can be published beside the present one.
    pub(super) async fn user_agent_digest(
        &self,
        record: &DnsRecord,
        report: &mut Report,
    ) -> Result<(), DnsError> {
        report.0.found = self.net.resolver().txt(&record.name).await?.records;
        let expected = record.values.first().map_or("", String::as_str);
        let matches =
            |text: &String| ["v", "a", "d"].iter().all(|name| tag(text, name) == tag(expected, name));
        if report.0.found.is_empty() {
            self.absent_text(record, report).await;
        } else if !report.0.found.iter().any(matches) {
            let message = "The digest is not that of the present configuration, so mail clients ignore it.";
            report.warn(kind("digest-stale"), message, REPLACE);
        }
        Ok(())
    }

    pub(super) async fn announces_policy(&self) -> Result<bool, DnsError> {
        Ok(self.has_record(&format!("_mta-sts.{}", self.setup.domain), "STSv1").await?.is_some())
    }

    pub(super) async fn mta_sts(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let found = self.single(record, "v=STSv1", |text| has_version(text, "STSv1"), report).await?;
        let (Some(text), Some(policy)) = (found, &self.setup.policy) else { return Ok(()) };
        match tag(&text, "id") {
            Some(id) if id == policy.id => {}
            Some(id) => report.wrong(
                kind("mta-sts-stale").with("id", id).with("expected", &policy.id),
                format!("The id {id} is stale, so senders may keep an earlier policy."),
                format!("Change it to {}.", policy.id),
            ),
            None => report.wrong(kind("mta-sts-no-id"), "The record has no id.", REPLACE),
        }
        Ok(())
    }

    /// Any host passes that serves the right policy with a valid certificate, such as a proxy.
    pub(super) async fn policy_host(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        match (self.follow(&record.name, report).await?, self.announces_policy().await?) {
            (None, true) => report.wrong(
                kind("mta-sts-no-host"),
                "A policy is announced, but its host is not published.",
                "Publish the expected value.",
            ),
            (None, false) => report.absent(record),
            // Senders do not fetch a policy that is not announced.
            (Some(_), false) => {}
            (Some(addresses), true) => {
                let url = format!("https://{}/.well-known/mta-sts.txt", record.name);
                if let Some((code, problem, fix)) = self.fetch_policy(&url).await? {
                    let is_ours = report.0.found == record.values || self.are_ours(&addresses)?;
                    let fix = if is_ours {
                        fix
                    } else {
                        format!("The name does not lead to this server. {REPLACE}")
                    };
                    report.wrong(
                        kind(if is_ours { code } else { "foreign" }).with("url", &url).with_detail(&problem),
                        format!("The policy at {url} {problem}."),
                        fix,
                    );
                }
            }
        }
        Ok(())
    }

    /// Returns the code of the served policy's fault, what is wrong, and the fix if this server serves it.
    async fn fetch_policy(&self, url: &str) -> Result<Option<(&'static str, Phrase, String)>, DnsError> {
        let listener = "Check that port 443 is open and reaches the https listener.".to_owned();
        let response = match self.net.http().get(url, POLICY_LIMITS).await {
            Ok(response) => response,
            Err(HttpError::Dns(error)) => return Err(error),
            Err(error @ (HttpError::Certificate(_) | HttpError::Tls(_))) => {
                let fix = format!(
                    "Run `estafette certificate request {}`, or install a certificate.",
                    self.setup.domain
                );
                return Ok(Some((
                    "mta-sts-certificate",
                    phrase!("policy-certificate", detail = error.to_string()),
                    fix,
                )));
            }
            Err(error) => {
                return Ok(Some((
                    "mta-sts-unreachable",
                    phrase!("policy-unreachable", detail = error.to_string()),
                    listener,
                )));
            }
        };
        let media_type = response.headers().get("content-type").and_then(|value| value.to_str().ok());
        let expected = self.setup.policy.as_ref().map(|policy| policy_fields(&policy.text));
        Ok(if response.status() != 200 {
            Some((
                "mta-sts-unreachable",
                phrase!("policy-status", status = response.status().to_string()),
                listener,
            ))
        } else if !media_type.is_some_and(|value| value.to_ascii_lowercase().starts_with("text/plain")) {
            Some(("mta-sts-unreachable", phrase!("policy-type"), listener))
        } else if Some(policy_fields(&String::from_utf8_lossy(response.body()))) != expected {
            let fix = "Give all nodes the same [public] settings.".to_owned();
            Some(("mta-sts-differs", phrase!("policy-differs"), fix))
        } else {
            None
        })
    }
}

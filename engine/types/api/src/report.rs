//! DMARC aggregate reports (RFC 9990) and TLS reports (RFC 8460).
//!
//! The texts in a report were written by a stranger. Keywords are in lower case, but may be empty or
//! unknown. The server also stores reports in this form, so a new field needs a default.

use crate::ReportKind;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects received reports.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ReportQuery {
    /// Only reports of this kind.
    #[param(inline)]
    pub kind: Option<ReportKind>,
    /// Only reports that arrived within this number of days.
    pub days: Option<u32>,
    /// Only reports whose sender was authenticated.
    pub authenticated: bool,
    /// In a list, the `id` of the last report of the previous page.
    pub after: Option<String>,
    /// The maximum number of reports in a list, or of entries in each table of a summary. The default
    /// and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// A received report in a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReportInfo {
    /// The ID that this server gave to the report.
    pub id: String,
    /// The kind of the report.
    pub kind: ReportKind,
    /// When it arrived, in milliseconds since the Unix epoch.
    pub received_ms: u64,
    /// The domain of the From address, if SPF or DKIM authenticated it. Otherwise anybody may have
    /// written the report.
    pub authenticated: Option<String>,
    /// The name that the reporter gives itself.
    pub organization: String,
    /// The domain that the report is about.
    pub domain: String,
    /// The start of the period, in milliseconds since the Unix epoch.
    pub begin_ms: u64,
    /// The end of the period, in milliseconds since the Unix epoch.
    pub end_ms: u64,
    /// The number of messages that passed DMARC, or of successful TLS sessions.
    pub passed: u64,
    /// The number of messages that failed DMARC, or of failed TLS sessions.
    pub failed: u64,
}

/// A received report with its content.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReportDetails {
    /// The fields that a list shows.
    #[serde(flatten)]
    pub info: ReportInfo,
    /// The content.
    pub report: Report,
}

/// The content of a report about one domain.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Report {
    /// The name that the reporter gives itself.
    pub organization: String,
    /// How to reach the reporter, usually a mail address.
    pub contact: String,
    /// The reporter's ID of the report.
    pub report_id: String,
    /// The domain that published the policy, in A-labels.
    pub domain: String,
    /// The start of the period, in milliseconds since the Unix epoch.
    pub begin_ms: u64,
    /// The end of the period, in milliseconds since the Unix epoch.
    pub end_ms: u64,
    /// The DMARC record as the reporter saw it. `null` in a TLS report.
    pub dmarc_policy: Option<DmarcPolicy>,
    /// The messages of a DMARC report, grouped by source and results.
    pub dmarc_records: Vec<DmarcRecord>,
    /// The sessions of a TLS report, grouped by the policy that applied.
    pub tls_policies: Vec<TlsPolicyResult>,
}

/// The tags of a DMARC record (RFC 9989 §4.7). A tag that the report omits is empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DmarcPolicy {
    /// The policy of the domain: `none`, `quarantine` or `reject`.
    pub p: String,
    /// The policy of its subdomains.
    pub sp: String,
    /// The policy of subdomains that do not exist.
    pub np: String,
    /// The DKIM alignment mode: `r` (relaxed) or `s` (strict).
    pub adkim: String,
    /// The SPF alignment mode.
    pub aspf: String,
    /// `y` in test mode, otherwise `n`.
    pub testing: String,
    /// The percentage of failing mail to which the policy applies (RFC 7489 only).
    pub pct: String,
}

/// Messages from one IP address that had the same results.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DmarcRecord {
    /// The IP address of the sending server.
    pub source_ip: String,
    /// The number of messages.
    pub count: u64,
    /// What the receiver did: `none`, `pass`, `quarantine` or `reject`.
    pub disposition: String,
    /// Whether a DKIM signature passed and was aligned with the From domain.
    pub dkim_aligned: bool,
    /// Whether SPF passed and was aligned with the From domain.
    pub spf_aligned: bool,
    /// Why the disposition differs from the policy.
    pub reasons: Vec<DmarcReason>,
    /// The domain of the From address.
    pub header_from: String,
    /// The domain of the envelope sender.
    pub envelope_from: String,
    /// The domain of the recipient.
    pub envelope_to: String,
    /// The results of the DKIM signatures, regardless of alignment.
    pub dkim: Vec<DmarcAuthResult>,
    /// The results of SPF, regardless of alignment.
    pub spf: Vec<DmarcAuthResult>,
}

/// A reason for overriding a DMARC policy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DmarcReason {
    /// A keyword such as `local_policy` or `trusted_forwarder`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Further details.
    pub comment: String,
}

/// The result of SPF, or of one DKIM signature.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DmarcAuthResult {
    /// The domain that was checked.
    pub domain: String,
    /// The DKIM selector. Empty for SPF.
    pub selector: String,
    /// A keyword such as `pass` or `fail` (RFC 8601 §2.7).
    pub result: String,
}

/// The TLS sessions under one policy (RFC 8460 §4.4).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TlsPolicyResult {
    /// `sts`, `tlsa` or `no-policy-found`.
    pub policy_type: String,
    /// The lines of the MTA-STS policy, or the TLSA records.
    pub policy: Vec<String>,
    /// The MX patterns of the policy.
    pub mx_hosts: Vec<String>,
    /// The number of successful sessions.
    pub successful: u64,
    /// The number of failed sessions.
    pub failed: u64,
    /// The causes of the failures.
    pub failures: Vec<TlsFailure>,
}

/// TLS sessions that failed in the same way.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TlsFailure {
    /// A keyword such as `certificate-expired` (RFC 8460 §4.3).
    pub result_type: String,
    /// The IP address of the sending server.
    pub sending_ip: String,
    /// The name of the receiving MX host.
    pub mx_host: String,
    /// The IP address of that host.
    pub receiving_ip: String,
    /// The number of sessions.
    pub count: u64,
    /// The reporter's description of the error.
    pub reason: String,
}

/// The totals of a domain's received reports.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReportSummary {
    /// The totals of the DMARC reports, in messages.
    pub dmarc: ReportTotals,
    /// The servers that send as this domain, those with the most messages first.
    pub sources: Vec<DmarcSource>,
    /// The totals of the TLS reports, in sessions.
    pub tls: ReportTotals,
    /// The TLS failures by type, MX host and reason, the most frequent first.
    pub tls_failures: Vec<TlsFailure>,
    /// Whether `sources` or `tls_failures` omits entries.
    pub more: bool,
}

/// The totals of the reports of one kind.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReportTotals {
    /// The number of reports.
    pub reports: u64,
    /// How many of them came from a sender that was not authenticated.
    pub unauthenticated: u64,
    /// The number of messages or sessions that passed.
    pub passed: u64,
    /// The number of messages or sessions that failed.
    pub failed: u64,
}

/// A server that sends mail with the domain in its From address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DmarcSource {
    /// Its IP address.
    pub source_ip: String,
    /// The number of messages that passed DMARC.
    pub passed: u64,
    /// The number of messages that failed DMARC.
    pub failed: u64,
    /// The number of messages with an aligned DKIM pass.
    pub dkim_aligned: u64,
    /// The number of messages with an aligned SPF pass.
    pub spf_aligned: u64,
    /// The number of messages that receivers quarantined.
    pub quarantined: u64,
    /// The number of messages that receivers rejected.
    pub rejected: u64,
    /// Up to five of the From domains that it used.
    pub header_from: Vec<String>,
    /// Up to five domains for which it passed SPF or DKIM. They often identify its operator.
    pub authenticated_as: Vec<String>,
}

/// The result of sending the pending reports.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SentReports {
    /// The number of reports that were handed to at least one destination.
    pub sent: u64,
    /// The number of reports that were dropped, because their domain names no usable destination.
    pub skipped: u64,
    /// The number of reports that will be retried after a temporary failure.
    pub deferred: u64,
    /// Whether sending goes on in the background. The numbers are then zero.
    pub unfinished: bool,
}

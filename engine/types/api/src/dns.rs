//! The DNS records that a hosted domain should publish, and the results of checking them.

use crate::DnsStatus;
use estafette_model::Phrase;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The DNS records of a domain or domain alias. All names are in ASCII.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainDns {
    /// The name of the domain.
    pub domain: String,
    /// The records to publish in the domain's zone. A TLSA record belongs in the zone of its MX host.
    pub records: Vec<DnsRecord>,
    /// The server's own host names, whose addresses the operator publishes.
    pub hosts: Vec<DnsHost>,
    /// The same records in the syntax of a zone file (RFC 1035 §5), without SOA and NS records.
    pub zone: String,
    /// The worst status of all checks; `null` if nothing was checked.
    pub status: Option<DnsStatus>,
    /// Whether the server has published records in the domain's zone.
    #[serde(default)]
    pub published: bool,
}

/// The records of one name, type and purpose.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DnsRecord {
    /// The mechanism that the record belongs to.
    pub purpose: DnsPurpose,
    /// What the record is for, as a sentence.
    pub description: String,
    /// False if mail works without the record. Its absence is then only a warning.
    pub required: bool,
    /// True if the record would take mail or clients from the old server of a preparing domain.
    pub later: bool,
    /// The full name, without a final dot.
    pub name: String,
    /// `MX`, `TXT`, `CNAME`, `SRV` or `TLSA`.
    #[serde(rename = "type")]
    pub kind: String,
    /// One value for each record. The text of a TXT record is neither quoted nor split.
    pub values: Vec<String>,
    /// The result of the check; `null` if nothing was checked.
    pub check: Option<DnsCheck>,
}

/// A host name of the server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DnsHost {
    /// The host name, without a final dot.
    pub name: String,
    /// The records that the host needs, as a sentence.
    pub description: String,
    /// The result of the check; `null` if nothing was checked.
    pub check: Option<DnsCheck>,
}

/// The mechanism that a DNS record belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DnsPurpose {
    /// The mail exchangers (RFC 5321 §5).
    Mx,
    /// The hosts that may send (RFC 7208).
    Spf,
    /// A public key for signatures (RFC 6376).
    Dkim,
    /// The policy for unauthenticated mail (RFC 9989).
    Dmarc,
    /// The ID of the MTA-STS policy (RFC 8461 §3.1).
    MtaSts,
    /// The host that serves the MTA-STS policy (RFC 8461 §3.2).
    MtaStsHost,
    /// The address for TLS reports (RFC 8460).
    TlsRpt,
    /// The host that configures Thunderbird.
    Autoconfig,
    /// The host that configures Outlook.
    Autodiscover,
    /// The host and the digest of the configuration for other clients (draft-ietf-mailmaint-pacc).
    UaAutoConfig,
    /// The location of a service for mail clients (RFC 6186, RFC 8314 §5.1).
    Srv,
    /// The domain's own host name for the manager.
    Manager,
    /// The domain's own host name for IMAP, POP3 or submission.
    MailHost,
    /// The keys of an MX host, for DANE (RFC 7672).
    Tlsa,
}

impl DnsPurpose {
    /// Returns the customary name, for display.
    pub fn title(self) -> &'static str {
        match self {
            DnsPurpose::Mx => "MX",
            DnsPurpose::Spf => "SPF",
            DnsPurpose::Dkim => "DKIM",
            DnsPurpose::Dmarc => "DMARC",
            DnsPurpose::Tlsa => "TLSA",
            DnsPurpose::MtaSts => "MTA-STS",
            DnsPurpose::MtaStsHost => "MTA-STS host",
            DnsPurpose::TlsRpt => "TLS-RPT",
            DnsPurpose::Autoconfig => "Autoconfig",
            DnsPurpose::Autodiscover => "Autodiscover",
            DnsPurpose::UaAutoConfig => "UA auto-config",
            DnsPurpose::Srv => "SRV",
            DnsPurpose::Manager => "Manager",
            DnsPurpose::MailHost => "Mail host",
        }
    }
}

/// The result of checking a record or a host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DnsCheck {
    /// The worst status of the problems.
    pub status: DnsStatus,
    /// The values that are published.
    pub found: Vec<String>,
    /// What is wrong with them.
    pub problems: Vec<DnsProblem>,
}

/// One fault of a published record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DnsProblem {
    /// The severity.
    pub status: DnsStatus,
    /// A stable name of the fault, such as `mx-foreign`, for translations.
    pub code: String,
    /// The names and values that `message` and `fix` mention.
    pub values: std::collections::BTreeMap<String, String>,
    /// The value `detail` as codes and values, if the problem has that value.
    pub detail: Option<Phrase>,
    /// What is wrong.
    pub message: String,
    /// What to do about it.
    pub fix: String,
}

/// A request to publish the records of a domain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DnsPublicationRequest {
    /// Confirms that the records of somebody else may be replaced for these purposes.
    pub replace: Vec<DnsPurpose>,
    /// Compares the records with the zone, but writes nothing.
    pub dry_run: bool,
}

/// What has become of a record at the name server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DnsPublicationState {
    /// The zone had it already.
    Unchanged,
    /// It was written and read back. In a dry run, it would be written.
    Published,
    /// The zone has a record of somebody else in its place, which was kept.
    Conflict,
    /// It is left out on purpose, for the reason in `message`.
    Skipped,
    /// It could not be written, for the reason in `message`.
    Failed,
}

impl DnsPublicationState {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            DnsPublicationState::Unchanged => "unchanged",
            DnsPublicationState::Published => "published",
            DnsPublicationState::Conflict => "conflict",
            DnsPublicationState::Skipped => "skipped",
            DnsPublicationState::Failed => "failed",
        }
    }
}

/// The result for the records of one name, type and purpose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PublishedRecord {
    /// The mechanism that the record belongs to.
    pub purpose: DnsPurpose,
    /// The full name, without a final dot.
    pub name: String,
    /// `MX`, `TXT`, `CNAME` or `SRV`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The result.
    pub state: DnsPublicationState,
    /// The records of somebody else that are or were in its place, each with its type.
    pub found: Vec<String>,
    /// Why it was skipped or has failed, in English.
    pub message: Option<String>,
}

/// The result of publishing the records of a domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DnsPublication {
    /// The zone that has the domain; `null` if the name server has none, so that only DKIM keys below
    /// `dns_update.delegation_name` are published.
    pub zone: Option<String>,
    /// The result for each record.
    pub records: Vec<PublishedRecord>,
}

//! The result of a session's TLS negotiation, in the terms of TLS reporting (RFC 8460).

use std::fmt;
use std::net::IpAddr;

/// Is notified of each attempt to open a session with an MX host. Sessions with relay hosts, and
/// those for messages with `TLS-Required: No`, are not reported.
pub trait TlsObserver: fmt::Debug + Send + Sync {
    /// Records one session. It must not block.
    fn session(&self, session: &TlsSession);
}

/// One attempt to open a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsSession {
    /// The recipient domain, in A-labels.
    pub domain: String,
    /// The policy by which the session was judged.
    pub policy: AppliedPolicy,
    /// The name of the MX host.
    pub mx_host: String,
    /// The local address, if a connection was made.
    pub sending_ip: Option<IpAddr>,
    /// The address of the MX host, if a connection was made.
    pub receiving_ip: Option<IpAddr>,
    /// `None` if the session met the policy. Under a policy in testing mode, or without a policy,
    /// mail is delivered despite a failure.
    pub failure: Option<TlsFailure>,
}

/// The `policy` object of a report (RFC 8460 §4.4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AppliedPolicy {
    /// `policy-type`.
    pub kind: PolicyType,
    /// `policy-string`: the TLSA records in presentation format, or the lines of the MTA-STS policy.
    pub strings: Vec<String>,
    /// `mx-host`: the MX patterns of an MTA-STS policy.
    pub mx_hosts: Vec<String>,
}

/// The source of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PolicyType {
    /// DANE (RFC 7672).
    Tlsa,
    /// MTA-STS (RFC 8461).
    Sts,
    /// Opportunistic TLS.
    NoPolicyFound,
}

impl PolicyType {
    /// Returns the name that reports use.
    pub fn as_str(self) -> &'static str {
        match self {
            PolicyType::Tlsa => "tlsa",
            PolicyType::Sts => "sts",
            PolicyType::NoPolicyFound => "no-policy-found",
        }
    }
}

/// Why a session did not meet a policy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TlsFailure {
    /// The class of the failure.
    pub result: ResultType,
    /// A short explanation in English.
    pub reason: String,
}

impl TlsFailure {
    pub(crate) fn new(result: ResultType, reason: impl Into<String>) -> TlsFailure {
        TlsFailure { result, reason: reason.into() }
    }
}

/// The result types of RFC 8460 §4.3 that this sender reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ResultType {
    /// The server did not offer STARTTLS, or refused it.
    StarttlsNotSupported,
    /// The certificate is for another name, or the host is not listed in the MTA-STS policy.
    CertificateHostMismatch,
    /// The certificate has expired, or is not yet valid.
    CertificateExpired,
    /// The certificate does not chain to a trusted authority.
    CertificateNotTrusted,
    /// Any other failure of the handshake or of the certificate.
    ValidationFailure,
    /// No TLSA record is usable, or none matches the certificates.
    TlsaInvalid,
    /// The TLSA look-up failed.
    DnssecInvalid,
    /// The MTA-STS policy could not be fetched.
    StsPolicyFetchError,
    /// The MTA-STS policy is malformed.
    StsPolicyInvalid,
    /// The certificate of the MTA-STS policy host is not valid.
    StsWebpkiInvalid,
}

impl ResultType {
    /// Returns the name that reports use.
    pub fn as_str(self) -> &'static str {
        match self {
            ResultType::StarttlsNotSupported => "starttls-not-supported",
            ResultType::CertificateHostMismatch => "certificate-host-mismatch",
            ResultType::CertificateExpired => "certificate-expired",
            ResultType::CertificateNotTrusted => "certificate-not-trusted",
            ResultType::ValidationFailure => "validation-failure",
            ResultType::TlsaInvalid => "tlsa-invalid",
            ResultType::DnssecInvalid => "dnssec-invalid",
            ResultType::StsPolicyFetchError => "sts-policy-fetch-error",
            ResultType::StsPolicyInvalid => "sts-policy-invalid",
            ResultType::StsWebpkiInvalid => "sts-webpki-invalid",
        }
    }
}

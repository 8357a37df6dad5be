//! TLS policies: what a session with a host must achieve before mail is sent on it.
//!
//! DANE (RFC 7672) takes precedence over MTA-STS (RFC 8461), and both over opportunistic TLS
//! (RFC 7435). A message can demand more with REQUIRETLS, or waive the domain's policy with
//! `TLS-Required: No` (RFC 8689). Nothing in this module performs I/O.

pub mod dane;
pub(crate) mod pkix;
mod report;
pub mod sts;

pub use report::{AppliedPolicy, PolicyType, ResultType, TlsFailure, TlsObserver, TlsSession};

use rustls_pki_types::{CertificateDer, TrustAnchor};
use std::fmt;

/// What the sender of a message asks for (RFC 8689).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum TlsRequirement {
    /// The policy of the recipient domain applies.
    #[default]
    Default,
    /// REQUIRETLS: every hop must be authenticated, and must support REQUIRETLS itself.
    Required,
    /// Like `Required`, but the host need not support REQUIRETLS, because it is the destination. This is
    /// for a journal report, which a sender must not be able to keep from most archives (RFC 8689 §6).
    RequiredForOneHop,
    /// `TLS-Required: No`: DANE and MTA-STS are ignored.
    Optional,
}

impl TlsRequirement {
    /// Returns whether the next host must be confirmed and authenticated (RFC 8689 §4.2.1).
    pub(crate) fn needs_authentication(self) -> bool {
        matches!(self, TlsRequirement::Required | TlsRequirement::RequiredForOneHop)
    }

    /// Returns [`TlsRequirement::Optional`] if the header at the start of `message` says so
    /// (RFC 8689 §3), and otherwise the default.
    pub fn of_header(message: &[u8]) -> TlsRequirement {
        let end = memchr::memmem::find(message, b"\r\n\r\n").map_or(message.len(), |at| at + 2);
        let mut values = estafette_mime::field_values(message.get(..end).unwrap_or_default(), "TLS-Required");
        match (values.next(), values.next()) {
            (Some(value), None) if value.trim_ascii().eq_ignore_ascii_case(b"No") => TlsRequirement::Optional,
            _ => TlsRequirement::Default,
        }
    }
}

/// How a server was authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trust {
    /// The session is in plaintext.
    None,
    Unverified,
    /// By a certificate authority, for the name of the host.
    Verified,
    Dane,
}

impl Trust {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Trust::None => "none",
            Trust::Unverified => "unverified",
            Trust::Verified => "verified",
            Trust::Dane => "dane",
        }
    }
}

/// The least that a session must achieve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    /// Plaintext is acceptable.
    Opportunistic,
    /// TLS with any certificate.
    Encrypted,
    /// TLS with an authenticated server.
    Authenticated,
}

/// The policy for one host, one recipient domain and one message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HostPolicy<'a> {
    pub(crate) host: &'a str,
    /// The recipient domain and its canonical name.
    pub(crate) domains: [&'a str; 2],
    /// The trusted certificate authorities.
    pub(crate) anchors: &'a [TrustAnchor<'static>],
    pub(crate) tlsa: Option<&'a dane::Tlsa>,
    /// The MTA-STS policy, unless its mode is `none`.
    pub(crate) sts: Option<&'a sts::Policy>,
    /// What the message or the operator demands in any case.
    pub(crate) floor: Level,
}

impl HostPolicy<'_> {
    /// Returns the TLSA records if they can authenticate the host.
    pub(crate) fn dane(&self) -> Option<&dane::Tlsa> {
        self.tlsa.filter(|tlsa| tlsa.is_usable())
    }

    /// Returns the level that the recipient domain demands.
    pub(crate) fn domain_level(&self) -> Level {
        if self.dane().is_some() || self.sts.is_some_and(|sts| sts.mode == sts::Mode::Enforce) {
            Level::Authenticated
        } else if self.tlsa.is_some() {
            Level::Encrypted
        } else {
            Level::Opportunistic
        }
    }

    pub(crate) fn level(&self) -> Level {
        self.domain_level().max(self.floor)
    }

    /// Checks that MTA-STS, if it applies, lists the host (RFC 8461 §4.1).
    pub(crate) fn check_host(&self) -> Result<(), TlsFailure> {
        match self.sts {
            Some(sts) if self.dane().is_none() && !sts.permits(self.host) => {
                let reason = format!("MX host {} is not listed in the MTA-STS policy", self.host);
                Err(TlsFailure::new(ResultType::CertificateHostMismatch, reason))
            }
            _ => Ok(()),
        }
    }

    /// Judges the server's certificates. A failure ends the session only at
    /// [`Level::Authenticated`].
    pub(crate) fn authenticate(&self, chain: &[CertificateDer<'_>]) -> Result<Trust, TlsFailure> {
        if let Some(tlsa) = self.dane() {
            return tlsa.verify(chain, &self.domains).map(|()| Trust::Dane);
        }
        if self.sts.is_none() && self.floor < Level::Authenticated {
            return Ok(Trust::Unverified);
        }
        self.check_host()?;
        pkix::verify(chain, self.anchors, self.host).map(|()| Trust::Verified)
    }

    /// Returns whether an open session, which may have begun under another policy, meets this one.
    pub(crate) fn is_met(&self, chain: Option<&[CertificateDer<'_>]>, trust: Trust) -> bool {
        match (self.level(), chain) {
            (Level::Opportunistic, _) | (Level::Encrypted, Some(_)) => true,
            (_, None) => false,
            _ if trust == Trust::Verified && self.dane().is_none() => self.check_host().is_ok(),
            (_, Some(chain)) => self.authenticate(chain).is_ok(),
        }
    }

    /// Describes the policy for a TLS report.
    pub(crate) fn applied(&self) -> AppliedPolicy {
        let (kind, strings, mx_hosts) = match (self.tlsa, self.sts) {
            (_, Some(sts)) if self.dane().is_none() => (PolicyType::Sts, sts.lines(), sts.mx.clone()),
            (Some(tlsa), _) => {
                (PolicyType::Tlsa, tlsa.records.iter().map(ToString::to_string).collect(), Vec::new())
            }
            _ => (PolicyType::NoPolicyFound, Vec::new(), Vec::new()),
        };
        AppliedPolicy { kind, strings, mx_hosts }
    }
}

impl fmt::Display for HostPolicy<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.level() {
            Level::Opportunistic => "opportunistic",
            Level::Encrypted => "encryption required",
            Level::Authenticated => "verified certificate required",
        })?;
        f.write_str(match (self.tlsa, self.sts.map(|sts| sts.mode)) {
            _ if self.dane().is_some() => " (DANE)",
            (_, Some(sts::Mode::Enforce)) => " (MTA-STS)",
            (Some(_), _) => " (DANE, no usable TLSA record)",
            (None, Some(_)) => " (MTA-STS in testing mode)",
            (None, None) => "",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_header_waives_the_policy() {
        let of = |message: &str| TlsRequirement::of_header(message.as_bytes());
        assert_eq!(of("A: b\r\ntls-required:\r\n no\r\n\r\nText"), TlsRequirement::Optional);
        for message in [
            "A: b\r\n\r\nTLS-Required: No\r\n",
            "TLS-Required: Nope\r\n\r\n",
            "TLS-Required: No\r\nTLS-Required: No\r\n\r\n",
        ] {
            assert_eq!(of(message), TlsRequirement::Default, "{message}");
        }
    }
}

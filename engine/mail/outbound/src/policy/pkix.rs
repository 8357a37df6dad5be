//! Verifies a server's certificate chain against trust anchors and names (RFC 5280, RFC 9525).

use super::report::{ResultType, TlsFailure};
use rustls_pki_types::{CertificateDer, ServerName, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage};

/// Verifies that `chain`, leaf first, leads to one of `anchors` and is valid for `host`.
pub(crate) fn verify(
    chain: &[CertificateDer<'_>],
    anchors: &[TrustAnchor<'_>],
    host: &str,
) -> Result<(), TlsFailure> {
    let leaf = verify_path(chain, anchors)?;
    if has_name(&leaf, host) { Ok(()) } else { Err(name_mismatch(host)) }
}

/// Verifies signatures, validity periods and constraints, and returns the leaf.
pub(super) fn verify_path<'a>(
    chain: &'a [CertificateDer<'a>],
    anchors: &[TrustAnchor<'_>],
) -> Result<EndEntityCert<'a>, TlsFailure> {
    let (leaf, issuers) = chain.split_first().ok_or_else(|| failure(&Error::BadDer))?;
    let leaf = EndEntityCert::try_from(leaf).map_err(|error| failure(&error))?;
    let algorithms = webpki::ALL_VERIFICATION_ALGS;
    let usage = KeyUsage::server_auth();
    leaf.verify_for_usage(algorithms, anchors, issuers, UnixTime::now(), usage, None, None)
        .map_err(|error| failure(&error))?;
    Ok(leaf)
}

/// Returns whether a subject alternative name of `leaf` matches `host`.
pub(super) fn has_name(leaf: &EndEntityCert<'_>, host: &str) -> bool {
    ServerName::try_from(host).is_ok_and(|name| leaf.verify_is_valid_for_subject_name(&name).is_ok())
}

pub(super) fn name_mismatch(host: &str) -> TlsFailure {
    TlsFailure::new(ResultType::CertificateHostMismatch, format!("certificate is not valid for {host}"))
}

fn failure(error: &Error) -> TlsFailure {
    match error {
        Error::CertExpired { .. } => {
            TlsFailure::new(ResultType::CertificateExpired, "certificate has expired")
        }
        Error::CertNotValidYet { .. } => {
            TlsFailure::new(ResultType::CertificateExpired, "certificate is not yet valid")
        }
        Error::UnknownIssuer | Error::CaUsedAsEndEntity => TlsFailure::new(
            ResultType::CertificateNotTrusted,
            "certificate is self-signed or from an untrusted issuer",
        ),
        other => TlsFailure::new(ResultType::ValidationFailure, format!("certificate is invalid ({other})")),
    }
}

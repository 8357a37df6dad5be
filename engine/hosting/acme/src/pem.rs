//! Checks certificates in PEM, and prepares them for the directory and for TLS.

use crate::{Error, to_ms};
use estafette_directory::{DataKey, StoredCertificate};
use estafette_reactor::tls::CertificateDetails;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

/// Parses a chain and its key. The errors never quote the input, which may contain the key.
pub(crate) fn load(chain: &str, key: &[u8]) -> Result<CertifiedKey, Error> {
    let invalid = |text: &str| Error::Invalid(text.to_owned());
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(chain.as_bytes()).collect();
    let chain = chain.ok().filter(|chain| !chain.is_empty());
    let chain = chain.ok_or_else(|| invalid("the chain contains no valid PEM certificate"))?;
    let key = PrivateKeyDer::from_pem_slice(key)
        .map_err(|_| invalid("the key is not an unencrypted private key in PEM"))?;
    let signer = any_supported_type(&key).map_err(|_| {
        invalid("the key must be RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519")
    })?;
    let certified = CertifiedKey::new(chain, signer);
    match certified.keys_match() {
        Ok(()) => Ok(certified),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err(invalid("the key does not belong to the first certificate of the chain"))
        }
        Err(error) => Err(Error::Invalid(format!("the certificate cannot be used: {error}"))),
    }
}

/// The facts of the first certificate of a chain.
pub(crate) fn details(chain: &str) -> Option<CertificateDetails> {
    CertificateDetails::parse(&CertificateDer::pem_slice_iter(chain.as_bytes()).next()?.ok()?)
}

/// Checks that a certificate can be served at `now_ms`, and returns it with its DNS names.
pub(crate) fn inspect(
    data_key: &DataKey,
    chain: String,
    key: &str,
    imported: bool,
    now_ms: u64,
) -> Result<(StoredCertificate, Vec<String>), Error> {
    let invalid = |text: &str| Error::Invalid(text.to_owned());
    let details = load(&chain, key.as_bytes())?.cert.first().and_then(|leaf| CertificateDetails::parse(leaf));
    let CertificateDetails { mut names, issuer, not_before, not_after, .. } =
        details.ok_or_else(|| invalid("the certificate is malformed"))?;
    if names.is_empty() {
        return Err(invalid("the certificate has no DNS name among its subject alternative names"));
    }
    let not_before_ms = to_ms(not_before);
    let not_after_ms = to_ms(not_after);
    if not_after_ms <= now_ms {
        return Err(invalid("the certificate has expired"));
    }
    names.sort();
    names.dedup();
    let key = data_key.seal(key.as_bytes());
    Ok((
        StoredCertificate { chain, key, issuer, not_before_ms, not_after_ms, imported, next_key: None },
        names,
    ))
}

//! Client-side TLS handshakes.
//!
//! A handshake accepts any certificate whose private key the server holds. The chain is judged
//! afterwards by [`crate::policy`], before anything is sent. So one connection can be judged by the
//! policies of several domains, and a policy in testing mode needs no second connection.

use crate::CaFileError;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::crypto::aws_lc_rs::kx_group::{SECP256R1, SECP384R1, X25519, X25519MLKEM768};
use tokio_rustls::rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key,
};
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error as TlsError, RootCertStore, SignatureScheme,
};

/// Builds the connector for all sessions.
pub(super) fn connector() -> Result<TlsConnector, TlsError> {
    // Only the first group is sent with a key. A post-quantum key would make the ClientHello larger than
    // a packet, which some firewalls in front of mail servers drop. A server can still ask for it.
    let kx_groups = vec![X25519, SECP256R1, SECP384R1, X25519MLKEM768];
    let provider = Arc::new(CryptoProvider { kx_groups, ..default_provider() });
    let config = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AnyCertificate::new(&provider)))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Reads a PEM file of certificate authorities.
pub(super) fn authorities(path: &Path) -> Result<RootCertStore, CaFileError> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(path)? {
        roots.add(certificate?)?;
    }
    if roots.is_empty() { Err(CaFileError::Empty) } else { Ok(roots) }
}

/// Extracts the public key of a certificate (RFC 5280 §4.1), and ignores all other fields.
pub(super) fn public_key(certificate: &[u8]) -> Result<SubjectPublicKeyInfoDer<'static>, TlsError> {
    /// The tag of the first field of `TBSCertificate`, which version 1 omits.
    const VERSION_TAG: u8 = 0xa0;
    /// The serial number, signature algorithm, issuer, validity and subject precede the key.
    const FIELDS_BEFORE_KEY: usize = 5;
    let fields = |der: &[u8]| yasna::parse_der(der, |der| der.collect_sequence_of(|der| der.read_der())).ok();
    let signed = fields(certificate).and_then(|outer| fields(outer.first()?)).unwrap_or_default();
    let key =
        signed.into_iter().skip_while(|field| field.first() == Some(&VERSION_TAG)).nth(FIELDS_BEFORE_KEY);
    Ok(key.ok_or(CertificateError::BadEncoding)?.into())
}

/// Accepts any certificate, but still verifies that the server holds its private key. The key is
/// used directly, because webpki refuses X.509 v1 and unknown critical extensions.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl AnyCertificate {
    fn new(provider: &CryptoProvider) -> AnyCertificate {
        AnyCertificate(provider.signature_verification_algorithms)
    }
}

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, TlsError> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        let key = public_key(cert)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        // In TLS 1.2, a scheme does not determine the curve, so it may have several algorithms.
        let schemes = self.0.mapping.iter().filter(|(scheme, _)| *scheme == dss.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| algorithms.iter());
        match algorithms.any(|algorithm| key.verify_signature(*algorithm, message, dss.signature()).is_ok()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls13_signature_with_raw_key(message, &public_key(cert)?, dss, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

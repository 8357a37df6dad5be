//! TLS with a server whose owner has said which certificate to expect.

use crate::{DialError, Net};
use parking_lot::Mutex;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::fmt::Display;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::{self, DigitallySignedStruct, RootCertStore, SignatureScheme};

/// The certificates that a connection accepts.
#[derive(Clone, Debug)]
pub enum Trust {
    /// Those of [`Net::roots`].
    System,
    /// Those that these authorities have issued for the host.
    Authorities(Arc<RootCertStore>),
    /// The one with this SHA-256 fingerprint in lower-case hexadecimal, whatever its names and dates.
    Pinned(String),
}

impl Trust {
    /// Trusts the authorities in a PEM text; `None` if it has none, or a malformed one.
    pub fn authorities(pem: &str) -> Option<Trust> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            roots.add(certificate.ok()?).ok()?;
        }
        (!roots.is_empty()).then(|| Trust::Authorities(Arc::new(roots)))
    }
}

#[derive(Debug)]
enum Rule {
    Chain(Arc<WebPkiServerVerifier>),
    Pin(String),
}

#[derive(Debug)]
struct Verifier {
    rule: Rule,
    provider: Arc<CryptoProvider>,
    presented: Mutex<Option<String>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let fingerprint =
            hex::encode(aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, certificate.as_ref()));
        *self.presented.lock() = Some(fingerprint.clone());
        match &self.rule {
            Rule::Chain(chain) => chain.verify_server_cert(certificate, intermediates, name, ocsp, now),
            Rule::Pin(pin) if *pin == fingerprint => Ok(ServerCertVerified::assertion()),
            Rule::Pin(_) => Err(rustls::Error::General("the certificate is not the pinned one".to_owned())),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

impl Net {
    /// Starts TLS under `trust`. `presented` receives the fingerprint of the server's certificate, even if
    /// that is refused. The caller limits the time.
    ///
    /// # Errors
    /// If the handshake fails.
    #[crate::boxed]
    pub async fn secure_trusting(
        &self,
        host: &str,
        stream: TcpStream,
        trust: &Trust,
        presented: &mut Option<String>,
    ) -> Result<TlsStream<TcpStream>, DialError> {
        let failed = |error: &dyn Display| DialError::Unusable(format!("TLS with {host} failed: {error}"));
        let name = ServerName::try_from(host.to_owned()).map_err(|error| failed(&error))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let chain = |roots: Arc<RootCertStore>| {
            let built = WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(&provider)).build();
            built.map(Rule::Chain).map_err(|error| failed(&error))
        };
        let rule = match trust {
            Trust::System => chain(self.roots())?,
            Trust::Authorities(roots) => chain(Arc::clone(roots))?,
            Trust::Pinned(pin) => Rule::Pin(pin.clone()),
        };
        let verifier =
            Arc::new(Verifier { rule, provider: Arc::clone(&provider), presented: Mutex::default() });
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(&error))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::clone(&verifier) as _)
            .with_no_client_auth();
        let secured = TlsConnector::from(Arc::new(config)).connect(name, stream).await;
        *presented = verifier.presented.lock().take();
        secured.map_err(|error| failed(&error))
    }
}

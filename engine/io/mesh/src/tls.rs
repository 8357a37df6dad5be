//! Mutual TLS between nodes: TLS 1.3 only (RFC 8446), verified against the cluster's CA, without
//! session resumption.
//!
//! A client verifies that the server is the node that it meant to reach. A server also accepts
//! clients without a certificate, which `listener.rs` restricts to join requests.

use crate::authority::{fingerprint, subject_of};
use crate::identity::{Identity, Trust, VerifyError, provider};
use crate::name::Subject;
use crate::{ClusterId, Error, NodeName};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::version::TLS13;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, OtherError,
    ServerConfig, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::io;
use std::sync::Arc;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use webpki::KeyUsage;

/// The client and server TLS configurations for an identity.
pub(crate) struct Tls {
    pub(crate) identity: Identity,
    pub(crate) acceptor: TlsAcceptor,
    pub(crate) connector: TlsConnector,
}

impl Tls {
    pub(crate) fn new(identity: Identity) -> Result<Tls, Error> {
        let bad = |e: rustls::Error| Error::Identity(e.to_string());
        let provider = Arc::new(provider());
        let shown = Arc::new(SingleCertAndKey::from(Arc::clone(&identity.certified)));
        let verifier = Arc::new(Members { trust: identity.trust.clone(), provider: Arc::clone(&provider) });
        let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(bad)?
            .with_client_cert_verifier(Arc::clone(&verifier) as Arc<dyn ClientCertVerifier>)
            .with_cert_resolver(Arc::clone(&shown) as _);
        // A resumed session would skip certificate verification.
        server.send_tls13_tickets = 0;
        server.max_early_data_size = 0;
        let client = client_config(verifier, provider)?;
        let mut client = client.with_client_cert_resolver(shown);
        disable_sni_and_resumption(&mut client);
        Ok(Tls {
            identity,
            acceptor: TlsAcceptor::from(Arc::new(server)),
            connector: TlsConnector::from(Arc::new(client)),
        })
    }

    /// Returns the DNS name that the certificate of `node` must contain.
    pub(crate) fn server_name(&self, node: NodeName) -> Result<ServerName<'static>, Error> {
        let name = Subject::node(self.identity.cluster(), node).dns_name();
        ServerName::try_from(name).map_err(|e| Error::Identity(e.to_string()))
    }
}

/// Builds a connector without a client certificate. It trusts any node whose CA has this
/// fingerprint.
pub(crate) fn joiner(cluster: ClusterId, fingerprint: [u8; 32]) -> Result<TlsConnector, Error> {
    let provider = Arc::new(provider());
    let verifier = Arc::new(ByFingerprint { cluster, fingerprint, provider: Arc::clone(&provider) });
    let mut config = client_config(verifier, provider)?.with_no_client_auth();
    disable_sni_and_resumption(&mut config);
    Ok(TlsConnector::from(Arc::new(config)))
}

type ClientBuilder = rustls::ConfigBuilder<ClientConfig, rustls::client::WantsClientCert>;

fn client_config(
    verifier: Arc<dyn ServerCertVerifier>,
    provider: Arc<CryptoProvider>,
) -> Result<ClientBuilder, Error> {
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]);
    let builder = builder.map_err(|e| Error::Identity(e.to_string()))?;
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier))
}

/// SNI would reveal the node's name in clear text, and resumption would skip verification.
fn disable_sni_and_resumption(config: &mut ClientConfig) {
    config.enable_sni = false;
    config.resumption = rustls::client::Resumption::disabled();
}

/// Returns the authenticated peer of a completed handshake, or `None` if it sent no certificate.
pub(crate) fn peer(session: &rustls::CommonState) -> Option<NodeName> {
    subject_of(session.peer_certificates()?.first()?)?.node
}

/// Implements the signature methods that all verifiers share, by delegating to the crypto provider.
macro_rules! signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            verify_tls12_signature(
                message,
                certificate,
                signed,
                &self.provider.signature_verification_algorithms,
            )
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            verify_tls13_signature(
                message,
                certificate,
                signed,
                &self.provider.signature_verification_algorithms,
            )
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.provider.signature_verification_algorithms.supported_schemes()
        }
    };
}

/// Verifies server and client certificates on connections between members.
#[derive(Debug)]
struct Members {
    trust: Trust,
    provider: Arc<CryptoProvider>,
}

fn to_tls_error(reason: VerifyError) -> rustls::Error {
    rustls::Error::InvalidCertificate(match reason {
        // These two map to specific TLS alerts, which tell the peer the cause.
        VerifyError::Expired => CertificateError::Expired,
        VerifyError::OtherAuthority(_) => CertificateError::UnknownIssuer,
        other => CertificateError::Other(OtherError(Arc::new(other))),
    })
}

impl ServerCertVerifier for Members {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let verified = self.trust.verify(certificate, intermediates, now, KeyUsage::server_auth());
        let found = verified.map_err(to_tls_error)?;
        match Subject::parse(&name.to_str()).and_then(|subject| subject.node) {
            Some(wanted) if wanted == found => Ok(ServerCertVerified::assertion()),
            Some(wanted) => Err(to_tls_error(VerifyError::OtherNode { found, wanted })),
            None => Err(to_tls_error(VerifyError::Unusable("the server name is not a node name".to_owned()))),
        }
    }

    signatures!();
}

impl ClientCertVerifier for Members {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let verified = self.trust.verify(certificate, intermediates, now, KeyUsage::client_auth());
        verified.map(|_| ClientCertVerified::assertion()).map_err(to_tls_error)
    }

    signatures!();
}

/// Verifies a server certificate for a joining node, which knows only the CA's fingerprint.
#[derive(Debug)]
struct ByFingerprint {
    cluster: ClusterId,
    fingerprint: [u8; 32],
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for ByFingerprint {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let authority = intermediates.iter().find(|c| fingerprint(c) == self.fingerprint);
        let authority = authority.ok_or_else(|| to_tls_error(VerifyError::OtherAuthority(self.cluster)))?;
        let trust = Trust::new(self.cluster, authority)
            .map_err(|e| to_tls_error(VerifyError::Unusable(e.to_string())))?;
        let verified = trust.verify(certificate, &[], now, KeyUsage::server_auth());
        verified.map(|_| ServerCertVerified::assertion()).map_err(to_tls_error)
    }

    signatures!();
}

/// Describes a TLS or I/O error for an operator.
pub(crate) fn describe(error: &io::Error) -> String {
    let Some(tls) = error.get_ref().and_then(|e| e.downcast_ref::<rustls::Error>()) else {
        return match error.kind() {
            io::ErrorKind::UnexpectedEof => "connection closed by peer".to_owned(),
            _ => error.to_string(),
        };
    };
    match tls {
        rustls::Error::InvalidCertificate(CertificateError::Other(OtherError(reason))) => reason.to_string(),
        rustls::Error::InvalidCertificate(CertificateError::Expired) => VerifyError::Expired.to_string(),
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "the certificate was issued by the CA of another cluster".to_owned()
        }
        rustls::Error::AlertReceived(alert) => match alert {
            AlertDescription::UnknownCA => {
                "the peer does not trust this node's CA; it belongs to another cluster".to_owned()
            }
            AlertDescription::CertificateExpired => {
                "the peer rejected this node's certificate as expired or not yet valid; check the clocks"
                    .to_owned()
            }
            AlertDescription::CertificateUnknown => {
                "the peer rejected this node's certificate; check the node addresses and cluster IDs"
                    .to_owned()
            }
            other => format!("the peer aborted the TLS handshake: {other:?}"),
        },
        other => other.to_string(),
    }
}

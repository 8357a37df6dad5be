//! The address of a server and how to connect to it: plaintext, implicit TLS or STARTTLS.

use super::connection::Connection;
use crate::error::BenchError;
use clap::Args;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

/// The server under test.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Target {
    /// Server address, as host:port.
    #[arg(long)]
    pub(crate) address: String,
    /// Use implicit TLS.
    #[arg(long)]
    pub(crate) tls: bool,
    /// Use STARTTLS (STLS in POP3).
    #[arg(long, conflicts_with = "tls")]
    pub(crate) starttls: bool,
    /// PEM file of the CA that must have issued the server's certificate [default: accept any
    /// certificate].
    #[arg(long)]
    pub(crate) ca: Option<PathBuf>,
}

/// How many TLS sessions a client remembers to resume.
const REMEMBERED_SESSIONS: usize = 32;

impl Target {
    /// A plaintext server.
    pub(crate) fn plain(address: &str) -> Target {
        Target { address: address.to_owned(), ..Target::default() }
    }

    /// A server with implicit TLS.
    pub(crate) fn tls(address: &str) -> Target {
        Target { tls: true, ..Target::plain(address) }
    }

    /// Creates a dialer. With `resume`, it resumes its own earlier TLS sessions.
    pub(super) fn dialer(&self, resume: bool) -> Result<Dialer, BenchError> {
        let tls = if self.tls || self.starttls { Some(self.connector(resume)?) } else { None };
        Ok(Dialer { address: self.address.clone(), implicit: self.tls, tls })
    }

    /// Returns the TLS connector and the server name.
    pub(crate) fn connector(&self, resume: bool) -> Result<(TlsConnector, ServerName<'static>), BenchError> {
        let host = self.address.rsplit_once(':').map_or(self.address.as_str(), |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let name = ServerName::try_from(host).map_err(BenchError::tls)?;
        let provider = Arc::new(aws_lc_rs::default_provider());
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(BenchError::tls)?;
        let mut config = match &self.ca {
            Some(path) => {
                let mut roots = RootCertStore::empty();
                for certificate in CertificateDer::pem_file_iter(path).map_err(BenchError::tls)? {
                    roots.add(certificate.map_err(BenchError::tls)?).map_err(BenchError::tls)?;
                }
                builder.with_root_certificates(roots).with_no_client_auth()
            }
            None => builder
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(Anyone(provider)))
                .with_no_client_auth(),
        };
        config.resumption =
            if resume { Resumption::in_memory_sessions(REMEMBERED_SESSIONS) } else { Resumption::disabled() };
        Ok((TlsConnector::from(Arc::new(config)), name))
    }
}

/// Opens connections to one server.
#[derive(Clone)]
pub(super) struct Dialer {
    address: String,
    implicit: bool,
    tls: Option<(TlsConnector, ServerName<'static>)>,
}

impl Dialer {
    /// Connects, and completes the handshake for implicit TLS.
    pub(super) async fn open(&self) -> Result<Connection, BenchError> {
        let stream = TcpStream::connect(&self.address).await?;
        stream.set_nodelay(true)?;
        let mut connection = Connection::new(stream);
        if self.implicit
            && let Some((connector, name)) = &self.tls
        {
            connection.handshake(connector, name).await?;
        }
        Ok(connection)
    }

    /// Whether sessions must begin with STARTTLS.
    pub(super) fn starts_tls(&self) -> bool {
        self.tls.is_some() && !self.implicit
    }

    /// The handshake, after the server has agreed to STARTTLS.
    pub(super) async fn handshake(&self, connection: &mut Connection) -> Result<(), BenchError> {
        match &self.tls {
            Some((connector, name)) => connection.handshake(connector, name).await,
            None => Ok(()),
        }
    }
}

/// Accepts any certificate, but still verifies the handshake signature.
#[derive(Debug)]
struct Anyone(Arc<CryptoProvider>);

impl ServerCertVerifier for Anyone {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.0.signature_verification_algorithms)
    }
    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.0.signature_verification_algorithms)
    }
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

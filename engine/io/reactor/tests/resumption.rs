//! Tests of TLS session resumption, across listeners and certificate changes.
#![allow(missing_docs, clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

use crate::tls_client;
use estafette_reactor::tls::{CertificateFiles, Certificates, self_signed};
use rustls::client::{Resumption, Tls12Resumption};
use rustls::{ClientConfig, ClientConnection, HandshakeKind, ServerConnection, SupportedProtocolVersion};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio_rustls::TlsAcceptor;

const TLS12: &SupportedProtocolVersion = &rustls::version::TLS12;
const TLS13: &SupportedProtocolVersion = &rustls::version::TLS13;

/// Generates and loads a certificate for two names.
fn certificates(folder: &Path) -> (Arc<Certificates>, CertificateFiles) {
    let (files, _) =
        self_signed(folder, &["mail.example.org".to_owned(), "mx.example.org".to_owned()], |key| key, Some)
            .unwrap();
    let files = CertificateFiles { opened_key: None, ..files };
    (Certificates::load(vec![files.clone()], None).unwrap(), files)
}

/// Exchanges TLS records until neither side has more to send.
fn carry(client: &mut ClientConnection, server: &mut ServerConnection) -> Result<(), rustls::Error> {
    loop {
        let mut bytes = Vec::new();
        while client.wants_write() {
            client.write_tls(&mut bytes).unwrap();
        }
        let mut answer = Vec::new();
        let mut rest = bytes.as_slice();
        while !rest.is_empty() {
            server.read_tls(&mut rest).unwrap();
            server.process_new_packets()?;
        }
        while server.wants_write() {
            server.write_tls(&mut answer).unwrap();
        }
        let mut rest = answer.as_slice();
        while !rest.is_empty() {
            client.read_tls(&mut rest).unwrap();
            client.process_new_packets()?;
        }
        if bytes.is_empty() && answer.is_empty() {
            return Ok(());
        }
    }
}

/// Completes one handshake, including the server's post-handshake messages.
fn connect(
    config: &Arc<ClientConfig>,
    acceptor: &TlsAcceptor,
    name: &'static str,
) -> Result<HandshakeKind, rustls::Error> {
    let mut client = ClientConnection::new(Arc::clone(config), name.try_into().unwrap()).unwrap();
    let mut server = ServerConnection::new(Arc::clone(acceptor.config())).unwrap();
    carry(&mut client, &mut server)?;
    assert!(!client.is_handshaking() && !server.is_handshaking());
    assert_eq!(client.handshake_kind(), server.handshake_kind());
    Ok(client.handshake_kind().unwrap())
}

#[test]
fn a_session_resumes_on_any_listener() {
    for version in [TLS12, TLS13] {
        let folder = tempfile::tempdir().unwrap();
        let (certificates, _) = certificates(folder.path());
        let config = Arc::new(tls_client::config(folder.path(), &[version]));
        let one = certificates.acceptor();
        let another = certificates.acceptor();
        let name = "mail.example.org";
        assert_eq!(connect(&config, &one, name), Ok(HandshakeKind::Full), "{version:?}");
        for acceptor in [&one, &another, &one] {
            assert_eq!(connect(&config, acceptor, name), Ok(HandshakeKind::Resumed), "{version:?}");
        }
        let stranger = Arc::new(tls_client::config(folder.path(), &[version]));
        assert_eq!(connect(&stranger, &one, name), Ok(HandshakeKind::Full), "{version:?}");
    }
}

/// Old TLS 1.2 clients resume by session ID.
#[test]
fn a_client_without_tickets_resumes_by_session_id() {
    let folder = tempfile::tempdir().unwrap();
    let (certificates, _) = certificates(folder.path());
    let mut config = tls_client::config(folder.path(), &[TLS12]);
    config.resumption = Resumption::in_memory_sessions(8).tls12_resumption(Tls12Resumption::SessionIdOnly);
    let config = Arc::new(config);
    for kind in [HandshakeKind::Full, HandshakeKind::Resumed, HandshakeKind::Resumed] {
        assert_eq!(connect(&config, &certificates.acceptor(), "mail.example.org"), Ok(kind));
    }
}

#[test]
fn a_ticket_is_of_no_use_to_another_process() {
    for version in [TLS12, TLS13] {
        let folder = tempfile::tempdir().unwrap();
        let (certificates, files) = certificates(folder.path());
        let config = Arc::new(tls_client::config(folder.path(), &[version]));
        let other = Certificates::load(vec![files], None).unwrap();
        for acceptor in [certificates.acceptor(), other.acceptor()] {
            let kind = connect(&config, &acceptor, "mail.example.org");
            assert_eq!(kind, Ok(HandshakeKind::Full), "{version:?}");
        }
    }
}

#[test]
fn tickets_outlive_the_certificate() {
    for version in [TLS12, TLS13] {
        let old = tempfile::tempdir().unwrap();
        let new = tempfile::tempdir().unwrap();
        let (certificates, files) = certificates(old.path());
        let name = "mail.example.org";
        let config = Arc::new(tls_client::config(old.path(), &[version]));
        let acceptor = certificates.acceptor();
        assert_eq!(connect(&config, &acceptor, name), Ok(HandshakeKind::Full), "{version:?}");
        let (next, _) = self_signed(new.path(), &[name.to_owned()], |key| key, Some).unwrap();
        for (from, to) in [(&next.chain, &files.chain), (&next.key, &files.key)] {
            fs::copy(from, to).unwrap();
            let later = SystemTime::now() + Duration::from_secs(10);
            fs::File::options().write(true).open(to).unwrap().set_modified(later).unwrap();
        }
        assert!(certificates.reload());
        assert_eq!(connect(&config, &acceptor, name), Ok(HandshakeKind::Resumed), "{version:?}");
        let newcomer = Arc::new(tls_client::config(new.path(), &[version]));
        assert_eq!(connect(&newcomer, &acceptor, name), Ok(HandshakeKind::Full), "the new one is served");
        let stranger = Arc::new(tls_client::config(old.path(), &[version]));
        assert!(connect(&stranger, &acceptor, name).is_err(), "and the old one is not: {version:?}");
    }
}

//! Server certificates: loading, selection by SNI, reloading without a restart, and self-signed
//! generation.
//!
//! Certificates are loaded independently: one with missing or invalid files does not affect the
//! others, and its last good version stays in use.
//!
//! A server name selects, in this order: a file whose setting lists the name, a file whose
//! certificate has the name, a certificate from the [`CertificateSource`], and the default.
//!
//! All listeners share one TLS configuration, so a client can resume a session on any of them.
//! Resumption is stateless: the client holds a ticket, encrypted under keys that only this process
//! has. A certificate change leaves tickets valid, because a ticket attests to a completed
//! handshake for the same server name.

use crate::Error;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::{Ticketer, default_provider};
use rustls::server::{ClientHello, ResolvesServerCert, ServerSessionMemoryCache, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use std::collections::HashMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use tokio_rustls::TlsAcceptor;
use x509_parser::extensions::GeneralName;

/// The ALPN protocol with which a CA validates a `tls-alpn-01` challenge (RFC 8737 §4).
pub const ACME_PROTOCOL: &[u8] = b"acme-tls/1";

/// The size of the session cache for TLS 1.2 clients without ticket support. The oldest entry is
/// evicted.
const SESSIONS_MAX: usize = 1024;

/// The PEM files of a certificate chain and its key, and the server names that select them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The file of the chain, which begins with the server's certificate.
    pub chain: PathBuf,
    /// The file of the private key.
    pub key: PathBuf,
    /// The SNI names (`mail.example.org`, `*.example.org`). May be empty for the default
    /// certificate.
    pub names: Vec<String>,
    /// Whether [`self_signed`] generated the files. Any other certificate is preferred to them.
    pub generated: bool,
    /// The private key, if its file is sealed.
    pub opened_key: Option<Arc<PrivateKeyDer<'static>>>,
}

/// Certificates that do not come from files. The methods are called during handshakes, with names in
/// lower case, and must not block.
pub trait CertificateSource: std::fmt::Debug + Send + Sync {
    /// The certificate for a server name.
    fn certificate(&self, name: &str) -> Option<Arc<CertifiedKey>>;
    /// The certificate for clients that send no server name, or an unknown one.
    fn default_certificate(&self) -> Option<Arc<CertifiedKey>>;
    /// The certificate that answers the pending `tls-alpn-01` challenge of a name (RFC 8737 §3).
    fn challenge(&self, name: &str) -> Option<Arc<CertifiedKey>>;
}

/// The public facts of a certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CertificateDetails {
    /// The DNS names among the subject alternative names, in lower case.
    pub names: Vec<String>,
    /// The distinguished name of the issuer.
    pub issuer: String,
    /// Whether the issuer is the subject (RFC 5280 §3.2), so that no CA vouches for the certificate.
    pub is_self_issued: bool,
    /// The start of the validity, as Unix time in seconds.
    pub not_before: i64,
    /// The end of the validity, as Unix time in seconds.
    pub not_after: i64,
}

impl CertificateDetails {
    /// Parses a DER certificate. Returns `None` if it is malformed.
    pub fn parse(certificate: &[u8]) -> Option<CertificateDetails> {
        let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
        let alternative = parsed.subject_alternative_name().ok().flatten();
        let names = alternative.iter().flat_map(|names| &names.value.general_names).filter_map(|name| {
            let GeneralName::DNSName(name) = name else { return None };
            Some(name.to_ascii_lowercase())
        });
        Some(CertificateDetails {
            names: names.collect(),
            issuer: parsed.issuer().to_string(),
            is_self_issued: parsed.issuer().as_raw() == parsed.subject().as_raw(),
            not_before: parsed.validity().not_before.timestamp(),
            not_after: parsed.validity().not_after.timestamp(),
        })
    }
}

/// The state of a configured certificate.
#[derive(Clone, Debug)]
pub struct FileStatus {
    /// The files.
    pub files: CertificateFiles,
    /// The version in use; `None` if the files were never usable.
    pub details: Option<CertificateDetails>,
    /// Why the files could not be read at the last attempt.
    pub error: Option<String>,
}

/// The current certificates, and the TLS configuration that serves them.
#[derive(Debug)]
pub struct Certificates {
    entries: Mutex<Vec<Entry>>,
    current: Arc<ArcSwap<Loaded>>,
    config: Arc<ServerConfig>,
}

/// A configured certificate.
#[derive(Debug)]
struct Entry {
    files: CertificateFiles,
    /// The last version that was valid.
    key: Option<Arc<CertifiedKey>>,
    /// The modification times of the chain and the key at the last attempt to read them.
    modified: [Option<SystemTime>; 2],
    error: Option<String>,
}

#[derive(Debug)]
struct Loaded {
    by_name: HashMap<String, Arc<CertifiedKey>>,
    by_subject: HashMap<String, Arc<CertifiedKey>>,
    fallback: Arc<CertifiedKey>,
    is_generated: bool,
}

impl Loaded {
    fn find(&self, name: &str) -> Option<&Arc<CertifiedKey>> {
        let wild = name.split_once('.').map(|(_, parent)| format!("*.{parent}"));
        [&self.by_name, &self.by_subject]
            .into_iter()
            .find_map(|index| index.get(name).or_else(|| index.get(wild.as_ref()?)))
    }
}

impl CertificateFiles {
    /// Checks that the files can be served.
    ///
    /// # Errors
    /// [`Error::Certificate`] if a file is unreadable or invalid, or the key does not match.
    pub fn check(&self) -> Result<(), Error> {
        read(self).map(drop)
    }
}

impl Certificates {
    /// Loads the certificates. The first usable one is the default for names that no certificate
    /// lists. Unusable ones are logged, and [`Certificates::reload`] tries them again. `source` supplies
    /// further certificates.
    ///
    /// # Errors
    /// [`Error::Certificate`] if no certificate is usable. [`Error::Tls`] if the ticket keys cannot
    /// be generated.
    pub fn load(
        files: Vec<CertificateFiles>,
        source: Option<Arc<dyn CertificateSource>>,
    ) -> Result<Arc<Certificates>, Error> {
        let (entries, loaded) = read_all(files, &[])?;
        let current = Arc::new(ArcSwap::from_pointee(loaded));
        let config = Arc::new(config(Resolver { files: Arc::clone(&current), source })?);
        Ok(Arc::new(Certificates { entries: Mutex::new(entries), current, config }))
    }

    /// Whether a configured file serves this lower-case server name, other than as the default.
    pub fn has_file_for(&self, name: &str) -> bool {
        self.current.load().find(name).is_some()
    }

    /// Returns the state of each configured certificate. This function blocks during a reload.
    pub fn files(&self) -> Vec<FileStatus> {
        let status = |entry: &Entry| FileStatus {
            files: entry.files.clone(),
            details: entry.details(),
            error: entry.error.clone(),
        };
        self.entries.lock().iter().map(status).collect()
    }

    /// Reads the certificates whose files have changed or were unusable, and returns whether any
    /// was renewed. This function blocks.
    pub fn reload(&self) -> bool {
        let mut entries = self.entries.lock();
        let mut renewed = false;
        for entry in entries.iter_mut() {
            let changed = modified(&entry.files) != entry.modified;
            // A corrected permission changes no modification time.
            if changed || entry.error.is_some() {
                match entry.read() {
                    Ok(()) => renewed = true,
                    Err(error) if changed => entry.warn(&error),
                    Err(_) => {}
                }
            }
        }
        if let Some(loaded) = renewed.then(|| index(&entries)).flatten() {
            self.current.store(Arc::new(loaded));
        }
        renewed
    }

    /// Replaces the list of certificates, and reads all of them. This function blocks.
    ///
    /// # Errors
    /// [`Error::Certificate`] if no certificate is usable. The previous list then stays in use.
    pub fn replace(&self, files: Vec<CertificateFiles>) -> Result<(), Error> {
        let mut entries = self.entries.lock();
        let (new, loaded) = read_all(files, &entries)?;
        self.current.store(Arc::new(loaded));
        // A gauge cannot be removed, so those of former certificates get values that raise no alert.
        for old in entries.iter().filter(|old| new.iter().all(|new| new.files.chain != old.files.chain)) {
            record_metrics(&old.files, None, false);
        }
        *entries = new;
        Ok(())
    }

    /// Returns an acceptor for a listener. Each handshake uses the certificates that are current at
    /// that time.
    pub fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::clone(&self.config))
    }

    /// Returns an acceptor that negotiates HTTP/1.1 or [`ACME_PROTOCOL`] by ALPN. A connection with
    /// the latter must be closed after the handshake.
    pub fn https_acceptor(&self) -> TlsAcceptor {
        let mut config = ServerConfig::clone(&self.config);
        config.alpn_protocols = vec![b"http/1.1".to_vec(), b"http/1.0".to_vec(), ACME_PROTOCOL.to_vec()];
        TlsAcceptor::from(Arc::new(config))
    }
}

fn config(certificates: Resolver) -> Result<ServerConfig, Error> {
    let verifier = WebPkiClientVerifier::no_client_auth();
    let mut config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(certificates));
    // Early data is disabled because it can be replayed (RFC 8446 §8).
    config.max_early_data_size = 0;
    // The ticket key is rotated every six hours, and the previous key is still accepted.
    config.ticketer = Ticketer::new()?;
    config.send_tls13_tickets = 1;
    config.session_storage = ServerSessionMemoryCache::new(SESSIONS_MAX);
    Ok(config)
}

#[derive(Debug)]
struct Resolver {
    files: Arc<ArcSwap<Loaded>>,
    source: Option<Arc<dyn CertificateSource>>,
}

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let files = self.files.load();
        let source = self.source.as_ref();
        let name = hello.server_name().map(str::to_ascii_lowercase);
        if hello.alpn().is_some_and(|protocols| protocols.eq([ACME_PROTOCOL])) {
            return source?.challenge(&name?);
        }
        name.and_then(|name| files.find(&name).cloned().or_else(|| source?.certificate(&name)))
            .or_else(|| source.filter(|_| files.is_generated)?.default_certificate())
            .or_else(|| Some(Arc::clone(&files.fallback)))
    }
}

impl Entry {
    fn read(&mut self) -> Result<(), Error> {
        self.modified = modified(&self.files);
        let result = read(&self.files).map(|key| self.key = Some(Arc::new(key)));
        self.error = result.as_ref().err().map(ToString::to_string);
        record_metrics(&self.files, self.key.as_deref(), result.is_err());
        result
    }

    fn details(&self) -> Option<CertificateDetails> {
        CertificateDetails::parse(self.key.as_ref()?.cert.first()?)
    }

    fn warn(&self, error: &Error) {
        match self.key {
            Some(_) => tracing::warn!(%error, "cannot reload a TLS certificate; keeping the old one"),
            None => tracing::warn!(%error, "cannot load a TLS certificate; its names get the default one"),
        }
    }
}

fn record_metrics(files: &CertificateFiles, in_use: Option<&CertifiedKey>, failed: bool) {
    let labels = [("certificate", files.chain.display().to_string())];
    let expiry = in_use.and_then(|key| not_after(key.cert.first()?)).map_or(f64::NAN, |time| time as f64);
    metrics::gauge!("estafette_tls_certificate_expiry_timestamp_seconds", &labels).set(expiry);
    metrics::gauge!("estafette_tls_certificate_load_failed", &labels).set(u8::from(failed));
}

fn modified(files: &CertificateFiles) -> [Option<SystemTime>; 2] {
    [&files.chain, &files.key].map(|path| fs::metadata(path).and_then(|meta| meta.modified()).ok())
}

/// Reads `files`. One that is unusable keeps the version that it has in `previous`.
fn read_all(files: Vec<CertificateFiles>, previous: &[Entry]) -> Result<(Vec<Entry>, Loaded), Error> {
    let mut entries = Vec::new();
    let mut errors = Vec::new();
    for files in files {
        let key = previous.iter().find(|old| old.files.chain == files.chain).and_then(|old| old.key.clone());
        let mut entry = Entry { files, key, modified: [None; 2], error: None };
        errors.push(entry.read().err());
        entries.push(entry);
    }
    let Some(loaded) = index(&entries) else {
        let reason = "no certificate is configured".to_owned();
        return Err(errors
            .into_iter()
            .flatten()
            .next()
            .unwrap_or(Error::Certificate { path: PathBuf::new(), reason }));
    };
    for (entry, error) in entries.iter().zip(&errors) {
        error.iter().for_each(|error| entry.warn(error));
    }
    Ok((entries, loaded))
}

/// Indexes the usable certificates by name. Returns `None` if there are none.
fn index(entries: &[Entry]) -> Option<Loaded> {
    let usable = || entries.iter().filter_map(|entry| Some((&entry.files.names, entry.key.as_ref()?)));
    let named = usable()
        .flat_map(|(names, key)| names.iter().map(|name| (name.to_ascii_lowercase(), Arc::clone(key))));
    let mut by_subject = HashMap::new();
    for entry in entries.iter().filter(|entry| !entry.files.generated) {
        let (Some(key), Some(details)) = (&entry.key, entry.details()) else { continue };
        for name in details.names {
            by_subject.entry(name).or_insert_with(|| Arc::clone(key));
        }
    }
    Some(Loaded {
        by_name: named.collect(),
        by_subject,
        fallback: Arc::clone(usable().next()?.1),
        is_generated: entries.iter().all(|entry| entry.files.generated),
    })
}

/// Returns the end of a DER certificate's validity as Unix time in seconds (RFC 5280 §4.1.2.5).
fn not_after(certificate: &[u8]) -> Option<i64> {
    CertificateDetails::parse(certificate).map(|details| details.not_after)
}

fn read(files: &CertificateFiles) -> Result<CertifiedKey, Error> {
    let bad = |path: &Path, reason: String| Error::Certificate { path: path.to_owned(), reason };
    let chain = CertificateDer::pem_file_iter(&files.chain)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .map_err(|e| bad(&files.chain, e.to_string()))?;
    if chain.is_empty() {
        return Err(bad(&files.chain, "the file contains no PEM certificate".to_owned()));
    }
    let key = match &files.opened_key {
        Some(key) => key.clone_key(),
        None => PrivateKeyDer::from_pem_file(&files.key).map_err(|e| bad(&files.key, e.to_string()))?,
    };
    let signer = rustls::crypto::aws_lc_rs::sign::any_supported_type(&key)
        .map_err(|e| bad(&files.key, e.to_string()))?;
    let certified = CertifiedKey::new(chain, signer);
    match certified.keys_match() {
        Ok(()) | Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::Unknown)) => Ok(certified),
        Err(e) => Err(bad(&files.key, e.to_string())),
    }
}

/// Generates a private CA and a server certificate for `names` in `folder`, unless the files exist.
/// Returns the server's files and the path of the CA certificate, which clients can trust.
/// `seal` encrypts the key for its file, and `open` reverses that. A key that does not open is replaced.
///
/// # Errors
/// [`Error::Certificate`] if the certificates cannot be generated or written.
pub fn self_signed(
    folder: &Path,
    names: &[String],
    seal: impl Fn(Vec<u8>) -> Vec<u8>,
    open: impl Fn(Vec<u8>) -> Option<Vec<u8>>,
) -> Result<(CertificateFiles, PathBuf), Error> {
    let key = folder.join("key.sealed");
    let load = |path: &Path| PrivateKeyDer::from_pem_slice(&open(fs::read(path).ok()?)?).ok().map(Arc::new);
    let mut files = CertificateFiles {
        chain: folder.join("cert.pem"),
        opened_key: load(&key),
        key,
        names: Vec::new(),
        generated: true,
    };
    let authority = folder.join("ca.pem");
    if files.chain.exists() && files.opened_key.is_some() && authority.exists() {
        return Ok((files, authority));
    }
    let bad = |path: &Path, reason: String| Error::Certificate { path: path.to_owned(), reason };
    fs::create_dir_all(folder).map_err(|e| bad(folder, e.to_string()))?;
    let (ca, chain, key) = make(names).map_err(|e| bad(&files.chain, e.to_string()))?;
    let ca = ca.into_bytes();
    let chain = chain.into_bytes();
    let key = seal(key.into_bytes());
    for (path, text, secret) in
        [(&authority, &ca, false), (&files.key, &key, true), (&files.chain, &chain, false)]
    {
        write_file(path, text, secret).map_err(|e| bad(path, e.to_string()))?;
    }
    files.opened_key = load(&files.key);
    Ok((files, authority))
}

fn make(names: &[String]) -> Result<(String, String, String), rcgen::Error> {
    let years = rcgen::date_time_ymd(2060, 1, 1);
    let ca_key = KeyPair::generate()?;
    let mut ca = CertificateParams::new(Vec::<String>::new())?;
    ca.distinguished_name.push(DnType::CommonName, "Estafette self-signed CA");
    ca.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    ca.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    ca.not_after = years;
    let ca_cert = ca.self_signed(&ca_key)?;
    let issuer = Issuer::new(ca, ca_key);
    let key = KeyPair::generate()?;
    let mut leaf = CertificateParams::new(names.to_vec())?;
    leaf.distinguished_name.push(DnType::CommonName, names.first().cloned().unwrap_or_default());
    leaf.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    leaf.not_after = years;
    leaf.use_authority_key_identifier_extension = true;
    let cert = leaf.signed_by(&key, &issuer)?;
    Ok((ca_cert.pem(), cert.pem(), key.serialize_pem()))
}

fn write_file(path: &Path, text: &[u8], secret: bool) -> std::io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt;
    let mode = if secret { 0o600 } else { 0o644 };
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(path)?;
    file.write_all(text)?;
    file.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Dates before 2050 are encoded as `UTCTime`, and later ones as `GeneralizedTime`.
    #[test]
    fn the_expiry_is_read_in_both_time_formats() {
        for (year, expected) in [(2030, 1_893_456_000), (2060, 2_840_140_800)] {
            let mut params = CertificateParams::new(vec!["mail.example.org".to_owned()]).unwrap();
            params.not_after = rcgen::date_time_ymd(year, 1, 1);
            let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
            assert_eq!(not_after(certificate.der()), Some(expected));
        }
        assert_eq!(not_after(b"not a certificate"), None);
    }
}

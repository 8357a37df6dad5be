//! Server certificates: loading, selection by SNI, reloading without a restart, and self-signed
//! generation.
//!
//! All listeners share one TLS configuration, so a client can resume a session on any of them.
//! Resumption is stateless: the client holds a ticket, encrypted under keys that only this process
//! has. A certificate change leaves tickets valid, because a ticket attests to a completed
//! handshake for the same server name.

use crate::Error;
use arc_swap::ArcSwap;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::ServerConfig;
use rustls::crypto::ring::Ticketer;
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

/// The size of the session cache for TLS 1.2 clients without ticket support. The oldest entry is
/// evicted.
const SESSIONS_MAX: usize = 1024;

/// The PEM files of a certificate chain and its key, and the server names that select them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The file of the chain, which begins with the server's certificate.
    pub chain: PathBuf,
    /// The file of the private key.
    pub key: PathBuf,
    /// The SNI names (`mail.example.org`, `*.example.org`). May be empty for the default
    /// certificate.
    pub names: Vec<String>,
}

/// The current certificates, and the TLS configuration that serves them.
#[derive(Debug)]
pub struct Certificates {
    files: Vec<CertificateFiles>,
    current: Arc<ArcSwap<Loaded>>,
    config: Arc<ServerConfig>,
}

#[derive(Debug)]
struct Loaded {
    by_name: HashMap<String, Arc<CertifiedKey>>,
    fallback: Arc<CertifiedKey>,
    changed: Vec<Option<SystemTime>>,
}

impl Certificates {
    /// Loads the certificates. The first one is the default for names that no certificate lists.
    ///
    /// # Errors
    /// [`Error::Certificate`] if `files` is empty, a file is unreadable or invalid, or a key does
    /// not match its certificate. [`Error::Tls`] if the ticket keys cannot be generated.
    pub fn load(files: Vec<CertificateFiles>) -> Result<Arc<Certificates>, Error> {
        let current = Arc::new(ArcSwap::from_pointee(read_all(&files)?));
        let config = Arc::new(config(Resolver(Arc::clone(&current)))?);
        Ok(Arc::new(Certificates { files, current, config }))
    }

    /// Reloads all files if the modification time of one has changed, and returns whether it did.
    ///
    /// # Errors
    /// [`Error::Certificate`] as in [`Certificates::load`]. The previous certificates stay in use.
    pub fn reload(&self) -> Result<bool, Error> {
        if modified(&self.files) == self.current.load().changed {
            return Ok(false);
        }
        self.current.store(Arc::new(read_all(&self.files)?));
        Ok(true)
    }

    /// Returns an acceptor for a listener. Each handshake uses the certificates that are current at
    /// that time.
    pub fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::clone(&self.config))
    }
}

fn config(certificates: Resolver) -> Result<ServerConfig, Error> {
    let verifier = WebPkiClientVerifier::no_client_auth();
    let mut config = ServerConfig::builder()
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
struct Resolver(Arc<ArcSwap<Loaded>>);

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let loaded = self.0.load();
        let found = hello.server_name().and_then(|name| {
            let name = name.to_ascii_lowercase();
            let wild = name.split_once('.').map(|(_, parent)| format!("*.{parent}"));
            loaded.by_name.get(&name).or_else(|| wild.and_then(|wild| loaded.by_name.get(&wild))).cloned()
        });
        Some(found.unwrap_or_else(|| Arc::clone(&loaded.fallback)))
    }
}

fn modified(files: &[CertificateFiles]) -> Vec<Option<SystemTime>> {
    let of = |path: &Path| fs::metadata(path).and_then(|meta| meta.modified()).ok();
    files.iter().flat_map(|f| [of(&f.chain), of(&f.key)]).collect()
}

fn read_all(files: &[CertificateFiles]) -> Result<Loaded, Error> {
    let changed = modified(files);
    let mut by_name = HashMap::new();
    let mut fallback = None;
    let mut expiries = Vec::new();
    for file in files {
        let key = Arc::new(read(file)?);
        for name in &file.names {
            by_name.insert(name.to_ascii_lowercase(), Arc::clone(&key));
        }
        expiries.extend(key.cert.first().and_then(|leaf| not_after(leaf)).map(|time| (&file.chain, time)));
        fallback.get_or_insert(key);
    }
    let fallback = fallback.ok_or_else(|| Error::Certificate {
        path: PathBuf::new(),
        reason: "no certificate is configured".to_owned(),
    })?;
    // The gauges change only when all files are valid, so they describe the certificates in use.
    for (path, time) in expiries {
        let labels = [("certificate", path.display().to_string())];
        metrics::gauge!("estafette_tls_certificate_expiry_timestamp_seconds", &labels).set(time as f64);
    }
    Ok(Loaded { by_name, fallback, changed })
}

/// Returns the end of a DER certificate's validity as Unix time in seconds (RFC 5280 §4.1.2.5).
fn not_after(certificate: &[u8]) -> Option<i64> {
    /// The tag of the optional first field of `TBSCertificate`.
    const VERSION_TAG: u8 = 0xa0;
    let fields = |der: &[u8]| yasna::parse_der(der, |der| der.collect_sequence_of(|der| der.read_der())).ok();
    let signed = fields(fields(certificate)?.first()?)?;
    // The serial number, the signature algorithm and the issuer precede the validity.
    let validity = signed.iter().skip_while(|field| field.first() == Some(&VERSION_TAG)).nth(3)?;
    let time = fields(validity)?.pop()?;
    yasna::parse_der(&time, |der| der.read_utctime())
        .map(|time| time.datetime().unix_timestamp())
        .or_else(|_| {
            yasna::parse_der(&time, |der| der.read_generalized_time())
                .map(|time| time.datetime().unix_timestamp())
        })
        .ok()
}

fn read(files: &CertificateFiles) -> Result<CertifiedKey, Error> {
    let bad = |path: &Path, reason: String| Error::Certificate { path: path.to_owned(), reason };
    let chain = CertificateDer::pem_file_iter(&files.chain)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .map_err(|e| bad(&files.chain, e.to_string()))?;
    if chain.is_empty() {
        return Err(bad(&files.chain, "the file contains no PEM certificate".to_owned()));
    }
    let key = PrivateKeyDer::from_pem_file(&files.key).map_err(|e| bad(&files.key, e.to_string()))?;
    let signer =
        rustls::crypto::ring::sign::any_supported_type(&key).map_err(|e| bad(&files.key, e.to_string()))?;
    let certified = CertifiedKey::new(chain, signer);
    match certified.keys_match() {
        Ok(()) | Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::Unknown)) => Ok(certified),
        Err(e) => Err(bad(&files.key, e.to_string())),
    }
}

/// Generates a private CA and a server certificate for `names` in `folder`, unless the files exist.
/// Returns the server's files and the path of the CA certificate, which clients can trust.
///
/// # Errors
/// [`Error::Certificate`] if the certificates cannot be generated or written.
pub fn self_signed(folder: &Path, names: &[String]) -> Result<(CertificateFiles, PathBuf), Error> {
    let files =
        CertificateFiles { chain: folder.join("cert.pem"), key: folder.join("key.pem"), names: Vec::new() };
    let authority = folder.join("ca.pem");
    if files.chain.exists() && files.key.exists() && authority.exists() {
        return Ok((files, authority));
    }
    let bad = |path: &Path, reason: String| Error::Certificate { path: path.to_owned(), reason };
    fs::create_dir_all(folder).map_err(|e| bad(folder, e.to_string()))?;
    let (ca, chain, key) = make(names).map_err(|e| bad(&files.chain, e.to_string()))?;
    for (path, text, secret) in
        [(&authority, &ca, false), (&files.key, &key, true), (&files.chain, &chain, false)]
    {
        write_file(path, text, secret).map_err(|e| bad(path, e.to_string()))?;
    }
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

fn write_file(path: &Path, text: &str, secret: bool) -> std::io::Result<()> {
    use std::os::unix::fs::OpenOptionsExt;
    let mode = if secret { 0o600 } else { 0o644 };
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(path)?;
    file.write_all(text.as_bytes())?;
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

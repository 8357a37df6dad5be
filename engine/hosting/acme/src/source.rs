//! Supplies the directory's certificates to TLS handshakes.
//!
//! Each handshake reads the directory, so a new certificate is served as soon as its log entry is
//! applied. Keys are parsed at their first use.

use crate::pem;
use aws_lc_rs::digest::{SHA256, digest};
use estafette_directory::{CertifiedHost, Directory, View};
use estafette_reactor::tls::CertificateSource;
use estafette_types::Current;
use parking_lot::Mutex;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::sign::CertifiedKey;
use rustls_pki_types::PrivatePkcs8KeyDer;
use std::collections::HashMap;
use std::sync::Arc;

/// A parsed certificate, and the version of the record that it came from.
type Parsed = (Arc<CertifiedHost>, Arc<CertifiedKey>);

#[derive(Debug)]
pub(crate) struct Source {
    directory: View,
    /// The first of these names that has a certificate supplies the default one.
    pub(crate) default_names: Current<Vec<String>>,
    /// At most one entry for each record of the directory.
    cache: Mutex<HashMap<String, Parsed>>,
}

/// Returns the wildcard name that matches `name`.
pub(crate) fn wildcard(name: &str) -> Option<String> {
    name.split_once('.').map(|(_, parent)| format!("*.{parent}"))
}

/// Selects the record for a server name. An imported certificate is preferred to one by ACME.
pub(crate) fn select(directory: &Directory, name: &str) -> Option<Arc<CertifiedHost>> {
    let find = |name: &str| directory.certified_host(name).filter(|host| host.certificate.is_some());
    let exact = find(name);
    let imported = exact.filter(|host| host.certificate.as_ref().is_some_and(|stored| stored.imported));
    imported.or_else(|| find(&wildcard(name)?)).or(exact).cloned()
}

impl Source {
    pub(crate) fn new(directory: View, default_names: Vec<String>) -> Source {
        Source { directory, default_names: Current::new(default_names), cache: Mutex::default() }
    }

    /// Drops the keys of records that were replaced or removed.
    pub(crate) fn evict(&self) {
        self.cache.lock().retain(|_, (record, _)| Arc::strong_count(record) > 1);
    }
}

impl CertificateSource for Source {
    fn certificate(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        let record = select(&self.directory.read(), name)?;
        if let Some((version, key)) = self.cache.lock().get(&record.name)
            && Arc::ptr_eq(version, &record)
        {
            return Some(Arc::clone(key));
        }
        let stored = record.certificate.as_ref()?;
        let key = self.directory.data_key().open(&stored.key).ok()?;
        let key = Arc::new(pem::load(&stored.chain, &key).ok()?);
        self.cache.lock().insert(record.name.clone(), (record, Arc::clone(&key)));
        Some(key)
    }

    fn default_certificate(&self) -> Option<Arc<CertifiedKey>> {
        self.default_names.get().iter().find_map(|name| self.certificate(name))
    }

    fn challenge(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        let key_authorization = self.directory.read().certified_host(name)?.challenge.clone()?;
        let hash = digest(&SHA256, key_authorization.as_bytes());
        let mut parameters = CertificateParams::new([name.to_owned()]).ok()?;
        parameters.custom_extensions = vec![CustomExtension::new_acme_identifier(hash.as_ref())];
        let key = KeyPair::generate().ok()?;
        let certificate = parameters.self_signed(&key).ok()?;
        let signer = any_supported_type(&PrivatePkcs8KeyDer::from(key.serialize_der()).into()).ok()?;
        Some(Arc::new(CertifiedKey::new(vec![certificate.der().clone()], signer)))
    }
}

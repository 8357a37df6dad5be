//! The trust anchors for the certificates of other servers.
//!
//! The operator's file is read at start, so that a mistake shows at once. The system's store is
//! read at first use, because it is large and a node with a relay host may never need it.

use crate::Error;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use tokio_rustls::rustls::RootCertStore;

#[derive(Debug)]
pub(crate) struct Roots {
    extra: RootCertStore,
    all: OnceLock<Arc<RootCertStore>>,
}

impl Roots {
    /// Reads the additional authorities, unless `path` is empty.
    pub(crate) fn new(path: &Path) -> Result<Roots, Error> {
        let mut extra = RootCertStore::empty();
        if !path.as_os_str().is_empty() {
            read(path, &mut extra).map_err(|reason| Error { path: path.to_owned(), reason })?;
        }
        Ok(Roots { extra, all: OnceLock::new() })
    }

    pub(crate) fn get(&self) -> Arc<RootCertStore> {
        Arc::clone(self.all.get_or_init(|| {
            let mut all = self.extra.clone();
            all.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            if all.is_empty() {
                tracing::warn!("no certificate authorities found; install ca-certificates or set egress.ca");
            }
            Arc::new(all)
        }))
    }
}

fn read(path: &Path, roots: &mut RootCertStore) -> Result<(), String> {
    for certificate in CertificateDer::pem_file_iter(path).map_err(|error| error.to_string())? {
        roots.add(certificate.map_err(|error| error.to_string())?).map_err(|error| error.to_string())?;
    }
    if roots.is_empty() { Err("the file holds no certificate".to_owned()) } else { Ok(()) }
}

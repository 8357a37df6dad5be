//! DNS look-ups and guarded connections to hosts on the internet.
//!
//! A node has one [`Net`]. Its [`Resolver`] is a stub: it validates nothing itself, and reports the
//! AD bit of a trusted validating resolver. Its [`Guard`] stands before every connection to a host
//! that an outsider or a user can name, so that nobody reaches the internal network through us.
#![forbid(unsafe_code)]

mod declared_metrics;
mod dial;
#[cfg(any(test, feature = "fake"))]
pub mod fake;
mod guard;
mod http;
mod resolver;
mod roots;
mod settings;
mod trust;

pub use declared_metrics::METRICS;
pub use dial::DialError;
pub use guard::{ConnectError, Guard, is_public};
pub use http::{Http, HttpError, HttpLimits, https_url};
pub use resolver::{Answer, DnsError, Dnssec, Mx, Resolver, Srv, Tlsa};
pub use settings::{DnsSettings, EgressSettings};
pub use trust::Trust;

use estafette_boxed::boxed;
use roots::Roots;
use std::path::PathBuf;
use std::sync::Arc;
use tokio_rustls::rustls::RootCertStore;

/// The file `egress.ca` cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("cannot read the certificate authorities in {}: {reason}", path.display())]
pub struct Error {
    /// The PEM file.
    pub path: PathBuf,
    /// What is wrong with the file.
    pub reason: String,
}

/// A node's access to the internet. Clones share the DNS cache and the trust anchors.
#[derive(Clone, Debug)]
pub struct Net {
    resolver: Resolver,
    guard: Guard,
    roots: Arc<Roots>,
}

impl Net {
    /// Reads `/etc/resolv.conf` and `egress.ca`. Sends nothing, and needs no runtime.
    ///
    /// # Errors
    /// If `egress.ca` cannot be read or holds no certificate.
    pub fn new(dns: &DnsSettings, egress: &EgressSettings) -> Result<Net, Error> {
        Ok(Net {
            resolver: Resolver::new(dns),
            guard: Guard::new(egress.allow_networks.clone()),
            roots: Arc::new(Roots::new(&egress.ca)?),
        })
    }

    /// Applies a new `dns.timeout` and `egress.allow_networks`, in this handle and all its clones.
    pub fn reload(&self, dns: &DnsSettings, egress: &EgressSettings) {
        self.resolver.set_timeout(dns.timeout.get());
        self.guard.allow(egress.allow_networks.clone());
    }

    /// Returns the caching resolver.
    pub fn resolver(&self) -> &Resolver {
        &self.resolver
    }

    /// Returns the guard for connections to hosts that outsiders or users can name.
    pub fn guard(&self) -> &Guard {
        &self.guard
    }

    /// Returns the system's certificate authorities together with those of `egress.ca`. The first
    /// call reads the system's files.
    pub fn roots(&self) -> Arc<RootCertStore> {
        self.roots.get()
    }

    /// Returns an HTTPS client that connects through the guard.
    pub fn http(&self) -> Http {
        Http::new(self.clone())
    }

    /// Returns a handle whose look-ups, including those of [`Net::http`], bypass the DNS cache.
    pub fn uncached(&self) -> Net {
        Net { resolver: self.resolver.uncached(), ..self.clone() }
    }
}

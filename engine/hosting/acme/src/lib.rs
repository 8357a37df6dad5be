//! The certificates in the directory: obtains and renews them by ACME (RFC 8555), accepts imported
//! ones, and supplies them to the TLS listeners.
//!
//! Invariants:
//! - The account, the certificates, pending challenges and backoffs are in the directory. Every node
//!   therefore serves every certificate and answers every challenge.
//! - Only the leader of the control group orders. A new leader continues from the directory.
//! - Each order has one name, so a name that fails never blocks another.
//! - No order is placed before DNS shows that it can succeed.
//! - No CA is contacted unless `acme.enabled` is set.
#![forbid(unsafe_code)]

mod declared_metrics;
mod dns_challenge;
mod keys;
mod order;
mod own_hosts;
mod pem;
mod renewal;
mod schedule;
mod settings;
mod source;
mod status;
mod survey;
mod trial;

#[cfg(test)]
mod tests;

pub use declared_metrics::METRICS;
pub use keys::ServedKeys;
pub use settings::{ChallengeKind, Settings};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::routing::get;
use estafette_boxed::boxed;
use estafette_directory::View;
use estafette_egress::Net;
use estafette_node::Peers;
use estafette_node::job::{Done, Job, Jobs};
use estafette_reactor::tls::{CertificateFiles, Certificates};
use estafette_types::Current;
use source::Source;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Why a request about certificates failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// ACME is not enabled on this node.
    #[error("ACME is disabled; set it up in the manager, or with `estafette config set acme.enabled true`")]
    Disabled,
    /// The name is none for which certificates are ordered.
    #[error(
        "{0} is neither a hosted domain nor a host name that gets its certificate by ACME; see acme.names"
    )]
    NotManaged(String),
    /// The directory has no record of the name.
    #[error("no certificate is stored for {0}")]
    NotStored(String),
    /// The key of a name cannot be replaced safely at present.
    #[error("cannot replace the key of {name}: {reason}")]
    Rollover {
        /// The host name.
        name: String,
        /// The obstacle.
        reason: String,
    },
    /// A chain or a key cannot be used.
    #[error("{0}")]
    Invalid(String),
    /// The directory refused the change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
}

/// Starts the job that looks for changed certificate files at each `interval`.
pub fn reload_files(files: &Arc<Certificates>, interval: Duration, jobs: &mut Jobs) {
    jobs.add(Job::every("certificate-reload", interval), files, |files| async move {
        if tokio::task::spawn_blocking(move || files.reload()).await? {
            tracing::info!("TLS certificates reloaded");
        }
        Ok(Done)
    });
}

/// The settings that decide which certificates a node orders, and how.
#[derive(Clone, Debug, PartialEq)]
pub struct Setup {
    /// The section `[acme]`.
    pub acme: Settings,
    /// The name server for `dns-01`.
    pub dns_update: estafette_dns_update::Settings,
    /// The node's configured host names in lower-case ASCII, beginning with its own.
    pub names: Vec<String>,
    /// The port of HTTPS that is announced to clients.
    pub https_port: Option<u16>,
}

impl Setup {
    /// The names for which this node needs certificates, unless it has files for them.
    fn server_names(&self) -> Vec<String> {
        let mut names = if self.acme.names.is_empty() { self.names.clone() } else { self.acme.ascii_names() };
        names.sort();
        names.dedup();
        names
    }

    /// The names whose certificates can be the default one, in order of preference.
    fn default_names(&self) -> Vec<String> {
        [self.names.clone(), self.acme.ascii_names()].concat()
    }
}

/// Manages the certificates of a node.
pub struct CertificateService {
    setup: Current<Setup>,
    peers: Arc<Peers>,
    net: Net,
    source: Arc<Source>,
    files: Arc<Certificates>,
    /// Whether a reverse proxy terminates TLS for the pages.
    is_proxied: bool,
}

impl CertificateService {
    /// Creates the service. `is_proxied` says whether a reverse proxy terminates TLS for the pages. `files`
    /// are loaded for the listeners.
    ///
    /// # Errors
    /// As [`Certificates::load`].
    pub fn new(
        setup: Setup,
        is_proxied: bool,
        files: Vec<CertificateFiles>,
        peers: Arc<Peers>,
        net: Net,
    ) -> Result<Arc<Self>, estafette_reactor::Error> {
        let source = Arc::new(Source::new(peers.directory().clone(), setup.default_names()));
        let files = Certificates::load(files, Some(Arc::clone(&source) as _))?;
        Ok(Arc::new(CertificateService { setup: Current::new(setup), peers, net, source, files, is_proxied }))
    }

    /// Applies new settings. An order in progress ends with the old ones.
    pub fn reload(&self, setup: Setup) {
        self.source.default_names.set(setup.default_names());
        self.setup.set(setup);
    }

    /// Whether certificates are ordered.
    pub fn is_enabled(&self) -> bool {
        self.setup.get().acme.enabled
    }

    /// The certificates that the listeners serve: those of the files, and those of the directory.
    pub fn for_listeners(&self) -> &Arc<Certificates> {
        &self.files
    }

    /// Starts the renewal job. The listeners must be bound, because the CA connects to them at
    /// once, and a failed validation is not tried again for minutes.
    pub fn start_renewal(self: &Arc<Self>, jobs: &mut Jobs) {
        renewal::start(self, jobs);
        own_hosts::start(self, jobs);
    }

    /// Builds the router that answers `http-01` challenges (RFC 8555 §8.3).
    pub fn challenge_router(&self) -> Router {
        let router = Router::new().route("/.well-known/acme-challenge/{token}", get(challenge));
        router.with_state(self.peers.directory().clone())
    }

    fn has_file_for(&self, name: &str) -> bool {
        self.files.has_file_for(name)
    }
}

async fn challenge(
    State(directory): State<View>,
    Path(token): Path<String>,
    headers: HeaderMap,
) -> Result<String, StatusCode> {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()?.split(':').next());
    let host = host.unwrap_or_default().to_ascii_lowercase();
    let pending = directory.read().certified_host(&host).and_then(|host| host.challenge.clone());
    pending.filter(|answer| answer.split('.').next() == Some(token.as_str())).ok_or(StatusCode::NOT_FOUND)
}

/// The time in milliseconds since the Unix epoch.
fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Converts a time of a certificate, in seconds since the Unix epoch, to milliseconds.
fn to_ms(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0).saturating_mul(1000)
}

//! Errors of the sender.

use estafette_delivery::Problem;
use estafette_queue::EntryKey;
use std::path::PathBuf;

/// A failure to start the sender, or to process a queue entry.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The entry's shard is unavailable or has failed.
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
    /// Queue rows cannot be read.
    #[error(transparent)]
    Queue(#[from] estafette_queue::Error),
    /// The store failed.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// The entry's blob is not in the store.
    #[error("the blob of queue entry {0} is missing; run `estafette check`")]
    MissingBlob(EntryKey),
    /// The lease has expired, so another node may be sending the entry.
    #[error("the lease on queue entry {0} has expired")]
    LeaseLost(EntryKey),
    /// The system gave no random number for a lease.
    #[error("cannot generate a queue lease token: {0}")]
    Random(getrandom::Error),
    /// The task of a job panicked, which is a bug.
    #[error("the job panicked; report this as a bug")]
    Panicked,
    /// A DSN could not be delivered now.
    #[error("DSN delivery was deferred: {0:?}")]
    Dsn(Problem),
    /// The file of `relay.ca` cannot be used.
    #[error("cannot load relay.ca from {path}: {source}", path = path.display())]
    Authorities {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: CaFileError,
    },
    /// TLS cannot be configured.
    #[error("cannot configure TLS for outgoing mail: {0}")]
    Tls(#[from] tokio_rustls::rustls::Error),
    /// The relay's host is neither a host name nor an IP address.
    #[error("relay.host '{0}' is not a valid host name or IP address")]
    RelayHost(String),
    /// `relay.host` has no port.
    #[error("relay.host must be 'host:port', not '{0}'")]
    RelayPort(String),
    /// A domain of a route is invalid.
    #[error("'{0}' in relay.routes is neither a domain nor '*.' and a domain")]
    RelayDomain(String),
    /// The route with this number, from 1, would match all mail.
    #[error("entry {0} of relay.routes needs recipient_domains or sender_domains")]
    RelayRoute(usize),
    /// The route with this number, from 1, would speak LMTP to MX hosts.
    #[error("entry {0} of relay.routes needs a host, because its protocol is \"lmtp\"")]
    RelayLmtp(usize),
    /// The certificate of this relay host is to be verified, but an attacker could avoid TLS.
    #[error("verify_certificate needs tls = \"required\" or \"implicit\" for the relay host {0}")]
    RelayVerification(String),
    /// The password file of a relay host cannot be read.
    #[error("cannot read the relay host's password from {}: {source}", path.display())]
    RelayPassword {
        /// The file.
        path: std::path::PathBuf,
        /// The cause.
        source: std::io::Error,
    },
}

/// Why a file of CA certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    /// It cannot be read, or is not PEM.
    #[error(transparent)]
    Pem(#[from] rustls_pki_types::pem::Error),
    /// A certificate in it cannot serve as a trust anchor.
    #[error(transparent)]
    Certificate(#[from] tokio_rustls::rustls::Error),
    /// It holds no certificate.
    #[error("the file contains no certificate")]
    Empty,
}

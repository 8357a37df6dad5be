//! The keys with which outgoing mail is authenticated: DKIM keys and the SRS secret.
//!
//! Both live in the directory. The [`Keyring`] makes them, rotates them and uses them.
//!
//! Invariants:
//! - A domain's first key, and the first secret, are made when they are first needed. If several
//!   nodes make one at the same time, the directory keeps one, and all nodes use that.
//! - A later key signs only after its record was seen in the DNS, unless a person activates it.
//! - Keys are generated and used on blocking threads, of which a bounded number run at a time.
//!
//! The caller decides which message deserves a signature.

mod keys;
mod rotation;
mod srs;

pub use estafette_dkim::RecordProblem;
pub use rotation::{
    Checked, check_record, delegated_selectors, is_removable, record_name, record_value, removable_ms,
};

use estafette_dkim::PrivateKey;
use estafette_egress::Resolver;
use estafette_node::Peers;
use estafette_node::admission::{Pool, Shares};
use estafette_types::{Current, Domain, TimeSpan, settings};
use quick_cache::sync::Cache;
use std::sync::{Arc, Weak};
use tokio::sync::{Mutex, Notify};
use tokio::task::JoinSet;

/// The number of parsed keys that a node keeps. Each takes about 4 KiB.
const PARSED_KEYS_MAX: usize = 4096;

settings! {
    /// The signing of outgoing mail (RFC 6376).
    #[section("dkim")]
    pub struct Settings {
        /// Whether outgoing mail is signed. Turn this off only if a relay host signs it.
        #[scope(Cluster)]
        pub sign: bool = true,
        /// A hosted domain of the provider that signs all outgoing mail as well, with a `Feedback-ID`. One
        /// registration with a feedback loop then covers all customers. Empty means none.
        #[scope(Cluster), must_be("a domain name, or empty", is_domain_or_empty)]
        pub provider_domain: String = String::new(),
        /// The interval at which the DNS is searched for the records of pending keys.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub check_interval: TimeSpan = TimeSpan::minutes(10),
    }
}

fn is_domain_or_empty(text: &impl AsRef<str>) -> bool {
    let text = text.as_ref();
    text.is_empty() || Domain::parse(text).is_ok_and(|name| !name.is_literal())
}

/// The reason why a key or a secret is not available.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The directory refused a change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
    /// A key cannot be made, read or used.
    #[error(transparent)]
    Key(#[from] estafette_dkim::Error),
    /// The system has no random numbers.
    #[error("cannot get random numbers for the SRS secret")]
    Random,
    /// The work on a blocking thread did not finish.
    #[error("the signing thread was interrupted")]
    Interrupted,
}

impl From<estafette_directory::SealError> for Error {
    fn from(error: estafette_directory::SealError) -> Error {
        Error::Peers(error.into())
    }
}

impl From<estafette_directory::Refusal> for Error {
    fn from(refusal: estafette_directory::Refusal) -> Error {
        Error::Peers(refusal.into())
    }
}

/// A node's access to the DKIM keys and the SRS secret.
pub struct Keyring {
    this: Weak<Keyring>,
    settings: Current<Settings>,
    /// Whether new keys get the selectors that domains delegate by CNAME.
    is_delegated: Current<bool>,
    /// Restarts the jobs after a change of the settings.
    reloaded: Arc<Notify>,
    peers: Arc<Peers>,
    resolver: Resolver,
    /// Private keys by their public half.
    parsed: Cache<Vec<u8>, Arc<PrivateKey>>,
    /// Held while a first key is made, so that a burst of messages makes only one.
    initializing: Mutex<()>,
    generating: Pool,
    signing: Pool,
}

impl Keyring {
    /// Creates the keyring of a node. [`Keyring::start`] activates published keys.
    pub fn new(settings: Settings, peers: Arc<Peers>, resolver: &Resolver) -> Arc<Keyring> {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        Arc::new_cyclic(|this| Keyring {
            this: Weak::clone(this),
            settings: Current::new(settings),
            is_delegated: Current::default(),
            reloaded: Arc::default(),
            peers,
            // A cached absence would hide a record that has just been published.
            resolver: resolver.uncached(),
            parsed: Cache::new(PARSED_KEYS_MAX),
            initializing: Mutex::new(()),
            generating: Pool::new("dkim-keys", Shares::new(1, 1)),
            signing: Pool::new("dkim-signing", Shares::new(processors, processors)),
        })
    }

    /// Whether outgoing mail is to be signed.
    pub fn signs(&self) -> bool {
        self.settings.get().sign
    }

    /// The name in `dkim.provider_domain`, whether or not it can sign.
    pub fn configured_provider_domain(&self) -> Option<Domain> {
        Domain::parse(&self.settings.get().provider_domain).ok()
    }

    /// The domain that signs for the provider. Returns `None` unless signing is on, and the setting has the
    /// name of a proven domain. The caller must not hold the lock of the directory.
    pub fn provider_domain(&self) -> Option<Domain> {
        let name = self.configured_provider_domain().filter(|_| self.signs())?;
        let directory = self.directory().read();
        let domain = directory.domain_named(&name)?;
        (domain.name == name && !directory.is_unproven(domain)).then_some(name)
    }

    /// Applies new settings. `is_delegated` says that new keys get the [`delegated_selectors`].
    pub fn reload(&self, settings: Settings, is_delegated: bool) {
        self.is_delegated.set(is_delegated);
        if self.settings.update(settings) {
            self.reloaded.notify_one();
        }
    }

    /// The local replica of the directory.
    pub fn directory(&self) -> &estafette_directory::View {
        self.peers.directory()
    }

    /// Runs `work` as a task, which ends if the caller is dropped; `None` if the node is shutting down.
    /// A caller may have to wait for its customer's turn, so it must not hold a lock that all need.
    async fn in_task<T, F>(&self, work: impl FnOnce(Arc<Keyring>) -> F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let mut task = JoinSet::new();
        task.spawn(work(self.this.upgrade()?));
        task.join_next().await?.ok()
    }

    /// Proposes a first key or secret. Losing the race against another node is no error.
    async fn initialize(&self, change: estafette_directory::Change) -> Result<(), Error> {
        match self.peers.system_change(change).await {
            Ok(_) | Err(estafette_node::Error::Refused(estafette_directory::Refusal::NameTaken { .. })) => {
                self.barrier().await
            }
            Err(error) => Err(error.into()),
        }
    }

    async fn barrier(&self) -> Result<(), Error> {
        self.peers.directory_barrier().await.map_err(|error| Error::Peers(error.into()))
    }
}

impl std::fmt::Debug for Keyring {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Keyring")
    }
}

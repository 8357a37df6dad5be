//! The settings that all nodes share (decision 156).
//!
//! The directory holds the shared values. A node's file holds the settings of that machine, and may
//! propose shared ones. This crate combines both into the values in force, and hands those to the program.
//!
//! Invariants:
//! - The file of one node never changes a shared setting, unless that node is the whole cluster.
//! - Until the files of all nodes have been compared once, each node follows its own, as in version 0.1.0.
//! - Every running node validates a change before it is committed. A node that still cannot use a value
//!   keeps running with that section of its own file, and says so.
//! - No response, error, log line or audit entry has a secret.
#![forbid(unsafe_code)]

mod agreement;
mod catalogue;
mod change;
mod describe;
mod error;
mod example;
mod files;
mod in_force;
mod secrets;

pub use catalogue::{Catalogue, flatten, nest};
pub use change::Author;
pub use error::Error;
pub use secrets::redact;

use agreement::Shared;
use estafette_api_types::TestedService;
use estafette_boxed::boxed;
use estafette_directory::{Change, DataKey, Directory, Observer};
use estafette_node::job::Jobs;
use estafette_node::{NodeId, Peers};
use estafette_types::Current;
use futures_util::future::BoxFuture;
use in_force::InForce;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// Values by their keys, such as `smtp.max_recipients`. A missing key has its default.
pub type Values = BTreeMap<String, serde_json::Value>;

/// Why the program cannot use a set of values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// The key of the setting that is at fault, if that is known.
    pub key: Option<String>,
    /// The reason.
    pub message: String,
}

/// Validates values together with the files that they name, and returns the values of all settings as the
/// program would use them. It may block.
pub type Check = dyn Fn(&Values) -> Result<Values, Rejection> + Send + Sync;

/// The running services, as far as the settings concern them.
pub trait Program: Send + Sync {
    /// Puts values into effect that have passed the [`Check`]. It may block.
    ///
    /// # Errors
    /// If a file has changed since the check.
    fn apply(&self, values: &Values) -> Result<(), Rejection>;

    /// Tries a service with these values, and returns a sentence on what has worked or failed.
    fn test(
        self: Arc<Self>,
        service: TestedService,
        values: Values,
    ) -> BoxFuture<'static, Result<String, String>>;
}

/// The settings of one node and of its cluster.
pub struct ClusterSettings {
    catalogue: Catalogue,
    peers: Arc<Peers>,
    check: Box<Check>,
    /// The file as it was at the start, which holds for the settings that need a restart.
    first_file: Values,
    /// The file as it was last read.
    file: Current<Values>,
    in_force: watch::Sender<InForce>,
    /// Held while values are put into effect.
    applying: tokio::sync::Mutex<()>,
    wakeups: Arc<Wakeups>,
    /// The time since which each node has been found disconnected.
    down_since: Mutex<BTreeMap<NodeId, Instant>>,
}

/// Wakes the two jobs when the directory changes.
#[derive(Debug, Default)]
struct Wakeups {
    apply: Arc<Notify>,
    compare: Arc<Notify>,
}

impl Observer for Wakeups {
    fn applied(&self, directory: &Directory, change: &Change) {
        if matches!(change, Change::SharedSettings(_) | Change::ActivateFormat { .. }) {
            self.replaced(directory);
        }
    }

    fn replaced(&self, _: &Directory) {
        self.apply.notify_one();
        self.compare.notify_one();
    }
}

impl Catalogue {
    /// The shared values in the directory of a stopped node, whose secrets are sealed with `key`.
    pub fn stored(&self, directory: &Directory, data_key: &DataKey) -> Values {
        let mut values = Shared::read(directory, data_key).values;
        values.retain(|key, _| self.shared().any(|setting| setting.key == key));
        values
    }
}

impl Shared {
    fn read(directory: &Directory, data_key: &DataKey) -> Shared {
        let state = directory.settings_state();
        let mut shared =
            Shared { version: state.version, undecided: state.undecided.clone(), ..Shared::default() };
        for (key, setting) in directory.shared_settings() {
            shared.values.extend(secrets::load(&setting.value, data_key).map(|value| (key.clone(), value)));
            shared.from_files.extend(setting.is_from_files.then(|| key.clone()));
        }
        shared
    }
}

impl ClusterSettings {
    /// Creates the service, which answers the other nodes at once. `file` has the keys of this node's file.
    pub fn new(
        catalogue: Catalogue,
        file: Values,
        check: Box<Check>,
        peers: &Arc<Peers>,
    ) -> Arc<ClusterSettings> {
        let settings = Arc::new(ClusterSettings {
            catalogue,
            peers: Arc::clone(peers),
            check,
            first_file: file.clone(),
            file: Current::new(file),
            in_force: watch::Sender::default(),
            applying: tokio::sync::Mutex::default(),
            wakeups: Arc::default(),
            down_since: Mutex::default(),
        });
        peers.directory().observe(Arc::clone(&settings.wakeups) as _);
        files::serve(&settings);
        change::serve(&settings);
        settings
    }

    /// Starts applying changes to `program`, and comparing the files.
    pub fn start(self: &Arc<Self>, program: &Arc<dyn Program>, jobs: &mut Jobs) {
        in_force::start(self, program, jobs);
        files::start(self, jobs);
        change::serve_tests(self, program, jobs);
    }

    /// Reads the shared settings from the local directory.
    fn shared(&self) -> Shared {
        let view = self.peers.directory();
        Shared::read(&view.read(), view.data_key())
    }

    /// Runs `work` on a blocking thread, because the check reads files.
    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&ClusterSettings) -> Result<T, Rejection> + Send + 'static,
    ) -> Result<T, Rejection> {
        let settings = Arc::clone(self);
        let interrupted = |_| Err(Rejection { key: None, message: "the check was interrupted".to_owned() });
        tokio::task::spawn_blocking(move || work(&settings)).await.unwrap_or_else(interrupted)
    }
}

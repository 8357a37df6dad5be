//! The controllers that keep a cluster in its desired state.
//!
//! [`ClusterController`] runs on every node. It opens the groups that the directory places there
//! (`groups`), repairs blobs (`repair`) and finishes interrupted deletions (`orphans`). On the leader
//! of the control group it also reconciles group membership (`reconciler`) and moves accounts
//! (`shard_move`). It reaches other nodes only through [`estafette_node::Network`], so the simulator
//! runs the same code.
//!
//! [`Membership`] initializes a cluster, admits nodes and renews this node's certificate.
//! [`Shutdown`] coordinates a cluster-wide stop, and [`ConnectionCounts`] shares session counts.
//! [`KeyRotation`] changes the data key, and [`recovery`] lets the survivors continue after the control group
//! has lost its quorum for good.
//!
//! Invariant: every step follows from the directory and the groups' state, so a controller that
//! stops at any point can be continued by another node.
//!
//! ```no_run
//! use estafette_controller::{ClusterController, Settings};
//!
//! # fn example(mail: std::sync::Arc<estafette_mailstore::MailStore>) {
//! let settings = Settings {
//!     shards_per_node: 2,
//!     repair_bytes_per_second: 32 << 20,
//!     scrub_bytes_per_second: 0,
//!     scrub_period: std::time::Duration::ZERO,
//!     stop_delay: std::time::Duration::from_secs(10),
//! };
//! let mut jobs = mail.job_runner();
//! ClusterController::new(settings, mail).start(&mut jobs);
//! # }
//! ```
#![forbid(unsafe_code)]

mod alias_expiry;
mod availability;
mod connection_counts;
mod data_key;
mod declared_metrics;
mod error;
mod failed_commands;
mod failure;
mod faults;
mod groups;
mod init;
mod join;
mod members;
mod orphans;
mod purges;
mod reconciler;
pub mod recovery;
mod repair;
mod replicas;
mod report;
mod shard_move;
mod shutdown;
mod throttle;
mod time;
mod token;
mod upgrade;

pub use connection_counts::ConnectionCounts;
pub use data_key::KeyRotation;
pub use declared_metrics::METRICS;
pub use error::Error;
pub use failed_commands::FailedCommandAction;
pub use failure::{StoreFailure, is_dispensable};
pub use faults::HealthReports;
pub use init::{Membership, TOKEN_VALID_MS};
pub use join::{Joined, join};
pub use shard_move::rebalance::{Planned, plan as plan_rebalance};
pub use shutdown::Shutdown;
pub use token::JoinToken;
pub use upgrade::activate_format;

use estafette_boxed::boxed;
use estafette_mailstore::MailStore;
use estafette_node::Peers;
use estafette_node::job::Jobs;
use estafette_types::Current;
use estafette_types::{AccountId, ShardId};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The settings that the controllers use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Shards to add for each node that joins.
    pub shards_per_node: u32,
    /// The rate limit for fetching missing blobs, in bytes per second.
    pub repair_bytes_per_second: u64,
    /// The rate at which stored blobs are verified, in bytes per second; 0 disables the scrub.
    pub scrub_bytes_per_second: u64,
    /// The time in which the scrub verifies all blobs, if necessary at a higher rate. Zero sets no such time.
    pub scrub_period: std::time::Duration,
    /// The time in which a load balancer notices that a node is unready.
    pub stop_delay: std::time::Duration,
}

/// The controllers of one node.
pub struct ClusterController {
    settings: Current<Settings>,
    /// Restarts the repair and the scrub after a change of the settings.
    reloaded: Arc<tokio::sync::Notify>,
    peers: Arc<Peers>,
    mail: Arc<MailStore>,
    /// Set when all other nodes have reported for a while that this node was removed.
    removed: AtomicBool,
    /// The last error of each failing shard move. Filled only on the leader of the control group.
    shard_move_errors: Mutex<BTreeMap<AccountId, String>>,
    /// The source and target shards of shard moves, of which the leader needs local replicas.
    shards_with_moves: Mutex<BTreeSet<ShardId>>,
}

impl ClusterController {
    /// Creates the controllers without starting them.
    pub fn new(settings: Settings, mail: Arc<MailStore>) -> Arc<ClusterController> {
        Arc::new(ClusterController {
            settings: Current::new(settings),
            reloaded: Arc::default(),
            peers: Arc::clone(mail.peers()),
            mail,
            removed: AtomicBool::new(false),
            shard_move_errors: Mutex::default(),
            shards_with_moves: Mutex::default(),
        })
    }

    /// Starts the jobs of all controllers.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        failed_commands::serve(self);
        faults::serve(self);
        time::serve(self);
        groups::start(self, jobs);
        reconciler::start(self, jobs);
        availability::start(&self.peers, jobs);
        self.start_shard_moves(jobs);
        shard_move::automatic::start(&self.peers, jobs);
        orphans::start(&self.mail, jobs);
        purges::start(&self.mail, jobs);
        alias_expiry::start(&self.peers, jobs);
        jobs.restart_on(&self.reloaded, self, |cluster, jobs| {
            repair::start(&cluster.mail, cluster.settings.value(), jobs);
        });
    }

    /// Applies new settings.
    pub fn reload(&self, settings: Settings) {
        if self.settings.update(settings) {
            self.reloaded.notify_one();
        }
    }

    /// Starts only the shard move scheduler.
    pub fn start_shard_moves(self: &Arc<Self>, jobs: &mut Jobs) {
        shard_move::scheduler::start(self, jobs);
    }

    /// Whether this node has been removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.removed.load(Ordering::Relaxed)
    }

    /// Why the shard move of an account fails. Known only on the leader of the control group.
    pub fn shard_move_error(&self, account: AccountId) -> Option<String> {
        self.shard_move_errors.lock().get(&account).cloned()
    }

    fn shards_with_moves(&self) -> BTreeSet<ShardId> {
        self.shards_with_moves.lock().clone()
    }
}

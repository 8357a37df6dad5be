//! The fence between the switch of a migrating account and its use on the old server (decision 118).
//!
//! A proxied session or a delivery holds a lease while it can change the account's old mailbox.
//!
//! Invariants:
//! - A lease is registered before the directory is read. A node that has seen a switch begin and holds
//!   no lease of the account therefore grants none until the switch is abandoned.
//! - A node without a current directory revokes all leases, so a switch can outwait a silent node.

use crate::job::{Done, Job, Jobs};
use crate::readiness::CONFIRMATION_LIFETIME;
use crate::{Channel, PeerCall, Peers};
use estafette_directory::AccountHome;
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The interval at which a node compares its leases with the directory.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time in which a session ends after its lease is revoked.
const CLOSE_TIME: Duration = Duration::from_secs(4);
/// The interval at which the nodes are asked again.
const FENCE_INTERVAL: Duration = Duration::from_millis(100);

/// Revokes the leases of an account that is switching. The response says whether one is still held, and
/// is `None` if the node cannot bring its directory up to date.
const REVOKE: PeerCall<AccountId, Option<bool>> =
    PeerCall::new("old-server-revoke", Channel::Entries, Duration::from_secs(2));

/// The leases of a node by account and serial number, each with the signal of its revocation.
#[derive(Default)]
pub(crate) struct Leases {
    held: Mutex<BTreeMap<(AccountId, u64), watch::Sender<bool>>>,
    serial: AtomicU64,
}

/// The permission to use an account on the old server. The switch of the account waits until it is dropped.
pub struct OldServerLease {
    leases: Arc<Leases>,
    key: (AccountId, u64),
    revocation: watch::Receiver<bool>,
}

impl OldServerLease {
    /// Waits until the account no longer belongs on the old server, or this node cannot tell.
    #[crate::boxed]
    pub async fn revoked(&self) {
        let mut revocation = self.revocation.clone();
        // The sender lives as long as the lease.
        let _ = revocation.wait_for(|is_revoked| *is_revoked).await;
    }

    /// Whether [`OldServerLease::revoked`] would return at once.
    pub fn is_revoked(&self) -> bool {
        *self.revocation.borrow()
    }
}

impl Drop for OldServerLease {
    fn drop(&mut self) {
        self.leases.held.lock().remove(&self.key);
    }
}

impl Peers {
    /// Grants a lease if the account belongs on the old server and the local directory is current.
    pub fn old_server_lease(&self, account: AccountId) -> Option<OldServerLease> {
        let key = (account, self.leases.serial.fetch_add(1, Ordering::Relaxed));
        let (sender, revocation) = watch::channel(false);
        self.leases.held.lock().insert(key, sender);
        let lease = OldServerLease { leases: Arc::clone(&self.leases), key, revocation };
        self.is_on_old_server(account).then_some(lease)
    }

    /// Waits until no node uses an account on the old server. The caller has committed the start of the
    /// account's switch, and limits the time.
    #[crate::boxed]
    pub async fn fence_old_server(&self, account: AccountId) {
        let expiry = Instant::now() + CONFIRMATION_LIFETIME + CHECK_INTERVAL + CLOSE_TIME;
        loop {
            let (holds, silent) = self.call_all(REVOKE, self.members(), &account).await;
            let is_known = silent.is_empty() && !holds.contains(&None);
            if !holds.contains(&Some(true)) && (is_known || Instant::now() >= expiry) {
                return;
            }
            sleep(FENCE_INTERVAL).await;
        }
    }

    fn is_on_old_server(&self, id: AccountId) -> bool {
        if !self.has_current_directory() {
            return false;
        }
        let directory = self.directory.read();
        directory.account(id).is_some_and(|account| directory.login_home(account) == AccountHome::Old)
    }

    /// Revokes the leases of an account unless they are valid, and returns whether it has any.
    fn check_leases(&self, account: AccountId) -> bool {
        let is_valid = self.is_on_old_server(account);
        let held = self.leases.held.lock();
        let keys = (account, 0)..=(account, u64::MAX);
        if !is_valid {
            for (_, revocation) in held.range(keys.clone()) {
                revocation.send_replace(true);
            }
        }
        held.range(keys).next().is_some()
    }
}

pub(crate) fn serve(peers: &Arc<Peers>) {
    peers.serve(REVOKE, peers, |peers, _, account| async move {
        peers.directory_barrier().await.ok().map(|()| peers.check_leases(account))
    });
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    jobs.add(Job::every("old-server-leases", CHECK_INTERVAL), peers, |peers| async move {
        let mut accounts: Vec<AccountId> = peers.leases.held.lock().keys().map(|key| key.0).collect();
        accounts.dedup();
        for account in accounts {
            peers.check_leases(account);
            tokio::task::coop::consume_budget().await;
        }
        Ok(Done)
    });
}

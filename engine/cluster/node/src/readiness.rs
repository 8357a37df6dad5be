//! Decides whether this node serves. Logins require a current directory, and `/health/ready` also requires
//! that the node's health shows no [`Obstacle`].
//!
//! A node remembers its last leader, and its own connections may work although no leader reaches it.
//! A job therefore passes a read barrier every second, so that a login needs none. A node has no
//! confirmation after its start, because it cannot tell its data directory from an old copy.

use crate::job::{Done, Job, Jobs};
use crate::{CallError, Channel, NodeId, PeerCall, Peers};
use estafette_raft::{Error, GroupId, Obstacle};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the directory counts as current after a read barrier began. It outlasts an election.
pub(crate) const CONFIRMATION_LIFETIME: Duration = Duration::from_secs(5);
/// A node counts as reached by its leader for this long after a heartbeat.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(2);
const UNAVAILABLE: Error = Error::Unavailable { group: GroupId::CONTROL };
/// What a node that [awaits its cluster](Peers::awaits_cluster) waits for.
const AWAITED_CLUSTER: &str = "its cluster, because it has a mesh address but no data: check that the data \
                               directory is mounted, or stop the node and run `estafette cluster join`; on \
                               the first node of a new cluster, run `estafette cluster init`";

/// Asks a node for [`Peers::has_current_directory`].
const IS_CURRENT: PeerCall<(), bool> =
    PeerCall::new("directory-is-current", Channel::Urgent, Duration::from_secs(2));

impl Peers {
    /// Whether a leader has confirmed the local directory in the last seconds, and this node is not being
    /// rebuilt after a rollback. The call is cheap.
    pub fn has_current_directory(&self) -> bool {
        let is_confirmed = !self.is_joined()
            || self.control.group().is_alone()
            || self.confirmed_at.lock().is_some_and(|at| at.elapsed() < CONFIRMATION_LIFETIME);
        is_confirmed && self.raft.rollback().is_none()
    }

    /// Whether this node has the settings of a member, but neither a cluster nor a domain. It may be a
    /// member that has lost its disk, so it is not ready and does nothing in the cluster's name. It may
    /// also be the first node of a new cluster, whose wait ends with `cluster init` or the first domain.
    ///
    /// The caller must not hold the directory's lock.
    pub fn awaits_cluster(&self) -> bool {
        self.names_mesh_address && !self.is_joined() && self.directory.read().is_unused()
    }

    /// Keeps the node from being ready and from taking mail for as long as its directory has no domain.
    /// `reason` is the object of "waits for", and `None` ends the wait.
    pub fn withhold_service(&self, reason: Option<&'static str>) {
        *self.withheld.write() = reason;
    }

    /// The reason of [`Peers::withhold_service`], while it applies.
    pub fn withheld_for(&self) -> Option<&'static str> {
        let reason = *self.withheld.read();
        reason.filter(|_| self.directory.read().is_unused())
    }

    /// Whether new mail is deferred at once, because this node is partitioned, is being rebuilt, or has a
    /// slow disk or a wrong clock.
    pub fn defers_mail(&self) -> bool {
        let is_ill = || {
            matches!(
                self.raft.health().obstacle,
                Some(Obstacle::SlowDisk { .. } | Obstacle::WrongClock { .. })
            )
        };
        self.is_partitioned()
            || self.raft.rollback().is_some()
            || (self.is_joined() && is_ill())
            || self.withheld_for().is_some()
    }

    /// Asks `node` for [`Peers::has_current_directory`]. An older program gets the benefit of the doubt.
    #[crate::boxed]
    pub async fn is_current_at(&self, node: NodeId) -> bool {
        matches!(self.call(IS_CURRENT, node, &()).await, Ok(true) | Err(CallError::Unsupported))
    }

    /// Makes sure that credentials may be checked against the local directory. With `even_partitioned`,
    /// they also may on a node that has lost its quorum since its directory was last confirmed.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no leader confirms the directory, or the node is being rebuilt.
    #[crate::boxed]
    pub async fn require_current_directory(&self, even_partitioned: bool) -> Result<(), Error> {
        if self.has_current_directory() {
            return Ok(());
        }
        let is_excused =
            || even_partitioned && self.confirmed_at.lock().is_some() && self.lacks_control_quorum();
        let is_intact = || self.raft.rollback().is_none();
        let is_allowed = is_intact() && (is_excused() || self.confirm_directory().await || is_excused());
        if is_allowed && is_intact() { Ok(()) } else { Err(UNAVAILABLE) }
    }

    /// Asks the leader to confirm the local directory, and returns whether it did.
    #[crate::boxed]
    async fn confirm_directory(&self) -> bool {
        let began = Instant::now();
        let group = self.control.group();
        let own = group.status();
        let is_confirmed = match own.failure {
            None => self.directory_barrier().await.is_ok(),
            // No barrier passes a failed command, but the directory cannot change while the leader is stalled too.
            Some(_) => {
                !self.lacks_control_quorum()
                    && group.leader_status().await.is_ok_and(|leader| leader.applied <= own.applied)
            }
        };
        // A barrier also passes on a node that no leader reaches, as long as the directory does not change.
        if is_confirmed && group.is_led(HEARTBEAT_AGE_MAX) {
            let mut confirmed_at = self.confirmed_at.lock();
            *confirmed_at = (*confirmed_at).max(Some(began));
        }
        is_confirmed
    }

    /// Waits briefly for the first confirmation, so that a node is usually ready when its listeners open.
    #[crate::boxed]
    pub async fn await_confirmation(&self) {
        let confirmed = async {
            while self.confirm_directory().await && !self.has_current_directory() {
                tokio::time::sleep(STARTUP_POLL_INTERVAL).await;
            }
        };
        let _ = tokio::time::timeout(HEARTBEAT_AGE_MAX, confirmed).await;
    }

    /// Describes why this node does not serve, as the object of "waits for".
    pub fn waiting_for(&self) -> Option<String> {
        let is_current = self.has_current_directory();
        let obstacle = self.raft.health().obstacle;
        // The loss of the quorum explains more than one of its broken links does.
        let is_link = matches!(obstacle, Some(Obstacle::LinkToLeader { .. }));
        if let Some(obstacle) = obstacle.filter(|_| !is_link) {
            Some(describe_obstacle(obstacle))
        } else if let Some(rebuild) = self.describe_rebuild() {
            Some(rebuild)
        } else if self.awaits_cluster() {
            Some(AWAITED_CLUSTER.to_owned())
        } else if self.time_without_quorum(GroupId::CONTROL).is_some()
            || (!is_current && self.lacks_control_quorum())
        {
            Some(self.describe_quorum())
        } else if let Some(obstacle) = obstacle {
            Some(describe_obstacle(obstacle))
        } else if !is_current {
            Some("a leader to reach it and to confirm that its directory is current".to_owned())
        } else {
            self.withheld_for().map(str::to_owned)
        }
    }

    /// Describes the rebuild after a rollback, as the object of "waits for".
    pub fn describe_rebuild(&self) -> Option<String> {
        let evidence = self.raft.rollback()?;
        let text =
            format!("the other nodes to rebuild it, because its data directory is an old copy ({evidence})");
        let missing = self.network.nodes().into_iter().filter(|node| !self.reaches(*node));
        let missing: Vec<String> = missing.map(|node| node.to_string()).collect();
        Some(if missing.is_empty() {
            text
        } else {
            format!("{text}; unreachable nodes: {}", missing.join(", "))
        })
    }
}

/// Describes an obstacle, as the object of "waits for".
fn describe_obstacle(obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::Stopping => format!("its sessions to end, because {obstacle}"),
        Obstacle::SlowDisk { .. } => format!("its disk: {obstacle}"),
        Obstacle::WrongClock { .. } => format!("the right time: {obstacle}"),
        Obstacle::LinkToLeader { .. } => format!("the network: {obstacle}"),
    }
}

pub(crate) fn serve(peers: &Arc<Peers>) {
    peers.serve(IS_CURRENT, peers, |peers, _, ()| async move { peers.has_current_directory() });
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    jobs.add(Job::every("directory-check", CHECK_INTERVAL), peers, |peers| async move {
        peers.confirm_directory().await;
        Ok(Done)
    });
}

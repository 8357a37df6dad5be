//! The faults that are injected into a cluster under load. Each submodule states the expected
//! behaviour, and each fault reverts its own changes.

mod clock;
pub(super) mod cold;
mod compact;
pub(super) mod cut;
pub(super) mod disk;
mod flip;
pub(super) mod half_alive;
mod kill;
mod membership;
mod moves;
mod power;
pub(super) mod quorum;
pub(super) mod restore;
mod rollback;
mod rolling;
mod slow;
mod snapshot;
mod stop;
pub(super) mod wipe;

use super::Cluster;
use super::bucket::Failure;
use super::member::Member;
use super::net::Number;
use super::watch::Watch;
use crate::error::{ChaosError, Stop};
use crate::random::Random;
use clap::ValueEnum;
use serde::Serialize;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::MutexGuard;
use tokio::time::Instant;

/// The duration of most faults, in milliseconds.
const HOLD_MS: std::ops::Range<u64> = 500..7000;
/// The time for which an operator command is retried during other faults.
const COMMAND_WAIT: Duration = Duration::from_secs(120);
const COMMAND_PAUSE: Duration = Duration::from_millis(500);

/// A fault that can be injected into a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fault {
    /// Kill a node with SIGKILL and restart it later.
    Kill,
    /// Pause a node with SIGSTOP and resume it with SIGCONT.
    Stop,
    /// Partition a node from all others.
    Cut,
    /// Drop packets in one direction only.
    CutOneWay,
    /// Cut the link between two nodes.
    CutLink,
    /// Kill one of five nodes, and cut the leader of the control group off from all but one other.
    CutPartial,
    /// Drop the packets to a node's mesh port. Its own calls work.
    ClosedPort,
    /// Drop a node's packets to the mesh ports of the others. Their calls to it work.
    BlockedCalls,
    /// Drop the large packets to and from a node.
    LargePackets,
    /// Partition and reconnect a node repeatedly.
    Flap,
    /// Cut and restore one link repeatedly, for seconds at a time.
    FlapLink,
    /// Drop a fraction of the packets.
    Loss,
    /// Add latency to links and limit their bandwidth.
    SlowLink,
    /// Fill the disk of a node.
    DiskFull,
    /// Delay every fsync.
    SlowDisk,
    /// Let no fsync return.
    StalledDisk,
    /// Delay every fsync on all nodes.
    AllDisksSlow,
    /// Make every fsync fail.
    SyncFails,
    /// Flip bits in SST files. `--flips` sets their number.
    FlipSst,
    /// Flip bits in content files.
    FlipBlob,
    /// Flip bits in write-ahead logs.
    FlipWal,
    /// Step the wall clock of a node, and later correct it.
    Clock,
    /// Set the wall clock of a node days ahead.
    ClockAhead,
    /// Set the wall clock of a node days behind.
    ClockBehind,
    /// Simulate power loss on one node.
    PowerLoss,
    /// Simulate power loss on all nodes at once.
    PowerLossAll,
    /// Add a node and remove it again.
    Membership,
    /// Perform a rolling restart.
    Rolling,
    /// Wipe the data directory of a node and rejoin the node.
    Wipe,
    /// Kill a leader while it sends a snapshot.
    Snapshot,
    /// Move accounts to other shards.
    Moves,
    /// Activate the newest cluster format by a rolling restart, with one node rolled back on the way.
    Upgrade,
    /// Simulate power loss while a node compacts its store.
    Compact,
    /// Kill all nodes but one, and restart them later.
    QuorumLoss,
    /// Destroy two of three nodes, run `cluster recover` on the third, and join new ones.
    Recover,
    /// Destroy two of five nodes, run `cluster rebuild-shard`, and join new ones.
    ShardLoss,
    /// Take a backup, destroy all nodes, and restore onto new ones while they serve.
    Restore,
    /// Start a node from an old copy of its disk.
    Rollback,
    /// Make the object store answer with errors.
    ColdErrors,
    /// Make the object store hold its answers.
    ColdStalls,
    /// Make the object store lose packs.
    ColdMissing,
    /// Make the object store damage packs.
    ColdDamaged,
    /// Kill a node at each step of a move to the cold tier.
    ColdCrash,
}

/// The nodes whose process or disk a fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Claim {
    Nothing,
    Victim,
    All,
}

impl Fault {
    /// Returns the affected nodes. The claims of the faults in one round never overlap.
    pub(crate) fn claim(self) -> Claim {
        match self {
            Fault::Cut | Fault::CutOneWay | Fault::Flap | Fault::Loss | Fault::SlowLink => Claim::Nothing,
            Fault::CutLink | Fault::FlapLink | Fault::LargePackets => Claim::Nothing,
            Fault::ClosedPort | Fault::BlockedCalls | Fault::Membership | Fault::Moves => Claim::Nothing,
            Fault::AllDisksSlow | Fault::CutPartial | Fault::ShardLoss | Fault::Restore => Claim::All,
            Fault::PowerLossAll | Fault::Rolling | Fault::Snapshot => Claim::All,
            Fault::Upgrade | Fault::QuorumLoss | Fault::Recover | Fault::ColdCrash => Claim::All,
            _ if self.is_cold() => Claim::Nothing,
            _ => Claim::Victim,
        }
    }

    /// Whether the fault changes the membership or may destroy a replica. A cluster survives only
    /// one such fault at a time.
    pub(crate) fn alone_of_its_kind(self) -> bool {
        self.flips()
            || matches!(
                self,
                Fault::Wipe | Fault::Snapshot | Fault::Membership | Fault::Rolling | Fault::Upgrade
            )
    }

    /// Whether no other fault may overlap this one. A recovery replaces the cluster, and only a reachable
    /// peer that has seen the lost state can reveal a rollback (decision 101).
    pub(crate) fn is_exclusive(self) -> bool {
        self.starts_new_epochs() || self == Fault::Rollback
    }

    /// Whether accounts are reopened, so that the server forgets the JMAP states that it has given out.
    pub(crate) fn starts_new_epochs(self) -> bool {
        matches!(self, Fault::Recover | Fault::ShardLoss | Fault::Restore)
    }

    /// Whether the fault flips bits in files.
    pub(crate) fn flips(self) -> bool {
        matches!(self, Fault::FlipSst | Fault::FlipBlob | Fault::FlipWal)
    }

    /// Returns the failure of the object store that the fault causes.
    pub(crate) fn of_store(self) -> Option<Failure> {
        match self {
            Fault::ColdErrors => Some(Failure::Errors),
            Fault::ColdStalls => Some(Failure::Stalls),
            Fault::ColdMissing => Some(Failure::Missing),
            Fault::ColdDamaged => Some(Failure::Damaged),
            _ => None,
        }
    }

    /// Whether the fault needs the cold tier. A round has at most one such fault.
    pub(crate) fn is_cold(self) -> bool {
        self == Fault::ColdCrash || self.of_store().is_some()
    }

    /// Whether the fault needs more than one node.
    pub(crate) fn needs_others(self) -> bool {
        let network = self.claim() == Claim::Nothing && !self.is_cold();
        let copies = matches!(self, Fault::Wipe | Fault::Snapshot | Fault::Rollback);
        let comparison = matches!(self, Fault::AllDisksSlow | Fault::ClockAhead | Fault::ClockBehind);
        network
            || copies
            || comparison
            || self.flips()
            || self == Fault::QuorumLoss
            || self.starts_new_epochs()
    }

    /// Whether service is checked during the fault. The others take the quorum away, concern the object
    /// store or the placement, or look to clients like `Kill` or `Rolling`.
    pub(crate) fn is_watched(self) -> bool {
        let takes_quorum =
            matches!(self, Fault::PowerLossAll | Fault::QuorumLoss) || self.starts_new_epochs();
        let moves_data = matches!(self, Fault::Membership | Fault::Moves | Fault::Snapshot);
        let is_alike = matches!(self, Fault::Wipe | Fault::Rollback | Fault::Compact | Fault::Upgrade);
        !(takes_quorum || moves_data || is_alike || self.flips() || self.is_cold())
    }

    /// Whether a ready node may respond slowly during the fault, because it need not give way.
    pub(crate) fn may_slow_down(self) -> bool {
        matches!(self, Fault::Flap | Fault::Loss | Fault::SlowLink | Fault::AllDisksSlow)
    }

    /// Whether all messages on the victim must be verified byte for byte afterwards.
    pub(crate) fn rereads(self) -> bool {
        self.flips()
            || self.starts_new_epochs()
            || matches!(self, Fault::PowerLossAll | Fault::Compact | Fault::Rollback)
    }

    /// Injects the fault and reverts it.
    pub(crate) async fn strike(self, scene: Scene) -> Result<(), Stop> {
        match self {
            Fault::Kill => kill::kill(scene).await,
            Fault::Stop => stop::stop(scene).await,
            Fault::Cut => cut::whole(scene).await,
            Fault::CutOneWay => cut::one_way(scene).await,
            Fault::CutPartial => cut::partial(scene).await,
            Fault::CutLink
            | Fault::ClosedPort
            | Fault::BlockedCalls
            | Fault::LargePackets
            | Fault::StalledDisk => half_alive::steady(scene, self).await,
            Fault::Flap => cut::flapping(scene).await,
            Fault::FlapLink => cut::flapping_link(scene).await,
            Fault::Loss => cut::loss(scene).await,
            Fault::SlowLink => slow::slow_link(scene).await,
            Fault::DiskFull => disk::full(scene).await,
            Fault::SlowDisk => disk::slow(scene).await,
            Fault::AllDisksSlow => half_alive::all_disks_slow(scene).await,
            Fault::SyncFails => disk::sync_fails(scene).await,
            Fault::FlipSst => flip::flip(scene, "sst").await,
            Fault::FlipBlob => flip::flip(scene, "content").await,
            Fault::FlipWal => flip::flip(scene, "log").await,
            Fault::Clock => clock::jump(scene).await,
            Fault::ClockAhead => clock::long_jump(scene, 1).await,
            Fault::ClockBehind => clock::long_jump(scene, -1).await,
            Fault::PowerLoss => power::one(scene).await,
            Fault::PowerLossAll => power::all(scene).await,
            Fault::Membership => membership::joins_and_leaves(scene).await,
            Fault::Rolling => rolling::restart(scene).await,
            Fault::Wipe => wipe::comes_back(scene).await,
            Fault::Snapshot => snapshot::leader_killed(scene).await,
            Fault::Moves => moves::there_and_on(scene).await,
            Fault::Upgrade => rolling::upgrade(scene).await,
            Fault::Compact => compact::interrupted(scene).await,
            Fault::QuorumLoss => quorum::lost_for_a_while(scene).await,
            Fault::Recover => quorum::lost_for_good(scene).await,
            Fault::ShardLoss => restore::lose_shard(scene).await,
            Fault::Restore => restore::lose_cluster(scene).await,
            Fault::Rollback => rollback::old_copy(scene).await,
            Fault::ColdErrors | Fault::ColdStalls | Fault::ColdMissing | Fault::ColdDamaged => {
                cold::fail_moves(scene, self).await
            }
            Fault::ColdCrash => cold::crash(scene).await,
        }
    }
}

/// The context of one fault.
pub(crate) struct Scene {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) victim: Number,
    pub(crate) random: Random,
    /// Present if service is yet to be checked during this fault.
    pub(crate) watch: Option<Arc<Watch>>,
}

impl Scene {
    /// Creates the context of a fault that is not watched.
    pub(crate) fn new(cluster: &Arc<Cluster>, victim: Number, random: Random) -> Scene {
        Scene { cluster: Arc::clone(cluster), victim, random, watch: None }
    }

    async fn member(&self) -> Result<MutexGuard<'_, Member>, ChaosError> {
        self.cluster.member(self.victim).await
    }

    /// Picks a node other than the victim, or the victim if it is the only node.
    fn other(&mut self) -> Number {
        let others: Vec<Number> = self.others();
        self.random.pick(&others).copied().unwrap_or(self.victim)
    }

    fn others(&self) -> Vec<Number> {
        (1..=self.cluster.nodes).filter(|other| *other != self.victim).collect()
    }

    /// Keeps a fault of the victim in effect.
    async fn hold(&mut self) {
        self.hold_with(&[self.victim]).await;
    }

    /// Keeps a fault of the nodes `affected` in effect until service has been checked, or else for a
    /// random time.
    async fn hold_with(&mut self, affected: &[Number]) {
        match self.watch.take() {
            Some(watch) => drop(watch.require_service(&self.cluster, affected).await),
            None => self.pause_ms(HOLD_MS).await,
        }
    }

    async fn pause_ms(&mut self, ms: std::ops::Range<u64>) {
        let ms = self.random.within(ms);
        tokio::time::sleep(Duration::from_millis(ms)).await;
    }
}

/// Retries an operation that other faults may block, for up to [`COMMAND_WAIT`].
async fn patiently<T>(mut what: impl AsyncFnMut() -> Result<T, Stop>) -> Result<T, Stop> {
    let end = Instant::now() + COMMAND_WAIT;
    loop {
        match what().await {
            Err(Stop::Found(_)) if Instant::now() < end => tokio::time::sleep(COMMAND_PAUSE).await,
            result => return result,
        }
    }
}

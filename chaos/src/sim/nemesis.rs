//! Injects sequential and overlapping faults, chosen by the seed.

use super::cluster::Cluster;
use super::committer::DiskSpeed;
use super::disk::Loss;
use crate::random::Random;
use estafette_raft::{GroupId, NodeId, Reconfiguration};
use std::collections::BTreeMap;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// How long a fault lasts, in milliseconds.
const LASTS_MS: std::ops::Range<u64> = 50..6_000;
/// The inverse share of power losses that do not wait for a commit, and how the others wait.
const UNAIMED_ONE_IN: u64 = 5;
const AIM_INTERVAL: Duration = Duration::from_millis(1);
const AIM_POLLS_MAX: usize = 2_000;
/// The maximum offset of the wall clock, in milliseconds.
const WRONG_MS: u64 = 3_600_000;
/// The offsets of the clock of a single node, in milliseconds.
const NODE_CLOCK_OFFSETS_MS: [i64; 2] = [-30 * 86_400_000, 30 * 86_400_000];

/// The faults of the simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    Kill,
    PowerLoss,
    PowerLossOfAll,
    Isolated,
    CutOneWay,
    SlowLink,
    LossyLinks,
    Pause,
    SlowDisk,
    ClockJump,
    Compaction,
    Snapshot,
    Transfer,
    StalledDisk,
    ClosedPort,
    LargePacketsLost,
    WrongClock,
}

const ALONE: [Fault; 7] = [
    Fault::Kill,
    Fault::PowerLoss,
    Fault::PowerLoss,
    Fault::SlowDisk,
    Fault::ClockJump,
    Fault::Compaction,
    Fault::Snapshot,
];
const TOGETHER: [Fault; 19] = [
    Fault::Kill,
    Fault::PowerLoss,
    Fault::PowerLoss,
    Fault::PowerLossOfAll,
    Fault::Isolated,
    Fault::Isolated,
    Fault::CutOneWay,
    Fault::SlowLink,
    Fault::LossyLinks,
    Fault::Pause,
    Fault::SlowDisk,
    Fault::ClockJump,
    Fault::Compaction,
    Fault::Snapshot,
    Fault::Transfer,
    Fault::StalledDisk,
    Fault::ClosedPort,
    Fault::LargePacketsLost,
    Fault::WrongClock,
];

/// The fault injector of a run.
pub(super) struct Nemesis {
    pub(super) cluster: Cluster,
    pub(super) random: Random,
    /// The file from which the preloaded library reads the clock offset.
    pub(super) clock: Arc<std::fs::File>,
    /// The tasks of faults that are still in effect.
    lasting: JoinSet<()>,
    pub(super) done: BTreeMap<String, u64>,
}

impl Nemesis {
    pub(super) fn new(cluster: Cluster, random: Random, clock: Arc<std::fs::File>) -> Nemesis {
        Nemesis { cluster, random, clock, lasting: JoinSet::new(), done: BTreeMap::new() }
    }

    /// Injects faults for the given time, then ends them and restarts all nodes. Returns the count
    /// of each fault.
    pub(super) async fn run(mut self, lasts: Duration) -> BTreeMap<String, u64> {
        let end = tokio::time::Instant::now() + lasts;
        let calm_ms_max = self.cluster.plan().calm_ms_max;
        let several = self.cluster.plan().nodes > 1;
        loop {
            let calm = Duration::from_millis(self.random.within(20..calm_ms_max));
            if tokio::time::Instant::now() + calm >= end {
                break;
            }
            tokio::time::sleep(calm).await;
            let fault = if several { self.random.pick(&TOGETHER) } else { self.random.pick(&ALONE) };
            let Some(fault) = fault.copied() else { break };
            let Some(node) = self.random.pick(&self.cluster.ids()).copied() else { break };
            if matches!(fault, Fault::PowerLoss | Fault::PowerLossOfAll)
                && !self.random.one_in(UNAIMED_ONE_IN)
            {
                self.wait_for_commit(node).await;
            }
            self.cluster.trace().say(format_args!("fault {fault:?} at node {node}"));
            *self.done.entry(format!("{fault:?}")).or_default() += 1;
            self.begin(fault, node);
        }
        self.heal().await;
        self.done
    }

    /// Waits until the node is about to write a commit. At a random moment, it hardly ever is.
    async fn wait_for_commit(&self, node: u64) {
        for _ in 0..AIM_POLLS_MAX {
            if self.cluster.live(node).is_none_or(|live| live.store.has_queued_commits()) {
                return;
            }
            tokio::time::sleep(AIM_INTERVAL).await;
        }
    }

    fn begin(&mut self, fault: Fault, node: u64) {
        let cluster = self.cluster.clone();
        let network = self.cluster.network().clone();
        let lasts = Duration::from_millis(self.random.within(LASTS_MS));
        let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != node).collect();
        let other = self.random.pick(&others).copied().unwrap_or(node);
        match fault {
            Fault::Kill => self.crash(&[node], Loss::Process, lasts),
            Fault::PowerLoss => self.crash(&[node], Loss::Power, lasts),
            Fault::PowerLossOfAll => self.crash(&cluster.ids(), Loss::Power, lasts),
            Fault::Isolated => self.last(lasts, move |cut| network.isolate(node, &others, cut)),
            Fault::CutOneWay => self.last(lasts, move |cut| network.cut(node, other, cut)),
            Fault::SlowLink => self.last(lasts, move |slow| {
                network.slow(node, other, slow);
                network.slow(other, node, slow);
            }),
            Fault::LossyLinks => {
                let per_mille = self.random.within(20..400);
                self.last(lasts, move |lossy| network.lose(if lossy { per_mille } else { 0 }));
            }
            Fault::Pause => {
                let live = cluster.live(node);
                self.last(lasts, move |paused| live.iter().for_each(|live| live.set_running(!paused)));
            }
            Fault::SlowDisk | Fault::StalledDisk => {
                let live = cluster.live(node);
                let faulty = if fault == Fault::SlowDisk { DiskSpeed::Erratic } else { DiskSpeed::Stalled };
                self.last(lasts, move |is_on| {
                    let speed = if is_on { faulty } else { DiskSpeed::Usual };
                    live.iter().for_each(|live| live.set_disk_speed(speed));
                });
            }
            Fault::ClosedPort => self.last(lasts, move |closed| network.close(&others, &[node], closed)),
            Fault::LargePacketsLost => self.last(lasts, move |lost| network.narrow(&[node], &others, lost)),
            Fault::WrongClock => {
                let live = cluster.live(node);
                let wrong_ms = self.random.pick(&NODE_CLOCK_OFFSETS_MS).copied().unwrap_or_default();
                self.last(lasts, move |is_on| {
                    let offset_ms = if is_on { wrong_ms } else { 0 };
                    live.iter().for_each(|live| live.set_clock_offset_ms(offset_ms));
                });
            }
            Fault::ClockJump => {
                let ms = i64::try_from(self.random.within(0..WRONG_MS * 2)).unwrap_or(0);
                let ns = (ms - i64::try_from(WRONG_MS).unwrap_or(0)).saturating_mul(1_000_000);
                let _ = self.clock.write_all_at(&ns.to_ne_bytes(), 0);
            }
            Fault::Compaction | Fault::Snapshot | Fault::Transfer => self.maintain(fault, node, other),
        }
    }

    /// Crashes nodes, and restarts them one by one after `lasts`.
    fn crash(&mut self, nodes: &[u64], loss: Loss, lasts: Duration) {
        nodes.iter().for_each(|node| self.cluster.crash(*node, loss, &mut self.random));
        let cluster = self.cluster.clone();
        let nodes = nodes.to_vec();
        let mut random = self.random.fork();
        self.lasting.spawn(async move {
            tokio::time::sleep(lasts).await;
            for node in nodes {
                cluster.start(node).await;
                tokio::time::sleep(Duration::from_millis(random.within(0..500))).await;
            }
        });
    }

    /// Enables a fault and disables it after `lasts`.
    fn last(&mut self, lasts: Duration, mut set: impl FnMut(bool) + Send + 'static) {
        set(true);
        self.lasting.spawn(async move {
            tokio::time::sleep(lasts).await;
            set(false);
        });
    }

    /// Triggers a snapshot, log compaction or leadership transfer in a random group.
    fn maintain(&mut self, fault: Fault, node: u64, other: u64) {
        let Some(live) = self.cluster.live(node) else { return };
        let mut groups = live.groups();
        groups.retain(|group| group.id() != GroupId::SHARED_STATE);
        let Some(group) = self.random.pick(&groups).cloned() else { return };
        self.lasting.spawn(async move {
            // The node may crash before the operation completes.
            let work = async {
                match fault {
                    Fault::Snapshot => group.snapshot().await,
                    Fault::Transfer => {
                        group.reconfigure(Reconfiguration::TransferLeadership(NodeId(other))).await
                    }
                    _ => group.compact().await,
                }
            };
            let _ = live.ask(work).await;
        });
    }

    /// Ends all faults, and starts all nodes.
    async fn heal(&mut self) {
        self.cluster.trace().say(format_args!("all is healed"));
        while self.lasting.join_next().await.is_some() {}
        self.cluster.heal().await;
    }
}

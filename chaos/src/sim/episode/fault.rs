//! The long faults: which nodes each one strikes, and which of them need not be ready.
//!
//! The victim is usually the leader of a shard with an account, because a follower is rarely missed.

use super::leaders::leader_of;
use super::{ALLOWANCE, SAMPLE_INTERVAL};
use crate::random::Random;
use crate::sim::cluster::Cluster;
use crate::sim::committer::DiskSpeed;
use crate::sim::disk::Loss;
use crate::sim::node::group_of;
use estafette_raft::{GroupId, NodeId, Reconfiguration};
use estafette_types::AccountId;
use std::ops::Range;
use std::time::Duration;
use tokio::time::sleep;

/// How long a fault lasts beyond the allowance. The reconciler balances the leaders once in that time.
const CHECKED_FOR: Duration = Duration::from_secs(6);
const FLAPPING_CHECKED_FOR: Duration = Duration::from_secs(20);
/// A flapping link is first cut until the leaders have moved. It then works until they could be back.
const FIRST_FLAP: Duration = Duration::from_secs(8);
/// How long it is cut, and how long it works, after that. In milliseconds.
const FLAP_MS: Range<u64> = 300..6_000;
/// The size of a clock jump in days. It exceeds the time for which a deleted account is kept.
const JUMP_DAYS: Range<u64> = 8..400;
const DAY_MS: u64 = 86_400_000;
/// Every so many faults of a kind strike a random node instead of a leader.
const UNAIMED_EVERY: u64 = 5;
/// The attempts to make the victim the leader of the control group.
const TRANSFERS_MAX: usize = 20;

/// The kinds of long faults. The victim is the first node of the fault, and its partner the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum Kind {
    /// Each sync of the victim takes 2 s.
    SlowDisk,
    /// No node can call the victim, whose own calls work.
    ClosedPort,
    /// The link between the victim and its partner is cut.
    CutLink,
    /// That link is cut and restored again and again.
    FlappingLink,
    /// The victim loses large packets in one direction or in both.
    LargePacketsLost,
    /// The victim's clock jumps ahead by days.
    ClockAhead,
    /// The victim is cut from a node outside its shard, and the other two replicas from each other.
    /// No replica is then better connected than the victim. Only the fifth node reaches all.
    TwoCutLinks,
    /// No sync of the victim completes.
    StalledDisk,
    /// One of five nodes is down, and the leader of the control group is cut from two of the other three.
    MinorityLeader,
    /// Each sync of each node takes 2 s.
    AllDisksSlow,
    /// The victim can call no node, but all can call it.
    OutgoingBlocked,
    /// Of the victim and its partner, one cannot call the other.
    OneWayLink,
    /// The victim's clock jumps back by days.
    ClockBehind,
    /// The victim neither runs nor closes its connections.
    Freeze,
    /// The victim is killed.
    Kill,
}

/// Their number is odd, so that each kind meets each scenario that the seed's low bits select.
const KINDS: [Kind; 15] = [
    Kind::Kill,
    Kind::SlowDisk,
    Kind::ClosedPort,
    Kind::CutLink,
    Kind::FlappingLink,
    Kind::LargePacketsLost,
    Kind::ClockAhead,
    Kind::TwoCutLinks,
    Kind::StalledDisk,
    Kind::MinorityLeader,
    Kind::AllDisksSlow,
    Kind::OutgoingBlocked,
    Kind::OneWayLink,
    Kind::ClockBehind,
    Kind::Freeze,
];

impl Kind {
    /// The kind of a seed. Consecutive seeds take turns, so that a short batch has all kinds.
    pub(in crate::sim) fn of(seed: u64) -> Kind {
        let turn = usize::try_from(seed % KINDS.len() as u64).unwrap_or_default();
        KINDS.get(turn).copied().unwrap_or(Kind::Kill)
    }

    pub(in crate::sim) fn needs_five_nodes(self) -> bool {
        matches!(self, Kind::TwoCutLinks | Kind::MinorityLeader)
    }
}

/// A long fault with its nodes.
#[derive(Debug)]
pub(super) struct Fault {
    pub(super) kind: Kind,
    victim: u64,
    /// All other nodes, in the order in which the fault uses them.
    others: Vec<u64>,
}

impl Fault {
    /// Chooses the nodes of this run's fault. It may move the leader of the control group to one of them.
    pub(super) async fn aim(
        cluster: &Cluster,
        accounts: &[AccountId],
        random: &mut Random,
    ) -> Result<Fault, String> {
        let kind = cluster.plan().episode;
        let live = cluster.all().pop().ok_or("no node is up")?;
        let home = random.pick(accounts).and_then(|account| live.mail.account_ref(*account));
        let shard = home.ok_or("the account is unknown")?.shard;
        let leader = leader_of(cluster, group_of(shard)).ok_or("the shard has no leader")?;
        let mut others = cluster.ids();
        others.sort_by_cached_key(|_| random.next());
        let round = cluster.plan().seed / KINDS.len() as u64 + 1;
        let is_aimed = kind == Kind::TwoCutLinks || !round.is_multiple_of(UNAIMED_EVERY);
        let victim = others.first().copied().filter(|_| !is_aimed).unwrap_or(leader);
        others.retain(|node| *node != victim);
        if kind == Kind::TwoCutLinks {
            let replicas = live.mail.directory().read().placement(shard);
            others.sort_by_key(|node| replicas.contains(&NodeId(*node)));
        }
        let is_victim_leading = matches!(kind, Kind::MinorityLeader | Kind::ClockAhead) || random.one_in(2);
        let control_leader = others.first().copied().filter(|_| !is_victim_leading).unwrap_or(victim);
        move_control_leader(cluster, control_leader).await?;
        Ok(Fault { kind, victim, others })
    }

    /// How long the fault lasts at least.
    pub(super) fn duration(&self) -> Duration {
        ALLOWANCE + if self.kind == Kind::FlappingLink { FLAPPING_CHECKED_FOR } else { CHECKED_FOR }
    }

    /// Whether `node` may be unready. At least one node is never excused.
    pub(super) fn excuses(&self, node: u64) -> bool {
        match self.kind {
            // Each group has a voter that reaches all nodes.
            Kind::CutLink | Kind::FlappingLink | Kind::OneWayLink | Kind::AllDisksSlow => false,
            Kind::TwoCutLinks => self.others.get(1) != Some(&node),
            _ => node == self.victim && !self.others.is_empty(),
        }
    }

    /// The node that answers no client, and no health check either.
    pub(super) fn frozen(&self) -> Option<u64> {
        (self.kind == Kind::Freeze).then_some(self.victim)
    }

    /// The node that must lose all its leaderships, because each of its groups can do without it.
    pub(super) fn unfit(&self) -> Option<u64> {
        (self.excuses(self.victim) && !self.kind.needs_five_nodes()).then_some(self.victim)
    }

    /// Begins the fault when it is first polled, and keeps it up. [`Cluster::heal`] ends it.
    pub(super) async fn sustain(&self, cluster: &Cluster, random: &mut Random) -> ! {
        self.begin(cluster, random);
        if self.kind != Kind::FlappingLink {
            std::future::pending::<()>().await;
        }
        let mut cut_for = FIRST_FLAP;
        let mut restored_for = FIRST_FLAP;
        loop {
            for (is_cut, duration) in [(true, cut_for), (false, restored_for)] {
                cluster.trace().say(format_args!("the flapping link is cut: {is_cut}"));
                cluster.network().isolate(self.victim, self.others(0..1), is_cut);
                sleep(duration).await;
            }
            cut_for = Duration::from_millis(random.within(FLAP_MS));
            restored_for = Duration::from_millis(random.within(FLAP_MS));
        }
    }

    fn others(&self, range: Range<usize>) -> &[u64] {
        self.others.get(range).unwrap_or_default()
    }

    fn begin(&self, cluster: &Cluster, random: &mut Random) {
        let Some(live) = cluster.live(self.victim) else { return };
        let network = cluster.network();
        let victim = &[self.victim];
        let partner = self.others(0..1);
        match self.kind {
            Kind::SlowDisk => live.set_disk_speed(DiskSpeed::Slow),
            Kind::StalledDisk => live.set_disk_speed(DiskSpeed::Stalled),
            Kind::AllDisksSlow => cluster.all().iter().for_each(|live| live.set_disk_speed(DiskSpeed::Slow)),
            Kind::ClosedPort => network.close(&self.others, victim, true),
            Kind::OutgoingBlocked => network.close(victim, &self.others, true),
            Kind::OneWayLink if random.one_in(2) => network.close(victim, partner, true),
            Kind::OneWayLink => network.close(partner, victim, true),
            Kind::CutLink | Kind::FlappingLink => network.isolate(self.victim, partner, true),
            Kind::TwoCutLinks => {
                network.isolate(self.victim, partner, true);
                self.others(2..3).iter().for_each(|node| network.isolate(*node, self.others(3..4), true));
            }
            Kind::MinorityLeader => {
                partner.iter().for_each(|node| cluster.crash(*node, Loss::Process, random));
                network.isolate(self.victim, self.others(1..3), true);
            }
            Kind::LargePacketsLost => {
                let directions = random.within(0..3);
                network.narrow(victim, &self.others, directions != 0);
                network.narrow(&self.others, victim, directions != 1);
            }
            Kind::ClockAhead | Kind::ClockBehind => {
                let jump_ms = (random.within(JUMP_DAYS) * DAY_MS).cast_signed();
                live.set_clock_offset_ms(if self.kind == Kind::ClockAhead { jump_ms } else { -jump_ms });
            }
            Kind::Freeze => {
                live.set_running(false);
                network.isolate(self.victim, &self.others, true);
            }
            Kind::Kill => cluster.crash(self.victim, Loss::Process, random),
        }
    }
}

/// Makes `node` the leader of the control group, and waits until all nodes know it.
async fn move_control_leader(cluster: &Cluster, node: u64) -> Result<(), String> {
    for _ in 0..TRANSFERS_MAX {
        let nodes = cluster.all();
        let groups: Vec<_> = nodes.iter().map(|live| live.peers().control().group()).collect();
        if groups.iter().all(|group| group.status().leader == Some(NodeId(node))) {
            return Ok(());
        }
        if let Some(leader) = groups.iter().find(|group| group.is_leader()) {
            // The next round sees whether it has worked.
            let _ = leader.reconfigure(Reconfiguration::TransferLeadership(NodeId(node))).await;
        }
        sleep(SAMPLE_INTERVAL).await;
    }
    Err(format!("node {node} does not become the leader of {}", GroupId::CONTROL))
}

//! Runs the rounds of a cluster test. Each round starts the load and the probes, injects one to
//! three overlapping faults, reverts them, and checks every node with the oracle.
//!
//! Before the faults overlap, the first of them strikes alone and for longer, while service is checked.

use super::faults::{Claim, Fault, Scene, cold};
use super::gaps;
use super::member::Manner;
use super::prober::{Probes, Seen};
use super::repairs;
use super::report::{ClusterReport, OfRound};
use super::verify::{Sight, Verifier};
use super::watch::Watch;
use super::{Cluster, bucket, enter, net, operator};
use crate::error::{ChaosError, Stop};
use crate::faults::Planted;
use crate::finding::Finding;
use crate::load::{Load, Tally};
use crate::oracle::Sent;
use crate::outbound::Outbound;
use crate::random::Random;
use crate::report::Report;
use clap::ValueEnum;
use indicatif::ProgressBar;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::sleep;

/// The smallest cluster that keeps its quorum during a fault of one node.
const WATCHED_NODES_MIN: usize = 3;
/// The delay from the start of the load to the start of a fault.
const BEGIN_MS: std::ops::Range<u64> = 100..2500;
/// Timeout for accounts to become available after the faults have ended.
const SERVICE_WAIT: Duration = Duration::from_secs(60);
const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// Inverse probability that a round verifies every message byte for byte.
const ALL_ONE_IN: u64 = 8;

/// The options of a cluster run.
#[derive(Clone, Debug)]
pub(crate) struct Order {
    pub(crate) program: PathBuf,
    pub(crate) nodes: usize,
    pub(crate) rounds: u64,
    /// Fault names. An empty list selects all faults.
    pub(crate) faults: Vec<String>,
    pub(crate) sessions: usize,
    pub(crate) accounts: usize,
    pub(crate) probed: usize,
    pub(crate) load_ms_max: u64,
    /// The time from the start of a watched fault by which service must have returned.
    pub(crate) allowance: Duration,
    /// The maximum number of faults in one round.
    pub(crate) overlap: u64,
    /// The number of bits that each flip fault flips.
    pub(crate) flips: u64,
    /// Whether the load includes outgoing mail.
    pub(crate) outbound: bool,
    /// Whether mail moves to the cold tier.
    pub(crate) cold_tier: bool,
    pub(crate) planted: Option<Planted>,
}

impl Order {
    /// The faults to draw from.
    pub(crate) fn draw_from(&self) -> Result<Vec<Fault>, ChaosError> {
        let can_recover = self.nodes == super::faults::quorum::RECOVERABLE_NODES;
        let all =
            Fault::value_variants().iter().copied().filter(|fault| can_recover || *fault != Fault::Recover);
        let can_split = self.nodes >= super::faults::cut::PARTIAL_NODES_MIN;
        let all = all.filter(|fault| can_split || *fault != Fault::CutPartial);
        let can_lose_shard = self.nodes >= super::faults::restore::SHARD_LOSS_NODES_MIN;
        let all = all.filter(|fault| can_lose_shard || *fault != Fault::ShardLoss);
        // A restored cluster changes no cold packs until an operator takes them over.
        let all = all.filter(|fault| !self.cold_tier || *fault != Fault::Restore);
        let all = all.filter(|fault| self.cold_tier || !fault.is_cold());
        let possible: Vec<Fault> = all.filter(|fault| self.nodes > 1 || !fault.needs_others()).collect();
        let mut faults = crate::run::named(&possible, &self.faults)?;
        if self.cold_tier {
            // No mail moves until the upgrade has activated the newest format.
            faults.sort_by_key(|fault| (*fault != Fault::Upgrade, !fault.is_cold()));
        }
        Ok(faults)
    }
}

/// Runs all rounds. The harness must already be in its private namespaces.
pub(crate) async fn run(order: &Order, folder: &Path, seed: u64, report: &mut Report) -> Result<(), Stop> {
    let faults = order.draw_from()?;
    enter::obey_signals()?;
    let mut random = Random::new(seed);
    // The harness has its own network namespace, whose address does not exist yet.
    let outbound = match order.outbound {
        true => Some(Outbound::start(Ipv4Addr::UNSPECIFIED, net::own(0), random.fork()).await?),
        false => None,
    };
    let bucket = if order.cold_tier { Some(bucket::start(folder, random.fork()).await?) } else { None };
    let manner = Manner {
        bucket,
        outbound,
        program: order.program.clone(),
        folder: folder.to_owned(),
        accounts: order.accounts,
        mesh: order.nodes > 1,
        holds_format: faults.contains(&Fault::Upgrade),
        is_measured: false,
        planted: order.planted,
    };
    report.cluster = Some(ClusterReport { nodes: order.nodes, ..ClusterReport::default() });
    let cluster = Arc::new(Cluster::start(manner, order.nodes, order.flips, &mut random).await?);
    let bar = crate::run::bar(order.rounds);
    let mut verifier = Verifier::default();
    for number in 1..=order.rounds {
        let round = draw(&cluster, &faults, number, order.overlap, &mut random).await;
        bar.set_message(format!("{}, {} acknowledged", round.names(), report.reported.acknowledged));
        let mut of_round = OfRound { round: number, faults: round.faults(), ..OfRound::default() };
        let result = round.run(order, &cluster, &mut verifier, &mut random, &mut of_round).await;
        // Only verified rounds count.
        report.rounds += u64::from(of_round.verified);
        report.reported += of_round.reported;
        report.compared = verifier.counts;
        let failed = result.is_err();
        if let Some(of_cluster) = &mut report.cluster {
            of_cluster.take(of_round, failed);
            of_cluster.cold_events = cluster.cold_events.lock().clone();
        }
        if failed {
            bar.abandon();
        }
        result?;
        bar.inc(1);
    }
    if let Some(outbound) = &cluster.manner.outbound {
        report.outbound = Some(outbound.verify(&crate::node::endpoint(net::own(1), "imap")).await?);
    }
    finish(&cluster, &mut verifier, &mut random, &bar).await?;
    if let Some(of_cluster) = &mut report.cluster {
        of_cluster.cold_events = cluster.cold_events.lock().clone();
        let undrawn =
            faults.iter().filter(|fault| fault.is_cold() && !of_cluster.faults.contains_key(*fault));
        of_cluster.cold_events.extend(undrawn.map(|fault| (super::fault_name(*fault), 0)));
    }
    report.compared = verifier.counts;
    Ok(())
}

/// Verifies every message byte for byte, and requires a clean shutdown of all nodes.
async fn finish(
    cluster: &Arc<Cluster>,
    verifier: &mut Verifier,
    random: &mut Random,
    bar: &ProgressBar,
) -> Result<(), Stop> {
    bar.finish_and_clear();
    verifier.verify(cluster, Sight { all: true, repairs: false }, random).await?;
    cold::verify_bucket(cluster, verifier, random).await?;
    for member in &cluster.members {
        member.lock().await.stop().await?;
    }
    Ok(())
}

/// The faults of one round, with their victims.
struct Round {
    drawn: Vec<(Fault, usize)>,
}

/// Picks up to `overlap` faults. The first fault of a round is chosen in rotation.
async fn draw(cluster: &Cluster, from: &[Fault], round: u64, overlap: u64, random: &mut Random) -> Round {
    let mut drawn: Vec<(Fault, usize)> = Vec::new();
    let turn = usize::try_from(round - 1).unwrap_or(0) % from.len().max(1);
    let leaders = cluster.status().await.map(|status| status.leaders()).unwrap_or_default();
    for at in 0..random.within(1..overlap + 1) {
        let fault = if at == 0 { from.get(turn) } else { random.pick(from) };
        let Some(&fault) = fault else { break };
        let claimed = |claim: Claim| drawn.iter().any(|(other, _)| other.claim() == claim);
        let alone = fault.alone_of_its_kind() && drawn.iter().any(|(other, _)| other.alone_of_its_kind());
        let all = fault.claim() == Claim::All && (claimed(Claim::All) || claimed(Claim::Victim));
        let taken = fault.claim() == Claim::Victim && claimed(Claim::All);
        let excluded = drawn.first().is_some_and(|(first, _)| first.is_exclusive() || fault.is_exclusive());
        let repeated = drawn.iter().any(|(other, _)| *other == fault || (other.is_cold() && fault.is_cold()));
        if excluded || alone || all || taken || repeated {
            continue;
        }
        let free = |number: &usize| {
            let same = |(other, victim): &(Fault, usize)| other.claim() == Claim::Victim && victim == number;
            fault.claim() != Claim::Victim || !drawn.iter().any(same)
        };
        // Prefer leaders, whose failure has more effect.
        let led: Vec<usize> =
            leaders.iter().copied().filter(free).filter(|one| *one <= cluster.nodes).collect();
        let every: Vec<usize> = (1..=cluster.nodes).filter(free).collect();
        let victims = if !led.is_empty() && random.one_in(2) { led } else { every };
        if let Some(victim) = random.pick(&victims) {
            drawn.push((fault, *victim));
        }
    }
    Round { drawn }
}

impl Round {
    fn faults(&self) -> Vec<Fault> {
        self.drawn.iter().map(|(fault, _)| *fault).collect()
    }

    fn names(&self) -> String {
        self.drawn
            .iter()
            .map(|(fault, victim)| format!("{fault:?}({victim})"))
            .collect::<Vec<_>>()
            .join(" + ")
    }

    async fn run(
        &self,
        order: &Order,
        cluster: &Arc<Cluster>,
        verifier: &mut Verifier,
        random: &mut Random,
        of_round: &mut OfRound,
    ) -> Result<(), Stop> {
        let target = cluster.target(order.probed);
        let first = target.logins.len();
        let begin = Instant::now();
        let load = Load::start(&target, order.sessions, random);
        let probes = Probes::start(&target, first, &cluster.accounts.logins, random);
        let mut watched = Vec::new();
        let struck = self.strike(order, cluster, &mut watched, random).await;
        of_round.watched = self.watched(cluster).map(|(fault, _)| fault);
        let ms = random.within(0..order.load_ms_max.max(1));
        sleep(Duration::from_millis(ms)).await;
        // After a finding, leave the nodes untouched to preserve the evidence.
        let served = match struck {
            Ok(()) => healed(cluster, &probes, random).await,
            found => found,
        };
        let end = Instant::now();
        let mut history = load.stop().await;
        history.sent.append(&mut watched);
        if self.drawn.iter().any(|(fault, _)| fault.starts_new_epochs()) {
            history.allow_forgotten_states();
        }
        let seen = probes.stop().await;
        of_round.seconds = begin.elapsed().as_secs();
        count(of_round, &history, &seen, (begin, end));
        verifier.record(history, &seen);
        of_round.flipped = cluster.flipped.swap(0, Ordering::SeqCst);
        let verified = match served {
            Ok(()) => self.verified(cluster, verifier, random, of_round).await,
            found => found,
        };
        of_round.replaced = cluster.replaced.swap(0, Ordering::SeqCst);
        of_round.snapshots_interrupted = cluster.snapshots_interrupted.swap(0, Ordering::SeqCst);
        verified
    }

    /// Verifies the nodes against the client history, and then checks the corrupted nodes.
    async fn verified(
        &self,
        cluster: &Arc<Cluster>,
        verifier: &mut Verifier,
        random: &mut Random,
        of_round: &mut OfRound,
    ) -> Result<(), Stop> {
        let all = random.one_in(ALL_ONE_IN) || self.drawn.iter().any(|(fault, _)| fault.rereads());
        // A node refuses reads of cold mail until its next probe of the store succeeds.
        let repairs = self.drawn.iter().any(|(fault, _)| fault.flips() || fault.of_store().is_some());
        let verified = verifier.verify(cluster, Sight { all, repairs }, random).await;
        of_round.verified = verified.is_ok();
        for victim in self.flipped() {
            // The node restarted after the flips, so its counters cover only this round.
            let of_node = repairs::of(victim).await;
            of_round.bodies_damaged += of_node.damaged;
            of_round.bodies_repaired += of_node.repaired;
            of_round.bodies_left += of_node.left;
        }
        verified?;
        operator::inspect(cluster, random).await?;
        for drawn in &self.drawn {
            Box::pin(cold::fail_reads(cluster, *drawn, verifier, random)).await?;
        }
        Ok(())
    }

    /// Returns the nodes whose files were corrupted.
    fn flipped(&self) -> impl Iterator<Item = usize> {
        self.drawn.iter().filter(|(fault, _)| fault.flips()).map(|(_, victim)| *victim)
    }

    /// Returns the fault during which service is checked, with its victim.
    fn watched(&self, cluster: &Cluster) -> Option<(Fault, usize)> {
        let first = self.drawn.first().copied();
        first.filter(|(fault, _)| fault.is_watched() && cluster.nodes >= WATCHED_NODES_MIN)
    }

    /// Injects and reverts the watched fault, and then all faults together. Adds the messages of the
    /// check to `sent`.
    async fn strike(
        &self,
        order: &Order,
        cluster: &Arc<Cluster>,
        sent: &mut Vec<Sent>,
        random: &mut Random,
    ) -> Result<(), Stop> {
        if let Some((fault, victim)) = self.watched(cluster) {
            let watch = Arc::new(Watch::prepare(cluster, order.allowance, fault.may_slow_down()).await?);
            let mut scene = Scene::new(cluster, victim, random.fork());
            scene.watch = Some(Arc::clone(&watch));
            sleep(Duration::from_millis(random.within(BEGIN_MS))).await;
            let struck = Box::pin(fault.strike(scene)).await;
            let (messages, findings) = watch.finish();
            sent.extend(messages);
            struck?;
            if !findings.is_empty() {
                return Err(Stop::Found(findings));
            }
            if self.drawn.len() == 1 {
                return Ok(());
            }
            heal(cluster, random).await?;
        }
        self.strike_together(cluster, random).await
    }

    /// Injects each fault at its scheduled time and waits until all are reverted. The faults run on
    /// this thread, because some block (when copying a disk) and must not stall the load.
    async fn strike_together(&self, cluster: &Arc<Cluster>, random: &mut Random) -> Result<(), Stop> {
        let mut under_way = JoinSet::new();
        let here = LocalSet::new();
        for (fault, victim) in self.drawn.iter().copied() {
            let scene = Scene::new(cluster, victim, random.fork());
            let begin = Duration::from_millis(random.within(BEGIN_MS));
            let strike = async move {
                sleep(begin).await;
                fault.strike(scene).await
            };
            under_way.spawn_local_on(strike, &here);
        }
        let all = async {
            let mut result = Ok(());
            while let Some(done) = under_way.join_next().await {
                // A panic in a fault is a failure of the harness.
                let done = done.unwrap_or_else(|error| Err(ChaosError::system("fault")(error).into()));
                result = result.and(done);
            }
            result
        };
        here.run_until(all).await
    }
}

/// Reverts all faults, waits until every node serves, and rebuilds corrupt nodes.
pub(super) async fn heal(cluster: &Arc<Cluster>, random: &mut Random) -> Result<(), Stop> {
    cluster.net.heal()?;
    cluster.links.heal();
    for number in 1..=cluster.nodes {
        cluster.member(number).await?.heal(random)?;
    }
    for number in 1..=cluster.nodes {
        cluster.member(number).await?.serving("after healing").await?;
    }
    operator::replace_damaged(cluster, random).await?;
    Ok(())
}

/// Reverts all faults and waits until every probed account is available.
async fn healed(cluster: &Arc<Cluster>, probes: &Probes, random: &mut Random) -> Result<(), Stop> {
    heal(cluster, random).await?;
    service(probes).await
}

/// Waits until every probed account is available.
async fn service(probes: &Probes) -> Result<(), Stop> {
    let healed = Instant::now();
    while let Some(account) = probes.without_service(healed) {
        if healed.elapsed() > SERVICE_WAIT {
            return Err(Finding::NoServiceAgain { account, seconds: SERVICE_WAIT.as_secs() }.into());
        }
        sleep(LOOK_PAUSE).await;
    }
    Ok(())
}

fn count(
    of_round: &mut OfRound,
    history: &crate::load::History,
    seen: &[Seen],
    (begin, end): (Instant, Instant),
) {
    of_round.reported = Tally::of(history);
    let probes: Vec<_> = seen.iter().flat_map(|client| client.sent.iter().cloned()).collect();
    of_round.reported += Tally::of(&crate::load::History { sent: probes, ..Default::default() });
    of_round.probes = seen.iter().map(|client| client.successes.len() as u64).sum();
    of_round.gaps_ms = gaps::longest(seen, begin, end).into_iter().map(crate::run::ms).collect();
}

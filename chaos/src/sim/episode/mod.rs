//! Begins a run with one long fault, and checks that the cluster serves while it lasts.
//!
//! The faults of the nemesis overlap, so no service can be demanded during them. An episode strikes
//! a healthy cluster instead. After [`ALLOWANCE`], and until the fault ends:
//!
//! - Every node is ready, unless the fault excuses it.
//! - Every ready node serves every account that has a quorum (`service`).
//! - An unfit node leads no group, and no group changes its leader (`leaders`).
//!
//! The deliveries are part of the run's history, so the final checks cover them too.

mod fault;
mod leaders;
mod service;

use super::cluster::Cluster;
use super::violation::{Rule, Violation};
use super::{convergence, read, setup};
use crate::random::Random;
use estafette_directory::{Change, HostingChange, Reply};
use estafette_raft::Standing;
use estafette_storage::now_ms;
use estafette_types::{AccountId, ShardId};
use fault::Fault;
pub(super) use fault::Kind;
use leaders::Leaders;
use service::Service;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time that a cluster has to work around a fault.
const ALLOWANCE: Duration = Duration::from_secs(10);
/// The interval between checks of readiness, leaders and clocks.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);
/// Leaders that have not changed for this long are balanced. The reconciler tries every 5 s.
const BALANCED_AFTER: Duration = Duration::from_secs(6);
/// The default time after which an unreachable node is replaced. No episode lasts that long.
const REPLACE_AFTER_MS: u64 = 600_000;
/// A time that is further from the true one comes from a wrong clock.
const TIME_ERROR_MAX_MS: u64 = 3_600_000;

/// Runs the episode of this seed, and heals the cluster. Returns false after a violation.
pub(super) async fn run(cluster: &Cluster, accounts: &[AccountId]) -> bool {
    let Err(Violation { rule, what }) = episode(cluster, accounts).await else { return true };
    let what = format!("{:?}: {what}; {}", cluster.plan().episode, describe(cluster));
    cluster.history().violation(rule, what);
    false
}

async fn episode(cluster: &Cluster, accounts: &[AccountId]) -> Result<(), Violation> {
    let plan = cluster.plan();
    let mut random = Random::new(plan.seed ^ u64::from_be_bytes(*b"episodes"));
    let unprepared = |what| Violation { rule: Rule::NoService, what };
    set_replace_after(cluster, REPLACE_AFTER_MS).await.map_err(unprepared)?;
    let deleted = delete_an_account(cluster).await.map_err(unprepared)?;
    settle(cluster).await.map_err(unprepared)?;
    let fault = Fault::aim(cluster, accounts, &mut random).await.map_err(unprepared)?;

    cluster.trace().say(format_args!("episode begins: {fault:?}"));
    let mut service = Service::new(cluster, accounts, &fault, random.fork());
    let began = Instant::now();
    tokio::select! {
        // The first branch begins the fault before the others look at the cluster.
        biased;
        never = fault.sustain(cluster, &mut random) => match never {},
        violation = watch(cluster, &fault, began) => return Err(violation),
        served = service.check(began) => served?,
    }
    cluster.trace().say(format_args!("episode ends"));
    cluster.heal().await;
    service.finish().await;

    // A standalone node has no other clock by which to date its mail.
    if plan.nodes > 1 {
        check_dates(cluster, accounts)?;
    }
    if let Some(live) = cluster.all().iter().find(|live| !live.mail.directory().read().is_kept(deleted)) {
        let what = format!("node {} has purged an account that was deleted a moment ago", live.id);
        return Err(Violation { rule: Rule::WrongTime, what });
    }
    set_replace_after(cluster, plan.replace_after_ms).await.map_err(unprepared)
}

/// The change that sets the time after which an unreachable node is replaced. It may be repeated.
fn replace_after(cluster: &Cluster, replace_after_ms: u64) -> Change {
    Change::SetClusterSettings { replicas: cluster.plan().replicas, replace_after_ms }
}

async fn set_replace_after(cluster: &Cluster, replace_after_ms: u64) -> Result<(), String> {
    if cluster.plan().nodes > 1 {
        setup::insist(cluster, replace_after(cluster, replace_after_ms)).await?;
    }
    Ok(())
}

/// Creates and deletes an account, which must then be kept for seven days.
async fn delete_an_account(cluster: &Cluster) -> Result<AccountId, String> {
    let create = cluster.all().first().and_then(|live| setup::create_account(live, "deleted", ShardId(1)));
    let reply = setup::insist(cluster, create.ok_or("the domain is unknown")?).await?;
    let Reply::Account { id, .. } = reply else {
        return Err(format!("unexpected reply to a new account: {reply:?}"));
    };
    setup::insist(cluster, Change::Hosting(HostingChange::DeleteAccount(id))).await?;
    Ok(id)
}

/// Waits until all nodes are well and the leaders are balanced, so that only the fault can move one.
async fn settle(cluster: &Cluster) -> Result<(), String> {
    let began = Instant::now();
    let mut leaders = Leaders::of(cluster);
    let mut calm_since = began;
    while cluster.plan().nodes > 1 && calm_since.elapsed() < BALANCED_AFTER {
        if began.elapsed() > convergence::TIMEOUT {
            return Err("the leaders do not come to rest, although there is no fault".to_owned());
        }
        sleep(SAMPLE_INTERVAL).await;
        let is_well = cluster.all().iter().all(|live| live.raft.health().standing == Standing::Well);
        if !leaders.sample(cluster).is_empty() || !is_well {
            calm_since = Instant::now();
        }
    }
    convergence::wait(cluster).await
}

/// Samples the state of the nodes until it violates a rule.
async fn watch(cluster: &Cluster, fault: &Fault, began: Instant) -> Violation {
    let mut leaders = Leaders::of(cluster);
    loop {
        sleep(SAMPLE_INTERVAL).await;
        if let Err(violation) = sample(cluster, fault, &mut leaders, began.elapsed()) {
            return violation;
        }
    }
}

fn sample(cluster: &Cluster, fault: &Fault, leaders: &mut Leaders, age: Duration) -> Result<(), Violation> {
    let violation = |rule, what: String| Err(Violation { rule, what: format!("after {age:.1?}, {what}") });
    // A fault that all nodes share leaves nothing to work around.
    let is_due = age >= ALLOWANCE || fault.kind == Kind::AllDisksSlow;
    if let Err(what) = leaders.check(cluster, is_due) {
        return violation(Rule::LeaderFlaps, what);
    }
    if !is_due {
        return Ok(());
    }
    for live in cluster.all() {
        if let Some(reason) = live.peers().waiting_for().filter(|_| !fault.excuses(live.id)) {
            return violation(Rule::NotReady, format!("node {} waits for {reason}", live.id));
        }
        if let Some(time_ms) = live.peers().confirmed_time_ms().filter(|time_ms| is_wrong(*time_ms)) {
            return violation(Rule::WrongTime, format!("node {} would purge by the time {time_ms}", live.id));
        }
    }
    match fault.unfit().and_then(|node| leaders.led_by(node)) {
        Some(group) => violation(Rule::UnfitLeader, format!("the victim still leads {group}")),
        None => Ok(()),
    }
}

fn is_wrong(time_ms: u64) -> bool {
    time_ms.abs_diff(now_ms()) > TIME_ERROR_MAX_MS
}

/// No message has the time of a wrong clock as its INTERNALDATE.
fn check_dates(cluster: &Cluster, accounts: &[AccountId]) -> Result<(), Violation> {
    for live in cluster.all() {
        let homes = accounts.iter().filter_map(|account| live.mail.account_ref(*account));
        let mailboxes = homes.flat_map(|home| read::mailboxes(&live, home));
        let messages = mailboxes.flat_map(|mailbox| read::messages(&live, mailbox));
        let mut dates_ms = messages.map(|message| message.row.internal_date_ms);
        if let Some(date_ms) = dates_ms.find(|date_ms| is_wrong(date_ms.unsigned_abs())) {
            let what = format!("a message on node {} has the date {date_ms} at {}", live.id, now_ms());
            return Err(Violation { rule: Rule::WrongTime, what });
        }
    }
    Ok(())
}

/// The health and the groups of all nodes, for the text of a violation.
fn describe(cluster: &Cluster) -> String {
    let health: Vec<String> =
        cluster.all().iter().map(|live| format!("node {}: {:?}", live.id, live.raft.health())).collect();
    format!("{}; {}", health.join("; "), convergence::describe(cluster))
}

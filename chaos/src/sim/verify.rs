//! The oracle's final checks, after all faults have ended: the cluster serves and converges, the
//! replicas of each group are equal, and each of them holds what the clients were told.

use super::client::Client;
use super::cluster::Cluster;
use super::history::ClientOutcome;
use super::node::Live;
use super::violation::Rule;
use super::{convergence, read};
use crate::random::Random;
use estafette_mailbox::{AccountRef, AccountState, MailboxName, SystemFlags};
use estafette_queue as queue;
use estafette_raft::{Checksum, GroupId};
use estafette_storage::BlobHash;
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long the oracle waits for the removal of rows that shard moves left behind. The server may
/// leave them until its hourly orphan cleanup, so remaining rows are not a violation.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(6);
const CLEANUP_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A leader purges its log only after the requests to an unreachable follower have timed out.
const PURGE_DELAY: Duration = Duration::from_millis(3_500);

/// The flags of each copy of each message.
type Found = BTreeMap<BlobHash, Vec<SystemFlags>>;

/// Waits until the cluster has converged, and records every violation in its history.
pub(super) async fn verify(cluster: &Cluster, accounts: &[AccountId]) {
    if !cluster.down().is_empty() {
        // The failure to start has already been recorded as a violation.
        return;
    }
    let random = Random::new(cluster.plan().seed ^ 0xfeed);
    let mut client = Client::new(cluster.clone(), random, accounts.to_vec(), u64::MAX);
    if !converged(cluster).await || !served(cluster, &mut client, accounts).await {
        return;
    }
    if !served_across_snapshot(cluster, &mut client, accounts).await {
        return;
    }
    for account in accounts {
        for live in cluster.all() {
            read::read(cluster, &live, *account, true, true).await;
        }
    }
    let end = Instant::now() + CLEANUP_TIMEOUT;
    let is_clean = |live: &Arc<Live>| accounts.iter().all(|account| leftovers(live, *account).is_empty());
    while Instant::now() < end && !cluster.all().iter().all(is_clean) {
        tokio::time::sleep(CLEANUP_POLL_INTERVAL).await;
    }
    replicas(cluster, accounts).await;
}

/// Waits for convergence, and checks every replica against the history and against the others.
pub(super) async fn replicas(cluster: &Cluster, accounts: &[AccountId]) {
    if !converged(cluster).await {
        return;
    }
    let nodes = cluster.all();
    for live in &nodes {
        consistent(cluster, live);
        directory_accounts(cluster, live);
        for account in accounts {
            placed_once(cluster, live, *account);
            if let Some(home) = local_home(live, *account) {
                mail(cluster, live, home);
                folders(cluster, live, home);
            }
        }
    }
    (0..cluster.plan().replicas.into()).for_each(|rank| items(cluster, &nodes, rank));
    sums(cluster).await;
}

async fn converged(cluster: &Cluster) -> bool {
    let converged = convergence::wait(cluster).await;
    converged.map_err(|reason| cluster.history().violation(Rule::NoConvergence, reason)).is_ok()
}

/// A message for each account is accepted.
async fn served(cluster: &Cluster, client: &mut Client, accounts: &[AccountId]) -> bool {
    let end = Instant::now() + convergence::TIMEOUT;
    for account in accounts {
        let Some(home) = cluster.all().first().and_then(|live| live.mail.account_ref(*account)) else {
            cluster.history().violation(Rule::Lost, format!("{account:?} is not in the directory"));
            return false;
        };
        while !client.deliver_one(home).await {
            if Instant::now() > end {
                let what = format!("no mail is accepted for {home:?}: {}", convergence::describe(cluster));
                cluster.history().violation(Rule::NoService, what);
                return false;
            }
        }
    }
    true
}

/// Isolates a follower until it needs a snapshot, and delivers mail before and after it installs one.
/// Random faults rarely test this: a follower that lags so far has usually been restarted as well.
async fn served_across_snapshot(cluster: &Cluster, client: &mut Client, accounts: &[AccountId]) -> bool {
    let nodes = cluster.all();
    let Some(&account) = accounts.first() else { return true };
    let group = |live: &Live| live.mail.shards().group(local_home(live, account)?.shard).ok();
    let follower = nodes.iter().find(|live| group(live).is_some_and(|group| !group.is_leader()));
    // Two deliveries are enough only if the log is kept that short.
    let Some(follower) = follower.filter(|_| cluster.plan().keep_entries <= 1) else { return true };
    cluster.trace().say(format_args!("node {} is isolated until it needs a snapshot", follower.id));
    cluster.network().isolate(follower.id, &cluster.ids(), true);
    let is_served = served(cluster, client, &[account, account]).await;
    for live in nodes.iter().filter(|live| live.id != follower.id) {
        if let Some(group) = group(live) {
            // A group that has stopped fails the checks that follow.
            let _ = group.compact().await;
        }
    }
    tokio::time::sleep(PURGE_DELAY).await;
    cluster.network().heal();
    is_served && converged(cluster).await && served(cluster, client, &[account]).await
}

/// The account in its current shard, if this node holds that shard.
fn local_home(live: &Live, account: AccountId) -> Option<AccountRef> {
    live.mail.account_ref(account).filter(|home| live.mail.shards().is_local(home.shard))
}

/// The shards other than its current one in which this node has rows of an account.
fn leftovers(live: &Live, account: AccountId) -> Vec<(ShardId, AccountState)> {
    let home = live.mail.account_ref(account);
    let others = live.shard_ids().into_iter().map(|shard| AccountRef { shard, account });
    let states = others
        .filter(|at| Some(*at) != home)
        .filter_map(|at| Some((at.shard, read::state(&live.store, at)?)));
    states.filter(|(_, state)| *state != AccountState::Moved).collect()
}

/// The account is live in the shard that the directory names, and in no other.
fn placed_once(cluster: &Cluster, live: &Live, account: AccountId) {
    let at_home = local_home(live, account).map(|home| read::state(&live.store, home));
    let elsewhere = leftovers(live, account);
    if at_home.is_some_and(|state| state != Some(AccountState::Live))
        || elsewhere.iter().any(|(_, state)| *state == AccountState::Live)
    {
        let what = format!("{account:?} on node {} is {at_home:?} in its shard, and {elsewhere:?}", live.id);
        cluster.history().violation(Rule::Misplaced, what);
    }
}

/// Checks that the replicas of each group have equal checksums.
async fn sums(cluster: &Cluster) {
    let mut sums: BTreeMap<GroupId, Vec<(u64, Checksum)>> = BTreeMap::new();
    for live in cluster.all() {
        for group in live.groups() {
            match group.checksum().await {
                Ok(sum) => sums.entry(group.id()).or_default().push((live.id, sum)),
                Err(error) => cluster.history().violation(Rule::Fatal, format!("{}: {error}", group.id())),
            }
        }
    }
    for (group, of) in sums {
        cluster.trace().say(format_args!("{group}: {:?}", of.first()));
        let differs = of.windows(2).any(|pair| matches!(pair, [(_, a), (_, b)] if a != b));
        if differs {
            cluster.history().violation(Rule::ReplicasDiffer, format!("{group}: {of:?}"));
        }
    }
}

/// Checks the consistency of rows and blob references, and the integrity of all blobs.
fn consistent(cluster: &Cluster, live: &Live) {
    let view = live.store.view();
    let mut references = Vec::new();
    let mut problems: Vec<String> = Vec::new();
    for shard in live.shard_ids() {
        let mut reference = |hash, _size| references.push(Ok((shard.0, hash)));
        match estafette_raft::commands_set_aside(&view, GroupId::shard(shard.0)) {
            Ok(kept) => {
                kept.into_iter().flat_map(|one| one.blobs).for_each(|(hash, len)| reference(hash, len))
            }
            Err(error) => problems.push(error.to_string()),
        }
        match queue::check(&view, shard, &mut reference) {
            Ok(report) => problems.extend(report.problems.iter().map(|problem| format!("{problem:?}"))),
            Err(error) => problems.push(error.to_string()),
        }
        match estafette_mailbox::check(&view, shard, &mut reference) {
            Ok(report) => problems.extend(report.problems.iter().map(|problem| format!("{problem:?}"))),
            Err(error) => problems.push(error.to_string()),
        }
    }
    match view.verify(references, &mut |_| {}) {
        Ok(report) => {
            problems.extend(report.problems.iter().map(|problem| format!("{problem:?}")));
            if report.holds > 0 {
                problems
                    .push(format!("{} bodies are held by entries that are applied or gone", report.holds));
            }
        }
        Err(error) => problems.push(error.to_string()),
    }
    if let Some(first) = problems.first() {
        let what = format!("node {}: {} problems, the first: {first}", live.id, problems.len());
        cluster.history().violation(Rule::Inconsistent, what);
    }
}

fn found(live: &Live, account: AccountRef) -> Found {
    let mut found = Found::new();
    for at in read::mailboxes(live, account) {
        for message in read::messages(live, at) {
            found.entry(message.row.blob).or_default().push(message.row.flags);
        }
    }
    found
}

/// Checks the number of copies and the flags of every message in an account.
fn mail(cluster: &Cluster, live: &Live, account: AccountRef) {
    let found = found(live, account);
    let mut history = cluster.history();
    let mut violations = Vec::new();
    for (hash, sent) in history.messages.iter().filter(|(_, sent)| sent.account == account.account) {
        let copies = found.get(hash).map_or(&[][..], Vec::as_slice);
        let what = |text: &str| format!("{hash} of {:?} {text} on node {}: {sent:?}", sent.account, live.id);
        match copies {
            [] if sent.there == ClientOutcome::Yes
                && sent.gone == ClientOutcome::No
                && sent.removals == 0 =>
            {
                violations.push((Rule::Lost, what("was acknowledged and is not there")));
            }
            [] => {}
            [_] if sent.there == ClientOutcome::No => {
                violations.push((Rule::Unwanted, what("was refused and is there")))
            }
            [_] if sent.gone == ClientOutcome::Yes => {
                violations.push((Rule::Unwanted, what("was removed and is there")))
            }
            [flags] if !flags.has(sent.flags) => {
                violations.push((Rule::FlagLost, what("has not the flags that were acknowledged")));
            }
            [_] => {}
            [..] => violations.push((Rule::Doubled, what("is there more than once"))),
        }
    }
    violations.into_iter().for_each(|(rule, what)| history.violation(rule, what));
}

/// Every queue entry is in exactly one shard. Each shard is read from its replica number `rank`.
fn items(cluster: &Cluster, nodes: &[Arc<Live>], rank: usize) {
    let mut times: BTreeMap<queue::EntryId, usize> = BTreeMap::new();
    for shard in nodes.first().map(|live| live.shard_ids()).unwrap_or_default() {
        let replicas = nodes.iter().filter(|live| live.mail.shards().is_local(shard));
        let Some(live) = replicas.cycle().nth(rank) else { continue };
        for (id, _) in queue::read::list(&live.store, shard, None, usize::MAX).unwrap_or_default() {
            *times.entry(id).or_default() += 1;
        }
    }
    let mut history = cluster.history();
    let mut violations = Vec::new();
    for (id, item) in &history.items {
        let what = |text: &str| format!("item {id} {text} on replica {rank}: {item:?}");
        match times.remove(id).unwrap_or(0) {
            0 if item.there == ClientOutcome::Yes && item.gone == ClientOutcome::No => {
                violations.push((Rule::Lost, what("was acknowledged and is not there")));
            }
            0 => {}
            1 if item.there == ClientOutcome::No => {
                violations.push((Rule::Unwanted, what("was refused and is there")))
            }
            1 if item.gone == ClientOutcome::Yes => {
                violations.push((Rule::Unwanted, what("was removed and is there")))
            }
            1 => {}
            _ => violations.push((Rule::Doubled, what("is there more than once"))),
        }
    }
    let unknown = times.into_keys().map(|id| (Rule::Unwanted, format!("item {id} was never sent")));
    violations.extend(unknown);
    violations.into_iter().for_each(|(rule, what)| history.violation(rule, what));
}

/// The mailboxes that were created in an account exist.
fn folders(cluster: &Cluster, live: &Live, account: AccountRef) {
    let mut history = cluster.history();
    let mut violations = Vec::new();
    for ((_, name), reported) in history.folders.iter().filter(|((owner, _), _)| *owner == account.account) {
        let there = MailboxName::parse(name)
            .ok()
            .and_then(|name| estafette_mailbox::read::name(&live.store, account, &name).ok().flatten())
            .is_some();
        if let Some(rule) = wrong(*reported, there) {
            violations
                .push((rule, format!("mailbox {name} of {account:?} on node {}: {reported:?}", live.id)));
        }
    }
    violations.into_iter().for_each(|(rule, what)| history.violation(rule, what));
}

/// The accounts that were created exist.
fn directory_accounts(cluster: &Cluster, live: &Live) {
    let mut history = cluster.history();
    let mut violations = Vec::new();
    for (name, reported) in &history.accounts {
        let there = super::setup::knows(live, name);
        if let Some(rule) = wrong(*reported, there) {
            violations.push((rule, format!("account {name} on node {}: {reported:?}", live.id)));
        }
    }
    violations.into_iter().for_each(|(rule, what)| history.violation(rule, what));
}

fn wrong(reported: ClientOutcome, there: bool) -> Option<Rule> {
    match (reported, there) {
        (ClientOutcome::Yes, false) => Some(Rule::Lost),
        (ClientOutcome::No, true) => Some(Rule::Unwanted),
        _ => None,
    }
}

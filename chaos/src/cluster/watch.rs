//! Checks service while a fault lasts: some node is ready, and every ready node serves every account
//! that has a quorum. One account of each shard stands for all of its accounts.
//!
//! A watched fault strikes alone, so that it is known which shards have a quorum. It is kept in
//! effect until the check has passed or the allowance has run out. A slow machine therefore makes
//! the fault longer, and does not fail the check. [`super::failover`] measures the times.

use super::control::{self, Status};
use super::net::Number;
use super::traffic::{Attempt, Observed, Pace, Traffic, first_unserved};
use super::{Cluster, PATIENCE, prober};
use crate::error::Stop;
use crate::finding::Finding;
use crate::oracle::{Account, Sent};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Service counts only from this time after the start of a fault. Until the nodes have noticed the
/// fault and reacted, service proves nothing.
pub(super) const REACTION: Duration = Duration::from_secs(8);
/// The time between two attempts for one account, beside the load of the round.
const INTERVAL: Duration = Duration::from_millis(300);
/// The number of failed attempts that a finding describes.
const EXAMPLES_MAX: usize = 6;

/// Returns one account of each shard that has any, by shard. It is the last one, because the load does
/// not delete mail in the last accounts.
pub(super) async fn account_of_each_shard(cluster: &Cluster) -> Result<BTreeMap<u64, Account>, Stop> {
    let shards = control::shards_by_username(cluster.program(), &cluster.data(1)).await?;
    let logins = cluster.accounts.logins.iter().enumerate();
    Ok(logins.filter_map(|(account, login)| Some((*shards.get(&login.username)?, account))).collect())
}

/// The check of one fault.
#[derive(Debug)]
pub(crate) struct Watch {
    /// The time from the start of the fault by which service must have returned.
    allowance: Duration,
    pace: Pace,
    accounts: BTreeMap<u64, Account>,
    /// The status before the fault.
    before: Status,
    sent: Mutex<Vec<Sent>>,
    findings: Mutex<Vec<Finding>>,
}

impl Watch {
    /// Prepares the check on a healthy cluster. With `may_be_slow`, responses may take long.
    pub(super) async fn prepare(
        cluster: &Cluster,
        allowance: Duration,
        may_be_slow: bool,
    ) -> Result<Watch, Stop> {
        let patience = if may_be_slow { PATIENCE } else { prober::PATIENCE };
        Ok(Watch {
            allowance,
            pace: Pace { interval: INTERVAL, patience },
            accounts: account_of_each_shard(cluster).await?,
            before: cluster.required_status().await?,
            sent: Mutex::default(),
            findings: Mutex::default(),
        })
    }

    /// Checks service during a fault of the nodes `affected`, which has just begun. Returns the nodes
    /// that have called themselves unready, each with its response.
    pub(super) async fn require_service(
        &self,
        cluster: &Cluster,
        affected: &[Number],
    ) -> BTreeMap<Number, String> {
        let begin = Instant::now();
        let since = begin + REACTION;
        let with_quorum = self.accounts.iter().filter(|(shard, _)| self.before.has_quorum(**shard, affected));
        let accounts: Vec<Account> = with_quorum.map(|(_, account)| *account).collect();
        let mut traffic = Traffic::start(cluster, accounts.clone(), self.pace).await;
        tokio::time::sleep_until(since.into()).await;
        let was_served = traffic.await_service(since, begin + self.allowance).await;
        let attempts = self.record(traffic.stop().await);
        // The attempts that were under way at the deadline count too.
        let unserved = first_unserved(&attempts, &accounts, cluster.nodes, since);
        let ready: Vec<Number> = traffic.balancer().ready().iter().map(|backend| backend.node).collect();
        let reasons = traffic.balancer().reasons();
        if !was_served && (unserved.is_some() || ready.is_empty()) {
            self.report(Finding::NoServiceDuringFault {
                seconds: self.allowance.as_secs(),
                affected: affected.to_vec(),
                ready,
                attempts: examples(attempts.iter().rev().filter(|attempt| attempt.has_failed())),
                reasons: reasons.clone(),
            });
        }
        reasons
    }

    /// Checks service during a fault that affects all nodes alike. No node may become unready, and no
    /// group may change its leader.
    pub(super) async fn require_stability(&self, cluster: &Cluster) {
        for (node, response) in self.require_service(cluster, &[]).await {
            self.report(Finding::NeedlesslyUnready { node, response });
        }
        let groups = cluster.status().await.unwrap_or_default().displaced_leaders(&self.before);
        if !groups.is_empty() {
            self.report(Finding::NeedlessLeaderChange { groups });
        }
    }

    /// Runs `work`, during which no client that follows readiness may be refused.
    pub(super) async fn require_no_refusals<T>(&self, cluster: &Cluster, work: impl Future<Output = T>) -> T {
        let mut traffic = Traffic::start(cluster, self.accounts.values().copied().collect(), self.pace).await;
        let result = work.await;
        let attempts = self.record(traffic.stop().await);
        let refused = || attempts.iter().filter(|attempt| attempt.is_refused());
        let count = refused().count();
        if count > 0 {
            self.report(Finding::Refusals { count, attempts: examples(refused()) });
        }
        result
    }

    /// Returns the messages that the check has sent, and its findings.
    pub(super) fn finish(&self) -> (Vec<Sent>, Vec<Finding>) {
        (std::mem::take(&mut self.sent.lock()), std::mem::take(&mut self.findings.lock()))
    }

    fn record(&self, observed: Observed) -> Vec<Attempt> {
        self.sent.lock().extend(observed.sent);
        observed.attempts
    }

    fn report(&self, finding: Finding) {
        self.findings.lock().push(finding);
    }
}

/// Describes the first few attempts that differ from each other.
pub(super) fn examples<'a>(attempts: impl Iterator<Item = &'a Attempt>) -> Vec<String> {
    let mut texts = Vec::new();
    for text in attempts.map(Attempt::to_string) {
        if texts.len() < EXAMPLES_MAX && !texts.contains(&text) {
            texts.push(text);
        }
    }
    texts
}

//! Verifies the state of every node, after the faults have ended, against the responses that
//! clients received.

use super::net::Number;
use super::prober::Seen;
use super::{Cluster, control, operator};
use crate::error::Stop;
use crate::finding::Finding;
use crate::load::History;
use crate::node;
use crate::oracle::{Account, Content, Counts, Oracle, Outcome, Tolerance, Violation, differences};
use crate::random::Random;
use crate::reader::{self, MailEndpoint, Wanted};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Timeout for the replicas to converge.
const SETTLE_WAIT: Duration = Duration::from_secs(90);
/// Number of comparisons. Nodes may differ briefly, because an unanswered proposal can commit late.
const LOOKS: u32 = 4;
/// Number of comparisons while mail is missing. Deferred mail waits in another shard's queue for
/// its next attempt.
const LOOKS_LATE: u32 = 30;
const LOOK_PAUSE: Duration = Duration::from_secs(2);
/// The maximum number of findings kept from one comparison.
const FINDINGS_MAX: usize = 30;
/// The number of messages that are read while the store of the cold tier fails.
const SAMPLE_MESSAGES: usize = 100;

/// Message copies, by account and UID.
type Copies = BTreeSet<(Account, u32)>;

/// Options for the verification.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sight {
    /// Verify every message byte for byte, even if it was verified before.
    pub(crate) all: bool,
    /// Blobs were corrupted. Reads may fail until the repair, but must never return wrong data.
    pub(crate) repairs: bool,
}

/// The client history of a cluster and the state of its verification.
#[derive(Debug, Default)]
pub(crate) struct Verifier {
    oracle: Oracle,
    /// Violations that sessions detected during the load.
    wrong: Vec<Violation>,
    /// The messages verified byte for byte, by node and incarnation.
    read: BTreeMap<(Number, u64), Arc<Copies>>,
    pub(crate) counts: Counts,
}

impl Verifier {
    /// Records the responses that the load and the probes received.
    pub(crate) fn record(&mut self, history: History, seen: &[Seen]) {
        self.oracle.record(history.sent);
        self.oracle.record_erased(history.erased);
        self.oracle.record_stored(history.stored);
        self.wrong.extend(history.unseen);
        for client in seen {
            self.oracle.record(client.sent.iter().cloned());
            self.oracle.record_erased(client.erased.iter().copied());
            self.oracle.record_glimpses(client.glimpses.iter().copied());
            self.wrong.extend(client.wrong.iter().cloned());
        }
    }

    /// Waits for convergence and verifies every node. If a node detects corruption meanwhile, it is
    /// rebuilt and the verification starts again.
    pub(crate) async fn verify(
        &mut self,
        cluster: &Arc<Cluster>,
        Sight { all, repairs }: Sight,
        random: &mut Random,
    ) -> Result<(), Stop> {
        let mut settled = settle(cluster, random).await?;
        let mut findings: Vec<Finding> = self.wrong.drain(..).map(Finding::Mail).collect();
        let mut looks = 0;
        loop {
            looks += 1;
            let (violations, differ) = self.look(cluster, all).await?;
            if !violations.is_empty() && cluster.has_flipped().await {
                // Give the node time to report corruption.
                tokio::time::sleep(LOOK_PAUSE).await;
            }
            if operator::replace_damaged(cluster, random).await? {
                settled = settle(cluster, random).await?;
                looks = 0;
                continue;
            }
            // Retry only for states that may be transient: differences and missing or unrepaired
            // mail.
            let passes = |finding: &Finding| is_loss(finding) || (repairs && is_unreadable(finding));
            let on_its_way = !violations.is_empty() && violations.iter().all(passes) && looks < LOOKS_LATE;
            let settling = violations.is_empty() && !differ.is_empty() && looks < LOOKS;
            if on_its_way || settling {
                tokio::time::sleep(LOOK_PAUSE).await;
                continue;
            }
            findings.extend(violations);
            findings.extend(differ.into_iter().map(Finding::Mail));
            let difference = match settled {
                true => unequal(cluster).await.map(|said| Finding::Unequal { said }),
                false => Some(not_settled(cluster).await),
            };
            // Corruption stays latent until its block is read, which may happen only now.
            if findings.is_empty() && operator::replace_damaged(cluster, random).await? {
                settled = settle(cluster, random).await?;
                looks = 0;
                continue;
            }
            findings.extend(difference);
            break;
        }
        for member in &cluster.members {
            let mut member = member.lock().await;
            if let Err(Stop::Found(found)) = member.alive() {
                let node = member.number;
                let of_node = |found| Finding::OfNode { node, found: Box::new(found) };
                findings.extend(found.into_iter().map(of_node));
            }
        }
        findings.truncate(FINDINGS_MAX);
        if findings.is_empty() { Ok(()) } else { Err(Stop::Found(findings)) }
    }

    /// Lists all mailboxes of a node, and reads a sample of the verified messages. Only those reads may
    /// fail. Returns the number that did.
    pub(crate) async fn sample(&self, cluster: &Cluster, node: Number) -> Result<u64, Stop> {
        let known: Copies = self.read.values().flat_map(|copies| copies.iter().copied()).collect();
        let sample: Copies = known.iter().copied().step_by(known.len() / SAMPLE_MESSAGES + 1).collect();
        let wanted: Wanted = Arc::new(move |account, uid| sample.contains(&(account, uid)));
        let endpoint = MailEndpoint::Imap(node::endpoints(super::net::own(node)).imap);
        let outcomes = reader::read(&endpoint, &cluster.accounts.logins, &wanted).await;
        let verdict = self.oracle.verify(&outcomes, Tolerance::None);
        let of_node = |violation| Finding::OfNode { node, found: Box::new(Finding::Mail(violation)) };
        let findings = verdict.violations.into_iter().map(of_node).filter(|found| !is_unreadable(found));
        let findings: Vec<Finding> = findings.take(FINDINGS_MAX).collect();
        if findings.is_empty() { Ok(verdict.counts.unreadable) } else { Err(Stop::Found(findings)) }
    }

    /// Reads every node once. Returns the violations on each node and the differences between
    /// nodes.
    async fn look(&mut self, cluster: &Cluster, all: bool) -> Result<(Vec<Finding>, Vec<Violation>), Stop> {
        let mut findings = Vec::new();
        let mut readings: Vec<(Number, Vec<Outcome>)> = Vec::new();
        for number in 1..=cluster.nodes {
            let life = cluster.member(number).await?.life;
            let known = self.read.entry((number, life)).or_default();
            let before = if all { Arc::default() } else { Arc::clone(known) };
            let wanted: Wanted = Arc::new(move |account, uid| !before.contains(&(account, uid)));
            let endpoint = MailEndpoint::Imap(node::endpoints(super::net::own(number)).imap);
            let outcomes = reader::read(&endpoint, &cluster.accounts.logins, &wanted).await;
            *known = Arc::new(listed(&outcomes));
            let verdict = self.oracle.verify(&outcomes, Tolerance::None);
            // An unreadable message cannot be identified, so such a reading must not become a
            // baseline.
            self.oracle.absorb(outcomes.iter().filter(|outcome| !has_unreadable(outcome)));
            self.counts = verdict.counts;
            let of_node =
                |violation| Finding::OfNode { node: number, found: Box::new(Finding::Mail(violation)) };
            findings.extend(verdict.violations.into_iter().map(of_node));
            readings.push((number, outcomes));
        }
        let Some((first, rest)) = readings.split_first() else { return Ok((findings, Vec::new())) };
        let differ = rest.iter().flat_map(|(number, outcomes)| {
            differences((first.0, first.1.as_slice()), (*number, outcomes.as_slice()))
        });
        Ok((findings, differ.collect()))
    }
}

/// Builds the finding for a failure of [`settle`].
pub(super) async fn not_settled(cluster: &Cluster) -> Finding {
    let status = cluster.status().await.map_or_else(|| "none".to_owned(), |status| status.text);
    Finding::NotSettled { seconds: SETTLE_WAIT.as_secs(), status }
}

/// Waits until the replicas converge, rebuilding corrupt nodes first.
pub(super) async fn settle(cluster: &Arc<Cluster>, random: &mut Random) -> Result<bool, Stop> {
    loop {
        let settled = cluster.settle(SETTLE_WAIT).await;
        if !operator::replace_damaged(cluster, random).await? {
            return Ok(settled);
        }
    }
}

fn is_loss(finding: &Finding) -> bool {
    let Finding::OfNode { found, .. } = finding else { return false };
    matches!(**found, Finding::Mail(Violation::Lost { .. }))
}

fn has_unreadable(outcome: &Outcome) -> bool {
    let Outcome::Read(reading) = outcome else { return false };
    reading.found.iter().any(|found| matches!(found.content, Content::Unreadable))
}

fn is_unreadable(finding: &Finding) -> bool {
    let Finding::OfNode { found, .. } = finding else { return false };
    matches!(**found, Finding::Mail(Violation::Unreadable { .. }))
}

/// Compares the replicas through the first node, and returns its output if they differ. The
/// comparison is retried, because a timer (of a queue or a counter) may change data even without
/// load.
async fn unequal(cluster: &Cluster) -> Option<String> {
    if !cluster.manner.mesh {
        return None;
    }
    let mut said = String::new();
    for _ in 0..LOOKS {
        said = control::compare(cluster.program(), &cluster.data(1)).await.err()?;
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    Some(said)
}

fn listed(outcomes: &[Outcome]) -> Copies {
    let readings = outcomes.iter().filter_map(|outcome| match outcome {
        Outcome::Read(reading) => Some(reading),
        Outcome::Refused(..) => None,
    });
    readings.flat_map(|reading| reading.found.iter().map(|found| (reading.account, found.uid))).collect()
}

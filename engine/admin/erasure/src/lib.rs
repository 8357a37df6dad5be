//! The jobs that carry out erasures (decision 102). They run on every node.
//!
//! `erasure-rows` clears the Raft groups that the node leads. `erasure-files` wipes the node's files
//! once all groups are cleared. The directory holds all progress, so a new leader continues the work,
//! and a node that was down does its part when it returns.
#![forbid(unsafe_code)]

use estafette_auth::SignIns;
use estafette_backup::Backups;
use estafette_cold_tier::ColdTier;
use estafette_directory::{
    Change, ErasedNames, Erasure, ErasureStep, Identities, Owner, RedactionPass, Reply, StoreRows,
};
use estafette_dmarc_tlsrpt::Reports;
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs, Leadership};
use estafette_node::{Channel, PeerCall, Peers};
use estafette_raft::{GroupId, commands_set_aside};
use estafette_spam_filter::SpamFilter;
use estafette_types::{AccountId, CustomerId};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;

const ROWS: &str = "erasure-rows";
const FILES: &str = "erasure-files";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest pauses after failures. A wipe that fails late has rewritten many files in vain.
const ROWS_BACKOFF_MAX: Duration = Duration::from_secs(60);
const FILES_BACKOFF_MAX: Duration = Duration::from_secs(600);
/// The number of failures in a row that are reported. Fewer can result from an election.
const REPORTED_FAILURES: u32 = 3;

/// Asks for the errors that hold up the jobs of a node.
pub const PROBLEMS: PeerCall<(), Vec<String>> =
    PeerCall::new("erasure-problems", Channel::Entries, Duration::from_secs(2));

/// The services that hold data of accounts and customers.
pub struct Eraser {
    /// The directory and the other nodes.
    pub peers: Arc<Peers>,
    /// The shards, and the files of the store.
    pub mail: Arc<MailStore>,
    /// The filter's shared state and its journal.
    pub spam_filter: Arc<SpamFilter>,
    /// The web sessions.
    pub sign_ins: Arc<SignIns>,
    /// The DMARC and TLS reports of domains.
    pub reports: Arc<Reports>,
    /// The backup repository, which records erasures, and its caches.
    pub backups: Arc<Backups>,
    /// The packs in the bucket.
    pub cold_tier: Arc<ColdTier>,
}

impl Eraser {
    fn directory(&self) -> estafette_directory::ReadGuard<'_> {
        self.peers.directory().read()
    }

    /// Starts the jobs that carry out erasures.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        self.peers.serve(PROBLEMS, &self.peers, |peers, _, ()| async move {
            let mut all = peers.jobs().list();
            all.retain(|job| {
                [ROWS, FILES].contains(&&*job.name) && job.consecutive_failures >= REPORTED_FAILURES
            });
            all.into_iter()
                .filter_map(|job| Some(format!("node {}: {}", peers.id(), job.last_error?)))
                .collect()
        });
        jobs.add(Job::every(ROWS, POLL_INTERVAL).backoff(POLL_INTERVAL, ROWS_BACKOFF_MAX), self, clear_all);
        let job = Job::every(FILES, POLL_INTERVAL).backoff(POLL_INTERVAL, FILES_BACKOFF_MAX);
        jobs.add_with_state(job, self, |eraser, wiped| Box::pin(wipe(eraser, wiped)));
    }
}

async fn commit(eraser: &Eraser, subject: Owner, step: ErasureStep) -> JobResult {
    eraser.peers.system_change(Change::Erasure(subject, step)).await?;
    Ok(Done)
}

async fn clear_all(eraser: Arc<Eraser>) -> JobResult {
    let due: Vec<_> =
        eraser.directory().unfinished_erasures().filter(|one| one.cleared_ms.is_none()).cloned().collect();
    let mut result = Ok(Done);
    for erasure in due {
        if let Err(error) = clear(&eraser, &erasure).await {
            result = Err(format!("{}: {error}", Erasure::id_of(erasure.subject)).into());
        }
    }
    result
}

/// Does the steps of one erasure that are due in the groups that this node leads.
async fn clear(eraser: &Eraser, erasure: &Erasure) -> JobResult {
    let mut groups = eraser.directory().uncleared_groups(erasure);
    if groups.is_empty() || !erasure.is_purged {
        groups = vec![GroupId::CONTROL];
    }
    groups.retain(|group| eraser.mail.leads_group(*group));
    if groups.is_empty() {
        return Ok(Done);
    }
    if let (Owner::Customer(customer), false) = (erasure.subject, erasure.is_purged) {
        return purge_customer(eraser, customer).await;
    }
    settle_directory(eraser).await?;
    let mail = Arc::clone(&eraser.mail);
    let copy = erasure.clone();
    let read = move || ErasedNames::read(&StoreRows(mail.store()), mail.directory(), &copy);
    let names = Arc::new(spawn_blocking(read).await??);
    for group in groups {
        discard_failed_commands(eraser, group, erasure).await?;
        match group.shard_number().map(estafette_types::ShardId) {
            Some(shard) => eraser.mail.clear_shard(shard, erasure, Arc::clone(&names)).await?,
            None if group == GroupId::CONTROL => {
                return clear_directory(eraser, erasure.subject, names).await;
            }
            None => clear_shared_state(eraser, erasure, Arc::clone(&names)).await.map(drop)?,
        }
        commit(eraser, erasure.subject, ErasureStep::GroupCleared(group)).await?;
    }
    Ok(Done)
}

/// Waits until the rows of the directory hold all that its memory shows, which is changed first.
async fn settle_directory(eraser: &Eraser) -> JobResult {
    eraser.peers.directory_barrier().await?;
    eraser.peers.control().group().wait_for_rows().await?;
    Ok(Done)
}

async fn purge_customer(eraser: &Eraser, customer: CustomerId) -> JobResult {
    let next = || eraser.directory().next_domain_purge(customer);
    while let Some(change) = next() {
        if let Reply::Removed(removed) = eraser.peers.system_change(change).await? {
            eraser.mail.purge_accounts(removed).await;
        }
    }
    settle_directory(eraser).await?;
    let store = eraser.mail.store().clone();
    let read = move || Identities::read(&StoreRows(&store), |one| one.customer == Some(customer));
    let stored = spawn_blocking(read).await??;
    let mut former = stored.purged(&eraser.directory());
    // An account may have been deleted, restored, and then moved to another customer.
    former.retain(|one| one.customer == Some(customer));
    let members = former.iter().map(|one| (one.owner, one.created_ms)).collect();
    commit(eraser, Owner::Customer(customer), ErasureStep::Purged(members)).await
}

/// Discards the members' commands that were set aside. A command that may hold data of both members and
/// others is left to the operator.
async fn discard_failed_commands(eraser: &Eraser, id: GroupId, erasure: &Erasure) -> JobResult {
    let group = eraser.peers.raft().group(id).ok_or(estafette_raft::Error::Unavailable { group: id })?;
    group.read_barrier().await?;
    for command in commands_set_aside(eraser.mail.store(), id)? {
        let accounts = command.failure.subject.accounts;
        let position = command.failure.position;
        let own = accounts
            .iter()
            .filter(|id| erasure.members.contains_key(&Owner::Account(AccountId(**id))))
            .count();
        if accounts.is_empty() || (1..accounts.len()).contains(&own) {
            let advice = "retry and discard it with `estafette cluster failed-commands`";
            return Err(format!("the failed command {id}:{position} may hold erased data; {advice}").into());
        }
        if own > 0 {
            group.discard(position).await?;
        }
    }
    Ok(Done)
}

async fn clear_shared_state(eraser: &Eraser, erasure: &Erasure, names: Arc<ErasedNames>) -> JobResult {
    let accounts: BTreeSet<AccountId> = erasure.accounts().collect();
    eraser.spam_filter.forget_accounts(&accounts).await?;
    eraser.spam_filter.forget_senders(names).await?;
    eraser.sign_ins.forget_accounts(&accounts).await?;
    for domain in Vec::from_iter(erasure.domains()) {
        eraser.reports.forget_domain(domain).await?;
    }
    Ok(Done)
}

async fn clear_directory(eraser: &Eraser, subject: Owner, names: Arc<ErasedNames>) -> JobResult {
    commit(eraser, subject, ErasureStep::ForgetNames(names.addresses.clone())).await?;
    for pass in [RedactionPass::Others, RedactionPass::All] {
        let mut cursor = Vec::new();
        loop {
            let store = eraser.mail.store().clone();
            let names = Arc::clone(&names);
            let find = move || (names.redactions(&StoreRows(&store), pass, &mut cursor), cursor);
            let (entries, next) = spawn_blocking(find).await?;
            let Some(entries) = Some(entries?).filter(|entries| !entries.is_empty()) else { break };
            commit(eraser, subject, ErasureStep::Redact(entries)).await?;
            cursor = next;
        }
    }
    commit(eraser, subject, names.last_step()).await
}

/// Wipes the files once for all erasures that are due. `wiped` keeps a failure of the following steps
/// from causing another wipe.
async fn wipe(eraser: Arc<Eraser>, wiped: &mut BTreeSet<Owner>) -> JobResult {
    let own = eraser.peers.id();
    let members = eraser.peers.members();
    let mut due = BTreeSet::new();
    let mut accounts = Vec::new();
    for erasure in eraser.directory().unfinished_erasures().filter(|one| one.cleared_ms.is_some()) {
        if members.iter().all(|node| erasure.wiped_nodes.contains(node)) {
            // The last pending node was removed from the cluster. Another report ends the erasure.
            wiped.insert(erasure.subject);
        } else if erasure.wiped_nodes.contains(&own) {
            continue;
        }
        due.insert(erasure.subject);
        accounts.extend(erasure.accounts());
    }
    if due.is_empty() {
        wiped.clear();
        return Ok(Done);
    }
    let backups = &eraser.backups;
    // The repository comes first, because a wipe can take hours. Its failure does not delay the wipe.
    let recorded = backups.record_erasures().await;
    if !due.is_subset(wiped) {
        settle_directory(&eraser).await?;
        eraser.spam_filter.flush().await?;
        Arc::clone(backups).delete_caches().await?;
        eraser.mail.wipe(&accounts).await?;
        wiped.clone_from(&due);
    }
    // The bucket comes last, so that its failure does not delay the wipe.
    eraser.cold_tier.erase(accounts).await?;
    recorded?;
    for subject in due {
        commit(&eraser, subject, ErasureStep::NodeWiped(own)).await?;
    }
    Ok(Done)
}

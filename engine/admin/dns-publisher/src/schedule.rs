//! The job that keeps the zones current, on the leader of the control group.
//!
//! A domain is published soon after anything has changed from which its records follow, and otherwise at
//! `dns_update.check_interval`. The job keeps only digests in memory, so a new leader checks all domains.

use crate::{Error, Publisher};
use estafette_api_types::{self as wire, DnsPublicationState as State};
use estafette_directory::{Actor, FORMAT_V0_2, Origin};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue, Pause};
use estafette_types::Domain;
use futures_util::StreamExt;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const TICK: Duration = Duration::from_secs(1);
/// Without a name server, the job only forgets the names that are no longer hosted.
const IDLE_TICK: Duration = Duration::from_secs(600);
/// The most domains in one run, and at the same time.
const RUN_DOMAINS_MAX: usize = 32;
const CONCURRENT_MAX: usize = 4;
/// The pause before a domain that has failed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The time between two surveys is at least this multiple of what the last one took.
const REST_FACTOR: u32 = 20;

/// What the leader knows of one name.
struct Entry {
    /// The digest of all that its records follow from.
    digest: u64,
    /// The time of its next check; `None` if it has changed since the last one.
    due: Option<Instant>,
    failure: Option<String>,
}

#[derive(Default)]
struct Schedule {
    entries: HashMap<Domain, Entry>,
    withdrawals: Vec<Domain>,
    /// The directory's revision and the digest of the server's names at the last survey.
    seen: Option<(u64, u64)>,
    next_survey: Option<Instant>,
}

impl Publisher {
    /// Starts the job.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.restart_on(&self.reloaded, self, |publisher, jobs| {
            let is_off = publisher.settings.get().server.is_empty();
            let job = Job::every("dns-updates", if is_off { IDLE_TICK } else { TICK }).on_control_leader();
            jobs.add_with_state(job, publisher, |publisher, schedule| Box::pin(run(publisher, schedule)));
        });
    }

    fn server_digest(&self) -> u64 {
        let public = &self.records.public;
        let mut hasher = DefaultHasher::new();
        let has_relay = self.records.router.get().has_relay();
        (public.mx_hosts(), public.node_hosts(), public.hostname(), public.spf_include(), has_relay)
            .hash(&mut hasher);
        public.ports().hash(&mut hasher);
        hasher.finish()
    }

    /// Returns each proven name with its digest. It takes the directory's lock for one name at a time.
    fn survey(&self, server_digest: u64) -> Vec<(Domain, u64)> {
        let view = self.peers.directory();
        let names: Vec<(Domain, _)> =
            view.read().hosted_names().map(|(name, id)| (name.clone(), id)).collect();
        let digest = |(name, id): (Domain, _)| {
            let mut hasher = DefaultHasher::new();
            // This takes the lock by itself.
            self.records.public.user_agent_record(&name).hash(&mut hasher);
            let directory = view.read();
            server_digest.hash(&mut hasher);
            estafette_record::encode(&**directory.domain(id)?).hash(&mut hasher);
            estafette_record::encode(directory.sending_of(&name)?).hash(&mut hasher);
            directory.own_hosts(id).hash(&mut hasher);
            directory.customer_pool(Some(&name), None).hash(&mut hasher);
            for key in directory.dkim_keys(&name) {
                (&key.selector, &key.public_key, key.state.as_str()).hash(&mut hasher);
            }
            Some((name, hasher.finish()))
        };
        names.into_iter().filter_map(digest).collect()
    }

    async fn keep_current(&self, name: &Domain) -> Result<(), String> {
        let describe = |error: Error| format!("{name}: {error}");
        let request = wire::DnsPublicationRequest::default();
        let published =
            self.publish((Actor::System, Origin::Internal), name, &request).await.map_err(describe)?;
        self.rotate(name, &published).await.map_err(describe)?;
        match published.records.into_iter().find(|record| record.state == State::Failed) {
            Some(record) => {
                Err(format!("{} {}: {}", record.name, record.kind, record.message.unwrap_or_default()))
            }
            None => Ok(()),
        }
    }
}

impl Schedule {
    async fn refresh(&mut self, publisher: &Arc<Publisher>) -> Result<(), tokio::task::JoinError> {
        let server_digest = publisher.server_digest();
        let current = Some((publisher.peers.directory().revision(), server_digest));
        if current == self.seen || self.next_survey.is_some_and(|time| Instant::now() < time) {
            return Ok(());
        }
        let began = Instant::now();
        let surveyor = Arc::clone(publisher);
        let survey = move || {
            let is_off = surveyor.settings.get().server.is_empty();
            let names = if is_off { Vec::new() } else { surveyor.survey(server_digest) };
            (names, surveyor.peers.directory().read().names_to_withdraw())
        };
        let (names, withdrawals) = tokio::task::spawn_blocking(survey).await?;
        let mut old = std::mem::take(&mut self.entries);
        for (name, digest) in names {
            let unchanged = old.remove(&name).filter(|entry| entry.digest == digest);
            self.entries.insert(name, unchanged.unwrap_or(Entry { digest, due: None, failure: None }));
        }
        self.withdrawals = withdrawals;
        self.seen = current;
        self.next_survey = Some(Instant::now() + began.elapsed() * REST_FACTOR);
        Ok(())
    }

    /// The names that are due, beginning with those that have changed.
    fn due(&self) -> Vec<Domain> {
        let now = Instant::now();
        let changed = self.entries.iter().filter(|(_, entry)| entry.due.is_none());
        let overdue = self.entries.iter().filter(|(_, entry)| entry.due.is_some_and(|due| due <= now));
        changed.chain(overdue).take(RUN_DOMAINS_MAX).map(|(name, _)| name.clone()).collect()
    }
}

async fn run(publisher: Arc<Publisher>, schedule: &mut Schedule) -> JobResult {
    let peers = &publisher.peers;
    if peers.awaits_cluster() || peers.directory().read().format() < FORMAT_V0_2 {
        return Ok(NotDue);
    }
    schedule.refresh(&publisher).await?;
    let due = schedule.due();
    let withdrawal = schedule.withdrawals.pop();
    if due.is_empty() && withdrawal.is_none() {
        return Ok(NotDue);
    }
    // A leader that is cut off must not write what it has last known.
    peers.directory_barrier().await?;
    let has_more = due.len() == RUN_DOMAINS_MAX || !schedule.withdrawals.is_empty();
    let check = |name: Domain| {
        let publisher = Arc::clone(&publisher);
        async move { (publisher.keep_current(&name).await, name) }
    };
    let results: Vec<_> =
        futures_util::stream::iter(due).map(check).buffer_unordered(CONCURRENT_MAX).collect().await;
    let interval = publisher.settings.get().check_interval.get();
    for (result, name) in results {
        let Some(entry) = schedule.entries.get_mut(&name) else { continue };
        entry.due =
            Some(Instant::now() + if result.is_ok() { interval } else { interval.min(RETRY_INTERVAL) });
        entry.failure = result.err();
    }
    if let Some(name) = withdrawal.filter(|name| peers.directory().read().proven_domain(name).is_none()) {
        // After a failure, the next survey finds the name again.
        publisher
            .withdraw(&name)
            .await
            .map_err(|error| format!("cannot withdraw the records of {name}: {error}"))?;
    }
    match schedule.entries.values().find_map(|entry| entry.failure.as_ref()) {
        Some(failure) => Err(format!("cannot publish {failure}").into()),
        None => Ok(if has_more { Pause(Duration::ZERO) } else { Done }),
    }
}

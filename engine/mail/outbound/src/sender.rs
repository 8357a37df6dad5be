//! The entry point of the crate: runs the scheduler, and passes new settings to it.

use super::job::Context;
use super::scheduler::Scheduler;
use super::settings::Settings;
use crate::{Error, Routing, Schedule};
use estafette_delivery::Acceptor;
use estafette_egress::{Dnssec, Resolver};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_queue::{Subscription, Wakeup};
use estafette_storage::Store;
use estafette_types::Domain;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The interval at which the routes are compared with the hosted domains.
const ROUTE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The most domains that one warning names.
const NAMED_MAX: usize = 20;

/// Processes the queues of the shards that this node leads. The crate documentation lists its
/// guarantees.
#[derive(Clone)]
pub struct Sender {
    news: Arc<Subscription>,
    /// The context with the newest settings.
    reloads: watch::Sender<Arc<Context>>,
}

/// Changes the settings of a running [`Sender`].
#[derive(Clone)]
pub struct SenderHandle(watch::Sender<Arc<Context>>);

impl SenderHandle {
    /// Applies new routes and a new retry schedule to the deliveries that begin from now on, and
    /// closes the cached connections. Running deliveries are not interrupted, and the retry times
    /// of queued mail stay as they are. Returns the new router.
    ///
    /// # Errors
    /// As [`crate::Router::new`]. The previous settings then stay in use.
    pub fn reload(&self, routing: Routing, schedule: Schedule) -> Result<crate::Router, Error> {
        let old = Arc::clone(&self.0.borrow());
        let settings =
            Settings { router: old.settings.router.reloaded(routing)?, schedule, ..old.settings.clone() };
        let router = settings.router.clone();
        self.0.send_replace(Arc::new(Context::new(old.store.clone(), old.acceptor.clone(), settings)));
        Ok(router)
    }
}

impl Sender {
    /// The name of the sender's job.
    pub const JOB: &str = "queue-sender";

    /// Creates the sender of a node. `wakeup` must be the one that the shards' state machines
    /// signal.
    pub fn new(store: Store, acceptor: Acceptor, wakeup: &Wakeup, settings: Settings) -> Sender {
        let context = Arc::new(Context::new(store, acceptor, settings));
        Sender { news: wakeup.subscribe(), reloads: watch::Sender::new(context) }
    }

    /// Returns a handle for changing the settings while the sender runs.
    pub fn handle(&self) -> SenderHandle {
        SenderHandle(self.reloads.clone())
    }

    /// Starts the job that tells the operator whether `resolver` validates DNSSEC, which DANE requires.
    pub fn start_dnssec_probe(resolver: &Resolver, jobs: &mut Jobs) {
        let job = Job::every("dnssec-probe", Resolver::PROBE_INTERVAL).at_once();
        jobs.add_with_state(job, resolver, |resolver, last| Box::pin(probe(resolver, last)));
    }

    /// Starts the job that warns, once for each hosted domain, of the relay routes that have no effect on it.
    pub fn start_route_check(&self, jobs: &mut Jobs) {
        let job = Job::every("relay-route-check", ROUTE_CHECK_INTERVAL).at_once();
        jobs.add_with_state(job, self, |sender, known| Box::pin(check_routes(sender, known)));
    }

    /// Starts [`Sender::run`] as a job. After a panic, a new scheduler reads the queues from the store.
    ///
    /// At shutdown, the run must be awaited rather than aborted, because it may be waiting for a remote
    /// server's reply to a message.
    pub fn start(self, stopping: watch::Receiver<bool>, jobs: &mut Jobs) {
        jobs.add(Job::continuous(Self::JOB), &(self, stopping), |(sender, stopping)| async move {
            sender.run(stopping).await;
            Ok(Done)
        });
    }

    /// Runs until `stopping` becomes true or its sender is dropped. Running deliveries then get a
    /// few seconds to finish, and unused leases are released.
    pub async fn run(self, stopping: watch::Receiver<bool>) {
        let scheduler = Scheduler::new(Arc::clone(&self.reloads.borrow()));
        scheduler.run(&self.news, self.reloads.subscribe(), stopping).await;
    }
}

async fn probe(resolver: Resolver, last: &mut Option<(Dnssec, Duration)>) -> JobResult {
    Ok(Pause(resolver.check_dnssec(last).await))
}

async fn check_routes(sender: Sender, known: &mut HashSet<Domain>) -> JobResult {
    let context = Arc::clone(&sender.reloads.borrow());
    let find = move || context.settings.router.bypassing_domains(&context.acceptor.directory().read());
    let found = tokio::task::spawn_blocking(find).await?;
    let new: Vec<&str> = found.difference(known).map(Domain::as_str).collect();
    if !new.is_empty() {
        tracing::warn!(
            count = new.len(),
            domains = new.into_iter().take(NAMED_MAX).collect::<Vec<_>>().join(" "),
            "a rule of relay.routes has no effect on hosted domains; to relay their unknown recipients, \
             name them in recipient_domains without a wildcard, in a rule without sender_domains"
        );
    }
    *known = found;
    Ok(Done)
}

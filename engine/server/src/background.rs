//! Work that goes on beside the sessions: failed and known logins, collecting bodies, certificates, metrics.

use crate::config::Config;
use crate::node::StartError;
use estafette_antispam::Antispam;
use estafette_api::Services;
use estafette_delivery::Acceptor;
use estafette_mailstore::MailStore;
use estafette_outbound::{LeaseSettings, Sender};
use estafette_reactor::tls::Certificates;
use estafette_storage::Store;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

/// Pause between two rounds of removing bodies that nothing names.
const COLLECT_PAUSE: Duration = Duration::from_secs(30);
/// Bodies looked at in one round.
const COLLECT_BODIES: usize = 1_000;
/// Pause between two readings of gauges.
const GAUGES_PAUSE: Duration = Duration::from_secs(5);

/// Starts all of it. What is returned ends by itself once it is told to stop, and is to be waited for: it is the sender, who
/// may be about to hear whether a message was taken.
pub(crate) fn start(
    services: &Services,
    config: &Config,
    certificates: Arc<Certificates>,
    stopping: watch::Receiver<bool>,
    tasks: &mut JoinSet<()>,
) -> Result<JoinHandle<()>, StartError> {
    let Services { peers, mail, auth, antispam, cluster, membership, hostname, .. } = services;
    let acceptor = Acceptor::new(mail.locator().clone());
    let settings = estafette_outbound::Settings {
        hostname: hostname.to_string(),
        relay: config.relay.target(hostname)?,
        schedule: config.queue.schedule(),
        claims: LeaseSettings { node: peers.id(), ..LeaseSettings::default() },
        observer: Some(Arc::clone(antispam) as _),
    };
    let sender = Sender::new(mail.store().clone(), acceptor.clone(), Arc::clone(mail.wakeup()), settings)?;
    peers.start(tasks);
    auth.start(tasks);
    antispam.start(acceptor, tasks);
    cluster.start(tasks);
    membership.start(tasks);
    tasks.spawn(collect_garbage(mail.store().clone()));
    tasks.spawn(gauges(Arc::clone(mail), Arc::clone(antispam)));
    tasks.spawn(reload(certificates, Duration::from_secs(config.tls.reload_seconds.max(1))));
    Ok(tokio::spawn(sender.run(stopping)))
}

async fn collect_garbage(store: Store) {
    loop {
        tokio::time::sleep(COLLECT_PAUSE).await;
        let store = store.clone();
        let round = tokio::task::spawn_blocking(move || store.collect(COLLECT_BODIES)).await;
        if let Ok(Err(error)) = round {
            tracing::warn!(%error, "bodies could not be collected");
        }
    }
}

async fn gauges(mail: Arc<MailStore>, antispam: Arc<Antispam>) {
    loop {
        let (domains, accounts, aliases) = mail.directory().read().counts();
        for (what, count) in [("domains", domains), ("accounts", accounts), ("aliases", aliases)] {
            metrics::gauge!("estafette_directory_entries", "kind" => what).set(count as f64);
        }
        mail.record_metrics();
        antispam.record_metrics();
        tokio::time::sleep(GAUGES_PAUSE).await;
    }
}

async fn reload(certificates: Arc<Certificates>, pause: Duration) {
    loop {
        tokio::time::sleep(pause).await;
        let certificates = Arc::clone(&certificates);
        match tokio::task::spawn_blocking(move || certificates.reload()).await {
            Ok(Ok(true)) => tracing::info!("new certificates are in use"),
            Ok(Err(error)) => {
                tracing::error!(%error, "the certificates changed but cannot be used; the old ones stay")
            }
            _ => {}
        }
    }
}
